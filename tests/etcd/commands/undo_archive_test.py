"""`stratactl undo --archive`, on archives that stratad writes."""
import datetime
import os
import sys
import time
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, "../../backup/archive")]

from programs import STRATAUTL, run, server
from undo_support import NAMESPACE, UndoCase, delete_namespace, listed, protobuf_object

import cluster
import harness
from standing_before import StandIn


class FromArchive(UndoCase):
    def setUp(self):
        super().setUp()
        self.destination = self.enterContext(harness.Destination())
        self.root, self.folder, self.url = self.destination.root, self.destination.directory, self.destination.url
        self.access = self.destination.access_flags

    def serve_archived(self, *flags):
        self.serve(*self.destination.flags("20ms"), *flags)
        self.wait_for_archive()
        return self.store

    def wait_for_archive(self):
        harness.wait_archived(self.store.member, self.store.revision())

    def lose_history(self):
        self.store.put("later", "1")
        self.store.compact()
        self.wait_for_archive()

    def test_a_compacted_revision_and_a_time(self):
        store = self.serve_archived()
        lease = store.grant()
        store.put("/app/leased", "1", lease)
        first = store.put_all({"/app/a": "1", "/app/b": "1", "/app/same": "1"})
        second = store.put("/app/a", "2")
        self.wait_for_archive()
        between = datetime.datetime.now(datetime.timezone.utc).isoformat()
        time.sleep(0.01)
        store.put_all({"/app/a": "3", "/app/new": "3"})
        store.delete("/app/b")
        store.call("lease/revoke", ID=lease)
        self.lose_history()
        arguments = "--prefix=/app/", "--archive", self.url, "--yes"
        report = self.undo_json(*arguments, "--to", between)
        self.assertEqual((report["to_revision"], report["warnings"]), (second, []))
        self.assertEqual(listed(report), [("lease_gone", "/app/leased"), ("change", "/app/a"), ("create", "/app/b"),
                                          ("delete", "/app/new")])
        self.assertEqual(store.values(), {"/app/a": "2", "/app/b": "1", "/app/same": "1", "later": "1"})
        self.assertEqual(listed(self.undo_json(*arguments, "--to", first))[1:], [("change", "/app/a")])
        self.assertEqual(store.values()["/app/a"], "1")
        self.fails("the earliest point", *arguments, "--to", "24 hours ago")
        self.fails("does not reach that far", *arguments, "--to", 1000)
        self.assertEqual(os.listdir(self.temp), [])

    def test_a_deletion_is_found_behind_newer_bases_of_an_encrypted_archive(self):
        key_file = self.root / "key"
        key_file.write_text("5a" * 32 + "\n")
        key_file.chmod(0o600)
        self.access.append(f"--archive-key-file={key_file}")
        store = self.serve_archived("--archive-base-interval=1s")
        objects = {NAMESPACE: protobuf_object("ns", ""), "/registry/pods/shop/a": protobuf_object("a")}
        store.put_all(objects)
        began = delete_namespace(store, "/registry/pods/shop/a")
        self.lose_history()
        bases = len(self.bases())

        def has_new_bases():
            store.put("later", "1")
            return len(self.bases()) >= bases + 2
        cluster.wait("new bases", has_new_bases, 120)
        arguments = "--namespace=shop", "--before-deletion", "--archive", self.url, "--yes"
        self.fails("key", *arguments)
        self.fails("archive has no deletion", *self.access, "--namespace=other", *arguments[1:])
        self.assertEqual(self.undo_json(*arguments, *self.access)["to_revision"], began - 1)
        self.assertEqual(set(store.values()), {*objects, "later"})

    def bases(self):
        return list(self.folder.glob("**/bases/*"))

    def test_the_archive_of_another_cluster_is_noticed(self):
        target = self.serve_archived().put_all({"/app/a": "archived", "/marker": "archived"})
        self.wait_for_archive()
        arguments = "--prefix=/app/", "--archive", self.url, "--to", target, "--yes"
        self.serve("--initial-cluster-token=other").put("/app/a", "other")
        self.fails("belongs to cluster .*, but this is cluster .*--allow-foreign-archive", *arguments)
        # A cluster that is created again with the same flags has the same ID.
        store = self.serve()
        self.fails("is in the future.*--allow-foreign-archive", *arguments)
        store.put("/marker", "again")
        self.fails('not of this cluster\'s lineage: at revision 2 they differ in key "/marker"', *arguments)
        self.undo(*arguments, "--allow-foreign-archive")
        self.assertEqual(store.values(), {"/app/a": "archived", "/marker": "again"})

    def test_a_namespace_of_a_proxy_is_noticed(self):
        store = self.serve_archived()
        target = store.put("tenant/app/a", "good")
        store.put("tenant/app/a", "bad")
        self.wait_for_archive()
        member = self.endpoint
        self.endpoint = self.enterContext(StandIn(self.binary, "grpc-proxy", member, ["--namespace=tenant/"])).endpoint
        selection = "--prefix=app/", "--to", target
        self.fails("differ in key .*namespace", *selection, "--archive", self.url, "--yes")
        store.delete("tenant/app/a")
        self.fails("is a proxy", *selection, "--archive", self.url, "--yes")
        self.undo(*selection, "--dry-run", "--plan", self.root / "plan")
        self.endpoint = member
        self.fails("Warning: only the cluster ID", "--resume", self.root / "plan", status=5)
        self.fails("^$", "--all", *selection[1:], "--archive", self.url, "--dry-run", status=0)

    def test_two_clusters_in_one_archive_need_a_timeline(self):
        self.serve_archived().put("/app/a", "first")
        first = self.store, self.endpoint
        self.wait_for_archive()
        arguments = "--prefix=/app/", "--archive", self.url, "--to", 2, "--yes"
        timeline = self.undo_json(*arguments)["archive"].split()[1]
        second = self.serve(*self.destination.flags("20ms"), "--initial-cluster-token=other",
                            "--archive-bootstrap=ignore")
        self.store, self.endpoint = first

        def is_ambiguous():
            second.put("/app/a", "second")
            self.store.put("/app/a", "changed")
            return "--timeline" in self.start(*arguments[:-1], "--dry-run").stderr.read()
        cluster.wait("two timelines", is_ambiguous, 120)
        self.fails("--timeline", *arguments)
        self.undo(*arguments, "--timeline", timeline)
        self.assertEqual(self.store.values(), {"/app/a": "first"})

    def test_a_restored_cluster_can_go_back_to_before_its_restore(self):
        target = self.serve_archived().put("/app/a", "old")
        self.store.put("/app/a", "new")
        self.wait_for_archive()
        self.store.member.stop()
        restored = run(STRATAUTL, "archive", "restore", self.url, "--data-dir", self.root / "data",
                       "--initial-cluster-token=other", f"--initial-cluster=default={server.ADVERTISED_PEER}",
                       f"--initial-advertise-peer-urls={server.ADVERTISED_PEER}")
        self.assertEqual(restored.returncode, 0, restored.stderr)
        self.serve_archived(f"--data-dir={self.root}/data")
        self.undo("--prefix=/app/", "--archive", self.url, "--to", target, "--yes")
        self.assertEqual(self.store.values(), {"/app/a": "old"})

    def test_a_stale_or_damaged_archive_is_reported(self):
        self.serve_archived().put("/app/a", "old")
        self.wait_for_archive()
        target = self.store.put("/app/a", "new")
        self.lose_history()
        self.store.member.stop()
        self.serve(f"--data-dir={self.store.member.data_dir}", "--archive-bootstrap=ignore").delete("/app/a")
        self.fails(f"between revision {target + 1} .* and the cluster's revision {target + 2}", "--prefix=/app/",
                   "--archive", self.url, "--to=now", "--yes")
        for segment in self.folder.glob("**/log/**/*"):
            if segment.is_file():
                segment.write_bytes(segment.read_bytes()[:-1])
        self.fails("/log/", "--prefix=/app/", "--archive", self.url, "--to", target, "--yes")
        self.assertEqual(os.listdir(self.temp), [])


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
