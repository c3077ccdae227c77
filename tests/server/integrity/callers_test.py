"""Usage by caller, slow logs and the audit log of a real server: callers_test.py STRATAD"""
import json
import os
import pathlib
import re
import ssl
import sys
import tempfile
import unittest
import urllib.error
import urllib.request

import grpc
from etcd3 import etcdrpc as pb

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

from certificates import Authority
from cluster import wait
from gateway import encoded
from server import Server, free_port

STRATAD = os.path.abspath(sys.argv.pop(1))
PATIENCE_S = 60


class CallersTest(unittest.TestCase):
    def start(self, *flags, port=None):
        self.audit = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "audit.log"
        self.member = self.enterContext(Server(
            STRATAD, flags=["--unsafe-no-fsync", "--bcrypt-cost=4", f"--audit-log={self.audit}", *flags],
            client_port=port))
        self.channel = self.enterContext(grpc.insecure_channel(self.member.endpoint, [("grpc.enable_http_proxy", 0)]))
        self.kv = pb.KVStub(self.channel)

    def enable_auth(self):
        """Returns the tokens of root, and of ann, who may use /ann/."""
        for name in ("root", "ann"):
            self.member.ask("auth/user/add", {"name": name, "password": "secret"})
            self.member.ask("auth/role/add", {"name": name})
            self.member.ask("auth/user/grant", {"user": name, "role": name})
        self.member.ask("auth/role/grant", {"name": "ann", "perm": {
            "permType": "READWRITE", "key": encoded("/ann/"), "range_end": encoded("/ann0")}})
        self.member.ask("auth/enable", {})
        return [self.member.ask("auth/authenticate", {"name": name, "password": "secret"})["token"]
                for name in ("root", "ann")]

    def http(self, path, token, body=None):
        request = urllib.request.Request(f"http://{self.member.endpoint}{path}", body and json.dumps(body).encode(),
                                         {"Authorization": token})
        try:
            with urllib.request.urlopen(request, timeout=PATIENCE_S) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            return error.code

    def metric(self, series):
        return float(re.search(rf"^{re.escape(series)} (\S+)$", self.member.page("/metrics")[1], re.MULTILINE)[1])

    def records(self):
        self.member.stop()
        return [json.loads(line) for line in self.audit.read_text("ascii").splitlines()]

    def test_every_transport_charges_and_audits_the_same_user(self):
        self.start("--audit-log-level=all")
        root, ann = self.enable_auth()
        put = self.kv.Put(pb.PutRequest(key=b"/ann/a", value=b"secret"), metadata=[("token", ann)], timeout=PATIENCE_S)
        self.http("/v3/kv/deleterange", ann, {"key": encoded("/ann/a")})
        self.http("/console/v3/kv/range", ann, {"key": encoded("/ann/b")})
        self.assertEqual(403, self.http("/console/keys", ann, {"prefix": encoded("/bob/")}))
        self.assertEqual(4, self.metric('strata_caller_requests_total{caller="user:ann"}'))
        usage = {each["caller"]: each for each in self.http("/console/clients", root)["callers"]}["user:ann"]
        self.assertEqual((4, "127.0.0.1"), (usage["requests"], usage["address"]))
        self.assertGreater(usage["seconds"], 0)

        records = self.records()
        revision = put.header.revision
        self.assertEqual([("KV.Put", {"key": "/ann/a"}, "OK", revision),
                          ("KV.DeleteRange", {"key": "/ann/a"}, "OK", revision + 1),
                          ("KV.Range", {"key": "/ann/b"}, "OK", revision + 1),
                          ("/console/keys", {"prefix": "/bob/"}, "PermissionDenied", None)],
                         [(each["call"], each["request"], each["result"], each.get("revision"))
                          for each in records if each["caller"] == "user:ann"])
        for record in records:
            self.assertRegex(record["time"], r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z$")
            self.assertRegex(record["address"], r"^127\.0\.0\.1:\d+$")
        for secret in ("secret", encoded("secret"), ann, root):
            self.assertNotIn(secret, self.audit.read_text())

    def test_a_caller_without_a_user_is_its_certificate(self):
        authority = Authority(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "ca")
        own, web = authority.issue("member", ["127.0.0.1"]), authority.issue("web")
        port, secure = free_port(), f"127.0.0.1:{free_port()}"
        self.start("--audit-log-level=writes", f"--listen-client-urls=http://127.0.0.1:{port},https://{secure}",
                   f"--cert-file={own.cert}", f"--key-file={own.key}", f"--trusted-ca-file={authority.cert}", port=port)
        credentials = grpc.ssl_channel_credentials(*(path.read_bytes() for path in (authority.cert, web.key, web.cert)))
        with grpc.secure_channel(secure, credentials, [("grpc.enable_http_proxy", 0)]) as channel:
            pb.KVStub(channel).Put(pb.PutRequest(key=b"k"), timeout=PATIENCE_S)
        context = ssl.create_default_context(cafile=authority.cert)
        context.load_cert_chain(*web)
        urllib.request.urlopen(f"https://{secure}/v3/kv/put", json.dumps({"key": encoded("k")}).encode(),
                               timeout=PATIENCE_S, context=context).close()
        self.member.put("k", "v")
        self.assertEqual(2, self.metric('strata_caller_requests_total{caller="cert:web"}'))
        self.assertEqual(["cert:web", "cert:web", "host:127.0.0.1"], sorted(each["caller"] for each in self.records()))

    def test_the_default_level_has_refusals_even_in_the_words_of_old_releases(self):
        self.start()
        ann = [("token", self.enable_auth()[1])]
        self.kv.Put(pb.PutRequest(key=b"/ann/a"), metadata=ann, timeout=PATIENCE_S)
        with self.assertRaises(grpc.RpcError):
            pb.MaintenanceStub(self.channel).Hash(pb.HashRequest(), metadata=ann, timeout=PATIENCE_S)
        self.assertEqual([("Maintenance.Hash", "Unknown", "permission_denied")],
                         [(each["call"], each["result"], each["reason"])
                          for each in self.records() if each["caller"] == "user:ann"])

    def test_slow_logs_name_the_caller(self):
        self.start("--warning-apply-duration=1ns", "--warning-unary-request-duration=1ns")

        def is_logged(message, call, request):
            call(request, timeout=PATIENCE_S)
            return re.search(message + r".*caller.*host:127\.0\.0\.1", self.member.log())
        for message in ("request stats", "read-only range"):
            wait(message, lambda: is_logged(message, self.kv.Range, pb.RangeRequest(key=b"k")))
        wait("the write", lambda: is_logged("slow write", self.kv.Put, pb.PutRequest(key=b"k")))

    def test_watchers_and_leases_count_until_they_end(self):
        self.start()
        watchers, leases = (f'strata_caller_{name}{{caller="host:127.0.0.1"}}' for name in ("watchers", "leases"))
        requests = [pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"k"))] * 3
        stream = pb.WatchStub(self.channel).Watch(iter(requests), timeout=PATIENCE_S)
        self.assertTrue(all(next(stream).created for _ in requests))
        self.assertEqual(3, self.metric(watchers))
        stream.cancel()
        wait("the end of the watchers", lambda: self.metric(watchers) == 0)
        for ttl in (3600, 1):
            self.member.ask("lease/grant", {"TTL": ttl})
        wait("the expiry of one lease", lambda: self.metric(leases) == 1)

    def test_a_full_audit_disk_stops_no_call(self):
        self.start("--audit-log=/dev/full", "--audit-log-level=writes")
        for _ in range(3):
            self.member.put("k", "v")
        wait("the count of lost records", lambda: self.metric("strata_audit_records_lost_total") == 3)
        wait("the warning", lambda: "records of the audit log were lost" in self.member.log())


if __name__ == "__main__":
    unittest.main()
