"""The workload on real processes: processes_test.py PROCESSES STRATAD [SITE [OPTION]...]

Without a site, it runs one seed of each, concurrently. To run others:

    bazel run //tests/correctness/whole:processes_test -- standby --first=100 --seeds=20 --keep-going
"""
import concurrent.futures
import os
import pathlib
import shutil
import subprocess
import sys

sys.path[:0] = [str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness")]

import server

PROCESSES, STRATAD = (os.path.abspath(path) for path in sys.argv[1:3])
# These draw purges, rules and compactions.
SEEDS = {"archive": 600, "standby": 500, "postgres": 604}


def passes(arguments: list[str]) -> bool:
    """After a violation, the servers' directories and logs stay."""
    scratch = server.scratch("strata-whole-")
    environment = {name: value for name, value in server.clean_environment().items() if not name.startswith("PG")}
    environment["STRATA_WHOLE_MACHINE"] = f"{STRATAD}\n{scratch}\n{server.free_port()} {server.free_port()}"
    with subprocess.Popen([PROCESSES, *arguments], env=environment, text=True, errors="replace",
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as program:
        # The script that runs PostgreSQL has this pipe too, so the loop also waits until that has stopped.
        for line in program.stdout or []:
            print(f"{arguments[0]}: {line}", end="", flush=True)
    if program.returncode == 0:
        shutil.rmtree(scratch)
        return True
    for log in sorted(scratch.glob("*/*.log")):
        print(f"--- {log}", *log.read_text(errors="replace").splitlines()[-10:], sep="\n")
    return False


def main() -> int:
    runs = [sys.argv[3:]] if sys.argv[3:] else [[site, f"--first={seed}"] for site, seed in SEEDS.items()]
    with concurrent.futures.ThreadPoolExecutor(len(runs)) as pool:
        return 0 if all(list(pool.map(passes, runs))) else 1


if __name__ == "__main__":
    sys.exit(main())
