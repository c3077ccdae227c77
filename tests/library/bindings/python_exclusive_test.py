"""An exclusive transaction runs once, and cannot hang the process."""
import asyncio
import concurrent.futures
import signal
import subprocess
import sys
import threading
import unittest

import stores  # sets sys.path

import strata
import strata.aio

REFUSED = strata.FailedPreconditionError


class BlockingTest(stores.Case):

    def setUp(self):
        super().setUp()
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(8))
        self.db = self.enterContext(strata.open(self.folder / "db", durability="none"))

    def run_program(self, program):
        return subprocess.check_output([sys.executable, "-B", "-c", program], env={"PYTHONPATH": stores.PACKAGE_PATH},
                                       cwd=self.folder, text=True, timeout=stores.PATIENCE)

    def test_it_runs_once_among_other_writers(self):
        calls = []

        def add(txn):
            calls.append(None)
            return txn.increment(b"n")

        def count(number):
            return self.db.transact(add, exclusive=True) if number % 2 else self.db.increment(b"n")

        self.assertEqual(list(range(1, 101)), sorted(self.pool.map(count, range(100))))
        self.assertEqual(50, len(calls))

    def test_another_threads_write_comes_after_it(self):
        with self.db.exclusive() as txn:
            later = self.pool.submit(self.db.put, b"k", b"later")
            txn.put(b"k", b"first")
            self.assertIsNone(self.pool.submit(self.db.get, b"k").result(stores.PATIENCE))
        later.result(stores.PATIENCE)
        self.assertEqual(b"later", self.db.get(b"k").value)

    def test_an_exception_or_a_dropped_block_ends_it(self):
        with self.assertRaises(KeyboardInterrupt), self.db.exclusive() as txn:
            txn.put(b"k", b"v")
            records = txn.iterator()
            raise KeyboardInterrupt
        self.assertRaises(strata.ClosedError, next, records)
        block = self.db.exclusive()
        block.__enter__().put(b"k", b"v")
        del block
        self.db.put(b"other", b"v")
        self.assertNotIn(b"k", self.db)

    def test_it_does_not_wait_for_itself(self):
        other = self.enterContext(strata.open(in_memory=True))
        with self.db.lock("held", ttl=3600) as lock, self.db.exclusive() as txn:
            self.assertRaises(REFUSED, self.db.put, b"k", b"v")
            self.assertRaises(REFUSED, self.db.prefixed(b"p/").increment, b"n")
            self.assertRaises(REFUSED, self.db.transact, self.fail, exclusive=True)
            self.assertRaises(REFUSED, self.db.lock, "l")
            self.assertRaises(REFUSED, lock.release)
            self.assertRaises(REFUSED, other.transact, lambda _: self.db.put(b"k", b"v"))
            with strata.outside_transaction():
                self.assertRaises(REFUSED, self.db.put, b"k", b"v")
            txn.put(b"k", b"%d" % other.increment(b"n"))
        self.assertEqual(b"1", self.db.get(b"k").value)

    def test_an_interrupt_just_after_it_has_begun_ends_it(self):
        def interrupt(frame, event, function):
            if event == "c_return" and function.__name__ == "_open":
                raise KeyboardInterrupt

        self.addCleanup(sys.setprofile, None)
        sys.setprofile(interrupt)
        try:
            self.db.transact(self.fail, exclusive=True)
        except KeyboardInterrupt:  # whose traceback holds the transaction
            self.assertEqual(2, self.pool.submit(self.db.put, b"k", b"v").result(stores.PATIENCE).revision)

    def test_a_signal_ends_the_wait_for_it(self):
        held, done, waiting = threading.Event(), threading.Event(), False

        def hold(txn):
            held.set()
            done.wait(stores.PATIENCE)

        def interrupt(*_):
            nonlocal waiting
            if waiting:
                waiting = False
                raise KeyboardInterrupt

        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, interrupt))
        self.addCleanup(signal.setitimer, signal.ITIMER_REAL, 0)
        self.addCleanup(done.set)
        holder = self.pool.submit(self.db.transact, hold, exclusive=True)
        held.wait(stores.PATIENCE)
        signal.setitimer(signal.ITIMER_REAL, 0.05, 0.05)
        for call in (lambda: self.db.transact(self.fail, exclusive=True), lambda: self.db.put(b"k", b"v"),
                     lambda: self.db.delete(b"k")):
            with self.assertRaises(KeyboardInterrupt):
                waiting = True
                call()
            self.assertFalse(holder.done())
        done.set()
        self.assertEqual(1, self.db.transact(lambda txn: txn.increment(b"n"), exclusive=True))

    def test_a_signal_ends_the_wait_of_an_increment_for_its_turn(self):
        held, done = threading.Event(), threading.Event()

        def hold_the_turn(txn):
            seen = txn.increment(b"n")
            if seen == 1:
                with strata.outside_transaction():
                    self.db.put(b"n", b"10")  # the conflict gives the next attempt the turn
            else:
                held.set()
                done.wait(stores.PATIENCE)

        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, signal.default_int_handler))
        self.addCleanup(done.set)
        holder = self.pool.submit(self.db.transact, hold_the_turn)
        held.wait(stores.PATIENCE)
        with self.assertRaises(KeyboardInterrupt):
            signal.setitimer(signal.ITIMER_REAL, 0.05)
            self.db.increment(b"n", 100)
        done.set()
        holder.result()
        self.assertEqual(b"11", self.db.get(b"n").value)

    def test_greenlets_are_refused(self):
        self.assertEqual("FailedPreconditionError\nUnimplementedError\n", self.run_program("""if True:
            import gevent, strata
            db = strata.open("data")
            def report(call):
                try:
                    call()
                except strata.Error as error:
                    print(type(error).__name__)
            with db.exclusive():  # gevent has not started yet
                gevent.spawn(report, lambda: db.increment(b"n")).join()
            report(lambda: db.transact(print, exclusive=True))
            """))


class AsyncTest(stores.Case, unittest.IsolatedAsyncioTestCase):

    async def asyncSetUp(self):
        self.db = await self.enterAsyncContext(strata.aio.open(self.folder / "db", durability="none"))

    async def test_it_needs_none_of_the_workers_that_wait_for_it(self):
        held = asyncio.Event()

        async def put(key):
            await held.wait()
            await self.db.put(key, b"")

        puts = [asyncio.create_task(put(b"put/%d" % number)) for number in range(100)]
        async with asyncio.timeout(stores.PATIENCE):
            async with self.db.exclusive() as txn:
                held.set()
                while self.db._threads.writes._busy < self.db._threads.writes._limit:
                    await asyncio.sleep(0.01)
                puts.pop(0).cancel()  # later writes wait for this one
                self.assertEqual([], [record async for record in txn.iterator()])
                for call in self.db.put(b"k", b""), self.db.lock("l"), self.db.transact(self.fail, exclusive=True):
                    with self.assertRaises(REFUSED):
                        await call
                txn.put(b"k", b"v")
            await asyncio.gather(*puts)
        self.assertEqual(2, (await self.db.get(b"k")).mod_revision)

    async def test_canceled_tasks_give_up_their_turns(self):
        held = asyncio.Event()

        async def hold(txn):
            txn.put(b"k", b"v")
            held.set()
            await asyncio.Event().wait()

        async with asyncio.timeout(stores.PATIENCE):
            tasks = [asyncio.create_task(self.db.transact(hold, exclusive=True)) for _ in range(3)]
            last = asyncio.create_task(self.db.commit(lambda txn: txn.increment(b"n"), exclusive=True))
            await held.wait()
            for task in reversed(tasks):
                task.cancel()
            await asyncio.wait(tasks)
            self.assertEqual((1, 2), await last)
        self.assertIsNone(await self.db.get(b"k"))


if __name__ == "__main__":
    stores.main()
