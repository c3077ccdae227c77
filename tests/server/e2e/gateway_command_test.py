"""`stratad gateway start` before members of etcd and of ours: gateway_command_test.py STRATAD"""
import contextlib
import os
import pathlib
import socket
import subprocess
import sys
import threading
import time
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

import server
from cluster import Cluster, wait
from server import ETCD, ETCD_3_5, ETCDCTL, Server, clean_environment
from standing_before import StandIn

STRATAD = os.path.abspath(sys.argv.pop(1))


class Echo:
    """A server that says its name, then all that it has heard once its client has ended."""

    def __init__(self, name: bytes) -> None:
        self.name = name
        self.listener = socket.create_server(("127.0.0.1", server.free_port()), backlog=1000)
        self.endpoint = "127.0.0.1:%d" % self.listener.getsockname()[1]
        self.accepted = 0
        threading.Thread(target=self.run, daemon=True).start()

    def run(self) -> None:
        while True:
            try:
                connection, _ = self.listener.accept()
            except OSError:
                return
            self.accepted += 1
            threading.Thread(target=self.answer, args=(connection,), daemon=True).start()

    def answer(self, connection: socket.socket) -> None:
        with connection, contextlib.suppress(OSError):  # its client has gone
            connection.sendall(self.name)
            heard = b""
            while piece := connection.recv(65536):
                heard += piece
            connection.sendall(heard)

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


def ask(port: int, text: bytes) -> bytes:
    """All that comes back for `text`, of which the end is told before anything is read."""
    answer = b""
    with socket.create_connection(("127.0.0.1", port), timeout=10) as connection:
        with contextlib.suppress(OSError):  # nobody is there
            connection.sendall(text)
            connection.shutdown(socket.SHUT_WR)
            while piece := connection.recv(65536):
                answer += piece
    return answer


def fronted(*echoes: Echo, flags: "tuple[str, ...]" = ()) -> StandIn:
    gateway = StandIn(STRATAD, "gateway", ",".join(echo.endpoint for echo in echoes), flags)
    gateway.launch()
    wait("the gateway listens", gateway.listening)
    time.sleep(0.1)  # that look is a connection, too
    return gateway


class Connections(unittest.TestCase):
    def test_in_turn_and_half_closed(self) -> None:
        echoes = [Echo(b"a"), Echo(b"b"), Echo(b"c")]
        gateway = fronted(*echoes)
        self.addCleanup(gateway.close)
        large = os.urandom(3_000_000)
        names = []
        for _ in range(6):
            answer = ask(gateway.client_port, large)
            self.assertEqual(answer[1:], large)
            names.append(answer[:1])
        self.assertEqual(sorted(names), [b"a", b"a", b"b", b"b", b"c", b"c"])
        self.assertNotEqual(names[0], names[1])
        self.assertEqual(gateway.stop(), 0)

    def test_bytes_for_an_https_endpoint_pass_unread(self) -> None:
        echo = Echo(b"a")
        echo.endpoint = "https://" + echo.endpoint
        gateway = fronted(echo)
        self.addCleanup(gateway.close)
        self.assertEqual(ask(gateway.client_port, b"hello"), b"ahello")

    def test_one_that_is_dead_rests(self) -> None:
        dead, alive = Echo(b"d"), Echo(b"a")
        gateway = fronted(dead, alive, flags=("--retry-delay=2s",))
        self.addCleanup(gateway.close)
        dead.close()
        for _ in range(4):
            self.assertEqual(ask(gateway.client_port, b"x"), b"ax")
        self.assertEqual(gateway.log().count("deactivated endpoint"), 1)
        host, port = dead.endpoint.split(":")
        dead.listener = socket.create_server((host, int(port)))
        threading.Thread(target=dead.run, daemon=True).start()
        wait("it is asked again", lambda: "activated" in gateway.log().replace("deactivated", ""))
        self.assertEqual({ask(gateway.client_port, b"") for _ in range(2)}, {b"d", b"a"})

    def test_the_only_one_is_tried_though_it_rests(self) -> None:
        echo = Echo(b"a")
        gateway = fronted(echo)
        self.addCleanup(gateway.close)
        echo.close()
        self.assertEqual(ask(gateway.client_port, b"x"), b"")
        host, port = echo.endpoint.split(":")
        echo.listener = socket.create_server((host, int(port)))
        threading.Thread(target=echo.run, daemon=True).start()
        self.assertEqual(ask(gateway.client_port, b"x"), b"ax")

    def test_many_connections_are_one_thread(self) -> None:
        echo = Echo(b"a")
        gateway = fronted(echo)
        self.addCleanup(gateway.close)
        threads = len(os.listdir(f"/proc/{gateway.process.pid}/task"))
        connections = [socket.create_connection(("127.0.0.1", gateway.client_port)) for _ in range(500)]
        for connection in connections:
            self.assertEqual(connection.recv(1), b"a")
        self.assertEqual(len(os.listdir(f"/proc/{gateway.process.pid}/task")), threads)
        for connection in connections:
            connection.close()


class Clients(unittest.TestCase):
    def test_before_each_kind_of_member(self) -> None:
        for binary in (ETCD, ETCD_3_5, STRATAD):
            with self.subTest(binary), Server(binary) as member:
                with StandIn(STRATAD, "gateway", member.endpoint) as gateway:
                    gateway.must("put", "a", "1")
                    self.assertEqual(gateway.must("get", "a"), "a\n1\n")

    def test_a_member_dies_and_clients_go_on(self) -> None:
        with Cluster([STRATAD] * 3) as cluster:
            with StandIn(STRATAD, "gateway", cluster.endpoints()) as gateway:
                log = gateway.root / "watched"
                with open(log, "wb") as output:
                    watch = subprocess.Popen([ETCDCTL, f"--endpoints={gateway.endpoint}", "watch", "k"],
                                             stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                             env=clean_environment())
                self.addCleanup(watch.wait)
                self.addCleanup(watch.kill)

                def told(value: str) -> bool:
                    return f"k\n{value}\n" in log.read_text()

                def seen() -> bool:
                    gateway.ctl("put", "k", "begin")
                    return told("begin")
                wait("a watch", seen)
                for number, member in enumerate(list(cluster.members[:1])):
                    member.kill()
                    wait("a put", lambda: gateway.ctl("put", "k", f"after{number}").returncode == 0)
                    wait("its event", lambda: told(f"after{number}"), why=log.read_text)


class CommandLine(unittest.TestCase):
    def run_it(self, *arguments: str) -> "subprocess.CompletedProcess[str]":
        return subprocess.run([STRATAD, *arguments], capture_output=True, text=True, timeout=20,
                              env=clean_environment(), check=False)

    def test_help_and_errors(self) -> None:
        for command in ("gateway", "grpc-proxy"):
            self.assertEqual(self.run_it(command).returncode, 0)
            shown = self.run_it(command, "start", "--help")
            self.assertEqual((shown.returncode, shown.stderr), (0, ""))
            for flag in ("--listen-addr", "--endpoints", "--discovery-srv", "--insecure-discovery"):
                self.assertIn(flag, shown.stdout)
            self.assertEqual(self.run_it(command, "start", "--foo").returncode, 1)
        port = server.free_port()
        itself = self.run_it("gateway", "start", f"--listen-addr=127.0.0.1:{port}", f"--endpoints=localhost:{port}")
        self.assertEqual(itself.returncode, 1)
        self.assertIn("own --listen-addr", itself.stderr)


if __name__ == "__main__":
    unittest.main()
