"""Endpoint lists, learners, endpoint sync and timeouts: endpoints_test.py STRATAD STRATACTL"""
import contextlib
import socket
import threading
import time
import unittest
from typing import Iterator

from stratactl import PATIENCE_S, STRATAD, Running, must, run

from cluster import Cluster, wait
from server import Server, free_port
from standing_before import StandIn


@contextlib.contextmanager
def stalling_relay(port: int, resume: threading.Event) -> Iterator[str]:
    """Relays one connection to `port`, and holds responses back after 100 kB until `resume` is set."""
    def copy(source: socket.socket, sink: socket.socket, budget: float) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(16384):
                budget -= len(data)
                if budget < 0:
                    resume.wait()
                sink.sendall(data)

    def relay() -> None:
        with listener.accept()[0] as client, socket.create_connection(("127.0.0.1", port)) as member:
            threading.Thread(target=copy, args=(member, client, 100_000), daemon=True).start()
            copy(client, member, float("inf"))

    with socket.create_server(("127.0.0.1", free_port())) as listener:
        threading.Thread(target=relay, daemon=True).start()
        yield f"127.0.0.1:{listener.getsockname()[1]}"


class OneMember(unittest.TestCase):
    member: Server

    @classmethod
    def setUpClass(cls) -> None:
        cls.member = Server(STRATAD, level="3.7")
        cls.addClassCleanup(cls.member.close)
        cls.member.start()
        cls.member.put("large", "v" * 1_000_000)

    def test_a_dial_timeout_of_zero_is_no_limit(self) -> None:
        self.assertEqual(must(self.member.endpoint, "--dial-timeout=0", "put", "a", "b"), "OK\n")

    def test_spaces_empty_items_and_repeats_in_the_list(self) -> None:
        one = self.member.endpoint
        for endpoints, more in ((f" {one} ", []), (f",{one},, ,", []), (f"{one}, {one}", []),
                                (one, [f"--endpoints={one}"])):
            with self.subTest(endpoints):
                self.assertEqual(must(endpoints, *more, "put", "a", "b"), "OK\n")

    def test_an_explicit_command_timeout_ends_a_stream(self) -> None:
        path = self.member.root / "kept.db"
        path.write_text("yesterday")
        for command, status in ((["snapshot", "save", str(path)], 5), (["get", "large", "--stream"], 1)):
            with self.subTest(command), stalling_relay(self.member.client_port, threading.Event()) as relay:
                done = run(relay, "--command-timeout=1s", *command)
                self.assertEqual(done.returncode, status, done.stderr)
                self.assertIn("context deadline exceeded", done.stderr)
        self.assertEqual(path.read_text(), "yesterday")
        self.assertEqual(list(self.member.root.glob("kept.db*")), [path])

    def test_the_default_command_timeout_does_not_end_a_snapshot(self) -> None:
        resume = threading.Event()
        with stalling_relay(self.member.client_port, resume) as relay:
            threading.Timer(6.5, resume.set).start()
            done = run(relay, "snapshot", "save", str(self.member.root / "slow.db"))
        self.assertEqual(done.returncode, 0, done.stderr)


class HungMember(unittest.TestCase):
    def test_commands_go_to_the_others(self) -> None:
        with Server(STRATAD) as member, socket.create_server(("127.0.0.1", 0)) as hung:
            silent = "127.0.0.1:%d" % hung.getsockname()[1]  # the kernel accepts, as for a stopped process
            for _ in range(8):
                must(f"{silent},{member.endpoint}", "put", "key", "value")
            self.assertIn(f"{silent}: no response", run(silent, "--command-timeout=200ms", "get", "key").stderr)


class Learners(unittest.TestCase):
    def test_a_learner_among_the_endpoints_is_skipped(self) -> None:
        for level in ("3.5", "3.7"):  # they refuse with different codes
            with self.subTest(level), Cluster([STRATAD], level=level) as cluster:
                voter = cluster.members[0]
                learner = cluster.add(STRATAD)
                self.assertTrue(learner.serves(PATIENCE_S))
                self.assertIn("not supported for learner", run(learner.endpoint, "put", "a", "b").stderr)
                lease = must(voter.endpoint, "lease", "grant", "600").split()[1]
                for number, pair in enumerate([(learner, voter), (voter, learner)] * 2):
                    endpoints = ",".join(member.endpoint for member in pair)
                    must(endpoints, "put", "key", f"value{number}")
                    with Running(endpoints, "watch", "key", "--rev=1") as watch, \
                            Running(endpoints, "lease", "keep-alive", lease) as keep:
                        watch.wait_for(f"value{number}")
                        keep.wait_for("keepalived")


class MemberList(unittest.TestCase):
    def test_it_is_requested_with_a_login(self) -> None:
        with Cluster([STRATAD], level="3.7") as cluster:
            member = cluster.members[0]
            for command in ("user add root:r", "user grant-role root root", "user add sync:s", "auth enable"):
                must(member.endpoint, *command.split())
            self.assertIn(member.endpoint, must(member.endpoint, "--user=root:r", "endpoint", "status", "--cluster"))
            self.assertIn("user name is empty", run(member.endpoint, "endpoint", "status", "--cluster").stderr)

            sync = "--endpoints-auto-sync-interval=100ms"
            with StandIn(STRATAD, "grpc-proxy", member.endpoint, [sync, "--advertise-client-url="]) as anonymous:
                wait("a warning", lambda: "set --endpoints-auto-sync-user" in anonymous.log(), PATIENCE_S)
                self.assertIn(member.name, must(anonymous.endpoint, "--user=root:r", "member", "list"))

            # This proxy can serve without the gateway only if it has synced its endpoints.
            login = "--endpoints-auto-sync-user=sync:s"
            with StandIn(STRATAD, "gateway", member.endpoint) as gateway, \
                    StandIn(STRATAD, "grpc-proxy", gateway.endpoint, [sync, login]) as proxy:
                def serves() -> bool:
                    return run(proxy.endpoint, "--user=root:r", "--command-timeout=2s", "get", "a").returncode == 0

                def serves_without_the_gateway() -> bool:
                    wait("the proxy to connect", serves, PATIENCE_S, proxy.log)
                    time.sleep(0.3)  # three intervals of the sync
                    gateway.kill()
                    served = serves()
                    gateway.start()
                    return served
                wait("the sync", serves_without_the_gateway, PATIENCE_S, proxy.log)
                self.assertIn("user name is empty", run(proxy.endpoint, "get", "a").stderr)


if __name__ == "__main__":
    unittest.main()
