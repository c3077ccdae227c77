"""tools/run_tests.py chooses and counts the stages of a run, with the real Bazel in a small workspace."""
import os
import pathlib
import shutil
import subprocess
import tempfile
import time
import unittest

import tree

TESTS = ("ordinary", "slow", "slowest")
BUILD = f'[sh_test(name = name, srcs = ["test.sh"], args = [name], tags = ["external"]) for name in {TESTS}]\n'
# A test fails if $BROKEN is its name followed by the variant of the build.
SCRIPT = '#!/bin/sh\n[ "$1$VARIANT" != "$BROKEN" ]\n'
STAGES = """
[days]
seconds = 100000
targets = //tests:slowest

[seconds]
seconds = 1
targets = //tests:slow

[variant]
seconds = 1
flags = --test_env=VARIANT=-variant
targets = //tests:ordinary
"""


class RunTestsTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        work = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.top = work / "workspace"
        stubs = "".join(f'local_repository(name = "{name}", path = "{tree.root()}/tools/third_party/bazel/{name}")\n'
                        for name in ("rules_cc", "rules_java", "remote_coverage_tools"))
        startup = tree.read(tree.root(), ".bazelrc").split("\n\n")[0]
        files = {"WORKSPACE": stubs, ".bazelrc": f"{startup}\nstartup --output_base={work}/output\n",
                 "tests/BUILD.bazel": BUILD, "tests/test.sh": SCRIPT, "tests/long_tests.ini": STAGES}
        files |= {name: tree.read(tree.root(), name) for name in ("tools/run_tests.py", "tools/build/count_tests.py")}
        for name, text in files.items():
            (cls.top / name).parent.mkdir(parents=True, exist_ok=True)
            (cls.top / name).write_text(text)
            (cls.top / name).chmod(0o755)
        bazel = shutil.which("bazel", path="/usr/bin:" + os.environ["PATH"])
        cls.environment = {**os.environ, "BAZEL": bazel, "HOME": str(work)}
        cls.environment.pop("TESTS_DEADLINE", None)
        cls.addClassCleanup(subprocess.run, [bazel, "clean", "--expunge"], cwd=cls.top, env=cls.environment,
                            capture_output=True)

    def run_all(self, seconds_left=None, broken=""):
        """Returns the exit status, and the lines that name what failed or was left out, with the count."""
        deadline = {} if seconds_left is None else {"TESTS_DEADLINE": str(time.time() + seconds_left)}
        done = subprocess.run([self.top / "tools/run_tests.py", "--all", f"--test_env=BROKEN={broken}"],
                              env=self.environment | deadline, text=True, capture_output=True)
        print(done.stderr, done.stdout)
        *lines, count = done.stdout.splitlines()
        return done.returncode, [line for line in lines if line.startswith(("left out:", "failed:"))] + [count]

    def test_without_a_deadline_each_test_runs_once_in_each_of_its_builds(self):
        self.assertEqual((0, ["4 passed, 0 failed, 0 skipped"]), self.run_all())

    def test_a_stage_that_cannot_end_in_time_is_named_and_later_ones_run(self):
        status, (left_out, count) = self.run_all(seconds_left=10000)
        self.assertRegex(left_out, r"the stage days, because it may need \d+ s, and \d+ s were left: //tests:slowest$")
        self.assertEqual((0, "3 passed, 0 failed, 0 skipped"), (status, count))

    def test_the_ordinary_tests_run_however_late_it_is(self):
        status, lines = self.run_all(seconds_left=0)
        self.assertEqual((0, 3, "1 passed, 0 failed, 0 skipped"), (status, len(lines[:-1]), lines[-1]))

    def test_a_failure_in_either_part_fails_the_run(self):
        for broken, label in (("ordinary", "//tests:ordinary"), ("slow", "//tests:slow (seconds)"),
                              ("ordinary-variant", "//tests:ordinary (variant)")):
            with self.subTest(broken):
                self.assertEqual((1, [f"failed: {label}", "3 passed, 1 failed, 0 skipped"]),
                                 self.run_all(broken=broken))


if __name__ == "__main__":
    unittest.main(buffer=True)
