"""What the tests of the Python module share. Their one argument is stratad."""
import os
import pathlib
import sys
import tempfile
import time
import unittest

# Not from __file__, which leads to the source tree: the generated files are only in the runfiles.
ROOT = pathlib.Path(os.path.abspath(sys.argv[0])).parents[2]
PACKAGE_PATH = str(ROOT / "bindings/python")
sys.path[:0] = [PACKAGE_PATH, str(ROOT / "tests/harness")]

STRATAD = os.path.abspath(sys.argv[1])
PATIENCE = 60  # seconds


class Case(unittest.TestCase):

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def wait_until(self, condition):
        deadline = time.monotonic() + PATIENCE
        while not condition():
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.02)


def main():
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
