"""Runs tests of the plug-in on the PostgreSQL that tools/conda_programs installs.

newest_postgres_test.py POSTGRES_TEST FAULTS_TEST
"""
import os
import pathlib
import subprocess
import sys
import unittest

# The source tree: where the link to this file in the runfiles leads.
PREFIX = pathlib.Path(__file__).resolve().parents[3] / "tools/third_party/conda-postgres"
POSTGRES_TEST, FAULTS_TEST = sys.argv[1:3]


@unittest.skipUnless((PREFIX / "packages").exists(),
                     "needs PostgreSQL from conda-forge: install micromamba, and run `make setup`")
class Newest(unittest.TestCase):
    def passes(self, program, tests):
        environment = {name: value for name, value in os.environ.items() if name != "XML_OUTPUT_FILE"}
        subprocess.run([program, f"--gtest_filter={tests}"], check=True,
                       env={**environment, "STRATA_POSTGRES_BIN": str(PREFIX / "bin")})

    def test_the_plugin(self):
        self.passes(POSTGRES_TEST, "-*Silent*:*Timeout*:*Stalls*")

    def test_standbys_and_poolers(self):
        self.passes(FAULTS_TEST, "*NoCallReports*/1:*Warning*:*Released*")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
