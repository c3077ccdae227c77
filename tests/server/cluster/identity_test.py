"""Volumes of another history, with real processes: identity_test.py STRATAD STRATAUTL STRATACTL"""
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

STRATACTL = os.path.abspath(sys.argv.pop(3))
STRATAUTL = os.path.abspath(sys.argv.pop(2))
STRATAD = os.path.abspath(sys.argv.pop(1))


def copy(source: pathlib.Path, target: pathlib.Path) -> None:
    subprocess.run(["cp", "-a", "--sparse=always", source, target], check=True)


def insist(member: cluster.Member, *arguments: str) -> str:
    """Repeats a call that a stalled process or an election may fail."""
    def succeeded() -> subprocess.CompletedProcess[bytes] | None:
        done = member.ctl(*arguments)
        return done if done.returncode == 0 else None
    return cluster.wait(" ".join(arguments), succeeded, 60, member.log_tail).stdout.decode()


def value(member: cluster.Member) -> str:
    return insist(member, "get", "key", "--print-value-only").strip()


def stratactl(member: cluster.Member, *arguments: str) -> str:
    """Its output and its errors."""
    return subprocess.run([STRATACTL, f"--endpoints={member.endpoint}", *arguments], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, env=server.clean_environment(), timeout=60).stdout


class IdentityTest(unittest.TestCase):
    def setUp(self) -> None:
        self.some = self.enterContext(cluster.Cluster([STRATAD] * 3))
        self.members = self.some.members
        self.members[0].put("key", "first")
        self.some.check_equal()

    def retire(self) -> None:
        """Writes once more, stops all members and moves their volumes away."""
        self.members[0].put("key", "old")
        self.some.check_equal()
        for member in self.members:
            member.stop()
            member.data_dir.rename(member.root / "old")

    def restore(self, member: cluster.Member, snapshot: pathlib.Path) -> None:
        """Without the jump the cluster keeps its id, so only the lineage tells old members from new ones."""
        subprocess.run([STRATAUTL, "snapshot", "restore", snapshot, f"--name={member.name}", "--keep-revision",
                        f"--data-dir={member.data_dir}", f"--initial-cluster={member.initial}",
                        f"--initial-advertise-peer-urls={member.peer_url}"], check=True, capture_output=True)

    def expect_refusal(self, member: cluster.Member, found: str) -> None:
        member.launch()
        self.assertEqual(member.process.wait(60), 1)
        for text in ("does not belong to the cluster", found, "Its data is unchanged"):
            self.assertIn(text, member.log())

    def old_volume_returns(self, found: str) -> None:
        first, second, third = self.members
        cluster.start_all([first, second])
        for _ in range(10):
            first.put("key", "new")
        shutil.rmtree(third.data_dir, ignore_errors=True)
        (third.root / "old").rename(third.data_dir)
        self.expect_refusal(third, found)
        self.assertEqual((value(second), insist(second, "alarm", "list")), ("new", ""))
        third.flags.append("--force-new-cluster")
        third.start()
        self.assertEqual(value(third), "old")

    def test_founded_again(self) -> None:
        self.retire()
        self.old_volume_returns("(founded)")

    def test_restored(self) -> None:
        first, second, third = self.members
        for name in ("earlier", "later"):
            first.put("key", name)
            first.must("snapshot", "save", str(first.root / name))
        self.retire()
        for member in self.members:
            self.restore(member, first.root / ("earlier" if member is third else "later"))
        cluster.start_all([first, second])
        self.expect_refusal(third, "without identity (restored from")
        for member in (first, second):
            member.kill()
        self.old_volume_returns("(founded)")

    def test_rolled_back(self) -> None:
        for member in self.members:
            member.kill()
        for member in self.members:
            copy(member.data_dir, member.root / "image")
        cluster.start_all(self.members)
        self.retire()
        for member in self.members:
            (member.root / "image").rename(member.data_dir)
        self.old_volume_returns("the logs have forked")

    def copy_of(self, original: cluster.Member) -> cluster.Member:
        """Stops it, and returns a member with its data at another address."""
        original.stop()
        other = self.some.new_member(STRATAD, original.name)
        self.some.gone.append(other)
        other.initial = self.some.initial_cluster([other if one is original else one for one in self.members])
        copy(original.data_dir, other.data_dir)
        return other

    def test_a_copy_is_heard_only_while_its_original_is_down(self) -> None:
        original = self.some.follower()
        member_id = original.id()
        moved = self.copy_of(original)
        original.start()
        moved.launch()
        self.assertEqual(moved.process.wait(60), 1)
        self.assertIn("is a copy", moved.log())
        original.stop()
        moved.start()
        leader = self.some.leader()
        notice = f"cannot be reached at {original.peer_url}"
        leader.wait("the warning", lambda: notice in stratactl(leader, "endpoint", "status") and notice in leader.log(),
                    60)
        insist(moved, "member", "update", f"{member_id:x}", f"--peer-urls={moved.peer_url}")
        leader.wait("no warning", lambda: notice not in stratactl(leader, "endpoint", "status"))
        self.assertEqual(value(moved), "first")

    def test_a_learner_that_cannot_be_dialed_is_promoted(self) -> None:
        self.some.flags = [*self.some.flags, f"--listen-peer-urls=http://127.0.0.1:{server.free_port()}"]
        learner = self.some.add(STRATAD)
        self.some.promote(learner)
        self.assertEqual(value(learner), "first")
        notice = f"cannot be reached at {learner.peer_url}"
        self.members[0].wait("the warning", lambda: notice in self.members[0].log(), 60)

    def test_a_staging_clone_is_refused_while_its_original_restarts(self) -> None:
        original = self.some.follower()
        clone = self.copy_of(original)
        clone.initial = f"{clone.name}={clone.peer_url},other=http://127.0.0.1:1"
        clone.launch()
        clone.wait("the refusal", lambda: "lists only peers that are not in the cluster" in clone.log(), 60)
        for command in (["endpoint", "status"], ["cluster", "recover", "--dry-run"]):
            # A refusal is reported only while it is recent, and a stalled peer sends none.
            def explained(command: list[str] = command) -> bool:
                said = stratactl(clone, *command)
                return "because it is refused by" in said and "quorum is lost" not in said
            clone.wait("the explanation", explained, 60)
        self.assertNotIn("leader", clone.must_status())
        original.start()
        self.assertEqual(value(original), "first")

    def test_a_majority_keeps_its_writes_after_a_mistaken_forcing(self) -> None:
        forced, second, third = self.members
        forced.stop()
        forced.flags.append("--force-new-cluster")
        # The others would rightly yield if they heard of it after a stall, and before the write.
        port, forced.peer_port = forced.peer_port, server.free_port()
        forced.start()
        insist(second, "put", "key", "since")
        forced.stop()
        forced.peer_port = port
        forced.start()
        for member in self.members:
            member.wait("the error", lambda: "there are two clusters" in member.log(), 60)
        for member in (second, third):
            member.stop()
        third.flags.append("--auto-rejoin")
        third.launch()
        third.wait("the error", lambda: "there are two clusters" in stratactl(third, "endpoint", "status"), 60)
        second.start()
        self.assertEqual((value(third), value(forced)), ("since", "first"))

    def test_a_member_with_other_keys_is_told_so(self) -> None:
        member = self.some.follower()
        member.become(server.ETCD)
        member.put("other", "etcd")
        member.stop()
        database = member.data_dir / "member/snap/db"
        database.write_bytes(database.read_bytes().replace(b"first", b"wrong"))
        member.binary = STRATAD
        self.expect_refusal(member, "different key hashes at revision 3")

    def test_etcd_runs_on_a_volume_in_between(self) -> None:
        member = self.some.follower()
        member.become(server.ETCD)
        member.put("key", "etcd")
        member.log_path.unlink()
        member.become(STRATAD)
        member.wait("its identity", lambda: "this member has lineage" in member.log())
        member.wait("the comparison", lambda: '"result":"equal"' in member.log())
        self.assertEqual(value(member), "etcd")


if __name__ == "__main__":
    unittest.main()
