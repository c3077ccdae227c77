"""`stratactl undo` brings a deleted namespace back and reverts an edit, under a real API server and real controllers.

undo_test.py STRATAD STRATACTL
"""
import json
import os
import pathlib
import shlex
import sys
import types
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness"), str(HERE.parents[1] / "backup/archive")]

import conda
import containers
import harness
import readable
from containers import wait_until
from control_plane import CORE, ControlPlane

STRATAD, STRATACTL = (pathlib.Path(name).absolute() for name in sys.argv[1:])
PAGE = (HERE.parents[2] / "docs/kubernetes-history.md").read_text()
CONTROLLERS = "namespace,garbagecollector,serviceaccount,root-ca-cert-publisher,deployment,replicaset"
MEMBER = types.SimpleNamespace(endpoint="127.0.0.1:2379", log_tail=str)  # ControlPlane's stratad
SHOP = "/api/v1/namespaces/shop"
APPS = "/apis/apps/v1/namespaces/shop"
WIDGETS = "/apis/example.com/v1/namespaces/shop/widgets"
LISTS = [f"{SHOP}/{kind}" for kind in ("configmaps", "secrets", "serviceaccounts", "services", "pods")] + [
    f"{APPS}/deployments", f"{APPS}/replicasets", WIDGETS]
# More than a transaction holds, and their keys sort before that of their owner.
OWNED = 140


def owned_by_widget(name, uid):
    return {"metadata": {"name": name, "ownerReferences": [
        {"apiVersion": "example.com/v1", "kind": "Widget", "name": "owner", "uid": uid}]}, "data": {"name": name}}


def without_pods(objects):
    return {(path, name): content for (path, name), content in objects.items() if not path.endswith("/pods")}


@conda.needed
class Undo(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        (SCRATCH / "archive").mkdir()
        self.archive = f"file://{SCRATCH}/archive"
        self.api = ControlPlane(SCRATCH, STRATAD, CONTROLLERS, [f"--archive-url={self.archive}"])
        self.addCleanup(self.api.close)
        self.api.define("example.com", "Widget")
        harness.wait_archived(MEMBER)

    def create(self, path, body):
        status, text = self.api.request("POST", path, body)
        self.assertEqual(status, 201, text)
        return json.loads(text)["metadata"]["uid"]

    def fill_namespace(self):
        self.create("/api/v1/namespaces", {"metadata": {"name": "shop"}})
        self.api.wait_for(f"{SHOP}/serviceaccounts/default")
        self.api.wait_for(f"{SHOP}/configmaps/kube-root-ca.crt")
        self.create(f"{SHOP}/secrets", {"metadata": {"name": "password"}, "stringData": {"password": "secret"}})
        self.create(f"{SHOP}/services", {"metadata": {"name": "web"}, "spec": {"ports": [{"port": 80}]}})
        labels = {"app": "web"}
        self.create(f"{APPS}/deployments", {"metadata": {"name": "web"}, "spec": {
            "replicas": 2, "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "web", "image": "web"}]}}}})
        uid = self.create(WIDGETS, {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "owner"}})
        for number in range(OWNED):
            self.create(f"{SHOP}/configmaps", owned_by_widget(f"part-{number}", uid))
        wait_until("the pods exist", lambda: len(self.api.get(f"{SHOP}/pods")["items"]) == 2)

    def objects(self):
        return {(path, item["metadata"]["name"]): (item["metadata"]["uid"], item.get("data"), item.get("spec"))
                for path in LISTS for item in self.api.get(path)["items"]}

    def delete_namespace(self):
        self.api.call("DELETE", SHOP)
        wait_until("the namespace is gone", lambda: self.api.get(SHOP) is None)
        self.assertEqual(self.objects(), {})
        self.api.restart_controllers()  # as the manual says
        self.await_collector(CORE)

    def await_collector(self, namespace):
        """Once an orphan is collected, the garbage collector has seen all earlier objects."""
        self.create(f"{namespace}/configmaps", owned_by_widget("orphan", "00000000-0000-0000-0000-000000000000"))
        wait_until("the orphan is collected", lambda: self.api.get(f"{namespace}/configmaps/orphan") is None)

    def change_elsewhere(self, name):
        """Also objects whose keys contain the namespace's name."""
        self.create(f"{CORE}/configmaps", {"metadata": {"name": name}})
        for path in (f"{CORE}/configmaps", "/apis/rbac.authorization.k8s.io/v1/clusterroles"):
            self.api.call("POST", path, {"metadata": {"name": "shop"}})
            self.api.call("PATCH", f"{path}/shop", {"metadata": {"labels": {"changed": name}}})
        return self.elsewhere()

    def elsewhere(self):
        return (self.api.get(f"{CORE}/configmaps")["items"],
                self.api.get("/apis/rbac.authorization.k8s.io/v1/clusterroles/shop"))

    def undo(self, command, *more):
        """`command` is one of the manual's."""
        self.assertIn(command + "\n", PAGE)
        return self.api.run(STRATACTL, *shlex.split(command.replace("s3://backups/prod", self.archive))[1:], *more,
                            "--command-timeout=60s", f"--temp-dir={SCRATCH}", input="y\n")

    def check_restored(self, objects, elsewhere):
        self.assertEqual(self.api.get(SHOP)["status"]["phase"], "Active")
        self.await_collector(SHOP)
        wait_until("there are two pods", lambda: len(self.api.get(f"{SHOP}/pods")["items"]) == 2)
        self.assertEqual(without_pods(self.objects()), without_pods(objects))
        self.assertEqual(self.elsewhere(), elsewhere)

    def ctl(self, *arguments: str) -> str:
        return self.api.run(STRATACTL, "--endpoints", MEMBER.endpoint, "--command-timeout=60s", *arguments)

    def check_all_objects_are_readable(self) -> None:
        self.create(f"{CORE}/configmaps", {"metadata": {"name": "awkward"}, "binaryData": {"bytes": "/wA="},
                                           "data": dict(enumerate(readable.AWKWARD))})
        before = readable.served(self.api)
        shown = readable.shown(self.ctl("diff", "--prefix", "/registry/", "--since=1", "--show-secrets",
                                        "--show-managed-fields"))
        unchanged = {uid: each for uid, each in readable.served(self.api).items() if before.get(uid) == each}
        self.assertGreater(len(unchanged), 300)
        for uid, expected in unchanged.items():
            with self.subTest(kind=expected["kind"], name=expected["metadata"]["name"]):
                if expected["kind"] == "Pod":  # observedGeneration is newer than the descriptors
                    expected["status"]["17"] = expected["status"].pop("observedGeneration", 0)
                if expected["kind"] == "CustomResourceDefinition":  # stored as JSON, in a version that is not served
                    expected = json.loads(self.ctl("get", "--prefix", "/registry/apiextensions", "--print-value-only"))
                self.assertEqual(shown[uid], expected)
        hidden = self.ctl("diff", "--namespace=shop", "--since=1")
        self.assertIn("password: (hidden)", hidden)
        self.assertNotRegex(hidden, "c2VjcmV0|managedFields|awkward|/events/")

    def check_edits_are_found_and_undone(self) -> None:
        def observed() -> bool:
            web = self.api.get(f"{APPS}/deployments/web")
            return bool(web["status"]["observedGeneration"] == web["metadata"]["generation"])

        spec = self.api.get(f"{APPS}/deployments/web")["spec"]
        for edit in ("set image deployment/web web=bad", "scale deployment/web --replicas=1", "label deploy/web a=b"):
            self.api.run("kubectl", "-n", "shop", *edit.split())
            wait_until("the controller has written the status", observed)
        command = "history -n shop deployment web".split()
        self.assertIn(" ".join(command), PAGE)
        edits = [line.split() for line in self.ctl(*command).splitlines() if " changed " in line]
        self.assertEqual([edit[-1] for edit in edits], ["kubectl-label)", "kubectl)", "kubectl-set)"])
        self.assertGreater(self.ctl(*command, "--show-status").count(" changed "), 4)
        self.assertIn("-      - image: web\n+      - image: bad\n", self.ctl(*command, "-p"))
        undo = "undo", "--exact", edits[-1][-3], f"--to={int(edits[-1][0]) - 1}", f"--temp-dir={SCRATCH}"
        self.assertIn("-      - image: bad\n+      - image: web\n", self.ctl(*undo, "--dry-run", "-p"))
        self.ctl(*undo, "--yes")
        self.assertEqual(self.api.get(f"{APPS}/deployments/web")["spec"], spec)
        self.assertNotIn("manager", self.ctl(*command, "-n1"))

    def test_a_deleted_namespace_comes_back_from_history_and_from_the_archive(self):
        self.fill_namespace()
        self.check_all_objects_are_readable()
        objects = self.objects()
        self.delete_namespace()
        elsewhere = self.change_elsewhere("first")
        command = "stratactl undo --namespace shop --before-deletion"
        planned = self.undo(command, "--dry-run")
        for path, name in objects:
            self.assertRegex(planned, f"  skip    /registry/pods/shop/{name} .*controls it" if path.endswith("/pods")
                             else f"  create  /registry/.*/shop/{name}\n")
        self.undo(command)
        self.check_restored(objects, elsewhere)

        self.delete_namespace()
        elsewhere = self.change_elsewhere("second")
        revision = json.loads(self.api.run(STRATACTL, "get", "none", "-w", "json"))["header"]["revision"]
        self.api.run(STRATACTL, "compaction", revision)
        with self.assertRaisesRegex(AssertionError, "pass --archive"):
            self.undo(command)
        harness.wait_archived(MEMBER, revision)
        self.undo(command + " --archive s3://backups/prod")
        self.check_restored(objects, elsewhere)
        self.check_edits_are_found_and_undone()


@conda.needed
class KeptHistory(unittest.TestCase):
    def test_an_edit_is_undone_after_three_compactions(self) -> None:
        (SCRATCH / "kept").mkdir()
        api = ControlPlane(SCRATCH / "kept", STRATAD, controllers="", server_flags=["--etcd-compaction-interval=1s"])
        self.addCleanup(api.close)
        api.run(STRATACTL, "keep", "set", "--kubernetes", "--age=30d")
        api.call("POST", "/api/v1/namespaces", {"metadata": {"name": "shop"}})
        api.run("kubectl", "-n", "shop", "create", "deployment", "web", "--image=web:good")
        api.run("kubectl", "-n", "shop", "set", "image", "deployment/web", "web=web:bad")

        def compacted() -> float:
            return harness.metrics(MEMBER).get("etcd_debugging_mvcc_compact_revision", 0)

        last = float(api.get(f"{APPS}/deployments/web")["metadata"]["resourceVersion"])
        for _ in range(3):
            wait_until("the API server compacts", lambda: compacted() > last)
            last = compacted()
        key = "/registry/deployments/shop/web"
        edit, creation = map(json.loads, api.run(STRATACTL, "history", key, "-n2", "-w", "json").splitlines())
        self.assertEqual((edit["change"], creation["change"]), ("changed", "added"))
        api.run(STRATACTL, "undo", "--exact", key, "--to", creation["time"], "--yes", f"--temp-dir={SCRATCH}")
        pod = api.get(f"{APPS}/deployments/web")["spec"]["template"]["spec"]
        self.assertEqual(pod["containers"][0]["image"], "web:good")


if __name__ == "__main__":
    if conda.INSTALLED:
        SCRATCH = containers.enter_namespaces()
    unittest.main(argv=sys.argv[:1], verbosity=2, warnings="ignore")
