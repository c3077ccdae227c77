"""Times next to etcd, on one directory and in one cluster: times_test.py STRATAD STRATACTL STRATAUTL"""
import datetime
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

STRATAD, STRATACTL, STRATAUTL = (os.path.abspath(path) for path in sys.argv[1:4])


def run(*command):
    return subprocess.run(command, capture_output=True, text=True, env=server.clean_environment())


def ctl(member, *arguments):
    return run(STRATACTL, f"--endpoints={member.endpoint}", "--command-timeout=60s", *arguments)


def times(member):
    """The time of each change of the key, oldest first; None if it has none."""
    done = ctl(member, "history", "key", "-w", "plain")
    assert done.returncode == 0, done.stderr
    return [json.loads(line).get("time") for line in reversed(done.stdout.splitlines())]


def now():
    return datetime.datetime.now(datetime.timezone.utc).isoformat()


class TimesTest(unittest.TestCase):
    def test_a_directory_that_etcd_had_in_between(self):
        root = server.scratch("strata-times-")
        self.addCleanup(shutil.rmtree, root, ignore_errors=True)
        data = root / "data"
        with server.Server(STRATAD, data, level="3.5") as member:
            member.put("key", "1")
            first = now()
            member.put("key", "2")
            before = times(member)
            member.stop()
        with server.Server(server.ETCD_3_5, data, level=None) as etcd:
            etcd.put("key", "3")
            unknown = now()
            self.assertIn("has no times", ctl(etcd, "get", "key", "--at", first).stderr)
            etcd.must("defrag")
            etcd.stop()
        with server.Server(STRATAD, data, level=None) as member:
            member.put("key", "4")
            after = times(member)
            self.assertEqual(after[:3], before + [None])
            self.assertIsNotNone(after[3])
            self.assertEqual(ctl(member, "get", "key", "--at", first).stdout, "key\n1\n")
            self.assertIn("between revisions 3 and 4", ctl(member, "get", "key", "--at", unknown).stderr)
            member.must("snapshot", "save", str(root / "backup"))
        restored = root / "restored"
        self.assertEqual(run(STRATAUTL, "snapshot", "restore", root / "backup", "--data-dir", restored).returncode, 0)
        for backend in ("leveldb", "btree"):
            done = run(STRATAUTL, "db", "convert", "--to", backend, "--data-dir", restored)
            self.assertEqual(done.returncode, 0, done.stderr)
        with server.Server(STRATAD, restored, level=None) as member:
            self.assertEqual(times(member), after)

    def test_a_cluster_with_an_etcd_member(self):
        with cluster.Cluster([STRATAD, STRATAD, server.ETCD_3_5], [cluster.STEADY], level="3.5") as members:
            for member in members.members:
                member.put("key", member.name)
            members.check_equal()
            first, second = (times(member) for member in members.members[:2])
            self.assertEqual(first, second)
            self.assertEqual([time is not None for time in first], [True, True, False])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[4:])
