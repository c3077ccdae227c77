"""A session at a terminal: what people type into a shell, stratactl's answers, Ctrl-C.

shell_test.py STRATAD STRATACTL
"""
import os
import pathlib
import pty
import re
import select
import signal
import sys
import time
import unittest
from types import TracebackType
from typing import Optional, Type

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path.insert(0, str(HERE.parents[1] / "harness"))

import cluster
from server import Server, clean_environment, free_port

PATIENCE_S = 30
CTRL_C = "\x03"
PROMPT = "ready> "

STRATACTL = os.path.abspath(sys.argv.pop(2))
STRATAD = os.path.abspath(sys.argv.pop(1))


class Shell:
    """A shell with a terminal of its own, in which stratactl is known and has its endpoint."""

    def __init__(self, endpoint: str) -> None:
        self.seen = ""
        self.pid, self.terminal = pty.fork()
        if self.pid == 0:
            variables = dict(clean_environment(), PS1=PROMPT, TERM="dumb", ETCDCTL_ENDPOINTS=endpoint,
                             PATH=f"{pathlib.Path(STRATACTL).parent}:{os.environ['PATH']}")
            os.execve("/bin/bash", ["bash", "--norc", "--noprofile", "--noediting"], variables)
        self.expect(PROMPT)

    def __enter__(self) -> "Shell":
        return self

    def __exit__(self, kind: Optional[Type[BaseException]], value: Optional[BaseException],
                 trace: Optional[TracebackType]) -> None:
        os.kill(self.pid, signal.SIGKILL)
        os.close(self.terminal)
        os.waitpid(self.pid, 0)

    def type(self, text: str) -> None:
        os.write(self.terminal, text.encode())

    def line(self, text: str) -> None:
        """Types a line; its echo is taken off what is seen."""
        self.type(text + "\n")
        self.expect(text + "\n")

    def expect(self, text: str) -> str:
        """Waits until `text` is there. What came before it."""
        deadline = time.monotonic() + PATIENCE_S
        while text not in self.seen:
            left = deadline - time.monotonic()
            if left <= 0 or not select.select([self.terminal], [], [], left)[0]:
                raise AssertionError(f"no {text!r} came, but {self.seen!r}")
            self.seen += os.read(self.terminal, 65536).decode().replace("\r\n", "\n")
        before, self.seen = self.seen.split(text, 1)
        return before

    def stays_silent(self) -> bool:
        """Whether nothing more is printed within a second."""
        return not self.seen and not select.select([self.terminal], [], [], 1)[0]

    def run(self, command: str) -> str:
        """What a command prints that ends by itself."""
        self.line(command)
        return self.expect(PROMPT)

    def interrupt(self) -> str:
        """Ctrl-C: what is still printed, and the exit status."""
        self.type(CTRL_C)
        rest = self.expect(PROMPT)
        return rest.replace("^C", "").strip("\n") + self.run("echo status $?")


class ShellTest(unittest.TestCase):
    server: Server

    @classmethod
    def setUpClass(cls) -> None:
        cls.server = Server(STRATAD, client_port=free_port())
        cls.server.__enter__()

    @classmethod
    def tearDownClass(cls) -> None:
        cls.server.__exit__(None, None, None)

    def shell(self) -> Shell:
        return Shell(self.server.endpoint)

    def await_two_contenders(self, prefix: str) -> None:
        cluster.wait("two keys", lambda: self.server.must("get", prefix, "--prefix", "--keys-only").count(prefix) == 2)

    def test_a_watch_goes_on_until_it_is_interrupted(self) -> None:
        with self.shell() as watcher, self.shell() as writer:
            watcher.line("stratactl watch w/ --prefix --rev 1")
            writer.run("stratactl put w/1 one")
            watcher.expect("PUT\nw/1\none\n")
            writer.run("stratactl del w/1")
            watcher.expect("DELETE\nw/1\n\n")
            self.assertEqual(watcher.interrupt(), "status 130\n")

    def test_a_watch_goes_on_after_the_server_was_away_and_has_nothing_twice(self) -> None:
        with self.shell() as watcher, self.shell() as writer:
            writer.run("stratactl put away/1 before")
            watcher.line("stratactl watch away/ --prefix --rev 1")
            watcher.expect("PUT\naway/1\nbefore\n")
            self.server.kill()
            self.server.start()
            writer.run("stratactl put away/2 after")
            self.assertEqual(watcher.expect("PUT\naway/2\nafter\n"), "")

    def test_watches_by_lines(self) -> None:
        with self.shell() as watcher, self.shell() as writer:
            watcher.line("stratactl watch -i")
            watcher.line("watch lines/a --rev 1")
            watcher.line("watch lines/b --rev 1")
            writer.run("stratactl put lines/a 1")
            watcher.expect("PUT\nlines/a\n1\n")
            writer.run("stratactl put lines/b 2")
            watcher.expect("PUT\nlines/b\n2\n")
            watcher.line("get lines/a")
            watcher.expect("only support watch)\n")
            self.assertEqual(watcher.interrupt(), "status 130\n")

    def test_a_lock_goes_to_the_next_one_when_it_is_interrupted(self) -> None:
        with self.shell() as first, self.shell() as second:
            first.line("stratactl lock door")
            first.expect("door/")
            second.line("stratactl lock door -- sh -c 'echo in as $ETCD_LOCK_KEY; exit 7'")
            self.await_two_contenders("door/")
            self.assertTrue(second.stays_silent())
            self.assertRegex(first.interrupt(), r"status 0\n$")
            second.expect("in as door/")
            self.assertIn("Error: exit status 7", second.expect(PROMPT))
            self.assertEqual(second.run("echo status $?"), "status 7\n")
            self.assertRegex(second.run("stratactl get door/ --prefix"), r'\ANote: no key begins with "door/".*\n\Z')

    def test_who_waits_for_a_lock_may_give_up(self) -> None:
        with self.shell() as first, self.shell() as second:
            first.line("stratactl lock gate")
            first.expect("gate/")
            second.line("stratactl lock gate")
            self.await_two_contenders("gate/")
            self.assertIn("status 1\n", second.interrupt())
            self.assertEqual(len(re.findall("gate/", second.run("stratactl get gate/ --prefix --keys-only"))), 1)

    def test_an_election_is_observed(self) -> None:
        with self.shell() as observer, self.shell() as first, self.shell() as second:
            observer.line("stratactl elect chair --listen")
            first.line("stratactl elect chair ann")
            first.expect("ann\n")
            observer.expect("ann\n")
            second.line("stratactl elect chair bob")
            self.await_two_contenders("chair/")
            self.assertTrue(second.stays_silent())
            self.assertIn("status 0\n", first.interrupt())
            second.expect("bob\n")
            observer.expect("bob\n")
            self.assertIn("status 0\n", observer.interrupt())

    def test_a_transaction_by_lines(self) -> None:
        with self.shell() as shell:
            shell.line("stratactl txn -i")
            shell.expect("compares:\n")
            shell.line('create("new") = "0"')
            shell.line("")
            shell.expect("success requests (get, put, del):\n")
            shell.line("put new 'a value'")
            shell.line("")
            shell.expect("failure requests (get, put, del):\n")
            shell.line("")
            self.assertIn("SUCCESS", shell.expect(PROMPT))
            self.assertEqual(shell.run("stratactl get new"), "new\na value\n")

    def test_a_password_is_not_shown(self) -> None:
        with self.shell() as shell:
            shell.line("stratactl get a --user somebody")
            shell.expect("Password: ")
            shell.type("secret\n")
            self.assertNotIn("secret", shell.expect(PROMPT))
            shell.line("stratactl get a --user somebody")
            shell.expect("Password: ")
            shell.type(CTRL_C)
            self.assertNotIn("secret", shell.expect(PROMPT))
            # The terminal shows what is typed again.
            shell.line("echo still here")

    def test_a_watch_ends_with_a_program_that_fails(self) -> None:
        with self.shell() as shell:
            shell.run("stratactl put event x")
            said = shell.run("stratactl watch event --rev 1 -- sh -c 'echo $ETCD_WATCH_VALUE; exit 3'")
            self.assertIn('"x"\n', said)
            self.assertIn("exit status 3", said)


if __name__ == "__main__":
    unittest.main()
