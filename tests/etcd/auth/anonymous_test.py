"""Calls without a login: anonymous_test.py STRATAD STRATA_ADOPT MIGRATE_MD"""
import contextlib
import os
import pathlib
import re
import subprocess
import sys
import unittest
from collections.abc import Iterator

sys.path[:0] = [str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness")]

import grpc
import private_network
import server
from cluster import wait
from patroni import Patroni

STRATAD, ADOPT, MANUAL = map(os.path.abspath, sys.argv[1:4])
FLAG = "--auth-allow-anonymous-member-list"
# Encoded fields. Lease 7 has no keys, and member 7 does not exist.
KEY, SEVEN, URL = b"\x0a\x01k", b"\x08\x07", b"\x12http://127.0.0.1:1"
LOCK, LEADER = KEY + b"\x10\x07", b"\x0a\x0a" + KEY + b"\x12\x01k\x18\x01\x20\x07"
NESTED = b"\x12\x09\x22\x07\x12\x05\x0a\x03" + KEY  # a read in an inner transaction
REQUESTS = {
    "etcdserverpb.KV": {"Range": KEY, "Put": KEY, "DeleteRange": KEY, "Txn": NESTED, "Compact": b"\x08\x01"},
    "etcdserverpb.Watch": {"Watch": b"\x0a\x03" + KEY},
    "v3lockpb.Lock": {"Lock": LOCK, "Unlock": KEY},
    "v3electionpb.Election": {"Campaign": LOCK, "Proclaim": LEADER, "Leader": KEY, "Observe": KEY, "Resign": LEADER},
    "etcdserverpb.Lease": {"LeaseGrant": SEVEN, "LeaseKeepAlive": SEVEN, "LeaseTimeToLive": SEVEN, "LeaseLeases": b"",
                           "LeaseRevoke": SEVEN},
    "etcdserverpb.Cluster": {"MemberList": b"\x08\x01", "MemberAdd": b"\x0a" + URL + b"\x10\x01", "MemberRemove": SEVEN,
                             "MemberUpdate": SEVEN + b"\x12" + URL, "MemberPromote": SEVEN},
    "etcdserverpb.Maintenance": dict.fromkeys(
        "Alarm Status Defragment Hash HashKV Snapshot MoveLeader Downgrade".split(), b""),
    "etcdserverpb.Auth": {
        "UserAdd": KEY + b"\x12\x01p", "RoleGrantPermission": KEY + b"\x12\x03\x12\x01k",
        **dict.fromkeys("AuthStatus AuthEnable UserGet UserList UserDelete UserChangePassword UserGrantRole "
                        "UserRevokeRole RoleAdd RoleGet RoleList RoleDelete RoleRevokePermission AuthDisable".split(),
                        KEY)},
}


@contextlib.contextmanager
def secured(program: str, *flags: str) -> Iterator[server.Server]:
    port = server.free_port()
    advertised = f"--advertise-client-urls=http://127.0.0.1:{port}"
    with server.Server(program, flags=[advertised, *flags], level="3.5", client_port=port) as member:
        member.ask("lease/grant", {"ID": 7, "TTL": 600})
        for command in ("user add root:secret", "role add root", "user grant-role root root", "auth enable"):
            member.must(*command.split(), "--command-timeout=60s")
        yield member


def is_open(channel: grpc.Channel, path: str, request: bytes) -> bool:
    """Whether the call passes the access check. It may then fail for another reason."""
    try:
        response = repr(next(channel.stream_stream(path)(iter([request]), timeout=60)))
    except StopIteration:  # how etcd refuses Observe
        return False
    except grpc.RpcError as error:
        response = str(error)
    return not re.search("user name is empty|permission denied|user name not found|UNIMPLEMENTED", response)


def open_methods(program: str, *flags: str) -> set[str]:
    with secured(program, *flags) as member, \
            grpc.insecure_channel(member.endpoint, [("grpc.enable_http_proxy", 0)]) as channel:
        return {method for service, requests in REQUESTS.items() for method, request in requests.items()
                if is_open(channel, f"/{service}/{method}", request)}


class AnonymousTest(unittest.TestCase):

    def test_the_flag_opens_only_the_member_list(self) -> None:
        self.assertEqual(open_methods(STRATAD), set())
        self.assertEqual(open_methods(STRATAD, FLAG), {"MemberList"})

    def test_migration_names_every_call_that_etcd_allowed(self) -> None:
        allowed = open_methods(server.ETCD) | open_methods(server.ETCD_3_5)
        notice = subprocess.check_output(["bash", "-c", 'source "$1"; describe_logins', "-", ADOPT], text=True)
        section = pathlib.Path(MANUAL).read_text().split("## Calls that need a login")[1].split("\n## ")[0]
        methods = {method for requests in REQUESTS.values() for method in requests}
        for text in (notice, section):
            self.assertEqual(methods & set(re.findall(r"\w+", text)), allowed)
            self.assertIn(FLAG, text)

    def test_patroni_starts_with_the_flag_that_the_log_names(self) -> None:
        login = {"username": "root", "password": "secret"}
        with secured(STRATAD) as member, Patroni("pg1", {"hosts": member.endpoint, **login}) as node:
            wait("a refusal", lambda: "user name is empty" in node.log(), 120, node.log)
            self.assertNotEqual(member.ctl("member", "list").returncode, 0)
            self.assertEqual(member.log().count(FLAG), 1)
            member.stop()
            member.flags.append(FLAG)
            member.start()
            wait("a primary", lambda: "the leader with the lock" in node.log(), 120, node.log)
            self.assertIn("pg1", member.must("--user=root:secret", "get", "/service/test/leader"))


if __name__ == "__main__":
    private_network.enter()
    unittest.main(argv=sys.argv[:1] + sys.argv[4:])
