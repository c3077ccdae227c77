"""Transactions that read, decide and write. The library validates them, and decides whose turn it is."""
import contextlib
import functools
import inspect
import sys
import threading
from collections.abc import Callable, Generator, Iterable
from typing import TYPE_CHECKING, Any, Protocol, SupportsIndex

from . import _attempts, _core, errors
from ._blocking import T, gevent_hub, in_slices
from ._identity import same_store
from ._iterators import Iterator
from ._keys import Scan
from ._native import Bytes, address, c_bytes, check, ffi, integer, lib, output, owned, to_int
from ._operations import Compare, Delete, Operation, Put, Range, to_flags
from ._resource import Resource
from ._responses import _records, many_records
from ._results import Record
from ._times import Moment
from ._undo import ANYONE, Revert, RevertResult
from ._units import Duration, Size, ttl_milliseconds

if TYPE_CHECKING:
    from ._db import Db

ATTEMPTS = 1000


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


class Transaction(Resource):
    """What the function of Db.transact gets. It reads one revision and its own writes, which are buffered."""

    _iterator_type = TransactionIterator  # for _core

    def __init__(self, store: "Db", attempts: int, exclusive: bool = False) -> None:
        if to_int(attempts, "attempts") < 1:
            raise errors.InvalidArgumentError(f"attempts must be at least 1, not {attempts}")
        if exclusive:
            handle = store._run(
                lambda: owned("strata_transaction", lib.strata_transaction_new_exclusive, store._handle))
        else:
            handle = owned("strata_transaction", lib.strata_transaction_new, store._handle, min(attempts, 2**31 - 1))
        super().__init__(handle, store._run)
        self._store = store
        self._prefix = store._prefix
        self._outdated = False  # a compaction has overtaken this attempt
        self._mutex = threading.RLock()  # held for a whole call, such as a mapping's read and write
        self._attempt = 0
        self._revision: int | None = None  # that its commit has made
        self._past_attempts: set[int] = set()

    def get(self, key: Bytes) -> Record | None:
        """Returns the key's record, or None. A record that this transaction has put has no revisions yet."""
        read = Operation({"type": lib.STRATA_RANGE, "key": c_bytes(key, "key")})  # cheaper than Range(key)
        return next(iter(self._range(read)), None)

    def get_many(self, keys: Iterable[Bytes]) -> list[Record | None]:
        """Like a get() for each key; see Db.get_many."""
        return many_records(self._read, lib.strata_transaction_get_many, self._handle, keys)

    def __contains__(self, key: Bytes) -> bool:
        return self.get(key) is not None

    def range(self, *, prefix: Bytes = b"", begin: Bytes | None = None, end: Bytes | None = None, limit: int = 0,
              reverse: bool = False) -> list[Record]:
        """Reads a range. Adding, changing or deleting one of its keys, up to `limit`, is a conflict."""
        return self._range(Range(prefix=prefix, begin=begin, end=end, limit=limit, reverse=reverse))

    def iterator(self, *, prefix: Bytes = b"", begin: Bytes | None = None, end: Bytes | None = None,
                 reverse: bool = False, keys_only: bool = False) -> Iterator:
        """Like Db.iterator, but each step sees the transaction's writes so far. It fails once the attempt has ended."""
        scan = Scan(prefix, begin, end, 0, to_flags(keys_only=keys_only))
        return self._read(lambda: _core.stepwise_iterator(self, address(
            output("strata_iterator*", lib.strata_transaction_iterator, self._handle, scan.pointer)), reverse))

    def put(self, key: Bytes, value: Bytes, *, lease: SupportsIndex | None = None, ttl: Duration | None = None,
            keep_lease: bool = False) -> None:
        """With keep_lease, the key must exist, and keeps its lease and its deadline."""
        self._buffer(Put(key, value, lease=lease, ttl=ttl, keep_lease=keep_lease))

    def delete(self, key: Bytes | None = None, *, prefix: Bytes | None = None, begin: Bytes | None = None,
               end: Bytes | None = None) -> None:
        """Deletes a key or a range."""
        self._buffer(Delete(key, prefix=prefix, begin=begin, end=end))

    def increment(self, key: Bytes, by: int = 1, *, ttl: Duration | None = None) -> int:
        """Like Db.increment."""
        if not -2**63 <= to_int(by, "by") < 2**63:
            raise errors.InvalidArgumentError(f"by must fit into 64 bits, not {by}")
        arguments = c_bytes(key, "key"), by, ttl_milliseconds(ttl)
        return self._read(lambda: integer(lib.strata_transaction_increment, self._handle, *arguments))

    def revert(self, revision: int | None = None, *, made_by: str = ANYONE, user: str = ANYONE,
               after: int | Moment = 0, until: int | Moment = 0, prefix: Bytes | None = None,
               skip_conflicts: bool = False, dry_run: bool = False, max_bytes: Size = 0) -> RevertResult:
        """Like Db.revert. After an error, the transaction has none of its writes."""
        call = Revert(self._store, revision, made_by, user, after, until, prefix, skip_conflicts, dry_run, max_bytes)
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
        check(lib.strata_transaction_require(self._handle, ffi.new("strata_compare*", condition._fields)))

    def _clear(self, prefix: bytes) -> None:
        keys = c_bytes(prefix, "prefix")
        self._read(lambda: check(lib.strata_transaction_clear(self._handle, keys)))

    def _atomically(self, call: Callable[[], T]) -> T:
        with self._mutex:
            if (_attempts.current.get() & ~_attempts.OUTSIDE) in self._past_attempts:
                raise errors.ClosedError("the transaction's function has returned; await its tasks before that")
            return call()

    def _begin_attempt(self) -> int:
        self._attempt = output("uint64_t", lib.strata_transaction_attempt, self._handle)
        return self._attempt

    def _end_attempt(self) -> None:
        """A task that the function has left behind must not write half of a call, or into the next attempt."""
        with self._mutex:
            self._past_attempts.add(self._attempt)

    def _local(self, user: object, store: "Db", stored_key: bytes) -> bytes:
        if not same_store(self._store, store):
            raise errors.InvalidArgumentError(
                f"{user!r} belongs to another store than the transaction; a transaction cannot span two stores")
        if not stored_key.startswith(self._prefix):
            raise errors.InvalidArgumentError(
                f"{stored_key!r} is outside the transaction's prefix {self._prefix!r}; "
                "call transact() on a Db that contains both")
        return stored_key[len(self._prefix):]

    def _read(self, call: Callable[[], T]) -> T:
        try:
            return self._atomically(lambda: self._run(call))
        except errors.CompactedError:
            self._outdated = True
            raise

    def _range(self, read: Operation) -> list[Record]:
        return _records(self._read(
            lambda: owned("strata_result", lib.strata_transaction_execute, self._handle, read._to_c())))

    def _buffer(self, write: Operation) -> None:
        self._atomically(lambda: check(lib.strata_transaction_execute(self._handle, write._to_c(), ffi.NULL)))

    def _commit(self, milliseconds: int = 0) -> Any:
        self._outdated = False
        commit = ffi.new("strata_commit*")
        check(lib.strata_transaction_commit(self._handle, milliseconds, commit))
        if commit.state == lib.STRATA_COMMITTED:
            self._revision = integer(lib.strata_transaction_revision, self._handle) or None
        return commit

    def _commit_in_turn(self, milliseconds: int) -> Any:
        commit = self._commit(milliseconds)
        return None if commit.state == lib.STRATA_WAITING else commit


def refuse_coroutine(result: T) -> T:
    if inspect.iscoroutine(result):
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
    with Transaction(store, 1, exclusive=True) as txn:
        with _attempts.holding_thread(txn._begin_attempt()):
            yield txn
        txn._commit()


def transact(store: "Db", function: Callable[[Transaction], T], attempts: int,
             exclusive: bool = False) -> tuple[T, int]:
    """Returns the function's last result, and the revision of the commit."""
    if exclusive:
        with exclusively(store) as txn:
            result = refuse_coroutine(function(txn))
        return result, txn._revision or 0
    txn = Transaction(store, attempts)
    try:
        while True:
            attempt = txn._begin_attempt()
            try:
                result = _attempts.run_as(attempt, lambda: function(txn))
            except Exception:
                if not txn._outdated:
                    raise
            else:
                refuse_coroutine(result)
            commit = txn._run(functools.partial(txn._commit_in_turn, 0)) or in_slices(txn._commit_in_turn, None)
            assert commit is not None
            if commit.state == lib.STRATA_COMMITTED:
                txn.close()
                return result, commit.revision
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
