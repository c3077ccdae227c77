"""The jump of the revision, and the start from a snapshot file: jump_test.py STRATAD STRATAUTL STRATACTL [TEST...]"""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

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


class DefaultTest(Case):
    def test_a_member_that_restores_when_it_starts_jumps(self) -> None:
        self.original().stop()
        # Each restore of the archive reserves its revision.
        for name, jumps, flags in (("file", 1, [f"--restore-snapshot={self.backup}"]),
                                   ("given", 1, [f"--restore-archive={self.url}"]),
                                   ("own", 2, [*self.archiving, "--archive-bootstrap=restore"]),
                                   ("both", 3, [*self.archiving, IGNORE, f"--restore-snapshot={self.backup}"])):
            with self.subTest(name):
                member = self.started(name, *flags)
                self.assertEqual((self.revision(member), self.value(member)), (jumps * JUMP, "saved"))
                member.stop()

    def test_the_command_that_repairs_a_backup_jumps(self) -> None:
        self.original().stop()
        run(STRATAUTL, "db", "repair", f"--data-dir={self.backup}", f"--to={self.root}/new")
        member = self.started("new")
        self.assertEqual((self.revision(member), self.value(member)), (JUMP, "saved"))


class SkippedRevisionTest(Case):
    def test_a_read_at_a_skipped_revision_is_refused(self) -> None:
        self.original().stop()
        member = self.started("new", f"--restore-snapshot={self.backup}")
        member.put("key", "new")
        for read in ["get", "key", "--at"], ["get", "k", "--prefix", "--at"], ["diff", "key", "--since"]:
            with self.subTest(read):
                self.assertIn("saved", self.must(ctl(member, *read, 4)))
                self.assertIn("saved", self.must(ctl(member, *read, JUMP)))
                done = ctl(member, *read, 5)
                self.assertNotEqual(done.returncode, 0, done.stdout)
                self.assertIn("has been compacted", done.stdout)


class RecoveryTest(Case):
    def survivor(self) -> Member:
        some = self.enterContext(Cluster([STRATAD] * 2, self.archiving, level=None))
        survivor = some.leader()
        self.archived(survivor)
        survivor.put("key", "kept")
        self.archived(survivor)
        for member in some.members:
            member.stop()
        return survivor

    def test_a_recovery_jumps_beyond_a_rehearsed_restore(self) -> None:
        survivor = self.survivor()
        self.must(run(STRATAUTL, "archive", "restore", self.url, f"--data-dir={self.root}/rehearsal"))
        survivor.launch()
        cluster.wait("the recovery", lambda: ctl(survivor, "cluster", "recover", "--yes").returncode == 0, PATIENCE_S,
                     survivor.log_tail)
        self.assertEqual((self.revision(survivor), self.value(survivor)), (2 * JUMP, "kept"))

    def test_a_forced_copy_of_a_sole_member_jumps_if_the_archive_is_ahead(self) -> None:
        member = self.started("sole", *self.archiving)
        self.archived(member)
        member.stop()
        shutil.copytree(self.root / "sole", self.root / "copy")
        member.flags = [*member.flags, "--force-new-cluster"]
        member.start(PATIENCE_S)
        self.assertLess(self.revision(member), JUMP)
        self.archived(member)
        member.stop()
        self.assertEqual(self.revision(self.started("copy", *member.flags)), JUMP)

    def test_a_missing_archive_does_not_block_a_recovery(self) -> None:
        survivor = self.survivor()
        shutil.rmtree(self.root / "archive")
        survivor.flags = [*survivor.flags, "--force-new-cluster"]
        survivor.start(PATIENCE_S)
        self.assertEqual((self.revision(survivor), self.value(survivor)), (JUMP, "kept"))


class LaterChangesTest(Case):
    def restoring(self, backup: pathlib.Path, directory: str = "new") -> Member:
        return self.member(directory, *self.archiving, IGNORE, f"--restore-snapshot={backup}")

    def purge(self, member: Member) -> None:
        self.must(ctl(member, "del", "key"))
        self.assertIn("Purged the past", ctl(member, "purge", "key", "--yes").stdout)  # 1: the archive still has it
        self.archived(member)

    def test_a_snapshot_from_before_a_purge_is_refused(self) -> None:
        original = self.original()
        self.purge(original)
        original.stop()
        self.check_refuses(self.restoring(self.backup), "--restore-to-revision=4 restores the same state")
        self.assertEqual([path for path in (self.root / "new").rglob("*") if path.name == "db"], [])
        member = self.started("new", *self.archiving, IGNORE, f"--restore-archive={self.url}",
                              "--restore-to-revision=4")
        self.assertEqual((self.value(member), self.value(member, "last")), ("", "v"))

    def test_a_snapshot_from_after_the_purge_or_of_another_cluster_is_restored(self) -> None:
        original = self.original()
        self.purge(original)
        self.must(ctl(original, "snapshot", "save", self.root / "later"))
        original.stop()
        self.must(ctl(self.started("other"), "snapshot", "save", self.root / "foreign"))
        for name in "foreign", "later":
            member = self.restoring(self.root / name, f"from-{name}")
            member.start(PATIENCE_S)
            member.stop()

    def test_a_snapshot_from_before_authentication_is_refused(self) -> None:
        original = self.original()
        for command in "user add root:secret", "user grant-role root root", "auth enable":
            self.must(ctl(original, *command.split()))
        self.archived(original, "--user=root:secret")
        self.must(ctl(original, "snapshot", "save", self.root / "later", "--user=root:secret"))
        original.stop()
        self.check_refuses(self.restoring(self.backup), "authentication was turned on after this snapshot")
        member = self.restoring(self.root / "later")
        member.launch()
        member.wait("serves", lambda: ctl(member, "get", "key", "--user=root:secret").returncode == 0, PATIENCE_S)


class MixedFilesTest(Case):
    def test_the_database_of_the_original_is_refused_and_an_older_one_of_its_own_is_not(self) -> None:
        self.original().stop()
        self.must(run(STRATAUTL, "snapshot", "restore", self.backup, f"--data-dir={self.root}/snapshot"))
        self.must(run(STRATAUTL, "archive", "restore", self.url, f"--data-dir={self.root}/archived"))
        for name in "snapshot", "archived":
            with self.subTest(name):
                member = self.started(name)
                member.stop()
                shutil.copy(member.data_dir / DATABASE, self.root / "own")
                member.start(PATIENCE_S)
                for number in range(10):
                    member.put("key", str(number))
                member.stop()
                shutil.copy(self.root / "original" / DATABASE, member.data_dir / DATABASE)
                self.check_refuses(member, "is not the database of this log")
                repair = ["db", "repair", f"--data-dir={member.data_dir}", f"--to={self.root}/{name}.new"]
                for command in repair, ["db", "get", "key", f"--data-dir={member.data_dir}"]:
                    self.assertIn("is not the database of this log", run(STRATAUTL, *command).stdout)
                shutil.copy(self.root / "own", member.data_dir / DATABASE)
                self.must(run(STRATAUTL, *repair))
                member.start(PATIENCE_S)
                self.assertEqual(self.value(member), "9")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[4:], verbosity=2)
