"""Runs stratactl for the tests of this package, whose arguments are STRATAD STRATACTL."""
import os
import pathlib
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness"))

from cluster import wait
from server import clean_environment

STRATAD = os.path.abspath(sys.argv.pop(1))
STRATACTL = os.path.abspath(sys.argv.pop(1))
PATIENCE_S = 60


def run(endpoints: str, *arguments: str) -> "subprocess.CompletedProcess[str]":
    return subprocess.run([STRATACTL, f"--endpoints={endpoints}", *arguments], input="", text=True,
                          capture_output=True, timeout=PATIENCE_S, env=clean_environment(), check=False)


def must(endpoints: str, *arguments: str) -> str:
    done = run(endpoints, "--command-timeout=30s", *arguments)
    assert done.returncode == 0, f"{arguments}: {done.stderr}"
    return done.stdout


class Running:
    """A command in the background, killed when the `with` block ends."""

    def __init__(self, endpoints: str, *arguments: str) -> None:
        self.name = " ".join((endpoints, *arguments))
        self.log = tempfile.NamedTemporaryFile(dir=os.environ.get("TEST_TMPDIR"))
        self.process = subprocess.Popen([STRATACTL, f"--endpoints={endpoints}", *arguments], stdin=subprocess.DEVNULL,
                                        stdout=self.log, stderr=self.log, env=clean_environment())

    def __enter__(self) -> "Running":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()
        self.log.close()

    def output(self) -> str:
        return pathlib.Path(self.log.name).read_text()

    def wait_for(self, text: str, count: int = 1) -> None:
        def printed() -> bool:
            assert self.process.poll() is None, f"{self.name} has exited:\n{self.output()}"
            return self.output().count(text) >= count
        wait(f"{text!r} from {self.name}", printed, PATIENCE_S, self.output)
