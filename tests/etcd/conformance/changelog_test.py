"""Behaviour that etcd changed in patch releases: changelog_test.py STRATAD

Debian's etcd 3.4 and 3.5 predate these changes, so the expected results are written
here. If PEER_3_7 is the path of etcd 3.7.1, that program must give the same results,
and the tests of clusters with it run too.
"""
import contextlib
import http.client
import json
import os
import pathlib
import shutil
import sys
import unittest
from collections.abc import Iterator, Sequence
from typing import Any

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import server
from cluster import Cluster, wait
from gateway import Gateway, encoded
from server import ETCD, ETCD_3_5, Server
from standing_before import StandIn

STRATAD = os.path.abspath(sys.argv.pop(1))
ETCD_3_7 = os.environ.get("PEER_3_7", "")
needs_etcd_3_7 = unittest.skipUnless(ETCD_3_7, "PEER_3_7 is not set")

NO_SPACE = "etcdserver: mvcc: database space exceeded"
DENIED = "etcdserver: permission denied"
COMPACTED = "etcdserver: mvcc: required revision has been compacted"
NO_USER = "etcdserver: user name is empty"
OLD_TOKEN = "etcdserver: revision of auth store is old"
# No election may interrupt a test on a busy machine.
STEADY = ["--election-timeout=3000"]

Json = dict[str, Any]


class Client:
    """Calls one member through the JSON gateway, as `user` or anonymously."""

    def __init__(self, member: Server, user: str = "") -> None:
        self.port = member.client_port
        self.headers: dict[str, str] = {}
        if user:
            token = self.must("auth/authenticate", name=user, password=user)["token"]
            self.headers["Authorization"] = token

    def call(self, path: str, body: Json) -> Json:
        gateway = Gateway(self.port)
        with contextlib.closing(gateway.connection):
            return json.loads(gateway.call("POST", "/v3/" + path, body, self.headers)[1])

    def error(self, path: str, **body: Any) -> str:
        """The error's message; empty if the call succeeds."""
        return self.call(path, body).get("message", "")

    def must(self, path: str, **body: Any) -> Json:
        response = self.call(path, body)
        assert "message" not in response, f"{path}: {response}"
        return response

    def stream(self, path: str, count: int, **body: Any) -> list[Json]:
        """The first `count` responses of a stream."""
        with contextlib.closing(Gateway(self.port).connection) as connection:
            connection.request("POST", "/v3/" + path, json.dumps(body), self.headers)
            lines = connection.getresponse()
            responses = [json.loads(lines.readline()) for _ in range(count)]
        assert all("result" in each for each in responses), f"{path}: {responses}"
        return [each["result"] for each in responses]

    def has(self, key: str) -> bool:
        return "kvs" in self.must("kv/range", key=encoded(key))

    def raise_no_space(self) -> None:
        self.must("maintenance/alarm", action="ACTIVATE", memberID=1, alarm="NOSPACE")


def put(key: str, **fields: Any) -> Json:
    return {"request_put": {"key": encoded(key), **fields}}


def nested(operation: Json, branch: str = "success") -> Json:
    return {"request_txn": {branch: [operation]}}


def enable_auth(member: Server) -> None:
    """Adds root, and ann who may read and write the key "a" and write the key "w"."""
    client = Client(member)
    for name in ("root", "ann"):
        client.must("auth/user/add", name=name, password=name)
        client.must("auth/role/add", name=name)
        client.must("auth/user/grant", user=name, role=name)
    for key, kind in (("a", "READWRITE"), ("w", "WRITE")):
        client.must("auth/role/grant", name="ann", perm={"permType": kind, "key": encoded(key)})
    client.must("auth/enable")
    member.user = "root:root"


def servers(levels: Sequence[str], flags: Sequence[str] = ()) -> list[Server]:
    """Strata at each level, and etcd 3.7 if it is available; not started yet."""
    ours = [Server(STRATAD, level=level, flags=flags) for level in levels]
    return ours + ([Server(ETCD_3_7, flags=flags)] if ETCD_3_7 else [])


@contextlib.contextmanager
def pair(other: str, level: str) -> Iterator[Cluster]:
    """A cluster of Strata and `other` that has agreed on its version."""
    with Cluster([STRATAD, other], flags=STEADY, level=level) as both:
        gateway = Gateway(both.members[0].client_port)
        with contextlib.closing(gateway.connection):
            decided = f'"etcdcluster":"{level}.0"'
            wait("the cluster's version", lambda: decided in gateway.call("GET", "/version", {})[1], 60)
        yield both


class NestedPuts(unittest.TestCase):
    def test_no_space_refuses_them(self) -> None:
        for member in servers(["3.5", "3.7"]):
            with self.subTest(binary=member.binary, flags=member.flags), member:
                client = Client(member)
                client.raise_no_space()
                for operation in (nested(put("a")), nested(nested(put("a"))), nested(put("a"), "failure")):
                    self.assertEqual(client.error("kv/txn", success=[operation]), NO_SPACE)
                    self.assertEqual(client.error("kv/txn", failure=[operation]), NO_SPACE)
                self.assertFalse(client.has("a"))
                client.must("kv/txn", success=[nested({"request_delete_range": {"key": encoded("a")}})])

    def test_the_quota_counts_them(self) -> None:
        for member in servers(["3.4", "3.7"], ["--quota-backend-bytes=1000000"]):
            with self.subTest(binary=member.binary, flags=member.flags), member:
                client = Client(member)
                large = put("a", value=encoded("v" * 1_000_000))
                self.assertEqual(client.error("kv/txn", success=[nested(large)]), NO_SPACE)
                self.assertFalse(client.has("a"))
                self.assertEqual(client.must("maintenance/alarm")["alarms"][0]["alarm"], "NOSPACE")

    def check_members_agree(self, other: str, level: str, through: int, applied: bool) -> None:
        with pair(other, level) as both:
            client = Client(both.members[through])
            client.raise_no_space()
            self.assertEqual(client.error("kv/txn", success=[nested(put("a"))]), "" if applied else NO_SPACE)
            self.assertEqual([Client(member).has("a") for member in both.members], [applied, applied])

    def test_an_earlier_patch_release_never_sees_one(self) -> None:
        self.check_members_agree(ETCD_3_5, "3.5", through=0, applied=False)

    def test_with_3_4_all_members_apply_one(self) -> None:
        self.check_members_agree(ETCD, "3.4", through=1, applied=True)

    @needs_etcd_3_7
    def test_with_3_7_no_member_applies_one(self) -> None:
        self.check_members_agree(ETCD_3_7, "3.7", through=1, applied=False)


class Permissions(unittest.TestCase):
    def test_calls_need_a_login_or_a_permission(self) -> None:
        for member in servers(["3.4", "3.5", "3.7"]):
            with self.subTest(binary=member.binary, flags=member.flags), member:
                Client(member).must("lease/grant", ID=7, TTL=600)
                member.ask("kv/put", {"key": encoded("secret"), "lease": 7})
                enable_auth(member)
                ann = Client(member, "ann")
                self.check_logins(Client(member), ann)
                self.check_transactions(ann)
                self.check_watches(ann)

    def check_logins(self, anonymous: Client, ann: Client) -> None:
        for path in ("cluster/member/list", "maintenance/status", "maintenance/alarm", "lease/grant",
                     "lease/timetolive"):
            self.assertEqual(anonymous.error(path), NO_USER, path)
            self.assertEqual(ann.error(path), "", path)
        self.assertEqual(ann.error("kv/compaction", revision=1), DENIED)
        self.assertEqual(ann.error("maintenance/alarm", action="ACTIVATE", alarm="NOSPACE"), DENIED)
        self.assertEqual(ann.error("lease/leases"), DENIED)
        self.assertEqual(ann.error("lease/timetolive", ID=7, keys=True), DENIED)

    def check_transactions(self, ann: Client) -> None:
        ann.must("kv/txn", success=[nested(put("w"))])
        read = {"request_range": {"key": encoded("secret")}}
        for operation in (read, put("secret"), put("w", prev_kv=True), put("a", lease=7)):
            for each in (operation, nested(operation), nested(nested(operation, "failure"))):
                self.assertEqual(ann.error("kv/txn", success=[each]), DENIED, each)

    def check_watches(self, ann: Client) -> None:
        def refusal(**fields: Any) -> str:
            return ann.stream("watch", 1, create_request={"key": encoded("a"), **fields})[0].get("cancel_reason", "")
        self.assertEqual(refusal(), "")
        self.assertIn(DENIED, refusal(range_end=encoded("\0")))
        self.assertEqual(refusal(start_revision=-1), COMPACTED)

    def test_root_manages_leases_with_an_old_token(self) -> None:
        directory = server.scratch("strata-jwt-")
        self.addCleanup(shutil.rmtree, directory)
        (directory / "key").write_text("k" * 32)
        for member in servers(["3.7"], [f"--auth-token=jwt,priv-key={directory / 'key'},sign-method=HS256"]):
            with self.subTest(binary=member.binary), member:
                enable_auth(member)
                root, ann = Client(member, "root"), Client(member, "ann")
                root.must("lease/grant", ID=7, TTL=600)
                root.must("kv/put", key=encoded("a"), lease=7)
                root.must("auth/role/add", name="later")
                self.assertEqual(root.error("kv/put", key=encoded("a")), OLD_TOKEN)
                self.assertEqual(ann.error("lease/revoke", ID=7), OLD_TOKEN)
                self.assertEqual(root.must("lease/timetolive", ID=7, keys=True)["keys"], [encoded("a")])
                self.assertEqual(root.must("lease/leases")["leases"], [{"ID": "7"}])
                self.assertEqual(root.stream("lease/keepalive", 1, ID=7)[0]["TTL"], "600")
                root.must("lease/revoke", ID=7)
                self.assertFalse(Client(member, "root").has("a"))


class Watches(unittest.TestCase):
    def test_a_delete_at_the_compaction_revision_is_delivered_after_a_restart(self) -> None:
        for member in servers(["3.4", "3.7"]):
            with self.subTest(binary=member.binary, flags=member.flags), member:
                client = Client(member)
                client.must("kv/put", key=encoded("a"))
                client.must("kv/deleterange", key=encoded("a"))
                client.must("kv/compaction", revision=3, physical=True)
                member.stop()
                member.start()
                client = Client(member)
                self.assertEqual(client.must("kv/put", key=encoded("a"))["header"]["revision"], "4")
                _, first = client.stream("watch", 2, create_request={"key": encoded("a"), "start_revision": 3})
                deleted = {"key": encoded("a"), "mod_revision": "3"}
                self.assertEqual(first["events"][0], {"type": "DELETE", "kv": deleted})

    def test_the_proxy_refuses_a_negative_start_revision(self) -> None:
        with Server(STRATAD) as member, StandIn(STRATAD, "grpc-proxy", member.endpoint) as proxy:
            # The proxy must not add it to a watch that it has open already.
            with contextlib.closing(Gateway(proxy.client_port).connection) as other:
                other.request("POST", "/v3/watch", json.dumps({"create_request": {"key": encoded("a")}}))
                self.assertIn(b'"created":true', other.getresponse().readline())
                [created] = Client(proxy).stream("watch", 1, create_request={"key": encoded("a"), "start_revision": -1})
            self.assertEqual((created["watch_id"], created.get("cancel_reason")), ("-1", COMPACTED))


class Peers(unittest.TestCase):
    def test_lease_requests_are_bounded_and_responses_may_be_large(self) -> None:
        with pair(STRATAD, "3.7") as both:
            follower = both.follower()
            client = Client(follower)
            client.must("lease/grant", ID=7, TTL=600)
            for letter in "abcde":
                client.must("kv/put", key=encoded(letter * 1_000_000), lease=7)
            self.assertEqual(len(client.must("lease/timetolive", ID=7, keys=True)["keys"]), 5)
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", follower.peer_port, timeout=30)) as peer:
                peer.request("POST", "/leases", headers={"Content-Length": str((64 << 10) + 1)})
                self.assertEqual(peer.getresponse().status, 413)

    @needs_etcd_3_7
    def test_a_learner_is_promoted_through_a_follower_with_auth_on(self) -> None:
        for leads in (0, 1):
            with self.subTest(leads=leads), pair(ETCD_3_7, "3.7") as both:
                leader, follower = both.members[leads], both.members[1 - leads]
                learner = both.add(STRATAD)
                if both.leader() is not leader:
                    follower.must("move-leader", f"{leader.id():x}")
                enable_auth(follower)
                root = Client(follower, "root")
                errors: list[str] = []

                def promoted() -> bool:
                    errors.append(root.error("cluster/member/promote", ID=learner.member_id))
                    return not errors[-1]
                wait("the promotion", promoted, 30, lambda: errors[-1])


if __name__ == "__main__":
    unittest.main(verbosity=2)
