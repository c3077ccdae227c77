"""A process that fits its surroundings: surroundings_test.py STRATAD

When it says that it is ready, what a start that fails leaves behind, from when on
clients can connect, and how a removed member ends.
"""
import os
import pathlib
import shutil
import socket
import sys
import tempfile
import unittest
import urllib.request
import uuid

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

import cluster
import server
from server import Server

STRATAD = os.path.abspath(sys.argv.pop(1))
TIMEOUT_S = 30


def listener() -> socket.socket:
    """Somebody who has a port, and says nothing."""
    taken = socket.create_server(("127.0.0.1", server.free_port()))
    taken.settimeout(TIMEOUT_S)
    return taken


class Supervisor:
    """What systemd is to a unit of Type=notify."""

    def __init__(self, address: str) -> None:
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(address.replace("@", "\0", 1))
        self.wrap = ["/usr/bin/env", f"NOTIFY_SOCKET={address}"]

    def told(self, timeout_s: float) -> bytes:
        self.socket.settimeout(timeout_s)
        try:
            return self.socket.recv(1000)
        except (BlockingIOError, socket.timeout):
            return b""


class Surroundings(unittest.TestCase):
    def supervisor(self, address: str) -> Supervisor:
        made = Supervisor(address)
        self.addCleanup(made.socket.close)
        return made

    def test_tells_systemd(self) -> None:
        # Short: the name of a socket has 108 bytes.
        root = tempfile.mkdtemp(prefix="strata-notify-", dir="/tmp")
        self.addCleanup(shutil.rmtree, root)
        path = f"{root}/s"
        for address in (path, f"@strata-{uuid.uuid4()}"):
            systemd = self.supervisor(address)
            subject = Server(STRATAD, wrap=systemd.wrap)
            self.addCleanup(subject.close)
            subject.launch()
            self.assertEqual(systemd.told(TIMEOUT_S), b"READY=1", subject.log_tail())
            # It was true when it was said.
            subject.must("put", "a", "1")

    def test_is_ready_with_a_leader(self) -> None:
        systemd = self.supervisor(f"@strata-two-{uuid.uuid4()}")
        members = cluster.Cluster([STRATAD] * 2)
        self.addCleanup(members.close)
        first, second = members.members
        first.wrap = systemd.wrap
        first.launch()
        # It serves what needs no leader, and is not ready.
        first.wait("answers", lambda: b"etcdserver" in version(first))
        self.assertEqual(systemd.told(0.3), b"")
        self.assertNotIn("ready to serve", first.log())
        second.launch()
        self.assertEqual(systemd.told(TIMEOUT_S), b"READY=1", first.log_tail())
        self.assertIn("ready to serve client requests", first.log())
        self.assertIn(first.endpoint, first.must("member", "list"))

    def test_a_failed_start_leaves_nothing(self) -> None:
        with listener() as taken:
            url = f"http://127.0.0.1:{taken.getsockname()[1]}"
            for flag in ("--listen-client-urls", "--listen-metrics-urls", "--listen-peer-urls"):
                subject = Server(STRATAD, flags=[f"{flag}={url}"])
                self.addCleanup(subject.close)
                subject.launch()
                self.assertEqual(subject.process.wait(TIMEOUT_S), 1, subject.log_tail())
                self.assertIn("Address already in use", subject.log())
                self.assertFalse(subject.data_dir.exists(), flag)

    def test_clients_connect_before_the_log_is_read(self) -> None:
        """It waits for another member to say who is in the cluster, and has opened nothing yet."""
        with listener() as other:
            subject = cluster.Member(STRATAD, "a")
            self.addCleanup(subject.close)
            subject.initial = f"a={subject.peer_url},b=http://127.0.0.1:{other.getsockname()[1]}"
            subject.state = "existing"
            subject.launch()
            asked, _ = other.accept()
            with asked, socket.create_connection(("127.0.0.1", subject.client_port), TIMEOUT_S):
                self.assertFalse(subject.data_dir.exists())

    def test_a_removed_member_ends_well(self) -> None:
        with cluster.Cluster([STRATAD] * 3) as members:
            gone = members.follower()
            members.leader().must("member", "remove", f"{gone.id():x}")
            self.assertEqual(gone.process.wait(TIMEOUT_S), 0, gone.log_tail())
            # Again with its old directory.
            gone.launch()
            self.assertEqual(gone.process.wait(TIMEOUT_S), 0, gone.log_tail())


def version(member: cluster.Member) -> bytes:
    try:
        with urllib.request.urlopen(f"http://{member.endpoint}/version", timeout=5) as answer:
            return answer.read()
    except OSError:
        return b""


if __name__ == "__main__":
    unittest.main()
