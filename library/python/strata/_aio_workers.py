"""Runs blocking calls for an event loop.

asyncio's executor is not used: calls that wait for a cluster would starve the program's own jobs and delay its exit,
and its threads take signals.
"""
import asyncio
import collections
import contextlib
import contextvars
import os
import threading
from collections.abc import Callable, Iterator
from typing import Any, Generic

from . import _attempts, errors
from ._aio_pace import Pace
from ._blocking import T, start_thread

_UNDO_WAIT_SECONDS = 1

# The attempts of the exclusive transactions in which this task runs, or was created.
_inside: contextvars.ContextVar[tuple[int, ...]] = contextvars.ContextVar("strata_exclusive", default=())


class Job(Generic[T]):
    """One call. A worker runs and finishes it, and any number of tasks may wait for it."""

    def __init__(self, call: Callable[[], T]) -> None:
        self._call = _attempts.carried(call)
        self._results: list[T] = []
        self._error: BaseException | None = None
        self._waiters: set[asyncio.Future[None]] = set()
        self._running = threading.Lock()
        self._running.acquire()
        self.done = False
        self.on_done: Callable[[Job[T]], object] | None = None  # called on the worker

    def run(self) -> None:
        try:
            self._results.append(self._call())
        except BaseException as error:
            self._error = error

    def finish(self) -> None:
        self.done = True
        self._running.release()
        if self.on_done is not None:
            self.on_done(self)
        for waiter in self._waiters.copy():
            call_soon(waiter.get_loop(), _resolve, waiter)

    def when_done(self, function: "Callable[[Job[T]], object]") -> None:
        """Calls the function on the worker, or now, or both."""
        self.on_done = function
        if self.done:
            function(self)

    def join(self) -> None:
        """Blocks until the job is done."""
        with self._running:
            pass

    async def wait(self) -> None:
        """Always lets other tasks run. Canceling this does not affect the job."""
        waiter = asyncio.get_running_loop().create_future()
        self._waiters.add(waiter)  # before `done` is read, so that either side sees the other
        if self.done:
            waiter.get_loop().call_soon(_resolve, waiter)
        try:
            await waiter
        finally:
            self._waiters.discard(waiter)

    @property
    def failed(self) -> bool:
        return self._error is not None

    def result(self) -> T:
        if self._error is not None:
            raise self._error
        return self._results[0]


def _resolve(waiter: "asyncio.Future[None]") -> None:
    if not waiter.done():
        waiter.set_result(None)


def call_soon(loop: asyncio.AbstractEventLoop, function: Callable[..., object], *arguments: object) -> None:
    """From any thread. Does nothing if the loop has been closed."""
    with contextlib.suppress(RuntimeError):
        loop.call_soon_threadsafe(function, *arguments)


class Workers:
    """Up to `limit` threads, which start on demand and end after `linger` idle seconds. Jobs start in order."""

    def __init__(self, limit: int, linger: float = 5) -> None:
        self._limit = limit
        self._linger = linger
        self._reset()

    def _reset(self) -> None:
        self._pid = os.getpid()
        self._changed = threading.Condition()
        self._queue: collections.OrderedDict[Job[Any], None] = collections.OrderedDict()
        self._threads = 0
        self._busy = 0

    def submit(self, call: Callable[[], T]) -> Job[T]:
        if self._pid != os.getpid():
            self._reset()  # a forked child has none of the threads
        job = Job(call)
        with self._changed:
            if self._busy + len(self._queue) >= self._threads and self._threads < self._limit:
                try:
                    start_thread("strata-aio", self._work, uses_threading=True)
                    self._threads += 1
                except errors.ResourceExhaustedError:
                    if self._threads == 0:
                        raise
            self._queue[job] = None
            self._changed.notify()
        return job

    async def run(self, call: Callable[[], T], abandoned: Callable[[Job[T]], object] = lambda job: None) -> T:
        """If the task is canceled, the call either never starts, or continues and is passed to `abandoned`."""
        job = self.submit(call)
        try:
            await job.wait()
        except asyncio.CancelledError:
            if not self._withdraw(job):
                abandoned(job)
            raise
        return job.result()

    async def create(self, call: Callable[[], T], undo: Callable[[T], object]) -> T:
        """Like run(). If the task is canceled, a thread passes the result to `undo`."""
        def clean_up(job: Job[T]) -> None:
            job.join()
            undo(job.result())

        def abandon(job: Job[T]) -> None:
            with contextlib.suppress(errors.ResourceExhaustedError):  # the collector then closes the result
                self.submit(lambda: clean_up(job))

        return await self.run(call, abandon)

    async def complete(self, call: Callable[[], T]) -> T:
        """For cleanup: the call runs even if the task is canceled, or no thread can be started."""
        try:
            job = self.submit(call)
        except errors.ResourceExhaustedError:
            return call()
        await job.wait()
        return job.result()

    def retire(self) -> None:
        """From now on a thread ends as soon as there is no job."""
        if self._pid == os.getpid():
            with self._changed:
                self._linger = 0
                self._changed.notify_all()

    def _withdraw(self, job: Job[Any]) -> bool:
        with self._changed:
            queued = job in self._queue
            self._queue.pop(job, None)
        return queued

    def _work(self) -> None:
        while True:
            with self._changed:
                self._changed.wait_for(lambda: self._queue or not self._linger, self._linger)
                if not self._queue:
                    self._threads -= 1
                    return
                job, _ = self._queue.popitem(last=False)
                self._busy += 1
            job.run()
            with self._changed:
                self._busy -= 1  # first, so that the task's next call starts no other thread
            job.finish()
            del job  # it may hold the last reference to a store


class Threads:
    """The workers of one store. Each kind of call has its own, so that a backlog delays no other kind."""

    def __init__(self) -> None:
        self.reads = Workers(8)
        self.pace = Pace()
        self.local_reads = Workers(4)
        self.writes = Workers(32)  # concurrent writes share a sync
        self.watches = Workers(2)  # these calls never wait for the network
        self.renewals = Workers(4)
        self.waits = Workers(2)
        self.maintenance = Workers(2)
        self.closing = Workers(2)
        # An exclusive transaction must not queue behind the calls that wait for it.
        self.exclusive_begins = Workers(1)
        self.exclusive_commits = Workers(1)
        self._exclusive = 0  # the attempt of the one that is running
        self._before_writes: dict[Job[Any], int] = {}  # unfinished jobs, with the id of their process

    def order_before_writes(self, job: Job[Any]) -> None:
        self._before_writes[job] = os.getpid()
        job.when_done(lambda done: self._before_writes.pop(done, None))

    @contextlib.contextmanager
    def holding_task(self, attempt: int) -> Iterator[None]:
        """Dedicates this task, and those that it creates, to an exclusive transaction."""
        outer, inside = _attempts.current.get(), _inside.get()
        self._exclusive = attempt
        _attempts.current.set(attempt)
        _inside.set((*inside, attempt))
        try:
            yield
        finally:
            self._exclusive = 0
            _attempts.current.set(outer)  # reset() would raise if the collector closes the coroutine
            _inside.set(inside)

    def refuse_if_held(self, action: str) -> None:
        """The library cannot refuse a call that gets no worker, because all of them wait for the transaction."""
        if self._exclusive in _inside.get():
            raise _attempts.would_wait(action)

    async def await_turn(self) -> None:
        """Call before a write. Waits for canceled writes that continue, and for watches that are starting."""
        self.refuse_if_held("write through the Db")
        for job, pid in self._before_writes.copy().items():
            if not job.done and pid == os.getpid():
                await job.wait()

    async def write(self, call: Callable[[], T]) -> T:
        await self.await_turn()
        return await self.writes.run(call, self.order_before_writes)

    async def write_or_undo(self, call: Callable[[], T], undo: Callable[[T], object]) -> T:
        """If the task is canceled too late, passes the result to `undo`, before any later write."""
        undoing: list[Job[None]] = []

        def abandon(job: Job[T]) -> None:
            def clean_up() -> None:
                job.join()
                undo(job.result())

            undoing.append(self.writes.submit(clean_up))
            self.order_before_writes(undoing[0])

        await self.await_turn()
        try:
            return await self.writes.run(call, abandon)
        finally:
            if undoing:  # the task's next read, or a close, should not overtake it either
                with contextlib.suppress(asyncio.TimeoutError):
                    await asyncio.wait_for(undoing[0].wait(), _UNDO_WAIT_SECONDS)

    def retire(self) -> None:
        for workers in vars(self).values():
            if isinstance(workers, Workers):
                workers.retire()
