"""The commands take kubectl's spellings of namespaces and objects."""
import datetime
import json
import os
import pathlib
import re
import shlex
import sys
import unittest
from typing import Any

sys.path.insert(0, str(pathlib.Path(os.path.abspath(__file__)).parent))

from programs import STRATACTL, STRATAUTL, run
from undo_support import NAMESPACE, Relay, UndoCase, delete_namespace, listed, protobuf_object

# The keys are under /registry/.
WEB, API, OTHER_WEB = "deployments/shop/web", "deployments/shop/api", "deployments/2026/web"
MAP, SERVICE, NODE, POD = "configmaps/shop/web", "services/specs/shop/web", "minions/n1", "pods/shop/web"
DEFINITION = "apiextensions.k8s.io/customresourcedefinitions/routes.example.com"
ROUTE, QUOTA, REALM = "example.com/routes/shop/web", "example.com/quotas/shop/web", "v1.example.org/realms/shop/web"
KINDS = {WEB: "Deployment", API: "Deployment", "deployments/shop/web2": "Deployment", OTHER_WEB: "Deployment",
         MAP: "ConfigMap", SERVICE: "Service", NODE: "Node", POD: "Pod", DEFINITION: "CustomResourceDefinition",
         ROUTE: "Route", QUOTA: "Quota", REALM: "Realm"}

# Arguments that name each object, and what they select.
NAMED = {
    "-n shop deployment web": [WEB],
    "deployments/web -nshop": [WEB],
    "-n=shop Deployment.v1.apps web web": [WEB],
    "--namespace 2026 deploy.apps web": [OTHER_WEB],
    "-n shop deploy web api": [WEB, API],
    "-n shop deploy,svc web": [WEB, SERVICE],
    "-n shop deploy/api cm.v1./web": [API, MAP],
    "-n shop pod/web node/n1 route/web": [POD, NODE, ROUTE],
    "--kubernetes crds/routes.example.com": [DEFINITION],
    "-n shop crd routes.example.com": [DEFINITION],
    "-n shop routes.v1beta1.example.com web": [ROUTE],
    "-n shop quotas web": [QUOTA],  # `quota` is a built-in kind's short name, which has no plural
    "-n shop realms.v1.example.org web": [REALM],  # the group begins like a version
}
SELECTED = NAMED | {"-n shop cm,svc": [MAP, SERVICE], "--kubernetes nodes,routes": [NODE, ROUTE]}
REFUSED = {
    "-n shop deploy cm/web": '"deploy" is not KIND/NAME',
    "-n shop deploy/web api": '"api" is not KIND/NAME',
    "-n shop deploy,cm/web": '"deploy,cm/web" is not KIND/NAME',
    "-n shop deploy,": "has an empty KIND",
    "-n shop deploy ''": "empty",
    "-n shop '' web": "empty",
}


def keys_in(text: str) -> list[str]:
    return re.findall(r"/registry/(\S+)", text)


class NamesTest(UndoCase):
    def setUp(self) -> None:
        super().setUp()
        self.serve()
        for key in KINDS:
            self.first = self.put(key, "old")
        for key in KINDS:
            self.put(key, "new")

    def put(self, key: str, label: str, **more: Any) -> int:
        space, name = key.split("/")[-2:]
        meta = {"name": name, "uid": key, "creationTimestamp": "t", "labels": {"age": label, "key": key}}
        if key not in (NODE, DEFINITION):
            meta["namespace"] = space
        return self.store.put("/registry/" + key,
                              json.dumps({"apiVersion": "v1", "kind": KINDS[key], "metadata": meta | more}))

    def call(self, *command: str, status: int = 0) -> tuple[str, str]:
        """Its standard output and error. The last of `command` is split into words."""
        done = run(*command[:-1], *shlex.split(command[-1]))
        self.assertEqual(done.returncode, status, f"{command[-1]}: {done.stdout}{done.stderr}")
        return done.stdout, done.stderr

    def ctl(self, line: str, status: int = 0) -> tuple[str, str]:
        return self.call(STRATACTL, "--endpoints", self.endpoint, "--command-timeout=60s", line, status=status)

    def utl(self, line: str, status: int = 0) -> tuple[str, str]:
        return self.call(STRATAUTL, "db", line, status=status)

    def test_history_and_diff_select_the_same_objects_in_both_tools(self) -> None:
        data = self.store.member.data_dir
        for words, keys in SELECTED.items():
            for command in "history", "diff --keys-only":
                line = f"{command} --since {self.first} {words}"
                for out, err in self.ctl(line), self.utl(f"{line} {data}"), self.utl(f"{line} --data-dir {data}"):
                    self.assertCountEqual(keys_in(out), keys, line)
                    self.assertEqual(err, "", line)

    def test_undo_selects_them_too(self) -> None:
        for words, keys in SELECTED.items():
            plan = self.undo_json(*words.split(), "--to", self.first, "--dry-run", "--raw")
            self.assertCountEqual(listed(plan), [("change", "/registry/" + key) for key in keys], words)
        self.undo("-n", "shop", "--namespace", "2026", "deploy", "web", "--to", self.first, "-y")
        self.assertCountEqual(keys_in(" ".join(key for key, value in self.store.values().items() if '"old"' in value)),
                              [WEB, OTHER_WEB])
        self.fails("no key matches .* deploy/cm", "-n", "shop", "deploy", "cm", "--to", self.first, status=0)

    def test_a_deleted_namespace_comes_back_with_its_objects(self) -> None:
        self.store.put(NAMESPACE, protobuf_object("ns", ""))
        delete_namespace(self.store, "/registry/" + MAP)
        plan = self.undo_json("--kubernetes", "namespace", "shop", "--before-deletion", "--dry-run", "--raw")
        self.assertCountEqual(listed(plan), [("create", NAMESPACE), ("create", "/registry/" + MAP)])

    def test_get_prints_all_manifests_or_none(self) -> None:
        for words, keys in NAMED.items():
            documents = self.ctl(f"get {words} --at {self.first}")[0].split("---\n")
            self.assertEqual([re.findall(r"age: (\S+)\s+key: (\S+)", each) for each in documents],
                             [[("old", key)] for key in keys], words)
        self.assertEqual(self.ctl("get -n shop deploy web wbe", 1)[0], "")
        self.assertIn("not one object", self.ctl("get -n shop deploy", 1)[1])
        self.assertIn("needs one key", self.ctl(f"get --manifest /registry/{WEB} /registry/{API}", 128)[1])

    def test_purge_takes_only_the_named_objects(self) -> None:
        self.assertIn("not one object", self.ctl("purge -n shop deploy,cm -y", 1)[1])
        self.assertIn("2 versions of 2 keys", self.ctl("purge -n shop deploy web api -y")[0])
        self.store.member.stop()
        out, _ = self.utl(f"purge -n shop configmaps web -y {self.store.member.data_dir}")
        self.assertEqual(keys_in(out.replace('"', " ")), [MAP])

    def test_arguments_that_kubectl_refuses(self) -> None:
        revision = self.store.revision()
        for words, error in REFUSED.items():
            for command in "history", "diff --since 1", "get", "purge -y", "undo --to 1 -y":
                self.assertIn(error, self.ctl(f"{command} {words}", 128)[1], command)
            self.assertIn(error, self.utl(f"history {words} {self.store.member.data_dir}", 1)[1])
        self.assertEqual(self.store.revision(), revision)
        self.assertIn("KIND NAME needs --namespace", self.ctl("history deploy web", 128)[1])
        self.assertIn("KIND NAME needs --namespace", self.utl("history deploy web data", 1)[1])
        self.assertNotIn("--namespace", self.ctl("ttl deploy web", 128)[1])

    def test_a_number_after_n_is_the_limit_of_history(self) -> None:
        everything = keys_in(self.ctl("history")[0])
        for flag, count in ("-n 3", 3), ("-n3", 3), ("-n=0x3", 3), ("-n 2026", len(everything)):
            for out, _ in self.ctl(f"history {flag}"), self.utl(f"history {flag} {self.store.member.data_dir}"):
                self.assertEqual(keys_in(out), everything[:count], flag)
        for line in "history -n shop -n 1 deploy web api", "-n 1 -n shop history deploy web api":
            out, err = self.ctl(line)
            self.assertEqual((keys_in(out), err), ([API], ""))
        for value in "-1", "-p", "08", "''", "9" * 30:
            self.assertIn("--limit", self.ctl(f"history -n {value}", 1)[1])
        self.assertEqual(keys_in(self.ctl(f"diff -n 2026 --since {self.first} --keys-only")[0]), [OTHER_WEB])

    def test_a_note_names_each_argument_without_a_change(self) -> None:
        for command in "history", "diff --since 1":
            out, err = self.ctl(f"{command} -n shop deploy web wbe")
            self.assertIn(WEB, out)
            self.assertEqual(re.findall(r"has changed for (\S+);", err), ["deploy/wbe"])

    def test_several_names_do_not_fetch_other_objects(self) -> None:
        for key in POD, OTHER_WEB:
            self.put(key, "x" * 1_000_000)
        relay = Relay(self.store.member, sys.maxsize)
        self.addCleanup(relay.close)
        self.endpoint = relay.endpoint
        self.assertEqual(set(keys_in(self.ctl("history -n shop deploy,cm web")[0])), {WEB, MAP})
        self.assertIn(relay.copied, range(1, 100_000))

    def test_an_object_that_is_brought_back_has_no_manager(self) -> None:
        now = datetime.datetime.now(datetime.timezone.utc)
        # The API server's clock may be ahead, or a little behind.
        for minutes, named in (60, True), (0, True), (-1, True), (-60, False):
            created = (now + datetime.timedelta(minutes=minutes)).strftime("%Y-%m-%dT%H:%M:%SZ")
            self.store.delete("/registry/" + MAP)
            self.put(MAP, "a", creationTimestamp=created, managedFields=[{"manager": "kubectl-create"}])
            self.assertEqual("kubectl-create" in self.ctl("history -n shop cm web -n 1")[0], named, minutes)
        self.put(MAP, "b", creationTimestamp=created, managedFields=[{"manager": "kubectl-edit"}])
        self.assertIn("manager: kubectl-edit", self.ctl("history -n shop cm web -n 1")[0])


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
