"""Keys with a TTL next to etcd, and through backups: expiry_test.py STRATAD STRATACTL STRATAUTL [TEST...]

No test needs a key with a short TTL to be still there, so no step has to be quick.
"""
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

STRATAD, STRATACTL, STRATAUTL = map(os.path.abspath, sys.argv[1:4])


def ctl(member, *arguments):
    login = [f"--user={member.user}"] if member.user else []
    return subprocess.run([STRATACTL, f"--endpoints={member.endpoint}", "--command-timeout=60s", *login, *arguments],
                          capture_output=True, text=True, env=server.clean_environment())


def must(member, *arguments):
    """Retries, because a leader may be missing."""
    def succeeded():
        done = ctl(member, *arguments)
        return done if done.returncode == 0 else None
    return cluster.wait(" ".join(arguments), succeeded, 60, member.log_tail).stdout


def put(member, key, ttl):
    must(member, "put", key, "v", f"--ttl={ttl}")


def deadline(member, key):
    """None if the key has none."""
    return must(member, "ttl", key).partition(", at ")[2] or None


def await_gone(member, key):
    def gone():
        done = member.ctl("get", key)
        return done.returncode == 0 and not done.stdout
    cluster.wait(f"the expiry of {key}", gone, 60, member.log_tail)


class ExpiryTest(unittest.TestCase):
    def test_etcd_applies_expiry_with_authentication_and_stops_new_ttls(self):
        with cluster.Cluster([STRATAD] * 3, flags=[cluster.STEADY]) as some:
            first, _, last = some.members
            first.must("user", "add", "root:secret")
            first.must("user", "grant-role", "root", "root")
            first.must("auth", "enable")
            for member in some.members:
                member.user = "root:secret"
            put(first, "short", "4s")
            put(first, "long", "1h")
            last.become(server.ETCD)
            first.wait("the refusal", lambda: "runs etcd" in ctl(first, "put", "a", "v", "--ttl=1h").stderr, 60)
            self.assertNotEqual(ctl(last, "put", "b", "v", "--ttl=1h").returncode, 0)
            await_gone(last, "short")
            self.assertEqual(last.must("get", "b"), "")
            some.check_equal()
            last.become(STRATAD)
            put(first, "c", "1ms")
            await_gone(last, "c")
            self.assertEqual(deadline(last, "long"), deadline(first, "long"))

    def test_a_member_says_that_it_has_lost_deadlines(self):
        with cluster.Cluster([STRATAD] * 3, [cluster.STEADY]) as some:
            first, _, last = some.members
            put(first, "early", "1h")
            self.assertTrue(deadline(last, "early"))
            last.stop()
            put(first, "missed", "1h")
            last.binary = server.ETCD
            last.start()
            some.check_equal()
            last.become(STRATAD)
            put(first, "later", "1h")
            last.wait("both warnings", lambda: all(
                text in last.log() for text in ("may have lost deadlines", "this member has lost deadlines")), 60)
            self.assertEqual(deadline(last, "early"), deadline(first, "early"))
            self.assertIsNone(deadline(last, "missed"))
            self.assertNotIn("lost deadlines", first.log())

    def test_deadlines_survive_a_restore(self):
        root = server.scratch("strata-expiry-")
        self.addCleanup(shutil.rmtree, root, ignore_errors=True)
        with server.Server(STRATAD) as source:
            put(source, "short", "2s")
            put(source, "long", "1h")
            stored = deadline(source, "long")
            source.must("snapshot", "save", str(root / "backup"))
        subprocess.run([STRATAUTL, "snapshot", "restore", root / "backup", f"--data-dir={root / 'data'}"],
                       check=True, capture_output=True, env=server.clean_environment())
        with server.Server(STRATAD, data_dir=root / "data") as restored:
            self.assertTrue(stored)
            self.assertEqual(deadline(restored, "long"), stored)
            await_gone(restored, "short")
            self.assertNotIn("lost deadlines", restored.log())


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[4:]])
