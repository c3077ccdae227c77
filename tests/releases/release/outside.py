"""A test that works outside the checkout, as a user would."""
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[3]
EXAMPLES = TOP / "docs/examples"
sys.path[:0] = [str(TOP / "tests/harness"), str(TOP / "tests/checks")]

import docs_check


def run(folder: pathlib.Path, *command: str | pathlib.Path, **variables: str) -> str:
    inherited = {name: value for name, value in os.environ.items() if not name.startswith(("PYTHON", "SSL_CERT_"))}
    done = subprocess.run(command, env=inherited | variables, cwd=folder, text=True, capture_output=True, check=False)
    if done.returncode != 0:
        raise AssertionError(f"{command}: status {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


def commit() -> str:
    return run(TOP, "git", "rev-parse", "HEAD").strip()


def shown(first: str) -> str:
    """The block of docs/install.md that starts with `first`, for this repository's last commit."""
    page = (TOP / "docs/install.md").read_text(encoding="utf-8")
    block, = (content for _, _, content in docs_check.blocks(page) if content.startswith(first))
    return str(block).replace("COMMIT", commit()).replace("URL", TOP.as_uri())


class Case(unittest.TestCase):

    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def run_here(self, *command: str | pathlib.Path, **variables: str) -> str:
        return run(self.folder, *command, **variables)

    def check_quickstart(self, *python: str | pathlib.Path) -> None:
        with tempfile.TemporaryDirectory() as folder:
            printed = run(pathlib.Path(folder), *python, "-I", EXAMPLES / "quickstart.py")
        self.assertRegex(printed, r"(?s)^b'blue'\n.*b'workers/1' left\n$")
