"""Embedded stores on real records: the table and the plot of docs/benchmarks.md, and the table of the README."""
import argparse
import collections
import json
import pathlib
import re
import tempfile
import textwrap
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import real_records
import size_plot
from embedded_table import STORES, Sheet, remarks, settings_of
from server_tables import stratabench_report
from tables import parse_table, table

TIMES = {"get": "get, µs", "seek": "seek and ten rows, µs", "scan": "scan, µs", "load": "load, µs",
         "edit": "edit, µs", "queue": "queue, µs"}
ROWS = {**TIMES, "get-old": "get of an old version, µs", "written": "written by edits, per byte",
        "disk": "disk after the load, per byte", "disk-edited": "disk after the edits, per byte"}

PLOT = "value-sizes.svg"
PLOTTED_ROWS = {"get": "get, µs (lower is better)", "scan": "scan, µs per record"}
PLOTTED_ENGINES = [engine for engine, name in STORES.items() if name in size_plot.COLORS]
# Strata's index holds values of up to 128 bytes.
VALUE_SIZES = [16, 32, 64, 127, 129, *(2 ** power for power in range(8, 17))]
SWEEP_RECORDS, SWEEP_BYTES = 32_768, 32 << 20


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--records", type=pathlib.Path,
                        help="where the real data sets are kept, and made if missing; by default records/ in --out")
    parser.add_argument("--records-limit", type=int, help="the most records of each data set and value size")
    parser.add_argument("--value-sizes", type=int, nargs="+", default=VALUE_SIZES, metavar="BYTES")
    parser.add_argument("--reuse-reports", action="store_true",
                        help="for records and value sizes, measure only what has no report in --out")


def data_set(args: argparse.Namespace, name: str) -> pathlib.Path:
    return real_records.make(args.records or args.out / "records", name, args.records_limit)


def report_of(args: argparse.Namespace, name: str, make_data: Callable[[], pathlib.Path], engines: Iterable[str],
              rows: Iterable[str]) -> Any:
    """Runs stratabench, and keeps its report in --out."""
    path = args.out / f"{name}.json"
    if not (args.reuse_reports and path.exists()):
        report = stratabench_report(args, "run", "embedded", f"--data={make_data()}", "--data-value=value",
                                    f"--engine={','.join(engines)}", f"--rows={','.join(rows)}",
                                    f"--rounds={args.rounds}")
        path.write_text(json.dumps(report), encoding="utf-8")
    return json.loads(path.read_text(encoding="utf-8"))


def records_in(report: Any) -> str:
    """As in "66,559 records, keys of 35 B, values of 789 B"."""
    return settings_of(report)["embedded"].split(";")[0]


def circumstances(report: Any) -> str:
    rounds = max(one["round"] for one in report["measurements"])
    return (f"{'One round' if rounds == 1 else f'Medians of {rounds} rounds'}, on {report['date'].split()[0]}: "
            f"{report['machine']}.")


def measure(args: argparse.Namespace) -> str:
    """One table with the rows of each data set below its name, and then the method."""
    reports = {name: report_of(args, f"records-{name}", lambda: data_set(args, name), STORES, ROWS)
               for name in real_records.MAKERS}
    lines = []
    for name, report in reports.items():
        sheet = Sheet()
        for one in report["measurements"]:
            sheet.add(STORES[one["target"]], one["metrics"])
        lines += [[f"**{name}**", *[""] * len(STORES)], *sheet.lines(lambda row, _: ROWS[row])]
    notes = [*(f"{name}: {records_in(report)}." for name, report in reports.items()),
             circumstances(reports["packages"]), *remarks(reports.values())]
    return table(lines, ["For each record", *STORES.values()]) + "\n\n" + "\n".join(f"- {note}" for note in notes)


def standing(head: list[str], rows: list[list[str]]) -> str:
    """Counts the rows of time in which Strata with default options is ahead of its peers, and behind each."""
    times = [dict(zip(head[1:], (float(re.sub("[*,]", "", text)) for text in row[1:])))
             for row in rows if row[0] in TIMES.values()]
    peers = [name for name in head[1:] if not name.startswith("Strata")]
    first = sum(all(row["Strata"] < row[peer] for peer in peers) for row in times)
    ahead = collections.Counter(peer for row in times for peer in peers if row[peer] < row["Strata"])
    text = (f"The three data sets have {len(times)} rows from get to queue. Strata with default options is ahead of "
            f"all peers in {first}.")
    if ahead:
        (best, count), *others = ahead.most_common()
        text += f" {best} is faster in {count}" + "".join(f", {peer} in {count}" for peer, count in others) + "."
    return text


def headline(section: str) -> str:
    """All rows of the first data set in what `measure` returned, and a summary of all sets."""
    grid, notes = section.split("\n\n")
    head, _, *rows = parse_table(grid)
    end = next(number for number, row in enumerate(rows) if number > 0 and row[0].startswith("**"))
    records = notes.splitlines()[0].split(": ")[1]
    return "\n\n".join([f"Debian's package descriptions: {records}",
                        table(rows[1:end], head), textwrap.fill(standing(head, rows), 120)])


def cut(text: str, size: int, count: int) -> Iterator[real_records.Record]:
    """Consecutive pieces of `text`, which is repeated if it is too short."""
    text *= size * count // len(text) + 1
    return ((f"{number:016}", text[number * size:(number + 1) * size]) for number in range(count))


def sweep(args: argparse.Namespace) -> dict[int, Any]:
    """A report for each value size."""
    values = "".join(value for _, value in real_records.read(data_set(args, "packages")))
    text = values.encode("ascii", "ignore").decode()  # so that a character is a byte
    with tempfile.TemporaryDirectory(dir=args.scratch) as folder:
        def make_data(size: int) -> pathlib.Path:
            path = pathlib.Path(folder, "values.jsonl")
            real_records.write(path, cut(text, size, min(args.records_limit or SWEEP_RECORDS, SWEEP_BYTES // size)))
            return path

        return {size: report_of(args, f"value-size-{size}", lambda: make_data(size), PLOTTED_ENGINES, PLOTTED_ROWS)
                for size in sorted(args.value_sizes)}


def measure_sizes(args: argparse.Namespace) -> str:
    """Writes the plot and its figures into --out, and returns the text that shows the plot."""
    reports = sweep(args)
    panels: dict[str, size_plot.Curves] = {title: collections.defaultdict(dict) for title in PLOTTED_ROWS.values()}
    for size, report in reports.items():
        for one in report["summary"]:
            for row, title in PLOTTED_ROWS.items():
                panels[title][STORES[one["target"]]][size] = one["metrics"][row]["median"]
    (args.out / PLOT).write_text(size_plot.draw(panels), encoding="utf-8")
    figures = (table([[size_plot.size_text(size), *(f"{curve[size]:.3f}" for curve in curves.values())]
                      for size in reports], [title, *curves]) for title, curves in panels.items())
    (args.out / PLOT).with_suffix(".md").write_text("\n\n".join(figures) + "\n", encoding="utf-8")
    smallest, largest = min(reports), max(reports)
    most, fewest = (records_in(reports[size]).split()[0] for size in (smallest, largest))
    return (f"![The time of a get and of a scan, by the size of the values]({PLOT})\n\n"
            f"- Keys have 16 bytes, and the values are cut from the packages' text. A store has {most} records, or as "
            f"many as fit into {SWEEP_BYTES >> 20} MiB: {fewest} of {size_plot.size_text(largest)}.\n"
            f"- {circumstances(reports[smallest])}")
