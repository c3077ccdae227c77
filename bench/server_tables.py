"""The tables of docs/benchmarks.md that compare servers. stratabench measures them."""
import argparse
import dataclasses
import json
import pathlib
import subprocess
import tempfile
from typing import Any

from tables import table

# The median of each metric, by workload and target.
Results = dict[tuple[str, str], dict[str, float]]
CLIENTS = {"grpc": "stock", "strata": "Strata's"}


def stratabench_report(args: argparse.Namespace, *words: str) -> Any:
    with tempfile.TemporaryDirectory(dir=args.scratch) as folder:
        output = pathlib.Path(folder, "report.json")
        command = [args.stratabench, *words, f"--json={output}"]
        if not any(word.startswith("--endpoints") for word in words):
            command.append(folder if words[0] == "disk" else f"--dir={folder}")
        done = subprocess.run(command, stdout=subprocess.PIPE, text=True)
        # Status 2 is a result: no step of a search has passed, or the disk is slow.
        if done.returncode and not (done.returncode == 2 and ("--find-max" in words or words[0] == "disk")):
            raise SystemExit(f"{' '.join(command)} exited with status {done.returncode}\n{done.stdout}")
        report = json.loads(output.read_text(encoding="utf-8"))
    with open(args.out / "stratabench.log", "a", encoding="utf-8") as log:
        log.write(done.stdout + "\n")
    return report


def stratabench(args: argparse.Namespace, *words: str) -> Results:
    return {(row["workload"], row["target"]): {name: metric["median"] for name, metric in row["metrics"].items()}
            for row in stratabench_report(args, *words)["summary"]}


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

    def label(self) -> str:
        size = "" if self.value_bytes == 256 else f" of {self.value_bytes // 1000} KB"
        return f"{self.request}{size}, {self.in_flight}" + (", TLS" if self.tls else "")


# Title, load and metric.
COSTS = [("CPU time, µs: put", Load("put"), "CPU time"),
         ("CPU time, µs: get", Load("get"), "CPU time"),
         ("CPU time, µs: put, three members", Load("put", 3), "CPU time"),
         ("CPU time, µs: get, three members", Load("get", 3), "CPU time"),
         ("CPU time, µs: 10 KB put, three members", Load("put", 3, value_bytes=10_000), "CPU time"),
         ("Bytes written: put", Load("put"), "written"),
         ("Bytes written: put, three members", Load("put", 3), "written")]


class ServerTables:
    """Measures each load once, however many tables show it."""

    def __init__(self, args: argparse.Namespace) -> None:
        self.args = args
        self.loads: dict[Load, dict[str, dict[str, float]]] = {}
        self.searches: dict[int, dict[str, dict[str, float]]] = {}

    def measure(self, load: Load) -> dict[str, dict[str, float]]:
        if load not in self.loads:
            args = self.args
            floor = {"echo": args.echo} if any(load == cost[1] for cost in COSTS) else {}
            results = stratabench(
                args, "run", load.request, *server_flags(servers(args) | floor), f"--members={load.members}",
                f"--client={load.client}", f"--concurrency={load.in_flight}", f"--value-size={load.value_bytes}",
                f"--keys={args.keys if load.value_bytes == 256 else max(1, args.keys // 10)}",
                f"--server-tls={str(load.tls).lower()}", f"--rounds={args.rounds}", f"--duration={args.seconds}s",
                "--warm-up=200ms")
            self.loads[load] = {name: results[load.request, name] for name in servers(args) | floor}
        return self.loads[load]

    def search(self, members: int) -> dict[str, dict[str, float]]:
        if members not in self.searches:
            args = self.args
            results = stratabench(args, "run", "kubernetes", *server_flags(servers(args)), f"--members={members}",
                                  "--find-max", f"--nodes={args.nodes // members}", f"--max-steps={args.search_steps}",
                                  f"--duration={args.step_seconds}s", "--warm-up=1s",
                                  # With fewer intervals, a file that is still settling can look as if it grew.
                                  f"--compact-every={max(0.1, args.step_seconds / 8)}s")
            self.searches[members] = {name: results["kubernetes", name] for name in servers(args)}
        return self.searches[members]

    def load_table(self, loads: list[Load]) -> str:
        columns = {"throughput": "Requests/s", "p50": "p50, µs", "p99": "p99, µs", "CPU time": "CPU time, µs"}
        names = servers(self.args)
        header = [title if name == "Strata" else name for title in columns.values() for name in names]
        rows = [[load.label(), CLIENTS[load.client],
                 *(f"{self.measure(load)[name][metric]:,.0f}" for metric in columns for name in names)]
                for load in loads]
        return table(rows, ["Request, in flight", "Client", *header])

    def one_member(self) -> str:
        return self.load_table([Load("put", in_flight=1), Load("put"), Load("get", in_flight=1), Load("get"),
                                Load("put", tls=True), Load("get", tls=True),
                                Load("put", client="strata"), Load("get", client="strata")])

    def three_members(self) -> str:
        return self.load_table([Load("put", 3, in_flight=1), Load("put", 3), Load("get", 3),
                                Load("put", 3, value_bytes=10_000), Load("put", 3, tls=True),
                                Load("put", 3, client="strata")])

    def cost(self) -> str:
        rows = []
        for title, load, metric in COSTS:
            found = {name: metrics[metric] for name, metrics in self.measure(load).items()}
            # The floor of the bytes written is one copy of the value on each member.
            floor = found["echo"] if metric == "CPU time" else load.value_bytes * load.members
            peer = [number(found["etcd"]), f"{found['Strata'] / found['etcd']:.2f}"] if found.get("etcd") else ["-"] * 2
            rows.append([title, number(found["Strata"]), *peer, number(floor)])
        return table(rows, ["Per request, stock client", "Strata", "etcd", "Ratio", "Floor"])

    def kubernetes(self) -> str:
        def cells(found: dict[str, float] | None) -> list[str]:
            if found is None:
                return ["-", "-"]
            failed = f"{found['failed at']:,.0f}" if found["failed at"] else "-"
            return [f"{found['nodes']:,.0f}", failed + ("*" if found["generator limit"] else "")]

        rows = []
        for title, members in (("One member", 1), ("Three members", 3)):
            found = self.search(members)
            theirs = found.get("etcd", {}).get("nodes")
            rows.append([title, *cells(found["Strata"]), *cells(found.get("etcd")),
                         f"{found['Strata']['nodes'] / theirs:.1f}" if theirs else "-"])
        return table(rows, ["Most nodes, Strata's client", "Strata", "Failed at", "etcd", "Failed at", "Ratio"])

    def failover(self) -> str:
        args = self.args
        report = stratabench_report(args, "run", "failover", *server_flags(servers(args)), "--members=3",
                                    "--client=grpc", f"--rounds={args.failovers}")
        gaps = {row["target"]: row["metrics"]["time without writes"] for row in report["summary"]}
        rows = [[title, *(f"{gaps[name][statistic]:.2f}" for name in servers(args))]
                for title, statistic in (("Median, s", "median"), ("Longest, s", "max"))]
        return table(rows, [f"Time without writes (n = {args.failovers})", *servers(args)])

    def large_store(self) -> str:
        args = self.args
        results = stratabench(args, "run", "large", *server_flags(servers(args)), f"--keys={args.large_keys}",
                              "--value-size=256", "--concurrency=512", "--steps=restart")
        lines = [("Load, puts/s", "fill", "throughput"), ("Peak private memory, MiB", "fill", "peak memory"),
                 ("Mapped files in memory, MiB", "fill", "mapped"), ("Restart after kill -9, s", "restart", "time")]
        rows = [[title, *(number(results[step, name][metric]) for name in servers(args))]
                for title, step, metric in lines]
        return table(rows, [f"{args.large_keys:,} keys, Strata's client", *servers(args)])

    def headline(self, etcd_version: str) -> str:
        """README's summary; empty unless this run has measured all that it quotes."""
        if not (self.args.etcd and {Load("put"), Load("get")} <= self.loads.keys() and 1 in self.searches):
            return ""

        def ratio(request: str, metric: str) -> float:
            found = self.loads[Load(request)]
            return found["Strata"][metric] / found["etcd"][metric]

        nodes = {name: found["nodes"] for name, found in self.searches[1].items()}
        return (f"With the stock gRPC client and 64 requests in flight, one member has {ratio('put', 'throughput'):.1f}"
                f" times the put throughput\nof etcd {etcd_version} and {ratio('get', 'throughput'):.1f} times its "
                f"linearizable gets, for {ratio('put', 'CPU time'):.0%} and {ratio('get', 'CPU time'):.0%} of its CPU "
                f"time per request.\nIt holds the simulated Kubernetes load of {nodes['Strata']:,.0f} nodes, and etcd "
                f"that of {nodes['etcd']:,.0f}, with one pod per node, for {self.args.step_seconds:g} seconds,\n"
                "sent by Strata's client on the same cores.")
