"""The transactions and locks of strata.aio. A task that waits for its turn occupies no worker."""
import asyncio
import contextlib
import functools
import inspect
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterable
from types import TracebackType
from typing import TYPE_CHECKING, Any, SupportsIndex, TypeVar, cast

from . import _attempts, _lock, _transaction, errors
from ._aio_streams import Iterator, StepwiseIterator
from ._aio_workers import Job
from ._blocking import T
from ._keys import ANYONE
from ._native import Bytes, Self, check, lib, refuse_string, to_bytes
from ._operations import Compare
from ._results import Record
from ._times import Moment
from ._undo import RevertResult
from ._units import Duration, Size

if TYPE_CHECKING:
    from ._aio_db import Db

Held = TypeVar("Held", bound="Lock")

_CLOSE_CHECK_SECONDS = 2


class _Turn:
    """Waits until the store's poller reports a transaction or a lock."""

    def __init__(self, db: "Db", arm: Any, source: _transaction.Transaction | _lock.Lock) -> None:
        self._ready = asyncio.Event()
        self._store = db._blocking
        self._poller = db._get_poller()
        self._arm = functools.partial(arm, self._poller.handle, source._handle,
                                      self._poller.register(self, self._ready))

    async def wait(self, seconds: float) -> None:
        loop = asyncio.get_running_loop()
        deadline = loop.time() + seconds
        self._ready.clear()
        check(self._arm())
        timer: asyncio.TimerHandle

        def tick() -> None:
            nonlocal timer
            if loop.time() >= deadline or self._store._closed or not self._poller.close.alive:
                self._ready.set()
            else:
                timer = loop.call_later(min(deadline - loop.time(), _CLOSE_CHECK_SECONDS), tick)

        timer = loop.call_later(min(seconds, _CLOSE_CHECK_SECONDS), tick)
        try:
            await self._ready.wait()
        finally:
            timer.cancel()


def _in_background(db: "Db", close: Callable[[], object]) -> None:
    with contextlib.suppress(errors.ResourceExhaustedError):  # the collector then closes it
        db._threads.writes.submit(close)


class Transaction:
    """strata.Transaction for asyncio. Reads are coroutines. Writes are not, as they are only buffered."""

    def __init__(self, blocking: _transaction.Transaction, db: "Db") -> None:
        self._blocking = blocking
        self._threads = db._threads
        blocking._guard()  # its tasks use several threads

    async def get(self, key: Bytes) -> Record | None:
        return await self._threads.reads.run(functools.partial(self._blocking.get, to_bytes(key, "key")))

    async def get_many(self, keys: Iterable[Bytes]) -> list[Record | None]:
        refuse_string(keys, "keys")
        frozen = [to_bytes(key, "key") for key in keys]
        return await self._threads.reads.run(functools.partial(self._blocking.get_many, frozen))

    async def contains(self, key: Bytes) -> bool:
        return await self.get(key) is not None

    async def range(self, *, prefix: Bytes = b"", begin: Bytes | None = None, end: Bytes | None = None,
                    limit: int = 0, reverse: bool = False) -> list[Record]:
        return await self._threads.reads.run(functools.partial(
            self._blocking.range, prefix=prefix, begin=begin, end=end, limit=limit, reverse=reverse))

    def iterator(self, *, prefix: Bytes = b"", begin: Bytes | None = None, end: Bytes | None = None,
                 reverse: bool = False, keys_only: bool = False) -> Iterator:
        """Like strata.Transaction.iterator, with `async for`."""
        return StepwiseIterator(self._threads, self._threads.reads, functools.partial(
            self._blocking.iterator, prefix=to_bytes(prefix, "prefix"),
            begin=None if begin is None else to_bytes(begin, "begin"),
            end=None if end is None else to_bytes(end, "end"), reverse=reverse, keys_only=keys_only))

    async def increment(self, key: Bytes, by: int = 1, *, ttl: Duration | None = None) -> int:
        return await self._threads.reads.run(
            functools.partial(self._blocking.increment, to_bytes(key, "key"), by, ttl=ttl))

    async def revert(self, revision: int | None = None, *, made_by: str = ANYONE, user: str = ANYONE,
                     after: int | Moment = 0, until: int | Moment = 0, prefix: Bytes | None = None,
                     skip_conflicts: bool = False, dry_run: bool = False, max_bytes: Size = 0) -> RevertResult:
        return await self._threads.reads.run(lambda: self._blocking.revert(
            revision, made_by=made_by, user=user, after=after, until=until, prefix=prefix,
            skip_conflicts=skip_conflicts, dry_run=dry_run, max_bytes=max_bytes))

    def put(self, key: Bytes, value: Bytes, *, lease: SupportsIndex | None = None, ttl: Duration | None = None,
            keep_lease: bool = False) -> None:
        self._blocking.put(key, value, lease=lease, ttl=ttl, keep_lease=keep_lease)

    def delete(self, key: Bytes | None = None, *, prefix: Bytes | None = None, begin: Bytes | None = None,
               end: Bytes | None = None) -> None:
        self._blocking.delete(key, prefix=prefix, begin=begin, end=end)

    def require(self, condition: Compare | _transaction.Fence) -> None:
        self._blocking.require(condition)


async def _call(function: Callable[[Transaction], Awaitable[T]], txn: Transaction) -> T:
    called = function(txn)
    # A function that only writes has nothing to await.
    result: T = await called if inspect.isawaitable(called) else cast(T, called)
    return result


def _end_turn(begun: Job[_transaction.Transaction]) -> None:
    if not begun.failed:
        begun.result().close()


@contextlib.asynccontextmanager
async def exclusively(db: "Db") -> AsyncGenerator[Transaction, None]:
    threads = db._threads
    _transaction.refuse_gevent()
    threads.refuse_if_held("begin another one")
    await threads.await_turn()
    with threads.pace.paused(), await threads.exclusive_begins.run(
            lambda: _transaction.Transaction(db._blocking)._begin(1, exclusive=True),
            lambda begun: begun.when_done(_end_turn)) as txn:
        with threads.holding_task(txn._begin_attempt()):
            yield Transaction(txn, db)
        await threads.exclusive_commits.run(functools.partial(_commit_attempt, txn), threads.order_before_writes)


def _commit_attempt(txn: _transaction.Transaction) -> Any:
    txn._end_attempt()
    return txn._commit()


async def transact(db: "Db", function: Callable[[Transaction], Awaitable[T]], attempts: int,
                   undo: Callable[[T, int], object] | None = None, exclusive: bool = False) -> tuple[T, int]:
    """Like _transaction.transact. `undo` gets both results if the task is canceled, but the commit succeeds."""
    result: T
    if exclusive:
        async with exclusively(db) as only:
            result = await _call(function, only)
        return result, only._blocking._written
    txn, turn = _transaction.Transaction(db._blocking)._begin(attempts), None
    try_commit = functools.partial(_commit_attempt, txn)

    def undo_commit(done: Any) -> None:
        state, revision, _ = done
        if undo is not None and state == lib.STRATA_COMMITTED:
            undo(result, revision)

    def send() -> Awaitable[Any]:
        return db._threads.write(try_commit) if undo is None else db._threads.write_or_undo(try_commit, undo_commit)

    try:
        while True:
            attempt, outer = txn._begin_attempt(), _attempts.current.get()
            _attempts.current.set(attempt)
            try:
                result = await _call(function, Transaction(txn, db))
            except Exception:
                if not txn._outdated:
                    raise
            finally:
                _attempts.current.set(outer)  # reset() would raise if the collector closes the coroutine
            state, revision, pause_ms = await send()
            while state == lib.STRATA_WAITING:
                turn = turn or _Turn(db, lib.strata_poller_arm_transaction, txn)
                await turn.wait(pause_ms / 1000)
                state, revision, pause_ms = await send()
            if state == lib.STRATA_COMMITTED:
                txn.close()
                return result, revision
    finally:
        if not txn._closed:
            txn._closed = True
            _in_background(db, txn.close)


async def transact_on_worker(db: "Db", function: Callable[[_transaction.Transaction], T],
                             undo: Callable[[T, int], object] | None = None) -> T:
    def attempt(txn: Transaction) -> Awaitable[T]:
        return db._threads.reads.run(lambda: function(txn._blocking))

    return (await transact(db, attempt, _transaction.ATTEMPTS, undo=undo))[0]


class Lock:
    """strata.Lock for asyncio. It is released at the end of `async with`, even if the task is canceled."""

    def __init__(self, blocking: _lock.Lock, db: "Db") -> None:
        self._blocking = blocking
        self._threads = db._threads
        self.key, self.token, self._stored_key = blocking.key, blocking.token, blocking._stored_key
        self._store = blocking._store

    def __repr__(self) -> str:
        return f"<strata.aio.{type(self).__name__} {self._blocking._name!r}>"

    @property
    def lost(self) -> bool:
        """Whether it has been released, its key was seen deleted, or its lease may have expired. Never blocks."""
        return self._blocking.lost

    def still_held(self) -> Compare:
        return self._blocking.still_held()

    async def release(self) -> None:
        await self.__aexit__(None, None, None)

    close = release

    async def __aenter__(self) -> Self:
        self._blocking.__enter__()
        return self

    async def __aexit__(self, kind: type[BaseException] | None, exception: BaseException | None,
                        traceback: TracebackType | None) -> None:
        async def release() -> None:
            await self._threads.await_turn()  # a canceled write of the block must not follow the release
            await self._threads.writes.complete(lambda: self._blocking._close_after(exception))

        await asyncio.shield(release())


class Election(Lock):
    """strata.Election for asyncio."""

    _blocking: _lock.Election

    async def proclaim(self, value: Bytes) -> None:
        await self._threads.write(functools.partial(self._blocking.proclaim, to_bytes(value, "value")))

    resign = Lock.release


async def acquire(db: "Db", kind: type[Held], request: Callable[..., _lock.Lock], timeout: Duration | None) -> Held:
    db._threads.refuse_if_held("wait for a lock")
    limit, loop, turn = _lock.to_limit(timeout), asyncio.get_running_loop(), None
    lock = await db._threads.writes.create(functools.partial(request, limit), _lock.Lock.close)
    deadline = loop.time() + limit
    try:
        while not lock._poll():
            if loop.time() >= deadline:
                await db._threads.writes.complete(lock.close)
                raise lock._timed_out(limit)
            turn = turn or _Turn(db, lib.strata_poller_arm_lock, lock)
            await turn.wait(deadline - loop.time())
    except BaseException:
        _in_background(db, lock.close)
        raise
    return kind(lock, db)
