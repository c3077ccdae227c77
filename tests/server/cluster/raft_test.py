"""Slow requests, a removed leader, and a start with a long log: raft_test.py STRATAD"""
import concurrent.futures
import os
import pathlib
import re
import sys
import threading
import time
import unittest
from typing import Any

sys.path[:0] = [str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness")]

import grpc
from cluster import Cluster, Member
from etcd3 import etcdrpc as pb

STRATAD = os.path.abspath(sys.argv.pop(1))


def status(member: Member) -> Any:
    return member.ask("maintenance/status", {})


class RaftTest(unittest.TestCase):

    def kv(self, member: Member) -> pb.KVStub:
        options = [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1)]
        return pb.KVStub(self.enterContext(grpc.insecure_channel(member.endpoint, options)))

    def test_a_slow_request_causes_no_election(self) -> None:
        """The leader applies it first, and then the follower that it needs for a quorum."""
        with Cluster([STRATAD] * 2, flags=["--max-txn-ops=9000000", "--max-request-bytes=100000000"],
                     level="3.5") as some:
            leader, follower = some.leader(), some.follower()
            kv = self.kv(leader)
            kv.Txn(pb.TxnRequest(success=[pb.RequestOp(request_put=pb.PutRequest(key=b"k%d" % number))
                                          for number in range(30)]))
            term = status(leader)["raftTerm"]
            scan = pb.Compare(key=b"k", range_end=b"l", target="VALUE", result="NOT_EQUAL", value=b"x")
            put = pb.RequestOp(request_put=pb.PutRequest(key=b"done"))
            scans, took_s = 5000, 0.0
            while took_s < 2.5:  # the longest election timeout is 2 s
                began = time.monotonic()
                kv.Txn(pb.TxnRequest(compare=[scan] * scans, success=[put]))
                took_s = time.monotonic() - began
                scans = int(scans * min(8, 3.2 / took_s))
                follower.wait("applied", follower.healthy, 120)
            leader.put("after", "v")
            self.assertEqual([status(member)["raftTerm"] for member in some.members], [term] * 2)

    def test_a_removed_leader_hands_over_and_no_write_fails(self) -> None:
        flags = ["--election-timeout=50000", "--strict-reconfig-check=false"]
        some = Cluster([STRATAD] * 3, flags=flags, level="3.5")
        leader, *others = some.members
        leader.flags.append("--election-timeout=2000")  # the others start no election in time
        done = threading.Event()

        def write(member: Member) -> int:
            count = 0
            while not done.is_set():
                member.put("counted", "v")
                count += 1
            return count

        for member in others:
            member.flags.append("--initial-election-tick-advance=false")
        with some, concurrent.futures.ThreadPoolExecutor(6) as pool:
            for member in some.members:
                member.wait("all streams", lambda: member.log().count("established TCP streaming") >= 4)
            writers = [pool.submit(write, member) for member in others * 3]
            try:
                others[0].ask("cluster/member/remove", {"ID": str(leader.id())})
                others[0].put("counted", "v")
            finally:
                done.set()
            writes = 1 + sum(writer.result() for writer in writers)
            self.assertEqual(self.kv(others[1]).Range(pb.RangeRequest(key=b"counted")).kvs[0].version, writes)
            self.assertNotIn("became pre-candidate", others[0].log() + others[1].log())

    def test_memory_at_start_does_not_grow_with_the_log(self) -> None:
        # The branch is never taken, so only the log grows.
        megabyte = pb.TxnRequest(failure=[pb.RequestOp(request_put=pb.PutRequest(key=b"k", value=bytes(1 << 20)))])
        with Cluster([STRATAD], flags=["--unsafe-no-fsync"], level="3.5") as some:
            first = some.members[0]
            # This membership change is only in the oldest part of the log.
            late = some.add(STRATAD)
            late.wait("started", lambda: "ready to serve" in late.log())
            late.stop()
            peaks_mb = []
            for _ in range(2):
                kv = self.kv(first)
                for _ in range(100):
                    kv.Txn(megabyte, timeout=60)
                first.put("key", "v")
                first.become(STRATAD)
                process = pathlib.Path(f"/proc/{first.process.pid}")
                peaks_mb.append(int((process / "status").read_text().split("VmHWM:")[1].split()[0]) >> 10)
            print("peak memory in MiB:", peaks_mb)
            # A sanitizer keeps freed memory.
            if not re.search(r"lib[at]san", (process / "maps").read_text()):
                self.assertLess(peaks_mb[1], peaks_mb[0] + 30)
            late.launch()
            some.promote(late)
            some.check_equal()


if __name__ == "__main__":
    unittest.main(verbosity=2)
