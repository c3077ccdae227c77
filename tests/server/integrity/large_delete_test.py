"""One large delete reaches many watchers in bounded memory: large_delete_test.py STRATAD"""
import base64
import contextlib
import http.client
import json
import os
import pathlib
import re
import sys
import unittest
from typing import Iterator

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import grpc
from etcd3 import etcdrpc as pb
from server import Server

STRATAD = os.path.abspath(sys.argv.pop(1))
KEYS = [b"k%05d" % number for number in range(5000)]
VALUE = b"v" * 1000
STALLED = 40  # of each kind; a response to each has 5 MB, or 7 MB in JSON


def peak_megabytes(member: Server) -> int:
    status = pathlib.Path(f"/proc/{member.process.pid}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0]) >> 10


class LargeDelete(unittest.TestCase):

    def setUp(self) -> None:
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        self.stack = stack
        self.member = stack.enter_context(Server(STRATAD, flags=["--grpc-memory-bytes=33554432"]))
        self.kv = pb.KVStub(self.channel())
        for at in range(0, len(KEYS), 125):
            puts = [pb.RequestOp(request_put=pb.PutRequest(key=key, value=VALUE)) for key in KEYS[at:at + 125]]
            self.kv.Txn(pb.TxnRequest(success=puts), timeout=60)

    def channel(self, **more: object) -> grpc.Channel:
        options = [("grpc.max_receive_message_length", -1), ("grpc.use_local_subchannel_pool", 1),
                   ("grpc.enable_http_proxy", 0), ("grpc.http2.bdp_probe", 0)]
        return self.stack.enter_context(grpc.insecure_channel(self.member.endpoint, options, **more))

    def watch(self, channel: grpc.Channel, **more: object) -> Iterator[pb.WatchResponse]:
        create = pb.WatchCreateRequest(key=b"k", range_end=b"l", prev_kv=True, **more)
        return self.created(pb.WatchStub(channel).Watch(iter([pb.WatchRequest(create_request=create)]), timeout=200))

    def created(self, responses: Iterator[pb.WatchResponse]) -> Iterator[pb.WatchResponse]:
        self.assertTrue(next(responses).created)
        return responses

    def watch_json(self, **more: object) -> http.client.HTTPResponse:
        connection = http.client.HTTPConnection(self.member.endpoint, timeout=200)
        self.stack.callback(connection.close)
        create = {"key": "aw==", "range_end": "bA==", "prev_kv": True, **more}
        connection.request("POST", "/v3/watch", json.dumps({"create_request": create}))
        response = connection.getresponse()
        self.assertTrue(json.loads(response.readline())["result"]["created"])
        return response

    def assert_all_deleted(self, events: list[tuple[bytes, bytes]]) -> None:
        self.assertTrue(events == [(key, VALUE) for key in KEYS], f"{len(events)} events")

    def read(self, responses: Iterator[pb.WatchResponse]) -> None:
        self.assert_all_deleted([(event.kv.key, event.prev_kv.value) for event in next(responses).events])
        self.assertEqual(next(responses).events[0].kv.key, b"k-after")

    def read_json(self, response: http.client.HTTPResponse) -> int:
        """Returns the number of fragments."""
        results = [json.loads(response.readline())["result"]]
        while results[-1].get("fragment"):
            results.append(json.loads(response.readline())["result"])
        self.assert_all_deleted([(base64.b64decode(event["kv"]["key"]), base64.b64decode(event["prev_kv"]["value"]))
                                 for result in results for event in result["events"]])
        self.assertEqual(len(json.loads(response.readline())["result"]["events"]), 1)
        return len(results)

    def test_watchers_that_do_not_read_take_little_memory_and_lose_nothing(self) -> None:
        channel = self.channel()
        streams = [self.watch(channel) for _ in range(STALLED)]
        streams.append(self.watch(self.channel(compression=grpc.Compression.Gzip)))
        lines = [self.watch_json() for _ in range(STALLED)]
        fragments = self.watch_json(fragment=True)
        before = peak_megabytes(self.member)
        deleted = self.kv.DeleteRange(pb.DeleteRangeRequest(key=b"k", range_end=b"l"), timeout=60)
        self.kv.Put(pb.PutRequest(key=b"k-after"), timeout=60)
        self.read(self.watch(self.channel(), start_revision=deleted.header.revision))
        self.assertEqual(self.read_json(lines[-1]), 1)
        self.assertEqual(self.read_json(fragments), 3)
        self.assertEqual(self.kv.Range(pb.RangeRequest(key=b"k-after"), timeout=60).count, 1)
        for stream in streams[-3:] + streams[:3]:
            self.read(stream)
        # A sanitizer keeps freed memory.
        if not re.search(r"lib[at]san", pathlib.Path(f"/proc/{self.member.process.pid}/maps").read_text()):
            self.assertLess(peak_megabytes(self.member) - before, 100)


if __name__ == "__main__":
    unittest.main(verbosity=2)
