"""The console in headless Chromium, over real clusters: cluster_test.py STRATAD"""
import json
import os
import pathlib
import shutil
import signal
import sys
import unittest
import urllib.error
import urllib.request
from typing import Any

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path.insert(0, str(HERE.parents[1] / "harness"))

from browser import Browser, Page
from cluster import Cluster, Member, wait
from gateway import Gateway, encoded
from server import ETCD, free_port

STRATAD = os.path.abspath(sys.argv.pop(1))
HOSTILE = "<img/src/onerror>"


def wait_row(page: Page, section: str, pattern: str, rows: int = 1) -> None:
    """Until that many rows of the section's table match."""
    page.wait(f"""[...document.querySelectorAll('{section} tbody tr')].filter((row) =>
        new RegExp({json.dumps(pattern)}).test(row.innerText.replace(/\\s+/g, ' '))).length === {rows}""")


def wait_event(page: Page, pattern: str) -> None:
    """Until the timeline has the event exactly once."""
    page.wait(f"""(() => {{
        [...document.querySelectorAll('button')].find((each) => each.innerText.startsWith('Show all'))?.click();
        return [...document.querySelectorAll('.timeline .mark')].filter(
            (each) => new RegExp({json.dumps(pattern)}).test(each.innerText)).length === 1;
    }})()""")


def plot(page: Page, member: Member) -> None:
    page.run(f"""(() => {{
        const select = document.querySelector('select');
        select.value = [...select.options].find((each) => each.text === {member.name!r}).value;
        select.dispatchEvent(new Event('change'));
    }})()""")


def get(member: Member, path: str, token: str = "") -> tuple[int, Any]:
    request = urllib.request.Request(f"http://{member.endpoint}/console/{path}", headers={"Authorization": token})
    try:
        with urllib.request.urlopen(request, timeout=30) as response:
            return response.status, json.loads(response.read())
    except urllib.error.HTTPError as refusal:
        return refusal.code, refusal.read().decode()


class Clustered(unittest.TestCase):
    browser: Browser

    @classmethod
    def setUpClass(cls) -> None:
        cls.browser = cls.enterClassContext(Browser())

    def open(self, member: Member, place: str = "") -> Page:
        page = self.browser.open(f"http://{member.endpoint}/console{place}")
        self.addCleanup(page.close)
        self.addCleanup(lambda: self.assertEqual(page.complaints, []))
        return page

    def test_a_follower_shows_the_cluster_through_failures(self) -> None:
        members = self.enterContext(Cluster([STRATAD] * 3, level="3.5"))
        leader = members.leader()
        follower, other = (each for each in members.members if each is not leader)
        page = self.open(follower)
        wait_row(page, ".members", r" (leader|follower) healthy 0 .* Strata \d\S+ as etcd 3\.5\..* http:", rows=3)
        self.assertEqual(page.text(".problems"), "")
        self.assertEqual(page.run("document.querySelector('[data-chart=peers]').checkVisibility()"), True)

        # Only the other member has served a write.
        other.put("k", "v")
        plot(page, other)
        page.wait("document.querySelector('[data-chart=writes] path')?.getAttribute('d')")

        # A member that hangs falls behind, and has no round-trip time.
        other.freeze()
        page.wait_text(".problems", f"{other.name} is unreachable.")
        for _ in range(5):
            leader.put("k", "v")
        wait_row(page, ".members", f"^{other.name} .* voter unreachable [1-9]\\d* – ")
        other.process.send_signal(signal.SIGCONT)
        wait_row(page, ".members", " healthy 0 ", rows=3)

        leader = members.leader()
        follower, other = (each for each in members.members if each is not leader)
        page.go(f"http://{follower.endpoint}/console")
        leader.kill()
        successor = members.leader()
        wait_event(page, f"^{successor.name} was elected leader in term {successor.must_status()['raftTerm']}$")
        wait_row(page, ".members", f"^{leader.name} .* voter unreachable – – ")
        dead = next(each for each in get(follower, "members")[1]["members"] if each["name"] == leader.name)
        self.assertNotIn("round_trip", dead)

        # The restarted member has not seen the election, but the others have.
        leader.start()
        restarted = self.open(leader)
        wait_event(restarted, f"^{successor.name} was elected leader in term {successor.must_status()['raftTerm']}$")

        leader.stop()
        other.stop()
        page.wait_text(".problems", f"{follower.name} has no leader")
        restarted.wait_text("#trouble", "the member is not responding")

    def test_membership_changes_and_a_rejoin(self) -> None:
        members = self.enterContext(Cluster([STRATAD] * 3, flags=["--auto-rejoin"], level="3.5"))
        leader = members.leader()
        lost = members.follower()
        page = self.open(leader)
        wait_row(page, ".members", " healthy ", rows=3)
        old_id = lost.id()
        lost.kill()
        shutil.rmtree(lost.data_dir)
        lost.launch()
        wait_event(page, f"^{lost.name} was removed$")
        wait_event(page, f"^{lost.name} rejoined under a new ID, replacing {old_id:x}$")
        wait_event(page, f"^{lost.name} finished rejoining$")
        wait_row(page, ".members", " (leader|follower) healthy ", rows=3)

        url = f"http://127.0.0.1:{free_port()}"
        wait("member add", lambda: leader.ctl("member", "add", "m3", "--learner", f"--peer-urls={url}").returncode == 0)
        wait_event(page, " was added as a learner$")
        wait_row(page, ".members", " learner not started ")

        for member in members.members:
            if member is not leader:
                member.kill()
        shutil.rmtree(lost.data_dir)
        lost.launch()
        page.wait_text(".problems", f"{lost.name} runs, but waits to rejoin.")
        page.wait_text(".problems", "The quorum is lost: only 1 of 3")
        page.wait_text(".problems", "stratactl cluster recover")

    def test_with_an_etcd_member(self) -> None:
        members = self.enterContext(Cluster([STRATAD, STRATAD, ETCD]))
        ours, other, etcd = members.members
        page = self.open(ours)
        for leader, role in ((other, "follower"), (etcd, "leader")):
            wait("a leader", lambda: members.leader().ctl("move-leader", f"{leader.id():x}").returncode == 0)
            wait_row(page, ".members", rf"^{etcd.name} .* {role} responds 0 .* etcd 3\.4\.\d+ http:")
            wait_row(page, ".members", " healthy 0 ", rows=2)
        plot(page, etcd)
        page.wait_text("main", f"No new metrics from {etcd.name}: the member runs etcd")

    def test_root_sees_the_clients_of_all_members(self) -> None:
        members = Cluster([STRATAD] * 2, level="3.5")
        ours, other = members.members
        other.name = HOSTILE
        ours.initial = other.initial = members.initial_cluster(members.members)
        self.enterContext(members)
        for name in ("root", HOSTILE):
            ours.ask("auth/user/add", {"name": name, "password": "pw"})
        ours.ask("auth/user/grant", {"user": "root", "role": "root"})
        ours.ask("auth/enable", {})
        wait("auth", lambda: get(other, "session")[1]["auth"])
        token = other.ask("auth/authenticate", {"name": HOSTILE, "password": "pw"})["token"]
        gateway = Gateway(other.client_port)
        gateway.call("POST", "/v3/kv/put", {"key": encoded("k")}, {"Authorization": token})
        gateway.connection.close()
        other.must("--user=root:pw", "get", "k")
        other_id = get(other, "members", token)[1]["self"]
        self.assertEqual(get(ours, f"clients?member={other_id}", token)[0], 403)
        self.assertEqual(get(ours, f"plots?member={other_id}", token)[0], 200)

        page = self.open(ours, "#usage")
        for field, text in (("name", "root"), ("password", "pw")):
            page.click(f"input[name={field}]")
            page.type(text)
        page.press("Enter")
        wait_row(page, ".clients", rf"^user:{HOSTILE} 127\.0\.0\.1 .* {HOSTILE}(,|$)")
        wait_row(page, ".clients", rf"^user:root 127\.0\.0\.1 .* {HOSTILE}(,|$)")
        page.run("location.hash = '#overview'")
        wait_row(page, ".members", f"^{HOSTILE} .* healthy ")
        wait_event(page, f"^{HOSTILE} started")
        self.assertEqual(page.run("document.querySelectorAll('img').length"), 0)


if __name__ == "__main__":
    unittest.main()
