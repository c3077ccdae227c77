"""Volumes of another history, with real processes: identity_test.py STRATAD STRATAUTL"""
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

STRATAUTL = os.path.abspath(sys.argv.pop(2))
STRATAD = os.path.abspath(sys.argv.pop(1))


def copy(source: pathlib.Path, target: pathlib.Path) -> None:
    subprocess.run(["cp", "-a", "--sparse=always", source, target], check=True)


def value(member: cluster.Member) -> str:
    return member.must("get", "key", "--print-value-only").strip()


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
        subprocess.run([STRATAUTL, "snapshot", "restore", snapshot, f"--name={member.name}",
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
        self.assertEqual((value(second), second.must("alarm", "list")), ("new", ""))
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

    def test_a_copy_is_heard_only_after_member_update(self) -> None:
        leader, original = self.some.leader(), self.some.follower()
        member_id = original.id()
        original.stop()
        moved = self.some.new_member(STRATAD, original.name)
        self.some.gone.append(moved)
        moved.initial = self.some.initial_cluster([moved])
        copy(original.data_dir, moved.data_dir)
        moved.launch()
        moved.wait("the refusal", lambda: "has not responded at the peer URLs" in moved.log(), 60)
        self.assertNotIn("leader", moved.must_status())
        leader.must("member", "update", f"{member_id:x}", f"--peer-urls={moved.peer_url}")
        moved.wait("healthy", moved.healthy, 60)

    def test_etcd_runs_on_a_volume_in_between(self) -> None:
        member = self.some.follower()
        member.become(server.ETCD)
        member.put("key", "etcd")
        member.log_path.unlink()
        member.become(STRATAD)
        member.wait("its identity", lambda: "this member has history" in member.log())
        self.assertIn('"result":"equal"', member.log())
        self.assertEqual(value(member), "etcd")


if __name__ == "__main__":
    unittest.main()
