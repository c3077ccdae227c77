"""What the rules for Kubernetes keep of each kind of write, under a real API server and real controllers.

kubernetes_history.py STRATAD STRATACTL
"""
import base64
import hashlib
import importlib
import json
import pathlib
import sys
from collections.abc import Callable
from typing import Any

TOP = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TOP / "tests/releases/kubernetes"), str(TOP / "tests/harness")]

containers: Any = importlib.import_module("containers")
ControlPlane: Any = importlib.import_module("control_plane").ControlPlane

STRATAD, STRATACTL = (pathlib.Path(name).absolute() for name in sys.argv[1:])
NODES, PODS, ROUNDS = 20, 5, 50
SHOP = "/api/v1/namespaces/shop"
CONDITIONS = "MemoryPressure", "DiskPressure", "PIDPressure", "Ready"


def digest(*seed: object) -> str:
    return hashlib.sha256(repr(seed).encode()).hexdigest()


def beat(api: ControlPlane, turn: int) -> None:
    time = f"2026-03-01T{turn // 12:02}:{turn % 12 * 5:02}:00Z"
    for node in range(NODES):
        if turn == 0:
            api.call("POST", "/api/v1/nodes", {"metadata": {"name": f"n{node}", "labels": {"os": "linux"}}})
        api.call("PATCH", f"/api/v1/nodes/n{node}/status", {"status": {
            "conditions": [{"type": each, "status": "True", "lastHeartbeatTime": time} for each in CONDITIONS],
            "images": [{"names": [f"shop/app{image}@sha256:{digest(node, image)}", f"shop/app{image}:1.0"],
                       "sizeBytes": 10**8} for image in range(50)]}})


def roll_out(api: ControlPlane, turn: int) -> None:
    image = f"web:{digest(turn)}"
    command = f"set image deploy/web web={image}" if turn else f"create deploy web --replicas={PODS} --image={image}"
    api.run("kubectl", "-n", "shop", *command.split())

    def is_done() -> bool:
        pods = (api.get(f"{SHOP}/pods") or {})["items"]
        for pod in pods:
            api.call("PATCH", f"{SHOP}/pods/{pod['metadata']['name']}/status", {
                "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}})
        return [pod["spec"]["containers"][0]["image"] for pod in pods] == [image] * PODS

    containers.wait_until("the rollout has ended", is_done)


def edit(api: ControlPlane, turn: int) -> None:
    data = {f"setting{line}": digest(line, line == 0 and turn) for line in range(25)}
    api.call("PATCH" if turn else "POST", f"{SHOP}/configmaps" + "/app" * (turn > 0),
             {"metadata": {"name": "app"}, "data": data})


def kept_bytes(api: ControlPlane) -> dict[str, int]:
    revision = json.loads(api.run(STRATACTL, "put", "tick", "1", "-w", "json"))["header"]["revision"]
    api.run(STRATACTL, "compaction", revision, "--physical")
    return {rule["text"]: rule["bytes"] for rule in json.loads(api.run(STRATACTL, "keep", "list", "-w", "json"))}


def measure(api: ControlPlane, name: str, count: int, step: Callable[[ControlPlane, int], None]) -> None:
    step(api, 0)
    before = after = kept_bytes(api)
    for turn in range(1, ROUNDS + 1):
        step(api, turn)
        after = kept_bytes(api)
    for rule, size in after.items():
        if size > before[rule]:
            print(f"  {name:14}{rule:24}{(size - before[rule]) // (count * ROUNDS):7} bytes", flush=True)


def main() -> None:
    scratch = containers.enter_namespaces()
    key = {"name": "key1", "secret": base64.b64encode(bytes(32)).decode()}
    (scratch / "keys").write_text(json.dumps({
        "apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration",
        "resources": [{"resources": ["*.*"], "providers": [{"aescbc": {"keys": [key]}}]}]}))
    for name, flags in {"plain": [], "encrypted": [f"--encryption-provider-config={scratch}/keys"]}.items():
        print(name)
        (scratch / name).mkdir()
        api = ControlPlane(scratch / name, STRATAD, "serviceaccount,deployment,replicaset", server_flags=flags)
        try:
            api.run(STRATACTL, "keep", "set", "--kubernetes", "--age=30d")
            api.run("kubectl", "create", "namespace", "shop")
            measure(api, "heartbeat", NODES, beat)
            measure(api, "edit", 1, edit)
            measure(api, "replaced Pod", PODS, roll_out)
        finally:
            api.close()


if __name__ == "__main__":
    main()
