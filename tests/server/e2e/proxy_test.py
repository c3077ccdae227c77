"""A watch through nginx that has nothing to tell for more than a minute, on etcd and on ours: proxy_test.py STRATAD"""
import concurrent.futures
import os
import pathlib
import subprocess
import sys
import time
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

from proxy import Proxy
from server import ETCD, ETCDCTL, Server, clean_environment

STRATAD = os.path.abspath(sys.argv.pop(1))
QUIET_S = 65


def told(log: pathlib.Path, value: bytes) -> bool:
    deadline = time.monotonic() + 30
    while value not in log.read_bytes() and time.monotonic() < deadline:
        time.sleep(0.05)
    return value in log.read_bytes()


def watch_quietly(binary: str) -> str:
    """What went wrong; empty: nothing."""
    with Server(binary) as subject, Proxy(subject.client_port) as proxy:
        log = subject.root / "watched"
        with open(log, "wb") as output:
            watch = subprocess.Popen([ETCDCTL, f"--endpoints=127.0.0.1:{proxy.grpc_port}", "watch", "w", "--rev=1"],
                                     stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=clean_environment())
        try:
            subject.must("put", "w", "first")
            if not told(log, b"first"):
                return "no watch was made"
            time.sleep(QUIET_S)
            subject.must("put", "w", "second")
            if told(log, b"second") and watch.poll() is None:
                return ""
            return f"it has ended: {log.read_text()}{proxy.log()}"
        finally:
            watch.kill()
            watch.wait()


class ProxyTest(unittest.TestCase):
    def test_a_quiet_watch(self) -> None:
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            self.assertEqual(list(pool.map(watch_quietly, (ETCD, STRATAD))), ["", ""])


if __name__ == "__main__":
    unittest.main()
