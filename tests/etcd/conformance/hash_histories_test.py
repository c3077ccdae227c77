"""HashKV at every revision of random histories: hash_histories_test.py SUBJECT [3.4|3.5]

Puts, deletes, transactions and leases that end, with compactions among them, go
to a real etcd and to ours; after each compaction, and after both have been
restarted, their hashes are compared, by the path that members use and, where
etcd has it, by the JSON gateway. HASH_SEED sets the seed ("fresh" for a new one,
which is printed) and HASH_STEPS how many changes.
"""
from __future__ import annotations

import json
import os
import pathlib
import random
import sys
from typing import Any

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import cluster
import server
from gateway import Gateway, encoded

KEYS = ["a", "b", "c", "d", "e"]
ETCDS = {"3.4": server.ETCD, "3.5": server.ETCD_3_5}


class Member:
    """A cluster of one, etcd's or ours."""

    def __init__(self, binary: str, level: str) -> None:
        # With its other logger etcd 3.4 ends a connection on which it should refuse.
        flags = ["--logger=zap"] if binary == server.ETCD else []
        self.cluster = cluster.Cluster([binary], flags=flags, level=level)
        self.member = self.cluster.members[0]
        self.clients = Gateway(self.member.client_port)
        self.peers = Gateway(self.member.peer_port)

    def peer_hash(self, revision: int) -> str:
        status, text = self.peers.call("GET", "/members/hashkv", {"revision": revision})
        if status != 200:
            return f"{status} {text.strip()}"
        answer = json.loads(text)
        return f"{answer['hash']} after {answer.get('compact_revision', 0)}, now {answer['header']['revision']}"

    def client_hash(self, revision: int) -> str:
        status, text = self.clients.call("POST", "/v3/maintenance/hashkv", {"revision": revision})
        answer = json.loads(text)
        if status != 200:
            return f"{status} {answer['message']}"
        return f"{answer['hash']} after {answer.get('compact_revision', 0)}, now {answer['header']['revision']}"

    def restart(self) -> None:
        self.member.stop()
        self.member.start()

    def answer_to(self, cluster_id: int) -> tuple[int, str]:
        """What the path between members says to a member of that cluster."""
        return self.peers.call("GET", "/members/hashkv", {}, {"X-Etcd-Cluster-ID": f"{cluster_id:x}"})

    def check_strangers(self) -> None:
        stranger, own = (self.answer_to(cluster_id) for cluster_id in (1, self.member.status()["header"]["cluster_id"]))
        if stranger != (412, "cluster ID mismatch\n") or own[0] != 200:
            raise AssertionError(f"{self.member.binary}: to another cluster {stranger}, to its own {own}")


class Histories:
    """Makes the same changes on both, and remembers what has to be compared."""

    def __init__(self, members: list[Member], chance: random.Random, with_clients: bool) -> None:
        self.members = members
        self.chance = chance
        self.with_clients = with_clients
        self.revision = 1
        self.compactions: list[int] = []
        self.lease = 0
        self.compared = 0
        self.log: list[str] = []

    def change(self, path: str, body: dict[str, Any]) -> None:
        self.log.append(f"{path} {json.dumps(body)}")
        revisions = {int(member.clients.must(path, body)["header"]["revision"]) for member in self.members}
        if len(revisions) != 1:
            self.fail(f"revisions differ: {revisions}")
        self.revision = revisions.pop()

    def put(self, key: str) -> dict[str, Any]:
        value = "v" * self.chance.choice([0, 1, 300]) + str(self.chance.randrange(1000))
        lease = {"lease": self.lease} if self.lease and self.chance.random() < 0.3 else {}
        return {"key": encoded(key), "value": encoded(value), **lease}

    def step(self) -> None:
        kind = self.chance.random()
        if kind < 0.45:
            self.change("/v3/kv/put", self.put(self.chance.choice(KEYS)))
        elif kind < 0.7:
            self.change("/v3/kv/deleterange", {"key": encoded(self.chance.choice(KEYS))})
        elif kind < 0.75:
            self.change("/v3/kv/deleterange", {"key": encoded("a"), "range_end": encoded("\0")})
        elif kind < 0.9:
            self.transaction()
        elif self.lease:
            self.change("/v3/lease/revoke", {"ID": self.lease})
            self.lease = 0
        else:
            self.lease = self.chance.randrange(1, 1 << 40)
            self.change("/v3/lease/grant", {"ID": self.lease, "TTL": 100000})

    def transaction(self) -> None:
        operations = []
        for key in self.chance.sample(KEYS, self.chance.randint(1, 3)):
            if self.chance.random() < 0.6:
                operations.append({"request_put": self.put(key)})
            else:
                operations.append({"request_delete_range": {"key": encoded(key)}})
        self.change("/v3/kv/txn", {"success": operations})

    def compact(self) -> None:
        """Often at the last change, which may be a tombstone."""
        first = self.compactions[-1] + 1 if self.compactions else 1
        if first > self.revision:
            return
        at = self.revision if self.chance.random() < 0.5 else self.chance.randint(first, self.revision)
        self.change("/v3/kv/compaction", {"revision": at, "physical": True})
        self.compactions.append(at)

    def compare(self, revisions: list[int]) -> None:
        for revision in revisions:
            if not self.with_clients and [revision] == self.compactions[-1:]:
                continue  # 3.4.23 refuses, 3.4.45 does not
            answers = [member.peer_hash(revision) for member in self.members]
            if self.with_clients:
                answers += [member.client_hash(revision) for member in self.members]
            if len(set(answers[:2])) != 1 or len(set(answers[2:])) > 1:
                self.fail(f"at {revision}, compacted at {self.compactions}: {answers}")
            self.compared += 1

    def recent(self) -> list[int]:
        first = self.compactions[-1] if self.compactions else 1
        return [0, *self.compactions[-12:-1], *range(first - 1, self.revision + 2)]

    def fail(self, why: str) -> None:
        print("\n".join(self.log[-30:]))
        raise AssertionError(why)


def main() -> None:
    subject, level = os.path.abspath(sys.argv[1]), (sys.argv[2:] or ["3.5"])[0]
    seed_text = os.environ.get("HASH_SEED", "1")
    seed = random.SystemRandom().randrange(1 << 32) if seed_text == "fresh" else int(seed_text)
    steps = int(os.environ.get("HASH_STEPS") or 400)
    print(f"HASH_SEED={seed} HASH_STEPS={steps}, level {level}", flush=True)
    members = [Member(binary, level) for binary in (ETCDS[level], subject)]
    with members[0].cluster, members[1].cluster:
        histories = Histories(members, random.Random(seed), with_clients=level != "3.4")
        for number in range(steps):
            histories.step()
            if histories.chance.random() < 0.15:
                histories.compare([0, histories.revision])
                histories.compact()
                histories.compare(histories.recent())
            if number % (steps // 3) == steps // 4:
                for member in members:
                    member.restart()
                histories.compare(list(range(histories.revision + 2)))
        if level != "3.4":  # 3.4.23 does not look at it
            for member in members:
                member.check_strangers()
    print(f"{histories.compared} hashes at {histories.revision} revisions are equal, "
          f"{len(histories.compactions)} compactions")


if __name__ == "__main__":
    main()
