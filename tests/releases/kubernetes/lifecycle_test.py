"""The commands of docs/kubernetes.md, on a real API server with real controllers, under a writer.

lifecycle_test.py packaging/image PROGRAM...
"""
import os
import pathlib
import shlex
import shutil
import sys
import threading
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness"), str(HERE.parents[1] / "checks")]

import conda
import containers
import manual
import s3_server
from control_plane import CORE
from manual import CHART
from node import Node


class Writer(threading.Thread):
    """A client in a container of its own: the user `app`, through the Service."""

    def __init__(self, node: Node, certificates: pathlib.Path) -> None:
        super().__init__(daemon=True)
        self.container = containers.Container(node.image, node.network.add_host(), 1000, {
            "ETCDCTL_ENDPOINTS": "https://strata.default.svc.cluster.local:2379", "ETCDCTL_CACERT": "/certs/ca.crt",
            "ETCDCTL_CERT": "/certs/app.crt", "ETCDCTL_KEY": "/certs/app.key"}, {"/certs": (certificates, True)})
        self.acknowledged: list[str] = []
        self.errors: list[str] = []
        self.closed = threading.Event()

    def run(self) -> None:
        while not self.closed.wait(0.2):
            key = f"/app/{len(self.acknowledged) + len(self.errors)}"
            status, output = self.container.execute("stratactl", "put", key, "value")
            if status == 0:
                self.acknowledged.append(key)
            else:
                self.errors.append(output.strip())

    def wait_for_more(self) -> None:
        before = len(self.acknowledged)
        containers.wait_until("a write succeeds", lambda: len(self.acknowledged) > before + 1)

    def close(self) -> None:
        self.closed.set()
        self.join()


@conda.needed
@s3_server.needed
class LifecycleTest(manual.ManualTest):
    unread = manual.SECTIONS - manual.RECOVERY_SECTIONS - manual.POSTGRES_SECTIONS

    def check_members(self, count: int) -> dict[str, int]:
        """Exactly the first `count` pods are voters, and each has every acknowledged write. Returns their ids."""
        self.writer.wait_for_more()
        members = self.control("member list")["members"]
        self.assertEqual([(f"strata-{i}", None) for i in range(count)],
                         sorted((member.get("name", ""), member.get("isLearner")) for member in members))
        acknowledged = set(self.writer.acknowledged)
        for member in members:
            status, keys = self.shell(f"kubectl exec {member['name']} -- stratactl get --prefix /app/ --keys-only")
            self.assertEqual((0, set()), (status, acknowledged - set(keys.split())), keys[-300:])
        revision = self.control("get greeting")["header"]["revision"]
        for member in members:  # A linearizable read waits for that revision.
            self.assertEqual(0, self.shell(f"kubectl exec {member['name']} -- stratactl get greeting")[0])
        hashes = [one["HashKV"]["hash"] for one in self.control(f"endpoint hashkv --cluster --rev={revision}")]
        self.assertEqual(hashes[:1] * count, hashes)
        return {member["name"]: member["ID"] for member in members}

    def first_pods(self) -> list[tuple[str, int]]:
        return [(pod.metadata["uid"], pod.starts) for pod in map(self.node.pod, ("strata-0", "strata-1", "strata-2"))]

    def test_the_manual(self) -> None:
        try:
            for heading in ("Install", "Client certificates", "Authentication"):
                self.follow(heading)
            self.writer = Writer(self.node, self.folder / "certs")
            self.writer.start()
            self.addCleanup(self.writer.close)
            ids = self.check_members(3)
            self.assertIn("permission denied", self.writer.container.execute("stratactl", "get", "greeting")[1])
            self.check_scaling(ids)
            self.check_upgrade(self.check_lost_volume(ids))
            self.writer.close()
            print(f"{len(self.writer.acknowledged)} writes acknowledged; errors: {self.writer.errors}")
            archived = self.check_backup()
            self.check_other_values()  # a member takes up to a minute to notice the verification
            self.check_restore(archived)
            self.assertEqual(set(), self.unread)
        except Exception as error:
            raise self.explain(error) from None

    def check_scaling(self, ids: dict[str, int]) -> None:
        pods, secret = self.first_pods(), self.api.get(f"{CORE}/secrets/strata-member")["data"]
        self.follow("Add members")
        self.assertLessEqual(ids.items(), self.check_members(5).items())
        self.succeed(f"kubectl exec {self.leader()} -- stratactl move-leader strata-4")
        self.follow("Remove members")
        self.assertEqual(ids, self.check_members(3))
        self.assertEqual(pods, self.first_pods())
        self.assertEqual(secret, self.api.get(f"{CORE}/secrets/strata-member")["data"])

        claim = {"metadata": {"name": "data-strata-4"},
                 "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}
        self.api.call("POST", f"{CORE}/persistentvolumeclaims", claim)
        status, output = self.shell(f"helm upgrade strata {CHART} --reuse-values --set replicas=5")
        self.assertNotEqual(0, status)
        self.assertIn("kubectl delete pvc --namespace default data-strata-4", output)
        self.assertIn("only if `stratactl member list", output)
        # Without the hook, the volume may belong to a member that still votes.
        notes = self.succeed(f"helm upgrade strata {CHART} --reuse-values --set replicas=5,pruneMembers=false"
                             " --dry-run=server")
        self.assertIn("helm upgrade --reuse-values --set replicas=N", notes)
        notes = self.succeed(f"helm upgrade strata {CHART} --reuse-values --set replicas=1,pruneMembers=false"
                             " --dry-run=server")
        self.assertNotIn("kubectl delete pvc", notes)
        self.api.call("DELETE", f"{CORE}/persistentvolumeclaims/data-strata-4")

    def leader(self) -> str:
        leader = self.control("endpoint status")[0]["Status"]["leader"]
        return next(member["name"] for member in self.control("member list")["members"] if member["ID"] == leader)

    def check_lost_volume(self, before: dict[str, int]) -> dict[str, int]:
        old = self.node.pod("strata-1")
        self.follow("A lost volume")
        self.wait_until("the new pod is ready", lambda: self.node.pod("strata-1") is not old and
                        self.node.pod("strata-1").ready)
        after = self.check_members(3)
        self.assertEqual(["strata-1"], [name for name in after if after[name] != before[name]])
        return after

    def check_upgrade(self, ids: dict[str, int]) -> None:
        self.node.pre_stops.clear()
        self.follow("Upgrade")
        self.assertEqual(ids, self.check_members(3))
        self.assertEqual([("strata-2", 0), ("strata-1", 0), ("strata-0", 0)],
                         [stop[:2] for stop in self.node.pre_stops], self.node.pre_stops)
        self.assertEqual(["3.6"] * 3,
                         [one["Status"]["version"][:3] for one in self.control("endpoint status --cluster")])

    def check_backup(self) -> dict:
        """Returns the response to a read of the archived keys."""
        s3 = self.enterContext(s3_server.S3Server(region="us-east-1"))
        s3.client.create_bucket(Bucket="backup")
        self.node.expose(s3_server.DOMAIN, s3.port)
        shutil.copy(s3.credentials_file, self.folder / "credentials")
        shutil.copy(s3.authority.cert, self.folder / "s3-ca.crt")
        self.follow("Backup")
        self.succeed("kubectl exec strata-0 -- stratactl put /app/last value")
        before = self.control("get --prefix /app/")
        self.wait_until("the last write is archived", lambda: self.metric("strata_archive_revision") >=
                        before["header"]["revision"])
        self.follow("Verify the backup")
        return before

    def check_restore(self, before: dict) -> None:
        self.wait_until("a member has seen the verification",
                        lambda: self.metric("strata_archive_last_verified_timestamp_seconds") > 0)
        self.follow("Restore a cluster")
        self.wait_until("all members vote", lambda: [None] * 3 == [
            member.get("isLearner") for member in self.control("member list")["members"]])
        after = self.control("get --prefix /app/")
        self.assertEqual(before["kvs"], after["kvs"])
        self.assertGreater(after["header"]["revision"], before["header"]["revision"])
        self.assertIn("permission denied", self.writer.container.execute("stratactl", "get", "greeting")[1])
        self.assertEqual((0, "OK\n"), self.writer.container.execute("stratactl", "put", "/app/new", "value"))
        self.wait_until("the new cluster archives", lambda: self.metric("strata_archive_revision") >
                        after["header"]["revision"])

    def check_other_values(self) -> None:
        for group, kind in (("cert-manager.io", "Issuer"), ("cert-manager.io", "Certificate"),
                            ("monitoring.coreos.com", "ServiceMonitor"), ("monitoring.coreos.com", "PrometheusRule")):
            self.api.define(group, kind)
        self.follow("Monitoring")
        self.follow("Network policy")
        self.follow("Your own certificates")
        self.assertIn("this cluster runs with TLS",
                      self.fail_with(f"helm upgrade etcd {CHART} --set tls.source=none"))
        self.succeed(f"helm install plain {CHART} --set tls.source=none,replicas=1")
        self.assertIn("this cluster runs without TLS", self.fail_with(f"helm upgrade plain {CHART} --set replicas=1"))
        self.succeed(f"helm upgrade plain {CHART} --reuse-values --wait")
        for values in ("tls.source=certManager,antiAffinity=required,persistence.storageClass=fast,"
                       "serviceAccount.create=true",
                       "tls.source=none,antiAffinity=none,service.type=NodePort,image.pullSecrets={registry}"):
            self.succeed(f"set -o pipefail; helm template x {CHART} --set {shlex.quote(values)}"
                         " | kubectl apply --dry-run=server --validate=strict --filename -")
        # The namespace does enforce its level.
        status, output = self.shell(f"helm template x {CHART} --set podSecurityContext.runAsNonRoot=false"
                                    " | kubectl apply --dry-run=server --filename -")
        self.assertIn("would violate PodSecurity", output)


if __name__ == "__main__":
    if conda.INSTALLED:
        containers.enter_namespaces()
    unittest.main(argv=sys.argv[:1], verbosity=2, warnings="ignore")
