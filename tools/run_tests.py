#!/usr/bin/python3 -u
"""Builds and runs tests, and counts them.

    run_tests.py [BAZEL_FLAG]... TARGET...    runs these targets
    run_tests.py --all [BAZEL_FLAG]...        runs the ordinary tests, and then each stage of tests/long_tests.ini

$TESTS_DEADLINE is a time in seconds since 1970. If it is set, a stage starts only if it can end before that time.
At the end, also after Ctrl-C, this prints the stages that it left out, and the summary of build/count_tests.py.
"""
import configparser
import dataclasses
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time

TOP = pathlib.Path(__file__).resolve().parents[1]
BAZEL = os.environ.get("BAZEL", "bazel")

# Two concurrent compilations of PROBE take PROBE_SECONDS on the machine that timed the stages.
PROBE = 'std::regex pattern("a");'
PROBE_SECONDS = 5.0
# A stage that overruns the deadline fails the run, so its estimate allows for a machine that becomes busy.
MARGIN = 1.4


@dataclasses.dataclass
class Stage:
    name: str
    seconds: int
    flags: list[str]
    targets: list[str]


def read_stages() -> list[Stage]:
    file = configparser.ConfigParser(interpolation=configparser.ExtendedInterpolation())
    file.read_string((TOP / "tests/long_tests.ini").read_text(encoding="utf-8"))
    return [Stage(name, int(file[name]["seconds"]), file[name].get("flags", "").split(), file[name]["targets"].split())
            for name in file.sections()]


def ordinary_targets(stages: list[Stage]) -> list[str]:
    """Every target that no stage has. A stage with flags repeats tests in another build, so it takes none away."""
    return ["//...", *(f"-{target}" for stage in stages if not stage.flags for target in stage.targets)]


def slowdown() -> float:
    """How many times as long as on the machine that timed the stages a stage takes here, at least 1.

    The earlier part of the run cannot tell, because it is quick on any machine that has its files in a cache.
    """
    command = f"echo '{PROBE}' | g++ -std=c++23 -O2 -include regex -x c++ -S - -o /dev/null"
    began = time.monotonic()
    subprocess.run(f"{command} & {command}; wait", shell=True, check=False)
    taken = time.monotonic() - began
    print(f"The probe of this machine's speed took {taken:.1f} s; the stages were timed at {PROBE_SECONDS} s.")
    return max(1, taken / PROBE_SECONDS)


class Run:
    """A series of Bazel's test runs, with one summary."""

    def __init__(self, scratch: pathlib.Path) -> None:
        self.scratch = scratch
        self.events: list[pathlib.Path] = []
        self.left_out: list[str] = []
        self.failed = self.interrupted = False
        # With micromamba, `make setup` installs all that it offers, so no test may skip for lack of a program.
        self.set_up = shutil.which("micromamba") is not None
        # Bazel gets the same signal, and stops by itself.
        signal.signal(signal.SIGINT, self.interrupt)

    def interrupt(self, *_: object) -> None:
        self.failed = self.interrupted = True

    def test(self, name: str, arguments: list[str]) -> None:
        self.events.append(self.scratch / name)
        # Bazel must not reuse the result of a test that skipped without micromamba.
        flags = [] if self.set_up else ["--test_env=WITHOUT_CONDA_PROGRAMS=1"]
        flags.append(f"--build_event_json_file={self.events[-1]}")
        began = time.monotonic()
        # Compilers finish first: beside them, the members of a test's cluster miss their heartbeats.
        self.bazel("build", *flags, *arguments)
        built = time.monotonic()
        self.bazel("test", *flags, *arguments)
        print(f"{name}: the build took {built - began:.0f} s, and the tests {time.monotonic() - built:.0f} s.")

    def bazel(self, *arguments: str) -> None:
        if not self.interrupted and subprocess.run([BAZEL, *arguments], cwd=TOP, check=False).returncode != 0:
            self.failed = True

    def test_all(self, flags: list[str], deadline: float | None) -> None:
        stages = read_stages()
        self.test("ordinary", [*flags, "--", *ordinary_targets(stages)])
        factor = MARGIN * slowdown() if deadline else 0
        for stage in stages:
            if self.interrupted:
                self.leave_out(stage, "the run was stopped")
            elif deadline and stage.seconds * factor > (left := deadline - time.time()):
                self.leave_out(stage, f"it may need {stage.seconds * factor:.0f} s, and {left:.0f} s were left")
            else:
                self.test(stage.name, [*flags, *stage.flags, *stage.targets])

    def leave_out(self, stage: Stage, reason: str) -> None:
        self.left_out.append(f"left out: the stage {stage.name}, because {reason}: {' '.join(stage.targets)}")

    def summarize(self) -> int:
        for line in self.left_out:
            print(line)
        count = [sys.executable, TOP / "tools/build/count_tests.py", *filter(pathlib.Path.exists, self.events)]
        counted = subprocess.run([*map(str, count), *(["--set-up"] if self.set_up else [])], check=False)
        return 1 if self.failed or counted.returncode != 0 else 0


def main(arguments: list[str]) -> int:
    with tempfile.TemporaryDirectory() as scratch:
        run = Run(pathlib.Path(scratch))
        if arguments[:1] == ["--all"]:
            deadline = os.environ.get("TESTS_DEADLINE")
            run.test_all(arguments[1:], float(deadline) if deadline else None)
        else:
            run.test("tests", arguments)
        return run.summarize()


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
