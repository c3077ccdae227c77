"""Reads of the library on two threads: that table of docs/benchmarks.md."""
import argparse
import collections
import json
import os
import statistics
import subprocess
import tempfile

from server_tables import number
from tables import table


def measure(args: argparse.Namespace, machine: str) -> str:
    """Many short runs in random order, so that a change of the machine's speed reaches all rows alike."""
    with tempfile.TemporaryDirectory(dir=args.scratch) as folder:
        report = json.loads(subprocess.check_output(
            [args.threads_bench, "--benchmark_format=json", f"--benchmark_repetitions={5 * args.rounds}",
             f"--benchmark_min_time={args.seconds / 10}", "--benchmark_enable_random_interleaving"],
            env={**os.environ, "STRATA_BENCH_DIR": folder}))
    times: dict[str, dict[str, list[float]]] = collections.defaultdict(dict)
    for run in sorted(report["benchmarks"], key=lambda run: int(run["family_index"])):
        if run["run_type"] == "iteration":
            read, setup = run["run_name"].split("/", 1)
            times[read].setdefault(setup, []).append(run["real_time"] / 1000)
    rows = []
    for read, setups in times.items():
        single, shared, separate = (statistics.median(values) for values in setups.values())
        rows.append([read, *map(number, (single, single / shared, single / separate, separate / shared))])
    return (table(rows, ["Read", "One thread, µs", "Speedup of two", "With two stores", "Ratio"])
            + f"\n\n- Medians of {5 * args.rounds} runs: {machine}.")
