"""Loads a running member with stratabench, while a script does other work on it."""
import argparse
import collections
import concurrent.futures
import dataclasses
import http.client
import json
import pathlib
import time
from collections.abc import Callable
from typing import Any, TypeVar

from server_tables import stratabench_report

TOP = pathlib.Path(__file__).resolve().parents[1]
KEYS = 10_000  # each run of stratabench creates this many, overwrites them, and deletes them
LOAD_REVISIONS = KEYS // 100  # stratabench creates its keys in transactions of 100
RUN_SECONDS = 3
POLL_SECONDS = 0.01

Result = TypeVar("Result")


def parse_with_stratabench_flags(parser: argparse.ArgumentParser) -> argparse.Namespace:
    """Adds the flags that server_tables.stratabench_report reads."""
    parser.add_argument("--stratabench", default=str(TOP / "bazel-bin/bench/stratabench"))
    parser.add_argument("--scratch", help="a directory on the disk to measure; default: TMPDIR")
    parser.add_argument("--out", type=pathlib.Path, default=TOP / ".cache/bench", help="for reports and logs")
    args = parser.parse_args()
    args.out.mkdir(parents=True, exist_ok=True)
    return args


def revision(endpoint: str) -> int:
    """Uses the JSON gateway, because starting etcdctl would disturb the puts."""
    connection = http.client.HTTPConnection(endpoint, timeout=60)
    try:
        connection.request("POST", "/v3/maintenance/status", "{}")
        return int(json.load(connection.getresponse())["header"]["revision"])
    finally:
        connection.close()


def fill(args: argparse.Namespace, endpoint: str, keys: int, value_bytes: int) -> None:
    stratabench_report(args, "run", "large", f"--endpoints={endpoint}", "--keep", f"--keys={keys}",
                       f"--value-size={value_bytes}", "--concurrency=512", "--steps=count", "--command-timeout=60s")


@dataclasses.dataclass
class Puts:
    """The sum of several runs."""

    seconds: float = 0
    slowest_ms: float = 0
    histogram: collections.Counter[int] = dataclasses.field(default_factory=collections.Counter)  # by nanoseconds

    def add(self, report: Any) -> None:
        measurement, = report["measurements"]
        self.seconds += measurement["seconds"]
        self.slowest_ms = max(self.slowest_ms, measurement["all"]["max_ns"] / 1e6)
        self.histogram.update(dict(measurement["all"]["histogram"]))

    def per_second(self) -> float:
        return sum(self.histogram.values()) / self.seconds

    def quantile_ms(self, fraction: float) -> float:
        rank = fraction * sum(self.histogram.values())
        for nanoseconds, count in sorted(self.histogram.items()):
            rank -= count
            if rank < 0:
                return nanoseconds / 1e6
        return self.slowest_ms


def puts_during(args: argparse.Namespace, endpoint: str, work: Callable[[], Result],
                *flags: str) -> tuple[Puts, Result]:
    """Calls `work` once puts have begun, and repeats runs of `stratabench run put FLAGS` until it returns.

    A stall in the short pause between two runs is not measured.
    """
    def run() -> Any:
        return stratabench_report(args, "run", "put", f"--endpoints={endpoint}", f"--keys={KEYS}", "--rounds=1",
                                  f"--duration={RUN_SECONDS}s", "--warm-up=0s", "--command-timeout=60s", *flags)

    puts = Puts()
    loaded = revision(endpoint) + LOAD_REVISIONS
    with concurrent.futures.ThreadPoolExecutor() as pool:
        first = pool.submit(run)
        while not first.done() and revision(endpoint) <= loaded:
            time.sleep(POLL_SECONDS)
        if first.done():
            first.result()  # raises the error of a run that did not start
        working = pool.submit(work)
        puts.add(first.result())
        while not working.done():
            puts.add(run())
        return puts, working.result()
