"""The README's example of the Python module: python_readme_test.py STRATAD"""
import os
import subprocess
import sys

import stores


class ReadmeTest(stores.Case):
    def test_the_first_example_runs_twice(self):
        for _ in range(2):
            printed = subprocess.check_output(
                [sys.executable, "-B", stores.ROOT / "docs/examples/remember.py"], text=True, cwd=self.folder,
                env={**os.environ, "PYTHONPATH": stores.PACKAGE_PATH})
            self.assertEqual(["bob", "b'blue'"], printed.splitlines())

    def test_the_example(self):
        printed = subprocess.check_output([sys.executable, "-B", stores.ROOT / "docs/examples/times.py"], text=True,
                                          cwd=self.folder, env={**os.environ, "PYTHONPATH": stores.PACKAGE_PATH})
        self.assertEqual(["[b'blue']", "b'conf/color' b'blue' b'red'"], printed.splitlines()[:2])
        self.assertEqual(["ann", "change b'pink' b'red'", "True"], printed.splitlines()[-3:])


if __name__ == "__main__":
    stores.main()
