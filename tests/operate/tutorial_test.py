"""Follows a tutorial as its reader does: tutorial_test.py PAGE BUILT...

The test types the blocks of the page into a shell on a terminal, in their order and each only once. The shell starts in
a copy of the repository's Makefile and scripts. There Bazel does nothing, and BUILT are the files that it would build.

    sh       commands that must succeed. Those that serve run in another terminal, until <!-- test: Ctrl-C -->
    console  commands, each with its output. If the output ends with ^C, the reader stops the command there
    python   is typed at Python's prompt, and prints what the `text` block after it shows
    cpp      the first is the file shop.cc, and each later one is inserted above its line MARKER. The `text` block
             after it shows the lines that it adds to the program's output

Times differ in each run, so only their form is compared.
"""
import fcntl
import os
import pathlib
import pty
import re
import select
import shutil
import subprocess
import sys
import termios
import time
from collections.abc import Callable

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parent / "harness"), str(HERE.parent / "checks")]

import console
import docs_check
import private_network
import server

PATIENCE_SECONDS = 100
PROMPT = re.compile(r"(\[status (?P<status>\d+)\]|^>>>|^\.\.\.) \Z", re.MULTILINE)
STYLE = re.compile(r"\x1b\[[\d;?]*[a-zA-Z]|\r")
TIME = re.compile(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(\.\d{3})?")
SERVES = re.compile(r"make (run|cluster)\b")
KILL = re.compile(r"kill -9 \d+")
MARKER = "  // Add the next step here.\n"


class Mismatch(Exception):
    """The page says something else than what happened."""


def comparable(text: str) -> list[str]:
    return [TIME.sub("TIME", line.rstrip()) for line in text.rstrip().splitlines()]


def compare(typed: str, shown: str, printed: str) -> None:
    if comparable(shown) != comparable(printed):
        raise Mismatch(f"{typed}\nthe page shows:\n{shown}\nbut it printed:\n{printed}")


class Terminal:
    """An interactive bash. Unlike the terminal of tests/harness, it shows only the output of the last command."""

    def __init__(self, home: pathlib.Path) -> None:
        self.keyboard, device = pty.openpty()
        modes = termios.tcgetattr(device)
        modes[3] &= ~termios.ECHO
        termios.tcsetattr(device, termios.TCSANOW, modes)
        variables = {"HOME": str(home), "PATH": os.environ["PATH"], "PS1": "[status $?] ", "PS2": "", "TERM": "dumb",
                     "TZ": "UTC", "BAZEL": "true", "PYTHON_BASIC_REPL": "1",
                     "ETCDCTL_COMMAND_TIMEOUT": "60s", "ETCDCTL_DIAL_TIMEOUT": "60s"}  # for a busy machine
        self.shell = subprocess.Popen(
            ["bash", "--norc", "--noediting"], stdin=device, stdout=device, stderr=device, cwd=home / "strata",
            env=variables, start_new_session=True, preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0))
        os.close(device)
        self.screen = ""  # what has been printed since the last input
        self.wait_for_prompt()

    def press(self, keys: str) -> None:
        self.screen = ""
        os.write(self.keyboard, keys.encode())

    def wait_until(self, condition: Callable[[], object]) -> None:
        """Also returns at a prompt, since nothing more is printed then."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not PROMPT.search(self.screen) and not condition():
            if time.monotonic() > deadline:
                raise Mismatch(f"a command has not finished. It printed:\n{self.screen}")
            if select.select([self.keyboard], [], [], 0.1)[0]:
                self.screen = STYLE.sub("", self.screen + os.read(self.keyboard, 1 << 16).decode())

    def wait_for_prompt(self) -> tuple[str, int]:
        """Returns the output and the exit status, which is 0 at Python's prompt."""
        self.wait_until(lambda: False)
        prompt = PROMPT.search(self.screen)
        assert prompt
        return self.screen[:prompt.start()], int(prompt["status"] or 0)

    def run(self, line: str) -> str:
        self.press(line + "\n")
        printed, status = self.wait_for_prompt()
        if status:
            raise Mismatch(f"{line}\nfailed with status {status}:\n{printed}")
        return printed

    def interrupt(self) -> None:
        self.press("\x03")
        self.wait_for_prompt()

    def close(self) -> None:
        """Hangs up, which ends the shell and whatever it runs."""
        os.close(self.keyboard)
        self.shell.wait(PATIENCE_SECONDS)


def is_ready() -> bool:
    return subprocess.run(["curl", "-fsm5", "http://127.0.0.1:2379/readyz"], capture_output=True).returncode == 0


class Reader:
    """A home directory with the repository in it, a terminal for the servers, and one for all other commands."""

    def __init__(self, built: list[str]) -> None:
        self.home = server.scratch("strata-tutorial-")
        top = self.home / "strata"
        (top / "tools").mkdir(parents=True)
        for name in ("Makefile", "tools/cluster", "tools/serve"):
            shutil.copy(name, top / name)
        (top / "tools/setup").symlink_to("/bin/true")
        (top / "include").mkdir()
        (top / "include/strata").symlink_to(os.path.abspath("packaging/libstrata/include"))
        for name in built:
            (top / "bazel-bin" / name).parent.mkdir(parents=True, exist_ok=True)
            (top / "bazel-bin" / name).symlink_to(os.path.abspath(name))
        self.servers, self.terminal = Terminal(self.home), Terminal(self.home)
        self.program = ""  # shop.cc
        self.program_output = ""
        self.build_and_run: list[str] = []

    def follow(self, text: str) -> None:
        lines, blocks = text.splitlines(), docs_check.blocks(text)
        last_cpp = max((line for language, line, _ in blocks if language == "cpp"), default=0)
        for (language, line, block), following in zip(blocks, [*blocks[1:], ("", 0, "")]):
            shown = following[2] if following[0] == "text" else ""
            try:
                if lines[line - 2] == "<!-- test: Ctrl-C -->":
                    self.servers.interrupt()
                if language == "sh":
                    self.shell(block)
                elif language == "console":
                    self.console(block)
                elif language == "python":
                    compare(block, shown, "".join(self.terminal.run(typed) for typed in [*block.splitlines(), ""]))
                elif language == "cpp":
                    self.cpp(block, shown, is_last=line == last_cpp)
            except Mismatch as mismatch:
                raise Mismatch(f"line {line}: {mismatch}") from None
        left = {path.name for path in self.home.iterdir()} - {"strata", ".python_history"}
        if left:
            raise Mismatch(f"the tutorial does not clean up {left}")

    def shell(self, block: str) -> None:
        for command in block.splitlines():
            if not SERVES.match(command):
                self.terminal.run(command)
                continue
            self.servers.press(command + "\n")
            self.servers.wait_until(lambda: "Ctrl-C" in self.servers.screen and is_ready())
            if PROMPT.search(self.servers.screen):
                raise Mismatch(f"{command}\nhas ended:\n{self.servers.screen}")

    def console(self, block: str) -> None:
        steps = console.steps(block.replace("\\\n", ""))
        for command, lines in steps:
            if command.endswith("<<'END'"):
                end = lines.index("END") + 1
                command, lines = "\n".join([command, *lines[:end]]), lines[end:]
            shown = "\n".join(lines)
            if "[y/N] y\n" in shown:
                command, shown = command + "\ny", shown.replace("[y/N] y\n", "[y/N] ")
            if KILL.fullmatch(command):  # The reader copies the one that `make cluster` has printed.
                self.servers.wait_until(lambda: KILL.search(self.servers.screen))
                command = KILL.findall(self.servers.screen)[0]
            if shown.endswith("^C"):
                self.run_until_shown(command, shown.removesuffix("^C"))
            else:
                compare(command, shown, self.terminal.run(command))
        if steps[0][0].startswith("g++ "):
            self.build_and_run = [command for command, _ in steps]
            self.program_output = "".join(line + "\n" for line in steps[-1][1])

    def run_until_shown(self, command: str, shown: str) -> None:
        self.terminal.press(command + "\n")
        self.terminal.wait_until(lambda: self.terminal.screen.count("\n") >= shown.count("\n"))
        compare(command, shown, self.terminal.screen)
        self.terminal.interrupt()

    def cpp(self, block: str, shown: str, is_last: bool) -> None:
        """To save time, only the first and the last state of the program are compiled."""
        self.program = self.program.replace(MARKER, block + MARKER) if self.program else block
        self.program_output += shown
        pathlib.Path(self.terminal.run("pwd").strip(), "shop.cc").write_text(self.program)
        if is_last:
            printed = "".join(self.terminal.run(command) for command in self.build_and_run)
            compare("the whole program", self.program_output, printed)

    def close(self) -> None:
        self.terminal.close()
        self.servers.close()
        shutil.rmtree(self.home)


def problem(text: str, built: list[str]) -> str:
    """The first one, since each step builds on those before it."""
    reader = Reader(built)
    try:
        reader.follow(text)
        return ""
    except Mismatch as mismatch:
        return str(mismatch)
    finally:
        reader.close()


# Pages with a fault, and what the test must say of each.
FAULTS = {
    "```console\n$ echo 3\n4\n```\n": "the page shows",
    "```console\n$ false\n```\n": "failed with status 1",
    "```console\n$ echo 3; sleep 100\n4\n^C\n```\n": "the page shows",
    "```console\n$ python3 -q\n```\n```python\nprint(price)\n```\n```text\n3\n```\n": "NameError",
    "```console\n$ mkdir ~/forgotten\n```\n": "does not clean up",
}


def main() -> None:
    private_network.enter()  # The page's own ports are free there.
    page, *built = sys.argv[1:]
    for text, expected in FAULTS.items():
        assert expected in problem(text, []), f"this fault was not found:\n{text}"
    if found := problem(pathlib.Path(page).read_text(encoding="utf-8"), built):
        sys.exit(f"{page}: {found}")


if __name__ == "__main__":
    main()
