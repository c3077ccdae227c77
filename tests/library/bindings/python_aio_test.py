"""strata.aio, on every kind of store."""
import asyncio
import contextlib
import gc
import inspect
import itertools
import os
import pathlib
import random
import signal
import subprocess
import sys
import tempfile
import threading
import unittest
from collections.abc import AsyncIterator, Callable
from typing import Any
from unittest import mock

import stores  # sets sys.path

import server
import strata
from strata import aio

KEYS = [b"%04d" % number for number in range(1000)]


def own_threads() -> list[threading.Thread]:
    return [thread for thread in threading.enumerate() if thread.name in ("strata-aio", "strata-poller")]


async def until(condition: Callable[[], object]) -> None:
    async with asyncio.timeout(stores.PATIENCE):
        while not condition():
            await asyncio.sleep(0.01)


async def cancel(task: asyncio.Task[Any]) -> None:
    task.cancel()
    await asyncio.wait([task])


class Case(unittest.IsolatedAsyncioTestCase):

    async def asyncSetUp(self) -> None:
        asyncio.get_running_loop().set_debug(False)  # it records a stack for each future
        self.enterContext(self.assertNoLogs("asyncio", "ERROR"))
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.db = await self.enterAsyncContext(self.new_db())

    def new_db(self) -> Any:
        return aio.open(self.folder / "db", durability="none")


class EmbeddedTest(Case):

    async def test_calls(self) -> None:
        db = self.db
        first = (await db.put(b"a", b"1")).revision
        async with db.view() as view, db.local_view() as local:
            async with db.batch() as batch:
                batch.put(b"a", b"2").put(b"b", b"3")
            self.assertEqual([b"1", b"1", b"2"], [(await each.get(b"a")).value for each in (view, local, db)])
            self.assertEqual([False, True], [await each.contains(b"b") for each in (view, db)])
        self.assertEqual(2, (await db.range()).count)
        self.assertEqual([b"2", b"1"], [change.value for change in await db.history(b"a")])
        self.assertEqual([b"2", b"3"], [change.value async for change in db.changes(after=first)])
        self.assertTrue(await db.txn([strata.Compare(b"a", "value", "==", b"2")], [strata.Delete(b"a")]))
        self.assertEqual(1, (await db.delete(prefix=b"")).deleted)
        await db.compact(await db.revision())
        with self.assertRaises(strata.CompactedError):
            await db.get(b"a", revision=first)
        with self.assertRaises(strata.CompactedError):
            await anext(db.watch(b"a", start_revision=first))
        with self.assertRaisesRegex(TypeError, "must be bytes"):
            await db.iterator(prefix="text")
        await db.snapshot(self.folder / "backup")
        self.assertEqual(await db.revision(), await aio.restore(self.folder / "backup", self.folder / "restored"))

    async def test_iterators(self) -> None:
        async def pairs() -> AsyncIterator[tuple[bytes, bytes]]:
            for key in KEYS:
                yield key, bytes(100)

        revision = await self.db.load(pairs())
        async with self.db.iterator(reverse=True) as records:
            self.assertEqual(revision, records.revision)
            self.assertEqual(KEYS[-1], (await anext(records)).key)
            self.assertEqual(KEYS[500::-1], [record.key async for record in await records.seek(KEYS[500])])
        with self.assertRaises(strata.ClosedError):
            await anext(records)

    async def test_canceled_steps_lose_nothing(self) -> None:
        choices, keys = random.Random(1), KEYS[:200]

        async def read(stream: Any) -> list[bytes]:
            seen: list[bytes] = []
            while keys[-1] not in seen:
                step = asyncio.create_task(anext(stream))
                for _ in range(choices.randrange(5)):
                    await asyncio.sleep(choices.choice([0, 0, 0.001]))
                await cancel(step)
                if not step.cancelled():
                    seen.append(step.result().key)
            return seen

        async with asyncio.timeout(stores.PATIENCE):
            watched = asyncio.create_task(read(self.db.watch(prefix=b"")))
            for key in keys:
                await self.db.put(key, b"")
            self.assertEqual(3 * [keys], [await watched, await read(self.db.iterator()), await read(self.db.changes())])

    async def test_a_thousand_watches_take_few_threads(self) -> None:
        before = len(os.listdir("/proc/self/task"))
        watches = await asyncio.gather(*(self.db.watch(key) for key in KEYS))
        steps = asyncio.gather(*map(anext, watches))
        self.assertIsNone(await self.db.watch(b"other").poll(0.1))
        self.assertLess(len(os.listdir("/proc/self/task")) - before, 20)
        await self.db.load((key, b"") for key in KEYS)
        self.assertEqual(KEYS, [change.key for change in await asyncio.wait_for(steps, stores.PATIENCE)])

    async def test_an_idle_watch_is_not_polled(self) -> None:
        watch = await self.db.watch(b"k")
        with mock.patch.object(strata.Watch, "poll", autospec=True, side_effect=strata.Watch.poll) as poll:
            self.assertIsNone(await watch.poll(0.3))
        self.assertLess(poll.call_count, 6)

    async def test_close_ends_waits_and_threads(self) -> None:
        watches = [await self.db.watch(b"k") for _ in range(3)]
        steps = [asyncio.ensure_future(anext(watch, "ended")) for watch in watches[:2]]
        await watches[2].poll(0.05)
        await watches[0].close()
        self.assertEqual("ended", await steps[0])
        await self.db.close()
        for call in steps[1], self.db.get(b"k"), self.db.watch(b"k"):
            with self.assertRaises(strata.ClosedError):
                await call
        await until(lambda: not own_threads())


class SharedTest(EmbeddedTest):
    """Another Db is the writer."""

    def new_db(self) -> Any:
        self.enterContext(strata.open(self.folder / "db", shared=True, durability="none"))
        return aio.open(self.folder / "db", shared=True, durability="none")


class MemberTest(EmbeddedTest):

    def new_db(self) -> Any:
        return aio.member(self.folder / "db")

    async def test_leadership(self) -> None:
        await self.db.wait_ready(stores.PATIENCE)
        now = await anext(self.db.leadership_changes())
        self.assertEqual([now.leader], [member.id for member in await self.db.members()])
        self.assertEqual(now, await self.db.leadership(now, timeout=0.05))

    async def test_a_wait_without_a_majority_times_out(self) -> None:
        async with aio.member(self.folder / "a", name="a", peers={name: stores.new_url() for name in "ab"}) as db:
            with self.assertRaises(strata.DeadlineExceededError):
                await db.wait_ready(0.1)


class ClientTest(EmbeddedTest):

    def new_db(self) -> Any:
        return aio.connect(self.enterContext(server.Server(stores.STRATAD)).endpoint, call_timeout=stores.PATIENCE)


class LoopTest(Case):

    async def test_it_has_every_call_of_the_blocking_module(self) -> None:
        for name in "Member", "View", "Lease", "Iterator", "Changes", "Diff", "Watch":
            for call, method in inspect.getmembers(getattr(strata, name), callable):
                if not call.startswith("_") and call not in ("send", "throw"):
                    signatures = inspect.signature(method), inspect.signature(getattr(getattr(aio, name), call))
                    self.assertEqual(*([(p.name, p.default) for p in each.parameters.values()] for each in signatures))

    async def test_calls_that_wait_do_not_block_the_loop(self) -> None:
        async with aio.connect(f"unix://{self.folder}/none", call_timeout=0) as db:
            calls = [asyncio.ensure_future(call) for _ in range(50)
                     for call in (db.put(b"k", b""), db.get(b"k"), db.view(), db.lease(5), db.watch(b"k"))]
            self.assertFalse((await asyncio.wait(calls, timeout=0.1))[0])
            await self.db.put(b"k", b"")
            for call in calls[::2]:
                await cancel(call)
        for error in await asyncio.gather(*calls[1::2], return_exceptions=True):
            self.assertIsInstance(error, strata.ClosedError)

    async def test_short_reads_run_on_the_loop_while_they_are_quick(self) -> None:
        async def waits(call: Callable[[], Any], times: int) -> int:
            """How many of the calls let the loop run."""
            count = 0
            for _ in range(times):
                ran: list[None] = []
                asyncio.get_running_loop().call_soon(ran.append, None)
                self.assertTrue(await call())
                count += len(ran)
            return count

        async with aio.open(self.folder / "shared", shared=True) as shared:
            for db in self.db, shared:
                await db.put(b"k", b"v")
                db._threads.pace.clock = db._threads.pace.effort = lambda: 0
            self.assertEqual(96, await waits(lambda: shared.get(b"k"), 96))
        db = self.db
        self.assertEqual(32, await waits(lambda: db.get(b"k"), 32))
        view = await db.view()
        for call in (lambda: db.get(b"k"), lambda: db.contains(b"k"), lambda: db.range(limit=10),
                     lambda: view.get(b"k")):
            self.assertEqual(2, await waits(call, 64))
        for call in (db.range, lambda: db.range(limit=11), lambda: db.range(limit=1, sort_by="value"),
                     lambda: db.range(limit=1, revision=2), lambda: db.get(b"k", revision=2)):
            self.assertEqual(8, await waits(call, 8))
        async with db.exclusive():  # a read may wait for its end
            self.assertEqual(64, await waits(lambda: db.get(b"k"), 64))
        db._threads.pace.clock = db._threads.pace.effort = itertools.count(step=0.001).__next__  # a cold disk
        self.assertEqual(63, await waits(lambda: db.get(b"k"), 64))

    async def test_a_canceled_write_does_not_overwrite_a_later_one(self) -> None:
        started, release = threading.Event(), threading.Event()

        class SlowLease:
            def __index__(self) -> int:
                started.set()
                release.wait()
                return 0

        first = asyncio.create_task(self.db.put(b"k", b"first", lease=SlowLease()))
        await until(started.is_set)
        await cancel(first)
        never, last = (asyncio.create_task(self.db.put(b"k", value)) for value in (b"never", b"last"))
        await asyncio.wait([last], timeout=0.2)
        await cancel(never)
        release.set()
        await last
        self.assertEqual([b"last", b"first"], [change.value for change in await self.db.history(b"k")])

    async def test_a_canceled_open_or_close_releases_the_lock(self) -> None:
        opening = asyncio.create_task(aio.open(self.folder / "db", lock_timeout=stores.PATIENCE))
        self.assertFalse((await asyncio.wait([opening], timeout=0.1))[0])
        await cancel(opening)
        closing = asyncio.create_task(self.db.close())
        await asyncio.sleep(0)
        await cancel(closing)
        await until(lambda: not own_threads())
        strata.open(self.folder / "db").close()

    async def test_a_lease_is_renewed_until_its_task_is_canceled(self) -> None:
        async def hold() -> None:
            async with self.db.lease(3) as lease:
                await self.db.put(b"k", b"", lease=lease)
                await asyncio.Event().wait()

        watch, holder = self.db.watch(b"k"), asyncio.create_task(hold())
        self.assertFalse((await anext(watch)).deleted)
        self.assertIsNone(await watch.poll(4))
        await cancel(holder)
        self.assertEqual([], await self.db.leases())

    async def test_concurrent_updates_all_count(self) -> None:
        async def increment(old: bytes | None) -> bytes:
            return b"%d" % (int(old or 0) + 1)

        await asyncio.gather(*(self.db.update(b"k", increment, attempts=2) for _ in range(50)))
        self.assertEqual(b"50", (await self.db.get(b"k")).value)

    async def test_a_refresh_wakes_a_read_only_watch(self) -> None:
        async with aio.open(self.folder / "db", read_only=True) as reader, reader.watch(b"k") as watch:
            step = asyncio.create_task(anext(watch))
            await self.db.put(b"k", b"v")
            self.assertFalse((await asyncio.wait([step], timeout=0.1))[0])
            await reader.refresh()
            self.assertEqual(b"v", (await asyncio.wait_for(step, stores.PATIENCE)).value)

    async def test_wait_archived(self) -> None:
        (self.folder / "archive").mkdir()
        async with aio.open(self.folder / "other", archive_url=f"file://{self.folder}/archive") as db:
            revision = (await db.put(b"k", b"v")).revision
            await db.wait_archived(timeout=stores.PATIENCE)
            self.assertEqual(revision, (await db.archive_status()).revision)
            with self.assertRaises(strata.DeadlineExceededError):
                await db.wait_archived(revision + 1, timeout=0.05)

    async def test_a_forgotten_store_is_closed(self) -> None:
        await (await aio.open(self.folder / "other")).watch(b"k").poll(0)
        gc.collect()
        await (await aio.open(self.folder / "other", lock_timeout=stores.PATIENCE)).close()

    async def test_its_threads_take_no_signals(self) -> None:
        await self.db.watch(b"k")
        masks = []
        for thread in own_threads():
            with contextlib.suppress(OSError):  # it has ended
                status = pathlib.Path(f"/proc/self/task/{thread.native_id}/status").read_text()
                masks.append(int(status.split("SigBlk:")[1].split()[0], 16))
        self.assertEqual({1}, {mask >> signal.SIGTERM - 1 & 1 for mask in masks})

    async def test_the_example(self) -> None:
        done = subprocess.run([sys.executable, "-B", "-X", "dev", stores.ROOT / "docs/examples/async_tour.py"],
                              cwd=self.folder, env={"PYTHONPATH": stores.PACKAGE_PATH}, stdout=subprocess.PIPE)
        self.assertEqual((0, b"b'color' b'blue'\njoined\nleft\n"), (done.returncode, done.stdout))


if __name__ == "__main__":
    stores.main()
