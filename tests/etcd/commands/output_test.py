"""A program whose output cannot be written says so and fails."""
import subprocess
import unittest

from programs import STRATACTL, STRATAD, STRATAUTL, run, server, start_member

CAUSES = {">/dev/full": "No space left on device", ">&-": "Bad file descriptor"}


class OutputTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.member = start_member(STRATAD)
        cls.addClassCleanup(cls.member.close)
        cls.member.put("small", "v")
        cls.member.put("large", "v" * 100_000)
        cls.ctl = [STRATACTL, f"--endpoints={cls.member.endpoint}"]

    def check_fails(self, *command: object) -> None:
        for redirection, cause in CAUSES.items():
            with self.subTest(command=command, redirection=redirection):
                done = run("sh", "-c", f'exec "$@" {redirection}', "sh", *command)
                self.assertEqual((done.returncode, done.stderr),
                                 (1, f"Error: cannot write to standard output: {cause}\n"))

    def test_commands_that_end(self) -> None:
        saved = self.member.root / "saved.db"
        self.member.must("snapshot", "save", str(saved))
        for command in ([*self.ctl, "get", "small"], [*self.ctl, "get", "large"], [STRATACTL, "completion", "bash"],
                        [STRATAUTL, "snapshot", "status", saved], [STRATAUTL, "db", "dump", saved, "-w", "json"],
                        [STRATAD, "--version"], [STRATAD, "--help"], [STRATAD, "gateway", "start", "--help"]):
            self.check_fails(*command)

    def test_streams_end(self) -> None:
        lease = self.member.must("lease", "grant", "600").split()[1]
        self.check_fails(*self.ctl, "watch", "small", "--rev=1")
        self.check_fails(*self.ctl, "lease", "keep-alive", lease)

    def test_a_lock_and_a_leadership_are_released(self) -> None:
        self.check_fails(*self.ctl, "lock", "held", "--ttl=600")
        self.check_fails(*self.ctl, "elect", "held", "proposal")
        self.assertEqual(self.member.must("get", "held", "--prefix"), "")

    def test_no_output_is_no_failure(self) -> None:
        done = subprocess.run(["sh", "-c", 'exec "$@" >&-', "sh", *self.ctl, "get", "missing"],
                              env=server.clean_environment(), timeout=60, check=False)
        self.assertEqual(done.returncode, 0)


if __name__ == "__main__":
    unittest.main()
