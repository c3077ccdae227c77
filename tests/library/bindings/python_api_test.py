"""The Python interface. The tests of AnyStore run on an embedded store, a member, two servers and PostgreSQL."""
import collections.abc
import concurrent.futures
import contextlib
import copy
import gc
import pickle
import time
import urllib.request
import uuid
import weakref

import stores  # sets sys.path

import certificates
import postgres
import server
import strata
from strata import Compare, Delete, Put, Range, Txn


def keys(records):
    return [record.key for record in records]


def values(records):
    return [record.value for record in records]


class AnyStore:
    """Each test starts with a store without keys."""

    def setUp(self):
        super().setUp()
        self.db = self.enterContext(self.new_db())

    def fill(self, *names):
        return [self.db.put(name, b"%d" % number).revision for number, name in enumerate(names)]

    def test_put_get_delete(self):
        db = self.db
        first = db.put(b"k\0\xff", b"").revision
        put = db.put(bytearray(b"k\0\xff"), memoryview(b"v\0"), previous=True)
        self.assertEqual((first + 1, b""), (put.revision, put.previous.value))
        self.assertEqual(strata.Record(b"k\0\xff", b"v\0", first, first + 1, 2, 0), db.get(b"k\0\xff"))
        self.assertEqual(b"", db.get(b"k\0\xff", revision=first).value)
        self.assertIn(b"k\0\xff", db)
        deleted = db.delete(b"k\0\xff", previous=True)
        self.assertEqual((1, [b"v\0"], db.revision()), (deleted.deleted, values(deleted.previous), deleted.revision))
        self.assertIsNone(db.get(b"k\0\xff"))
        self.assertEqual(first + 3, db.put(b"k", b"v", sync=True).revision)

    def test_every_call_selects_the_same_keys(self):
        names = [b"\0", b"\1", b"a", b"a\xff", b"a\xff\0", b"b", b"\xff", b"\xff\xff"]
        after = self.fill(*names)[0] - 1
        for prefix, begin, end in [(b"", None, None), (b"a", None, None), (b"a\xff", None, None), (b"\xff", None, None),
                                   (b"a", b"a\1", b"z"), (b"", b"a", b"b"), (b"", b"b", b"a"), (b"a", b"b", None),
                                   (b"", None, b""), (b"", None, b"\0"), (b"", b"", b"\1")]:
            with self.subTest(prefix=prefix, begin=begin, end=end):
                selected = {"prefix": prefix, "begin": begin, "end": end}
                expected = [name for name in names
                            if name.startswith(prefix) and name >= (begin or b"") and (end is None or name < end)]
                self.assertEqual(expected, keys(self.db.range(**selected).records))
                self.assertEqual(expected, keys(self.db.iterator(**selected)))
                self.assertEqual(expected, keys(self.db.changes(after=after, **selected)))
        self.assertEqual(0, self.db.delete(end=b"").deleted)
        self.db.write(strata.Batch().delete(end=b"\0").delete(prefix=b"\xff"))
        self.assertEqual(3, self.db.delete(prefix=b"a").deleted)
        self.assertEqual([b"\0", b"\1", b"b"], keys(self.db.iterator()))

    def test_range_options(self):
        revisions = self.fill(b"b", b"c", b"a")
        found = self.db.range(limit=2, reverse=True, keys_only=True)
        self.assertEqual(([b"c", b"b"], [b"", b""], 3, True),
                         (keys(found.records), values(found.records), found.count, found.more))
        self.assertEqual((2, [b"c", b"b"], b"b"), (len(found), keys(found), found[-1].key))
        self.assertEqual([b"b", b"c", b"a"], keys(self.db.range(sort_by="mod_revision").records))
        counted = self.db.range(revision=revisions[1], count_only=True)
        self.assertEqual((2, []), (counted.count, counted.records))
        for bound, expected in {"min_mod": b"ac", "max_mod": b"bc", "min_create": b"ac", "max_create": b"bc"}.items():
            found = self.db.execute(Range(prefix=b"", **{bound + "_revision": revisions[1]}))
            self.assertEqual(expected, b"".join(keys(found.records)))

    def test_iterators(self):
        names = [b"%03d" % number for number in range(100)]
        with self.db.batch() as batch:
            for name in names:
                batch.put(name, b"v")
        forward, backward = self.db.iterator(), self.db.iterator(reverse=True, keys_only=True)
        self.assertEqual(self.db.delete(prefix=b"").revision - 1, forward.revision)
        self.assertEqual(names[0], next(forward).key)
        self.assertEqual(names[51:], keys(forward.seek(b"050x")))
        self.assertEqual(names, keys(forward.seek(b"")))
        self.assertEqual(names[::-1], keys(backward))
        with backward:
            self.assertEqual((b"050", b""), next(backward.seek(b"050x"))[:2])
        self.assertRaises(strata.ClosedError, next, backward)

    def test_views(self):
        first, _ = self.fill(b"a", b"b")
        with self.db.view(first) as view:
            self.db.put(b"a", b"later")
            self.assertEqual((first, b"0", None), (view.revision, view.get(b"a").value, view.get(b"b")))
            self.assertEqual([b"0"], values(view.range().records))
            self.assertEqual([b"0"], values(view.iterator()))
        self.assertRaisesRegex(strata.ClosedError, "View", view.get, b"a")

    def test_get_many(self):
        first, _ = self.fill(b"a", b"b")
        a, b = self.db.get(b"a"), self.db.get(b"b")
        self.assertEqual([b, None, a, a], self.db.get_many([b"b", b"missing", b"a", bytearray(b"a")]))
        self.assertEqual([a, None], self.db.get_many(iter([b"a", b"b"]), revision=first))
        self.assertEqual([], self.db.get_many([]))
        with self.db.view(first) as view:
            self.assertEqual([None, a], view.get_many((b"b", b"a")))

        def without_a(txn):
            txn.delete(b"a")
            return txn.get_many([b"a", b"b"])

        self.assertEqual([None, b], self.db.transact(without_a))
        self.assertRaisesRegex(TypeError, "keys must be a list", self.db.get_many, b"ab")
        self.assertRaisesRegex(TypeError, "key must be bytes", self.db.get_many, ["a"])
        self.assertRaises(strata.InvalidArgumentError, self.db.get_many, [b""])

    def test_history_and_changes(self):
        first, second, _ = self.fill(b"h", b"h", b"other")
        last = self.db.delete(b"h").revision
        self.assertEqual([(last, True, b""), (second, False, b"1"), (first, False, b"0")],
                         [(change.revision, change.deleted, change.value) for change in self.db.history(b"h")])
        self.assertEqual([b"1"], values(self.db.history(b"h", revision=second, limit=1)))
        changes = self.db.changes(after=first, until=last - 1, previous=True)
        self.assertEqual(last - 1, changes.until)
        self.assertEqual([(b"h", b"0"), (b"other", None)],
                         [(change.key, change.previous and change.previous.value) for change in changes])

    def test_batches(self):
        before = self.fill(b"old")[0]
        with self.assertRaises(ZeroDivisionError), self.db.batch() as batch:
            batch.put(b"never", b"")
            raise ZeroDivisionError
        batch = strata.Batch().put(b"cleared", b"")
        batch.clear()
        batch.put(b"a", b"1").delete(b"old").put(b"a", b"2")
        self.assertEqual((3, before + 1), (len(batch), self.db.write(batch, sync=False)))
        self.assertEqual([(b"a", b"2")], [record[:2] for record in self.db.iterator()])

    def test_a_copy_of_a_batch_outlives_the_original(self) -> None:
        batch = copy.copy(strata.Batch().put(b"a", b"1")).put(b"b", b"2")
        self.db.write(batch)
        self.assertEqual((2, [b"a", b"b"]), (len(batch), keys(self.db.iterator())))

    def test_bulk_load(self):
        before = self.db.revision()
        pairs = [(b"%03d" % number, bytes(500)) for number in range(300)]
        self.assertEqual(before + 3, self.db.load(iter(pairs), batch_puts=100))
        self.assertEqual(pairs, [record[:2] for record in self.db.iterator()])

    def test_a_load_takes_an_iterator_and_says_how_far_it_got(self):
        with strata.open(in_memory=True) as other:
            other.load({b"a": b"1", b"b": b"2"})
            self.db.load(other.iterator())
        self.assertEqual([(b"a", b"1"), (b"b", b"2")], [record[:2] for record in self.db.iterator()])
        self.assertRaisesRegex(strata.InvalidArgumentError, "the first 2 pairs; the next key is b'e'", self.db.load,
                               dict.fromkeys([b"c", b"d", b"e", b""], b""), batch_puts=2)
        self.assertEqual([b"a", b"b", b"c", b"d"], keys(self.db.iterator()))
        self.assertRaisesRegex(TypeError, "at the key b'f'", self.db.load, {b"f": None})

    def test_a_mapping_is_updated_in_batches_that_fit(self):
        mapping, before = self.db.mapping("m/", ttl=3600), self.db.revision()
        items = {str(number): number for number in range(300)}
        mapping.update(items, last=1)
        self.assertEqual((before + 3, items | {"last": 1}), (self.db.revision(), dict(mapping.items())))
        self.assertIsNotNone(self.db.get_with_deadline(b"m/last").deadline)
        large = {"a": "x" * 1_000_000, "b": "y" * 1_400_000, "c": 3}
        self.assertRaises(TypeError, mapping.update, large, d=object(), e=5)
        self.assertEqual([*large.values(), None, None], [mapping.get(key) for key in "abcde"])

    def test_transactions(self):
        revision, = self.fill(b"k")
        for field, value in {"value": b"0", "version": 1, "create_revision": revision, "mod_revision": revision,
                             "lease": 0}.items():
            larger = value + (b"0" if field == "value" else 1)
            self.assertEqual([True, False, True, True, False], [
                bool(self.db.txn([Compare(b"k", field, relation, operand)]))
                for relation, operand in [("==", value), ("!=", value), ("!=", larger), ("<", larger), (">", larger)]])
        nested = Txn([Compare(None, "version", ">", 0, prefix=b"k")], (Put(b"n%d" % n, b"v" * 99) for n in range(2)))
        gc.collect()
        result = self.db.txn(when=[Compare(b"k", "value", "==", b"other")], then=[Put(b"never", b"")],
                             otherwise=[Range(b"k"), nested, Delete(b"k")])
        read, inner, deleted = result.responses
        self.assertEqual((False, [b"0"], True, 1), (result.succeeded, values(read.records), inner.succeeded,
                                                    deleted.deleted))
        self.assertEqual([(b"n0", b"v" * 99), (b"n1", b"v" * 99)], [record[:2] for record in self.db.iterator()])

    def test_update_loses_no_increment(self):
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda _: self.db.update(b"n", lambda old: b"%d" % (int(old or 0) + 1)), range(24)))
        self.assertEqual(b"24", self.db.get(b"n").value)
        self.assertIsNone(self.db.update(b"n", lambda old: None))

        def overtaken(_):
            with strata.outside_transaction():
                self.db.put(b"n", b"conflict")
            return b"lost"

        self.assertRaises(strata.AbortedError, self.db.update, b"n", overtaken, attempts=2)

    def test_watches(self):
        with self.db.watch(prefix=b"w", previous=True) as watch, self.db.watch(b"w", puts=False) as deletes:
            self.assertIsNone(watch.poll(0.01))
            first, _, _ = self.fill(b"w", b"other", b"w")
            self.db.delete(b"w")
            self.assertEqual([(b"0", False, None), (b"2", False, b"0"), (b"", True, b"2")],
                             [(c.value, c.deleted, c.previous and c.previous.value) for _, c in zip(range(3), watch)])
            self.assertTrue(next(deletes).deleted)
        self.assertEqual([], list(watch))
        self.assertEqual(b"2", next(self.db.watch(b"w", start_revision=first + 1, deletes=False)).value)

    def test_a_watch_is_a_generator(self):
        def relay(watch):
            yield from watch

        closed, thrown = self.db.watch(b"k"), self.db.watch(prefix=b"")
        self.assertIsInstance(closed, collections.abc.Generator)
        self.fill(b"k", b"k")
        self.assertEqual(b"0", thrown.send(None).value)
        self.assertRaisesRegex(KeyError, "why", thrown.throw, KeyError("why"))
        self.assertRaisesRegex(KeyError, "why", thrown.throw, KeyError, "why")
        self.assertRaises(KeyError, thrown.throw, KeyError)
        outer = relay(closed)
        self.assertEqual(b"0", next(outer).value)
        outer.close()
        self.assertEqual(([], []), (list(closed), list(thrown)))

    def test_closing_ends_a_waiting_watch(self):
        closed, orphaned = self.db.watch(b"k"), self.db.watch(b"k")
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            loops = [pool.submit(list, watch) for watch in (closed, orphaned)]
            self.wait_until(loops[1].running)
            closed.close()
            self.assertEqual([], loops[0].result())
            self.db.close()
            self.assertRaises(strata.ClosedError, loops[1].result)
        self.assertRaises(strata.ClosedError, self.db.get, b"k")

    def test_leases(self):
        lease = self.db.lease(600, id=77)
        self.db.put(b"a", b"1", lease=lease)
        self.db.write(strata.Batch().put(b"b", b"", lease=77))
        self.db.update(b"a", lambda old: old + b"2")
        self.db.execute(Put(b"a", b"", lease=lease, keep_value=True))
        info, = (each.info() for each in self.db.leases())
        self.assertEqual((600, 600, [b"a", b"b"]), (lease.keep_alive(), info.ttl, sorted(info.keys)))
        self.assertTrue(500 < info.remaining <= 600)
        self.assertEqual((b"12", 77), (self.db.get(b"a").value, self.db.get(b"a").lease))
        self.db.get_lease(77).revoke()
        self.assertEqual(0, self.db.range().count)
        self.assertRaises(strata.NotFoundError, lease.keep_alive)
        self.assertTrue(lease.lost)

    def test_a_lease_lives_for_its_block(self):
        with self.db.lease(3) as lease:
            self.db.put(b"kept", b"", lease=lease)
            dropped = self.db.lease(4)
            self.db.put(b"dropped", b"", lease=dropped)
            self.wait_until(lambda: b"dropped" not in self.db)
            self.assertEqual((True, False), (b"kept" in self.db, lease.lost))
        self.assertEqual((False, True, True), (b"kept" in self.db, lease.lost, dropped.lost))

    def test_lost_outside_a_block_queries_the_store(self):
        revoked, kept = self.db.lease(600), self.db.lease(600)
        unknown = self.db.get_lease(kept.id)
        self.assertEqual((False, False), (revoked.lost, unknown.lost))
        self.db.get_lease(revoked.id).revoke()
        self.assertTrue(revoked.lost)
        kept.revoke()
        granted = self.db.lease(600)
        self.db.get_lease(granted.id).revoke()
        self.db.close()  # from here on only the TTL of a grant or a renewal counts
        self.assertEqual((False, True), (granted.lost, unknown.lost))

    def test_a_refused_batch_is_freed_without_the_collector(self) -> None:
        def fail():
            local = set()
            held.append(weakref.ref(local))
            with self.db.batch() as batch:
                batch.put(b"", b"a batch cannot have an empty key")

        held = []
        gc.disable()
        self.addCleanup(gc.enable)
        with contextlib.suppress(strata.InvalidArgumentError):
            fail()
            self.fail("the batch was written")
        self.assertIsNone(held[0]())

    def test_errors_name_the_limit(self):
        for size in (1600 << 10, 2 << 20):
            self.assertRaisesRegex(strata.Error, " (--)?max.request.bytes", self.db.put, b"k", bytes(size))
        self.assertRaisesRegex(strata.Error, " (--)?max.txn.ops", self.db.txn, then=[Range(b"k")] * 129)

    def test_maintenance(self):
        first, last = self.fill(b"k", b"k")
        self.db.compact(last)
        self.assertRaises(strata.CompactedError, self.db.get, b"k", revision=first)
        with self.assertRaisesRegex(strata.CompactedError, f"revision {last}"):
            next(self.db.watch(b"k", start_revision=first))
        self.db.shrink()
        self.db.refresh()
        self.db.snapshot(self.folder / "backup")
        self.assertGreater((self.folder / "backup").stat().st_size, 4096)
        stats = self.db.stats()
        self.assertEqual((last, last, 1), (stats.revision, stats.oldest_revision, stats.keys))

    def test_errors(self):
        db = self.db
        self.assertRaisesRegex(strata.OutOfRangeError, "future revision", db.get, b"k", revision=10**9)
        self.assertRaisesRegex(strata.InvalidArgumentError, "key is not provided", db.put, b"", b"v")
        self.assertRaisesRegex(strata.InvalidArgumentError, "key is not provided", db.watch, b"")
        first, last = self.fill(b"k", b"k")
        self.assertRaisesRegex(ValueError, "^after must not be greater than until", db.changes, after=last, until=first)
        self.assertRaises(strata.NotFoundError, db.put, b"k", b"v", lease=12345)
        self.assertRaisesRegex(ValueError, "relation must be one of", Compare, b"k", "value", ">=", b"")
        for message, call in {
            r"key must be bytes, not str; use key.encode\(\)": lambda: db.get("k"),
            "value must be bytes, not int": lambda: db.put(b"k", 5),
            "prefix must be bytes": lambda: db.iterator(prefix="p"),
            "revision must be an int, not str": lambda: db.get(b"k", revision="1"),
            "ttl must be a number of seconds or a timedelta, not list": lambda: db.lease([2]),
            "lease must be a Lease or its id": lambda: db.put(b"k", b"", lease="1"),
            "either a key, or a range": db.delete,
            "pass either": lambda: db.watch(b"k", prefix=b"k"),
            "either sync or previous": lambda: db.put(b"k", b"", sync=True, previous=True),
            "when must contain Compare, not Put": lambda: db.txn([Put(b"k", b"")]),
            "then must be a list": lambda: db.txn(then=Put(b"k", b"")),
            "must be a strata.Batch": lambda: db.write([]),
            "timeout must be a number": lambda: db.watch(b"k").poll("1"),
            "cannot be pickled": lambda: pickle.dumps(db),
        }.items():
            self.assertRaisesRegex(TypeError, message, call)


class EmbeddedTest(AnyStore, stores.Case):

    def new_db(self):
        return strata.open(self.folder / "db", durability="none")

    def test_errors_name_the_limit(self):
        self.db.put(b"k", bytes(2 << 20))
        self.db.txn(then=[Range(b"none")] * 129)
        self.assertRaisesRegex(strata.Error, " max_request_bytes", self.db.put, b"k", bytes(64 << 20))
        self.db = self.enterContext(strata.open(self.folder / "set", max_request_bytes="1.5MiB", max_txn_ops=128))
        super().test_errors_name_the_limit()


class RemoteTest(AnyStore, stores.Case):

    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(server.Server(stores.STRATAD, level="3.5"))

    def new_db(self):
        db = strata.connect([self.server.endpoint], call_timeout=stores.PATIENCE)
        db.delete(prefix=b"")
        return db

    def test_a_response_that_is_too_large_names_the_option(self):
        self.db.put(b"k", bytes(2000))
        with strata.connect(self.server.endpoint, max_answer_bytes=1000, call_timeout=stores.PATIENCE) as db:
            self.assertRaisesRegex(strata.ResourceExhaustedError, "exceeds max_answer_bytes", db.get, b"k")


class MemberTest(AnyStore, stores.Case):
    """A member without peers has the same calls, and needs no election. python_member_test.py has clusters."""

    def new_db(self):
        return strata.member(self.folder / "db")


class MemberPortTest(AnyStore, stores.Case):
    """A client of a member in this process."""

    def new_db(self):
        url = stores.new_url()
        self.enterContext(strata.member(self.folder / "db", client_url=url))
        return strata.connect(url, call_timeout=stores.PATIENCE)

    def test_the_quota_is_etcds(self):
        url = stores.new_url()
        with strata.member(self.folder / "other", client_url=url), urllib.request.urlopen(url + "/metrics") as page:
            quota, = (line.split()[1] for line in page if line.startswith(b"etcd_server_quota_backend_bytes"))
        self.assertEqual(2 << 30, float(quota))


class PostgresTest(AnyStore, stores.Case):

    @classmethod
    def setUpClass(cls):
        cls.database = cls.enterClassContext(postgres.Postgres())

    def new_db(self):
        return strata.open(self.folder / "db", replication=f"postgres://postgres@127.0.0.1:{self.database.port}",
                           replication_name=f"log_{uuid.uuid4().hex}", replication_timeout=stores.PATIENCE)


class OpenTest(stores.Case):

    def test_data_is_kept_and_the_directory_is_locked(self):
        with strata.open(self.folder, backend="leveldb", level="3.6", durability="interval", sync_interval=0.5) as db:
            db.put(b"k", b"v")
            self.assertRaises(strata.UnavailableError, strata.open, self.folder, backend="leveldb")
        self.assertTrue((self.folder / "member/snap/leveldb").is_dir())
        with strata.open(str(self.folder), backend="leveldb") as db:
            self.assertEqual(b"v", db.get(b"k").value)

    def test_a_store_is_closed_when_its_last_user_is_collected(self):
        strata.open(self.folder).put(b"k", b"v")
        iterator = strata.open(self.folder).view().iterator()
        gc.collect()
        self.assertEqual([b"k"], keys(iterator))

    def test_creation_options(self):
        self.assertRaises(strata.NotFoundError, strata.open, self.folder / "db", create_if_missing=False)
        strata.open(self.folder / "db", error_if_exists=True).close()
        self.assertRaises(strata.AlreadyExistsError, strata.open, self.folder / "db", error_if_exists=True)

    def test_archive_options(self):
        archive, keys_file = self.folder / "archive", self.folder / "keys"
        archive.mkdir()
        keys_file.write_text("ab" * 32 + "\n")
        options = {"archive_url": f"file://{archive}", "archive_key_file": keys_file, "archive_retention": 3600}
        self.assertRaises(strata.InvalidArgumentError, strata.open, self.folder / "db", archive_interval=0, **options)
        with strata.open(self.folder / "db", archive_interval=0.5, **options) as db:
            db.put(b"k", b"v")
        self.assertEqual(1, len(list(archive.rglob("*.base"))))

    def test_automatic_compaction_in_memory(self):
        for options, kept in [({"keep_revisions": 3}, 3), ({"keep_age": 0.05}, 0), ({"keep_age": "0.000001d"}, 0)]:
            with strata.open(in_memory=True, **options) as db:
                last = max(db.put(b"k", b"v").revision for _ in range(20))
                self.wait_until(lambda: db.stats().oldest_revision == last - kept)

    def test_read_only(self):
        with strata.open(self.folder) as writer, strata.open(self.folder, read_only=True) as reader:
            writer.put(b"k", b"v")
            self.assertNotIn(b"k", reader)
            reader.refresh()
            self.assertIn(b"k", reader)
            self.assertRaises(strata.FailedPreconditionError, reader.put, b"k", b"w")

    def test_compression(self):
        with strata.open(self.folder, compression="zstd") as db:
            db.put(b"k", bytes(1 << 20))
        with strata.open(self.folder, compression="none") as db:
            self.assertEqual(bytes(1 << 20), db.get(b"k").value)
            self.assertLess(db.stats().live_bytes, 1 << 19)
        self.assertRaisesRegex(ValueError, "must be none or zstd", strata.open, self.folder, compression="lz4")

    def test_storage_options(self) -> None:
        with self.assertLogs("strata", "INFO") as logged:
            strata.open(self.folder, page_size="16KiB", fill_fraction=0.9, freelist_type="array", freelist_sync=True,
                        mmap_populate=True, mlock=True, index_value_bytes="2KiB").close()
        self.assertRegex(" ".join(logged.output), r"index-value-bytes\W+2048\W+page-size\W+16384\W+freelist-type\W+"
                                                  r"array\W+freelist-sync\W+true\W+mmap-populate\W+on\W+mlock\W+true")
        for name, value, message in (("index_value_bytes", 65536, "at most 65535"), ("page_size", 3000, "power of two"),
                                     ("freelist_type", "list", "map or array"), ("fill_fraction", 90, "0.1 to 1"),
                                     ("mmap_populate", "yes please", "off.* on or auto")):
            self.assertRaisesRegex(ValueError, message, strata.open, self.folder / name, **{name: value})

    def test_limits(self):
        with strata.open(self.folder, max_request_bytes=3 << 20, max_txn_ops=200, durability="none") as db:
            db.put(b"large", bytes(2 << 20))
            db.txn(then=[Put(b"%d" % number, b"") for number in range(200)])
            self.assertEqual(201, db.stats().keys)
            self.assertRaisesRegex(strata.InvalidArgumentError, "max_request_bytes", db.put, b"k", bytes(4 << 20))

    def test_quota(self):
        with strata.open(self.folder, quota_bytes=100_000) as db:
            self.assertRaises(strata.ResourceExhaustedError, db.put, b"k", bytes(200_000))

    def test_invalid_options(self):
        self.assertRaisesRegex(ValueError, "durability must be each_write or", strata.open, self.folder, durability="x")
        self.assertRaisesRegex(ValueError, "^keep_revisions must be", strata.open, self.folder, keep_revisions=-1)
        self.assertRaisesRegex(TypeError, "quota_bytes must be", strata.open, self.folder, quota_bytes=[1])
        self.assertRaisesRegex(TypeError, "path must be", strata.open, 5)
        self.assertRaisesRegex(ValueError, "NUL", strata.open, f"{self.folder}\0x")
        self.assertRaisesRegex(TypeError, "endpoints must be", strata.connect, 2379)


class ConnectTest(stores.Case):

    def test_an_unreachable_cluster_times_out(self):
        with strata.connect(f"unix://{self.folder}/none", call_timeout=0.2) as db:
            started = time.monotonic()
            self.assertRaises(strata.UnavailableError, db.revision)
            self.assertGreaterEqual(time.monotonic() - started, 0.2)

    def test_tls_and_auth(self):
        authority = certificates.Authority(self.folder / "ca")
        member, client = authority.issue("member", hosts=["127.0.0.1"]), authority.issue("client")
        plain, secure = server.free_port(), server.free_port()
        flags = [f"--listen-client-urls=http://127.0.0.1:{plain},https://127.0.0.1:{secure}", "--client-cert-auth",
                 f"--cert-file={member.cert}", f"--key-file={member.key}", f"--trusted-ca-file={authority.cert}"]
        one = self.enterContext(server.Server(stores.STRATAD, flags=flags, client_port=plain))
        one.ask("auth/user/add", {"name": "root", "password": "a=b,c"})
        one.ask("auth/role/add", {"name": "root"})
        one.ask("auth/user/grant", {"user": "root", "role": "root"})
        one.ask("auth/enable", {})

        def put(**options):
            tls = {"ca_file": authority.cert, "cert_file": client.cert, "key_file": client.key,
                   "call_timeout": stores.PATIENCE}
            with strata.connect(f"https://127.0.0.1:{secure}", **tls | options) as db:
                return db.put(b"k", b"v").revision

        self.assertEqual(2, put(user="root", password="a=b,c"))
        token = one.ask("auth/authenticate", {"name": "root", "password": "a=b,c"})["token"]
        self.assertEqual(3, put(token=token, ca_file=None, trust_any_server=True))
        self.assertRaises(strata.PermissionDeniedError, put)
        self.assertRaises(strata.UnauthenticatedError, put, token="forged")
        self.assertRaisesRegex(strata.InvalidArgumentError, "without TLS", strata.connect, f"http://127.0.0.1:{plain}",
                               ca_file=authority.cert)
        with self.assertRaisesRegex(strata.Error, "authentication failed") as refused:
            put(user="root", password="wrong")
        self.assertEqual("auth_failed", refused.exception.reason)
        self.assertRaises(strata.UnavailableError, put, token=token, server_name="other.invalid", call_timeout=0.5)


if __name__ == "__main__":
    stores.main()
