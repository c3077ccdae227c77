"""The programs under test, taken from the command line: STRATAD STRATACTL STRATAUTL."""
import os
import pathlib
import shlex
import shutil
import subprocess
import sys
import unittest

sys.path[:0] = [str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness")]

import server

STRATAD, STRATACTL, STRATAUTL = (os.path.abspath(sys.argv.pop(1)) for _ in range(3))


class Case(unittest.TestCase):
    def setUp(self):
        self.root = server.scratch("strata-security-")
        self.addCleanup(shutil.rmtree, self.root)

    def expect(self, status, pattern, *command, **variables):
        """Runs a command in the test's directory, and returns its output."""
        done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=120,
                              cwd=self.root, stdin=subprocess.DEVNULL, env=server.clean_environment() | variables,
                              check=False)
        self.assertEqual(done.returncode, status, f"{command}: {done.stdout}{done.stderr}")
        self.assertRegex(done.stdout + done.stderr, pattern or "^")
        return done.stdout

    def certs(self, kind, name):
        """Creates a certificate in root/certs, and returns the flags that use it."""
        output = self.expect(0, "", STRATACTL, "certs", kind, name, "--dir", self.root / "certs")
        return shlex.split(output.split("flags:\n")[1].replace("\\\n", ""))
