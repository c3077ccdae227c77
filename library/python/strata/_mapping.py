"""The keys under a prefix as a mapping, with str keys and encoded values."""
import collections.abc as abc
import contextlib
import copy
import functools
import itertools
import time
from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING, Any, Protocol, cast

from . import _json, _lock_keys, errors
from ._blocking import T
from ._item_changes import ItemChange, ItemChanges
from ._keep import HistoryGap
from ._keys import ALL_KEYS, ANYONE
from ._load import Chunk, batches, put_all
from ._native import Self
from ._operations import Compare, Put
from ._results import Change, Record
from ._times import Moment
from ._transaction import ATTEMPTS, Transaction, transact
from ._undo import Confirm, RevertResult, UndoResult
from ._units import Duration, Size, ttl_seconds
from ._view import View

if TYPE_CHECKING:
    from ._db import Db

MISSING: Any = object()


class Codec(Protocol):
    """Converts values. Modules such as json, orjson, msgpack and pickle are codecs."""

    def dumps(self, value: Any, /) -> bytes | str: ...

    def loads(self, data: bytes, /) -> Any: ...


class _Items(abc.ItemsView[str, Any]):
    _mapping: "FrozenMapping"

    def __iter__(self) -> Iterator[tuple[str, Any]]:
        return map(self._mapping._item, self._mapping._scan())


class _Values(abc.ValuesView[Any]):
    _mapping: "FrozenMapping"

    def __iter__(self) -> Iterator[Any]:
        return (value for _, value in self._mapping.items())

    def __contains__(self, value: object) -> bool:
        return value in iter(self)


class FrozenMapping(abc.Mapping[str, Any]):
    """A Mapping at one revision, from Mapping.view. Close it, or use `with`, so that compaction can free space."""

    def __init__(self, source: "Db | View | Transaction", prefix: bytes, codec: Codec) -> None:
        self._source = source
        self._prefix = prefix
        self._codec = codec

    def __repr__(self) -> str:
        return f"<strata.{type(self).__name__} {self._prefix.decode(errors='replace')!r}>"

    def __getitem__(self, key: str) -> Any:
        if (value := self.get(key, MISSING)) is MISSING:
            raise KeyError(key)
        return value

    def get(self, key: str, default: Any = None) -> Any:
        record = self._record(key)
        return self._codec.loads(record.value) if record else default

    def __contains__(self, key: object) -> bool:
        return self._record(cast(str, key)) is not None

    def __iter__(self) -> Iterator[str]:
        """In the order of the keys' UTF-8, at one revision."""
        return (self._key_of(record) for record in self._scan(keys_only=True))

    def __len__(self) -> int:
        if isinstance(self._source, Transaction):
            return sum(1 for _ in self._scan())
        return _lock_keys.count_items(self._source, self._prefix)

    def __bool__(self) -> bool:
        return _lock_keys.first_item(self._source, self._prefix) is not None

    def items(self) -> abc.ItemsView[str, Any]:
        return _Items(self)

    def values(self) -> abc.ValuesView[Any]:
        return _Values(self)

    def gaps(self) -> list[HistoryGap]:
        """Returns the stored keys that a view with skip_gaps leaves out."""
        return self._source.gaps(prefix=self._prefix) if isinstance(self._source, View) else []

    def close(self) -> None:
        """Releases a view's revision. Does nothing for a Mapping."""
        if isinstance(self._source, View):
            self._source.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def _stored(self, key: str) -> bytes:
        if not isinstance(key, str):
            raise TypeError(f"key must be a str, not {type(key).__name__}")
        return self._prefix + key.encode(errors="surrogateescape")

    def _key_of(self, record: Record) -> str:
        return record.key[len(self._prefix):].decode(errors="surrogateescape")

    def _item(self, record: Record) -> tuple[str, Any]:
        return self._key_of(record), self._codec.loads(record.value)

    def _record(self, key: str) -> Record | None:
        stored = self._stored(key)
        record = self._source.get(stored) if stored else None  # the store has no empty key
        return None if record is None or _lock_keys.is_lock(record) else record

    def _scan(self, keys_only: bool = False) -> Iterable[Record]:
        if isinstance(self._source, Transaction):
            return [record for record in self._source.range(prefix=self._prefix) if not _lock_keys.is_lock(record)]
        return _lock_keys.without_locks(self._source, self._source.iterator(prefix=self._prefix, keys_only=keys_only))


class Mapping(FrozenMapping, abc.MutableMapping[str, Any]):
    """From Db.mapping. Each call goes to the store, and is atomic, except update(), which writes in batches.

    A value that you read is a copy: after changing it, store it again, or use modify().
    """

    _source: "Db | Transaction"

    def __init__(self, db: "Db", prefix: str = "", *, codec: Codec | None = None, ttl: Duration | None = None) -> None:
        if not isinstance(prefix, str):
            raise TypeError(f"prefix must be a str, not {type(prefix).__name__}")
        if codec is not None and not (hasattr(codec, "dumps") and hasattr(codec, "loads")):
            raise TypeError(f"codec must have dumps() and loads(), as the module json has, not {codec!r}")
        super().__init__(db, prefix.encode(), cast(Codec, _json) if codec is None else codec)
        self._ttl = None if ttl is None else ttl_seconds(ttl)

    def __setitem__(self, key: str, value: Any) -> None:
        self.set(key, value)

    def set(self, key: str, value: Any, *, ttl: Duration | None = None) -> int | None:
        """Stores a value that expires after `ttl`, or else after the mapping's.

        Returns the revision; within a transaction None, and Db.commit has it.
        """
        return self._put(key, self._encode(value), ttl)

    def update(self, other: Any = (), /, **more: Any) -> None:
        """Like dict.update, in batches. After an error the mapping has the items up to some point."""
        for batch in self._batches(other, more):
            self._put_all(batch)

    def _batches(self, other: Any, more: dict[str, Any]) -> Iterator[Chunk]:
        items = other
        if isinstance(other, abc.Mapping):
            items = other.items()
        elif hasattr(other, "keys"):
            items = ((key, other[key]) for key in other.keys())
        return batches((self._stored(key), self._encode(value)) for key, value in itertools.chain(items, more.items()))

    def _put_all(self, batch: Chunk) -> None:
        if isinstance(self._source, Transaction):
            for key, data in batch:
                self._source.put(key, data, ttl=self._ttl)
        else:
            put_all(self._source.write, batch, self._ttl)

    def __delitem__(self, key: str) -> None:
        self.delete(key)

    def delete(self, key: str) -> int | None:
        """Like `del`, and returns the revision as set() does."""
        stored = self._stored(key)

        def remove(txn: Transaction) -> None:
            if not stored or (record := txn.get(stored)) is None or _lock_keys.is_lock(record):
                raise KeyError(key)
            txn.delete(stored)

        if not isinstance(source := self._source, Transaction):
            return transact(source, remove, ATTEMPTS)[1]
        source._atomically(functools.partial(remove, source))
        return None

    def pop(self, key: str, default: Any = MISSING) -> Any:
        def take(own: Mapping, txn: Transaction) -> Any:
            if default is not MISSING and key not in own:
                return default
            return own._take(txn, own._existing(key))[1]

        return self._atomically(take)

    def popitem(self) -> tuple[str, Any]:
        """Removes and returns the first item in key order."""
        return self._atomically(lambda own, txn: own._take_first(txn))[1]

    def setdefault(self, key: str, default: Any = None) -> Any:
        def ensure(own: Mapping, _: Transaction) -> Any:
            if (value := own.get(key, MISSING)) is not MISSING:
                return value
            own.set(key, default)
            return default

        return self._atomically(ensure)

    def clear(self) -> None:
        """Deletes all items. Locks under the prefix are not items, and stay."""
        self._atomically(lambda own, txn: txn._clear(own._prefix))

    def modify(self, key: str, function: Callable[[Any], Any], default: Any = None) -> Any:
        """Stores and returns function(value), or function(default) for a missing key. The key keeps its deadline.

        After a conflict it calls `function` again.
        """
        def replace(own: Mapping, txn: Transaction) -> Any:
            record = own._record(key)
            value = function(own._codec.loads(record.value) if record else copy.deepcopy(default))
            txn.put(own._stored(key), own._encode(value), keep_lease=bool(record), ttl=None if record else own._ttl)
            return value

        return self._atomically(replace)

    def increment(self, key: str, by: float = 1) -> Any:
        """Adds to a number, and returns the sum. A missing key counts as 0."""
        return self.modify(key, lambda number: number + by, 0)

    def view(self, revision: int = 0, *, at: Moment | None = None, skip_gaps: bool = False) -> FrozenMapping:
        """Returns the mapping at a revision, at a datetime, or a timedelta ago; by default as it is now."""
        past = self._db_for("views").view(revision, at=at, skip_gaps=skip_gaps)
        return FrozenMapping(past, self._prefix, self._codec)

    def history(self, key: str, *, revision: int | Moment = 0, limit: int = 0) -> list[ItemChange]:
        """Like Db.history, for one item."""
        changes = self._db_for("history").history(self._stored(key), revision=revision, limit=limit)
        return list(filter(None, map(self._item_change, changes)))

    def changes(self, *, after: int | Moment = 0, until: int | Moment = 0, previous: bool = False,
                reverse: bool = False, limit: int = 0, by: str | None = None, user: str | None = None,
                deleted: bool = False, keys_only: bool = False, skip_gaps: bool = False,
                page_token: str | None = None) -> ItemChanges:
        """Like Db.changes, for all items."""
        # Only the previous record tells the delete of a lock from that of an item.
        changes = self._db_for("changes").changes(
            prefix=self._prefix, after=after, until=until, previous=True, reverse=reverse, limit=limit, by=by,
            user=user, deleted=deleted, keys_only=keys_only, skip_gaps=skip_gaps, page_token=page_token)
        return ItemChanges(changes, lambda change: self._item_change(change, previous, keys_only))

    def _item_change(self, change: Change, previous: bool = False, keys_only: bool = False) -> ItemChange | None:
        def decoded(record: Record | None, wanted: bool) -> Any:
            if record is None or not wanted or keys_only:
                return None
            try:
                return self._codec.loads(record.value)
            except ValueError as error:
                raise ValueError(f"cannot decode {record.key!r} of revision {record.mod_revision}: {error}; "
                                 "the Db's own history() and changes() return the bytes") from error

        whole = change.previous if change.deleted and change.previous else change.record
        if _lock_keys.is_lock(whole._replace(value=b"unknown") if keys_only else whole):
            return None
        return ItemChange(self._key_of(change.record), decoded(change.record, not change.deleted), change.deleted,
                          decoded(change.previous, previous), change.revision, change.time, change.user, change.by,
                          change.expired)

    def _db_for(self, call: str) -> "Db":
        if isinstance(self._source, Transaction):
            raise TypeError(f"a mapping within a transaction has no {call}")
        return self._source

    def by(self, author: str) -> Self:
        """Returns the same mapping with an author for its writes, as in Db.by. A transaction has its Db's author."""
        if isinstance(self._source, Transaction):
            raise TypeError("a transaction has one author; name it with db.by(author).transact()")
        own = copy.copy(self)
        own._source = self._source.by(author)
        return own

    def revert(self, revision: int | None = None, *, made_by: str = ANYONE, user: str = ANYONE,
               after: int | Moment = 0, until: int | Moment = 0,
               skip_conflicts: bool = False, dry_run: bool = False, max_bytes: Size = 0) -> RevertResult:
        """Like Db.revert with the mapping's prefix. The result has the stored keys.

        A revision's other keys, such as an index, stay as they are, and the result's `partial` then lists it. If a
        revision may have changed an item that was deleted and purged since, this raises CompactedError.
        """
        revert = functools.partial(self._source.revert, revision, made_by=made_by, user=user, after=after, until=until,
                                   prefix=self._prefix, skip_conflicts=skip_conflicts, max_bytes=max_bytes)
        try:
            # The caller of Db.revert asks for a known part by passing a prefix. A mapping's caller has not, so the
            # plan is checked first. Only after a purge can that check fail.
            if dry_run or self._may_have_purged():
                plan = self._refuse_uncertain(revert(dry_run=True))
                if dry_run:
                    return plan
            return revert()
        except errors.CompactedError as error:
            error._text = f"{error}; if the remedy is a `prefix`, which a mapping does not take, pass one to Db.revert"
            raise

    def _may_have_purged(self) -> bool:
        store = self._source._store if isinstance(self._source, Transaction) else self._source
        try:
            return store.purged_revision() > 0
        except errors.UnimplementedError:
            return True

    def _refuse_uncertain(self, plan: RevertResult) -> RevertResult:
        if not plan.uncertain:
            return plan
        error = errors.CompactedError(
            f"cannot revert revision {plan.uncertain[0]}: it may also have changed an item that was deleted and "
            f"purged; to revert only the known part, set `prefix` to {self._prefix!r}")
        error.reason = "compacted"
        raise error

    def undo(self, to: int | Moment, *, key: str = ALL_KEYS, dry_run: bool = False, keep_new: bool = False,
             max_bytes: Size = 0, atomic: bool | None = None, confirm: Confirm | None = None) -> UndoResult:
        """Like Db.undo, for one item or all. The result has the stored keys and values."""
        undo = functools.partial(self._db_for("undo").undo, to, dry_run=dry_run, keep_new=keep_new,
                                 max_bytes=max_bytes, atomic=atomic, confirm=confirm)
        return undo(prefix=self._prefix) if key is ALL_KEYS else undo(key=self._stored(key))

    def within(self, txn: Transaction) -> Self:
        """Returns the same mapping as part of a transaction of its store."""
        if not isinstance(txn, Transaction):
            raise TypeError(f"txn must be a strata.Transaction, not {type(txn).__name__}")
        own = copy.copy(self)
        store = self._source._store if isinstance(self._source, Transaction) else self._source
        if store._author not in ("", txn._store._author):
            raise ValueError(f"a transaction has one author; name it with db.by({store._author!r}).transact()")
        own._source, own._prefix = txn, txn._local(self, store, store._prefix + self._prefix)
        return own

    def _encode(self, value: Any) -> bytes:
        data = self._codec.dumps(value)
        return data.encode() if isinstance(data, str) else data

    def _put(self, key: str, data: bytes, ttl: Duration | None) -> int | None:
        put = self._source.put(self._stored(key), data, ttl=self._ttl if ttl is None else ttl)
        return put.revision if put else None

    def _existing(self, key: str) -> Record:
        if (record := self._record(key)) is None:
            raise KeyError(key)
        return record

    def _take_first(self, txn: Transaction) -> tuple[Record, tuple[str, Any]]:
        if (record := _lock_keys.first_item(txn, self._prefix)) is None:
            raise KeyError("popitem(): the mapping is empty")
        return record, self._take(txn, record)

    def _put_back(self, record: Record, deleted: int) -> None:
        """Restores the record that the revision `deleted` has removed, unless the key exists again or has expired."""
        db, ttl = cast("Db", self._source), self._ttl
        with contextlib.suppress(errors.Error):  # it has been compacted, or the server has no deadlines
            past = db.get_with_deadline(record.key, revision=deleted - 1)
            ttl = past.deadline.timestamp() - time.time() if past and past.deadline else None
        if ttl is None or ttl > 0:
            db.txn([Compare(record.key, "version", "==", 0)],
                   [Put(record.key, record.value, lease=record.lease, ttl=ttl)])

    def _take(self, txn: Transaction, record: Record) -> tuple[str, Any]:
        item = self._item(record)  # first: a value that cannot be decoded stays
        txn.delete(record.key)
        return item

    def _atomically(self, function: Callable[["Mapping", Transaction], T]) -> T:
        if isinstance(source := self._source, Transaction):
            return source._atomically(functools.partial(function, self, source))
        return source.transact(lambda txn: function(self.within(txn), txn))
