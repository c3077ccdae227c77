"""What is asked of /metrics is there: names_test.py STRATAD

Each metric that etcd's own alerts and dashboards name, and that ours do, is told by
each member of a running cluster.
"""
import os
import pathlib
import sys
import urllib.request

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parent / "harness")]

import asked
import cluster

HANDLING = "grpc_server_handling_seconds_bucket"
# Have a value only while an alarm is raised, with TLS (see tests/etcd/tls), or with a limit (tests/server/e2e).
SOMETIMES = {"etcd_debugging_server_alarms", "strata_certificate_expiry_timestamp_seconds",
             "strata_prefix_limit_used_ratio"}


def listed(path: pathlib.Path) -> set[str]:
    """The lines of a list, without its comments."""
    return {line for line in path.read_text().splitlines() if line and not line.startswith("#")}


def told(member: cluster.Member) -> set[str]:
    """The names of all samples that a member has."""
    with urllib.request.urlopen(f"http://{member.endpoint}/metrics", timeout=20) as answer:
        lines = answer.read().decode().splitlines()
    return {line.replace("{", " ").split(" ")[0] for line in lines if not line.startswith("#")}


def missing(wanted: dict[str, set[str]], members: list[cluster.Member]) -> list[str]:
    """`wanted` is who asks, and for what."""
    found = []
    for member in members:
        names = told(member)
        found += [f"{who} asks for {name}, which {member.name} does not tell"
                  for who, asked in wanted.items() for name in sorted(asked - names)]
    return found


def main() -> int:
    stratad = os.path.abspath(sys.argv[1])
    wanted = {"etcd's mixin": listed(HERE / "upstream.txt"),
              "alerts.yaml": asked.metrics(asked.ALERTS.read_text()) - SOMETIMES,
              "dashboard.json": asked.metrics("\n".join(asked.panels())) - SOMETIMES}
    with cluster.Cluster([stratad] * 3, flags=["--metrics=extensive"]) as some:
        some.leader().must("put", "a", "b")
        for member in some.members:
            member.page("/readyz")  # its checks have metrics only once they have run
        found = missing(wanted, some.members)
        # The check finds a name that is not there.
        if len(missing({"a test": {"etcd_of_no_release"}}, some.members)) != 3:
            found.append("a name that is not there was not missed")
    with cluster.Cluster([stratad]) as some:
        if HANDLING in told(some.members[0]):
            found.append(f"{HANDLING} is told without --metrics=extensive")
    print("\n".join([*found, f"{sum(map(len, wanted.values()))} names, {len(found)} problems"]))
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
