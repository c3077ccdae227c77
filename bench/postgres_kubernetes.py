"""Kubernetes' load on two instances and PostgreSQL, next to three Raft members, with the CPU time of each part."""
import argparse
import contextlib
import importlib
import json
import os
import pathlib
import subprocess
import sys
import time
from typing import Any

from tables import table

TOP = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TOP / "tests/harness"), str(TOP / "tests/replication/postgres")]
cluster: Any = importlib.import_module("cluster")
instance: Any = importlib.import_module("instance")
postgres: Any = importlib.import_module("postgres")

TITLES = {"postgres": "Two instances on PostgreSQL", "raft": "Three Raft members"}
HEADER = ["Servers", "Load", "Result", "Throughput", "p99", "CPU used by Strata", "CPU used by PostgreSQL"]


def kind_and_nodes(text: str) -> tuple[str, int]:
    kind, _, nodes = text.partition(":")
    if kind not in TITLES or not nodes.isdigit():
        raise argparse.ArgumentTypeError("a run is postgres:NODES or raft:NODES")
    return kind, int(nodes)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--postgres-runs", nargs="+", type=kind_and_nodes, metavar="postgres:NODES|raft:NODES",
                        default=[*(("postgres", nodes) for nodes in (4000, 10_000, 15_000, 20_000)),
                                 *(("raft", nodes) for nodes in (10_000, 20_000, 30_000))],
                        help="the rows of the section 'kubernetes on postgres'")
    parser.add_argument("--postgres-seconds", type=float, default=10, help="the length of each of those runs")


def tree_cpu_seconds(pid: int) -> float:
    """Of a process and its children, including those that have exited."""
    ticks = 0
    for stat in pathlib.Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            fields = stat.read_text(errors="replace").rpartition(")")[2].split()
            if pid in (int(stat.parent.name), int(fields[1])):
                ticks += sum(map(int, fields[11:15]))
    return ticks / os.sysconf("SC_CLK_TCK")


def measure_run(args: argparse.Namespace, kind: str, nodes: int) -> list[str]:
    seconds = args.postgres_seconds
    flags = ["--quota-backend-bytes=64GiB"]
    with contextlib.ExitStack() as stack:
        if kind == "raft":
            servers = stack.enter_context(cluster.Cluster([args.stratad] * 3, flags, level="3.5")).members
            databases = []
        else:
            databases = [stack.enter_context(postgres.Postgres(fsync=True))]
            url = instance.url_of(*databases)
            servers = [stack.enter_context(instance.Instance(args.stratad, url, "bench", name, flags)) for name in "ab"]
        os.sync()
        report = servers[0].root / "report.json"
        load = subprocess.Popen(
            [args.stratabench, "run", "kubernetes", f"--nodes={nodes}", f"--duration={seconds}s", "--rounds=1",
             f"--compact-every={seconds / 8}s", "--keep", f"--json={report}",
             "--endpoints=" + ",".join(each.endpoint for each in servers)], stdout=sys.stderr)
        samples = []
        while load.poll() is None:
            samples.append([time.monotonic(), *(sum(tree_cpu_seconds(each.process.pid) for each in group)
                                                for group in (servers, databases))])
            time.sleep(0.5)
        metrics = json.loads(report.read_text())["summary"][0]["metrics"]
    # The measured time is the end of the run; the nodes are created before it.
    last = samples[-1]
    first = next(sample for sample in samples if sample[0] >= last[0] - seconds)
    ours, theirs = ((last[i] - first[i]) / (last[0] - first[0]) for i in (1, 2))
    return [TITLES[kind], f"{nodes:,} nodes", "fails" if load.returncode else "passes",
            f"{metrics['throughput']['median']:,.0f}/s", f"{metrics['p99']['median'] / 1000:.0f} ms",
            f"{ours:.2f} cores", f"{theirs:.2f} cores" if databases else "-"]


def measure(args: argparse.Namespace) -> str:
    return table([measure_run(args, *run) for run in args.postgres_runs], HEADER)
