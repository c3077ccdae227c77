"""Runs the commands of docs/kubernetes.md, for a test whose arguments are: packaging/image PROGRAM...

There is no kubelet: node.py runs the pods, and this module carries out `kubectl exec`.
"""
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import time
import unittest

import console
import containers
import docs_check
from control_plane import ControlPlane
from node import Node

TOOL, *PROGRAMS = (pathlib.Path(name).absolute() for name in sys.argv[1:])
TOP = pathlib.Path(os.path.abspath(__file__)).parents[2]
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

    def shell(self, command: str) -> tuple[int, str]:
        if match := re.fullmatch(r"kubectl exec (\S+) -- (.*)", command):
            return self.node.pod(match[1]).container.execute(*shlex.split(match[2]))
        done = subprocess.run(["bash", "-c", command], cwd=self.folder, env=self.api.environment, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        return done.returncode, done.stdout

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
        host = self.node.pod("strata-0").host
        with host.entered():
            text = containers.run("curl", "--silent", "--noproxy", "*", f"http://{host.address}:2381/metrics")
        return float(re.search(rf"^{name} (.*)", text, re.MULTILINE)[1])
