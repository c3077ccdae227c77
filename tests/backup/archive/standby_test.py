"""A standby and its promotion, with real processes: standby_test.py STRATAD STRATACTL"""
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import threading
import unittest
import urllib.request

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

import cluster
import harness
import server
from gateway import encoded

STRATAD, STRATACTL = (os.path.abspath(path) for path in sys.argv[1:3])
REFUSAL = "read-only standby"
ROOT = "--user=root:secret"


def ctl(member, *arguments):
    return subprocess.run([STRATACTL, "--endpoints", member.endpoint, "--command-timeout=30s", *arguments], text=True,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          env=server.clean_environment(), check=False, timeout=120)


def metric(member, name):
    return harness.metrics(member)[name]


def revision(member):
    return int(metric(member, "etcd_debugging_mvcc_current_revision"))


def files(directory):
    return {path: path.read_bytes() for path in directory.rglob("*") if path.is_file()}


@contextlib.contextmanager
def load(member):
    """Puts continuously."""
    done = threading.Event()

    def put():
        while not done.wait(0.02):
            member.put("load", "x")

    thread = threading.Thread(target=put)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


class StandbyTest(unittest.TestCase):
    def setUp(self):
        self.archive = harness.Destination()
        self.addCleanup(self.archive.close)
        self.url = self.archive.url
        self.archiving = self.archive.flags()

    def member(self, name, *flags, binary=STRATAD, data_dir=None):
        member = cluster.Member(binary, name, flags=flags, level=None, data_dir=data_dir)
        member.initial = f"{name}={member.peer_url}"
        self.addCleanup(member.close)
        return member

    def primary(self, *flags):
        member = self.member("primary", *self.archiving, *flags)
        member.start()
        return member

    def standby(self, *flags):
        member = self.member("standby", f"--standby-of={self.url}", *flags)
        member.start()
        return member

    def must(self, member, *arguments):
        done = ctl(member, *arguments)
        self.assertEqual(done.returncode, 0, f"{arguments}: {done.stdout}\n{member.log_tail()}")
        return done.stdout

    def fails(self, member, text, *arguments):
        done = ctl(member, *arguments)
        self.assertNotEqual(done.returncode, 0, arguments)
        self.assertIn(text, done.stdout)

    def refuses_to_start(self, member, text):
        member.launch()
        self.assertNotEqual(member.process.wait(30), 0)
        self.assertIn(text, member.log())

    def await_copy(self, standby, primary, *user):
        """Until both have the same keys and history."""
        wanted = revision(primary)
        standby.wait(f"revision {wanted}", lambda: revision(standby) >= wanted)
        hashes = [self.must(member, *user, "endpoint", "hashkv", f"--rev={wanted}").split(", ")[1]
                  for member in (standby, primary)]
        self.assertEqual(*hashes)

    def await_unready(self, standby, text):
        standby.wait(f"/readyz says {text}", lambda: text in standby.page("/readyz")[1])
        self.assertEqual(standby.page("/readyz")[0], 503)

    def put_archived(self, primary, key):
        """Returns the segment that has the put."""
        primary.put(key, "value")
        harness.wait_archived(primary)
        return max(self.archive.directory.glob("timeline-*/**/*.seg"))

    def test_serves_reads_and_watches_and_refuses_writes(self):
        standby = self.member("standby", f"--standby-of={self.url}")
        standby.launch()
        standby.wait("waits", lambda: "waiting for a base" in standby.log())
        primary = self.primary()
        standby.wait("healthy", standby.healthy)
        lease = self.must(primary, "lease", "grant", "600").split()[1]
        watch = json.dumps({"create_request": {"key": encoded("key")}}).encode()
        with urllib.request.urlopen(f"http://{standby.endpoint}/v3/watch", watch, timeout=30) as events:
            self.assertTrue(json.loads(events.readline())["result"]["created"])
            self.must(primary, "put", "key", "value", f"--lease={lease}")
            event = json.loads(events.readline())["result"]["events"][0]
        self.assertEqual(event["kv"], primary.ask("kv/range", {"key": encoded("key")})["kvs"][0])
        self.assertIn("remaining(600s), attached keys([key])",
                      self.must(standby, "lease", "timetolive", lease, "--keys"))
        for write in (["put", "a", "b"], ["del", "key"], ["compaction", "2"], ["lease", "grant", "5"],
                      ["lease", "revoke", lease], ["lease", "keep-alive", "--once", lease], ["role", "add", "r"],
                      ["member", "add", "m", "--peer-urls=http://127.0.0.1:1"], ["lock", "l"]):
            self.fails(standby, REFUSAL, *write)
        self.assertIn(f"{REFUSAL}: lag ", standby.must("endpoint", "status"))  # by etcdctl
        self.assertIn(standby.endpoint, self.must(standby, "member", "list"))
        self.assertEqual(standby.page("/readyz"), (200, "ok\n"))
        self.assertEqual(metric(standby, "strata_standby_active"), 1)
        self.assertLess(metric(standby, "strata_standby_lag_seconds"), 30)
        self.fails(primary, "is not a standby", "standby", "promote")

    def test_has_the_times_of_its_primary(self):
        primary = self.primary()
        primary.put("a", "1")
        harness.wait_archived(primary)
        standby = self.standby()
        primary.put("a", "2")
        standby.wait("the second put", lambda: revision(standby) == 3)
        history = self.must(primary, "history", "a", "-w", "plain")
        self.assertEqual(self.must(standby, "history", "a", "-w", "plain"), history)
        first = json.loads(history.splitlines()[1])["time"]
        self.assertEqual(self.must(standby, "get", "a", "--at", first), "a\n1\n")

    def test_follows_a_cluster_through_crashes_and_leader_changes(self):
        with cluster.Cluster([STRATAD] * 3, flags=self.archiving, level="3.6") as primary:
            standby = self.standby()
            for turn in range(2):
                leader = primary.leader()
                with load(leader):
                    before = revision(standby)
                    standby.wait("progress", lambda: revision(standby) > before)
                    standby.kill()
                    standby.start()
                self.must(leader, "compaction", str(revision(leader) - 1))
                leader.kill()
                leader.start()
                self.must(leader, "put", "turn", str(turn))
            self.must(leader, "member", "add", "new", "--learner", f"--peer-urls=http://127.0.0.1:{server.free_port()}")
            self.must(leader, "put", "last", "value")
            self.await_copy(standby, leader)
            self.assertEqual(len(self.must(standby, "member", "list").splitlines()), 1)

    def test_promotion(self):
        primary = self.primary()
        standby, other = self.standby(*self.archiving), self.standby()
        with load(primary):
            self.fails(standby, "the primary is still archiving", "standby", "promote")
        lease = self.must(primary, "lease", "grant", "600").split()[1]
        for command in ("user add root:secret", "user grant-role root root", "user add guest:word", "auth enable"):
            self.must(primary, *command.split())
        self.must(primary, ROOT, "put", "key", "value", f"--lease={lease}")
        last = revision(primary)
        self.await_copy(standby, primary, ROOT)
        self.assertIn("guest", self.must(standby, ROOT, "user", "list"))
        self.fails(standby, "authentication failed", "--user=root:wrong", "get", "key")
        self.fails(standby, "permission denied", "--user=guest:word", "get", "key")
        self.fails(standby, "permission denied", "--user=guest:word", "standby", "promote")
        self.fails(primary, "permission denied", "--user=guest:word", "archive", "base")
        self.must(primary, ROOT, "put", "last", "value")
        self.assertEqual(primary.stop(), 0)

        said = self.must(standby, ROOT, "standby", "promote")
        self.assertIn(f"up to revision {last + 1},", said)
        self.assertIn("so it is stopped, idle, or cut off", said)
        self.assertGreater(revision(standby), last + 10**9)
        self.assertTrue(list(self.archive.directory.glob(f"reserved-{revision(standby):020}-*")))
        self.fails(standby, "compacted", ROOT, "get", "key", f"--rev={last}")
        self.assertRegex(self.must(standby, ROOT, "lease", "timetolive", lease), r"remaining\((5[6-9].|60.)s\)")
        self.must(standby, ROOT, "put", "new", "value")
        self.assertEqual(metric(standby, "strata_standby_active"), 0)

        self.await_unready(other, "has the newer timeline")
        self.assertEqual(revision(other), last + 1)
        self.fails(other, "has the newer timeline", ROOT, "standby", "promote")
        timeline = re.search(r"--standby-timeline (\w+)", other.page("/readyz")[1]).group(1)
        other.stop()
        other.flags.append(f"--standby-timeline={timeline}")
        other.start()
        other.wait("ready", lambda: other.page("/readyz")[0] == 200)
        self.await_copy(self.standby(), standby, ROOT)

        standby.kill()
        standby.start()
        self.assertIn(self.must(standby, ROOT, "standby", "promote"), said)
        second = self.member("second")
        second.initial, second.state = f"{standby.initial},{second.initial}", "existing"
        self.must(standby, ROOT, "member", "add", "second", f"--peer-urls={second.peer_url}")
        second.start()
        self.must(second, ROOT, "put", "grown", "value")

    def test_a_forced_promotion_warns_clears_alarms_and_is_noticed_by_the_primary(self) -> None:
        primary = self.primary("--archive-interval=20ms")
        primary.ask("maintenance/alarm", {"action": "ACTIVATE", "alarm": "NOSPACE", "memberID": str(primary.id())})
        self.assertIn("Uploaded a base at revision 1 ", self.must(primary, "archive", "base"))
        standby = self.standby()
        self.fails(standby, "cannot take a base", "archive", "base")
        said = self.must(standby, "standby", "promote", "--force")
        self.assertIn("warning: the standby cannot know whether the primary has stopped", said)
        self.assertIn(f"alarms: NOSPACE of member {primary.id():x}", said)
        self.must(standby, "put", "key", "value")
        primary.wait("the metric", lambda: metric(primary, "strata_archive_replaced") == 1)
        for text in (primary.log(), self.must(primary, "endpoint", "status")):
            self.assertIn("this cluster has been replaced", text)

    def test_an_interrupted_command_does_not_promote(self):
        primary = self.primary()
        standby = self.standby()
        primary.put("key", "value")
        self.await_copy(standby, primary)
        command = [STRATACTL, "--endpoints", standby.endpoint, "standby", "promote"]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True, env=server.clean_environment()) as process:
            # It then waits 5 s for the archive to be quiet.
            standby.wait("the request", lambda: "asked to promote the standby" in standby.log())
            process.send_signal(signal.SIGINT)
            self.assertIn(f"run: stratactl endpoint status --endpoints {standby.endpoint}", process.communicate()[1])
        self.assertEqual(process.returncode, 5)
        standby.wait("the refusal", lambda: "the command was interrupted" in standby.log())
        self.assertIn(REFUSAL, self.must(standby, "endpoint", "status"))
        self.assertFalse(list(self.archive.directory.glob("reserved-*")))

    def test_status_shows_failing_archiving_of_a_healthy_member(self):
        self.archive.go_away()
        primary = self.primary("--archive-bootstrap=ignore")
        primary.wait("the error", lambda: "archiving fails: lag " in self.must(primary, "endpoint", "status"))
        self.must(primary, "endpoint", "health")
        self.assertNotIn("archiving", str(primary.ctl("endpoint", "status", "-w", "json").stdout))
        self.archive.come_back()
        primary.wait("no error", lambda: "archiving" not in self.must(primary, "endpoint", "status"))

    def test_hints_name_the_endpoint_and_the_user(self):
        primary = self.primary()
        standby = self.standby()
        for command in ("put key old", "put key new", "user add root:secret", "user grant-role root root",
                        "auth enable"):
            self.must(primary, *command.split())
        self.must(primary, ROOT, "put", "other", "value")
        self.await_copy(standby, primary, ROOT)
        undo = "undo", "--prefix=key", "--to=2", "--yes", f"--temp-dir={self.archive.root}"
        self.fails(standby, "pass --user", "standby", "promote")
        self.fails(primary, "pass --user", *undo)
        refused = ctl(standby, ROOT, *undo).stdout
        self.assertIn(REFUSAL, refused)
        self.assertNotIn("To reverse", refused)
        said = self.must(primary, ROOT, *undo)
        self.assertEqual(said.count(f" --endpoints {primary.endpoint} --user root\n"), 2, said)
        self.assertNotIn("secret", said)

    def test_serves_while_the_archive_is_away_and_is_promoted_only_by_force(self):
        primary = self.primary()
        standby = self.standby("--standby-max-lag=1s")
        primary.put("key", "value")
        self.await_copy(standby, primary)
        primary.kill()
        self.archive.go_away()
        self.await_unready(standby, self.url)
        self.assertEqual(metric(standby, "strata_standby_failing"), 1)
        self.archive.come_back()
        standby.wait("ready", lambda: standby.page("/readyz")[0] == 200)
        standby.stop()
        self.archive.go_away()
        standby.start()
        self.await_unready(standby, "lag unknown")
        self.assertEqual(self.must(standby, "get", "key"), "key\nvalue\n")
        self.fails(standby, "--force", "standby", "promote")
        self.must(standby, "standby", "promote", "--force", "--keep-revision")
        self.assertEqual(standby.put("key", "again")["header"]["revision"], "3")
        self.assertEqual(self.must(standby, "get", "key", "--rev=2"), "key\nvalue\n")

    def test_names_a_damaged_segment_and_skips_what_has_expired(self):
        primary = self.primary()
        standby = self.standby()
        standby.stop()
        segment = self.put_archived(primary, "first")
        self.put_archived(primary, "second")
        content = segment.read_bytes()
        segment.write_bytes(content[:-1] + bytes([content[-1] ^ 1]))
        standby.start()
        self.await_unready(standby, segment.name)
        self.assertIn(segment.name, standby.log())
        self.assertEqual(revision(standby), 1)
        segment.write_bytes(content)
        self.await_copy(standby, primary)

        standby.stop()
        segment = self.put_archived(primary, "third")
        primary.stop()
        primary.flags += ["--archive-base-interval=1s", "--archive-retention=1s"]
        primary.start()
        with load(primary):
            primary.wait("retention", lambda: not segment.exists(), 60)
        standby.start()
        self.await_copy(standby, primary)
        self.assertGreater(metric(standby, "strata_standby_bases_installed_total"), 0)

    def test_a_promotion_that_is_killed_resumes(self):
        primary = self.primary()
        standby = self.standby()
        primary.put("key", "value")
        self.await_copy(standby, primary)
        state = standby.data_dir / "standby/state"
        command = [STRATACTL, "--endpoints", standby.endpoint, "standby", "promote", "--force"]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, env=server.clean_environment()) as promote:
            while promote.poll() is None and "following" in state.read_text():
                pass
            self.assertNotIn("following", state.read_text())
            standby.kill()
            promote.kill()
        standby.start()
        self.assertGreater(int(standby.put("new", "value")["header"]["revision"]), 10**9)
        self.assertEqual(self.must(standby, "get", "key"), "key\nvalue\n")

    def test_directories_are_not_mixed_up(self):
        primary = self.primary()
        standby = self.standby()
        standby.stop()
        before = files(standby.data_dir)
        for binary, text in ((STRATAD, "--standby-of"), (server.ETCD, "member"), (server.ETCD_3_5, "member")):
            self.refuses_to_start(self.member("plain", binary=binary, data_dir=standby.data_dir), text)
        self.assertEqual(files(standby.data_dir), before)
        primary.stop()
        self.refuses_to_start(self.member("primary", f"--standby-of={self.url}", data_dir=primary.data_dir),
                              "holds an ordinary member's data")
        self.assertFalse((primary.data_dir / "standby").exists())
        several = self.member("several", f"--standby-of={self.url}")
        several.initial += ",other=http://127.0.0.1:1"
        self.refuses_to_start(several, "runs a single member")
        self.assertFalse(several.data_dir.exists())

    def test_a_start_that_is_refused_leaves_no_directory(self):
        missing = self.member("missing", f"--standby-of={self.url}-mistyped")
        self.refuses_to_start(missing, "does not exist")
        self.assertFalse(missing.data_dir.exists())
        empty = self.member("empty", f"--standby-of={self.url}")
        empty.launch()
        empty.wait("waits", lambda: "waiting for a base" in empty.log())
        empty.stop()
        self.assertFalse(empty.data_dir.exists())

    def test_refuses_a_wal_dir_that_a_promotion_cannot_use(self):
        self.primary()
        inside = self.member("inside", f"--standby-of={self.url}")
        inside.flags.append(f"--wal-dir={inside.data_dir}/member/wal")
        self.refuses_to_start(inside, "which a promotion replaces")
        link = self.archive.root / "link"
        (self.archive.root / "disk").mkdir()
        link.symlink_to("disk")
        self.refuses_to_start(self.member("linked", f"--standby-of={self.url}", f"--wal-dir={link}"), "nor a link")
        self.assertTrue(link.is_symlink())

    def test_leases_have_the_primarys_minimum_ttl(self):
        primary = self.primary("--election-timeout=20000")
        standbys = self.standby(), self.standby("--election-timeout=40000")
        lease = self.must(primary, "lease", "grant", "1").split()[1]
        primary.put("key", "value")
        for standby in standbys:
            self.await_copy(standby, primary)
            self.assertIn("granted with TTL(30s)", self.must(standby, "lease", "timetolive", lease))

    def test_a_restart_does_not_hide_segments_of_another_history(self):
        primary = self.primary()
        standby = self.standby()
        self.put_archived(primary, "common")
        primary.stop()
        copies = {path: self.archive.root / f"copy-{path.name}" for path in (primary.data_dir, self.archive.directory)}
        for path, copy in copies.items():
            shutil.copytree(path, copy)
        primary.start()
        self.put_archived(primary, "ours")
        self.await_copy(standby, primary)
        standby.stop()
        primary.stop()
        ours = files(self.archive.directory)
        for path, copy in copies.items():
            shutil.rmtree(path)
            copy.rename(path)
        primary.start()
        for key in ("theirs", "more"):
            self.put_archived(primary, key)
        primary.stop()
        for path, content in ours.items():
            if not path.exists():
                path.write_bytes(content)
        for _ in range(2):
            standby.start()
            self.assertEqual(self.must(standby, "get", "more"), "")
            self.await_unready(standby, "is foreign")
            self.fails(standby, "is foreign", "standby", "promote")
            standby.stop()

    def test_a_gap_beyond_the_last_segment_stops_a_promotion(self):
        primary = self.primary()
        standby = self.standby()
        primary.put("key", "value")
        self.await_copy(standby, primary)
        primary.stop()
        last = max(self.archive.directory.glob("timeline-*/**/*.seg"))
        lost = int(last.name.split("-")[0]) + 1
        gaps = next(self.archive.directory.glob("timeline-*")) / "gaps"
        gaps.mkdir()
        (gaps / f"{lost:020}-{lost + 9}.gap").touch()
        self.fails(standby, "gap", "standby", "promote")
        lag = metric(standby, "strata_standby_lag_seconds")
        standby.wait("a growing lag, for the alert", lambda: metric(standby, "strata_standby_lag_seconds") > lag + 2)
        self.must(standby, "standby", "promote", "--force")

    def test_a_promotion_knows_a_revision_that_etcd_has_compacted_away(self):
        etcd = self.member("primary", binary=server.ETCD)
        etcd.start()
        for command in ("put key value", "put brief value", "del brief", "compaction --physical 4"):
            self.must(etcd, *command.split())
        etcd.flags += self.archiving
        etcd.become(STRATAD)
        said = self.must(self.standby(), "standby", "promote", "--force")
        self.assertIn("up to revision 4, and continued at revision 2000000000", said)

    def test_a_watch_continues_across_an_installed_base(self):
        primary = self.primary("--archive-base-interval=1s")
        standby = self.standby()
        watch = json.dumps({"create_request": {"key": encoded("key")}}).encode()
        with urllib.request.urlopen(f"http://{standby.endpoint}/v3/watch", watch, timeout=30) as stream:
            self.assertTrue(json.loads(stream.readline())["result"]["created"])
            standby.freeze()
            try:
                for _ in range(2):
                    primary.put("key", "value")
                primary.wait("a base at revision 3", lambda: list(self.archive.directory.glob("**/*-3-*.base")))
                primary.stop()
                for segment in self.archive.directory.glob("**/*.seg"):
                    segment.unlink()
            finally:
                standby.process.send_signal(signal.SIGCONT)
            standby.wait("the base", lambda: metric(standby, "strata_standby_bases_installed_total") > 0)
            primary.start()
            primary.put("key", "value")
            revisions = []
            while len(revisions) < 3:
                events = json.loads(stream.readline())["result"]["events"]
                revisions += [event["kv"]["mod_revision"] for event in events]
        self.assertEqual(revisions, ["2", "3", "4"])

    def test_an_encrypted_archive_needs_its_keys(self):
        old, new = "11" * 32 + "\n", "22" * 32 + "\n"
        theirs, ours = self.archive.root / "primary.key", self.archive.root / "standby.key"
        theirs.write_text(old)
        ours.write_text(old)
        primary = self.primary(f"--archive-key-file={theirs}")
        standby = self.standby(f"--archive-key-file={ours}")
        self.refuses_to_start(self.member("keyless", f"--standby-of={self.url}"), "key")
        primary.stop()
        theirs.write_text(new + old)
        primary.start()
        primary.put("key", "value")
        self.await_unready(standby, str(ours))
        ours.write_text(new + old)
        self.await_copy(standby, primary)


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
