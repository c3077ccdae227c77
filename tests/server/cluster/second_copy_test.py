"""There is no silent second copy of a cluster: second_copy_test.py STRATAD STRATAUTL STRATACTL [TEST...]

Each refusal has a test of the nearest healthy setup beside it.
"""
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import server
from cluster import Cluster, Member

STRATAD, STRATAUTL, STRATACTL = map(os.path.abspath, sys.argv[1:4])
PATIENCE_S = 90
IGNORE = "--archive-bootstrap=ignore"
REPLACED = "this cluster has been replaced"


def run(*command: object) -> subprocess.CompletedProcess[str]:
    return subprocess.run(list(map(str, command)), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, env=server.clean_environment(), check=False,
                          timeout=PATIENCE_S)


def ctl(member: Member, *arguments: object) -> subprocess.CompletedProcess[str]:
    return run(STRATACTL, f"--endpoints={member.endpoint}", "--command-timeout=30s", *arguments)


def value(member: Member, key: str = "key") -> str:
    return str(member.must("get", key, "--print-value-only")).strip()


def list_alone(member: Member) -> None:
    member.initial, member.state = f"{member.name}={member.peer_url}", "new"


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.root = server.scratch("strata-second-copy-")
        self.addCleanup(shutil.rmtree, self.root)

    def member(self, name: str, *flags: str) -> Member:
        member = Member(STRATAD, name, flags=flags, level=None, data_dir=self.root / name)
        list_alone(member)
        self.addCleanup(member.close)
        return member

    def started(self, name: str, *flags: str) -> Member:
        member = self.member(name, *flags)
        member.start(PATIENCE_S)
        return member

    def succeeds(self, done: subprocess.CompletedProcess[str]) -> None:
        self.assertEqual(done.returncode, 0, done.stdout)

    def check_exits(self, member: Member, text: str) -> None:
        self.assertEqual(member.process.wait(PATIENCE_S), 1, member.log_tail())
        self.assertIn(text, member.log())

    def check_refuses(self, member: Member, text: str) -> None:
        member.log_path.write_text("")
        member.launch()
        self.check_exits(member, text)


class LostDiskTest(Case):
    CALLED = "calls this address as member"

    def lose_disk(self, member: Member) -> None:
        member.kill()
        shutil.rmtree(member.data_dir)
        list_alone(member)

    def grown(self) -> Cluster:
        members = self.enterContext(Cluster([STRATAD], level=None))
        members.members[0].put("key", "value")
        members.add(STRATAD, learner=False).wait("healthy", members.members[1].healthy, PATIENCE_S)
        return members

    def test_a_founder_of_three_is_refused_unless_it_has_a_new_token(self) -> None:
        lost = self.enterContext(Cluster([STRATAD] * 3, level=None)).members[0]
        self.lose_disk(lost)
        self.check_refuses(lost, self.CALLED)
        shutil.rmtree(lost.data_dir, ignore_errors=True)  # on a busy machine, the call may come late
        lost.flags.append("--initial-cluster-token=new")
        lost.start(PATIENCE_S)
        lost.put("key", "value")
        lost.wait("a call", lambda: "request cluster ID mismatch" in lost.log(), PATIENCE_S)
        self.assertEqual(value(lost), "value")

    def test_the_founder_of_a_grown_cluster_restarts_with_its_first_flags_but_not_empty(self) -> None:
        founder = self.grown().members[0]
        founder.kill()
        founder.start(PATIENCE_S)
        self.assertEqual(value(founder), "value")
        self.lose_disk(founder)
        self.check_refuses(founder, self.CALLED)

    def test_an_added_member_is_refused(self) -> None:
        added = self.grown().members[1]
        self.lose_disk(added)
        self.check_refuses(added, self.CALLED)

    def test_a_late_call_stops_the_second_cluster_until_the_first_is_gone(self) -> None:
        founder, added = self.grown().members
        added.freeze()
        self.lose_disk(founder)
        founder.start(PATIENCE_S)
        founder.put("key", "second")
        added.process.send_signal(signal.SIGCONT)
        self.check_exits(founder, "has a second cluster")
        self.check_refuses(founder, "has a second cluster")
        added.kill()
        founder.start(PATIENCE_S)
        self.assertEqual(value(founder), "second")


class DirectoryTest(Case):
    def restored_alone(self) -> Member:
        """Its flags list a second member."""
        source = self.started("source")
        source.put("key", "value")
        source.must("snapshot", "save", str(self.root / "backup.db"))
        member = self.member("a")
        self.succeeds(run(STRATAUTL, "snapshot", "restore", self.root / "backup.db", f"--data-dir={member.data_dir}"))
        member.initial += f",b=http://127.0.0.1:{server.free_port()}"
        return member

    def test_a_member_that_was_restored_alone_must_list_only_itself_once(self) -> None:
        member = self.restored_alone()
        both = member.initial
        for member.state in "new", "existing":  # kubeadm gives the second to the nodes that have joined
            self.check_refuses(member, "was restored as a cluster of one member")
        list_alone(member)  # as on kubeadm's first node
        member.start(PATIENCE_S)
        member.kill()
        member.initial = both
        member.start(PATIENCE_S)
        self.assertEqual(value(member), "value")

    def test_a_member_that_was_restored_alone_may_be_forced(self) -> None:
        member = self.restored_alone()
        member.state = "existing"
        member.flags.append("--force-new-cluster")
        member.start(PATIENCE_S)
        self.assertEqual(value(member), "value")

    def test_a_path_one_level_off_founds_nothing(self) -> None:
        member = self.started("a")
        member.stop()
        member.data_dir = self.root / "a/member"
        self.check_refuses(member, "is the folder `member` of a data directory")
        self.assertFalse((member.data_dir / "member").exists())
        member.data_dir = self.root
        self.check_refuses(member, f"but {self.root}/a has one")
        self.assertFalse((self.root / "member").exists())
        (self.root / "member").mkdir()
        member.start(PATIENCE_S)


class ArchiveTest(Case):
    def setUp(self) -> None:
        super().setUp()
        self.archive = self.root / "archive"
        self.archive.mkdir()
        self.url = self.archive.as_uri()
        self.archiving = [f"--archive-url={self.url}", "--archive-interval=20ms"]

    def primary(self) -> Member:
        member = self.started("primary", *self.archiving)
        member.put("key", "value")
        self.await_archived(member)
        return member

    def await_archived(self, member: Member) -> None:
        def archived() -> bool:
            lines = member.page("/metrics")[1].splitlines()
            return any(line.startswith("strata_archive_revision ") and float(line.split()[1]) >= member.revision()
                       for line in lines)
        member.wait("archives", archived, PATIENCE_S)

    def promote(self, *flags: str) -> Member:
        standby = self.started("standby", f"--standby-of={self.url}", *flags)
        self.succeeds(ctl(standby, "standby", "promote", "--force"))
        return standby

    def launch_replaced(self, member: Member) -> None:
        member.launch()
        member.wait("its port", member.listening, PATIENCE_S)
        self.assertIn(REPLACED, ctl(member, "put", "key", "lost").stdout)

    def test_an_empty_member_needs_its_archive_and_others_do_not(self) -> None:
        member = self.primary()
        member.stop()
        self.archive.rename(self.root / "away")
        member.start(PATIENCE_S)
        member.put("key", "new")
        empty = self.member("empty", *self.archiving)
        self.check_refuses(empty, "cannot tell whether the archive has data")
        empty.flags.append(IGNORE)
        empty.start(PATIENCE_S)

    def test_a_mistyped_url_is_refused(self) -> None:
        member = self.primary()
        member.stop()
        member.flags = [f"--archive-url={self.url}s"]
        self.check_refuses(member, "nothing would be backed up")
        (self.root / "archives").mkdir()
        member.start(PATIENCE_S)
        self.await_archived(member)

    def test_a_backup_ends_only_on_request(self) -> None:
        member = self.primary()
        member.stop()
        member.flags = []
        self.check_refuses(member, f"has archived to {self.url}")
        for member.flags in [IGNORE], []:
            member.start(PATIENCE_S)
            member.stop()

    def test_a_copy_becomes_a_cluster_without_an_archive(self) -> None:
        self.primary().stop()
        shutil.copytree(self.root / "primary", self.root / "staging")
        staging = self.started("staging", "--auto-rejoin", "--recover-from=staging", "--recovery-id=copy")
        staging.stop()
        staging.start(PATIENCE_S)
        self.assertEqual(value(staging), "value")

    def test_a_replaced_primary_refuses_clients_from_its_start(self) -> None:
        primary = self.primary()
        lease = primary.must("lease", "grant", "3600").split()[1]
        primary.kill()
        standby = self.promote(*self.archiving)
        self.launch_replaced(primary)
        for command in ("get", "key"), ("lease", "keep-alive", "--once", lease), ("user", "add", "ann:secret"):
            self.assertIn(REPLACED, ctl(primary, *command).stdout)
        self.assertEqual(ctl(primary, "get", "key", "--consistency=s").stdout, "key\nvalue\n")
        self.assertEqual(primary.page("/readyz")[0], 503)
        standby.put("key", "new")

        primary.kill()
        self.archive.rename(self.root / "away")
        self.launch_replaced(primary)
        primary.kill()
        (self.root / "new").mkdir()
        primary.flags = [f"--archive-url=file://{self.root}/new"]
        primary.start(PATIENCE_S)
        primary.put("key", "separate")

    def test_a_rehearsed_promotion_is_taken_back_without_a_restart(self) -> None:
        primary = self.primary()
        self.promote().kill()
        primary.wait("a refusal", lambda: REPLACED in ctl(primary, "put", "key", "new").stdout, PATIENCE_S)
        next(self.archive.glob("promoted-*")).unlink()
        primary.wait("a put", lambda: ctl(primary, "put", "key", "last").returncode == 0, PATIENCE_S)
        self.await_archived(primary)

    def test_a_rehearsal_on_a_copy_of_the_archive_changes_nothing(self) -> None:
        primary = self.primary()
        primary.stop()
        self.url = shutil.copytree(self.archive, self.root / "copy").as_uri()
        self.promote()
        primary.start(PATIENCE_S)
        primary.put("key", "new")

    def test_a_restore_replaces_the_cluster_once_it_archives(self) -> None:
        primary = self.primary()
        primary.stop()
        self.succeeds(run(STRATAUTL, "archive", "restore", self.url, f"--data-dir={self.root}/restored"))
        restored = self.started("restored")
        primary.start(PATIENCE_S)
        for member in primary, restored:
            member.stop()
        restored.flags = self.archiving
        restored.start(PATIENCE_S)
        self.await_archived(restored)
        self.launch_replaced(primary)
        primary.kill()
        primary.flags.append("--force-new-cluster")
        primary.start(PATIENCE_S)
        primary.put("key", "forced")

    def test_the_later_of_two_restores_replaces_the_earlier(self) -> None:
        self.primary().stop()
        for name in "first", "second":
            self.succeeds(run(STRATAUTL, "archive", "restore", self.url, f"--data-dir={self.root}/{name}"))
        first = self.started("first", *self.archiving)
        first.put("key", "first")
        self.await_archived(first)
        second = self.started("second", *self.archiving)
        first.wait("a refusal", lambda: REPLACED in ctl(first, "put", "key", "lost").stdout, PATIENCE_S)
        self.await_archived(second)
        second.stop()
        second.start(PATIENCE_S)
        second.put("key", "second")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[4:])
