"""The README's results were measured with this release: headlines_test.py"""
import pathlib
import re
import unittest

TOP = pathlib.Path(__file__).resolve().parents[2]


def sections(page: str) -> dict[str, str]:
    """The parts of a page that `make bench` writes, by their names."""
    text = (TOP / page).read_text(encoding="utf-8")
    return dict(re.findall(r"<!-- begin ([\w ]+) -->(.*?)<!-- end", text, re.DOTALL))


class HeadlinesTest(unittest.TestCase):

    def test_each_comes_from_a_section_of_this_release(self) -> None:
        """bench/report_test.py checks that the README has the figures of those sections."""
        # A patch release may keep the results of its minor release.
        release, = re.findall(r'kVersion\[\] = "(\d+\.\d+)\.', (TOP / "include/strata/version.h").read_text())
        headlines, measured = sections("README.md"), sections("docs/benchmarks.md")
        self.assertTrue(headlines)
        stale = [name for name in headlines if f"Strata {release}." not in " ".join(measured[name].split())]
        self.assertEqual([], stale, f"measure these sections with {release}; tests/README.md has the commands")


if __name__ == "__main__":
    unittest.main()
