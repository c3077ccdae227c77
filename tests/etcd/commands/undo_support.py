"""What the tests of `stratactl undo` share."""
import base64
import contextlib
import json
import shutil
import socket
import subprocess
import threading
import unittest

from programs import STRATACTL, STRATAD, server

from gateway import Gateway, encoded


def raw(text):
    return text.encode() if isinstance(text, str) else text


class Store:
    """A running server, through its JSON gateway."""

    def __init__(self, member):
        self.member = member
        self.gateway = Gateway(member.client_port, timeout_s=120)

    def call(self, path, **body):
        return self.gateway.must("/v3/" + path, body)

    def revision(self):
        return int(self.call("kv/range", key=encoded("none"))["header"]["revision"])

    def put(self, key, value, lease=0):
        return int(self.call("kv/put", key=encoded(key), value=encoded(value), lease=lease)["header"]["revision"])

    def put_all(self, pairs, batch=128):
        puts = [{"request_put": {"key": encoded(key), "value": encoded(value)}} for key, value in pairs.items()]
        for first in range(0, len(puts), batch):
            self.call("kv/txn", success=puts[first:first + batch])
        return self.revision()

    def delete(self, key):
        self.call("kv/deleterange", key=encoded(key))

    def delete_all(self):
        self.call("kv/deleterange", key=encoded("\0"), range_end=encoded("\0"))

    def grant(self):
        return self.call("lease/grant", TTL=3600)["ID"]

    def compact(self):
        self.call("kv/compaction", revision=self.revision())

    def records(self, revision=0):
        found = self.call("kv/range", key=encoded("\0"), range_end=encoded("\0"), revision=revision)
        return {base64.b64decode(kv["key"]).decode("latin-1"): kv for kv in found.get("kvs", [])}

    def values(self, revision=0):
        return {key: base64.b64decode(kv.get("value", "")).decode("latin-1")
                for key, kv in self.records(revision).items()}


class Relay:
    """Forwards TCP to a store. Once the store has reached `revision`, the response on its way is held."""

    def __init__(self, member, revision):
        self.store, self.revision = Store(member), revision
        self.copied = 0  # bytes
        self.holding, self.cut = threading.Event(), threading.Event()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.endpoint = "127.0.0.1:%d" % self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                client = self.listener.accept()[0]
                upstream = socket.create_connection(("127.0.0.1", self.store.member.client_port))
                for source, sink in ((client, upstream), (upstream, client)):
                    threading.Thread(target=self.copy, args=(source, sink, sink is client), daemon=True).start()

    def copy(self, source, sink, is_response):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if is_response and not self.holding.is_set() and self.store.revision() >= self.revision:
                    self.holding.set()
                    self.cut.wait()
                    break
                self.copied += len(data)
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)

    def close(self):
        self.cut.set()
        self.listener.close()


class UndoCase(unittest.TestCase):
    binary = STRATAD
    maxDiff = None

    def setUp(self):
        self.temp = server.scratch("strata-undo-")
        self.addCleanup(shutil.rmtree, self.temp)

    def serve(self, *flags):
        """Starts a server, which becomes the one that `undo` talks to."""
        member = server.Server(self.binary, flags=flags, level="3.5", client_port=server.free_port())
        self.store = Store(self.enterContext(member))
        self.endpoint = member.endpoint
        return self.store

    def start(self, *arguments, wrap=(), endpoint=None):
        command = [*wrap, STRATACTL, "--endpoints", endpoint or self.endpoint, "--command-timeout=60s", "undo"]
        process = subprocess.Popen([*command, *map(str, arguments)], text=True, stdin=subprocess.PIPE,
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                   env=server.clean_environment() | {"TMPDIR": str(self.temp)})
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def finish(self, process, answer="", status=0):
        """Its standard output and error."""
        out, err = process.communicate(answer, timeout=240)
        self.assertEqual(process.returncode, status, out[-2000:] + err)
        return out, err

    def undo(self, *arguments, answer="", status=0):
        return self.finish(self.start(*arguments), answer, status)

    def undo_json(self, *arguments, status=0):
        return json.loads(self.undo("-w", "json", *arguments, status=status)[0])

    def fails(self, pattern, *arguments, status=1):
        revision = self.store.revision()
        self.assertRegex(self.undo(*arguments, status=status)[1], pattern)
        self.assertEqual(self.store.revision(), revision)

    def until_prompt(self, *arguments):
        """A process that has shown its plan and waits for confirmation."""
        process = self.start(*arguments)
        said = ""
        while not said.endswith("[y/N] "):
            character = process.stderr.read(1)
            self.assertTrue(character, said)
            said += character
        return process


def listed(report, part="changes"):
    """(action or reason, key) of a JSON report."""
    return [(entry.get("action") or entry["reason"], entry["text"]) for entry in report[part]]


def field(number, content):
    content, size = raw(content), b""
    length = len(content)
    while length >= 128:
        size, length = size + bytes([length & 127 | 128]), length >> 7
    return bytes([number << 3 | 2]) + size + bytes([length]) + content


def protobuf_object(uid, space="shop", owners=(), terminating=False):
    """A Kubernetes object. An owner is (kind, name, uid)."""
    meta = field(3, space) + field(5, uid) + (field(9, b"\x08\x01") if terminating else b"")
    meta += b"".join(field(13, field(1, kind) + field(3, name) + field(4, uid)) for kind, name, uid in owners)
    return b"k8s\0" + field(1, field(1, "v1")) + field(2, field(1, meta))


def json_object(uid, space="shop", owners=()):
    references = [{"kind": kind, "name": name, "uid": uid} for kind, name, uid in owners]
    return json.dumps({"apiVersion": "v1", "metadata": {"namespace": space, "uid": uid, "ownerReferences": references}})


ENCRYPTED = b"k8s:enc:aescbc:v1:key1:\x93\x01"
NAMESPACE = "/registry/namespaces/shop"


def delete_namespace(store, *keys):
    """As Kubernetes does. Returns the revision that marks it as terminating."""
    began = store.put(NAMESPACE, protobuf_object("ns", "", terminating=True))
    for key in keys:
        store.delete(key)
        store.put(NAMESPACE, protobuf_object("ns", "", terminating=True))
    store.delete(NAMESPACE)
    return began
