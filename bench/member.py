#!/usr/bin/env python3
"""What one member does beside serving puts: a snapshot of a large store, leases
that end together, and renewals. Measures etcd and stratad in turn, prints a table
of targets, and writes .cache/bench/DATE-member.{md,json}.

  bazel build -c opt //cmd:stratad //bench:stratabench //bench:lease_bench
  bench/member.py
  bench/member.py --parts expire keep-alive --scale 0.1

--scale 0.1 makes a tenth of the store and of the leases. Figures move with the
machine's load: compare within a run only.
"""
import argparse
import datetime
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

import put_load
import server_process as base
from tables import table

TOP = base.TOP
PARTS = ["snapshot", "expire", "keep-alive"]
VALUE_BYTES, STORE_BYTES = 1000, 10**9
LEASES_ENDING, LEASES_RENEWED, LEASE_SECONDS = 10_000, 50_000, 15
PUTS_PER_SECOND = 4000
QUOTA = "--quota-backend-bytes=8000000000"


def new_member(name, binary, flags, directory):
    address = f"127.0.0.1:{base.free_port()}"
    member = base.Process([binary, *base.member_flags(directory, address), *flags], address, directory)
    member.name = name
    return member


class Run:
    def __init__(self, args):
        self.args = args
        self.found = {}  # server -> result -> number

    def ctl(self, member, *command):
        done = subprocess.run([self.args.etcdctl, f"--endpoints={member.address}", "--command-timeout=3600s", *command],
                              capture_output=True, text=True, env={**os.environ, "ETCDCTL_API": "3"})
        if done.returncode:
            raise SystemExit(f"{member.name}: etcdctl {' '.join(command)}: {done.stderr}")
        return done.stdout

    def revision(self, member):
        return json.loads(self.ctl(member, "get", "none", "-w", "json"))["header"]["revision"]

    def lease_command(self, member, op, leases, *flags):
        return [self.args.lease_bench, f"--op={op}", f"--target={member.address}",
                f"--leases={max(100, int(leases * self.args.scale))}", f"--server-pid={member.process.pid}", *flags]

    def puts_until(self, member, work):
        """The latencies of steady puts while `work` is done, and its result."""
        return put_load.puts_during(self.args, member.address, work, f"--rate={self.args.rate}", "--concurrency=256",
                                    f"--value-size={VALUE_BYTES}")

    def add_puts(self, member, name, puts):
        found = self.found[member.name]
        found[f"put p50 {name}, ms"], found[f"put p99 {name}, ms"] = puts.quantile_ms(0.5), puts.quantile_ms(0.99)

    # --- snapshot ---

    def snapshot(self, member):
        put_load.fill(self.args, member.address, self.args.keys, VALUE_BYTES)
        base.settle()
        quiet, _ = self.puts_until(member, lambda: time.sleep(self.args.seconds))
        self.add_puts(member, "alone", quiet)
        # In memory: where the client syncs a file of this size on the server's disk, that stops the disk for both.
        with tempfile.TemporaryDirectory(prefix="strata-member-snapshot-", dir=self.args.snapshot_scratch) as scratch:
            saved = pathlib.Path(scratch) / "saved.db"
            beside, seconds = self.puts_until(member, lambda: self.save(member, saved))
            self.add_puts(member, "during a snapshot", beside)
            found = self.found[member.name]
            found["snapshot, s"], found["snapshot, MB"] = seconds, saved.stat().st_size / 1e6
            found["snapshot is restored and equal"] = self.is_equal(member, saved, pathlib.Path(scratch) / "restored")

    def save(self, member, path):
        before = time.monotonic()
        self.ctl(member, "snapshot", "save", str(path))
        return time.monotonic() - before

    def is_equal(self, member, saved, directory):
        """Whether real etcd, on what etcdctl restored, has what the member had at that revision."""
        status = json.loads(self.ctl(member, "snapshot", "status", str(saved), "-w", "json"))
        peer = f"http://127.0.0.1:{base.free_port()}"
        self.ctl(member, "snapshot", "restore", str(saved), f"--data-dir={directory}", "--name=default",
                 f"--initial-advertise-peer-urls={peer}", f"--initial-cluster=default={peer}")
        flags = ["--logger=zap", "--log-level=error", QUOTA]
        with new_member("restored", self.args.etcd, flags, directory) as restored:
            revision = self.revision(restored)
            return int(revision == status["revision"]
                       and self.content(restored, revision) == self.content(member, revision))

    def content(self, member, revision):
        """Hash and number of the keys at a revision."""
        hashed = json.loads(self.ctl(member, "endpoint", "hashkv", f"--rev={revision}", "-w", "json"))
        counted = json.loads(self.ctl(member, "get", "", "--prefix", "--limit=1", f"--rev={revision}", "-w", "json"))
        return hashed[0]["HashKV"]["hash"], counted["count"]

    # --- leases ---

    def expire(self, member):
        quiet, _ = self.puts_until(member, lambda: time.sleep(self.args.seconds))
        self.add_puts(member, "alone", quiet)
        command = self.lease_command(member, "expire", LEASES_ENDING, f"--ttl={LEASE_SECONDS}")
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as leases:
            granted = leases.stdout.readline()
            if granted:
                time.sleep(max(0, json.loads(granted)["first_due_in_s"] - 1))
            beside, (out, errors) = self.puts_until(member, leases.communicate)
        if leases.returncode:
            raise SystemExit(f"{member.name}: {errors}")
        self.add_puts(member, "while leases end", beside)
        ended, found = json.loads(out), self.found[member.name]
        found["leases are due within, s"] = ended["due_within_s"]
        found["leases' keys go after their time, p50, s"] = ended["late_p50_s"]
        found["leases' keys go after their time, last, s"] = ended["late_max_s"]
        found["leases' keys gone too early"] = ended["early"]

    def keep_alive(self, member):
        command = self.lease_command(member, "keep-alive", LEASES_RENEWED, "--ttl=3600",
                                     f"--duration-ms={int(self.args.seconds * 1000)}")
        done = subprocess.run(command, capture_output=True, text=True)
        if done.returncode:
            raise SystemExit(f"{member.name}: {done.stderr}")
        renewed, found = json.loads(done.stdout), self.found[member.name]
        found["renewals of leases, 1/s"] = renewed["per_second"]
        found["renewal, server CPU us"] = renewed["server_cpu_us"]

    # --- all of them ---

    def measure(self, part, name, binary, flags):
        directory = tempfile.mkdtemp(prefix="strata-member-", dir=self.args.scratch)
        self.found.setdefault(name, {})
        with new_member(name, binary, flags, directory) as member:
            self.revision(member)  # waits until it serves
            {"snapshot": self.snapshot, "expire": self.expire, "keep-alive": self.keep_alive}[part](member)
        base.settle()
        print(f"{part} of {name} done", file=sys.stderr, flush=True)

    def targets(self):
        """(what, ours, what is asked for, whether that is enough)"""
        ours, theirs = self.found["strata"], self.found.get("etcd", {})

        def at_most(what, figure, allowed):
            if figure in ours:
                yield what, ours[figure], allowed, ours[figure] <= allowed

        def of_alone(figure, share):
            alone = ours.get("put p99 alone, ms", 0)
            return at_most(f"{figure}, <= {share} of alone", figure, share * alone)

        equal = ours.get("snapshot is restored and equal")
        if equal is not None:
            yield "the snapshot is restored by etcdctl and equal in etcd", equal, 1, equal == 1
        yield from of_alone("put p99 during a snapshot, ms", 2)
        yield from of_alone("put p99 while leases end, ms", 3)
        yield from at_most("the last key goes after its lease's time, s", "leases' keys go after their time, last, s", 2)
        yield from at_most("keys gone before their lease's time", "leases' keys gone too early", 0)
        cpu, rate = "renewal, server CPU us", "renewals of leases, 1/s"
        if cpu in ours and cpu in theirs:
            yield f"{cpu}, <= etcd's", ours[cpu], theirs[cpu], ours[cpu] <= theirs[cpu]
            yield f"{rate}, >= etcd's", ours[rate], theirs[rate], ours[rate] >= theirs[rate]

    def figures(self):
        names = list(dict.fromkeys(name for found in self.found.values() for name in found))
        rows = [(name, *(f"{found[name]:,.3f}" if name in found else "" for found in self.found.values()))
                for name in names]
        return table(rows, ["result", *self.found])


def parse():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS)
    parser.add_argument("--scale", type=float, default=1)
    parser.add_argument("--rate", type=int, default=PUTS_PER_SECOND, help="puts per second during the work")
    parser.add_argument("--seconds", type=float, default=10, help="of puts alone, and of renewals")
    parser.add_argument("--stratad", default=str(TOP / "bazel-bin/cmd/stratad"))
    parser.add_argument("--lease-bench", default=str(TOP / "bazel-bin/bench/lease_bench"))
    parser.add_argument("--etcd", default=shutil.which("etcd"))
    parser.add_argument("--etcdctl", default=shutil.which("etcdctl"))
    parser.add_argument("--only", choices=["strata", "etcd"], help="one of the two")
    parser.add_argument("--snapshot-scratch", default="/dev/shm",
                        help="directory for the client's snapshot, with room for it and what is restored of it "
                             "(4 GB at scale 1); on the server's disk its sync would hold up the puts")
    parser.add_argument("--note", default="", help="what a reader of the results should know")
    args = put_load.parse_with_stratabench_flags(parser)
    args.keys = max(1000, int(args.scale * STORE_BYTES / VALUE_BYTES))
    return args


def main():
    args = parse()
    about = {"command": " ".join(sys.argv), "machine": base.machine(), "commit": base.commit(),
             "date": datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%d %H:%M UTC")}
    if args.note:
        about["note"] = args.note
    run = Run(args)
    members = [("etcd", args.etcd, ["--logger=zap", "--log-level=error", QUOTA]),
               ("strata", args.stratad, ["--log-level=error", QUOTA])]
    separate = {}  # part -> server -> figures
    for part in args.parts:
        run.found = {}
        for name, binary, flags in members:
            if args.only in (None, name):
                run.measure(part, name, binary, flags)
        separate[part] = run.found
    text = ["# Snapshots and leases under load", "",
            f"{args.keys:,} keys with values of {VALUE_BYTES} bytes; {args.rate:,} puts per second; "
            f"{int(LEASES_ENDING * args.scale):,} leases that end, {int(LEASES_RENEWED * args.scale):,} that are renewed.",
            "", *(f"- {name}: {value}" for name, value in about.items())]
    targets = []
    for part, run.found in separate.items():
        met = list(run.targets()) if "strata" in run.found else []
        targets += met
        verdicts = [(what, f"{ours:.2f}", f"{asked:.2f}", "PASS" if good else "MISS") for what, ours, asked, good in met]
        text += ["", f"## {part}", "", table(verdicts, ["target", "measured", "required", ""]), "", run.figures()]
    text = "\n".join(text) + "\n"
    print(text)
    stem = args.out / (about["date"][:10] + "-member")
    stem.with_suffix(".md").write_text(text, encoding="utf-8")
    figures = {server: {f"{part}: {name}": value for part, found in separate.items()
                        for name, value in found.get(server, {}).items()} for server, _, _ in members}
    result = {**about, "title": "Snapshots and leases under load", "figures": {server: found for server, found in figures.items() if found},
              "targets": [target[:3] for target in targets]}
    stem.with_suffix(".json").write_text(json.dumps(result, indent=1) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
