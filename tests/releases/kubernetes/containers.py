"""Runs programs from the image without a container engine.

A container is the image's unpacked root file system, read-only, in mount, PID and user namespaces
of its own. Each host is a network namespace on one bridge, and /etc/hosts stands in for DNS. The
test's own network namespace has only loopback.
"""
import contextlib
import ctypes
import http.client
import itertools
import json
import os
import pathlib
import shlex
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

SCRATCH = "STRATA_TEST_CONTAINERS"
CLONE_NEWNET = 0x40000000
LIBC = ctypes.CDLL(None, use_errno=True)
WAIT_SECONDS_MAX = 240


def enter_namespaces() -> pathlib.Path:
    """Runs the test again in new namespaces, whose processes end with it. Returns a scratch folder."""
    if SCRATCH not in os.environ:
        with tempfile.TemporaryDirectory(dir=os.environ.get("TEST_TMPDIR")) as scratch:
            sys.exit(subprocess.run(
                ["unshare", "--user", "--map-root-user", "--mount", "--net", "--pid", "--fork", "--kill-child",
                 "--mount-proc", sys.executable, *sys.argv], env={**os.environ, SCRATCH: scratch}).returncode)
    run("ip", "link", "set", "lo", "up")
    return pathlib.Path(os.environ[SCRATCH])


def run(*command: Any, **options: Any) -> str:
    done = subprocess.run(list(map(str, command)), text=True, capture_output=True, **{"input": "", **options})
    if done.returncode != 0:
        raise AssertionError(f"{shlex.join(done.args)}: status {done.returncode}: {done.stdout}{done.stderr}")
    return done.stdout


def wait_until(what: str, condition: Callable[[], Any]) -> None:
    end = time.monotonic() + WAIT_SECONDS_MAX
    while not condition():
        if time.monotonic() > end:
            raise AssertionError(f"timed out waiting until {what}")
        time.sleep(0.2)


class Host:
    """A network namespace."""

    def __init__(self, address: str) -> None:
        self.address = address
        with self._returning():
            assert LIBC.unshare(CLONE_NEWNET) == 0, os.strerror(ctypes.get_errno())
            self.namespace = open("/proc/thread-self/ns/net", "rb")

    @staticmethod
    @contextlib.contextmanager
    def _returning() -> Iterator[None]:
        with open("/proc/thread-self/ns/net", "rb") as before:
            try:
                yield
            finally:
                assert LIBC.setns(before.fileno(), CLONE_NEWNET) == 0

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """The sockets and processes that this thread creates belong to the host."""
        with self._returning():
            assert LIBC.setns(self.namespace.fileno(), CLONE_NEWNET) == 0
            yield

    def ip(self, *commands: str) -> None:
        with self.entered():
            run("ip", "-batch", "-", input="\n".join(commands) + "\n")

    def get(self, port: int, path: str, timeout: float) -> tuple[int, bytes]:
        """Sends an HTTP request to the host's address, and returns the status and the body."""
        with self.entered(), contextlib.closing(http.client.HTTPConnection(self.address, port, timeout)) as connection:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read()

    def answers(self, port: int, path: str, timeout: float) -> bool:
        try:
            return self.get(port, path, timeout)[0] == 200
        except (OSError, http.client.HTTPException):
            return False


class Network:
    """The bridge. Each host gets an address that no earlier host had."""

    def __init__(self) -> None:
        self.switch = Host("")
        self.switch.ip("link add bridge0 type bridge", "link set bridge0 up")
        self.numbers = itertools.count(2)

    def add_host(self) -> Host:
        host = Host(f"10.92.0.{next(self.numbers)}")
        port, namespace = self._port(host), f"/proc/{os.getpid()}/fd/{host.namespace.fileno()}"
        self.switch.ip(f"link add {port} type veth peer name eth0 netns {namespace}",
                       f"link set {port} master bridge0 up")
        host.ip(f"address add {host.address}/24 dev eth0", "link set eth0 up", "link set lo up")
        return host

    def remove_host(self, host: Host) -> None:
        self.switch.ip(f"link delete {self._port(host)}")
        host.namespace.close()

    @staticmethod
    def _port(host: Host) -> str:
        return "port" + host.address.rpartition(".")[2]


class Image:
    """What packaging/image makes of the programs, unpacked by umoci."""

    def __init__(self, folder: pathlib.Path, tool: pathlib.Path, programs: list[pathlib.Path]) -> None:
        run(tool, folder, *programs)
        archive, = folder.glob("*-image.tar")
        layout = folder / "layout"
        layout.mkdir()
        run("tar", "--extract", "--no-same-owner", "--file", archive, "--directory", layout)
        index, = json.loads((layout / "index.json").read_text())["manifests"]
        self.name = index["annotations"]["org.opencontainers.image.ref.name"]
        run("umoci", "unpack", "--rootless", "--image", f"{layout}:{self.name}", folder / "bundle")
        self.root = folder / "bundle/rootfs"
        variables = json.loads((folder / "bundle/config.json").read_text())["process"]["env"]
        self.variables = dict(variable.split("=", 1) for variable in variables)
        self.lock = threading.Lock()
        self.publish([])

    def publish(self, names: list[tuple[str, str]]) -> None:
        """Replaces the (address, name) pairs that all containers can resolve."""
        with self.lock:
            new = self.root / "etc/hosts.new"
            new.write_text("".join(f"{address} {name}\n" for address, name in [("127.0.0.1", "localhost"), *names]))
            new.replace(self.root / "etc/hosts")


class Container(NamedTuple):
    image: Image
    host: Host
    user: int
    variables: dict[str, str]
    # By the path inside: the folder, and whether it is read-only.
    mounts: dict[str, tuple[pathlib.Path, bool]]

    def start(self, command: list[str], output: Any) -> "subprocess.Popen[str]":
        root = self.image.root
        steps = [["mount", "--bind", root, root], ["mount", "-t", "proc", "proc", root / "proc"]]
        (root / "proc").mkdir(exist_ok=True)
        for path, (folder, read_only) in self.mounts.items():
            (root / path[1:]).mkdir(parents=True, exist_ok=True)
            steps.append(["mount", "--bind", *["--read-only"] * read_only, folder, root / path[1:]])
        variables = [f"{name}={value}" for name, value in {**self.image.variables, **self.variables}.items()]
        steps += [["mount", "-o", "remount,bind,ro", root],
                  ["exec", "env", "--ignore-environment", *variables, "/usr/bin/unshare", "--user",
                   f"--map-user={self.user}", f"--map-group={self.user}", f"--root={root}", "--wd=/", *command]]
        script = " && ".join(shlex.join(map(str, step)) for step in steps)
        with self.host.entered():
            return subprocess.Popen(["unshare", "--mount", "--pid", "--fork", "sh", "-c", script], text=True,
                                    stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT)

    def execute(self, *command: str) -> tuple[int, str]:
        """The exit status and the output."""
        with self.start(list(command), subprocess.PIPE) as process:
            output = process.communicate()[0]
        return process.returncode, output


def stop(process: "subprocess.Popen[str]", seconds: float) -> bool:
    """Sends SIGTERM to a container's first process, and later SIGKILL. Returns whether SIGTERM was enough."""
    children = pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children")
    for number, timeout in ((signal.SIGTERM, seconds), (signal.SIGKILL, None)):
        with contextlib.suppress(OSError):
            for child in children.read_text().split():
                os.kill(int(child), number)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(timeout)
            break
    return number == signal.SIGTERM
