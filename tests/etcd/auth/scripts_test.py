"""What scripts wait for, in responses and in the log: scripts_test.py STRATAD"""
import os
import pathlib
import sys
import time
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import cluster
from gateway import Gateway, encoded

STRATAD = os.path.abspath(sys.argv.pop(1))


def expect(member: cluster.Member, *lines: str) -> None:
    for line in lines:
        member.wait(f"the log line {line!r}", lambda line=line: line in member.log(), 60)


def succeeds(member: cluster.Member, method: str, path: str, body: dict) -> bool:
    try:
        return Gateway(member.client_port).call(method, path, body)[0] == 200
    except OSError:
        return False


class Scripts(unittest.TestCase):
    def test_a_new_member_is_listed_when_it_first_responds(self) -> None:
        probes = (("GET", "/health", {}), ("POST", "/v3/kv/range", {"key": encoded("k")}),
                  ("POST", "/v3/kv/put", {"key": encoded("k")}))
        with cluster.Cluster([STRATAD], level="3.5") as some:
            for probe in probes:
                member = some.add(STRATAD, learner=False)
                deadline = time.monotonic() + 60
                while not succeeds(member, *probe):
                    self.assertLess(time.monotonic(), deadline, probe)
                    time.sleep(0.005)
                listed = {one.get("name"): one for one in member.ask("cluster/member/list", {})["members"]}
                self.assertEqual(listed[member.name]["clientURLs"], [f"http://{member.endpoint}"], probe)

    def test_a_new_member_never_answers_from_an_empty_store(self) -> None:
        probes = ((False, "kv/range", {"key": encoded("k"), "serializable": True}, "kvs"),
                  (False, "cluster/member/list", {}, "members"),
                  (True, "kv/range", {"key": encoded("k"), "serializable": True}, "kvs"))
        with cluster.Cluster([STRATAD], level="3.5") as some:
            some.members[0].put("k", "v")
            for learner, path, body, field in probes:
                member = some.add(STRATAD, learner=learner)
                deadline = time.monotonic() + 60
                while not member.listening():
                    self.assertLess(time.monotonic(), deadline)
                    time.sleep(0.002)
                self.assertIn(field, member.ask(path, body))

    def test_a_founder_without_a_quorum_serves_what_needs_none(self) -> None:
        some = cluster.Cluster([STRATAD] * 3, level="3.5")
        self.addCleanup(some.close)
        member = some.members[0]
        member.launch()
        member.wait("liveness", lambda: succeeds(member, "GET", "/livez", {}))
        self.assertTrue(succeeds(member, "GET", "/health?serializable=true", {}))
        self.assertTrue(succeeds(member, "POST", "/v3/kv/range", {"key": encoded("k"), "serializable": True}))
        self.assertFalse(succeeds(member, "GET", "/health", {}))
        self.assertNotIn("published local member", member.log())

    def test_the_log_has_the_words_of_etcd(self) -> None:
        flags = ["--snapshot-count=10", "--snapshot-catchup-entries=1", "--experimental-corrupt-check-time=1s",
                 "--experimental-compact-hash-check-enabled", "--experimental-compact-hash-check-time=1s",
                 "--auto-compaction-retention=1s", "--election-timeout=3000",
                 "--experimental-bootstrap-defrag-threshold-megabytes=1000"]
        with cluster.Cluster([STRATAD], level="3.5", flags=flags) as some:
            first = some.members[0]
            one = f"{first.id():x}"
            expect(first, f"{one} became leader at term", f"raft.node: {one} elected leader {one} at term",
                   "set initial cluster version", "published local member to cluster through raft",
                   "ready to serve client requests", "serving client traffic", "Skipping defragmentation")
            for number in range(30):
                first.put("k", str(number))
            expect(first, "saved snapshot", "starting auto periodic compaction", "completed auto periodic compaction",
                   "finished scheduled compaction")
            first.ask("maintenance/defragment", {})
            expect(first, "starting defragment", "finished defragmenting directory")

            second = some.add(STRATAD)
            two = f"{second.member_id:x}"
            expect(second, "applying snapshot", "applied snapshot", f"raft.node: {two} elected leader {one}",
                   "published local member to cluster through raft")
            some.promote(second)
            first.put("k", "to be compacted")
            first.must("member", "update", two, f"--peer-urls={second.peer_url}")
            expect(first, f'"added member","added-peer-id":"{two}"', "sent database snapshot",
                   f'"promote member","promoted-member-id":"{two}"', "updated member",
                   "finished peer corruption check", "finished compaction hash check")

            first.must("move-leader", two)
            expect(first, "leadership transfer finished")
            expect(second, f"{two} became leader at term")
            first.ask("maintenance/downgrade", {"action": "ENABLE", "version": "3.4"})
            expect(first, '"updated cluster version","from":"3.5","to":"3.4"')
            some.remove(first)
            expect(second, f'"removed member","removed-remote-peer-id":"{one}"')


if __name__ == "__main__":
    unittest.main(verbosity=2)
