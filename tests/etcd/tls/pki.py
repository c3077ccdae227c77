"""Certificates of any shape, made by the openssl program, and the TLS clients that present them."""
import itertools
import os
import pathlib
import socket
import ssl
import subprocess
from typing import NamedTuple

import server

KEYS = {
    "p256": "EC -pkeyopt ec_paramgen_curve:P-256",
    "p384": "EC -pkeyopt ec_paramgen_curve:P-384",
    "p521": "EC -pkeyopt ec_paramgen_curve:P-521",
    "secp256k1": "EC -pkeyopt ec_paramgen_curve:secp256k1",
    "ed25519": "ED25519",
    "ed448": "ED448",
    "rsa768": "RSA -pkeyopt rsa_keygen_bits:768",
    "rsa1024": "RSA -pkeyopt rsa_keygen_bits:1024",
    "rsa2048": "RSA -pkeyopt rsa_keygen_bits:2048",
}
CA = {"basicConstraints": "critical,CA:TRUE", "keyUsage": "critical,keyCertSign"}
LEAF = {"subjectAltName": "IP:127.0.0.1,DNS:localhost", "extendedKeyUsage": "serverAuth,clientAuth"}
NO_KEY_IDS = {"subjectKeyIdentifier": "none", "authorityKeyIdentifier": "none"}
WAIT_S = 30


class Cert(NamedTuple):
    path: pathlib.Path
    key: pathlib.Path

    @property
    def pem(self):
        return self.path.read_text()


def openssl(*arguments):
    # Loading the system's CAs would take two thirds of the time.
    done = subprocess.run(["openssl", *map(str, arguments)], stdin=subprocess.DEVNULL, capture_output=True,
                          env={**os.environ, "SSL_CERT_FILE": os.devnull})
    if done.returncode != 0:
        raise RuntimeError(f"openssl {arguments}: {done.stderr.decode(errors='replace')}")
    return done.stdout


def validity(days):
    # OpenSSL 3.4 refuses negative days, and is the first to take dates.
    if days < 0 and ssl.OPENSSL_VERSION_INFO >= (3, 4):
        return ["-not_before", "20200101000000Z", "-not_after", "20210101000000Z"]
    return ["-days", days]


class Pki:
    """Issues certificates into a directory. Keys of one kind and label are shared, which saves time."""

    def __init__(self, directory):
        self.directory = directory
        self.numbers = itertools.count(1000)

    def write(self, content, suffix="pem"):
        path = self.directory / f"{next(self.numbers)}.{suffix}"
        path.write_bytes(content.encode() if isinstance(content, str) else content)
        return path

    def key(self, name):
        """`name` is a key of KEYS, optionally followed by a hyphen and a label."""
        path = self.directory / f"{name}.key"
        if not path.exists():
            openssl("genpkey", "-algorithm", *KEYS[name.split("-")[0]].split(), "-out", path)
            openssl("pkey", "-in", path, "-pubout", "-out", path.with_suffix(".pub"))
        return path

    def issue(self, issuer, name, extensions, key, days=90, options=(), sections=""):
        """Self-signed if `issuer` is None. An extension whose value is None is left out."""
        cert = Cert(self.write(""), self.key(key))
        signer = ["-key", cert.key] if issuer is None else [
            "-CA", issuer.path, "-CAkey", issuer.key, "-force_pubkey", cert.key.with_suffix(".pub")]
        lines = "".join(f"{kind}={value}\n" for kind, value in extensions.items() if value is not None)
        config = ["-extfile", self.write(lines + sections, "ext")] if lines else []
        openssl("x509", "-new", "-subj", "/CN=" + name, *validity(days), *signer, *config, *options, "-out", cert.path)
        return cert

    def ca(self, issuer=None, name=None, key=None, days=90, options=(), sections="", **extensions):
        key = key or ("p256-root" if issuer is None else "p256-intermediate")
        return self.issue(issuer, name or f"ca{next(self.numbers)}", {**CA, **extensions}, key, days, options, sections)

    def leaf(self, issuer, name="node", key="p256-leaf", days=90, options=(), **extensions):
        return self.issue(issuer, name, {**LEAF, **extensions}, key, days, options)

    def future_leaf(self, issuer):
        """Only `openssl ca` can set the start of the validity."""
        cert = Cert(self.write(""), self.key("p256-leaf"))
        request = self.write(openssl("req", "-new", "-key", cert.key, "-subj", "/CN=node"))
        config = self.write(f"[ca]\ndefault_ca=this\n[this]\ndatabase={self.write('')}\nrand_serial=yes\npolicy=any\n"
                            f"x509_extensions=leaf\n[any]\ncommonName=optional\n[leaf]\n"
                            + "".join(f"{kind}={value}\n" for kind, value in LEAF.items()))
        openssl("ca", "-batch", "-notext", "-config", config, "-outdir", self.directory, "-md", "sha256", "-cert",
                issuer.path, "-keyfile", issuer.key, "-startdate", "20900101000000Z", "-enddate", "20910101000000Z",
                "-in", request, "-out", cert.path)
        return cert

    def chain(self, *certs):
        """One file with all of them, and the key of the first."""
        return Cert(self.write("".join(cert.pem for cert in certs)), certs[0].key)


def context(protocol, cert=None, suites=None):
    """Verifies nothing, and sends any certificate however weak. With `suites`, it speaks only TLS 1.2."""
    made = ssl.SSLContext(protocol)
    made.check_hostname = False
    made.verify_mode = ssl.CERT_NONE
    made.set_ciphers(f"{suites or 'DEFAULT'}:@SECLEVEL=0")
    if suites:
        made.maximum_version = ssl.TLSVersion.TLSv1_2
    if cert:
        made.load_cert_chain(*cert)
    return made


def connect(port, cert=None, suites=None, source="127.0.0.1"):
    with socket.create_connection(("127.0.0.1", port), WAIT_S, (source, 0)) as plain:
        return context(ssl.PROTOCOL_TLS_CLIENT, cert, suites).wrap_socket(plain, server_hostname="localhost")


def is_served(port, cert=None, **how):
    """Whether a client that presents `cert` gets a response."""
    try:
        with connect(port, cert, **how) as secure:
            secure.sendall(b"GET /version HTTP/1.0\r\n\r\n")
            return b" 200 " in secure.recv(4096)
    except (ssl.SSLError, ConnectionError):
        return False


class TlsServer(server.Server):
    """A member whose client port serves TLS from files that `use` replaces."""

    def __init__(self, binary, cert, flags=()):
        port = server.free_port()
        self.url = f"https://127.0.0.1:{port}"
        super().__init__(binary, flags=[f"--listen-client-urls={self.url}", *flags], level="3.5", client_port=port)
        self.cert = Cert(self.root / "server.crt", self.root / "server.key")
        self.flags += [f"--cert-file={self.cert.path}", f"--key-file={self.cert.key}"]
        self.use(cert)

    def use(self, cert):
        for source, target in zip(cert, self.cert):
            target.write_bytes(source.read_bytes())

    def healthy(self):
        return "ready to serve" in self.log() and self.listening()
