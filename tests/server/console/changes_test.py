"""The pages Changes and Rules in headless Chromium: changes_test.py STRATAD STRATACTL

testdata/KIND-REVISION.bin are values that kube-apiserver 1.34.3 stored for a made-up application.
"""
import json
import os
import pathlib
import subprocess
import sys
import unittest
import urllib.request
from typing import Any

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

from browser import Browser
from gateway import encoded
from server import Server

STRATAD, STRATACTL = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))

WEB = "/registry/deployments/shop/web"
LEASE = "/registry/leases/kube-system/kube-scheduler"
PLAIN_FILTERS = ["Key prefix", "Author", "Since", "Until"]
KUBERNETES_FILTERS = ["Kubernetes namespace", "Object", "What controllers did", "managedFields", "Values of Secrets"]


def by_helm(kind: str, release: int, **fields: Any) -> str:
    manager = {"manager": "helm", "time": f"2026-03-01T13:00:0{release}Z"}
    return json.dumps({"apiVersion": "v1", "kind": kind, "metadata": {"managedFields": [manager]}, **fields})


class Pages(unittest.TestCase):
    """Each test has its own member, because the pages show all of its keys."""

    browser: Browser

    @classmethod
    def setUpClass(cls) -> None:
        cls.browser = cls.enterClassContext(Browser())

    def setUp(self) -> None:
        self.member = self.enterContext(Server(STRATAD, flags=["--unsafe-no-fsync"], level="3.5"))
        self.page = self.browser.open(f"http://{self.member.endpoint}/console")
        self.page.wait_text(".members", "leader")

    def tearDown(self) -> None:
        self.assertEqual(self.page.complaints, [])
        self.page.close()

    def ctl(self, *arguments: str) -> str:
        return subprocess.check_output(
            [STRATACTL, "--endpoints", self.member.endpoint, "--command-timeout=60s", *arguments], text=True)

    def post(self, route: str, **body: str) -> Any:
        data = json.dumps({"now": "2026-03-01T13:00:00Z", **body}).encode()
        with urllib.request.urlopen(f"http://{self.member.endpoint}/console/{route}", data, timeout=60) as response:
            return json.load(response)

    def replay(self, key: str | bytes, kind: str, *revisions: int) -> None:
        for revision in revisions:
            self.member.put(key, (HERE / f"testdata/{kind}-{revision}.bin").read_bytes())

    def compact(self) -> None:
        self.member.put("compact_rev_key", "0")
        self.member.ask("kv/compaction", {"revision": self.member.revision(), "physical": True})

    def upgrade(self, root: str = "/registry") -> int:
        """Changes three objects, among the writes of controllers. Returns the revision before that."""
        for release, deployment in ((1, 286), (2, 420)):
            before = int(self.member.revision())
            self.member.put(f"{root}/secrets/shop/sh.helm.release.v1.web.v{release}", by_helm("Secret", release))
            self.member.put(f"{root}/configmaps/shop/web", by_helm("ConfigMap", release, data={"workers": release}))
            self.member.put(f"{root}/services/specs/shop/web", by_helm("Service", release, spec={"port": release}))
            self.replay(f"{root}/deployments/shop/web", "deployment", deployment)
        self.replay(f"{root}/deployments/shop/web", "deployment", 423)
        self.replay(f"{root}/pods/shop/web-1", "pod", 249, 270)
        self.replay(f"{root}/leases/kube-system/kube-scheduler", "lease", 204, 205)
        self.member.put(f"{root}/events/shop/web.1", "")
        self.member.put("compact_rev_key", "0")
        return before

    def texts(self, selector: str) -> list[str]:
        return list(self.page.run(f"""[...document.querySelectorAll({selector!r})]
            .filter((each) => each.checkVisibility()).map((each) => each.textContent)"""))

    def at(self, place: str) -> None:
        self.page.run(f"""new Promise((resolve) => {{
            addEventListener('hashchange', () => resolve(), {{once: true}});
            location.hash = {place!r};
        }})""")

    def changes(self, query: str = "") -> list[str]:
        self.at("#changes/" + query)
        self.page.wait_text("main", "in this time span")
        return self.texts(".log .name")

    def open_all(self) -> None:
        self.page.click("button", "Open all")
        self.page.wait("!document.querySelector('.log summary:only-child')")

    def test_an_upgrade_of_three_objects_is_three_lines(self) -> None:
        since = self.upgrade()
        for query in ("namespace=shop", "namespace=*", "prefix=/reg", "prefix=/registry/", ""):
            self.assertEqual(self.changes(f"since={since}&{query}"),
                             ["deployments/web", "services/web", "configmaps/web"], query)
        self.assertRegex(self.texts(".subject")[0], r"^image: \S+ → \S+$")
        self.assertEqual(self.texts(".subject")[1:], ["port: 1 → 2", "workers: 1 → 2"])
        self.assertLess(self.page.run("document.querySelector('.log').offsetHeight"), 160)
        self.page.click("input[name=status]")
        self.page.wait_text("main", "11 changes")
        self.open_all()
        self.assertEqual(self.texts(".command code"), [f"stratactl revert {since + step}" for step in (4, 3, 2)])
        self.assertFalse(self.page.run(
            "[...document.querySelectorAll('.diff')].some((each) => each.scrollHeight > each.clientHeight)"))

    def filters(self) -> list[str]:
        return self.texts("main form label")

    def test_the_filters_for_kubernetes_need_its_objects(self) -> None:
        self.member.put("conf/color", "blue")
        self.assertEqual(self.changes(), ["conf/color"])
        self.assertEqual(self.filters(), PLAIN_FILTERS)
        self.assertNotIn("Also show", self.page.text("main"))
        self.replay(WEB, "deployment", 286)
        self.assertEqual(self.changes("prefix=conf/"), ["conf/color"])
        self.assertCountEqual(self.filters(), PLAIN_FILTERS + KUBERNETES_FILTERS)

    def test_the_filters_for_kubernetes_appear_when_they_affect_the_list(self) -> None:
        self.replay("/other/deployments/shop/web", "deployment", 286, 420)
        self.member.put("/secrets/db", json.dumps({"apiVersion": "v1", "kind": "Secret", "data": {"key": "c2VzYW1l"}}))
        self.member.put("compact_rev_key", "0")
        for query in ("prefix=/other/", "prefix=/secrets/", "prefix=compact", "namespace=shop", "object=pods"):
            self.at("#rules")
            self.changes("prefix=conf/")
            self.assertEqual(self.filters(), PLAIN_FILTERS)
            self.changes(query)
            self.assertCountEqual(self.filters(), PLAIN_FILTERS + KUBERNETES_FILTERS, query)

    def test_the_changes_of_one_author(self) -> None:
        self.ctl("keep", "set", "--prefix", "conf/", "--age=1d")
        for key, author in (("conf/kept", b"ann"), ("conf/bob", b"bob"), ("conf/anna", b"anna"), ("conf/none", b""),
                            ("conf/bytes", b"\xc3\xa9\xff")):
            self.member.ask("kv/put", {"key": encoded(key), "strata_by": encoded(author)})
        self.compact()
        self.ctl("put", "conf/recent", "1", "--by=ann")
        self.assertEqual(len(self.changes("prefix=conf/")), 6)
        self.page.click("input[name=by]")
        self.page.type("ann")
        self.page.press("Enter")
        self.page.wait_text("main", "2 changes in this time span")
        self.assertEqual(self.texts(".log .name"), ["conf/recent", "conf/kept"])
        self.assertEqual(self.page.run("location.hash"), "#changes/prefix=conf%2F&by=ann")
        self.assertEqual(self.changes(r"by=é\xff"), ["conf/bytes"])
        self.assertEqual(self.changes("by=Ann"), [])

    def test_a_chosen_kind_is_listed_whoever_wrote_it(self) -> None:
        self.upgrade()
        for query in ("object=leases", "prefix=/registry/leases/"):
            self.assertEqual(self.changes(query), ["leases/kube-scheduler"])
        self.assertIn("pods/web-1", self.changes("namespace=shop&object=pods"))
        self.open_all()
        self.assertEqual(self.texts(".command"), [])

    def test_only_keys_under_the_root_are_folded(self) -> None:
        since = self.upgrade("/other")
        self.assertEqual(len(self.changes(f"since={since}")), 10)
        self.assertEqual(len(self.changes(f"since={since}&prefix=/other&namespace=*")), 3)
        history = self.post("history", key=encoded("/other/deployments/shop/web"), classify="on")
        self.assertEqual([change["status_only"] for change in history["changes"]], [False] * 3)

    def test_routes_fold_and_classify_only_on_request(self) -> None:
        since = str(self.upgrade())
        whole, shop = self.post("changes", since=since), self.post("changes", since=since, namespace="shop")
        self.assertEqual([(len(each["changes"]), each["folded"]) for each in (whole, shop)], [(11, 0), (6, 2)])
        responses = [whole, *(self.post(route, key=encoded(WEB), revision=since) for route in ("history", "patch"))]
        self.assertNotRegex(json.dumps(responses), '"(undo|object|status_only)":')

    def test_heartbeats_do_not_use_up_a_step(self) -> None:
        self.replay(WEB, "deployment", 286)
        for batch in range(50):
            self.member.ask("kv/txn", {"success": [
                {"request_put": {"key": encoded(f"/registry/leases/kube-node-lease/{batch}-{node}")}}
                for node in range(100)]})
        for space in ("", "shop"):
            step = self.post("changes", classify="on", namespace=space)
            self.assertEqual([change["key"] for change in step["changes"]], [encoded(WEB)])

    def test_marks_and_the_command_that_reverts(self) -> None:
        old = "host = a.example port 80 weight 1\nname = <b>old</b>"
        self.member.put("conf", old)
        self.member.put("conf", "new line\nhost = b.example port 80 weight 25\nname = <b>größer</b>")
        self.changes()
        self.assertEqual(self.texts(".diff"), [])
        self.page.click(".log summary")
        self.page.wait_text(".command", "revert")
        self.assertEqual(self.texts(".removed mark"), ["a", "1", "old"])
        self.assertEqual(self.texts(".added mark"), ["b", "25", "größer"])
        self.assertEqual(self.texts(".log b"), [])
        self.ctl(*self.page.text(".command code").split()[1:], "--yes")
        self.assertEqual(self.ctl("get", "conf", "--print-value-only"), old + "\n")

    def test_a_very_long_line_gets_one_mark(self) -> None:
        for word in ("a", "b"):
            self.member.put("long", "begin " * 20 + f"{word} and " * 50_000 + "end")
        self.changes()
        self.open_all()
        self.assertEqual(len(self.texts("mark")), 2)
        self.assertRegex(self.page.text(".subject"), "^…begin begin a .* → …begin begin b ")

    def test_a_deletion_is_undone_as_a_whole(self) -> None:
        for key in (b"/registry/namespaces/wiki", b"/registry/namespaces/<b>' $(echo a) `echo b`;\\\n\xff!"):
            since = self.member.revision() + 1
            self.replay(key, "namespace", 350, 642, 768)
            self.member.ask("kv/deleterange", {"key": encoded(key)})
            self.changes(f"since={since}")
            self.assertEqual(self.texts(".verb"), ["deleted", "deleting"])
            self.open_all()
            last, mark = self.texts(".command code")
            self.assertEqual((last, self.texts(".log b")), (mark, []))
            words = subprocess.check_output(["bash", "-c", r"printf '%s\0' " + last]).split(b"\0")[:-1]
            self.assertEqual(words, [b"stratactl", b"undo", b"--kubernetes", key.removeprefix(b"/registry/"),
                                     b"--before-deletion"])

    def test_heartbeats_do_not_hide_an_upgrade(self) -> None:
        since = self.upgrade()
        for beat in range(1200):
            self.member.put("/registry/minions/a", json.dumps({"apiVersion": "v1", "kind": "Node", "metadata": {},
                                                               "status": beat}))
        self.assertEqual(self.changes(f"since={since}"), ["deployments/web", "services/web", "configmaps/web"])
        self.assertIn("were not read up to revision", self.page.text("main"))

    def test_gaps_of_folded_kinds_get_no_notes(self) -> None:
        self.ctl("keep", "set", "--prefix=/registry/", "--age=30d")
        for kind in ("events", "leases", "masterleases", "secrets"):
            self.ctl("keep", "set", f"--prefix=/registry/{kind}/", "--age=0", "--yes")
        self.upgrade()
        self.compact()
        self.assertEqual(len(self.changes("namespace=shop")), 6)
        self.assertRegex("".join(self.texts("[role=status] p")[1:]), r'^Note: [^"]*"/registry/secrets/"[^"]*$')
        self.assertEqual(len(self.changes()), 6)
        self.assertEqual(self.page.text(".gaps"), "The history of 3 key ranges does not reach back so far")

    def test_a_link_opens_the_tree(self) -> None:
        for number in range(230):
            self.member.put(f"/registry/deployments/shop/app-{number}", "")
        self.upgrade()
        self.at("#keys/" + WEB)
        self.page.wait_text(".tree [aria-selected=true]", "web")
        self.assertTrue(self.page.run(
            "document.querySelector('[aria-selected=true]').getBoundingClientRect().bottom <= innerHeight"))
        self.at("#keys/" + LEASE)
        self.page.wait_text(".tree [aria-selected=true]", "kube-scheduler")

    def test_the_history_of_a_key_folds_its_status(self) -> None:
        self.replay(WEB, "deployment", 286, *[420, 423] * 30)
        self.at("#keys/" + WEB)
        self.page.wait_text(".command", "stratactl revert 3")
        self.assertEqual(self.texts(".changes button > span"), ["3", "2"])
        self.page.click("input[name=status]")
        self.assertEqual(len(self.texts(".changes button")), 61)

    def test_rules(self) -> None:
        self.page.click("nav a", "Rules")
        self.page.wait_text(".rules", "No rule keeps history")
        self.ctl("keep", "set", "--prefix=/registry/", "--age=30d")
        self.ctl("keep", "set", "--prefix=/registry/leases/", "--age=0", "--yes")
        self.ctl("keep", "set", "--prefix=<b>&/", "--age=forever", "--max-bytes=2MiB")
        self.upgrade()
        self.member.put("<b>&/a", "")
        self.compact()
        self.page.click("button", "Refresh")
        self.page.wait_text(".exempt", "/registry/leases/")
        cluster, other = self.texts(".rules tbody tr")
        self.assertRegex(cluster, r"^/registry/30 d\d.* to 20.*KiB of 1.00 GiBok$")
        self.assertRegex(other, r"^<b>&/forever.* of 2.00 MiBok$")
        self.ctl("keep", "set", "--prefix", "<b>&/", "--age=forever", "--max-bytes=unlimited")
        self.page.click("button", "Refresh")
        self.page.wait_text(".rules", "B, unlimited")
        self.page.click(".rules a", "<b>&/")
        self.page.wait_text(".log .name", "<b>&/a")
        self.at("#overview")
        self.page.wait_text(".tiles", "rules reach back to 1")
        self.at("#usage")
        self.page.wait_text(".prefixes", "Kept")
        self.assertRegex(self.page.text(".prefixes"), r"All keys\s+.*≈ [1-9]")
        self.assertRegex(self.page.text(".prefixes"), r"/registry/deployments/\S*\s+1\s.*\s0 B\s+≈ [1-9]")

    def test_a_rule_over_its_budget_is_cut_short(self) -> None:
        self.ctl("keep", "set", "--prefix=big", "--age=1d", "--max-bytes=1MiB")
        for _ in range(20):
            self.member.put("big", os.urandom(100_000))
        self.compact()
        self.page.wait("fetch('/console/rules').then((a) => a.json()).then(({rules}) => rules[0].cut_short)")
        self.page.resize(360, 740, phone=True)
        self.at("#rules")
        self.page.wait_text(".rules .bad", "cut short")
        self.assertLessEqual(self.page.run("document.documentElement.scrollWidth"), 360)


if __name__ == "__main__":
    unittest.main()
