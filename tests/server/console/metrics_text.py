"""What the console's plots have to show, from two answers of /metrics: written by
the meaning of each chart, and not after the console's own code."""
import math
import re
from typing import Callable

Labels = dict[str, str]
Sample = dict[str, list[tuple[Labels, float]]]
Match = Callable[[Labels], bool]

REQUESTS = "etcd_server_request_duration_seconds"


def parse(text: str) -> Sample:
    sample: Sample = {}
    for line in text.splitlines():
        found = re.fullmatch(r"(\w+)(?:\{(.*)\})? (\S+)", line)
        if found:
            labels = dict(re.findall(r'(\w+)="([^"]*)"', found[2] or ""))
            sample.setdefault(found[1], []).append((labels, float(found[3])))
    return sample


def total(sample: Sample, name: str, match: Match = lambda _: True) -> float:
    return sum(value for labels, value in sample.get(name, []) if match(labels))


def quantile(before: Sample, now: Sample, part: float, name: str, match: Match = lambda _: True) -> float | None:
    """Of what was counted between the two, evenly spread inside a bucket."""
    name += "_bucket"
    bounds = sorted({float(labels["le"]) for labels, _ in now.get(name, []) if match(labels)})
    counts = [total(now, name, lambda each: match(each) and float(each["le"]) == bound) -
              total(before, name, lambda each: match(each) and float(each["le"]) == bound) for bound in bounds]
    if not counts or counts[-1] == 0:
        return None
    wanted = part * counts[-1]
    lower, below = 0.0, 0.0
    for bound, count in zip(bounds, counts):
        if count >= wanted:
            return lower if math.isinf(bound) else lower + (bound - lower) * (wanted - below) / (count - below)
        lower, below = bound, count
    raise AssertionError("the last bucket has all")


def charts(before: Sample, now: Sample, seconds: float) -> dict[str, list[float | None]]:
    def rate(name: str, match: Match = lambda _: True) -> float:
        return (total(now, name, match) - total(before, name, match)) / seconds

    def both(name: str, match: Match = lambda _: True) -> list[float | None]:
        return [quantile(before, now, part, name, match) for part in (0.5, 0.99)]

    def gauges(*names: str) -> list[float | None]:
        return [total(now, name) for name in names]

    handled = "grpc_server_handled_total"
    in_use = "etcd_mvcc_db_total_size_in_use_in_bytes"
    return {
        "calls": [rate(handled, lambda each: each["grpc_method"] == "Range"),
                  rate(handled, lambda each: each["grpc_method"] in ("Put", "Txn", "DeleteRange")),
                  rate(handled, lambda each: each["grpc_type"] == "unary" and each["grpc_code"] != "OK")],
        "reads": both(REQUESTS, lambda each: each["type"] in ("Range", "ReadonlyTxn")),
        "writes": both(REQUESTS, lambda each: each["type"] in ("Put", "Txn", "DeleteRange")),
        "log": both("etcd_disk_wal_fsync_duration_seconds"),
        "commits": both("etcd_disk_backend_commit_duration_seconds"),
        "size": gauges(in_use, "etcd_mvcc_db_total_size_in_bytes"),
        "quota": [total(now, "strata_quota_used_bytes") / total(now, "etcd_server_quota_backend_bytes")],
        "keys": gauges("etcd_debugging_mvcc_keys_total"),
        "watches": gauges("etcd_debugging_mvcc_watcher_total", "etcd_debugging_mvcc_slow_watcher_total"),
        "traffic": [rate("etcd_network_client_grpc_received_bytes_total"),
                    rate("etcd_network_client_grpc_sent_bytes_total")],
        "memory": gauges("process_resident_memory_bytes"),
        "processor": [rate("process_cpu_seconds_total")],
        "peers": both("etcd_network_peer_round_trip_time_seconds"),
    }
