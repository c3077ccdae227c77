"""Retakes the manual's pictures of the console, in about two minutes.

  make programs && python3 tests/server/console/pictures.py bazel-bin/cmd/stratad docs/testdata

Look at both pictures before you commit them.
"""
import os
import pathlib
import random
import sys
import time

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

from browser import Browser
from cluster import Cluster, Member
from gateway import encoded
from server import Server

WIDTH = 1120
# The plots get a point every five seconds.
PHASE_SECONDS = 35


def send_requests(member: Member) -> None:
    end = time.monotonic() + PHASE_SECONDS
    while time.monotonic() < end:
        key = f"app/{random.randrange(2000)}"
        member.put(key, "x" * 200)
        for _ in range(3):
            member.ask("kv/range", {"key": encoded(key)})
        time.sleep(0.02)


def take_overview(browser: Browser, stratad: str, path: pathlib.Path) -> None:
    """A cluster whose leader has crashed and come back."""
    with Cluster([stratad] * 3, level=None) as cluster:
        leader, follower = cluster.leader(), cluster.follower()
        send_requests(follower)
        leader.kill()
        cluster.leader()
        send_requests(follower)
        leader.start()
        send_requests(follower)
        page = browser.open(f"http://{follower.endpoint}/console")
        page.resize(WIDTH, 838)
        page.wait_text(".timeline", "reconnected")
        page.wait("document.querySelector('[data-chart=writes] path')?.getAttribute('d')")
        page.screenshot(path)
        page.close()


def take_changes(browser: Browser, stratad: str, path: pathlib.Path) -> None:
    """Kubernetes objects and plain keys. Revision 506 of the Deployment has the edit of its memory limit."""
    with Server(stratad, level=None) as member:
        def replay(key: str, kind: str, *revisions: int) -> None:
            for revision in revisions:
                member.put(f"/registry/{key}", (HERE / f"testdata/{kind}-{revision}.bin").read_bytes())

        replay("namespaces/wiki", "namespace", 350)
        replay("deployments/shop/web", "deployment", 286, 420, 423, 503, 506, 588, 592)
        replay("namespaces/wiki", "namespace", 642, 768)
        member.ask("kv/deleterange", {"key": encoded("/registry/namespaces/wiki")})
        for value, author in ("30s", "ann"), ("30ms", "bob"):
            member.ask("kv/put", {"key": encoded("conf/timeout"), "value": encoded(value),
                                  "strata_by": encoded(author)})
        page = browser.open(f"http://{member.endpoint}/console#changes")
        page.resize(WIDTH, 914)
        page.click(".log summary", "memory")
        page.wait_text(".command", "revert")
        page.call("Input.dispatchMouseEvent", type="mouseMoved", x=0, y=0)
        page.screenshot(path)
        page.close()


def main() -> None:
    stratad, folder = os.path.abspath(sys.argv[1]), pathlib.Path(sys.argv[2])
    with Browser(flags=("--hide-scrollbars",)) as browser:
        take_changes(browser, stratad, folder / "console-changes.png")
        take_overview(browser, stratad, folder / "console.png")


if __name__ == "__main__":
    main()
