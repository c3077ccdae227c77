"""A client of `grpc-proxy --namespace` reaches nothing outside of the namespace."""
import unittest

from support import STRATACTL, STRATAD, Case, server

import cluster
from gateway import encoded
from standing_before import StandIn

OUTSIDE = "outside of this proxy's --namespace"


class NamespaceTest(Case):
    def setUp(self):
        super().setUp()
        self.member = self.enterContext(server.Server(STRATAD, level="3.5"))
        self.proxy = self.enterContext(StandIn(STRATAD, "grpc-proxy", self.member.endpoint, ["--namespace=shop/"]))
        self.ctl = STRATACTL, f"--endpoints={self.proxy.endpoint}"
        self.first = self.member.put("bank/password", "old")["header"]["revision"]
        self.member.put("bank/password", "new")

    def test_the_cluster_is_out_of_reach(self):
        for command in ("snapshot save shop.db", f"compaction {self.member.revision()}", "defrag", "endpoint hashkv",
                        "lease list", "member remove 1", "user add a:b", "role list", "auth enable"):
            done = self.proxy.ctl(*command.replace("shop.db", f"{self.root}/db").split())
            self.assertIn(OUTSIDE, done.stderr.decode())
        for path, body in (("maintenance/snapshot", {}),
                           ("maintenance/alarm", {"action": "ACTIVATE", "alarm": "NOSPACE"})):
            with self.assertRaisesRegex(OSError, "403"):
                self.proxy.ask(path, body)
        self.assertIn("old", self.member.must("get", "bank/password", f"--rev={self.first}"))
        self.expect(1, "--namespace is empty", STRATAD, "grpc-proxy", "start", "--namespace=",
                    f"--listen-addr=127.0.0.1:{server.free_port()}", f"--endpoints={self.member.endpoint}")

    def test_a_client_works(self):
        for command in ("put a b", "get a", "history a", "endpoint health", "endpoint status", "member list",
                        "alarm list"):
            self.expect(0, "", *self.ctl, *command.split())

    def test_only_a_lease_of_the_namespace_is_revoked(self):
        for number, owner in enumerate((self.member, self.proxy), 1):
            owner.ask("lease/grant", {"ID": number, "TTL": 600})
            owner.must("put", "leased", "1", f"--lease={number}")
        self.expect(1, OUTSIDE, *self.ctl, "lease", "revoke", "1")
        self.expect(0, "revoked", *self.ctl, "lease", "revoke", "2")
        self.expect(1, "lease not found", *self.ctl, "lease", "revoke", "2")
        self.assertEqual((self.member.must("get", "leased"), self.proxy.must("get", "leased")), ("leased\n1\n", ""))

    def test_an_api_server_compacts(self):
        key, revision = encoded("compact_rev_key"), self.member.revision()
        self.proxy.ask("kv/txn", {"compare": [{"key": key, "target": "VERSION", "version": 0}],
                                  "success": [{"request_put": {"key": key, "value": encoded(str(revision))}}]})
        self.expect(1, OUTSIDE, *self.ctl, "compaction", revision + 1)
        self.expect(0, "compacted", *self.ctl, "compaction", revision)

    def test_metrics_name_no_other_prefix(self):
        self.expect(0, "", STRATACTL, f"--endpoints={self.member.endpoint}", "limit", "set", "--prefix=bank/")
        cluster.wait("the prefix's metrics", lambda: "bank/" in self.member.page("/metrics")[1], 60)
        page = self.proxy.page("/metrics")[1]
        self.assertNotIn("bank/", page)
        self.assertIn("etcd_server_has_leader 1", page)


if __name__ == "__main__":
    unittest.main()
