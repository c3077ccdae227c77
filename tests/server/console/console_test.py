"""The console in headless Chromium, over a real member: console_test.py STRATAD STRATACTL"""
import base64
import datetime
import json
import os
import pathlib
import subprocess
import sys
import time
import unittest
import urllib.error
import urllib.request
from typing import Any

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

from browser import Browser, BrowserError, Page
from gateway import encoded
from server import Server

import metrics_text

STRATAD, STRATACTL = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))

# Keys, and how they are shown.
HOSTILE = {
    b"<img src=x onerror=window.pwned=1>": "<img src=x onerror=window.pwned=1>",
    b'"><script>window.pwned=1</script>': '"><script>window.pwned=1</script>',
    b"javascript:window.pwned=1": "javascript:window.pwned=1",
    b"line\nend\ttab\x00nul\x1b[31mred\x7f": r"line\nend\ttab\x00nul\x1b[31mred\x7f",
    b"\xff\xfe not \xc3( text \xe2\x82": r"\xff\xfe not \xc3( text \xe2\x82",
    "left\u202eright \u2066\u200b": r"left\u{202e}right \u{2066}\u{200b}",
    "%3Cimg%20src=x%3E#?&=+": "%3Cimg%20src=x%3E#?&=+",
    r"back\slash": r"back\\slash",
    "grüße, 世界 🎉": "grüße, 世界 🎉",
}
HOSTILE = {key if isinstance(key, bytes) else key.encode(): text for key, text in HOSTILE.items()}


def tagged(number: int, data: bytes | int) -> bytes:
    """A field of a message."""
    if isinstance(data, int):
        return bytes([number << 3, data])
    size = len(data)
    length = bytes([size]) if size < 128 else bytes([size & 127 | 128, size >> 7])
    return bytes([number << 3 | 2]) + length + data


def pod(name: str, image: str) -> bytes:
    """As Kubernetes stores one, with what the console reads of it."""
    meta = tagged(1, name.encode()) + tagged(3, b"kube-system") + tagged(5, b"0b5e-uid")
    raw = tagged(1, meta) + tagged(2, tagged(2, tagged(1, b"main") + tagged(2, image.encode())))
    return b"k8s\0" + tagged(1, tagged(1, b"v1") + tagged(2, b"Pod")) + tagged(2, raw)


class Console(unittest.TestCase):
    """One member and one browser for all tests, each with keys of its own."""

    member: Server
    browser: Browser
    page: Page

    @classmethod
    def setUpClass(cls) -> None:
        cls.member = cls.enterClassContext(Server(STRATAD, flags=cls.flags(), level="3.5"))
        cls.browser = cls.enterClassContext(Browser())
        cls.member.put("first", "")  # a folder that is alone would open by itself

    @classmethod
    def flags(cls) -> list[str]:
        return []

    def setUp(self) -> None:
        self.page = self.browser.open(f"http://{self.member.endpoint}/console")

    def tearDown(self) -> None:
        self.assertEqual(self.page.complaints, [])
        self.page.close()

    def at(self, place: str) -> None:
        """Goes to a place of the page: "#keys"."""
        self.page.run(f"location.hash = {place!r}")

    def names(self) -> list[str]:
        """What the tree shows."""
        names: list[str] = self.page.run("[...document.querySelectorAll('.tree .name')].map((e) => e.innerText)")
        return names

    def open_changes(self) -> None:
        self.page.wait_text("main", "in this time span")
        self.page.click("button", "Open all")
        self.page.wait("!document.querySelector('.log summary:only-child')")

    def log_in(self, name: str, password: str) -> None:
        self.page.click("input[name=name]")
        self.page.run("document.querySelector('input[name=name]').select()")
        self.page.type(name)
        self.page.click("input[name=password]")
        self.page.type(password)
        self.page.press("Enter")


class Reading(Console):
    def test_hostile_names_stay_text(self) -> None:
        for key in HOSTILE:
            self.member.put(b"hostile/" + key, key)
        self.at("#keys")
        self.page.click(".tree .row", "hostile/")
        self.page.wait(f"document.querySelectorAll('.tree li[aria-level=\"2\"]').length === {len(HOSTILE)}")
        names = self.names()
        for key, text in HOSTILE.items():
            with self.subTest(text=text[:40]):
                # What follows a "/" is below a folder.
                self.assertIn(text if "/" not in text else text[:text.index("/") + 1], names)
                self.page.run("document.querySelector('.detail').replaceChildren()")
                self.page.run(f"""import('/console/bytes.js').then(({{toAddress}}) =>
                    location.hash = '#keys/' + toAddress(atob({encoded(b'hostile/' + key)!r})))""")
                self.page.wait("document.querySelector('.detail pre') !== null")
                self.assertEqual(self.page.text(".key-head .bytes"), "hostile/" + text)
                self.assertEqual(self.page.run("atob(document.querySelector('article').dataset.key)"),
                                 (b"hostile/" + key).decode("latin-1"))
        self.assertEqual(self.page.run("window.pwned ?? 'safe'"), "safe")
        self.assertEqual(self.page.run("document.querySelectorAll('img, main script, iframe').length"), 0)

    def test_a_long_name_is_cut(self) -> None:
        key = "long/" + "x" * 50_000
        self.member.put(key, "of a long key")
        self.at("#keys")
        self.page.click(".tree .row", "long/")
        self.page.click(".tree .row", "49,840 more bytes")
        self.page.wait_text(".detail pre", "of a long key")
        self.assertLess(self.page.run("document.documentElement.scrollWidth - innerWidth"), 1)

    def test_the_policy_stops_what_would_run(self) -> None:
        """Were there a mistake in the page, the browser would refuse it."""
        self.page.wait("document.querySelector('main h1') !== null")
        with self.assertRaisesRegex(BrowserError, "TrustedHTML"):
            self.page.run("document.body.innerHTML = '<img src=x onerror=alert(1)>'")
        self.page.complaints.clear()

    def test_the_tree_is_read_page_by_page(self) -> None:
        for i in range(250):
            self.member.put(f"paged/{i:03}", "")
        self.at("#keys")
        self.page.click(".tree .row", "paged/")
        below = "document.querySelectorAll('.tree li[aria-level=\"2\"][aria-selected]').length"
        self.page.wait(f"{below} === 100")
        self.member.put("paged/1500", "later")  # at another revision: not in this tree
        for count in (200, 250):
            self.page.click(".tree .more .row", "Show more")
            self.page.wait(f"{below} === {count}")
        self.assertEqual(self.page.run("document.querySelectorAll('li.more').length"), 0)
        self.assertNotIn("1500", self.names())
        self.page.click(".tree-head button", "Refresh")
        self.page.wait(f"{below} === 100")
        self.page.click(".tree .more .row", "Show more")
        self.page.wait(f"{below} === 200")
        self.assertIn("1500", self.names())

    def test_a_refresh_keeps_what_is_open(self) -> None:
        for key in ("open/in/a", "open/in/b", "open/c"):
            self.member.put(key, "")
        self.at("#keys")
        self.page.click(".tree .row", "open/")
        self.page.click(".tree .row", "in/")
        self.page.click(".tree .row", "b")
        self.page.wait("document.querySelector('.tree [aria-selected=true]') !== null")
        self.member.put("open/in/new", "")
        self.page.click(".tree-head button", "Refresh")
        self.page.wait("[...document.querySelectorAll('.tree .name')].some((each) => each.innerText === 'new')")
        self.assertEqual(self.page.text(".tree [aria-selected=true]"), "b")
        self.page.click(".detail button", "Folder")
        self.page.wait("document.querySelectorAll('.tree .name').length === 3")
        self.assertEqual(self.names(), ["a", "b", "new"])

    def test_by_keyboard(self) -> None:
        for key in ("typed/a", "typed/b"):
            self.member.put(key, "value of " + key)
        self.at("#keys")
        self.page.click("input[name=prefix]")
        self.page.type("typed/")
        self.page.press("Enter")
        self.page.wait("document.querySelectorAll('.tree li').length === 2")
        for _ in range(4):
            if self.page.run("document.activeElement.closest('.tree') !== null"):
                break
            self.page.press("Tab")
        self.page.press("ArrowDown")
        self.page.press("Enter")
        self.page.wait_text(".detail pre", "value of typed/b")

    def test_all_has_a_name(self) -> None:
        """What can be used is named for those who do not see it."""
        self.member.put("named", "value")
        for place in ("overview", "keys/named", "changes", "rules", "watch/", "leases", "usage"):
            self.at("#" + place)
            self.page.wait(f"document.title !== 'Strata' && document.querySelector('main h1') !== null && {place!r}")
            nodes = self.page.call("Accessibility.getFullAXTree")["nodes"]
            roles = {"button", "link", "textbox", "searchbox", "treeitem", "tree", "navigation", "region", "figure",
                     "combobox"}
            nameless = [node for node in nodes if not node["ignored"] and node["role"]["value"] in roles
                        and not node.get("name", {}).get("value")]
            self.assertEqual(nameless, [], place)

    def test_alarms(self) -> None:
        self.member.ask("maintenance/alarm", {"action": "ACTIVATE", "alarm": "NOSPACE", "memberID": "7"})
        try:
            self.page.wait_text(".problems", "The quota is exceeded: puts are rejected. (7)")
            self.page.wait_text(".timeline", "Alarm NOSPACE was raised for 7")
        finally:
            self.member.ask("maintenance/alarm", {"action": "DEACTIVATE", "alarm": "NOSPACE", "memberID": "7"})
        self.page.wait_text(".timeline", "Alarm NOSPACE was cleared for 7")

    def test_search(self) -> None:
        for i in range(120):
            self.member.put(f"found/{i}/needle" if i % 2 else f"found/{i}", "")
        self.at("#keys")
        self.page.click("input[name=text]")
        self.page.type("/needle")
        self.page.press("Enter")
        self.page.wait_text(".tree-head", "60 found in")
        self.page.click(".tree button", "found/7/needle")
        self.page.wait_text(".detail", "The value is empty.")

    def test_history_with_differences(self) -> None:
        self.member.put("past", '{"name":"a","size":12345678901234567890,"tags":[]}')
        self.member.put("past", '{"name":"b","size":12345678901234567890,"tags":[]}')
        self.member.ask("kv/deleterange", {"key": encoded("past")})
        self.member.put("past", "new")
        self.at("#keys/past")
        self.page.wait("document.querySelectorAll('.changes button').length === 4")
        self.page.wait_text(".diff", "+ new")
        self.page.click(".changes button", "deleted")
        self.page.wait_text(".history", "Deleted at")
        self.page.click(".changes button", "version 2")
        self.page.wait_text(".diff", '+   "name": "b"')
        lines = self.page.text(".diff").splitlines()
        self.assertIn('-   "name": "a",', lines)
        self.assertIn('    "size": 12345678901234567890,', lines)

    def test_history_after_a_compaction(self) -> None:
        subprocess.run([STRATACTL, "--endpoints", self.member.endpoint, "keep", "set", "--prefix=ruled", "--age=1d"],
                       check=True)
        for value in ("one", "two", "three"):
            self.member.put("unkept", value)
            self.member.put("ruled", value)
        self.member.ask("kv/compaction", {"revision": self.member.revision(), "physical": True})
        self.at("#keys/ruled")
        self.page.wait_text(".diff", "- two")
        self.page.click(".changes button", "version 2")
        self.page.wait_text(".diff", "- one")
        self.at("#keys/unkept")
        self.page.wait_text(".detail", "no rule keeps more")
        self.page.wait_text(".diff", "+ three")
        self.page.wait_text(".detail", "Changed on")
        self.at("#changes")
        self.page.wait_text("main", "3 changes in this time span")
        self.open_changes()
        self.assertRegex(self.page.text("main"), r"(?s)- two.*- one.*begins at revision \d+ \(20.*stratactl keep set")

    def texts(self, selector: str) -> list[str]:
        return list(self.page.run(f"[...document.querySelectorAll({selector!r})].map((each) => each.textContent)"))

    def test_two_edits_of_a_long_value_show_as_two(self) -> None:
        lines = [f"line {number}" for number in range(2500)]
        self.member.put("span/<b>", "\n".join(lines))
        # The page reads a time to the millisecond.
        between = datetime.datetime.fromtimestamp(time.time() + 0.002, datetime.timezone(datetime.timedelta(hours=9)))
        self.page.wait(f"Date.now() > {between.timestamp() * 1000 + 2}")
        lines[1], lines[-2] = "<img src=x>", "\u202e"
        self.member.put("span/<b>", "\n".join(lines))
        edits = ["- line 1", "+ <img src=x>", "- line 2498", r"+ \u202e"]
        self.page.call("Emulation.setTimezoneOverride", timezoneId="Asia/Tokyo")
        self.at(f"#changes/prefix=span/&since={between:%F %T.%f}")
        self.page.wait_text("main", "1 change in this time span")
        self.open_changes()
        self.assertEqual(self.texts(".added, .removed"), edits)
        self.page.click(".log a", "span/<b>")
        self.page.wait_text(".history", "line 2498")
        self.assertEqual(self.texts(".added, .removed"), edits)
        self.at("#changes/prefix=span/&since=2h&until=1h")
        self.page.wait_text("main", "0 changes in this time span")
        self.at("#changes/since=soon")
        self.page.wait_text(".note.error", "soon")

    def test_pages_of_changes_have_each_change_once(self) -> None:
        keys = [f"many/{number:03}" for number in range(120)]
        for key in keys:
            self.member.put(key, "")
        self.member.ask("kv/deleterange", {"key": encoded("many/"), "range_end": encoded("many0")})
        self.at("#changes/prefix=many/")
        while "Earlier" in self.page.wait("/Earlier|this time span/.exec(document.body.innerText)?.[0]"):
            self.page.click("main button", "Earlier changes")
        self.assertEqual(self.texts(".log .name"), keys + keys[::-1])

    def test_a_claimed_author_is_not_shown_as_the_user(self) -> None:
        self.member.ask("kv/put", {"key": encoded("claim"), "strata_by": encoded(b"<b>root\xff")})
        for place, part in (("keys/claim", ".facts"), ("keys/claim", ".history"), ("changes/prefix=claim", ".log")):
            self.at("#" + place)
            self.page.wait_text(part, "(claimed: <b>root")
            self.assertNotRegex(self.page.text("main"), "Changed by|by <b>root")

    def test_what_changed_in_a_namespace(self) -> None:
        for image in ("dns:1", "dns:2"):
            for space in ("shop", "other"):
                self.member.put(f"/registry/pods/{space}/dns", pod("dns", image))
        for status in (1, 2):
            self.member.put("/registry/secrets/shop/db", json.dumps({
                "apiVersion": "v1", "kind": "Secret", "data": {"password": "c2VzYW1l"}, "status": status,
                "metadata": {"managedFields": [{"manager": "<i>helm"}]}}))
        self.page.click("nav a", "Changes")
        self.page.click("input[name=namespace]")
        self.page.type("shop")
        self.page.press("Enter")
        self.page.wait_text("main", "3 changes in this time span. Changes by controllers left out: at least 1.")
        self.open_changes()
        self.assertRegex(self.page.text(".log"), r"(?s)\(manager: <i>helm\).*-   - image: dns:1\s+\+   - image: dns:2")
        self.assertNotRegex(self.texts(".log")[0], "c2VzYW1l|managedFields")
        self.page.click("input[name=status]")
        self.page.wait_text("main", "4 changes")
        self.page.click("input[name=secrets]")
        self.page.wait_text(".log", "password: c2VzYW1l")
        self.page.click(".log a", "secrets")
        self.page.wait_text(".detail pre", "kind: Secret")
        self.page.click("input[name=status]")
        self.page.click(".changes button", "version 2")
        self.page.wait_text(".history", "(hidden, changed)")
        self.assertNotIn("c2VzYW1l", self.texts("main")[0])
        self.page.click("input[name=secrets]")
        self.page.wait_text(".detail pre", "password: c2VzYW1l")

    def test_values_in_their_forms(self) -> None:
        self.member.put("form/pod", pod("coredns-1", "dns:1.11"))
        self.member.put("form/bytes", bytes(range(40)) + b"\xff")
        self.at("#keys/form/pod")
        self.page.wait_text(".object", "Pod (v1)")
        self.assertRegex(self.page.text(".object"), r"(?s)coredns-1.*kube-system.*0b5e-uid")
        self.assertIn("- image: dns:1.11", self.page.text(".detail pre"))
        self.at("#keys/form/bytes")
        self.page.wait_text(".detail pre", "00000000  00 01 02 03")
        self.assertEqual(self.page.text(".value-head .choice"), "Hex")
        self.member.put("form/long", "y" * 100_000)
        self.at("#keys/form/long")
        self.page.wait_text(".detail", "The first 64.0 KiB of 97.7 KiB.")
        self.page.click(".detail button", "Show all")
        self.page.wait("document.querySelector('.detail pre').textContent.length === 100000")

    def test_watch(self) -> None:
        self.at("#watch/seen/")
        self.page.wait_text("main", "Watching")
        self.member.put("seen/<b>", "<i>new</i>")
        self.member.put("other", "")
        self.member.ask("kv/deleterange", {"key": encoded("seen/<b>")})
        self.page.wait("document.querySelectorAll('.events tbody tr').length === 2")
        rows = self.page.run("[...document.querySelectorAll('.events tbody tr')].map((each) => each.innerText)")
        self.assertRegex(rows[0], r"delete\s+seen/<b>")
        self.assertRegex(rows[1], r"put\s+seen/<b>\s+<i>new</i>")
        for secret in (b'{"data": "sesame", "kind": "Secret", "apiVersion": "v1"}', b"\xd9\xd9\xf7sesame"):
            self.member.put("seen/secret", secret)
            self.page.wait_text(".events", f"Kubernetes object, {len(secret)}")
        self.assertNotIn("sesame", self.page.text())

    def test_leases(self) -> None:
        self.member.ask("lease/grant", {"ID": "4711", "TTL": "600"})
        self.member.ask("kv/put", {"key": encoded("leased"), "lease": "4711"})
        self.at("#leases")
        self.page.wait_text("table", "10 min")
        self.page.click("table a", "1267")
        self.page.wait_text(".object", "1 key is attached")
        self.page.click(".object a", "leased")
        self.page.wait_text(".facts", "1267")

    def test_overview(self) -> None:
        self.page.wait_text(".members", "leader")
        self.page.wait_text(".tiles", "of the quota")
        self.assertRegex(self.page.text(".members"), r"default\s*this member\s+[0-9a-f]{16}\s+leader\s+healthy\s+0")
        self.assertRegex(self.page.text(".tiles"), r"Strata \d+\.\d+\.\d+\s+commit \w\S+, as etcd 3\.5\.")
        self.assertEqual(self.page.text(".problems"), "")

    def get(self, path: str) -> str:
        with urllib.request.urlopen(f"http://{self.member.endpoint}{path}", timeout=30) as response:
            return str(response.read().decode())

    def next_point(self) -> tuple[int, list[metrics_text.Sample]]:
        """The number of the next point, and /metrics from just before and just after it is taken."""
        def count() -> int:
            return int(json.loads(self.get("/console/plots?from=1000000"))["next"])

        before = self.get("/metrics")
        number = count()
        while True:
            recent = self.get("/metrics")
            if count() > number:
                return number, [metrics_text.parse(text) for text in (before, self.get("/metrics"))]
            before = recent
            time.sleep(0.3)

    def test_plots_show_the_metrics(self) -> None:
        """Each value equals what /metrics gives. If that changed around a point, it lies between."""
        self.page.go("about:blank")
        number, starts = self.next_point()
        while True:
            for i in range(20):
                self.member.put(f"counted/{i}", "x" * 100)
            for i in range(7):
                self.member.ask("kv/range", {"key": encoded(f"counted/{i}")})
            with self.assertRaises(urllib.error.HTTPError):
                self.member.ask("kv/range", {})
            following, ends = self.next_point()
            if following == number + 1:
                break
            number, starts = following, ends
        plots = json.loads(self.get(f"/console/plots?from={following}"))
        point = dict(zip(plots["series"], plots["points"][0]))
        self.assertGreater(point["writes"], 0)
        candidates = [metrics_text.charts(start, end, point["seconds"]) for start in starts for end in ends]

        # A page that opens now has the point. Pointing at it shows its values.
        self.page.go(f"http://{self.member.endpoint}/console")
        self.page.wait("document.querySelector('[data-chart=keys] data')?.value")
        shown: dict[str, Any] = self.page.run(f"""(() => {{
            const line = document.querySelector('[data-chart=keys] path').getAttribute('d');
            const x = Number(line.match(/[ML][0-9.]+/g)[{following}].slice(1));
            return Object.fromEntries([...document.querySelectorAll('.plot')].map((plot) => {{
                const drawing = plot.querySelector('svg');
                const clientX = drawing.getBoundingClientRect().x + x;
                drawing.dispatchEvent(new PointerEvent('pointermove', {{clientX}}));
                return [plot.dataset.chart, [...plot.querySelectorAll('data')].map((each) => each.value)];
            }}));
        }})()""")
        self.assertEqual(set(shown), set(candidates[0]))
        for chart, texts in shown.items():
            for text, *wanted in zip(texts, *(each[chart] for each in candidates), strict=True):
                with self.subTest(chart=chart):
                    if text == "":
                        self.assertIn(None, wanted)
                        continue
                    known = [value for value in wanted if value is not None]
                    # Memory also shrinks, so it need not lie between two readings.
                    slack = max(known) * (0.1 if chart == "memory" else 1e-9)
                    self.assertTrue(min(known) - slack <= float(text) <= max(known) + slack, (text, wanted))

    def test_usage(self) -> None:
        for name in ("a", "b", "c"):
            self.member.put(f"<img src=x>/{name}", "v" * 500_000)
        self.member.put("<img src=x>/c", "w" * 500_000)
        for limit in (["--prefix=<img src=x>/", "--keys=4"], ["--caller=user:<img src=y>", "--watchers=7"]):
            subprocess.run([STRATACTL, "--endpoints", self.member.endpoint, "--command-timeout=60s", "limit", "set",
                            *limit], check=True, capture_output=True)
        self.at("#usage")
        self.page.wait_text(".prefixes", "All keys")
        self.assertRegex(self.page.text(".limits"),
                         r"(?s)<img src=x>/\s+3\s.*4 keys\s+75.0 %.*user:<img src=y>\s+7 watchers")
        self.assertRegex(self.page.text(".prefixes tbody tr:nth-child(2)"), r"<img src=x>/\s+3\s+1.43 MiB\s+488 KiB")
        self.page.wait_text(".clients", "127.0.0.1")

    def test_the_root_leads_a_browser_here(self) -> None:
        self.page.go(f"http://{self.member.endpoint}/#leases")
        self.page.wait("location.pathname === '/console' && document.title.startsWith('Leases')")
        with self.assertRaises(urllib.error.HTTPError) as refusal:
            self.get("/")
        self.assertEqual((refusal.exception.code, refusal.exception.read()), (404, b"404 page not found\n"))

    def test_pages_fit_a_phone(self) -> None:
        self.page.resize(360, 740, phone=True)
        too_wide = ("[document.documentElement, ...document.querySelectorAll('.scroll')]"
                    ".filter((each) => each.scrollWidth > Math.min(each.clientWidth, 360)).length")
        self.at("#watch/phone/")
        self.page.wait_text("main", "Watching")
        self.member.put("phone/registry/pods/kube-system/coredns-5d78c9869d-abcde", "some value " * 10)
        self.page.wait_text(".events", "some value")
        widths = self.page.run("[...document.querySelectorAll('.events .bytes')].map((each) => each.offsetWidth)")
        self.assertGreater(min(widths), 280)
        self.assertEqual(self.page.run(too_wide), 0)
        self.member.ask("lease/grant", {"TTL": "3000"})
        for place, part, text in (("overview", ".members", "healthy"), ("usage", ".prefixes", "All keys"),
                                  ("leases", ".leases", "50 min"), ("changes/prefix=phone", ".log", "some value")):
            self.at("#" + place)
            self.page.wait_text(part, text)
            self.assertEqual(self.page.run(too_wide), 0, place)
        self.open_changes()
        self.assertEqual(self.page.run(too_wide), 0)

    def test_changes_are_refused(self) -> None:
        self.member.put("kept", "as it is")
        self.at("#keys/kept")
        self.page.wait_text(".detail pre", "as it is")
        self.assertNotRegex(self.page.text(".detail"), "Edit|Delete")
        answer = self.page.run("""fetch('/console/v3/kv/txn', {method: 'POST', body: JSON.stringify(
            {success: [{request_put: {key: btoa('kept'), value: btoa('lost')}}]})})
            .then(async (answer) => [answer.status, await answer.text()])""")
        self.assertEqual(answer[0], 403)
        self.assertIn("--console-writes", answer[1])
        self.assertEqual(self.member.ask("kv/range", {"key": encoded("kept")})["kvs"][0]["value"], encoded("as it is"))


class Writing(Console):
    @classmethod
    def flags(cls) -> list[str]:
        return ["--console-writes"]

    def value(self, key: str) -> str | None:
        kvs = self.member.ask("kv/range", {"key": encoded(key)}).get("kvs", [])
        return base64.b64decode(kvs[0]["value"]).decode() if kvs else None

    def test_edit_and_delete(self) -> None:
        self.member.put("edited", "one")
        self.at("#keys/edited")
        self.page.click(".detail button", "Edit")
        self.page.run("document.querySelector('textarea').select()")
        self.page.type("two\nlines")
        self.member.put("edited", "meanwhile")
        self.page.click(".detail button", "Save")
        self.page.wait_text(".note.error", "has changed since it was loaded")
        self.assertEqual(self.value("edited"), "meanwhile")
        self.page.click(".detail button", "Cancel")
        self.page.wait_text(".detail pre", "meanwhile")
        self.page.click(".detail button", "Edit")
        self.page.run("document.querySelector('textarea').select()")
        self.page.type("two\nlines")
        self.page.click(".detail button", "Save")
        self.page.wait_text(".detail pre", "two\nlines")
        self.assertEqual(self.value("edited"), "two\nlines")
        self.page.click(".detail button", "Delete")
        self.page.click(".detail button", "Delete key")
        self.page.wait_text(".detail", "does not exist at the current revision")
        self.assertIsNone(self.value("edited"))

    def test_create(self) -> None:
        self.at("#keys")
        self.page.click(".tree-head button", "New key")
        self.page.click(".object input")
        self.page.type(r"made/\x00here")
        self.page.click("textarea")
        self.page.type("value")
        self.page.click(".object button", "Create")
        self.page.wait_text(".detail pre", "value")
        self.assertEqual(self.value("made/\0here"), "value")


class Secured(Console):
    """root, and ann, who may read what begins with "a"."""

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        ask = cls.member.ask
        cls.member.put("apple", "red")
        cls.member.put("secret", "hidden")
        for name, role in (("root", "root"), ("ann", "a")):
            ask("auth/user/add", {"name": name, "password": name + "-secret"})
            if role != "root":
                ask("auth/role/add", {"name": role})
                ask("auth/role/grant", {"name": role, "perm": {
                    "permType": "READ", "key": encoded("a"), "range_end": encoded("b")}})
            ask("auth/user/grant", {"user": name, "role": role})
        ask("auth/enable", {})

    def test_nothing_without_a_login(self) -> None:
        self.page.wait("document.querySelector('.login') !== null")
        for path in ("members", "leases", "status", "plots", "timeline", "clients", "prefixes", "rules"):
            self.assertIn(self.page.run(f"fetch('/console/{path}').then((a) => a.status)"), (400, 401))
        for path in ("keys", "search", "history", "value", "patch", "changes", "v3/kv/range"):
            status, text = self.page.run(f"""fetch('/console/{path}', {{method: 'POST',
                body: JSON.stringify({{key: btoa('secret'), now: new Date()}})}})
                .then(async (a) => [a.status, await a.text()])""")
            self.assertGreaterEqual(status, 400)
            self.assertNotIn(encoded("secret"), text)

    def test_login_lasts_as_long_as_the_page(self) -> None:
        self.at("#keys/secret")
        self.log_in("root", "wrong")
        self.page.wait_text(".note.error", "authentication failed")
        self.log_in("root", "root-secret")
        self.page.wait_text(".detail pre", "hidden")
        self.assertIn("root", self.page.text("#user"))
        kept = self.page.run("JSON.stringify([{...localStorage}, {...sessionStorage}, document.cookie])")
        self.assertNotRegex(kept, r"secret|\.\d")
        self.page.click("#user button", "Log out")
        self.page.wait("document.querySelector('.login') !== null")
        self.log_in("root", "root-secret")
        self.page.wait_text(".detail pre", "hidden")
        self.page.call("Page.reload")
        self.page.wait("document.querySelector('.login') !== null")

    def test_users_see_what_they_may(self) -> None:
        self.at("#keys")
        self.log_in("ann", "ann-secret")
        self.page.wait_text(".tree", "Permission denied for this range")
        self.page.click("input[name=prefix]")
        self.page.type("a")
        self.page.press("Enter")
        self.page.click(".tree .row", "pple")
        self.page.wait_text(".detail pre", "red")
        self.at("#keys/secret")
        self.page.wait_text(".detail .note.error", "permission denied")
        for refused in ("", "namespace=shop", "prefix=secret"):
            self.at("#changes/prefix=a")
            self.open_changes()
            self.page.wait_text(".log", "+ red")
            self.at("#changes/" + refused)
            self.page.wait_text(".note.error", "permission denied. Enter a prefix")
            self.assertEqual(self.page.text(".log"), "")
        self.at("#usage")
        self.page.wait_text(".clients", "Only users with the root role")
        self.page.wait_text(".prefixes", "Only users with the root role")
        self.at("#rules")
        self.page.wait_text(".rules", "Only users with the root role")


class Authors(Console):
    """root, and a user with a hostile name."""

    NAME = "<img src=x onerror=window.pwned=1>\u202e"

    def ctl(self, user: str, *arguments: str) -> None:
        subprocess.run([STRATACTL, "--endpoints", self.member.endpoint, "--command-timeout=60s",
                        "--user", user + ":secret", *arguments], check=True, capture_output=True)

    @classmethod
    def flags(cls) -> list[str]:
        return ["--console-writes"]

    def test_times_users_and_deadlines(self) -> None:
        for name in ("root", self.NAME):
            self.member.ask("auth/user/add", {"name": name, "password": "secret"})
            self.member.ask("auth/user/grant", {"user": name, "role": "root"})
        self.member.ask("auth/enable", {})
        began = time.time()
        self.ctl(self.NAME, "put", "session", "one", "--ttl", "1000h")
        self.page.call("Emulation.setTimezoneOverride", timezoneId="Asia/Kolkata")
        self.at("#keys/session")
        self.page.call("Page.reload")
        self.log_in("root", "secret")

        def fact(name: str) -> str:
            self.page.wait_text(".facts", name)
            return str(self.page.run(f"""[...document.querySelectorAll('.facts dt')]
                .find((each) => each.textContent === '{name}').nextSibling.textContent"""))

        def seconds(name: str) -> float:
            self.assertTrue(fact(name).endswith(" +0530"), fact(name))
            return datetime.datetime.strptime(fact(name), "%Y-%m-%d %H:%M:%S %z").timestamp()

        shown = self.NAME[:-1] + r"\u{202e}"
        self.assertEqual(fact("Changed by"), shown)
        self.assertTrue(began - 1 <= seconds("Changed on") <= time.time() + 1)
        deadline = seconds("Expires")
        self.assertAlmostEqual(deadline - seconds("Changed on"), 1000 * 3600, delta=60)
        self.page.wait_text(".history", f"on {fact('Changed on')} by {shown}.")
        self.page.click(".detail button", "Edit")
        self.page.run("document.querySelector('textarea').select()")
        self.page.type("two")
        self.page.click(".detail button", "Save")
        self.page.wait_text(".diff", "+ two")
        self.page.wait_text(".changes .who", "root")
        self.assertEqual((fact("Changed by"), seconds("Expires")), ("root", deadline))


class PlainHttp(unittest.TestCase):
    """Under names other than localhost, where a browser sends no Sec-Fetch-Site. Both lead to the member."""

    def test_only_its_own_page_reads_and_writes(self) -> None:
        flags = ["--console-writes", "--host-whitelist=127.0.0.1,member.test,other.test"]
        member = self.enterContext(Server(STRATAD, flags=flags, level="3.5"))
        browser = self.enterContext(Browser(flags=("--no-proxy-server", "--host-resolver-rules=MAP *.test 127.0.0.1")))
        console = f"http://member.test:{member.client_port}/console"
        member.put("colour", "red")
        own = browser.open(console + "#keys/colour")
        own.wait_text(".detail pre", "red")

        other = browser.open(f"http://other.test:{member.client_port}/version")
        other.wait("location.hostname === 'other.test'")
        self.assertEqual(other.run(f"fetch('{console}/members').then(() => 'read', () => 'blocked')"), "blocked")
        for referrer in ("origin", "no-referrer"):  # the second sends "Origin: null"
            other.run(f"""fetch('{console}/v3/kv/txn', {{method: 'POST', mode: 'no-cors', referrerPolicy: '{referrer}',
                body: JSON.stringify({{success: [{{request_put: {{key: btoa('planted')}}}}]}})}}).then(() => true)""")
        self.assertNotIn("kvs", member.ask("kv/range", {"key": encoded("planted")}))


if __name__ == "__main__":
    unittest.main()
