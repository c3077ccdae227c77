"""A failure of `make soak` can be repeated with the command that it prints."""
import contextlib
import io
import pathlib
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).absolute().parent))

import soak


class SoakTest(unittest.TestCase):
    def run_soak(self, suites, seconds):
        with contextlib.redirect_stdout(io.StringIO()) as out:
            return soak.soak(suites, seconds), out.getvalue()

    def test_it_stops_at_a_bad_seed_and_names_it(self):
        status, printed = self.run_soak({"good": "true", "bad": "test $(({seed} % 5)) != 0"}, 3600)
        self.assertEqual(status, 1)
        self.assertEqual(subprocess.run(printed.splitlines()[-1], shell=True).returncode, 1)

    def test_each_suite_runs_however_short_the_time(self):
        status, printed = self.run_soak({"a": "true", "b": "true"}, 0)
        self.assertEqual((status, printed.splitlines()[-1]), (0, "No failure. Runs: a 1, b 1"))


if __name__ == "__main__":
    unittest.main()
