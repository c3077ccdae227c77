"""The rules by which the commands treat Kubernetes' objects. tests/releases/kubernetes has the real controllers."""
import os
import pathlib
import sys
import unittest
from typing import Any

sys.path.insert(0, str(pathlib.Path(os.path.abspath(__file__)).parent))

from kubernetes_support import (BOUND, CLAIM, DEFINITION, MAP, MARK, ROLLOUT, ROUTE, SERVICE, VOLUME, WEB,
                                KubernetesCase, Objects, database, definition, encrypted, gone, kms, mounts, new,
                                records, volume, webhook)
from undo_support import Relay, listed

DB, KEY, SET = "a.io/dbs/shop/db", "secrets/shop/key", "statefulsets/shop/db"
OWNER = {DB: new("Db", "o")}
TOKEN = {"serviceaccounts/shop/a": new("ServiceAccount", "a"), "secrets/shop/token": new(
    "Secret", "t", type="kubernetes.io/service-account-token",
    meta={"annotations": {"kubernetes.io/service-account.name": "a", "kubernetes.io/service-account.uid": "a"}})}
EDIT = {"configmaps/shop/web": new("ConfigMap", "c", data={"a": "1"})}
SERVER = {"services/specs/shop/hook": new("Service", "s", spec={"selector": {"app": "hook"}})}
HOOKS = "validatingwebhookconfigurations/a"
SCALER = {"horizontalpodautoscalers/shop/a": new("H", spec={"scaleTargetRef": {"kind": "Deployment", "name": "web"}})}


def scaled(replicas: int) -> Objects:
    """Its replicas have no manager, as when a chart omits them."""
    return {WEB: new("Deployment", "d", spec={"replicas": replicas})}


def owned(kind: str, *managers: str, uid: str = "u", **rest: Any) -> Objects:
    """An object of OWNER. A manager is NAME@TIME."""
    entries = [dict(zip(("manager", "time"), each.split("@"), strict=True)) for each in managers]
    owner = {"apiVersion": "a.io/v1", "kind": "Db", "name": "db", "uid": "o", "controller": True}
    return new(kind, uid, meta={"ownerReferences": [owner], "managedFields": entries}, **rest)


def hooks(resource: str, operation: str = "UPDATE", group: str = "*", **rest: Any) -> Objects:
    rule = {"operations": [operation], "apiGroups": [group], "resources": [resource]}
    client = {"service": {"namespace": "shop", "name": "hook"}}
    return {HOOKS: new("Hooks", "h", webhooks=[{"clientConfig": client, "rules": [rule], **rest}])}


def policy(expression: str) -> Objects:
    rules = {"resourceRules": [{"operations": ["*"], "apiGroups": [""], "resources": ["configmaps"]}]}
    return {"validatingadmissionpolicies/p": new("Policy", spec={"matchConstraints": rules,
                                                                 "validations": [{"expression": expression}]}),
            "validatingadmissionpolicybindings/b": new("Binding", spec={"policyName": "p",
                                                                        "validationActions": ["Deny"]})}


def route(**spec: int) -> Objects:
    """Its field `a` has a transition rule."""
    rule = {"x-kubernetes-validations": [{"rule": "self >= oldSelf"}]}
    defined = definition("v1")
    defined["spec"]["validation"] = {"openAPIV3Schema": {"properties": {"spec": {"properties": {"a": rule, "b": {}}}}}}
    return {DEFINITION: defined, "example.com/routes/shop/r": new("Route", apiVersion="example.com/v1", spec=spec)}


def edited_route(**spec: int) -> Objects:
    return {key: value for key, value in route(**spec).items() if key != DEFINITION}


# The past, the changes since, and what an undo does with each changed key; "-" is nothing.
CASES: dict[str, tuple[Objects, Objects, str]] = {
    "status alone": ({WEB: new("Deployment")}, {WEB: new("Deployment", status={"replicas": 1})}, "-"),
    "bound since": ({CLAIM: new("PersistentVolumeClaim", spec={})}, {CLAIM: BOUND[CLAIM]}, "-"),
    "another UID": (BOUND, {CLAIM: new("PersistentVolumeClaim", "2")}, "leave"),
    "claim with volume": (BOUND, {CLAIM: None}, "create"),
    "claim without": (BOUND, gone(BOUND), "leave leave"),
    "retained volume": (BOUND | {VOLUME: volume("u", "Retain")}, gone(BOUND), "create create"),
    "volume taken": (BOUND, {CLAIM: None, VOLUME: volume("2")}, "leave -"),
    "policy made safe": (BOUND, {VOLUME: volume("u", "Retain")}, "leave"),
    "new storage": ({}, BOUND, "leave leave"),
    "with its owner": (ROLLOUT, gone(ROLLOUT), "create create controlled"),
    "without its owner": (ROLLOUT, {"replicasets/shop/r": None, "pods/shop/p": new("Pod", "2", "r")},
                          "controlled controlled"),
    "terminating": (MAP, {"configmaps/shop/web": new("ConfigMap", "c", meta=MARK)}, "change"),
    "new with finalizer": ({}, {WEB: new("Deployment", meta={"finalizers": ["a"]})}, "leave"),
    "new and mounted": (ROLLOUT, MAP, "leave"),
    "new with its users": ({}, MAP | ROLLOUT, "delete delete controlled controlled"),
    "new namesake": (ROLLOUT, {"secrets/shop/web": new("Secret")}, "delete"),
    "new and unmounted": ({WEB: new("Deployment")}, MAP | {WEB: new("Deployment", spec=mounts("web"))},
                          "delete change"),
    "new owner of data": ({}, MAP | ROLLOUT | {CLAIM: new("PersistentVolumeClaim", "v", "r")},
                          "leave leave controlled controlled leave"),
    "new owner of old": (MAP, {WEB: new("Deployment", "d"), "configmaps/shop/web": new("ConfigMap", "c", "d")},
                         "leave -"),
    "scaled up": (database(1, "Retain"), database(3, "Retain"), "change"),
    "scaled up, with claims": (database(1, "Delete"), database(3, "Delete"), "leave"),
    "operator scaled up": ({"a.io/dbs/shop/db": new("Db", "o", spec=1)},
                           {"a.io/dbs/shop/db": new("Db", "o", spec=2), CLAIM: new("PersistentVolumeClaim", "v", "o")},
                           "leave leave"),
    "agents' state": ({}, {"crd.projectcalico.org/ipamblocks/a": new("IPAMBlock"), "a.io/ports/shop/p": new(
        "Port", meta={"ownerReferences": [{"kind": "Pod", "uid": "p"}]})}, "controlled controlled"),
    "new autoscaler": ({}, {"horizontalpodautoscalers/shop/a": new("H", status={"lastScaleTime": "t"})}, "leave"),
    "new account in use": ({"pods/shop/p": new("Pod", "p", spec={"serviceAccountName": "a"})}, {
        "serviceaccounts/shop/a": new("ServiceAccount", "a"), "serviceaccounts/other/a": new("ServiceAccount", "o"),
        "rolebindings/shop/b": new("RoleBinding", "b", subjects=[{"kind": "ServiceAccount", "name": "a"}])},
        "leave delete leave"),
    "new and named by a class": ({"storageclasses/c": new("StorageClass", "c", parameters={"secret-name": "a"})},
                                 {"secrets/shop/a": new("Secret")}, "leave"),
    "certificate back": (webhook("1", "k1"), webhook("2", "k1"), "change change"),
    "certificate lost": (webhook("1", "k1"), webhook("2", "k2"), "leave leave"),
    "upgrade begun": (records("deployed", "pending-upgrade"), records("superseded", "deployed"), "change delete"),
    "upgrade begun, encrypted": (dict.fromkeys(records("", ""), encrypted("k1", "a")),
                                 dict.fromkeys(records("", ""), encrypted("k1", "b")), "change delete"),
    "records stay together": (dict.fromkeys(records(""), encrypted("k1", "a")),
                              dict.fromkeys(records("", ""), encrypted("k2", "a")), "leave leave"),
    "new node port": ({}, {"services/specs/shop/a": new("Service", spec={"type": "NodePort"})}, "leave"),
    "suspended": ({"jobs/shop/a": new("Job", spec={})}, {"jobs/shop/a": new("Job", spec={"suspend": True})}, "change"),
    "hook": ({}, {"jobs/shop/a": new("Job", meta={"annotations": {"helm.sh/hook": "pre-upgrade"}})}, "controlled"),
    "immutable": (MAP, {"configmaps/shop/web": new("ConfigMap", "c", immutable=True)}, "leave"),
    "address free": (SERVICE | {"services/endpoints/shop/a": new("Endpoints")},
                     gone([*SERVICE, "services/endpoints/shop/a"]), "create controlled"),
    "address taken": (SERVICE, gone(SERVICE) | {"services/specs/shop/b": new("Service", "2", spec={
        "clusterIP": "10.0.0.1"})}, "leave delete"),
    "version stored": (ROUTE | {DEFINITION: definition("v1alpha1", "v1")}, gone(ROUTE), "create"),
    "version removed": (ROUTE | {DEFINITION: definition("v1alpha1")}, gone(ROUTE) | {DEFINITION: definition("v1")},
                        "leave leave"),
    "key in use": ({"secrets/shop/a": encrypted("k1", "a")}, {"secrets/shop/a": encrypted("k1", "b")}, "change"),
    "key retired": ({"secrets/shop/a": encrypted("k1", "a")}, {"secrets/shop/a": encrypted("k2", "a")}, "leave"),
    "encrypted since": (MAP, {"configmaps/shop/web": encrypted("k1", "a")}, "leave"),
    "remote keys": ({"secrets/shop/a": kms("1"), "secrets/shop/b": kms("2"), "secrets/other/c": kms("2")},
                    gone(["secrets/shop/a", "secrets/shop/b"]), "leave create"),
    "owned key": (OWNER | {KEY: owned("Secret")}, {KEY: None}, "create"),
    "owned key without its owner": ({KEY: owned("Secret")}, {KEY: None}, "leave"),
    "key again, without its owner": (OWNER | {KEY: owned("Secret")}, {KEY: new("Secret", "2")}, "leave"),
    "owned unknown kind": (OWNER | {"b.io/parts/shop/a": owned("Part")}, {"b.io/parts/shop/a": None}, "create"),
    "owned workload": (OWNER | {SET: owned("StatefulSet", spec={"template": 1})}, {SET: None}, "create"),
    "key renewed": ({KEY: owned("Secret", "op@1", data=1)}, {KEY: owned("Secret", "op@2", data=2)}, "leave"),
    "key edited": ({KEY: owned("Secret", "op@1", data=1)}, {KEY: owned("Secret", "op@1", "k9s@2", data=2)}, "change"),
    "workload follows": ({SET: owned("StatefulSet", "op@1", spec={"template": 1})},
                         {SET: owned("StatefulSet", "op@2", spec={"template": 2})}, "controlled"),
    "workload edited by both": ({SET: owned("StatefulSet", "op@1", spec={"template": 1})},
                                {SET: owned("StatefulSet", "op@2", "kubectl@3", spec={"template": 2})}, "leave"),
    "new key": (OWNER, {KEY: owned("Secret")}, "leave"),
    "new key of a new owner": ({}, OWNER | {KEY: owned("Secret")}, "delete controlled"),
    "claim of a controller": ({}, {CLAIM: new("PersistentVolumeClaim", meta={
        "managedFields": [{"manager": "kube-controller-manager"}]})}, "leave"),
    "volume being deleted": (BOUND, {CLAIM: None, VOLUME: volume("u") | {"status": {"phase": "Released"}}}, "leave -"),
    "token with account": (TOKEN, gone(TOKEN), "create create"),
    "token of another account": (TOKEN, gone(TOKEN) | {"serviceaccounts/shop/a": new("ServiceAccount", "2")},
                                 "- leave"),
    "autoscaled": (SCALER | scaled(2), scaled(3), "-"),
    "autoscaled, but stopped": (SCALER | scaled(2), scaled(0), "change"),
    "scaled beside a new autoscaler": (scaled(2), scaled(3) | SCALER, "change delete"),
    "webhook for another group": ({KEY: encrypted("k1", "a")} | hooks("*/*", group="cert-manager.io"),
                                  {KEY: encrypted("k1", "b")}, "change"),
    "webhook for encrypted": ({KEY: encrypted("k1", "a")} | hooks("secrets", group=""), {KEY: encrypted("k1", "b")},
                              "leave"),
    "encrypted, owner replaced": (OWNER | {KEY: encrypted("k1", "a"), "secrets/other/a": encrypted("k1", "b")},
                                  {DB: new("Db", "2"), KEY: None}, "- leave"),
    "namesake of the owner": ({CLAIM: owned("PersistentVolumeClaim"), "secrets/shop/db": encrypted("k1", "a"),
                               KEY: encrypted("k1", "b")}, gone([CLAIM, "secrets/shop/db"]), "leave create"),
    "owner's kind in another group": ({KEY: owned("Secret"), "dbs/shop/db": new("Db", "2")}, {KEY: None}, "leave"),
    "selector added": ({"services/specs/shop/a": new("Service", spec={"clusterIP": "10.0.0.1"}),
                        "services/endpoints/shop/a": new("Endpoints", subsets=1)},
                       SERVICE | {"services/endpoints/shop/a": new("Endpoints", meta={
                           "managedFields": [{"manager": "kube-controller-manager"}]})}, "change change"),
    "autoscaled since": (SCALER | {WEB: new("Deployment", "d", spec={"replicas": 1, "image": "a"}, meta={
        "managedFields": [{"manager": "helm", "fieldsV1": {"f:spec": {"f:replicas": {}}}}]})}, scaled(8), "change"),
    "token made again": (TOKEN, {"serviceaccounts/shop/a": new("ServiceAccount", "2"),
                                 "secrets/shop/token": new("Secret", "t", data=2)}, "- leave"),
    "running hook": ({}, {"jobs/shop/a": new("Job", meta={"annotations": {"helm.sh/hook": "pre-upgrade"}},
                                             status={"active": 1})}, "leave"),
    "deleted Node": ({"minions/a": new("Node")}, {"minions/a": None}, "leave"),
    "Job past its TTL": ({"jobs/shop/a": new("Job", spec={"ttlSecondsAfterFinished": 1},
                                             status={"completionTime": "t"})}, {"jobs/shop/a": None}, "controlled"),
    "created again, equal": (MAP, {"configmaps/shop/web": new("ConfigMap", "2")}, "-"),
    "created again": (EDIT, {"configmaps/shop/web": new("ConfigMap", "2")}, "leave"),
    "under a transition rule": (route(a=1), edited_route(a=2), "leave"),
    "beside a transition rule": (route(a=1), edited_route(a=1, b=2), "change"),
    "under a webhook": (MAP | hooks("configmaps"), EDIT, "leave"),
    "under a webhook for all": (MAP | hooks("*", "*"), EDIT | {KEY: new("Secret")}, "leave leave"),
    "webhook for another kind": (MAP | hooks("secrets"), EDIT, "change"),
    "webhook for creations": (MAP | hooks("configmaps", "CREATE"), EDIT, "change"),
    "webhook for other labels": (MAP | hooks("*", objectSelector={"matchLabels": {"a": "b"}}), EDIT, "change"),
    "webhook for other namespaces": (MAP | {"namespaces/shop": new("Namespace", meta={"labels": {"a": "b"}})} | hooks(
        "*", namespaceSelector={"matchExpressions": [{"key": "a", "operator": "NotIn", "values": ["b"]}]}),
        EDIT, "change"),
    "policy on transitions": (MAP | policy("object.data == oldObject.data"), EDIT, "leave"),
    "other policy": (MAP | policy("has(object.data)"), EDIT, "change"),
    "webhook blocks its Pods": (SERVER | hooks("pods", "CREATE"), {HOOKS: None}, "leave"),
    "webhook can answer": (SERVER | hooks("pods", "CREATE") | {"endpointslices/shop/hook-1": new(
        "EndpointSlice", meta={"labels": {"kubernetes.io/service-name": "hook"}}, endpoints=[{}])},
        {HOOKS: None}, "create"),
    "webhook fails open": (SERVER | hooks("pods", "CREATE", failurePolicy="Ignore"), {HOOKS: None}, "create"),
    "webhook exempts its Pods": (SERVER | hooks("pods", "CREATE", objectSelector={"matchExpressions": [
        {"key": "app", "operator": "DoesNotExist"}]}), {HOOKS: None}, "create"),
    "webhook for other kinds": (SERVER | hooks("routes", "CREATE"), {HOOKS: None}, "create"),
    "encrypted status": ({WEB: encrypted("k1", "a")}, {WEB: encrypted("k1", "b")}, "leave"),
}


class KubernetesTest(KubernetesCase):
    def test_each_rule_and_raw(self) -> None:
        for name, (past, since, actions) in CASES.items():
            with self.subTest(name):
                self.store.delete_all()
                target = self.write(past)
                before = self.store.values(self.write(since))
                report = self.undo_json("--kubernetes", "--to", target, "-y", status=7 * ("leave" in actions))
                expected = list(zip(actions.split(), ("/registry/" + key for key in since), strict=True))
                self.assertCountEqual(listed(report), [each for each in expected if each[0] != "-"])
                self.assertEqual({key for key, _ in before.items() ^ self.store.values().items()},
                                 {key for action, key in expected if action in ("create", "change", "delete")})
                if "leave" not in actions:
                    counts = self.undo_json("--kubernetes", "--to", target, "--dry-run")["counts"]
                    self.assertEqual(counts["create"] + counts["change"] + counts["delete"], 0)
                self.undo("--kubernetes", "--to", target, "-y", "--raw")
                self.assertEqual(self.store.values(), self.store.values(target))

    def test_finished_work_comes_back_finished(self) -> None:
        keys = "pods/shop/a", "jobs/shop/a", "a.io/runs/shop/a"
        self.write(records("deployed"))
        target = self.write(dict.fromkeys(keys, new("Run", status="pending")) | records("uninstalling"))
        for later in new("Run", status="done"), new("Run", meta=MARK, status="stopping"), None:
            self.write(dict.fromkeys(keys, later) | gone(records("")))
        self.assertNotIn("To reverse", self.undo("--kubernetes", "--only-deleted", "--to", target, "-y")[0])
        self.assertEqual([self.read(key)["status"] for key in keys], ["done"] * 3)
        self.assertEqual(self.read(*records(""))["metadata"]["labels"], {"status": "deployed"})

    def test_an_undone_deletion_takes_no_later_work(self) -> None:
        objects = {"namespaces/shop": new("Namespace")} | MAP
        self.write(objects)
        self.write(gone(objects))
        self.undo("--kubernetes", "ns/shop", "--before-deletion", "-y")
        self.write(ROLLOUT)
        self.fails("undone already", "--namespace=shop", "--before-deletion", "-y", status=0)

    def test_a_status_during_the_prompt_stays_and_an_edit_conflicts(self) -> None:
        target = self.write({WEB: new("Deployment", spec=1)}, "/tenant/a/")
        for later, status, spec in (2, 0, 1), (3, 7, 3):
            self.write(MAP | {WEB: new("Deployment", spec=2)}, "/tenant/a/")
            process = self.until_prompt("--prefix=/tenant/", "--to", target)
            self.write({WEB: new("Deployment", spec=later, status="new")}, "/tenant/a/")
            self.finish(process, "y\n", status)
            web = self.read(WEB, "/tenant/a/")
            self.assertEqual((web["spec"], web["status"], len(self.store.values())), (spec, "new", 1 + bool(status)))

    def test_a_plan_that_has_waited_is_judged_again(self) -> None:
        secrets = {"secrets/shop/a": encrypted("k1", "a"), "secrets/other/b": encrypted("k1", "b")}
        target, plan = self.write(secrets), self.temp / "plan"
        self.write(MAP | {"secrets/shop/a": None})
        self.undo("--namespace=shop", "--to", target, "--dry-run", "--plan", plan)
        self.write({"secrets/other/b": encrypted("k2", "b")})
        self.fails("aescbc:v1:k1", "--resume", plan, "-y", status=7)
        self.write(ROLLOUT | {"secrets/other/b": encrypted("k1", "b")})
        self.fails("refers to it", "--resume", plan, "-y", status=7)
        self.write(gone(ROLLOUT))
        self.undo("--resume", plan, "-y")
        self.assertEqual(self.store.values(), self.store.values(target))

    def test_a_revert_conflicts_only_with_edits_of_the_same_part(self) -> None:
        def edit(image: str, replicas: int = 1, **rest: Any) -> int:
            return self.write({WEB: new("Deployment", spec={"image": image, "replicas": replicas}, **rest)})

        created, first, second = edit("a"), edit("b"), edit("c")
        self.assertIn("only a status", self.ctl(f"revert {edit('c', status=1)} -y", 7))
        self.assertIn(f"was changed since, in revision {second};", self.ctl(f"revert {first} -y", 7))
        edit("c", 5, status=2)
        self.ctl(f"revert --since {created} --until {second} -y")
        self.assertEqual((self.read(WEB)["spec"], self.read(WEB)["status"]), ({"image": "a", "replicas": 5}, 2))
        self.assertIn("kubectl delete persistentvolumes/disk", self.ctl(f"revert {self.write(BOUND)} -y", 7))
        self.write({WEB: new("Deployment", meta=MARK)})
        advice = self.ctl(f"revert {self.write({WEB: None})} -y", 7).split("stratactl ")[1].splitlines()[0]
        self.ctl(f"{advice} -y --temp-dir={self.temp}")
        self.assertEqual(self.read(WEB)["spec"]["replicas"], 5)

    def test_names_select_objects(self) -> None:
        objects = ROUTE | MAP | {"configmaps/other/web": new("ConfigMap"), "clusterroles/a:b": new("ClusterRole"),
                                 "other.io/routes/shop/r": new("Route")}
        target = self.write(objects)
        self.write(gone(objects))
        for words, count in (("--namespace=shop --namespace=other cm/web", 2), ("--kubernetes cm", 2),
                             ("--kubernetes clusterrole/a:b", 1), ("--namespace=shop route.other.io/r", 1)):
            self.assertEqual(len(self.undo_json(*words.split(), "--to", target, "--dry-run")["changes"]), count, words)
        self.fails("no key matches cm/web", "cm/web", "--to", target)
        self.fails("no object matches cm/wbe", "--namespace=shop", "cm/web", "cm/wbe", "--to", target, status=5)
        self.fails("is not KIND/NAME", "--namespace=shop", "cm", "cm/web", "--to", target, status=128)
        self.fails("KIND.GROUP", "--namespace=shop", "route/r", "--to", target)
        self.fails("pass --namespace", "--kubernetes", "cm/web", "--to", target, status=128)
        self.fails("is empty", "--kubernetes", "", "--to", target, status=128)
        for word, error in ("route/r", "KIND.GROUP"), ("cm", "not one object"), ("rout3/r", "there is no"):
            self.assertIn(error, self.ctl(f"purge --namespace shop {word} -y", 1))
        self.assertIn("2 versions of 2 keys", self.ctl("purge --namespace shop cm/web route.other.io/r -y"))

    def test_lists_fold_controllers_but_not_for_scripts_and_searches(self) -> None:
        self.write(ROLLOUT | {"configmaps/shop/a": new("ConfigMap", meta={"managedFields": [{"manager": "helm"}]})})
        for scope in "--namespace shop", "--kubernetes":
            for flags, count in ("", 2), ("--show-status", 4), ("-w plain", 4), ("pods", 1):
                for command in "history", "diff --since 1 --keys-only":
                    self.assertEqual(self.ctl(f"{command} {scope} {flags}").count("/shop/"), count, flags)
            for flags in "--manager helm", "--contains volumes":
                self.assertEqual(self.ctl(f"history {scope} {flags}").count("/shop/"), 1, flags)

    def test_lists_show_the_deletion_of_owned_data(self) -> None:
        created = self.write({KEY: owned("Secret"), "pods/shop/p": owned("Pod")})
        self.write(gone([KEY, "pods/shop/p"]))
        shown = self.ctl(f"history -n shop --since {created}")
        self.assertEqual((shown.count(KEY), shown.count("pods/shop/p")), (1, 0))

    def test_a_release_has_objects_of_any_kind_anywhere(self) -> None:
        def released(kind: str, home: str = "shop", **rest: Any) -> Objects:
            return new(kind, kind + home, meta={"annotations": {"meta.helm.sh/release-namespace": home,
                                                                "meta.helm.sh/release-name": "a"}}, **rest)

        own = records("deployed") | {
            "roles/other/a": released("Role"), "b.io/issuers/a": released("Issuer"), "pods/other/a": released("Pod"),
            "secrets/other/key": new("Secret", "k", "Roleshop"), "namespaces/part": released("Namespace"),
            "configmaps/part/a": new("ConfigMap")}
        others = {"roles/other/b": released("Role", "elsewhere"), "configmaps/other/a": new("ConfigMap"),
                  "secrets/other/hidden": encrypted("k1", "a")}
        target = self.write(own | others)
        self.write(gone(own | others))
        report = self.undo_json("-n", "shop", "--to", target, "--dry-run")
        self.assertCountEqual(listed(report), [("create", "/registry/" + key) for key in own])
        self.assertIn("secrets/other/hidden", " ".join(report["warnings"]))

    def test_a_deleted_object_includes_what_went_with_it(self) -> None:
        service = {"services/specs/shop/a": new("Service", "s"), "services/endpoints/shop/a": new("Endpoints")}
        node = {"minions/a": new("Node", "n"), "csinodes/a": new("CSINode", meta={
            "ownerReferences": [{"kind": "Node", "name": "a", "uid": "n"}]})}
        target = self.write(service | TOKEN | node)
        self.write(gone(service | TOKEN | node))
        for name, objects in ("svc/a", service), ("sa/a", TOKEN), ("node/a", node):
            report = self.undo_json("-n", "shop", name, "--to", target, "--dry-run")
            self.assertCountEqual(listed(report), [("create", "/registry/" + key) for key in objects])

    def test_an_encrypted_object_may_have_gone_with_its_owner(self) -> None:
        objects = OWNER | {KEY: encrypted("k1", "a"), "secrets/other/a": encrypted("k1", "b")}
        target = self.write(objects | {"secrets/other/stays": encrypted("k1", "c")})
        self.write(gone(objects))
        report = self.undo_json("-n", "shop", "db", "db", "--to", target, "-y", status=7)
        self.assertEqual(listed(report), [("leave", "/registry/" + KEY), ("create", "/registry/" + DB)])
        self.ctl(report["changes"][0]["command"].removeprefix("stratactl") + f" -y --temp-dir={self.temp}")
        self.assertIn("/registry/" + KEY, self.store.values())

    def test_data_comes_back_to_an_owner_that_was_created_again(self) -> None:
        def secret(owner: str, data: str) -> Objects:
            reference = {"apiVersion": "a.io/v1", "kind": "Db", "name": "db", "uid": owner}
            return new("Secret", meta={"ownerReferences": [reference]}, data=data)

        target = self.write({DB: new("Db", "uid-1", apiVersion="a.io/v1"), KEY: secret("uid-1", "uid-1")})
        self.write({DB: new("Db", "uid-2", apiVersion="a.io/v1"), KEY: None})
        self.undo("-n", "shop", "db/db", "--to", target, "-y")
        key = self.read(KEY)
        self.assertEqual((key["metadata"]["ownerReferences"][0]["uid"], key["data"]), ("uid-2", "uid-1"))

    def test_a_deleted_object_includes_what_was_replaced_with_it(self) -> None:
        target = self.write(OWNER | {KEY: owned("Secret", "op@1", data=1)})
        self.write({DB: new("Db", "2"), KEY: owned("Secret", "op@2", uid="2", data=2)})
        self.assertIn(("leave", "/registry/" + KEY),
                      listed(self.undo_json("-n", "shop", "db/db", "--to", target, "-y", status=7)))

    def test_the_suggested_revision_precedes_an_encrypted_uninstall(self) -> None:
        (record,), notes = records(""), {"meta.helm.sh/release-namespace": "shop", "meta.helm.sh/release-name": "a"}
        objects = {WEB: new("Deployment", meta={"annotations": notes}), record: encrypted("k1", "deployed"),
                   "namespaces/shop": new("Namespace")}
        good = self.write(objects)
        self.write({record: encrypted("k1", "uninstalling")})
        self.write(gone(objects))
        self.assertIn(f"pass --to {good}\n", self.undo("-n", "shop", "--before-deletion", "--dry-run")[1])

    def test_a_canceled_deletion_is_found_again(self) -> None:
        self.write({WEB: new("Deployment", "older")})
        self.write({WEB: None})
        good = self.write({WEB: new("Deployment")})
        self.write({WEB: new("Deployment", meta=MARK)})
        for written in 1, 0:
            report = self.undo_json("-n", "shop", "deploy/web", "--before-deletion", "-y")
            self.assertEqual((report["to_revision"], report["written"]), (good, written))

    def test_a_list_of_kinds_is_repeated_as_one(self) -> None:
        target = self.write(MAP)
        self.write(EDIT)
        self.assertIn("undo --namespace shop cm,secrets --to", self.ctl(f"undo -n shop cm,secrets --to {target} -y "
                                                                        f"--temp-dir={self.temp}"))

    def test_a_repeated_undo_keeps_the_replicas_of_an_autoscaler(self) -> None:
        def web(image: str, replicas: int, scaler: str) -> Objects:
            meta = {"managedFields": [{"manager": scaler, "fieldsV1": {"f:spec": {"f:replicas": {}}}}]}
            return {WEB: new("Deployment", meta=meta, spec={"image": image, "replicas": replicas})}

        target = self.write(web("good", 1, "helm"))
        self.write(web("bad", 8, "kube-controller-manager"))
        for _ in range(2):
            self.undo("-n", "shop", "--to", target, "-y")
            self.assertEqual(self.read(WEB)["spec"], {"image": "good", "replicas": 8})

    def test_a_revert_survives_a_later_apply_and_a_restart(self) -> None:
        def edit(image: str, label: str, **template: Any) -> int:
            notes = {"kubectl.kubernetes.io/last-applied-configuration": image + label}
            return self.write({WEB: new("Deployment", meta={"annotations": notes, "labels": {"a": label}},
                                        spec={"template": {"metadata": template, "spec": image}})})

        edit("good", "1")
        bad = edit("bad", "1")
        edit("bad", "2", annotations={"kubectl.kubernetes.io/restartedAt": "t"})
        self.ctl(f"revert {bad} -y")
        web = self.read(WEB)
        self.assertEqual((web["metadata"]["labels"], web["spec"]["template"]), ({"a": "2"}, {
            "metadata": {"annotations": {"kubectl.kubernetes.io/restartedAt": "t"}}, "spec": "good"}))

    def test_heartbeats_are_not_sent(self) -> None:
        self.write(MAP)
        for beat in range(40):
            self.write({"minions/shop": new("Node", status=[beat, "x" * 1_000_000])})
        self.assertRegex(self.ctl("history --kubernetes"), "(?s)configmaps/shop/web.*not read up to revision 8;")
        relay = Relay(self.store.member, sys.maxsize)
        self.addCleanup(relay.close)
        self.endpoint = relay.endpoint
        for command in "history", "diff --since 1":
            self.assertIn("configmaps/shop/web", self.ctl(f"{command} --namespace shop"))
        self.assertIn(relay.copied, range(1, 100_000))


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
