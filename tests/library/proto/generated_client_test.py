"""A client that protoc generates works with the server: generated_client_test.py STRATAD STRATA_PROTO"""
import importlib
import os
import pathlib
import re
import shutil
import subprocess
import sys
import time
import unittest

import grpc

sys.path[:0] = [str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness")]

import server

STRATAD, PROTO = map(pathlib.Path, sys.argv[1:3])
HOUR_NANOS = 3600 * 10**9


def setUpModule():
    global pb, stubs
    out = server.scratch("strata-stubs-")
    unittest.addModuleCleanup(shutil.rmtree, out)
    subprocess.run(["protoc", f"-I{PROTO.parent}", f"--plugin=protoc-gen-grpc={shutil.which('grpc_python_plugin')}",
                    f"--python_out={out}", f"--grpc_out={out}", f"--java_out={out}", PROTO.name], check=True)
    sys.path.append(str(out))
    pb, stubs = map(importlib.import_module, ("strata_pb2", "strata_pb2_grpc"))


class GeneratedClientTest(unittest.TestCase):
    def setUp(self):
        self.member = self.enterContext(server.Server(STRATAD, level=None))
        for command in ("user add root:secret", "user grant-role root root", "auth enable"):
            self.member.must(*command.split())
        self.token = self.member.ask("auth/authenticate", {"name": "root", "password": "secret"})["token"]
        self.channel = self.enterContext(grpc.insecure_channel(self.member.endpoint))

    def call(self, service, method, **fields):
        request = getattr(pb, pb.DESCRIPTOR.services_by_name[service].methods_by_name[method].input_type.name)
        stub = getattr(stubs, service + "Stub")(self.channel)
        response = getattr(stub, method)(request(**fields), metadata=[("token", self.token)], timeout=60)
        received = response.SerializeToString()
        response.DiscardUnknownFields()
        self.assertEqual(received, response.SerializeToString(), "the response has a field that is not declared")
        return response

    def test_every_method_of_the_server_is_declared(self):
        declared = {f"/{service.full_name}/{method.name}".encode()
                    for service in pb.DESCRIPTOR.services_by_name.values() for method in service.methods}
        found = set(re.findall(rb"(/strata\.[A-Z]\w+/\w+)\0", STRATAD.read_bytes()))
        self.assertEqual({b"/strata.Cluster/Recover"}, found - declared)

    def test_history(self):
        began = time.time_ns()
        self.call("KV", "Put", key=b"color", value=b"blue")
        between = time.time_ns()
        self.call("KV", "Put", key=b"color", value=b"red")
        self.call("KV", "Txn", success=[{"request_delete_range": {"key": b"color"}}])

        events = self.call("History", "KeyHistory", key=b"color").events
        self.assertEqual([(pb.Event.DELETE, 4, b"", b"root"), (pb.Event.PUT, 3, b"red", b"root"),
                          (pb.Event.PUT, 2, b"blue", b"root")],
                         [(event.type, event.kv.mod_revision, event.kv.value, event.user) for event in events])
        self.assertTrue(began <= events[2].time_micros * 1000 <= between)
        bounds = self.call("History", "RevisionAt", time_nanos=between)
        self.assertEqual((2, 2), (bounds.earliest, bounds.latest))
        page = self.call("History", "Changes", key=b"a", range_end=b"z", after=2, prev_kv=True)
        self.assertEqual([b"blue", b"red"], [event.prev_kv.value for event in page.events])
        self.assertEqual((4, 4), (page.after, page.until))
        (row,) = self.call("KV", "Diff", key=b"a", range_end=b"z", from_revision=2, to_revision=3).rows
        self.assertEqual((b"blue", b"red"), (row.before.value, row.after.value))

    def test_selected_changes_in_pages(self):
        self.call("KV", "Put", key=b"a", value=b"1")
        inner = {"success": [{"request_put": {"key": b"c", "value": b"1", "strata_by": b"bob"}}]}
        self.call("KV", "Txn", success=[{"request_put": {"key": b"b", "value": b"1"}}, {"request_txn": inner},
                                        {"request_delete_range": {"key": b"a", "strata_by": b"eve"}}])
        self.call("KV", "Txn", **inner, strata_by=b"ann")
        pages, token = [], ""
        while token or not pages:
            page = self.call("History", "Changes", key=b"a", range_end=b"z", by=b"bob", user=b"root", reverse=True,
                             keys_only=True, limit=2, page_token=token)
            self.assertTrue(page.selected)
            pages.append([(event.kv.key + event.kv.value, event.sequence) for event in page.events])
            token = page.next_page_token
        self.assertEqual([[(b"a", 3), (b"c", 2)], [(b"b", 1)]], pages)

    def test_kept_history(self):
        rule = {"prefix": b"a/", "age_nanos": HOUR_NANOS, "max_bytes": 10**6}
        self.call("Keep", "SetRule", **rule)
        for key in (b"a/1", b"a/2", b"b", b"b"):
            self.call("KV", "Put", key=key)
        self.call("Keep", "Purge", key=b"b")
        (kept,) = self.call("Keep", "ListRules").prefixes
        self.assertEqual((pb.KeepRule(**rule), 1), (kept.rule, kept.oldest_revision))
        page = self.call("History", "Range", key=b"a", range_end=b"b", revision=3, strata_max_bytes=1,
                         strata_uncounted=True)
        self.assertEqual(([b"a/1"], True), ([kv.key for kv in page.kvs], page.more))
        (gap,) = self.call("History", "Gaps", key=b"a", range_end=b"z", after=3).gaps
        self.assertEqual((b"b", gap.PURGED, 5), (gap.begin, gap.cause, gap.oldest_revision))
        self.call("Keep", "RemoveRule", prefix=b"a/")
        self.assertEqual([], list(self.call("Keep", "ListRules").prefixes))

        self.member.must("--user=root:secret", "user", "add", "ann:secret")
        self.token = self.member.ask("auth/authenticate", {"name": "ann", "password": "secret"})["token"]
        for service, method, fields in (("Keep", "SetRule", rule), ("Keep", "RemoveRule", rule),
                                        ("Keep", "Purge", {"key": b"b"}), ("History", "Gaps", {"key": b"b"}),
                                        ("History", "Range", {"key": b"a/1", "revision": 3})):
            self.assertRaisesRegex(grpc.RpcError, "permission denied", self.call, service, method, **fields)

    def test_deadlines(self):
        began = time.time_ns()
        self.call("KV", "Put", key=b"token", value=b"ann", strata_ttl=HOUR_NANOS)
        found = self.call("KV", "GetWithDeadline", key=b"token")
        (deadline,) = found.deadline_nanos
        self.assertEqual(b"ann", found.kvs[0].value)
        self.assertTrue(began <= deadline - HOUR_NANOS <= time.time_ns() + 10**6)
        listed = self.call("KV", "GetWithDeadline", key=b"none", keys=[b"none", b"token"], revision=2)
        self.assertEqual([0, deadline], listed.deadline_nanos)

    def test_administration(self):
        limits = pb.Limits(prefixes=[{"prefix": b"a/", "max_keys": 5}])
        self.call("Tenants", "SetLimits", set=limits)
        self.assertEqual(limits, self.call("Tenants", "GetLimits"))
        self.call("KV", "Put", key=b"a/1")
        usage = self.call("Tenants", "GetUsage")
        self.assertEqual([(b"a/", 1)], [(each.prefix, each.keys) for each in usage.limited])
        self.assertNotEqual(0, self.call("Maintenance", "Erase", member=usage.member).ticket)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
