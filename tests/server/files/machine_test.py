"""The programs under a unit's filter, on one CPU, on a new volume, and concurrently.

machine_test.py STRATAD STRATACTL STRATAUTL STRATA_BACKUP MEMBER_UNIT BACKUP_UNIT
"""
import fcntl
import os
import pathlib
import shutil
import subprocess
import sys
import time
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import postgres
import server
from server import Server

STRATAD, STRATACTL, STRATAUTL, BACKUP, MEMBER_UNIT, BACKUP_UNIT = (os.path.abspath(sys.argv.pop(1)) for _ in range(6))
CONFINE = [sys.executable, str(HERE / "confine.py")]


def threads(member):
    return [int(name) for name in os.listdir(f"/proc/{member.process.pid}/task")]


def utl(*arguments):
    return subprocess.Popen([STRATAUTL, *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def finish(process):
    said = process.communicate(timeout=120)[0]
    return process.returncode, said


class MachineTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.folder = server.scratch("machine-")
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        cls.data, cls.snapshot = cls.folder / "data", cls.folder / "snapshot.db"
        # The first start is on a new volume.
        (cls.data / "lost+found").mkdir(parents=True)
        with Server(STRATAD, cls.data) as member:
            for number in range(8):
                member.put(f"large{number}", "x" * 1_000_000)
            member.put("k", "v")
            member.must("snapshot", "save", str(cls.snapshot), "--command-timeout=60s")
            member.stop()

    def test_the_units_permit_all_calls(self):
        flags = ["--idle-poll-time=1ms", "--snapshot-count=2"]
        with Server(STRATAD, flags=flags, wrap=[*CONFINE, MEMBER_UNIT]) as member:
            for command in ("put k v", "lease grant 60", "compact 2", "defrag", "user add a:b"):
                member.must(*command.split(), "--command-timeout=60s")
            deadline = time.monotonic() + 60
            while not any(os.sched_getscheduler(thread) == os.SCHED_IDLE for thread in threads(member)):
                self.assertLess(time.monotonic(), deadline, "no thread has the idle policy")
                time.sleep(0.05)
            self.assertIn(5, [os.getpriority(os.PRIO_PROCESS, thread) for thread in threads(member)])
            path = f"{os.path.dirname(STRATACTL)}:{os.path.dirname(STRATAUTL)}:/usr/bin:/bin"
            subprocess.run([*CONFINE, BACKUP_UNIT, BACKUP, member.root], stdout=subprocess.DEVNULL, check=True,
                           env={"PATH": path, "ETCDCTL_ENDPOINTS": member.endpoint})
            self.assertEqual(0, member.stop())

    def test_the_units_permit_all_calls_on_postgresql(self):
        """With the settings that /etc/default/strata suggests, and the password in the user's home."""
        database = self.enterContext(postgres.Postgres())
        database.enable_tls()
        database.sql("CREATE ROLE strata LOGIN PASSWORD 'secret'")
        database.sql("CREATE DATABASE strata OWNER strata")
        home, url = self.folder / "home", f"http://127.0.0.1:{server.free_port()}"
        home.mkdir()
        (home / ".pgpass").touch(0o600)
        (home / ".pgpass").write_text("*:*:*:strata:secret\n", encoding="utf-8")
        variables = {"PATH": f"{os.path.dirname(STRATACTL)}:{os.path.dirname(STRATAUTL)}:/usr/bin:/bin", "HOME": home,
                     "ETCD_REPLICATION_URL": f"postgres://strata@127.0.0.1:{database.port}/strata?sslmode=require",
                     "ETCD_DATA_DIR": home / "postgres", "ETCD_LISTEN_CLIENT_URLS": url, "ETCD_LOG_LEVEL": "warn",
                     "ETCD_ADVERTISE_CLIENT_URLS": url, "ETCDCTL_ENDPOINTS": url}
        with subprocess.Popen([*CONFINE, MEMBER_UNIT, STRATAD], env=variables) as process:
            try:
                for command in ([STRATACTL, "put", "k", "v", "--dial-timeout=60s", "--command-timeout=60s"],
                                [*CONFINE, BACKUP_UNIT, BACKUP, home]):
                    subprocess.run(command, stdout=subprocess.DEVNULL, check=True, env=variables)
                self.assertIsNone(process.poll())
            finally:
                process.terminate()
        self.assertEqual(0, process.returncode)

    def test_threads_follow_the_affinity_and_not_the_host(self):
        counts = []
        for online in ("0", "0-127"):
            (self.folder / "online").write_text(online + "\n", encoding="utf-8")
            script = (f"for name in online possible; do mount --bind {self.folder}/online /sys/devices/system/cpu/$name"
                      f' || exit; done; exec taskset -c {min(os.sched_getaffinity(0))} "$@"')
            wrap = ["unshare", "--user", "--map-root-user", "--mount", "sh", "-c", script, "sh"]
            with Server(STRATAD, wrap=wrap) as member:
                member.put("k", "v")
                counts.append(len(threads(member)))
        self.assertLess(counts[1], 40)
        # A few threads are short-lived.
        self.assertAlmostEqual(counts[0], counts[1], delta=3)

    def test_restore_to_a_new_volume(self):
        volume, damaged = self.folder / "volume", self.folder / "damaged.db"
        (volume / "lost+found").mkdir(parents=True)
        damaged.write_bytes(self.snapshot.read_bytes()[4096:])
        self.assertEqual(1, finish(utl("snapshot", "restore", damaged, "--data-dir", volume))[0])
        self.assertEqual(["lost+found"], os.listdir(volume))
        self.assertEqual(0, finish(utl("snapshot", "restore", self.snapshot, "--data-dir", volume))[0])
        self.assertIn("not empty", finish(utl("snapshot", "restore", self.snapshot, "--data-dir", volume))[1])
        with Server(STRATAD, volume) as member:
            self.assertEqual("k\nv\n", member.must("get", "k"))
        self.assertTrue((volume / "lost+found").is_dir())

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_root_does_not_lock_out_the_service(self) -> None:
        volume = self.folder / "owned"
        code, said = finish(utl("snapshot", "restore", self.snapshot, "--data-dir", volume))
        self.assertEqual(0, code, said)
        self.assertIn(f"chown -R USER: {volume}", said)
        if subprocess.run(["chown", "-Rf", "65534", volume], check=False).returncode != 0:
            self.skipTest("needs a second user")
        before = set(volume.rglob("*"))
        with Server(STRATAD, volume, flags=["--snapshot-count=2"]) as member:
            for number in range(5):
                member.put(str(number), "v")
            member.stop()
        after = set(volume.rglob("*"))
        self.assertTrue(after - before)
        self.assertEqual([], [path for path in after if path.stat().st_uid != 65534])

    def test_readers_share_a_snapshot(self):
        alone = finish(utl("snapshot", "status", self.snapshot))
        self.assertEqual(0, alone[0])
        with open(self.snapshot, "rb") as file:
            # A third reader, which certainly overlaps with both.
            fcntl.flock(file, fcntl.LOCK_SH)
            for reader in [utl("snapshot", "status", self.snapshot) for _ in range(2)]:
                self.assertEqual(alone, finish(reader))

    def test_one_defrag_at_a_time(self):
        db = self.data / "member/snap/db"
        before = db.read_bytes()
        # What a run holds while it writes.
        with open(self.data / "member/snap/db.tmp", "wb") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            status, said = finish(utl("defrag", "--data-dir", self.data))
        self.assertEqual(1, status, said)
        self.assertIn("lock", said)
        self.assertEqual(before, db.read_bytes())
        for _ in range(3):
            results = sorted(map(finish, [utl("defrag", "--data-dir", self.data) for _ in range(2)]))
            self.assertEqual(0, results[0][0], results)
            if results[1][0] != 0:
                self.assertEqual(1, results[1][0])
                self.assertIn("lock", results[1][1])
            self.assertEqual(0, finish(utl("db", "check", db))[0])
        with Server(STRATAD, self.data) as member:
            self.assertEqual("k\nv\n", member.must("get", "k"))


if __name__ == "__main__":
    unittest.main()
