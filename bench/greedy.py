#!/usr/bin/env python3
"""Each kind of greedy client runs next to a polite one, at a member under a memory cap.

  bazel build -c opt //cmd:stratad
  bench/greedy.py                                 # a store of 1 GB under a cap of 256 MB
  bench/greedy.py --store-mb 50 --seconds 3 --kinds json non-readers

The polite client repeats a put, a get and a prefix get of ten keys. The member has its
default --grpc-memory-bytes. The cap is a control group below this process's own, which
needs root or a delegated group. With --no-cgroup nothing enforces it: the member gets
the budget that it would choose under the cap, and its peak is compared with the cap.

Peak memory is anonymous memory, sampled every 10 ms; the kernel drops cached pages to
stay under the cap. Exits with 1 if the member died or the polite client saw an error.
"""
import argparse
import collections
import contextlib
import dataclasses
import json
import multiprocessing
import os
import pathlib
import random
import socket
import sys
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

import grpc  # type: ignore
from etcd3 import etcdrpc as pb  # type: ignore

TOP = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TOP / "tests/harness"))
import http2  # type: ignore  # noqa: E402
from gateway import Gateway, encoded  # type: ignore  # noqa: E402
from server import Server, free_port  # type: ignore[attr-defined]  # noqa: E402
from tables import table  # noqa: E402

MB = 1 << 20
PATIENCE_S = 600
POLITE_TIMEOUT_S = 5
POLITE_PAUSE_S = 0.002
CONNECTIONS = 8  # of a greedy client
WATCHERS = 200
DELETED_SHARE = 10  # each kind that deletes takes a tenth of the keys

Outcomes = collections.Counter[str]


@dataclasses.dataclass
class Target:
    port: int
    keys: int
    value_bytes: int
    until: float  # on the monotonic clock

    def channel(self) -> Any:
        options = [("grpc.max_receive_message_length", -1), ("grpc.use_local_subchannel_pool", 1),
                   ("grpc.enable_http_proxy", 0)]
        return grpc.insecure_channel(f"127.0.0.1:{self.port}", options)

    def span(self, megabytes: float, first: int = 0) -> dict[str, bytes]:
        """The keys that hold about this much, from number `first` on."""
        return {"key": key_of(first), "range_end": key_of(first + int(megabytes * MB / self.value_bytes))}

    def rounds(self) -> Iterator[None]:
        yield
        while time.monotonic() < self.until:
            yield


def key_of(number: int) -> bytes:
    return b"k%09d" % number


EVERYTHING = {"key": b"k", "range_end": b"l"}


def outcomes_of(calls: list[Any]) -> Outcomes:
    return collections.Counter(call.code().name for call in calls)


def send_ranges(target: Target, requests: list[Any]) -> Any:
    """A connection that has sent the requests, and reads nothing unless it is told to."""
    client = http2.Client(target.port)
    client.send(b"".join(client.begin(http2.head(), http2.message(one.SerializeToString()))[1] for one in requests))
    return client


def repeat_calls(target: Target, method: str, requests: list[Any]) -> Outcomes:
    """Sends all requests on each connection concurrently, again and again."""
    stubs = [pb.KVStub(target.channel()) for _ in range(CONNECTIONS)]
    outcomes: Outcomes = collections.Counter()
    for _ in target.rounds():
        outcomes += outcomes_of([getattr(stub, method).future(request, timeout=PATIENCE_S)
                                 for stub in stubs for request in requests])
    return outcomes


def huge_ranges(target: Target) -> Outcomes:
    spans = [EVERYTHING, target.span(30, target.keys // 2), target.span(5)]
    return repeat_calls(target, "Range", [pb.RangeRequest(**span) for span in spans])


def txn_of_ranges(target: Target) -> Outcomes:
    put = pb.RequestOp(request_put=pb.PutRequest(key=b"greedy"))
    ranges = [pb.RequestOp(request_range=pb.RangeRequest(**target.span(size))) for size in (4, 0.1)]
    return repeat_calls(target, "Txn", [pb.TxnRequest(success=[one] * 127 + [put]) for one in ranges])


def large_puts(target: Target) -> Outcomes:
    """Stops after 512 MB, well within the quota."""
    stubs = [pb.KVStub(target.channel()) for _ in range(CONNECTIONS)]
    put = pb.PutRequest(key=b"greedy", value=bytes(MB))
    outcomes: Outcomes = collections.Counter()
    for _ in range(2):
        outcomes += outcomes_of([stub.Put.future(put, timeout=PATIENCE_S) for stub in stubs for _ in range(32)])
    return outcomes


def abandoned_ranges(target: Target) -> Outcomes:
    by_value = pb.RangeRequest(sort_target=pb.RangeRequest.VALUE, sort_order=pb.RangeRequest.ASCEND, limit=1,
                               **EVERYTHING)
    outcomes: Outcomes = collections.Counter()
    for _ in target.rounds():
        with send_ranges(target, [by_value] * 300):
            time.sleep(0.2)
        outcomes["abandoned"] += 300
    return outcomes


def non_readers(target: Target) -> Outcomes:
    stuck = []
    for _ in target.rounds():
        for size in (16, 4, 1, 0.25, 0.07):
            stuck.append(send_ranges(target, [pb.RangeRequest(**target.span(size))] * 20))
        time.sleep(0.1)
    return collections.Counter(connections=len(stuck))


def json_ranges(target: Target) -> Outcomes:
    def body(span: dict[str, bytes]) -> dict[str, str]:
        return {name: encoded(key) for name, key in span.items()}

    unread = json.dumps(body(target.span(8))).encode()
    gateway, stuck = Gateway(target.port, timeout_s=PATIENCE_S), []
    outcomes: Outcomes = collections.Counter()
    for _ in target.rounds():
        for span in (target.span(8), EVERYTHING, target.span(1)):
            outcomes[str(gateway.call("POST", "/v3/kv/range", body(span))[0])] += 1
        stuck.append(socket.create_connection(("127.0.0.1", target.port)))
        stuck[-1].sendall(b"POST /v3/kv/range HTTP/1.1\r\nContent-Length: %d\r\n\r\n" % len(unread) + unread)
        outcomes["unread"] += 1
    return outcomes


def delete_with_prev_kv(target: Target) -> Outcomes:
    """Asks for a tenth of the store at once. What is refused is tried again in halves."""
    stub, outcomes = pb.KVStub(target.channel()), collections.Counter[str]()
    spans = [(0, target.keys // DELETED_SHARE)]
    while spans:
        first, end = spans.pop()
        call = stub.DeleteRange.future(pb.DeleteRangeRequest(key=key_of(first), range_end=key_of(end), prev_kv=True),
                                       timeout=PATIENCE_S)
        outcomes[call.code().name] += 1
        if call.code() == grpc.StatusCode.RESOURCE_EXHAUSTED and end - first > 1:
            spans += [(first, (first + end) // 2), ((first + end) // 2, end)]
        elif call.code() == grpc.StatusCode.OK and len(call.result().prev_kvs) != end - first:
            raise SystemExit(f"keys {first} to {end} were deleted by a request that was refused")
    return outcomes


def watched_delete(target: Target) -> Outcomes:
    share = target.keys // DELETED_SHARE
    span = {"key": key_of(share), "range_end": key_of(2 * share)}
    create = pb.WatchRequest(create_request=pb.WatchCreateRequest(**span)).SerializeToString()
    # The responses stay bytes: to parse them would take longer than to send them.
    watches = [target.channel().stream_stream("/etcdserverpb.Watch/Watch") for _ in range(CONNECTIONS)]
    streams = [watches[number % CONNECTIONS](iter([create]), timeout=PATIENCE_S) for number in range(WATCHERS)]
    for stream in streams:
        next(stream)
    pb.KVStub(target.channel()).DeleteRange(pb.DeleteRangeRequest(**span), timeout=PATIENCE_S)
    results = []

    def receive(stream: Any) -> None:
        try:
            next(stream)
            results.append("notified")
        except grpc.RpcError as error:
            results.append(error.code().name)
        stream.cancel()

    readers = [threading.Thread(target=receive, args=(stream,)) for stream in streams]
    for reader in readers:
        reader.start()
    for reader in readers:
        reader.join()
    return collections.Counter(results)


def nobody(target: Target) -> Outcomes:
    time.sleep(max(0, target.until - time.monotonic()))
    return collections.Counter()


KINDS: dict[str, Callable[[Target], Outcomes]] = {
    "none": nobody, "huge-ranges": huge_ranges, "txn-of-ranges": txn_of_ranges, "abandoned-ranges": abandoned_ranges,
    "non-readers": non_readers, "json": json_ranges, "delete-prev-kv": delete_with_prev_kv,
    "watched-delete": watched_delete, "large-puts": large_puts}


def run_greedy(kind: str, target: Target, seconds: float) -> str:
    """In a process of its own, so that it does not delay the polite client's interpreter."""
    target.until = time.monotonic() + seconds
    try:
        return ", ".join(f"{count} {what}" for what, count in sorted(KINDS[kind](target).items()))
    except (grpc.RpcError, OSError, SystemExit) as error:
        return f"failed: {' '.join(str(error).split())[:100]}"


def run_polite(target: Target, done: Callable[[], bool]) -> tuple[list[float], list[str]]:
    """The latencies of its calls, and their errors."""
    stub, latencies, errors = pb.KVStub(target.channel()), [], []
    while not done():
        number = random.randrange(target.keys // 2, target.keys)
        for method, request in ((stub.Put, pb.PutRequest(key=b"polite/%d" % (number % 10), value=bytes(100))),
                                (stub.Range, pb.RangeRequest(key=key_of(number))),
                                (stub.Range, pb.RangeRequest(key=b"polite/", range_end=b"polite0"))):
            began = time.monotonic()
            try:
                method(request, timeout=POLITE_TIMEOUT_S)
            except grpc.RpcError as error:
                errors.append(error.details())
            latencies.append(time.monotonic() - began)
            time.sleep(POLITE_PAUSE_S)
    return latencies, errors


def watch_memory(pid: int, done: Callable[[], bool], samples: list[int]) -> None:
    while not done():
        with contextlib.suppress(OSError):
            lines = pathlib.Path(f"/proc/{pid}/status").read_text().splitlines()
            samples += [int(line.split()[1]) * 1024 for line in lines if line.startswith("RssAnon:")]
        time.sleep(0.01)


@contextlib.contextmanager
def memory_cap(limit_bytes: int) -> Iterator[list[str]]:
    """A command prefix that runs its command in a new control group with this limit."""
    own = dict(line.split(":", 2)[1:] for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines())
    if "memory" in own:
        parent, limits = "/sys/fs/cgroup/memory" + own["memory"], {"memory.limit_in_bytes": limit_bytes,
                                                                   "memory.swappiness": 0}
    else:
        parent, limits = "/sys/fs/cgroup" + own[""], {"memory.max": limit_bytes, "memory.swap.max": 0}
    group = pathlib.Path(parent) / f"strata-greedy-{os.getpid()}"
    with contextlib.ExitStack() as cleanup:
        try:
            group.mkdir()
            cleanup.callback(group.rmdir)
            for name, value in limits.items():
                (group / name).write_text(str(value))
        except OSError as error:
            raise SystemExit(f"cannot limit memory with {group}: {error}; run as root, or use --no-cgroup") from None
        yield ["sh", "-c", 'echo $$ > "$0" && exec "$@"', str(group / "cgroup.procs")]


def fill(target: Target) -> None:
    stub, step = pb.KVStub(target.channel()), max(1, min(128, MB // target.value_bytes))
    for first in range(0, target.keys, step):
        puts = [pb.RequestOp(request_put=pb.PutRequest(key=key_of(number), value=os.urandom(target.value_bytes)))
                for number in range(first, min(target.keys, first + step))]
        stub.Txn(pb.TxnRequest(success=puts), timeout=PATIENCE_S)


def drop_cached_pages(directory: pathlib.Path) -> None:
    """Pages that were cached outside of the group would not count against its cap."""
    for path in (path for path in directory.rglob("*") if path.is_file()):
        with open(path, "rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def measure(kind: str, member: Any, target: Target, args: argparse.Namespace) -> tuple[list[object], bool]:
    """A row of the table, and whether the member has passed."""
    samples = [0]
    with multiprocessing.get_context("spawn").Pool(1) as pool:
        greedy = pool.apply_async(run_greedy, (kind, target, args.seconds))
        sampler = threading.Thread(target=watch_memory, args=(member.process.pid, greedy.ready, samples))
        sampler.start()
        latencies, errors = run_polite(target, greedy.ready)
        sampler.join()
        outcomes = greedy.get()
    for error, count in collections.Counter(errors).items():
        print(f"{kind}: {count} polite calls failed: {error}", file=sys.stderr)
    alive = member.process.poll() is None
    latencies.sort()
    row: list[object] = [kind, "yes" if alive else "NO", max(samples) // MB, len(latencies), len(errors),
                         f"{latencies[len(latencies) * 99 // 100] * 1000:.1f}", f"{latencies[-1] * 1000:.1f}", outcomes]
    return row, alive and not errors and max(samples) <= args.cap_mb * MB and not outcomes.startswith("failed")


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--store-mb", type=int, default=1024)
    parser.add_argument("--value-bytes", type=int, default=1000)
    parser.add_argument("--cap-mb", type=int, default=256)
    parser.add_argument("--no-cgroup", action="store_true")
    parser.add_argument("--seconds", type=float, default=10, help="of each kind that repeats its requests")
    parser.add_argument("--kinds", nargs="+", choices=list(KINDS), default=list(KINDS))
    parser.add_argument("--stratad", default=str(TOP / "bazel-bin/cmd/stratad"))
    return parser.parse_args()


def main() -> int:
    args = parse()
    target = Target(free_port(), args.store_mb * MB // args.value_bytes, args.value_bytes, until=0)
    flags = [f"--quota-backend-bytes={(8 * args.store_mb + 2048) * MB}"]
    if args.no_cgroup:
        flags.append(f"--grpc-memory-bytes={args.cap_mb * MB // 4}")
    results = []
    with contextlib.ExitStack() as stack:
        wrap = [] if args.no_cgroup else stack.enter_context(memory_cap(args.cap_mb * MB))
        member = stack.enter_context(Server(args.stratad, flags=flags, level="", wrap=wrap, client_port=target.port))
        fill(target)
        member.stop(PATIENCE_S)
        drop_cached_pages(member.data_dir)
        for kind in args.kinds:
            if member.process.poll() is not None:
                member.start(PATIENCE_S)
            results.append(measure(kind, member, target, args))
    print(f"{target.keys:,} keys with values of {args.value_bytes} bytes; a cap of {args.cap_mb} MB, "
          + ("not enforced" if args.no_cgroup else "enforced by a control group") + "\n")
    print(table([row for row, _ in results], ["greedy client", "member alive", "peak memory, MB", "polite calls",
                                              "polite errors", "p99, ms", "slowest, ms", "greedy calls"]))
    return 0 if all(passed for _, passed in results) else 1


if __name__ == "__main__":
    sys.exit(main())
