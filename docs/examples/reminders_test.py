"""Runs reminders.cc as one process and as three, and kills the leader: reminders_test.py PROGRAM"""
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path[:0] = [str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "tests/harness")]

import cluster
import server

PROGRAM = os.path.abspath(sys.argv[1])
PATIENCE = 60  # seconds


class Instance:

    def __init__(self, directory, *arguments):
        self.output = directory.with_suffix(".out")
        with self.output.open("w") as output:
            self.process = subprocess.Popen([PROGRAM, directory, *arguments], stdin=subprocess.PIPE, stdout=output,
                                            bufsize=0)

    def printed(self, start):
        return [line for line in self.output.read_text().splitlines() if line.startswith(start)]

    def wait_for(self, start):
        cluster.wait(start, lambda: self.printed(start), PATIENCE, self.output.read_text)

    def type(self, line, reply):
        self.process.stdin.write(line.encode() + b"\n")
        self.wait_for(reply)

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()

    def quit(self):
        self.process.stdin.close()
        return self.process.wait(PATIENCE)


class RemindersTest(unittest.TestCase):

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, name, *arguments):
        instance = Instance(self.folder / name, *arguments)
        self.addCleanup(instance.kill)
        return instance

    def test_one_process(self):
        first = self.start("data")
        first.wait_for("leading")
        first.type("soon", "type a number")
        first.type("0 tea", "due: tea")
        first.type("3 dinner", "added: dinner")
        first.kill()
        second = self.start("data")
        second.wait_for("due: dinner")
        self.assertEqual((0, ["due: dinner"]), (second.quit(), second.printed("due")))

    def test_three_processes(self):
        peers = [f"{name}=http://127.0.0.1:{server.free_port()}" for name in "abc"]
        instances = [self.start(name, name, *peers) for name in "abc"]
        for instance in instances:
            instance.wait_for("ready")
        leader, = cluster.wait("a leader", lambda: [one for one in instances if one.printed("leading")], PATIENCE)
        others = [one for one in instances if one is not leader]
        others[0].type("0 tea", "due: tea")
        leader.type("3 dinner", "added: dinner")
        leader.kill()
        for instance in others:
            instance.wait_for("due: dinner")
        cluster.wait("a new leader", lambda: any(one.printed("leading") for one in others), PATIENCE)
        self.assertEqual(0, others[0].quit())
        for instance in others:
            self.assertEqual(["due: tea", "due: dinner"], instance.printed("due"))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
