"""The stores, views and leases of strata.aio. Each wraps its blocking counterpart."""
import asyncio
import contextlib
import copy
import functools
import inspect
import operator
import os
import time
import weakref
from collections.abc import AsyncGenerator, AsyncIterable, AsyncIterator, Awaitable, Callable, Coroutine, Iterable
from types import TracebackType
from typing import Any, Concatenate, ParamSpec, cast

from . import _attempts, _db, _lease, _load, _lock, _member, _view, errors
from ._aio_mapping import Mapping
from ._aio_opening import Opening
from ._aio_pace import QUICK_IN_A_ROW, READS_PER_TURN, SLOW_SECONDS
from ._aio_recipes import Election, Lock, Transaction, acquire, exclusively, transact
from ._aio_streams import Changes, Diff, Iterator, Poller, Watch
from ._aio_workers import Threads
from ._batch import Batch
from ._blocking import T, directly
from ._mapping import Codec
from ._member import Leadership
from ._native import Bytes, Self, Timeout, lib, to_bytes, to_seconds
from ._operations import Compare, Operation, Range, Txn
from ._results import Response, TxnResult
from ._times import Moment
from ._transaction import ATTEMPTS, put_edited, update_attempts
from ._undo import void_if_canceled
from ._units import LOCK_TTL, Duration, Size

P = ParamSpec("P")
Pairs = _load.Pairs | AsyncIterable[_load.Pair]

# A long wait returns its thread after this time, so that it can be canceled, and others get a turn.
_SLICE_SECONDS = 0.5
_SHORT_RANGE = 10  # records, whose values may be large


def _frozen(value: object) -> object:
    if isinstance(value, (bytearray, memoryview)):
        return bytes(value)
    if isinstance(value, list):
        return [bytes(each) if isinstance(each, (bytearray, memoryview)) else each for each in value]
    return copy.copy(value) if isinstance(value, Batch) else value


def _bind(function: Callable[..., T], /, *arguments: object, **keywords: object) -> Callable[[], T]:
    """Like partial(). After a cancellation the program may reuse its buffers and clear its batches."""
    return functools.partial(function, *map(_frozen, arguments), **{k: _frozen(v) for k, v in keywords.items()})


def _coroutine(method: Callable[Concatenate[Any, P], T],
               runner: Callable[[Threads], Any]) -> Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]:
    """Turns a method of a blocking class into a coroutine with the same arguments and help."""
    @functools.wraps(method)
    async def call(self: Any, /, *arguments: P.args, **keywords: P.kwargs) -> T:
        result: T = await runner(self._threads)(_bind(method, self._blocking, *arguments, **keywords))
        return result

    return call


def _short_read(method: Callable[Concatenate[Any, P], T], is_short: Callable[[dict[str, Any]], bool] = operator.not_
                ) -> Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]:
    """The same for a read that may run on the event loop. `is_short` gets the keyword arguments."""
    @functools.wraps(method)
    async def call(self: "_Reader", /, *arguments: P.args, **keywords: P.kwargs) -> T:
        pace = self._pace
        if pace is None or pace.pauses or not is_short(keywords):
            return await self._threads.reads.run(_bind(method, self._blocking, *arguments, **keywords))
        pace.turn -= 1
        if pace.wary or pace.turn <= 0:
            read: Callable[[], T] = _bind(pace.probe, _bind(method, self._blocking, *arguments, **keywords))
            pace.turn = READS_PER_TURN
            if not pace.wary:
                await asyncio.sleep(0)
            return await self._threads.reads.run(read) if pace.wary or pace.pauses else read()
        start = pace.clock()
        try:
            return method(self._blocking, *arguments, **keywords)
        finally:
            if pace.clock() - start > SLOW_SECONDS:
                pace.wary = QUICK_IN_A_ROW

    return call


def _is_short_range(keywords: dict[str, Any]) -> bool:
    """A sort, and a count in the past, may read the whole range."""
    limit = keywords.get("limit")
    return type(limit) is int and 0 < limit <= _SHORT_RANGE and "sort_by" not in keywords and "revision" not in keywords


_READ = operator.attrgetter("reads.run")
_WRITE = operator.attrgetter("write")
_MAINTAIN = operator.attrgetter("maintenance.run")


async def _chunks(pairs: Pairs) -> AsyncGenerator[list[tuple[bytes, bytes]], None]:
    if not isinstance(pairs, AsyncIterable):
        for chunk in _load.chunks(pairs):
            yield chunk
        return
    chunk, size = [], 0
    async for item in pairs:
        chunk.append(pair := _load.to_pair(item))
        size += 1 + len(pair[0]) + len(pair[1])
        if size >= _load.CHUNK_BYTES:
            yield chunk
            chunk, size = [], 0
    yield chunk


class _Reader:
    def __init__(self, blocking: _db.Db | _view.View, threads: Threads) -> None:
        self._blocking = blocking
        self._threads = threads
        self._pace = threads.pace if blocking._run is directly else None

    async def contains(self, key: Bytes) -> bool:
        """The blocking module's `key in db`."""
        return await self._contains(key)

    _contains = _short_read(_view.Reader.__contains__)

    def iterator(self, *, prefix: Bytes = b"", begin: Bytes | None = None, end: Bytes | None = None,
                 revision: int = 0, reverse: bool = False, keys_only: bool = False,
                 skip_gaps: bool = False) -> Iterator:
        """Iterates over a range at one revision, with `async for`. Later writes are not visible."""
        return Iterator(self._threads, self._threads.reads, _bind(
            self._blocking.iterator, prefix=prefix, begin=begin, end=end, revision=revision, reverse=reverse,
            keys_only=keys_only, skip_gaps=skip_gaps))

    async def close(self) -> None:
        """Closes the object, even if the task is canceled meanwhile. May be called again."""
        await self._threads.closing.complete(self._close)

    def _close(self) -> None:
        self._blocking.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()


class View(_Reader):
    """The store at one revision."""

    def __init__(self, blocking: _view.View, threads: Threads) -> None:
        super().__init__(blocking, threads)
        self.revision = blocking.revision

    get = _short_read(_view.View.get)
    range = _coroutine(_view.Reader.range, _READ)
    get_many = _coroutine(_view.View.get_many, _READ)
    gaps = _coroutine(_view.View.gaps, _READ)


class Lease:
    """In an `async with` block a thread of the library keeps the lease alive, and leaving the block revokes it."""

    def __init__(self, blocking: _lease.Lease, threads: Threads) -> None:
        self._blocking = blocking
        self._threads = threads
        self.id = blocking.id

    def __index__(self) -> int:
        return self.id

    def __repr__(self) -> str:
        return f"<strata.aio.Lease {self.id:x}>"

    @property
    def lost(self) -> bool:
        """Whether it is known to have ended, or this object has not renewed it within the TTL. Never blocks."""
        return self._blocking._may_have_ended()

    keep_alive = _coroutine(_lease.Lease.keep_alive, operator.attrgetter("renewals.run"))
    revoke = _coroutine(_lease.Lease.revoke, _WRITE)
    info = _coroutine(_lease.Lease.info, _READ)

    async def __aenter__(self) -> Self:
        try:
            self._blocking._start_renewing(await self._threads.renewals.create(
                self._blocking._new_renewer, lib.strata_free))
        except asyncio.CancelledError:
            self._threads.writes.submit(self._blocking.revoke)
            raise
        return self

    async def __aexit__(self, kind: type[BaseException] | None, exception: BaseException | None,
                        traceback: TracebackType | None) -> None:
        self._blocking._stop_renewing()
        try:
            await self._threads.await_turn()
        except asyncio.CancelledError:
            self._threads.writes.submit(self._blocking.revoke)
            raise
        await self._threads.writes.complete(lambda: self._blocking._revoke_after(exception))


class Db(_Reader):
    """strata.Db for asyncio. Any number of tasks may share it."""

    _blocking: _db.Db

    def __init__(self, blocking: _db.Db, threads: Threads) -> None:
        super().__init__(blocking, threads)
        self._poller: Poller | None = None
        # By event loop and key, as a lock works in only one loop.
        self._updating: weakref.WeakValueDictionary[object, asyncio.Lock] = weakref.WeakValueDictionary()

    def _close(self) -> None:
        try:
            self._blocking.close()
        finally:
            if self._poller:
                self._poller.close()
            self._threads.retire()

    def _get_poller(self) -> Poller:
        if self._poller is None or self._poller.pid != os.getpid():
            self._poller = Poller()
            if self._blocking._closed:
                self._poller.close()
        return self._poller

    get = _short_read(_db.Db.get)
    range = _short_read(_view.Reader.range, _is_short_range)
    get_many = _coroutine(_db.Db.get_many, _READ)
    get_with_deadline = _coroutine(_db.Db.get_with_deadline, _READ)
    deadlines = _coroutine(_db.Db.deadlines, _READ)
    revision_at = _coroutine(_db.Db.revision_at, _READ)
    history = _coroutine(_db.Db.history, _READ)
    revision = _coroutine(_db.Db.revision, _READ)
    stats = _coroutine(_db.Db.stats, _READ)
    archive_status = _coroutine(_db.Db.archive_status, _READ)
    refresh = _coroutine(_db.Db.refresh, _READ)
    put = _coroutine(_db.Db.put, _WRITE)
    delete = _coroutine(_db.Db.delete, _WRITE)
    write = _coroutine(_db.Db.write, _WRITE)
    revert = _coroutine(_db.Db.revert, _WRITE)
    undo = void_if_canceled(_coroutine(_db.Db.undo, _WRITE))
    compact = _coroutine(_db.Db.compact, _WRITE)
    snapshot = _coroutine(_db.Db.snapshot, _MAINTAIN)
    shrink = _coroutine(_db.Db.shrink, _MAINTAIN)
    erase_compacted = _coroutine(_db.Db.erase_compacted, _MAINTAIN)
    keep = _coroutine(_db.Db.keep, _WRITE)
    remove_keep_rule = _coroutine(_db.Db.remove_keep_rule, _WRITE)
    keep_rules = _coroutine(_db.Db.keep_rules, _READ)
    gaps = _coroutine(_db.Db.gaps, _READ)
    purge = _coroutine(_db.Db.purge, _MAINTAIN)
    purged_revision = _coroutine(_db.Db.purged_revision, _READ)

    def view(self, revision: int | Moment = 0, *, at: Moment | None = None, skip_gaps: bool = False) -> Opening[View]:
        """Returns the store at one revision, or `at` a time as in revision_at(), for several reads that must agree."""
        return Opening(self._threads.reads.create(
            lambda: View(self._blocking.view(revision, at=at, skip_gaps=skip_gaps), self._threads), View._close))

    def local_view(self) -> Opening[View]:
        """On a Member, returns its local copy, which needs no majority and may be stale. Otherwise like view()."""
        # Its reads get workers of their own, as the others may all be waiting for a majority.
        threads = copy.copy(self._threads)
        threads.reads = threads.local_reads
        return Opening(threads.reads.create(lambda: View(self._blocking.local_view(), threads), View._close))

    def changes(self, *, prefix: Bytes = b"", begin: Bytes | None = None, end: Bytes | None = None,
                after: int | Moment = 0, until: int | Moment = 0, previous: bool = False, reverse: bool = False,
                limit: int = 0, by: str | None = None, user: str | None = None, deleted: bool = False,
                keys_only: bool = False, skip_gaps: bool = False, page_token: str | None = None,
                component: Bytes = b"", skip_prefixes: Iterable[Bytes] = ()) -> Changes:
        """Like strata.Db.changes, with `async for`."""
        return Changes(self._threads, self._threads.reads, _bind(
            self._blocking.changes, prefix=prefix, begin=begin, end=end, after=after, until=until, previous=previous,
            reverse=reverse, limit=limit, by=by, user=user, deleted=deleted, keys_only=keys_only, skip_gaps=skip_gaps,
            page_token=page_token, component=component, skip_prefixes=skip_prefixes))

    def diff(self, since: int | Moment, until: int | Moment = 0, *, prefix: Bytes = b"", begin: Bytes | None = None,
             end: Bytes | None = None, rewritten: bool = False, skip_gaps: bool = False) -> Diff:
        """Like strata.Db.diff, with `async for`."""
        return Diff(self._threads, self._threads.reads, _bind(
            self._blocking.diff, since, until, prefix=prefix, begin=begin, end=end, rewritten=rewritten,
            skip_gaps=skip_gaps))

    def watch(self, key: Bytes | None = None, *, prefix: Bytes | None = None, begin: Bytes | None = None,
              end: Bytes | None = None, start_revision: int | Moment = 0, previous: bool = False, puts: bool = True,
              deletes: bool = True) -> Watch:
        """Watches a key or a range, with `async for`. It has started once `await` or `async with` returns it."""
        return Watch(self._threads, self._get_poller(), _bind(
            self._blocking.watch, key, prefix=prefix, begin=begin, end=end, start_revision=start_revision,
            previous=previous, puts=puts, deletes=deletes))

    @contextlib.asynccontextmanager
    async def batch(self, *, sync: bool | None = None) -> AsyncGenerator[Batch, None]:
        """A batch that is written at the end of the `async with` block, unless the block raises."""
        batch = Batch()
        yield batch
        batch.revision = await self.write(batch, sync=sync)

    async def load(self, pairs: Pairs, *, batch_puts: int = 0, batch_bytes: Size = 0) -> int:
        """Like strata.Db.load. `pairs` is read on the event loop, and may be asynchronous."""
        loader = self._blocking._new_loader(batch_puts, batch_bytes)
        with loader.reporting():
            async for chunk in _chunks(pairs):
                await self._threads.write(functools.partial(loader.put, chunk))
            return await self._threads.write(loader.finish)

    async def txn(self, when: Iterable[Compare] = (), then: Iterable[Operation] = (),
                  otherwise: Iterable[Operation] = ()) -> TxnResult:
        """Atomically runs `then` if every compare in `when` holds, and `otherwise` if not."""
        return cast(TxnResult, await self.execute(Txn(when, then, otherwise)))

    async def execute(self, operation: Operation) -> Response:
        """Runs one Put, Delete, Range or Txn, with any of its options."""
        call = _bind(self._blocking.execute, operation)
        return await (self._threads.reads.run(call) if isinstance(operation, Range) else self._threads.write(call))

    async def transact(self, function: Callable[[Transaction], Awaitable[T]], *, attempts: int = ATTEMPTS,
                       exclusive: bool = False) -> T:
        """Like strata.Db.transact, for a coroutine function."""
        return (await transact(self, function, attempts, exclusive=exclusive))[0]

    async def commit(self, function: Callable[[Transaction], Awaitable[T]], *,
                     attempts: int = ATTEMPTS, exclusive: bool = False) -> tuple[T, int | None]:
        """Like strata.Db.commit, for a coroutine function."""
        last: Transaction

        def attempt(txn: Transaction) -> Awaitable[T]:
            nonlocal last
            return function(last := txn)

        result, _ = await transact(self, attempt, attempts, exclusive=exclusive)
        return result, last._blocking._written or None

    def exclusive(self) -> contextlib.AbstractAsyncContextManager[Transaction]:
        """Like strata.Db.exclusive, with `async with`. The block must not wait for another task's write."""
        return exclusively(self)

    async def update(self, key: Bytes, edit: Callable[[bytes | None], Bytes | None | Awaitable[Bytes | None]], *,
                     attempts: int = ATTEMPTS) -> int | None:
        """Like strata.Db.update. `edit` runs on the event loop, and may be a coroutine function."""
        name = to_bytes(key, "key")

        async def replace(txn: Transaction) -> bool:
            current = await txn.get(name)
            edited = edit(current.value if current else None)
            value = await edited if inspect.isawaitable(edited) else edited
            return put_edited(txn._blocking, name, current, cast(Bytes | None, value))

        # Tasks take turns before they read, so that none of them calls `edit` in vain.
        # An update inside `edit` has another attempt, and so does not wait for its caller.
        turns = asyncio.get_running_loop(), name, _attempts.current.get()
        async with self._updating.setdefault(turns, asyncio.Lock()):
            changed, revision = await transact(self, replace, update_attempts(attempts))
        return revision if changed else None

    async def increment(self, key: Bytes, by: int = 1, *, ttl: Duration | None = None) -> int:
        """Like strata.Db.increment."""
        name = to_bytes(key, "key")
        return await self.transact(lambda txn: txn.increment(name, by, ttl=ttl))

    def by(self, author: str) -> "Db":
        """Like strata.Db.by."""
        authored = _Prefixed(self._blocking.by(author), self)
        authored._updating = self._updating
        return authored

    def prefixed(self, prefix: Bytes) -> "Db":
        """Returns a Db of the keys that start with `prefix`, without it. Closing it does not close this one."""
        return _Prefixed(self._blocking.prefixed(prefix), self)

    def mapping(self, prefix: str = "", *, codec: Codec | None = None, ttl: Duration | None = None) -> Mapping:
        """Like strata.Db.mapping."""
        return Mapping(self._blocking.mapping(prefix, codec=codec, ttl=ttl), self)

    def lock(self, name: _lock.Name, *, ttl: Duration = LOCK_TTL, timeout: Duration | None = None) -> Opening[Lock]:
        """Like strata.Db.lock. A canceled task leaves the queue."""
        return Opening(acquire(self, Lock, _bind(_lock.request, self._blocking, name, ttl), timeout))

    def campaign(self, name: _lock.Name, value: Bytes, *, ttl: Duration = LOCK_TTL,
                 timeout: Duration | None = None) -> Opening[Election]:
        """Like strata.Db.campaign. A canceled task leaves the queue."""
        return Opening(acquire(self, Election, _bind(_lock.nominate, self._blocking, name, value, ttl), timeout))

    leader = _coroutine(_db.Db.leader, _READ)

    async def leaders(self, name: _lock.Name) -> AsyncGenerator[_lock.Leader | None, None]:
        """Yields leader(name), and then each change. A slow reader may miss some, but never the latest."""
        async with self.watch(prefix=_lock.to_name(name) + b"/") as watch:
            yield (known := await self.leader(name))
            async for _ in watch:
                if (now := await self.leader(name)) != known:
                    yield (known := now)

    def lease(self, ttl: Duration, *, id: int = 0) -> Opening[Lease]:
        """Like strata.Db.lease."""
        self._threads.refuse_if_held("grant a lease")
        return Opening(self._threads.writes.create(
            lambda: Lease(self._blocking.lease(ttl, id=id), self._threads), lambda lease: lease._blocking.revoke()))

    def get_lease(self, id: int) -> Lease:
        """Returns the object for a lease id, without checking that the lease exists."""
        return Lease(self._blocking.get_lease(id), self._threads)

    async def leases(self) -> list[Lease]:
        return [Lease(each, self._threads) for each in await self._threads.reads.run(self._blocking.leases)]

    async def wait_archived(self, revision: int = 0, *, timeout: Timeout = None) -> None:
        """Like strata.Db.wait_archived."""
        deadline = time.monotonic() + to_seconds(timeout)
        # Revision 0 also covers changes to leases, but amid writes each slice would wait for a later revision.
        goal = revision or await self.revision()

        def wait(seconds: float) -> None:
            is_current = not revision and self._blocking.revision() == goal
            self._blocking.wait_archived(0 if is_current else goal, timeout=seconds)

        await self._wait(wait, deadline)

    async def _wait(self, wait: Callable[[float], T], deadline: float,
                    is_final: Callable[[T], bool] = lambda result: True) -> T:
        """Calls wait(seconds) until it has a final result, or until the deadline."""
        while True:
            end = min(deadline, time.monotonic() + _SLICE_SECONDS)
            try:
                result = await self._threads.waits.run(lambda: wait(end - time.monotonic()))
                if is_final(result) or end == deadline:
                    return result
            except errors.DeadlineExceededError:
                if end == deadline:
                    raise


class _Prefixed(Db):
    """Uses the threads of its parent."""

    def __init__(self, blocking: _db.Db, parent: Db) -> None:
        super().__init__(blocking, parent._threads)
        self._parent = parent

    def _close(self) -> None:
        self._blocking.close()

    def _get_poller(self) -> Poller:
        return self._parent._get_poller()


class Member(Db):
    """strata.Member for asyncio. Timeouts are in seconds; None is no limit."""

    _blocking: _member.Member

    @property
    def id(self) -> int:
        return self._blocking.id

    members = _coroutine(_member.Member.members, _READ)
    add_member = _coroutine(_member.Member.add_member, _WRITE)
    promote_learner = _coroutine(_member.Member.promote_learner, _WRITE)
    update_member = _coroutine(_member.Member.update_member, _WRITE)
    remove_member = _coroutine(_member.Member.remove_member, _WRITE)
    move_leader = _coroutine(_member.Member.move_leader, _WRITE)

    async def wait_ready(self, timeout: Timeout = None) -> None:
        """Waits until there is a leader and this member has caught up with it, or raises DeadlineExceededError."""
        await self._wait(self._blocking.wait_ready, time.monotonic() + to_seconds(timeout))

    async def leadership(self, known: Leadership | None = None, timeout: Timeout = None) -> Leadership:
        """Returns the leadership. With `known`, first waits until it differs from that, or for `timeout`."""
        if known is None:
            return await self._threads.watches.run(self._blocking.leadership)
        return await self._wait(functools.partial(self._blocking.leadership, known),
                                time.monotonic() + to_seconds(timeout), lambda now: now != known)

    def leadership_changes(self) -> AsyncIterator[Leadership]:
        """Yields the current leadership, and then each change. A slow reader may miss some, but never the latest."""
        return _LeadershipChanges(self)


class _LeadershipChanges(AsyncIterator[Leadership]):
    """Not a generator, which a canceled step would end."""

    def __init__(self, member: Member) -> None:
        self._member = member
        self._known: Leadership | None = None

    async def __anext__(self) -> Leadership:
        self._known = await self._member.leadership(self._known)
        return self._known
