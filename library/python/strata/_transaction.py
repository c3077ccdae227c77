"""Transactions that read, decide and write. The library validates them, and decides whose turn it is."""
import contextlib
import functools
import sys
import threading
import time
import types
from collections.abc import Callable, Generator, Iterable
from typing import TYPE_CHECKING, Protocol, SupportsIndex

from . import _attempts, _core, _rare, errors
from ._blocking import T, gevent_hub, in_slices
from ._identity import same_store
from ._iterators import Iterator
from ._keys import ANYONE, Scan
from ._native import Bytes, Self, address, c_bytes, check, ffi, lib, output, to_int
from ._operations import Compare, to_flags
from ._resource import Part
from ._responses import many_records
from ._results import Record
from ._times import Moment
from ._units import Duration, Size

if TYPE_CHECKING:
    from ._db import Db
    from ._undo import RevertResult

ATTEMPTS = 1000
_COMMITTED, _WAITING = lib.STRATA_COMMITTED, lib.STRATA_WAITING


class Fence(Protocol):
    """A Lock or an Election, of strata or strata.aio."""

    @property
    def token(self) -> int: ...

    @property
    def _stored_key(self) -> bytes: ...

    @property
    def _store(self) -> "Db": ...


class TransactionIterator(Iterator):
    _store: "Transaction"

    def _step(self, call: Callable[[], T]) -> T:
        if self._store._closed:
            raise errors.ClosedError("the iterator's transaction has ended")
        return self._store._read(call)


class Transaction(_core.Transaction, Part):
    """What the function of Db.transact gets. It reads one revision and its own writes, which are buffered."""

    _ctype = "strata_transaction*"
    _iterator_type = TransactionIterator  # for _core
    _store: "Db"
    _past_attempts: frozenset[int] = frozenset()

    def __init__(self, store: "Db") -> None:
        self._store, self._run = store, store._run

    def _begin(self, attempts: int, exclusive: bool = False) -> Self:
        if attempts is not ATTEMPTS:
            if to_int(attempts, "attempts") < 1:
                raise errors.InvalidArgumentError(f"attempts must be at least 1, not {attempts}")
            attempts = min(attempts, 2**31 - 1)
        self._open(self._store, attempts, exclusive)
        return self

    def get(self, key: Bytes) -> Record | None:
        """Returns the key's record, or None. A record that this transaction has put has no revisions yet."""
        return self._get(key)

    def get_many(self, keys: Iterable[Bytes]) -> list[Record | None]:
        """Like a get() for each key; see Db.get_many."""
        return many_records(self._read, lib.strata_transaction_get_many, self._handle, keys)

    def __contains__(self, key: Bytes) -> bool:
        return self.get(key) is not None

    def range(self, *, prefix: Bytes = b"", begin: Bytes | None = None, end: Bytes | None = None, limit: int = 0,
              reverse: bool = False) -> list[Record]:
        """Reads a range. Adding, changing or deleting one of its keys, up to `limit`, is a conflict."""
        return self._range(None, prefix, begin, end, limit, reverse)

    def iterator(self, *, prefix: Bytes = b"", begin: Bytes | None = None, end: Bytes | None = None,
                 reverse: bool = False, keys_only: bool = False) -> Iterator:
        """Like Db.iterator, but each step sees the transaction's writes so far. It fails once the attempt has ended."""
        scan = Scan(prefix, begin, end, 0, to_flags(keys_only=keys_only))
        return self._read(lambda: _core.stepwise_iterator(self, address(
            output("strata_iterator*", lib.strata_transaction_iterator, self._handle, scan.pointer)), reverse))

    def put(self, key: Bytes, value: Bytes, *, lease: SupportsIndex | None = None, ttl: Duration | None = None,
            keep_lease: bool = False) -> None:
        """With keep_lease, the key must exist, and keeps its lease and its deadline."""
        self._put(key, value, lease, ttl, keep_lease)

    def delete(self, key: Bytes | None = None, *, prefix: Bytes | None = None, begin: Bytes | None = None,
               end: Bytes | None = None) -> None:
        """Deletes a key or a range."""
        self._delete(key, prefix, begin, end)

    def increment(self, key: Bytes, by: int = 1, *, ttl: Duration | None = None) -> int:
        """Like Db.increment."""
        return self._increment(key, by, ttl)

    def revert(self, revision: int | None = None, *, made_by: str = ANYONE, user: str = ANYONE,
               after: int | Moment = 0, until: int | Moment = 0, prefix: Bytes | None = None,
               skip_conflicts: bool = False, dry_run: bool = False, max_bytes: Size = 0) -> "RevertResult":
        """Like Db.revert. After an error, the transaction has none of its writes."""
        call = _rare.undo.Revert(self._store, revision, made_by, user, after, until, prefix, skip_conflicts, dry_run,
                                 max_bytes)
        outdated = ffi.new("int*")
        try:
            return self._atomically(
                lambda: self._run(lambda: call.run(lib.strata_transaction_revert, self._handle, outdated)))
        finally:
            self._outdated = self._outdated or bool(outdated[0])

    def require(self, condition: Compare | Fence) -> None:
        """Unless the compare holds, or the lock or election is still held, at the commit, nothing is written.

        Db.transact then raises FailedPreconditionError, with the reason "requirement_failed".
        """
        if not isinstance(condition, Compare):
            if not hasattr(condition, "_stored_key"):
                raise TypeError(f"condition must be a Compare, Lock or Election, not {type(condition).__name__}")
            key = self._local(condition, condition._store, condition._stored_key)
            condition = Compare(key, "create_revision", "==", condition.token)
        compare = ffi.from_buffer("strata_compare*", condition._condition[0])
        check(lib.strata_transaction_require(self._handle, compare))

    def _clear(self, prefix: bytes) -> None:
        keys = c_bytes(prefix, "prefix")
        self._read(lambda: check(lib.strata_transaction_clear(self._handle, keys)))

    def _guard(self) -> contextlib.AbstractContextManager[object]:
        """Returns the mutex that is held for a whole call, such as a mapping's read and write.

        A transaction that makes only single calls needs none, and _core takes it once it exists.
        """
        self._guarded = True
        while self._unguarded_calls:  # of other threads
            time.sleep(0)
        mutex: contextlib.AbstractContextManager[object] = self.__dict__.setdefault("_mutex", threading.RLock())
        return mutex

    def _atomically(self, call: Callable[[], T]) -> T:
        with self._guard():
            if (_attempts.current.get() & ~_attempts.OUTSIDE) in self._past_attempts:
                raise errors.ClosedError("the transaction's function has returned; await its tasks before that")
            return call()

    def _end_attempt(self) -> None:
        """A task that the function has left behind must not write half of a call, or into the next attempt."""
        with self._guard():
            self._past_attempts |= {self._attempt}

    def _local(self, user: object, store: "Db", stored_key: bytes) -> bytes:
        if not same_store(self._store, store):
            raise errors.InvalidArgumentError(
                f"{user!r} belongs to another store than the transaction; a transaction cannot span two stores")
        prefix = self._store._prefix
        if not stored_key.startswith(prefix):
            raise errors.InvalidArgumentError(
                f"{stored_key!r} is outside the transaction's prefix {prefix!r}; "
                "call transact() on a Db that contains both")
        return stored_key[len(prefix):]

    def _read(self, call: Callable[[], T]) -> T:
        try:
            return self._atomically(lambda: self._run(call))
        except errors.CompactedError:
            self._outdated = True
            raise

    def _commit_in_turn(self, milliseconds: int = 0) -> tuple[int, int, int] | None:
        commit = self._commit(milliseconds)
        return None if commit[0] == _WAITING else commit


def refuse_coroutine(result: T) -> T:
    if isinstance(result, types.CoroutineType):
        result.close()
        raise TypeError("for a coroutine function, open the store with strata.aio")
    return result


def refuse_gevent() -> None:
    monkey = sys.modules.get("gevent.monkey")
    if gevent_hub() is not None or (monkey is not None and monkey.is_module_patched("threading")):
        raise errors.UnimplementedError(
            "an exclusive transaction cannot run under gevent, where another greenlet's write would block its thread; "
            "use transact() without exclusive=True")


@contextlib.contextmanager
def exclusively(store: "Db") -> Generator[Transaction, None, None]:
    refuse_gevent()
    _attempts.refuse_if_held("begin another one")
    txn = Transaction(store)
    try:  # after a KeyboardInterrupt, the traceback would keep it open
        txn._begin(1, exclusive=True)
        with _attempts.holding_thread(txn._begin_attempt()):
            yield txn
        txn._commit()
    finally:
        txn._free()


def transact(store: "Db", function: Callable[[Transaction], T], attempts: int,
             exclusive: bool = False) -> tuple[T, int]:
    """Returns the function's last result, and the revision of the commit."""
    if exclusive:
        with exclusively(store) as txn:
            result = refuse_coroutine(function(txn))
        return result, txn._written
    txn = Transaction(store)._begin(attempts)
    try:
        while True:
            attempt = txn._begin_attempt()
            try:
                result = _attempts.run_as(attempt, functools.partial(function, txn))
            except Exception:
                if not txn._outdated:
                    raise
            else:
                refuse_coroutine(result)
            commit = txn._run(txn._commit_in_turn) or in_slices(txn._commit_in_turn, None)
            assert commit is not None
            state, revision, _ = commit
            if state == _COMMITTED:
                txn._free()
                return result, revision
    finally:
        if not txn._closed:
            txn._run(txn.close)  # may give up a lease


def put_edited(txn: Transaction, key: Bytes, current: Record | None, value: Bytes | None) -> bool:
    """The write of update(). Returns whether there is one."""
    if value is not None:
        txn.put(key, value, keep_lease=current is not None)
    return value is not None


def update_attempts(attempts: int) -> int:
    if attempts < 1:
        raise errors.AbortedError(f"cannot update a key in {attempts} attempts")
    return attempts
