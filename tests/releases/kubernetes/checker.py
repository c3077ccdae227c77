"""Reads a cluster through its API server, and says what its controllers still have to do, and what differs.

It shares nothing with stratactl's planner, and has its own notion of what is derived.
"""
import collections
import concurrent.futures
import copy
import json
from collections.abc import Iterator

from control_plane import ControlPlane, Json
from objects import GROUPS, key, path, plural

# A list can wait 100 ms for the API server's cache, so all kinds are listed concurrently.
POOL = concurrent.futures.ThreadPoolExecutor(len(GROUPS))
AUTOSCALED, AUTOSCALER = (key(kind, "shop", "scaled") for kind in ("deployments", "horizontalpodautoscalers"))


def claims_of(pod: Json) -> list[str]:
    return [volume["persistentVolumeClaim"]["claimName"] for volume in pod["spec"].get("volumes", [])
            if "persistentVolumeClaim" in volume]


def image_of(pod: Json) -> str:
    return pod["spec"]["containers"][0]["image"]


class Snapshot:
    """The objects of all kinds, by their keys. The kinds are not read at one revision."""

    def __init__(self, api: ControlPlane) -> None:
        self.objects: dict[str, Json] = {}
        self.served: set[str] = set()
        for kind, (status, text) in zip(GROUPS, POOL.map(lambda kind: api.request("GET", path(kind)), GROUPS)):
            if status != 200:
                continue
            self.served.add(kind)
            for each in json.loads(text)["items"]:
                self.objects[key(kind, each["metadata"].get("namespace", ""), each["metadata"]["name"])] = each

    def all(self, kind: str) -> list[Json]:
        return [each for name, each in self.objects.items() if name.startswith(key(kind))]

    def get(self, kind: str, space: str, name: str) -> Json:
        return self.objects.get(key(kind, space, name), {})

    def uid(self, name: str) -> str | None:
        return self.objects[name]["metadata"]["uid"] if name in self.objects else None

    def versions(self) -> dict[str, str]:
        return {name: each["metadata"]["resourceVersion"] for name, each in self.objects.items()}

    def has_owner(self, each: Json, owner: Json) -> bool:
        space = each["metadata"].get("namespace", "")
        return self.uid(key(plural(owner["kind"]), space, owner["name"])) == owner["uid"]

    def is_derived(self, name: str) -> bool:
        metadata = self.objects[name]["metadata"]
        if name.startswith(key("endpoints")):
            return "selector" in self.get("services", metadata["namespace"], metadata["name"]).get("spec", {})
        return (name.startswith((key("pods"), key("replicasets"), key("controllerrevisions")))
                or "helm.sh/hook" in metadata.get("annotations", {}))

    def content(self, name: str) -> Json:
        """The object without what Kubernetes writes by itself. An owner counts by its name, if it exists."""
        each = copy.deepcopy(self.objects[name])
        each.pop("status", None)
        metadata = each["metadata"]
        for field in "uid", "resourceVersion", "generation", "creationTimestamp", "managedFields":
            metadata.pop(field, None)
        metadata.setdefault("annotations", {}).pop("deployment.kubernetes.io/revision", None)
        metadata.setdefault("labels", {}).pop("kubernetes.io/legacy-token-last-used", None)
        each.get("spec", {}).get("claimRef", {}).pop("resourceVersion", None)
        for owner in metadata.get("ownerReferences", []):
            owner["uid"] = self.has_owner(each, owner)
        return each


def pending_deletions(now: Snapshot) -> Iterator[str]:
    used = {key("persistentvolumeclaims", pod["metadata"]["namespace"], claim)
            for pod in now.all("pods") if "nodeName" in pod["spec"] for claim in claims_of(pod)}
    used |= {key("persistentvolumes", "", each["spec"].get("volumeName", ""))
             for each in now.all("persistentvolumeclaims")}
    for name, each in now.objects.items():
        if "deletionTimestamp" in each["metadata"] and name not in used:
            yield f"{name} is terminating"
        # The collector cannot look up an owner whose definition is gone.
        owners = each["metadata"].get("ownerReferences", [])
        if owners and all(plural(owner["kind"]) in now.served and not now.has_owner(each, owner) for owner in owners):
            yield f"{name} has lost its owner"
    for each in (endpoints["metadata"] for endpoints in now.all("endpoints")):
        if not now.get("services", each["namespace"], each["name"]):
            yield f"the Endpoints {each['name']} have lost their Service"
    for secret in now.all("secrets"):
        notes, space = secret["metadata"].get("annotations", {}), secret["metadata"]["namespace"]
        account = notes.get("kubernetes.io/service-account.name")
        if account and notes.get("kubernetes.io/service-account.uid", "") != now.uid(
                key("serviceaccounts", space, account)):
            yield f"the token of {account} does not match its account"


def pending_rollouts(now: Snapshot) -> Iterator[str]:
    """A status can be a restored one, so this also looks at the Pods themselves."""
    images = collections.defaultdict(list)  # by namespace and label
    for pod in now.all("pods"):
        if pod["status"]["phase"] == "Running" or claims_of(pod):  # a Pod may wait for its claim for ever
            images[pod["metadata"]["namespace"], pod["metadata"]["labels"].get("app")].append(image_of(pod))
    for each in now.all("deployments") + now.all("statefulsets"):
        space, name, spec = each["metadata"]["namespace"], each["metadata"]["name"], each["spec"]
        if (each["status"].get("observedGeneration") != each["metadata"]["generation"]
                or images[space, name] != [image_of(spec["template"])] * spec["replicas"]):
            yield f"{space}/{name} has not rolled out: it runs {images[space, name]}, with the status {each['status']}"
    for each in now.all("services"):
        space, name = each["metadata"]["namespace"], each["metadata"]["name"]
        if "selector" in each["spec"] and images[space, name] and not now.get("endpoints", space, name).get("subsets"):
            yield f"the Service {space}/{name} has no endpoints"


def pending_work(now: Snapshot) -> Iterator[str]:
    """What the controllers will still do, however wrong the cluster is."""
    yield from pending_deletions(now)
    defined = {each["spec"]["names"]["plural"] for each in now.all("customresourcedefinitions")}
    for kind in sorted(now.served ^ {kind for kind in GROUPS if GROUPS[kind] != "example.com" or kind in defined}):
        yield f"the API server has not caught up with the definition of {kind}"
    for space in (each["metadata"]["name"] for each in now.all("namespaces")):
        if not now.get("serviceaccounts", space, "default") or not now.get("configmaps", space, "kube-root-ca.crt"):
            yield f"the namespace {space} lacks its defaults"
    yield from pending_rollouts(now)


def outages(now: Snapshot) -> Iterator[str]:
    """What does not work, though the controllers are idle."""
    for pod in now.all("pods"):
        if pod["status"]["phase"] == "Pending":
            yield f"{pod['metadata']['name']} is Pending"
    for each in now.all("persistentvolumeclaims") + now.all("persistentvolumes"):
        if each["status"].get("phase") != "Bound":
            yield f"{each['metadata']['name']} is {each['status'].get('phase')}"


def changed_fields(old: object, new: object, field: str = "") -> list[str]:
    if isinstance(old, dict) and isinstance(new, dict):
        return [text for name in sorted(old | new)
                for text in changed_fields(old.get(name), new.get(name), f"{field}.{name}")]
    return [] if old == new else [f"{field} is {new!r:.200}, not {old!r:.200}"]


def differences(good: Snapshot, wrong: Snapshot, now: Snapshot) -> dict[str, str]:
    """How each object differs from that in `good`. `wrong` is the state between the mistakes and the undo."""
    found = {name: "is new" for name in now.objects if name not in good.objects and not now.is_derived(name)}
    for name in good.objects:
        if good.is_derived(name):
            continue
        if name not in now.objects:
            found[name] = "is missing"
            continue
        old, new = good.content(name), now.content(name)
        if now.uid(name) != good.uid(name):
            # An object that was created again may stay, with the address that it was given.
            if wrong.uid(name) in (None, good.uid(name)):
                found[name] = "has another UID"
            for field in {"clusterIP", "clusterIPs"} & set(new.get("spec", {})):
                old["spec"][field] = new["spec"][field]
        if name == AUTOSCALED:
            # Its replicas stay. If a mistake has deleted it or its autoscaler, any number is right.
            is_scaled = all(wrong.uid(each) == good.uid(each) for each in (AUTOSCALED, AUTOSCALER))
            old["spec"]["replicas"] = (wrong.objects[name] if is_scaled else new)["spec"]["replicas"]
        if old != new:
            found[name] = "; ".join(changed_fields(old, new))
    return found


def grown(good: Snapshot, wrong: Snapshot) -> dict[str, int]:
    """The sizes of the living objects that have grown. The API server lets none of them shrink."""
    return {name: each["spec"]["size"] for name, each in wrong.objects.items()
            if name.startswith((key("databases"), key("disks"))) and good.uid(name) == wrong.uid(name)
            and each["spec"]["size"] > good.objects[name]["spec"]["size"]}
