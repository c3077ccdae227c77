"""A member may be one etcd release above its cluster, however it starts; and a single member's downgrade."""
import json
import os
import pathlib
import shutil
import sys
import unittest

sys.path[:0] = [str(pathlib.Path(os.path.abspath(__file__)).parent)]

from programs import STRATAD

import cluster


def await_version(member: cluster.Member, version: str) -> None:
    member.wait(version, lambda: json.loads(member.page("/version")[1])["etcdcluster"] == version + ".0", 60)


def restart(member: cluster.Member, level: str) -> None:
    member.level = level
    member.become(STRATAD)


class Levels(unittest.TestCase):
    def test_an_upgrade_that_replaces_the_machine(self) -> None:
        members = self.enterContext(cluster.Cluster([STRATAD], level="3.6"))
        old, members.level = members.members[0], "3.7"
        members.promote(new := members.add(STRATAD))
        await_version(new, "3.6")
        members.remove(old, through=new)
        await_version(new, "3.7")

    def test_an_upgrade_that_replaces_a_disk(self) -> None:
        flags = ["--auto-rejoin", "--initial-cluster-token=shop"]
        first, *others = self.enterContext(cluster.Cluster([STRATAD] * 3, flags, level="3.6")).members
        await_version(first, "3.6")
        first.stop()
        shutil.rmtree(first.data_dir)
        first.level = "3.7"
        first.start(90)
        self.assertRegex(json.loads(first.page("/version")[1])["etcdserver"], r"^3\.7")
        await_version(others[0], "3.6")

    def test_a_single_members_downgrade_lasts_until_it_is_done_or_canceled(self) -> None:
        member, = self.enterContext(cluster.Cluster([STRATAD], level="3.7")).members
        member.ask("maintenance/downgrade", {"action": "ENABLE", "version": "3.6"})
        await_version(member, "3.6")
        restart(member, "3.7")
        restart(member, "3.6")
        member.ask("maintenance/downgrade", {"action": "ENABLE", "version": "3.5"})
        await_version(member, "3.5")
        member.ask("maintenance/downgrade", {"action": "CANCEL"})
        await_version(member, "3.6")


if __name__ == "__main__":
    unittest.main(warnings="ignore")
