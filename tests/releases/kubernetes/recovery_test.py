"""The bad days of docs/kubernetes.md, on a real API server.

recovery_test.py packaging/image PROGRAM...
"""
import os
import pathlib
import sys
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness"), str(HERE.parents[1] / "checks")]

import conda
import containers
import manual
import server
from control_plane import CORE, NAMESPACE
from manual import CHART

STATEFUL_SET = f"/apis/apps/v1/namespaces/{NAMESPACE}/statefulsets/strata"
UPGRADE = f"helm upgrade strata {CHART} --reuse-values"
MEMBERS = ["strata-0", "strata-1", "strata-2"]


@conda.needed
class RecoveryTest(manual.ManualTest):
    unread = set(manual.RECOVERY_SECTIONS)

    def test_the_manual(self) -> None:
        self.node.runs_pre_stop = False  # without a quorum it only waits
        try:
            self.check_snapshot()
            self.check_repair()
            self.check_lost_quorum()
            self.check_copy()
            self.check_all_volumes_lost()
            self.check_failed_restore()
            self.assertEqual(set(), self.unread)
        except Exception as error:
            raise self.explain(error) from None

    def volume(self, claim: str) -> pathlib.Path:
        """Creates the claim if it is missing."""
        self.api.call("POST", f"{CORE}/persistentvolumeclaims", {"metadata": {"name": claim}, "spec": {
            "accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}})
        folder = self.node.folder / self.api.get(f"{CORE}/persistentvolumeclaims/{claim}")["metadata"]["uid"]
        folder.mkdir(exist_ok=True)
        return folder

    def stop_pods(self, *lost: str) -> None:
        self.api.call("PATCH", STATEFUL_SET, {"spec": {"replicas": 0}})
        self.wait_until("the pods are gone", lambda: not self.api.get(STATEFUL_SET)["status"]["replicas"])
        for member in lost:
            self.succeed(f"kubectl delete pvc data-{member} --timeout=2m")

    def start_pods(self) -> None:
        self.api.call("PATCH", STATEFUL_SET, {"spec": {"replicas": len(MEMBERS)}})
        for member in MEMBERS:
            self.wait_for_log(member, "\n")

    def wait_for_log(self, name: str, text: str) -> None:
        self.wait_until(f"{name} logs {text!r}", lambda: any(
            pod.metadata["name"] == name and not pod.deleted.is_set() and pod.log.exists() and
            text in pod.log.read_text() for pod in list(self.node.pods.values())))

    def get(self, pod: str, key: str) -> str:
        return self.succeed(f"kubectl exec {pod} -- stratactl get {key} --print-value-only").strip()

    def check_one_cluster(self, step: str) -> None:
        self.wait_until("the pods are ready", lambda: all(self.node.pod(name).ready for name in MEMBERS))
        self.control(f"put step {step}")
        self.assertEqual([step] * 3, [self.get(member, "step") for member in MEMBERS])
        self.assertEqual(MEMBERS, sorted(member["name"] for member in self.control("member list")["members"]))
        self.assertIn("authentication failed", self.fail_with("kubectl exec strata-0 -- stratactl --user=a:b get step"))

    def check_snapshot(self) -> None:
        with server.Server(server.ETCD) as etcd:
            for command in ("put greeting hello", "user add root:secret", "auth enable"):
                etcd.must(*command.split())
            etcd.must("--user=root:secret", "snapshot", "save", str(self.volume("snapshots") / "etcd.db"))
        self.follow("Start from a snapshot")
        self.check_one_cluster("snapshot")
        self.succeed("kubectl exec strata-0 -- stratactl auth setup")  # as the hook would

    def check_repair(self) -> None:
        pods = [self.node.pod(member) for member in MEMBERS[:2]]
        self.volume("archive")
        self.succeed(f"{UPGRADE} --set archive.url=file:///backup,archive.volumeClaim=archive,repair=always"
                     " --set 'extraArgs={--auto-compaction-retention=hourly}'")
        self.succeed("kubectl wait job --all --for=condition=complete --timeout=3m")
        self.assertEqual([False] * 2, [pod.deleted.is_set() for pod in pods], "the quorum is left alone")
        self.stop_pods()
        self.succeed("kubectl delete pvc snapshots --timeout=2m")
        self.start_pods()
        self.succeed(f"{UPGRADE} --set repair=auto")
        self.follow("When every pod is down")
        self.check_one_cluster("repair")

    def check_lost_quorum(self) -> None:
        self.stop_pods("strata-0", "strata-2")
        self.start_pods()
        self.follow("A lost quorum")
        self.assertEqual("repair", self.get("strata-2", "step"))
        self.check_one_cluster("recovery")

    def check_copy(self) -> None:
        """The original restarts, with the values of its recovery still set."""
        members = self.control("member list")["members"]
        self.stop_pods()
        containers.run("cp", "--archive", self.volume("data-strata-2") / "data", self.volume("data-staging-strata-0"))
        self.start_pods()
        self.follow("Start from a copied volume")
        self.check_one_cluster("copy")
        self.assertEqual(members, self.control("member list")["members"])
        self.assertEqual("recovery", self.get("staging-strata-0", "step"))
        self.succeed("helm uninstall staging")

    def check_all_volumes_lost(self) -> None:
        revision = self.control("get step")["header"]["revision"]
        self.wait_until("all is archived", lambda: self.metric("strata_archive_revision") >= revision)
        self.stop_pods(*MEMBERS)
        self.start_pods()
        self.wait_for_log("strata-0", "archive-bootstrap=restore")
        self.follow("All volumes lost")
        self.assertEqual("copy", self.get("strata-2", "step"))
        self.check_one_cluster("bootstrap")
        self.succeed("helm uninstall strata --wait")

    def check_failed_restore(self) -> None:
        """Neither old volumes nor an upgrade turn a restore into something else."""
        values = f"{CHART} --set replicas=1,archive.volumeClaim=archive,archive.restore.url=file:///a"
        self.assertIn("--namespace default data-strata-0", self.fail_with(f"helm install strata {values}"))
        self.succeed(f"helm install b {values} --set 'archive.restore.extraArgs={{--to=5}}'")
        self.wait_for_log("b-strata-0", "cannot restore")
        self.succeed(f"helm upgrade --install b {values} --wait")
        self.assertEqual("hello", self.get("b-strata-0", "greeting"))


if __name__ == "__main__":
    if conda.INSTALLED:
        containers.enter_namespaces()
    unittest.main(argv=sys.argv[:1], verbosity=2, warnings="ignore")
