"""Runs the commands of docs/kubernetes.md, for a test whose arguments are: packaging/image PROGRAM...

There is no kubelet: node.py runs the pods, and this module carries out `kubectl exec`.
"""
import contextlib
import json
import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys
import time
import traceback
import unittest
from collections.abc import Callable
from typing import Any

import console
import containers
import docs_check
from control_plane import ControlPlane
from node import Node

TOOL, *PROGRAMS = (pathlib.Path(name).absolute() for name in sys.argv[1:])
TOP = pathlib.Path(os.path.abspath(__file__)).parents[3]
PAGE = (TOP / "docs/kubernetes.md").read_text()
CHART = "packaging/helm/strata"
# The headings that have commands. Those that no other test follows, lifecycle_test.py must.
SECTIONS = set(re.findall(r"^#+ (.*)\n(?:(?!#).*\n)*?```console", PAGE, re.MULTILINE))
RECOVERY_SECTIONS = {"When every pod is down", "A lost quorum", "Start from a copied volume", "All volumes lost",
                     "Start from a snapshot"}
POSTGRES_SECTIONS = {"PostgreSQL", "Replace the copies"}


class ManualTest(unittest.TestCase):
    unread: set[str]  # the sections that the test has yet to follow

    def setUp(self) -> None:
        scratch = containers.enter_namespaces()
        image = containers.Image(scratch / "image", TOOL, PROGRAMS)
        self.api = ControlPlane(scratch / "control", image.root / "usr/local/bin/stratad")
        self.addCleanup(self.api.close)
        self.node = Node(scratch / "node", self.api, image)
        self.node.start()
        self.addCleanup(self.node.close)
        self.folder = scratch / "user"
        containers.run("mkdir", "-p", self.folder / "packaging/helm")
        containers.run("cp", "--recursive", "--dereference", TOP / CHART, self.folder / CHART)

    def explain(self, error: Exception) -> AssertionError:
        """Prints all details, and returns a failure whose first lines suffice, because CI shows no more."""
        traceback.print_exception(error)
        self.node.print_logs()
        steps = [f"{frame.name}:{frame.lineno}" for frame in traceback.extract_tb(error.__traceback__)]
        lines = [" > ".join(steps), *f"{type(error).__name__}: {error}".splitlines()[:4], *self.node.describe()]
        return AssertionError("\n".join(lines))

    def wait_until(self, what: str, condition: Callable[[], Any]) -> None:
        """Fails as soon as a thread of the node has died."""
        def holds() -> Any:
            assert not self.node.problems, f"the node failed while waiting until {what}"
            return condition()
        containers.wait_until(what, holds)

    def shell(self, command: str) -> tuple[int, str]:
        if match := re.fullmatch(r"kubectl exec (\S+) -- (.*)", command):
            return self.node.pod(match[1]).container.execute(*shlex.split(match[2]))
        end = time.monotonic() + containers.WAIT_SECONDS_MAX  # the manual's own timeouts exceed the test's
        with subprocess.Popen(["bash", "-c", command], cwd=self.folder, env=self.api.environment, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              start_new_session=True) as process:
            while not self.node.problems and time.monotonic() < end:
                with contextlib.suppress(subprocess.TimeoutExpired):
                    output = process.communicate(timeout=1)[0]
                    return process.returncode, output
            os.killpg(process.pid, signal.SIGKILL)
            why = "the node failed during" if self.node.problems else "timed out:"
            raise AssertionError(f"{why} {command}\n{process.communicate()[0]}")

    def succeed(self, command: str) -> str:
        start = time.monotonic()
        status, output = self.shell(command)
        print(f"{time.monotonic() - start:5.1f} s  {command[:120]}", flush=True)
        self.assertEqual([], self.node.problems)
        self.assertEqual(0, status, f"{command}: {output}")
        self.assertNotIn("would violate PodSecurity", output)
        return output

    def follow(self, heading: str) -> None:
        """Runs the commands of a section of the manual."""
        self.unread.remove(heading)
        section = re.search(rf"^#+ {heading}\n(.*?)(?=^#|\Z)", PAGE, re.MULTILINE | re.DOTALL)[1]
        for language, _, block in docs_check.blocks(section.replace("\\\n", "")):
            for command, expected in console.steps(block) if language == "console" else []:
                output = self.succeed(command)
                self.assertTrue(console.matches(expected, output.splitlines()), f"{command}: {output}")

    def control(self, arguments: str) -> dict:
        status, output = self.shell(f"kubectl exec strata-0 -- stratactl {arguments} -w json")
        self.assertEqual(0, status, output)
        return json.loads(output)

    def fail_with(self, command: str) -> str:
        status, output = self.shell(command)
        self.assertNotEqual(0, status, output)
        return output

    def metric(self, name: str) -> float:
        """Its value on the first member."""
        text = self.node.pod("strata-0").host.get(2381, "/metrics", containers.WAIT_SECONDS_MAX)[1].decode()
        return float(re.search(rf"^{name} (.*)", text, re.MULTILINE)[1])
