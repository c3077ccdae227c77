"""stratactl certs, auth setup with a certificate, and stratad --check-config."""
import shlex
import shutil
import socket
import unittest

from programs import STRATACTL, STRATAD, run, server

import cluster


class Case(unittest.TestCase):
    def setUp(self):
        self.root = server.scratch("strata-certs-")
        self.addCleanup(shutil.rmtree, self.root)
        self.dir = self.root / "our certs"

    def expect(self, done, code, pattern=""):
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        self.assertRegex(done.stdout + done.stderr, pattern or "^")
        return done.stdout

    def certs(self, *words):
        return run(STRATACTL, "certs", "--dir", self.dir, *words)

    def create(self, *words):
        """Returns the flags that it prints."""
        return shlex.split(self.expect(self.certs(*words), 0).split("flags:\n")[1].replace("\\\n", ""))

    def files(self):
        return {path: path.is_file() and path.read_bytes() for path in self.root.rglob("*")}

    def openssl(self, *words):
        return self.expect(run("openssl", *words), 0)


class CertsTest(Case):
    def verify(self, name, purpose, *more):
        return run("openssl", "verify", "-x509_strict", "-CAfile", self.dir / "ca.crt", "-purpose", purpose, *more,
                   self.dir / f"{name}.crt").returncode == 0

    def test_files(self):
        self.create("member", "a", "10.0.0.1,A.example.com", "*.peers.svc", "[2001:db8::1]")
        self.create("client", "app")
        self.assertEqual({path.name: path.stat().st_mode & 0o777 for path in self.dir.iterdir()},
                         {f"{name}.{kind}": mode for name in ("ca", "a", "app")
                          for kind, mode in (("key", 0o600), ("crt", 0o644))})
        self.assertTrue(self.verify("a", "sslserver") and self.verify("a", "sslclient"))
        self.assertTrue(self.verify("app", "sslclient"))
        self.assertFalse(self.verify("app", "sslserver"))
        self.assertIn("a, a.example.com, *.peers.svc, localhost, 10.0.0.1, 2001:db8::1, 127.0.0.1, ::1",
                      self.expect(self.certs("list"), 0, r"app \| +app \|"))

    def test_mistakes_change_nothing(self):
        for words, why in ((["member", "a", "https://a:2379"], "omit the scheme"), (["member", "a", "10.0.0.256"], ""),
                           (["member", "a", "x,IP:10.0.0.1"], ""), (["client", "../a"], "slash"),
                           (["client", "ca"], "reserved"), (["client", "strata-member"], "reserved"),
                           (["client", "x" * 65], "64"), (["member"], "name"), (["ca", "--days=-1"], "--days")):
            self.expect(self.certs(*words), 128, why)
        self.assertEqual(self.files(), {})
        self.create("member", "a")
        before = self.files()
        for words in (["ca"], ["member", "a"], ["client", "a"]):
            self.expect(self.certs(*words), 1, "exists")
        self.expect(self.certs("renew", "a", "missing"), 1, "missing.crt")
        self.assertEqual(self.files(), before)
        for file in ("ca.key", "ca.crt"):
            (self.dir / file).unlink()
            self.expect(self.certs("member", "b"), 1, f"{file} is missing")
        self.expect(self.certs("ca"), 0)
        self.expect(self.certs("renew"), 1, "issued by another CA")

    def test_renew(self):
        self.expect(self.certs("ca", "--days=10"), 0)
        self.expect(self.certs("member", "a", "10.0.0.1"), 0, "validity is shortened")
        before = self.files()
        self.expect(self.certs("renew", "ca"), 0)
        self.assertTrue(self.verify("a", "sslserver"))
        self.expect(self.certs("renew", "--days=30"), 0, "^Renewed .*a.crt until .*a.crt.1\n$")
        self.expect(self.certs("renew", "a"), 0, "a.crt.2\n$")
        self.assertLessEqual(set(before.values()), set(self.files().values()))
        self.assertTrue(self.verify("a", "sslserver", "-verify_ip", "10.0.0.1"))
        self.openssl("x509", "-checkend", 364 * 86400, "-in", self.dir / "a.crt")
        self.assertEqual(self.openssl("x509", "-noout", "-pubkey", "-in", self.dir / "a.crt"),
                         self.openssl("pkey", "-pubout", "-in", self.dir / "a.key"))

    def test_own_ca(self):
        for key in ("rsa:2048", "ed25519"):
            self.dir = self.root / key
            self.dir.mkdir()
            self.openssl("req", "-x509", "-newkey", key, "-nodes", "-subj", "/CN=own", "-days", "999", "-addext",
                         "keyUsage=critical,keyCertSign", "-keyout", self.dir / "ca.key", "-out", self.dir / "ca.crt")
            self.create("member", "a")
            self.assertTrue(self.verify("a", "sslserver"))

    def test_strata_and_etcd_accept_them(self):
        members = cluster.Cluster([STRATAD, server.ETCD, server.ETCD_3_5], scheme="https")
        self.addCleanup(members.close)
        root = self.create("client", "root")
        app = self.create("client", "app")
        for member in members.members:
            member.flags += self.create("member", member.name)
            member.flags += [f"--{kind}-client-urls=https://{member.endpoint}" for kind in ("listen", "advertise")]
            member.launch()
        for member in members.members:
            member.wait("a put", lambda: run(server.ETCDCTL_3_5, f"--endpoints=https://{member.endpoint}", *root,
                                             "put", "a", "b").returncode == 0, 60)
        strata = members.members[0]
        self.expect(self.certs("renew"), 0)
        ctl = [STRATACTL, f"--endpoints=https://{strata.endpoint}"]
        self.expect(run(*ctl, *app, "auth", "setup"), 128, "common name root")
        self.expect(run(*ctl, *root, "auth", "setup", "--wait=60s"), 0, "^Authentication Enabled")
        self.expect(run(*ctl, *root, "auth", "setup"), 0, "already enabled")
        self.expect(run(*ctl, *root, "member", "drain", "--wait=60s"), 0, "Safe to stop m0")
        for name, admitted in (("m1", True), ("root", False)):
            done = run("curl", "-sf", "--cacert", self.dir / "ca.crt", "--cert", self.dir / f"{name}.crt", "--key",
                       self.dir / f"{name}.key", f"{strata.peer_url}/version")
            self.assertEqual(done.returncode == 0, admitted, name)


class AuthSetupTest(Case):
    def without_a_password(self, binary):
        members = cluster.Cluster([binary], level="3.5")
        self.addCleanup(members.close)
        member, = members.members
        root = self.create("client", "root")
        member.flags += [f"--{kind}-client-urls=https://{member.endpoint}" for kind in ("listen", "advertise")]
        self.create("member", "m0")
        member.flags += [f"--cert-file={self.dir}/m0.crt", f"--key-file={self.dir}/m0.key"]

        def ctl(*words):
            return run(STRATACTL, f"--endpoints=https://{member.endpoint}", *root, *words)

        def setup(*words):
            return ctl("auth", "setup", "--wait=100s", *words)

        self.expect(run(STRATACTL, f"--endpoints=http://{member.endpoint}", *root, "auth", "setup"), 128, "over TLS")
        # With only a CA, the member demands a certificate, but takes no user from it.
        for flags in ([], [f"--trusted-ca-file={self.dir}/ca.crt"]):
            member.flags += flags
            member.launch()
            self.expect(setup(), 2, "stays disabled.*--client-cert-auth")
            self.expect(ctl("user", "list"), 0, "^root\n$")
            # The history has the name, but only if the certificate was verified.
            self.expect(ctl("put", "a", "b"), 0)
            user = "root" if flags and binary == STRATAD else ""
            self.expect(ctl("history", "a", "-n1", "-w", "json"), 0, f'"user":"{user}"')
            member.stop()
        member.flags.append("--client-cert-auth")
        member.launch()
        self.expect(setup(), 0, "^Authentication Enabled")
        self.expect(ctl("user", "list"), 0, "^root\n$")
        self.expect(setup("--password=later"), 2, "run `auth disable`")
        self.expect(ctl("auth", "disable"), 0)
        self.expect(setup("--password=later"), 0, "^Authentication Enabled")
        self.expect(setup(), 0, "already enabled")
        # It disables only what it has enabled itself.
        member.stop()
        member.flags.remove("--client-cert-auth")
        member.launch()
        self.expect(setup(), 2, "is enabled, but the client certificate")
        self.expect(ctl("put", "a", "b"), 1, "user name is empty")

    def test_strata(self):
        self.without_a_password(STRATAD)

    def test_etcd(self):
        self.without_a_password(server.ETCD_3_5)

    def test_followers_that_lag(self):
        members = cluster.Cluster([STRATAD] * 3, level="3.5", scheme="https")
        self.addCleanup(members.close)
        root = self.create("client", "root")
        for member in members.members:
            member.flags += self.create("member", member.name) + ["--bcrypt-cost=4"]
            member.flags += [f"--{kind}-client-urls=https://{member.endpoint}" for kind in ("listen", "advertise")]
            member.launch()
        endpoints = [f"--endpoints=https://{member.endpoint}" for member in members.members]
        for _ in range(30):
            self.expect(run(STRATACTL, *endpoints, *root, "auth", "setup", "--wait=60s"), 0, "^Authentication Enabled")
            self.expect(run(STRATACTL, endpoints[0], *root, "put", "catch", "up"), 0)
            self.expect(run(STRATACTL, endpoints[0], *root, "auth", "disable"), 0)


class CheckConfigTest(Case):
    def setUp(self):
        super().setUp()
        self.client, self.peer = (f"127.0.0.1:{server.free_port()}" for _ in range(2))
        self.flags = ["--name=a", f"--data-dir={self.root}/new/data", f"--log-outputs={self.root}/logs/log",
                      f"--listen-client-urls=https://{self.client}", f"--advertise-client-urls=https://{self.client}",
                      f"--listen-peer-urls=https://{self.peer}", f"--initial-advertise-peer-urls=https://{self.peer}"]
        self.tls = self.create("member", "a")

    def check(self, *flags, **variables):
        before = self.files()
        done = run(STRATAD, "--check-config", *self.flags, *flags, **variables)
        self.assertEqual(self.files(), before)
        return done

    def test_valid(self):
        with socket.create_server(("127.0.0.1", int(self.client.split(":")[1]))):
            done = self.check(*self.tls)
        self.assertEqual((done.returncode, done.stdout, done.stderr), (0, "The configuration is valid.\n", ""))
        self.expect(self.check("--auto-tls", "--peer-auto-tls"), 0)

    def test_warnings(self):
        self.expect(self.check(*self.tls, ETCD_NAMEE="x"), 0, "Warning: unrecognized environment variable ETCD_NAMEE")
        self.expect(self.check(*self.tls, "--unsafe-no-fsync"), 0, "Warning: --unsafe-no-fsync")
        self.expect(self.check(*self.tls, "--advertise-client-urls=https://other.invalid:1"), 0,
                    "a.crt does not match https://other.invalid:1")
        self.expect(self.check(*self.create("member", "b", "--days=2")), 0, "Warning: certificate expires soon")

    def test_fails_as_a_start_does(self):
        key = self.dir / "a.key"
        pair = f"--initial-cluster=a=https://{self.peer},b=https://127.0.0.1:{server.free_port()}"
        for flags, why in ((["--nope"], "not defined"), (["--election-timeout=1"], "--election-timeout"),
                           ([f"--cert-file={self.root}/none"], "none"),
                           ([f"--peer-key-file={self.dir}/ca.key"], "ca.key"),
                           ([f"--trusted-ca-file={key}"], "a.key"), ([f"--data-dir={key}"], "a.key"),
                           ([f"--log-outputs={self.dir}"], "--log-outputs"),
                           ([f"--auth-token=jwt,sign-method=RS256,priv-key={key}"], "--auth-token"),
                           ([f"--initial-cluster=b=https://{self.peer}"], "couldn't find local name"),
                           (["--auto-rejoin", f"--discovery-endpoints={self.client}", "--discovery-token=t"], "rejoin"),
                           ([pair, "--backend=leveldb"], "btree"),
                           ([f"--listen-peer-urls=https://{self.client}"], "also an address")):
            with self.subTest(flags):
                checked = self.check(*self.tls, *flags)
                started = run(STRATAD, *self.flags, *self.tls, *flags)
                shutil.rmtree(self.root / "new", ignore_errors=True)
                self.assertNotEqual(started.returncode, 0)
                self.expect(checked, started.returncode, why)

    def test_config_file(self):
        file = self.root / "strata.yaml"
        self.flags = []  # their https URLs would contradict the file
        start = f"data-dir: {self.root}/data\nauto-rejoin: true\navoid-leadership: yes\n"
        file.write_text(start + "nmae: a\n")
        done = self.check(f"--config-file={file}")
        self.expect(done, 0, 'Warning: ignoring unknown key "nmae"')
        self.assertEqual(done.stderr.count("unknown key"), 1)
        file.write_text(start + "snapshot-count: many\n")
        self.expect(self.check(ETCD_CONFIG_FILE=str(file)), 1, "snapshot-count")


if __name__ == "__main__":
    unittest.main()
