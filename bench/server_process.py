"""What the scripts of this folder share: a server's process, and the description of a run."""
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import time

TOP = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TOP / "tests/harness"))

from server import ETCD_3_5  # type: ignore[attr-defined]

ETCD: str = ETCD_3_5
SETTLE_SECONDS = 2  # after much was written, for the disk to become quiet


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


def settle() -> None:
    os.sync()
    time.sleep(SETTLE_SECONDS)


def member_flags(directory: str, address: str) -> list[str]:
    peer = f"http://127.0.0.1:{free_port()}"
    return [f"--data-dir={directory}", f"--listen-client-urls=http://{address}",
            f"--advertise-client-urls=http://{address}", f"--listen-peer-urls={peer}",
            f"--initial-advertise-peer-urls={peer}", f"--initial-cluster=default={peer}"]


class Process:
    """A server on a directory of its own. `with` starts it, and ends it and removes the directory."""

    def __init__(self, command: list[str], address: str, directory: str) -> None:
        self.command, self.address, self.directory = command, address, directory

    def __enter__(self) -> "Process":
        environment = {k: v for k, v in os.environ.items() if not k.startswith("ETCD")}
        self.process = subprocess.Popen(self.command, env=environment, stdin=subprocess.DEVNULL,
                                        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        host, port = self.address.rsplit(":", 1)
        deadline = time.monotonic() + 30
        while True:
            try:
                socket.create_connection((host, int(port)), 1).close()
                return self
            except OSError:
                if self.process.poll() is not None or time.monotonic() > deadline:
                    raise SystemExit(f"{self.command[0]} did not start") from None
                time.sleep(0.05)

    def __exit__(self, *_: object) -> None:
        self.process.terminate()
        self.process.wait()
        shutil.rmtree(self.directory, ignore_errors=True)


def machine() -> str:
    with open("/proc/cpuinfo", encoding="utf-8") as lines:
        model = next((line.split(":", 1)[1].strip() for line in lines if line.startswith("model name")), "unknown CPU")
    return f"{os.cpu_count()} cores, {model}; load average at the start: {os.getloadavg()[0]:.1f}"


def commit() -> str:
    return subprocess.run(["git", "-C", str(TOP), "describe", "--always", "--dirty"], capture_output=True,
                          text=True).stdout.strip() or "unknown"
