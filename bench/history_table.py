"""Kept history and the same history in other stores: those tables of docs/benchmarks.md."""
import argparse
import statistics
from collections.abc import Callable, Iterable
from typing import Any

from records_table import Labels, bullets, by_row, circumstances, saved_report, versions
from tables import Cells, table, tables_in, with_unit

ENGINES = {"strata": "Strata", "uncompacted": "Strata, uncompacted", "sqlite": "SQLite", "rocksdb": "RocksDB",
           "lmdb": "LMDB"}
COMPARED = ["strata", "uncompacted", "sqlite", "rocksdb"]
TO_SQLITE = "Strata ÷ SQLite"
SHAPES = {"deep": "Few keys", "wide": "Many keys", "jobs": "Short-lived keys"}
ROWS: Labels = {
    "space": ("Disk space for one change", "bytes"),
    "written": ("Written to the disk for one change", "bytes"),
    "write": ("Write a change, without a sync", "µs"),
    "undo": ("Undo a prefix, per key written", "µs"),
    "get": ("Read a key as it was at an old revision", "µs"),
    "get-time": ("Read a key as it was at some time", "µs"),
    "scan": ("Scan up to 500 keys as they were at an old revision", "µs"),
    "head": ("Read the first 10 keys of an old revision", "µs"),
    "tail": ("Read the last 10 keys of an old revision", "µs"),
    "diff": ("Compare two states that are 100 revisions apart", "µs"),
    "key": ("List the last 20 changes of a key", "µs"),
    "page": ("List the last 50 changes under a prefix", "µs"),
    "page-old": ("List 50 old changes under a prefix", "µs"),
    "author": ("List the last 50 changes by an author", "µs"),
    "rare-author": ("List the last 20 changes by a rare author", "µs")}
READS = [row for row in ROWS if row not in ("space", "written", "write", "undo")]
# The titles of the first two tables of each shape.
REPEATED, FIRST = "with warm caches", "first reads"
# The label, the row of stratabench, its engine and its unit.
REFERENCES = [("Key and value of one change", "plain", "strata", "bytes"),
              ("Written for one change if Strata compacts and keeps no history", "written", "forgetful", "bytes"),
              ("Floor of a first read: verify and decompress a block of 32 versions", "block-floor", "strata", "µs"),
              ("List 50 old changes under a prefix, in SQLite with no prefix index", "page-floor", "sqlite", "µs"),
              ("List 50 old changes under a prefix, in RocksDB with no prefix index", "page-floor", "rocksdb", "µs")]
GROWTH = 10

# The median of a row, for a shape and an engine.
Figure = Callable[[str, str, str], float]


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--history-changes", type=int, default=300_000,
                        help="the number of changes in the sections history and history growth; the latter also "
                        f"runs once with {GROWTH} times as many")


def medians_of(report: Any) -> Figure:
    def median(row: str, shape: str, engine: str) -> float:
        return float(statistics.median(metric["value"] for one in report["measurements"] for metric in one["metrics"]
                                       if (metric["name"], one["workload"], one["target"]) == (row, shape, engine)))

    return median


def rounded(value: float) -> str:
    """Two significant digits."""
    value = float(f"{value:.2g}")
    return f"{value:,.0f}" if value >= 10 else f"{value:.1f}" if value >= 1 else f"{value:.2g}"


def ratio(over: float, under: float) -> float:
    return over / under if under else float("inf")


def table_of(title: str, figure: Figure, shape: str, rows: Iterable[str], engines: Iterable[str]) -> str:
    def line(row: str) -> list[str]:
        label, unit = ROWS[row]
        return [label, *(with_unit(rounded(figure(row, shape, engine)), unit) for engine in engines),
                with_unit(rounded(ratio(figure(row, shape, "strata"), figure(row, shape, "sqlite"))), "×")]

    return table(map(line, rows), [f"{SHAPES[shape]}, {title}", *(ENGINES[engine] for engine in engines), TO_SQLITE])


def table_of_growth(usual: Figure, large: Figure, shape: str) -> str:
    return table(([ROWS[row][0], *(with_unit(rounded(ratio(large(row, shape, engine), usual(row, shape, engine))), "×")
                                   for engine in COMPARED)] for row in ["undo", *READS]),
                 [f"{SHAPES[shape]}, slowdown with {GROWTH} times the changes", *(ENGINES[one] for one in COMPARED)])


def parse(section: str, shape: str, title: str = REPEATED) -> Cells:
    """The cells of one table in what `measure` returned, by the row of stratabench and the column."""
    return by_row(tables_in(section)[f"{SHAPES[shape]}, {title}"], ROWS)


def measure(args: argparse.Namespace) -> str:
    changes = args.history_changes
    report = saved_report(args, "history", lambda: ["history", f"--operations={changes}", f"--rounds={args.rounds}"])
    usual = medians_of(report)

    def first(row: str, shape: str, engine: str) -> float:
        return usual(f"{row}-first", shape, engine)

    parts = [bullets([f"Each store holds {changes:,} changes.", circumstances(report), versions(report)])]
    for shape, name in SHAPES.items():
        parts += [f"### {name}", table_of(REPEATED, usual, shape, ROWS, ENGINES),
                  table_of(FIRST, first, shape, READS, COMPARED)]
    references = ([label, *(with_unit(rounded(usual(row, shape, engine)), unit) for shape in SHAPES)]
                  for label, row, engine, unit in REFERENCES)
    return "\n\n".join([*parts, "### Sizes and floors", table(references, ["For comparison", *SHAPES.values()])])


def measure_growth(args: argparse.Namespace) -> str:
    """Measures both sizes itself, because a ratio means nothing if its figures come from different machines."""
    def report_of(name: str, changes: int, rounds: int) -> Any:
        return saved_report(args, name, lambda: [
            "history", f"--operations={changes}", f"--rounds={rounds}", f"--engine={','.join(COMPARED)}",
            f"--rows={','.join([*READS, 'page-floor', 'undo'])}"])

    changes = args.history_changes
    usual = report_of("history-short", changes, args.rounds)
    large = report_of("history-long", GROWTH * changes, 1)
    notes = [f"The short history has {changes:,} changes. The long one has {GROWTH * changes:,}, and gets only one "
             "round.", circumstances(usual), versions(usual)]
    return "\n\n".join([bullets(notes),
                        *(table_of_growth(medians_of(usual), medians_of(large), shape) for shape in SHAPES)])
