"""Faults of the write-ahead log, as an operator meets them: log_test.py STRATAD STRATACTL STRATAUTL JOURNAL

JOURNAL is the program of docs/examples.
"""
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

sys.path[:0] = [str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness")]

import log_frames
from server import ETCD, Server

STRATAD, STRATACTL, STRATAUTL, JOURNAL = (os.path.abspath(sys.argv.pop(1)) for _ in range(4))


def run(*command):
    return subprocess.run([str(word) for word in command], capture_output=True, text=True, check=False, timeout=120)


def contents(folder):
    return {path.name: path.read_bytes() for path in folder.iterdir() if path.suffix != ".tmp"}


def overwrite(path, offset, data):
    with open(path, "r+b") as file:
        file.seek(offset)
        file.write(data)


def zero_a_sector(path):
    overwrite(path, path.read_bytes().index(b"value18.") // 512 * 512 + 512, bytes(512))


def cut_at_a_record(path):
    data = path.read_bytes()
    os.truncate(path, max(start for start, _, _ in log_frames.frames(data) if start < data.index(b"value19.")))


class LogTest(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(dir=os.environ.get("TEST_TMPDIR"))))

    def killed_server(self):
        """Its last puts are only in the log."""
        member = self.enterContext(Server(STRATAD, self.root / "data", ["--backend-batch-interval=1h"]))
        for number in range(20):
            member.put(f"key{number:02}", f"value{number:02}." * 200)
        member.kill()
        return member

    def test_the_start_the_check_and_the_repair_agree(self):
        member = self.killed_server()
        shutil.move(member.data_dir, self.root / "intact")
        for fault in zero_a_sector, cut_at_a_record:
            with self.subTest(fault.__name__):
                shutil.copytree(self.root / "intact", member.data_dir)
                folder = member.data_dir / "member/wal"
                segment = max(folder.glob("*.wal"))
                fault(segment)
                before = contents(folder)
                member.launch()
                self.assertEqual(1, member.process.wait(60))
                checked = run(STRATAUTL, "wal", "check", "--data-dir", member.data_dir)
                self.assertEqual(1, checked.returncode)
                for text in member.log_tail(3), checked.stdout:
                    self.assertRegex(text, f"{segment} offset [0-9]+: .* the log was synced up to offset")
                self.assertNotEqual(0, run(STRATAUTL, "db", "get", "key19", "--data-dir", member.data_dir).returncode)
                new = self.root / fault.__name__
                repaired = run(STRATAUTL, "db", "repair", "--data-dir", member.data_dir, "--to", new)
                self.assertEqual(7, repaired.returncode, repaired.stdout + repaired.stderr)
                self.assertTrue(before == contents(folder))
                shutil.rmtree(member.data_dir)

    def test_a_torn_end_is_saved_until_an_erasure(self):
        member = self.killed_server()
        segment = max(member.data_dir.glob("member/wal/*.wal"))
        end = max(stop for _, stop, _ in log_frames.frames(segment.read_bytes()))
        overwrite(segment, end + 1024, b"half a write")
        checked = run(STRATAUTL, "wal", "check", "--data-dir", member.data_dir, "-w", "json")
        self.assertIn(f"offset {end}", json.loads(checked.stdout)["torn_tail"])
        self.assertEqual(0, checked.returncode)
        member.start()
        saved, = segment.parent.glob("*.torn")
        self.assertEqual(bytes(1024) + b"half a write", saved.read_bytes())
        self.assertIn(str(saved), member.log())
        self.assertIn("value19.", member.must("get", "key19"))
        erased = run(STRATACTL, f"--endpoints={member.endpoint}", "--command-timeout=60s", "erase")
        self.assertFalse(saved.exists(), erased.stdout + erased.stderr)

    def test_etcd_continues_the_log_and_strata_opens_it_again(self):
        member = self.killed_server()
        synced = (member.data_dir / "member/wal/0.synced").read_bytes()
        with Server(ETCD, member.data_dir) as etcd:
            self.assertIn("value19.", etcd.must("get", "key19"))
            etcd.must("put", "by", "etcd")
            etcd.kill()
        self.assertEqual(synced, (member.data_dir / "member/wal/0.synced").read_bytes())
        member.start()
        self.assertEqual("by\netcd\n", member.must("get", "by"))

    def test_an_idle_server_exits_when_its_directory_is_deleted_or_replaced(self):
        for is_replaced in False, True:
            with self.subTest(is_replaced=is_replaced), Server(STRATAD) as member:
                member.freeze()
                shutil.move(member.data_dir, member.root / "old")
                if is_replaced:
                    shutil.copytree(member.root / "old", member.data_dir)
                shutil.rmtree(member.root / "old")
                member.process.send_signal(signal.SIGCONT)
                self.assertEqual(1, member.process.wait(60))
                self.assertIn("was replaced" if is_replaced else "was deleted", member.log())

    def test_a_rescue_keeps_the_positions(self):
        journal = self.root / "journal"
        self.assertEqual(0, run(JOURNAL, journal, "red", "green", "blue").returncode)
        segment, = journal.glob("wal/*.wal")
        overwrite(segment, segment.read_bytes().index(b"green"), b"G")
        self.assertIn("stratautl wal rescue", run(JOURNAL, journal).stderr)
        self.assertEqual(1, run(STRATAUTL, "wal", "check", journal).returncode)
        rescued = run(STRATAUTL, "wal", "rescue", journal, "--to", self.root / "new", "-w", "json")
        self.assertEqual((7, [{"first": 2, "last": 2}]), (rescued.returncode, json.loads(rescued.stdout)["lost"]))
        self.assertEqual(0, run(STRATAUTL, "wal", "check", self.root / "new").returncode)
        self.assertEqual("1 red\n2 \n3 blue\n", run(JOURNAL, self.root / "new").stdout)


if __name__ == "__main__":
    unittest.main()
