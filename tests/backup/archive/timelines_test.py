"""Which events begin a timeline, and how stratad starts with an archive: timelines_test.py STRATAD STRATAUTL"""
import datetime
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

import cluster
import harness
import server
from gateway import encoded

STRATAD, STRATAUTL = (os.path.abspath(path) for path in sys.argv[1:3])


def run(*command):
    return subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, env=server.clean_environment(), check=False, timeout=120)


class TimelinesTest(unittest.TestCase):
    def setUp(self):
        self.destination = self.enterContext(harness.Destination())
        self.tool = harness.Tool(STRATAUTL, self.destination)
        self.root = self.destination.root

    def single(self, name="data", *flags):
        """All have the same cluster id and member id."""
        return server.Server(STRATAD, data_dir=self.root / name, flags=[*self.destination.flags(), *flags], level=None)

    def write(self, member, *keys):
        for key in keys:
            member.put(key, "value")
        harness.wait_archived(member)

    def check(self, *timelines):
        """The keys of each timeline's latest state, the oldest timeline first."""
        states = [self.tool.state(f"--timeline={each}") for each in self.tool.timelines()]
        self.assertEqual([sorted(state.keys) for state in states], [sorted(map(encoded, keys)) for keys in timelines])

    def verify(self):
        done = run(STRATAUTL, "archive", "verify", self.destination.url, *self.destination.access_flags)
        self.assertEqual(done.returncode, 0, done.stdout)
        return done.stdout

    def test_a_clean_stop_uploads_the_rest_and_a_crash_continues_from_the_log(self):
        with self.single("data", "--archive-interval=1h") as member:
            harness.wait_archived(member)
            member.put("a", "value")
            self.assertEqual(member.stop(), 0)
            self.check("a")
            member.start()
            member.put("b", "value")
            member.kill()
            member.start()
            harness.wait_archived(member)
            self.assertEqual(len(self.tool.archive("list")), 1)
            self.check("ab")

    def test_an_older_copy_of_the_directory_begins_a_timeline(self):
        with self.single() as member:
            self.write(member, "a")
            member.stop()
            shutil.copytree(member.data_dir, self.root / "copy")
            member.start()
            self.write(member, "b", "c")
        with self.single("copy") as member:
            self.write(member, "d")
        self.check("abc", "ad")
        self.assertRaisesRegex(server.ServerError, "2 lineages", self.tool.state, "--to=3")
        self.assertEqual(set(self.tool.state("--to=2").keys), {encoded("a")})
        self.assertEqual(self.tool.archive("list")[1]["first_revision"], 2)

    def test_restores_begin_timelines(self):
        with self.single() as member:
            self.write(member, "a")
            member.must("snapshot", "save", str(self.root / "snapshot"))
            self.write(member, "b")
        peers = [f"--initial-cluster=default={server.ADVERTISED_PEER}",
                 f"--initial-advertise-peer-urls={server.ADVERTISED_PEER}"]
        self.tool.archive("restore", f"--data-dir={self.root}/restored", *peers)
        with self.single("restored") as member:
            self.write(member, "c")
        self.assertNotIn("--timeline", self.verify())
        done = run(STRATAUTL, "snapshot", "restore", self.root / "snapshot", f"--data-dir={self.root}/old", *peers,
                   "--keep-revision")
        self.assertEqual(done.returncode, 0, done.stdout)
        with self.single("old") as member:
            self.write(member, "d")
        self.assertIn("a restore without --timeline would fail: 2 lineages", self.verify())
        rows = self.tool.archive("list")
        self.assertEqual([row.get("parent") for row in rows], [None, rows[0]["timeline"] + "@3", None])
        self.assertIn(encoded("c"), self.tool.state(f"--timeline={rows[1]['timeline']}").keys)
        self.assertEqual(set(self.tool.state(f"--timeline={rows[2]['timeline']}").keys), set(map(encoded, "ad")))

    def test_a_member_that_restarts_empty_does_not_hide_its_backup(self):
        warning = "already has a timeline"
        with self.single() as member:
            self.write(member, "a")
            member.must("snapshot", "save", str(self.root / "snapshot"))
            self.assertNotIn(warning, member.log())
        with self.single("empty", "--archive-bootstrap=ignore") as member:
            harness.wait_archived(member)
            self.assertRegex(member.log(), f'"level":"warn".*{warning}')
        done = run(STRATAUTL, "archive", "restore", self.destination.url, f"--data-dir={self.root}/restored")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stdout, "(?s)revision 2 .*revision 1 .*restarted empty.*--timeline")
        self.assertEqual(set(self.tool.state(f"--timeline={self.tool.timelines()[0]}").keys), {encoded("a")})
        done = run(STRATAUTL, "snapshot", "restore", self.root / "snapshot", f"--data-dir={self.root}/old",
                   "--keep-revision",
                   f"--initial-cluster=default={server.ADVERTISED_PEER}",
                   f"--initial-advertise-peer-urls={server.ADVERTISED_PEER}")
        self.assertEqual(done.returncode, 0, done.stdout)
        with self.single("old") as member:
            self.write(member, "b")
        self.assertRaisesRegex(server.ServerError, "3 lineages", self.tool.state)

    def test_a_restore_of_one_member_says_so(self):
        with self.single() as member:
            self.write(member, "a")
        done = run(STRATAUTL, "archive", "restore", self.destination.url, f"--data-dir={self.root}/alone",
                   f"--initial-advertise-peer-urls={server.ADVERTISED_PEER}")
        self.assertIn("a cluster of one member", done.stdout)
        self.assertIn("if this is a rehearsal", done.stdout)
        listed = self.single("alone", f"--initial-cluster=default={server.ADVERTISED_PEER},b=http://127.0.0.1:1")
        self.assertRaisesRegex(server.ServerError, "restored as a cluster of one member", listed.__enter__)

    def test_a_wrong_url_is_an_error_that_suggests_the_right_one(self):
        with self.single() as member:
            self.write(member, "a")
        timeline = next(self.destination.directory.glob("timeline-*"))
        (self.root / "typo").mkdir()
        for wrong in (self.root, timeline, timeline / "bases", self.root / "typo"):
            for command in (["list"], ["verify"], ["restore", "--dry-run"]):
                done = run(STRATAUTL, "archive", *command, f"file://{wrong}")
                self.assertEqual(done.returncode, 1)
                self.assertIn("spelling" if wrong.name == "typo" else f"; try {self.destination.url}\n", done.stdout)

    def test_a_time_at_which_the_archiving_learner_was_frozen_comes_from_the_entries(self) -> None:
        with cluster.Cluster([STRATAD], level="3.5") as members:
            leader = members.leader()
            members.flags = self.destination.flags()
            learner = members.add(STRATAD)
            leader.put("a", "value")
            harness.wait_archived(learner, 2)
            learner.freeze()
            try:
                leader.put("b", "value")
                frozen = datetime.datetime.now(datetime.timezone.utc).isoformat()
                time.sleep(1.1)  # the tolerance
                leader.put("c", "value")
            finally:
                learner.process.send_signal(signal.SIGCONT)
            harness.wait_archived(learner, 4)
        self.assertEqual(set(self.tool.state(f"--to={frozen}").keys) - {""}, set(map(encoded, "ab")))

    def test_a_forced_new_cluster_begins_a_timeline(self):
        with self.single() as member:
            self.write(member, "a")
        with self.single("data", "--force-new-cluster") as member:
            self.write(member, "b")
        with self.single() as member:
            self.write(member, "c")
        self.check("a", "abc")
        self.assertEqual(len(self.tool.state().keys), 3)

    def force_a_member_that_missed(self, *keys):
        with self.single() as member:
            self.write(member, "a")
            member.stop()
            shutil.copytree(member.data_dir, self.root / "copy")
            member.start()  # a new term
            self.write(member, *keys)
            member.stop()
        with self.single("copy", "--force-new-cluster") as member:
            self.write(member, "c")

    def test_a_forced_member_that_missed_only_an_election_has_the_latest_state(self):
        self.force_a_member_that_missed()
        self.assertEqual(set(self.tool.state().keys), set(map(encoded, "ac")))

    def test_a_forced_member_that_missed_a_write_does_not_hide_it(self):
        self.force_a_member_that_missed("b")
        self.assertRaisesRegex(server.ServerError, "2 lineages", self.tool.state)

    def test_two_clusters_with_the_same_id_keep_apart(self):
        with self.single("one") as one:
            self.write(one, "a")  # so that its timeline is the older one
            with self.single("two", "--archive-bootstrap=ignore") as two:
                self.write(two, "b")
                self.write(one, "c")
                self.write(two, "d")
                one.kill()
                one.start()
                self.write(one, "e")
        self.check("ace", "bd")

    def test_an_offline_compaction_leads_to_a_base(self):
        with self.single() as member:
            self.write(member, "a", "b")
            member.stop()
            done = run(STRATAUTL, "db", "compact", "--rev=3", f"--data-dir={member.data_dir}")
            self.assertEqual(done.returncode, 0, done.stdout)
            member.start()
            cluster.wait("a second base", lambda: [row["bases"] for row in self.tool.archive("list")] == [2], 60)

    def test_installed_snapshots_and_rejoining_keep_the_timeline(self):
        flags = [*self.destination.flags(), "--auto-rejoin", "--snapshot-count=5", "--snapshot-catchup-entries=1"]
        with cluster.Cluster([STRATAD] * 3, flags=flags, level="3.5") as members:
            leader, follower = members.leader(), members.follower()
            self.write(leader, "a")
            follower.kill()
            shutil.rmtree(follower.data_dir)
            self.write(leader, *["b"] * 20)
            follower.start(120)
            follower.wait("a snapshot", lambda: "applied snapshot" in follower.log(), 60)
            cluster.wait("its leadership", lambda: members.leader() is follower or members.leader().ctl(
                "move-leader", f"{follower.id():x}").returncode == 0, 120)
            self.write(follower, "c")
            self.assertEqual(len(self.tool.archive("list")), 1)
            self.check("abc")

    def test_a_rolling_restart_turns_archiving_on_with_one_timeline(self):
        with cluster.Cluster([STRATAD] * 3, level="3.5") as members:
            leader = members.leader()
            leader.put("a", "value")
            for member in sorted(members.members, key=lambda each: each is leader):
                member.stop()
                member.flags = [*member.flags, *self.destination.flags()]
                member.start()
                cluster.wait("a base", lambda each=member: harness.metric(each, "last_base_timestamp_seconds") > 0, 60)
            self.write(members.leader(), "b")
            self.check("ab")

    def test_starts_and_writes_while_the_destination_is_away(self):
        self.destination.go_away()
        with self.single("data", "--archive-bootstrap=ignore") as member:
            member.put("a", "value")
            cluster.wait("an error", lambda: harness.metric(member, "errors_total") > 0)
            self.assertGreater(harness.metric(member, "lag_seconds"), 0)
            self.assertIn(self.destination.url, member.log())
            self.destination.come_back()
            harness.wait_archived(member)
            cluster.wait("no lag", lambda: harness.metric(member, "lag_seconds") == 0)
            self.tool.archive("verify")
            cluster.wait("the verification", lambda: harness.metric(member, "last_verified_timestamp_seconds") > 0, 60)
        self.check("a")

    def test_a_wrong_key_shows_in_the_metrics_from_the_start(self):
        key = self.root / "key"
        key.write_text("a" * 64)
        with self.single("data", f"--archive-key-file={key}") as member:
            self.write(member, "a")
            member.stop()
            key.write_text("b" * 64)
            member.start()
            cluster.wait("errors", lambda: harness.metric(member, "errors_total") > 2)
            lag = harness.metric(member, "lag_seconds")
            cluster.wait("more lag without a write", lambda: harness.metric(member, "lag_seconds") > lag > 0)
            self.assertEqual(harness.metric(member, "revision"), 0)
            self.assertNotIn("the archive works again", member.log())

    def test_wrong_flags_are_refused_before_anything_is_created(self):
        (self.root / "keys").write_text("not-a-key\n")
        for flag, message in (("--archive-url=/no/scheme", "file:///"), ("--archive-interval=1ms", "from 10 ms"),
                              (f"--archive-key-file={self.root}/keys", f"{self.root}/keys"),
                              ("--archive-max-backlog-bytes=1", "at least 64 KiB"), ("--backend=leveldb", "btree")):
            for check in ([], ["--check-config"]):
                with self.subTest(flag=flag, check=check):
                    done = run(STRATAD, f"--data-dir={self.root}/data", *self.destination.flags(), flag, *check)
                    self.assertEqual(done.returncode, 1)
                    self.assertIn(message, done.stdout)
                    self.assertFalse((self.root / "data").exists())


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
