"""What operators do after a disaster, with real processes: recovery_test.py STRATAD STRATACTL [TEST...]"""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import unittest
import urllib.request

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import cluster
import server
from cluster import Cluster, Member

STRATAD, STRATACTL = map(os.path.abspath, sys.argv[1:3])
PATIENCE_S = 90
QUICK = ["--heartbeat-interval=30", "--election-timeout=300"]
REJOIN = "--auto-rejoin"
DISCARD = "--recovery-discard-later-commits"
ROOT = "--user=root:secret"


def run(*command: str, answer: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, input=answer, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          env=server.clean_environment(), check=False, timeout=2 * PATIENCE_S)


def ctl(member: Member, *arguments: str, answer: str = "") -> subprocess.CompletedProcess[str]:
    return run(STRATACTL, f"--endpoints={member.endpoint}", *arguments, answer=answer)


def must(member: Member, *arguments: str) -> str:
    """Retries until the command succeeds."""
    def attempt() -> subprocess.CompletedProcess[str] | None:
        done = ctl(member, *arguments)
        return None if done.returncode else done
    return str(cluster.wait(" ".join(arguments), attempt, PATIENCE_S, member.log_tail).stdout).strip()


def value(member: Member, key: str, *flags: str) -> str:
    return must(member, "get", key, "--print-value-only", *flags)


def header(member: Member) -> dict:
    return json.loads(must(member, "get", "key", "-w", "json"))["header"]


def revision(member: Member) -> int:
    return header(member)["revision"]


def metrics(member: Member) -> str:
    with urllib.request.urlopen(f"http://{member.endpoint}/metrics", timeout=PATIENCE_S) as page:
        return str(page.read().decode())


def archived(member: Member) -> None:
    wanted = revision(member)

    def done() -> bool:
        return float(re.findall(r"(?m)^strata_archive_revision (\S+)", metrics(member))[0]) >= wanted
    member.wait("archives", done, PATIENCE_S)


def logs(member: Member, text: str) -> None:
    member.wait(f"logs {text!r}", lambda: text in member.log(), PATIENCE_S)


def launch(members: list[Member], *flags: str) -> None:
    for member in filter(Member.running, members):
        member.kill()
    for member in members:
        member.flags = [*member.flags, *flags]
        member.log_path.write_text("")
        member.launch()


def wipe(*members: Member) -> None:
    for member in members:
        member.kill()
        shutil.rmtree(member.data_dir, ignore_errors=True)


def lead(member: Member, other: Member, *flags: str) -> None:
    """Moves the leadership to `member`, if `other` has it."""
    status = json.loads(must(member, "endpoint", "status", "-w", "json", *flags))[0]["Status"]
    ctl(other, "move-leader", f"{status['header']['member_id']:x}", *flags)


def enable_auth(member: Member) -> None:
    must(member, "user", "add", "root:secret")
    must(member, "user", "grant-role", "root", "root")
    must(member, "auth", "enable")


class RecoveryTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = server.scratch("strata-recovery-")
        self.addCleanup(shutil.rmtree, self.root)
        (self.root / "archive").mkdir()
        self.url = f"file://{self.root}/archive"
        self.archiving = [f"--archive-url={self.url}", "--archive-interval=20ms"]

    def unstarted(self, size: int, *flags: str) -> list[Member]:
        some = Cluster([STRATAD] * size, [*QUICK, *flags], level=None)
        self.addCleanup(some.close)
        return list(some.members)

    def started(self, size: int, *flags: str) -> list[Member]:
        members = self.unstarted(size, *flags)
        launch(members)
        # A recovery finds the other survivors by the client URLs that they have published.
        for member in members:
            logs(member, "published local member")
        must(members[0], "put", "key", "first")
        self.check_one_cluster(members, "first")
        return members

    def check_one_cluster(self, members: list[Member], expected: str, *flags: str) -> None:
        self.assertEqual([value(member, "key", *flags) for member in members], [expected] * len(members))
        for member in members:
            listed = json.loads(must(member, "member", "list", "-w", "json", *flags))["members"]
            self.assertCountEqual([one["peerURLs"][0] for one in listed], [one.peer_url for one in members])

    def check_refuses(self, member: Member, reason: str, *flags: str) -> None:
        launch([member], *flags)
        self.assertEqual(member.process.wait(PATIENCE_S), 1)
        self.assertIn(reason, member.log())
        self.assertFalse((member.data_dir / "member/wal").exists())

    def test_the_command_continues_from_the_best_survivor(self) -> None:
        behind, best, emptied, old = members = self.started(4)
        must(best, "user", "add", "reader:secret")
        enable_auth(behind)
        self.assertIn("quorum", ctl(best, "cluster", "recover", "--yes", ROOT).stdout)
        behind.stop()  # after a crash, it might not know that auth is enabled
        must(best, "put", "key", "last", ROOT)
        wipe(emptied)
        old.kill()
        launch([behind, best])
        for member in behind, best:
            logs(member, "reaches 2 of 4 voters")
        self.assertIn("stratactl cluster recover", best.log())
        # The login must miss this timeout, and the call after it must not.
        best.wait("the warning", lambda: "the quorum is lost" in
                  ctl(best, "endpoint", "status", ROOT, "--command-timeout=1s").stdout)

        for flags, answer, refusal in (([], "y", "pass --user"), (["--user=root:wrong"], "y", "authentication failed"),
                                       (["--user=reader:secret"], "y", "permission denied"),
                                       ([ROOT], "", "not confirmed"),
                                       ([ROOT, "--member=m0"], "y", "m1 has a later log"),
                                       ([ROOT, "--member=m0", "--discard-later-commits"], "n", "WILL be lost"),
                                       ([ROOT, "--member=m3"], "y", "not a survivor")):
            done = ctl(behind, "cluster", "recover", *flags, answer=answer)
            self.assertIn(refusal, done.stdout)
            self.assertNotEqual(done.returncode, 0)
        self.assertRegex(must(behind, "cluster", "recover", "--dry-run", "--yes", ROOT),
                         r"m1 .* best \|\n.* m0 .* intact \|\n.* missing ")
        self.assertNotIn("restarting", behind.log() + best.log())

        done = ctl(behind, "cluster", "recover", ROOT, f"--wait={PATIENCE_S}s", answer="y\n")
        self.assertEqual(done.returncode, 0, done.stdout + behind.log_tail() + best.log_tail())
        lead(behind, best, ROOT)
        launch([emptied, old], REJOIN)
        emptied.wait("applies", lambda: re.search("move the leadership back|admitted under", emptied.log()), PATIENCE_S)

        def rejoined() -> bool:
            lead(best, behind, ROOT)  # again after any election
            return all("admitted under a new id" in member.log() for member in (emptied, old))
        cluster.wait("the others rejoin", rejoined, PATIENCE_S, emptied.log_tail)
        self.check_one_cluster(members, "last", ROOT)
        for member in behind, old:
            self.assertTrue((member.data_dir / "member/set-aside/1/wal").exists())
        wipe(behind)
        launch([behind], REJOIN)
        logs(behind, "needs a verified peer certificate")

    def test_a_survivor_that_refuses_the_user_is_not_taken_for_lost(self) -> None:
        behind, best, *lost = self.started(4)
        behind.kill()
        must(best, "put", "key", "last")
        enable_auth(best)
        best.stop()
        wipe(*lost)
        launch([behind, best])
        logs(behind, "reaches 2 of 4 voters")
        self.assertIn("pass --user", ctl(behind, "cluster", "recover", "--dry-run").stdout)

    def test_a_recovery_keeps_entries_that_are_not_known_to_be_committed(self) -> None:
        members = self.started(2, "--election-timeout=2000")
        follower, leader = sorted(members, key=lambda member: member.must_status()["leader"] == member.id())
        follower.kill()
        self.assertNotEqual(ctl(leader, "put", "key", "last", "--command-timeout=3s").returncode, 0)
        launch([leader], REJOIN, f"--recover-from={leader.name}", "--recovery-id=1", DISCARD)
        self.check_one_cluster([leader], "last")

    def test_a_member_rejoins_although_a_read_is_waiting(self) -> None:
        forced, returning, lost = self.started(3, REJOIN)
        returning.stop()
        forced.stop()
        wipe(lost)
        launch([forced], "--force-new-cluster")
        must(forced, "put", "key", "last")
        forced.stop()
        # A read waits for twice the election timeout, and five seconds.
        launch([returning], "--election-timeout=3000")
        must(returning, "endpoint", "status")
        reader = self.enterContext(subprocess.Popen(
            [STRATACTL, f"--endpoints={returning.endpoint}", f"--command-timeout={2 * PATIENCE_S}s", "get", "key"],
            env=server.clean_environment()))
        self.addCleanup(reader.kill)
        returning.wait("the read", lambda: re.search(r'grpc_server_started_total{grpc_method="Range".*} [1-9]',
                                                     metrics(returning)), PATIENCE_S)
        launch([forced])
        reader.wait(PATIENCE_S)
        self.check_one_cluster([returning, forced], "last")

    def moved_after_a_write_that_m0_missed(self) -> list[Member]:
        old = self.started(3)
        old[0].stop()
        must(old[1], "put", "key", "last")
        self.assertEqual(value(old[2], "key"), "last")
        moved = self.unstarted(3, REJOIN)
        for before, after in zip(old, moved):
            before.kill()
            shutil.copytree(before.data_dir, after.data_dir, dirs_exist_ok=True)
        return moved

    def test_new_addresses_lose_no_write(self) -> None:
        members = self.moved_after_a_write_that_m0_missed()
        launch(members)
        for member in members:
            logs(member, "peer URL differs from the member list")
        done = run(STRATACTL, "--endpoints=" + ",".join(member.endpoint for member in members), "cluster", "recover")
        self.assertRegex(done.stdout, f"(?s)m0 has the peer URL {members[0].peer_url}.*--recover-from m[12], which")

        for member in members:
            member.kill()
        launch(members[1:], "--recover-from=m0", "--recovery-id=move")
        for member in members[1:]:
            logs(member, "m0 has not recovered the cluster yet")
        launch(members[:1], "--recover-from=m0", "--recovery-id=move")
        logs(members[0], "has later writes than m0")
        launch(members, "--recover-from=m1")
        self.check_one_cluster(members, "last")

    def test_a_moved_member_that_starts_late_keeps_its_later_writes(self) -> None:
        members = self.moved_after_a_write_that_m0_missed()
        flags = "--recover-from=m0", "--recovery-id=move"
        launch(members[:1], *flags)
        self.check_one_cluster(members[:1], "first")
        self.assertIn("compacted", ctl(members[0], "get", "key", "--rev=2").stdout)
        launch(members[1:], *flags)
        logs(members[1], "member m1 has later writes than m0 had")
        self.assertFalse((members[1].data_dir / "member/set-aside").exists())
        launch(members[1:], DISCARD)
        self.check_one_cluster(members, "first")
        self.assertGreater(min(map(revision, members)), 10**9)

    def test_the_archive_is_restored_after_a_recovery_that_lost_a_write(self) -> None:
        survivor, returning, lost = members = self.started(3, REJOIN, *self.archiving, "--archive-bootstrap=restore")
        archived(survivor)
        survivor.stop()
        must(returning, "put", "key", "lost")
        archived(returning)
        returning.kill()
        wipe(lost)
        launch([survivor])
        survivor.wait("the refusal", lambda: "Error: the archive has revision" in
                      ctl(survivor, "cluster", "recover", "--dry-run").stdout, PATIENCE_S)
        done = ctl(survivor, "cluster", "recover", "--discard-later-commits", answer="y\n")
        self.assertEqual(done.returncode, 0, done.stdout + survivor.log_tail())
        self.assertIn("The revision moves a billion ahead", done.stdout)
        logs(survivor, "the archive may have later writes")

        # These must not get the old revisions from a replay of the survivor's log.
        launch([survivor])
        launch([returning, lost])
        self.check_one_cluster(members, "first")
        self.assertGreater(min(map(revision, members)), 10**9)
        ids = set()
        for state in "second", "third":
            must(survivor, "put", "key", state)
            archived(survivor)
            wipe(*members)
            launch(members)
            self.check_one_cluster(members, state)
            ids.add(header(survivor)["cluster_id"])
        self.assertEqual(len(ids), 2)

    def test_an_unreadable_archive_is_only_a_warning(self) -> None:
        survivor, lost = self.started(2, *self.archiving)
        archived(survivor)
        survivor.stop()
        wipe(lost)
        (self.root / "archive").rename(self.root / "away")
        launch([survivor])
        survivor.wait("the warning", lambda: "Warning: cannot tell whether the archive has later writes" in
                      ctl(survivor, "cluster", "recover", "--dry-run").stdout, PATIENCE_S)
        done = ctl(survivor, "cluster", "recover", "--yes")
        self.assertEqual(done.returncode, 0, done.stdout + survivor.log_tail())
        self.check_one_cluster([survivor], "first")
        self.assertGreater(revision(survivor), 10**9)

    def test_force_new_cluster_acts_once(self) -> None:
        forced, emptied, old = members = self.started(3)
        forced.stop()
        wipe(emptied)
        old.kill()
        launch([forced], REJOIN, "--force-new-cluster")
        self.check_one_cluster([forced], "first")
        launch([emptied], REJOIN, "--force-new-cluster")
        launch([old], REJOIN)
        self.check_one_cluster(members, "first")
        launch(members)
        self.check_one_cluster(members, "first")
        self.assertIn("ignoring --force-new-cluster", forced.log())

        forced.flags.remove("--force-new-cluster")
        launch([forced])
        logs(forced, "ready to serve")
        wipe(emptied, old)
        launch([forced], "--force-new-cluster")
        self.check_one_cluster([forced], "first")
        (forced.data_dir / "member/recovery").write_text("{}")
        launch([forced])
        logs(forced, "member/recovery is damaged")

    def test_copied_volumes_become_a_cluster_once(self) -> None:
        originals = self.started(3)
        copies = self.unstarted(3, REJOIN, "--recover-from=m1", "--recovery-id=copy")
        originals[2].kill()
        for copy in copies:
            shutil.copytree(originals[2].data_dir, copy.data_dir, dirs_exist_ok=True)
        must(originals[0], "put", "key", "first")
        launch([originals[2]], REJOIN, "--recover-from=m2", "--recovery-id=needless")
        logs(originals[2], "needs no recovery")
        launch(copies[::2])
        logs(copies[0], "m1 has not recovered the cluster yet")
        launch([copies[1]])
        self.check_one_cluster(copies, "first")
        must(copies[0], "put", "key", "staged")
        self.check_one_cluster(originals, "first")
        wipe(*originals)

        for copy in copies[::2]:
            logs(copy, "has caught up")
        wipe(copies[1])
        launch([copies[1]])
        logs(copies[1], "has caught up")
        launch(copies)
        self.check_one_cluster(copies, "staged")
        self.assertNotIn("forcing", copies[1].log())

    def test_empty_members_wait_beside_their_archive_or_restore_it(self) -> None:
        members = self.unstarted(3, *self.archiving)
        launch(members[:2])
        cluster.wait("a base", lambda: any(self.root.rglob("*.base")), PATIENCE_S)
        launch(members[2:])  # a late founder is not refused
        enable_auth(members[2])
        must(members[2], "put", "key", "first", ROOT)
        for member in members:
            member.stop()
        wipe(*members)
        self.check_refuses(members[0], f"stratautl archive restore {self.url}")

        (self.root / "archive").rename(self.root / "away")
        launch(members, REJOIN)
        logs(members[0], "cannot tell whether the archive has data")
        (self.root / "away").rename(self.root / "archive")
        logs(members[0], f"stratautl archive restore {self.url}")
        launch(members, "--archive-bootstrap=restore")
        self.check_one_cluster(members, "first", ROOT)
        self.assertIn("user name is empty", ctl(members[1], "put", "key", "anyone").stdout)

    def test_a_point_that_stays_in_the_flags_is_not_restored_again(self) -> None:
        member, = members = self.started(1, *self.archiving)
        must(member, "put", "key", "mistake")
        member.stop()
        wipe(member)
        launch(members, f"--restore-archive={self.url}", "--restore-to-revision=2")
        self.check_one_cluster(members, "first")
        must(member, "put", "key", "last")
        member.stop()
        wipe(member)
        self.check_refuses(member, "may be outdated", "--archive-bootstrap=restore")
        launch(members, "--restore-archive=", "--restore-to-revision=")
        self.check_one_cluster(members, "last")

    def test_a_restore_ends_at_a_log_entry(self) -> None:
        member, = members = self.started(1, *self.archiving)
        status, = json.loads(must(member, "endpoint", "status", "-w", "json"))
        must(member, "put", "key", "mistake")
        member.stop()
        wipe(member)
        launch(members, f"--restore-archive={self.url}", f"--restore-to-index={status['Status']['raftIndex']}")
        self.check_one_cluster(members, "first")

    def test_a_cluster_starts_from_a_snapshot_of_etcd(self) -> None:
        snapshot = self.root / "snapshot"
        with server.Server(server.ETCD) as etcd:
            etcd.must("put", "key", "first")
            etcd.must("snapshot", "save", str(snapshot))
        (self.root / "cut").write_bytes(snapshot.read_bytes()[:5000])
        single, = self.unstarted(1)
        self.check_refuses(single, "cannot restore", f"--restore-snapshot={self.root}/cut")

        members = self.unstarted(2, REJOIN, f"--restore-snapshot={snapshot}")
        members[0].flags.append(f"--wal-dir={self.root}/wal")
        launch(members)
        self.check_one_cluster(members, "first")
        self.assertIn("compacted", ctl(members[0], "get", "key", "--rev=2").stdout)
        must(members[0], "put", "key", "last")

        # As after a crash between the commit of a restore and its last rename.
        members[0].kill()
        (members[0].data_dir / "member/restored/member").mkdir(parents=True)
        (members[0].data_dir / "member/snap").rename(members[0].data_dir / "member/restored/member/snap")
        (self.root / "wal").rename(self.root / "wal.restored")
        launch(members)
        self.check_one_cluster(members, "last")

    def test_a_restore_waits_for_all_flags_and_a_member_that_missed_it_is_refused(self) -> None:
        first, second, _ = members = self.started(3, REJOIN)
        must(first, "snapshot", "save", f"{self.root}/backup")
        second.stop()
        shutil.move(second.data_dir, self.root / "old")
        wipe(*members)
        second.flags = [*second.flags, f"--restore-snapshot={self.root}/backup"]
        launch(members)
        logs(first, "while m1 may have a backup to restore")
        logs(second, "m0 has yet to restore")
        launch([first], second.flags[-1])
        self.check_one_cluster(members, "first")

        wipe(second)
        shutil.move(self.root / "old", second.data_dir)
        launch([second])
        logs(second, "not restoring, because this member has data")
        logs(second, "does not belong to the cluster")
        done = ctl(second, "cluster", "recover", "--dry-run")
        self.assertIn("it is refused by", done.stdout)
        self.assertNotEqual(done.returncode, 0)
        wipe(members[0], members[2])
        self.assertIn("becomes a cluster of one", must(second, "cluster", "recover", "--dry-run"))

    def test_a_new_cluster_at_a_reused_address_is_not_absorbed(self) -> None:
        old = self.started(3, REJOIN)
        wipe(old[2])
        single, = self.unstarted(1, REJOIN)
        new = self.unstarted(3, REJOIN)
        new[2].peer_port = single.peer_port = old[2].peer_port
        single.initial = Cluster.initial_cluster([single])
        launch([single])
        logs(single, "knows this peer URL as member m2")
        single.kill()
        for member in new:
            member.initial = Cluster.initial_cluster(new)
        launch(new)
        self.check_one_cluster(new, "")

    def test_wrong_flags_are_refused(self) -> None:
        for flags, reason in (("--recover-from=a", "require each other"),
                              ("--recover-from=a --recovery-id=1", "requires --auto-rejoin"),
                              ("--archive-bootstrap=restore", "requires --archive-url"),
                              ("--archive-bootstrap=yes", "refuse, restore or ignore"),
                              ("--restore-to-revision=0", "at least 1"),
                              ("--restore-to-revision=2", "require --restore-archive"),
                              ("--restore-snapshot=a --restore-archive=file:///b", "only one of"),
                              ("--restore-snapshot=a --initial-cluster=b=http://127.0.0.1:1", "with --auto-rejoin")):
            done = run(STRATAD, "--check-config", f"--data-dir={self.root}/data", *flags.split())
            self.assertIn(reason, done.stdout)
            self.assertNotEqual(done.returncode, 0)


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
