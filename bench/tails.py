#!/usr/bin/env python3
"""The slowest puts, with 512 in flight, during other work of a member: writing an
index file, a snapshot, a new member, a compaction and a defragmentation.

  bazel build -c opt //cmd/... //bench:stratabench
  bench/tails.py                  # a store of 1 GB to begin with

The bare disk is measured concurrently, by a write and fdatasync every 5 ms, from when it
is due. A row passes if p99.9 is at most 5 times p50, and the slowest put is at most 50 ms
slower than the slowest of those syncs.
"""
import argparse
import concurrent.futures
import importlib
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from typing import Any

TOP = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TOP / "tests/harness"))
import put_load  # noqa: E402
from tables import table  # noqa: E402

# mypy would take the folder bench/cluster for this module.
cluster: Any = importlib.import_module("cluster")

PROBE_PAUSE_S = 0.005
INDEX_FILES = 5  # beside only one, a single stall of the disk is over a thousandth of the puts
PATIENCE_S = 1800
TIMES_P50, ABOVE_DISK_MS = 5, 50  # the targets


def slowest_sync_ms(path: pathlib.Path, stop: threading.Event) -> float:
    slowest = 0.0
    with open(path, "wb", buffering=0) as file:
        while not stop.is_set():
            due = time.monotonic() + PROBE_PAUSE_S
            time.sleep(PROBE_PAUSE_S)
            os.pwrite(file.fileno(), bytes(512), 0)
            os.fdatasync(file.fileno())
            slowest = max(slowest, time.monotonic() - due)
    return slowest * 1e3


class Tails:
    """A member with a store, and the kinds of work that run during the puts."""

    def __init__(self, args: argparse.Namespace, members: Any) -> None:
        self.args, self.cluster, self.member = args, members, members.members[0]

    def ctl(self, *command: str) -> str:
        call = ["etcdctl", f"--endpoints={self.member.endpoint}", f"--command-timeout={PATIENCE_S}s", *command]
        return subprocess.run(call, check=True, capture_output=True, text=True).stdout

    def index_file(self) -> None:
        """Waits for several that are begun and finished meanwhile."""
        def files() -> set[pathlib.Path]:
            return set(pathlib.Path(self.member.data_dir).glob("member/index/*"))

        def next_file() -> None:
            before = files()
            cluster.wait("a file of the index", lambda: files() - before, PATIENCE_S)
        for _ in range(INDEX_FILES):
            next_file()

    def snapshot(self) -> None:
        """Not to the member's disk, as a backup is not."""
        with tempfile.TemporaryDirectory(dir="/dev/shm") as folder:
            self.ctl("snapshot", "save", f"{folder}/saved.db")

    def compaction(self) -> None:
        self.ctl("compact", "--physical", str(put_load.revision(self.member.endpoint)))

    def shrinking(self) -> None:
        self.ctl("defrag")

    def new_member(self) -> None:
        learner = self.cluster.add(self.args.stratad, wrap=["nice", "-n", str(self.args.new_member_nice)])
        learner.wait("its store", lambda: "applied snapshot" in learner.log(), PATIENCE_S)
        learner.wait("its port", lambda: "ready to serve client requests" in learner.log(), PATIENCE_S)
        newest = put_load.revision(self.member.endpoint)
        learner.wait("the log after its store", lambda: put_load.revision(learner.endpoint) >= newest, PATIENCE_S)

    def beside(self, work: Callable[["Tails"], None]) -> dict[str, float]:
        def timed() -> float:
            began = time.monotonic()
            work(self)
            return time.monotonic() - began

        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            probe = pool.submit(slowest_sync_ms, self.member.root / "probe", stop)
            try:
                puts, took = put_load.puts_during(self.args, self.member.endpoint, timed, "--concurrency=512",
                                                  "--connections=32")
            finally:
                stop.set()
        return {"takes, s": took, "1,000 puts/s": puts.per_second() / 1e3, "p50, ms": puts.quantile_ms(0.5),
                "p99.9": puts.quantile_ms(0.999), "slowest": puts.slowest_ms, "bare disk's slowest": probe.result()}


WORK = {"index-file": Tails.index_file, "snapshot": Tails.snapshot, "compaction": Tails.compaction,
        "shrinking": Tails.shrinking, "new-member": Tails.new_member}


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3, help="the median of each result is printed")
    parser.add_argument("--megabytes", type=int, default=1000)
    parser.add_argument("--keys", type=int, default=500_000)
    parser.add_argument("--beside", nargs="+", choices=WORK, default=list(WORK))
    parser.add_argument("--new-member-nice", type=int, default=0, metavar="N",
                        help="19 leaves the cores to the leader, as a member on another machine would")
    parser.add_argument("--stratad", default=str(TOP / "bazel-bin/cmd/stratad"))
    return put_load.parse_with_stratabench_flags(parser)


def main() -> int:
    args = parse()
    found: dict[str, list[dict[str, float]]] = {name: [] for name in args.beside}
    for number in range(args.rounds):
        with cluster.Cluster([args.stratad], flags=[f"--quota-backend-bytes={1 << 40}"]) as members:
            tails = Tails(args, members)
            put_load.fill(args, tails.member.endpoint, args.keys, args.megabytes * 10**6 // args.keys - 100)
            for name in args.beside:
                print(f"round {number + 1} of {args.rounds}: {name}", file=sys.stderr)
                found[name].append(tails.beside(WORK[name]))
    rows = []
    for name, samples in found.items():
        median = {what: statistics.median(sample[what] for sample in samples) for what in samples[0]}
        above_disk = median["slowest"] - median["bare disk's slowest"]
        met = median["p99.9"] <= TIMES_P50 * median["p50, ms"] and above_disk <= ABOVE_DISK_MS
        rows.append([name, *(f"{value:,.1f}" for value in median.values()), "PASS" if met else "MISS"])
    print(table(rows, ["during", *median, ""]))
    return int(any(row[-1] == "MISS" for row in rows))


if __name__ == "__main__":
    sys.exit(main())
