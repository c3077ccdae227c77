"""Stand-ins for the programs that cannot run here: the scheduler with a kubelet, an operator and an autoscaler."""
import itertools
import json
import secrets
import threading

from checker import Snapshot, claims_of
from control_plane import ControlPlane, Json
from objects import database_pods, manifest, owned_by, path, plural

NODE = "node"


class Kubelet(threading.Thread):
    """Starts each Pod whose claims are bound. The Pod of a Job succeeds immediately."""

    def __init__(self, api: ControlPlane) -> None:
        super().__init__(daemon=True)
        self.api = api
        self.closed = threading.Event()
        self.addresses = itertools.cycle(f"10.94.0.{number}" for number in range(1, 255))
        api.call("POST", path("nodes"), manifest("Node", "", NODE))
        self.start()

    def run(self) -> None:
        while not self.closed.wait(0.1):
            status, text = self.api.request("GET", path("pods") + "?fieldSelector=status.phase=Pending")
            for pod in json.loads(text)["items"] if status == 200 else []:
                self.start_pod(pod)

    def start_pod(self, pod: Json) -> None:
        """The Pod may be gone or replaced. The API server then refuses the requests, because they name its UID."""
        space, name = pod["metadata"]["namespace"], pod["metadata"]["name"]
        claims = [self.api.get(path("persistentvolumeclaims", space, claim)) for claim in claims_of(pod)]
        if not all(claim and claim["status"].get("phase") == "Bound" for claim in claims):
            return
        this = {"metadata": {"name": name, "uid": pod["metadata"]["uid"]}}
        self.api.request("POST", path("pods", space, f"{name}/binding"), this | {"target": {"name": NODE}})
        running = {"phase": "Running", "podIP": next(self.addresses),
                   "conditions": [{"type": "Ready", "status": "True"}]}
        status = {"phase": "Succeeded"} if pod["spec"]["restartPolicy"] == "Never" else running
        self.api.request("PATCH", path("pods", space, f"{name}/status"), this | {"status": status})

    def close(self) -> None:
        self.closed.set()
        self.join()


def missing_parts(now: Snapshot) -> list[Json]:
    """The operator gives each Database a generated password and a StatefulSet. Returns those that it must create."""
    parts = []
    for database in now.all("databases"):
        space, name = database["metadata"]["namespace"], database["metadata"]["name"]
        spec = {**database_pods(), "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete"}}
        parts += [manifest("Secret", space, name, owned_by(database), stringData={"password": secrets.token_hex()}),
                  manifest("StatefulSet", space, name, owned_by(database), spec=spec)]
    return [part for part in parts
            if not now.get(plural(part["kind"]), part["metadata"]["namespace"], part["metadata"]["name"])]


def create_parts(api: ControlPlane, parts: list[Json]) -> None:
    for part in parts:
        api.call("POST", path(plural(part["kind"]), part["metadata"]["namespace"]) + "?fieldManager=operator", part)


def autoscale(api: ControlPlane, replicas: int) -> None:
    """Writes what Kubernetes' autoscaler would, which needs a server of metrics."""
    manager = "?fieldManager=kube-controller-manager"
    api.call("PATCH", path("deployments", "shop", "scaled/scale") + manager, {"spec": {"replicas": replicas}})
    api.call("PATCH", path("horizontalpodautoscalers", "shop", "scaled/status") + manager, {"status": {
        "currentReplicas": replicas, "desiredReplicas": replicas, "lastScaleTime": "2026-01-01T00:00:00Z"}})
