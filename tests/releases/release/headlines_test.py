"""The README's results were measured with this release: headlines_test.py"""
import pathlib
import re
import sys
import unittest

TOP = pathlib.Path(__file__).resolve().parents[3]
sys.path[:0] = [str(TOP / "bench"), str(TOP / "packaging")]

import make_wheel  # noqa: E402
from tables import section_of  # noqa: E402


class HeadlinesTest(unittest.TestCase):

    def test_each_comes_from_a_section_of_this_release(self) -> None:
        """bench/report_test.py checks that the README has the figures of those sections."""
        # A patch release may keep the results of its minor release.
        release = make_wheel.version().rpartition(".")[0]
        readme, page = ((TOP / path).read_text(encoding="utf-8") for path in ("README.md", "docs/benchmarks.md"))
        headlines = re.findall(r"<!-- begin (.*) -->", readme)
        self.assertTrue(headlines)
        stale = [name for name in headlines if f"Strata {release}." not in " ".join(section_of(page, name).split())]
        self.assertEqual([], stale, f"measure these sections with {release}; tests/README.md has the commands")


if __name__ == "__main__":
    unittest.main()
