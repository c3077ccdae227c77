"""The mapping of strata.aio."""
import functools
from collections.abc import AsyncIterator, Callable
from typing import TYPE_CHECKING, Any

from . import _lock_keys, _mapping, _transaction
from ._aio_opening import Opening
from ._aio_recipes import Transaction, transact_on_worker
from ._aio_streams import Changes, Iterator
from ._blocking import T
from ._item_changes import Decode, ItemChange
from ._keep import HistoryGap
from ._keys import ALL_KEYS, ANYONE
from ._native import Self
from ._results import Record
from ._times import Moment
from ._undo import Confirm, RevertResult, UndoResult, void_if_canceled
from ._units import Duration, Size

if TYPE_CHECKING:
    from ._aio_db import Db


class ItemChanges(AsyncIterator[ItemChange]):
    """strata.ItemChanges for asyncio."""

    def __init__(self, changes: Changes, decode: Decode) -> None:
        self._changes, self._decode = changes, decode

    async def __anext__(self) -> ItemChange:
        while (item := self._decode(await anext(self._changes))) is None:
            pass
        return item

    @property
    def until(self) -> int:
        return self._changes.until

    @property
    def next_page_token(self) -> str | None:
        return self._changes.next_page_token

    async def gaps(self) -> list[HistoryGap]:
        return await self._changes.gaps()

    async def close(self) -> None:
        await self._changes.close()

    async def __aenter__(self) -> Self:
        await self._changes
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()


class FrozenMapping:
    """strata.FrozenMapping for asyncio, with coroutines in place of operators."""

    def __init__(self, blocking: _mapping.FrozenMapping, db: "Db") -> None:
        self._blocking = blocking
        self._db = db
        self._read = db._threads.reads.run

    async def get(self, key: str, default: Any = None) -> Any:
        return await self._read(lambda: self._blocking.get(key, default))

    async def contains(self, key: str) -> bool:
        return await self._read(lambda: key in self._blocking)

    async def count(self) -> int:
        return await self._read(self._blocking.__len__)

    async def gaps(self) -> list[HistoryGap]:
        return await self._read(self._blocking.gaps)

    def keys(self) -> AsyncIterator[str]:
        return self._scan(self._blocking._key_of, keys_only=True)

    __aiter__ = keys

    def values(self) -> AsyncIterator[Any]:
        return self._scan(lambda record: self._blocking._item(record)[1])

    def items(self) -> AsyncIterator[tuple[str, Any]]:
        return self._scan(self._blocking._item)

    async def close(self) -> None:
        await self._db._threads.closing.complete(self._blocking.close)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

    async def _scan(self, convert: Callable[[Record], T], keys_only: bool = False) -> AsyncIterator[T]:
        source, prefix, threads = self._blocking._source, self._blocking._prefix, self._db._threads
        if isinstance(source, _transaction.Transaction):
            for record in await self._read(self._blocking._scan):
                yield convert(record)
            return
        reader = source
        async with Iterator(threads, threads.reads,
                            lambda: reader.iterator(prefix=prefix, keys_only=keys_only)) as records:
            async for record in records:
                if _lock_keys.is_lock(record) and await self._read(
                        functools.partial(_lock_keys.is_lock_in, reader, record.key, record.lease)):
                    continue
                yield convert(record)


class Mapping(FrozenMapping):
    """strata.Mapping for asyncio. All of its reads and writes are coroutines, also within a transaction."""

    _blocking: _mapping.Mapping

    async def set(self, key: str, value: Any, *, ttl: Duration | None = None) -> int | None:
        data = self._blocking._encode(value)  # now: the task may change the value after a cancellation
        return await self._db._threads.write(lambda: self._blocking._put(key, data, ttl))

    async def delete(self, key: str) -> int | None:
        """Raises KeyError if the key does not exist."""
        if isinstance(self._blocking._source, _transaction.Transaction):
            return await self._read(lambda: self._blocking.delete(key))
        return (await self._db.commit(lambda txn: self.within(txn).delete(key)))[1]

    async def pop(self, key: str, default: Any = _mapping.MISSING) -> Any:
        return await self._atomically(lambda own: own.pop(key, default))

    async def popitem(self) -> tuple[str, Any]:
        """If the task is canceled, an item that it has removed is put back."""
        own = self._blocking
        if isinstance(own._source, _transaction.Transaction):
            return await self._read(own.popitem)

        def put_back(taken: tuple[Record, tuple[str, Any]], revision: int) -> None:
            own._put_back(taken[0], revision)

        _, item = await transact_on_worker(self._db, lambda txn: own.within(txn)._take_first(txn), put_back)
        return item

    async def setdefault(self, key: str, default: Any = None) -> Any:
        return await self._atomically(lambda own: own.setdefault(key, default))

    async def update(self, other: Any = (), /, **more: Any) -> None:
        for batch in self._blocking._batches(dict(other), more):  # a copy: other tasks may change `other`
            await self._db._threads.write(functools.partial(self._blocking._put_all, batch))

    async def clear(self) -> None:
        await self._atomically(_mapping.Mapping.clear)

    async def modify(self, key: str, function: Callable[[Any], Any], default: Any = None) -> Any:
        """`function` is not a coroutine function, and runs on a worker."""
        return await self._atomically(lambda own: own.modify(key, function, default))

    async def increment(self, key: str, by: float = 1) -> Any:
        return await self._atomically(lambda own: own.increment(key, by))

    def view(self, revision: int = 0, *, at: Moment | None = None, skip_gaps: bool = False) -> Opening[FrozenMapping]:
        return Opening(self._db._threads.reads.create(
            lambda: FrozenMapping(self._blocking.view(revision, at=at, skip_gaps=skip_gaps), self._db),
            lambda past: past._blocking.close()))

    async def history(self, key: str, *, revision: int | Moment = 0, limit: int = 0) -> list[ItemChange]:
        return await self._read(lambda: self._blocking.history(key, revision=revision, limit=limit))

    def changes(self, *, after: int | Moment = 0, until: int | Moment = 0, previous: bool = False,
                reverse: bool = False, limit: int = 0, by: str | None = None, user: str | None = None,
                deleted: bool = False, keys_only: bool = False, skip_gaps: bool = False,
                page_token: str | None = None) -> ItemChanges:
        own = self._blocking
        own._db_for("changes")
        changes = self._db.changes(
            prefix=own._prefix, after=after, until=until, previous=True, reverse=reverse, limit=limit, by=by,
            user=user, deleted=deleted, keys_only=keys_only, skip_gaps=skip_gaps, page_token=page_token)
        return ItemChanges(changes, lambda change: own._item_change(change, previous, keys_only))

    def by(self, author: str) -> "Mapping":
        return Mapping(self._blocking.by(author), self._db.by(author))

    async def revert(self, revision: int | None = None, *, made_by: str = ANYONE, user: str = ANYONE,
                     after: int | Moment = 0, until: int | Moment = 0,
                     skip_conflicts: bool = False, dry_run: bool = False, max_bytes: Size = 0) -> RevertResult:
        def call() -> RevertResult:
            return self._blocking.revert(revision, made_by=made_by, user=user, after=after, until=until,
                                         skip_conflicts=skip_conflicts, dry_run=dry_run, max_bytes=max_bytes)

        if isinstance(self._blocking._source, _transaction.Transaction):
            return await self._read(call)
        return await self._db._threads.write(call)

    @void_if_canceled
    async def undo(self, to: int | Moment, *, key: str = ALL_KEYS, dry_run: bool = False, keep_new: bool = False,
                   max_bytes: Size = 0, atomic: bool | None = None, confirm: Confirm | None = None) -> UndoResult:
        return await self._db._threads.write(lambda: self._blocking.undo(
            to, key=key, dry_run=dry_run, keep_new=keep_new, max_bytes=max_bytes, atomic=atomic, confirm=confirm))

    def within(self, txn: Transaction) -> "Mapping":
        if not isinstance(txn, Transaction):
            raise TypeError(f"txn must be a strata.aio.Transaction, not {type(txn).__name__}")
        return Mapping(self._blocking.within(txn._blocking), self._db)

    async def _atomically(self, function: Callable[[_mapping.Mapping], T]) -> T:
        if isinstance(self._blocking._source, _transaction.Transaction):
            return await self._read(lambda: function(self._blocking))
        return await transact_on_worker(self._db, lambda txn: function(self._blocking.within(txn)))
