"""What runs in the cluster of mistakes_test.py: four Helm releases, and a namespace that kubectl manages.

Each chart puts its `version` into the fields that the mistakes edit. The upgrade after an undo therefore fails if
another manager still owns one of them.
"""
import random
from collections.abc import Callable
from typing import NamedTuple

import webhooks
from control_plane import Json
from objects import manifest, plural, pods_of

RBAC = "rbac.authorization.k8s.io"
FLEET_SIZE = 24


def binding(space: str, name: str, role: str) -> Json:
    return manifest("RoleBinding", space, name, roleRef={"apiGroup": RBAC, "kind": "Role", "name": role},
                    subjects=[{"kind": "ServiceAccount", "name": "robot", "namespace": "shop"}])


def rules(resource: str) -> list[Json]:
    return [{"apiGroups": [""], "resources": [resource], "verbs": ["get"]}]


def policy(name: str, version: str) -> list[Json]:
    limits = {"apiGroups": [""], "apiVersions": ["v1"], "resources": ["limitranges"], "operations": ["CREATE"]}
    return [manifest("ValidatingAdmissionPolicy", "", name, spec={
                "matchConstraints": {"resourceRules": [limits]},
                "validations": [{"expression": f"object.metadata.name != '{version}'"}]}),
            manifest("ValidatingAdmissionPolicyBinding", "", name,
                     spec={"policyName": name, "validationActions": ["Deny"]})]


def definition(kind: str, version: str, **fields: Json) -> Json:
    spec = {"type": "object", "properties": {"note": {"type": "string", "description": version}, **fields}}
    return manifest("CustomResourceDefinition", "", f"{plural(kind)}.example.com", spec={
        "group": "example.com", "scope": "Namespaced", "names": {"kind": kind, "plural": plural(kind)},
        "versions": [{"name": "v1", "served": True, "storage": True,
                      "schema": {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}}}]})


def platform(version: str) -> list[Json]:
    """The size of a Database may only grow, by a transition rule, and that of a Disk too, by a webhook."""
    size = {"type": "integer", "default": 1}
    return [definition("Widget", version),
            definition("Database", version, size={**size, "x-kubernetes-validations": [{"rule": "self >= oldSelf"}]}),
            definition("Disk", version, size=size),
            webhooks.of_disks(),
            manifest("ConfigMap", "platform", "operator", data={"note": version})]


def shop(version: str) -> list[Json]:
    hook = {"restartPolicy": "Never", **pods_of("migrate", version)["template"]["spec"]}
    return [manifest("Deployment", "shop", "web", spec={"replicas": 2, **pods_of("web", version)}),
            manifest("Service", "shop", "web", spec={"selector": {"app": "web"}, "ports": [{"port": 80}]}),
            manifest("ConfigMap", "shop", "web", data={"note": version}),
            manifest("Secret", "shop", "web", data={"note": version.encode().hex() * 2}),
            manifest("Deployment", "shop", "scaled", spec=pods_of("scaled", version)),
            manifest("HorizontalPodAutoscaler", "shop", "scaled", spec={
                "maxReplicas": 8, "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "scaled"}}),
            manifest("Service", "shop", "legacy", spec={"ports": [{"port": 80}]}),
            manifest("Endpoints", "shop", "legacy", subsets=[{"addresses": [{"ip": "192.0.2.1"}],
                                                              "ports": [{"port": 80}]}]),
            manifest("ServiceAccount", "shop", "robot"),
            manifest("Secret", "shop", "robot", {"annotations": {"kubernetes.io/service-account.name": "robot"}},
                     type="kubernetes.io/service-account-token"),
            manifest("Role", "shop", "reader", rules=rules(version)),
            binding("shop", "robot", "reader"),
            manifest("Role", "kube-system", "shop", rules=rules(version)),
            binding("kube-system", "shop", "shop"),
            manifest("ClusterRole", "", "shop", rules=rules(version)),
            *policy("shop", version),
            manifest("Widget", "shop", "banner", spec={"note": version}),
            manifest("Job", "shop", "migrate", {"annotations": {"helm.sh/hook": "pre-install,pre-upgrade"}},
                     spec={"template": {"spec": hook}})]


def data(version: str) -> list[Json]:
    """Its namespace is part of the chart. stand_ins.py has the operator of the Database."""
    return [manifest("Namespace", "", "data"),
            manifest("Database", "data", "db", spec={"note": version}),
            manifest("Disk", "data", "backups", spec={"note": version}),
            manifest("Widget", "data", "gauge", spec={"note": version})]


def guard(version: str) -> list[Json]:
    """Its last object is a webhook that refuses the Pods of its own server while none of them runs."""
    return [manifest("Deployment", "guard", "guard", spec=pods_of("guard", version)),
            manifest("Service", "guard", "guard", spec={"selector": {"app": "guard"}, "clusterIP": webhooks.CLUSTER_IP,
                                                        "ports": [{"port": webhooks.PORT}]}),
            webhooks.of_pods()]


def fleet() -> list[Json]:
    """Many objects of two kinds."""
    label = {"labels": {"fleet": "yes"}}
    return [each for name in (f"ship-{number}" for number in range(FLEET_SIZE)) for each in (
        manifest("ConfigMap", "fleet", name, label, data={"note": name}),
        manifest("Deployment", "fleet", name, label, spec={"replicas": 0, **pods_of(name, "ship")}))]


class Release(NamedTuple):
    home: str
    chart: Callable[[str], list[Json]]
    spaces: frozenset[str]  # what an administrator names to undo a mistake with this release


# In the order of their installation. No undo names kube-system, where the shop has objects too.
RELEASES = {"platform": Release("platform", platform, frozenset({"platform", "shop", "data"})),
            "shop": Release("shop", shop, frozenset({"shop"})),
            "data": Release("default", data, frozenset({"default", "data"})),
            "guard": Release("guard", guard, frozenset({"guard"}))}


def bad_chart(release: str, version: str, dice: random.Random) -> list[Json]:
    """It changes, removes and adds objects. The webhooks stay, and so does what they need."""
    objects = RELEASES[release].chart(version)
    home = objects[-1]["metadata"]["namespace"] or RELEASES[release].home
    removable = [each for each in objects if each["kind"] not in ("Namespace", "ValidatingWebhookConfiguration")]
    removed = dice.sample(removable, dice.randint(0, min(3, len(removable) - 1))) if release != "guard" else []
    added = [[manifest("ServiceAccount", home, "extra")],
             [manifest("Secret", home, "extra", stringData={"note": version})],
             [manifest("Service", home, "extra", spec={"ports": [{"port": 80}]})],
             [manifest("ConfigMap", home, "extra"), manifest("Deployment", home, "extra", spec=pods_of(
                 "extra", version, envFrom=[{"configMapRef": {"name": "extra"}}]))],
             [manifest("Role", "kube-system", f"{release}-extra", rules=rules(version))],
             policy(f"{release}-extra", version),
             *[[definition("Gadget", version)]] * (release == "platform")]
    return [each for each in objects if each not in removed] + sum(dice.sample(added, dice.randint(1, 3)), [])
