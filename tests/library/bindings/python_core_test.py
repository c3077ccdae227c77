"""The compiled part of the Python module: arguments, reused records, reference counts and threads."""
import concurrent.futures
import copy
import dataclasses
import gc
import inspect
import itertools
import pickle
import signal
import sys
import threading
from collections.abc import Callable, Iterator

import stores  # sets sys.path

import strata


class CoreTest(stores.Case):

    def setUp(self) -> None:
        super().setUp()
        self.db = self.enterContext(strata.open(self.folder, durability="none"))

    def fill(self, count: int) -> list[strata.Record]:
        """Returns the expected records. Each field is sometimes equal in nearby records, and sometimes not."""
        leases, records = (0, 0, self.db.lease(600).id), []
        for number in range(count):
            key, lease = b"%05d" % number, leases[number % 3]
            value = key * (5000 if number % 97 == 50 else number % 7)
            revisions = [self.db.put(key, value, lease=lease).revision for _ in range(1 + number % 5 // 3)]
            records.append(strata.Record(key, value, revisions[0], revisions[-1], len(revisions), lease))
        return records

    def test_records_are_right_whichever_the_program_keeps(self) -> None:
        expected = self.fill(3000)
        view = self.db.view()
        for step in (1, 2, 3, 1000):
            for source in (self.db.iterator(), (self.db.get(each.key) for each in expected),
                           (view.get(each.key) for each in expected)):
                kept = []
                for number, each in enumerate(expected):
                    record = next(source)
                    self.assertEqual((strata.Record, each, hash(each)), (type(record), record, hash(record)))
                    if number % step == 0:
                        kept.append(record)
                self.assertTrue(expected[::step] == kept)

    def test_results_are_ordinary_values(self) -> None:
        results = self.db.put(b"k", b"v"), self.db.get(b"k")
        self.assertEqual((strata.PutResult(2, None), strata.Record(b"k", b"v", 2, 2, 1, 0)), results)
        self.assertEqual(results, pickle.loads(pickle.dumps(results)))
        self.assertRaises(dataclasses.FrozenInstanceError, setattr, results[0], "revision", 3)

    def test_a_put_result_that_is_kept_does_not_change(self) -> None:
        results = (self.db.put(b"k", b"") for _ in range(9))
        self.assertEqual([2, 5, 8], [each.revision for each in list(itertools.islice(results, 0, None, 3))])

    def test_seeks_of_any_length(self) -> None:
        expected, iterator = self.fill(100), self.db.iterator()
        for start, count in enumerate([1, 3, 0, 40, 10, 10, 11, 200]):
            self.assertEqual(expected[start:][:count], list(itertools.islice(iterator.seek(b"%05d" % start), count)))

    def test_arguments(self) -> None:
        db, lease = self.db, self.db.lease(600)
        first = db.put(value=memoryview(b"v-w")[::2], key=b"k", lease=lease, previous=0, sync=1).revision
        self.assertEqual((b"k", b"vw", first, first, 1, lease.id), db.get(revision=first, key=bytearray(b"k")))
        self.assertEqual("(key, *, revision=0, at=None)", str(inspect.signature(db.get)))
        self.assertRaisesRegex(OverflowError, "revision must fit", db.get, b"k", revision=1 << 63)
        self.assertRaises(OverflowError, db.put, b"k", b"", lease=1 << 63)
        for message, call in {
            "missing .* 'value'": lambda: db.put(b"k"),
            "takes 2 positional arguments but 3": lambda: db.get(b"k", 1),
            "multiple values for argument 'key'": lambda: db.iterator().seek(b"k", key=b"k"),
            "unexpected keyword argument 'revision'": lambda: db.view().get(b"k", revision=1),
            "revision must be an int, not bool": lambda: db.get(b"k", revision=True),
            "lease must be a Lease or its id, not tuple": lambda: strata.Batch().put(b"k", b"", lease=(1,)),
            "not initialized": lambda: next(strata.Iterator.__new__(strata.Iterator)),
        }.items():
            self.assertRaisesRegex(TypeError, message, call)

    def test_an_operation_keeps_its_bytes(self) -> None:
        def nested(key: bytearray) -> strata.Txn:
            when = [strata.Compare(None, "VALUE", "!=", key * 2, prefix=key[:5])]
            return strata.Txn(iter(when), [strata.Txn(then=[strata.Put(key, key * 3), strata.Range(prefix=key[:5])])])

        self.db.put(b"0" * 5, b"")
        operations = [copy.copy(nested(bytearray(b"%0100d" % number))) for number in range(100)]
        gc.collect()
        for number, operation in enumerate(operations):
            key = b"%0100d" % number
            self.assertEqual((key, key * 3), self.db.execute(operation).responses[0].responses[1][-1][:2])

    def test_an_operation_cannot_be_pickled(self) -> None:
        for holds_pointers in strata.Put(b"k", b"v"), strata.Txn(), strata.Compare(b"k", "version", "==", 0):
            self.assertRaises(TypeError, pickle.dumps, holds_pointers)

    def test_a_generator_of_keys_may_reuse_its_buffer(self) -> None:
        expected, buffer = self.fill(3), bytearray(5)

        def keys() -> Iterator[bytearray]:
            for record in expected:
                buffer[:] = record.key
                yield buffer

        self.assertEqual(expected, self.db.get_many(keys()))

    def test_threads_of_a_transaction_lose_no_increment(self) -> None:
        def add(txn: strata.Transaction) -> None:
            other = pool.submit(lambda: [txn.increment(b"n") for _ in range(20)])
            for _ in range(20):
                self.db.mapping().within(txn).increment("n")
            other.result()

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            for _ in range(100):
                self.db.transact(add)
        self.assertEqual(b"4000", self.db.get(b"n").value)

    def test_no_object_leaks(self) -> None:
        db = self.db
        self.fill(300)

        def blocks_after(rounds: int) -> int:
            for number in range(rounds):
                key = b"%05d" % (number % 200)
                db.put(key, bytearray(key), previous=number % 2)
                db.write(strata.Batch().put(key, key + key))
                db.view().get(db.get(key).key)
                list(itertools.islice(db.iterator().seek(key), 20))
                with db.view() as view, db.batch() as batch:
                    batch.delete(view.range(begin=key, limit=3)[0].key + b"+")
                db.transact(lambda txn: txn.put(b"t", txn.get(key).value + txn.range(prefix=key)[0].key))
                db.txn([strata.Compare(key, "value", "!=", bytearray(key))],
                       [strata.Txn(then=[strata.Delete(prefix=b"t", previous=True), strata.Range(key)])])
                db.delete(b"%d" % db.increment(b"sum"))
                db.history(key, limit=2)
                self.assertRaises(TypeError, strata.Compare, key, "value", "==", number)
                self.assertRaises(strata.OutOfRangeError, db.get, key, revision=10**9 + number)
                self.assertRaises(TypeError, db.put, key, "text")
            gc.collect()
            sys._clear_type_cache()
            return sys.getallocatedblocks()

        before = blocks_after(100)
        self.assertLess(blocks_after(1000) - before, 300)

    def test_the_collector_may_close_an_iterator_during_next(self) -> None:
        expected, iterator = self.fill(3000), self.db.iterator()
        records = [next(iterator)]
        gc.collect()
        gc.callbacks.append(lambda *_: iterator.close())
        self.addCleanup(gc.callbacks.pop)
        self.assertRaises(strata.ClosedError, records.extend, iterator)
        self.assertTrue(expected[:len(records)] == records)

    def test_a_signal_interrupts_a_loop_without_bytecode(self) -> None:
        self.fill(3000)
        iterators = [self.db.iterator() for _ in range(1000)]
        self.addCleanup(signal.signal, signal.SIGVTALRM, signal.signal(signal.SIGVTALRM, signal.default_int_handler))
        with self.assertRaises(KeyboardInterrupt):
            signal.setitimer(signal.ITIMER_VIRTUAL, 0.01)
            all(itertools.chain(*iterators))
        self.assertIsNotNone(next(iterators[-1], None))

    def test_close_while_threads_share_a_store_and_an_iterator(self) -> None:
        expected = set(self.fill(100))
        db, view, iterator = self.db, self.db.view(), self.db.iterator()
        calls = 2 * [lambda: db.put(b"other", b"v"),
                     lambda: self.assertLessEqual({db.get(b"00001"), view.get(b"00002")}, expected),
                     lambda: self.assertLessEqual(set(iterator.seek(b"")), expected)]
        running = threading.Semaphore(0)

        def repeat(call: Callable[[], object]) -> None:
            for number in itertools.count():
                call()
                if number == 200:
                    running.release()

        with concurrent.futures.ThreadPoolExecutor(len(calls)) as pool, db:
            loops = [pool.submit(repeat, call) for call in calls]
            for _ in calls:
                self.assertTrue(running.acquire(timeout=stores.PATIENCE))
        for loop in loops:
            self.assertRaises(strata.ClosedError, loop.result)


if __name__ == "__main__":
    stores.main()
