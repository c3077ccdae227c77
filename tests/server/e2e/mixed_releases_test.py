"""Strata next to etcd members of another release: mixed_releases_test.py STRATAD STRATAUTL [TEST...]

The tests with etcd 3.7 are skipped unless PEER_3_7 is the path of that release's `etcd`, with its
`etcdutl` in the same directory.
"""
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import unittest
import urllib.request

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import cluster
import server

STRATAD, STRATAUTL = map(os.path.abspath, sys.argv[1:3])
ETCD_3_7 = os.environ.get("PEER_3_7", "")
SHORT_LOG = ["--snapshot-count=10", "--snapshot-catchup-entries=2"]


def versions(member):
    with urllib.request.urlopen(f"http://{member.endpoint}/version", timeout=30) as response:
        return json.load(response)


def remove_snap_files(data_dir):
    """Leaves the directory as etcd 3.8 does."""
    for path in (data_dir / "member/snap").glob("*.snap"):
        path.unlink()


class MixedTest(unittest.TestCase):
    def setUp(self):
        self.root = server.scratch("strata-mixed-releases-")
        self.addCleanup(shutil.rmtree, self.root, ignore_errors=True)

    def plan(self, binaries, level=None, flags=()):
        """A cluster whose members are not started yet."""
        some = cluster.Cluster(binaries, flags=flags, level=level)
        self.addCleanup(some.close)
        return some

    def start(self, *members):
        cluster.start_all(members)

    def await_version(self, some, version):
        for member in some.members:
            member.wait(f"cluster version {version}", lambda: versions(member)["etcdcluster"] == version, 60)

    def write(self, some, count):
        """Puts through each running member in turn."""
        running = some.running()
        for number in range(count):
            member = running[number % len(running)]
            member.wait("a put", lambda: self.tries_put(member, f"key{number}"), 60)

    @staticmethod
    def tries_put(member, key):
        with contextlib.suppress(OSError):
            return member.put(key, member.name)

    def check(self, some):
        """Every member runs, takes writes, knows all names, and has the same hash."""
        self.write(some, len(some.members))
        names = sorted(member.name for member in some.members)
        for member in some.members:
            self.assertTrue(member.running(), member.log_tail(40))
            member.wait("all names", lambda: names == sorted(
                one.get("name", "") for one in member.ask("cluster/member/list", {})["members"]), 60)
        some.check_equal()

    def lead(self, some, member):
        def moved():
            leader = some.leader()
            if leader is not member:
                leader.ctl("move-leader", f"{member.id():x}")
            return leader is member
        member.wait("leadership", moved, 60)

    def check_under_each_leader(self, some):
        for member in some.members:
            self.lead(some, member)
            self.check(some)

    def backup(self, binary, level):
        saved = self.root / "backup.db"
        with server.Server(binary, level=level) as source:
            source.put("restored", "yes")
            cluster.wait("a cluster version", lambda: versions(source)["etcdcluster"][0] == "3")
            source.must("snapshot", "save", str(saved))
        return saved

    def restore(self, utl, saved, some):
        for member in some.members:
            subprocess.run([utl, "snapshot", "restore", saved, f"--name={member.name}",
                            f"--data-dir={member.data_dir}", f"--initial-cluster={member.initial}",
                            f"--initial-advertise-peer-urls={member.peer_url}"],
                           check=True, capture_output=True, env=server.clean_environment())

    def check_restored(self, some):
        self.check(some)
        for member in some.members:
            self.assertEqual(member.must("get", "restored"), "restored\nyes\n", member.binary)


class InstalledReleasesTest(MixedTest):
    def test_etcd_34_joins_founders_of_level_36_late(self):
        """The log already has request types on which etcd 3.4 panics."""
        some = self.plan([STRATAD, STRATAD, server.ETCD], level="3.6")
        self.start(*some.members[:2])
        self.write(some, 2)
        self.start(some.members[2])
        self.await_version(some, "3.4.0")
        self.check(some)

    def test_directories_without_snap_files(self):
        for release in ("3.5", "3.6", "3.7"):
            with self.subTest(release):
                with tarfile.open(HERE / f"testdata/etcd-{release}/member.tar.xz") as archive:
                    archive.extractall(self.root / release)
                data = self.root / release / "d"
                remove_snap_files(data)
                binaries = [STRATAD, server.ETCD_3_5] if release == "3.5" else [STRATAD]
                for binary in binaries:
                    with server.Server(binary, data, level=None) as member:
                        self.assertEqual(versions(member)["etcdcluster"], f"{release}.0")
                        self.assertEqual(member.must("get", "last"), "last\n1\n")
                        member.stop()
                    self.assertTrue(list((data / "member/snap").glob("*.snap")))

    def test_a_new_member_gets_the_keys_of_a_restore_without_snap_files(self):
        some = self.plan([STRATAD] * 2)
        self.restore(server.ETCDUTL_3_5, self.backup(STRATAD, "3.5"), some)
        for member in some.members:
            remove_snap_files(member.data_dir)
        self.start(*some.members)
        self.await_version(some, "3.5.0")
        some.promote(some.add(server.ETCD_3_5))
        self.check_restored(some)


@unittest.skipUnless(ETCD_3_7, "PEER_3_7 is not set")
class Etcd37Test(MixedTest):
    def restart_all(self, some):
        for member in some.members:
            member.become(member.binary)
        self.check(some)

    def test_founding_when_etcd_starts_first(self):
        some = self.plan([ETCD_3_7, ETCD_3_7, STRATAD])
        self.start(*some.members[:2])
        self.start(some.members[2])
        self.await_version(some, "3.7.0")
        self.check_under_each_leader(some)
        self.restart_all(some)

    def test_founding_when_strata_starts_first(self):
        some = self.plan([STRATAD, STRATAD, ETCD_3_7])
        self.start(*some.members[:2])
        self.write(some, 2)
        self.start(some.members[2])
        self.await_version(some, "3.5.0")
        self.check_under_each_leader(some)
        self.restart_all(some)

    def test_founding_at_a_lower_level_under_an_etcd_leader(self):
        some = self.plan([ETCD_3_7, ETCD_3_7, STRATAD], level="3.5")
        self.start(*some.members[:2])
        self.start(some.members[2])
        self.await_version(some, "3.5.0")
        self.check_under_each_leader(some)
        self.restart_all(some)

    def test_strata_joins_and_gets_a_snapshot(self):
        some = self.plan([ETCD_3_7] * 2, flags=SHORT_LOG)
        self.start(*some.members)
        self.await_version(some, "3.7.0")
        self.write(some, 250)
        ours = some.add(STRATAD)
        some.promote(ours)
        self.assertIn("applied snapshot", ours.log())
        self.assertEqual(versions(ours)["etcdserver"], "3.7.1")
        self.check_under_each_leader(some)
        some.members[0].become(STRATAD)
        ours.become(ETCD_3_7)
        self.check_under_each_leader(some)

    def test_etcd_joins_and_gets_a_snapshot(self):
        for level in ("3.5", "3.6", "3.7"):
            with self.subTest(level):
                some = self.plan([STRATAD] * 2, level=level, flags=SHORT_LOG)
                self.start(*some.members)
                self.await_version(some, f"{level}.0")
                self.write(some, 40)
                etcd = some.add(ETCD_3_7)
                some.promote(etcd)
                self.assertIn("applied snapshot", etcd.log())
                self.check_under_each_leader(some)
                # A Strata member publishes a new name while etcd leads.
                some.members[0].name = "renamed"
                self.restart_all(some)
                some.close()

    def test_a_restored_cluster_stays_at_37(self):
        etcdutl = pathlib.Path(ETCD_3_7).with_name("etcdutl")
        for source, utl in ((STRATAD, etcdutl), (ETCD_3_7, STRATAUTL)):
            with self.subTest(source=source, utl=utl):
                some = self.plan([STRATAD, STRATAD, ETCD_3_7])
                self.restore(utl, self.backup(source, "3.7"), some)
                remove_snap_files(some.members[1].data_dir)
                self.start(*some.members)
                self.await_version(some, "3.7.0")
                self.check_under_each_leader(some)
                for member, binary in zip(some.members, (ETCD_3_7, ETCD_3_7, STRATAD)):
                    member.become(binary)
                self.await_version(some, "3.7.0")
                self.check_restored(some)
                some.close()


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:], verbosity=2)
