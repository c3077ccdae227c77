"""An ordinary slip gets an answer from both programs, and one idea has one spelling."""
import contextlib
import json
import os
import pathlib
import pty
import re
import shlex
import shutil
import subprocess
import sys
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE)]

from programs import STRATACTL, STRATAD, STRATAUTL, run, server


# What the user typed for the keys under conf/, and what the answer must have.
KEY_SLIPS = {"conf/": "Did you mean --prefix conf/, for keys such as \"conf/color\"?",
             "conf": "Did you mean --prefix conf/,",
             "Conf/": "Did you mean --prefix conf/?",
             "'conf/*'": "no wildcards; --prefix conf/ selects",
             "conf/Color": "Did you mean conf/color?",
             "/conf/color": "Did you mean conf/color?",
             "conf/colour": "Did you mean conf/color?"}
PREFIX_SLIPS = {"CONF/": "Did you mean --prefix conf/?", "/conf/": "Did you mean --prefix conf/?",
                "'conf/*'": "no wildcards; --prefix conf/ selects", "conf/%": "no wildcards"}


class Case(unittest.TestCase):
    """Revisions 2 to 4 put conf/color, conf/size and conf/color again."""

    maxDiff = None
    get = "get {} --at 4"

    def command(self, line: str) -> list[str]:
        raise NotImplementedError

    def call(self, line: str, status: int | None = 0) -> "subprocess.CompletedProcess[str]":
        done = run(*self.command(line), TZ="UTC")
        if status is not None:
            self.assertEqual(done.returncode, status, f"{line}: {done.stdout}{done.stderr}")
        return done

    def write_story(self, flag: str = "") -> None:
        for line in "conf/color blue --by ann", "conf/size 1 --by ann", "conf/color red --by bob":
            self.call(f"put {line} {flag}")

    def check_slips(self, lines: list[str], slips: dict[str, str]) -> None:
        for line in lines:
            for typed, answer in slips.items():
                with self.subTest(line.format(typed)):
                    self.assertIn(answer, self.call(line.format(typed), None).stderr)

    def check_selections(self) -> None:
        self.check_slips(["history {} -p", "diff {} --since 2", self.get, "ttl {}", "undo {} --to 2 -y"], KEY_SLIPS)
        self.check_slips(["history --prefix {}", "diff --prefix {} --since 2", "ttl --prefix {}",
                          "undo --prefix {} --to 2 -y", "revert --prefix {} --since 2 -y", "revert --prefix {} 4 -y",
                          "keep set --prefix {} --age 1d -y"], PREFIX_SLIPS)
        said = self.call("history conf/ -w json")
        self.assertEqual((said.stdout, said.stderr.count("\n")), ("", 1))
        self.assertNotIn("Did you mean", self.call("history conf/owner -p").stderr)
        self.assertNotIn("Did you mean", self.call("keep set --prefix cont/ --age 1d").stderr)

    def check_healthy_selections(self) -> None:
        for line in ("history conf/color -p", "history conf/size --since 3", "history --prefix conf/ --since 4",
                     "history --made-by bob", "diff conf/size --since 3", "diff --prefix conf/ --since 4",
                     self.get.format("conf/size"), "ttl --prefix conf/", "undo conf/size --to 3 -y",
                     "undo --prefix conf/ --to 4 -y", "revert --made-by bob --dry-run",
                     "keep set --prefix conf/ --age 1y", "keep list"):
            self.assertEqual(self.call(line).stderr, "", line)

    def check_deleted_keys(self) -> None:
        self.call("del --prefix conf/")
        self.assertIn("Did you mean --prefix conf/,", self.call("history conf -p").stderr)
        self.assertIn("`history conf/size` shows", self.call("history conf/size --since 5").stderr)
        self.assertEqual(self.call("history conf/size -p").stderr, "")
        self.assertEqual(self.call("undo conf/size --to 4 --dry-run").stderr, "")
        for slip in "conf", "conf/", "'conf/*'", "--prefix 'conf/*'":
            self.assertIn("to remove it, purge --prefix conf/\n", self.call(f"purge {slip} -y", 1).stderr)
        for line in "purge --prefix conf/ -y", "purge --prefix conf/ -y", "purge conf/size -y":
            self.call(line)

    def check_an_undo_of_unknown_keys_fails(self) -> None:
        self.assertIn("Did you mean --prefix conf/?", self.call("undo --prefix cnof/ --to 2 -y", 1).stderr)
        self.call("put new/key 1")
        for _ in range(2):  # the second finds the key neither now nor then
            self.call("undo --prefix new/ --to 4 -y")

    def check_authors(self) -> None:
        for line in "history {}", "revert {} -y":
            self.check_slips([line], {"--made-by Bob": 'has the author "Bob". Did you mean --made-by bob?',
                                      "--made-by 'bob*'": "no wildcards. Did you mean --made-by bob?",
                                      "--made-by-user bob": 'has the user "bob". Did you mean --made-by bob?',
                                      "--made-by zacharias": "The authors include ann, bob."})
        self.assertIn("revert --made-by", self.call("undo --all --to 3 --made-by bob", 1).stderr)
        for answer in "--dry-run", "-y":
            self.assertIn("--by signs this undo as bob, and selects nothing",
                          self.call(f"undo --prefix conf/ --to 2 --by bob {answer}").stdout)
        self.assertIn("selects nothing", self.call("undo --all --to 4 --by bob -y -w json").stderr)
        self.assertNotIn("--by", self.call("undo --all --to 2 --dry-run").stdout)

    def check_spellings(self) -> None:
        for line, meant in {"history --by ann": "--made-by", "history --author ann": "--made-by-user",
                            "revert --author ann": "--made-by-user", "diff --since 2 --to 3": "--until",
                            "undo --all --to-revision 2": "--to", "undo --all --to-time 1h": "--to"}.items():
            self.assertIn(f"Did you mean this?\n\t{meant}\n", self.call(line, 1).stderr)
        self.assertIn("name a prefix with --prefix", self.call("keep set conf/ --age 1y", 128).stderr)
        self.assertIn("only one prefix", self.call("history --prefix a --prefix b", 1).stderr)
        self.assertEqual(self.call("history --prefix=conf/").stdout, self.call("history --prefix conf/").stdout)
        self.call("keep set --prefix conf/ --age 1y")
        self.assertIn("keep set --age", self.call("keep conf/ --age 1y", 1).stderr)
        self.assertIn("--since", self.call("history --from 2", 1).stderr)
        self.check_slips(["purge {}"], {"--prefix=conf/": "write --prefix conf/, with a space"})
        self.assertIn('Every argument is a prefix: "user/42", "log/42/".',
                      self.call("purge user/42 --prefix log/42/", None).stderr)
        self.assertIn("Did you mean --prefix conf/?", self.call("keep remove --prefix conf -y", 1).stderr)
        self.call("keep remove --prefix conf/ -y")

    def check_budgets(self) -> None:
        def budgets() -> dict[str, int]:
            return {rule["text"]: rule["max_bytes"] for rule in json.loads(self.call("keep list -w json").stdout)}

        self.assertIn("there are no rules", self.call("keep list").stderr)
        for flags in "--age forever", "--age forever --max-bytes 0":
            self.assertIn("without a budget", self.call(f"keep set --all {flags}").stdout)
        self.assertEqual(budgets(), {"": 2**62})
        self.assertIn("beyond 500 GB", self.call("keep set --all --age forever --max-bytes 500GB", 5).stderr)
        self.call("keep set --all --age 1y --max-bytes 500GB -y")
        self.assertEqual(self.call("keep set --all --age 2y").stdout, "Rule for all keys: keep 730d, at most 500 GB\n")
        self.assertIn("pass unlimited", self.call("keep set --all --age 1y --max-bytes none", 1).stderr)
        said = self.call("keep set --all --age forever --max-bytes unlimited")
        self.assertEqual((said.stdout, said.stderr), ("Rule for all keys: keep forever, without a budget\n", ""))
        self.assertRegex(self.call("keep list").stdout, r"forever +0 B +unlimited ")
        # The largest integer is odd, like the budgets by which the preset knows its own rules.
        own = {"/registry/pods/": 2**63 - 1, "/registry/jobs/": 2**63 - 1, "/registry/minions/": 2**62}
        for prefix, size in own.items():
            self.call(f"keep set --prefix {prefix} --age forever --max-bytes {size}")
        self.assertIn("give --max-bytes a size",
                      self.call("keep set --kubernetes --age 1d --max-bytes unlimited", 128).stderr)
        for _ in range(2):
            self.call("keep set --kubernetes --age forever -y")
            self.assertLessEqual(own.items(), budgets().items())
            self.assertGreater(budgets()["/registry/"], 2**60)


class Stratactl(Case):
    binary = STRATAD

    def setUp(self) -> None:
        self.member = self.enterContext(server.Server(self.binary, level="3.5"))
        self.write_story()

    def command(self, line: str) -> list[str]:
        return [STRATACTL, "--endpoints", self.member.endpoint, "--command-timeout=60s", *shlex.split(line)]

    def on_terminal(self, line: str, until: str = "") -> str:
        """What a person sees, until the command ends or has printed `until`."""
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        said = ""
        with subprocess.Popen(self.command(line), stdin=subprocess.DEVNULL, stdout=terminal, stderr=terminal,
                              env=server.clean_environment()) as process:
            os.close(terminal)
            with contextlib.suppress(OSError):  # the command has closed the terminal
                while not (until and until in said):
                    said += os.read(screen, 4096).decode()
            process.kill()
        return said

    def test_selections(self) -> None:
        self.check_healthy_selections()
        self.check_selections()
        self.assertIn("Did you mean --prefix conf/?", self.call("limit set --prefix Conf/ --keys 9").stderr)
        self.assertEqual(self.call("limit set --prefix cont/ --keys 9").stderr, "")
        self.assertRegex(self.call("undo --exact conf/color --exact conf/sise --to 3 -y", 1).stderr,
                         r"^Error: no key matches conf/sise, .* Did you mean conf/size\?\n$")
        self.assertEqual(self.call("get conf/color --print-value-only").stdout, "red\n")
        self.check_deleted_keys()

    def test_an_undo_of_unknown_keys_fails(self) -> None:
        self.check_an_undo_of_unknown_keys_fails()

    def test_authors(self) -> None:
        self.check_authors()

    def test_spellings(self) -> None:
        self.check_spellings()
        self.assertIn("\tput\n", self.call("set a b", 1).stderr)
        self.assertIn("\tundo\n\tsnapshot restore\n", self.call("restore", 1).stderr)

    def test_budgets(self) -> None:
        self.check_budgets()

    def test_the_commands_of_etcdctl_hint_only_to_a_person(self) -> None:
        for line, printed in ("get conf/", ""), ("del conf/", "0\n"):
            done = self.call(line)
            self.assertEqual((done.stdout, done.stderr), (printed, ""))
        for line in "get conf/", "del conf/", "watch conf/":
            self.assertIn("Did you mean --prefix conf/,", self.on_terminal(line, until="?"))
        self.assertEqual(self.on_terminal("get conf/size"), "conf/size\r\n1\r\n")
        self.assertEqual(self.on_terminal("del conf/size"), "1\r\n")

    def test_a_value_without_its_quotes_is_refused(self) -> None:
        self.assertIn("put quotes around", self.call("put greeting hello world", 128).stderr)
        self.assertEqual(self.call("get greeting").stdout, "")
        self.call("put greeting 'hello world'")

    def test_a_hint_names_only_keys_that_the_user_may_read(self) -> None:
        for line in ("put Conf/secret 1 --by eve", "put conf-secret 1", "user add root:pw", "user grant-role root root",
                     "user add app:pw", "role add app", "role grant-permission app readwrite conf/ --prefix",
                     "role grant-permission app read conf-secrets", "user grant-role app app", "auth enable"):
            self.call(line)
        self.assertIn("Conf/secret", self.call("--user root:pw history conf/secret").stderr)
        for line in "history {}", "diff {} --since 2", "get {} --at 4", "undo {} --to 2 --dry-run":
            self.assertIn("Did you mean conf/color?",
                          self.call("--user app:pw " + line.format("conf/Color"), None).stderr)
            for key in "conf/secret", "conf-secrets":
                said = self.call("--user app:pw " + line.format(key), None).stderr
                self.assertIn("no key", said)
                self.assertNotRegex(said, "Did you mean|Conf/")
        self.assertNotIn("eve", self.call("--user app:pw history --prefix conf/ --made-by Eve").stderr)

    def test_a_slip_far_from_its_key(self) -> None:
        for first in range(0, 3000, 100):
            puts = "".join(f"put b{number} 1\n" for number in range(first, first + 100))
            subprocess.run(self.command("txn"), input=f"\n{puts}\n\n", text=True, check=True, capture_output=True,
                           env=server.clean_environment())
        self.assertIn("Did you mean conf/color?", self.call("history CONF/COLOR").stderr)
        self.assertIn("Did you mean b2500?", self.call("history b2500x").stderr)

    def test_with_etcd(self) -> None:
        self.member = self.enterContext(server.Server(server.ETCD_3_5, level="3.5"))
        self.write_story()
        self.check_slips(["history {}", "diff {} --since 2", "undo {} --to 2 -y"], KEY_SLIPS)
        self.check_an_undo_of_unknown_keys_fails()


class Stratautl(Case):
    get = "get {}"

    def setUp(self) -> None:
        self.root = server.scratch("strata-slips-")
        self.addCleanup(shutil.rmtree, self.root)
        self.store = self.root / "data"
        self.write_story("--create")

    def command(self, line: str) -> list[str]:
        return [STRATAUTL, "db", *shlex.split(line), str(self.store)]

    def test_selections(self) -> None:
        self.check_healthy_selections()
        self.check_selections()
        self.check_slips(["history {}", "get {} --at 4", "del {}"], KEY_SLIPS)
        self.check_slips(["keys --prefix {}", "del --prefix {}", "export --prefix {}", "export --history --prefix {}"],
                         PREFIX_SLIPS)
        self.check_deleted_keys()

    def test_an_undo_of_unknown_keys_fails(self) -> None:
        self.check_an_undo_of_unknown_keys_fails()

    def test_authors(self) -> None:
        self.check_authors()

    def test_spellings(self) -> None:
        self.check_spellings()

    def test_budgets(self) -> None:
        self.check_budgets()

    def test_a_day_includes_its_first_instant(self) -> None:
        days = ["2024-03-01", "2024-03-02", "2024-03-03"]
        table = self.root / "table.jsonl"
        table.write_text("".join(json.dumps({"key": day, "value": "1", "time": f"{day}T00:00:00Z"}) + "\n"
                                 for day in days))
        self.store = self.root / "imported"
        self.call(f"import --history {table}")
        for span, expected in {**{f"--since {day} --until {day}": [day] for day in days},
                               f"--since {days[1]}": days[1:],
                               f"--since {days[0]} --until {days[1]}": days[:1],
                               f"--since {days[1]}T00:00:00Z": days[2:]}.items():
            for line in "history", "diff --keys-only", "revert --dry-run":
                listed = re.findall(r"(?:added|delete) +(2024\S+)$", self.call(f"{line} {span}").stdout, re.MULTILINE)
                self.assertEqual(sorted(listed), expected, f"{line} {span}")


if __name__ == "__main__":
    unittest.main()
