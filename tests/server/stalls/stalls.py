"""What the tests of this package share. Their arguments are STRATAD STRATACTL STALLING_DISK."""
import contextlib
import fcntl
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import threading
import unittest
from typing import Any, Iterator, Sequence

sys.path.insert(0, str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness"))

import cluster
import server
from gateway import encoded

STRATAD, STRATACTL, STALLING_DISK = (os.path.abspath(sys.argv.pop(1)) for _ in range(3))
PATIENCE_S = 60
# The manual promises 30 seconds. The rest is for a busy machine.
STOP_S = 40


class Disk:
    """Lets a test stall some files of the processes that `wrap` starts."""

    def __init__(self, gate: pathlib.Path) -> None:
        self.gate = gate
        self.wrap = ["env", f"LD_PRELOAD={STALLING_DISK}", f"STRATA_TEST_STALL={gate}"]

    @contextlib.contextmanager
    def stalled(self, part_of_path: object) -> Iterator[None]:
        with open(self.gate, "w") as gate:
            fcntl.flock(gate, fcntl.LOCK_EX)
            gate.write(str(part_of_path))
            gate.flush()
            yield


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.root = server.scratch("stalls-")
        self.addCleanup(shutil.rmtree, self.root)
        self.disk = Disk(self.root / "gate")

    def new(self, *flags: str, name: str = "a") -> cluster.Member:
        """A single member that does not run yet."""
        member = cluster.Member(STRATAD, name, flags=flags, level=None, wrap=self.disk.wrap)
        member.initial = cluster.Cluster.initial_cluster([member])
        self.addCleanup(member.close)
        return member

    def single(self, *flags: str) -> cluster.Member:
        member = self.new(*flags)
        member.start(PATIENCE_S)
        return member

    def three(self, *flags: str) -> cluster.Cluster:
        some = cluster.Cluster([STRATAD] * 3, flags=flags, level=None)
        for member in some.members:
            member.wrap = self.disk.wrap
        return self.enterContext(some)

    def background(self, endpoints: Sequence[str], *arguments: str) -> pathlib.Path:
        """Starts stratactl, and returns the file that gets its output."""
        path = self.root / arguments[0]
        with open(path, "wb") as output:
            process = subprocess.Popen(
                [STRATACTL, "--endpoints=" + ",".join(endpoints), *arguments],
                stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=server.clean_environment())
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return path

    def await_log(self, member: cluster.Member, text: str) -> None:
        member.wait(f"{text!r} in the log", lambda: text in member.log(), PATIENCE_S)

    def await_unready(self, member: cluster.Member, reason: str) -> None:
        """The member says why it is not ready, and stays alive."""
        def says_so(path: str) -> bool:
            self.assertEqual(member.page("/livez"), (200, "ok\n"))
            status, body = member.page(path)
            return status == 503 and reason in body
        for path in "/readyz", "/health":
            member.wait(f"{path} names {reason}", lambda: says_so(path), PATIENCE_S)

    def await_ready(self, member: cluster.Member) -> None:
        member.wait("readiness", lambda: member.page("/readyz")[0] == 200, PATIENCE_S)

    def write(self, member: cluster.Member, count: int = 50, value: str = "v") -> None:
        """A busy machine may cause an election, so a put that fails is repeated."""
        for number in range(count):
            member.wait("a put", lambda: attempt(member, "kv/put", key=encoded(f"k{number}"), value=encoded(value)),
                        PATIENCE_S)

    def check_stops(self, member: cluster.Member, status: int = 0) -> None:
        self.assertEqual(member.stop(STOP_S), status, member.log_tail())


def attempt(member: cluster.Member, path: str, **body: object) -> Any:
    """The response to a request, or None."""
    try:
        return member.ask(path, body)
    except OSError:
        return None


@contextlib.contextmanager
def frozen(*members: cluster.Member) -> Iterator[None]:
    for member in members:
        member.freeze()
    try:
        yield
    finally:
        for member in members:
            member.process.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def renewed(member: cluster.Member, lease: int) -> Iterator[None]:
    """Renews the lease as etcd's client does, with one request in flight."""
    done = threading.Event()

    def renew() -> None:
        while not done.wait(0.1):
            attempt(member, "lease/keepalive", ID=lease)

    thread = threading.Thread(target=renew)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()
