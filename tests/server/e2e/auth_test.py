"""Users and roles, beyond single calls: auth_test.py STRATAD

Directories that a secured etcd leaves and gets back, a cluster of both, tokens of
both kinds, certificates, watches whose user loses the right, and what of all this
is in a log.
"""
import base64
import concurrent.futures
import json
import os
import pathlib
import signal
import subprocess
import sys
import time
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

import certificates
import cluster
import gateway
import server
from server import ETCD, ETCD_3_5, Server

STRATAD = os.path.abspath(sys.argv.pop(1))
ROOT = "root:top-secret"
ANN = "--user=ann:ann-secret"
WAIT_S = 15


def secure(member: Server) -> None:
    """root, and ann who may do everything with keys that begin with "a"."""
    member.must("user", "add", "root", "--new-user-password=top-secret")
    member.must("user", "grant-role", "root", "root")
    member.must("user", "add", "ann", "--new-user-password=ann-secret")
    member.must("role", "add", "a")
    member.must("role", "grant-permission", "a", "readwrite", "a", "b")
    member.must("user", "grant-role", "ann", "a")
    member.must("put", "secret", "1")
    member.must("auth", "enable")
    member.user = ROOT


def error_of(done: "subprocess.CompletedProcess[bytes]") -> str:
    """What etcdctl was refused with; empty: it was not."""
    return done.stderr.decode() if done.returncode != 0 else ""


class Directories(unittest.TestCase):
    """A directory in which auth is on goes to and fro."""

    def to_and_fro(self, etcd: str, level: str) -> None:
        data = server.scratch("strata-auth-") / "data"
        with Server(etcd, data_dir=data, level=level) as member:
            secure(member)
            member.stop()
        for binary in (STRATAD, etcd, STRATAD):
            member = Server(binary, data_dir=data, level=level)
            member.user = ROOT
            with member:
                self.assertIn("permission denied", error_of(member.ctl("get", "secret", ANN)), binary)
                member.must("put", "a1", binary, ANN)
                self.assertEqual(member.must("get", "secret"), "secret\n1\n")
                member.user = ""
                self.assertIn("user name is empty", error_of(member.ctl("get", "a1")))
                member.user = ROOT
                name = f"user{member.client_port}"
                member.must("user", "add", name, "--new-user-password=x")
                member.must("user", "grant-role", name, "a")
                member.must("put", "a2", "x", f"--user={name}:x")
                member.stop()

    def test_of_3_4(self) -> None:
        self.to_and_fro(ETCD, "3.4")

    def test_of_3_5(self) -> None:
        self.to_and_fro(ETCD_3_5, "3.5")


class Clusters(unittest.TestCase):
    """Whoever is asked, and whoever leads, the same may do the same."""

    def all_alike(self, etcd: str, level: str) -> None:
        with cluster.Cluster([etcd, STRATAD, STRATAD], level=level) as some:
            secure(some.members[0])
            for member in some.members:
                member.user = ROOT
            for leader in some.members[:2]:
                if some.leader() is not leader:
                    some.leader().must("move-leader", f"{leader.id():x}", f"--endpoints={some.endpoints()}")
                    cluster.wait("the new leader", lambda wanted=leader: some.leader() is wanted)
                for number, member in enumerate(some.members):
                    member.must("role", "grant-permission", "a", "read", f"r{number}")
                    member.must("put", f"a{number}", "x", ANN)
                    self.assertIn("permission denied", error_of(member.ctl("put", "secret", "x", ANN)))
                    self.assertIn("invalid user ID or password", error_of(member.ctl("get", "a1", "--user=ann:x")))
            # One login is good for every member.
            status, text = gateway.Gateway(some.members[1].client_port).call(
                "POST", "/v3/auth/authenticate", {"name": "ann", "password": "ann-secret"})
            self.assertEqual(status, 200, text)
            headers = {"Authorization": json.loads(text)["token"]}
            for member in some.members:
                status, text = gateway.Gateway(member.client_port).call(
                    "POST", "/v3/kv/range", {"key": gateway.encoded("a1")}, headers)
                self.assertEqual(status, 200, f"{member.binary}: {text}")
            hashes = cluster.wait("equal hashes", lambda: self.equal_hashes(some), WAIT_S)
            print(f"{level}: {hashes}", flush=True)

    @staticmethod
    def equal_hashes(some: cluster.Cluster) -> "set[int] | None":
        hashes = {json.loads(member.must("endpoint", "hashkv", "--write-out=json"))[0]["HashKV"]["hash"]
                  for member in some.members}
        return hashes if len(hashes) == 1 else None

    def test_with_3_4(self) -> None:
        self.all_alike(ETCD, "3.4")

    def test_with_3_5(self) -> None:
        self.all_alike(ETCD_3_5, "3.5")


class Watches(unittest.TestCase):
    def test_ends_when_its_user_loses_the_right(self) -> None:
        with Server(STRATAD) as member:
            secure(member)
            output = member.root / "watched"
            with open(output, "wb") as file:
                watch = subprocess.Popen([server.ETCDCTL, f"--endpoints={member.endpoint}", "watch", "a", "b", ANN],
                                         stdin=subprocess.DEVNULL, stdout=file, stderr=file,
                                         env=server.clean_environment())
            try:
                cluster.wait("the watch", lambda: "PUT" in output.read_text()
                             or member.ctl("put", "a1", "seen") is None, WAIT_S)
                member.must("user", "revoke-role", "ann", "a")
                # Without one more event.
                cluster.wait("its end", lambda: "canceled by the server" in output.read_text(), WAIT_S,
                             output.read_text)
                member.must("put", "a1", "unseen")
                self.assertNotIn("unseen", output.read_text())
            finally:
                watch.kill()
                watch.wait()


class Locks(unittest.TestCase):
    def test_who_loses_the_right_leaves_the_queue(self) -> None:
        with Server(STRATAD) as member:
            secure(member)

            def call_as(name: str, password: str, path: str, body: dict[str, str]) -> "tuple[int, str]":
                client = gateway.Gateway(member.client_port)
                token = client.must("/v3/auth/authenticate", {"name": name, "password": password})["token"]
                return client.call("POST", path, body, {"Authorization": token})

            def claimed() -> int:
                return len(member.must("get", "a/", "--prefix", "--keys-only").split())

            name = {"name": gateway.encoded("a")}
            status, text = call_as("root", "top-secret", "/v3/lock/lock", name)
            self.assertEqual(status, 200, text)
            with concurrent.futures.ThreadPoolExecutor(1) as pool:
                waiting = pool.submit(call_as, "ann", "ann-secret", "/v3/lock/lock", name)
                cluster.wait("ann behind root", lambda: claimed() == 2, WAIT_S)
                member.must("user", "revoke-role", "ann", "a")
                call_as("root", "top-secret", "/v3/lock/unlock", {"key": json.loads(text)["key"]})
                status, text = waiting.result()
            self.assertNotEqual(status, 200)
            self.assertIn("permission denied", text)
            cluster.wait("an empty queue", lambda: claimed() == 0, WAIT_S)


class Certificates(unittest.TestCase):
    """A client's common name is its user, for gRPC alone."""

    def test_names_its_user(self) -> None:
        directory = server.scratch("strata-names-")
        authority = certificates.Authority(directory / "ca")
        serves = authority.issue("server", hosts=["127.0.0.1", "localhost"], common_name="root")
        ann = authority.issue("ann")
        port = server.free_port()
        flags = [f"--listen-client-urls=https://127.0.0.1:{port}", f"--cert-file={serves.cert}",
                 f"--key-file={serves.key}", f"--trusted-ca-file={authority.cert}", "--client-cert-auth"]

        class TlsServer(Server):
            pair = serves

            def ctl(self, *arguments: str, stdin: bytes = b"") -> "subprocess.CompletedProcess[bytes]":
                return subprocess.run(
                    [server.ETCDCTL, f"--endpoints=https://{self.endpoint}", f"--cacert={authority.cert}",
                     f"--cert={self.pair.cert}", f"--key={self.pair.key}", *arguments],
                    input=stdin, capture_output=True, env=server.clean_environment(), timeout=WAIT_S)

        with TlsServer(STRATAD, flags=flags, client_port=port) as member:
            secure(member)
            member.pair = ann
            member.must("put", "a1", "x")
            self.assertIn("permission denied", error_of(member.ctl("put", "secret", "x")))
            # A token is asked first.
            member.must("put", "secret", "x", "--user=" + ROOT)
            # The gateway's clients may all come through one proxy: the name is not theirs.
            body = json.dumps({"key": base64.b64encode(b"a1").decode()})
            for http in ("--http1.1", "--http2"):
                asked = subprocess.run(
                    ["curl", "-sS", http, "--cacert", str(authority.cert), "--cert", str(serves.cert), "--key",
                     str(serves.key), "-d", body, f"https://127.0.0.1:{port}/v3/kv/range"],
                    stdin=subprocess.DEVNULL, capture_output=True, timeout=WAIT_S)
                self.assertIn(b"user name is empty", asked.stdout, http)


class JwtTokens(unittest.TestCase):
    def test_any_member_with_the_key_knows_them(self) -> None:
        directory = server.scratch("strata-jwt-")
        secret, shared = directory / "key", directory / "key.pub"
        for command in (["genrsa", "-out", secret, "2048"], ["rsa", "-in", secret, "-pubout", "-out", shared]):
            subprocess.run(["openssl", *map(str, command)], check=True, capture_output=True)
        flags = [f"--auth-token=jwt,pub-key={shared},priv-key={secret},sign-method=RS256,ttl=1m"]
        tokens = []
        for binary in (ETCD, STRATAD):
            with Server(binary, flags=flags) as member:
                secure(member)
                client = gateway.Gateway(member.client_port)
                for _ in range(2):
                    answer = client.must("/v3/auth/authenticate", {"name": "ann", "password": "ann-secret"})
                    tokens.append(answer["token"])
                # Its own, and those of the other's.
                for token in tokens:
                    # etcd 3.4.23 does not know the usual word in front.
                    word = "Bearer " if binary == STRATAD else ""
                    status, text = client.call("POST", "/v3/kv/put", {"key": gateway.encoded("a1")},
                                               {"Authorization": word + token})
                    self.assertEqual(status, 200, text)
                status, text = client.call("POST", "/v3/kv/put", {"key": gateway.encoded("a1")},
                                           {"Authorization": tokens[0] + "x"})
                self.assertIn("invalid auth token", text)

    def test_a_wrong_key_is_named_and_nothing_is_made(self) -> None:
        data = server.scratch("strata-jwt-") / "data"
        url = f"http://127.0.0.1:{server.free_port()}"
        done = subprocess.run([STRATAD, f"--data-dir={data}", "--auth-token=jwt,sign-method=RS256,priv-key=/none",
                               f"--listen-client-urls={url}", f"--advertise-client-urls={url}"],
                              stdin=subprocess.DEVNULL, capture_output=True, timeout=WAIT_S)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(b"/none", done.stdout + done.stderr)
        self.assertFalse(data.exists())


class Secrets(unittest.TestCase):
    def test_are_in_no_log(self) -> None:
        with Server(STRATAD, flags=["--log-level=debug", "--warning-apply-duration=1ns"], level="3.5") as member:
            secure(member)
            client = gateway.Gateway(member.client_port)
            token = client.must("/v3/auth/authenticate", {"name": "ann", "password": "ann-secret"})["token"]
            client.call("POST", "/v3/kv/range", {"key": gateway.encoded("secret")}, {"Authorization": token})
            client.call("POST", "/v3/kv/range", {"key": gateway.encoded("a")}, {"Authorization": "wrong-" + token})
            member.must("user", "passwd", "ann", "--interactive=false", stdin=b"other-secret\n")
            member.process.send_signal(signal.SIGTERM)
            member.process.wait(WAIT_S)
            log = member.log()
            self.assertIn("ann", log)
            wal = b"".join(path.read_bytes() for path in (member.data_dir / "member" / "wal").iterdir())
            for secret in ("ann-secret", "top-secret", "other-secret"):
                self.assertNotIn(secret, log)
                self.assertNotIn(secret.encode(), wal)
            for part in (token, token.split(".")[0], "$2a$"):
                self.assertNotIn(part, log)


class Logins(unittest.TestCase):
    def test_a_thousand_at_once_leave_room_for_others(self) -> None:
        """All of one user: one password check, and a thousand answers."""
        with Server(STRATAD) as member:
            secure(member)
            clients = [gateway.Gateway(member.client_port) for _ in range(50)]
            body = json.dumps({"name": "ann", "password": "ann-secret"})
            began = time.monotonic()
            tokens = set()
            for _ in range(20):
                for client in clients:
                    client.connection.request("POST", "/v3/auth/authenticate", body)
                for client in clients:
                    tokens.add(json.loads(client.connection.getresponse().read())["token"])
            self.assertEqual(len(tokens), 1000)
            print(f"1,000 logins in {time.monotonic() - began:.1f} s", flush=True)


if __name__ == "__main__":
    unittest.main(verbosity=2)
