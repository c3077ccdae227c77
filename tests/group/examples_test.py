"""Runs counter.cc and journal.cc, built against the installed library.

examples_test.py packaging/install LIBRARY STRATAUTL counter.cc journal.cc
"""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.path[:0] = [str(pathlib.Path(os.path.abspath(__file__)).parents[1] / "harness")]

import cluster
import server

INSTALL, LIBRARY, STRATAUTL, COUNTER, JOURNAL = (pathlib.Path(name).absolute() for name in sys.argv[1:])


class ExamplesTest(unittest.TestCase):

    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.processes: dict[str, subprocess.Popen[str]] = {}
        self.peers = {name: f"127.0.0.1:{server.free_port()}" for name in "abc"}
        self.output(INSTALL, self.folder / "prefix", LIBRARY)

    def output(self, *command: str | pathlib.Path) -> str:
        variables = {"PATH": os.environ["PATH"], "DESTDIR": "",
                     "PKG_CONFIG_PATH": str(self.folder / "prefix/lib/pkgconfig")}
        return subprocess.run(command, env=variables, cwd=self.folder, text=True, stdout=subprocess.PIPE,
                              check=True).stdout

    def build(self, source: pathlib.Path, package: str) -> None:
        flags = self.output("pkg-config", "--cflags", "--libs", package).split()
        self.output("g++", "-std=c++20", source, "-o", source.stem, *flags)

    def start(self, name: str, *more: str) -> None:
        peers = [f"{peer}={address}" for peer, address in self.peers.items()]
        process = self.enterContext(subprocess.Popen(["./counter", name, name, *peers, *more], cwd=self.folder,
                                                     text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(process.kill)
        self.processes[name] = process

    def kill(self, name: str) -> None:
        self.processes[name].kill()
        self.processes.pop(name).wait()

    def ask(self, name: str, line: str) -> str:
        process = self.processes[name]
        print(line, file=process.stdin, flush=True)
        assert process.stdout is not None
        return process.stdout.readline().strip()

    def test_the_counter_keeps_its_count(self) -> None:
        self.build(COUNTER, "strata-raft")
        for name in "abc":
            self.start(name)
        count = 0
        for victim, other in "ab", "bc", "ca":
            for _ in range(100):
                count += 2
                self.assertEqual(self.ask(victim, "add 2"), str(count))
            self.kill(victim)
            count += 1
            self.assertEqual(self.ask(other, "add 1"), str(count))
            self.start(victim)
            self.assertEqual(self.ask(victim, "get"), str(count))

        self.kill("c")
        shutil.rmtree(self.folder / "c")
        self.start("c")
        cluster.wait("the refusal", lambda: "new name" in self.ask("c", "get"), 60)
        self.kill("c")
        self.peers["d"] = self.peers.pop("c")
        self.start("d", "join")
        for line in "remove c", f"admit d {self.peers['d']}", "promote d":
            self.assertEqual(self.ask("a", line), str(count))
        self.assertTrue(list(self.folder.glob("d/snap/*.snap.db")))

        # A member counts a new voter only once it has applied the promotion, and has logged that it may.
        for name in "bd":
            count += 1
            self.assertEqual(self.ask(name, "add 1"), str(count))
        for name in "abd":
            self.kill(name)
        self.assertRegex(self.output(STRATAUTL, "wal", "check", "d"), "whole: +true")
        for name in "bd":
            self.start(name)
        self.assertEqual(self.ask("d", "get"), str(count))

    def test_stratautl_reads_the_journal(self) -> None:
        self.build(JOURNAL, "strata-wal")
        self.assertEqual(self.output("./journal", "log", "red", "green"), "1 red\n2 green\n")
        self.assertEqual(self.output("./journal", "log", "blue", "black"), "2 green\n3 blue\n4 black\n")
        self.assertRegex(self.output(STRATAUTL, "wal", "dump", "log"), r"entry +\w+ +3 +1 +blue")
        self.assertRegex(self.output(STRATAUTL, "wal", "check", "log"), "whole: +true")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
