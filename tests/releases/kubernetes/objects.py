"""The kinds that the tests of undo use: their manifests, their paths in the API and their keys in the store."""
from typing import Any

from control_plane import Json

# By API group. A definition's objects are stored under their group, as are the definitions.
KINDS = {
    "": "Namespace Node Pod Service Endpoints ConfigMap Secret ServiceAccount PersistentVolume PersistentVolumeClaim",
    "apps": "Deployment ReplicaSet StatefulSet ControllerRevision",
    "autoscaling": "HorizontalPodAutoscaler",
    "batch": "CronJob Job",
    "rbac.authorization.k8s.io": "Role RoleBinding ClusterRole ClusterRoleBinding",
    "admissionregistration.k8s.io":
        "ValidatingAdmissionPolicy ValidatingAdmissionPolicyBinding ValidatingWebhookConfiguration",
    "apiextensions.k8s.io": "CustomResourceDefinition",
    "example.com": "Widget Gadget Database Disk",
}
STORED_AS = {"nodes": "minions", "services": "services/specs", "endpoints": "services/endpoints"}
STORAGE = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}


def plural(kind: str) -> str:
    return kind.lower()[:-1] + "ies" if kind.endswith("y") else kind.lower().removesuffix("s") + "s"


GROUPS = {plural(kind): group for group, kinds in KINDS.items() for kind in kinds.split()}


def path(kind: str, space: str = "", name: str = "") -> str:
    group = f"/apis/{GROUPS[kind]}/v1" if GROUPS[kind] else "/api/v1"
    return group + (f"/namespaces/{space}" if space else "") + f"/{kind}" + (f"/{name}" if name else "")


def key(kind: str, space: str = "", name: str = "") -> str:
    """Without a name, it is the prefix of the kind's keys."""
    group = GROUPS[kind] if GROUPS[kind] in ("apiextensions.k8s.io", "example.com") else ""
    return "/".join(["/registry", *filter(None, [group, STORED_AS.get(kind, kind), space]), name])


def manifest(kind: str, space: str, name: str, metadata: Json | None = None, **rest: Any) -> Json:
    return {"apiVersion": f"{GROUPS[plural(kind)]}/v1".lstrip("/"), "kind": kind,
            "metadata": {"name": name, "namespace": space or None, **(metadata or {})}, **rest}


def owned_by(owner: Json) -> Json:
    return {"ownerReferences": [{"apiVersion": owner["apiVersion"], "kind": owner["kind"], "controller": True,
                                 "name": owner["metadata"]["name"], "uid": owner["metadata"]["uid"]}]}


def pods_of(name: str, image: str, **container: Any) -> Json:
    """Without a grace period, a deleted Pod needs no kubelet to go."""
    return {"selector": {"matchLabels": {"app": name}}, "template": {"metadata": {"labels": {"app": name}}, "spec": {
        "terminationGracePeriodSeconds": 0, "containers": [{"name": name, "image": image, **container}]}}}


def database_pods() -> Json:
    claim = {"metadata": {"name": "data"}, "spec": {**STORAGE, "resources": {"requests": {"storage": "1Gi"}}}}
    return {**pods_of("db", "db"), "volumeClaimTemplates": [claim]}


def database_volume(space: str, policy: str) -> Json:
    return manifest("PersistentVolume", "", space, spec={
        **STORAGE, "capacity": {"storage": "1Gi"}, "persistentVolumeReclaimPolicy": policy,
        "claimRef": {"namespace": space, "name": "data-db-0"}, "csi": {"driver": "test", "volumeHandle": space}})
