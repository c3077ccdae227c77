"""Strata and etcd 3.5 accept the same certificates: differential_test.py STRATAD STRATACTL

Each shape of shapes.py goes to both servers as a client's certificate, and to etcdctl and stratactl as a server's.
"""
import contextlib
import os
import pathlib
import shutil
import socket
import ssl
import subprocess
import sys
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

import pki
import server
import shapes

STRATAD, STRATACTL = map(os.path.abspath, sys.argv[1:3])

# Debian builds etcd with the defaults of Go 1.20. These are the defaults of etcd's own releases.
os.environ["GODEBUG"] = "tlsrsakex=0,rsa1024min=1,x509negativeserial=0"

# Strata's verdict where it is not etcd's. docs/differences.md has the reasons.
CHAIN_DIFFERENCES = {"negative serial number": True}
PEM_DIFFERENCES = {f"{form} {file}": True for form in ("byte order mark", "glued", "CR")
                   for file in ("certificate", "key")}


def trusts(program, ca_file, cert):
    """Whether the client begins HTTP/2 with a server that presents `cert`."""
    context = pki.context(ssl.PROTOCOL_TLS_SERVER, cert)
    context.set_alpn_protocols(["h2"])
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(pki.WAIT_S)
        command = [program, f"--endpoints=https://localhost:{listener.getsockname()[1]}", f"--cacert={ca_file}",
                   "--dial-timeout=60s", "--command-timeout=60s", "get", "key"]
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                              env=server.clean_environment()) as client:
            try:
                with listener.accept()[0] as plain:
                    plain.settimeout(pki.WAIT_S)
                    with context.wrap_socket(plain, server_side=True) as secure:
                        return secure.recv(3) == b"PRI"
            except (ssl.SSLError, ConnectionError):
                return False
            finally:
                client.kill()


def presents(member, files, cert):
    """Whether the member sends `cert` once it has `files`."""
    member.use(files)
    try:
        with pki.connect(member.client_port) as secure:
            return secure.getpeercert(binary_form=True) == ssl.PEM_cert_to_DER_cert(cert.pem)
    except (ssl.SSLError, ConnectionError):
        return False


class DifferentialTest(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        directory = server.scratch("strata-shapes-")
        cls.addClassCleanup(shutil.rmtree, directory)
        cls.pki = pki.Pki(directory)
        cls.chains = shapes.Chains(cls.pki)
        cls.ca_file = cls.pki.chain(*cls.chains.anchors).path
        cls.plain = cls.pki.leaf(cls.chains.root)

    @contextlib.contextmanager
    def servers(self, *flags):
        with pki.TlsServer(server.ETCD_3_5, self.plain, flags) as etcd, \
                pki.TlsServer(STRATAD, self.plain, flags) as ours:
            yield etcd, ours

    def compare(self, table, verdict, programs, differences):
        theirs, ours = ({shape: verdict(program, row) for shape, row in table.items()} for program in programs)
        for shape in table:
            print(f"etcd {theirs[shape]!s:5} Strata {ours[shape]!s:5} {shape}")
        self.assertEqual({shape: ours[shape] for shape in table if ours[shape] != theirs[shape]}, differences)
        self.assertEqual(set(theirs.values()), {True, False}, "the table must have both verdicts")

    def test_client_certificates(self):
        with self.servers(f"--trusted-ca-file={self.ca_file}") as both:
            self.compare(self.chains.presented, lambda member, cert: pki.is_served(member.client_port, cert), both,
                         CHAIN_DIFFERENCES)

    def test_server_certificates(self):
        self.compare(self.chains.presented, lambda program, cert: trusts(program, self.ca_file, cert),
                     (server.ETCDCTL_3_5, STRATACTL), CHAIN_DIFFERENCES)

    def test_a_malformed_root_admits_no_client(self):
        root = self.pki.ca(nameConstraints="excluded;DNS:localhost.")
        flags = [f"--trusted-ca-file={self.pki.chain(root, self.chains.root).path}"]
        with pki.TlsServer(STRATAD, self.plain, flags) as member:
            self.assertTrue(pki.is_served(member.client_port, self.plain))
            self.assertIn("malformed extension (X509v3 Name Constraints)", member.log())
            self.assertFalse(pki.is_served(member.client_port, self.pki.leaf(root)))

    def test_host_names(self):
        table = {f"{san} for {host}": self.pki.leaf(self.chains.root, name="common.name.test", subjectAltName=san)
                 for san, host in shapes.HOSTS}
        allowed = "--client-cert-allowed-hostname=" + ",".join(host for _, host in shapes.HOSTS)
        with self.servers(f"--trusted-ca-file={self.ca_file}", allowed) as both:
            self.compare(table, lambda member, cert: pki.is_served(member.client_port, cert), both, {})

    def test_own_certificates_and_cipher_suites(self):
        def loads(member, row):
            # Strata keeps its previous files if the new ones are unusable.
            self.assertTrue(presents(member, self.plain, self.plain))
            return presents(member, *row)

        cert, forms = shapes.pem_files(self.pki, self.chains.root)
        table = {form: (files, cert) for form, files in forms.items()}
        for shape in ("key rsa1024", "key ed25519", "key ed448", "RSA with sha1", "expired", "nsCertType=client",
                      "keyUsage=keyEncipherment,dataEncipherment"):
            table[shape] = (self.chains.presented[shape],) * 2
        suites = ["ECDHE-RSA-AES128-GCM-SHA256", "ECDHE-RSA-CHACHA20-POLY1305", "ECDHE-RSA-AES256-SHA",
                  "ECDHE-RSA-AES128-SHA256", "DHE-RSA-AES128-GCM-SHA256", "AES128-GCM-SHA256", "AES256-SHA",
                  "ECDHE-RSA-NULL-SHA", "AECDH-AES128-SHA"]
        with self.servers() as both:
            self.compare(table, loads, both, PEM_DIFFERENCES)
            for member in both:
                member.use(cert)
            self.compare({suite: suite for suite in suites},
                         lambda member, suite: pki.is_served(member.client_port, suites=suite), both, {})


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
