"""`stratautl replication`, and the archive of a store in PostgreSQL: migrate_test.py STRATAD STRATAUTL"""
import base64
import contextlib
import hashlib
import itertools
import json
import os
import pathlib
import resource
import shutil
import signal
import sqlite3
import subprocess
import sys
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness"), str(HERE.parents[1] / "backup/archive")]

import cluster
import harness
import postgres
import server
from gateway import encoded
from instance import Instance, holding, url_of
from kine import KineTable

STRATAD, STRATAUTL = (os.path.abspath(path) for path in sys.argv[1:3])
ALONE = [f"--initial-cluster=default={server.ADVERTISED_PEER}",
         f"--initial-advertise-peer-urls={server.ADVERTISED_PEER}"]
EVERYTHING = {"key": encoded("\0"), "range_end": encoded("\0")}
NUMBERS = itertools.count()


def files_of(folder):
    return {path: hashlib.sha256(path.read_bytes()).digest() for path in folder.rglob("*") if path.is_file()}


class Case(unittest.TestCase):
    """Each test has a schema of its own in one server."""

    database = None

    def setUp(self):
        self.folder = server.scratch("strata-migrate-")
        self.addCleanup(shutil.rmtree, self.folder)
        self.new_schema()

    def new_schema(self):
        self.schema = f"s{next(NUMBERS)}"
        self.database.sql(f"CREATE SCHEMA {self.schema}")
        self.url = f"{url_of(self.database)}&options=-csearch_path%3D{self.schema}"

    def sql(self, text):
        return self.database.sql(f"SET search_path = {self.schema}; {text}")

    def tables(self):
        return self.sql(f"SELECT tablename FROM pg_tables WHERE schemaname = '{self.schema}'").split()

    def launch(self, *arguments, **more):
        process = subprocess.Popen(
            [STRATAUTL, "replication", *map(str, arguments), "--write-out=json"], text=True, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, **more,
            env={**server.clean_environment(), "ETCD_REPLICATION_URL": self.url, "TMPDIR": str(self.folder / "tmp")})
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def succeeds(self, *arguments, **more):
        process = self.launch(*arguments, **more)
        out, self.stderr = process.communicate()
        self.assertEqual(process.returncode, 0, self.stderr)
        self.assertEqual(list((self.folder / "tmp").iterdir()), [])
        return json.loads(out)

    def fails(self, why, *arguments):
        process = self.launch(*arguments)
        self.assertIn(why, process.communicate()[1])
        self.assertEqual(process.returncode, 1)

    def instance(self, **more):
        return self.enterContext(Instance(STRATAD, self.url, "strata", **more))

    def hold(self, statement):
        return self.enterContext(holding(self.url, statement))

    def stall_upload(self, *arguments):
        """Starts an import, and returns it in the middle of its upload, with the function that lets it continue."""
        self.fails("the replication log is empty", "export", self.folder / "none.db")  # creates the tables
        release = self.hold("LOCK strata_snapshot IN SHARE MODE")
        process = self.launch(*arguments)
        cluster.wait("the upload", lambda: self.sql("SELECT pid FROM pg_locks WHERE NOT granted"), 90)
        return process, release


class Stores(Case):
    def fill(self, member):
        """Returns what `check` compares."""
        lease = member.ask("lease/grant", {"TTL": 3600})["ID"]
        for number in range(5):
            member.put("changed", str(number))
        member.ask("kv/put", {"key": encoded(b"\xff\0"), "value": encoded(bytes(range(256))), "lease": lease})
        member.put("deleted", "1")
        member.ask("kv/deleterange", {"key": encoded("deleted")})
        member.ask("kv/compaction", {"revision": 4, "physical": True})
        member.ask("auth/user/add", {"name": "root", "password": "secret"})
        member.ask("auth/role/add", {"name": "root"})
        member.ask("auth/user/grant", {"user": "root", "role": "root"})
        return self.state(member)

    def state(self, member):
        now = member.ask("kv/range", EVERYTHING)
        leases = member.ask("lease/leases", {})["leases"]
        return {"revision": int(now["header"]["revision"]), "now": now["kvs"],
                "then": member.ask("kv/range", {**EVERYTHING, "revision": 4})["kvs"],
                "leases": [(lease["ID"], member.ask("lease/timetolive", {**lease, "keys": True})["keys"])
                           for lease in leases],
                "roles": member.ask("auth/user/get", {"name": "root"})["roles"]}

    def snapshot(self, key="key"):
        path = self.folder / f"{key}.db"
        with server.Server(STRATAD, level="3.5") as member:
            member.put(key, "value")
            member.must("snapshot", "save", str(path))
        return path

    def test_a_killed_etcd_moves_in_and_out(self):
        data = self.folder / "etcd"
        # Most of its writes are only in the log.
        with server.Server(server.ETCD, data, ["--backend-batch-interval=1h"]) as etcd:
            expected = self.fill(etcd)
            self.fails("is in use", "import", data)
        self.assertEqual(self.tables(), [])
        before = files_of(data)
        result = {"revision": expected["revision"], "leases": 1, "users": 1, "roles": 1, "level": "3.4"}
        self.assertEqual(self.succeeds("import", data), result)
        self.assertEqual(self.succeeds("import", data), result)
        self.assertIn("already imported", self.stderr)
        self.assertEqual(files_of(data), before)

        instance = self.instance()
        self.assertEqual(self.state(instance), expected)
        self.assertIn(b"compacted", instance.ctl("get", "changed", "--rev=3").stderr)
        instance.put("later", "1")
        expected = self.state(instance)
        self.fails("already has a store", "import", data)
        instance.discard()

        entries = self.sql("SELECT max(log_index) FROM strata_log")
        self.succeeds("export", self.folder / "out.db")
        self.assertEqual(self.sql("SELECT max(log_index) FROM strata_log"), entries)
        subprocess.run([server.ETCDCTL, "snapshot", "restore", self.folder / "out.db", *ALONE,
                        f"--data-dir={self.folder}/back"], check=True, env=server.clean_environment())
        with server.Server(server.ETCD, self.folder / "back") as etcd:
            self.assertEqual(self.state(etcd), expected)

    def test_a_snapshot_of_etcd_keeps_its_logins(self):
        with server.Server(server.ETCD) as etcd:
            expected = self.fill(etcd)
            etcd.must("auth", "enable")
            etcd.must("--user=root:secret", "snapshot", "save", f"{self.folder}/in.db")
        self.succeeds("import", self.folder / "in.db", "--keep-revision")
        # Also from one log to another.
        self.succeeds("export", self.folder / "out.db")
        self.new_schema()
        result = self.succeeds("import", self.folder / "out.db", "--bump-revision=1000", "--mark-compacted")
        self.assertEqual(result["revision"], expected["revision"] + 1000)
        instance = self.instance()
        self.assertIn(b"user name is empty", instance.ctl("get", "changed").stderr)
        found = json.loads(instance.must("--user=root:secret", "get", "changed", "--write-out=json"))
        self.assertEqual((found["header"]["revision"], found["count"]), (result["revision"], 1))

    def test_a_snapshot_may_be_old_so_the_revision_moves_ahead(self):
        self.assertEqual(self.succeeds("import", self.snapshot())["revision"], 2 * 10**9)
        self.assertEqual(self.instance().must("get", "key"), "key\nvalue\n")

    def test_an_export_keeps_times_and_users(self):
        instance = self.instance()
        for command in ("user add root:secret", "user grant-role root root", "auth enable",
                        "--user=root:secret put k v"):
            instance.must(*command.split())
        instance.stop()
        self.succeeds("export", self.folder / "out.db")
        subprocess.run([STRATAUTL, "snapshot", "restore", self.folder / "out.db", "--data-dir", self.folder / "back"],
                       check=True, capture_output=True, env=server.clean_environment())
        before, after = (json.loads(subprocess.check_output(
            [STRATAUTL, "db", "history", "k", "--log", "--write-out=json", "--data-dir", data],
            env=server.clean_environment())) for data in (instance.data_dir, self.folder / "back"))
        self.assertEqual(after, before)
        self.assertEqual(after["user"], "root")
        self.assertTrue(after["time"])

    def test_directories_of_strata(self):
        with server.Server(STRATAD, self.folder / "data", ["--backend-compression=zstd"], level="3.6") as member:
            expected = self.fill(member)
            self.fails("is in use", "import", member.data_dir)
        self.assertEqual(self.succeeds("import", self.folder / "data")["level"], "3.6")
        first = self.instance()
        self.assertEqual(self.state(first), expected)
        first.stop()
        self.new_schema()
        self.succeeds("import", first.data_dir)
        self.assertEqual(self.state(self.instance()), expected)

    def test_an_instance_has_the_store_of_a_lost_database(self):
        first = self.instance()
        expected = self.fill(first)
        self.database.sql(f"DROP SCHEMA {self.schema} CASCADE")
        first.wait("it is unready", lambda: first.http("/readyz")[0] == 503)
        first.stop()
        self.new_schema()
        self.succeeds("import", first.data_dir)
        self.assertEqual(self.state(self.instance()), expected)

    def test_advice_for_the_directory_of_an_instance(self):
        instance = self.instance()
        instance.stop()

        def advice():
            done = subprocess.run([STRATAUTL, "db", "advice", instance.data_dir, "--write-out=json"],
                                  capture_output=True, check=False)
            return done.returncode, [each["action"] for each in json.loads(done.stdout)["advice"]]
        self.assertEqual(advice(), (0, []))
        (instance.data_dir / "member/snap/db").write_bytes(b"x" * 20_000)
        self.assertEqual(advice(), (1, ["move the data directory away, and start the instance with an empty one"]))
        instance.data_dir.rename(self.folder / "damaged")
        instance.start()
        instance.put("key", "after the advice")

    def test_a_server_that_restarts_during_the_upload_fails_the_import(self):
        with server.Server(STRATAD, self.folder / "data", level="3.5") as member:
            member.stop()
            process, release = self.stall_upload("import", member.data_dir)
            member.start()
            member.put("late", "1")
            member.stop()
        release()
        self.assertIn("has changed during the import", process.communicate()[1])
        self.assertEqual(process.returncode, 1)

    def test_bad_sources_change_nothing(self):
        whole = self.snapshot().read_bytes()
        for content, why in ((whole[:5000] + b"x" + whole[5001:], "sha256"), (whole[:-32], "missing hash"),
                             (b"", "missing hash")):
            (self.folder / "bad.db").write_bytes(content)
            self.fails(why, "import", self.folder / "bad.db")
        self.fails("no such file", "import", self.folder / "missing")
        self.fails("not a readable data directory", "import", self.folder)
        self.fails("archive restore", "import", "file:///backup")
        self.assertEqual(self.tables(), [])

    def test_errors_name_the_flags(self):
        self.fails("--replication-name must be", "export", self.folder / "out.db", "--replication-name=Upper")
        relay = self.enterContext(postgres.Relay(self.database.port))
        relay.silence()
        self.url = url_of(relay)
        self.fails("--replication-timeout", "export", self.folder / "out.db", "--replication-timeout=200ms")

    def test_a_misplaced_url_does_not_show_its_password(self):
        for url in ("postgres://app:correct-horse@127.0.0.1:1/app", "port=1 password=correct-horse",
                    "port=1 password = correct-horse", r"password='it\'s a correct-horse' port=1"):
            for arguments in (("import", self.folder, url), ("import", url), (url,),
                              ("export", self.folder / "out.db", f"--replication-timeout={url}")):
                error = self.launch(*arguments).communicate()[1]
                self.assertIn("Error: ", error)
                self.assertNotIn("correct-horse", error)

    def test_an_interrupted_import_is_repeated(self):
        source, other = self.snapshot(), self.snapshot("other")
        for how, code in ((signal.SIGINT, 5), (signal.SIGKILL, -9)):
            self.new_schema()
            process, release = self.stall_upload("import", source)
            process.send_signal(how)
            self.assertEqual(process.wait(), code)
            release()
            self.fails("has begun and not finished", "import", other)
            instance = Instance(STRATAD, self.url, "strata")
            self.addCleanup(instance.close)
            instance.launch()
            instance.wait("a refusal", lambda instance=instance: "has begun to seed" in instance.log())
            self.succeeds("import", source)
            instance.wait_ready()
            self.assertEqual(instance.get("key"), encoded("value"))


class Kine(Case):
    def arguments(self, quiet="0s"):
        return "import-kine", self.url, f"--quiet-period={quiet}"

    def test_keys_and_leases_are_kept(self):
        for old in (False, True):
            self.new_schema()
            kine = KineTable(self.sql, old)
            expected = {"/registry/health": (b'{"health":"true"}', 2, 2, 1, 0)}
            created = kine.put("/pod", b"1")
            kine.put("/pod", b"2")
            kine.put("/again", b"1")
            kine.delete("/again")
            kine.compact(kine.fill_gap())
            expected["/pod"] = (bytes(range(256)), created, kine.put("/pod", bytes(range(256))), 2, 0)
            kine.put("/deleted", b"1", 60)
            for key, value, ttl in (("/again", b"2", 0), ("/it's/é", b"", 0), ("gap-1", b"a key", 0),
                                    ("/event/1", b"e", 3660), ("/event/2", b"e", 3660)):
                revision = kine.put(key, value, ttl)
                expected[key] = (value, revision, revision, 1, ttl)
            revision = kine.put("compact_rev_key_apiserver", b"7" if old else b"7|5")
            expected["compact_rev_key"] = (b"0" if old else b"5", revision, revision, 7, 0)
            kine.put("/masterleases/1", b"m", 1)
            kine.fill_gap()
            last = kine.delete("/deleted")
            if old:
                kine.compact(last)  # removes the rows with the highest ids
            before = self.sql("SELECT * FROM kine ORDER BY id")
            self.assertEqual(self.succeeds(*self.arguments()), {
                "keys": len(expected) + 1, "revision": last + 1, "leases": 2, "users": 0, "roles": 0, "level": "3.5"})
            self.assertEqual(self.sql("SELECT * FROM kine ORDER BY id"), before)

            instance = self.instance()
            instance.wait("the expiry", lambda instance=instance: instance.get("/masterleases/1") is None)
            found = harness.live_keys(instance.ask("kv/range", EVERYTHING))
            self.assertEqual({base64.b64decode(key).decode(): (base64.b64decode(value), *rest)
                              for key, (value, *rest) in found.items()}, expected)
            self.assertEqual(instance.ask("lease/timetolive", {"ID": 3660})["grantedTTL"], "3660")
            self.assertEqual(int(instance.put("/pod", "3")["header"]["revision"]), last + 3)
            # This watch would miss the last deletion.
            self.assertIn(b"compacted", instance.ctl("watch", "/deleted", f"--rev={last}").stderr)

    def test_the_endpoint_is_read_as_kine_does(self):
        self.database.sql("CREATE DATABASE kubernetes")
        KineTable(lambda text: self.database.sql(
            f'CREATE SCHEMA IF NOT EXISTS "k 3"; SET search_path = "k 3"; {text}', "kubernetes"))
        for database in ("Kubernetes", ""):
            url = url_of(self.database, database=database) + "&default_query_exec_mode=exec&search_path=%22k+3%22"
            self.assertEqual(self.succeeds("import-kine", url, "--quiet-period=0s")["keys"], 1)
        self.fails("no_such_setting", "import-kine", url + "&no_such_setting=1")
        self.fails("must begin with", "import-kine", "mysql://app:secret@tcp(127.0.0.1:1)/app")

    def test_an_sqlite_file_moves_under_another_prefix(self):
        (self.folder / "db").mkdir()
        path = self.folder / "db/state 100%.db"
        with contextlib.closing(sqlite3.connect(path)) as kine:
            kine.executescript("""
                PRAGMA journal_mode = WAL;
                CREATE TABLE kine (id INTEGER PRIMARY KEY AUTOINCREMENT, name INTEGER, created INTEGER, deleted INTEGER,
                  create_revision INTEGER, prev_revision INTEGER, lease INTEGER, value BLOB, old_value BLOB);
                INSERT INTO kine VALUES (1, 'compact_rev_key', 1, 0, 0, 0, 0, x'', NULL),
                  (2, '/registry/pod', 1, 0, 0, 0, 0, x'31', NULL),
                  (3, '/registry/pod', 0, 0, 2, 2, 600, x'00ff', x'31'),
                  (4, '/bootstrap/1', 1, 0, 0, 0, 0, NULL, NULL), (5, '/registry/gone', 1, 0, 0, 0, 0, x'31', NULL),
                  (6, '/registry/gone', 0, 1, 5, 5, 0, NULL, x'31')""")
            self.fails("another process has", "import-kine", path)
            subprocess.run(["cp", "-r", path.parent, self.folder / "killed"], check=True)  # its rows are in the WAL
        before = files_of(path.parent)
        self.fails("has no key under /other/", "import-kine", path, "--quiet-period=0s", "--to-prefix=/a",
                   "--from-prefix=/other")
        self.fails("under --to-prefix already", "import-kine", path, "--quiet-period=0s", "--to-prefix=/bootstrap")
        self.fails("not a database", "import-kine", STRATAUTL)
        for source in (f"sqlite://{path}?_journal=WAL&cache=shared", self.folder / "killed" / path.name):
            result = self.succeeds("import-kine", source, "--quiet-period=0s", "--to-prefix=/tenant")
            self.assertEqual((result["keys"], result["revision"], result["leases"]), (2, 7, 1))
            self.assertEqual("latest writes are missing" in self.stderr, "killed" not in str(source))
        self.assertEqual(files_of(path.parent), before)
        self.assertEqual(harness.live_keys(self.instance().ask("kv/range", EVERYTHING)), {
            encoded("/tenant/pod"): (encoded(b"\0\xff"), 2, 3, 2, 600), encoded("/bootstrap/1"): ("", 4, 4, 1, 0)})

    def test_moving_an_encrypted_value_is_refused(self):
        KineTable(self.sql).put("/registry/secrets/a", b"k8s:enc:aesgcm:v1:key:x")
        self.fails("cannot decrypt", *self.arguments(), "--to-prefix=/tenant")
        self.succeeds(*self.arguments())

    def test_other_tables_are_refused(self):
        self.fails("has no table kine", *self.arguments())
        for change, why in (("ALTER TABLE kine DROP lease", "no column lease"),
                            ("ALTER TABLE kine ADD owner text", "a column owner"),
                            ("ALTER TABLE kine ALTER value TYPE text", "a column value of type text"),
                            ("TRUNCATE kine", "lacks the row compact_rev_key"),
                            ("UPDATE kine SET deleted = NULL WHERE id = 2", "row 2 is not a valid change"),
                            ("UPDATE kine SET name = NULL WHERE id = 2", "row 2 is not a valid change")):
            KineTable(self.sql)
            self.sql(change)
            self.fails(why, *self.arguments())
            self.assertEqual(self.tables(), ["kine"])
            self.sql("DROP TABLE kine")

    def test_a_table_in_use_is_refused(self):
        kine = KineTable(self.sql)
        commit = self.hold("INSERT INTO kine VALUES (DEFAULT, '/slow', 1, 0, 0, 0, 0, '', NULL)")
        self.fails("polls or writes it", *self.arguments())
        commit()
        process = self.launch(*self.arguments("1h"))
        cluster.wait("a refusal of writes", lambda: kine.put("/lease", b"1") and process.poll(), 90)
        self.assertIn("still in use", process.communicate()[1])
        poller = subprocess.Popen([postgres.BIN / "psql", "-XAtq", self.url], text=True, stdin=subprocess.PIPE,
                                  stdout=subprocess.DEVNULL)
        self.addCleanup(poller.wait)
        self.addCleanup(poller.kill)
        poller.stdin.write("SELECT max(prev_revision) FROM kine WHERE name = 'compact_rev_key' \\watch 0.5\n")
        poller.stdin.close()
        self.fails("polls or writes it", *self.arguments("1h"))
        self.assertEqual(self.tables(), ["kine"])
        # For another cluster's table, that kine does not count.
        self.new_schema()
        KineTable(self.sql)
        self.succeeds(*self.arguments("2s"))

    def test_a_write_during_the_upload_fails_the_import(self):
        # A small store has only its last chunk, which is sent with the commit.
        for size, outcome, stored in ((3_000_000, "is unfinished", "f"), (1, "may be outdated", "t")):
            self.new_schema()
            kine = KineTable(self.sql)
            self.sql(f"UPDATE kine SET value = repeat('x', {size})::bytea WHERE id = 2")
            process, release = self.stall_upload(*self.arguments())
            kine.put("/late", b"1")
            release()
            self.assertRegex(process.communicate()[1], outcome + ".*has changed since the import began")
            self.assertEqual(process.returncode, 1)
            self.assertEqual(self.sql("SELECT count(*) > 0 FROM strata_snapshot"), stored)

    def test_a_table_larger_than_the_memory(self):
        KineTable(self.sql)
        self.sql("INSERT INTO kine (name, created, deleted, create_revision, prev_revision, lease, value) "
                 "SELECT '/' || n, 1, 0, 0, 0, 0, repeat('x', CASE WHEN n <= 200 THEN 1000000 ELSE 10 END)::bytea "
                 "FROM generate_series(1, 5000) AS n")

        def limit_memory():
            # A sanitizer reserves terabytes.
            if b"san_init" not in pathlib.Path(STRATAUTL).read_bytes():
                resource.setrlimit(resource.RLIMIT_DATA, (160 << 20, 160 << 20))
        self.assertEqual(self.succeeds(*self.arguments(), preexec_fn=limit_memory)["keys"], 5001)


class Archive(Case):
    def setUp(self):
        super().setUp()
        self.destination = self.enterContext(harness.Destination())
        self.tool = harness.Tool(STRATAUTL, self.destination)

    def archiving(self, name):
        return self.instance(name=name, flags=self.destination.flags())

    def test_instances_are_killed_and_the_database_is_lost(self):
        a, b = self.archiving("a"), self.archiving("b")
        harness.wait_archived(a)
        states = {}

        def write(instance, key):
            revision = int(instance.put(key, "1")["header"]["revision"])
            states[revision] = harness.live_keys(instance.ask("kv/range", EVERYTHING))
        write(a, "1")
        write(b, "2")
        a.discard()
        write(b, "3")
        harness.wait_archived(b)
        write(b, "4")
        b.discard()
        c = self.archiving("c")
        write(c, "5")
        harness.wait_archived(c)
        c.discard()
        self.assertEqual(len(self.tool.timelines()), 1)
        self.tool.archive("verify")
        for revision, keys in states.items():
            self.assertEqual(self.tool.state(f"--to={revision}").keys, keys)

        self.new_schema()
        empty = Instance(STRATAD, self.url, "strata", flags=self.destination.flags())
        self.addCleanup(empty.close)
        empty.launch()
        self.assertEqual(empty.process.wait(90), 1)
        self.assertIn("refusing to begin an empty store", empty.log())
        self.tool.archive("restore", f"--data-dir={self.folder}/restored", "--to=4")

        # The same after a start that found an unfinished import.
        process, release = self.stall_upload("import", self.folder / "restored")
        process.kill()
        release()
        empty.launch()
        empty.wait("a refusal", lambda: "has begun to seed" in empty.log())
        empty.stop()
        self.new_schema()
        empty.url = self.url
        empty.launch()
        self.assertEqual(empty.process.wait(90), 1)
        self.assertEqual(empty.log().count("refusing to begin an empty store"), 2)

        self.assertGreater(self.succeeds("import", self.folder / "restored")["revision"], 1_000_000_000)
        d = self.archiving("d")
        write(d, "6")
        latest = harness.wait_archived(d)
        self.assertEqual(len(self.tool.timelines()), 2)
        self.assertEqual(list(states[latest]), [encoded(key) for key in "1236"])
        # A jump of the revision leaves a record without a key.
        self.assertEqual({key: kv for key, kv in self.tool.state().keys.items() if key}, states[latest])

    def test_a_failover_that_loses_writes(self):
        primary = self.enterContext(postgres.Postgres())
        self.url = url_of(primary)
        a = self.archiving("a")
        a.put("kept", "1")
        standby = self.enterContext(postgres.Postgres(standby_of=primary))
        standby.stop()
        a.put("lost", "1")
        harness.wait_archived(a)
        primary.kill()
        standby.start()
        standby.sql("SELECT pg_promote()")
        self.url = url_of(standby)
        b = self.archiving("b")
        harness.wait_archived(b)
        b.put("new", "1")
        harness.wait_archived(b)
        for target in ([], ["--to=3"]):
            with self.assertRaisesRegex(server.ServerError, "2 lineages"):
                self.tool.state(*target)
        self.assertEqual([list(self.tool.state(f"--timeline={timeline}").keys) for timeline in self.tool.timelines()],
                         [[encoded("kept"), encoded("lost")], [encoded("kept"), encoded("new")]])

    def test_a_standby_follows(self):
        a = self.archiving("a")
        harness.wait_archived(a)
        standby = self.enterContext(server.Server(STRATAD, flags=[f"--standby-of={self.destination.url}"], level=None))
        a.must("lease", "keep-alive", "--once", a.must("lease", "grant", "60").split()[1])
        a.put("key", "value")
        cluster.wait("the key", lambda: "value" in standby.must("get", "key"), 90, standby.log_tail)


if __name__ == "__main__":
    with postgres.Postgres() as Case.database:
        unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
