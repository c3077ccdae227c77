"""Times, diffs and TTLs in Python and asyncio, on each kind of store."""
import asyncio
import datetime
import math
import os
import subprocess
import time
from unittest import mock

import stores  # sets sys.path

import postgres
import server
import strata
from strata import Put, aio

HOUR = datetime.timedelta(hours=1)
MICROSECOND = datetime.timedelta(microseconds=1)


def now():
    return datetime.datetime.now(datetime.timezone.utc)


def values(diff):
    return [(key, before and before.value, after and after.value) for key, before, after in diff]


class DiffTests:

    def setUp(self):
        super().setUp()
        self.db = self.enterContext(self.new_db())

    def test_diff(self):
        db = self.db
        old = db.write(strata.Batch().put(b"b", b"1").put(b"c", b"1").put(b"d", b"1"))
        new = db.write(strata.Batch().put(b"a", b"2").delete(b"b").put(b"c", b"2").put(b"d", b"1"))
        with db.diff(old) as diff:
            db.put(b"later", b"")
            self.assertEqual((old, new), (diff.since, diff.until))
            self.assertEqual([(b"a", None, b"2"), (b"b", b"1", None), (b"c", b"1", b"2")], values(diff))
        self.assertRaises(strata.ClosedError, next, diff)
        self.assertEqual([(b"a", b"2", None)], values(db.diff(new, old, prefix=b"a")))
        self.assertEqual([strata.KeyDiff(b"d", db.get(b"d", revision=old), db.get(b"d"))],
                         list(db.diff(old, new, begin=b"d", rewritten=True)))
        self.assertEqual([], list(db.diff(old, end=b"")))
        db.load((b"many/%04d" % number, b"") for number in range(1500))
        self.assertEqual(list(db.iterator(prefix=b"many/")), [each.after for each in db.diff(old, prefix=b"many/")])
        db.compact(new)
        self.assertRaises(strata.CompactedError, db.diff, old)
        self.assertRaisesRegex(TypeError, "since", db.diff, 1.5)


class StrataTests(DiffTests):

    def test_a_time_in_place_of_a_revision(self):
        db = self.db
        first = db.put(b"k", b"1").revision
        between = now()
        db.put(b"k", b"2")
        for at in between, between.isoformat():
            self.assertEqual([b"1", b"1"], [db.get(b"k", at=at).value, db.get(b"k", revision=at).value])
            self.assertEqual([b"2"], [change.value for change in db.changes(after=at)])
            self.assertEqual(b"1", db.history(b"k", revision=at)[0].value)
        with db.watch(b"k", start_revision=between) as watch:
            self.assertEqual(b"2", next(watch).value)
        self.assertRaises(strata.InvalidArgumentError, db.changes, after="1h", until="1h")
        for before in (between, between, "1y"):
            db.compact(before)
        self.assertEqual(first, db.stats().oldest_revision)

    def test_deadlines_are_listed_and_in_the_history(self):
        db = self.db
        with db.watch(b"c", puts=False) as deletes:
            db.write(strata.Batch().put(b"a", b"").put(b"b", b"", ttl="1y").put(b"c", b"", ttl=0.001))
            next(deletes)
        deadline = db.get_with_deadline(b"b").deadline
        self.assertEqual({b"b": deadline}, db.deadlines())
        self.assertEqual([None, deadline], [db.history(key)[0].deadline for key in (b"a", b"b")])
        self.assertEqual([True, False], [change.expired for change in db.history(b"c", limit=2)])

    def hours_to_live(self, key):
        record, deadline = self.db.get_with_deadline(key)
        self.assertEqual(self.db.get(key), record)
        return deadline and round((deadline - now()) / HOUR)

    def test_changes_have_times(self):
        db, started = self.db, now()
        with db.watch(b"k") as watch:
            revision = db.put(b"k", b"1").revision
            db.delete(b"k")
            watched = [watch.poll(stores.PATIENCE) for _ in range(2)]
        self.assertTrue(started <= watched[0].time < watched[1].time <= now())
        for changes in watched, db.history(b"k")[::-1], db.changes(after=revision - 1):
            self.assertEqual([(each.time, None) for each in watched], [(each.time, each.user) for each in changes])
        self.assertEqual(strata.Change(db.get(b"k", revision=revision), False, None), watched[0])

    def test_reads_by_time(self):
        db = self.db
        first = db.put(b"k", b"1").revision
        between = now()
        second = db.put(b"k", b"2").revision
        written = db.history(b"k")[0].time
        self.assertEqual([first, second], [db.revision_at(at) for at in (written - MICROSECOND, written)])
        with db.view(at=between) as view:
            self.assertEqual((first, b"1"), (view.revision, view.get(b"k").value))
        self.assertEqual([(b"k", b"1", b"2")], values(db.diff(between)))
        self.assertEqual([(b"k", None, b"1")], values(db.diff(HOUR, between)))
        self.assertEqual(second, db.revision_at(datetime.timedelta()))
        db.compact(second)
        for read in (lambda: db.view(at=between), lambda: db.view(revision=1), lambda: db.get(b"k", revision=1)):
            self.assertRaisesRegex(strata.CompactedError, rf"begins at revision {second} \(2.*to keep more", read)

    def test_each_way_to_put_takes_a_ttl(self):
        db = self.db
        db.put(b"1", b"", ttl=3600)
        db.put(b"2", b"", ttl=7200.5, sync=True)
        db.put(b"3", b"", ttl=3 * HOUR, previous=True)
        db.write(strata.Batch().put(b"4", b"", ttl=4 * HOUR))
        db.txn(then=[Put(b"5", b"", ttl=5 * 3600)])
        db.put(b"6", b"", ttl=6 * HOUR, lease=db.lease(600))
        self.assertEqual([1, 2, 3, 4, 5, 6], [self.hours_to_live(b"%d" % number) for number in range(1, 7)])
        db.update(b"1", lambda old: b"updated")
        revision = db.put(b"2", b"", ttl=None).revision
        self.assertEqual([1, None], [self.hours_to_live(key) for key in (b"1", b"2")])
        self.assertIsNotNone(db.get_with_deadline(b"2", revision=revision - 1).deadline)
        self.assertIsNone(db.get_with_deadline(b"missing"))

    def test_a_watch_sees_the_expiry(self):
        with self.db.watch(b"k") as watch:
            self.db.put(b"k", b"", ttl=0.05)
            self.assertEqual([False, True], [watch.poll(stores.PATIENCE).deleted for _ in range(2)])
        self.assertNotIn(b"k", self.db)


class EmbeddedTest(StrataTests, stores.Case):

    def new_db(self):
        return strata.open(self.folder / "db", durability="none")

    def test_a_naive_datetime_is_local_time(self):
        self.addCleanup(time.tzset)
        self.enterContext(mock.patch.dict(os.environ, TZ="EAST-9"))
        time.tzset()
        first = self.db.put(b"k", b"1").revision
        between = datetime.datetime.now()
        second = self.db.put(b"k", b"2").revision
        moments = between, datetime.datetime.min, datetime.timedelta.max, datetime.datetime.max
        self.assertEqual([first, 1, 1, second], [self.db.revision_at(at) for at in moments])

    def test_bad_times(self):
        for at in 5, time.time(), datetime.date.today():
            self.assertRaisesRegex(TypeError, "at must be a datetime", self.db.view, at=at)
        self.assertRaises(ValueError, self.db.view, at=-HOUR)
        self.assertRaisesRegex(TypeError, "not both", self.db.view, 1, at=HOUR)
        self.assertRaisesRegex(ValueError, "ambiguous", self.db.view, at="12M")
        self.assertRaisesRegex(ValueError, "in the future", self.db.view, at="2200-01-01")
        self.assertRaisesRegex(ValueError, "in the future", self.db.compact, now() + HOUR)

    def test_a_capital_m_is_refused(self):
        self.assertRaisesRegex(ValueError, "M is ambiguous", self.db.put, b"k", b"", ttl="12M")
        for option in "keep_age", "archive_retention":
            self.assertRaisesRegex(ValueError, "M is ambiguous", strata.open, self.folder / "new", **{option: "6M"})
        self.assertFalse((self.folder / "new").exists())
        for age in "6m", "6mo", "6 Months", "6MS":
            strata.open(self.folder / "new", keep_age=age).close()

    def test_bad_ttls(self):
        for put in self.db.put, strata.Batch().put, Put:
            for ttl in 0, 0.0, -1, -HOUR, 0 * HOUR, math.nan, math.inf, 10**400:
                self.assertRaisesRegex(strata.InvalidArgumentError, "ttl", put, b"k", b"", ttl=ttl)
            for ttl in True, now():
                self.assertRaisesRegex(TypeError, "ttl", put, b"k", b"", ttl=ttl)
        self.assertEqual(1, self.db.revision())

    def test_asyncio(self):
        async def run():
            async with aio.open(self.folder / "aio") as db:
                first = (await db.put(b"k", b"1", ttl=HOUR)).revision
                self.assertGreater((await db.get_with_deadline(b"k")).deadline, now())
                between = now()
                async with db.diff(first) as diff, db.watch(b"k") as watch:
                    await db.delete(b"k")
                    self.assertEqual((first, first, []), (diff.since, diff.until, [each async for each in diff]))
                    self.assertGreater((await watch.poll(stores.PATIENCE)).time, between)
                self.assertEqual([(b"k", b"1", None)], values([each async for each in db.diff(between)]))
                async with db.view(at=between) as view:
                    self.assertEqual((first, first), (view.revision, await db.revision_at(between)))

        asyncio.run(run())


class SharedTest(StrataTests, stores.Case):

    def new_db(self):
        self.enterContext(strata.open(self.folder / "db", shared=True))  # the writer
        return strata.open(self.folder / "db", shared=True)


class MemberTest(StrataTests, stores.Case):

    def new_db(self):
        return strata.member(self.folder / "db")


class PostgresTest(StrataTests, stores.Case):

    @classmethod
    def setUpClass(cls):
        cls.database = cls.enterClassContext(postgres.Postgres())

    def new_db(self, directory="db"):
        return strata.open(self.folder / directory, replication=f"postgres://postgres@127.0.0.1:{self.database.port}",
                           replication_name=self.folder.name, replication_timeout=stores.PATIENCE)

    def test_a_new_instance_has_the_same_times_and_deadlines(self):
        self.db.put(b"k", b"", ttl=HOUR)
        with self.new_db("other") as other:
            self.assertEqual(self.db.get_with_deadline(b"k"), other.get_with_deadline(b"k"))
            self.assertEqual(self.db.history(b"k")[0].time, other.history(b"k")[0].time)


class ClientTest(StrataTests, stores.Case):

    def new_db(self):
        self.server = self.enterContext(server.Server(stores.STRATAD, level="3.5", flags=[server.QUICK_LOGINS]))
        return strata.connect(self.server.endpoint, call_timeout=stores.PATIENCE)

    def test_changes_have_users(self):
        for command in "user add root:secret", "user add zoë:secret", "user grant-role root root", \
                "user grant-role zoë root", "auth enable":
            subprocess.run([server.ETCDCTL_3_5, "--endpoints", self.server.endpoint, "--command-timeout=60s",
                            "--dial-timeout=60s", *command.split()], check=True, capture_output=True)
        for user in "root", "zoë":
            db = self.enterContext(strata.connect(self.server.endpoint, user=user, password="secret",
                                                  call_timeout=stores.PATIENCE))
            db.put(b"k", b"")
        self.assertEqual(["zoë", "root"], [change.user for change in db.history(b"k")])


class EtcdTest(DiffTests, stores.Case):

    def new_db(self):
        endpoint = self.enterContext(server.Server(server.ETCD_3_5, level="3.5")).endpoint
        return strata.connect(endpoint, call_timeout=stores.PATIENCE)

    def test_what_needs_times_says_so(self):
        for reason, call in (("times_unsupported", lambda: self.db.view(at=HOUR)),
                             ("deadlines_unsupported", lambda: self.db.put(b"k", b"", ttl=1))):
            with self.assertRaises(strata.Error) as raised:
                call()
            self.assertEqual(reason, raised.exception.reason)
        self.db.put(b"k", b"")
        self.assertEqual([(None, None)], [(change.time, change.user) for change in self.db.history(b"k")])


if __name__ == "__main__":
    stores.main()
