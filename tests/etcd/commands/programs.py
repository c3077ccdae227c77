"""The programs under test, taken from the command line: STRATACTL STRATAUTL STRATAD."""
import os
import pathlib
import subprocess
import sys

sys.path[:0] = [str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness")]

import server

STRATACTL, STRATAUTL, STRATAD = (os.path.abspath(sys.argv.pop(1)) for _ in range(3))


def run(*command: object, **variables: str) -> "subprocess.CompletedProcess[str]":
    return subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=120,
                          stdin=subprocess.DEVNULL, env=server.clean_environment() | variables, check=False)


def start_member(binary: str, level: str = "3.5") -> server.Server:
    """A running member that advertises the port it listens on. The caller closes it."""
    port = server.free_port()
    flags = [f"--advertise-client-urls=http://127.0.0.1:{port}"]
    return server.Server(binary, flags=flags, level=level, client_port=port).__enter__()
