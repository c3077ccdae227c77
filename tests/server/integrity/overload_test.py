"""Greedy clients under a small memory budget: overload_test.py STRATAD

A refusal means that nothing was applied, large responses are charged before they
are built, and clients that do not read or have gone cost other clients nothing.
"""
import json
import os
import pathlib
import select
import socket
import sys
import time
import unittest
import urllib.error
import urllib.request

import grpc
from etcd3 import etcdrpc as pb

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import http2
from gateway import encoded
from server import Server

STRATAD = os.path.abspath(sys.argv.pop(1))
BUDGET = 16 << 20
VALUE = b"v" * 100_000
PATIENCE_S = 60
ALL = {"key": b"k", "range_end": b"l"}
ALL_JSON = {"key": encoded("k"), "range_end": encoded("l")}


def put(key, value=b"v"):
    return pb.RequestOp(request_put=pb.PutRequest(key=key, value=value))


def get(**fields):
    return pb.RequestOp(request_range=pb.RangeRequest(**fields))


class OverloadTest(unittest.TestCase):
    def setUp(self):
        self.member = self.enterContext(Server(STRATAD, flags=[f"--grpc-memory-bytes={BUDGET}", "--unsafe-no-fsync"]))
        self.channel = self.enterContext(grpc.insecure_channel(
            self.member.endpoint, [("grpc.max_receive_message_length", -1), ("grpc.enable_http_proxy", 0)]))
        self.kv = pb.KVStub(self.channel)

    def fill(self, keys, value=VALUE):
        step = min(128, 1_000_000 // len(value))
        calls = []  # in flight together, they may be larger than the budget: they are paced, not refused
        for first in range(0, keys, step):
            puts = [put(b"k%06d" % number, value) for number in range(first, min(keys, first + step))]
            calls.append(self.kv.Txn.future(pb.TxnRequest(success=puts), timeout=PATIENCE_S))
        for call in calls:
            call.result()

    def log_index(self):
        return pb.MaintenanceStub(self.channel).Status(pb.StatusRequest(), timeout=PATIENCE_S).raftIndex

    def assert_not_proposed(self, method, request, code, **options):
        before = self.log_index()
        with self.assertRaises(grpc.RpcError) as refusal:
            method(request, timeout=PATIENCE_S, **options)
        self.assertEqual(refusal.exception.code(), code, refusal.exception.details())
        self.assertEqual(self.log_index(), before)

    def send_ranges(self, requests):
        """A connection that has sent the requests. It gives no stream more than the first 64 KiB of window."""
        client = self.enterContext(http2.Client(self.member.client_port, patience_s=PATIENCE_S))
        client.send(b"".join(client.begin(http2.head(), http2.message(request.SerializeToString()))[1]
                             for request in requests))
        return client

    def test_a_write_whose_response_does_not_fit_is_not_proposed(self):
        self.fill(200)
        exhausted = grpc.StatusCode.RESOURCE_EXHAUSTED
        delete = pb.DeleteRangeRequest(prev_kv=True, **ALL)
        self.assert_not_proposed(self.kv.DeleteRange, delete, exhausted)
        nested = pb.RequestOp(request_txn=pb.TxnRequest(success=[pb.RequestOp(request_delete_range=delete)]))
        own_put = [put(b"a", VALUE * 10)] + [get(key=b"a")] * 20
        for ops in ([nested], [get(limit=5, **ALL)] * 127 + [put(b"a")], own_put):
            self.assert_not_proposed(self.kv.Txn, pb.TxnRequest(success=ops), exhausted)
        before = self.log_index()
        with self.assertRaises(urllib.error.HTTPError) as refusal:
            self.member.ask("kv/deleterange", {"key": encoded("k"), "range_end": encoded("k000100"), "prev_kv": True})
        self.assertEqual(refusal.exception.code, 429)
        self.assertEqual(self.log_index(), before)
        # A branch that is not taken does not count, and an affordable write gets all of its response.
        delete.range_end = b"k000100"
        done = self.kv.Txn(pb.TxnRequest(success=[pb.RequestOp(request_delete_range=delete)], failure=[get(**ALL)]))
        self.assertEqual([kv.value for kv in done.responses[0].response_delete_range.prev_kvs], [VALUE] * 100)

    def test_a_transaction_whose_range_fails_is_not_proposed(self):
        """etcd up to 3.6 would apply its put."""
        self.fill(3, b"v")
        now = self.kv.Put(pb.PutRequest(key=b"a")).header.revision
        self.kv.Compact(pb.CompactionRequest(revision=now))
        for revision in (now - 1, now + 1, -1):
            bad = [put(b"a"), get(key=b"a", revision=revision)]
            for ops in (bad, [pb.RequestOp(request_txn=pb.TxnRequest(success=bad))]):
                self.assert_not_proposed(self.kv.Txn, pb.TxnRequest(success=ops), grpc.StatusCode.OUT_OF_RANGE)
        self.assertTrue(self.kv.Txn(pb.TxnRequest(success=[put(b"a")], failure=bad)).succeeded)
        for command in ("user add root:p", "user grant-role root root", "user add u:p", "role add r",
                        "role grant-permission r readwrite a", "user grant-role u r", "auth enable"):
            self.member.must(*command.split())
        token = [("token", self.member.ask("auth/authenticate", {"name": "u", "password": "p"})["token"])]
        status = pb.MaintenanceStub(self.channel).Status
        self.log_index = lambda: status(pb.StatusRequest(), metadata=token).raftIndex
        self.assert_not_proposed(self.kv.Txn, pb.TxnRequest(success=[put(b"a"), get(key=b"b")]),
                                 grpc.StatusCode.PERMISSION_DENIED, metadata=token)

    def test_affordable_ranges_are_served_however_many_are_in_flight(self):
        self.fill(100)
        calls = [self.kv.Range.future(pb.RangeRequest(**ALL), timeout=PATIENCE_S) for _ in range(8)]
        self.assertEqual([len(call.result().kvs) for call in calls], [100] * 8)
        page = self.member.ask("kv/range", {**ALL_JSON, "limit": 20})
        self.assertEqual([kv["value"] for kv in page["kvs"]], [encoded(VALUE.decode())] * 20)
        with self.assertRaises(urllib.error.HTTPError) as refusal:
            self.member.ask("kv/range", ALL_JSON)
        self.assertIn("response is too large", json.loads(refusal.exception.read())["message"])

    def test_clients_that_do_not_read_are_closed_and_block_no_small_call(self):
        self.fill(100)
        body = json.dumps({**ALL_JSON, "limit": 28}).encode()
        plain = self.enterContext(socket.socket())
        plain.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        plain.connect(("127.0.0.1", self.member.client_port))
        plain.sendall((b"POST /v3/kv/range HTTP/1.1\r\nContent-Length: %d\r\n\r\n" % len(body) + body) * 3)
        plain.recv(1)
        stuck = []
        for keys in [40] * 4 + [20, 10, 5, 3, 2] + [1] * 20:
            stuck.append(self.send_ranges([pb.RangeRequest(limit=keys, **ALL)]))
            stuck[-1].until(lambda: stuck[-1].heads, "the response's headers")
        stuck.append(self.send_ranges([pb.RangeRequest(key=b"k000001")] * 500))
        self.kv.Put(pb.PutRequest(key=b"a", value=b"v" * 10_000), timeout=PATIENCE_S)
        self.assertEqual(len(self.kv.Range(pb.RangeRequest(key=b"a"), timeout=PATIENCE_S).kvs), 1)
        closed = select.poll()
        closed.register(stuck[0].socket, select.POLLRDHUP)
        self.assertTrue(closed.poll(PATIENCE_S * 500), "the first client is still connected")
        deadline = time.monotonic() + PATIENCE_S / 2
        while self.kv.Range.future(pb.RangeRequest(limit=70, **ALL)).exception() is not None:
            self.assertLess(time.monotonic(), deadline, "their memory was not released")
            time.sleep(0.1)

    def test_ranges_of_a_client_that_has_gone_are_not_read(self):
        self.fill(5000, b"v")
        by_value = pb.RangeRequest(sort_target=pb.RangeRequest.VALUE, sort_order=pb.RangeRequest.ASCEND, limit=1, **ALL)

        def ranges_read_for_it():
            before = self.ranges_read()
            greedy = self.send_ranges([by_value] * 1000)
            greedy.answer(1)
            # Another client's long range takes turns with them.
            self.assertEqual(self.kv.Range(by_value, timeout=PATIENCE_S).count, 5000)
            greedy.socket.close()
            self.kv.Range(by_value, timeout=PATIENCE_S)
            return self.ranges_read() - before
        # If this process stalls, the server reads all of them before the client has gone.
        self.assertTrue(any(ranges_read_for_it() < 900 for _ in range(3)))

    def ranges_read(self):
        with urllib.request.urlopen(f"http://{self.member.endpoint}/metrics", timeout=PATIENCE_S) as page:
            lines = page.read().decode().splitlines()
        return next(float(line.split()[1]) for line in lines if line.startswith("etcd_mvcc_range_total"))


if __name__ == "__main__":
    unittest.main()
