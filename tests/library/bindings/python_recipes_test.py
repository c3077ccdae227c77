"""Transactions, prefixes, locks, elections and mappings, blocking and in asyncio, on each kind of Db."""
import asyncio
import concurrent.futures
import contextlib
import datetime
import multiprocessing
import os
import pickle
import subprocess
import sys
import threading
import time
import unittest.mock
import uuid
from test import mapping_tests

import stores  # sets sys.path

import postgres
import server
import strata
import strata.aio

HOUR = datetime.timedelta(hours=1)
LONG = {"ttl": HOUR}  # so that a stalled test loses no lock


class AnyStore:
    """`connect` returns a Db, from strata or strata.aio. Each test has a prefix of its own."""

    def setUp(self):
        super().setUp()
        self.prefix = uuid.uuid4().hex.encode() + b"/"

    def open(self):
        self.root = self.enterContext(self.connect(strata))
        return self.root.prefixed(self.prefix)

    def run_async(self, test):
        async def main():
            async with self.connect(strata.aio) as root:
                await asyncio.wait_for(test(root.prefixed(self.prefix)), stores.PATIENCE)

        asyncio.run(main())

    def test_a_transaction_starts_again_after_a_phantom(self):
        db, seen = self.open(), []
        db.load({b"job/1": b"a", b"job/2": b"b"})

        def finish(txn):
            seen.append([job.value for job in txn.range(prefix=b"job/")])
            if len(seen) == 1:
                with strata.outside_transaction():
                    db.put(b"job/3", b"c")
            txn.delete(prefix=b"job/")
            txn.put(b"job/next", b"".join(seen[-1]))
            self.assertNotIn(b"job/1", txn)
            return txn

        ended = db.transact(finish)
        self.assertEqual([[b"a", b"b"], [b"a", b"b", b"c"]], seen)
        self.assertEqual([(b"job/next", b"abc")], [record[:2] for record in db.iterator()])
        self.assertRaises(strata.ClosedError, ended.get, b"k")
        self.assertRaises(ZeroDivisionError, db.transact, lambda txn: (txn.put(b"k", b"v"), 1 / 0))
        self.assertNotIn(b"k", db)

    def test_each_step_of_a_transactions_iterator_sees_its_writes(self):
        db = self.open()
        db.load({b"a": b"1", b"c": b"3", b"d": b"4"})

        def walk(txn):
            records = txn.iterator()
            self.assertEqual(b"a", next(records).key)
            txn.put(b"b", b"2")
            self.assertEqual((b"b", b"2"), next(records)[:2])
            records.seek(b"c")
            txn.delete(b"c")
            self.assertEqual([b"d"], [record.key for record in records])
            self.assertEqual([(b"b", b""), (b"a", b"")],
                             [record[:2] for record in txn.iterator(end=b"d", reverse=True, keys_only=True)])
            return txn.iterator()

        self.assertRaises(strata.ClosedError, next, db.transact(walk))

    def test_a_transactions_iterator_does_not_read_ahead_in_asyncio(self):
        async def walk_back(txn):
            records = txn.iterator(reverse=True)
            self.assertEqual(b"d", (await anext(records)).key)
            txn.put(b"c", b"3")
            self.assertEqual(b"c", (await anext(records)).key)
            await records.seek(b"b")
            txn.delete(b"b")
            self.assertEqual([b"a"], [record.key async for record in records])

        async def test(db):
            await db.write(strata.Batch().put(b"a", b"1").put(b"b", b"2").put(b"d", b"4"))
            await db.transact(walk_back)

        self.run_async(test)

    def test_only_a_store_of_one_process_has_exclusive_transactions(self):
        db = self.open()
        if isinstance(self, EmbeddedTest):
            self.assertEqual((1, db.revision() + 1), db.commit(lambda txn: txn.increment(b"n"), exclusive=True))
        else:
            self.assertRaises(strata.UnimplementedError, db.transact, self.fail, exclusive=True)

    def test_threads_take_turns(self):
        db = self.open()
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            self.assertEqual(list(range(1, 41)), sorted(pool.map(lambda _: db.increment(b"n"), range(40))))

    def test_a_prefix_applies_to_times_diffs_and_deadlines(self):
        db = self.open()
        first = db.put(b"k", b"1", ttl=HOUR).revision
        self.root.put(b"outside", b"")
        deadline = db.get_with_deadline(b"k").deadline
        self.assertEqual(2, db.increment(b"k", ttl=5 * HOUR))
        db.update(b"k", lambda old: old + b"0")
        self.assertEqual((b"k", deadline), (db.get_with_deadline(b"k").record.key, db.get_with_deadline(b"k").deadline))
        with db.batch() as batch:
            batch.put(b"batch", b"", ttl=HOUR)
        db.transact(lambda txn: txn.put(b"txn", b"", ttl=HOUR))
        db.increment(b"new", ttl=HOUR)
        self.assertNotIn(None, [db.get_with_deadline(key).deadline for key in (b"k", b"batch", b"txn", b"new")])
        self.assertEqual([b"batch", b"k", b"new", b"txn"], [each.key for each in db.diff(first)])
        when = db.history(b"k")[-1].time
        self.assertEqual(self.root.revision_at(when), db.revision_at(when))
        with db.view(at=when) as past:
            self.assertEqual([(b"k", b"1")], [record[:2] for record in past.iterator()])
        db.close()
        self.assertEqual(b"20", self.root.get(self.prefix + b"k").value)

    def test_a_lock_excludes_and_fences(self):
        db = self.open()
        with db.lock("l", **LONG) as first:
            self.assertRaises(TimeoutError, db.lock, "l", timeout=0, **LONG)
            self.assertEqual([], list(db.changes(after=first.token)))  # a try does not queue
            self.assertRaises(strata.DeadlineExceededError, db.lock, b"l", timeout=0.05, **LONG)
            self.assertEqual([first.key], [record.key for record in db.iterator()])
            self.root.transact(lambda txn: (txn.require(first), txn.put(self.prefix + b"k", b"first")))
            self.assertTrue(db.txn([first.still_held()]) and not first.lost)
            self.assertRaisesRegex(ValueError, "outside", db.prefixed(b"x").transact, lambda txn: txn.require(first))
            db.get_lease(db.get(first.key).lease).revoke()  # as if it had expired
            with db.lock("l", timeout=0, **LONG) as second:
                self.assertGreater(second.token, first.token)
                with self.assertRaises(strata.FailedPreconditionError) as caught:
                    db.transact(lambda txn: (txn.require(first), txn.put(b"k", b"late")))
        self.assertEqual(("requirement_failed", b"first"), (caught.exception.reason, db.get(b"k").value))
        self.assertTrue(second.lost)
        self.assertRaises(strata.ClosedError, second.__enter__)

    def test_an_election_has_one_leader_at_a_time(self):
        db = self.open()
        leaders = db.leaders("e")
        self.assertIsNone(next(leaders))
        with concurrent.futures.ThreadPoolExecutor() as pool, db.campaign("e", b"first", **LONG) as first:
            waiting = pool.submit(db.campaign, "e", b"second", **LONG)
            self.wait_until(lambda: db.range().count == 2)
            first.proclaim(b"moved")
            self.assertEqual(strata.Leader(first.key, b"moved", first.token), next(leaders))
        with waiting.result():
            self.assertEqual(b"second", next(leaders).value)
        self.assertIsNone(next(leaders))

    def test_a_mapping_has_ttls_and_a_past(self):
        db = self.open()
        things = db.mapping("things/", ttl=HOUR)
        things["é"] = {"list": [1, None]}
        self.assertEqual(b'{"list":[1,null]}', db.get("things/é".encode()).value)
        written = db.history("things/é".encode())[0]
        things.set("brief", 1, ttl=0.01)
        self.assertEqual([1, 2], [things.increment("n"), things.increment("n")])
        self.assertIsNotNone(db.get_with_deadline(b"things/n").deadline)
        del things["é"]
        self.wait_until(lambda: things == {"n": 2})
        for point in [{"revision": written.revision}, {"at": written.time}]:
            with things.view(**point) as past:
                self.assertEqual({"é": {"list": [1, None]}}, dict(past))
                self.assertFalse(hasattr(past, "__setitem__"))
        self.root.transact(lambda txn: things.within(txn).update(m=things.within(txn).pop("n")))
        self.assertEqual([("m", 2)], list(things.items()))

    def test_tasks_take_turns(self):
        async def test(db):
            counters = db.mapping("c/")
            sums = await asyncio.gather(*(db.increment(b"c/n") if i % 2 else counters.increment("n")
                                          for i in range(50)))  # more than there are workers
            self.assertEqual(list(range(1, 51)), sorted(sums))

            async def move(txn):
                txn.put(b"c/m", (await txn.get(b"c/n")).value)
                await counters.within(txn).delete("n")
                return [record.key for record in await txn.range()], [key async for key in counters.within(txn)]

            async with counters.view() as before:
                self.assertEqual(([b"c/m"], ["m"]), await db.transact(move))
                self.assertEqual([("n", 50)], [item async for item in before.items()])
            await db.transact(lambda txn: txn.put(b"c/k", b"0"))
            await counters.set("k", [], ttl=HOUR)
            self.assertEqual(([], 2), (await counters.setdefault("k", 1), await counters.count()))
            self.assertEqual((("k", []), 50, 0), (await counters.popitem(), await counters.pop("m"),
                                                  await counters.get("m", 0)))

        self.run_async(test)

    def test_tasks_queue_for_a_lock_and_may_be_canceled(self):
        async def queued(db, count):
            while (await db.range(prefix=b"l/")).count != count:
                await asyncio.sleep(0.01)

        async def test(db):
            order = []

            async def hold(number):
                async with db.lock("l", **LONG):
                    order.append(number)

            async with db.campaign("l", b"v", **LONG) as election:
                await election.proclaim(b"w")
                self.assertEqual(b"w", (await anext(db.leaders("l"))).value)
                tasks = []
                for number in range(3):
                    tasks.append(asyncio.create_task(hold(number)))
                    await queued(db, number + 2)
                tasks.pop(1).cancel()
                await queued(db, 3)
                with self.assertRaises(strata.DeadlineExceededError):
                    await db.lock("l", timeout=0.01, **LONG)
            await asyncio.gather(*tasks)
            self.assertEqual(([0, 2], True, None), (order, election.lost, await db.leader("l")))

        self.run_async(test)

    def test_gathered_calls_are_atomic_within_a_transaction(self):
        def slowly(number):
            time.sleep(0.002)
            return number + 1

        async def test(db):
            items = db.mapping()
            await items.update(a=1, b=2, c=3)

            async def book(txn):
                own = items.within(txn)
                taken = await asyncio.gather(*(own.popitem() for _ in range(3)))
                await asyncio.gather(*(call for _ in range(5) for call in (
                    own.modify("n", slowly, 0), txn.increment(b"n"), own.increment("n"))))
                return dict(taken)

            self.assertEqual(({"a": 1, "b": 2, "c": 3}, 15), (await db.transact(book), await items.get("n")))

        self.run_async(test)

    def test_a_forgotten_within_is_refused(self):
        db = self.open()
        money = db.mapping("money/")
        money["ann"] = 100
        for forgetful in [lambda: money.set("ann", money["ann"] - 1), lambda: money.increment("ann", -1),
                          lambda: money.pop("ann"), lambda: money.update(ann=1), lambda: db.delete(b"money/ann"),
                          lambda: db.by("bob").put(b"money/ann", b"1"), lambda: db.load({b"money/ann": b"1"})]:
            with self.assertRaisesRegex(strata.FailedPreconditionError, "within.*outside_transaction") as caught:
                db.transact(lambda txn: (money.within(txn).set("bob", 1), forgetful()))
            self.assertEqual(("own_write", {"ann": 100}), (caught.exception.reason, dict(money)))

    def test_a_function_may_lock_and_write_deliberately(self):
        db = self.open()

        def fail(txn):
            txn.put(b"lost", b"")
            with db.lock("l", **LONG), strata.open(in_memory=True) as other:
                other.put(b"k", b"")
            with strata.outside_transaction():
                db.increment(b"log")
            self.assertRaises(strata.FailedPreconditionError, db.put, b"late", b"")
            raise KeyError

        async def test(own):
            async def function(txn):
                async with own.lock("l", **LONG):
                    with strata.outside_transaction():
                        await own.increment(b"log")
                raise KeyError

            with self.assertRaises(KeyError):
                await own.transact(function)
            self.assertEqual([(b"log", b"2")], [each[:2] for each in await own.range()])

        self.assertRaises(KeyError, db.transact, fail)
        self.assertEqual([b"log"], [record.key for record in db.iterator()])
        self.root.close()
        self.run_async(test)

    def test_a_write_that_changes_nothing_has_no_revision(self):
        db = self.open()
        other = db.put(b"invoice", b"paid").revision
        absent = [strata.Compare(b"invoice", "version", "==", 0)]
        idle = [db.delete(b"draft").revision, db.write(strata.Batch().delete(b"draft")),
                db.update(b"invoice", lambda old: None), db.txn(absent, [strata.Put(b"invoice", b"")]).revision,
                db.execute(strata.Txn(then=[strata.Txn(then=[strata.Delete(b"draft")])])).revision]
        self.assertEqual([None] * 5, idle)
        self.assertRaises((TypeError, ValueError), db.revert, None)
        self.assertEqual(other, db.txn(absent, [strata.Range(b"invoice")]).revision)
        self.assertEqual([other + 1, other + 2, other + 3, other + 4],
                         [db.write(strata.Batch().put(b"draft", b"")), db.update(b"draft", lambda old: b"x"),
                          db.txn(then=[strata.Put(b"draft", b"")]).revision, db.delete(b"draft").revision])

    def test_only_a_task_of_the_function_counts_as_its_own(self):
        async def test(db):
            wanted = asyncio.Queue()

            async def rival():
                for _ in range(3):
                    await db.put(await wanted.get(), b"0")
                    wanted.task_done()

            async def unlucky(txn):
                await txn.increment(b"n")
                if not task.done():
                    wanted.put_nowait(b"n")
                    await wanted.join()

            async def forgetful(_):
                await asyncio.gather(db.update(b"n", lambda old: old + b"0"))
                return b"lost"

            task = asyncio.create_task(rival())
            await db.transact(unlucky)
            with self.assertRaisesRegex(strata.FailedPreconditionError, "past the transaction"):
                await db.update(b"n", forgetful)
            self.assertEqual(b"1", (await db.get(b"n")).value)

        self.run_async(test)

    def test_another_stores_mapping_or_lock_is_refused(self):
        db = self.open()
        with strata.open(in_memory=True) as other, db.lock("l", **LONG) as lock:
            for function in [db.mapping().within, lambda txn: txn.require(lock)]:
                self.assertRaisesRegex(strata.InvalidArgumentError, "another store", other.transact, function)

    def test_a_mapping_neither_shows_nor_clears_locks(self):
        db = self.open()
        items, lease = db.mapping(), db.lease(HOUR)
        db.put(foreign := b"m/%x" % lease.id, b"", lease=lease)  # as etcd's clients lock
        with db.lock("a", **LONG) as lock, db.campaign("b", b"text", **LONG) as election:
            for size, clear in [(3, items.clear), (150, lambda: db.transact(lambda txn: items.within(txn).clear()))]:
                expected = {f"k{i:03}": i for i in range(size)}
                db.load((key.encode(), b"%d" % value) for key, value in expected.items())
                db.put(b"workers/%x" % lease.id, b"1", lease=lease)
                expected[f"workers/{lease.id:x}"] = 1
                with items.view() as view:
                    for each in (items, view):
                        self.assertEqual((expected, list(expected), size + 1),
                                         (dict(each.items()), list(each), len(each)))
                self.assertEqual(size + 1, db.transact(lambda txn: len(items.within(txn))))
                self.assertEqual((("k000", 0), False), (items.popitem(), lock.key.decode() in items))
                clear()
                self.assertFalse(items)
                self.assertEqual([lock.key, election.key, foreign], [record.key for record in db.iterator()])
            db.delete(lock.key)
            self.wait_until(lambda: lock.lost)
            self.assertFalse(election.lost)

    def test_a_lock_does_not_wait_for_data(self):
        db = self.open()
        db.put(b"users/ann", b"")
        with self.assertRaisesRegex(strata.FailedPreconditionError, "users/ann") as caught:
            db.lock("users", **LONG)
        self.assertEqual(("lock_name_in_use", 1), (caught.exception.reason, db.range().count))


class OwnDirectory(AnyStore):

    def test_a_dead_holders_lock_ends_among_brief_programs(self):
        def die():
            db = self.connect(strata)
            with db.lock("long", **LONG), db.lock("job", ttl=3):
                os._exit(0)

        def is_free(name):
            time.sleep(0.3)
            with self.connect(strata) as db, contextlib.suppress(TimeoutError), db.lock(name, timeout=0, **LONG):
                return True

        holder = multiprocessing.get_context("fork").Process(target=die)
        holder.start()
        holder.join()
        self.wait_until(lambda: is_free("job"))
        self.assertFalse(is_free("long"))


class EmbeddedTest(OwnDirectory, stores.Case):

    def connect(self, module):
        return module.open(self.folder, durability="none")


def _count_until(db, stop):
    while not stop.is_set():
        db.increment(b"n")
        time.sleep(0.005)


class SharedTest(OwnDirectory, stores.Case):

    def connect(self, module):
        return module.open(self.folder, shared=True, shared_timeout=stores.PATIENCE, durability="none")

    def test_other_processes_do_not_starve_a_slow_transaction(self):
        db, context = self.open(), multiprocessing.get_context("fork")
        db.increment(b"n")  # the children must not inherit the queue of turns
        stop = context.Event()
        children = [context.Process(target=_count_until, args=(db, stop)) for _ in range(2)]
        for child in children:
            child.start()
            self.addCleanup(child.join)
        self.addCleanup(stop.set)
        self.wait_until(lambda: int(db.get(b"n").value) > 5)

        def slow(txn):
            txn.increment(b"n", 1_000_000)
            time.sleep(0.1)

        db.transact(slow, attempts=40)
        stop.set()
        for child in children:
            child.join()
        self.assertEqual([0, 0], [child.exitcode for child in children])
        self.assertEqual(db.get(b"n").version + 999_999, int(db.get(b"n").value))


class MemberTest(AnyStore, stores.Case):

    def connect(self, module):
        return module.member(self.folder)


class RemoteTest(AnyStore, stores.Case):

    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(server.Server(stores.STRATAD))

    def connect(self, module):
        return module.connect(self.server.endpoint, call_timeout=stores.PATIENCE)

    def test_two_connections_are_one_store_only_with_one_server(self):
        items = self.open().mapping()
        with self.connect(strata) as same, strata.member(self.folder) as other:
            same.transact(lambda txn: items.within(txn).set("k", 1))
            self.assertRaisesRegex(ValueError, "another store", other.transact, items.within)
        self.assertEqual({"k": 1}, dict(items))


class PostgresTest(AnyStore, stores.Case):

    @classmethod
    def setUpClass(cls):
        cls.database = cls.enterClassContext(postgres.Postgres())

    def connect(self, module):
        return module.open(self.folder / "db", replication=f"postgres://postgres@127.0.0.1:{self.database.port}",
                           replication_timeout=stores.PATIENCE)


class OneStoreTest(stores.Case):

    def setUp(self):
        super().setUp()
        self.db = self.enterContext(strata.open(in_memory=True))

    def test_arguments_as_people_write_them(self):
        with strata.open(self.folder, shared=1, keep_age=HOUR, quota_bytes="4GiB", max_tail_bytes=1e8,
                         max_request_bytes="2 kb", compression="ZSTD", durability="None", lock_timeout="1m") as db:
            self.assertRaisesRegex(ValueError, "max_request_bytes", db.put, b"k", bytes(2001))
        self.assertEqual([60, 61, 3600, 90, 70],
                         [self.db.lease(ttl).info().ttl for ttl in (60.0, 60.1, HOUR, "1m30s", "70000ms")])
        for ttl in (0.5, 0, -5):
            with contextlib.suppress(strata.NotFoundError):  # if the test has stalled
                self.assertEqual(2, self.db.lease(ttl).keep_alive())
        self.assertIsNone(self.db.watch(b"k").poll(datetime.timedelta(milliseconds=1)))
        self.db.load({b"ab": b"2", b"cd": b"1"}, batch_bytes="1MiB")
        self.assertEqual([b"cd", b"ab"], [record.key for record in self.db.range(sort_by="VALUE")])

    def test_arguments_that_are_refused(self):
        db = self.db
        for call in [lambda: db.mapping(ttl=0), lambda: db.mapping().set("k", 1, ttl=-HOUR),
                     lambda: db.lock("l", ttl=float("inf")), lambda: db.lock("l", timeout=-1), lambda: db.lock(""),
                     lambda: db.lease(float("nan")), lambda: db.lease("soon"), lambda: db.increment(b"n", 2**63),
                     lambda: db.transact(print, attempts=0), lambda: db.mapping().set("k", float("nan")),
                     lambda: db.transact(lambda txn: txn.range(limit=-1)),
                     lambda: strata.open(self.folder, quota_bytes="4 gigs"),
                     lambda: db.load({}, batch_bytes="1 cup"), lambda: strata.open(self.folder, shared=2)]:
            self.assertRaises(ValueError, call)
        for call in [lambda: db.mapping(b"p"), lambda: db.mapping(codec="pickle"), lambda: db.mapping()[1],
                     lambda: db.mapping().set("k", {1, 2}), lambda: db.lease(True), lambda: db.transact(asyncio.sleep),
                     lambda: strata.open(self.folder, quota_bytes=HOUR)]:
            self.assertRaises(TypeError, call)
        self.assertEqual((1, []), (db.revision(), db.leases()))

    def test_another_codec_only_on_request(self):
        self.db.mapping(codec=pickle)["k"] = {1, 2}
        self.assertEqual({1, 2}, self.db.mapping(codec=pickle)["k"])
        self.assertRaises(ValueError, self.db.mapping().pop, "k")
        self.assertEqual((["k"], False), (list(self.db.mapping()), "" in self.db.mapping()))

    def test_json_does_not_convert_keys_silently(self):
        counts = self.db.mapping()
        for key in 7, -1.5e30, True, None:
            self.assertRaisesRegex(TypeError, "as text.*use str keys", counts.set, "k", [{"a": ({key: 1},)}])
        counts["k"] = [{"7": 1}]
        self.assertRaisesRegex(TypeError, "key 7 ", counts.modify, "k", lambda old: [old[0] | {7: 1}])
        self.assertEqual([{"7": 1}], counts.modify("k", lambda old: old))

    def test_greenlets_of_a_transaction_lose_no_increment(self):
        program = """if True:
            from gevent import monkey
            monkey.patch_all()
            import gevent, strata
            gevent.sleep(0)
            def add(txn):
                calls = (txn.increment, b"n"), (db.mapping().within(txn).increment, "n")
                gevent.joinall([gevent.spawn(*call) for call in calls], raise_error=True)
            with strata.open("greenlets", shared=True, durability="none") as db:
                for _ in range(100):
                    db.transact(add)
                print(db.mapping()["n"])
            """
        self.assertEqual(b"200\n", subprocess.check_output(
            [sys.executable, "-B", "-c", program], env={"PYTHONPATH": stores.PACKAGE_PATH}, cwd=self.folder,
            timeout=stores.PATIENCE))

    def test_another_greenlets_write_is_not_the_functions(self):
        program = """if True:
            import gevent, gevent.queue, strata
            db, wanted, calls = strata.open(in_memory=True), gevent.queue.Channel(), []
            gevent.spawn(lambda: [db.put(key, b"0") for key in wanted])
            def unlucky(txn):
                calls.append(txn.increment(b"n"))
                wanted.put(b"n" if len(calls) < 4 else b"other")
                wanted.put(b"other")
                if len(calls) >= 4:
                    db.put(b"n", b"0")
            try:
                db.transact(unlucky)
            except strata.FailedPreconditionError as error:
                print(error.reason, len(calls))
            """
        self.assertEqual("own_write 4\n", subprocess.check_output(
            [sys.executable, "-B", "-c", program], env={"PYTHONPATH": stores.PACKAGE_PATH}, text=True))

    def test_a_canceled_popitem_puts_its_item_back(self):
        async def main():
            def commit_and_cancel(txn, commit=strata.Transaction._commit):
                outcome = commit(txn)
                loop.call_soon_threadsafe(task.cancel)
                return outcome

            async with strata.aio.open(in_memory=True) as db:
                jobs, loop = db.mapping(), asyncio.get_running_loop()
                await jobs.set("job", 1, ttl=HOUR)
                with unittest.mock.patch.object(strata.Transaction, "_commit", commit_and_cancel):
                    await asyncio.wait([task := asyncio.create_task(jobs.popitem())])
                await jobs.set("later", 2)
                self.assertEqual((True, 3), (task.cancelled(), len(await db.history(b"job"))))
                self.assertIsNotNone((await db.get_with_deadline(b"job")).deadline)

        asyncio.run(main())

    def test_a_thousand_waiters_take_few_threads(self):
        async def main():
            async def hold():
                async with db.lock("l", **LONG) as lock:
                    tokens.append(lock.token)

            tokens, before = [], len(os.listdir("/proc/self/task"))
            async with strata.aio.open(in_memory=True) as db:
                async with db.lock("l", **LONG):
                    waiters = asyncio.gather(*(hold() for _ in range(1000)))
                    while (await db.range(count_only=True)).count <= 1000 and not waiters.done():
                        await asyncio.sleep(0.05)
                    self.assertLess(len(os.listdir("/proc/self/task")) - before, 70)
                    self.assertEqual(([], []), (tokens, [key async for key in db.mapping()]))
                await waiters
            self.assertEqual(sorted(tokens), tokens)

        asyncio.run(main())

    def test_a_compaction_does_not_fail_a_transaction(self):
        def read(txn):
            txn.get(b"a")
            with strata.outside_transaction():
                self.db.compact(self.db.put(b"b", b"v").revision)
            return txn.get(b"b").value

        self.assertEqual(b"v", self.db.transact(read, attempts=2))

    def test_event_loops_share_a_store(self):
        async def count(db):
            await asyncio.gather(*(call for _ in range(10) for call in (
                db.update(b"n", lambda old: b"%d" % (int(old or 0) + 1)), db.increment(b"n"))))

        db = asyncio.run(strata.aio.open(in_memory=True))
        threads = [threading.Thread(target=asyncio.run, args=(count(db),)) for _ in range(3)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(b"60", asyncio.run(db.get(b"n")).value)
        asyncio.run(db.close())

    def test_the_examples(self):
        for name, expected in {"recipes": "{'city': 'Oslo'} {'city': 'Rome'}\n{'ann': 70, 'bob': 130}\nTrue\n",
                               "async_recipes": "{'ann': 70, 'bob': 130}\n"}.items():
            printed = subprocess.check_output([sys.executable, "-B", stores.ROOT / f"docs/examples/{name}.py"],
                                              cwd=self.folder, env={"PYTHONPATH": stores.PACKAGE_PATH}, text=True)
            self.assertEqual(expected, printed)


def new_mapping():
    return strata.open(in_memory=True).mapping("m/")


class BasicProtocolTest(mapping_tests.BasicTestMappingProtocol):
    """CPython's tests for mappings such as os.environ and shelve."""

    type2test = staticmethod(new_mapping)

    def _reference(self):
        return {"1": "2", "key1": "value1", "key2": 2.5}  # JSON has no tuples


class AnyKeys(strata.Mapping):
    """What CPython's tests for dict-like classes need: int keys, and dict's ways to create a new object."""

    store = None

    def __init__(self, **items):
        super().__init__(self.store, uuid.uuid4().hex)
        self.update(items)

    def _stored(self, key):
        return super()._stored(self._codec.dumps(key))

    def _key_of(self, record):
        return self._codec.loads(super()._key_of(record))

    def copy(self):
        other = type(self)()
        other.update(self)
        return other


class ProtocolTest(mapping_tests.TestMappingProtocol):
    type2test = AnyKeys
    _reference = BasicProtocolTest._reference
    test_fromkeys = None  # a mapping belongs to a store, so its class cannot create one

    def setUp(self):
        AnyKeys.store = self.enterContext(strata.open(in_memory=True))

    def test_setdefault(self):
        """CPython's also changes a stored list in place, which no mapping that encodes its values can offer."""
        mapping_tests.BasicTestMappingProtocol.test_setdefault(self)
        empty = self._empty_mapping()
        self.assertEqual([None, None], [empty.setdefault("key"), empty.setdefault("key", [])])


if __name__ == "__main__":
    stores.main()
