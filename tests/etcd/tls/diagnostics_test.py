"""What users see when TLS is set up wrongly: diagnostics_test.py STRATAD STRATACTL

Runs in a network of its own, with its own /etc/hosts and resolv.conf.
"""
import concurrent.futures
import contextlib
import os
import pathlib
import re
import shutil
import socket
import ssl
import struct
import subprocess
import sys
import time
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

import cluster
import pki
import private_network
import server
import shapes

STRATAD, STRATACTL = map(os.path.abspath, sys.argv[1:3])
HOSTS = "127.0.0.1 localhost\n127.0.0.2 first.test m2.etcd.test\n127.0.0.3 other.test\n"
METRIC = "strata_certificate_expiry_timestamp_seconds"


def log_of(member):
    return member.log().replace('\\"', '"')


class DiagnosticsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = server.scratch("strata-tls-")
        cls.addClassCleanup(shutil.rmtree, directory)
        cls.pki = pki.Pki(directory)
        cls.root = cls.pki.ca(name="root")
        cls.good = cls.pki.leaf(cls.root)
        cls.stranger = cls.pki.leaf(cls.pki.ca(name="stranger"))

    def start(self, member):
        self.addCleanup(member.close)
        member.start()
        return member

    def logs(self, member, *texts):
        """Waits for one line with all the texts."""
        cluster.wait(f"a line with {texts}", lambda: any(
            all(str(text) in line for text in texts) for line in log_of(member).splitlines()), 30, member.log_tail)

    def error_of(self, url, *flags, cert=None):
        """Of stratactl. It has no cause to report if the timeout falls within the first attempt; then it runs again."""
        identity = [f"--cert={cert.path}", f"--key={cert.key}"] if cert else []
        for seconds in (0.4, 2, 10):
            done = subprocess.run([STRATACTL, f"--endpoints={url}", f"--command-timeout={seconds}s", *flags, *identity,
                                   "get", "key"], capture_output=True, text=True, env=server.clean_environment())
            self.assertNotEqual(done.returncode, 0)
            if not done.stderr.rstrip().endswith(": no response)"):
                break
        return done.stderr

    def peer(self, *flags, cert=None):
        cert = cert or self.good
        member = cluster.Member(STRATAD, f"m{next(self.pki.numbers)}", scheme="https", flags=[
            f"--peer-cert-file={cert.path}", f"--peer-key-file={cert.key}",
            f"--peer-trusted-ca-file={self.root.path}", *flags])
        member.initial = f"{member.name}={member.peer_url}"
        return member

    def test_errors_name_the_file_and_the_cause(self):
        _, forms = shapes.pem_files(self.pki, self.root)
        forms["another key"] = pki.Cert(self.good.path, self.root.key)
        forms["legacy encrypted key"] = pki.Cert(self.good.path, self.pki.write(
            pki.openssl("ec", "-in", self.good.key, "-aes128", "-passout", "pass:x")))
        forms["DER key"] = pki.Cert(self.good.path, self.pki.write(
            pki.openssl("pkey", "-in", self.good.key, "-outform", "der")))
        for form, cause in {
            "encrypted key": "the key is encrypted", "legacy encrypted key": "the key is encrypted",
            "DER certificate": "DER, not PEM", "DER key": "DER, not PEM", "CA first": '"CN=node", .* must come first',
            "another key": 'is not the key of "CN=node"', "swapped": "contains only PRIVATE KEY",
            "empty certificate": "the file is empty", "empty key": "the file is empty", "UTF-16 key": "UTF-16",
            "base64 certificate": "base64 -d", "truncated key": "line 1 has no matching END line",
            "indented certificate": "spaces or text before",
        }.items():
            with self.subTest(form):
                files = forms[form]
                named = files.key if form.endswith("key") else files.path
                self.assertRegex(self.error_of("https://127.0.0.1:1", cert=files), f"{re.escape(str(named))}.*{cause}")

    def test_both_sides_explain_a_rejected_client(self):
        trust = f"--cacert={self.root.path}"
        for version, missing in (("TLS1.3", "certificate required"), ("TLS1.2", "handshake failure")):
            member = self.start(pki.TlsServer(STRATAD, self.good, [
                f"--trusted-ca-file={self.root.path}", f"--tls-max-version={version}"]))
            self.assertIn(f"remote error: tls: {missing}; the server requires a client certificate",
                          self.error_of(member.url, trust))
            self.logs(member, "rejected connection on client endpoint", "tls: client didn't provide a certificate")
            self.assertIn(f"unknown certificate authority; the server rejected the certificate in {self.stranger.path}",
                          self.error_of(member.url, trust, cert=self.stranger))
            self.logs(member, 'x509: certificate signed by unknown authority "CN=stranger"', self.root.path)

    def test_both_sides_explain_a_rejected_server(self):
        member = self.start(pki.TlsServer(STRATAD, self.good))
        url = f"https://localhost:{member.client_port}"
        for cert, cause in (
            (self.stranger, f'unknown authority "CN=stranger"; the issuer is not in {self.root.path}'),
            (self.pki.leaf(self.root, days=-1), 'has expired or is not yet valid: "CN=node" expired at 20'),
            (self.pki.leaf(self.root, extendedKeyUsage="clientAuth"), "lacks extendedKeyUsage=serverAuth"),
            (self.pki.leaf(self.root, subjectAltName="DNS:a,DNS:b"), "certificate is valid for a, b, not localhost"),
            (self.pki.leaf(self.root, name="localhost", subjectAltName=None),
             "use SANs instead; reissue the certificate with subjectAltName=DNS:localhost"),
        ):
            member.use(cert)
            self.assertIn(cause, self.error_of(url, f"--cacert={self.root.path}"))
        self.logs(member, "remote error: tls: bad certificate", member.cert.path)
        self.logs(member, member.cert.path, "has no subject alternative names")

    def test_tls_1_2_needs_digital_signature_in_an_ecdsa_certificate(self):
        """OpenSSL insists on it, unlike Go."""
        cert = self.pki.leaf(self.root, keyUsage="keyEncipherment")
        self.logs(self.start(pki.TlsServer(STRATAD, cert)), "server.crt", "keyUsage=digitalSignature")
        etcd = self.start(pki.TlsServer(server.ETCD_3_5, cert, ["--tls-max-version=TLS1.2"]))
        self.assertIn("keyUsage=digitalSignature", self.error_of(etcd.url, f"--cacert={self.root.path}"))

    def test_the_wrong_scheme(self):
        secure = self.start(pki.TlsServer(STRATAD, self.good))
        self.assertIn("use https://", self.error_of(f"http://{secure.endpoint}"))
        self.logs(secure, "tls: first record does not look like a TLS handshake")
        plain = self.start(server.Server(STRATAD))
        self.assertIn("use http://", self.error_of(f"https://{plain.endpoint}", f"--cacert={self.root.path}"))
        self.logs(plain, "rejected connection on client endpoint", "this port does not serve TLS")

    def test_commands_without_a_timeout_say_why_they_wait(self):
        member = self.start(pki.TlsServer(STRATAD, self.stranger))
        flags = [f"--endpoints={member.url}", f"--cacert={self.root.path}"]
        for command in ([STRATACTL, "watch", "key"],
                        [STRATAD, "grpc-proxy", "start", f"--listen-addr=127.0.0.1:{server.free_port()}",
                         "--endpoints-auto-sync-interval=100ms", f"--data-dir={member.root}/proxy"]):
            log = member.root / "command.log"
            with log.open("w") as output, subprocess.Popen([*command, *flags], stderr=output,
                                                           env=server.clean_environment()) as process:
                try:
                    cluster.wait("the cause", lambda: "unknown authority" in log.read_text(), 30, log.read_text)
                finally:
                    process.kill()

    def test_files_may_be_pipes(self):
        member = self.start(pki.TlsServer(STRATAD, self.good))
        done = subprocess.run(["bash", "-c", '"$0" --endpoints="$1" --command-timeout=30s --cacert <(cat "$2") '
                               '--cert <(cat "$3") --key <(cat "$4") endpoint health',
                               STRATACTL, member.url, self.root.path, self.good.path, self.good.key],
                              capture_output=True, text=True, env=server.clean_environment())
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_probes_are_not_logged(self):
        member = self.start(self.peer())
        for linger in (0, 1):  # the second closes with a reset
            with socket.create_connection(("127.0.0.1", member.peer_port)) as probe:
                probe.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", linger, 0))
        self.assertFalse(pki.is_served(member.peer_port))
        self.logs(member, "rejected connection on peer endpoint", "didn't provide a certificate")
        self.assertEqual(member.log().count("rejected connection"), 1)

    def test_members_log_why_they_reject_each_other(self):
        strict, other = self.peer("--peer-cert-allowed-cn=friend", cert=self.pki.leaf(self.root, "friend")), self.peer()
        for member in (strict, other):
            self.addCleanup(member.close)
            member.initial = ",".join(f"{each.name}={each.peer_url}" for each in (strict, other))
            member.launch()
        self.logs(strict, "rejected connection on peer endpoint", "client certificate authentication failed")
        self.logs(other, "remote error: tls: bad certificate")

    def test_rsa_key_exchange_must_be_asked_for(self):
        cert = self.pki.leaf(self.root, key="rsa2048")
        suites = "TLS_RSA_WITH_AES_128_GCM_SHA256,TLS_RSA_WITH_NULL_SHA,TLS_ECDH_anon_WITH_AES_128_CBC_SHA"
        member = self.start(pki.TlsServer(STRATAD, cert, [f"--cipher-suites={suites}"]))
        served = [suite for suite in ("AES128-GCM-SHA256", "NULL-SHA", "AECDH-AES128-SHA")
                  if pki.is_served(member.client_port, suites=suite)]
        self.assertEqual(served, ["AES128-GCM-SHA256"])

    def test_expiry_is_logged_and_exported(self):
        def days_left():
            with pki.connect(member.client_port) as secure:
                secure.sendall(b"GET /metrics HTTP/1.0\r\n\r\n")
                page = secure.makefile().read()
            samples = re.findall(rf'^{METRIC}{{file="(.*?)",serial="\w+",subject="(.*?)"}} (.*)$', page, re.MULTILINE)
            return sorted((file, name, round((float(end) - time.time()) / 86400)) for file, name, end in samples)

        old = self.pki.ca(name="old", days=10)
        bundle = self.pki.chain(self.root, old, old).path
        member = self.start(pki.TlsServer(STRATAD, self.good, [
            f"--listen-peer-urls=https://127.0.0.1:{server.free_port()}", f"--peer-cert-file={self.good.path}",
            f"--peer-key-file={self.good.key}", f"--peer-trusted-ca-file={bundle}"]))
        of_peers = [(str(self.good.path), "CN=node", 90), (str(bundle), "CN=root", 90), (str(bundle), "CN=old", 10)]
        self.assertEqual(days_left(), sorted([*of_peers, (str(member.cert.path), "CN=node", 90)]))
        self.logs(member, "certificate expires soon", bundle, "CN=old")
        self.assertEqual(member.log().count("certificate expires soon"), 1)
        member.use(self.pki.leaf(self.root, name="brief", days=2))
        self.assertEqual(days_left(), sorted([*of_peers, (str(member.cert.path), "CN=brief", 2)]))
        self.logs(member, "certificate expires soon", member.cert.path, "CN=brief")

    def test_a_peer_certificate_must_be_for_the_callers_address(self):
        def served(member, san, source):
            return pki.is_served(member.peer_port, self.pki.leaf(self.root, subjectAltName=san), source=source)

        table = [("IP:127.0.0.2", True), ("IP:127.0.0.1", False), ("DNS:m2.etcd.test", True),
                 ("DNS:*.etcd.test", True), ("DNS:FIRST.test", True), ("DNS:*.other.test", False),
                 ("IP:127.0.0.1,DNS:other.test", False), ("IP:127.0.0.1,DNS:other.test,DNS:first.test", True)]
        checking = self.start(self.peer("--peer-skip-client-san-verification=false"))
        etcd = self.peer()
        etcd.binary = server.ETCD_3_5
        for member in (checking, self.start(etcd)):
            self.assertEqual([(san, served(member, san, "127.0.0.2")) for san, _ in table], table, member.binary)
        self.assertTrue(served(etcd, None, "127.0.0.2"))
        self.assertFalse(served(checking, None, "127.0.0.2"), "a certificate without hosts is a client's")
        self.logs(checking, "x509: certificate is valid for 127.0.0.1, not 127.0.0.2")
        self.logs(checking, '"127.0.0.2" does not match any of DNSNames [other.test]')
        self.assertTrue(served(self.start(self.peer()), "IP:127.0.0.1", "127.0.0.2"), "it is off by default")

    def test_unanswered_lookups_are_bounded_and_delay_no_other_peer(self):
        member = self.start(self.peer("--experimental-peer-skip-client-san-verification=false"))
        named = self.pki.leaf(self.root, subjectAltName="DNS:slow.test")
        with contextlib.ExitStack() as stack:
            silent = stack.enter_context(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
            silent.bind(("127.0.0.1", 53))
            pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(17))
            calls = [pool.submit(pki.is_served, member.peer_port, named, source=f"127.0.1.{n}") for n in range(1, 18)]
            self.logs(member, "too many lookups")
            self.assertTrue(pki.is_served(member.peer_port, self.good))
            self.assertEqual(member.stop(), 0)
        self.assertFalse(any(call.result() for call in calls))

    def test_unusable_auto_tls_files_are_replaced(self):
        member = cluster.Member(STRATAD, "auto", flags=["--peer-auto-tls"], scheme="https")
        member.initial = f"auto={member.peer_url}"
        self.start(member)
        cert, key = (member.data_dir / "fixtures/peer" / name for name in ("cert.pem", "key.pem"))
        expired = self.pki.leaf(None, days=-1)
        for damage, cause in (({key: ""}, "the file is empty"), ({cert: "\0" * 500}, "no -----BEGIN line"),
                              ({key: self.good.key.read_text()}, "is not the key of"),
                              ({cert: expired.pem, key: expired.key.read_text()}, "expired at")):
            member.stop()
            for path, content in damage.items():
                path.write_text(content)
            member.start()
            self.logs(member, "replacing unusable auto-TLS files", cause)
            with pki.connect(member.peer_port) as secure:
                self.assertEqual(secure.getpeercert(binary_form=True), ssl.PEM_cert_to_DER_cert(cert.read_text()))
            self.assertTrue(all(path.read_text() != content for path, content in damage.items()))


if __name__ == "__main__":
    private_network.enter()
    private_network.HOSTS.write_text(HOSTS)
    private_network.RESOLV_CONF.write_text("nameserver 127.0.0.1\noptions timeout:30\n")
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
