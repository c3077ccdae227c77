"""How undo and revert write Kubernetes' objects, or print them for kubectl.

tests/releases/kubernetes has the real one.
"""
import json
import os
import pathlib
import re
import sys
import unittest
from typing import Any

sys.path.insert(0, str(pathlib.Path(os.path.abspath(__file__)).parent))

from kubernetes_support import CLAIM, MAP, WEB, KubernetesCase, Objects, encrypted, gone, new
from programs import STRATACTL, run
from undo_support import Relay, listed

DB, SET = "a.io/dbs/shop/db", "statefulsets/shop/db"
# In the order in which they must come back. The keys sort differently.
CHAIN = {"namespaces/shop": new("Namespace", "n"),
         "serviceaccounts/shop/a": new("ServiceAccount", "a"),
         CLAIM: new("PersistentVolumeClaim", "c", "db"),
         "secrets/shop/key": new("Secret", "k", "o"),
         SET: new("StatefulSet", "db", "o", spec={"template": {}}),
         DB: new("Db", "o"),
         "validatingwebhookconfigurations/a": new("Hooks", "h")}
for dependent in "secrets/shop/key", SET:
    CHAIN[dependent]["metadata"]["ownerReferences"][0]["name"] = "db"


def maps(value: str, count: int = 3) -> Objects:
    return {f"configmaps/shop/{number}": new("ConfigMap", str(number), data={"a": value}) for number in range(count)}


class WritesTest(KubernetesCase):
    def revisions(self, keys: Any, field: str = "mod_revision") -> list[int]:
        records = self.store.records()
        return [int(records["/registry/" + key][field]) for key in keys]

    def write_together(self, objects: Objects) -> int:
        """In one revision, as the undo of an earlier release did."""
        return self.store.put_all({"/registry/" + key: self.stored(key, value) for key, value in objects.items()})

    def test_each_object_gets_a_revision(self) -> None:
        for flags in [], ["--raw"]:
            target = self.write(maps("good"))
            self.write(maps("bad", 6))
            start = self.store.revision()
            self.assertIn("not atomic", self.undo("-n", "shop", "--to", target, "-y", *flags)[0])
            self.assertEqual((self.store.revision() - start, self.store.values()), (6, self.store.values(target)))

    def test_a_namespace_comes_with_its_default_objects(self) -> None:
        """Their controllers would otherwise be first."""
        objects = {"namespaces/shop": new("Namespace", "n"), "serviceaccounts/shop/default": new("ServiceAccount", "a"),
                   "configmaps/shop/kube-root-ca.crt": new("ConfigMap", "c")} | maps("good", 1)
        target = self.write(objects)
        start = self.write(gone(objects))
        self.undo("-n", "shop", "--to", target, "-y")
        self.assertEqual(self.revisions(objects), [start + 1] * 3 + [start + 2])

    def test_an_object_precedes_its_owner_and_refers_to_it_only_later(self) -> None:
        target = self.write(CHAIN)
        start = self.write(gone(CHAIN))
        out, err = self.undo("--kubernetes", "--to", target, "-y")
        self.assertIn(f"Restored {len(CHAIN)} keys", out)
        self.assertIn("restart kube-controller-manager", err)
        self.assertEqual(self.revisions(CHAIN, "create_revision"), list(range(start + 1, start + 1 + len(CHAIN))))
        for revision in range(start, self.store.revision() + 1):
            objects = [json.loads(value)["metadata"] for value in self.store.values(revision).values()]
            self.assertLessEqual({owner["uid"] for each in objects for owner in each.get("ownerReferences", [])},
                                 {each["uid"] for each in objects})
        self.assertEqual(self.store.values(), self.store.values(target))

    def test_no_reference_leads_to_an_owner_that_has_not_come_back(self) -> None:
        target = self.write(CHAIN)
        self.write(gone(CHAIN))
        process = self.until_prompt("--kubernetes", "--to", target)
        self.write({SET: new("StatefulSet", "another")})
        self.finish(process, "y\n", 7)
        self.assertNotIn("ownerReferences", self.read(CLAIM)["metadata"])

    def interrupt_chain(self) -> tuple[int, pathlib.Path]:
        """Kills the undo once the claim is back. Returns its target and its plan."""
        target, plan = self.write(CHAIN), self.temp / "plan"
        relay = Relay(self.store.member, self.write(gone(CHAIN)) + 4)
        self.addCleanup(relay.close)
        process = self.start("--kubernetes", "--to", target, "-y", "--plan", plan, endpoint=relay.endpoint)
        self.assertTrue(relay.holding.wait(120))
        process.kill()
        process.wait()
        self.assertNotIn("ownerReferences", self.read(CLAIM)["metadata"])
        return target, plan

    def test_a_resumed_undo_adds_the_references(self) -> None:
        target, plan = self.interrupt_chain()
        self.undo("--resume", plan, "-y")
        self.assertEqual(self.store.values(), self.store.values(target))

    def test_a_new_undo_adds_them_too(self) -> None:
        target, _ = self.interrupt_chain()
        self.undo("--kubernetes", "--only-deleted", "--to", target, "-y")
        self.assertEqual(*({key: json.loads(value) for key, value in self.store.values(revision).items()}
                           for revision in (0, target)))

    def test_a_resumed_undo_checks_the_earlier_objects(self) -> None:
        _, plan = self.interrupt_chain()
        self.write({"serviceaccounts/shop/a": None})
        self.assertIn("serviceaccounts/shop/a (it came back, but", self.undo("--resume", plan, "-y", status=7)[0])

    def test_an_object_that_is_deleted_again_is_reported(self) -> None:
        target = self.write(maps("good"))
        relay = Relay(self.store.member, self.write(gone(maps(""))) + 3)
        self.addCleanup(relay.close)
        process = self.start("-n", "shop", "--to", target, "-y", "-w", "json", endpoint=relay.endpoint)
        self.assertTrue(relay.holding.wait(120))
        self.write({"configmaps/shop/0": None})
        relay.cut.set()
        report = json.loads(self.finish(process, status=7)[0])
        self.assertEqual(listed(report, "not_written"), [("deleted_again", "/registry/configmaps/shop/0")])

    def test_a_revert_takes_several_revisions_only_for_objects_of_one_kind(self) -> None:
        for flag in "", "--raw":
            self.write_together(maps("good"))
            bad = self.write_together(maps("bad"))
            done = self.ctl(f"revert {bad} -y {flag}")
            self.assertIn("takes several revisions", done)
            self.assertEqual(self.revisions(maps("")), [bad + 1, bad + 2, bad + 3])
            self.assertEqual(self.read("configmaps/shop/2")["data"], {"a": "good"})
            self.ctl(done.split("To reverse this: stratactl ")[1] + f" -y --temp-dir={self.temp}")
            self.assertEqual([self.read(key)["data"] for key in maps("")], [{"a": "bad"}] * 3)
        self.write({WEB: new("Deployment", spec=1)})
        mixed = self.write_together(maps("worse", 1) | {WEB: new("Deployment", spec=2)})
        self.assertIn(f"Wrote revision {mixed + 1}.", self.ctl(f"revert {mixed} -y"))

    def test_a_revert_writes_ordinary_keys_together(self) -> None:
        objects = {"/registry/" + key: self.stored(key, value) for key, value in maps("bad").items()}
        bad = self.store.put_all({"a": "1", "b": "1"} | objects)
        done = json.loads(self.ctl(f"revert {bad} -y -w json"))
        self.assertEqual((done["first_revision"], done["revision"], done["complete"]), (bad + 1, bad + 4, True))
        self.assertEqual((len(self.store.values(bad + 1)), self.store.values()), (3, {}))

    def printed(self, *arguments: Any) -> tuple[list[str], str]:
        """The manifests, and the rest."""
        revision = self.store.revision()
        done = run(STRATACTL, "--endpoints", self.endpoint, *arguments, "--manifest", TMPDIR=str(self.temp))
        self.assertEqual((done.returncode, self.store.revision()), (0, revision), done.stderr)
        self.assertEqual(done.stdout[:4].strip("-\n"), "")
        return done.stdout.split("---\n")[1:], done.stderr

    def test_edits_are_printed_as_manifests(self) -> None:
        def database(replicas: int) -> Objects:
            return {SET: new("StatefulSet", spec={"replicas": replicas,
                                                  "persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete"}})}

        target = self.write(MAP | database(1) | {
            WEB: new("Deployment", spec="good"), "secrets/shop/a": new("Secret", data={"a": "old"}),
            "secrets/shop/hidden": encrypted("k1", "a"), "rolebindings/shop/a": new("RoleBinding", roleRef="view")})
        edited = self.write({WEB: new("Deployment", spec="bad", meta={"finalizers": ["kept"]})})
        replaced = self.write({"secrets/shop/a": new("Secret", "again", data={"a": "new", "extra": "1"})})
        self.write(gone(MAP) | database(3) | {
            "secrets/shop/hidden": encrypted("k1", "b"), "roles/shop/new": new("Role", "r"),
            "rolebindings/shop/a": new("RoleBinding", "again", roleRef="admin")})
        manifests, rest = self.printed("undo", "-n", "shop", "--to", target)
        web, secret = sorted(manifests, key=lambda text: "kind: Secret" in text)
        self.assertRegex(web, f'(?s)- kept.*resourceVersion: "{edited}".*spec: good')
        self.assertRegex(secret, f'(?s)data:\n  a: old\nkind.*resourceVersion: "{replaced}"\n  uid: again')
        deleted = re.findall(r"(?m)^ *kubectl delete (\S+) -n shop$", rest)
        self.assertCountEqual(deleted, ["roles/new", "rolebindings/a"])
        self.assertIn('no manifest for "/registry/secrets/shop/hidden"', rest)
        self.assertIn(f"2 keys that kubectl cannot restore:\n  stratactl undo --namespace shop --to {target}", rest)
        # An edit that may delete data is printed only for the command that names its object.
        named = re.findall(r"stratactl (undo .*statefulsets/db.*) --endpoints \S+ --manifest \| kubectl replace", rest)
        (risky,), warning = self.printed(*named[0].split())
        self.assertRegex(risky + warning, "(?s)replicas: 1.*Warning: .* may do harm: scaling it down")
        self.assertEqual(self.printed("revert", self.revisions([SET])[0])[0], [])
        self.assertRegex(self.printed("revert", edited)[0][0], f'(?s)resourceVersion: "{edited}".*spec: good')
        for flag in "--raw", "-wjson":
            self.fails("--manifest", "-n", "shop", "--to", target, "--manifest", flag, status=128)

    def test_a_webhook_does_not_hide_the_harm_of_an_edit(self) -> None:
        rule = {"operations": ["*"], "apiGroups": ["*"], "resources": ["dbs"]}
        target = self.write({DB: new("Db", "o", spec=1), "validatingwebhookconfigurations/a": new(
            "Hooks", webhooks=[{"clientConfig": {}, "rules": [rule]}])})
        self.write({DB: new("Db", "o", spec=2), CLAIM: new("PersistentVolumeClaim", "c", "o")})
        self.assertIn("may then delete data", self.undo("-n", "shop", "--to", target, "-y", status=7)[0])
        self.assertEqual(self.printed("undo", "-n", "shop", "--to", target)[0], [])

    def test_an_undo_gives_replaced_fields_back_to_their_manager(self) -> None:
        def web(manager: str, **meta: Any) -> Objects:
            return {WEB: new("Deployment", meta={"generation": 1, "managedFields": [{"manager": manager}], **meta})}

        target = self.write(web("helm", annotations={"kubectl.kubernetes.io/last-applied-configuration": "{}"}))
        self.write(web("kubectl-replace"))
        self.assertEqual(self.printed("undo", "-n", "shop", "--to", target)[0], [])
        self.undo("-n", "shop", "--to", target, "-y")
        self.assertEqual(self.store.values(), self.store.values(target))


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
