"""The examples of docs/replication.md do what the page says.

examples_test.py docs/replication.md library/plugin_check/README.md POSTGRES_EXAMPLE DIRECTORY_LOG_EXAMPLE
"""
import os
import pathlib
import re
import shutil
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness"))

from postgres import Postgres
from server import scratch

PAGE, KIT, POSTGRES, DIRECTORY_LOG = sys.argv[1:]


def run(*command: object) -> subprocess.CompletedProcess[str]:
    return subprocess.run(list(map(str, command)), capture_output=True, text=True, check=False)


class ExamplesTest(unittest.TestCase):

    def setUp(self) -> None:
        self.folder = scratch("strata-examples-")
        self.addCleanup(shutil.rmtree, self.folder)
        self.page = pathlib.Path(PAGE).read_text(encoding="utf-8")

    def test_instances_share_a_counter(self) -> None:
        with Postgres() as server:
            app = server.conninfo() + " user=app dbname=app password=secret"
            refused = run(POSTGRES, self.folder / "a", app)
            self.assertEqual(refused.returncode, 1)
            self.assertIn("check the user and password", refused.stderr)
            for statement in re.findall(r"^CREATE .*;$", self.page, re.MULTILINE):
                server.sql(statement)
            # Many runs, because one can exit while a connection is still logging in.
            for visits, directory in enumerate("ab" * 20, start=1):
                done = run(POSTGRES, self.folder / directory, app)
                self.assertEqual((done.returncode, done.stdout, done.stderr), (0, f"visit {visits}\n", ""))

    def test_the_minimal_plugin_passes_the_rules_that_the_page_lists(self) -> None:
        done = run(DIRECTORY_LOG, self.folder / "check")
        table = pathlib.Path(KIT).read_text(encoding="utf-8").partition("## The rules")[2]
        rules = re.findall(r"^\| `(\w+)` \|", table, re.MULTILINE)
        self.assertEqual(done.stdout, "".join(f"ok     {rule}\n" for rule in rules), done.stderr)
        self.assertEqual(done.returncode, 0)
        self.assertIn(f"\n{done.stdout}```", self.page)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
