"""No healthy cluster is called corrupt: no_alarm_test.py STRATAD [SECONDS [faults]]

Members of etcd and of ours in one cluster, at level 3.4 and at level 3.5, look
at each other's hashes all the time, while clients change keys and compact. Each
kind of member leads now and then. It goes on for SECONDS, and until each kind
has compared the keys of all members. With `faults` members are killed and
restarted meanwhile. SEED sets what chance does.
"""
from __future__ import annotations

import concurrent.futures
import http.client
import os
import pathlib
import random
import sys
import threading
import time
from typing import Any, Callable

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import cluster
import server
from gateway import Gateway, encoded

ETCDS = {"3.4": server.ETCD, "3.5": server.ETCD_3_5}
FLAGS = {"3.4": ["--experimental-corrupt-check-time=1s"],
         "3.5": ["--experimental-corrupt-check-time=1s", "--experimental-compact-hash-check-enabled",
                 "--experimental-compact-hash-check-time=1s"]}
# What a leader says when it has compared all members.
COMPARED = {"3.4": "finished peer corruption check", "3.5": "successfully checked hash on whole cluster"}
KEYS = 200
WRITERS = 3
LEADS_S = 4  # before another does
PATIENCE_S = 120


class Clients:
    """Threads that change and compact until the end of `with`. What is refused,
    or not answered, is left at that."""

    def __init__(self, some: cluster.Cluster, chance: random.Random) -> None:
        self.some = some
        self.done = 0
        self.compactions = 0
        self.stopping = threading.Event()
        self.threads = [threading.Thread(target=self.repeat, args=(work, random.Random(chance.random())))
                        for work in [self.change] * WRITERS + [self.compact]]

    def __enter__(self) -> Clients:
        # etcd itself can take members for different when a compaction leaves nothing but tombstones.
        self.some.members[0].must("put", "always", "here")
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def repeat(self, work: Callable[[Gateway, random.Random], None], chance: random.Random) -> None:
        gateways = [Gateway(member.client_port, timeout_s=5) for member in self.some.members]
        while not self.stopping.is_set():
            try:
                work(chance.choice(gateways), chance)
            except (http.client.HTTPException, OSError, AssertionError):
                self.stopping.wait(0.05)

    def change(self, gateway: Gateway, chance: random.Random) -> None:
        key, other = (encoded(f"k{number}") for number in chance.sample(range(KEYS), 2))
        put = {"key": key, "value": encoded("v" * chance.randrange(200))}
        kind = chance.random()
        if kind < 0.6:
            gateway.must("/v3/kv/put", put)
        elif kind < 0.8:
            gateway.must("/v3/kv/deleterange", {"key": key, "range_end": encoded("kz") if kind < 0.61 else ""})
        elif kind < 0.95:
            gateway.must("/v3/kv/txn", {"success": [{"request_put": put}, {"request_delete_range": {"key": other}}]})
        else:
            lease = gateway.must("/v3/lease/grant", {"TTL": 1000})["ID"]
            gateway.must("/v3/kv/put", {**put, "lease": lease})
            gateway.must("/v3/lease/revoke", {"ID": lease})
        self.done += 1

    def compact(self, gateway: Gateway, chance: random.Random) -> None:
        self.stopping.wait(chance.choice([0.05, 0.3, 1]))
        now = int(gateway.must("/v3/kv/range", {"key": encoded("always")})["header"]["revision"])
        gateway.must("/v3/kv/compaction", {"revision": now - chance.choice([0, 0, 1, 50]),
                                           "physical": chance.random() < 0.5})
        self.compactions += 1


def check_no_alarm(some: cluster.Cluster) -> None:
    for member in some.members:
        try:
            answer: dict[str, Any] = Gateway(member.client_port, timeout_s=5).must(
                "/v3/maintenance/alarm", {"action": "GET"})
        except (http.client.HTTPException, OSError, AssertionError):
            continue  # it is down, or has no leader
        if answer.get("alarms"):
            lines = [f"{one.name}: {line}" for one in some.members for line in one.log().splitlines()
                     if any(sign in line for sign in
                            ("mismatch", "hashes must match", "data inconsistency", "failed comp"))]
            raise AssertionError(f"{member.name} ({member.binary}): {answer}\n" + "\n".join(lines[:10]))


def have_compared(some: cluster.Cluster, level: str) -> list[bool]:
    """Whether one of etcd's has, and one of ours."""
    return [any(server.is_ours(member.binary) == is_ours and COMPARED[level] in member.log()
                for member in some.members)
            for is_ours in (False, True)]


def lead(some: cluster.Cluster, member: cluster.Member) -> None:
    """If it can be had now."""
    leader = some.leader(PATIENCE_S)
    if leader is not member and member.running():
        leader.ctl("move-leader", f"{member.id():x}")


def restart(member: cluster.Member, chance: random.Random) -> None:
    if chance.random() < 0.7:
        member.kill()
        time.sleep(chance.choice([0, 1, 5]))
    else:
        member.stop()
    member.start(PATIENCE_S)


def run(stratad: str, level: str, seconds: float, faults: bool, seed: int) -> str:
    chance = random.Random(f"{seed} {level}")
    theirs = ETCDS[level]
    binaries = [theirs, stratad, chance.choice([theirs, stratad])]
    with cluster.Cluster(binaries, flags=FLAGS[level], level=level) as some:
        with Clients(some, chance) as clients:
            end = time.monotonic() + seconds
            turn = 0
            while time.monotonic() < end or not all(have_compared(some, level)):
                if time.monotonic() > end + PATIENCE_S:
                    raise AssertionError(f"level {level}: etcd's and ours have compared: {have_compared(some, level)}")
                lead(some, some.members[turn % len(some.members)])
                turn += 1
                for _ in range(LEADS_S):
                    time.sleep(1)
                    check_no_alarm(some)
                if faults:
                    restart(chance.choice(some.members), chance)
        check_no_alarm(some)
        # etcd 3.4 has no hash for the revision of the last compaction.
        some.leader(PATIENCE_S).must("put", "last", "")
        some.check_equal()
        return (f"level {level}, {[pathlib.Path(binary).name for binary in binaries]}: {clients.done} changes, "
                f"{clients.compactions} compactions, no alarm")


def main() -> None:
    stratad = os.path.abspath(sys.argv[1])
    seconds = float((sys.argv[2:] or ["8"])[0])
    faults = sys.argv[3:4] == ["faults"]
    seed = int(os.environ.get("SEED") or 1)
    print(f"SEED={seed}", flush=True)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        runs = [pool.submit(run, stratad, level, seconds, faults, seed) for level in ETCDS]
        for one in concurrent.futures.as_completed(runs):
            print(one.result(), flush=True)


if __name__ == "__main__":
    main()
