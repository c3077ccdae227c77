"""The iterators and watches of strata.aio. A canceled step loses nothing: the next one takes over its job."""
import asyncio
import collections
import contextlib
import functools
import itertools
import math
import os
import weakref
from collections.abc import Callable, Generator, Iterable
from typing import Any, Generic, TypeVar, cast

from . import _core, _iterators, errors
from ._aio_workers import Job, Threads, Workers, call_soon
from ._blocking import start_thread
from ._keep import HistoryGap
from ._native import Bytes, Self, Timeout, check, ffi, lib, output, owned, to_bytes, to_seconds
from ._resource import Resource
from ._results import Change, KeyDiff, Record

Source = TypeVar("Source", bound=Resource)
Item = TypeVar("Item", bound=Record | Change | KeyDiff)

_PAGE_BYTES = 1 << 20


def _size(item: Record | Change | KeyDiff) -> int:
    if isinstance(item, Record):
        return len(item.key) + len(item.value)
    records = (item.record, item.previous) if isinstance(item, Change) else (item.before, item.after)
    return sum(_size(record) for record in records if record)


def _page(items: Iterable[Item], limit: int) -> list[Item | Exception]:
    """An error follows the items that were read before it."""
    page: list[Item | Exception] = []
    size = 0
    try:
        for item in itertools.islice(items, limit):
            page.append(item)
            size += _size(item)
            if size >= _PAGE_BYTES:
                break
    except (errors.Error, MemoryError) as error:
        page.append(error)
    return page


class _Stream(Generic[Source, Item]):
    """Starts when it is created, before any later write through the same Db. Await it to wait for the start."""

    def __init__(self, threads: Threads, workers: Workers, create: Callable[[], Source]) -> None:
        self._threads = threads
        self._workers = workers
        self._items: collections.deque[Item | Exception] = collections.deque()
        self._reading: Job[list[Item | Exception]] | None = None
        self._limit = _core.FIRST_PAGE
        self._closed = False
        self._creation = threads.reads.submit(create)
        threads.order_before_writes(self._creation)

    @property
    def _source(self) -> Source:
        if not self._creation.done:
            raise errors.FailedPreconditionError(f"the {type(self).__name__} has not started yet; await it first")
        return self._creation.result()

    def __await__(self) -> Generator[Any, None, Self]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Self:
        if not self._creation.done:
            await self._creation.wait()
        self._creation.result()
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Item:
        while not self._items:
            if not await self._fill():
                raise StopAsyncIteration
        return self._take()

    async def close(self) -> None:
        """Releases the object. May be called again."""
        self._closed = True
        self._items.clear()
        if self._creation.done:
            await self._threads.closing.complete(self._release)
        else:
            self._threads.reads.submit(self._release)  # the start may be waiting for a cluster

    async def aclose(self) -> None:
        """The same, for contextlib.aclosing."""
        await self.close()

    def _reader(self) -> Callable[[], list[Item | Exception]]:
        """Returns the call with which a worker reads the next page."""
        source, limit = cast(Iterable[Item], self._source), self._limit
        return lambda: _page(source, limit)

    def _take(self) -> Item:
        item = self._items.popleft()
        if isinstance(item, Exception):
            raise item
        return item

    def _release(self) -> None:
        self._creation.join()
        if not self._creation.failed:
            self._source.close()

    def _check_open(self) -> None:
        if self._closed:
            raise errors.ClosedError(f"the {type(self).__name__} is closed")

    async def _fill(self) -> bool:
        """Reads one page, and returns whether it had items. Another task may have taken them."""
        await self
        self._check_open()
        job = self._reading = self._reading or self._workers.submit(self._reader())
        await job.wait()
        self._check_open()
        if self._reading is job:
            self._reading = None
            self._items.extend(job.result())
            self._limit = min(2 * self._limit, _core.LARGEST_PAGE)
        return bool(job.result())


class Iterator(_Stream[_iterators.Iterator, Record]):
    """Yields records in key order, at one revision, in bounded memory."""

    @property
    def revision(self) -> int:
        return self._source.revision

    async def gaps(self) -> list[HistoryGap]:
        """After the loop, returns the keys that skip_gaps has left out."""
        await self
        return await self._workers.run(self._source.gaps)

    async def seek(self, key: Bytes) -> Self:
        """Continues at the first key >= `key`; in reverse, at the last key <= `key`. Returns the iterator."""
        target = to_bytes(key, "key")
        await self
        while self._reading and not self._reading.done:
            await self._reading.wait()
        self._check_open()
        self._reading = self._seek(self._source, target)
        self._items.clear()
        self._limit = _core.FIRST_PAGE
        return self

    def _seek(self, source: _iterators.Iterator, key: bytes) -> Job[list[Record | Exception]] | None:
        return self._workers.submit(lambda: _page(source.seek(key), _core.FIRST_PAGE))


class StepwiseIterator(Iterator):
    """A transaction's iterator. A page that was read ahead would hide later writes."""

    def _reader(self) -> Callable[[], list[Record | Exception]]:
        source = self._source
        return lambda: _page(source, 1)

    def _seek(self, source: _iterators.Iterator, key: bytes) -> None:
        source.seek(key)  # it only notes the key


class Changes(_Stream[_iterators.Changes, Change]):
    """Yields past changes up to revision `until`, oldest first or in reverse."""

    @property
    def until(self) -> int:
        return self._source.until

    @property
    def next_page_token(self) -> str | None:
        """As in strata.Changes."""
        if self._items:
            raise errors.FailedPreconditionError("read to the end before you ask for the page token")
        return self._source.next_page_token

    async def gaps(self) -> list[HistoryGap]:
        """After the loop, returns the keys that skip_gaps has left out."""
        await self
        return await self._workers.run(self._source.gaps)


class Diff(_Stream[_iterators.Diff, KeyDiff]):
    """Yields the keys that differ between the revisions `since` and `until`, in key order, in bounded memory."""

    @property
    def since(self) -> int:
        return self._source.since

    @property
    def until(self) -> int:
        return self._source.until

    async def gaps(self) -> list[HistoryGap]:
        """After the loop, returns the keys that skip_gaps has left out."""
        await self
        return await self._workers.run(self._source.gaps)


_Waiting = dict[int, tuple[asyncio.AbstractEventLoop, asyncio.Event]]


def _poll(poller: Any, waiting: _Waiting) -> None:
    tags = ffi.new("uint64_t[]", _core.LARGEST_PAGE)
    with contextlib.suppress(errors.CanceledError, errors.InvalidArgumentError):  # the poller was freed
        while True:
            count = output("size_t", lib.strata_poller_wait, poller, -1, tags, len(tags))
            _wake(waiting, tags[0:count])
    _wake(waiting, waiting.copy())


def _wake(waiting: _Waiting, tags: Iterable[int]) -> None:
    events = collections.defaultdict(list)
    for loop, event in filter(None, map(waiting.get, tags)):
        events[loop].append(event)
    for loop, ready in events.items():
        call_soon(loop, _set_all, ready)


def _set_all(events: list[asyncio.Event]) -> None:
    for event in events:
        event.set()


class Poller:
    """The one thread that waits for all watches of a store."""

    def __init__(self) -> None:
        self.pid = os.getpid()
        self.handle = owned("strata_poller", lib.strata_poller_new)
        self._waiting: _Waiting = {}
        self._tags = itertools.count()
        start_thread("strata-poller", functools.partial(_poll, self.handle, self._waiting))
        self.close = weakref.finalize(self, lib.strata_free, self.handle)

    def register(self, watch: object, ready: asyncio.Event) -> int:
        """Returns the tag that sets `ready`, for as long as `watch` exists."""
        tag = next(self._tags)
        self._waiting[tag] = asyncio.get_running_loop(), ready
        weakref.finalize(watch, self._waiting.pop, tag)
        return tag


class Watch(_Stream[_iterators.Watch, Change]):
    """Yields changes as they happen. Any task may close it, which ends a loop over it."""

    def __init__(self, threads: Threads, poller: Poller, create: Callable[[], _iterators.Watch]) -> None:
        self._poller = poller
        self._ready = asyncio.Event()  # the watch is worth reading again
        self._tag = poller.register(self, self._ready)
        super().__init__(threads, threads.watches, create)

    async def __anext__(self) -> Change:
        try:
            while (change := await self.poll()) is None:
                pass
        except errors.ClosedError:
            if self._closed:
                raise StopAsyncIteration from None
            raise
        return change

    async def poll(self, timeout: Timeout = None) -> Change | None:
        """Returns the next change, or None after `timeout` seconds."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + to_seconds(timeout)
        while not self._items:
            is_stale = self._reading is not None and self._reading.done  # a canceled step has left it
            if await self._fill() or (is_stale and self._ready.is_set()):
                continue
            if loop.time() >= deadline:
                return None
            timer = loop.call_at(deadline, self._ready.set) if deadline < math.inf else None
            try:
                await self._ready.wait()
            finally:
                if timer:
                    timer.cancel()
        return self._take()

    async def close(self) -> None:
        self._ready.set()
        await super().close()

    def _reader(self) -> Callable[[], list[Change | Exception]]:
        source, poller, tag = self._source, self._poller.handle, self._tag
        self._ready.clear()

        def read() -> list[Change | Exception]:
            page = _page(iter(lambda: source.poll(0), None), _core.LARGEST_PAGE)
            if not page:
                check(lib.strata_poller_arm(poller, source._handle, tag))
            return page

        return read
