#!/usr/bin/env python3
"""Compares the CPU time per request of two builds of stratad, in one run.

  bazel build -c opt //cmd:stratad //bench:server_bench
  bench/build_compare.py OLD_STRATAD
  bench/build_compare.py OLD_STRATAD --members 3 --ops put

Both servers are filled once and stay up. They take turns under the same load, in short
rounds, and the ratio is the median over those pairs: the machine's speed changes less
within a pair than within the run.
"""
import argparse
import contextlib
import json
import pathlib
import statistics
import subprocess
import sys
import time
from typing import Any

TOP = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TOP / "tests/harness"))
from cluster import Cluster  # type: ignore[import]  # noqa: E402
from processor_time import cpu_seconds  # noqa: E402
from tables import table  # noqa: E402

FLAGS = ["--quota-backend-bytes=16000000000"]
INDEX_FILE_WAIT_S = 8  # so that gets read the index from its file


def load(args: argparse.Namespace, cluster: Any, op: str, seconds: float, seed: int = 1) -> float:
    """Loads the leader, and returns all members' CPU time per request in microseconds."""
    flags = [f"--op={op}", f"--target={cluster.leader().endpoint}", "--outstanding=64", "--connections=8",
             f"--keys={args.keys}", f"--value-bytes={args.value_bytes}", "--warm-up-ms=0", f"--seed={seed}",
             f"--duration-ms={int(seconds * 1000)}"]
    before = sum(cpu_seconds(member.process.pid) for member in cluster.members)
    done = subprocess.run([args.bench, *flags], stdout=subprocess.PIPE, text=True, check=True)
    after = sum(cpu_seconds(member.process.pid) for member in cluster.members)
    return 1e6 * (after - before) / int(json.loads(done.stdout)["calls"])


def compare(args: argparse.Namespace, servers: list[Any], op: str) -> list[str]:
    times: list[list[float]] = [[], []]
    for number in range(args.rounds):
        for side in (number % 2, 1 - number % 2):
            times[side].append(load(args, servers[side], op, args.seconds, seed=number + 1))
    low, middle, high = statistics.quantiles([new / old for old, new in zip(*times)])
    return [op, *(f"{statistics.median(side):.2f}" for side in times), f"{middle:.3f}", f"{low:.2f} to {high:.2f}"]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old")
    parser.add_argument("--new", default=str(TOP / "bazel-bin/cmd/stratad"))
    parser.add_argument("--bench", default=str(TOP / "bazel-bin/bench/server_bench"))
    parser.add_argument("--ops", nargs="+", default=["get", "put"], help="of server_bench")
    parser.add_argument("--members", type=int, default=1)
    parser.add_argument("--keys", type=int, default=100_000)
    parser.add_argument("--value-bytes", type=int, default=256)
    parser.add_argument("--rounds", type=int, default=30)
    parser.add_argument("--seconds", type=float, default=0.7)
    args = parser.parse_args()
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(Cluster([binary] * args.members, flags=FLAGS, level=None))
                   for binary in (args.old, args.new)]
        for server in servers:
            load(args, server, "fill", 600)
        time.sleep(INDEX_FILE_WAIT_S)
        rows = [compare(args, servers, op) for op in args.ops]
    print(table(rows, ["64 in flight", "old, us", "new, us", "new / old", "quartiles"]))


if __name__ == "__main__":
    main()
