"""The commands of docs/kubernetes.md, on a real API server with real controllers, under a writer.

lifecycle_test.py packaging/image STATIC_PROGRAM...

There is no kubelet: node.py runs the pods, and this test carries out `kubectl exec`.
"""
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import threading
import time
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parent / "harness"), str(HERE.parent / "checks")]

import conda
import console
import containers
import docs_check
import relay
import s3_server
from control_plane import CORE, ControlPlane
from node import Node

TOOL, *PROGRAMS = (pathlib.Path(name).absolute() for name in sys.argv[1:])
TOP = HERE.parents[1]
PAGE = (TOP / "docs/kubernetes.md").read_text()
CHART = "packaging/helm/strata"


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
class LifecycleTest(unittest.TestCase):

    def setUp(self) -> None:
        image = containers.Image(SCRATCH / "image", TOOL, PROGRAMS)
        self.api = ControlPlane(SCRATCH / "control", image.root / "usr/local/bin/stratad")
        self.addCleanup(self.api.close)
        self.node = Node(SCRATCH / "node", self.api, image)
        self.node.start()
        self.addCleanup(self.node.close)
        self.folder = SCRATCH / "user"
        containers.run("mkdir", "-p", self.folder / "packaging/helm")
        containers.run("cp", "--recursive", "--dereference", TOP / CHART, self.folder / CHART)
        self.unread = set(re.findall(r"^#+ (.*)\n(?:(?!#).*\n)*?```console", PAGE, re.MULTILINE))

    def shell(self, command: str) -> tuple[int, str]:
        if match := re.fullmatch(r"kubectl exec (\S+) -- (.*)", command):
            return self.node.pod(match[1]).container.execute(*shlex.split(match[2]))
        done = subprocess.run(["bash", "-c", command], cwd=self.folder, env=self.api.environment, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        return done.returncode, done.stdout

    def succeed(self, command: str) -> str:
        start = time.monotonic()
        status, output = self.shell(command)
        print(f"{time.monotonic() - start:5.1f} s  {command[:120]}", flush=True)
        self.assertEqual([], self.node.problems)
        self.assertEqual(0, status, f"{command}: {output}")
        self.assertNotIn("would violate PodSecurity", output)
        return output

    def follow(self, heading: str) -> None:
        """Runs the commands of a section of the manual."""
        self.unread.remove(heading)
        section = re.search(rf"^#+ {heading}\n(.*?)(?=^#|\Z)", PAGE, re.MULTILINE | re.DOTALL)[1]
        for language, _, block in docs_check.blocks(section.replace("\\\n", "")):
            for command, expected in console.steps(block) if language == "console" else []:
                output = self.succeed(command)
                self.assertTrue(console.matches(expected, output.splitlines()), f"{command}: {output}")

    def control(self, arguments: str) -> dict:
        status, output = self.shell(f"kubectl exec strata-0 -- stratactl {arguments} -w json")
        self.assertEqual(0, status, output)
        return json.loads(output)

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
            self.check_backup()
            self.check_other_values()
            self.assertEqual(set(), self.unread)
        except Exception:
            self.node.print_logs()
            raise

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
        containers.wait_until("the new pod is ready", lambda: self.node.pod("strata-1") is not old and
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

    def check_backup(self) -> None:
        s3 = self.enterContext(s3_server.S3Server(region="us-east-1"))
        s3.client.create_bucket(Bucket="backup")
        host = self.node.network.add_host()
        relay.start(host, 443, s3.port)
        self.node.other_names.append((host.address, s3_server.DOMAIN))
        shutil.copy(s3.credentials_file, self.folder / "credentials")
        shutil.copy(s3.authority.cert, self.folder / "s3-ca.crt")
        self.follow("Backup")
        self.succeed("kubectl exec strata-0 -- stratactl put /app/last value")
        before = self.control("get --prefix /app/")
        containers.wait_until("the last write is archived", lambda: self.metric("strata_archive_revision") >=
                              before["header"]["revision"])
        self.follow("Verify the backup")
        containers.wait_until("a member has seen the verification",
                              lambda: self.metric("strata_archive_last_verified_timestamp_seconds") > 0)

        self.follow("Restore a cluster")
        containers.wait_until("all members vote", lambda: [None] * 3 == [
            member.get("isLearner") for member in self.control("member list")["members"]])
        after = self.control("get --prefix /app/")
        self.assertEqual(before["kvs"], after["kvs"])
        self.assertGreater(after["header"]["revision"], before["header"]["revision"])
        self.assertIn("permission denied", self.writer.container.execute("stratactl", "get", "greeting")[1])
        self.assertEqual((0, "OK\n"), self.writer.container.execute("stratactl", "put", "/app/new", "value"))
        containers.wait_until("the new cluster archives", lambda: self.metric("strata_archive_revision") >
                              after["header"]["revision"])

        # Neither a second attempt nor an upgrade turns a failed restore into an empty cluster.
        values = f"{CHART} --values backup.yaml --set archive.restore.url=s3://backup/nothing"
        self.assertIn("strata-b-restore", self.fail_with(f"helm install strata-b {values}"))
        self.assertIn("the restore has not succeeded", self.fail_with(f"helm upgrade --install strata-b {values}"))
        self.succeed("helm uninstall strata-b")
        self.assertIn("--namespace default data-strata-b-0", self.fail_with(f"helm install strata-b {values}"))

    def fail_with(self, command: str) -> str:
        status, output = self.shell(command)
        self.assertNotEqual(0, status, output)
        return output

    def metric(self, name: str) -> float:
        """Its value on the first member."""
        host = self.node.pod("strata-0").host
        with host.entered():
            text = containers.run("curl", "--silent", "--noproxy", "*", f"http://{host.address}:2381/metrics")
        return float(re.search(rf"^{name} (.*)", text, re.MULTILINE)[1])

    def check_other_values(self) -> None:
        for group, kind in (("cert-manager.io", "Issuer"), ("cert-manager.io", "Certificate"),
                            ("monitoring.coreos.com", "ServiceMonitor"), ("monitoring.coreos.com", "PrometheusRule")):
            self.api.define(group, kind)
        self.follow("Monitoring")
        self.follow("Your own certificates")
        for values in ("tls.source=certManager,antiAffinity=required,persistence.storageClass=fast",
                       "tls.source=none,antiAffinity=none,service.type=NodePort,image.pullSecrets={registry}"):
            self.succeed(f"set -o pipefail; helm template x {CHART} --set {shlex.quote(values)}"
                         " | kubectl apply --dry-run=server --validate=strict --filename -")
        # The namespace does enforce its level.
        status, output = self.shell(f"helm template x {CHART} --set podSecurityContext.runAsNonRoot=false"
                                    " | kubectl apply --dry-run=server --filename -")
        self.assertIn("would violate PodSecurity", output)


if __name__ == "__main__":
    if conda.INSTALLED:
        SCRATCH = containers.enter_namespaces()
    unittest.main(argv=sys.argv[:1], verbosity=2, warnings="ignore")
