"""`stratautl db advice` sees the damage that stops a start, and its advice works: advice_test.py STRATAD STRATAUTL"""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import server
from cluster import Cluster, wait
from server import Server

STRATAD, STRATAUTL = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
FLAGS = ["--snapshot-count=10"]


def flip(path: pathlib.Path, text: bytes) -> None:
    with open(path, "r+b") as file:
        at = file.read().index(text)
        file.seek(at)
        file.write(bytes([text[0] ^ 1]))


def files(data: pathlib.Path, pattern: str) -> list[pathlib.Path]:
    return sorted(data.glob("member/*/" + pattern))


def state(data: pathlib.Path) -> list[tuple[pathlib.Path, int, int]]:
    return [(path, path.stat().st_size, path.stat().st_mtime_ns) for path in sorted(data.rglob("*"))]


class Advice(unittest.TestCase):

    def setUp(self) -> None:
        self.root = server.scratch("strata-advice-")
        self.addCleanup(shutil.rmtree, self.root)
        self.data = self.root / "data"

    def advice(self, data: pathlib.Path, *more: str) -> list[str]:
        """The actions, for a directory named without --data-dir; there are none if it is intact."""
        before = state(data)
        done = subprocess.run([STRATAUTL, "db", "advice", data, "-w", "json", *more], capture_output=True, text=True)
        self.assertEqual(state(data), before)
        self.assertTrue(done.stdout, done.stderr)
        actions = [one["action"] for one in json.loads(done.stdout)["advice"]]
        self.assertEqual(done.returncode, 1 if actions else 0, done.stdout + done.stderr)
        return actions

    def fill(self, puts: int, size: int = 100, flags: tuple[str, ...] = ()) -> None:
        with Server(STRATAD, self.data, flags=[*FLAGS, *flags]) as member:
            for number in range(puts):
                member.put("key", f"VALUE{number:02}" + "." * size)
            member.stop()

    def assert_starts(self, starts: bool) -> None:
        member = Server(STRATAD, self.data)
        self.addCleanup(member.close)
        member.launch()
        self.assertEqual(member.serves(), starts, member.log_tail())
        member.kill()

    def follow(self, action: str, *more: str) -> subprocess.CompletedProcess[str]:
        """Runs the command in a piece of advice, which writes the directory NEW."""
        shutil.rmtree(self.root / "NEW", ignore_errors=True)
        words = action.partition("stratautl ")[2].partition(", ")[0].split()
        return subprocess.run([STRATAUTL, *words, *more], cwd=self.root, capture_output=True, text=True)

    def assert_new_has(self, value: str) -> None:
        with Server(STRATAD, self.root / "NEW") as member:
            self.assertIn(value.encode(), member.ctl("get", "key").stdout)
            member.put("key", "later")

    def assert_repair_only(self, value: str, complete: bool = True) -> None:
        action, = self.advice(self.data)
        before = state(self.data)
        done = self.follow(action, "-w", "json")
        self.assertEqual(state(self.data), before)
        self.assertEqual(done.returncode, 0 if complete else 7, done.stdout + done.stderr)
        self.assertEqual([one["key"] for one in json.loads(done.stdout)["uncertain_keys"]],
                         [] if complete else ["a2V5"])
        self.assert_new_has(value)
        self.assert_starts(False)

    def test_a_damaged_log_and_a_missing_one(self) -> None:
        self.fill(8)
        self.assertEqual(self.advice(self.data), [])
        flip(files(self.data, "*.wal")[0], b"VALUE03")
        self.assert_repair_only("VALUE07")
        shutil.rmtree(self.data / "member/wal")
        self.assert_repair_only("VALUE07", complete=False)

    def test_a_log_behind_the_database(self) -> None:
        self.fill(2)
        shutil.copytree(self.data / "member/wal", self.root / "old")
        self.fill(2)
        (self.data / "member/wal").rename(self.root / "elsewhere")
        self.assertEqual(self.advice(self.data, f"--wal-dir={self.root}/elsewhere"), [])
        (self.root / "old").rename(self.data / "member/wal")
        self.assert_repair_only("VALUE01", complete=False)

    def test_a_database_behind_the_snap_file(self) -> None:
        self.fill(2)
        old = files(self.data, "db")[0].read_bytes()
        self.fill(25)
        files(self.data, "db")[0].write_bytes(old)
        self.assert_repair_only("VALUE24")

    def test_snap_files_and_segments(self) -> None:
        self.fill(85, size=1_000_000)
        snaps = files(self.data, "*.snap")
        flip(snaps[0], b"default")
        self.assertEqual(self.advice(self.data), [f"move away {snaps[0]}, then start the member"])
        files(self.data, "*.wal")[0].unlink()
        for path in snaps[1:]:
            flip(path, b"default")
        self.assertEqual(self.advice(self.data), [f"move away {', '.join(map(str, snaps))}, then start the member"])
        self.assert_starts(False)
        for path in snaps:
            path.unlink()
        # As in a directory of etcd 3.8, the database has all that they had.
        self.assertEqual(self.advice(self.data), [])
        self.assert_starts(True)

    def test_the_log_of_a_restored_member_cannot_rebuild_its_data(self) -> None:
        self.fill(2)
        restored = self.root / "restored"
        subprocess.run([STRATAUTL, "snapshot", "restore", files(self.data, "db")[0], "--skip-hash-check",
                        "--data-dir", restored], check=True, capture_output=True)
        self.assertEqual(self.advice(restored), [])
        files(restored, "db")[0].unlink()
        self.assertEqual(self.follow(self.advice(restored)[0]).returncode, 7)

    def test_an_empty_snap_file(self) -> None:
        self.fill(25)
        snap = files(self.data, "*.snap")[-1]
        snap.write_bytes(b"")
        self.assertEqual(self.advice(self.data), [f"move away {snap}, then start the member"])
        snap.unlink()
        self.assert_starts(True)

    def test_a_backup_and_a_file_alone(self) -> None:
        (self.root / "backups").mkdir()
        with Server(STRATAD, self.data) as member:
            member.put("key", "SAVED")
            member.must("snapshot", "save", str(self.root / "backups/one"))
            member.stop()
        file = files(self.data, "db")[0]
        flip(file, b"All1")
        shutil.copy(file, self.root / "alone.db")
        repair, restore = self.advice(self.root / "alone.db", f"--snapshots={self.root}/backups")
        self.assertEqual(self.follow(restore).returncode, 0)
        self.assert_new_has("SAVED")
        self.assertEqual(self.follow(repair).returncode, 7)
        self.assert_new_has("SAVED")
        # In its place, it has a log too.
        self.assertEqual(self.follow(self.advice(file)[0]).returncode, 0)
        self.assert_new_has("SAVED")

    def test_lost_users_do_not_open_the_store(self) -> None:
        with Server(STRATAD, self.data, flags=["--bcrypt-cost=4"]) as member:
            member.put("key", "SECRET")
            # The long names put the last user on another page than root.
            for name in ("root", *(letter * 1000 for letter in "xyz")):
                member.must("user", "add", name + ":password")
            member.must("auth", "enable")
            member.stop()
        shutil.rmtree(self.data / "member/wal")
        file = files(self.data, "db")[0]
        file.write_bytes(file.read_bytes().replace(b"zz\x12", b"zy\x12"))
        action, = self.advice(self.data)
        self.assertIn("Authentication is on", self.follow(action).stdout)
        with Server(STRATAD, self.root / "NEW") as member:
            self.assertNotEqual(member.ctl("get", "key").returncode, 0)
            self.assertIn(b"SECRET", member.ctl("get", "key", "--user=root:password").stdout)
        file.write_bytes(file.read_bytes().replace(b"root", b"toot"))
        self.assertIn("--disable-auth", self.follow(action).stderr)
        self.assertFalse((self.root / "NEW/member").exists())
        self.assertIn("authentication is off", self.follow(action, "--disable-auth").stdout)
        self.assert_new_has("SECRET")

    def test_a_damaged_log_beside_leveldb(self) -> None:
        self.fill(8, flags=("--backend=leveldb",))
        flip(files(self.data, "*.wal")[0], b"VALUE03")
        self.assertIn("db convert", self.advice(self.data)[0])
        subprocess.run([STRATAUTL, "db", "convert", "--to=btree", "--data-dir", self.data],
                       check=True, capture_output=True)
        self.assert_repair_only("VALUE07")

    def test_a_member_of_a_cluster_is_replaced(self) -> None:
        with Cluster([STRATAD] * 3, flags=[*FLAGS, "--snapshot-catchup-entries=2"]) as cluster:
            member, leader = cluster.follower(), cluster.leader()
            member_id = member.id()
            for number in range(5):
                member.put("key", f"VALUE{number:02}" + "." * 1000)
            member.stop()
            self.assertEqual(self.advice(member.data_dir), [])
            for _ in range(40):
                leader.put("key", "missed")
            member.start()
            member.put("key", "after a snapshot from the leader")
            member.stop()
            self.assertEqual(self.advice(member.data_dir), [])
            flip(files(member.data_dir, "*.wal")[0], b"VALUE02")
            actions = self.advice(member.data_dir)
            self.assertIn(f"member remove {member_id:x}", actions[0])
            self.assertIn("only if the other members are lost", actions[1])
            self.assertIn("let it rejoin", self.follow(actions[1].removesuffix("--quorum-lost")).stderr)
            self.assertEqual(self.follow(actions[1]).returncode, 0)
            self.assert_new_has("after a snapshot")
            shutil.rmtree(member.data_dir / "member/wal")
            self.assertIn("member remove ID", self.advice(member.data_dir)[0])
            wait("the removal", lambda: leader.ctl("member", "remove", f"{member_id:x}").returncode == 0)
            cluster.members.remove(member)
            self.addCleanup(member.close)
            cluster.add(STRATAD, learner=False)
            cluster.check_equal()


if __name__ == "__main__":
    unittest.main(verbosity=2)
