"""`stratautl db advice` sees the damage that stops a start, and its advice works: advice_test.py STRATAD STRATAUTL"""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parent / "harness")]

import server
from cluster import Cluster
from server import Server

STRATAD, STRATAUTL = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
FLAGS = ["--snapshot-count=10"]


def flip(path: pathlib.Path, text: bytes) -> None:
    with open(path, "r+b") as file:
        at = file.read().index(text)
        file.seek(at)
        file.write(bytes([text[0] ^ 1]))


def files(data: pathlib.Path, pattern: str) -> list[pathlib.Path]:
    return sorted(data.glob("member/*/" + pattern))


def state(data: pathlib.Path) -> list[tuple[pathlib.Path, int, int]]:
    return [(path, path.stat().st_size, path.stat().st_mtime_ns) for path in sorted(data.rglob("*"))]


class Advice(unittest.TestCase):

    def setUp(self) -> None:
        self.root = server.scratch("strata-advice-")
        self.addCleanup(shutil.rmtree, self.root)
        self.data = self.root / "data"

    def advice(self, data: pathlib.Path, *more: str) -> list[str]:
        """The actions, for a directory named without --data-dir; there are none if it is intact."""
        before = state(data)
        done = subprocess.run([STRATAUTL, "db", "advice", data, "-w", "json", *more], capture_output=True, text=True)
        self.assertEqual(state(data), before)
        self.assertTrue(done.stdout, done.stderr)
        actions = [one["action"] for one in json.loads(done.stdout)["advice"]]
        self.assertEqual(done.returncode, 1 if actions else 0, done.stdout + done.stderr)
        return actions

    def fill(self, puts: int, size: int = 100, flags: tuple[str, ...] = ()) -> None:
        with Server(STRATAD, self.data, flags=[*FLAGS, *flags]) as member:
            for number in range(puts):
                member.put("key", f"VALUE{number:02}" + "." * size)
            member.stop()

    def assert_starts(self, starts: bool) -> None:
        member = Server(STRATAD, self.data)
        self.addCleanup(member.close)
        member.launch()
        self.assertEqual(member.serves(), starts, member.log_tail())
        member.kill()

    def assert_restore_only(self) -> None:
        self.assertEqual([action[:3] for action in self.advice(self.data)], ["cp "])
        self.assert_starts(False)

    def test_a_damaged_log_and_a_missing_one(self) -> None:
        self.fill(8)
        self.assertEqual(self.advice(self.data), [])
        flip(files(self.data, "*.wal")[0], b"VALUE03")
        self.assert_restore_only()
        shutil.rmtree(self.data / "member/wal")
        self.assert_restore_only()

    def test_a_log_behind_the_database(self) -> None:
        self.fill(2)
        shutil.copytree(self.data / "member/wal", self.root / "old")
        self.fill(2)
        (self.data / "member/wal").rename(self.root / "elsewhere")
        self.assertEqual(self.advice(self.data, f"--wal-dir={self.root}/elsewhere"), [])
        (self.root / "old").rename(self.data / "member/wal")
        self.assert_restore_only()

    def test_a_database_behind_the_snap_file(self) -> None:
        self.fill(2)
        old = files(self.data, "db")[0].read_bytes()
        self.fill(25)
        files(self.data, "db")[0].write_bytes(old)
        action = self.advice(self.data)[0]
        self.assert_starts(False)
        for path in action.removeprefix("move away ").removesuffix(", then start the member").split(", "):
            os.remove(path)
        self.assert_starts(True)

    def test_snap_files_and_segments(self) -> None:
        self.fill(85, size=1_000_000)
        snaps = files(self.data, "*.snap")
        flip(snaps[0], b"default")
        self.assertEqual(self.advice(self.data), [f"move away {snaps[0]}, then start the member"])
        files(self.data, "*.wal")[0].unlink()
        for path in snaps[1:]:
            flip(path, b"default")
        self.assert_restore_only()
        for path in snaps:
            path.unlink()
        # As in a directory of etcd 3.8, the database has all that they had.
        self.assertEqual(self.advice(self.data), [])
        self.assert_starts(True)

    def test_the_log_of_a_restored_member_cannot_rebuild_its_data(self) -> None:
        self.fill(2)
        restored = self.root / "restored"
        subprocess.run([STRATAUTL, "snapshot", "restore", files(self.data, "db")[0], "--skip-hash-check",
                        "--data-dir", restored], check=True, capture_output=True)
        self.assertEqual(self.advice(restored), [])
        files(restored, "db")[0].unlink()
        done = subprocess.run([STRATAUTL, "db", "advice", restored], capture_output=True, text=True)
        self.assertIn("use --snapshots to search", done.stdout)

    def test_a_damaged_log_beside_leveldb(self) -> None:
        self.fill(8, flags=("--backend=leveldb",))
        flip(files(self.data, "*.wal")[0], b"VALUE03")
        self.assertIn("db convert", self.advice(self.data)[0])

    def test_a_member_of_a_cluster_is_replaced(self) -> None:
        with Cluster([STRATAD] * 3, flags=[*FLAGS, "--snapshot-catchup-entries=2"]) as cluster:
            member, leader = cluster.follower(), cluster.leader()
            member_id = member.id()
            for number in range(5):
                member.put("key", f"VALUE{number:02}" + "." * 1000)
            member.stop()
            self.assertEqual(self.advice(member.data_dir), [])
            for _ in range(40):
                leader.put("key", "missed")
            member.start()
            member.put("key", "after a snapshot from the leader")
            member.stop()
            self.assertEqual(self.advice(member.data_dir), [])
            flip(files(member.data_dir, "*.wal")[0], b"VALUE02")
            actions = self.advice(member.data_dir)
            self.assertIn(f"member remove {member_id:x}", actions[0])
            self.assertIn("only if the other members are lost", actions[1])
            shutil.rmtree(member.data_dir / "member/wal")
            self.assertIn("member remove ID", self.advice(member.data_dir)[0])


if __name__ == "__main__":
    unittest.main(verbosity=2)
