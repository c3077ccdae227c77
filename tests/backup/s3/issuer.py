"""What EKS provides around a pod, on loopback: an OpenID Connect issuer, and an agent for container credentials."""
import base64
import http.server
import json
import pathlib
import subprocess
import threading
import time
from collections.abc import Callable

AUDIENCE = "sts.test"


def _encode(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def _openssl(*arguments: str | pathlib.Path, data: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *arguments], input=data, capture_output=True, check=True).stdout


class Issuer(http.server.ThreadingHTTPServer):
    """Serves /configuration and /keys. /credentials returns what `exchange` makes of the Authorization header."""

    def __init__(self, folder: pathlib.Path, exchange: Callable[[str], tuple[int, dict]]) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.exchange = exchange
        self.key = folder / "issuer.key"
        _openssl("genrsa", "-out", self.key, "2048")
        modulus = bytes.fromhex(_openssl("rsa", "-in", self.key, "-noout", "-modulus").decode().partition("=")[2])
        self.documents = {
            "/configuration": {"issuer": self.url, "jwks_uri": self.url + "/keys"},
            "/keys": {"keys": [{"kty": "RSA", "alg": "RS256", "kid": "1", "e": "AQAB", "n": _encode(modulus)}]}}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def token(self, seconds: int) -> str:
        claims = {"iss": self.url, "aud": AUDIENCE, "sub": "strata", "exp": int(time.time()) + seconds}
        text = ".".join(_encode(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": "1"}, claims))
        return text + "." + _encode(_openssl("dgst", "-sha256", "-sign", self.key, data=text.encode()))


class _Handler(http.server.BaseHTTPRequestHandler):
    server: Issuer

    def do_GET(self) -> None:
        status, document = (self.server.exchange(self.headers["Authorization"]) if self.path == "/credentials" else
                            (200, self.server.documents[self.path]))
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(document).encode())

    def log_message(self, *_: object) -> None:
        pass
