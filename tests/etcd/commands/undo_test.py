"""`stratactl undo` from a cluster's own history, on Strata and on etcd."""
import base64
import json
import os
import re
import shlex
import signal
import subprocess
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from programs import STRATACTL, server
from undo_support import (ENCRYPTED, NAMESPACE, Relay, UndoCase, delete_namespace, json_object, listed,
                          protobuf_object)

KEYS = {f"/app/{number:03}": f"value {number}" for number in range(300)}


class AnyServer:
    """What depends on the server's behavior."""

    def lose_keys(self, *flags):
        """Returns the arguments that bring KEYS back."""
        revision = self.serve(*flags).put_all(KEYS, batch=4)
        self.store.delete_all()
        return "--prefix", "/app/", "--to", revision

    def hold_response(self, transactions, *arguments):
        """An undo whose last transaction is applied, though it does not know."""
        relay = Relay(self.store.member, self.store.revision() + transactions)
        self.addCleanup(relay.close)
        process = self.start(*arguments, "--yes", endpoint=relay.endpoint)
        self.assertTrue(relay.holding.wait(120))
        return process, relay

    def kill_after(self, transactions, *arguments):
        """Returns the plan's path."""
        process, _ = self.hold_response(transactions, *arguments)
        process.kill()
        return re.search(r"undo --resume (\S+)", self.finish(process, status=-signal.SIGKILL)[1])[1]

    def test_shows_the_difference_writes_it_and_can_be_reversed(self):
        store = self.serve()
        target = store.put_all({"/a/gone": "1", "/a/changed": "2", "/a/same": "3", "/b,c/x": "", "/other": "4"})
        store.delete("/a/gone")
        store.delete("/b,c/x")
        now = store.put_all({"/a/changed": "new", "/a/same": "3", "/a/new": "5", "/other": "later"})
        before = store.values()
        out, err = self.undo("--prefix", "/b,c/", "--prefix", "/a/", "--prefix", "/a/c", "--to", target,
                             answer="y\n")
        selection = "--prefix /b,c/ --prefix /a/ --prefix /a/c"
        self.assertEqual(out.splitlines(), [
            f"Undo of {selection} from revision {now} to revision {target}:",
            "  change  /a/changed", "  create  /a/gone", "  create  /b,c/x", "  delete  /a/new",
            "2 to create, 1 to change, 1 to delete",
            f"Restored 4 keys. To reverse this: stratactl undo {selection} --to {now}"
            f" --endpoints {self.endpoint}"])
        self.assertRegex(err, r"^Apply these changes\? \[y/N\] If this is interrupted, continue with: .*\n$")
        self.assertEqual(store.values(), store.values(target) | {"/other": "later"})
        self.assertEqual(store.revision(), now + 1)
        self.undo(*shlex.split(out.rpartition("stratactl undo")[2]), "--yes")
        self.assertEqual(store.values(), before)
        self.assertEqual(os.listdir(self.temp), [])

    def test_keys_that_changed_after_the_plan_was_shown_are_not_overwritten(self):
        store = self.serve()
        target = store.put_all({"a": "old", "b": "old", "d": "old", "e": "old", "f": "old"})
        for key in "aef":
            store.delete(key)
        store.put_all({"b": "new", "c": "new", "d": "new"})
        process = self.until_prompt("--all", "--to", target, "--plan", self.temp / "saved")
        store.put_all({"a": "theirs", "b": "theirs", "c": "theirs", "e": "old"})
        store.delete("d")
        out, err = self.finish(process, "yes\n", status=7)
        self.assertEqual(re.findall(r"Not written: (\w) \(it has changed", out), list("abdc"))
        self.assertIn("4 in conflict", err)
        self.assertEqual(store.values(), {"a": "theirs", "b": "theirs", "c": "theirs", "e": "old", "f": "old"})

    def test_a_small_undo_writes_all_or_nothing(self):
        store = self.serve()
        target = store.put_all({"a": "old", "b": "old"})
        store.put("a", "new")
        process = self.until_prompt("--all", "--to", target)
        store.delete("b")
        self.assertIn("Not written: b (it has changed", self.finish(process, "y\n", status=7)[0])
        self.assertEqual(store.values(), {"a": "new"})
        self.assertTrue(self.undo_json("a", "--to", target, "--yes")["atomic"])
        self.assertEqual(store.values(), {"a": "old"})

    def test_a_large_undo_says_that_it_is_not_atomic(self):
        arguments = self.lose_keys()
        self.assertIn("not atomic, because it exceeds the store's max_txn_ops", self.undo(*arguments, "--dry-run")[0])
        self.fails("cannot be atomic", *arguments, "--atomic", "--yes")
        self.assertFalse(self.undo_json(*arguments, "--yes")["atomic"])
        self.store.delete("/app/000")
        self.assertEqual(self.undo_json(*arguments, "--yes")["atomic"], self.binary != server.ETCD_3_5)

    def test_an_atomic_undo_is_not_repeated_after_a_kill(self):
        store = self.serve()
        arguments = "--all", "--to", store.put_all({"a": "1", "b": "1"})
        store.delete_all()
        self.fails("interrupted", "--resume", self.kill_after(1, *arguments), "--yes", status=0)
        store.delete_all()
        plan = self.kill_after(1, *arguments)
        store.delete_all()
        self.fails("whole or not at all", "--resume", plan, "--yes", status=7)

    def test_locks_and_elections_stay(self):
        store = self.serve()
        lease = store.grant()
        released, held = (f"{name}/{int(lease):x}" for name in ("lock", "vote"))
        target = store.put(released, "", lease)
        store.delete(released)
        store.put(held, "ann", lease)
        self.assertEqual(listed(self.undo_json("--all", "--to", target, "--yes")), [("lock", released), ("lock", held)])
        self.assertEqual(store.values(), {held: "ann"})

    def test_keys_get_their_lease_back_unless_it_is_gone(self):
        store = self.serve()
        leases = {key: store.grant() for key in ("alive", "gone", "going")}
        for key, lease in leases.items():
            store.put(key, "1", lease)
        target = store.put("plain", "1")
        store.delete_all()
        store.call("lease/revoke", ID=leases["gone"])
        process = self.until_prompt("--all", "--to", target)
        store.call("lease/revoke", ID=leases["going"])
        out, _ = self.finish(process, "y\n")
        self.assertIn(f"  skip    gone (lease {int(leases['gone']):016x} is gone)\n", out)
        self.assertIn("Not written: going (its lease is gone)\n", out)
        self.assertEqual({key: kv.get("lease") for key, kv in store.records().items()},
                         {"alive": leases["alive"], "plain": None})

    def test_transactions_stay_within_the_limits_of_the_server(self):
        store = self.serve("--max-txn-ops=5", "--max-request-bytes=20000")
        store.put_all(dict(list(KEYS.items())[:20]), batch=5)
        store.put_all({f"/app/large{number}": "x" * 9000 for number in range(5)}, batch=1)
        # It fits into a put, but not together with a compare.
        huge = "/app/" + "h" * 12000
        target = store.put(huge, "x")
        store.delete_all()
        report = self.undo_json("--all", "--to", target, "--yes", status=7)
        self.assertEqual(listed(report, "not_written"), [("too_large", huge)])
        self.assertEqual(store.values() | {huge: "x"}, store.values(target))

    def test_a_compacted_revision_points_to_the_archive(self):
        arguments = self.lose_keys()
        self.store.compact()
        self.fails(f"has been compacted: .* begins at revision {self.store.revision()}.*keep set.*; pass --archive",
                   *arguments, "--yes")

    def test_resuming_after_kill_9_keeps_later_changes(self):
        plan = self.kill_after(2, *self.lose_keys())
        self.assertEqual(len(self.store.values()), 256)
        # One key of the acknowledged transaction, two of the one in doubt, and one that is not written yet.
        self.store.delete("/app/000")
        self.store.delete("/app/200")
        self.store.put_all({"/app/201": "theirs", "/app/299": "theirs"})
        report = self.undo_json("--resume", plan, "--yes", status=7)
        self.assertEqual(listed(report, "not_written"), [("conflict", f"/app/{n}") for n in (200, 201, 299)])
        self.assertEqual((report["written"], self.store.values(report["undo_revision"])), (297, {}))
        expected = KEYS | {"/app/201": "theirs", "/app/299": "theirs"}
        del expected["/app/000"], expected["/app/200"]
        self.assertEqual(self.store.values(), expected)
        self.assertEqual(os.listdir(self.temp), [])

    def test_a_plan_is_not_applied_to_another_cluster_with_the_same_id(self):
        plan = self.temp / "saved"
        self.serve().put("/marker", "1")
        target = self.store.put("/app/secret", "1")
        self.store.delete("/app/secret")
        self.undo("--prefix=/app/", "--to", target, "--dry-run", "--plan", plan)
        own = self.store, self.endpoint
        # The other cluster's keys are all newer than the plan, or one is older.
        for old_key in ("gone", "/marker"):
            other = self.serve()
            other.put("gone", "1")
            other.put(old_key, "1")
            other.delete("gone")
            other.put("later", "1")
            self.fails("another cluster with the same ID: at revision 4 .*/marker", "--resume", plan, "--yes")
        other.compact()
        self.fails("another cluster with the same ID", "--resume", plan, "--yes")
        other.delete("/marker")
        self.fails("Warning: only the cluster ID", "--resume", plan, status=5)
        self.store, self.endpoint = own
        self.store.put_all({"/marker": "2", "/first": "1"})
        self.store.compact()
        self.assertNotIn("Warning", self.undo("--resume", plan, "--yes")[1])
        self.assertIn("/app/secret", self.store.values())

    def test_finds_the_revision_before_a_namespace_was_deleted(self):
        store = self.serve()
        pods = ["/registry/pods/shop/a", "/registry/pods/shop/b"]
        for generation in ("first", "second"):
            store.put_all({NAMESPACE: protobuf_object("ns", "")} | {pod: protobuf_object(generation) for pod in pods})
            began = delete_namespace(store, *pods)
        report = self.undo_json("--namespace", "shop", "--to", began + 2, "--dry-run")
        self.assertRegex(report["warnings"][0], f"already terminating.* pass --to {began - 1} ")
        self.fails("history has no deletion", "--namespace", "other", "--before-deletion")
        report = self.undo_json("--namespace", "shop", "--before-deletion", "--yes")
        self.assertEqual((report["to_revision"], report["warnings"]), (began - 1, []))
        self.assertEqual(store.values(), store.values(began - 1))
        store.compact()
        self.fails("pass --archive", "--namespace", "shop", "--before-deletion")


class OnEtcd(AnyServer, UndoCase):
    binary = server.ETCD_3_5


class OnStrata(AnyServer, UndoCase):
    def test_nothing_is_written_without_confirmation(self):
        arguments = self.lose_keys()
        self.fails("not confirmed; pass --yes", *arguments, status=5)
        out, _ = self.undo(*arguments, answer="n\n", status=5)
        self.assertIn("/app/099\n  and 200 more, which --dry-run lists\n300 to create", out)
        self.assertEqual(self.undo(*arguments, "--dry-run", "--yes")[0].count("  create  "), 300)
        process = self.until_prompt(*arguments)
        process.send_signal(signal.SIGINT)
        process.wait(60)
        self.assertIn("nothing was written", self.finish(process, status=5)[1])
        self.assertEqual((self.store.values(), os.listdir(self.temp)), ({}, []))

    def test_a_dry_run_into_a_closed_pipe_leaves_no_plan(self):
        process = self.start(*self.lose_keys(), "--dry-run")
        process.stdout.close()
        process.wait(120)
        self.assertEqual(os.listdir(self.temp), [])

    def test_keep_new(self):
        store = self.serve()
        target = store.put("old", "1")
        store.put_all({"old": "2", "new": "2"})
        report = self.undo_json("--all", "--to", target, "--keep-new", "--yes")
        self.assertEqual(listed(report), [("keep", "new"), ("change", "old")])
        self.assertEqual(store.values(), {"old": "1", "new": "2"})

    def test_an_exact_key_leaves_longer_ones_alone(self):
        store = self.serve()
        target = store.put_all({"a": "1", "a2": "1"})
        store.delete_all()
        report = self.undo_json("--exact", "a", "--to", target, "--yes")
        self.assertEqual(listed(report), [("create", "a")])
        self.assertEqual(store.values(), {"a": "1"})

    def test_keys_are_printed_as_safe_text(self):
        prefix = "it's\x1b[2J\n$(false) \\"
        key = prefix.encode() + b"\xff"
        target = self.serve().put(key, b"\0\xff")
        self.store.delete_all()
        report = self.undo_json("--prefix", prefix, "--to", target, "--dry-run")
        self.assertEqual(base64.b64decode(report["changes"][0]["key"]), key)
        out, _ = self.undo("--prefix", prefix, "--to", target, "--yes")
        self.assertIn("  create  it's\\x1b[2J\\x0a$(false) \\x5c\\xff\n", out)
        self.assertNotIn("\x1b", out)
        self.assertEqual(self.store.values(), self.store.values(target))
        reverse = f"{STRATACTL} --endpoints {self.endpoint} {out.rpartition('stratactl')[2].strip()} --yes"
        subprocess.run(["bash", "-c", reverse], check=True, capture_output=True, env={"TMPDIR": str(self.temp)})
        self.assertEqual(self.store.values(), {})

    def test_mistakes_in_the_arguments(self):
        self.serve().put("a", "1")
        for pattern, status, *arguments in [
                ("needs a key, --prefix or --all", 128, "--to=1"),
                ("needs one point", 128, "--all"),
                ("remove --all", 128, "--all", "--namespace=a", "--to=1", "--yes"),
                ("remove --all", 128, "--all", "--prefix=b", "--to=1", "--yes"),
                ("needs one point", 128, "--namespace=a", "--to=1", "--before-deletion"),
                ("the first revision is 1", 1, "--all", "--to=0"),
                ("--all selects all keys", 1, "--prefix=", "--to=1"),
                ("not a valid namespace name", 1, "--namespace=a/b", "--to=1"),
                ("only one namespace", 128, "--namespace=a", "--namespace=b", "--before-deletion"),
                ("is not a valid time", 1, "--all", "--to=soon"),
                ("--timeline needs the URL", 128, "--all", "--to=1", "--timeline=ab"),
                ("--before-deletion needs --namespace", 128, "--all", "--before-deletion"),
                ("select keys with --prefix /app/", 128, "/app/", "--prefix", "--to=1"),
                ("needs --yes or --dry-run", 128, "--all", "--to=1", "-w", "json"),
                ("prints only", 4, "--all", "--to=1", "-w", "table"),
                ("does not take --all", 128, "--all", "--resume=plan"),
                ("pass --temp-dir", 1, "--all", "--to=1", f"--temp-dir={self.temp}/missing"),
                ("revision 9 is in the future: the cluster is at revision 2", 1, "--all", "--to=9"),
                ("no key matches --prefix b", 1, "--prefix=b", "--to=1"),
                ("namespace b did not exist at revision 1", 0, "--namespace=b", "--to=1")]:
            with self.subTest(pattern):
                self.fails(pattern, *arguments, status=status)

    def test_a_saved_plan_is_checked_before_it_is_applied(self):
        plan = self.temp / "saved"
        arguments = *self.lose_keys(), "--plan", plan, "--dry-run"
        own = self.store, self.endpoint
        self.assertIn(f"undo --resume {plan}", self.undo(*arguments)[0])
        self.assertEqual(plan.stat().st_mode & 0o777, 0o600)
        self.fails("saved exists", *arguments)
        intact = plan.read_bytes()
        for offset in (20, 40, 530, len(intact) - 1):
            plan.write_bytes(intact[:offset] + bytes([intact[offset] ^ 1]) + intact[offset + 1:])
            self.fails(r"saved: the record at offset \d+ is damaged", "--resume", plan, "--yes")
        for size, pattern in ((0, "not a complete undo plan"), (len(intact) - 1, "truncated at offset")):
            plan.write_bytes(intact[:size])
            self.fails(pattern, "--resume", plan, "--yes")
        plan.write_bytes(intact)
        self.serve("--initial-cluster-token=other")
        self.fails("is a plan for cluster", "--resume", plan, "--yes")
        self.serve()
        self.fails("the cluster is at revision 1, but", "--resume", plan, "--yes")
        self.store, self.endpoint = own
        process = self.until_prompt("--resume", plan)
        self.fails("lock", "--resume", plan, "--yes")
        self.finish(process, "y\n")
        self.assertEqual(self.store.values(), KEYS)
        # A finished plan is not applied again.
        self.store.delete_all()
        self.fails("^$", "--resume", plan, "--yes", status=0)

    def test_a_lost_response_is_no_conflict(self):
        process, relay = self.hold_response(1, *self.lose_keys(), "-w", "json")
        revision = self.store.revision()
        relay.cut.set()
        self.assertEqual(json.loads(self.finish(process)[0])["written"], 300)
        self.assertEqual((self.store.values(), self.store.revision()), (KEYS, revision + 2))

    def test_an_interrupted_undo_keeps_its_plan(self):
        process, _ = self.hold_response(1, *self.lose_keys())
        process.send_signal(signal.SIGTERM)
        plan = re.search(r"interrupted; continue with: stratactl undo --resume (\S+)",
                         self.finish(process, status=5)[1])[1]
        self.assertIn("Resuming the undo", self.undo("--resume", plan, answer="y\n")[0])
        self.assertEqual(self.store.values(), KEYS)

    def test_a_key_in_doubt_is_not_written_once_its_history_is_compacted(self):
        plan = self.kill_after(1, *self.lose_keys())
        self.store.delete("/app/001")
        self.store.put("other", "1")
        self.store.compact()
        self.assertEqual(listed(self.undo_json("--resume", plan, "--yes", status=7), "not_written"),
                         [("conflict", "/app/001")])
        self.assertEqual(set(KEYS) - set(self.store.values()), {"/app/001"})

    def test_a_user_needs_access_only_to_the_prefix(self):
        arguments = self.lose_keys()
        for command in ("user add root:secret", "user grant-role root root", "user add app:secret", "role add app",
                        "role grant-permission app readwrite /app/ --prefix", "user grant-role app app", "auth enable"):
            self.store.member.must(*command.split())
        self.assertIn("permission denied", self.undo(*arguments[2:], "--all", "--user=app:secret", status=1)[1])
        plan = self.temp / "saved"
        self.undo(*arguments, "--plan", plan, "--dry-run", "--user=app:secret")
        self.assertEqual(self.undo_json("--resume", plan, "--yes", "--user=app:secret")["written"], 300)

    def test_a_namespace_has_exactly_its_own_objects(self):
        store = self.serve()
        own = {"namespaces/specs": protobuf_object("1", ""), "pods/specs/a": protobuf_object("2", "specs"),
               "secrets/specs/a": ENCRYPTED, "services/specs/specs/a": ENCRYPTED,
               "services/endpoints/specs/a": ENCRYPTED, "example.com/widgets/specs/a": json_object("3", "specs"),
               "serving.knative.dev/services/specs/a": ENCRYPTED, "zzz/specs/a.b": ENCRYPTED}
        others = dict.fromkeys([
            "namespaces/specs2", "namespaces/spec", "pods/specs2/a", "pods/other/specs", "services/specs/other/a",
            "services/specs/other/specs", "clusterroles/specs", "minions/specs", "example.com/specs/cluster-scoped",
            "example.com/gadgets/specs", "example.com/specs/other/a", "extension/specs/other/a", "health",
            *(f"configmaps/large/{number}" for number in range(600))], ENCRYPTED)
        others["extension/specs/cluster-scoped"] = protobuf_object("4", "")
        target = store.put_all({f"/{root}/{key}": value for key, value in (own | others).items()
                                for root in ("registry", "custom")})
        store.delete_all()
        store.put("/custom/leases/specs/new", ENCRYPTED)
        for root, flags, more in (("registry", [], []),
                                  ("custom", ["--etcd-prefix=custom"], [("delete", "/custom/leases/specs/new")])):
            report = self.undo_json("--namespace=specs", "--raw", *flags, "--to", target, "--dry-run")
            self.assertCountEqual(listed(report), [("create", f"/{root}/{key}") for key in own] + more)
        report = self.undo_json("--namespace=specs", "--prefix=/registry/minions/", "--to", target, "--yes",
                                "--raw")
        self.assertEqual(report["written"], len(own) + 1)

    def written_order(self, objects):
        """Restores them one per transaction."""
        store = self.serve("--max-txn-ops=1")
        target = store.put_all({"/registry/" + key: value for key, value in objects.items()}, batch=1)
        store.delete_all()
        self.undo("--namespace=shop", "--to", target, "--yes", "--raw")
        self.assertEqual(store.values(), store.values(target))
        records = store.records()
        return sorted(objects, key=lambda key: int(records["/registry/" + key]["create_revision"]))

    def test_owners_follow_what_they_own_unless_they_form_a_cycle(self):
        chain = {"configmaps/shop/v": protobuf_object("5", owners=[("NetworkPolicy", "w", "4"), ("Widget", "x", "3")]),
                 "example.com/widgets/shop/x": json_object("3", owners=[("Widget", "a", "2")]),
                 "example.com/widgets/shop/a": json_object("2", owners=[("Pod", "z", "1")]),
                 "pods/shop/z": protobuf_object("1", owners=[("Node", "n", "not restored")]),
                 "networkpolicies/shop/w": ENCRYPTED}
        cycle = {"configmaps/shop/a": protobuf_object("a", owners=[("ConfigMap", "b", "b")]),
                 "configmaps/shop/b": protobuf_object("b", owners=[("ConfigMap", "a", "a")])}
        order = self.written_order(cycle | chain | {"namespaces/shop": protobuf_object("ns", "")})
        self.assertEqual([key for key in order if key not in cycle], ["namespaces/shop", *chain])

    def test_encrypted_objects_are_ordered_by_kind(self):
        order = ["namespaces/shop", "serviceaccounts/shop/default", "example.com/widgets/shop/a", "deployments/shop/a",
                 "replicasets/shop/a", "pods/shop/a", "configmaps/shop/a", "secrets/shop/a"]
        self.assertEqual(self.written_order(dict.fromkeys(order, ENCRYPTED)), order)

    def test_warns_while_the_namespace_is_still_being_deleted(self):
        store = self.serve()
        target = store.put(NAMESPACE, protobuf_object("ns", ""))
        store.put(NAMESPACE, protobuf_object("ns", "", terminating=True))
        report = self.undo_json("--namespace=shop", "--before-deletion", "--dry-run")
        self.assertEqual(report["to_revision"], target)
        self.assertIn("is still being deleted", report["warnings"][0])

    def test_any_object_goes_back_to_before_its_mark_also_after_a_mistake(self):
        store, key = self.serve(), "/registry/example.com/things/shop/one"
        healthy = json.dumps({"apiVersion": "v1", "metadata": {"uid": "u"}})
        before = store.put(key, healthy)
        marked = store.put(key, healthy.replace('"uid"', '"deletionTimestamp": "2026-03-01T10:00:00Z", "uid"'))
        store.delete(key)
        self.assertRegex(self.undo("--all", "--to", marked, "--yes")[1],
                         f"{key} was already terminating.*--to {before} ")
        store.delete(key)
        self.assertNotIn("Warning", self.undo("--exact", key, "--before-deletion", "--yes")[1])
        self.assertEqual(store.values(), {key: healthy})

    def test_a_lease_that_ends_after_the_plan_leaves_another_value(self):
        store = self.serve()
        lease = store.grant()
        target = store.put("k", "good", lease)
        store.put("k", "bad")
        process = self.until_prompt("--all", "--to", target)
        store.call("lease/revoke", ID=lease)
        self.assertIn("Not written: k (its lease is gone)", self.finish(process, "y\n", status=7)[0])

    def test_warns_if_the_namespace_was_created_again(self):
        store = self.serve()
        store.put(NAMESPACE, protobuf_object("first", ""))
        delete_namespace(store)
        store.put(NAMESPACE, protobuf_object("second", ""))
        arguments = "--namespace=shop", "--before-deletion", "--yes", "--raw"
        self.assertIn("has been created again", self.undo_json(*arguments)["warnings"][0])
        self.assertEqual(self.undo_json(*arguments)["warnings"], [])

    def test_shows_how_values_change(self) -> None:
        def secret(password: str) -> str:
            return '{"apiVersion": "v1", "kind": "Secret", "metadata": {}, "data": {"password": "%s"}}' % password

        store = self.serve()
        key, plan = "/registry/secrets/shop/db", self.temp / "plan"
        target = store.put_all({"a": "one", key: secret("b2xk")})
        store.put_all({"a": "two", "b": "new", key: secret("bmV3")})
        shown = self.undo("--all", "--to", target, "--dry-run", "-p", "--plan", plan)[0]
        self.assertRegex(shown, r"(?s)change  a\n@@ -1 \+1 @@\n-two\n\+one\n.*password: \(hidden.*delete  b\n.*-new")
        self.assertNotRegex(shown, "b2xk|bmV3")
        store.put("c", "")
        store.compact()
        again = "--resume", plan, "--dry-run", "-p"
        self.assertIn("-  password: bmV3\n+  password: b2xk\n", self.undo(*again, "--show-secrets")[0])
        self.assertIn("-TWO\n+ONE\n", self.undo(*again, "--textconv", "tr a-z A-Z <")[0])
        self.assertEqual([(each["before"], each.get("after")) for each in self.undo_json(*again)["changes"][::2]],
                         [("dHdv", "b25l"), ("bmV3", None)])

    def test_asks_for_a_restart_only_if_an_object_comes_back_with_its_owner(self):
        store = self.serve()
        owner, owned = "/registry/roles/shop/a", "/registry/configmaps/shop/a"
        target = store.put_all({NAMESPACE: protobuf_object("ns", ""), owner: protobuf_object("1"),
                                owned: protobuf_object("2", owners=[("Role", "a", "1")])})
        arguments = "--namespace=shop", "--to", target, "--dry-run"
        store.delete(owned)
        self.assertEqual(self.undo_json(*arguments)["warnings"], [])
        store.put(owner, protobuf_object("1", terminating=True))
        self.assertIn("stop kube-controller-manager", self.undo(*arguments)[1])
        store.delete(owner)
        self.assertIn("Warning: restart kube-controller-manager", self.undo(*arguments)[1])
        store.put(owner, protobuf_object("another with the same name"))
        self.assertEqual(self.undo_json(*arguments)["warnings"], [])
        self.assertIn("Warning: restart kube-controller-manager", self.undo(*arguments, "--raw")[1])

    def test_memory_does_not_grow_with_the_data(self):
        """Small values come first, so the pages have grown when the large ones begin."""
        store = self.serve()
        peaks = []
        for prefix, count in (("/small/", 16), ("/large/", 160)):
            store.put_all({f"{prefix}a{number}": "" for number in range(300)})
            for number in range(count):
                store.member.put(f"{prefix}b{number}", "x" * 1_000_000)
            target = store.revision()
            store.delete_all()
            process = self.start("--prefix", prefix, "--to", target, "--yes",
                                 wrap=["/usr/bin/python3", "-Sc", PEAK_MEMORY])
            out, _ = self.finish(process)
            self.assertIn(f"Restored {300 + count} keys", out)
            peaks.append(int(out.split()[-1]) >> 10)
            store.delete_all()
        self.assertLess(peaks[1] - peaks[0], 72, f"{peaks} MiB")


# A small parent, because a child's peak includes its parent's size at the fork.
PEAK_MEMORY = "import os, sys; print(os.wait4(os.spawnv(os.P_NOWAIT, sys.argv[1], sys.argv[1:]), 0)[2].ru_maxrss)"

if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
