#!/usr/bin/env python3
"""Runs the property tests, the model tests and the simulators on fresh seeds: `make soak MINUTES=30`.

CI always uses the same seeds, so that its failures can be repeated. This looks for new ones. It stops
at the first failure, and prints the command that repeats it.
"""
import argparse
import collections
import itertools
import random
import subprocess
import sys
import time

PROCESSES = ("/usr/bin/python3 -B tests/correctness/whole/processes_test.py "
             "bazel-bin/tests/correctness/whole/processes bazel-bin/cmd/stratad")
# Shell commands, each a few seconds long. {seed} determines all that a run does, except for the timing of processes.
SUITES = {
    "btree": "RC_PARAMS=seed={seed} bazel-bin/engine/btree/btree_test --gtest_filter='*Property.*'",
    "index": "RC_PARAMS=seed={seed} bazel-bin/engine/index_file_test --gtest_filter='*Property.*'",
    "store model": "SEED={seed} bazel-bin/engine/store_model_test --gtest_filter='StoreModelTest.Agrees*'",
    "API model": "SEED={seed} bazel-bin/tests/library/api/api_test --gtest_filter='*EveryResultMatchesTheModel*'",
    "selections": "SEED={seed} bazel-bin/tests/library/api/api_test --gtest_filter='*SelectionModelTest*'",
    "archive model": "SEED={seed} bazel-bin/tests/backup/archive/model_test --gtest_filter='*ExactOrRefused'",
    "raft": "bazel-bin/raft/random_test --first={seed} --seeds=400 --gtest_filter='*InvariantsHold*'",
    "client": "SEED={seed} SEEDS=5 bazel-bin/tests/correctness/sim/client_test --gtest_filter='*OnceAndInOrder'",
    "group": "SEED={seed} SEEDS=100 bazel-bin/tests/group/simulation_test --gtest_filter='*InOneOrder'",
    "file faults": "SEED={seed} SEEDS=2 bazel-bin/tests/correctness/faults/sweep_test",
    "whole store": "bazel-bin/tests/correctness/whole/whole embedded --first={seed} --seeds=100",
    "whole cluster": "bazel-bin/tests/correctness/whole/whole cluster --first={seed} --seeds=40",
    **{f"processes, {site}": f"{PROCESSES} {site} --first={{seed}}" for site in ("archive", "standby", "postgres")},
    "three members": "bazel-bin/tests/correctness/sim/sim --first={seed} --seeds=4",
    "five members": "bazel-bin/tests/correctness/sim/sim --first={seed} --seeds=2 --members=5",
    "rejoin": "bazel-bin/tests/correctness/sim/sim --first={seed} --seeds=4 --auto-rejoin=1",
    "operator": "bazel-bin/tests/correctness/sim/sim --first={seed} --seeds=4 --operator=1",
}
TIMEOUT_S = 600
LAST_LINES = 40


def failure_of(command: str) -> str:
    """The end of the command's output if it fails or hangs; otherwise empty."""
    done = subprocess.run(["timeout", str(TIMEOUT_S), "sh", "-c", command], stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
    if done.returncode == 0:
        return ""
    return "\n".join([*done.stdout.splitlines()[-LAST_LINES:], f"exit status {done.returncode}"])


def soak(suites: dict[str, str], seconds: float) -> int:
    """Runs the suites in turn, each at least once. Returns the exit status."""
    began = time.monotonic()
    runs = collections.Counter[str]()
    for name, template in itertools.cycle(suites.items()):
        elapsed = time.monotonic() - began
        if elapsed >= seconds and len(runs) == len(suites):
            break
        seed = random.randrange(1, 1 << 31)
        print(f"{elapsed / 60:5.1f} of {seconds / 60:g} minutes: {name}, seed {seed}", flush=True)
        command = template.format(seed=seed)
        if failure := failure_of(command):
            print(f"{failure}\n\nTo repeat it:\n\n  {command}")
            return 1
        runs[name] += 1
    print("No failure. Runs: " + ", ".join(f"{name} {count}" for name, count in runs.items()))
    return 0


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("minutes", type=float)
    sys.exit(soak(SUITES, 60 * parser.parse_args().minutes))
