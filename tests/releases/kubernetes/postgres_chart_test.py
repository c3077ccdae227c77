"""The chart on PostgreSQL, by docs/kubernetes.md, on a real API server.

postgres_chart_test.py packaging/image PROGRAM...
"""
import json
import os
import pathlib
import shutil
import sys
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness"), str(HERE.parents[1] / "checks")]

import certificates
import conda
import containers
import manual
import postgres
from control_plane import CORE
from manual import CHART

UPGRADE = f"helm upgrade strata {CHART} --reuse-values"
PASSWORD = "change-me"


@conda.needed
class PostgresChartTest(manual.ManualTest):
    unread = set(manual.POSTGRES_SECTIONS)

    def start_database(self) -> None:
        self.database = self.enterContext(postgres.Postgres())
        authority = certificates.Authority(self.folder / "authority")
        pair = authority.issue("db", hosts=["db.example"])
        shutil.copy(authority.cert, self.folder / "db-ca.crt")
        for statement in (f"CREATE ROLE strata LOGIN PASSWORD '{PASSWORD}'", "CREATE DATABASE strata OWNER strata",
                          f"ALTER SYSTEM SET ssl_cert_file = '{pair.cert}'",
                          f"ALTER SYSTEM SET ssl_key_file = '{pair.key}'", "ALTER SYSTEM SET ssl = on"):
            self.database.sql(statement)
        self.database.restart()
        for name in ("db.example", "other.example"):
            self.node.expose(name, self.database.port, 5432)

    def test_the_manual(self) -> None:
        self.start_database()
        try:
            self.check_install()
            self.check_bad_settings()
            self.check_jobs()
            self.check_restore()
            self.check_wrong_password()
            self.assertEqual(set(), self.unread)
            for pod in self.node.pods.values():
                self.assertNotIn(PASSWORD, pod.log.read_text() + json.dumps(pod.spec))
        except Exception as error:
            raise self.explain(error) from None

    def check_install(self) -> None:
        self.follow("PostgreSQL")
        self.assertEqual([], self.api.get(f"{CORE}/persistentvolumeclaims")["items"])
        self.assertEqual("t", self.database.sql("SELECT bool_and(ssl) FROM pg_stat_ssl JOIN pg_stat_activity "
                                                "USING (pid) WHERE usename = 'strata'"))
        with self.node.pod("strata-0").host.entered():
            listening = containers.run("ss", "--listening", "--tcp", "--numeric", "--no-header")
        ports = [line.split()[3].rpartition(":")[2] for line in listening.splitlines()]
        self.assertEqual(["2379", "2381"], sorted(ports))
        self.assertIn("keeps its data in PostgreSQL", self.fail_with(f"helm upgrade strata {CHART} --reset-values"))
        self.assertIn("is another store", self.fail_with(f"{UPGRADE} --set postgres.name=other"))

    def wait_for_log(self, pod: str, text: str) -> None:
        self.wait_until(f"{pod} is scheduled",
                        lambda: any(each.metadata["name"] == pod for each in list(self.node.pods.values())))
        self.wait_until(f"{pod} logs {text!r}", lambda: self.node.pod(pod).log.exists() and
                        text in self.node.pod(pod).log.read_text())
        self.assertFalse(self.node.pod(pod).ready)

    def check_bad_settings(self) -> None:
        """The first new pod stops the update and says why, and the other serves."""
        self.succeed(f"{UPGRADE} --set postgres.url=postgres://strata@other.example/strata")
        self.wait_for_log("strata-1", "does not match host name")
        self.succeed("kubectl create secret generic empty --from-literal=url=")
        self.succeed(f"{UPGRADE} --set postgres.url=,postgres.urlSecret=empty")
        self.wait_for_log("strata-1", "--replication-url")
        self.assertEqual("hello\n", self.succeed("kubectl exec strata-0 -- stratactl get greeting --print-value-only"))

    def check_jobs(self) -> None:
        """With the URL in a Secret, the hook for authentication and the archive's verification work."""
        self.succeed(f"kubectl create secret generic url --from-literal=uri=postgres://strata:{PASSWORD}@db.example")
        self.api.call("POST", f"{CORE}/persistentvolumeclaims", {"metadata": {"name": "backup"}, "spec": {
            "accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}})
        self.succeed(f"{UPGRADE} --wait --set postgres.urlSecret=url,postgres.urlKey=uri,postgres.passwordSecret=,"
                     "auth.enabled=true,archive.url=file:///backup,archive.volumeClaim=backup,replicas=1")
        self.assertTrue(self.control("auth status")["enabled"])
        self.assertEqual(["strata-0"], [member["name"] for member in self.control("member list")["members"]])
        self.wait_until("the store is archived", lambda: self.metric("strata_archive_revision") >= 2)
        self.succeed("kubectl create job verify-now --from=cronjob/strata-verify")
        self.succeed("kubectl wait job/verify-now --for=condition=complete --timeout=4m")

    def check_restore(self) -> None:
        connection = f"{self.database.conninfo()} dbname=strata"
        backup = containers.run(postgres.BIN / "pg_dump", "--clean", connection)
        self.succeed("kubectl exec strata-0 -- stratactl put greeting lost")
        # The restore and the pod's queries lock the tables in opposite orders. The pod must be the one to give up.
        containers.run(postgres.BIN / "psql", "-Xq1", "-v", "ON_ERROR_STOP=1", "-c", "SET deadlock_timeout = '1min'",
                       "-f", "-", connection, input=backup)
        self.follow("Replace the copies")

    def check_wrong_password(self) -> None:
        """No pod of a new release is ready. They recover without the Job that repairs a raft cluster."""
        self.succeed(f"kubectl create secret generic wrong --from-literal=password={PASSWORD}-not")
        self.succeed(f"helm install second {CHART} --set replicas=2,postgres.url=postgres://strata@db.example/strata,"
                     "postgres.name=second,postgres.passwordSecret=wrong")
        for pod in ("second-strata-0", "second-strata-1"):
            self.wait_for_log(pod, "password authentication failed")
        self.succeed(f"helm upgrade second {CHART} --reuse-values --wait --set postgres.passwordSecret=strata-db")
        self.assertEqual("", self.succeed("kubectl exec second-strata-0 -- stratactl get greeting"))


if __name__ == "__main__":
    if conda.INSTALLED:
        containers.enter_namespaces()
    unittest.main(argv=sys.argv[:1], verbosity=2, warnings="ignore")
