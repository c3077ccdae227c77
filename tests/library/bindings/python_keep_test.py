"""Kept history and purges in Python and asyncio, on each kind of store."""
import asyncio
import datetime
import functools
import math
import subprocess
import sys
import time
from collections.abc import Callable

import stores  # sets sys.path

import server
import strata
from strata import aio

YEAR = datetime.timedelta(days=365)
SECRET = b"Zq8vXk2LwPn5RtYb"


def now() -> datetime.datetime:
    return datetime.datetime.now(datetime.timezone.utc)


def past_reads(db: strata.Db, prefix: bytes, revision: int,
               moment: datetime.datetime) -> dict[str, Callable[[], bool]]:
    """Each checks that the prefix then had only the key "a", with the value 1 and a deadline."""
    key, mapping = prefix + b"a", db.mapping(prefix.decode())
    return {
        "get": lambda: db.get(key, revision=revision).value == b"1",
        "get by time": lambda: db.get(key, at=moment).value == b"1",
        "get of a later key": lambda: db.get(prefix + b"b", revision=revision) is None,
        "deadline": lambda: db.get_with_deadline(key, revision=revision).deadline > now(),
        "range": lambda: [each.value for each in db.range(prefix=prefix, revision=revision, sort_by="value")] == [b"1"],
        "count": lambda: db.range(prefix=prefix, revision=revision, count_only=True).count == 1,
        "iterator": lambda: [each.value for each in db.iterator(prefix=prefix, revision=revision)] == [b"1"],
        "reverse": lambda: [each.key for each in db.iterator(prefix=prefix, revision=revision, reverse=True)] == [key],
        "view": lambda: db.view(revision).get(key).value == b"1",
        "view by time": lambda: key in db.view(at=moment),
        "items": lambda: list(mapping.view(at=moment).items()) == [("a", 1)],
        "len": lambda: len(mapping.view(at=moment)) == 1 and bool(mapping.view(revision)),
        "prefixed": lambda: [each.key for each in db.prefixed(prefix).range(revision=revision)] == [b"a"],
        "history": lambda: [each.value for each in db.history(key, revision=moment)] == [b"1"],
        "changes": lambda: next(db.changes(prefix=prefix, after=moment, previous=True)).previous.value == b"1",
        "diff": lambda: [old and old.value for _, old, _ in db.diff(moment, prefix=prefix)] == [b"1", None],
    }


class KeepTests:

    def setUp(self) -> None:
        super().setUp()
        self.db = self.enterContext(self.new_db())

    def reader(self) -> strata.Db:
        return self.db

    def write_past(self) -> tuple[int, datetime.datetime]:
        self.db.keep(b"conf/", age=YEAR)
        self.db.put(b"tmp/a", b"1", ttl="1h")
        past = self.db.put(b"conf/a", b"1", ttl="1h").revision, now()
        for key in b"conf/a", b"conf/b", b"tmp/a", b"tmp/b":
            self.db.put(key, b"2")
        self.db.compact(self.db.revision())
        return past

    def test_every_read_reaches_kept_history_or_says_why_not(self) -> None:
        past = self.write_past()
        for erased in False, True:
            if erased:
                self.assertIn("kept", [remnant.kind for remnant in self.db.erase_compacted().remnants])
            with self.reader().prefixed(b"") as db:
                for name, read in past_reads(db, b"conf/", *past).items():
                    with self.subTest(name, erased=erased):
                        self.assertTrue(read())
                for name, read in past_reads(db, b"tmp/", *past).items():
                    with self.subTest(name, erased=erased):
                        hint = ("of the keys" if name == "prefixed" else "tmp/.*") + r" begins at revision 7 \("
                        self.assertRaisesRegex(strata.CompactedError, hint + ".*no rule", read)
                self.assertRaises(strata.CompactedError, db.execute, strata.Range(b"conf/a", revision=past[0]))
        rule, = self.reader().keep_rules()
        self.assertTrue(rule.bytes > 0 and rule.versions > 0 and rule.oldest_time <= past[1], rule)

    def test_gaps(self) -> None:
        revision, moment = self.write_past()
        db = self.reader()
        for point in 0, revision, moment, 2 * YEAR:
            gap, = db.gaps(point, prefix=b"tmp/")
            self.assertEqual((b"tmp/", b"tmp0", "no_rule", 7), (gap.begin, gap.end, gap.cause, gap.oldest_revision))
            self.assertTrue(moment < gap.oldest_time < now())
            self.assertIn('the prefix "tmp/"', gap.description)
        self.assertEqual([b"conf/", None], [gap.end for gap in db.gaps(revision)])
        self.assertEqual([], db.gaps(moment, prefix=b"conf/") + db.gaps(7) + db.gaps(end=b""))

    def test_a_rule_without_a_budget(self) -> None:
        self.db.keep(b"a/", age="forever", max_bytes="unlimited")
        self.assertEqual([2**62], [rule.max_bytes for rule in self.reader().keep_rules()])
        for wrong in -1, "none", None:
            self.assertRaisesRegex((ValueError, TypeError), 'max_bytes="unlimited"', self.db.keep, b"a/", age=1,
                                   max_bytes=wrong)
        self.assertRaisesRegex(ValueError, 'age="forever"', self.db.keep, b"a/", age="never")

    def test_a_rule_that_names_no_budget_discards_no_more_than_before(self) -> None:
        def budget(prefix: bytes, **limits: str) -> int:
            self.db.keep(prefix, **limits)
            return next(rule.max_bytes for rule in self.reader().keep_rules() if rule.prefix == prefix)

        self.assertEqual(1 << 30, budget(b"a/", age="1y"))
        self.assertEqual(2**62, budget(b"a/", age="forever"))
        self.assertEqual(2**62, budget(b"b/", age="forever"))
        self.assertEqual(500 << 30, budget(b"c/", age="1y", max_bytes="500GiB"))
        self.assertEqual(500 << 30, budget(b"c/", age="2y"))
        self.assertEqual(500 << 30, budget(b"c/", age="forever"))
        self.assertEqual(500 << 30, budget(b"c/part/", age="2y"))
        self.assertEqual(1 << 20, budget(b"c/", age="2y", max_bytes="1MiB"))
        self.assertEqual(1 << 20, budget(b"c/", age="3y"))
        self.assertEqual(1 << 30, budget(b"c/other/", age="3y"))

    def test_a_follower_cannot_continue_across_a_purge(self) -> None:
        seen = self.db.load({b"ann": b"1", b"bob": b"1"})
        self.db.delete(b"ann")
        self.db.put(b"cy", b"1")
        self.db.purge(b"ann")
        db = self.reader()
        for read in functools.partial(db.changes, after=seen), functools.partial(db.diff, seen):
            with self.assertRaisesRegex(strata.CompactedError, "a purge has removed.*skip_gaps"):
                next(read())
            self.assertEqual([b"cy"], [each.key for each in read(skip_gaps=True)])
        self.assertEqual([b"cy"], [each.key for each in db.changes(after=db.purged_revision())])
        self.assertEqual([b"cy"], [each.key for each in db.changes(after=seen, reverse=True)])
        self.assertEqual([b"bob", b"cy"], [each.key for each in db.diff(0)])

    def test_pages_from_the_beginning_pass_only_earlier_purges(self) -> None:
        for key in b"a", b"b", b"c", b"gone":
            self.db.put(key, b"1")
        self.db.delete(b"gone")
        self.db.purge(b"gone")
        first = self.db.changes(limit=2)
        self.assertEqual([b"a", b"b"], [each.key for each in first])
        self.assertEqual([b"c"], [each.key for each in self.db.changes(page_token=first.next_page_token)])
        self.db.delete(b"a")
        self.db.purge(b"a")
        with self.assertRaises(strata.CompactedError):
            list(self.db.changes(page_token=first.next_page_token))

    def test_a_purge_of_an_empty_prefix_is_refused(self) -> None:
        if isinstance(self, PrefixedTest):
            self.skipTest("not applicable: it has a prefix of its own")
        for value in b"1", b"2":
            self.db.put(b"k", value)
        for db in self.db, self.db.prefixed(b""):
            self.assertRaisesRegex(strata.InvalidArgumentError, "prefix is empty.*compact", db.purge, prefix=b"")
        self.assertEqual(2, len(self.db.history(b"k")))
        self.assertEqual(1, self.db.prefixed(b"k").purge(prefix=b"").versions)

    def test_a_read_of_a_gap_names_its_remedy(self) -> None:
        old, _ = self.write_past()
        db = self.reader()
        for read in (functools.partial(db.changes, after=old), functools.partial(db.changes, after=old, reverse=True),
                     functools.partial(db.diff, old), functools.partial(db.iterator, revision=old)):
            with self.assertRaisesRegex(strata.CompactedError, "set skip_gaps$"):
                list(read())
            self.assertTrue(list(read(skip_gaps=True)))

    def test_rules(self) -> None:
        revision, _ = self.write_past()
        self.db.keep(b"\xff", age="36h", max_bytes="5GiB")
        self.db.keep(b"conf/b", age=0)
        self.assertEqual([(b"conf/", YEAR, 1 << 30), (b"conf/b", datetime.timedelta(), 0),
                          (b"\xff", datetime.timedelta(hours=36), 5 << 30)],
                         [(rule.prefix, rule.age, rule.max_bytes) for rule in self.reader().keep_rules()])
        self.assertEqual([b"conf/b"], [gap.begin for gap in self.reader().gaps(revision, prefix=b"conf/")])
        self.db.remove_keep_rule(b"conf/")
        self.assertRaises(strata.CompactedError, self.reader().get, b"conf/a", revision=revision)
        self.assertRaises(strata.NotFoundError, self.db.remove_keep_rule, b"conf/")
        for forever in "forever", math.inf, datetime.timedelta.max:
            self.db.keep(b"", age=forever)
            self.assertEqual(datetime.timedelta.max, self.reader().keep_rules()[0].age)

    def test_purge(self) -> None:
        keys = b"key", b"key2", b"users/1"
        old = self.db.load({key: b"old" for key in keys})
        self.db.load({key: b"new" for key in keys})
        self.db.delete(b"users/1")
        steps = []
        self.assertEqual([], self.db.purge(b"key", progress=steps.append).remnants)
        self.assertIsInstance(steps[0], strata.EraseProgress)
        self.db.purge(prefix=b"users/")
        db = self.reader()
        self.assertEqual([[b"new"], [b"new", b"old"], []], [[each.value for each in db.history(key)] for key in keys])
        self.assertRaisesRegex(strata.CompactedError, "purged", db.get, b"key", revision=old)
        self.assertEqual([(b"key", "purged")], [(gap.begin, gap.cause) for gap in db.gaps(old)])

    def test_purge_of_several(self) -> None:
        self.db.load({b"a": b"", b"b/1": b"", b"c": b""})
        self.db.delete(prefix=b"")
        deleted = self.db.revision()
        self.assertEqual((0, 0), (self.db.purge(keys=[]).versions, self.reader().purged_revision()))
        self.assertRaises(TypeError, self.db.purge, prefixes=b"abc")
        done = self.db.purge(keys=iter([b"a", b"x"]), prefixes=[b"b/"])
        self.assertEqual((2, 2, [b"x"], True), (done.keys, done.versions, done.unmatched, done.exact))
        self.assertEqual(deleted, self.reader().purged_revision())

    def test_a_purge_does_not_wait_for_its_own_loop(self) -> None:
        if isinstance(self, ClientTest):
            self.skipTest("not applicable: a client's iterator holds nothing")
        self.db.load({b"a": b"", b"b": b""})
        with self.db.iterator() as records:
            for record in records:
                self.db.delete(record.key)
                self.assertRaisesRegex(strata.FailedPreconditionError, "on the disk.*this program has an open view",
                                       self.db.purge, record.key)
                self.assertEqual([], self.db.history(record.key))
        self.assertEqual([], self.db.purge(keys=[b"a", b"b"]).remnants)


class EmbeddedTest(KeepTests, stores.Case):

    def new_db(self) -> strata.Db:
        return strata.open(self.folder / "db")

    def test_wrong_arguments_change_nothing(self) -> None:
        for arguments in {"age": -1e-12}, {"age": math.nan}, {"age": "soon"}, {"age": 1, "max_bytes": -1}:
            self.assertRaises(strata.InvalidArgumentError, self.db.keep, b"k", **arguments)
        self.assertRaisesRegex(strata.InvalidArgumentError, "ambiguous", self.db.keep, b"k", age="6M")
        self.assertRaisesRegex(strata.InvalidArgumentError, "no budget", self.db.keep, b"k", age=0, max_bytes=1)
        self.assertRaises(TypeError, self.db.keep, b"k", age=None)
        self.assertRaises(TypeError, self.db.purge)
        self.assertRaises(TypeError, self.db.purge, b"k", prefix=b"")
        self.assertRaises(strata.InvalidArgumentError, self.db.purge, b"")
        self.assertEqual([], self.db.keep_rules())

    def test_ages_as_text(self) -> None:
        for text, age in ("90y", 90 * YEAR), ("86400", datetime.timedelta(days=1)):
            self.db.keep(b"k", age=text)
            self.assertEqual(age, self.db.keep_rules()[0].age)

    def test_a_purge_waits_for_a_view_that_is_in_use(self) -> None:
        self.db.put(b"k", b"")
        views = [self.db.view()] * 150  # progress is reported every 10 ms

        def read(_: strata.EraseProgress) -> None:
            if views:
                (view := views.pop()).get(b"k")
                if not views:
                    view.close()

        self.db.delete(b"k")
        self.assertEqual([], self.db.purge(b"k", progress=read).remnants)

    def test_a_purge_takes_what_has_expired_while_the_store_was_closed(self) -> None:
        self.db.put(b"session", SECRET, ttl=1)
        self.db.close()
        time.sleep(2)
        with self.new_db() as db:
            self.assertEqual((1, []), (db.purge(b"session").versions, db.history(b"session")))

    def test_an_interrupted_purge_can_be_repeated(self) -> None:
        def is_stored() -> bool:
            return any(SECRET in path.read_bytes() for path in self.folder.rglob("*") if path.is_file())

        self.db.put(SECRET, SECRET)
        self.db.delete(SECRET)
        self.assertTrue(is_stored())
        self.assertRaises(ZeroDivisionError, self.db.purge, SECRET, progress=lambda _: 1 / 0)
        self.db.purge(SECRET)
        self.db.close()
        self.assertFalse(is_stored())

    def test_a_restore_erases_what_was_purged_and_keeps_what_that_saved(self) -> None:
        for compression in "none", "zstd":
            (folder := self.folder / compression / "archive").mkdir(parents=True)
            with strata.open(folder.parent / "old", archive_url=folder.as_uri(), compression=compression) as db:
                db.load({b"secret": b"hunter2", b"other": b"1"})
                db.wait_archived(timeout=60)
                db.load({b"secret": b"rotated", b"other": b"2"})
                db.purge(b"secret")
                db.put(b"last", b"")
                db.wait_archived(timeout=60)
            strata.restore(folder.as_uri(), new := folder.parent / "new")
            self.assertFalse([path for path in new.rglob("*") if path.is_file() and b"hunter2" in path.read_bytes()])
            with strata.open(new) as db:
                self.assertEqual([b"2", b"1"], [change.value for change in db.history(b"other")])

    def test_an_uncounted_range_of_the_past_stops_at_its_limit(self) -> None:
        self.db.keep(b"", age=YEAR)
        old = self.db.load({b"%04d" % number: b"old" for number in range(3000)})
        self.db.compact(self.db.delete(prefix=b"").revision)
        self.db.shrink()  # waits until only the rule keeps that revision
        counted, quick = (self.db.range(revision=old, limit=2, uncounted=each) for each in (False, True))
        self.assertEqual((counted.records, counted.count, True), (quick.records, 3000, quick.more))
        self.assertLess(quick.count, 3000)
        self.assertRaisesRegex(ValueError, "both", self.db.range, count_only=True, uncounted=True)

    def test_more_gaps_than_one_call_returns(self) -> None:
        pairs = {b"%04d" % number: b"" for number in range(4100)}
        old = self.db.load(pairs)
        self.db.load(pairs)
        self.db.purge(prefixes=[b"0", b"1", b"2", b"3", b"4"])
        self.assertEqual(list(pairs), [gap.begin for gap in self.db.gaps(old)])

    def test_asyncio(self) -> None:
        async def run() -> None:
            async with aio.open(self.folder / "aio") as db:
                await db.keep(b"k", age=YEAR)
                old = (await db.put(b"k", b"1")).revision
                await db.compact((await db.put(b"k", b"2")).revision)
                self.assertEqual([b"1"], [each.value for each in await db.range(prefix=b"k", revision=old)])
                self.assertEqual([b"1"], [each.value async for each in db.iterator(prefix=b"k", revision=old)])
                self.assertEqual([], (await db.purge(b"k")).remnants)
                self.assertEqual(["purged"], [gap.cause for gap in await db.gaps(old, prefix=b"k")])
                await db.remove_keep_rule(b"k")
                self.assertEqual([], await db.keep_rules())

        asyncio.run(run())


class SharedTest(KeepTests, stores.Case):

    def new_db(self) -> strata.Db:
        program = "import strata, sys\nwith strata.open(sys.argv[1], shared=True): print(flush=True); sys.stdin.read()"
        writer = self.enterContext(subprocess.Popen([sys.executable, "-Bc", program, self.folder / "db"],
                                                    cwd=stores.PACKAGE_PATH, stdin=subprocess.PIPE,
                                                    stdout=subprocess.PIPE))
        self.assertEqual(b"\n", writer.stdout.readline())
        return strata.open(self.folder / "db", shared=True, shared_timeout=stores.PATIENCE)


class ReadOnlyTest(KeepTests, stores.Case):

    def new_db(self) -> strata.Db:
        return strata.open(self.folder / "db")

    def reader(self) -> strata.Db:
        return strata.open(self.folder / "db", read_only=True)

    def test_it_hides_the_keys_that_it_cannot_delete(self) -> None:
        self.db.put(b"a", b"1", ttl=YEAR)
        last = self.db.put(b"session", b"1", ttl=1).revision
        self.db.close()
        with self.reader() as db:
            if db.revision() > last:
                self.skipTest("the test has stalled until the writer deleted the key")
            self.wait_until(lambda: db.get(b"session") is None)
            self.assertIsNone(db.get_with_deadline(b"session"))
            self.assertEqual(({"a": 1}, 1, 1), (dict(db.mapping()), db.range(count_only=True).count, db.stats().keys))
            self.assertEqual([b"a"], [each.key for each in db.iterator(reverse=True)])
            self.assertEqual([True, False], db.transact(lambda txn: [b"a" in txn, b"session" in txn]))
            read = db.txn([strata.Compare(b"session", "version", "==", 0)], [strata.Range(prefix=b"")])
            self.assertEqual((True, last, 1), (read.succeeded, read.revision, read.responses[0].count))
            self.assertEqual(b"1", db.get(b"session", revision=last).value)

    def test_it_changes_nothing(self) -> None:
        with self.reader() as db:
            self.assertRaises(strata.FailedPreconditionError, db.keep, b"k", age=YEAR)
            self.assertRaises(strata.FailedPreconditionError, db.remove_keep_rule, b"k")
            self.assertRaises(strata.FailedPreconditionError, db.purge, b"k")


class PrefixedTest(KeepTests, stores.Case):

    def new_db(self) -> strata.Db:
        self.whole = self.enterContext(strata.open(self.folder / "db"))
        self.whole.keep(b"other/", age=YEAR)
        return self.whole.prefixed(b"app/")

    def test_it_is_confined(self) -> None:
        for value in b"1", b"2":
            self.whole.load({b"app/k": value, b"k": value})
        self.db.keep(b"", age=YEAR)
        self.db.purge(prefix=b"")
        self.assertEqual([b"app/", b"other/"], [rule.prefix for rule in self.whole.keep_rules()])
        self.assertEqual([1, 2], [len(self.whole.history(key)) for key in (b"app/k", b"k")])


class ClientTest(KeepTests, stores.Case):

    def new_db(self, program: str = stores.STRATAD) -> strata.Db:
        endpoint = self.enterContext(server.Server(program, level="3.5")).endpoint
        return strata.connect(endpoint, call_timeout=stores.PATIENCE)

    def test_etcd_keeps_nothing(self) -> None:
        db = self.enterContext(self.new_db(server.ETCD_3_5))
        for call in lambda: db.keep(b"k", age=YEAR), lambda: db.purge(b"k"), db.keep_rules:
            with self.assertRaises(strata.Error) as raised:
                call()
            self.assertEqual("keep_unsupported", raised.exception.reason)
        db.compact(db.put(b"k", b"").revision)
        self.assertRaises(strata.CompactedError, db.range, revision=1)
        self.assertEqual([("no_rule", 2)], [(gap.cause, gap.oldest_revision) for gap in db.gaps()])


if __name__ == "__main__":
    stores.main()
