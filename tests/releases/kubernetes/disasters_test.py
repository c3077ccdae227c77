"""One command takes back each of the usual disasters, under a real API server, real controllers and Helm.

disasters_test.py STRATAD STRATACTL

There are no nodes: `settle` reports the Pods as ready, as kubelets would.
"""
import base64
import datetime
import json
import os
import pathlib
import sys
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

import conda
import containers
from administrator import Administrator
from containers import wait_until
from control_plane import Json
from objects import database_pods, database_volume, manifest, path, pods_of

STRATAD, STRATACTL = (pathlib.Path(name).absolute() for name in sys.argv[1:3])


def application(space: str, version: str) -> list[Json]:
    """Its first three objects depend on the version."""
    job = {"spec": {"restartPolicy": "Never", "containers": [{"name": "bill", "image": "bill"}]}}
    return [manifest("Deployment", space, "web", spec={"replicas": 2, **pods_of("web", version)}),
            manifest("ConfigMap", space, "web", data={"version": version}),
            manifest("Secret", space, "web", stringData={"password": version}),
            manifest("Service", space, "web", spec={"selector": {"app": "web"}, "ports": [{"port": 80}]}),
            manifest("StatefulSet", space, "db", spec=database_pods()),
            manifest("CronJob", space, "bill", spec={"schedule": SCHEDULE, "timeZone": "UTC",
                                                     "jobTemplate": {"spec": {"template": job}}}),
            manifest("ClusterRole", "", space, rules=[])]


START = datetime.datetime.now(datetime.UTC)
SCHEDULE = f"0 {(START.hour + 12) % 24} * * *"  # daily, and not during the test


class Cluster(Administrator):
    def releases(self, release: str, home: str) -> list[str]:
        return [each["status"] for each in self.helm_history(release, home)]

    def install(self, space: str, home: str, policy: str = "Delete") -> None:
        """The namespace is part of the chart, unless it is the release's home."""
        self.api.call("POST", path("persistentvolumes"), database_volume(space, policy))
        own = [manifest("Namespace", "", space)] * (space != home)
        self.helm(space, home, own + application(space, "good"), "--install", "--create-namespace")
        self.settle(space, "good")

    def settle(self, space: str, version: str) -> None:
        def is_settled() -> bool:
            pods = self.items("pods", space)
            for pod in pods:
                if pod["status"]["phase"] == "Pending":
                    self.api.call("PATCH", path("pods", space, pod["metadata"]["name"] + "/status"), {
                        "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}})
            images = sorted(pod["spec"]["containers"][0]["image"] for pod in pods)
            workloads = self.items("deployments", space) + self.items("statefulsets", space)
            storage = [*self.items("persistentvolumeclaims", space), self.api.get(path("persistentvolumes", "", space))]
            return ([image for image in images if image != "bill"] == sorted(["db", version, version])
                    and [each["status"].get("phase") for each in storage] == ["Bound", "Bound"]
                    and all(each["status"].get("observedGeneration") == each["metadata"]["generation"]
                            and each["status"].get("readyReplicas") == each["spec"]["replicas"] for each in workloads))

        wait_until(f"{space} runs {version}", is_settled)
        self.await_collector()

    def run_daily_job(self, space: str) -> int:
        """Returns a revision at which it was due. Its Job is cleaned up, so only the status prevents another."""
        cron, due = path("cronjobs", space, "bill"), f"{START - datetime.timedelta(days=1):%FT%TZ}"
        patched = self.api.call("PATCH", f"{cron}/status", {"status": {"lastScheduleTime": due}})
        wait_until("the job has run", lambda: self.api.get(cron)["status"]["lastScheduleTime"] != due)
        self.kubectl(f"delete jobs --all -n {space}")
        return int(patched["metadata"]["resourceVersion"])

    def state(self, space: str, *more: str) -> Json:
        kinds = "deployments", "statefulsets", "cronjobs", "jobs", "configmaps", "secrets", "services", *more
        return {f"{kind}/{each['metadata']['name']}": (each["metadata"]["uid"], each.get("spec"), each.get("data"),
                                                       each.get("status", {}).get("lastScheduleTime"))
                for kind in (*kinds, "persistentvolumeclaims") for each in self.items(kind, space)}

    def uid(self, *parts: str) -> str:
        return str(self.api.get(path(*parts))["metadata"]["uid"])

    def check_uninstall(self) -> None:
        self.install("blog", "default", "Retain")
        self.run_daily_job("blog")
        state, role = self.state("blog"), self.uid("clusterroles", "", "blog")
        self.api.run("helm", "uninstall", "blog")
        wait_until("the namespace is gone", lambda: self.api.get(path("namespaces", "", "blog")) is None)
        self.compact()
        self.restart_controllers()  # as the command says
        self.ctl("undo --namespace blog --before-deletion")
        self.settle("blog", "good")
        self.assertEqual((self.state("blog"), self.uid("clusterroles", "", "blog")), (state, role))
        self.helm("blog", "default", [manifest("Namespace", "", "blog"), *application("blog", "next")])
        self.settle("blog", "next")
        self.assertEqual(self.releases("blog", "default"), ["superseded", "deployed"])


@conda.needed
class Disasters(Cluster):
    @classmethod
    def setUpClass(cls) -> None:
        cls.start(SCRATCH, STRATAD, STRATACTL)

    def test_a_bad_upgrade(self) -> None:
        self.install("shop", "shop")
        good = self.run_daily_job("shop")
        state, pod = self.state("shop"), self.uid("pods", "shop", "db-0")
        self.helm("shop", "shop", application("shop", "bad"))
        self.settle("shop", "bad")
        self.compact()
        for scope in "--namespace shop", "--kubernetes":
            lines = self.ctl(f"history {scope} --since {good}").splitlines()
            self.assertCountEqual([line.split()[6] for line in lines],
                                  [f"/registry/{kind}/shop/web" for kind in ("deployments", "configmaps", "secrets")])
        self.helm("shop", "shop", [*application("shop", "bad"), manifest("ServiceAccount", "shop", "web")])
        self.kubectl("set image -n shop deployment/web web=worse")
        self.settle("shop", "worse")
        self.compact()
        self.ctl(f"undo --namespace shop --to {good}")
        self.settle("shop", "good")
        self.assertEqual((self.state("shop"), self.uid("pods", "shop", "db-0")), (state, pod))
        self.assertEqual((self.releases("shop", "shop"), len(self.items("serviceaccounts", "shop"))), (["deployed"], 1))
        self.helm("shop", "shop", application("shop", "next"))
        self.settle("shop", "next")
        self.assertEqual(self.items("jobs", "shop"), [])
        # Helm's record is pending at the revision before the first listed change.
        first = self.ctl("history --namespace shop -n 3").splitlines()[-1].split()[0]
        self.ctl(f"undo --namespace shop --to {int(first) - 1}")
        self.settle("shop", "good")
        self.assertEqual(self.releases("shop", "shop"), ["deployed"])

    def test_an_uninstall_that_took_its_namespace(self) -> None:
        self.check_uninstall()

    def test_a_deleted_definition(self) -> None:
        self.api.define("example.com", "Widget")
        self.install("site", "site")
        widget = manifest("Widget", "site", "banner", spec={"color": "red"})
        self.helm("site", "site", [*application("site", "good"), widget])
        owner = {"apiVersion": "example.com/v1", "kind": "Widget", "name": "banner", "controller": True,
                 "uid": self.uid("widgets", "site", "banner")}
        self.api.call("POST", path("secrets", "site"), {"metadata": {"name": "token", "ownerReferences": [owner]}})
        self.api.call("POST", path("widgets", "default"), manifest("Widget", "default", "other"))
        self.restart_controllers()  # or the collector takes 30 s to learn of the kind
        state = self.state("site", "widgets")
        self.kubectl("delete crd widgets.example.com")
        self.api.call("DELETE", path("secrets", "site", "token"))  # unless the collector was first
        self.compact()
        self.assertIn("does not come back", self.ctl("undo --namespace site widget/banner --before-deletion", 7))
        self.restart_controllers()
        self.ctl("undo --kubernetes crd/widgets.example.com --before-deletion")
        self.api.wait_for(path("widgets", "default", "other"))
        self.settle("site", "good")
        self.assertEqual(self.state("site", "widgets"), state)
        self.helm("site", "site", [*application("site", "good"), widget | {"spec": {"color": "blue"}}])
        self.assertEqual(self.items("widgets", "site")[0]["spec"], {"color": "blue"})

    def test_a_prune_across_namespaces(self) -> None:
        for space in "east", "west":
            self.install(space, space)
        good = self.run_daily_job("east")
        self.kubectl("patch -n west secret web -p '{\"stringData\": {\"later\": \"edit\"}}'")
        self.kubectl("create -n west configmap later")
        states = [self.state("east"), self.state("west")]
        for space in "east", "west":
            self.kubectl(f"delete -n {space} deploy,sts,cj,svc,cm -l app.kubernetes.io/managed-by=Helm")
        wait_until("the Pods are gone", lambda: not self.items("pods", "east") + self.items("pods", "west"))
        self.compact()
        self.restart_controllers()
        self.ctl(f"undo --kubernetes --only-deleted --to {good}")
        for space in "east", "west":
            self.settle(space, "good")
        self.assertEqual([self.state("east"), self.state("west")], states)
        self.helm("east", "east", application("east", "next"))
        self.settle("east", "next")
        self.assertEqual(self.items("jobs", "east"), [])

    def test_a_revert_keeps_a_later_cordon(self) -> None:
        self.api.call("POST", path("nodes"), {"metadata": {"name": "n1", "labels": {"os": "linux"}}})
        self.kubectl("label node n1 zone=b")
        labeled = self.ctl("history --kubernetes node/n1 --manager kubectl-label").split()[0]
        self.kubectl("cordon n1")
        self.api.call("PATCH", path("nodes", "", "n1/status"), {"status": {"capacity": {"cpu": "2"}}})
        self.compact()
        self.ctl(f"revert {labeled}")
        (node,) = self.items("nodes")
        self.assertEqual((node["metadata"].get("labels"), node["spec"]["unschedulable"], node["status"]["capacity"]),
                         ({"os": "linux"}, True, {"cpu": "2"}))

    def test_kubectl_applies_the_manifests(self) -> None:
        self.api.define("example.com", "Gadget")
        self.install("copy", "copy")
        self.kubectl("create -n copy job once --image=bill")
        names = "pvc/data-db-0 deploy/web sts/db cj/bill job/once svc/web cm/web secret/web crd/gadgets.example.com"
        then = self.revision()
        for exists in True, False:
            self.compact()
            manifests = [self.ctl(f"get --namespace copy {name} --at {then}") for name in names.split()]
            applied = self.kubectl("apply --validate=strict -f -", input="---\n".join(manifests))
            self.assertEqual(applied.count(" configured\n" if exists else " created\n"), len(manifests), applied)
            self.kubectl("delete -n copy sts/db --cascade=foreground")  # or it creates its claim again
            self.kubectl(f"delete -n copy {names} --ignore-not-found")


@conda.needed
class OtherEncodings(Cluster):
    """Secrets are encrypted, and custom resources are stored as CBOR."""

    @classmethod
    def setUpClass(cls) -> None:
        key = {"name": "key1", "secret": base64.b64encode(bytes(32)).decode()}
        (SCRATCH / "keys").write_text(json.dumps({
            "apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration",
            "resources": [{"resources": ["secrets"], "providers": [{"aescbc": {"keys": [key]}}]}]}))
        cls.start(SCRATCH, STRATAD, STRATACTL,
                  [f"--encryption-provider-config={SCRATCH}/keys", "--feature-gates=CBORServingAndStorage=true"])

    def test_an_uninstall_with_encrypted_records(self) -> None:
        self.kubectl("create secret generic elsewhere")  # shows that the key is in use
        self.check_uninstall()

    def test_an_edit_in_cbor(self) -> None:
        self.api.define("example.com", "Widget")
        spec = {"text": "grüße" * 60, "numbers": [-1, 1.5, 0.1, 2**53 + 1], "on": True}
        self.api.call("POST", path("widgets", "default"), manifest("Widget", "default", "a", spec=spec))
        good = self.revision()
        self.api.call("PATCH", path("widgets", "default", "a"), {"spec": {"on": False}, "status": {"seen": 2}})
        self.compact()
        self.ctl(f"undo --namespace default widget/a --to {good}")
        widget = self.api.get(path("widgets", "default", "a"))
        self.assertEqual((widget["spec"], widget["status"], widget["metadata"]["generation"]), (spec, {"seen": 2}, 3))
        self.assertIn('"value":"2dn3', self.ctl("get /registry/example.com/widgets/default/a -w json"))


if __name__ == "__main__":
    if conda.INSTALLED:
        SCRATCH = containers.enter_namespaces()
    unittest.main(argv=sys.argv[:1] + sys.argv[3:], verbosity=2, warnings="ignore")
