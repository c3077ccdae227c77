"""What the tests of the Python module share. Their one argument is stratad."""
import os
import pathlib
import sys
import tempfile
import time
import unittest

# Not from __file__, which leads to the source tree: the generated files are only in the runfiles.
ROOT = pathlib.Path(os.path.abspath(sys.argv[0])).parents[3]
PACKAGE_PATH = str(ROOT / "library/python")
sys.path[:0] = [PACKAGE_PATH, str(ROOT / "tests/harness")]

import server
import strata

STRATAD = os.path.abspath(sys.argv[1])
PATIENCE = 60  # seconds


def new_url(scheme="http"):
    return f"{scheme}://127.0.0.1:{server.free_port()}"


def start_cluster(enter, folder):
    """Returns three members that are ready, the leader first. `enter` is a test's enterContext."""
    peers = {name: new_url() for name in "abc"}
    members = [enter(strata.member(folder / name, name=name, peers=peers)) for name in peers]
    for member in members:
        member.wait_ready(PATIENCE)
    return sorted(members, key=lambda member: not member.leadership().is_self)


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
