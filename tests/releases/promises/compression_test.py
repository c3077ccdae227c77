"""Compressed directories, with stratautl, etcd and older releases.

compression_test.py STRATAD STRATAUTL STORED_DIRECTORY [OLDER_STRATAD...]

STORED_DIRECTORY is an archive of the directory that fill() wrote when the format was new.
"""
import base64
import contextlib
import json
import os
import pathlib
import shutil
import struct
import subprocess
import sys
import tarfile
import unittest
from typing import Any

sys.path[:0] = [str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness")]

import cluster
import server
from gateway import encoded

STRATAD, STRATAUTL, STORED, *OLDER = sys.argv[1:]
ZSTD = "--backend-compression=zstd"
DATABASE = "member/snap/db"
PLAIN, COMPRESSED = [2, 2], [1003, 1003]
VALUES = {f"k{key:03}": json.dumps([{"id": key * item, "state": "running"} for item in range(40)])
          for key in range(200)}


def fill(member: server.Server) -> None:
    for key, value in VALUES.items():
        member.put(key, value)


def values(member: server.Server) -> dict[str, str]:
    found = member.ask("kv/range", {"key": encoded("k"), "range_end": encoded("l")})
    return {base64.b64decode(kv["key"]).decode(): base64.b64decode(kv["value"]).decode() for kv in found["kvs"]}


def versions(database: pathlib.Path) -> list[int]:
    """The format version in each meta page. etcd and the releases without compression accept only 2."""
    data = database.read_bytes()
    (page_size,) = struct.unpack_from("<I", data, 24)
    return [struct.unpack_from("<I", data, page + 20)[0] for page in (0, page_size)]


def saved_bytes(database: pathlib.Path) -> int:
    return int(json.loads(utl("db", "stats", "-w", "json", database)).get("saved_bytes", 0))


def contents(folder: pathlib.Path) -> dict[pathlib.Path, int]:
    return {path: hash(path.read_bytes()) for path in folder.rglob("*") if path.is_file()}


def has_flag(program: str, flag: str) -> bool:
    done = subprocess.run([program, "--help"], capture_output=True, text=True)
    return flag in done.stdout + done.stderr


def utl(*arguments: object, code: int = 0) -> str:
    done = subprocess.run([STRATAUTL, *map(str, arguments)], capture_output=True, text=True)
    assert done.returncode == code, (arguments, done.stdout, done.stderr)
    return done.stdout + (done.stderr if code else "")


class DirectoryTest(unittest.TestCase):

    def setUp(self) -> None:
        self.work = server.scratch("strata-compression-")
        self.addCleanup(shutil.rmtree, self.work)
        with tarfile.open(STORED) as packed:
            packed.extractall(self.work)
        self.data = self.work / "data"
        self.database = self.data / DATABASE

    def rewrite(self, compression: str, code: int = 0) -> str:
        return utl("db", "rewrite", "--compression", compression, "--data-dir", self.data, code=code)

    def check_serves(self, program: str, data: pathlib.Path) -> None:
        with server.Server(program, data_dir=data) as member:
            self.assertEqual(VALUES, values(member))
            member.stop()

    def test_other_programs_exit_and_change_nothing(self) -> None:
        data = self.work / "new"
        with server.Server(STRATAD, data_dir=data, flags=[ZSTD]) as member:
            fill(member)
            member.stop()
        self.assertEqual(COMPRESSED, versions(data / DATABASE))
        before = contents(data)
        commands = [[program] for program in (server.ETCD, server.ETCD_3_5, *OLDER)]
        commands += [[program, "--auto-rejoin"] for program in OLDER if has_flag(program, "--auto-rejoin")]
        for program, *flags in commands:
            with self.subTest(program, flags=flags):
                other = server.Server(program, data_dir=data, flags=flags)
                self.addCleanup(other.close)
                other.launch()
                self.assertFalse(other.serves())
                self.assertRegex(other.log(), "version mismatch|invalid database|version 1003")
                self.assertEqual(before, contents(data))

    def test_to_etcd_and_back(self) -> None:
        self.check_serves(STRATAD, self.data)
        self.rewrite("none")
        plain_bytes = self.database.stat().st_size
        for program in (*OLDER, server.ETCD):
            self.check_serves(program, self.data)
        self.rewrite("zstd")
        self.assertLess(self.database.stat().st_size, plain_bytes / 3)
        self.assertEqual([self.database], list(self.database.parent.glob("db*")))
        self.check_serves(STRATAD, self.data)

    def test_a_start_removes_an_interrupted_rewrite(self) -> None:
        for name in ("db.tmp", "db.tmp.rewriting"):
            self.database.with_name(name).touch()
        self.check_serves(STRATAD, self.data)
        self.assertEqual([self.database], list(self.database.parent.glob("db*")))

    def test_a_rewrite_keeps_owner_and_mode_and_removes_the_index(self) -> None:
        self.check_serves(STRATAD, self.data)
        index = self.data / "member/index"
        index.mkdir(exist_ok=True)
        self.database.chmod(0o660)
        with contextlib.suppress(OSError):  # needs root
            os.chown(self.database, 1234, 1234)
        old = self.database.stat()
        self.rewrite("none")
        new = self.database.stat()
        self.assertEqual((old.st_uid, old.st_gid, old.st_mode), (new.st_uid, new.st_gid, new.st_mode))
        self.assertFalse(index.exists())
        self.check_serves(STRATAD, self.data)

    def test_tools_show_plain_data(self) -> None:
        def outputs() -> list[Any]:
            utl("db", "check", self.database)
            dump = utl("db", "dump", "--bucket=key", "-w", "json", self.database)
            advice = json.loads(utl("db", "advice", "--data-dir", self.data, "-w", "json"))
            return [max(advice[meta]["revision"] for meta in ("meta_0", "meta_1")),
                    utl("db", "keys", self.database), utl("db", "get", "k199", self.database),
                    utl("db", "history", "k199", self.database), utl("hashkv", self.database),
                    utl("snapshot", "status", self.database).split(",")[:3],
                    [json.loads(line)["value"] for line in dump.splitlines()]]
        compressed = outputs()
        self.assertGreater(saved_bytes(self.database), 200_000)
        for compression in ("none", "zstd"):
            self.rewrite(compression)
            self.assertEqual(compressed, outputs())

    def test_tools_that_write_keep_the_format(self) -> None:
        utl("db", "compact", "--rev=100", self.database)
        utl("defrag", "--data-dir", self.data)
        utl("db", "copy", "--out", self.work / "copy", self.database)
        self.assertEqual(COMPRESSED, versions(self.work / "copy"))
        (self.work / "copy").replace(self.database)
        self.check_serves(STRATAD, self.data)

    def test_a_damaged_file_is_not_rewritten(self) -> None:
        dictionary_magic = bytes.fromhex("37a430ec")
        self.database.write_bytes(self.database.read_bytes().replace(dictionary_magic, bytes(4)))
        before = contents(self.data)
        self.assertRegex(utl("db", "check", self.database, code=1), r"db offset \d+: a compression dictionary")
        self.assertRegex(self.rewrite("none", code=1), r"db offset \d+")
        self.assertEqual(before, contents(self.data))

    def test_etcd_restores_a_snapshot(self) -> None:
        with server.Server(STRATAD, data_dir=self.data, flags=[ZSTD]) as member:
            self.assertIn(VALUES["k007"], utl("db", "get", "k007", "--data-dir", self.data))
            member.must("snapshot", "save", str(self.work / "backup"))
            member.must("snapshot", "restore", str(self.work / "backup"), f"--data-dir={self.work}/restored")
        self.check_serves(server.ETCD, self.work / "restored")

    def test_a_member_compresses_its_existing_data(self) -> None:
        self.rewrite("none")
        with server.Server(STRATAD, data_dir=self.data, flags=[ZSTD]) as member:
            cluster.wait("the conversion", lambda: "compressed the existing data" in member.log(), 60, member.log_tail)
            self.assertEqual(VALUES, values(member))
            member.stop()
        self.assertGreater(saved_bytes(self.database), 200_000)

    def test_a_restore_compresses_a_snapshot_of_etcd(self) -> None:
        backup = self.work / "backup"
        with server.Server(server.ETCD) as etcd:
            fill(etcd)
            fill(etcd)
            etcd.must("compact", "--physical", "300")
            etcd.must("snapshot", "save", str(backup))
        for compression in ("none", "zstd"):
            utl("snapshot", "restore", backup, "--keep-revision", "--compression", compression,
                "--data-dir", self.work / compression)
        plain, compressed = self.work / "none" / DATABASE, self.work / "zstd" / DATABASE
        self.assertLess(compressed.stat().st_size, plain.stat().st_size / 3)
        self.assertEqual(*[utl("snapshot", "status", file).split(",")[:3] for file in (plain, compressed)])
        self.check_serves(STRATAD, self.work / "zstd")

        data = self.work / "started"
        with server.Server(STRATAD, data_dir=data, flags=[ZSTD, f"--restore-snapshot={backup}"]) as member:
            self.assertEqual(VALUES, values(member))
            member.stop()
            self.assertNotIn("existing data", member.log())
        self.assertGreater(saved_bytes(data / DATABASE), 200_000)

        backup.write_bytes(backup.read_bytes()[:-32] + bytes(32))
        self.assertIn("expected sha256", utl("snapshot", "restore", backup, "--compression=zstd", "--data-dir",
                                             self.work / "refused", code=1))

    def test_the_archive_is_plain(self) -> None:
        (self.work / "archive").mkdir()
        url = f"file://{self.work}/archive"
        with server.Server(STRATAD, data_dir=self.data, flags=[ZSTD, f"--archive-url={url}"]) as member:
            restore = [STRATAUTL, "archive", "restore", url, f"--data-dir={self.work}/restored"]
            cluster.wait("a restore", lambda: subprocess.run(restore).returncode == 0, 30, member.log_tail)
            utl("archive", "restore", url, "--compression=zstd", "--data-dir", self.work / "compressed")
            data = self.work / "standby"
            with server.Server(STRATAD, data_dir=data, flags=[ZSTD, f"--standby-of={url}"]) as standby:
                standby.stop()
                self.assertNotIn("existing data", standby.log())
            self.assertGreater(saved_bytes(data / "standby" / DATABASE), 200_000)
        self.assertGreater(saved_bytes(self.work / "compressed" / DATABASE), 200_000)
        self.check_serves(STRATAD, self.work / "compressed")
        self.assertEqual(PLAIN, versions(self.work / "restored" / DATABASE))
        self.check_serves(STRATAD, self.work / "restored")

    def test_the_flag_needs_the_btree_backend(self) -> None:
        member = server.Server(STRATAD, flags=[ZSTD, "--backend=leveldb"])
        self.addCleanup(member.close)
        member.launch()
        self.assertFalse(member.serves())
        self.assertIn("requires --backend=btree", member.log())


class ClusterTest(unittest.TestCase):

    def test_raft_snapshots_reach_etcd_and_a_compressed_member(self) -> None:
        members = cluster.Cluster([STRATAD, STRATAD, server.ETCD])
        leader, follower, etcd = members.members
        for member in (leader, follower):
            member.flags += [ZSTD, "--snapshot-count=20", "--snapshot-catchup-entries=5"]
        with members:
            for behind in (follower, etcd):
                if members.leader() is not leader:
                    members.leader().must("move-leader", f"{leader.id():x}")
                behind.stop()
                fill(leader)
                behind.start()
                self.assertEqual(VALUES, values(behind))
                self.assertIn("applying snapshot", behind.log())
            self.assertEqual(VALUES, values(follower))
            self.assertEqual(1, len(set(members.hashes(2 * len(VALUES) + 1).values())))
            follower.stop()
            self.assertEqual(COMPRESSED, versions(follower.data_dir / DATABASE))
            self.assertGreater(saved_bytes(follower.data_dir / DATABASE), 200_000)
            self.assertNotIn("existing data", follower.log())
            self.assertIn("sending the database in its compressed form", leader.log())

    def test_each_member_stores_a_snapshot_as_its_own_flag_says(self) -> None:
        members = cluster.Cluster([STRATAD] * 3)
        compressed, plain, _ = members.members
        compressed.flags += [ZSTD]
        for member in members.members:
            member.flags += ["--snapshot-count=20", "--snapshot-catchup-entries=5"]
        with members:
            for leader, behind, expected in ((compressed, plain, PLAIN), (plain, compressed, COMPRESSED)):
                if members.leader() is not leader:
                    members.leader().must("move-leader", f"{leader.id():x}")
                behind.stop()
                fill(leader)
                behind.start()
                self.assertEqual(VALUES, values(behind))
                self.assertIn("applying snapshot", behind.log())
                self.assertNotIn("existing data", behind.log())
                behind.stop()
                self.assertEqual(expected, versions(behind.data_dir / DATABASE))
                behind.start()

    def test_compressed_and_plain_members_agree_with_etcd_on_the_hash_of_a_compaction(self) -> None:
        members = cluster.Cluster([STRATAD, STRATAD, server.ETCD_3_5], level="3.5")
        compressed = members.members[0]
        compressed.flags += [ZSTD]
        with members:
            fill(compressed)
            revision = 1 + len(VALUES)
            for stride in (2, 3):  # the second compaction also hashes what the first has left
                for key in list(VALUES)[::stride]:
                    compressed.put(key, VALUES[key][:200 if key.endswith("0") else None])
                    revision += 1
                compressed.put("after", "the compaction")
                revision += 1
                compressed.must("compact", "--physical", str(revision - 1))

                def agree(at: int = revision - 1) -> bool:
                    hashes = list(members.hashes(at).values())
                    return all(isinstance(one, int) and one == hashes[0] for one in hashes)

                cluster.wait("equal hashes", agree, 30, compressed.log_tail)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
