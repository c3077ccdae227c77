"""Objects as an API server would store them, and a store to write them to."""
import json
import shlex
from typing import Any

from programs import STRATACTL, run
from undo_support import UndoCase, field

Objects = dict[str, Any]  # by key under /registry/; None deletes
DEFINITION = "apiextensions.k8s.io/customresourcedefinitions/routes.example.com"
CLAIM, VOLUME, WEB = "persistentvolumeclaims/shop/data", "persistentvolumes/disk", "deployments/shop/web"
MARK = {"deletionTimestamp": "2026-03-01T10:00:00Z"}


def new(kind: str, uid: str = "u", owner: str = "", meta: Objects | None = None, **rest: Any) -> Objects:
    owners = {"ownerReferences": [{"kind": "Owner", "name": owner, "uid": owner, "controller": True}]} if owner else {}
    return {"apiVersion": "v1", "kind": kind, "metadata": {"uid": uid, **owners, **(meta or {})}, **rest}


def encrypted(key: str, text: str) -> bytes:
    return f"k8s:enc:aescbc:v1:{key}:{text}".encode()


def kms(key_id: str) -> bytes:
    return b"k8s:enc:kms:v2:vault:" + field(1, "data") + field(2, key_id)


def definition(*versions: str) -> Objects:
    return new("CustomResourceDefinition", "d", spec={"versions": [{"name": each} for each in versions]},
               status={"storedVersions": versions})


def mounts(name: str) -> Objects:
    return {"volumes": [{"configMap": {"name": name}}]}


def database(replicas: int, policy: str) -> Objects:
    return {"statefulsets/shop/db": new("StatefulSet", spec={
        "replicas": replicas, "persistentVolumeClaimRetentionPolicy": {"whenScaled": policy}})}


def volume(claim: str, policy: str = "Delete") -> Objects:
    return new("PersistentVolume", "v", spec={"claimRef": {"uid": claim}, "persistentVolumeReclaimPolicy": policy})


def webhook(authority: str, key: str) -> Objects:
    return {"mutatingwebhookconfigurations/a": new("Hooks", webhooks=[{"clientConfig": {"caBundle": authority}}]),
            "secrets/shop/tls": encrypted(key, authority)}


def records(*states: str) -> Objects:
    return {f"secrets/shop/sh.helm.release.v1.a.v{number}": new("Secret", meta={"labels": {"status": state}})
            for number, state in enumerate(states, 1)}


BOUND = {CLAIM: new("PersistentVolumeClaim", spec={"volumeName": "disk"}), VOLUME: volume("u")}
ROLLOUT = {WEB: new("Deployment", "d"), "replicasets/shop/r": new("ReplicaSet", "r", "d"),
           "pods/shop/p": new("Pod", "p", "r", spec=mounts("web"))}
ROUTE = {"example.com/routes/shop/r": new("Route", apiVersion="example.com/v1alpha1")}
MAP = {"configmaps/shop/web": new("ConfigMap", "c")}
SERVICE = {"services/specs/shop/a": new("Service", spec={"clusterIP": "10.0.0.1", "selector": {"a": "b"}})}
gone = dict.fromkeys


class KubernetesCase(UndoCase):
    def setUp(self) -> None:
        super().setUp()
        self.serve()

    @staticmethod
    def stored(key: str, value: Any) -> Any:
        if not isinstance(value, dict):
            return value
        names = {"name": key.split("/")[-1]} | {"namespace": each for each in ("shop", "other", "part")
                                                if f"/{each}/" in key}
        return json.dumps(value | {"metadata": value["metadata"] | names | {"creationTimestamp": "t"}})

    def write(self, objects: Objects, root: str = "/registry/") -> int:
        for key, value in objects.items():
            self.store.delete(root + key) if value is None else self.store.put(root + key, self.stored(key, value))
        return self.store.revision()

    def read(self, key: str, root: str = "/registry/") -> Any:
        return json.loads(self.store.values()[root + key])

    def ctl(self, line: str, status: int = 0) -> str:
        done = run(STRATACTL, "--endpoints", self.endpoint, "--command-timeout=60s", *shlex.split(line))
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout + done.stderr
