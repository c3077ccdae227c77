"""pip builds the last commit from a git URL, with the system's libraries: pip_test.py"""
import unittest

import outside


class PipTest(outside.Case):

    def test_git_url(self) -> None:
        # No package index is needed: pip and cffi are the system's.
        self.run_here("/usr/bin/python3", "-m", "venv", "--without-pip", "--system-site-packages", "venv")
        python = self.folder / "venv/bin/python"
        commit = outside.commit()
        self.run_here(python, "-m", *outside.shown("pip install git+").split(),
                      "--isolated", "--no-build-isolation", "--no-index", "--no-cache-dir")
        self.check_quickstart(python)
        self.assertEqual(commit[:12], self.run_here(python, "-c", "import strata; print(strata.__commit__)").strip())


if __name__ == "__main__":
    unittest.main()
