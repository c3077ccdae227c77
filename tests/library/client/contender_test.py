"""Our locks, elections and sessions beside etcdctl's, at a server that may be away.

    contender_test.py CONTENDER STRATAD
"""
import os
import pathlib
import signal
import subprocess
import sys
import time
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

from server import ETCD, ETCDCTL, Server, clean_environment

CONTENDER = os.path.abspath(sys.argv.pop(1))
BINARIES = [ETCD, os.path.abspath(sys.argv.pop(1))]
# etcdctl runs it with the lock: it fails where another is inside.
ALONE = 'mkdir "$0" && sleep 0.01 && rmdir "$0"'


def start(*command):
    return subprocess.Popen(command, text=True, env=clean_environment(), stdin=subprocess.PIPE,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


class ContenderTest(unittest.TestCase):
    def setUp(self):
        self.started = []

    def tearDown(self):
        for process in self.started:
            process.kill()
            process.communicate()

    def on_both(self, check):
        for binary in BINARIES:
            with self.subTest(binary), Server(binary) as server:
                check(server)

    def ours(self, server, *words):
        self.started.append(start(CONTENDER, f"http://{server.endpoint}", *words))
        return self.started[-1]

    def etcdctl(self, server, *words):
        self.started.append(start(ETCDCTL, f"--endpoints={server.endpoint}", *words))
        return self.started[-1]

    def expect(self, process, line):
        self.assertEqual(process.stdout.readline().rstrip("\n"), line)

    def test_one_at_a_time(self):
        def check(server):
            inside = str(server.root / "inside")
            theirs = 0
            while theirs <= 2:  # on a busy machine ours may finish before etcdctl has had its turns
                ours = [self.ours(server, "turns", "l", "60", inside) for _ in range(2)]
                while any(each.poll() is None for each in ours):
                    turn = self.etcdctl(server, "lock", "--", "l", "sh", "-c", ALONE, inside)
                    self.assertEqual(turn.communicate(timeout=60), ("", None))
                    self.assertEqual(turn.returncode, 0)
                    theirs += 1
                self.assertEqual([each.returncode for each in ours], [0, 0])
        self.on_both(check)

    def test_who_does_not_lock_is_found(self):
        with Server(BINARIES[1]) as server:
            inside = server.root / "inside"
            ours = self.ours(server, "turns", "l", "100000", str(inside))
            while ours.poll() is None:
                try:
                    inside.mkdir()
                    time.sleep(0.02)
                    inside.rmdir()
                except OSError:
                    pass  # it is inside
            self.expect(ours, "not alone")

    def test_one_leader(self):
        def check(server):
            theirs = self.etcdctl(server, "elect", "e", "theirs")
            self.assertIn("e/", theirs.stdout.readline())
            ours = self.ours(server, "lead", "e", "ours")
            while server.must("get", "--prefix", "e/", "--keys-only").count("e/") < 2:
                self.assertIsNone(ours.poll())
            theirs.send_signal(signal.SIGINT)
            self.expect(ours, "leads")
            observer = self.etcdctl(server, "elect", "-l", "e")
            self.assertIn("e/", observer.stdout.readline())
            self.expect(observer, "ours")
            ours.communicate("", timeout=60)
            self.assertEqual(ours.returncode, 0)
            self.assertEqual(server.must("get", "--prefix", "e/"), "")
        self.on_both(check)

    def test_a_server_that_is_away_for_less_than_the_lease(self):
        def check(server):
            ours = self.ours(server, "hold", "l", "15")
            self.expect(ours, "held")
            for _ in range(3):
                server.freeze()
                time.sleep(5)
                server.process.send_signal(signal.SIGCONT)
                time.sleep(3)
            self.assertEqual(server.must("get", "--prefix", "l/", "--keys-only").count("l/"), 1)
            # Closed, and never lost.
            self.assertEqual(ours.communicate("", timeout=60), ("", None))
            self.assertEqual(server.must("get", "--prefix", "l/"), "")
        self.on_both(check)

    def test_a_server_that_is_away_for_longer(self):
        with Server(BINARIES[1]) as server:
            ours = self.ours(server, "hold", "l", "4")
            self.expect(ours, "held")
            server.freeze()
            # It says so while the server can still give the lock to nobody.
            self.expect(ours, "lost")
            server.process.send_signal(signal.SIGCONT)


if __name__ == "__main__":
    unittest.main()
