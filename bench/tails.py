#!/usr/bin/env python3
"""The slowest puts, with 512 in flight, during other work of a member: a file of
the index, a snapshot, a new member, a compaction and a shrinking.

  bazel build -c opt //cmd/... //bench:server_bench
  bench/tails.py                  # a store of 1 GB to begin with
  bench/tails.py --slow 40        # and when each put over 40 ms was, to find it in a trace

The bare disk is measured in the same moments, by a write and fdatasync every 5 ms, from
when it is due. "Own" is the most that a put took outside of those that took over 10 ms.
A member may cause such a stall itself, so the slowest of both are printed too.
"""
import argparse
import bisect
import concurrent.futures
import contextlib
import importlib
import json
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
from tables import table  # noqa: E402

# mypy would take the folder bench/cluster for this module.
cluster: Any = importlib.import_module("cluster")

STRETCH_S = 0.002  # the load tells the slowest put of each
PROBE_PAUSE_S = 0.005
STALL_S = 0.01
LEAST_S = 3  # of a load
INDEX_FILES = 5  # beside only one, a single stall of the disk is over a thousandth of the puts
PATIENCE_S = 1800
TIMES_P50, OWN_MS = 5, 50  # the targets

Span = tuple[float, float]  # on the monotonic clock


def probe_disk(path: pathlib.Path, stop: threading.Event) -> list[Span]:
    syncs = []
    with open(path, "wb", buffering=0) as file:
        while not stop.is_set():
            due = time.monotonic() + PROBE_PAUSE_S
            time.sleep(PROBE_PAUSE_S)
            os.pwrite(file.fileno(), bytes(512), 0)
            os.fdatasync(file.fileno())
            syncs.append((due, time.monotonic()))
    return syncs


def slowest_puts(result: dict[str, Any]) -> list[Span]:
    ends = (result["began_monotonic_us"] / 1e6 + (i + 0.5) * STRETCH_S for i in range(len(result["slowest_us"])))
    return [(end - took / 1e6, end) for end, took in zip(ends, result["slowest_us"]) if took]


def own_seconds(put: Span, syncs: list[Span]) -> float:
    began, end = put
    near = syncs[max(0, bisect.bisect(syncs, (began,)) - 1):bisect.bisect(syncs, (end,))]
    return end - began - sum(max(0, min(end, to) - max(began, since)) for since, to in near if to - since > STALL_S)


def revision(member: Any) -> int:
    """Without a process of etcdctl, which would disturb the puts."""
    return int(member.ask("maintenance/status", {})["header"]["revision"])


class Tails:
    """A member with a store, and the work that puts go on beside."""

    def __init__(self, args: argparse.Namespace, members: Any) -> None:
        self.args, self.cluster, self.member = args, members, members.members[0]
        self.load = [args.bench, f"--target={self.member.endpoint}", f"--keys={args.keys}", "--key-bytes=32",
                     "--outstanding=512", "--connections=32"]

    def ctl(self, *command: str) -> str:
        call = ["etcdctl", f"--endpoints={self.member.endpoint}", f"--command-timeout={PATIENCE_S}s", *command]
        return subprocess.run(call, check=True, capture_output=True, text=True).stdout

    def fill(self) -> None:
        subprocess.run([*self.load, "--op=fill", f"--value-bytes={self.args.megabytes * 10**6 // self.args.keys - 100}",
                        "--warm-up-ms=0", f"--duration-ms={PATIENCE_S * 1000}"], check=True, stdout=subprocess.DEVNULL)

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
        self.ctl("compact", "--physical", str(revision(self.member)))

    def shrinking(self) -> None:
        self.ctl("defrag")

    def new_member(self) -> None:
        learner = self.cluster.add(self.args.stratad, wrap=["nice", "-n", str(self.args.new_member_nice)])
        learner.wait("its store", lambda: "applied snapshot" in learner.log(), PATIENCE_S)
        learner.wait("its port", lambda: "ready to serve client requests" in learner.log(), PATIENCE_S)
        newest = revision(self.member)
        learner.wait("the log after its store", lambda: revision(learner) >= newest, PATIENCE_S)

    def beside(self, work: Callable[["Tails"], None]) -> dict[str, float]:
        command = [*self.load, "--op=put", "--until-input-ends", f"--timeline-ms={STRETCH_S * 1000:.0f}"]
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool, contextlib.ExitStack() as at_end:
            probe = pool.submit(probe_disk, self.member.root / "probe", stop)
            at_end.callback(stop.set)
            load = at_end.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
            time.sleep(0.6)  # its warm-up
            began = time.monotonic()
            work(self)
            took = time.monotonic() - began
            time.sleep(max(0.5, LEAST_S - took))
            printed, _ = load.communicate()
        if load.returncode:
            raise SystemExit("a put failed")
        result, syncs = json.loads(printed), probe.result()
        own = {put: own_seconds(put, syncs) * 1e3 for put in slowest_puts(result)}
        for (since, to), ms in own.items():
            if (to - since) * 1e3 > self.args.slow:
                print(f"  at {since:.3f}: {(to - since) * 1e3:.0f} ms, own {ms:.0f}", file=sys.stderr)
        return {"takes, s": took, "1,000 puts/s": result["per_second"] / 1e3, "p50, ms": result["p50_us"] / 1e3,
                "p99.9": result["p999_us"] / 1e3, "slowest": result["max_us"] / 1e3,
                "bare disk's slowest": max(to - since for since, to in syncs) * 1e3, "own": max(own.values())}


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
    parser.add_argument("--slow", type=float, default=float("inf"), metavar="MS")
    parser.add_argument("--stratad", default=str(TOP / "bazel-bin/cmd/stratad"))
    parser.add_argument("--bench", default=str(TOP / "bazel-bin/bench/server_bench"))
    return parser.parse_args()


def main() -> int:
    args = parse()
    found: dict[str, list[dict[str, float]]] = {name: [] for name in args.beside}
    for number in range(args.rounds):
        with cluster.Cluster([args.stratad], flags=[f"--quota-backend-bytes={1 << 40}"]) as members:
            tails = Tails(args, members)
            tails.fill()
            for name in args.beside:
                print(f"round {number + 1} of {args.rounds}: {name}", file=sys.stderr)
                found[name].append(tails.beside(WORK[name]))
    rows = []
    for name, samples in found.items():
        median = {what: statistics.median(sample[what] for sample in samples) for what in samples[0]}
        met = median["p99.9"] <= TIMES_P50 * median["p50, ms"] and median["own"] <= OWN_MS
        rows.append([name, *(f"{value:,.1f}" for value in median.values()), "PASS" if met else "MISS"])
    print(table(rows, ["during", *median, ""]))
    return int(any(row[-1] == "MISS" for row in rows))


if __name__ == "__main__":
    sys.exit(main())
