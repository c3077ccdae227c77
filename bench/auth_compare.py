#!/usr/bin/env python3
"""What authentication costs: stratad and Debian's etcd in turn, with auth off and on.

  bazel build -c opt //cmd:stratad //bench:stratabench
  bench/auth_compare.py            # --rounds 3 --seconds 2

Prints the server's CPU time for a put and a get by a user with ten roles, the logins
per second (of one user, and of eight), and the p99 of gets during those logins. Each
result is the median of the rounds.
"""
import argparse
import concurrent.futures
import http.client
import importlib
import json
import pathlib
import shutil
import statistics
import sys
import tempfile
import threading
import time
from typing import Any

TOP = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TOP / "bench"), str(TOP / "tests/harness")]
shared: Any = importlib.import_module("server_process")
tables: Any = importlib.import_module("tables")
put_load: Any = importlib.import_module("put_load")
server_tables: Any = importlib.import_module("server_tables")
gateway: Any = importlib.import_module("gateway")

USERS = 20
ROLES = 10
PASSWORD = "secret"


def set_up(address: str) -> None:
    """Adds root and users with ten roles each, and enables authentication."""
    client = gateway.Gateway(int(address.rsplit(":", 1)[1]))
    client.must("/v3/auth/role/add", {"name": "root"})
    names = ["root"] + [f"user{number}" for number in range(USERS)]
    for name in names:
        client.must("/v3/auth/user/add", {"name": name, "password": PASSWORD})
    client.must("/v3/auth/user/grant", {"user": "root", "role": "root"})
    for number in range(ROLES):
        client.must("/v3/auth/role/add", {"name": f"role{number}"})
        # The last one has the keys of the load.
        key, end = (gateway.encoded("\0"), gateway.encoded("\0")) if number == ROLES - 1 else (
            gateway.encoded(f"other{number}/"), gateway.encoded(f"other{number}0"))
        client.must("/v3/auth/role/grant", {"name": f"role{number}", "perm": {
            "permType": "READWRITE", "key": key, "range_end": end}})
        for name in names[1:]:
            client.must("/v3/auth/user/grant", {"user": name, "role": f"role{number}"})
    client.must("/v3/auth/enable", {})


def log_in(port: int, users: int, stop: threading.Event) -> float:
    """Returns the logins per second of eight clients."""
    count = 0
    lock = threading.Lock()
    began = time.monotonic()

    def client(number: int) -> None:
        nonlocal count
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
        while not stop.is_set():
            name = f"user{number % users}"
            connection.request("POST", "/v3/auth/authenticate", json.dumps({"name": name, "password": PASSWORD}))
            answer = connection.getresponse()
            body = answer.read()
            if answer.status != 200:
                raise RuntimeError(body.decode())
            with lock:
                count += 1

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(client, range(8)))
    return count / (time.monotonic() - began)


class Comparison:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.samples: dict[tuple[str, str], list[float]] = {}

    def add(self, server: str, what: str, value: float) -> None:
        self.samples.setdefault((what, server), []).append(value)

    def load(self, address: str, operation: str, *flags: str) -> Any:
        results = server_tables.stratabench(
            self.options, "run", operation, f"--endpoints={address}", "--keys=10000", "--rounds=1",
            f"--duration={self.options.seconds}s", "--warm-up=500ms", *flags)
        return results[operation, "cluster"]

    def member(self, name: str, binary: str, *flags: str) -> None:
        directory = tempfile.mkdtemp(prefix="strata-auth-bench-", dir=self.options.scratch)
        address = f"127.0.0.1:{shared.free_port()}"
        command = [binary, *shared.member_flags(directory, address), *flags]
        with shared.Process(command, address, directory):
            for operation in ("put", "get"):
                self.add(name, f"{operation}, auth off: CPU us", self.load(address, operation)["CPU time"])
            set_up(address)
            user = f"--user=user0:{PASSWORD}"
            for operation in ("put", "get"):
                self.add(name, f"{operation}, auth on: CPU us", self.load(address, operation, user)["CPU time"])
            quiet = ["--rate=500", user]
            self.add(name, "get at 500/s: p99 us", self.load(address, "get", *quiet)["p99"])
            port = int(address.rsplit(":", 1)[1])
            for users, who in ((1, "one user"), (8, "eight users")):
                stop = threading.Event()
                with concurrent.futures.ThreadPoolExecutor(1) as pool:
                    logins = pool.submit(log_in, port, users, stop)
                    try:
                        result = self.load(address, "get", *quiet)
                    finally:
                        stop.set()
                self.add(name, f"logins/s, {who}", logins.result())
                self.add(name, f"get at 500/s during logins, {who}: p99 us", result["p99"])

    def table(self) -> str:
        rows = []
        for what in dict.fromkeys(what for what, _ in self.samples):
            values = [statistics.median(self.samples[what, server]) for server in ("strata", "etcd")]
            rows.append([what, *(f"{value:,.1f}" for value in values)])
        return str(tables.table(rows, ["", "strata", "etcd"]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=2)
    parser.add_argument("--stratad", default=str(TOP / "bazel-bin/cmd/stratad"))
    parser.add_argument("--etcd", default=shutil.which("etcd"))
    options = put_load.parse_with_stratabench_flags(parser)
    comparison = Comparison(options)
    for number in range(options.rounds):
        print(f"round {number + 1} of {options.rounds}", file=sys.stderr)
        comparison.member("strata", options.stratad, "--log-level=error")
        comparison.member("etcd", options.etcd, "--logger=zap", "--log-level=fatal")
    print(comparison.table())


if __name__ == "__main__":
    main()
