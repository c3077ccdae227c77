"""`stratad grpc-proxy start` before members of etcd and of ours: grpc_proxy_test.py STRATAD"""
import json
import os
import pathlib
import re
import subprocess
import sys
import time
import unittest
import urllib.error
import urllib.request

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

import certificates
import server
from cluster import Cluster, wait
from server import ETCD, ETCD_3_5, ETCDCTL, ETCDCTL_3_5, Server, clean_environment
from standing_before import StandIn

STRATAD = os.path.abspath(sys.argv.pop(1))
MEMBERS = (ETCD, ETCD_3_5, STRATAD)
ROOT, ANN, BOB = "--user=root:r", "--user=ann:a", "--user=bob:b"


def proxy_of(member: Server, *flags: str) -> StandIn:
    return StandIn(STRATAD, "grpc-proxy", member.endpoint, flags)


def metric(endpoint: str, path: str, name: str) -> float:
    with urllib.request.urlopen(f"http://{endpoint}{path}", timeout=10) as answer:
        text = answer.read().decode()
    found = re.search(rf"^{name} (\S+)$", text, re.MULTILINE)
    assert found, f"no {name} in {text[:500]}"
    return float(found.group(1))


class Watch:
    """`etcdctl watch`, with `lines` as what it is told interactively."""

    def __init__(self, subject: Server, *arguments: str, lines: str = "") -> None:
        self.log = subject.root / f"watch-{time.monotonic_ns()}"
        with open(self.log, "wb") as output:
            self.process = subprocess.Popen(
                [ETCDCTL, f"--endpoints={subject.endpoint}", "watch", *arguments, *(["-i"] if lines else [])],
                stdin=subprocess.PIPE, stdout=output, stderr=output, env=clean_environment())
        assert self.process.stdin
        if lines:
            self.process.stdin.write(lines.encode())
            self.process.stdin.flush()

    def told(self) -> str:
        return self.log.read_text()

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        assert self.process.stdin
        self.process.stdin.close()


def story(subject: Server, etcdctl: str) -> "list[str]":
    """What a client sees of the API, without what differs from run to run."""
    steps = [
        ("put", "a", "1"), ("get", "a"), ("put", "a", "2", "--prev-kv"), ("get", "a", "--rev=2"),
        ("get", "", "--prefix", "--keys-only"), ("get", "a", "--consistency=s"), ("del", "a", "--prev-kv"),
        ("get", "a", "--consistency=s"), ("put", "", "x"), ("get", "a", "--rev=99"),
        ("lease", "grant", "600"), ("lease", "timetolive", "1"), ("lease", "revoke", "1"), ("lease", "list"),
        ("user", "add", "u", "--new-user-password=p"), ("user", "list"), ("role", "add", "r"),
        ("role", "grant-permission", "r", "read", "k", "l"), ("role", "get", "r"),
        ("endpoint", "health"), ("alarm", "list"), ("defrag",), ("compaction", "3"), ("get", "a", "--rev=2"),
        ("lock", "l", "true"),
    ]
    lines = []
    for step in steps:
        done = subprocess.run([etcdctl, f"--endpoints={subject.endpoint}", *step], input=b"", capture_output=True,
                              timeout=30, env=clean_environment(), check=False)
        text = re.sub(r'{"level":.*\n', "", (done.stdout + done.stderr).decode())  # its log
        text = re.sub(r"\b[0-9a-f]{14,16}\b|took = \S+|took \S+|127.0.0.1:\d+|\d{4}-\d\d-\d\dT\S+", "#", text)
        lines.append(f"{' '.join(step)}: {done.returncode} {text}")
    done = subprocess.run([etcdctl, f"--endpoints={subject.endpoint}", "txn"], capture_output=True, timeout=30,
                          input=b'value("t") = ""\n\nput t 1\nget t\n\nput t 2\nget t\n\n', env=clean_environment(),
                          check=False)
    return lines + [f"txn: {done.returncode} {done.stdout.decode()}"]


class Api(unittest.TestCase):
    maxDiff = None

    def test_as_without_it(self) -> None:
        for binary in MEMBERS:
            for etcdctl in (ETCDCTL, ETCDCTL_3_5):
                with self.subTest(binary=binary, etcdctl=etcdctl):
                    with Server(binary) as member:
                        direct = story(member, etcdctl)
                    with Server(binary) as member, proxy_of(member) as proxy:
                        self.assertEqual(story(proxy, etcdctl), direct)

    def test_streams(self) -> None:
        for binary in MEMBERS:
            with self.subTest(binary), Server(binary) as member, proxy_of(member) as proxy:
                lease = proxy.must("lease", "grant", "5").split()[1]
                self.assertIn("keepalived with TTL(5)", proxy.must("lease", "keep-alive", "--once", lease))
                gone = proxy.ctl("lease", "keep-alive", "--once", "123")
                self.assertIn(b"requested lease not found", gone.stdout + gone.stderr)
                saved = proxy.root / "saved.db"
                proxy.must("put", "a", "1")
                proxy.must("snapshot", "save", str(saved))
                self.assertIn(", 2, ", proxy.must("snapshot", "status", str(saved)))

    def test_members_are_the_proxy(self) -> None:
        with Server(STRATAD) as member:
            with proxy_of(member) as proxy:
                self.assertIn(proxy.endpoint, proxy.must("member", "list"))
            with proxy_of(member, "--advertise-client-url=") as proxy:
                self.assertIn(server.ADVERTISED_CLIENT, proxy.must("member", "list"))
            flags = ("--resolver-prefix=___proxies", "--resolver-ttl=5")
            with proxy_of(member, *flags) as one, StandIn(ETCD, "grpc-proxy", member.endpoint, flags) as other:

                def both() -> bool:
                    return all(each.endpoint in one.must("member", "list") for each in (one, other))
                wait("both are listed by ours", both)
                wait("and by etcd's", lambda: one.endpoint in other.must("member", "list"))
                one.stop()
                self.assertNotIn(one.endpoint, member.must("get", "___proxies", "--prefix"))

    def test_namespace(self) -> None:
        for binary in (ETCD, STRATAD):
            with self.subTest(binary), Server(binary) as member, proxy_of(member, "--namespace=ns/") as proxy:
                member.must("put", "a", "outside")
                member.must("put", "nt", "outside")
                proxy.must("put", "a", "1")
                self.assertEqual(proxy.must("get", "", "--prefix"), "a\n1\n")
                self.assertEqual(proxy.must("get", "\x01", "--from-key"), "a\n1\n")
                self.assertEqual(member.must("get", "ns/", "--prefix"), "ns/a\n1\n")
                watch = Watch(proxy, "", "--prefix")
                self.addCleanup(watch.close)

                def seen() -> bool:
                    member.must("put", "a", "no")
                    member.must("put", "ns/b", "yes")
                    return "PUT\nb\nyes\n" in watch.told()
                wait("the event", seen)
                self.assertNotIn("no", watch.told())
                self.assertEqual(proxy.must("del", "", "--prefix"), "2\n")
                self.assertEqual(member.must("get", "a"), "a\nno\n")
                held = subprocess.run([ETCDCTL, f"--endpoints={proxy.endpoint}", "lock", "l", "--", ETCDCTL,
                                       f"--endpoints={member.endpoint}", "get", "--prefix", "ns/l/", "--keys-only"],
                                      capture_output=True, text=True, timeout=20, env=clean_environment(), check=True)
                self.assertIn("ns/l/", held.stdout)

    def test_plain_paths(self) -> None:
        with Server(STRATAD) as member, proxy_of(member) as proxy:
            for path in ("/health", "/proxy/health"):
                with urllib.request.urlopen(f"http://{proxy.endpoint}{path}", timeout=10) as answer:
                    self.assertEqual(json.load(answer)["health"], "true")
            self.assertEqual(metric(proxy.endpoint, "/metrics", "etcd_server_has_leader"), 1)
            proxy.must("get", "a", "--consistency=s")
            self.assertEqual(metric(proxy.endpoint, "/proxy/metrics", "etcd_grpc_proxy_cache_misses_total"), 1)
            proxy.put("a", "1")  # JSON
            self.assertEqual(member.must("get", "a"), "a\n1\n")
            member.kill()
            with self.assertRaises(urllib.error.HTTPError) as refused:
                urllib.request.urlopen(f"http://{proxy.endpoint}/health", timeout=10)
            self.assertEqual((refused.exception.code, json.load(refused.exception)["health"]), (503, "false"))


class Watches(unittest.TestCase):
    def test_ten_thousand_are_one(self) -> None:
        with Server(STRATAD) as member, proxy_of(member) as proxy:
            watches = [Watch(proxy, lines="watch k\n" * 1000) for _ in range(10)]
            for watch in watches:
                self.addCleanup(watch.close)

            def watched() -> float:
                return metric(proxy.endpoint, "/proxy/metrics", "etcd_grpc_proxy_watchers_coalescing_total")
            wait("10,000 watchers", lambda: watched() == 9999, 60, why=lambda: str(watched()))
            self.assertEqual(metric(member.endpoint, "/metrics", "etcd_debugging_mvcc_watcher_total"), 1)
            member.must("put", "k", "v")
            for watch in watches:
                # Its lines are mixed: etcdctl prints them from many threads.
                wait("all events", lambda: watch.told().count("PUT\n") == 1000, 60,
                     why=lambda: str(watch.told().count("PUT")))
            for watch in watches:
                watch.close()
            wait("no watcher", lambda: metric(member.endpoint, "/metrics", "etcd_debugging_mvcc_watcher_total") == 0)

    def test_history_and_compaction(self) -> None:
        for binary in MEMBERS:
            with self.subTest(binary), Server(binary) as member, proxy_of(member) as proxy:
                for number in range(5):
                    member.must("put", "k", str(number))
                watch = Watch(proxy, "k", "--rev=3", "--prev-kv")
                self.addCleanup(watch.close)
                wait("the past", lambda: watch.told().count("PUT") == 4, why=watch.told)
                self.assertTrue(watch.told().startswith("PUT\nk\n0\nk\n1\nPUT\nk\n1\nk\n2\n"), watch.told())
                member.must("compaction", "5")
                late = Watch(proxy, "k", "--rev=3")
                self.addCleanup(late.close)
                wait("the refusal", lambda: "compacted" in late.told(), why=late.told)

    def test_members_die_and_clients_go_on(self) -> None:
        for binary in (ETCD_3_5, STRATAD):
            with self.subTest(binary), Cluster([binary] * 3) as cluster:
                with StandIn(STRATAD, "grpc-proxy", cluster.endpoints()) as proxy:
                    watch = Watch(proxy, "k", "--rev=1")
                    self.addCleanup(watch.close)
                    written = []
                    for round_ in range(3):
                        victim = cluster.members[round_]
                        victim.kill()
                        for _ in range(5):
                            value = f"v{len(written)}"
                            wait("a put", lambda: proxy.ctl("put", "k", value).returncode == 0)
                            written.append(value)
                        victim.start()
                    expected = "".join(f"PUT\nk\n{value}\n" for value in written)
                    wait("all events", lambda: watch.told().endswith(f"{written[-1]}\n"), why=watch.told)
                    # A put that timed out may have been made, and is made again then.
                    once = re.sub(r"(PUT\nk\n\S+\n)\1+", r"\1", watch.told())
                    self.assertEqual(once, expected)


class Users(unittest.TestCase):
    def secure(self, member: Server) -> None:
        for name, secret in (("root", "r"), ("ann", "a"), ("bob", "b")):
            member.must("user", "add", name, f"--new-user-password={secret}")
            member.must("role", "add", name)
            member.must("user", "grant-role", name, name)
        member.must("role", "grant-permission", "ann", "readwrite", "a", "b")
        member.must("role", "grant-permission", "bob", "readwrite", "b", "c")
        member.must("auth", "enable")

    def test_one_does_not_see_the_others(self) -> None:
        for binary in MEMBERS:
            with self.subTest(binary), Server(binary) as member, proxy_of(member) as proxy:
                self.secure(member)
                proxy.must("put", "a", "hers", ANN)
                proxy.must("put", "b", "his", BOB)
                read = ("get", "a", "--consistency=s")
                # With one token, so that the second answer is from the cache.
                token = json.loads(urllib.request.urlopen(
                    f"http://{proxy.endpoint}/v3/auth/authenticate", b'{"name":"ann","password":"a"}').read())["token"]
                body = b'{"key":"YQ==","serializable":true}'
                for _ in range(3):
                    request = urllib.request.Request(f"http://{proxy.endpoint}/v3/kv/range", body,
                                                     {"Authorization": token})
                    self.assertIn(b"aGVycw==", urllib.request.urlopen(request).read())
                self.assertGreater(metric(proxy.endpoint, "/proxy/metrics", "etcd_grpc_proxy_cache_hits_total"), 0)
                self.assertIn(b"permission denied", proxy.ctl(*read, BOB).stderr)
                self.assertNotEqual(proxy.ctl(*read).returncode, 0)
                with self.assertRaises(urllib.error.HTTPError):
                    urllib.request.urlopen(f"http://{proxy.endpoint}/v3/kv/range", body)

                hers = Watch(proxy, "a", ANN)
                his = Watch(proxy, "a", BOB)
                nobodys = Watch(proxy, "a")
                for watch in (hers, his, nobodys):
                    self.addCleanup(watch.close)

                def seen() -> bool:
                    proxy.must("put", "a", "more", ANN)
                    return "more" in hers.told()
                wait("her event", seen)
                wait("his refusal", lambda: "permission denied" in his.told(), why=his.told)
                self.assertNotIn("more", his.told() + nobodys.told())


class Secured(unittest.TestCase):
    def test_tls_on_both_sides(self) -> None:
        root = server.scratch("strata-proxy-tls-")
        authority = certificates.Authority(root / "ca")
        pair = authority.issue("server", hosts=["127.0.0.1", "localhost"])
        own = (f"--cert-file={pair.cert}", f"--key-file={pair.key}")
        for binary in (ETCD_3_5, STRATAD):
            port = server.free_port()
            url = f"https://127.0.0.1:{port}"
            member = Server(binary, flags=(*own, f"--listen-client-urls={url}", f"--advertise-client-urls={url}"))
            self.addCleanup(member.close)
            member.launch()
            proxy = StandIn(STRATAD, "grpc-proxy", url, (*own, f"--cacert={authority.cert}"))
            self.addCleanup(proxy.close)
            proxy.launch()

            def healthy() -> bool:
                return proxy.ctl(f"--cacert={authority.cert}", "put", "a", "1").returncode == 0
            with self.subTest(binary):
                wait("a put", healthy, why=proxy.log_tail)
                self.assertEqual(proxy.must(f"--cacert={authority.cert}", "get", "a"), "a\n1\n")
                self.assertNotEqual(proxy.ctl("--command-timeout=2s", "get", "a").returncode, 0)

    def test_a_certificate_with_a_name_is_refused(self) -> None:
        root = server.scratch("strata-proxy-name-")
        pair = certificates.Authority(root / "ca").issue("root")
        done = subprocess.run([STRATAD, "grpc-proxy", "start", f"--cert={pair.cert}", f"--key={pair.key}",
                               f"--listen-addr=127.0.0.1:{server.free_port()}"],
                              capture_output=True, text=True, timeout=20, env=clean_environment(), check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn("non empty Common Name (root)", done.stderr)


if __name__ == "__main__":
    unittest.main()
