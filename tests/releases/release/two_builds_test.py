"""Stored data does not depend on the toolchain: two_builds_test.py STRATAD_A STRATAD_B

Each build writes a directory, and both then serve a copy of it. Their responses, hashes
included, must equal the writer's.
"""
import itertools
import json
import os
import pathlib
import shutil
import sys
from typing import Any

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import server
from gateway import Gateway, encoded

LEVELS = ("3.4", "3.7")
ALL_KEYS = {"key": encoded("\0"), "range_end": encoded("\0")}
USER = "zoë <&>"
PASSWORD = "pässword"
LEASES = (1, 2**63 - 1)
COMPACTED = 20
# Without periodic flushes, the last writes before kill -9 are only in the WAL.
NO_FLUSH = ["--backend-batch-interval=1h", "--backend-batch-limit=1000000"]


class Client:
    """Calls to the JSON gateway that must succeed."""

    def __init__(self, member: server.Server, user: str = "") -> None:
        self.gateway = Gateway(member.client_port)
        self.headers: dict[str, str] = {}
        if user:
            self.headers["Authorization"] = self.call("auth/authenticate", name=user, password=PASSWORD)["token"]

    def call(self, path: str, **body: Any) -> Any:
        status, text = self.gateway.call("POST", "/v3/" + path, body, self.headers)
        assert status == 200, f"{path}: {status} {text}"
        response = json.loads(text)
        response["header"].pop("raft_term", None)  # grows with each start
        return response


def put(key: str | bytes, value: str | bytes, **options: Any) -> dict[str, Any]:
    return {"key": encoded(key), "value": encoded(value), **options}


def write(member: server.Server) -> None:
    client = Client(member)
    for number in range(100):
        client.call("kv/put", **put(f"key/{number % 30}", "v" * number))
    client.call("kv/compaction", revision=COMPACTED, physical=True)
    client.call("kv/put", **put("large", bytes(range(256)) * 2048))
    for name in ("root", USER):
        client.call("auth/user/add", name=name, password=PASSWORD)
        client.call("auth/role/add", name=name)
        client.call("auth/user/grant", user=name, role=name)
    client.call("auth/role/grant", name=USER, perm={"permType": "READWRITE", "key": encoded("last")})
    client.call("auth/enable")
    client = Client(member, "root")
    for lease in (*LEASES, 7):
        client.call("lease/grant", ID=str(lease), TTL=3600)
        client.call("kv/put", **put(f"leased/{lease}", "", lease=str(lease)))
    client.call("lease/revoke", ID=7)
    client.call("kv/put", **put(b"\xff\0not UTF-8", b"\xc3\x28"))
    for _ in range(2):  # once for each branch
        client.call("kv/txn", compare=[{"key": encoded("txn"), "target": "VERSION", "version": 0}],
                    success=[{"request_txn": {"success": [{"request_put": put("txn", "nested")}]}}],
                    failure=[{"request_delete_range": {"key": encoded("key/1"), "range_end": encoded("key/2")}}])
    Client(member, USER).call("kv/put", **put("last", "the last value"))


def contents(member: server.Server) -> dict[str, Any]:
    client = Client(member, "root")
    return {
        "keys": client.call("kv/range", **ALL_KEYS),
        "history": client.call("kv/range", revision=COMPACTED, **ALL_KEYS),
        "lease count": len(client.call("lease/leases")["leases"]),
        "leases": [client.call("lease/timetolive", ID=str(lease), keys=True) | {"TTL": None} for lease in LEASES],
        "users": client.call("auth/user/list"),
        "role": client.call("auth/role/get", role=USER),
        "user's key": Client(member, USER).call("kv/range", key=encoded("last")),
        "key hash": json.loads(member.must(f"--user=root:{PASSWORD}", "endpoint", "hashkv", "-w", "json"))
        [0]["HashKV"]["hash"],
    }


def check(writer: str, reader: str, level: str, crash: bool) -> int:
    """Returns the hash of the keys."""
    with server.Server(writer, flags=NO_FLUSH, level=level) as original:
        write(original)
        expected = contents(original)
        if crash:
            original.kill()
        else:
            assert original.stop() in (0, -15), original.log_tail()
        flushed = b"the last value" in (original.data_dir / "member/snap/db").read_bytes()
        assert flushed != crash, "the last write must be missing from the database file only after a crash"
        hashes = []
        for number, build in enumerate((writer, reader)):
            copy = shutil.copytree(original.data_dir, original.root / f"copy{number}")
            with server.Server(build, data_dir=copy, level=level) as member:
                different = [name for name, value in contents(member).items() if value != expected[name]]
                assert not different, f"{build} differs from the writer in {different}"
                hashes.append(Client(member, "root").call("maintenance/hash")["hash"])
        assert hashes[0] == hashes[1], f"the database hashes differ: {hashes}"
    return int(expected["key hash"])


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit("usage: two_builds_test.py STRATAD_A STRATAD_B")
    first, second = map(os.path.abspath, sys.argv[1:])
    for level, crash in itertools.product(LEVELS, (False, True)):
        hashes = check(first, second, level, crash), check(second, first, level, crash)
        assert hashes[0] == hashes[1], f"the same requests gave different hashes: {hashes}"
        print(f"level {level}, {'kill -9' if crash else 'clean stop'}: equal in both directions", flush=True)


if __name__ == "__main__":
    main()
