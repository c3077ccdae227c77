"""Compares /metrics of our server with a real etcd's after the same work.

    metrics_test.py STRATAD

Each metric of etcd's has to be there with its type, the names of its labels and,
if it is a histogram, its bounds, but for the exceptions listed here with their
reasons. What counts requests has to have counted the same.
"""
import json
import os
import pathlib
import re
import sys
import urllib.request

import grpc

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path.insert(0, str(HERE.parents[1] / "harness"))

import cluster
import server

RELEASES = {"3.4": server.ETCD, "3.5": server.ETCD_3_5}

# A prefix or a whole name, and why there is no such metric.
EXCEPTIONS = {
    "go_": "of Go's runtime",
    "promhttp_": "of Go's HTTP handler",
    "etcd_grpc_proxy_": "of etcd's proxy",
    "etcd_server_go_version": "no Go",
    "etcd_debugging_store_": "of the v2 store, which holds the members alone here",
    "etcd_debugging_disk_backend_commit_rebalance_duration_seconds": "a commit has no such step",
    "etcd_debugging_disk_backend_commit_spill_duration_seconds": "a commit has no such step",
    "etcd_disk_wal_write_duration_seconds": "a batch is written and synced as one: etcd_disk_wal_fsync_...",
}
# Of releases that are not here to be compared with, or there only when there is something to count.
OTHERS = {
    "etcd_server_request_duration_seconds", "etcd_server_range_duration_seconds", "etcd_debugging_server_alarms",
    "etcd_server_learner_promote_failures", "etcd_network_server_stream_failures_total",
}
# Counted alike by both for the same requests.
EQUAL = (
    "etcd_mvcc_put_total", "etcd_mvcc_delete_total", "etcd_debugging_mvcc_put_total",
    "etcd_debugging_mvcc_delete_total", "etcd_debugging_mvcc_watcher_total", "etcd_debugging_mvcc_watch_stream_total",
    "etcd_debugging_mvcc_total_put_size_in_bytes", "etcd_debugging_mvcc_current_revision",
    "etcd_debugging_mvcc_keys_total",
    "etcd_debugging_mvcc_compact_revision", "etcd_debugging_lease_granted_total", "etcd_debugging_lease_revoked_total",
    "etcd_server_has_leader", "etcd_server_is_leader", "etcd_server_is_learner", "etcd_server_quota_backend_bytes",
    "etcd_server_leader_changes_seen_total", "etcd_server_slow_apply_total",
    "etcd_server_id", "etcd_cluster_version", "etcd_debugging_lease_ttl_total_count", "etcd_debugging_lease_ttl_total_sum",
    "etcd_server_heartbeat_send_failures_total", "etcd_server_read_indexes_failed_total",
    "etcd_server_slow_read_indexes_total", "etcd_server_snapshot_apply_in_progress_total",
    "etcd_server_learner_promote_successes",
)
SAMPLE = re.compile(r'(\w+)(?:\{(.*)\})? (\S+)')
LABEL = re.compile(r'(\w+)="((?:[^"\\]|\\.)*)"')


class Metrics:
    """One page: types by name, samples by name and labels."""

    def __init__(self, text):
        self.types, self.samples = {}, {}
        for line in text.splitlines():
            if line.startswith("# TYPE "):
                _, _, name, kind = line.split(" ")
                self.types[name] = kind
            elif line and not line.startswith("#"):
                name, labels, value = SAMPLE.fullmatch(line).groups()
                self.samples[name, frozenset(LABEL.findall(labels or ""))] = float(value)

    def of(self, name):
        """The label sets and values of the samples called `name`."""
        return {labels: value for (each, labels), value in self.samples.items() if each == name}

    def label_names(self, name):
        names = {frozenset(label for label, _ in labels) for labels in self.of(name)}
        return names

    def bounds(self, name):
        """Of each of its series; how many there are depends on what has happened."""
        series = {}
        for labels in self.of(name + "_bucket"):
            rest = dict(labels)
            bound = float(rest.pop("le"))
            series.setdefault(frozenset(rest.items()), []).append(bound)
        return {tuple(sorted(bounds)) for bounds in series.values()}


def excepted(name):
    return any(name == each or (each.endswith("_") and name.startswith(each)) for each in EXCEPTIONS)


def work(member):
    """The same requests to both."""
    for number in range(5):
        member.must("put", f"key{number}", "value")
    member.must("get", "key1")
    member.must("del", "key1")
    member.must("txn", stdin=b"\nput a b\nput c d\n\n\n")
    member.must("lease", "grant", "100", "-w", "json")
    lease = f"{json.loads(member.must('lease', 'grant', '50', '-w', 'json'))['ID']:x}"
    member.must("lease", "revoke", lease)
    member.must("compact", "4")
    member.must("endpoint", "hashkv")


def send_garbage(member, method):
    """What is no request, on a stream."""
    with grpc.insecure_channel(member.endpoint) as channel:
        try:
            list(channel.stream_stream(method)(iter([b"\xff"]), timeout=20))
        except grpc.RpcError as error:
            assert error.code() == grpc.StatusCode.INTERNAL, error
        else:
            raise AssertionError(f"{method} has taken it")


def fail_streams(member, method, api):
    """Until one was counted: etcd passes over one whose client it takes for gone."""
    def counted():
        send_garbage(member, method)
        failures = page(member).of("etcd_network_server_stream_failures_total")
        return any(("API", api) in labels and count > 0 for labels, count in failures.items())
    member.wait(f"a failure of {method}", counted)


def page(member):
    with urllib.request.urlopen(f"http://{member.endpoint}/metrics", timeout=20) as answer:
        kind = answer.headers["Content-Type"]
        # Newer ones of etcd's end with how they write names that others do not have.
        assert kind.removesuffix("; escaping=underscores") == "text/plain; version=0.0.4; charset=utf-8", kind
        return Metrics(answer.read().decode())


def measured(binary, level):
    # The count of slow applies is compared too, and must not depend on the machine's load.
    flags = ["--metrics=extensive", "--experimental-warning-apply-duration=1h"]
    with server.Server(binary, flags=flags, level=level) as member:
        work(member)
        return page(member)


def measured_in_cluster(binary):
    """Of a leader of three, for what there is of other members."""
    with cluster.Cluster([binary] * 3) as some:
        leader = some.leader()
        leader.must("put", "a", "b")
        assert leader.ctl("member", "promote", f"{leader.id():x}").returncode != 0
        fail_streams(leader, "/etcdserverpb.Watch/Watch", "watch")
        fail_streams(leader, "/etcdserverpb.Lease/LeaseKeepAlive", "lease-keepalive")
        round_trips = lambda: page(leader).of("etcd_network_peer_round_trip_time_seconds_count")
        leader.wait("a round trip measured", lambda: any(round_trips().values()))
        return page(leader)


# In etcd from the first snapshot on.
SNAPSHOTS = {
    f"etcd_network_snapshot_{verb}_{what}": kind
    for verb in ("send", "receive")
    for what, kind in (("success", "counter"), ("failures", "counter"), ("inflights_total", "gauge"),
                       ("total_duration_seconds", "histogram"))
}


def peer_problems(etcd, ours):
    names = {name: kind for name, kind in etcd.types.items() if name.startswith("etcd_network_")}
    for name, kind in sorted({**names, **SNAPSHOTS}.items()):
        if ours.types.get(name) != kind:
            yield f"{name} is a {ours.types.get(name)}, not a {kind}"
        elif name in names and kind == "histogram" and etcd.bounds(name) != ours.bounds(name):
            yield f"{name} has the bounds {ours.bounds(name)}, not {etcd.bounds(name)}"
        elif name in names and etcd.label_names(name) != ours.label_names(name):
            yield f"{name} has the labels {ours.label_names(name)}, not {etcd.label_names(name)}"
    for name in ("etcd_network_active_peers", "etcd_network_peer_sent_bytes_total",
                 "etcd_network_peer_received_bytes_total"):
        if not all(value > 0 for value in ours.of(name).values()) or len(ours.of(name)) < 2:
            yield f"{name} is {ours.of(name)}"
    # Refusals and their reasons.
    for name in ("etcd_server_learner_promote_failures", "etcd_network_server_stream_failures_total"):
        if not etcd.of(name) or set(etcd.of(name)) != set(ours.of(name)):
            yield f"{name} is {ours.of(name)}, not {etcd.of(name)}"


def problems(etcd, ours):
    for name, kind in sorted(etcd.types.items()):
        if excepted(name):
            if name in ours.types:
                yield f"{name} is listed as an exception, but is there"
            continue
        if name not in ours.types:
            yield f"{name} is not there"
            continue
        if ours.types[name] != kind:
            yield f"{name} is a {ours.types[name]}, not a {kind}"
        if etcd.label_names(name) != ours.label_names(name):
            yield f"{name} has the labels {ours.label_names(name)}, not {etcd.label_names(name)}"
        if kind == "histogram" and etcd.bounds(name) != ours.bounds(name):
            yield f"{name} has the bounds {ours.bounds(name)}, not {etcd.bounds(name)}"
    for name in EQUAL:
        if etcd.of(name) and etcd.of(name) != ours.of(name):
            yield f"{name} is {ours.of(name)}, not {etcd.of(name)}"
    for name in ("grpc_server_started_total", "grpc_server_handled_total"):
        expected, got = etcd.of(name), ours.of(name)
        for labels in sorted(set(expected) | set(got), key=sorted):
            # How often the harness asks whether all is well is not in its hands.
            if dict(labels)["grpc_method"] == "Range":
                continue
            # Of locks and elections etcd has only those that were called.
            if expected.get(labels, 0) != got.get(labels, 0):
                yield f"{name} of {sorted(labels)} is {got.get(labels)}, not {expected.get(labels)}"


def unknown(names, etcds):
    """Those of `names` that no release has."""
    known = OTHERS.union(*(etcd.types for etcd in etcds))
    for name in sorted(names):
        if name not in known and not name.startswith("strata_"):
            yield f"{name} is none of etcd's"


def main():
    found, etcds = [], []
    for level, binary in RELEASES.items():
        etcd, ours = measured(binary, level), measured(sys.argv[1], level)
        etcds.append(etcd)
        found += [f"{level}: {problem}" for problem in problems(etcd, ours)]
    found += unknown(ours.types, etcds)
    found += peer_problems(measured_in_cluster(server.ETCD), measured_in_cluster(sys.argv[1]))
    for problem in found:
        print(problem)
    # The comparison finds what is wrong.
    broken = Metrics("")
    broken.types, broken.samples = dict(ours.types), dict(ours.samples)
    del broken.types["etcd_mvcc_put_total"]
    broken.types["etcd_server_has_leader"] = "counter"
    broken.samples["etcd_debugging_lease_granted_total", frozenset()] += 1
    planted = len(list(problems(etcd, broken))) - len(list(problems(etcd, ours)))
    if planted < 3 or not list(unknown(["etcd_server_of_no_release"], etcds)):
        print("planted differences were not found")
        return 1
    print(f"{len(etcd.types)} metrics of etcd's, {sum(map(excepted, etcd.types))} excepted, {len(found)} problems")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
