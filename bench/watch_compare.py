#!/usr/bin/env python3
"""Watches stratad and etcd in turn, each on a fresh directory, several
rounds; prints the figures (the median of the rounds) beside the targets.

  bazel build -c opt //cmd:stratad //bench:watch_bench //bench:stratabench //bench:echo_server
  bench/watch_compare.py              # --rounds 3 --scale 1 for figures of record

--scale 0.1 makes a tenth of the watchers, the history and the time. The floor is the
processor time of a bare sync and of a bare echo that comes alone: what a put costs at
least, before its event, while puts are too few to share either.
"""
import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time

import put_load
import server_process as common
from server_tables import stratabench
from tables import table

BENCH = common.TOP / "bazel-bin/bench/watch_bench"
ECHO = common.TOP / "bazel-bin/bench/echo_server"
RATE = 4000  # puts a second, of the cases that are not at full load
SYNCS = 2000
STRATAD = common.TOP / "bazel-bin/cmd/stratad"


def cases(scale):
    milliseconds = max(2000, int(10000 * scale))
    return {
        "1 key": ["--op=deliver", f"--watchers={int(1000 * scale)}", "--streams=100", "--rate=200",
                  f"--duration-ms={milliseconds}"],
        "distinct keys": ["--op=deliver", "--distinct-keys", f"--watchers={int(10000 * scale)}", "--streams=100",
                          f"--rate={RATE}", f"--duration-ms={milliseconds}"],
        "distinct keys, full load": ["--op=deliver", "--distinct-keys", f"--watchers={int(10000 * scale)}",
                                     "--streams=100", f"--rate={1 << 30}", "--duration-ms=3000"],
        "catch-up": ["--op=catch-up", "--streams=100", f"--history={int(500000 * scale)}", f"--rate={RATE}",
                     f"--duration-ms={milliseconds}"],
    }


def run(name, binary, flags, extra, directory):
    address = f"127.0.0.1:{common.free_port()}"
    command = [binary, *common.member_flags(directory, address), *extra]
    with common.Process(command, address, directory) as server:
        done = subprocess.run([str(BENCH), *flags, f"--target={address}", f"--server-pid={server.process.pid}"],
                              capture_output=True, text=True)
        if done.returncode:
            raise SystemExit(f"{name}: {done.stderr}")
        return json.loads(done.stdout)


def floor(args):
    """CPU time of a write with fdatasync, and of an echo, in us."""
    with tempfile.TemporaryFile(buffering=0, dir=args.scratch) as file:
        file.write(bytes(512 * SYNCS))
        os.fsync(file.fileno())
        before = time.process_time()
        for number in range(SYNCS):
            os.pwrite(file.fileno(), b"r" * 512, 512 * number)
            os.fdatasync(file.fileno())
        sync = (time.process_time() - before) * 1e6 / SYNCS
    echo = stratabench(args, "run", "put", f"--server=echo={ECHO}", f"--rate={RATE}", "--concurrency=256",
                       "--connections=1", "--keys=10000", "--rounds=1", "--duration=2s")
    return sync, echo["put", "echo"]["CPU time"]


def verdicts(found):
    """(what, ours, allowed, whether that is enough)."""
    for case, (ours, theirs) in found.items():
        rate = "events_per_cpu_second"
        yield f"{case}: events per CPU second, >= 5 of etcd's", ours[rate], 5 * theirs[rate], ours[rate] >= 5 * theirs[rate]
        memory = ours["anon_kib"], 0.4 * theirs["anon_kib"]
        yield f"{case}: memory, KiB, <= 0.4 of etcd's", *memory, memory[0] <= memory[1]
        if "alone_put_p99_us" in ours:
            alone = ours["alone_" + rate], 5 * theirs["alone_" + rate]
            yield f"{case} without puts: events per CPU second, >= 5 of etcd's", *alone, alone[0] >= alone[1]
            p99 = ours["put_p99_us"], 1.5 * ours["alone_put_p99_us"]
            yield f"{case}: put p99, us, <= 1.5 of without", *p99, p99[0] <= p99[1]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=1)
    parser.add_argument("--scale", type=float, default=1)
    parser.add_argument("--etcd", default=common.ETCD)
    parser.add_argument("--stratad", default=str(STRATAD))
    parser.add_argument("--cases", nargs="*")
    parser.add_argument("--json", help="a file for all results")
    args = put_load.parse_with_stratabench_flags(parser)
    found, samples = {}, {}
    for case, flags in cases(args.scale).items():
        if args.cases and case not in args.cases:
            continue
        sides = {"strata": [], "etcd": []}
        for _ in range(args.rounds):
            for name, binary, extra in (("strata", args.stratad, ["--log-level=error"]),
                                        ("etcd", args.etcd, ["--logger=zap", "--log-level=error"])):
                directory = tempfile.mkdtemp(prefix="strata-watch-bench-", dir=args.scratch)
                sides[name].append(run(name, binary, flags, extra, directory))
                print(case, name, json.dumps(sides[name][-1]), flush=True)
        samples[case] = sides
        found[case] = [{key: statistics.median(sample[key] for sample in sides[name]) for key in sides[name][0]}
                       for name in ("strata", "etcd")]
    rows = [(what, f"{ours:,.0f}", f"{allowed:,.0f}", "PASS" if good else "MISS")
            for what, ours, allowed, good in verdicts(found)]
    print(table(rows, ["target", "measured", "allowed", ""]))
    sync, echo = map(statistics.median, zip(*(floor(args) for _ in range(args.rounds))))
    print(f"floor at {RATE:,} puts a second: a sync {sync:.0f} us, an echo {echo:.0f} us; "
          f"{1e6 / (sync + echo):,.0f} of both per CPU second")
    if args.json:
        with open(args.json, "w", encoding="utf-8") as out:
            json.dump(samples, out, indent=1)
    return 0


if __name__ == "__main__":
    sys.exit(main())
