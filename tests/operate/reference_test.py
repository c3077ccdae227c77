"""A generated reference page matches the program.

reference_test.py STRATAD PAGE [--rewrite]

PAGE is docs/configuration.md, generated from `stratad --help`, or docs/metrics.md,
generated from /metrics of a running cluster and gRPC proxy. With --rewrite, under
`bazel run`, the page in the source tree is regenerated.
"""
import difflib
import os
import pathlib
import re
import subprocess
import sys
import urllib.request

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parent / "harness")]

import cluster
import server

CONFIGURATION = """\
`stratad` takes etcd's flags, environment variables and configuration file.

- Each flag has a variable: `ETCD_DATA_DIR` for `--data-dir`. The flag overrides it, and an empty one is ignored.
- A size may have a unit: `8GB` and `512M` are powers of 1000, `8GiB` and `512Mi` powers of 1024.
- A duration has a unit, as in `100ms`, `5s`, `1h30m`, `7d` or `2w`, unless the flag's description names one.
- etcd does not accept the flags marked "Strata only".
- `stratad --help` also lists older names that begin with `--experimental-`.

For the proxies' flags, run `stratad gateway start --help` or `stratad grpc-proxy start --help`.
"""
# --help prints these defaults as computed for the machine that it runs on.
COMPUTED_DEFAULTS = {
    "grpc-threads": "half of the CPU cores",
    "snapshot-bytes": "512 MiB, at most a quarter of the memory limit",
}

METRICS = """\
Each member serves Prometheus metrics at `/metrics` on its client URLs and on
`--listen-metrics-urls`. Names that begin with `strata_` are specific to Strata. The others have
etcd's names, so etcd's dashboards and alerts work unchanged. A histogram is exported as
`NAME_bucket`, `NAME_sum` and `NAME_count`.

Some metrics are not always present:

- `grpc_server_handling_seconds` needs `--metrics=extensive`.
- The peer and snapshot metrics in `etcd_network_` need a cluster of several members.
- `etcd_server_healthcheck` and `etcd_server_healthchecks_total` appear after the first request to
  `/livez` or `/readyz`.
- `strata_certificate_expiry_timestamp_seconds` needs TLS.
- `strata_prefix_` metrics cover the 100 fullest prefixes with [a limit](tenants.md) and, while authentication is off,
  the 20 largest others.
- The gRPC proxy serves its own metrics at `/proxy/metrics`.
"""
# A metric belongs to the first section whose pattern matches the start of its name.
SECTIONS = {
    "gRPC proxy": "etcd_grpc_proxy_",
    "Leases": "etcd_debugging_(server_)?lease_",
    "Watches": "etcd_debugging_mvcc_.*(watch|events)",
    "Server": "etcd_(debugging_)?(server|cluster|auth)_",
    "Key-value store": "etcd_(debugging_)?mvcc_",
    "Disk": "etcd_(debugging_)?(disk|snap)_",
    "Network": "etcd_network_",
    "gRPC": "grpc_",
    "Process": "(os|process)_",
    "Strata only": "strata_",
}
# A healthy cluster has no sample of these to read the labels from.
LABELS_WITHOUT_SAMPLES = {
    "etcd_debugging_server_alarms": ["alarm_type", "server_id"],
    "etcd_server_learner_promote_failures": ["Reason"],
    **{f"strata_prefix_{name}": ["prefix"]
       for name in ("keys", "live_bytes", "history_bytes", "limit_used_ratio", "limit_exceeded_total")},
}


def code(text: str) -> str:
    return f"`{text}`" if text else ""


def prose(text: str) -> str:
    """Plain text as Markdown, with flags as code."""
    return re.sub(r"(?<![\w-])--[a-z][a-z0-9-]*(=[\w.]*\w)?", r"`\g<0>`", text.replace("*", r"\*"))


def table(title: str, heads: list[str], rows: list[list[str]]) -> str:
    lines = ["| " + " | ".join(cell.replace("|", r"\|") for cell in row) + " |"
             for row in [heads, ["---"] * len(heads), *rows]]
    return f"\n## {title}\n\n" + "\n".join(lines) + "\n"


def flag_row(name: str, default: str, meaning: str) -> list[str]:
    shown = COMPUTED_DEFAULTS.get(name) or (default if re.match(r"\w+ \w+ ", default) else code(default))
    return [code("--" + name), shown,
            prose(meaning[0].upper() + meaning[1:] if re.match(r"(?!etcd|name)[a-z]+ ", meaning) else meaning)]


def configuration(stratad: str) -> str:
    text = subprocess.run([stratad, "--help"], capture_output=True, text=True, check=True,
                          env=server.clean_environment()).stdout
    page, count = CONFIGURATION, 0
    for title, body in re.findall(r"^(\S.*):\n((?:  --.*\n    .*\n)+)", text, re.MULTILINE):
        flags = re.findall(r"  --(\S+) '(.*)'\n    (.*)\n", body)
        count += len(flags)
        older_names = {"experimental-" + name for name, _, _ in flags}
        rows = [flag_row(*flag) for flag in flags if flag[0] not in older_names]
        if title.startswith("Ignored"):
            names = ",\n".join(row[0] for row in rows)
            page += f"\n## {title}\n\n{names}\n\n`stratad --help` gives the reason for each.\n"
        else:
            page += table(title, ["Flag", "Default", "Description"], rows)
    assert count == text.count("\n  --") > 0, "cannot parse every flag of stratad --help"
    return page


def get(endpoint: str, path: str) -> str:
    """The response body, or "" if the request fails."""
    try:
        with urllib.request.urlopen(f"http://{endpoint}{path}", timeout=20) as response:
            return str(response.read().decode())
    except OSError:
        return ""


def scrape(stratad: str) -> str:
    """The metrics of a member with every optional metric enabled, and of a proxy."""
    flags = ["--metrics=extensive", "--peer-auto-tls"]
    with cluster.Cluster([stratad] * 2, flags=flags, level="3.7", scheme="https") as members:
        member = members.leader()
        member.must("put", "a", "b")
        member.wait("/readyz", lambda: get(member.endpoint, "/readyz"))
        address = f"127.0.0.1:{server.free_port()}"
        with subprocess.Popen([stratad, "grpc-proxy", "start", f"--endpoints={member.endpoint}",
                               f"--listen-addr={address}"], env=server.clean_environment()) as proxy:
            try:
                of_proxy = cluster.wait("the proxy's metrics", lambda: get(address, "/proxy/metrics"))
            finally:
                proxy.kill()
        return get(member.endpoint, "/metrics") + str(of_proxy)


def metrics(stratad: str) -> str:
    text = scrape(stratad)
    rows: dict[str, list[list[str]]] = {title: [] for title in SECTIONS}
    for name, meaning, kind in sorted(set(re.findall(r"^# HELP (\S+) (.*)\n# TYPE \1 (\w+)$", text, re.MULTILINE))):
        sample = re.search(rf"^{name}(?:_count)?\{{(.*)\}} ", text, re.MULTILINE)
        labels = re.findall(r'(\w+)="(?:\\.|[^"\\])*"', sample[1]) if sample else LABELS_WITHOUT_SAMPLES.get(name, [])
        titles = [title for title, pattern in SECTIONS.items() if re.match(pattern, name)]
        assert titles, f"{name} belongs to none of SECTIONS"
        rows[titles[0]].append([code(name), kind, ", ".join(map(code, labels)), prose(meaning)])
    return METRICS + "".join(table(title, ["Metric", "Type", "Labels", "Description"], rows[title])
                             for title in sorted(SECTIONS, key=lambda title: (title != "Server", title.lower())))


def main() -> int:
    stratad, page = os.path.abspath(sys.argv[1]), pathlib.Path(sys.argv[2])
    command = f"bazel run //tests/operate:{page.stem}_reference_test -- --rewrite"
    generate = {"configuration": configuration, "metrics": metrics}[page.stem]
    expected = (f"# {page.stem.capitalize()} reference\n\n"
                f"<!-- Generated; do not edit. To update: {command} -->\n\n{generate(stratad)}")
    if sys.argv[3:] == ["--rewrite"]:
        (pathlib.Path(os.environ["BUILD_WORKSPACE_DIRECTORY"]) / "docs" / page.name).write_text(expected, "utf-8")
        return 0
    difference = list(difflib.unified_diff(page.read_text("utf-8").splitlines(), expected.splitlines(),
                                           f"docs/{page.name}", "stratad", lineterm="", n=0))
    if difference:
        print(*difference, f"docs/{page.name} is out of date. Regenerate it with:", f"  {command}", sep="\n")
    return 1 if difference else 0


if __name__ == "__main__":
    sys.exit(main())
