"""The tables of docs/benchmarks.md about a large store of pods. `stratabench run large` measures them."""
import argparse
from collections.abc import Callable

from server_tables import number, resumable
from tables import table

# The median of each metric, by step.
Steps = dict[str, dict[str, float]]
OPTIONAL_STEPS = ("backup", "restore", "join", "copy", "codec")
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
    parser.add_argument("--pods-no-backup", nargs="*", default=[], metavar="SIZE",
                        help="those sizes that get no backup and no restore, which need space for the plain data")
    parser.add_argument("--pods-no-join", nargs="*", default=[], metavar="SIZE",
                        help="those sizes that get no new member, which may never catch up with a large etcd")
    parser.add_argument("--pods-rate", type=int, default=1000, help="updates a second during the steps")
    parser.add_argument("--pods-members", type=int, default=1)
    parser.add_argument("--pods-memory", help="each Strata member's memory limit, such as 8GiB; needs --cgroup")


def run(args: argparse.Namespace, program: str, flags: str, size: str) -> Steps:
    # etcd is meant to have its whole database in memory.
    is_limited = args.pods_memory and program != args.etcd
    limit = [f"--memory-limit={args.pods_memory}", f"--cgroup={args.cgroup}"] if is_limited else []
    steps = "list,compactions,restart"
    if size not in args.pods_no_backup:
        steps += ",backup,restore"
    if size not in args.pods_no_join:
        steps += ",join"
    if program != args.etcd:
        steps += ",copy,codec"  # the floors
    return resumable(args, program, "run", "large", f"--server={program} {flags}".strip(), f"--size={size}",
                     "--history=50%", f"--rate={args.pods_rate}", f"--members={args.pods_members}", f"--steps={steps}",
                     f"--compact-every={args.compact_seconds}s", f"--warm-up={args.seconds}s", "--command-timeout=60s",
                     *limit)


def cell(title: str, steps: Steps) -> str:
    try:
        return number(ROWS[title](steps))
    except KeyError as missing:
        if missing.args[0] not in OPTIONAL_STEPS:
            raise
        return "-"


def writes(found: dict[str, float] | None) -> str:
    if found is None:
        return "-"
    troubles = [f"{name}: {found[name]:,.0f}" for name in ("elections", "failed writes") if found[name]]
    return number(found["write p99"]) + (f" ({', '.join(troubles)})" if troubles else "")


def measure(args: argparse.Namespace) -> str:
    columns = {f"Strata, {size}": run(args, args.stratad, COMPRESSION, size) for size in args.pods_size}
    if args.etcd:
        columns |= {f"etcd, {size}": run(args, args.etcd, "", size) for size in args.pods_etcd_size}
    rows = [[title, *(cell(title, steps) for steps in columns.values())] for title in ROWS]
    during = [[title, *(writes(steps.get(step)) for steps in columns.values())] for step, title in LOADED.items()
              if all("write p99" in steps[step] for steps in columns.values() if step in steps)]
    members = "One member" if args.pods_members == 1 else f"{args.pods_members} members"
    memory = f"{args.pods_memory} of memory for Strata" if args.pods_memory else "no memory limit"
    return (table(rows, ["Pods, half of them history", *columns]) + "\n\n"
            + table(during, ["The writes' p99 in ms, during", *columns]) + "\n\n"
            + f"{members}, {memory}, {args.pods_rate:,} updates a second, and a compaction every "
            + f"{args.compact_seconds:g} s. Strata has `{COMPRESSION}`.\n"
            + "Any election or failed write is shown next to the p99.")
