"""stratactl as a person has it: in a terminal that is looked at, with a shell that completes what is typed.

terminal_test.py STRATAD STRATACTL
"""
import os
import pathlib
import re
import shutil
import sys
import unittest
from typing import Dict, List

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path.insert(0, str(HERE.parents[1] / "harness"))

import server
from server import Server
from terminal import Terminal

STRATACTL = os.path.abspath(sys.argv.pop(2))
STRATAD = os.path.abspath(sys.argv.pop(1))
PROMPT = "ready>"
BASH = f"""PS1='{PROMPT} '
source <(stratactl completion bash)
"""
ZSH = f"""PS1='{PROMPT} '
fpath=($HOME $fpath)
autoload -Uz compinit
compinit -u -D
"""
FISH = f"""set fish_greeting
set fish_autosuggestion_enabled 0
function fish_prompt; echo -n '{PROMPT} '; end
stratactl completion fish | source
"""

# What is typed before the tabulator, and what it becomes.
COMPLETED = [
    ("stratactl snap", "stratactl snapshot"),
    ("stratactl snapshot re", "stratactl snapshot restore"),
    ("stratactl get --print-v", "stratactl get --print-value-only"),
    ("stratactl get -w tab", "stratactl get -w table"),
    ("stratactl get --order=D", "stratactl get --order=DESCEND"),
    ("stratactl --write-out json lease gr", "stratactl --write-out json lease grant"),
    ("stratactl help snap", "stratactl help snapshot"),
    ("stratactl snapshot status ./some", "stratactl snapshot status ./some-file"),
    ("stratactl --cacert ./some", "stratactl --cacert ./some-file"),
    # A key, and no command.
    ("stratactl get snapshot re", "stratactl get snapshot re"),
]


class TerminalTest(unittest.TestCase):
    member: Server

    @classmethod
    def setUpClass(cls) -> None:
        cls.member = Server(STRATAD)
        cls.addClassCleanup(cls.member.close)
        cls.member.start()

    def setUp(self) -> None:
        self.home = server.scratch("strata-home-")
        self.addCleanup(shutil.rmtree, self.home)
        (self.home / "some-file").touch()

    def variables(self) -> Dict[str, str]:
        return {"HOME": str(self.home), "ZDOTDIR": str(self.home), "XDG_CONFIG_HOME": str(self.home),
                "ETCDCTL_ENDPOINTS": self.member.endpoint, "HISTFILE": "",
                "PATH": f"{pathlib.Path(STRATACTL).parent}:{os.environ['PATH']}"}

    def shell(self, command: List[str]) -> Terminal:
        terminal = Terminal(["env", "-C", str(self.home), *command], self.variables())
        self.addCleanup(terminal.close)
        terminal.wait(f"^{PROMPT}$")
        return terminal

    def bash(self) -> Terminal:
        (self.home / ".bashrc").write_text(BASH)
        return self.shell(["bash"])

    # --- completion ---

    def check_completion(self, terminal: Terminal) -> None:
        for typed, expected in COMPLETED:
            with self.subTest(typed):
                terminal.type(typed)
                terminal.press("Tab")
                # What is typed behind it shows that the shell is done.
                terminal.type("|")
                terminal.wait(f"^{PROMPT} {re.escape(expected)} ?[|]$")
            terminal.press("C-u", "C-l")
            terminal.wait(rf"\A{PROMPT}\Z")
        terminal.type("stratactl member ")
        terminal.press("Tab", "Tab")
        terminal.wait(r"add\b.*\s.*list\b.*\s.*promote\b")

    def test_bash_completes(self) -> None:
        self.check_completion(self.bash())

    def test_zsh_completes(self) -> None:
        (self.home / ".zshrc").write_text(ZSH)
        terminal = self.bash()
        terminal.type("stratactl completion zsh > _stratactl && exec zsh")
        terminal.press("Enter")
        terminal.wait(f"^{PROMPT}$")
        terminal.press("C-l")
        terminal.wait(rf"\A{PROMPT}\Z")
        self.check_completion(terminal)

    def test_fish_completes(self) -> None:
        # Else it reads all manual pages at its first start.
        (self.home / ".local/share/fish/generated_completions").mkdir(parents=True)
        (self.home / "fish").mkdir()
        (self.home / "fish/config.fish").write_text(FISH)
        self.check_completion(self.shell(["fish"]))

    # --- a session ---

    def test_a_session(self) -> None:
        terminal = self.bash()

        def run(line: str, shown: str) -> None:
            terminal.press("C-l")
            terminal.wait(rf"\A{PROMPT}\Z")
            terminal.type(line)
            terminal.press("Enter")
            terminal.wait(rf"\A{PROMPT} {re.escape(line)}\n{shown}\n{PROMPT}\Z")

        run("stratactl put colour blue", "OK")
        run("stratactl get colour", "colour\nblue")
        run("stratactl gte colour", r"Error: unknown command .*\n(.*\n)*Run 'stratactl --help' for usage\.")
        run("stratactl member list -w table", "┌─.*┐\n│ +ID .*│\n├─.*┤\n│ .* started .*│\n└─.*┘")

    def test_a_table_that_is_drawn_again(self) -> None:
        terminal = self.bash()
        terminal.type("stratactl top --interval 100ms")
        terminal.press("Enter")
        table = rf"\AMEMBER +ROLE .*\n{self.member.endpoint} +leader .*"
        # The second look has how much happened since the first.
        terminal.wait(table + r" \d+% .*\Z")
        terminal.press("C-c")
        terminal.wait(table + rf"\n\^C\n{PROMPT}\Z")

    def test_a_line_is_corrected_before_it_is_sent(self) -> None:
        terminal = self.bash()
        terminal.type("stratactl txn -i")
        terminal.press("Enter")
        terminal.wait("^compares:$")
        terminal.press("Enter")
        terminal.wait("^success requests ")
        terminal.type("put fruit appel")
        terminal.press("BSpace", "BSpace")
        terminal.type("le")
        terminal.press("Enter", "Enter")
        terminal.wait("^failure requests ")
        terminal.press("Enter")
        terminal.wait(rf"SUCCESS\n\nOK\n{PROMPT}\Z")
        self.assertEqual(self.member.must("get", "fruit"), "fruit\napple\n")


if __name__ == "__main__":
    unittest.main()
