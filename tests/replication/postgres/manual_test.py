"""The commands of the README's section on PostgreSQL and of docs/postgres.md, as they are written.

manual_test.py STRATAD
"""
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness"), str(HERE.parents[1] / "checks")]

import cluster
import console
import docs_check
import private_network
import server
from postgres import Postgres

STRATAD = pathlib.Path(sys.argv[1]).absolute()
TOP = HERE.parents[2]


def commands(text):
    return [step for language, _, block in docs_check.blocks(text) if language == "console"
            for step in console.steps(block.replace("\\\n", ""))]


class Manual(unittest.TestCase):
    def setUp(self):
        database = Postgres()
        database.port = 5432
        self.enterContext(database)
        self.folder = server.scratch("strata-manual-")
        self.addCleanup(shutil.rmtree, self.folder)
        self.environment = {**server.clean_environment(), "PATH": f"{STRATAD.parent}:{os.defpath}",
                            "HOME": str(self.folder), "PGHOST": "localhost", "PGUSER": "postgres"}

    def run_command(self, command, expected):
        if command.startswith("export "):
            self.environment.update(word.split("=", 1) for word in shlex.split(command)[1:])
            return
        if command.endswith("&"):
            process = subprocess.Popen(shlex.split(command[:-1]), cwd=self.folder, env=self.environment)
            self.addCleanup(process.wait)
            self.addCleanup(process.kill)
            return
        pattern = re.escape("\n".join(expected)).replace(re.escape("..."), ".*")
        printed = []

        def prints_it():
            done = subprocess.run(["bash", "-c", command], cwd=self.folder, env=self.environment, text=True,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
            printed.append(done.stdout.rstrip("\n"))
            return done.returncode == 0 and re.fullmatch(pattern, printed[-1], re.DOTALL)
        # A client is repeated until the server has started.
        cluster.wait(command, prints_it, 60 if command.startswith(("etcdctl", "curl")) else 0, lambda: printed[-1])

    def test_readme(self):
        section = (TOP / "README.md").read_text().split("## The server on PostgreSQL\n")[1].split("\n##")[0]
        self.assertEqual(len(commands(section)), 3)
        for command, expected in commands(section):
            self.run_command(command, expected)
        self.run_command("psql -XAtc \"SELECT count(*) > 0 FROM strata_log WHERE position('hello' in entry) > 0\" "
                         "strata", ["t"])

    def test_page(self):
        steps = commands((TOP / "docs/postgres.md").read_text())
        self.assertGreater(len(steps), 5)
        for command, expected in steps:
            self.run_command(command, expected)


if __name__ == "__main__":
    private_network.enter()
    unittest.main(argv=sys.argv[:1], verbosity=2)
