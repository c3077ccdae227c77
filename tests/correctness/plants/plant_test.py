"""What plant.py writes, and that it refuses a list which no longer fits."""
import pathlib
import subprocess
import sys
import tempfile
import unittest

SOURCE = """int Twice(int x) {
  int y = 2 * x;
  return y;
}
int Same(int x) {
  return x;
}
"""
MISTAKES = """# A remark.
thrice: three times as much
@ twice.cc
- int y = 2 * x;
+ int y = PLANTED ? 3 * x : 2 * x;

nothing: nothing at all
@ twice.cc
+ if (PLANTED) return 0;
  return y;
"""
COPY = """#include "tests/correctness/plants/planted.h"
#line 1 "twice.cc"
int Twice(int x) {

int y = strata::planted::Is("sums/thrice") ? 3 * x : 2 * x;
if (strata::planted::Is("sums/nothing")) return 0;
#line 3
  return y;
}
int Same(int x) {
  return x;
}
"""


class PlantTest(unittest.TestCase):

    def plant(self, mistakes: str) -> tuple[str, str]:
        """The copy, and what was said."""
        with tempfile.TemporaryDirectory() as name:
            top = pathlib.Path(name)
            (top / "twice.cc").write_text(SOURCE, encoding="utf-8")
            (top / "sums.txt").write_text(mistakes, encoding="utf-8")
            run = subprocess.run(
                [sys.executable, pathlib.Path(__file__).with_name("plant.py"),
                 "sums.txt", "copies", "twice.cc"],
                cwd=top, stderr=subprocess.PIPE, text=True, check=False)
            copy = top / "copies/twice.cc"
            self.assertEqual(copy.exists(), run.returncode == 0, run.stderr)
            return (copy.read_text(encoding="utf-8") if copy.exists() else "", run.stderr)

    def test_copy(self) -> None:
        self.assertEqual(self.plant(MISTAKES), (COPY, ""))

    def test_refused(self) -> None:
        for old, new, why in (
                ("- int y = 2 * x;", "- int z = 2 * x;", "sums/thrice: twice.cc has these lines 0"),
                ("  return y;", "  }", "sums/nothing: twice.cc has these lines 2"),
                ("  return y;", "- int y = 2 * x;", "sums/nothing: another mistake"),
                ("@ twice.cc", "@ once.cc", "sums/thrice: once.cc"),
                ("thrice: ", "thrice ", "sums.txt:2"),
                (MISTAKES, "# None.\n", "sums.txt has no mistake")):
            with self.subTest(why):
                self.assertIn(why, self.plant(MISTAKES.replace(old, new))[1])


if __name__ == "__main__":
    unittest.main()
