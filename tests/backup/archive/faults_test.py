"""Restores match the live store, whatever failed while it was archived: faults_test.py STRATAD STRATAUTL

A test of another destination subclasses FaultsTest, and overrides new_destination.
"""
import http.client
import json
import math
import os
import pathlib
import random
import sys
import threading
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

import cluster
import harness
import server
from gateway import Gateway, encoded

STRATAD, STRATAUTL = (os.path.abspath(path) for path in sys.argv[1:3])
EVERYTHING = {"key": encoded(b"\0"), "range_end": encoded(b"\0")}
ROOT = {"name": "root", "password": "secret"}
GUEST = {"name": "guest", "password": "guest"}


class Client:
    """Sends each request to a random member, as one user. Used by one thread."""

    def __init__(self, members, seed, user=None):
        self.gateways = [Gateway(member.client_port, timeout_s=3) for member in members]
        self.random = random.Random(seed)
        self.user = user
        self.tokens = {}

    def attempt(self, path, body):
        """The response, or an error's body. After "unknown", the request may still be applied."""
        gateway = self.random.choice(self.gateways)
        try:
            if self.user and gateway not in self.tokens:
                self.tokens[gateway] = gateway.must("/v3/auth/authenticate", self.user)["token"]
            headers = {"Authorization": self.tokens[gateway]} if self.user else {}
            response = json.loads(gateway.call("POST", "/v3/" + path, body, headers)[1])
        except (OSError, http.client.HTTPException, AssertionError):
            response = {"message": "unknown"}
        if "header" not in response:
            self.tokens.pop(gateway, None)
        return response

    def must(self, path, body, or_error="no error is expected"):
        """Repeats a request until it succeeds, or fails with `or_error`."""
        last = {}

        def done():
            last.clear()
            last.update(self.attempt(path, body))
            return "header" in last or or_error in last.get("message", "")
        cluster.wait(path, done, 120, lambda: str(last))
        return last

    def revision(self):
        return int(self.must("kv/range", {"key": encoded("none")})["header"]["revision"])


class Load:
    """Writes in a thread until `with` ends: puts, deletes, transactions, leases, and changes of users."""

    def __init__(self, members):
        self.client = Client(members, seed=1, user=ROOT)
        self.guest = Client(members, seed=2, user=GUEST)
        self.random = random.Random(3)
        # Each lease gets a key of its own. id -> [a revision before the grant, one at which that key existed]
        self.leases = {}
        self.stopping = threading.Event()
        self.error = None
        self.thread = threading.Thread(target=self.run)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self.thread.join()
        if self.error:
            raise self.error

    def run(self):
        steps = [self.put] * 8 + [self.delete, self.txn, self.grant, self.grant, self.revoke, self.change_permission,
                                  self.put_as_guest]
        try:
            while not self.stopping.wait(0.02):
                self.random.choice(steps)()
        except Exception as error:
            self.error = error

    def key(self):
        return encoded(f"key/{self.random.randrange(40):02}")

    def pair(self):
        return {"key": self.key(), "value": encoded(self.random.randbytes(self.random.randrange(200)))}

    def recent_lease(self):
        return self.random.choice(list(self.leases)[-8:] or [0])

    def put(self):
        self.client.attempt("kv/put", {**self.pair(), "lease": self.random.choice([0, self.recent_lease()])})

    def put_as_guest(self):
        self.guest.attempt("kv/put", self.pair())

    def delete(self):
        self.client.attempt("kv/deleterange", {"key": self.key(), "range_end": self.random.choice(["", self.key()])})

    def txn(self):
        self.client.attempt("kv/txn", {
            "compare": [{"key": self.key(), "target": "VERSION", "result": "GREATER", "version": 1}],
            "success": [{"request_put": self.pair()}], "failure": [{"request_delete_range": {"key": self.key()}}]})

    def grant(self):
        lease = len(self.leases) + 1
        self.leases[lease] = [self.client.revision(), math.inf]
        granted = self.client.attempt("lease/grant", {"ID": lease, "TTL": self.random.choice([2, 600])})
        if "header" in granted:
            put = self.client.attempt("kv/put", {"key": encoded(f"lease/{lease}"), "lease": lease})
            if "header" in put:
                self.leases[lease][1] = int(put["header"]["revision"])

    def revoke(self):
        self.client.attempt("lease/revoke", {"ID": self.recent_lease()})

    def change_permission(self):
        keys = {"key": encoded("key/"), "range_end": encoded("key0")}
        if self.random.random() < 0.5:
            self.client.attempt("auth/role/grant", {"name": "guest", "perm": {"permType": "WRITE", **keys}})
        else:
            self.client.attempt("auth/role/revoke", {"role": "guest", **keys})

    def may_lack_keys(self, revision):
        """The leases that may exist at `revision` although no key has them yet."""
        return {lease for lease, (before, attached) in self.leases.items() if before <= revision < attached}


class Witness:
    """Reads the live store at random revisions, and then compacts them."""

    def __init__(self, members):
        self.client = Client(members, seed=4, user=ROOT)
        self.random = random.Random(5)
        self.compacted = self.client.revision()
        self.keys = {}  # by revision

    def await_writes(self, count=20):
        target = self.client.revision() + count
        cluster.wait("more writes", lambda: self.client.revision() >= target, 120)

    def sample_and_compact(self, count):
        now = self.client.revision()
        for revision in self.random.sample(range(self.compacted + 1, now + 1), count):
            self.keys[revision] = harness.live_keys(self.client.must("kv/range", {**EVERYTHING, "revision": revision}))
        self.client.must("kv/compaction", {"revision": now}, or_error="has been compacted")
        self.compacted = now


def enable_auth(member):
    for user in (ROOT, GUEST):
        member.ask("auth/user/add", user)
        member.ask("auth/role/add", {"name": user["name"]})
        member.ask("auth/user/grant", {"user": user["name"], "role": user["name"]})
    member.ask("auth/enable", {})


def leader_of(members):
    return cluster.wait("a leader", lambda: next(
        (member for member in members if harness.metrics(member).get("etcd_server_is_leader")), None), 60)


def restart(member):
    member.launch()
    member.wait("healthy", member.healthy, 60)


class FaultsTest(unittest.TestCase):
    def new_destination(self):
        return harness.Destination()

    def setUp(self):
        self.destination = self.enterContext(self.new_destination())
        self.tool = harness.Tool(STRATAUTL, self.destination)

    def check_restores(self, witness, load):
        for revision, keys in sorted(witness.keys.items()):
            restored = self.tool.state(f"--to={revision}")
            self.assertEqual(restored.keys, keys, f"at revision {revision}")
            attached = {lease for *_, lease in keys.values() if lease}
            self.assertLessEqual(attached, restored.leases, f"at revision {revision}")
            self.assertLessEqual(restored.leases, attached | load.may_lack_keys(revision), f"at revision {revision}")
            self.assertEqual(restored.users, {"root", "guest"})
        self.assertEqual(len(self.tool.archive("list")), 1, "one timeline, without a gap")
        self.tool.archive("verify")

    def kill_leader(self, members, witness):
        leader = leader_of(members)
        leader.kill()
        witness.await_writes()
        restart(leader)

    def kill_all(self, members):
        for member in members:
            member.kill()
        cluster.start_all(members)

    def test_restores_match_the_live_store_at_50_revisions(self):
        flags = [*self.destination.flags(), "--archive-base-interval=3s"]
        members = self.enterContext(cluster.Cluster([STRATAD] * 3, flags=flags, level="3.5")).members
        enable_auth(members[0])
        harness.wait_archived(leader_of(members))
        witness = Witness(members)
        faults = [lambda: None,
                  lambda: self.kill_leader(members, witness),
                  lambda: self.kill_all(members),
                  lambda: (leader := leader_of(members), self.assertEqual(leader.stop(60), 0), restart(leader)),
                  self.destination.go_away,
                  lambda: self.kill_leader(members, witness),
                  lambda: self.kill_all(members),
                  self.destination.come_back,
                  lambda: self.kill_leader(members, witness),
                  lambda: None]
        with Load(members) as load:
            for fault in faults:
                fault()
                witness.await_writes()
                witness.sample_and_compact(5)
        harness.wait_archived(leader_of(members), witness.compacted)
        for member in members:
            member.stop(60)
        self.assertEqual(len(witness.keys), 50)
        self.check_restores(witness, load)

    def test_a_learner_archives_etcd_members(self):
        etcd = self.enterContext(cluster.Cluster([server.ETCD_3_5] * 3, level="3.5"))
        voters = list(etcd.members)
        etcd.flags = self.destination.flags()
        learner = etcd.add(STRATAD)
        enable_auth(voters[0])
        witness = Witness(voters)
        harness.wait_archived(learner, witness.compacted)
        with Load(voters) as load:
            for fault in (lambda: None, lambda: self.kill_leader(voters, witness),
                          lambda: (learner.kill(), witness.await_writes(), learner.launch())):
                fault()
                witness.await_writes()
                witness.sample_and_compact(4)
        harness.wait_archived(learner, witness.compacted)
        self.assertEqual(harness.metric(learner, "uploading"), 1)
        self.assertEqual(learner.stop(60), 0)
        self.check_restores(witness, load)


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
