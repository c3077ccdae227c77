"""The jump of the revision, and the start from a snapshot file: jump_test.py STRATAD STRATAUTL STRATACTL [TEST...]"""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parent / "harness")]

import cluster
import server
from cluster import Cluster, Member

STRATAD, STRATAUTL, STRATACTL = map(os.path.abspath, sys.argv[1:4])
PATIENCE_S = 90
JUMP = 2 * 10**9
IGNORE = "--archive-bootstrap=ignore"
DATABASE = "member/snap/db"


def run(*command: object) -> subprocess.CompletedProcess[str]:
    return subprocess.run(list(map(str, command)), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, env=server.clean_environment(), check=False,
                          timeout=2 * PATIENCE_S)


def ctl(member: Member, *arguments: object) -> subprocess.CompletedProcess[str]:
    return run(STRATACTL, f"--endpoints={member.endpoint}", "--command-timeout=30s", *arguments)


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.root = server.scratch("strata-jump-")
        self.addCleanup(shutil.rmtree, self.root)
        (self.root / "archive").mkdir()
        self.url = (self.root / "archive").as_uri()
        self.archiving = [f"--archive-url={self.url}", "--archive-interval=20ms"]
        self.backup = self.root / "backup"

    def must(self, done: subprocess.CompletedProcess[str]) -> str:
        self.assertEqual(done.returncode, 0, done.stdout)
        return done.stdout.strip()

    def member(self, directory: str, *flags: str) -> Member:
        member = Member(STRATAD, "default", flags=flags, level=None, data_dir=self.root / directory)
        member.initial = Cluster.initial_cluster([member])
        self.addCleanup(member.close)
        return member

    def started(self, directory: str, *flags: str) -> Member:
        member = self.member(directory, *flags)
        member.start(PATIENCE_S)
        return member

    def check_refuses(self, member: Member, text: str) -> None:
        member.launch()
        self.assertEqual(member.process.wait(PATIENCE_S), 1, member.log_tail())
        self.assertIn(text, member.log())

    def revision(self, member: Member) -> int:
        return int(json.loads(self.must(ctl(member, "get", "key", "-w", "json")))["header"]["revision"])

    def value(self, member: Member, key: str = "key") -> str:
        return self.must(ctl(member, "get", key, "--print-value-only"))

    def archived(self, member: Member, *flags: str) -> None:
        """Writes the next revision, and waits until it can be restored."""
        revision = json.loads(self.must(ctl(member, "put", "last", "v", "-w", "json", *flags)))["header"]["revision"]
        member.wait("archives", lambda: run(STRATAUTL, "archive", "restore", self.url, f"--to={revision}", "--dry-run",
                                            f"--data-dir={self.root}/none").returncode == 0, PATIENCE_S)

    def original(self) -> Member:
        """Has an archive, and has saved its revision 4 as self.backup."""
        member = self.started("original", *self.archiving)
        self.archived(member)
        member.put("key", "old")
        member.put("key", "saved")
        self.must(ctl(member, "snapshot", "save", self.backup))
        return member


class SkippedRevisionTest(Case):
    def test_a_read_at_a_skipped_revision_is_refused(self) -> None:
        self.original().stop()
        member = self.started("new", f"--restore-snapshot={self.backup}")
        member.put("key", "new")
        for read in ["get", "key", "--at"], ["get", "k", "--prefix", "--at"], ["diff", "key", "--from"]:
            with self.subTest(read):
                self.assertIn("saved", self.must(ctl(member, *read, 4)))
                self.assertIn("saved", self.must(ctl(member, *read, JUMP)))
                done = ctl(member, *read, 5)
                self.assertNotEqual(done.returncode, 0, done.stdout)
                self.assertIn("has been compacted", done.stdout)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[4:], verbosity=2)
