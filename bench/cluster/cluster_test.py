"""stratabench against real servers: cluster_test.py STRATABENCH STRATAD ECHO_SERVER PAGE [TEST...]

The machine may be busy, so no test expects a latency check to pass.
"""
import base64
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
import unittest

sys.path.insert(0, str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "tests/harness"))

import certificates
import server
from cluster import Cluster, wait
from gateway import encoded

BENCH, STRATAD, ECHO, PAGE = map(os.path.abspath, sys.argv[1:5])
SERVERS = {"strata": STRATAD, "etcd": server.ETCD_3_5}
CHECK_FAILED = 2
ROW, EVENT = 2, 11  # fields of RangeResponse and WatchResponse
SHORT = ["--duration=1s", "--warm-up=0s", "--rounds=1"]
KUBERNETES = ["run", "kubernetes", "--nodes=100", "--api-servers=2", *SHORT]
EVERYTHING = {"key": encoded("\0"), "range_end": encoded("\0")}


def fields(message, at, end):
    """Yields (position of the tag, number, end) for the fields of a protobuf message."""
    def varint():
        nonlocal at
        value = shift = 0
        while message[at] & 0x80:
            value, shift, at = value | (message[at] & 0x7f) << shift, shift + 7, at + 1
        at += 1
        return value | message[at - 1] << shift

    while at < end:
        start, tag, value = at, varint(), varint()
        if tag & 7 == 2:
            at += value
            yield start, tag >> 3, at


class Tamperer:
    """A TCP relay that damages the `nth` field `number` in the server's gRPC messages, without changing a length.

    To `drop` the field, it makes it an unknown one, which a client skips. Otherwise it changes the last byte.
    It holds each message back for `delay` seconds. It counts the requests for /metrics.
    To `hide_size`, it refuses those, and drops the size from the response to Status.
    """

    def __init__(self, port, number, nth=1, drop=False, delay=0, hide_size=False):
        self.port, self.number, self.left, self.drop = port, number, nth, drop
        self.delay, self.hide_size, self.scrapes = delay, hide_size, 0
        self.listener = socket.create_server(("127.0.0.1", server.free_port()))
        self.endpoint = f"127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            client = self.listener.accept()[0]
            threading.Thread(target=self.serve, args=(client,), daemon=True).start()

    def serve(self, client):
        with client, socket.create_connection(("127.0.0.1", self.port)) as upstream:
            http2 = client.recv(3, socket.MSG_PEEK | socket.MSG_WAITALL) == b"PRI"
            if not http2 and self.hide_size:
                return
            threading.Thread(target=self.copy, args=(upstream, client, http2), daemon=True).start()
            self.copy(client, upstream, False)

    def copy(self, source, sink, frames):
        sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        try:
            while data := source.recv(9, socket.MSG_WAITALL) if frames else source.recv(1 << 16):
                if frames and (size := int.from_bytes(data[:3], "big")):
                    payload = bytearray(source.recv(size, socket.MSG_WAITALL))
                    if data[3] == 0:
                        self.damage(payload)
                        time.sleep(self.delay)
                    data += payload
                self.scrapes += data.startswith(b"GET /metrics")
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)
        except OSError:
            pass  # the other side is gone

    def damage(self, payload):
        end = 5 + int.from_bytes(payload[1:5], "big")
        if payload[:3] != b"\0\0\0" or payload[5:6] != b"\n" or end > len(payload):
            return  # not a whole response
        if self.hide_size and (version := re.search(rb"\x12.3\.\d+\.\d+\x18", payload)):
            payload[version.end() - 1] = 15 << 3
        found = list(fields(payload, 5, end))
        if len(found) == 1 and end > 200:  # a piece of RangeStream, which wraps a RangeResponse
            found = list(fields(payload, 8, end)) if end < 1 << 14 else []
        for start, number, stop in found:
            if number == self.number and stop - start > 200:
                self.left -= 1
                if self.left == 0 and self.drop:
                    payload[start] = 15 << 3 | 2
                elif self.left == 0:
                    payload[stop - 1] ^= 1


class Case(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.root = server.scratch("stratabench-")
        self.addCleanup(shutil.rmtree, self.root)
        self.data = self.root / "data"
        self.data.mkdir()

    def serve(self, program=STRATAD, flags=()):
        return self.enterContext(server.Server(program, flags=flags, level=None))

    def start(self, *words, **variables):
        process = subprocess.Popen([BENCH, *words], cwd=self.root, text=True, stdin=subprocess.DEVNULL,
                                   stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                   env=server.clean_environment() | variables)
        self.addCleanup(process.kill)
        return process

    def finish(self, process, statuses=(0, CHECK_FAILED)):
        output = process.communicate(timeout=120)[0]
        self.assertIn(process.returncode, statuses, output)
        return output

    def report(self):
        return json.loads((self.root / "report.json").read_text())

    def measure(self, *words, **variables):
        self.finish(self.start(*words, "--json=report.json", **variables))
        return self.report()

    def fails(self, message, *words):
        self.assertRegex(self.finish(self.start(*words), statuses=(1,)), message)

    @staticmethod
    def metrics(measurement):
        return {metric["name"]: metric["value"] for metric in measurement["metrics"]}

    @staticmethod
    def contents(member):
        return member.ask("kv/range", EVERYTHING).get("kvs", []), member.ask("lease/leases", {}).get("leases", [])


class Measuring(Case):
    def test_kubernetes_with_kept_history(self) -> None:
        report = self.measure(*KUBERNETES, "--keep-history=30d", "--dir=data", f"--server=strata={STRATAD}")
        self.assertEqual({one["target"]: "kept" in self.metrics(one) for one in report["measurements"]},
                         {"strata": False, "strata-keep": True})
        report = self.measure(*KUBERNETES, "--keep-history=30d", "--baseline=false", "--dir=data",
                              f"--server=strata={STRATAD}")
        self.assertEqual([one["target"] for one in report["measurements"]], ["strata-keep"])

    def test_kubernetes_on_local_clusters(self):
        for client, members in (("strata", 3), ("grpc", 1)):
            report = self.measure(*KUBERNETES, "--relist", f"--members={members}", f"--client={client}", "--dir=data",
                                  *(f"--server={name}={program}" for name, program in SERVERS.items()),
                                  ETCD_NAME="would be refused next to the flag")
            self.assertEqual([one["target"] for one in report["measurements"]], list(SERVERS))
            for one in report["measurements"]:
                found = self.metrics(one)
                # A quarter of a request per node and second; each of the five streams rounds up.
                self.assertAlmostEqual(found["throughput"] * one["seconds"], 26, delta=0.1)
                for name in ("CPU time", "peak memory", "database", "watch lag"):
                    self.assertGreater(found[name], 0, name)
                self.assertEqual([check["name"] for check in one["checks"]],
                                 ["p99 under 50 ms", "watch lag under 1 s", "the database stops growing"])
                self.assertIn("limit 50%", one["checks"][-1]["observed"])
                # Each watch sees 21 writes, one of which deletes a pod.
                self.assertEqual({series["name"]: series["operations"] for series in one["series"]}["watch lag"], 42)
                self.assertGreater(one["curves"][0]["points"][-1][1], 1)
            self.assertIn("p99 means little, because the run had only 26 requests", report["conclusions"][-1])
            self.assertIn("client: gRPC's" if client == "grpc" else "client: Strata's", str(report["settings"]))
            self.assertEqual(list(self.data.iterdir()), [])

    def test_the_echo_is_a_target_too(self):
        for client in ("strata", "grpc"):
            report = self.measure("run", "put", "get", *SHORT, "--duration=100ms", "--keys=50", "--server-tls",
                                  f"--client={client}", f"--server={STRATAD}", f"--server={ECHO}", "--dir=data")
            self.assertLessEqual({(w, t) for w in ("put", "get") for t in ("stratad", "echo_server")},
                                 {(one["workload"], one["target"]) for one in report["measurements"]})

    def test_a_stall_is_charged_to_every_request_that_it_delays(self):
        member = self.serve()
        run = self.start(*KUBERNETES, "--nodes=1000", "--api-servers=1", "--duration=3s", "--concurrency=1",
                         f"--endpoints={member.endpoint}", "--json=report.json")
        wait("the load", lambda: member.revision() > 3 * 1000 + 10, 60)
        member.freeze()
        time.sleep(0.1)
        member.process.send_signal(signal.SIGCONT)
        self.assertRegex(self.finish(run, statuses=[CHECK_FAILED]), "FAIL .*p99 under 50 ms")
        # Only one request was in flight. Without the correction, the 99th percentile of 750 would not show it.
        found = self.metrics(self.report()["measurements"][0])
        self.assertGreater(found["p99"], 50_000)
        self.assertGreater(found["max"], 85_000)
        self.assertGreater(found["watch lag"], 70)

    def test_find_max_reports_each_step(self):
        report = self.measure(*KUBERNETES, "--nodes=20", "--find-max", "--max-steps=2", "--keep", "--dir=data",
                              f"--server={STRATAD} --wal-dir={{dir}}/log")
        self.assertEqual(len(list(self.data.glob("*/log"))), 2)
        steps = {int(nodes): verdict for nodes, verdict in
                 re.findall(r"with (\d+) nodes (passes|fails)", " ".join(report["conclusions"]))}
        self.assertEqual(len(steps), 2)
        self.assertEqual(self.metrics(report["measurements"][0])["nodes"],
                         max((nodes for nodes in steps if steps[nodes] == "passes"), default=0))
        self.assertIn("reached --max-steps before its result was within 15%", report["conclusions"][-1])

    def test_find_max_fails_if_no_run_passes(self):
        slow = Tamperer(self.serve().client_port, ROW, nth=0, delay=0.06)
        output = self.finish(self.start(*KUBERNETES, "--nodes=1", "--api-servers=0", "--find-max", "--max-steps=1",
                                        f"--endpoints={slow.endpoint}"), statuses=[CHECK_FAILED])
        self.assertRegex(output, "FAIL .*a run of the search passes")
        self.assertNotIn("reached --max-steps", output)  # there is nothing below one node

    def test_the_memory_of_endpoints_is_sampled_during_the_run(self):
        relay = Tamperer(self.serve().client_port, ROW, nth=0)
        self.start(*KUBERNETES, "--nodes=10", "--duration=1h", f"--endpoints={relay.endpoint}")
        wait("more samples than the five before the load", lambda: relay.scrapes > 6, 60)

    def test_a_large_store_goes_through_all_steps(self):
        report = self.measure("run", "large", "--size=6MB", *(f"--server={program}" for program in SERVERS.values()))
        self.assertEqual([one["workload"] for one in report["measurements"]],
                         ["fill", "list", "compact", "restart", "join"] * 2)
        for one in report["measurements"]:
            self.assertGreater(self.metrics(one)["peak memory"], 1)
            self.assertGreater(self.metrics(one)["database"] * 2**20, 6e6)

    def test_a_large_store_is_measured_under_a_write_load(self) -> None:
        steps = ["list", "steady", "first compaction", "next compaction", "backup", "restore"]
        report = self.measure("run", "large", "--size=8MB", "--history=50%", "--rate=100", "--warm-up=0s",
                              "--steps=list,compactions,backup,restore,copy,codec", "--compact-every=200ms",
                              "--dir=data", f"--server=strata={STRATAD} --backend-compression=zstd",
                              f"--server=etcd={server.ETCD_3_5}")
        self.assertIn("400 values of 10000 bytes, 128 puts in flight; 400 old revisions", str(report["settings"]))
        self.assertIn("without RangeStream was listed in pages", str(report["conclusions"]))
        found = {target: {one["workload"]: self.metrics(one) for one in report["measurements"]
                          if one["target"] == target} for target in SERVERS}
        for target, rows in found.items():
            self.assertEqual(list(rows), ["fill", *steps, "copy", "codec"])
            for step in steps:
                self.assertGreater(rows[step]["write p99"], 0, step)
            for step in ("first compaction", "next compaction"):
                self.assertGreater(rows[step]["revisions"], 0)
                self.assertTrue(0 <= rows[step]["CPU share"] <= 100 and 0 <= rows[step]["written share"] <= 100)
            self.assertGreater(rows["backup"]["file"] * 2**20, 7e6)  # plain, and with its history
            self.assertGreater(rows["restore"]["new database"], 0.5)
        self.assertLess(found["strata"]["fill"]["database"], found["etcd"]["fill"]["database"] / 2)
        self.assertEqual(list(self.data.iterdir()), [])

    def test_writes_go_on_during_a_restart_and_a_join(self) -> None:
        report = self.measure("run", "large", "--keys=5", "--rate=100", "--warm-up=0s", "--members=3",
                              "--steps=restart,join", f"--server={STRATAD}")
        self.assertEqual([one["workload"] for one in report["measurements"]], ["fill", "restart", "join"])
        for one in report["measurements"][1:]:
            self.assertEqual([check["name"] for check in one["checks"]],
                             ["writes succeed, with p99 under 50 ms", "no election"])

    def test_slow_writes_fail_a_step(self) -> None:
        slow = Tamperer(self.serve().client_port, ROW, nth=0, delay=0.06)
        run = self.start("run", "large", "--keys=1", "--rate=10", "--warm-up=0s", f"--endpoints={slow.endpoint}")
        self.assertRegex(self.finish(run, statuses=[CHECK_FAILED]), "FAIL +writes succeed, with p99 under 50 ms")

    def test_a_list_streams_or_falls_back_to_pages(self) -> None:
        for client in ("strata", "grpc"):
            for target, program in SERVERS.items():
                report = self.measure("run", "large", "--keys=10001", "--value-size=30", "--steps=list",
                                      f"--client={client}", f"--server={program}")
                listed = report["measurements"][1]
                responses = round(self.metrics(listed)["throughput"] * listed["seconds"])
                self.assertEqual("listed in pages" in str(report["conclusions"]), target == "etcd")
                self.assertTrue(responses == 2 if target == "etcd" else responses > 2, responses)

    def test_a_preloaded_history_is_compacted_at_the_start(self) -> None:
        member = self.serve()
        report = self.measure(*KUBERNETES, "--duration=200ms", "--compact-every=20s", "--preload-history", "--keep",
                              f"--endpoints={member.endpoint}")
        self.assertIn("preload-history", str(report["settings"]))
        # 300 creates, and then 407 writes in each interval.
        self.assertAlmostEqual(member.revision(), 301 + 2 * 407, delta=10)
        self.assertIn(b"compacted", member.ctl("get", "/a", "--rev=700").stderr)
        member.must("get", "/a", "--rev=720")

    def test_a_large_store_is_counted_and_defragmented_under_a_limit(self) -> None:
        (self.data / "cgroup.subtree_control").write_text("memory\n")  # a directory stands in for the cgroup
        report = self.measure("run", "large", "--size=1MB", "--steps=defragment,count", "--memory-limit=1GiB",
                              "--cgroup=data", *(f"--server={program}" for program in SERVERS.values()))
        self.assertEqual([one["workload"] for one in report["measurements"]], ["fill", "count", "defragment"] * 2)
        self.assertEqual([path.read_text() for path in self.data.glob("*/memory.max")], [str(2**30)] * 2)
        self.assertEqual(len({path.read_text() for path in self.data.glob("*/cgroup.procs")}), 2)

    def test_failover_includes_the_election(self) -> None:
        report = self.measure("run", "failover", f"--server={server.ETCD_3_5}", "--members=3", "--rounds=1")
        # etcd's followers wait for the election timeout of 1 s.
        self.assertGreater(self.metrics(report["measurements"][0])["time without writes"], 0.5)
        self.fails("--members 3 or more", "run", "failover", f"--server={STRATAD}")

    def test_a_light_client_is_measured_beside_each_greedy_one(self) -> None:
        report = self.measure("run", "greedy", f"--server={STRATAD}", "--keys=200", "--duration=100ms")
        self.assertEqual([one["workload"] for one in report["measurements"]],
                         ["alone", "beside puts", "beside lists", "beside compares", "beside watchers",
                          "beside past lists", "beside history"])
        for one in report["measurements"]:
            self.assertGreater(self.metrics(one)["event p99"], 0)
        self.fails("needs --server", "run", "greedy", f"--endpoints={self.serve().endpoint}")

    def test_the_fill_includes_its_commit(self):
        member = self.serve(flags=["--backend-batch-interval=1s"])
        report = self.measure("run", "large", "--size=2MB", f"--endpoints={member.endpoint}")
        filled, listed = (self.metrics(one)["database"] for one in report["measurements"])
        self.assertGreater(filled * 2**20, 2e6)
        self.assertEqual(listed, filled)

    def test_a_killed_server_keeps_the_finished_rounds(self) -> None:
        member = self.serve()
        run = self.start("run", "get", f"--endpoints={member.endpoint}", "--keys=20", "--rate=100", *SHORT,
                         "--rounds=100", "--command-timeout=3s", "--json=report.json")
        self.assertIn("round 1 done", run.stdout.readline())
        member.kill()
        self.assertRegex(self.finish(run, statuses=[1]), "(?s)throughput.*Failed: these results are only of")
        self.assertTrue(self.report()["interrupted"])
        self.assertEqual(self.report()["measurements"][0]["round"], 1)

    def test_a_failed_step_keeps_the_earlier_ones(self) -> None:
        relay = Tamperer(self.serve().client_port, ROW, drop=True)
        self.fails(r"finished\s+steps", "run", "large", "--keys=5", "--value-size=300", f"--endpoints={relay.endpoint}",
                   "--json=report.json")
        self.assertEqual([one["workload"] for one in self.report()["measurements"]], ["fill"])

    def test_compare_knows_the_nodes_of_new_and_old_reports(self) -> None:
        for nodes in (10, 20):
            report = self.measure(*KUBERNETES, "--duration=200ms", "--nodes", str(nodes), "--compact-every=60s",
                                  f"--server={STRATAD}")
            (self.root / f"new{nodes}").write_text(json.dumps(report))
            report["settings"] = [one for one in report["settings"] if one["name"] != "model"]
            (self.root / f"old{nodes}").write_text(json.dumps(report))
        for pair in (("new10", "new20"), ("old10", "old20"), ("old10", "new20")):
            self.assertIn('A has "nodes=10", and B has "nodes=20"',
                          " ".join(self.finish(self.start("compare", *pair), [0]).split()))
        self.assertNotIn("no verdict", self.finish(self.start("compare", "old10", "new10"), [0]))

    def test_mistakes_are_explained(self):
        self.fails("name a cluster with --endpoints", "run", "kubernetes")
        self.fails("not found, or not executable", "run", "kubernetes", "--server=./missing")
        self.fails("no-such-flag", "run", "kubernetes", f"--server={STRATAD} --no-such-flag")
        self.fails("two targets are called", "run", "put", f"--server={STRATAD}", f"--server={STRATAD}")
        self.fails("--nodes has no effect", "run", "put", "--nodes=5", f"--server={STRATAD}")
        self.fails("needs --compact-every", "run", "kubernetes", "--preload-history", f"--server={STRATAD}")
        self.fails("compactions needs a --rate", "run", "large", "--steps=compactions", f"--server={STRATAD}")
        self.fails("--history.*at most 99%", "run", "large", "--history=100%", f"--server={STRATAD}")
        self.fails("--nodes must be", "run", "kubernetes", "--nodes=0", f"--server={STRATAD}")
        nobody = f"--endpoints=127.0.0.1:{server.free_port()}"
        self.fails("restart needs --server", "run", "large", "--steps=restart", nobody)
        refused = f"cannot connect to .*{nobody.split('=')[1]}.*refused"
        self.fails(refused, "record", "writes", nobody, "--command-timeout=1h")
        self.fails(refused, "run", "large", f"--endpoints={self.serve().endpoint}", nobody, "--command-timeout=1h")
        self.assertEqual(list(self.root.iterdir()), [self.data])


class Verifying(Case):
    def test_a_wrong_value_fails_the_run(self):
        member = self.serve()
        (self.root / "one").write_text("stratabench recording 1\n0 1 create 300 0 a\n")
        for words in (KUBERNETES, [*KUBERNETES, "--client=grpc"], ["run", "large", "--keys=5", "--value-size=300"],
                      ["run", "get", "--keys=5", "--value-size=300", *SHORT], ["replay", "one"]):
            self.fails("wrong (value|result)", *words, "--endpoints=" + Tamperer(member.client_port, ROW).endpoint)
            self.assertEqual(self.contents(member), ([], []))

    def test_a_wrong_event_or_a_missing_key_fails_the_run(self):
        port = self.serve().client_port
        for message, words, relay in (
                ("watch: the server returned a wrong value", KUBERNETES, Tamperer(port, EVENT)),
                ("get did not return the acknowledged write", KUBERNETES, Tamperer(port, ROW, drop=True)),
                ("a list returned 4 of 5 keys", ["run", "large", "--keys=5", "--value-size=300"],
                 Tamperer(port, ROW, drop=True))):
            self.fails(message, *words, f"--endpoints={relay.endpoint}")

    def test_a_dropped_watch_event_fails_the_run(self):
        for program, client in ((STRATAD, "grpc"), (server.ETCD_3_5, "strata")):
            relay = Tamperer(self.serve(program).client_port, EVENT, nth=3, drop=True)
            self.fails(r"a watch of .* delivered \d+ events for \d+ writes", *KUBERNETES, f"--client={client}",
                       f"--endpoints={relay.endpoint}")


class Sharing(Case):
    """On a cluster that has other users."""

    def test_nothing_else_changes_and_nothing_is_left(self):
        for program in SERVERS.values():
            member = self.serve(program)
            lease = member.ask("lease/grant", {"TTL": 1000})["ID"]
            member.ask("kv/put", {"key": encoded("/app/leased"), "lease": lease})
            for key in ("/a", "/app/", "/app/x", "/app0"):
                member.put(key, "theirs")
            before = self.contents(member)
            target = [f"--endpoints={member.endpoint}", "--prefix=/app/"]
            found = self.metrics(self.measure(*KUBERNETES, *target)["measurements"][0])
            self.assertLessEqual({"CPU time", "peak memory", "database"}, found.keys())
            self.measure("run", "large", "--keys=2100", "--value-size=10", *target)  # more than one page to delete
            self.measure("run", "ycsb-e", "--keys=20", *SHORT, "--duration=100ms", *target)
            for workload in (KUBERNETES, ["run", "put", "--keys=20", "--rate=100"]):
                start = member.revision()
                run = self.start(*workload, "--duration=1h" if "put" in workload else "--duration=5m", *target)
                wait("the load", lambda: member.revision() > start + (30 if "put" in workload else 305), 60)
                run.send_signal(signal.SIGINT)
                self.assertIn("interrupted", self.finish(run, statuses=set(range(1, 256)) - {CHECK_FAILED}))
            self.assertEqual(self.contents(member), before)
            member.ask("kv/range", {"key": encoded("/a"), "revision": 2})  # raises if it was compacted
            self.measure(*KUBERNETES, *target, "--compact-every=200ms")
            self.assertIn(b"compacted", member.ctl("get", "/a", "--rev=2").stderr)

    def test_endpoints_of_two_clusters_are_refused(self):
        # A cluster's ID follows from the peer URLs that it advertises.
        url = f"http://127.0.0.1:{server.free_port()}"
        same = ["--name=one", f"--initial-advertise-peer-urls={url}", f"--initial-cluster=one={url}"]
        first, twin = self.serve(flags=same), self.serve(flags=same)
        other = self.serve(server.ETCD_3_5)
        for second, evidence, revision in ((other, "their cluster IDs differ", 1), (twin, "a key written", 3)):
            self.fails(f"belong to different clusters: {evidence}", "run", "put", "--keys=20", *SHORT,
                       f"--endpoints={first.endpoint},{second.endpoint}")
            self.assertEqual((first.revision(), second.revision()), (revision, 1))
            self.assertEqual(self.contents(first), ([], []))
        relay = Tamperer(first.client_port, ROW, nth=0)  # a second address, which damages nothing
        self.measure("run", "large", "--keys=5", f"--endpoints={first.endpoint},{relay.endpoint}")
        self.assertEqual(self.contents(first), ([], []))

    def test_the_quota_is_never_filled(self):
        for program in SERVERS.values():
            member = self.serve(program, ["--quota-backend-bytes=8000000"])
            target = f"--endpoints={member.endpoint}"
            self.fails("would fill more than 80% of the cluster's quota, 7.63 MiB", "run", "kubernetes", target)
            self.assertEqual(member.revision(), 1)
            self.fails("stopped, because further writes would fill", "run", "put", "--keys=5", "--value-size=50000",
                       "--duration=1m", target)
            self.assertEqual(member.must("alarm", "list"), "")
            self.assertEqual(self.contents(member), ([], []))

    def test_the_deletes_of_the_cleanup_fit_too(self):
        """With long keys and short values, a delete takes as much space as a put."""
        quota = 3_000_000
        member = self.serve(flags=[f"--quota-backend-bytes={quota}"])
        target = [f"--endpoints={member.endpoint}", f"--prefix=/{'p' * 500}/"]
        (self.root / "many").write_text("stratabench recording 1\n" + "".join(
            f"0 {key} create 16 0 {key}\n" for key in range(3000)))
        for words in (["run", "large", "--keys=3000", "--value-size=16"], ["replay", "many"]):
            self.fails("this load writes about .* would fill", *words, *target)
        self.assertEqual(member.revision(), 1)
        self.fails("further writes would fill", "run", "get", "--keys=3000", "--value-size=16", *SHORT, *target)
        self.assertEqual(self.contents(member), ([], []))
        member.stop()
        member.start()
        self.assertLess(int(member.ask("maintenance/status", {})["dbSize"]), quota)
        member.put("/theirs", "fits")

    def test_an_unknown_size_limits_the_load(self):
        relay = Tamperer(self.serve(server.ETCD_3_5).client_port, ROW, nth=0, hide_size=True)
        large = ["run", "large", f"--endpoints={relay.endpoint}"]
        self.assertIn("Warning: cannot read the database's size", self.finish(self.start(*large, "--keys=1"), [0]))
        self.fails("would exceed 5% of the assumed quota", *large, "--size=120MB")

    def test_a_failed_cleanup_is_reported_once(self):
        member = self.serve()
        target = [f"--endpoints={member.endpoint}", "--command-timeout=3s", "--duration=1h"]
        runs = [self.start(*words, *target, f"--prefix=/{number}/") for number, words in
                enumerate([[*KUBERNETES, "--nodes=10"], ["run", "put", "--keys=5", "--rate=10"]] * 2)]
        wait("the loads", lambda: len({base64.b64decode(kv["key"])[:2] for kv in self.contents(member)[0]}) == 4, 60)
        member.freeze()
        for run in runs[:2]:
            run.send_signal(signal.SIGINT)
        member.kill()
        for number, run in enumerate(runs):
            output = self.finish(run, statuses=[130 if number < 2 else 1])
            self.assertEqual(len(re.findall(f"cannot clean up; delete the prefix ./{number}/", output)), 1, output)

    def test_tls_and_a_user_who_has_only_the_prefix(self):
        authority = certificates.Authority(self.root / "ca")
        theirs, ours = authority.issue("server", hosts=["127.0.0.1"]), authority.issue("client")
        for program in SERVERS.values():
            plain, secure = server.free_port(), server.free_port()
            member = self.enterContext(server.Server(program, level=None, client_port=plain, flags=[
                f"--listen-client-urls=http://127.0.0.1:{plain},https://127.0.0.1:{secure}",
                f"--cert-file={theirs.cert}", f"--key-file={theirs.key}", f"--trusted-ca-file={authority.cert}"]))
            for command in ("user add root:root", "user grant-role root root", "user add tester:secret", "role add own",
                            "role grant-permission own --prefix readwrite /own/", "user grant-role tester own",
                            "auth enable"):
                member.must(*command.split())
            target = [f"--endpoints=127.0.0.1:{secure}", f"--cacert={authority.cert}", f"--cert={ours.cert}",
                      f"--key={ours.key}"]
            for client in ("strata", "grpc"):
                report = self.measure(*KUBERNETES, *target, f"--client={client}", "--prefix=/own/", "--user=tester",
                                      ETCDCTL_PASSWORD="secret")
                self.assertLessEqual({"CPU time", "database"}, self.metrics(report["measurements"][0]).keys())
            report = self.measure("run", "large", "--keys=1", *target, "--prefix=/own/", "--user=tester:secret")
            self.assertNotIn("secret", json.dumps(report))
            self.fails("--prefix .* permission denied", *KUBERNETES, *target, "--user=tester:secret")
            self.assertEqual(member.must("--user=root:root", "get", "", "--prefix"), "")
            self.assertIn("found 0 leases", member.must("--user=root:root", "lease", "list"))


class Recording(Case):
    def record(self, member, name, *flags):
        run = self.start("record", name, f"--endpoints={member.endpoint}", *flags)
        wait("the watch", lambda: (self.root / name).exists() and (self.root / name).read_text(), 60)
        return run

    def stop(self, run, name, count):
        wait("the writes", lambda: (self.root / name).read_text().count("\n") > count, 60)
        run.send_signal(signal.SIGINT)
        self.finish(run, statuses=[0])
        header, *lines = (self.root / name).read_text().splitlines()
        self.assertEqual(header, "stratabench recording 1")
        return [line.split(" ") for line in lines]

    def test_a_replay_has_the_recorded_pattern_and_no_values(self):
        source, sink = self.serve(server.ETCD_3_5), self.serve()
        source.put("/app/my users/old", "before")
        run = self.record(source, "first", "--prefix=/app/")
        source.put("/other", "not watched")
        source.put("/app/my users/alice", "password")
        source.put("/app/my users/old", "password" * 100)
        time.sleep(1)
        lease = source.ask("lease/grant", {"TTL": 1000})["ID"]
        source.ask("kv/txn", {"success": [
            {"request_put": {"key": encoded("/app/tokens/deep/bob"), "value": encoded("x"), "lease": lease}},
            {"request_delete_range": {"key": encoded("/app/my users/alice")}}]})
        source.ask("lease/revoke", {"ID": lease})
        first = self.stop(run, "first", 5)
        self.assertEqual([(txn, kind, size, lease != "0", re.sub("[0-9a-f]{12}", "#", key))
                          for _, txn, kind, size, lease, key in first],
                         [("1", "create", "8", False, "/app/my%20users/#"),
                          ("2", "update", "800", False, "/app/my%20users/#"),
                          ("3", "create", "1", True, "/app/tokens/#/#"),
                          ("3", "delete", "0", False, "/app/my%20users/#"),
                          ("4", "delete", "0", False, "/app/tokens/#/#")])
        self.assertEqual(first[0][5], first[3][5])

        # One request at a time keeps the order of different keys too.
        run = self.record(sink, "second")
        report = self.measure("replay", "first", "--speed=2", "--concurrency=1", f"--endpoints={sink.endpoint}")
        created, *second, cleaned = self.stop(run, "second", 7)
        self.assertEqual((created[2], cleaned[2], created[5]), ("create", "delete", second[1][5]))

        def pattern(lines):
            return [(int(txn) - int(lines[0][1]), kind, size, lease != "0", [line[5] for line in lines].index(key))
                    for _, txn, kind, size, lease, key in lines]

        self.assertEqual(pattern(second), pattern(first))
        self.assertGreaterEqual(report["measurements"][0]["seconds"], int(first[-1][0]) / 2e6)
        self.assertEqual(self.contents(sink), ([], []))
        self.fails("File exists", "record", "first", f"--endpoints={source.endpoint}")

    def test_the_speed_and_kept_keys(self):
        member = self.serve()
        (self.root / "slow").write_text(
            "stratabench recording 1\n0 1 create 3 0 a\n600000000 2 create 9 0 b%00\n7 3 cr")
        report = self.measure("replay", "slow", "--speed=2000", "--keep", f"--endpoints={member.endpoint}")
        self.assertTrue(0.3 <= report["measurements"][0]["seconds"] < 100)
        self.assertEqual([(base64.b64decode(kv["key"]).split(b"/")[-1], len(base64.b64decode(kv["value"])))
                          for kv in self.contents(member)[0]], [(b"a", 3), (b"b\0", 9)])

    def test_a_member_without_a_leader_ends_the_recording(self):
        member, other = self.enterContext(Cluster([STRATAD] * 2)).members
        run = self.record(member, "first")
        other.kill()
        self.assertIn("no leader", self.finish(run, statuses=[1]))
        self.fails("no leader", "record", "second", "--duration=100ms", f"--endpoints={member.endpoint}")

    def test_a_busy_key_does_not_delay_the_others(self):
        member = self.serve()
        lines = [f"0 {txn} update {8 + txn} 0 busy" for txn in range(200)]
        lines += ["0 200 update 9 0 busy", "0 200 create 9 0 joined", "0 201 update 8 0 joined",
                  "0 202 create 8 0 idle"]
        (self.root / "busy").write_text("\n".join(["stratabench recording 1", *lines, ""]), newline="\r\n")
        self.measure("replay", "busy", "--keep", "--connections=1", f"--endpoints={member.endpoint}")
        busy, idle, joined = self.contents(member)[0]
        self.assertLess(int(idle["mod_revision"]), int(busy["mod_revision"]) - 100)
        self.assertEqual((busy["version"], busy["mod_revision"]), ("202", joined["create_revision"]))
        self.assertEqual([len(base64.b64decode(kv["value"])) for kv in (busy, joined)], [9, 8])

    def test_the_prelude_reads_only_its_own_lines(self):
        member = self.serve()
        path = self.root / "long"
        path.write_text("stratabench recording 1\n0 1 update 8 0 first\n" + "".join(
            f"3600000000 {txn} create 8 0 {txn:01000}\n" for txn in range(2, 2000)) + "3600000000 0 delete 0 0 last\n")
        run = self.start("replay", "long", f"--endpoints={member.endpoint}")
        wait("the first write", lambda: member.revision() == 4, 60)
        self.assertEqual([(base64.b64decode(kv["key"]).split(b"/")[-1], kv["version"])
                          for kv in self.contents(member)[0]], [(b"first", "2"), (b"last", "1")])
        read = int(re.search(r"rchar: (\d+)", pathlib.Path(f"/proc/{run.pid}/io").read_text())[1])
        self.assertLess(read, 1.9 * path.stat().st_size)  # the validation reads all of it

    def test_damaged_files_are_refused_before_any_write(self):
        member = self.serve()
        for text, message in (("hello\n", "was not written by"), ("stratabench recording 2\n", "format version 2"),
                              ("stratabench recording 1\n", "has no writes"),
                              ("stratabench recording 1\n5 1 create 1 0 a\n4 2 create 1 0 b\n", "bad:3: expected"),
                              ("stratabench recording 1\n5 1 create 1 0 a%4\n", "bad:2: expected"),
                              *((f"stratabench recording 1\n5 1 create 1 0 a{raw}b\n", "bad:2: expected")
                                for raw in " \t\r\0\x7f\xe9"),
                              ("stratabench recording 1\n5 0 create 1 0 a\n5 0 create 1 0 b\n5 0 delete 0 0 %61\n",
                               "bad:4: line 2 has the same key")):
            (self.root / "bad").write_text(text)
            self.fails(message, "replay", "bad", f"--endpoints={member.endpoint}")
        os.mkfifo(self.root / "pipe")
        self.fails("pipe is not a regular file", "replay", "pipe", f"--endpoints={member.endpoint}")
        self.assertEqual(member.revision(), 1)


class Manual(Case):
    def test_the_commands_of_the_page_run(self):
        """With flags at their end that make them small."""
        member = self.serve()
        page = pathlib.Path(PAGE).read_text()
        (self.root / "example").write_text(re.search(r"```text\n(stratabench recording.*?)```", page, re.DOTALL)[1])
        smaller = {"kubernetes": ["--nodes=10", *SHORT, "--duration=200ms"], "large": ["--size=1kB"],
                   "failover": ["--rounds=1"], "greedy": ["--keys=10", "--duration=20ms"],
                   "put": ["--keys=10", *SHORT, "--duration=50ms"]}
        commands = re.findall(r"^stratabench (?!recording).*", page, re.MULTILINE)
        self.assertGreater(len(commands), 4)
        for command in commands:
            names = {"db1:2379": member.endpoint, "stratad": STRATAD, "etcd": server.ETCD_3_5, "/mnt/data": "data"}
            words = [names.get(word, word) for word in shlex.split(command)[1:]]
            if words[0] == "replay":
                words[1] = "example"
            words += ["--duration=10ms"] if words[0] == "record" else smaller.get(words[1], [])
            words += ["--max-steps=1"] if "--find-max" in words else []
            words += ["--compact-every=100ms", "--rate=10", "--warm-up=0s"] if "--rate" in words else []
            self.finish(self.start(*words))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[5:])
