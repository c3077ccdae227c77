"""The tables of docs/benchmarks.md that compare servers. stratabench measures them."""
import argparse
import dataclasses
import hashlib
import json
import pathlib
import shutil
import subprocess
import tempfile
from typing import Any

from tables import bullet, paragraph, table, with_unit

# The median of each metric, by workload and target.
Results = dict[tuple[str, str], dict[str, float]]
CLIENTS = {"grpc": "gRPC's", "strata": "Strata's"}
CLIENTS_OF_HEADLINE = 64
PODS_PER_NODE = 30
NODES_STEP = 1.25
KEPT_DAYS = 30
# The columns and the first three rows of the section "kubernetes".
PASSED, FAILED, SEARCH_CPU_TIME = "Largest load that passed", "Smallest load that failed", "CPU time per request"
PLAIN_SEARCH, ETCD_SEARCH = "Strata, one member", "etcd, one member"
KEPT_SEARCH = f"{PLAIN_SEARCH}, with {KEPT_DAYS} days of history"


def stratabench_report(args: argparse.Namespace, *words: str) -> Any:
    with tempfile.TemporaryDirectory(dir=args.scratch) as folder:
        output = pathlib.Path(folder, "report.json")
        command = [args.stratabench, *words, f"--json={output}"]
        if not any(word.startswith("--endpoints") for word in words):
            command.append(folder if words[0] == "disk" else f"--dir={folder}")
        done = subprocess.run(command, stdout=subprocess.PIPE, text=True)
        # Status 2 is a result: no step of a search has passed, a rate was missed, or the disk is slow.
        may_miss = any(word.startswith(("--find-max", "--rate", "disk")) for word in words)
        if done.returncode and not (done.returncode == 2 and may_miss):
            raise SystemExit(f"{' '.join(command)} exited with status {done.returncode}\n{done.stdout}")
        report = json.loads(output.read_text(encoding="utf-8"))
    with open(args.out / "stratabench.log", "a", encoding="utf-8") as log:
        log.write(done.stdout + "\n")
    return report


def stratabench(args: argparse.Namespace, *words: str) -> Results:
    return {(row["workload"], row["target"]): {name: metric["median"] for name, metric in row["metrics"].items()}
            for row in stratabench_report(args, *words)["summary"]}


def resumable(args: argparse.Namespace, program: str, *words: str) -> dict[str, dict[str, float]]:
    """The results of a long run on one server, by workload. --resume reuses those of an equal run."""
    identity = hashlib.sha256(" ".join(words).encode())
    for path in (program, args.stratabench):
        identity.update(pathlib.Path(shutil.which(path) or path).read_bytes())
    saved = args.out / f"{words[1]}-{identity.hexdigest()[:16]}.json"
    if not (args.resume and saved.exists()):
        results = {workload: metrics for (workload, _), metrics in stratabench(args, *words).items()}
        saved.write_text(json.dumps(results), encoding="utf-8")
    return dict(json.loads(saved.read_text(encoding="utf-8")))


def servers(args: argparse.Namespace) -> dict[str, str]:
    return {"Strata": args.stratad, **({"etcd": args.etcd} if args.etcd else {})}


def server_flags(programs: dict[str, str]) -> list[str]:
    return [f"--server={name}={program}" for name, program in programs.items()]


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.1f}" if value >= 10 else f"{value:.2f}"


@dataclasses.dataclass(frozen=True)
class Load:
    request: str
    members: int = 1
    in_flight: int = 64
    client: str = "grpc"
    value_bytes: int = 256
    tls: bool = False
    connections: int = 0  # stratabench's default

    def label(self) -> str:
        size = "" if self.value_bytes == 256 else f" of {self.value_bytes // 1000} KB"
        return f"{self.request.capitalize()}{size}" + (" over TLS" if self.tls else "")


CPU_COSTS = {"Put": Load("put"),
             "Get": Load("get"),
             f"Put, {CLIENTS_OF_HEADLINE} connections": Load("put", connections=CLIENTS_OF_HEADLINE),
             f"Get, {CLIENTS_OF_HEADLINE} connections": Load("get", connections=CLIENTS_OF_HEADLINE),
             "Put, three members": Load("put", 3),
             "Get, three members": Load("get", 3),
             "Put of 10 KB, three members": Load("put", 3, value_bytes=10_000)}
CPU_COSTS_TITLE, TO_ETCD = "CPU time per request", "Strata ÷ etcd"
FAILOVER_TITLE, MEDIAN_FAILOVER = "Time without writes", "Median"
PEAK_MEMORY, RESTART = "Peak private memory", "Restart after kill -9"


@dataclasses.dataclass
class Search:
    """Numbers of nodes; 0 if there was no such run."""

    passed: int = 0
    failed: int = 0
    generator_was_limit: bool = False
    cpu_time: float = 0  # µs per request, in the run that has passed

    def cells(self) -> list[str]:
        passed, failed = (f"{nodes:,} nodes" if nodes else "-" for nodes in (self.passed, self.failed))
        return [passed, failed, with_unit(number(self.cpu_time), "µs") if self.passed else "-"]

    def ratio_to(self, peer: "Search") -> str:
        return f"{self.passed / peer.passed:.1f}×" if self.passed and peer.passed else "-"

    def caveat(self) -> str:
        """Why the search does not show the server's limit, if it does not."""
        if self.generator_was_limit:
            return "the load generator was overloaded in the run that failed, so the server may carry more"
        if self.passed and not self.failed:
            return "no larger load was tried, so the server may carry more"
        if self.failed and not self.passed:
            return "no smaller load was tried, so the table does not show what the server can carry"
        return ""


def next_nodes(nodes: float) -> int:
    return max(1, int(float(f"{nodes:.2g}")))


class ServerTables:
    """Measures each load once, however many tables show it."""

    def __init__(self, args: argparse.Namespace) -> None:
        self.args = args
        self.loads: dict[Load, dict[str, dict[str, float]]] = {}

    def measure(self, load: Load) -> dict[str, dict[str, float]]:
        if load not in self.loads:
            args = self.args
            floor = {"echo": args.echo} if load in CPU_COSTS.values() else {}
            results = stratabench(
                args, "run", load.request, *server_flags(servers(args) | floor), f"--members={load.members}",
                f"--client={load.client}", f"--concurrency={load.in_flight}", f"--value-size={load.value_bytes}",
                f"--keys={args.keys if load.value_bytes == 256 else max(1, args.keys // 10)}",
                f"--server-tls={str(load.tls).lower()}", f"--rounds={args.rounds}", f"--duration={args.seconds}s",
                f"--connections={load.connections}", "--warm-up=200ms")
            self.loads[load] = {name: results[load.request, name] for name in servers(args) | floor}
        return self.loads[load]

    def try_nodes(self, name: str, members: int, nodes: int, load: list[str]) -> dict[str, float]:
        """A search of one step, because that ends as soon as the run cannot pass any more."""
        args = self.args
        program = servers(args)[name]
        flags = f"{args.kubernetes_flags} {args.kubernetes_strata_flags if name == 'Strata' else ''}"
        return resumable(args, program, "run", "kubernetes", f"--server={name}={program} {flags}".strip(),
                         f"--members={members}", "--find-max", "--max-steps=1", f"--nodes={nodes}",
                         f"--pods-per-node={PODS_PER_NODE}", *load)["kubernetes"]

    def bracket(self, name: str, members: int, nodes: int, load: list[str], found: Search,
                upward: bool = True) -> Search:
        """Moves up or down from `nodes` until one run has passed and one has failed."""
        for _ in range(self.args.search_steps):
            result = self.try_nodes(name, members, nodes, load)
            if result["nodes"]:
                found.passed, found.cpu_time = nodes, result["CPU time"]
            else:
                found.failed, found.generator_was_limit = nodes, bool(result["generator limit"])
            if found.passed and (found.failed or not upward):
                break
            nodes = next_nodes(nodes * NODES_STEP if found.passed else nodes / NODES_STEP)
        return found

    def search(self, name: str, members: int, nodes: int) -> Search:
        """Short trials without compactions find a load that is too high. Only a long run can pass."""
        args, found = self.args, Search()
        if args.trial_seconds:
            self.bracket(name, members, nodes, [f"--duration={args.trial_seconds}s", "--compact-every=0s"], found)
            nodes, found.passed = found.passed or next_nodes(found.failed / NODES_STEP), 0
        return self.bracket(name, members, nodes, self.long_run(), found)

    def long_run(self) -> list[str]:
        args = self.args
        # The warm-up lets a server finish the background work of a history that was written at full speed.
        return [f"--duration={args.step_seconds}s", f"--compact-every={args.compact_seconds}s", "--preload-history",
                f"--warm-up={round(args.compact_seconds * 1000 / 30)}ms"]

    def search_with_rules(self, plain: Search) -> Search:
        """Moves down from the most nodes that pass without kept history."""
        load = [*self.long_run(), f"--keep-history={KEPT_DAYS}d", "--baseline=false"]
        return self.bracket("Strata", 1, plain.passed, load, Search(), upward=False) if plain.passed else Search()

    def load_table(self, loads: list[Load]) -> str:
        columns = {"throughput": ("Throughput", "/s"), "p99": ("p99", "µs"), "CPU time": ("CPU time", "µs")}
        names = servers(self.args)
        header = [f"{title}, {name}" for title, _ in columns.values() for name in names]
        rows = [[load.label(), load.in_flight, CLIENTS[load.client],
                 *(with_unit(f"{self.measure(load)[name][metric]:,.0f}", unit)
                   for metric, (_, unit) in columns.items() for name in names)] for load in loads]
        return table(rows, ["Request", "Requests in flight", "Client", *header])

    def one_member(self) -> str:
        return self.load_table([Load("put", in_flight=1), Load("put"), Load("get", in_flight=1), Load("get"),
                                Load("put", tls=True), Load("get", tls=True),
                                Load("put", client="strata"), Load("get", client="strata")])

    def three_members(self) -> str:
        return self.load_table([Load("put", 3, in_flight=1), Load("put", 3), Load("get", 3),
                                Load("put", 3, value_bytes=10_000), Load("put", 3, tls=True),
                                Load("put", 3, client="strata")])

    def cost_table(self, title: str, loads: dict[str, Load], metric: str, unit: str) -> str:
        rows = []
        for label, load in loads.items():
            found = {name: metrics[metric] for name, metrics in self.measure(load).items()}
            # The floor of the bytes written is one copy of the value on each member.
            floor = found["echo"] if metric == "CPU time" else load.value_bytes * load.members
            peer = ["-"] * 2
            if found.get("etcd"):
                peer = [with_unit(number(found["etcd"]), unit), f"{found['Strata'] / found['etcd']:.2f}×"]
            rows.append([label, with_unit(number(found["Strata"]), unit), *peer, with_unit(number(floor), unit)])
        return table(rows, [title, "Strata", "etcd", TO_ETCD, "Floor"])

    def cost(self) -> str:
        puts = {label: CPU_COSTS[label] for label in ("Put", "Put, three members")}
        return (self.cost_table(CPU_COSTS_TITLE, CPU_COSTS, "CPU time", "µs") + "\n\n"
                + self.cost_table("Written to the disk per request", puts, "written", "bytes"))

    def kubernetes(self) -> str:
        args, rows, caveats = self.args, [], []
        for size, members, starts in (("one member", 1, args.nodes[:2]), ("three members", 3, args.nodes[2:])):
            if not any(starts):
                continue
            found = {name: self.search(name, members, nodes) for name, nodes in zip(servers(args), starts)}
            searches = {f"{name}, {size}": search for name, search in found.items()}
            if members == 1:
                searches[KEPT_SEARCH] = self.search_with_rules(found["Strata"])
            for label, search in searches.items():
                ratio = search.ratio_to(found.get("etcd", Search())) if label.startswith("Strata") else "-"
                rows.append([label, *search.cells(), *([ratio] if args.etcd else [])])
                caveats += [bullet(f"*{label}*: {search.caveat()}.")] if search.caveat() else []
        flags = [f"{who} ran with `{text}`." for who, text in (("Both servers", args.kubernetes_flags),
                                                               ("Strata", args.kubernetes_strata_flags)) if text]
        header = ["Server", PASSED, FAILED, SEARCH_CPU_TIME, *(["Nodes ÷ etcd's"] if args.etcd else [])]
        return "\n\n".join(filter(None, [
            table(rows, header), "\n".join(caveats),
            paragraph(f"Each run lasts {args.step_seconds:g} s. The load compacts the store every",
                      f"{args.compact_seconds:g} s. Before a run, it writes two such intervals of history, so that the",
                      "run begins with a compaction. The generated pods compress about as well as real ones.",
                      *flags)]))

    def failover(self) -> str:
        args = self.args
        report = stratabench_report(args, "run", "failover", *server_flags(servers(args)), "--members=3",
                                    "--client=grpc", f"--rounds={args.failovers}")
        gaps = {row["target"]: row["metrics"]["time without writes"] for row in report["summary"]}
        rows = [[title, *(f"{gaps[name][statistic]:.2f} s" for name in servers(args))]
                for title, statistic in ((MEDIAN_FAILOVER, "median"), (f"Longest of {args.failovers}", "max"))]
        return table(rows, [FAILOVER_TITLE, *servers(args)])

    def large_store(self) -> str:
        args = self.args
        results = stratabench(args, "run", "large", *server_flags(servers(args)), f"--keys={args.large_keys}",
                              "--value-size=256", "--concurrency=512", "--steps=restart")
        lines = [("Fill the store", "fill", "throughput", "puts/s"), (PEAK_MEMORY, "fill", "peak memory", "MiB"),
                 ("Mapped files in memory", "fill", "mapped", "MiB"), (RESTART, "restart", "time", "s")]
        rows = [[title, *(with_unit(number(results[step, name][metric]), unit) for name in servers(args))]
                for title, step, metric, unit in lines]
        return table(rows, [f"{args.large_keys:,} keys", *servers(args)])
