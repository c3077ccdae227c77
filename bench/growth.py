#!/usr/bin/env python3
"""What a large store costs beside one of a tenth of its keys: loads both, one after
the other, counts and pages through all keys, writes half of them again, compacts,
saves and restores a snapshot, lets a member join, shrinks the file and starts anew
after kill -9. Prints seconds, processor time and bytes read from the disk of each, and
by how much the processor time grew; what grew faster than the data is marked.

  bazel build -c opt //cmd/... //bench:server_bench
  bench/growth.py                    # 2 and 20 million keys: some 30 GB of disk
  bench/growth.py --keys 1000000     # a hundred thousand, and a million

The members get less memory than the data has bytes, the kernel's pages of their files
included, by a cgroup: this takes root. --memory-share=0 does without.
"""
import argparse
import contextlib
import importlib
import json
import pathlib
import resource
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

TOP = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TOP / "tests/harness"))
from processor_time import cpu_seconds  # noqa: E402

# mypy would take the folder bench/cluster for this module.
cluster: Any = importlib.import_module("cluster")

TIMES = 10  # as many keys in the large store as in the small one
KEY_BYTES, VALUE_BYTES = 32, 256
ROW_BYTES = KEY_BYTES + VALUE_BYTES + 32  # in the file
PAGE_KEYS = 10_000
OF_THE_PROGRAM = 128 << 20  # whatever it stores
HOURS_S = 6 * 3600
# A member that shrinks its file unasked does a part of that work during other steps.
FLAGS = ["--log-level=warn", f"--quota-backend-bytes={1 << 40}", "--snapshot-send-bytes-per-second=0",
         "--backend-auto-shrink-percent=0"]
# By how much a cost for each key may rise before it is marked: lookups in a tree of ten
# times the keys, and the noise of two runs.
ALLOWED = 1.3


class Cost(NamedTuple):
    seconds: float
    processor_seconds: float
    read_bytes: int  # from the disk, not from the kernel's pages

    def since(self, before: "Cost") -> "Cost":
        return Cost(self.seconds - before.seconds, self.processor_seconds - before.processor_seconds,
                    self.read_bytes - before.read_bytes)

    def cells(self) -> str:
        return f"{self.seconds:,.2f} | {self.processor_seconds:,.3f} | {self.read_bytes / 1e6:,.0f}"


class Memory:
    """A cgroup whose processes have so many bytes."""

    def __init__(self, size: int) -> None:
        hierarchy = pathlib.Path("/sys/fs/cgroup")
        older = (hierarchy / "memory").is_dir()
        try:
            self.folder = pathlib.Path(tempfile.mkdtemp("", "strata-", hierarchy / "memory" if older else hierarchy))
            (self.folder / ("memory.limit_in_bytes" if older else "memory.max")).write_text(str(size))
        except OSError as error:
            raise SystemExit(f"no limit of memory: {error}; run it as root, or with --memory-share=0") from None
        self.wrap = ["sh", "-c", f'echo $$ > {self.folder}/cgroup.procs && exec "$@"', "sh"]

    def close(self) -> None:
        """Once the last of its processes is gone."""
        cluster.wait("the end of all", lambda: not (self.folder / "cgroup.procs").read_text(encoding="utf-8"))
        self.folder.rmdir()


def cost_of_tools() -> Cost:
    """So far, of all commands that have ended."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return Cost(time.monotonic(), used.ru_utime + used.ru_stime, used.ru_inblock * 512)


def cost_of(pid: int) -> Cost:
    """So far, of a process that runs."""
    counts = dict(line.split(": ") for line in pathlib.Path(f"/proc/{pid}/io").read_text(encoding="utf-8").splitlines())
    return Cost(time.monotonic(), cpu_seconds(pid), int(counts["read_bytes"]))


class Store:
    """One size of store, and what each step took there."""

    def __init__(self, args: argparse.Namespace, keys: int, wrap: list[str]) -> None:
        self.args, self.keys, self.wrap = args, keys, wrap
        self.found: dict[str, Cost] = {}  # by step
        self.cluster = cluster.Cluster([args.stratad], flags=FLAGS)
        self.member = self.cluster.members[0]
        self.member.wrap = wrap

    def step(self, name: str, work: Callable[[], Any], tool: bool = False) -> Any:
        """Measures a member's part in the work, or, of a tool that works by itself, the tool's."""
        def so_far() -> Cost:
            return cost_of_tools() if tool else cost_of(self.member.process.pid)
        print(f"{self.keys:,} keys: {name}", end="", file=sys.stderr, flush=True)
        before = so_far()
        result = work()
        self.found[name] = so_far().since(before)
        print(": {:,.2f} s, {:,.2f} s of CPU time".format(*self.found[name]), file=sys.stderr)
        return result

    def bench(self, op: str, *flags: str) -> None:
        subprocess.run([self.args.bench, f"--op={op}", f"--target={self.member.endpoint}", f"--keys={self.keys}",
                        f"--key-bytes={KEY_BYTES}", f"--value-bytes={VALUE_BYTES}", "--warm-up-ms=0",
                        f"--duration-ms={HOURS_S * 1000}", *flags], check=True, stdout=subprocess.DEVNULL)

    def ctl(self, *command: str) -> str:
        call = [self.args.stratactl, f"--endpoints={self.member.endpoint}", f"--command-timeout={HOURS_S}s", *command]
        return subprocess.run(call, check=True, stdout=subprocess.PIPE, text=True).stdout

    def revision(self) -> int:
        return int(json.loads(self.ctl("get", "none", "-w", "json"))["header"]["revision"])

    def start_again(self) -> None:
        self.member.launch()
        self.bench("get", "--calls=1", "--wait-for-ready")

    def join(self) -> None:
        learner = self.cluster.new_member(self.args.stratad, "joining")
        added = json.loads(self.ctl("member", "add", learner.name, f"--peer-urls={learner.peer_url}", "--learner",
                                    "-w", "json"))
        learner.initial, learner.state = self.cluster.initial_cluster([self.member, learner]), "existing"
        with limited(self.args.memory_share, self.keys) as learner.wrap, contextlib.closing(learner):
            learner.launch()
            newest = self.revision()

            def has_all() -> bool:
                if not (learner.running() and self.member.running()):
                    raise SystemExit("a member has ended: had it too little memory? See dmesg")
                status = learner.status()
                return bool(status and status["header"].get("revision") == newest)
            learner.wait("all keys", has_all, HOURS_S)
            self.ctl("member", "remove", f"{added['member']['ID']:x}")

    def measure(self) -> None:
        fast = "--outstanding=512", "--connections=32"
        pages = max(2, self.keys // PAGE_KEYS)
        saved, restored = self.member.root / "saved.db", self.member.root / "restored"
        self.step("load", lambda: self.bench("fill", *fast))
        self.step("count all, 1,000 times", lambda: self.bench("count", "--calls=1000"))
        self.step("page through", lambda: self.bench("scan", "--outstanding=1", f"--range-keys={self.keys // pages}",
                                                     f"--calls={pages}"))
        self.step("write half of them again", lambda: self.bench("put", *fast, f"--calls={self.keys // 2}"))
        self.step("compact", lambda: self.ctl("compact", str(self.revision()), "--physical"))
        self.step("save a snapshot", lambda: self.ctl("snapshot", "save", str(saved)))
        self.step("restore it", lambda: subprocess.run(
            [*self.wrap, self.args.stratautl, "snapshot", "restore", str(saved), f"--data-dir={restored}"],
            check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL), tool=True)
        saved.unlink()
        shutil.rmtree(restored)
        self.step("a member joins", self.join)
        self.step("shrink", lambda: self.ctl("defrag"))
        self.member.kill()
        nothing = Cost(time.monotonic(), 0, 0)
        self.start_again()
        self.found["start after kill -9"] = cost_of(self.member.process.pid).since(nothing)


@contextlib.contextmanager
def limited(share: float, keys: int) -> Iterator[list[str]]:
    """What runs a command with its share of memory."""
    if not share:
        yield []
        return
    memory = Memory(OF_THE_PROGRAM + int(keys * ROW_BYTES * share))
    try:
        yield memory.wrap
    finally:
        memory.close()


def measured(args: argparse.Namespace, keys: int) -> dict[str, Cost]:
    with limited(args.memory_share, keys) as wrap:
        store = Store(args, keys, wrap)
        with store.cluster:
            store.measure()
    return store.found


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, default=20_000_000, help="of the large store")
    parser.add_argument("--memory-share", type=float, default=0.4, help="of the data's size; 0: no limit")
    for name, path in (("stratad", "cmd/stratad"), ("stratactl", "cmd/stratactl"), ("stratautl", "cmd/stratautl"),
                       ("bench", "bench/server_bench")):
        parser.add_argument(f"--{name}", default=str(TOP / "bazel-bin" / path))
    return parser.parse_args()


def main() -> int:
    args = parse()
    small, large = measured(args, args.keys // TIMES), measured(args, args.keys)
    heads = (f"{keys:,} keys, s | CPU time, s | read, MB" for keys in (args.keys // TIMES, args.keys))
    print(f"| | {' | '.join(heads)} | grew by | |")
    print(f"|---|{'---:|' * 7}---|")
    faults = 0
    for name, cost in small.items():
        grown = large[name].processor_seconds / cost.processor_seconds
        fault = grown > TIMES * ALLOWED and large[name].processor_seconds > 1
        faults += fault
        print(f"| {name} | {cost.cells()} | {large[name].cells()} | {grown:.1f} "
              f"| {'**faster than the data**' if fault else ''} |")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
