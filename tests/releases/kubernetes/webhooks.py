"""An HTTPS server for two validating webhooks, and their configurations.

The API server reaches one by its URL, and the other by the address of the Service guard/guard. The server refuses
the second while that Service has no running Pod, as if it ran in those Pods.
"""
import base64
import http.server
import json
import ssl
import threading
from typing import Any

import certificates
from containers import run
from control_plane import ControlPlane, Json
from objects import manifest, path

CLUSTER_IP = "10.93.0.10"
PORT = 8443
TRUST: Json = {}  # the caBundle, once the server runs


def configuration(name: str, client: Json, group: str, operation: str, **rest: Any) -> Json:
    return manifest("ValidatingWebhookConfiguration", "", name, webhooks=[{
        "name": f"{name}.example.com", "clientConfig": client | TRUST, "admissionReviewVersions": ["v1"],
        "sideEffects": "None", "timeoutSeconds": 30, **rest,
        "rules": [{"apiGroups": [group], "apiVersions": ["v1"], "resources": [name], "operations": [operation]}]}])


def of_disks() -> Json:
    return configuration("disks", {"url": f"https://127.0.0.1:{PORT}/"}, "example.com", "UPDATE")


def of_pods() -> Json:
    return configuration("pods", {"service": {"namespace": "guard", "name": "guard", "port": PORT}}, "", "CREATE",
                         namespaceSelector={"matchLabels": {"kubernetes.io/metadata.name": "guard"}})


class Handler(http.server.BaseHTTPRequestHandler):
    server: "Server"

    def do_POST(self) -> None:
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request = review.pop("request")
        if request["kind"]["kind"] == "Pod":
            allowed = bool(self.server.api.get(path("pods", "guard") + "?fieldSelector=status.phase=Running")["items"])
        else:
            allowed = request["object"]["spec"]["size"] >= request["oldObject"]["spec"]["size"]
        body = json.dumps(review | {"response": {"uid": request["uid"], "allowed": allowed}}).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: Any) -> None:
        pass


class Server(http.server.ThreadingHTTPServer):
    """REQUIRES: the test has a network namespace of its own."""

    daemon_threads = False  # see ControlPlane.close

    def __init__(self, api: ControlPlane) -> None:
        run("ip", "address", "add", f"{CLUSTER_IP}/32", "dev", "lo")
        super().__init__(("", PORT), Handler)
        self.api = api
        authority = certificates.Authority(api.folder / "webhooks")
        TRUST["caBundle"] = base64.b64encode(authority.cert.read_bytes()).decode()
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(*authority.issue("server", hosts=["127.0.0.1", "guard.guard.svc"]))
        self.socket = tls.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, daemon=True).start()
