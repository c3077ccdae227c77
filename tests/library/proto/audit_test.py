"""The audit log covers every method of every service: audit_test.py STRATAD DESCRIPTORS

The methods come from the .proto files, which declare all that the server has (generated_client_test.py). A new one is
taken for administration, unless it is listed here.
"""
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Iterator
from typing import Any

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

sys.path[:0] = [str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness")]

import cluster
import server
from gateway import Gateway, encoded

STRATAD, DESCRIPTORS = map(os.path.abspath, sys.argv[1:3])
PATIENCE_S = 60
NEVER_REFUSED = {"Health.Check", "Health.Watch"}
NOT_ADMINISTRATION = NEVER_REFUSED | set("""
    KV.Range KV.RangeStream KV.Put KV.DeleteRange KV.Txn KV.GetWithDeadline KV.Diff Watch.Watch
    History.RevisionAt History.KeyHistory History.Changes History.Gaps History.Range Keep.ListRules
    History.PurgedRevision
    Lease.LeaseGrant Lease.LeaseRevoke Lease.LeaseKeepAlive Lease.LeaseTimeToLive Lease.LeaseLeases
    Lock.Lock Lock.Unlock Election.Campaign Election.Proclaim Election.Leader Election.Observe Election.Resign
    Auth.AuthStatus Auth.UserGet Auth.UserList Auth.RoleGet Auth.RoleList Cluster.MemberList
    Maintenance.Status Maintenance.Hash Maintenance.HashKV
    Tenants.GetLimits Tenants.GetUsage
    """.split())
SECRETS = {"password", "hashedPassword", "value"}
# The server ignores these fields of a request.
NO_ARGUMENTS = set("""
    Base.timeline Base.revision
    Erasure.step Erasure.written_bytes Erasure.blocked Erasure.result
    """.split())
# With these, a request is valid enough to reach its access check.
ESSENTIAL = {"key", "name", "leader", "create_request", "compare", "from_revision"}

POOL = descriptor_pool.DescriptorPool()
Json = dict[str, Any]


def all_methods() -> Iterator[Any]:
    for file in descriptor_pb2.FileDescriptorSet.FromString(pathlib.Path(DESCRIPTORS).read_bytes()).file:
        POOL.Add(file)
        for service in POOL.FindFileByName(file.name).services_by_name.values():
            yield from service.methods


METHODS = list(all_methods())


def name_of(method: Any) -> str:
    return f"{method.containing_service.name}.{method.name}"


def new(descriptor: Any) -> Any:
    return message_factory.MessageFactory(POOL).GetPrototype(descriptor)()


def fill(message: Any, expected: list[tuple[str, Any]], only: set[str] | None = None) -> Any:
    """Gives each field a value of its own, and adds those that a record must show to `expected`."""
    for field in message.DESCRIPTOR.fields:
        if f"{message.DESCRIPTOR.name}.{field.name}" in NO_ARGUMENTS or (only and field.name not in only):
            continue
        repeated = field.label == field.LABEL_REPEATED
        if field.message_type:
            inner = getattr(message, field.name)
            fill(inner.add() if repeated else inner, expected, only)
            continue
        if field.enum_type:  # its first value is not even sent
            expected.append((field.full_name, field.enum_type.values[0].name))
            continue
        value: Any = True if field.type == field.TYPE_BOOL else 7000 + len(expected)
        if field.cpp_type == field.CPPTYPE_STRING:
            value = "secret" if field.name in SECRETS else f"text{value}"
        if value != "secret":
            expected.append((field.full_name, value))
        value = value.encode() if field.type == field.TYPE_BYTES else value
        getattr(message, field.name).append(value) if repeated else setattr(message, field.name, value)
    return message


def leaves(value: Any) -> list[Any]:
    if not isinstance(value, (dict, list)):
        return [value]
    return [leaf for each in (value.values() if isinstance(value, dict) else value) for leaf in leaves(each)]


def missing(expected: list[tuple[str, Any]], request: Json) -> list[str]:
    shown, names = leaves(request), []
    for name, value in expected:
        forms = [form for form in (value, isinstance(value, int) and f"{value:x}") if form in shown]
        shown.remove(forms[0]) if forms else names.append(name)
    return names


class Audited:
    """A member with an audit log at the default level."""

    def __init__(self, test: unittest.TestCase, *flags: str) -> None:
        self.path = pathlib.Path(test.enterContext(tempfile.TemporaryDirectory())) / "audit.log"
        self.member = test.enterContext(server.Server(
            STRATAD, flags=["--unsafe-no-fsync", "--bcrypt-cost=4", f"--audit-log={self.path}", *flags], level="3.7"))
        self.channel = test.enterContext(grpc.insecure_channel(self.member.endpoint, [("grpc.enable_http_proxy", 0)]))
        self.logins = 0

    def log_in(self, user: str) -> str:
        return str(self.member.ask("auth/authenticate", {"name": user, "password": "secret"})["token"])

    def call(self, path: str, request: bytes, token: str) -> str:
        """The error; for a watch, the response."""
        responses = self.channel.stream_stream(path)(iter([request]), PATIENCE_S, [("token", token)] if token else [])
        try:
            for response in responses:
                if path.endswith("/Watch"):
                    responses.cancel()
                    return str(response)
        except grpc.RpcError as error:
            return f"{error.code().name} {error.details()}"
        return ""

    def take_records(self) -> list[Json]:
        """Those since the last call. A failed login marks their end."""
        self.logins += 1
        end = f"end-{self.logins}."
        self.call("/etcdserverpb.Auth/Authenticate", b"\x0a" + bytes([len(end)]) + end.encode(), "")
        poll_until(lambda: end in self.path.read_text() and self.path.read_text().endswith("\n"))
        text = self.path.read_text()
        self.path.write_text("")
        assert "secret" not in text, text
        return [json.loads(line) for line in text.splitlines() if end not in line]


def poll_until(condition: Any) -> None:
    """As cluster.wait, but often: the test waits some hundred times."""
    deadline = time.monotonic() + PATIENCE_S
    while not condition():
        assert time.monotonic() < deadline, "the audit log was not written"
        time.sleep(0.005)


class AuditTest(unittest.TestCase):
    def setUp(self) -> None:
        self.archive = f"file://{self.enterContext(tempfile.TemporaryDirectory())}"
        self.primary = Audited(self, f"--archive-url={self.archive}", "--archive-interval=20ms")
        for command in ("user add root:secret", "user grant-role root root", "user add ann:secret", "auth enable"):
            self.primary.member.must(*command.split())

    def standby(self) -> Audited:
        standby = Audited(self, f"--standby-of={self.archive}")
        cluster.wait("the users", lambda: b"user name is empty" in standby.member.ctl("get", "k").stderr, PATIENCE_S)
        return standby

    def call(self, method: Any, request: Any, user: str) -> tuple[str, list[Json]]:
        target = self.standby() if method.containing_service.name == "Standby" else self.primary
        token = target.log_in(user) if user else "unknown.1"
        target.take_records()
        error = target.call(f"/{method.containing_service.full_name}/{method.name}", request.SerializeToString(), token)
        self.assertNotIn("UNIMPLEMENTED", error)
        if target is self.primary:
            return error, target.take_records()
        target.member.stop()  # a promotion closes its port
        for record in pathlib.Path(self.archive.removeprefix("file://")).glob("promoted-*"):
            record.unlink()  # or the primary refuses the remaining calls
        cluster.wait("the primary", lambda: self.primary.member.page("/readyz")[0] == 200, PATIENCE_S)
        return error, [json.loads(line) for line in target.path.read_text().splitlines()]

    def test_every_refusal_is_recorded(self) -> None:
        self.assertLessEqual(NOT_ADMINISTRATION, set(map(name_of, METHODS)))
        for method in METHODS:
            with self.subTest(method.full_name):
                refusals = 0
                for user, caller in (("ann", "user:ann"), ("", "host:127.0.0.1")):  # ann has no role
                    error, records = self.call(method, fill(new(method.input_type), [], ESSENTIAL), user)
                    if not any(text in error for text in ("permission denied", "auth token", "authentication failed")):
                        continue
                    refusals += 1
                    self.assertEqual({(name_of(method), caller, True)},
                                     {(each["call"], each["caller"], "reason" in each) for each in records})
                self.assertEqual(refusals == 0, name_of(method) in NEVER_REFUSED, error)

    def test_administration_is_recorded_with_its_user_and_arguments(self) -> None:
        last = {"Standby.Promote": 1, "Auth.AuthDisable": 2}
        for method in sorted(METHODS, key=lambda each: last.get(name_of(each), 0)):
            if name_of(method) in NOT_ADMINISTRATION:
                continue
            with self.subTest(method.full_name):
                expected: list[tuple[str, Any]] = []
                _, records = self.call(method, fill(new(method.input_type), expected), "root")
                self.assertEqual([(name_of(method), "user:root")], [(each["call"], each["caller"]) for each in records])
                self.assertEqual([], missing(expected, records[0]["request"]), "mark these fields as kAudited")

    def test_a_recovery_names_a_user_only_if_its_password_is_right(self) -> None:
        order = {"id": "one", "from": "a", "token": "secret", "member": 26, "lastIndex": 9, "skipRevisions": True}
        shown = {"recovery_id": "one", "from": "a", "member": "1a", "last_index": 9, "skip_revisions": True}
        self.primary.take_records()
        for user, password, ordered, caller, result in (("root", "secret", False, "user:root", "OK"),
                                                        ("root", "secret", True, "user:root", "FailedPrecondition"),
                                                        ("ann", "secret", True, "user:ann", "PermissionDenied"),
                                                        ("root", "wrong", True, "host:127.0.0.1", "InvalidArgument")):
            request = {"user": user, "password": password, **(order if ordered else {})}
            self.primary.call("/strata.Cluster/Recover", json.dumps(request).encode(), "")
            (record,) = self.primary.take_records()
            self.assertEqual((caller, result, {"user": user, **(shown if ordered else {"dry_run": True})}),
                             (record["caller"], record["result"], record["request"]))

    def test_a_request_that_its_transport_refuses_is_recorded(self) -> None:
        token = self.primary.log_in("ann")
        self.primary.take_records()
        self.assertIn("larger than max", self.primary.call("/etcdserverpb.KV/Put", bytes(3 << 20), token))
        body = json.dumps({"key": encoded(bytes(2500_000))})
        for sent, length, status in ((body, len(body), 429), ("", 1 << 30, 413)):
            connection = Gateway(self.primary.member.client_port, PATIENCE_S).connection
            self.addCleanup(connection.close)
            connection.request("POST", "/v3/kv/put", sent, {"Authorization": token, "Content-Length": str(length)})
            self.assertEqual(status, connection.getresponse().status)
        self.assertEqual([("KV.Put", "user:ann", "ResourceExhausted")] * 3,
                         [(each["call"], each["caller"], each["result"]) for each in self.primary.take_records()])

    def test_sighup_reopens_the_log(self) -> None:
        self.primary.take_records()
        self.primary.path.rename(self.primary.path.with_suffix(".old"))
        self.primary.member.process.send_signal(signal.SIGHUP)
        poll_until(self.primary.path.exists)
        self.primary.log_in("ann")
        self.assertEqual([{"name": "ann"}], [each["request"] for each in self.primary.take_records()])

    def test_check_config_needs_the_directory(self) -> None:
        folder = self.primary.path.parent
        for path, status in ((folder / "new.log", 0), ("new.log", 0), (folder / "missing/new.log", 1), (folder, 1)):
            done = subprocess.run([STRATAD, "--check-config", f"--audit-log={path}"], cwd=folder, capture_output=True)
            self.assertEqual((status, bool(status)), (done.returncode, b"--audit-log" in done.stderr), done.stderr)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
