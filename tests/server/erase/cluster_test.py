"""Erasure of clusters and shared stores, by stratactl and by the Python module. cluster_test.py STRATAD STRATACTL"""
import asyncio
import datetime
import os
import pathlib
import shutil
import subprocess
import sys

STRATACTL = os.path.abspath(sys.argv.pop(2))
sys.path.insert(0, str(pathlib.Path(os.path.abspath(sys.argv[0])).parents[2] / "library/bindings"))

import stores  # sets sys.path

import cluster
import postgres
import server
import strata

SECRET = b"Secret-7f3a9c1e5b8d2046"


def find(directory):
    """The files below `directory` that have the secret."""
    found = []
    for path in pathlib.Path(directory).rglob("*"):
        try:
            if path.is_file() and SECRET in path.read_bytes():
                found.append(str(path))
        except FileNotFoundError:
            pass
    return found


def write_and_compact(db):
    for number, size in enumerate([0, 500, 20_000]):
        db.put(b"%d" % number, b"." * size + SECRET)
        db.put(b"%d" % number, b"new", previous=True)
    db.put(SECRET, b"v")
    db.delete(SECRET)
    db.put(b"last", b"v")
    db.compact(db.revision())


def ctl(endpoint, *arguments):
    return subprocess.run([STRATACTL, "--endpoints", endpoint, "--command-timeout=3s", *arguments],
                          capture_output=True, text=True, env=server.clean_environment(), timeout=120)


class EraseTest(stores.Case):

    def connect(self, member):
        return self.enterContext(strata.connect(f"http://{member.endpoint}", call_timeout=stores.PATIENCE))

    def test_a_cluster(self):
        members = self.enterContext(cluster.Cluster([stores.STRATAD] * 3))
        leader, down = members.leader(), members.follower()
        client = self.connect(leader)
        self.assertIn("nothing has been compacted", ctl(leader.endpoint, "erase").stderr)
        write_and_compact(client)
        members.check_equal()
        down.stop()
        done = ctl(leader.endpoint, "erase")
        self.assertEqual(1, done.returncode, done.stderr)
        self.assertIn(f"Not reached: {down.name}: the member was not erased", done.stdout)
        self.assertIn(f"{leader.name}: replacing the log", done.stderr)
        self.assertEqual([member is down for member in members.members],
                         [bool(find(member.data_dir)) for member in members.members])

        down.start()
        # A new member must not get the old entries from the leader's memory.
        learner = members.add(stores.STRATAD)
        learner.wait("has caught up", lambda: learner.must_status()["header"]["revision"] == client.revision())
        self.assertEqual([], find(learner.data_dir))
        # The erasure finds it by its client URL.
        learner.wait("has published", lambda: "published local member" in learner.log(), 60)
        names = set()
        result = client.erase_compacted(lambda now: names.add(now.member))
        self.assertEqual(strata.EraseResult(client.revision(), False, []), result)
        self.assertEqual({member.name for member in members.members}, names)
        self.assertEqual([], [path for member in members.members for path in find(member.data_dir)])

        members.remove(learner)
        # etcd starts from the shortened log too.
        down.become(shutil.which("etcd"))
        client.put(b"after", b"v")
        members.check_equal()
        done = ctl(leader.endpoint, "erase")
        self.assertRegex(done.stdout, f"Not reached: {down.name}: .* it is etcd")

    def test_etcd_is_a_clear_error(self):
        with server.Server(shutil.which("etcd"), level=None) as etcd:
            self.assertRaisesRegex(strata.UnimplementedError, "it is etcd", self.connect(etcd).erase_compacted)

    def test_defrag_waits_for_the_compaction_and_erase_needs_root(self):
        with server.Server(stores.STRATAD) as member:
            write_and_compact(self.connect(member))
            member.must("defrag", "--command-timeout=60s")
            self.assertEqual([], find(pathlib.Path(member.data_dir) / "member/snap"))
            for user in "root", "app":
                member.must("user", "add", f"{user}:password")
            member.must("user", "grant-role", "root", "root")
            member.must("auth", "enable")
            self.assertIn("permission denied", ctl(member.endpoint, "--user=app:password", "erase").stderr)
            done = ctl(member.endpoint, "--user=root:password", "erase")
            self.assertEqual(0, done.returncode, done.stderr)
            self.assertEqual([], find(member.data_dir))

    def test_a_member_erases_itself_and_lists_the_others(self):
        leader, follower, third = stores.start_cluster(self.enterContext, self.folder)
        write_and_compact(leader)
        names = {each.id: each.name for each in leader.members()}
        remnants = follower.erase_compacted().remnants
        self.assertEqual({("member", names[leader.id]), ("member", names[third.id])},
                         {(each.kind, each.member) for each in remnants})
        self.assertEqual([], find(self.folder / names[follower.id]))
        self.assertNotEqual([], find(self.folder / names[leader.id]))

    def test_a_purge_fails_while_another_member_has_the_data(self):
        leader, *others = stores.start_cluster(self.enterContext, self.folder)
        leader.put(b"k", SECRET)
        leader.delete(b"k")
        self.assertRaisesRegex(strata.FailedPreconditionError, r"erase that member.*accept=\['member'\]",
                               leader.purge, b"k")
        self.assertEqual(["member"] * 2, [each.kind for each in leader.purge(b"k", accept=["member"]).remnants])
        for member in others:
            member.revision()  # catches up
            member.erase_compacted()
        self.assertEqual([], find(self.folder))

    def test_a_purge_fails_while_files_or_a_log_have_the_data(self):
        with strata.open(self.folder) as db:
            db.put(b"k", SECRET)
            (copy := self.folder / "member/snap/db.copy").write_bytes(SECRET)
            self.assertRaises(strata.InvalidArgumentError, db.purge, b"k", accept="files")
            self.assertRaisesRegex(strata.FailedPreconditionError, "db.copy", db.purge, b"k", accept=["log"])
            self.assertEqual(["files"], [each.kind for each in db.purge(b"k", accept=["files"]).remnants])
            copy.unlink()
            self.assertEqual([], db.purge(b"k").remnants)
        with server.Server(stores.STRATAD, flags=["--backend=mem"]) as member, strata.connect(member.endpoint) as db:
            db.put(b"k", SECRET)
            self.assertRaisesRegex(strata.FailedPreconditionError, '"mem" needs', db.purge, b"k")
            self.assertEqual(["log"], [each.kind for each in db.purge(b"k", accept=["log"]).remnants])

    def test_a_shared_store(self):
        with strata.open(self.folder, shared=True) as writer, strata.open(self.folder, shared=True) as db:
            write_and_compact(db)
            self.assertEqual(b"new", writer.get(b"0").value)
            self.assertNotEqual([], find(self.folder / "member/processes"))
            self.assertEqual([], db.erase_compacted().remnants)
            self.assertEqual([], find(self.folder))
            write_and_compact(db)
            self.assertEqual(b"new", writer.get(b"1").value)
        with strata.open(self.folder) as db:
            self.assertEqual([], db.erase_compacted().remnants)
        self.assertEqual([], find(self.folder))
        with strata.open(self.folder, shared=True) as db:
            self.assertEqual(b"new", db.get(b"2").value)

    def test_the_archive_is_reported(self):
        (self.folder / "archive").mkdir()
        with strata.open(self.folder / "db", archive_url=f"file://{self.folder}/archive") as db:
            write_and_compact(db)
            remnant, = db.erase_compacted().remnants
            self.assertEqual("archive", remnant.kind)
            left = remnant.until - datetime.datetime.now(datetime.timezone.utc)
            self.assertAlmostEqual(8, left / datetime.timedelta(days=1), places=1)
            db.wait_archived(timeout=stores.PATIENCE)
            self.assertEqual(0, db.archive_status().gaps)

    def test_an_audit_log_of_writes_is_reported(self):
        root = server.scratch("strata-audit-")
        self.addCleanup(shutil.rmtree, root)
        for level, listed in (("admin", False), ("writes", True)):
            path = root / f"{level}.log"
            flags = [f"--audit-log={path}", f"--audit-log-level={level}"]
            with self.subTest(level):
                member = self.enterContext(cluster.Cluster([stores.STRATAD], flags)).leader()
                write_and_compact(self.connect(member))
                done = ctl(member.endpoint, "erase")
                self.assertEqual(int(listed), done.returncode, done.stderr)
                self.assertEqual(listed, f"Not reached: {member.name}: the audit log {path} " in done.stdout)
                member.stop()
                self.assertEqual(listed, SECRET in path.read_bytes())

    def test_postgresql_is_reported(self):
        url = f"postgres://postgres@127.0.0.1:{self.enterContext(postgres.Postgres()).port}"
        with strata.open(self.folder, replication=url, replication_timeout=stores.PATIENCE) as db:
            db.put(b"0", SECRET)
            self.wait_until(lambda: find(self.folder))
            write_and_compact(db)
            remnant, = db.erase_compacted().remnants
            self.assertEqual("replication", remnant.kind)
            self.assertIn("PostgreSQL's tables", remnant.description)
            self.assertEqual([], find(self.folder))

    def test_asyncio_and_an_exception_of_progress(self):
        with strata.open(self.folder) as db:
            write_and_compact(db)
            self.assertRaises(ZeroDivisionError, db.erase_compacted, lambda _: 1 / 0)

        async def erase():
            async with strata.aio.open(self.folder) as db:
                return await db.erase_compacted(lambda now: steps.add(now.step))
        steps = set()
        self.assertEqual([], asyncio.run(erase()).remnants)
        self.assertEqual({"compaction", "index", "database", "log"}, steps)
        self.assertEqual([], find(self.folder))


if __name__ == "__main__":
    stores.main()
