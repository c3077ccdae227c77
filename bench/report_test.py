"""report.py writes its tables from stratabench's results.

report_test.py STRATABENCH STRATAD STRATAUTL ECHO_SERVER THREADS_BENCH
"""
import argparse
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Iterable
from typing import Any

TOP = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TOP / "bench"))
import backup_table  # noqa: E402
import conclusions  # noqa: E402
import cost_plot  # noqa: E402
import headlines  # noqa: E402
import history_table  # noqa: E402
import pods_table  # noqa: E402
import real_records  # noqa: E402
import records_table  # noqa: E402
import server_tables  # noqa: E402
import size_plot  # noqa: E402
import stores_plot  # noqa: E402
import tuning_table  # noqa: E402
from records_table import Verdict  # noqa: E402
from report import version_of  # noqa: E402
from tables import parse_table, section_of, table, tables_in  # noqa: E402

PROGRAMS = [f"--{flag}={os.path.abspath(path)}"
            for flag, path in zip(["stratabench", "stratad", "stratautl", "echo", "threads-bench"], sys.argv[1:])]
SMALL = ["--rounds=1", "--seconds=0.05", "--keys=20", "--large-keys=100", "--nodes", *["10"] * 4,
         "--trial-seconds=0.1", "--compact-seconds=0.1", "--pods-size=1MB", "--pods-etcd-size", "--pods-rate=100",
         "--search-steps=1", "--step-seconds=0.2", "--failovers=1", "--history-changes=20"]
# The other sections with servers use the same code as the cost.
SECTIONS = ["threads", "history", "history growth", "setup", "cost", "kubernetes", "pods", "failover", "large store",
            "backup"]
PAGE, README = ((TOP / path).read_text() for path in ("docs/benchmarks.md", "README.md"))


def crowded_cells(page: str) -> list[str]:
    """The cells outside the first column that have several numbers, or a result without its unit."""
    counts = ("Requests in flight", "Commands in flight", "Writers")  # their titles are their units
    return [cell for part in page.split("\n\n") if (start := part.find("|")) >= 0
            for rows in tables_in(part[start:].split("\n<!--")[0]).values() for cells in rows.values()
            for column, cell in cells.items()
            if len(re.findall(r"\d[\d.,]*", cell)) > 1 or (cell.rstrip("*")[-1].isdigit() and column not in counts)]


class ReportTest(unittest.TestCase):
    def test_it_fills_the_page_and_the_readme(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        page = pathlib.Path(shutil.copyfile(TOP / "docs/benchmarks.md", folder / "page.md"))
        readme = pathlib.Path(shutil.copyfile(TOP / "README.md", folder / "README.md"))
        before = page.read_text()
        subprocess.run([sys.executable, TOP / "bench/report.py", *PROGRAMS, *SMALL, "--write", f"--page={page}",
                        f"--readme={readme}", f"--scratch={folder}", f"--out={folder}",
                        *(f"--only={name}" for name in SECTIONS)], check=True)

        def sections(text):
            return dict(re.findall(r"<!-- begin ([\w ]+) -->\n(.*?)<!-- end", text, re.DOTALL))

        old, new = sections(before), sections(page.read_text())
        self.assertEqual([name for name in new if new[name] != old[name]], ["conclusions", *SECTIONS])
        self.assertEqual(new["conclusions"], conclusions.of_page(page.read_text()) + "\n")
        self.assertEqual(crowded_cells(page.read_text()), [])
        self.assertRegex(new["threads"], r"Create a view, and get +\| +[\d.,]+ µs (\| +[\d.,]+× ){3}\|\n")
        self.assertRegex(new["history"], r"as it was at some time +(\| +[\d.,]+ µs ){5}\| +[\d.,]+× \|\n")
        self.assertRegex(new["history growth"], r"(?s)long one has 200,.*at some time +(\| +[\d.,]+× ){4}\|\n")
        self.assertRegex(new["cost"], r"Put, three members +(\| +[\d.,]+( µs|×) ){4}\|\n")
        self.assertRegex(new["failover"], r"\n\nMeasured on [\d-]{10} with Strata \S+, against etcd 3\.5\S*: \d+ cores")
        for name in "history", "history growth", "cost", "kubernetes":
            self.assertIn(f"Strata {version_of(sys.argv[2])}", " ".join(new[name].split()))
        self.assertEqual((folder / "cost.svg").read_text().count("<rect"), 1 + 2 * len(server_tables.CPU_COSTS))
        written = {name: " ".join(text.split()) for name, text in sections(readme.read_text()).items()}
        self.assertRegex(written["cost"], r"where etcd 3\.5\S* takes [\d.,]+ µs.* hold 20 keys")
        self.assertRegex(written["history"], r"same 20 changes.* from one round.* one change (\| \S+ bytes\S* ){2}\|")
        self.assertRegex(written["kubernetes"], r" of 10 Kubernetes nodes.* one run of 0\.2 s\.$")

    def test_each_cell_of_the_page_has_one_number_and_its_unit(self) -> None:
        self.assertEqual(crowded_cells(PAGE), [])
        bad = ["1/2/3 µs", "96.7 µs (18.9)", "**1.05**"]
        self.assertEqual(crowded_cells(table([["row", "1.05 µs", "tie", *bad]], list("abcdef"))), bad)

    def test_a_search_says_why_it_shows_no_limit(self) -> None:
        self.assertEqual(server_tables.Search(passed=300, failed=400).caveat(), "")
        self.assertIn("no larger load", server_tables.Search(passed=300).caveat())
        self.assertIn("no smaller load", server_tables.Search(failed=300).caveat())
        self.assertIn("generator", server_tables.Search(300, 400, generator_was_limit=True).caveat())

    def test_an_election_during_a_step_is_reported(self) -> None:
        self.assertEqual(pods_table.troubles({"etcd": {"backup": {"elections": 2, "failed writes": 0}}}),
                         ["With *etcd*, the number of elections during the backup was 2."])

    def test_a_round_without_measurable_cpu_time_is_left_out(self) -> None:
        self.assertEqual(backup_table.added_percent([(0, 9), (20, 23), (9, 0)]), "15.0")
        self.assertEqual(backup_table.added_percent([(0, 0)]), "-")

    def test_the_plots_show_the_tables_of_the_page(self) -> None:
        for name, plot, draw in (("cost", "cost.svg", cost_plot.draw), ("records", headlines.CHART, headlines.chart)):
            self.assertEqual((TOP / "docs" / plot).read_text(), draw(section_of(PAGE, name)))

    def test_a_peer_that_has_only_failed_gives_no_ratio(self) -> None:
        ours = server_tables.Search(passed=2000)
        self.assertEqual(ours.ratio_to(server_tables.Search(passed=300, failed=400)), "6.7×")
        self.assertEqual(ours.ratio_to(server_tables.Search(failed=300)), "-")
        self.assertEqual(ours.ratio_to(server_tables.Search()), "-")

    def test_a_step_that_was_left_out_has_no_figure(self) -> None:
        steps = {"backup": {"time": 12.0, "file": 100.0}}
        self.assertEqual(pods_table.cell("Save a backup", steps), "12.0 s")
        self.assertEqual(pods_table.cell("Add a member, until it has caught up", steps), "-")
        self.assertEqual(pods_table.cell("Floor of a backup: copy a file of its size", steps), "-")
        self.assertRaises(KeyError, pods_table.cell, "Restart after kill -9", steps)

    def test_only_a_long_run_sets_the_most_nodes(self) -> None:
        tables = server_tables.ServerTables(argparse.Namespace(search_steps=6, trial_seconds=30, step_seconds=900,
                                                               compact_seconds=300))
        for long_limit, long_runs, failed in ((1200, [1200], 1500), (800, [1200, 960, 770], 960)):
            runs = []

            def try_nodes(name, members, nodes, load):
                if "--preload-history" in load:
                    runs.append(nodes)
                return {"nodes": nodes <= (long_limit if runs else 1300), "generator limit": 0, "CPU time": 9}

            tables.try_nodes = try_nodes
            found = tables.search("Strata", 1, 1000)
            self.assertEqual((runs, found.passed, found.failed), (long_runs, long_runs[-1], failed))
            runs.clear()
            self.assertEqual(tables.search_with_rules(server_tables.Search(passed=1200)).passed, long_runs[-1])
            self.assertEqual(runs, long_runs)

    def test_it_merges_embedded_reports(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        flags = []
        for label, keys, value in (("", 10, 1), ("", 10, 3), ("before=", 10, 5), ("", 20, 7)):
            path = folder / f"{value}.json"
            subprocess.run([sys.argv[1], "run", "embedded", "--rows=get,low-memory", f"--keys={keys}", "--rounds=1",
                            f"--dir={folder}", f"--json={path}"], check=True, capture_output=True)
            report = json.loads(path.read_text())
            report["measurements"][0]["metrics"][0]["value"] = value
            path.write_text(json.dumps(report))
            flags.append(f"--embedded-json={label}{path}")
        command = [sys.executable, str(TOP / "bench/report.py"), "--only=embedded", f"--out={folder}"]
        text = " ".join(subprocess.check_output(command + flags, text=True).split())
        self.assertIn("| Strata | Strata, before |", text)
        self.assertIn("| `get`, µs | **2.00** | 5.00 | | 20 keys", text)
        self.assertIn("| `get`, µs | 7.00 |", text)
        self.assertEqual(text.count("scan-low-memory was skipped"), 1)
        refused = subprocess.run([*command, f"--embedded-json={TOP / 'README.md'}"], capture_output=True, text=True)
        self.assertIn("README.md is not a report", refused.stderr)


class HeadlinesTest(unittest.TestCase):
    def test_the_readme_has_the_figures_of_the_page(self) -> None:
        for name, headline in headlines.OF_SECTION.items():
            self.assertEqual(section_of(README, name), headline(section_of(PAGE, name)))
        cores, keys, etcd = headlines.found(r"(\d+) cores.*Load: (\S+) keys.*etcd: (\S+)", section_of(PAGE, "setup"))
        self.assertEqual(section_of(README, "cost"),
                         headlines.cost(section_of(PAGE, "cost"), int(cores), int(keys.replace(",", "")), etcd))

    def test_the_page_begins_with_the_conclusions_of_its_tables(self) -> None:
        self.assertEqual(section_of(PAGE, "conclusions"), conclusions.of_page(PAGE))
        self.assertLess(PAGE.index("<!-- begin conclusions"), PAGE.index("|"))

    def test_a_conclusion_must_hold_for_every_data_set(self) -> None:
        win, tie, loss = Verdict("LMDB", "0.50×"), Verdict("LMDB", "tie"), Verdict("LMDB", "2.00×")
        best, worse, mixed = conclusions.standing(
            {"gets": [win, tie], "scans": [win, loss], "puts": [loss, Verdict("SQLite", "10.0× (uncertain)")]})
        self.assertRegex(best, r"Strata is the best .* for gets\.$")
        self.assertEqual(worse, "LMDB or SQLite is better for puts.")
        self.assertRegex(mixed, "^For scans, it depends on the data set")

    def test_the_conclusions_need_no_etcd(self) -> None:
        cost = table([["Put", "9.00 µs", "-"]], [server_tables.CPU_COSTS_TITLE, "Strata", server_tables.TO_ETCD])
        self.assertRegex(conclusions.cost(cost), r"takes 9\.00 µs of CPU time for a put on one member\.$")
        self.assertNotIn("etcd", conclusions.recovery(
            table([[server_tables.MEDIAN_FAILOVER, "0.10 s"]], [server_tables.FAILOVER_TITLE, "Strata"]),
            table([[server_tables.RESTART, "0.20 s"]], ["5 keys", "Strata"])))

    def test_the_sentence_under_the_chart_names_each_winner(self) -> None:
        self.assertEqual(
            headlines.chart_winners({"gets": Verdict("LMDB", "1.50×"), "scans": Verdict("LMDB", "12.0× (uncertain)"),
                                     "puts": Verdict("RocksDB", "0.80×"), "loads": Verdict("SQLite", "tie")}, {}),
            "- **Strata** is best for puts. Strata ties with SQLite for loads.\n"
            "- **LMDB** is best for gets and scans.\n\n"
            "For scans, the lead is uncertain, because the rounds overlap.")
        self.assertEqual(headlines.chart_winners({"gets": Verdict("LMDB", "1.50×")}, {}),
                         "- **LMDB** is best for gets.")

    def test_the_ordered_setting_has_its_wins_and_its_losses(self) -> None:
        self.assertEqual(
            headlines.ordered_standing({"gets": Verdict("LMDB", "1.50×"), "puts": Verdict("RocksDB", "tie"),
                                        "scans": Verdict("LMDB", "0.80× (uncertain)"),
                                        "loads": Verdict("SQLite", "10.5×")}),
            "Against the best other store, **Strata, ordered** wins for scans. It ties for puts. "
            "It loses for gets and loads.")
        self.assertEqual(headlines.ordered_standing({"gets": Verdict("LMDB", "1.50×")}),
                         "Against the best other store, **Strata, ordered** loses for gets.")

    def test_second_place_means_that_one_store_is_better(self) -> None:
        panels = {row: stores_plot.Panel("", "", {"Strata": ours, "Strata, ordered": "0.5", "LMDB": "2",
                                                  "SQLite": "1,000"})
                  for row, ours in (("put-sync", "1"), ("load", "3"), ("disk", "1,001"))}
        self.assertEqual(headlines.second_places(panels), "Strata comes second for loads.")

    def test_the_sentence_under_the_table_follows_the_figures(self) -> None:
        def headline(strata: str, sqlite: str) -> str:
            rows = [[history_table.ROWS[row][0], f"{strata} µs", f"{sqlite} µs"] for row in headlines.TABLE_ROWS]
            parts = ["- Each store holds 20 changes.\n- One round, on today: CPU, 2 cores",
                     table(rows, ["Many keys, with warm caches", "Strata", "SQLite"]),
                     table(rows[2:], ["Many keys, first reads", "Strata", "SQLite"])]
            return " ".join(headlines.history("\n\n".join(parts)).split())

        for strata, sqlite, cells, verdict, lost in (
                ("900", "1,000", "**900 µs** | 1,000 µs", "Strata is better", "0"),
                ("1,000", "900", "1,000 µs | **900 µs**", "SQLite is better", "all"),
                ("950", "1,000", "950 µs | 1,000 µs", "The two are within", "0")):
            text = headline(strata, sqlite)
            self.assertIn(f"without a sync | {cells} |", text)
            self.assertEqual(re.findall(r"\w+ is better|The two are within", text), [verdict])
            self.assertIn(f"SQLite is faster in {lost} of the 5 kinds of read", text)

    def test_the_headline_names_etcd_only_if_it_has_passed(self) -> None:
        def headline(strata: int, etcd: int) -> str:
            tables = server_tables.ServerTables(argparse.Namespace(
                stratad="stratad", etcd="etcd", nodes=[1, 1, 0, 0], step_seconds=9, compact_seconds=3,
                kubernetes_flags="", kubernetes_strata_flags=""))
            found = {"Strata": server_tables.Search(strata, 125), "etcd": server_tables.Search(etcd, 50)}
            tables.search = lambda name, members, nodes: found[name]
            tables.search_with_rules = lambda plain: plain
            return " ".join(headlines.kubernetes(tables.kubernetes()).split())

        self.assertRegex(headline(100, 40), "of 100 Kubernetes nodes.* etcd carried 40 nodes.*30 days.* of 9 s")
        self.assertNotIn("etcd", headline(100, 0))
        self.assertRegex(headline(0, 0), r"did not carry .* of 125 Kubernetes nodes\. Each figure")

    def test_without_etcd_the_kubernetes_table_has_no_comparison(self) -> None:
        tables = server_tables.ServerTables(argparse.Namespace(
            stratad="stratad", etcd="", nodes=[1, 0, 0, 0], step_seconds=9, compact_seconds=3, kubernetes_flags="",
            kubernetes_strata_flags=""))
        tables.search = lambda name, members, nodes: server_tables.Search(100, 125)
        tables.search_with_rules = lambda plain: plain
        section = tables.kubernetes()
        self.assertNotIn("etcd", section)
        self.assertIn("of 100 Kubernetes nodes", " ".join(headlines.kubernetes(section).split()))

    def test_a_bar_is_as_long_as_its_figure(self) -> None:
        plot = stores_plot.draw("title", [stores_plot.Panel("get", " µs", {"Strata": "500", "LMDB": "2,000"})])
        short, long = map(int, re.findall(r'width="(\d+)" height="15"', plot))
        self.assertEqual(4 * short, long)

    def test_both_settings_have_the_color_of_strata(self) -> None:
        plot = stores_plot.draw("title", [stores_plot.Panel("get", "", dict.fromkeys(headlines.CHART_STORES, "1"))])
        default, ordered, *peers = re.findall(r'height="15" fill="(.*?)"', plot)
        self.assertEqual(ordered, default)
        self.assertNotIn(default, peers)


class RecordsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_it_publishes_real_records_and_only_prints_generated_ones(self) -> None:
        page = pathlib.Path(shutil.copyfile(TOP / "docs/benchmarks.md", self.folder / "page.md"))
        readme = pathlib.Path(shutil.copyfile(TOP / "README.md", self.folder / "README.md"))
        for name in real_records.MAKERS:
            real_records.write(self.folder / f"records/{name}-20.jsonl", ((f"{i:03}", "é\n" + name) for i in range(20)))
        command = [sys.executable, str(TOP / "bench/report.py"), PROGRAMS[0], "--rounds=1", "--records-limit=20",
                   "--value-sizes", "16", "65536", "--write", f"--page={page}", f"--readme={readme}",
                   f"--scratch={self.folder}", f"--out={self.folder}", "--only=records", "--only=value sizes",
                   "--only=edits", "--only=low memory", f"--cgroup={self.folder}/missing"]
        printed = subprocess.check_output([*command, "--only=embedded", "--embedded-keys=10", "--embedded-rows=get"],
                                          text=True)
        self.assertIn("`get`, µs", printed)
        self.assertNotIn("Low memory", printed)
        self.assertNotIn("`get`, µs", page.read_text())
        self.assertIn("- files: 20 records, keys of 3 B, values of 8 B.", page.read_text())
        self.assertEqual(crowded_cells(page.read_text()), [])
        self.assertRegex(page.read_text(), r"\n\| First get +\| +200 records (\| +[\d.,]+ µs ){3}\|")
        self.assertRegex(page.read_text(), r"\n\| Data read by a cold range, per record (\| +[\d.,*]+ KiB\** ){7}\|")
        self.assertRegex(page.read_text(), r"\| Strata, ordered \| read-only (\| +[\d.,]+ µs ){3}\|\n")
        self.assertRegex(section_of(page.read_text(), "edits"), r"^.*\| Strata, ordered \|.* Ordered ÷ best \|\n")
        self.assertIn("values of 64 KiB", (self.folder / "value-size-65536.json").read_text())
        self.assertEqual((self.folder / "value-sizes.svg").read_text().count("<circle"), 2 * 2 * 6)

        # The two rounds of a row are 0.1 below and above its mean. That is 2 for Strata and 3 for the others, except:
        means = {("lmdb", "scan-first"): 1, ("lmdb", "get"): 2.05, ("strata-ordered", "seek-first"): 1,
                 ("strata-ordered", "range-disk"): 0.6, ("strata-ordered", "range-disk-bytes"): 7,
                 ("strata-ordered", "load"): 8, ("strata-ordered", "disk"): 3.16, ("strata-ordered", "get-disk"): 3.15}

        def invent(report: Any, names: Iterable[str], path: pathlib.Path) -> None:
            rounds = [{**one, "metrics": [
                {"name": name, "better": "neither" if name == "written" else "lower",
                 "value": noise + means.get((one["target"], name), 2 if one["target"] == "strata" else 3)}
                for name in names or (metric["name"] for metric in one["metrics"])]}
                for noise in (-0.1, 0.1) for one in report["measurements"]]
            path.write_text(json.dumps({**report, "measurements": rounds}))

        for name, ordered_scan in ("packages", 1.5), ("files", 0.9), ("documents", 3.6):
            means["strata-ordered", "scan"] = ordered_scan
            path = self.folder / f"reads-{name}.json"
            report = json.loads(path.read_text())
            invent(report, [], path)
            invent(report, ["written"], self.folder / f"edits-{name}.json")
        invent(report, ["get-uniform", "range", "range-bytes", "range-floor"], self.folder / "low-memory.json")
        invent(json.loads((path := self.folder / "scale-10.json").read_text()), [], path)
        subprocess.run([*command, "--reuse-reports"], check=True, capture_output=True)
        in_page, in_readme = (" ".join(path.read_text().split()) for path in (page, readme))
        self.assertIn("| Packages | Strata | Strata, zstd | Strata, ordered | LevelDB | RocksDB | LMDB | SQLite | "
                      "Best other store | Strata ÷ best | Ordered ÷ best |", in_page)
        us = " 3.00 µs |"
        for line in (f"First scan, per record | 2.00 µs |{us * 4} **1.00 µs** |{us} LMDB | 2.00× | 3.00×",
                     f"Repeated get | **2.00 µs** |{us * 4} **2.05 µs** |{us} LMDB | tie | 1.46×",
                     f"First get | **2.00 µs** |{us * 6} LevelDB | 0.67× | tie",
                     f"Cold range, per record | 2.00 µs |{us} **0.60 µs** |{us * 4} LevelDB | 0.67× | 0.20×",
                     f"Data read by a cold range, per record | **2.00 KiB** | 3.00 KiB | 7.00 KiB |{' 3.00 KiB |' * 4} "
                     "LevelDB | 0.67× | 2.33×",
                     f"Written per byte of data | 2.00 bytes |{' 3.00 bytes |' * 4} - |{' 3.00 bytes |' * 2} "
                     "- | - | -"):
            self.assertEqual(in_page.count(f"| {line} |"), 3, line)
        self.assertIn(f"| First get | 200 records | 2.00 µs |{us * 2} 0.67× | tie | "
                      f"| First seek | 200 records | 2.00 µs | 1.00 µs |{us} 0.67× | 0.33× |", in_page)
        self.assertIn(f"| Range of 1,000 records | **2.00 ms** |{' 3.00 ms |' * 5} LevelDB | 0.67× | tie |", in_page)
        self.assertIn("LMDB is better for the first scan after opening a store.", in_page)
        for text in ('"Strata, ordered" adds compression and [`index_value_bytes`](docs/tuning.md)',
                     "**Strata** is best for scans, gets from the disk, synced puts, loads and disk space. Strata ties "
                     "with LMDB for gets from memory. Against the best other store, **Strata, ordered** wins for "
                     "scans. It ties for gets from the disk, synced puts and disk space. It loses for gets from "
                     "memory and loads. Across all 3 data sets",
                     "a repeated scan takes Strata 0.7 times as long as the fastest other store, and 0.3 to 1.2 times "
                     "with the ordered setting.",
                     "that setting takes 4.0 times as long to load, and needs 1.6 times the disk space."):
            self.assertIn(text, in_readme)
        self.assertEqual(re.findall(r">([\w, ]+)</text>\n.*\n.*>([\d.]+) µs<",
                                    (self.folder / headlines.CHART).read_text())[6:12],
                         [("Strata", "2.00"), ("Strata, ordered", "1.50"), *((one, "3.00") for one in headlines.PEERS)])

    def test_a_win_must_hold_against_every_peer(self) -> None:
        peers = {"LMDB": [4.0, 4.0, 4.0], "SQLite": [1.0, 6.0, 9.0]}
        self.assertEqual(records_table.verdict({"Strata": [2.0] * 3, **peers}), ("LMDB", "0.50× (uncertain)"))
        self.assertEqual(records_table.verdict({"Strata": [8.0] * 3, **peers}), ("LMDB", "2.00×"))

    def test_a_tie_is_within_a_tenth(self) -> None:
        for ours, ratio in ((82, "tie"), (83, "1.11× (uncertain)"), (121, "1.61× (uncertain)")):
            self.assertEqual(records_table.verdict({"Strata": [70, ours, 130], "LMDB": [60, 75, 90]}).ratio, ratio)

    def test_the_plot_has_logarithmic_axes(self) -> None:
        plot = size_plot.draw({"get": {"Strata": {16: 1, 1024: 2, 65536: 4}}})
        (x1, y1), (x2, y2), (x3, y3) = (map(float, at) for at in re.findall(r'cx="(.*?)" cy="(.*?)"', plot))
        self.assertTrue(x1 < x2 and y1 > y2)
        self.assertAlmostEqual(x2 - x1, x3 - x2, delta=0.2)
        self.assertAlmostEqual(y2 - y1, y3 - y2, delta=0.2)

    def test_each_curve_has_its_own_stroke_and_fits_into_the_legend(self) -> None:
        self.assertEqual(len(set(map(size_plot.stroke, size_plot.COLORS))), len(size_plot.COLORS))
        plot = size_plot.draw(dict.fromkeys(["get", "scan"], dict.fromkeys(size_plot.COLORS, {16: 1.0})))
        left, name = re.findall(r'<text x="(\d+)" y="20">(.*?)<', plot)[-1]
        self.assertLess(int(left) + 10 * len(name), 2 * size_plot.PANEL)

    def test_the_data_sets_are_even_samples_of_a_machines_files(self) -> None:
        for name, size in (("a.py", 100), ("b.py", 99), ("c.txt", 200), ("d/e.h", 65_536), ("d/f.h", 65_537)):
            (self.folder / name).parent.mkdir(exist_ok=True)
            (self.folder / name).write_text("x" * size)
        (self.folder / "link.py").symlink_to("a.py")
        (self.folder / "loop").symlink_to(".")
        roots = [str(self.folder), str(self.folder / "missing")]
        self.assertEqual([len(text) for _, text in real_records.documents(roots, 10)], [100, 65_536])
        self.assertEqual([json.loads(text)["size"] for _, text in real_records.files(roots, 2)], [100, 200])
        self.assertEqual(real_records.packages(["Package: a\nSize: 1\n\n", "Package: a\n\n"], 10),
                         [("/suite/0/packages/a", "Package: a\nSize: 1"), ("/suite/1/packages/a", "Package: a")])


class TuningTest(unittest.TestCase):
    OPTIONS = ["compaction", "freelist-type", "freelist-sync", "mmap-populate", "mlock", "page-size", "compression",
               "index-value-bytes", "backend"]

    def test_it_writes_a_table_for_each_option(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        page = pathlib.Path(shutil.copyfile(TOP / "docs/tuning.md", folder / "tuning.md"))
        real_records.write(folder / "records/packages-20.jsonl", ((f"{i:03}", "x" * 300) for i in range(20)))
        command = [sys.executable, str(TOP / "bench/report.py"), PROGRAMS[0], "--only=tuning", "--rounds=1", "--write",
                   "--records-limit=20", f"--page={folder}/page.md", f"--scratch={folder}", f"--out={folder}"]

        def lines(option: str) -> list[list[str]]:
            head, _, *rest = parse_table(section_of(page.read_text(), f"tuning {option}"))
            return [head, *rest]

        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
        self.assertRegex(section_of(page.read_text(), "tuning"),
                         r"^Each store holds 20 records of Debian's package index, with keys of 3 B and values of "
                         r"300 B on average\.\nOne round, on \d{4}-\d\d-\d\d: .* cores?, .*\.$")
        self.assertCountEqual(re.findall(r"<!-- begin tuning (\S+) -->", page.read_text()), self.OPTIONS)
        self.assertEqual(lines("page-size")[0], ["page-size", "4KiB (default)", "16KiB", "64KiB"])
        self.assertEqual([line[0] for line in lines("mmap-populate")[1:]],
                         ["Get a record from a cold cache, µs", "Read 1,000 records from a cold cache, µs per record",
                          "Open the store from a cold cache, ms"])

        # The default takes 2 in each row and the other values 3, except for the edits. mlock is missing.
        report = json.loads((folder / "tuning.json").read_text())
        for part in "measurements", "summary":
            report[part] = [one for one in report[part] if one["workload"] != "mlock"]
        report["conclusions"] = ["mlock: not measured, because of a limit."]
        defaults: dict[str, str] = {}
        for one in report["measurements"]:
            is_default = defaults.setdefault(one["workload"], one["target"]) == one["target"]
            for metric in one["metrics"]:
                metric.update(value=2 if is_default else 1 if metric["name"] == "edit" else 3, better="lower")
        report["measurements"].reverse()
        (folder / "tuning.json").write_text(json.dumps(report))
        mlock = section_of(page.read_text(), "tuning mlock")
        done = subprocess.run([*command, "--reuse-reports"], check=True, capture_output=True, text=True)
        self.assertIn("mlock: not measured, because of a limit. Its table in tuning.md stays as it is.", done.stderr)
        self.assertEqual(section_of(page.read_text(), "tuning mlock"), mlock)
        self.assertEqual(lines("index-value-bytes"), [
            ["index-value-bytes", "128 (default)", "512"],
            ["Read 1,000 records from a cold cache, µs per record", "**2.00**", "3.00"],
            ["Seek and read ten records for the first time, µs", "**2.00**", "3.00"],
            ["Scan for the first time, µs per record", "**2.00**", "3.00"],
            ["Disk space after the load, per byte of data", "**2.00**", "3.00"],
            ["Edit a record, µs", "2.00", "**1.00**"]])

    def test_bytes_that_the_device_did_not_count_have_no_winner(self) -> None:
        rounds = [{"workload": "mlock", "target": target, "metrics": [
            {"name": "open-put-written", "unit": "KiB", "value": value, "better": "neither"}]}
            for target, value in (("false", 1), ("true", 9))]
        text = tuning_table.table_of_option({"summary": rounds, "measurements": rounds}, "mlock")
        self.assertEqual(parse_table(text)[2], ["Data written to open, put and close, KiB", "1.00", "9.00"])

    def test_it_runs_at_least_five_rounds_unless_asked_for_one(self) -> None:
        self.assertEqual([tuning_table.rounds_for(asked) for asked in (1, 2, 3, 7)], [1, 5, 5, 7])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
