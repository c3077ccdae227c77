"""Reads all objects of a cluster from the API server, and as stratactl shows them."""
import re
from typing import Any

import yaml
from control_plane import ControlPlane, Json

# Text that YAML must quote or indent with care.
AWKWARD = ["", " a", "a ", "no", "~", "1e3", "0x1f", "0o7", "1_0", "12:30", "2026-03-01", "10.0.0.1", "-", "- a", "-a",
           "a: b", "a #b", "'a", '"a', "*", "{}", "=", "a\\b", "a\tb", "\n", "a\nb", " a\n\nb\n", "\na", "a\n\n",
           "a\n ", "\ta\n", "a\r\n", "\x1b[2J\x85\u2028", "grüße 🎉"]


def served(api: ControlPlane) -> dict[str, Json]:
    """By UID. An Event is served by two groups, and stored as in the first."""
    objects: dict[str, Json] = {}
    groups = [f"/apis/{group['preferredVersion']['groupVersion']}" for group in api.get("/apis")["groups"]]
    for path in ["/api/v1", *groups]:
        for resource in api.get(path)["resources"]:
            if "watch" not in resource["verbs"]:
                continue
            listed = api.get(f"{path}/{resource['name']}")
            for item in listed["items"]:
                del item["metadata"]["resourceVersion"]
                objects.setdefault(item["metadata"]["uid"],
                                   {"apiVersion": listed["apiVersion"], "kind": resource["kind"], **item})
    return objects


def shown(patches: str) -> dict[str, Any]:
    """By UID, from a diff in which every key is new."""
    objects = [yaml.load("".join(re.findall(r"^\+(.*\n)", patch, re.M)), yaml.CSafeLoader)
               for patch in patches.split("\nadded ")[1:]]
    return {each["metadata"]["uid"]: each for each in objects if "uid" in each["metadata"]}
