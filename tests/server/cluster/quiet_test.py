"""A healthy cluster logs no warning: quiet_test.py STRATAD"""
import json
import os
import pathlib
import sys
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import cluster

STRATAD = os.path.abspath(sys.argv.pop(1))
FLAGS = ["--auto-compaction-retention=1s", "--snapshot-count=10", "--warning-apply-duration=1h",
         "--warning-unary-request-duration=1h"]
# True reports of a busy test machine.
OF_THE_MACHINE = ("the disk is slow", "disk space is low", "slow fdatasync")


def warnings(member: cluster.Member) -> list[str]:
    lines = [line for line in member.log().splitlines() if json.loads(line)["level"] not in ("debug", "info")]
    return [line for line in lines if not any(text in line for text in OF_THE_MACHINE)]


class QuietTest(unittest.TestCase):
    def compact(self, some: cluster.Cluster) -> None:
        def compactions() -> int:
            return sum(member.log().count("completed auto periodic compaction") for member in some.members)
        before = compactions()
        cluster.wait("a compaction", lambda: some.ctl("put", "key", "value") and compactions() > before, 60)

    def exercise(self, flags: list[str]) -> None:
        with cluster.Cluster([STRATAD] * 3, flags=FLAGS + flags, level="3.6") as some:
            founding = [line for member in some.members for line in warnings(member)]
            self.assertEqual([line for line in founding if "a first start needs every listed peer" not in line], [])
            for member in some.members:
                self.compact(some)
                member.stop()
                member.start()
            some.members[0].kill()
            some.members[0].start()
            some.leader().must("move-leader", f"{some.follower().id():x}")
            self.compact(some)
            for member in some.members:
                member.stop()
            cluster.start_all(some.members)
            self.compact(some)
            self.assertEqual([line for member in some.members for line in warnings(member)], founding)

    def test_restarts_elections_and_compactions(self) -> None:
        self.exercise([])

    def test_the_same_with_auto_rejoin(self) -> None:
        self.exercise(["--auto-rejoin"])


if __name__ == "__main__":
    unittest.main()
