"""Directories of etcd 3.5, 3.6 and 3.7 are ours, and go back: releases_test.py
STRATAD STRATAUTL LOG_TOOL

testdata/etcd-*/member.tar.xz is what a member of that release left when it was
stopped, and what it had answered: all keys, a sum of those at revision 150, the
leases, and the hash of the keys. It had made 210 revisions and 217 log entries,
a raft snapshot at entry 151 and a compaction at 120.
"""
import hashlib
import json
import os
import pathlib
import re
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
from server import ETCD_3_5, Server

STRATAD, STRATAUTL, LOG_TOOL = map(os.path.abspath, sys.argv[1:4])
ANNOUNCED = {"3.5": "3.5.33", "3.6": "3.6.14", "3.7": "3.7.1"}


def answers(member: Server) -> str:
    """What is beside the directories, asked of this server."""
    everything = member.must("get", "", "--prefix", "-w", "json")
    keys = re.sub(r'"(cluster_id|member_id|raft_term)":\d+,?', "", everything).strip()
    past = hashlib.md5(member.must("get", "", "--prefix", "--rev=150").encode()).hexdigest()
    leases = member.must("lease", "list").strip()
    kv_hash = member.must("endpoint", "hashkv").strip().split(",")[1]
    return f"{keys}\n{past}  -\n{leases}\n{kv_hash}\n"


def version(member: Server) -> dict[str, str]:
    with urllib.request.urlopen(f"http://{member.endpoint}/version") as response:
        return json.load(response)


def records(data: pathlib.Path, *command: str) -> list[dict]:
    done = subprocess.run([STRATAUTL, *command, "-w", "json", "--data-dir", str(data)],
                          capture_output=True, text=True, check=True)
    return [json.loads(line) for line in done.stdout.splitlines()]


def meta(data: pathlib.Path) -> str:
    """The meta table, as text."""
    done = subprocess.run([STRATAUTL, "db", "dump", "--bucket", "meta", "--data-dir", str(data)],
                          capture_output=True, text=True, check=True)
    return done.stdout


class ReleasesTest(unittest.TestCase):
    def setUp(self) -> None:
        self.root = server.scratch("strata-releases-")
        self.addCleanup(shutil.rmtree, self.root, ignore_errors=True)

    def unpack(self, release: str) -> tuple[pathlib.Path, str]:
        """A directory of that release, and its answers."""
        place = self.root / release
        with tarfile.open(HERE / f"testdata/etcd-{release}/member.tar.xz") as archive:
            archive.extractall(place)
        return place / "d", (place / "answers").read_text()

    def serve(self, data: pathlib.Path, wanted: str, announced: dict[str, str], **options) -> None:
        """Ours on the directory, twice: the second time on what the first wrote."""
        for _ in range(2):
            with Server(STRATAD, data, **options) as ours:
                self.assertEqual(answers(ours), wanted)
                self.assertEqual(version(ours), announced)
                ours.stop()

    def test_each_is_served_at_its_own_level(self) -> None:
        for release, announced in ANNOUNCED.items():
            with self.subTest(release):
                data, wanted = self.unpack(release)
                said = {"etcdserver": announced, "etcdcluster": f"{release}.0"}
                if release != "3.5":
                    said["storage"] = f"{release}.0"
                self.serve(data, wanted, said, level=None)

    def test_each_is_raised(self) -> None:
        for release in ("3.5", "3.6"):
            with self.subTest(release):
                data, wanted = self.unpack(release)
                raised = {"etcdserver": "3.7.1", "etcdcluster": "3.7.0", "storage": "3.7.0"}
                self.serve(data, wanted, raised, level="3.7")
                self.assertRegex(meta(data), r'"storageVersion" +3\.7\.0')

    def test_35_goes_back(self) -> None:
        data, wanted = self.unpack("3.5")
        with Server(STRATAD, data, level=None) as ours:
            ours.must("put", "from", "strata")
            ours.must("del", "from")
            ours.must("compaction", "150")
            ours.stop()
        with Server(ETCD_3_5, data) as etcd:
            self.assertEqual(etcd.must("get", "last"), "last\n1\n")
            self.assertIn('"revision":212', etcd.must("get", "from", "-w", "json"))
            self.assertEqual(etcd.must("lease", "list"), "\n".join(wanted.splitlines()[2:4]) + "\n")

    def test_after_a_raise_37_has_no_v2_request_to_read(self) -> None:
        """It starts from the newest raft snapshot that the log names, and panics on a
        v2 request after it."""
        data, _ = self.unpack("3.5")
        with Server(STRATAD, data, level=None) as ours:  # says its URLs in a v2 request
            ours.stop()
        self.assertTrue(self.v2_requests(data))
        with Server(STRATAD, data, level="3.7") as ours:
            cluster.wait("a raft snapshot", lambda: "saved snapshot to disk" in ours.log())
            ours.must("put", "from", "strata")
            ours.stop()
        self.assertEqual(self.v2_requests(data), [])

    def v2_requests(self, data: pathlib.Path) -> list[str]:
        """Those after the newest raft snapshot, which names the voter."""
        log = records(data, "wal", "dump")
        newest = max((record for record in log if record["type"] == "snapshot"), key=lambda record: record["index"])
        self.assertIn("voters bdae9bbc11dd390d", newest["meaning"])
        return [record["meaning"] for record in log if record["type"] == "entry"
                and record["index"] > newest["index"] and record["meaning"].startswith("v2 ")]

    def test_ours_is_byte_for_byte_theirs(self) -> None:
        """What is taken apart and encoded again has the same bytes; 3.7 has a shorter
        form, and reads the longer one."""
        for release in ("3.5", "3.6"):
            with self.subTest(release):
                data, _ = self.unpack(release)
                done = subprocess.run([LOG_TOOL, "reencode", data / "member"],
                                      capture_output=True, text=True, check=False)
                self.assertEqual(done.returncode, 0, done.stderr)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[4:])
