#!/usr/bin/env python3
"""Measures Strata, etcd and other embedded stores, and prints the tables of docs/benchmarks.md and tuning.md.

  make bench                           # print the tables
  make bench ARGS=--write              # also write them into the pages, and the headlines into README.md
  make bench ARGS='--only kubernetes'  # one section
  make bench ARGS='--only tuning'      # the effect of each option of the engine, for docs/tuning.md
  make bench ARGS='--etcd PATH'        # compare with another etcd than 3.5
  make bench ARGS=--micro              # instead: the microbenchmarks, and stratabench's db_bench and sweep

Run it on an idle machine, and compare results only within one run. stratabench's own
reports are in stratabench.log in --out.
"""
import argparse
import datetime
import os
import pathlib
import subprocess
import sys
from collections.abc import Callable

import backup_table
import conclusions
import cost_plot
import embedded_table
import headlines
import history_table
import pods_table
import postgres_compare
import postgres_kubernetes
import records_table
import threads_table
import tuning_table
from server_tables import ServerTables, stratabench
from tables import bullet, paragraph

TOP = pathlib.Path(__file__).resolve().parents[1]
PAGE = TOP / "docs/benchmarks.md"
README = TOP / "README.md"
# The sections that do not name their machine themselves.
AGAINST_ETCD = ["cost", "kubernetes", "pods", "one member", "three members", "failover", "large store"]
WITHOUT_ETCD = ["backup", "postgres", "kubernetes on postgres"]
sys.path.insert(0, str(TOP / "tests/harness"))

from server import ETCD_3_5  # type: ignore[attr-defined]  # noqa: E402


def describe_machine() -> str:
    with open("/proc/cpuinfo", encoding="utf-8") as lines:
        model = next((line.split(":", 1)[1].strip() for line in lines if line.startswith("model name")), "unknown CPU")
    return f"{os.cpu_count()} cores, {model}; load average at the start: {os.getloadavg()[0]:.1f}"


def provenance(args: argparse.Namespace, name: str) -> str:
    """Sections are measured one by one, so each says when, where and with which release."""
    peer = f", against etcd {version_of(args.etcd)}" if args.etcd and name in AGAINST_ETCD else ""
    return paragraph(f"Measured on {today()} with Strata {version_of(args.stratad)}{peer}: {describe_machine()}.")


def today() -> str:
    return f"{datetime.datetime.now(datetime.timezone.utc):%Y-%m-%d}"


def version_of(server: str) -> str:
    """Both stratad and etcd end the first line of --version with their version."""
    return subprocess.check_output([server, "--version"], text=True).splitlines()[0].split()[-1]


def setup(args: argparse.Namespace) -> str:
    machine = describe_machine()
    disk, = stratabench(args, "disk", "--rounds=1", f"--duration={3 * args.seconds}s").values()
    rows = [("Date", today()), ("Machine", machine),
            ("Disk", f"overwriting 2,300 bytes and syncing them takes {disk['log sync p50']:,.0f} µs"),
            ("Load", f"{args.keys:,} keys; each row is the median of {args.rounds} × {args.seconds:g} s"),
            ("etcd", args.etcd and version_of(args.etcd)), ("Note", args.note)]
    return "\n".join(bullet(f"{name}: {value}") for name, value in rows if value)


# By the name of their markers in the page.
SECTIONS: dict[str, Callable[[ServerTables], str]] = {
    "setup": lambda tables: setup(tables.args),
    "cost": ServerTables.cost,
    "kubernetes": ServerTables.kubernetes,
    "pods": lambda tables: pods_table.measure(tables.args),
    "one member": ServerTables.one_member,
    "three members": ServerTables.three_members,
    "failover": ServerTables.failover,
    "large store": ServerTables.large_store,
    "backup": lambda tables: backup_table.measure(tables.args),
    "records": lambda tables: records_table.measure(tables.args),
    "low memory": lambda tables: records_table.measure_low_memory(tables.args),
    "edits": lambda tables: records_table.measure_edits(tables.args),
    "value sizes": lambda tables: records_table.measure_sizes(tables.args),
    "tuning": lambda tables: tuning_table.measure(tables.args),
    "threads": lambda tables: threads_table.measure(tables.args, describe_machine()),
    "history": lambda tables: history_table.measure(tables.args),
    "history growth": lambda tables: history_table.measure_growth(tables.args),
    "embedded": lambda tables: embedded_table.measure(tables.args),
    "postgres": lambda tables: postgres_compare.measure(tables.args),
    "kubernetes on postgres": lambda tables: postgres_kubernetes.measure(tables.args),
}


def write_section(path: pathlib.Path, name: str, text: str) -> None:
    """Replaces what is between the markers of section `name`."""
    page = path.read_text(encoding="utf-8")
    begin, end = f"<!-- begin {name} -->\n", f"<!-- end {name} -->\n"
    if begin not in page or end not in page:
        raise SystemExit(f"{path} lacks the line {begin.strip()} or {end.strip()}; restore it from git")
    path.write_text(page[:page.index(begin)] + begin + text + "\n" + page[page.index(end):], encoding="utf-8")


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3,
                        help=f"unless this is 1, the section tuning runs at least {tuning_table.LEAST_ROUNDS}")
    parser.add_argument("--seconds", type=float, default=1)
    parser.add_argument("--keys", type=int, default=100_000)
    parser.add_argument("--stratad", default=str(TOP / "bazel-bin/cmd/stratad"))
    parser.add_argument("--echo", default=str(TOP / "bazel-bin/bench/echo_server"))
    parser.add_argument("--threads-bench", default=str(TOP / "bazel-bin/bench/threads_bench"))
    parser.add_argument("--etcd", default=ETCD_3_5, help="'' to leave it out")
    parser.add_argument("--scratch", help="a directory on the disk to be measured; default: TMPDIR")
    parser.add_argument("--note", default="", help="what a reader of the results should know")
    parser.add_argument("--out", type=pathlib.Path, default=TOP / ".cache/bench")
    postgres_compare.add_arguments(parser)
    postgres_kubernetes.add_arguments(parser)
    parser.add_argument("--stratabench", default=str(TOP / "bazel-bin/bench/stratabench"))
    parser.add_argument("--stratautl", default=str(TOP / "bazel-bin/cmd/stratautl"))
    parser.add_argument("--large-keys", type=int, default=1_000_000, help="keys for memory and restart time")
    records_table.add_arguments(parser)
    embedded_table.add_arguments(parser)
    history_table.add_arguments(parser)
    parser.add_argument("--nodes", type=int, nargs=4, default=[20_000, 4000, 8000, 1600],
                        help="where the Kubernetes searches start: Strata and etcd with one member, then with three; "
                             "0 0 leaves those out")
    parser.add_argument("--search-steps", type=int, default=6, help="the most trials, and long runs, of one search")
    parser.add_argument("--trial-seconds", type=float, default=30, help="the length of a trial; 0: only long runs")
    parser.add_argument("--step-seconds", type=float, default=900, help="the length of a long run")
    parser.add_argument("--compact-seconds", type=float, default=300,
                        help="the interval of compactions in the sections kubernetes and pods")
    parser.add_argument("--kubernetes-flags", default="", help="for both servers in the section kubernetes")
    parser.add_argument("--kubernetes-strata-flags", default="", help="for only Strata there")
    pods_table.add_arguments(parser)
    parser.add_argument("--resume", action="store_true",
                        help="reuse those sections' runs in --out that had the same programs and settings")
    parser.add_argument("--failovers", type=int, default=3, help="how often the leader is killed")
    parser.add_argument("--skip", action="append", default=[], choices=SECTIONS, help="leave out a section")
    parser.add_argument("--only", action="append", choices=SECTIONS, help="measure only this section; may be repeated")
    parser.add_argument("--write", action="store_true", help="update docs/benchmarks.md, docs/tuning.md and README.md")
    parser.add_argument("--page", type=pathlib.Path, default=PAGE,
                        help=f"the page that --write updates; the plots and {tuning_table.PAGE} are in its folder")
    parser.add_argument("--readme", type=pathlib.Path, default=README, help="the README that --write updates")
    return parser.parse_args()


def main() -> None:
    args = parse()
    if args.scratch:
        os.environ["TEST_TMPDIR"] = os.path.abspath(args.scratch)  # for the data directories of clusters
    args.out.mkdir(parents=True, exist_ok=True)
    (args.out / "stratabench.log").write_text("", encoding="utf-8")
    tables, report = ServerTables(args), ""
    for name, measure in SECTIONS.items():
        if name in args.skip or name not in (args.only or SECTIONS):
            continue
        # Before the measurement, which raises the load average.
        footer = "\n\n" + provenance(args, name) if name in AGAINST_ETCD + WITHOUT_ETCD else ""
        try:
            text = measure(tables) + footer
        except records_table.Skipped as reason:
            print(reason, file=sys.stderr)
            continue
        section = f"## {name.capitalize()}\n\n{text}\n\n"
        print(section, end="", flush=True)
        report += section
        # After each section, so that a later failure loses nothing.
        (args.out / "benchmarks.md").write_text(report, encoding="utf-8")
        if args.write and name == "embedded":
            print(f"The section embedded is too long for the page; it is in {args.out}/benchmarks.md.", file=sys.stderr)
        elif args.write and name == "tuning":
            for marker, part in tuning_table.parts(text).items():
                write_section(args.page.with_name(tuning_table.PAGE), marker, part)
        elif args.write:
            write_section(args.page, name, text)
            write_section(args.page, "conclusions", conclusions.of_page(args.page.read_text(encoding="utf-8")))
            if name == "records":
                args.page.with_name(headlines.CHART).write_text(headlines.chart(text), encoding="utf-8")
            if name == "value sizes":
                args.page.with_name(records_table.PLOT).write_bytes((args.out / records_table.PLOT).read_bytes())
            if name == "cost" and args.etcd:
                args.page.with_name("cost.svg").write_text(cost_plot.draw(text), encoding="utf-8")
                cost = headlines.cost(text, os.cpu_count() or 1, args.keys, version_of(args.etcd))
                write_section(args.readme, name, cost)
            if name in headlines.OF_SECTION and (headline := headlines.OF_SECTION[name](text)):
                write_section(args.readme, name, headline)
    if args.write:
        print(f"Wrote the results into {args.page.parent}, and any headlines into {args.readme}.", file=sys.stderr)


if __name__ == "__main__":
    main()
