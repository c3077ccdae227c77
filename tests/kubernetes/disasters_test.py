"""One command takes back each of the usual disasters, under a real API server, real controllers and Helm.

disasters_test.py STRATAD STRATACTL

There are no nodes: `settle` reports the Pods as ready, as kubelets would.
"""
import base64
import datetime
import json
import os
import pathlib
import shlex
import subprocess
import sys
import unittest
from typing import Any

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parent / "harness")]

import conda
import containers
from containers import wait_until
from control_plane import CORE, ControlPlane, Json

STRATAD, STRATACTL = (pathlib.Path(name).absolute() for name in sys.argv[1:3])
CONTROLLERS = ("namespace,garbagecollector,serviceaccount,root-ca-cert-publisher,deployment,replicaset,statefulset,"
               "cronjob,job,endpoint,endpointslice,persistentvolume-binder,pvc-protection,pv-protection")
GROUPS = {"deployments": "apps", "statefulsets": "apps", "cronjobs": "batch", "jobs": "batch",
          "widgets": "example.com", "gadgets": "example.com", "clusterroles": "rbac.authorization.k8s.io"}
STORAGE = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}


def path(kind: str, space: str = "", name: str = "") -> str:
    group = f"/apis/{GROUPS[kind]}/v1" if kind in GROUPS else "/api/v1"
    return group + (f"/namespaces/{space}" if space else "") + f"/{kind}" + (f"/{name}" if name else "")


def manifest(kind: str, space: str, name: str, **rest: Any) -> Json:
    version = f"{GROUPS.get(kind.lower() + 's', '')}/v1".lstrip("/")
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": space or None}, **rest}


def pods_of(name: str, image: str, **container: Any) -> Json:
    return {"selector": {"matchLabels": {"app": name}}, "template": {
        "metadata": {"labels": {"app": name}}, "spec": {"containers": [{"name": name, "image": image, **container}]}}}


def application(space: str, version: str) -> list[Json]:
    """Its first three objects depend on the version."""
    claim = {"metadata": {"name": "data"}, "spec": {**STORAGE, "resources": {"requests": {"storage": "1Gi"}}}}
    job = {"spec": {"restartPolicy": "Never", "containers": [{"name": "bill", "image": "bill"}]}}
    return [manifest("Deployment", space, "web", spec={"replicas": 2, **pods_of("web", version)}),
            manifest("ConfigMap", space, "web", data={"version": version}),
            manifest("Secret", space, "web", stringData={"password": version}),
            manifest("Service", space, "web", spec={"selector": {"app": "web"}, "ports": [{"port": 80}]}),
            manifest("StatefulSet", space, "db", spec={**pods_of("db", "db"), "volumeClaimTemplates": [claim]}),
            manifest("CronJob", space, "bill", spec={"schedule": SCHEDULE, "timeZone": "UTC",
                                                     "jobTemplate": {"spec": {"template": job}}}),
            manifest("ClusterRole", "", space, rules=[])]


START = datetime.datetime.now(datetime.UTC)
SCHEDULE = f"0 {(START.hour + 12) % 24} * * *"  # daily, and not during the test


class Cluster(unittest.TestCase):
    maxDiff = None
    api: ControlPlane

    @classmethod
    def start(cls, *flags: str) -> None:
        (SCRATCH / cls.__name__).mkdir()
        cls.api = ControlPlane(SCRATCH / cls.__name__, STRATAD, CONTROLLERS, server_flags=flags)
        cls.addClassCleanup(cls.api.close)
        cls.api.run(STRATACTL, "keep", "set", "--kubernetes", "--age=30d", "--with-secrets")

    def ctl(self, line: str, status: int = 0) -> str:
        done = subprocess.run([STRATACTL, "--command-timeout=60s", *shlex.split(line)], input="y\n", text=True,
                              capture_output=True, env={"TMPDIR": str(SCRATCH)}, check=False)
        self.assertEqual(done.returncode, status, f"{line}\n{done.stdout}{done.stderr}")
        print(f"$ {line}\n{done.stdout}{done.stderr}")
        return done.stdout

    def kubectl(self, line: str, **options: Any) -> str:
        return self.api.run("kubectl", *shlex.split(line), **options)

    def revision(self) -> int:
        return int(json.loads(self.ctl("get none -w json"))["header"]["revision"])

    def compact(self) -> None:
        self.ctl("put tick 1")
        self.ctl(f"compaction {self.revision()} --physical")

    def items(self, kind: str, space: str = "") -> list[Json]:
        return self.api.get(path(kind, space))["items"]

    def helm(self, release: str, home: str, objects: list[Json], *flags: str) -> None:
        chart = self.api.folder / release
        (chart / "templates").mkdir(parents=True, exist_ok=True)
        (chart / "Chart.yaml").write_text(f"apiVersion: v2\nname: {release}\nversion: 1.0.0\n")
        (chart / "templates/all.yaml").write_text("\n---\n".join(json.dumps(each, indent=1) for each in objects))
        self.api.run("helm", "upgrade", release, chart, "-n", home, *flags)

    def releases(self, release: str, home: str) -> list[str]:
        return [each["status"] for each in json.loads(self.api.run("helm", "history", release, "-n", home, "-ojson"))]

    def install(self, space: str, home: str, policy: str = "Delete") -> None:
        """The namespace is part of the chart, unless it is the release's home."""
        self.api.call("POST", path("persistentvolumes"), manifest("PersistentVolume", "", space, spec={
            **STORAGE, "capacity": {"storage": "1Gi"}, "persistentVolumeReclaimPolicy": policy,
            "claimRef": {"namespace": space, "name": "data-db-0"}, "csi": {"driver": "test", "volumeHandle": space}}))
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

    def await_collector(self) -> None:
        owner = {"apiVersion": "v1", "kind": "ConfigMap", "name": "none", "uid": "0", "controller": True}
        self.api.call("POST", f"{CORE}/configmaps", {"metadata": {"name": "orphan", "ownerReferences": [owner]}})
        wait_until("the orphan is collected", lambda: self.api.get(f"{CORE}/configmaps/orphan") is None)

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
        self.api.restart_controllers()  # as the command says
        self.await_collector()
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
        cls.start()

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
        self.api.restart_controllers()  # or the collector takes 30 s to learn of the kind
        self.await_collector()
        state = self.state("site", "widgets")
        self.kubectl("delete crd widgets.example.com")
        self.api.call("DELETE", path("secrets", "site", "token"))  # unless the collector was first
        self.compact()
        self.assertIn("does not come back", self.ctl("undo --namespace site widget/banner --before-deletion", 7))
        self.api.restart_controllers()
        self.await_collector()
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
        self.api.restart_controllers()
        self.await_collector()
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
        cls.start(f"--encryption-provider-config={SCRATCH}/keys", "--feature-gates=CBORServingAndStorage=true")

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
