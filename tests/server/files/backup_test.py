"""strata-backup and `snapshot save` report no backup as good that lacks the store's data.

backup_test.py STRATAD STRATACTL STRATAUTL STRATA_BACKUP
"""
import os
import pathlib
import shutil
import subprocess
import sys
import unittest

sys.path[:0] = [str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness")]

import cluster
import server

STRATAD, STRATACTL, STRATAUTL, BACKUP = (os.path.abspath(sys.argv.pop(1)) for _ in range(4))


class BackupTest(unittest.TestCase):

    def setUp(self) -> None:
        self.folder = server.scratch("backups-")
        self.addCleanup(shutil.rmtree, self.folder)
        self.days = 0

    def back_up(self, member: server.Server, status: int = 0) -> str:
        """Keeps two backups. A name has whole seconds, so a new backup is renamed to a day of its own."""
        variables = {"PATH": f"{os.path.dirname(STRATACTL)}:{os.path.dirname(STRATAUTL)}:/usr/bin:/bin",
                     "ETCDCTL_ENDPOINTS": member.endpoint, "STRATA_BACKUP_KEEP": "2"}
        done = subprocess.run([BACKUP, self.folder], env=variables, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, status, done.stderr)
        self.days += 1
        for new in self.folder.glob("strata-2*Z.db"):
            new.rename(self.folder / f"strata-1999010{self.days}T000000Z.db")
        return done.stderr

    def values(self) -> dict[str, str]:
        """The value of the key `order` in each file, by the distinct part of its name."""
        def value(path: pathlib.Path) -> str:
            got = subprocess.run([STRATAUTL, "db", "get", "order", path], capture_output=True, text=True, check=False)
            return got.stdout.removeprefix("order").strip()

        return {path.name.removeprefix("strata-").removeprefix("1999010").replace("T000000Z", ""): value(path)
                for path in self.folder.iterdir()}

    def test_the_oldest_backups_are_deleted(self) -> None:
        member = self.enterContext(server.Server(STRATAD))
        for state in "new", "paid":
            member.put("order", state)
            self.back_up(member)
        self.back_up(member)  # at the same revision
        self.assertEqual(self.values(), {"2.db": "paid", "3.db": "paid"})

    def test_the_last_backup_before_an_empty_start_stays(self) -> None:
        with server.Server(STRATAD) as member:
            member.put("order", "paid")
            self.back_up(member)
        with server.Server(STRATAD) as empty:
            self.assertIn("gone back from revision 2", self.back_up(empty, status=1))
            for state in "a", "b", "c":
                empty.put("order", state)
                self.back_up(empty)
        self.assertEqual(self.values(), {"1.kept.db": "paid", "4.db": "b", "5.db": "c"})

    def test_a_member_without_a_quorum_gives_no_good_backup(self) -> None:
        members = self.enterContext(cluster.Cluster([STRATAD] * 2))
        members.leader().put("order", "paid")
        follower = members.follower()
        self.back_up(follower)
        members.leader().kill()
        self.assertIn("may lack acknowledged writes", self.back_up(follower, status=5))
        self.assertEqual(self.values(), {"1.db": "paid", "unconfirmed.db": "paid"})

    def test_a_learner_gives_a_backup(self) -> None:
        members = self.enterContext(cluster.Cluster([STRATAD], level="3.5"))
        members.leader().put("order", "paid")
        learner = members.add(STRATAD)
        learner.wait("the key", lambda: "paid" in learner.must("get", "order", "--consistency=s"))
        self.back_up(learner)
        self.assertEqual(self.values(), {"1.db": "paid"})


if __name__ == "__main__":
    unittest.main()
