#!/usr/bin/env python3
"""What the console costs a cluster with a million keys: fills three members on
this machine, goes through the page in Chromium, and prints how soon something was
painted and, of each kind of request, how long the leader took: until the answer
began, and on its processors, for which each request is made again, alone.

  bazel build -c opt //cmd:stratad
  bench/console.py                   # --keys 100000 for a short one
"""
import argparse
import collections
import importlib
import pathlib
import statistics
import sys
import time
from typing import Any

TOP = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TOP / "tests/harness"))
import browser  # type: ignore  # noqa: E402
import gateway  # type: ignore  # noqa: E402

# mypy would take the folder bench/cluster for this module.
cluster: Any = importlib.import_module("cluster")

PUTS = 128  # in a transaction: as many as it may have
LOADS = 9
AGAIN = 10


def key(number: int) -> str:
    """As Kubernetes has them: many folders, and most of the keys in one."""
    return f"/registry/pods/namespace-{number % 1000 * (number % 7 == 0)}/pod-{number:08}"


def fill(port: int, keys: int) -> None:
    client = gateway.Gateway(port, timeout_s=120)
    for first in range(0, keys, PUTS):
        puts = [{"request_put": {"key": gateway.encoded(key(number)), "value": gateway.encoded("v" * 256)}}
                for number in range(first, min(first + PUTS, keys))]
        status, body = client.call("POST", "/v3/kv/txn", {"success": puts})
        assert status == 200, body


def painted(chromium: Any, url: str) -> list[float]:
    """Milliseconds until the first text, of new pages."""
    times = []
    for _ in range(LOADS):
        page = chromium.open(url)
        page.wait("document.querySelectorAll('.tile').length > 0")
        times.append(page.run("performance.getEntriesByName('first-contentful-paint')[0].startTime"))
        page.close()
    return times


def go_through(page: Any, port: int) -> None:
    """All that reads many keys, at a revision that has passed."""
    page.run("location.hash = '#keys'")
    page.wait("document.querySelectorAll('.tree li[aria-level=\"3\"]').length > 0")
    gateway.Gateway(port).call("POST", "/v3/kv/put", {"key": gateway.encoded("another"), "value": ""})
    page.click(".tree .row", "namespace-0/")
    for _ in range(10):
        shown = page.run("document.querySelectorAll('.tree li').length")
        page.click(".tree .more .row", "Show more")
        page.wait(f"document.querySelectorAll('.tree li').length > {shown}")
    page.click(".tree .row", "pod-")
    page.wait("document.querySelector('.diff') !== null")
    page.click("input[name=text]")
    page.type("no such key")
    page.press("Enter")
    page.wait("document.querySelector('.tree-head').innerText.includes('search complete')", 300)
    for place in ("leases", "usage", "overview"):
        page.run(f"location.hash = '#{place}'")
        time.sleep(3)


class Requests:
    """What the page has asked for, by path."""

    def __init__(self, page: Any) -> None:
        self.answered: dict[str, list[float]] = collections.defaultdict(list)  # milliseconds
        self.bodies: dict[str, set[str]] = collections.defaultdict(set)
        for said in page.events:
            about = said["params"]
            if said["method"] == "Network.requestWillBeSent":
                request = about["request"]
                self.bodies[self.path(request["url"])].add(request.get("postData", ""))
            elif said["method"] == "Network.responseReceived" and "timing" in about["response"]:
                timing = about["response"]["timing"]
                self.answered[self.path(about["response"]["url"])].append(
                    timing["receiveHeadersEnd"] - timing["sendEnd"])

    @staticmethod
    def path(url: str) -> str:
        return "/" + url.split("/", 3)[3].split("#")[0].split("?")[0]


def processor_ns(pid: int) -> int:
    """Of all threads so far."""
    return sum(int((task / "schedstat").read_text().split()[0]) for task in pathlib.Path(f"/proc/{pid}/task").iterdir())


def cost(member: Any, path: str, body: str) -> float:
    """Milliseconds on the member's processors, of the cheapest of some runs: the others had other work in them."""
    client = gateway.Gateway(member.client_port)
    costs = []
    for _ in range(AGAIN):
        before = processor_ns(member.process.pid)
        client.connection.request("POST" if body else "GET", path, body or None)
        answer = client.connection.getresponse()
        answer.read()
        assert answer.status == 200, (path, answer.status)
        costs.append((processor_ns(member.process.pid) - before) / 1e6)
    return min(costs)


def report(member: Any, requests: Requests) -> None:
    print(f"{'path':<28}{'requests':>9}{'latency, ms':>15}{'slowest':>10}{'CPU time, ms':>15}")
    for path, times in sorted(requests.answered.items()):
        if "." in path:
            continue  # a file of the page
        costs = [cost(member, path, body) for body in sorted(requests.bodies[path])[:20]]
        print(f"{path:<28}{len(times):>9}{statistics.median(times):>15.1f}{max(times):>10.1f}{max(costs):>15.1f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, default=1_000_000)
    parser.add_argument("--stratad", default=str(TOP / "bazel-bin/cmd/stratad"))
    args = parser.parse_args()
    with cluster.Cluster([args.stratad] * 3, level="3.5") as members:
        leader = members.leader()
        began = time.monotonic()
        fill(leader.client_port, args.keys)
        print(f"{args.keys:,} keys were put in {time.monotonic() - began:.0f} s")
        with browser.Browser() as chromium:
            url = f"http://{leader.endpoint}/console"
            times = painted(chromium, url)
            print(f"first text after {statistics.median(times):.0f} ms, at most {max(times):.0f} of {LOADS} pages")
            page = chromium.open(url)
            page.wait("document.querySelectorAll('.tile').length > 0")
            go_through(page, leader.client_port)
            requests = Requests(page)
        report(leader, requests)


if __name__ == "__main__":
    main()
