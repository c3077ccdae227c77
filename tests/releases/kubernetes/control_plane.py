"""A real kube-apiserver, stored in Strata, and the real controllers that the chart relies on."""
import contextlib
import http.client
import json
import os
import pathlib
import ssl
import subprocess
import threading
import time
from collections.abc import Iterator, Sequence
from typing import Any

import certificates
import conda
from containers import run, wait_until

Json = dict[str, Any]

HOST = "kubernetes.test"  # for pods
PORT = 6443
IDLE_SECONDS_MAX = 30  # the API server closes an idle connection after 90
END_SECONDS_MAX = 60  # for a client's thread, once the API server is gone
TOKEN = "administrator"
NAMESPACE = "default"
CORE = f"/api/v1/namespaces/{NAMESPACE}"
CONTROLLERS = "statefulset,job,disruption,garbagecollector,serviceaccount,pvc-protection"


class ControlPlane:
    """Its namespace enforces the restricted Pod Security level. With `endpoints` it starts no stratad, and
    without `controllers` only the API server."""

    def __init__(self, folder: pathlib.Path, stratad: pathlib.Path, controllers: str = CONTROLLERS,
                 stratad_flags: Sequence[str] = (), endpoints: Sequence[str] = (), port: int = PORT,
                 server_flags: Sequence[str] = (), manager_flags: Sequence[str] = ()) -> None:
        self.folder = folder
        self.port = port
        authority = certificates.Authority(folder / "authority")
        pair = authority.issue("server", hosts=["127.0.0.1", HOST])
        self.ca_file = authority.cert
        self.tls = ssl.create_default_context(cafile=authority.cert)
        self.connections = threading.local()
        self.clients: set[threading.Thread] = set()
        (folder / "tokens.csv").write_text(f"{TOKEN},admin,admin,system:masters\n")
        config = folder / "kubeconfig"
        config.touch(0o600)
        config.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": f"https://127.0.0.1:{port}",
                                                      "certificate-authority": str(authority.cert)}}],
            "users": [{"name": "test", "user": {"token": TOKEN}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": NAMESPACE}}]}))
        self.environment = {"HOME": str(folder), "KUBECONFIG": str(config),
                            "PATH": f"{conda.BIN}:{stratad.parent}:{os.defpath}"}
        self.processes: list[subprocess.Popen[bytes]] = []
        if not endpoints:
            self.start(stratad, f"--data-dir={folder}/data", "--unsafe-no-fsync", *stratad_flags)
            endpoints = ["http://127.0.0.1:2379"]
        self.start(conda.BIN / "kube-apiserver", f"--etcd-servers={','.join(endpoints)}", f"--secure-port={port}",
                   "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
                   f"--tls-cert-file={pair.cert}", f"--tls-private-key-file={pair.key}",
                   f"--token-auth-file={folder}/tokens.csv", "--service-cluster-ip-range=10.93.0.0/24",
                   "--authorization-mode=RBAC",
                   "--service-account-issuer=test", f"--service-account-key-file={pair.cert}",
                   f"--service-account-signing-key-file={pair.key}", *server_flags)
        self.wait_for("/readyz")
        if not controllers:
            return
        self.start(conda.BIN / "kube-controller-manager", f"--kubeconfig={config}", "--leader-elect=false",
                   "--secure-port=0", f"--controllers={controllers}", f"--service-account-private-key-file={pair.key}",
                   *manager_flags)
        self.wait_for(f"{CORE}/serviceaccounts/default")
        self.run("kubectl", "label", "namespace", NAMESPACE, "pod-security.kubernetes.io/enforce=restricted",
                 "pod-security.kubernetes.io/warn=restricted")

    def start(self, program: pathlib.Path, *flags: str) -> None:
        with open(self.folder / f"{program.name}.log", "w") as log:
            self.processes.append(subprocess.Popen([program, *flags], stdout=log, stderr=log, env=self.environment))

    @contextlib.contextmanager
    def controllers_stopped(self) -> Iterator[None]:
        manager = self.processes.pop()
        manager.kill()
        manager.wait()
        yield
        self.start(*manager.args)

    def restart_controllers(self) -> None:
        with self.controllers_stopped():
            pass

    def close(self) -> None:
        """REQUIRES: each daemon thread that has connected was told to end.

        Python does not wait for such a thread. If it ends while the process exits, both free its state in OpenSSL,
        and the test aborts with "double free" after it has passed."""
        for process in self.processes:
            process.kill()
            process.wait()
        for thread in [thread for thread in list(self.clients) if thread.daemon]:
            thread.join(END_SECONDS_MAX)
            assert not thread.is_alive(), f"{thread} would outlive the test"

    def connect(self) -> http.client.HTTPSConnection:
        self.clients.add(threading.current_thread())
        return http.client.HTTPSConnection("127.0.0.1", self.port, context=self.tls)

    def wait_for(self, path: str) -> None:
        def answers() -> bool:
            for process in self.processes:
                assert process.poll() is None, (self.folder / f"{process.args[0].name}.log").read_text()[-3000:]
            with contextlib.suppress(OSError):
                return self.request("GET", path)[0] == 200
            return False
        wait_until(f"the API server has {path}", answers)

    def request(self, method: str, path: str, body: Json | None = None) -> tuple[int, bytes]:
        connection, since = vars(self.connections).pop("idle", (None, 0))
        if connection is None or time.monotonic() - since > IDLE_SECONDS_MAX:
            connection = self.connect()
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        connection.request(method, path, body and json.dumps(body),
                           {"Authorization": f"Bearer {TOKEN}", "Content-Type": kind})
        response = connection.getresponse()
        result = response.status, response.read()
        self.connections.idle = connection, time.monotonic()
        return result

    def call(self, method: str, path: str, body: Json | None = None) -> Json | None:
        """The response; None if the object is gone, or was replaced by another of its name."""
        status, text = self.request(method, path, body)
        if status in (404, 409):
            return None
        assert status < 300, (method, path, text)
        return json.loads(text)

    def get(self, path: str) -> Json | None:
        return self.call("GET", path)

    def run(self, *command: Any, **options: Any) -> str:
        return run(*command, env=self.environment, **options)

    def define(self, group: str, kind: str) -> None:
        """Adds a custom resource without a schema: its operator is not available here."""
        plural = kind.lower() + "s"
        self.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
            "metadata": {"name": f"{plural}.{group}"},
            "spec": {"group": group, "scope": "Namespaced", "names": {"kind": kind, "plural": plural}, "versions": [{
                "name": "v1", "served": True, "storage": True,
                "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}}]}})
        self.wait_for(f"/apis/{group}/v1/{plural}")
