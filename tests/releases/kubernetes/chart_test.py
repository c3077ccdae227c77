"""What Helm makes of the chart, without a cluster."""
import base64
import json
import os
import pathlib
import subprocess
import sys
import unittest

import yaml

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE)]

import conda
import containers

TOP = HERE.parents[2]
CHART = TOP / "packaging/helm/strata"
EVERYTHING = {"tls": {"source": "certManager"}, "auth": {"enabled": True, "passwordSecret": "root"},
              "monitoring": {"serviceMonitor": True, "alerts": True}}
ARCHIVE = {"archive": {"url": "s3://b/$(POD_NAME)", "keySecret": "k", "restore": {"url": "s3://old"},
                       "s3": {"credentialsSecret": "c", "caSecret": "a", "endpoint": "https://[::1]:9000"}}}
SNAPSHOT = {"snapshot": {"volumeClaim": "old", "path": "a b/etcd.db"}}
RECOVERY = {"recovery": {"member": "strata-1", "id": 20260301}, "repair": "always"}
NO_TLS = {"tls": {"source": "none"}}
POSTGRES = {"postgres": {"url": "postgres://u@a:1,b:2/$(POD_NAME)", "passwordSecret": "p", "caSecret": "ca"}}


def helm(*arguments: str | pathlib.Path, values: dict) -> "subprocess.CompletedProcess[str]":
    return subprocess.run([conda.BIN / "helm", *arguments, "--values", "-"], input=json.dumps(values), text=True,
                          capture_output=True, env={"HOME": str(SCRATCH)})


@conda.needed
class ChartTest(unittest.TestCase):

    def render(self, values: dict, release: str = "strata", namespace: str = "default") -> dict[str, dict]:
        done = helm("template", release, CHART, "--namespace", namespace, values=values)
        self.assertEqual(0, done.returncode, done.stderr)
        return {f"{one['kind']}/{one['metadata']['name']}": one for one in yaml.safe_load_all(done.stdout) if one}

    def test_lint(self) -> None:
        for values in ({}, NO_TLS, EVERYTHING, ARCHIVE, POSTGRES, {**NO_TLS, **SNAPSHOT, "repair": "always"}):
            done = helm("lint", "--strict", CHART, values=values)
            self.assertEqual(0, done.returncode, done.stdout + done.stderr)

    def test_bad_values_are_named(self) -> None:
        for values, message in (({"replicas": 0}, "replicas"), ({"replica": 5}, "replica"),
                                ({"clusterDomain": "a\nb: c"}, "clusterDomain"), ({"extraArgs": ["x"]}, "extraArgs"),
                                ({"tls": {"source": "secrets", "memberSecret": "a"}}, "needs tls.clientSecret"),
                                ({"pruneMembers": False, "persistence": {"whenScaled": "Delete"}},
                                 "needs pruneMembers"),
                                ({"archive": {"url": "s3://id:secret@b"}}, "/archive/url"),
                                ({"archive": {"url": "s3://b"}}, "needs archive.s3.credentialsSecret"),
                                ({"archive": {"url": "file:///a"}}, "needs archive.volumeClaim"),
                                ({"archive": {"restore": {"extraArgs": ["--x"]}}}, "needs archive.restore.url"),
                                ({"archive": {"url": "file:///a", "volumeClaim": "data-strata-0"}}, "member's volume"),
                                ({"recovery": {"member": "strata-3", "id": "a"}}, "must be one of strata-0,"),
                                ({"recovery": {"member": "strata-0"}}, "needs recovery.id"),
                                ({"snapshot": {"path": "a"}}, "set both"), ({**SNAPSHOT, **ARCHIVE}, "not both"),
                                ({**SNAPSHOT, **RECOVERY}, "unset it to restore"),
                                *(({"extraArgs": [flag]}, "extraArgs cannot have " + flag) for flag in (
                                    "--force-new-cluster", "--force-new-cluster=1", "--auto-rejoin=false", "--name=a",
                                    "--initial-cluster=a", "--recover-from=a", "--restore-snapshot=a")),
                                ({"extraEnv": [{"name": "ETCD_FORCE_NEW_CLUSTER"}]}, "extraEnv cannot have"),
                                ({**EVERYTHING, **NO_TLS}, "auth.enabled needs TLS")):
            with self.subTest(values):
                done = helm("template", "strata", CHART, values={**NO_TLS, **values})
                self.assertNotEqual(0, done.returncode)
                self.assertIn(message, done.stderr)
        self.assertIn("choose another release name", helm("template", "a.b", CHART, values=NO_TLS).stderr)

    def test_values_that_contradict_postgresql_are_named(self) -> None:
        for values, message in (({"postgres": {"url": "postgres://u:hunter2@db"}}, "must not contain a password"),
                                ({"postgres": {"url": "postgres://db?password=hunter2"}}, "must not contain"),
                                ({"postgres": {"url": "host=db password=hunter2"}}, "must start with postgres://"),
                                ({"postgres": {"url": "postgres://db", "urlSecret": "a"}}, "not both"),
                                ({"postgres": {"urlSecret": "postgres://u:hunter2@db"}}, "the name of a Secret"),
                                ({"postgres": {"passwordSecret": "a"}}, "needs postgres.url or"),
                                ({"postgres": {"urlSecret": "a", "name": "A-b"}}, "/postgres/name"),
                                ({"extraArgs": ["--replication-url=postgres://u:hunter2@db"]}, "set postgres.url"),
                                ({"extraArgs": ["--auto-rejoin"]}, "--auto-rejoin does not apply"),
                                ({"persistence": {"size": "1Gi"}}, "persistence.size does not apply"),
                                ({"persistence": {"storageClass": "a"}}, "persistence.storageClass does not apply"),
                                ({"archive": {"bootstrap": "restore"}}, "archive.bootstrap=restore does not apply"),
                                (RECOVERY, "recovery.member does not apply"), (SNAPSHOT, "snapshot does not apply"),
                                (ARCHIVE, "archive.restore does not apply")):
            with self.subTest(values):
                done = helm("template", "strata", CHART, values={**NO_TLS, **POSTGRES, **values})
                self.assertNotEqual(0, done.returncode)
                self.assertIn(message, done.stderr)
                self.assertNotIn("hunter2", done.stderr)

    def test_postgresql_needs_no_volume_and_no_peers(self) -> None:
        objects = self.render({**EVERYTHING, **POSTGRES, "monitoring": {}, "networkPolicy": {"enabled": True},
                               "replicas": 2})
        self.assertNotRegex(json.dumps(objects), "(?i)2380|--peer-|volumeclaim|prune")
        self.assertLessEqual({"Job/strata-auth", "PodDisruptionBudget/strata"}, objects.keys())
        self.assertIn("--replication-url=postgres://u@a:1,b:2/$$(POD_NAME)", self.member_flags(POSTGRES))
        self.assertEqual(self.render(NO_TLS), self.render({**NO_TLS, "postgres": None}))  # an older chart's values

    def test_values_stay_text(self) -> None:
        text = "a: b\n---\n\"{{ .Release.Name }}\" # $(POD_NAME) $$ \\"
        objects = self.render({**NO_TLS, "extraArgs": ["--x=" + text], "podAnnotations": {"a": text},
                               "podLabels": {"a": "true", "app.kubernetes.io/component": "other"},
                               "service": {"annotations": {"a": text}}}, release="no", namespace="123")
        pod = objects["StatefulSet/no-strata"]["spec"]["template"]
        self.assertEqual("--x=" + text.replace("$", "$$"), pod["spec"]["containers"][0]["args"][-1])
        self.assertEqual({"a": text}, pod["metadata"]["annotations"])
        self.assertEqual({"a": text}, objects["Service/no-strata"]["metadata"]["annotations"])
        self.assertEqual({"a": "true", **objects["Service/no-strata"]["spec"]["selector"]}, pod["metadata"]["labels"])
        for one in objects.values():
            self.assertEqual("123", one["metadata"]["namespace"])
            self.assertEqual("no", one["metadata"]["labels"]["app.kubernetes.io/instance"])

    def test_monitoring(self) -> None:
        objects = self.render(EVERYTHING, release="db")
        self.assertEqual(yaml.safe_load((TOP / "tools/monitoring/alerts.yaml").read_text()),
                         objects["PrometheusRule/db-strata"]["spec"])
        monitor = objects["ServiceMonitor/db-strata"]["spec"]
        service, = (one for one in objects.values() if one["kind"] == "Service" and
                    monitor["selector"]["matchLabels"].items() <= one["metadata"]["labels"].items())
        endpoint, = monitor["endpoints"]
        self.assertIn(endpoint["port"], [port["name"] for port in service["spec"]["ports"]])
        self.assertEqual("default/db-strata", endpoint["relabelings"][0]["replacement"])

    def test_cert_manager_issues_the_secrets_that_pods_mount(self) -> None:
        objects = self.render(EVERYTHING)
        certificates = {one["spec"]["secretName"]: one["spec"] for one in objects.values()
                        if one["kind"] == "Certificate"}
        member, client = (certificates[volume["secret"]["secretName"]]
                          for volume in objects["StatefulSet/strata"]["spec"]["template"]["spec"]["volumes"])
        self.assertEqual(["strata-member", "root"], [member["commonName"], client["commonName"]])
        self.assertIn("*.strata-peers.default.svc.cluster.local", member["dnsNames"])
        issuer = objects[f"Issuer/{member['issuerRef']['name']}"]
        self.assertTrue(certificates[issuer["spec"]["ca"]["secretName"]]["isCA"])
        own = self.render({"tls": {"source": "certManager", "issuerRef": {"name": "a", "kind": "ClusterIssuer"}}})
        self.assertEqual([{"name": "a", "kind": "ClusterIssuer"}] * 2,
                         [one["spec"]["issuerRef"] for one in own.values() if "cert-manager" in one["apiVersion"]])

    def archive_pods(self, values: dict) -> list[dict]:
        """The pods of the members and of the verification."""
        objects = self.render({**NO_TLS, **values})
        return [one["spec"]["template"]["spec"] for one in (
            objects["StatefulSet/strata"], objects["CronJob/strata-verify"]["spec"]["jobTemplate"])]

    def test_every_pod_of_an_archive_mounts_its_secrets(self) -> None:
        urls = ("--archive-url=s3://b/$$(POD_NAME)", "s3://b/$$(POD_NAME)")
        for pod, url in zip(self.archive_pods(ARCHIVE), urls):
            container, = pod["containers"]
            self.assertLessEqual({url, "--archive-s3-endpoint=https://[::1]:9000"}, set(container["args"]))
            secrets = {volume["name"]: volume["secret"] for volume in pod["volumes"] if "secret" in volume}
            mounted = {mount["mountPath"]: secrets.get(mount["name"]) for mount in container["volumeMounts"]}
            flags = dict(flag.split("=", 1) for flag in container["args"] if "-file=" in flag)
            self.assertEqual({f"--archive-{flag}-file": {"secretName": secret, "defaultMode": 0o440}
                              for flag, secret in (("key", "k"), ("s3-credentials", "c"), ("s3-ca", "a"))},
                             {flag: mounted[os.path.dirname(path)] for flag, path in flags.items()})

    def test_a_directory_archive_is_the_root_of_its_claim(self) -> None:
        url = "file:///backup/"
        for pod in self.archive_pods({"archive": {"url": url, "volumeClaim": "nfs", "restore": {"url": url}}}):
            self.assertIn({"name": "archive", "mountPath": "/backup"}, pod["containers"][0]["volumeMounts"])
            self.assertIn({"name": "archive", "persistentVolumeClaim": {"claimName": "nfs"}}, pod["volumes"])

    def test_archive_objects_exist_only_when_they_are_needed(self) -> None:
        plain = self.render(NO_TLS)
        self.assertEqual(plain, self.render({**NO_TLS, "archive": None}))  # as with an older chart's values
        settings = {"s3": {"credentialsSecret": "c"}, "verify": {"enabled": False}}
        self.assertEqual(plain.keys(), self.render({**NO_TLS, "archive": {**settings, "url": "s3://b"}}).keys())
        rehearsal = self.render({**NO_TLS, "archive": {**settings, "restore": {"url": "s3://b"}}})
        self.assertEqual(plain.keys(), rehearsal.keys())
        self.assertIn(f"CronJob/etcd{'a' * 41}-verify", self.render({**NO_TLS, **ARCHIVE}, release="etcd" + "a" * 46))

    def member_flags(self, values: dict) -> list[str]:
        pod = self.render({**NO_TLS, **values})["StatefulSet/strata"]["spec"]["template"]["spec"]
        return pod["containers"][0]["args"]

    def test_a_backup_can_be_ended(self) -> None:
        self.assertIn("--archive-bootstrap=ignore", self.member_flags({"archive": {"bootstrap": "ignore"}}))
        self.assertFalse([flag for flag in self.member_flags({}) if flag.startswith("--archive")])

    def test_sources_become_flags(self) -> None:
        restore = {"url": "file:///a", "extraArgs": ["--to=1h ago", "--keep-revision", "--write-out=json"]}
        for values, flags in (
                ({"archive": {"volumeClaim": "a", "restore": restore}},
                 ["--restore-archive=file:///a", "--restore-to-time=1h ago", "--keep-revision"]),
                *(({"archive": {"volumeClaim": "a", "restore": {**restore, "extraArgs": [f"--to={point}"]}}},
                   [f"--restore-to-{kind}={point}"]) for kind, point in (("revision", "12"), ("time", "12h"))),
                ({"snapshot": {**SNAPSHOT["snapshot"], "skipHashCheck": True}},
                 ["--restore-snapshot=/mnt/snapshot/a b/etcd.db", "--restore-skip-hash-check"]),
                (RECOVERY, ["--recover-from=strata-1", "--recovery-id=20260301"]),
                ({"recovery": {**RECOVERY["recovery"], "discardLaterCommits": True, "keepRevision": True}},
                 ["--recovery-discard-later-commits", "--keep-revision"])):
            self.assertEqual(flags, self.member_flags(values)[-len(flags):])

    def test_extra_variables_and_volumes_reach_the_members(self) -> None:
        variable = {"name": "AWS_ENDPOINT_URL_STS", "value": "https://sts.example"}
        volume, mount = {"name": "jwt", "secret": {"secretName": "jwt"}}, {"name": "jwt", "mountPath": "/etc/jwt"}
        values = {**NO_TLS, "extraEnv": [variable], "extraVolumes": [volume], "extraVolumeMounts": [mount]}
        pod = self.render(values)["StatefulSet/strata"]["spec"]["template"]["spec"]
        self.assertEqual([volume], pod["volumes"])
        self.assertIn(variable, pod["containers"][0]["env"])
        self.assertIn(mount, pod["containers"][0]["volumeMounts"])

    def test_only_members_can_touch_their_volumes(self) -> None:
        for values in (ARCHIVE, SNAPSHOT, RECOVERY):
            for name, one in self.render({**EVERYTHING, **values}).items():
                if one["kind"] != "StatefulSet":
                    self.assertNotIn("persistentvolumeclaim", json.dumps(one).lower(), name)

    def test_a_role_and_a_kms_key(self) -> None:
        account = {"create": True, "annotations": {"eks.amazonaws.com/role-arn": "arn"}}
        values = {**NO_TLS, "serviceAccount": account, "archive": {"url": "s3://b", "s3": {"kmsKeyId": "alias/k"}}}
        self.assertEqual(account["annotations"],
                         self.render(values)["ServiceAccount/strata"]["metadata"]["annotations"])
        for pod in self.archive_pods(values):
            self.assertEqual("strata", pod["serviceAccountName"])
            self.assertIn("--archive-s3-sse-kms-key-id=alias/k", pod["containers"][0]["args"])
            self.assertNotIn("credentials", json.dumps(pod))

    def test_addresses_in_the_certificate(self) -> None:
        hosts = ["db.test", "127.0.0.9", "::1"]
        issued = self.render({"tls": {"source": "certManager", "extraHosts": hosts}})["Certificate/strata-member"]
        self.assertEqual(hosts, issued["spec"]["dnsNames"][-1:] + issued["spec"]["ipAddresses"][1:])
        certificate = self.render({"tls": {"extraHosts": hosts}})["Secret/strata-member"]["data"]["tls.crt"]
        names = containers.run("openssl", "x509", "-noout", "-ext", "subjectAltName",
                               input=base64.b64decode(certificate).decode())
        self.assertIn("DNS:db.test, IP Address:127.0.0.1, IP Address:127.0.0.9, IP Address:0:0:0:0:0:0:0:1", names)

    def test_network_policy(self) -> None:
        def open_ports(**settings: list) -> list[set[int]]:
            """For a member, a hook, and another pod of the namespace."""
            objects = self.render({**NO_TLS, "networkPolicy": {"enabled": True, **settings}})
            pods = [objects[name]["spec"]["template"]["metadata"]["labels"]
                    for name in ("StatefulSet/strata", "Job/strata-prune")]
            return [{port["port"] for rule in objects["NetworkPolicy/strata"]["spec"]["ingress"]
                     for port in rule["ports"] for peer in rule["from"] or [{"podSelector": {}}]
                     if peer["podSelector"].get("matchLabels", {}).items() <= labels.items()} for labels in (*pods, {})]

        self.assertEqual([{2379, 2380, 2381}, {2379, 2381}, {2379, 2381}], open_ports())
        self.assertEqual([{2379, 2380}, {2379}, set()], open_ports(clients=[], metrics=[]))

    def test_only_clusters_that_survive_an_eviction_have_a_budget(self) -> None:
        self.assertNotIn("PodDisruptionBudget/strata", self.render({**NO_TLS, "replicas": 2}))
        self.assertEqual(1, self.render(NO_TLS)["PodDisruptionBudget/strata"]["spec"]["maxUnavailable"])


if __name__ == "__main__":
    if conda.INSTALLED:
        SCRATCH = containers.enter_namespaces()
    unittest.main(argv=sys.argv[:1], verbosity=2)
