"""HTTP/2 as clients and proxies speak it, on etcd 3.5 and on ours: http2_test.py STRATAD

Heads that no specification allows and a Go server takes, calls that are taken back, compressed messages, and plain HTTP
over HTTP/2.
"""
import gzip
import json
import os
import pathlib
import shutil
import ssl
import struct
import subprocess
import sys
import time
import unittest
from typing import Callable, Optional

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

import certificates
import server
from http2 import CANCEL, PING, RST_STREAM, Client, Header, frame, head, message
from server import ETCD_3_5, Server

STRATAD = os.path.abspath(sys.argv.pop(1))
KEY_A = b"\x0a\x01a"
WATCH_W = b"\x0a\x03\x0a\x01w"
PUT_W = b"\x0a\x01w\x12\x05event"
RANGE, PUT, WATCH = "/etcdserverpb.KV/Range", "/etcdserverpb.KV/Put", "/etcdserverpb.Watch/Watch"
MAX_REQUEST_BYTES = 2 << 20  # --max-request-bytes, and what gRPC may add

# What clients of etcd name as the authority, and others beside.
AUTHORITIES = {
    "an endpoint": "127.0.0.1:2379",
    "a balancer's endpoints": "#initially=[http://127.0.0.1:2379]",
    "several": "#initially=[https://a:2379;https://b:2379]",
    "a path": "etcd-endpoints://0xc0001/127.0.0.1:2379",
    "a slash at the end": "127.0.0.1:2379/",
    "a URL": "http://127.0.0.1:2379",
    "a socket": "/run/etcd/client.sock",
    "a socket, encoded": "%2Frun%2Fetcd%2Fclient.sock",
    "localhost": "localhost",
    "an upstream of nginx": "etcd_backend",
    "blanks": " a b ",
    "other letters": "\u00e9tcd",
    "nothing": "",
}
TAKEN: dict[str, list[Header]] = {
    **{"authority: " + name: head(authority=value) for name, value in AUTHORITIES.items()},
    "no authority": head(without=(":authority",)),
    "host in its place": head(("host", "a"), without=(":authority",)),
    "both": head(("host", "another")),
    "no te": head(without=("te",)),
    "another te": head(("te", "gzip"), without=("te",)),
    "blanks around a value": head(("x-a", "  b\t")),
    "bytes that are no text": head(("x-a", b"\xff\x80")),
    "keep-alive": head(("keep-alive", "300"), ("proxy-connection", "keep-alive")),
    "a wrong length": head(("content-length", "7")),
    "no scheme": head(without=(":scheme",)),
    "another scheme": head(scheme="grpc"),
    "a long value": head(("x-a", "b" * 15_000)),
    "a path without a slash": head(path=RANGE[1:]),
    "a subtype": head(("content-type", "application/grpc+proto"), without=("content-type",)),
}
RESET: dict[str, list[Header]] = {
    "NUL": head(("x-a", "a\0b")),
    "the end of a line": head(("x-a", "a\r\nb: c")),
    "a control character": head(("x-a", "a\x7f")),
    "the same in the authority": head(authority="a\nb"),
    "a name in capitals": head(("X-A", "b")),
    "a name with a blank": head(("x a", "b")),
    "a name that is empty": head(("", "b")),
    "two paths": [(":path", PUT), *head()],
    "an unknown pseudo-header": [(":odd", "b"), *head()],
    "one of answers": [(":status", "200"), *head()],
    "one after the headers": [*head(without=(":path",)), (":path", RANGE)],
}
REFUSED: dict[str, list[Header]] = {  # with a status, and words
    "another method": head(method="GET"),
    "two hosts": head(("host", "a"), ("host", "b")),
    "a timeout that is none": head(("grpc-timeout", "5x")),
    "an unknown encoding": head(("grpc-encoding", "snappy")),
    "no such method": head(path="/etcdserverpb.KV/Fly"),
}


def curl(*arguments: str) -> "subprocess.CompletedProcess[bytes]":
    return subprocess.run(["curl", "-sS", "--max-time", "10", *arguments], stdin=subprocess.DEVNULL,
                          capture_output=True, timeout=20, env=server.clean_environment())


class Http2Test(unittest.TestCase):
    """Each check is made of etcd first: what it does is what is right."""

    def on_both(self, check: Callable[[Server], None]) -> None:
        for binary in (ETCD_3_5, STRATAD):
            with self.subTest(pathlib.Path(binary).name), Server(binary, level="3.5") as subject:
                check(subject)

    # --- heads ---

    def test_heads_that_are_taken(self) -> None:
        def check(subject: Server) -> None:
            subject.must("put", "a", "value")
            for name, headers in TAKEN.items():
                with self.subTest(name), Client(subject.client_port) as client:
                    answer = client.answer(client.request(headers, message(KEY_A)))
                    self.assertEqual((answer.trailers.get("grpc-status"), answer.reset), ("0", None), answer)
                    self.assertIn(b"value", answer.body)
        self.on_both(check)

    def test_a_connection_header(self) -> None:
        """etcd 3.4 passes over it, as we do; later ones reset the call."""
        for binary in (server.ETCD, STRATAD):
            with self.subTest(binary), Server(binary) as subject, Client(subject.client_port) as client:
                answer = client.answer(client.request(head(("connection", "keep-alive")), message(KEY_A)))
                self.assertEqual(answer.trailers.get("grpc-status"), "0")

    def test_heads_that_are_not(self) -> None:
        """The call is reset, and the connection goes on."""
        def check(subject: Server) -> None:
            with Client(subject.client_port) as client:
                for name, headers in RESET.items():
                    with self.subTest(name):
                        self.assertEqual(client.answer(client.request(headers, message(KEY_A))).reset, 1)
                self.assertEqual(client.answer(client.request(head(), message(KEY_A))).trailers["grpc-status"], "0")
        self.on_both(check)

    def test_refusals(self) -> None:
        told: dict[str, list[tuple[str, str, str]]] = {name: [] for name in REFUSED}

        def check(subject: Server) -> None:
            with Client(subject.client_port) as client:
                for name, headers in REFUSED.items():
                    answer = client.answer(client.request(headers, message(KEY_A), end=False))
                    words = answer.headers["grpc-message"].split(":")[0]
                    told[name].append((answer.headers[":status"], answer.headers["grpc-status"], words))
        self.on_both(check)
        for name, (etcd, ours) in told.items():
            with self.subTest(name):
                self.assertEqual(ours[:2], etcd[:2])
                if name != "two hosts":
                    self.assertEqual(ours[2], etcd[2])

    # --- calls that are taken back ---

    def test_many_calls_taken_back(self) -> None:
        """A watch goes on beside ten thousand calls that its client cancels: before their message, with it, and while
        they are served."""
        def check(subject: Server) -> None:
            with Client(subject.client_port, patience_s=60) as client:
                watch = client.request(head(path=WATCH), message(WATCH_W), end=False)
                client.until(lambda: client.bodies.get(watch), "the watch is made")
                cancel = struct.pack(">I", CANCEL)
                for path, body in ((RANGE, b""), (RANGE, message(KEY_A)), (PUT, message(KEY_A)),
                                   (WATCH, message(WATCH_W))):
                    for _ in range(10):
                        begun = [client.begin(head(path=path), body, end=False) for _ in range(1000)]
                        if path == PUT:  # the cancellations come after the calls
                            client.send(b"".join(frames for _, frames in begun))
                            client.send(b"".join(frame(RST_STREAM, cancel, stream) for stream, _ in begun))
                        else:
                            client.send(b"".join(frames + frame(RST_STREAM, cancel, stream)
                                                 for stream, frames in begun))
                put = client.answer(client.request(head(path=PUT), message(PUT_W)))
                self.assertEqual(put.trailers.get("grpc-status"), "0", client.gone)
                client.until(lambda: b"event" in client.bodies[watch], "the watch is told of a put")
        self.on_both(check)

    def test_the_server_ends_a_watch_at_its_deadline(self) -> None:
        """This client has no timer of its own. etcd has the same words, but sometimes the code Unknown."""
        with Server(STRATAD) as subject, Client(subject.client_port) as client:
            begun = time.monotonic()
            watch = client.request(head(("grpc-timeout", "300m"), path=WATCH), message(WATCH_W), end=False)
            trailers = client.answer(watch).trailers
            self.assertGreaterEqual(time.monotonic() - begun, 0.3)
            self.assertEqual((trailers["grpc-status"], trailers["grpc-message"]), ("4", "context deadline exceeded"))

    # --- compressed messages ---

    def test_compressed(self) -> None:
        """The flag is each message's own; what comes back is compressed too."""
        def check(subject: Server) -> None:
            value = b"v" * 10_000
            subject.must("put", "a", stdin=value)
            with Client(subject.client_port) as client:
                for request in (message(gzip.compress(KEY_A), compressed=True), message(KEY_A)):
                    answer = client.answer(client.request(head(("grpc-encoding", "gzip")), request))
                    self.assertEqual(answer.headers["grpc-encoding"], "gzip")
                    self.assertEqual(answer.body[0], 1)
                    self.assertLess(len(answer.body), 1000)
                    self.assertIn(value, gzip.decompress(answer.body[5:]))
                plain = client.answer(client.request(head(("grpc-accept-encoding", "gzip")), message(KEY_A)))
                self.assertNotIn("grpc-encoding", plain.headers)
                self.assertIn(value, plain.body)
                # On a stream, too.
                watch = client.request(head(("grpc-encoding", "gzip"), path=WATCH),
                                       message(gzip.compress(WATCH_W), compressed=True), end=False)
                client.until(lambda: client.bodies.get(watch), "a watch is made")
                made = len(client.bodies[watch])
                subject.must("put", "w", "event")
                client.until(lambda: len(client.bodies[watch]) > made, "the watch is told")
                self.assertIn(b"event", gzip.decompress(client.bodies[watch][made + 5:]))
        self.on_both(check)

    def test_says_what_it_can_read(self) -> None:
        with Server(STRATAD) as subject, Client(subject.client_port) as client:
            for more in (("grpc-encoding", "snappy"), ("x-a", "b")):
                answer = client.answer(client.request(head(more), message(KEY_A)))
                self.assertEqual(answer.headers["grpc-accept-encoding"], "gzip")

    def test_compressed_beyond_the_bound(self) -> None:
        """Refused in the same words, and without the memory that it would take."""
        bomb = gzip.compress(b"\0" * (40 << 20))
        modest = bomb[:-4] + struct.pack("<I", 1000)  # says that it is small
        told: list[list[str]] = []

        def check(subject: Server) -> None:
            told.append([])
            before = self.peak_memory(subject)
            with Client(subject.client_port) as client:
                for packed in (bomb, modest, gzip.compress(b"x" * (MAX_REQUEST_BYTES + 1)), b"no gzip at all"):
                    answer = client.answer(client.request(head(("grpc-encoding", "gzip")), message(packed, True)))
                    told[-1].append(answer.trailers["grpc-status"] + answer.trailers["grpc-message"])
            if "ASAN_OPTIONS" not in os.environ:
                self.assertLess(self.peak_memory(subject) - before, 20 << 20)
        self.on_both(check)
        self.assertEqual(told[1], told[0])

    @staticmethod
    def peak_memory(subject: Server) -> int:
        status = pathlib.Path(f"/proc/{subject.process.pid}/status").read_text()
        return next(int(line.split()[1]) << 10 for line in status.splitlines() if line.startswith("VmHWM:"))


class HttpTest(unittest.TestCase):
    """What is no call of gRPC, over HTTP/2: the same as over HTTP/1.1."""

    @classmethod
    def setUpClass(cls) -> None:
        cls.root = server.scratch("strata-http2-")
        authority = certificates.Authority(cls.root / "ca")
        pair = authority.issue("server", ["127.0.0.1", "localhost"])
        cls.ca = str(authority.cert)
        cls.servers: dict[str, tuple[Server, int]] = {}
        for name, binary in (("etcd", ETCD_3_5), ("ours", STRATAD)):
            plain, secure = server.free_port(), server.free_port()
            urls = f"http://127.0.0.1:{plain},https://127.0.0.1:{secure}"
            subject = Server(binary, level="3.5", client_port=plain, flags=[
                f"--listen-client-urls={urls}", f"--cert-file={pair.cert}", f"--key-file={pair.key}"])
            cls.servers[name] = subject, secure
            subject.start()
            subject.must("put", "a", "value")

    @classmethod
    def tearDownClass(cls) -> None:
        for subject, _ in cls.servers.values():
            subject.close()
        shutil.rmtree(cls.root)

    def ask(self, name: str, secure: bool, version: str, path: str, *more: str) -> tuple[str, bytes]:
        """(version, status and type; body)"""
        subject, port = self.servers[name]
        base = f"https://127.0.0.1:{port}" if secure else f"http://{subject.endpoint}"
        done = curl(version, "--cacert", self.ca, "-w", "\n%{http_version} %{http_code} %{content_type}", base + path,
                    *more)
        self.assertEqual(done.returncode, 0, done.stderr)
        body, _, told = done.stdout.rpartition(b"\n")
        return told.decode(), body

    def test_as_http_1(self) -> None:
        requests = [["/health"], ["/version"], ["/metrics", "-o/dev/null"], ["/none"], ["/"], ["//health"],
                    ["/health", "-XPOST", "-d{}"], ["/health", "-I", "-o/dev/null"], ["/health", "-XOPTIONS"],
                    ["/v3/kv/range", '-d{"key":"YQ==","keys_only":true}'], ["/v3/kv/range", "-dnonsense"],
                    ["/v3/none", "-d{}"], ["/v3/kv/range?a=b", '-d{"key":"YQ==","count_only":true}'],
                    ["/v3/kv/put", '-d{"key":"YQ==","value":"' + "YWJj" * 10_000 + '"}']]
        for path, *more in requests:
            with self.subTest(path=path, more=[one[:40] for one in more]):
                first, body = self.ask("ours", False, "--http1.1", path, *more)
                for secure, version in ((False, "--http2-prior-knowledge"), (True, "--http2")):
                    told, same = self.ask("ours", secure, version, path, *more)
                    self.assertEqual(told, "2" + first.removeprefix("1.1"))
                    if "put" not in path:  # whose answer has another revision
                        self.assertEqual(same, body)
                etcd, _ = self.ask("etcd", True, "--http2", path, *more)
                self.assertEqual(etcd.split()[:2], told.split()[:2])

    def test_large_bodies(self) -> None:
        """Up to what a request may have; more is refused while it comes."""
        body = self.root / "body"
        body.write_text('{"key":"' + "A" * (6 << 20) + '"}')
        told, _ = self.ask("ours", False, "--http2-prior-knowledge", "/v3/kv/range", f"-d@{body}")
        self.assertTrue(told.startswith("2 413"), told)
        put = '{"key":"bA==","value":"' + "A" * (1 << 20) + '"}'
        body.write_text(put)
        told, _ = self.ask("ours", False, "--http2-prior-knowledge", "/v3/kv/put", f"-d@{body}")
        self.assertTrue(told.startswith("2 200"), told)
        told, answer = self.ask("ours", False, "--http2-prior-knowledge", "/v3/kv/range", '-d{"key":"bA=="}')
        self.assertEqual(json.loads(answer)["kvs"][0]["value"], "A" * (1 << 20))

    def test_a_watch_in_lines(self) -> None:
        for name, secure in (("etcd", True), ("ours", True), ("ours", False)):
            with self.subTest(name, secure=secure):
                self.check_watch(name, secure)

    def check_watch(self, name: str, secure: bool) -> None:
        subject, port = self.servers[name]
        base = f"https://127.0.0.1:{port}" if secure else f"http://{subject.endpoint}"
        log = self.root / f"watch-{name}-{secure}"
        with open(log, "wb") as output:
            watch = subprocess.Popen(["curl", "-sSN", "--http2" if secure else "--http2-prior-knowledge", "--cacert",
                                      self.ca, "-d", '{"create_request":{"key":"dw=="}}', base + "/v3/watch"],
                                     stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        try:
            self.wait(lambda: b'"created":true' in log.read_bytes(), log)
            for value, coded in (("1", b"MQ=="), ("2", b"Mg==")):
                subject.must("put", "w", value)
                self.wait(lambda: b'"value":"' + coded + b'"' in log.read_bytes(), log)
        finally:
            watch.kill()
            watch.wait()

    def wait(self, condition: Callable[[], bool], log: pathlib.Path) -> None:
        deadline = time.monotonic() + 20
        while not condition():
            self.assertLess(time.monotonic(), deadline, log.read_bytes())
            time.sleep(0.02)

    def test_protocols(self) -> None:
        """Who offers both gets HTTP/2, as from etcd."""
        for name, (_, port) in self.servers.items():
            chosen: list[Optional[str]] = []
            for offered in (["h2", "http/1.1"], ["http/1.1", "h2"], ["h2"]):
                context = ssl.create_default_context(cafile=self.ca)
                context.set_alpn_protocols(offered)
                with Client(port, context) as client:
                    chosen.append(client.socket.selected_alpn_protocol())
            with self.subTest(name):
                self.assertEqual(chosen, ["h2"] * 3)

    def test_pings_by_tls(self) -> None:
        """Those that gRPC's own server sends a client away for. With TLS etcd has another before it."""
        for name, (_, port) in self.servers.items():
            context = ssl.create_default_context(cafile=self.ca)
            context.set_alpn_protocols(["h2"])
            with self.subTest(name), Client(port, context) as client:
                client.send(frame(PING, b"12345678") * 20)
                answer = client.answer(client.request(head(), message(KEY_A)))
                self.assertEqual(answer.trailers.get("grpc-status"), "0", client.gone)

    def test_pages_taken_back(self) -> None:
        """They are not made for nobody: what comes after them does not wait for long."""
        get = [(":method", "GET"), (":scheme", "http"), (":path", "/metrics"), (":authority", "a")]
        cancel = struct.pack(">I", CANCEL)
        subject = self.servers["ours"][0]
        with Client(subject.client_port) as client:
            for _ in range(20):
                begun = [client.begin(get) for _ in range(1000)]
                client.send(b"".join(frames + frame(RST_STREAM, cancel, stream) for stream, frames in begun))
            version = [(name, "/version" if name == ":path" else value) for name, value in get]
            self.assertIn(b"etcdserver", client.answer(client.request(version)).body)

    def test_both_on_one_connection(self) -> None:
        """Calls of gRPC and requests of HTTP."""
        with Client(self.servers["ours"][0].client_port) as client:
            get = [(":method", "GET"), (":scheme", "http"), (":path", "/version"), (":authority", "a")]
            streams = [(client.request(get), client.request(head(), message(KEY_A))) for _ in range(100)]
            for plain, call in streams:
                self.assertIn(b"etcdserver", client.answer(plain).body)
                self.assertEqual(client.answer(call).trailers["grpc-status"], "0")


if __name__ == "__main__":
    unittest.main()
