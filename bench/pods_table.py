"""The tables of docs/benchmarks.md about a large store of pods. `stratabench run large` measures them."""
import argparse
from collections.abc import Callable

from server_tables import number, resumable
from tables import table

# The median of each metric, by step.
Steps = dict[str, dict[str, float]]
STEPS = "list,compactions,restart,backup,restore,join,copy,codec"
COMPRESSION = "--backend-compression=zstd"
# The steps that run under the write load.
LOADED = {"steady": "nothing else", "list": "the list", "first compaction": "the first compaction",
          "next compaction": "the next compaction", "restart": "a follower's restart", "backup": "the backup",
          "restore": "the restore", "join": "the join"}


def metric(step: str, name: str) -> Callable[[Steps], float]:
    return lambda steps: steps[step][name]


ROWS: dict[str, Callable[[Steps], float]] = {
    "Database after the fill, MiB": metric("fill", "database"),
    "Restart after kill -9, s": metric("restart", "time"),
    "A new member joins, s": metric("join", "time"),
    "Restore, until it serves, s": metric("restore", "time"),
    "Floor: a copy of the database file, s": metric("copy", "time"),
    "Floor: one core compresses the values, s": metric("codec", "time"),
    "Backup, s": metric("backup", "time"),
    "Floor: its bytes at the copy's rate, s": lambda steps: steps["backup"]["file"] / steps["copy"]["rate"],
    "Floor: one core decompresses the values, s": metric("codec", "time to decompress"),
    "First compaction after a start, % of CPU time": metric("first compaction", "CPU share"),
    "First compaction after a start, % of bytes written": metric("first compaction", "written share"),
    "Next compaction, % of CPU time": metric("next compaction", "CPU share"),
    "Next compaction, % of bytes written": metric("next compaction", "written share"),
    "List of everything, MiB/s": metric("list", "rate"),
    "Peak private memory in the list, MiB": metric("list", "peak memory"),
}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--pods-size", nargs="+", default=["2GB"], help="Strata's stores of pods, before compression")
    parser.add_argument("--pods-etcd-size", nargs="*", default=["2GB"], help="etcd's; each needs four times the space")
    parser.add_argument("--pods-rate", type=int, default=1000, help="updates a second during the steps")
    parser.add_argument("--pods-members", type=int, default=1)
    parser.add_argument("--pods-memory", help="each member's memory limit, such as 8GiB; needs --cgroup")


def run(args: argparse.Namespace, program: str, flags: str, size: str) -> Steps:
    limit = [f"--memory-limit={args.pods_memory}", f"--cgroup={args.cgroup}"] if args.pods_memory else []
    return resumable(args, program, "run", "large", f"--server={program} {flags}".strip(), f"--size={size}",
                     "--history=50%", f"--rate={args.pods_rate}", f"--members={args.pods_members}", f"--steps={STEPS}",
                     f"--compact-every={args.compact_seconds}s", f"--warm-up={args.seconds}s", "--command-timeout=60s",
                     *limit)


def writes(found: dict[str, float]) -> str:
    troubles = [f"{name}: {found[name]:,.0f}" for name in ("elections", "failed writes") if found[name]]
    return number(found["write p99"]) + (f" ({', '.join(troubles)})" if troubles else "")


def measure(args: argparse.Namespace) -> str:
    columns = {f"Strata, {size}": run(args, args.stratad, COMPRESSION, size) for size in args.pods_size}
    if args.etcd:
        columns |= {f"etcd, {size}": run(args, args.etcd, "", size) for size in args.pods_etcd_size}
    # etcd does not compress, so the codec is no floor for it.
    rows = [[title, *("-" if "one core" in title and name.startswith("etcd") else number(value(steps))
                      for name, steps in columns.items())] for title, value in ROWS.items()]
    during = [[title, *(writes(steps[step]) for steps in columns.values())] for step, title in LOADED.items()
              if all("write p99" in steps[step] for steps in columns.values())]
    members = "One member" if args.pods_members == 1 else f"{args.pods_members} members"
    memory = f"{args.pods_memory} of memory each" if args.pods_memory else "no memory limit"
    return (table(rows, ["Pods, half of them history", *columns]) + "\n\n"
            + table(during, ["The writes' p99 in ms, during", *columns]) + "\n\n"
            + f"{members}, {memory}, {args.pods_rate:,} updates a second, and a compaction every "
            + f"{args.compact_seconds:g} s. Strata has `{COMPRESSION}`.\n"
            + "Any election or failed write is shown next to the p99.")
