"""Long-running commands outlive expired tokens, changes of users and restarts: tokens_test.py STRATAD STRATACTL"""
import contextlib
import signal
import unittest

from stratactl import PATIENCE_S, STRATAD, Running, must

from cluster import Cluster, Member, wait
from server import ETCD, ETCD_3_5, Server
from standing_before import StandIn

ROOT = "--user=root:secret"
TTL = "15"


def enable_auth(endpoint: str) -> None:
    must(endpoint, "user", "add", "root:secret")
    must(endpoint, "user", "grant-role", "root", "root")
    must(endpoint, "auth", "enable")


class Commands:
    """One of each long-running command at `endpoint`. `name` keeps their keys apart from those of other sets."""

    def __init__(self, stack: contextlib.ExitStack, endpoint: str, name: str, mirror: Server) -> None:
        def start(*arguments: str) -> Running:
            return stack.enter_context(Running(endpoint, ROOT, *arguments))

        self.name = name
        self.mirror = mirror
        self.watch = start("watch", "--prefix", "key/", "--rev=1")
        self.copy = start("make-mirror", "--prefix=key/", f"--dest-prefix={name}/", mirror.endpoint)
        self.keep = start("lease", "keep-alive", must(endpoint, ROOT, "lease", "grant", TTL).split()[1])
        self.holder = start("lock", f"--ttl={TTL}", f"{name}-lock")
        self.leader = start("elect", f"{name}-election", "first")
        self.holder.wait_for(f"{name}-lock/")
        self.leader.wait_for("first")
        self.waiter = start("lock", f"--ttl={TTL}", f"{name}-lock")
        self.successor = start("elect", f"{name}-election", "second")
        self.observer = start("elect", "--listen", f"{name}-election")
        self.observer.wait_for("first")
        for queue in (f"{name}-lock/", f"{name}-election/"):
            wait(f"two in {queue}", lambda: must(endpoint, ROOT, "get", "--prefix", queue).count(queue) == 2,
                 PATIENCE_S)

    def wait_for_key(self, number: int) -> None:
        self.watch.wait_for(f"key/{number}\n")
        wait(f"key {number} in the mirror", lambda: must(self.mirror.endpoint, "get", f"{self.name}/{number}"),
             PATIENCE_S, self.copy.output)


class Tokens(unittest.TestCase):
    def survive(self, member: Member, rounds: int) -> None:
        enable_auth(member.endpoint)
        member.user = "root:secret"
        with contextlib.ExitStack() as stack:
            mirror = stack.enter_context(Server(STRATAD))
            proxy = stack.enter_context(StandIn(STRATAD, "grpc-proxy", member.endpoint))
            sets = [Commands(stack, member.endpoint, "direct", mirror),
                    Commands(stack, proxy.endpoint, "proxied", mirror)]
            for number in range(rounds):
                # A restart invalidates simple tokens, a new user invalidates a JWT.
                must(member.endpoint, ROOT, "user", "add", f"user{number}:x")
                member.kill()
                member.start()
                must(member.endpoint, ROOT, "put", f"key/{number}", "value")
                for commands in sets:
                    commands.wait_for_key(number)
            renewals = [commands.keep.output().count("keepalived") for commands in sets]
            for commands, before in zip(sets, renewals):
                self.assertEqual(commands.watch.output(), "".join(f"PUT\nkey/{n}\nvalue\n" for n in range(rounds)))
                commands.keep.wait_for("keepalived", before + 1)
                self.assertEqual(commands.waiter.output() + commands.successor.output(), "")
                for first in (commands.holder, commands.leader):
                    first.process.send_signal(signal.SIGINT)
                    self.assertEqual(first.process.wait(PATIENCE_S), 0, first.output())
                commands.waiter.wait_for("-lock/")
                commands.successor.wait_for("second")
                commands.observer.wait_for("second")

    def test_simple_tokens(self) -> None:
        with Cluster([STRATAD], level="3.7") as cluster:
            self.survive(cluster.members[0], rounds=4)

    def test_simple_tokens_of_etcd(self) -> None:
        for binary in (ETCD, ETCD_3_5):
            with self.subTest(binary), Cluster([binary]) as cluster:
                self.survive(cluster.members[0], rounds=1)

    def test_jwt(self) -> None:
        cluster = Cluster([STRATAD], level="3.7")
        member = cluster.members[0]
        (member.root / "hmac").write_text("shared")
        member.flags.append(f"--auth-token=jwt,priv-key={member.root / 'hmac'},sign-method=HS256,ttl=3s")
        with cluster:
            self.survive(member, rounds=4)

    def test_a_watch_ends_when_its_user_is_gone(self) -> None:
        with Cluster([STRATAD], level="3.7") as cluster:
            member = cluster.members[0]
            must(member.endpoint, "put", "key", "public")
            must(member.endpoint, "user", "add", "ann:a")
            enable_auth(member.endpoint)
            must(member.endpoint, ROOT, "user", "grant-role", "ann", "root")
            with StandIn(STRATAD, "grpc-proxy", member.endpoint, ["--endpoints-auto-sync-user=root:secret"]) as proxy, \
                    Running(proxy.endpoint, ROOT, "watch", "key", "--rev=1") as root, \
                    Running(proxy.endpoint, "--user=ann:a", "watch", "key", "--rev=1") as ann:
                root.wait_for("public")
                ann.wait_for("public")
                must(member.endpoint, ROOT, "user", "delete", "ann")
                member.kill()
                member.start()
                must(member.endpoint, ROOT, "put", "key", "private")
                root.wait_for("private")
                self.assertEqual(ann.process.wait(PATIENCE_S), 5)
                self.assertNotIn("private", ann.output())


if __name__ == "__main__":
    unittest.main()
