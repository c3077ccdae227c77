"""Servers start on what `stratautl archive restore` makes: restore_test.py STRATAD STRATAUTL"""
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

import cluster
import harness
import server

STRATAD, STRATAUTL = (os.path.abspath(path) for path in sys.argv[1:3])
ALONE = [f"--initial-cluster=default={server.ADVERTISED_PEER}",
         f"--initial-advertise-peer-urls={server.ADVERTISED_PEER}"]


def read(member, *flags):
    return json.loads(member.must("get", "", "--prefix", "--write-out=json", *flags))


class RestoreTest(unittest.TestCase):
    def setUp(self):
        self.destination = self.enterContext(harness.Destination())
        self.tool = harness.Tool(STRATAUTL, self.destination)
        self.root = self.destination.root
        with server.Server(STRATAD, flags=self.destination.flags(), level="3.5") as member:
            harness.wait_archived(member)
            self.lease = member.must("lease", "grant", "3600").split()[1]
            member.must("put", "held", "1", "--lease", self.lease)
            member.must("user", "add", "ann:secret")
            member.put("kept", "2")
            self.expected = read(member)
            member.must("del", "", "--prefix")
            member.must("compact", "4")
            member.stop()

    def check(self, member, revision):
        found = read(member)
        self.assertEqual(found["kvs"], self.expected["kvs"])
        self.assertEqual(found["header"]["revision"], revision)
        self.assertIn("held", member.must("lease", "timetolive", "--keys", self.lease))
        self.assertEqual(member.must("user", "list"), "ann\n")
        # A client that has seen revision 4 must not miss that its history is gone.
        error = member.ctl("get", "kept", "--rev=" + ("2" if revision == 3 else "4")).stderr.decode()
        self.assertEqual("has been compacted" in error, revision != 3, error)

    def command(self, *arguments):
        return [STRATAUTL, "archive", "restore", self.destination.url, *arguments]

    def test_strata_and_etcd_start_on_a_restored_directory(self):
        for number, binary in enumerate([STRATAD, server.ETCD_3_5]):
            data = self.root / f"data{number}"
            self.tool.archive("restore", "--to=3", f"--data-dir={data}", *ALONE)
            with server.Server(binary, data_dir=data, level="3.5") as member:
                self.check(member, (number + 1) * 2 * 10**9)

    def test_etcd_restores_the_snapshot(self):
        for revision, flags in [(2 * 10**9, []), (3, ["--keep-revision"])]:
            snapshot, data = self.root / f"{revision}.db", self.root / f"{revision}.etcd"
            self.tool.archive("restore", "--to=3", f"--snapshot={snapshot}", *flags)
            subprocess.run([server.ETCDUTL_3_5, "snapshot", "restore", snapshot, f"--data-dir={data}", *ALONE],
                           capture_output=True, check=True)
            with server.Server(server.ETCD_3_5, data_dir=data) as member:
                self.check(member, revision)

    def test_the_third_member_is_restored_after_the_others_have_archived(self):
        members = cluster.Cluster([STRATAD] * 3, flags=self.destination.flags(), level="3.5")
        self.addCleanup(members.close)

        def flags(member):
            return [f"--name={member.name}", f"--data-dir={member.data_dir}", f"--initial-cluster={member.initial}",
                    f"--initial-advertise-peer-urls={member.peer_url}"]

        *early, late = members.members
        for member in early:
            (restored,) = self.tool.archive("restore", "--to=3", *flags(member))
            member.launch()
        for member in early:
            member.wait("healthy", member.healthy, 60)
        self.check(early[0], 2 * 10**9)
        early[0].put("new", "3")
        harness.wait_archived(members.leader())
        refused = subprocess.run(self.command("--to=3", *flags(late)), capture_output=True, text=True,
                                 check=False)
        exact = re.search(r"has not yet started in it, use:\n  (.*)\n", refused.stderr)
        self.assertEqual(exact and exact[1], restored["other_members"], refused.stderr)
        self.tool.archive("restore", *exact[1].split(), *flags(late))
        late.start()
        members.check_equal()
        self.assertEqual(len(self.tool.timelines()), 2)

    def interrupt(self, number):
        """Signals a restore while it works, and returns its exit status. It may finish first; then try again."""
        data, scratch = self.root / "data", self.root / "data.restoring"
        for _ in range(100):
            with subprocess.Popen(self.command(f"--data-dir={data}"), stdout=subprocess.DEVNULL,
                                  stderr=subprocess.DEVNULL) as process:
                while process.poll() is None and not (scratch / "store").exists():
                    pass
                process.send_signal(number)
            if not data.exists():
                return process.returncode
            self.assertTrue((data / "member/archive-origin").exists())  # which is written last
            shutil.rmtree(data)
            shutil.rmtree(scratch, ignore_errors=True)
        self.fail("the restore always finished first")

    def test_a_signal_leaves_nothing_half_restored(self):
        self.assertEqual(self.interrupt(signal.SIGINT), 5)
        self.assertEqual(os.listdir(self.root), ["archive"])
        self.assertEqual(self.interrupt(signal.SIGKILL), -signal.SIGKILL)
        self.tool.archive("restore", f"--data-dir={self.root}/data")
        self.assertEqual(sorted(os.listdir(self.root)), ["archive", "data"])


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
