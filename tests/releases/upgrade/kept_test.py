"""One directory with a large kept history goes back and forth: kept_test.py PROGRAMS RELEASE...

The arguments are those of upgrade_test.py. Only 1.2.0 is used: it keeps history, but knows no write buffer.
"""
import json
import os
import pathlib
import random
import subprocess
import sys
import unittest

sys.path[:0] = [str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness")]

import cluster
import server
from gateway import encoded

NEW, *RELEASES = (pathlib.Path(path).absolute() for path in sys.argv[1:])
OLD = next(release for release in RELEASES if release.name == "1.2.0")
KEYS = [f"kept/{number:03}" for number in range(100)]


def run(*command):
    return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          env=server.clean_environment(), check=False, timeout=90)


class KeptHistory(unittest.TestCase):
    def setUp(self):
        self.random = random.Random(1)
        self.states = {1: {}}
        self.member = self.enterContext(server.Server(OLD / "stratad", level=None))
        self.must("keep", "set", "--prefix=kept/", "--age=1d")
        for _ in range(6):
            self.edit(KEYS)
        self.switch(NEW)
        self.assertEqual(set(), self.unknown())
        for first in range(0, 24, 3):
            self.edit(KEYS[first:first + 5])
        self.assertEqual(set(), self.unknown())

    def ctl(self, *arguments):
        return run(NEW / "stratactl", f"--endpoints={self.member.endpoint}", "--command-timeout=30s", *arguments)

    def must(self, *arguments):
        done = self.ctl(*arguments)
        self.assertEqual(0, done.returncode, done.stderr)

    def utl(self, programs, *arguments):
        done = run(programs / "stratautl", *arguments)
        self.assertEqual(0, done.returncode, done.stdout + done.stderr)
        return done.stdout

    def edit(self, keys):
        values = {encoded(key): encoded(self.random.randbytes(1000).hex()) for key in keys}
        puts = [{"request_put": {"key": key, "value": value}} for key, value in values.items()]
        revision = int(self.member.ask("kv/txn", {"success": puts})["header"]["revision"])
        self.states[revision] = self.states[max(self.states)] | values
        self.must("compaction", str(revision), "--physical")

    def switch(self, programs):
        self.member.stop()
        for checker in OLD, NEW:
            self.utl(checker, "db", "check", f"--data-dir={self.member.data_dir}")
        self.member.binary = str(programs / "stratad")
        self.member.start()

    def unknown(self):
        """The revisions that the server refuses. Whatever it returns is right."""
        refused = set()
        for revision, state in self.states.items():
            done = self.ctl("get", "--prefix", "kept/", f"--at={revision}", "-w", "json")
            found = {kv["key"]: kv["value"] for kv in json.loads(done.stdout or "{}").get("kvs", [])}
            self.assertTrue(found.items() <= state.items() if done.returncode else found == state, revision)
            if done.returncode:
                refused.add(revision)
        return refused

    def check_copy(self, data_dir):
        self.member = self.enterContext(server.Server(NEW / "stratad", data_dir, level=None))
        self.assertEqual(set(), self.unknown())

    def test_after_a_defrag_the_old_release_reads_all(self):
        self.must("defrag")
        self.edit(KEYS[:3])
        self.switch(OLD)
        self.assertEqual(set(), self.unknown())

    def test_without_one_it_has_a_gap_which_the_next_upgrade_closes(self):
        self.switch(OLD)
        self.assertEqual(set(self.states) - {max(self.states)}, self.unknown())
        self.edit(KEYS[:9])
        self.switch(NEW)
        self.assertEqual(set(), self.unknown())

    def test_its_purge_reaches_the_buffer(self):
        self.switch(OLD)
        self.must("del", KEYS[3])
        self.must("purge", KEYS[3], "--yes")
        for state in self.states.values():
            state.pop(encoded(KEYS[3]), None)
        self.switch(NEW)
        cluster.wait("the check of the buffer", lambda: not self.unknown(), 60, self.member.log_tail)
        self.switch(NEW)

    def test_a_snapshot_has_the_buffer_whichever_release_restores_it(self):
        folder = self.member.root
        self.must("snapshot", "save", folder / "backup")
        for programs in OLD, NEW:
            self.utl(programs, "snapshot", "restore", folder / "backup", f"--data-dir={folder / programs.name}")
            self.check_copy(folder / programs.name)

    def test_an_archive_of_the_old_release_has_all(self):
        archive, copy = (self.member.root / "archive").as_uri(), self.member.root / "copy"
        (self.member.root / "archive").mkdir()
        self.member.flags += [f"--archive-url={archive}", "--archive-interval=100ms"]
        self.switch(OLD)
        self.edit(KEYS[:9])
        restore = [NEW / "stratautl", "archive", "restore", archive, f"--to={max(self.states)}"]
        cluster.wait("the archive", lambda: run(*restore, f"--data-dir={copy}").returncode == 0, 60,
                     self.member.log_tail)
        self.check_copy(copy)

    def test_readers_of_the_files_find_what_the_old_release_has_added(self):
        self.switch(OLD)
        self.edit(KEYS[:9])
        self.check_files()

    def test_readers_of_the_files_find_the_buffer(self):
        self.check_files()

    def check_files(self):
        self.member.stop()
        history = self.utl(NEW, "db", "history", f"--data-dir={self.member.data_dir}", KEYS[3], "-w", "json")
        for value in {state[encoded(KEYS[3])] for state in self.states.values() if state}:
            self.assertTrue(value in history)
        repaired = self.member.root / "repaired"
        self.utl(NEW, "db", "repair", f"--data-dir={self.member.data_dir}", f"--to={repaired}")
        self.check_copy(repaired)

    def test_a_repair_finds_the_writes_of_the_old_release_by_their_times(self):
        backup, old, new = (self.member.root / name for name in ("backup", "old", "new"))
        self.must("snapshot", "save", backup)
        self.utl(OLD, "snapshot", "restore", backup, f"--data-dir={old}")
        self.member = self.enterContext(server.Server(OLD / "stratad", old, level=None))
        for number in range(9):
            self.must("put", f"late/{number}", "done" * 800)
        self.must("defrag")
        self.member.stop()
        file = old / "member/snap/db"
        file.write_bytes(file.read_bytes().replace(b"late/4", b"LATE/4"))
        self.utl(NEW, "db", "repair", f"--data-dir={old}", f"--to={new}")
        self.assertIn("done", self.utl(NEW, "db", "get", f"--data-dir={new}", "late/4"))

    def test_the_old_release_refuses_a_version_that_a_repair_has_lost(self):
        backup, old, new = (self.member.root / name for name in ("backup", "old", "new"))
        for value in "first", "SPOIL" * 800, "last":
            self.must("put", "conf", value)
        puts = [{"request_put": {"key": encoded(f"indexed/{number}")}} for number in range(100)]
        for _ in range(30):
            self.member.ask("kv/txn", {"success": puts})
        self.must("snapshot", "save", backup)
        self.utl(NEW, "snapshot", "restore", backup, f"--data-dir={old}", "--keep-revision")
        self.utl(NEW, "db", "put", "opened", "", f"--data-dir={old}")
        file = old / "member/snap/db"
        file.write_bytes(file.read_bytes().replace(b"SPOIL", b"spoil"))
        self.assertEqual(7, run(NEW / "stratautl", "db", "repair", f"--data-dir={old}", f"--to={new}").returncode)
        self.check_copy(new)
        self.switch(OLD)
        first, lost, last = (self.ctl("get", "conf", f"--at={max(self.states) + later}") for later in (1, 2, 3))
        self.assertEqual("" if first.returncode else "conf\nfirst\n", first.stdout)
        self.assertEqual((True, ""), (lost.returncode != 0, lost.stdout))
        self.assertEqual("conf\nlast\n", last.stdout)

    def test_the_old_release_removes_the_copies_of_dictionaries_that_it_would_not_purge(self):
        for number in range(60):
            self.must("put", f"text/{number}", random.Random(1).randbytes(1500).hex() + str(number))
        self.member.stop()
        self.utl(NEW, "db", "rewrite", f"--data-dir={self.member.data_dir}", "--compression=zstd")
        index = pathlib.Path(self.member.data_dir) / "member/index"
        self.assertTrue(list(index.glob("*.dictionary")))
        self.member.start()
        self.switch(OLD)
        self.assertFalse(list(index.glob("*.dictionary")))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
