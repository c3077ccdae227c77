"""`stratad --replication-url`: several instances on one database, and their bad days.

server_test.py STRATAD LIBRARY_EXAMPLE
"""
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time
import unittest
import urllib.request

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

import cluster
import server
from gateway import encoded
from instance import PATIENCE_S, Instance, announce_as_released, holding, url_of
from postgres import BIN, Postgres, Relay

STRATAD, EXAMPLE = sys.argv[1:3]
SECRET = "correct-horse"
UNAVAILABLE = 14


def setUpModule():
    global DATABASE
    DATABASE = unittest.enterModuleContext(Postgres())


def listening_ports(pid):
    sockets = set()
    for descriptor in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        sockets.add(os.path.realpath(descriptor).rpartition("socket:[")[2].rstrip("]"))
    rows = [line.split() for table in pathlib.Path(f"/proc/{pid}/net").glob("tcp*")
            for line in table.read_text().splitlines()[1:]]
    return {int(row[1].rpartition(":")[2], 16) for row in rows if row[3] == "0A" and row[9] in sockets}


class Case(unittest.TestCase):
    def setUp(self):
        self.log_name = self._testMethodName[5:45]

    def new(self, name="a", url=None, **options):
        instance = Instance(STRATAD, url or url_of(DATABASE), self.log_name, name, **options)
        self.addCleanup(instance.close)
        return instance

    def start(self, name="a", **options):
        instance = self.new(name, **options)
        instance.start()
        return instance

    def exits(self, instance):
        instance.launch()
        self.assertEqual(instance.process.wait(PATIENCE_S), 1)
        self.assertNotIn("Options::", instance.log())
        return instance.log()

    def background(self, instances, *arguments):
        process = subprocess.Popen([server.ETCDCTL, "--endpoints=" + ",".join(each.endpoint for each in instances),
                                    "--dial-timeout=60s", *arguments],
                                   stdout=subprocess.PIPE, text=True, env=server.clean_environment())
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process


class Instances(Case):
    def test_member_list_and_leader_follow_the_live_instances(self):
        a, b, c = (self.start(name) for name in "abc")
        a.wait("a leads", a.leads)
        leader = a.status()["leader"]
        for each in (a, b, c):
            each.wait("three members", lambda: each.names() == ["a", "b", "c"] and each.status()["leader"] == leader)
            self.assertEqual(listening_ports(each.process.pid), {each.client_port})
        self.assertEqual(a.must("endpoint", "hashkv", "--cluster").count("http://127.0.0.1"), 3)
        view = json.loads(b.http("/console/members")[1])
        self.assertEqual({member["name"] for member in view["members"] if member.get("no_peer_port")}, {"a", "c"})

        self.assertEqual(c.stop(), 0)
        lease = a.ask("lease/grant", {"TTL": 3})["ID"]
        a.ask("kv/put", {"key": encoded("leased"), "value": encoded("v"), "lease": lease})
        a.discard()
        b.put("key", "value")
        b.wait("the survivor leads alone", lambda: b.leads() and b.names() == ["b"])
        b.wait("the lease expires", lambda: b.get("leased") is None)
        self.assertIn("\netcd_debugging_server_lease_expired_total 1", b.http("/metrics")[1])
        a.start()
        self.assertEqual(a.get("key"), encoded("value"))

    def test_membership_changes_are_refused(self):
        a = self.start()
        self_id = a.status()["header"]["member_id"]
        urls = ["http://127.0.0.1:1"]
        for path, body in [("cluster/member/add", {"peerURLs": urls}), ("cluster/member/remove", {"ID": self_id}),
                           ("cluster/member/update", {"ID": self_id, "peerURLs": urls}),
                           ("cluster/member/promote", {"ID": self_id}),
                           ("maintenance/transfer-leadership", {"targetID": self_id}),
                           ("maintenance/downgrade", {"action": "ENABLE", "version": "3.4"})]:
            self.assertIn("does not apply to instances that share a replication log", a.http("/v3/" + path, body)[1])
        self.assertEqual(a.names(), ["a"])

    def test_a_login_a_lease_and_a_watch_move(self):
        a, b = self.start("a", level="3.4"), self.start("b")
        a.wait("both are listed", lambda: a.names() == ["a", "b"])
        a.must("user", "add", f"root:{SECRET}")
        a.must("user", "grant-role", "root", "root")
        a.must("auth", "enable")
        self.assertEqual(DATABASE.sql(f"SELECT count(*) FROM {self.log_name}_log "
                                      f"WHERE position('{SECRET}' in entry) > 0"), "0")
        token = a.ask("auth/authenticate", {"name": "root", "password": SECRET})["token"]

        def is_logged(text):
            return DATABASE.sql(f"SELECT 1 FROM {self.log_name}_log WHERE position('{text[:16]}' in entry) > 0")
        self.assertFalse(is_logged(token))

        def call(instance, path, body):
            status, text = instance.http("/v3/" + path, body, token)
            self.assertEqual(status, 200, text)
            return json.loads(text)
        lease = call(a, "lease/grant", {"TTL": 600})["ID"]
        self.assertEqual(call(b, "lease/keepalive", {"ID": lease})["result"]["TTL"], "600")
        self.assertIn("user name is empty", b.http("/v3/kv/range", {"key": encoded("k")})[1])

        watch = self.background([a, b], f"--user=root:{SECRET}", "watch", "--rev=1", "k")
        # Whichever instance the watch has chosen is killed in one of the rounds.
        for number, (writer, victim) in enumerate([(a, b), (b, a), (a, b)]):
            call(writer, "kv/put", {"key": encoded("k"), "value": encoded(f"{number} before")})
            self.assertEqual([watch.stdout.readline() for _ in range(3)], ["PUT\n", "k\n", f"{number} before\n"])
            victim.discard()
            call(writer, "kv/put", {"key": encoded("k"), "value": encoded(f"{number} after")})
            self.assertEqual([watch.stdout.readline() for _ in range(3)], ["PUT\n", "k\n", f"{number} after\n"])
            victim.start()

    def test_an_expired_token_stays_expired_on_a_new_instance(self):
        flags = ["--auth-token-ttl=1"]
        a = self.start("a", flags=flags)
        a.must("user", "add", f"root:{SECRET}")
        a.must("user", "grant-role", "root", "root")
        a.must("auth", "enable")
        token = a.ask("auth/authenticate", {"name": "root", "password": SECRET})["token"]
        # The login becomes older than the new instance's TTL, which is long enough to use a revived token.
        time.sleep(6)
        for each in (self.start("b", flags=["--auth-token-ttl=5"]), a):
            self.assertIn("invalid auth token", each.http("/v3/kv/range", {"key": "aw=="}, token)[1])

    def test_a_lock_excludes_across_instances(self):
        a, b = self.start("a"), self.start("b")
        holder = self.background([a], "lock", "--ttl=600", "mutex")
        first = holder.stdout.readline().strip()
        waiter = self.background([b], "lock", "--ttl=600", "mutex")
        b.wait("both have a key", lambda: len(b.must("get", "--prefix", "--keys-only", "mutex").split()) == 2)
        holder.send_signal(signal.SIGINT)
        second = waiter.stdout.readline().strip()
        self.assertEqual((b.get(first), a.must("get", "--prefix", "--keys-only", "mutex").split()), (None, [second]))

    def test_an_election_and_watch_progress_across_instances(self):
        a, b = self.start("a"), self.start("b")
        first = self.background([a], "elect", "office", "ann")
        self.assertEqual([first.stdout.readline() for _ in range(2)][1], "ann\n")
        second = self.background([b], "elect", "office", "bob")
        b.wait("both have a key", lambda: len(b.must("get", "--prefix", "--keys-only", "office").split()) == 2)
        self.assertEqual(b.ask("election/leader", {"name": encoded("office")})["kv"]["value"], encoded("ann"))
        first.send_signal(signal.SIGINT)
        self.assertEqual([second.stdout.readline() for _ in range(2)][1], "bob\n")

        c = self.start("c", flags=["--watch-progress-notify-interval=200ms"])
        watch = self.enterContext(urllib.request.urlopen(
            f"{c.advertised}/v3/watch", b'{"create_request":{"key":"aWRsZQ==","progress_notify":true}}', PATIENCE_S))
        revision = a.put("other", "value")["header"]["revision"]
        c.wait("progress", lambda: json.loads(watch.readline())["result"]["header"]["revision"] == revision)

    def test_a_cloned_directory_serves_with_an_id_of_its_own(self):
        a = self.start("a")
        original = a.put("key", "old")["header"]["member_id"]
        a.stop()
        clone = self.new("clone")
        shutil.copytree(a.data_dir, clone.data_dir)
        for each in (a, clone):
            each.start()
        for writer, reader in ((a, clone), (clone, a)):
            writer.put("key", writer.name)
            self.assertEqual(reader.get("key"), encoded(writer.name))
            reader.wait("both members", lambda each=reader: len(each.must("member", "list").splitlines()) == 2)
        ids = [each.put("key", "new")["header"]["member_id"] for each in (a, clone)]
        self.assertEqual(ids[0], original)
        self.assertNotEqual(ids[1], original)
        clone.stop()
        clone.start()
        self.assertEqual(clone.put("key", "new")["header"]["member_id"], ids[1])

    def test_alarms_and_automatic_compaction_reach_all(self):
        flags = ["--auto-compaction-retention=1s", "--quota-backend-bytes=1000000"]
        a, b = self.start("a", flags=flags), self.start("b", flags=flags)
        for value in "12":
            b.put("key", value)
        b.wait("a compaction", lambda: "compacted" in b.http("/v3/kv/range", {"key": "a2V5", "revision": 2})[1])
        self.assertIn("space exceeded", a.http("/v3/kv/put", {"key": "aw==", "value": encoded("x" * 1_100_000)})[1])
        self.assertIn("NOSPACE", b.must("alarm", "list"))
        b.must("alarm", "disarm")
        a.put("key", "3")

    def test_an_instance_behind_the_trimmed_log(self):
        a = self.start("a", flags=["--snapshot-bytes=10000"])
        a.wait("a leads", a.leads)
        b = self.start("b")
        watch = urllib.request.urlopen(f"{b.advertised}/v3/watch", b'{"create_request":{"key":"ZW5k"}}', PATIENCE_S)
        self.addCleanup(watch.close)
        watch.readline()
        b.freeze()
        behind = int(a.status()["raftIndex"]) + 10

        def trimmed():
            a.put("key", "x" * 50_000)
            return int(DATABASE.sql(f"SELECT min(log_index) FROM {self.log_name}_log")) > behind
        a.wait("the log is trimmed", trimmed)
        a.put("end", "reached")
        b.process.send_signal(signal.SIGCONT)
        self.assertIn(encoded("reached"), watch.readline().decode())
        b.wait_ready()
        self.assertIn("applied snapshot", b.log())
        c = self.start("c")
        self.assertEqual(c.get("end"), encoded("reached"))
        b.wait("three members", lambda: b.names() == ["a", "b", "c"])

    def test_space_follows_the_store_and_is_reported(self):
        a = self.start(flags=["--snapshot-bytes=1000000"])

        def metric(name):
            return float(a.http("/metrics")[1].partition(f"\nstrata_replication_{name} ")[2].split()[0])
        commit = self.enterContext(holding(a.url, f"LOCK {self.log_name}_snapshot IN SHARE MODE"))
        for number in range(6):
            a.put(f"key{number}", "x" * 1_000_000)
        a.wait("a longer pause", lambda: '"pause-seconds":10' in a.log())
        self.assertGreaterEqual(metric("snapshot_failures_total"), 2)
        a.wait("an old snapshot", lambda: metric("snapshot_age_seconds") >= 5)
        commit()
        a.wait("a snapshot", lambda: metric("snapshot_bytes") > 6e6 and metric("log_bytes") > 6e6)
        deleted = a.ask("kv/deleterange", {"key": encoded("key"), "range_end": encoded("kez")})
        a.ask("kv/compaction", {"revision": deleted["header"]["revision"], "physical": True})
        a.ask("maintenance/defragment", {})
        a.wait("a small snapshot", lambda: metric("snapshot_bytes") < 1e6)

    def test_an_idle_store_appends_only_for_an_earlier_release(self):
        a, b = self.start("a"), self.start("b")
        b.wait("a leader", lambda: b.names() == ["a", "b"] and (a.leads() or b.leads()))
        b.wait("it is announced", lambda: a.status()["leader"] == b.status()["leader"])

        def last():
            return int(DATABASE.sql(f"SELECT max(log_index) FROM {self.log_name}_log"))
        before, then = last(), DATABASE.sql("SELECT now()")
        b.wait("both have announced themselves twice", lambda: DATABASE.sql(
            f"SELECT count(announcement) FROM {self.log_name}_alive "
            f"WHERE renewed_at > '{then}'::timestamptz + '2s'") == "2")
        self.assertEqual(last(), before)
        announce_as_released(DATABASE, self.log_name)
        b.wait("announcements in the log", lambda: last() >= before + 3)

    def test_refuses_to_start_beside_an_old_release(self):
        a, b = self.start("a"), self.new("b")
        announce_as_released(DATABASE, self.log_name)
        b.launch()

        def has_ended():
            announce_as_released(DATABASE, self.log_name)
            return b.process.poll() is not None
        a.wait("the refusal", has_ended)
        self.assertEqual(b.process.returncode, 1)
        self.assertIn("upgrade all instances to 1.4.0 first", b.log())
        a.put("a running server", "continues")
        b.start()  # the old server has stopped, but its announcements remain

    def test_a_log_of_small_entries_is_trimmed(self):
        a = self.start(flags=["--snapshot-count=50"])

        def trimmed():
            for _ in range(50):
                a.ask("maintenance/alarm", {})  # an entry that is as small as an announcement
            return DATABASE.sql(f"SELECT min(log_index) > 1 FROM {self.log_name}_log") == "t"
        a.wait("the log is trimmed", trimmed)

    def test_a_library_shares_the_log(self):
        self.log_name = "strata"
        a = self.start()
        for number in (1, 11):
            printed = subprocess.check_output([EXAMPLE, a.root / "library", a.url], text=True)
            self.assertEqual((printed, a.get("visits")), (f"visit {number}\n", encoded(str(number))))
            a.put("visits", "10")
        self.assertEqual(a.names(), ["a"])
        # Released libraries stop at an entry of another version, or of a kind above 10.
        self.assertEqual(DATABASE.sql("SELECT max(get_byte(entry, 4)) = 1 AND max(get_byte(entry, 5)) <= 10 "
                                      "FROM strata_log"), "t")


class Outages(Case):
    def check_unready(self, instance, reason):
        for path in ("/readyz", "/health"):
            instance.wait(f"{path} says why", lambda: (got := instance.http(path))[0] == 503 and reason in got[1])
        self.assertEqual(instance.http("/livez")[0], 200)
        instance.wait("the metric", lambda: "\netcd_server_has_leader 0" in instance.http("/metrics")[1])
        instance.wait("the log says why", lambda: reason in instance.log())
        for path in ("kv/put", "kv/range"):
            error = json.loads(instance.http("/v3/" + path, {"key": "aw=="})[1])
            self.assertEqual(error["code"], UNAVAILABLE, error)
            self.assertIn(reason, error["message"])
        refusal = instance.ctl("put", "refused", "value", "--dial-timeout=60s", "--command-timeout=60s").stderr.decode()
        self.assertRegex(refusal, f"code = Unavailable desc = .*{reason}")
        self.assertNotIn("Options::", instance.log() + refusal)

    def check_reports(self, instance, reason):
        """For an instance whose directory is open."""
        self.assertIn(reason, str(instance.status()["errors"]))
        self.assertIn(reason, instance.http("/console/members")[1])

    def test_an_unreachable_database(self):
        relay = self.enterContext(Relay(DATABASE.port))
        relay.cut()
        a, impatient = (self.new(name, url_of(relay)) for name in "ab")
        for each in (a, impatient):
            each.launch()
            self.check_unready(each, "PostgreSQL")
        self.assertEqual(impatient.stop(), 0)
        relay.heal()
        a.wait_ready()
        a.put("key", "value")

        relay.cut()
        self.check_unready(a, "PostgreSQL")
        self.check_reports(a, "PostgreSQL")
        # A snapshot would lack the writes of other instances.
        snapshot = a.http("/v3/maintenance/snapshot", {})[1]
        self.assertIn("PostgreSQL", snapshot)
        self.assertNotIn("blob", snapshot)
        self.assertEqual(a.stop(), 0)
        a.launch()
        a.wait("the directory is open", lambda: a.http("/version")[0] == 200)
        self.check_unready(a, "PostgreSQL")
        relay.heal()
        a.wait_ready()
        self.assertEqual(a.get("key"), encoded("value"))

    def test_a_silent_database_is_reported_with_the_flag(self):
        relay = self.enterContext(Relay(DATABASE.port))
        a, b = (self.new(name, url_of(relay), flags=["--replication-timeout=1s"]) for name in "ab")
        a.start()
        relay.silence()
        b.launch()
        for each in (a, b):
            self.check_unready(each, "--replication-timeout")
        relay.heal()
        for each in (a, b):
            each.wait_ready()

    def test_sigterm_ends_an_instance_that_waits_for_a_silent_database(self):
        relay = self.enterContext(Relay(DATABASE.port))
        a = self.start(url=url_of(relay))
        relay.silence()
        self.assertNotEqual(a.ctl("put", "key", "value", "--command-timeout=1s").returncode, 0)
        self.assertEqual(a.stop(timeout_s=40), 0)

    def test_grpc_clients_avoid_an_instance_that_catches_up(self):
        a = self.start("a")
        relay = self.enterContext(Relay(DATABASE.port))
        relay.cut()
        # Each of its connections takes two seconds.
        b = self.new("b", url_of(relay) + "&options=-cpost_auth_delay%3D2", flags=["--replication-timeout=10m"])
        b.launch()
        self.check_unready(b, "PostgreSQL")
        relay.heal()
        b.wait("b catches up", lambda: b.http("/readyz") == (503, "waiting for the replication log\n"))
        for _ in range(10):
            self.assertEqual(self.background([a, b], "put", "key", "value", "--command-timeout=60s").wait(), 0)
        b.wait_ready()

    def test_a_wrong_password_is_reported_and_never_shown(self):
        DATABASE.sql("CREATE ROLE app LOGIN PASSWORD 'other'")
        DATABASE.sql("CREATE DATABASE app OWNER app")
        a = self.new(url=url_of(DATABASE, login=f"app:{SECRET}", database="app"))
        shown = []
        for is_new in (True, False):
            DATABASE.sql("ALTER ROLE app PASSWORD 'other'")
            a.launch()
            if not is_new:
                a.wait("the directory is open", lambda: a.http("/version")[0] == 200)
            self.check_unready(a, "password authentication failed")
            if not is_new:
                self.check_reports(a, "password authentication failed")
            shown += [a.http(path)[1] for path in ("/readyz", "/health", "/console/members", "/console/status")]
            DATABASE.sql(f"ALTER ROLE app PASSWORD '{SECRET}'")
            a.wait_ready()
            self.assertIn("--replication-url=(hidden)", a.http("/debug/vars")[1])
            shown += [a.http(path)[1] for path in ("/debug/vars", "/metrics", "/console/status")] + [str(a.status())]
            a.stop()
        self.assertNotIn(SECRET, "".join(shown) + a.log())

        passfile = a.root / "pgpass"
        passfile.touch(0o600)
        passfile.write_text(f"*:*:app:app:{SECRET}\n")
        for environment in ({"PGPASSWORD": SECRET}, {"PGPASSFILE": str(passfile)}):
            self.start(url=url_of(DATABASE, login="app", database="app"), environment=environment)

    def test_a_database_restored_from_an_older_backup(self):
        a = self.start("a")
        a.put("key", "saved")
        backup = subprocess.check_output([BIN / "pg_dump", "--clean", f"--table={self.log_name}_*", a.url])
        a.put("key", "lost")
        a.freeze()
        subprocess.run([BIN / "psql", "-Xq", "-1", "-v", "ON_ERROR_STOP=1", a.url], input=backup, check=True,
                       stdout=subprocess.DEVNULL)
        # The restored log grows beyond what a has applied.
        b = self.start("b")
        self.assertEqual(b.get("key"), encoded("saved"))
        for _ in range(int(b.status()["raftIndex"]) + 50):
            b.put("key", "new")
        a.process.send_signal(signal.SIGCONT)
        self.check_unready(a, "empty directory")
        self.assertEqual(a.http("/v3/kv/range", {"key": encoded("key"), "serializable": True})[0], 503)
        self.assertIsNone(b.get("refused"))
        b.wait("a is dropped", lambda: b.names() == ["b"])
        a.stop()
        self.assertIn("empty directory", self.exits(a).splitlines()[-1])
        shutil.rmtree(a.data_dir)
        a.start()
        self.assertEqual(a.get("key"), encoded("new"))

    def test_dropped_tables_are_not_an_empty_store(self):
        a = self.start()
        self.assertIn("beginning a new store", a.log())
        a.put("key", "value")
        tables = DATABASE.sql(f"SELECT tablename FROM pg_tables WHERE starts_with(tablename, '{self.log_name}_')")
        for table in tables.split():
            DATABASE.sql(f"DROP TABLE IF EXISTS {table} CASCADE")
        self.check_unready(a, "dropped")
        a.stop()
        self.assertIn("not a copy of this replication log", self.exits(a))

    def test_libpq_cannot_be_loaded(self):
        a = self.new()
        (a.root / "libpq.so.5").touch()
        a.environment = {"LD_LIBRARY_PATH": str(a.root)}
        self.assertIn("install libpq", self.exits(a))
        self.assertFalse(a.data_dir.exists())

    def test_the_directory_of_another_log(self):
        a = self.start()
        a.stop()
        with self.assertRaisesRegex(server.ServerError, "start stratad with --replication-url"):
            self.enterContext(server.Server(STRATAD, a.data_dir, level=None))
        a.log_name += "2"
        self.assertIn("not a copy of this replication log", self.exits(a))

    def test_a_released_store_in_a_later_schema(self):
        self.start().put("key", "value")
        DATABASE.sql(f"CREATE SCHEMA staging; ALTER TABLE {self.log_name}_meta DROP first_schema_only")
        b = self.start("b", url=url_of(DATABASE) + "&options=-csearch_path%3Dstaging,public")
        self.assertEqual(b.get("key"), encoded("value"))
        self.assertRegex(b.log(), "not in the first schema.*public.*staging")

    def test_another_level(self):
        self.start()
        self.assertIn("--etcd-level is 3.4", self.exits(self.new("b", level="3.4")))


class Seeding(Case):
    def test_etcd_seeds_an_empty_log(self):
        etcd = self.enterContext(server.Server(server.ETCD_3_5))
        for value in ("old", "new"):
            etcd.put("key", value)
        etcd.stop()
        self.start("a", data_dir=etcd.data_dir).stop()
        b = self.start("b")
        self.assertEqual(b.must("get", "key", "--rev=2", "--print-value-only"), "old\n")
        self.assertEqual(b.put("key", "newer")["header"]["revision"], "4")

        b.must("snapshot", "save", str(b.root / "backup"))
        subprocess.run([server.ETCDUTL_3_5, "snapshot", "restore", b.root / "backup", "--data-dir", b.root / "back"],
                       check=True, capture_output=True)
        self.assertIn("the replication log is not empty", self.exits(self.new(data_dir=b.root / "back")))
        self.log_name += "2"
        self.assertEqual(self.start(data_dir=b.root / "back").get("key"), encoded("newer"))

    def test_etcd_on_the_directory_again_does_not_replace_the_seed(self):
        etcd = self.enterContext(server.Server(server.ETCD_3_5))
        etcd.put("key", "seed")
        etcd.stop()
        shutil.copytree(etcd.data_dir / "member/wal", etcd.root / "wal")
        a = self.start("a", data_dir=etcd.data_dir)
        a.put("key", "later")
        a.stop()
        shutil.copytree(etcd.root / "wal", etcd.data_dir / "member/wal")
        self.assertIn("it was changed without the log", self.exits(a))
        self.assertEqual(self.start("b").get("key"), encoded("later"))

    def test_a_member_of_a_cluster_does_not(self):
        with cluster.Cluster([STRATAD] * 2) as raft:
            member = raft.leader()
            member.stop()
            self.assertIn("stratautl snapshot restore", self.exits(self.new(data_dir=member.data_dir)))


class Flags(unittest.TestCase):
    URL = f"postgres://app:{SECRET}@127.0.0.1:1/app"

    def check(self, *flags):
        done = subprocess.run([STRATAD, "--check-config", f"--data-dir={os.environ.get('TEST_TMPDIR', '/tmp')}",
                               *flags], capture_output=True, text=True, env=server.clean_environment(), check=False)
        self.assertNotRegex(done.stdout + done.stderr, f"{SECRET}|Options::")
        return done.stdout + done.stderr

    def test_flags_of_raft_are_refused(self):
        self.assertIn("is valid", self.check("--replication-url", self.URL, "--initial-cluster="))
        flags = ["--listen-peer-urls=http://127.0.0.1:2380", "--initial-cluster-state=new", "--election-timeout=2000",
                 "--auto-rejoin", "--force-new-cluster", "--peer-auto-tls", "--experimental-initial-corrupt-check",
                 "--restore-snapshot=file", "--standby-of=file:///archive"]
        refusal = self.check("--replication-url", self.URL, *flags)
        for flag in flags:
            self.assertIn(flag.partition("=")[0] + " does not apply with --replication-url: ", refusal)

    def test_mistakes_do_not_show_the_password(self):
        for flags, error in [(["--replication-url", f"postgres://app:{SECRET}@x@127.0.0.1:1/app"], "malformed"),
                             (["--replication-url", "port=1", f"password={SECRET}"], "is not a valid flag"),
                             (["--replication-url=", self.URL], "is not a valid flag"),
                             (["--replication-url", self.URL, "--replication-name", self.URL], "name must be 1 to 40"),
                             (["--replication-timeout", self.URL], "invalid value"),
                             (["--replication-url="], "is empty"),
                             (["--replication-name=app"], "requires --replication-url"),
                             (["--replication-url", self.URL, "--backend=leveldb"], "requires --backend=btree")]:
            self.assertIn(error, self.check(*flags))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:], verbosity=2)
