#!/usr/bin/env python3
"""Measures Strata, etcd 3.5 and other embedded stores, and prints the tables of docs/benchmarks.md.

  make bench                  # print the tables
  make bench ARGS=--write     # also write them into the page
  make bench ARGS=--micro     # instead: the microbenchmarks and server_compare.py

Run it on an idle machine, and compare results only within one run.
"""
import argparse
import datetime
import importlib
import json
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
from typing import Any

import postgres_compare
from tables import table

# These scripts have no type annotations.
single: Any = importlib.import_module("server_compare")
three: Any = importlib.import_module("cluster_compare")
million: Any = importlib.import_module("million")

TOP = pathlib.Path(__file__).resolve().parents[1]
PAGE = TOP / "docs/benchmarks.md"
QUIET = "--log-level=error"
LOADS = [(1, 1), (64, 8)]  # requests in flight, connections
STORES = {"strata-db": "Strata", "leveldb": "LevelDB", "rocksdb": "RocksDB", "lmdb": "LMDB"}

# Server name -> row label -> one result for each round.
Samples = dict[str, dict[str, list[dict[str, float]]]]


def servers(args: argparse.Namespace) -> dict[str, str]:
    return {"Strata": args.stratad, **({"etcd": args.etcd} if args.etcd else {})}


def label(request: str, in_flight: int, tls: bool) -> str:
    return f"{request}, {in_flight}" + (", TLS" if tls else "")


def load_table(samples: Samples, cpu_key: str) -> str:
    columns = {"per_second": "Requests/s", "p50_us": "p50, µs", "p99_us": "p99, µs", cpu_key: "CPU time, µs"}
    header = [title if name == "Strata" else name for title in columns.values() for name in samples]
    rows = [[row, *(f"{statistics.median(result[key] for result in samples[name][row]):,.0f}"
                    for key in columns for name in samples)] for row in samples["Strata"]]
    return table(rows, ["Request, in flight", *header])


def one_member(args: argparse.Namespace) -> str:
    samples: Samples = {name: {} for name in servers(args)}
    for tls in (False, True):
        for name, binary in servers(args).items():
            comparison = single.Comparison(args)
            comparison.member(name, binary, QUIET, *(["--auto-tls"] if tls else []), tls=tls,
                              ops=("put", "get") * args.rounds, loads=LOADS[1:] if tls else LOADS)
            for (_, request, in_flight), results in comparison.samples.items():
                samples[name][label(request, in_flight, tls)] = results
    return load_table(samples, "server_cpu_us")


def three_members(args: argparse.Namespace) -> str:
    samples: Samples = {name: {} for name in servers(args)}
    for tls in (False, True):
        loads = [("put", *load) for load in (LOADS[1:] if tls else LOADS)] + [("get", *LOADS[1])]
        for name, binary in servers(args).items():
            with three.three(binary, tls) as cluster:
                leader = cluster.leader()
                single.Comparison(args).bench("--op=fill", f"--target={leader.endpoint}", "--outstanding=512",
                                              f"--keys={args.keys}", "--warm-up-ms=0", "--duration-ms=600000")
                for request, in_flight, connections in loads * args.rounds:
                    targets = [leader] if request == "put" else cluster.members
                    result = three.Run(args, cluster).load(request, targets, in_flight, connections)
                    samples[name].setdefault(label(request, in_flight, tls), []).append(result)
    return load_table(samples, "cpu_us")


def failover(args: argparse.Namespace) -> str:
    gaps = []
    for binary in servers(args).values():
        with three.three(binary, False) as cluster:
            gaps.append([three.death(cluster) for _ in range(args.failovers)])
    rows = [["Median, s", *(f"{statistics.median(times):.2f}" for times in gaps)],
            ["Longest, s", *(f"{max(times):.2f}" for times in gaps)]]
    return table(rows, [f"Time without writes (n = {args.failovers})", *servers(args)])


def large_store(args: argparse.Namespace) -> str:
    run = million.Run(argparse.Namespace(bench=args.bench, keys=args.large_keys))
    columns = []
    for name, binary in servers(args).items():
        member = million.Member(name, binary, [QUIET, "--quota-backend-bytes=8000000000"], args.scratch)
        member.start()
        try:
            filled = run.load(member, "fill", "--wait-for-ready")
            single.settle()
            private, mapped = member.memory()
            columns.append([f"{filled['per_second']:,.0f}", f"{private:,.0f}", f"{mapped:,.0f}",
                            f"{run.restart(member):.2f}"])
        finally:
            member.remove()
    titles = ["Load, puts/s", "Private memory, MiB", "Mapped files in memory, MiB", "Restart after kill -9, s"]
    return table(zip(titles, *columns), [f"{args.large_keys:,} keys", *servers(args)])


def embedded(args: argparse.Namespace) -> str:
    tables = []
    for keys in args.embedded_keys or (args.large_keys, 10 * args.large_keys):
        with tempfile.TemporaryDirectory(dir=args.scratch) as folder:
            output = pathlib.Path(folder, "results.json")
            subprocess.run([args.db_bench, "--public", f"--num={keys}", f"--dir={folder}/db", f"--json={output}"],
                           stdout=subprocess.DEVNULL, check=True)
            results = json.loads(output.read_text(encoding="utf-8"))["results"]
        values = {(one["title"], one["engine"]): one["value"] for one in results}
        # db_bench reports a store that failed on standard error, and continues with the others.
        rows = [[title, *(number(values[title, store]) if (title, store) in values else "failed" for store in STORES)]
                for title in dict.fromkeys(title for title, _ in values)]
        tables.append(table(rows, [f"{keys:,} keys", *STORES.values()]))
    return "\n\n".join(tables)


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.1f}" if value >= 10 else f"{value:.2f}"


def setup(args: argparse.Namespace) -> str:
    machine = single.machine()
    disk = single.Comparison(args)
    disk.disk()
    rows = [("Date", f"{datetime.datetime.now(datetime.timezone.utc):%Y-%m-%d}"), ("Machine", machine),
            ("Disk", f"512-byte write and fdatasync: {disk.median('disk', 'fdatasync', 1, 'p50_us'):,.0f} µs"),
            ("Load", f"{args.keys:,} keys; {args.rounds} × {args.seconds:g} s for each row")]
    if args.etcd:
        version = subprocess.run([args.etcd, "--version"], capture_output=True, text=True, check=True)
        rows.append(("etcd", version.stdout.splitlines()[0].split()[-1]))
    if args.note:
        rows.append(("Note", args.note))
    return "\n".join(f"- {name}: {value}" for name, value in rows)


# By the name of their markers in the page.
SECTIONS = {"setup": setup, "one member": one_member, "three members": three_members, "failover": failover,
            "large store": large_store, "embedded": embedded, "postgres": postgres_compare.measure}


def replace_section(page: str, name: str, text: str) -> str:
    """Returns the page with `text` between the markers of section `name`."""
    begin, end = f"<!-- begin {name} -->\n", f"<!-- end {name} -->\n"
    if begin not in page or end not in page:
        raise SystemExit(f"{PAGE} lacks the line {begin.strip()} or {end.strip()}; restore it from git")
    return page[:page.index(begin)] + begin + text + "\n" + page[page.index(end):]


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    single.add_arguments(parser)
    postgres_compare.add_arguments(parser)
    parser.set_defaults(seconds=1, keys=10_000)
    parser.add_argument("--large-keys", type=int, default=1_000_000,
                        help="keys for memory and restart time; the embedded stores get 1 and 10 times as many")
    parser.add_argument("--embedded-keys", type=int, action="append",
                        help="the size of an embedded table; by default --large-keys and ten times that")
    parser.add_argument("--db-bench", default=str(TOP / "bazel-bin/bench/db_bench"))
    parser.add_argument("--failovers", type=int, default=3, help="how often the leader is killed")
    parser.add_argument("--skip", action="append", default=[], choices=SECTIONS, help="leave out a section")
    parser.add_argument("--only", action="append", choices=SECTIONS, help="measure only this section")
    parser.add_argument("--write", action="store_true", help="write the tables into docs/benchmarks.md")
    return parser.parse_args()


def main() -> None:
    args = parse()
    if args.scratch:
        os.environ["TEST_TMPDIR"] = os.path.abspath(args.scratch)  # for the data directories of clusters
    page, report = PAGE.read_text(encoding="utf-8"), ""
    for name, measure in SECTIONS.items():
        if name in args.skip or name not in (args.only or SECTIONS):
            continue
        text = measure(args)
        section = f"## {name.capitalize()}\n\n{text}\n\n"
        print(section, end="", flush=True)
        report += section
        page = replace_section(page, name, text)
    args.out.mkdir(parents=True, exist_ok=True)
    (args.out / "benchmarks.md").write_text(report, encoding="utf-8")
    if args.write:
        PAGE.write_text(page, encoding="utf-8")
        print(f"Wrote {PAGE}. Update the results that README.md quotes.", file=sys.stderr)


if __name__ == "__main__":
    main()
