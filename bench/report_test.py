"""report.py writes its tables from stratabench's results: report_test.py STRATABENCH STRATAD STRATAUTL ECHO_SERVER"""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[1]
PROGRAMS = [f"--{flag}={os.path.abspath(path)}"
            for flag, path in zip(["stratabench", "stratad", "stratautl", "echo"], sys.argv[1:])]
SMALL = ["--rounds=1", "--seconds=0.05", "--keys=20", "--large-keys=100", "--nodes", *["10"] * 4,
         "--search-steps=1", "--step-seconds=0.2", "--failovers=1"]
# The other sections with servers use the same code as the cost.
SECTIONS = ["setup", "cost", "kubernetes", "failover", "large store", "backup", "embedded"]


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
        self.assertEqual([name for name in new if new[name] != old[name]], SECTIONS)
        self.assertRegex(new["cost"], r"put, three members +(\| +[\d.,]+ ){4}\|\n")
        self.assertEqual((folder / "cost.svg").read_text().count("<rect"), 1 + 2 * new["cost"].count("CPU time"))
        self.assertRegex(sections(readme.read_text())["cost"], r"stock gRPC clients(.|\n)*etcd 3\.5")
        self.assertEqual(*(re.search(r"get`?, µs +\| +(\S+)", text["embedded"])[1]
                           for text in (new, sections(readme.read_text()))))

    def test_the_plot_shows_the_table_of_the_page(self) -> None:
        sys.path.insert(0, str(TOP / "bench"))
        import cost_plot
        table = (TOP / "docs/benchmarks.md").read_text().split("<!-- begin cost -->")[1].split("<!-- end")[0]
        self.assertEqual((TOP / "docs/cost.svg").read_text(), cost_plot.draw(table))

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


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
