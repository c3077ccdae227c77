"""Locks and elections. The library queues for them, and renews their leases."""
import contextlib
import dataclasses
import math
from collections.abc import Generator
from types import TracebackType
from typing import TYPE_CHECKING, Any

from . import _attempts, errors
from ._blocking import in_slices
from ._native import Bytes, Self, c_bytes, check, from_c_bytes, integer, lib, output, owned, to_bytes
from ._operations import Compare
from ._resource import Resource
from ._responses import _records
from ._units import Duration, seconds, ttl_seconds

if TYPE_CHECKING:
    from ._db import Db

Name = str | Bytes


@dataclasses.dataclass(frozen=True, slots=True)
class Leader:
    """The winner of an election."""

    key: bytes
    value: bytes
    token: int


def to_name(name: Name) -> bytes:
    return name.encode() if isinstance(name, str) else to_bytes(name, "name")


def to_limit(timeout: Duration | None) -> float:
    limit = math.inf if timeout is None else seconds(timeout, "timeout")
    if limit < 0:
        raise errors.InvalidArgumentError(f"timeout must not be negative, not {timeout!r}; None is no limit")
    return limit


class Lock(Resource):
    """A lock that this process holds, from Db.lock. It is released at the end of `with`, or when it is collected."""

    key: bytes
    token: int  # for fencing: greater than that of any earlier holder

    def __init__(self, store: "Db", name: Name, ttl: Duration, limit: float, function: Any, *value: Any) -> None:
        arguments = c_bytes(to_name(name), "name"), *value, math.ceil(ttl_seconds(ttl))
        self._name = name
        _attempts.refuse_if_held("wait for a lock")
        # Callers that only try must not keep the queue occupied among themselves.
        if limit == 0 and name and any(each.lease for each in store.range(prefix=to_name(name) + b"/", limit=1)):
            raise self._timed_out(limit)
        super().__init__(store._run(lambda: owned("strata_lock", function, store._handle, *arguments)), store._run)
        self._store = store  # the collector would close it

    def __repr__(self) -> str:
        return f"<strata.{type(self).__name__} {self._name!r}>"

    @property
    def lost(self) -> bool:
        """Whether it has been released, its key was seen deleted, or its lease may have expired. Never blocks."""
        with contextlib.suppress(errors.Error):
            return not output("int", lib.strata_lock_held, self._handle)
        return True

    def still_held(self) -> Compare:
        """A condition for Db.txn. A Transaction takes the lock itself: txn.require(lock)."""
        return Compare(self.key, "create_revision", "==", self.token)

    def close(self) -> None:
        """Releases the lock. May be called again. After an error it expires with its TTL."""
        if self._closed:
            return
        _attempts.refuse_if_held("release a lock")
        try:
            with contextlib.suppress(errors.ClosedError, errors.ForkedError):
                self._run(lambda: check(lib.strata_lock_release(self._owned)))
        finally:
            self._closed = True  # the collector frees the handle, as the call may still be using it

    release = close

    def __enter__(self) -> Self:
        if self._closed:
            raise errors.ClosedError(f"{self!r} has been released; request it again")
        return self

    def __exit__(self, kind: type[BaseException] | None, exception: BaseException | None,
                 traceback: TracebackType | None) -> None:
        self._close_after(exception)

    def _close_after(self, exception: BaseException | None) -> None:
        try:
            self.close()
        except errors.Error:
            if exception is None:  # this error must not hide the other
                raise

    @property
    def _stored_key(self) -> bytes:
        return self._store._prefix + self.key

    def _poll(self, milliseconds: int = 0) -> Self | None:
        if not integer(lib.strata_lock_wait, self._handle, milliseconds):
            return None
        fence = output("strata_compare", lib.strata_lock_fence, self._handle)
        self.key, self.token = from_c_bytes(fence.key), fence.number
        return self

    def _timed_out(self, limit: float) -> errors.Error:
        return errors.DeadlineExceededError(f"{self._name!r} is still held by another caller after {limit:g} s")

    def _acquire(self, limit: float) -> Self:
        try:
            if not (self._poll() or in_slices(self._poll, limit)):
                raise self._timed_out(limit)
        except BaseException as error:
            self._close_after(error)
            raise
        return self


class Election(Lock):
    """An election that this process has won, from Db.campaign. Like a Lock, with a value that others can read."""

    def proclaim(self, value: Bytes) -> None:
        """Publishes a new value. Raises FailedPreconditionError if the leadership is lost."""
        text = c_bytes(value, "value")
        self._run(lambda: check(lib.strata_proclaim(self._handle, text)))

    resign = Lock.close


def request(store: "Db", name: Name, ttl: Duration, limit: float) -> Lock:
    return Lock(store, name, ttl, limit, lib.strata_lock_new)


def nominate(store: "Db", name: Name, value: Bytes, ttl: Duration, limit: float) -> Election:
    return Election(store, name, ttl, limit, lib.strata_campaign, c_bytes(value, "value"))


def leader(store: "Db", name: Name) -> Leader | None:
    queue = c_bytes(to_name(name), "name")
    found = _records(store._run(lambda: owned("strata_result", lib.strata_leader, store._handle, queue)))
    return Leader(found[0].key, found[0].value, found[0].create_revision) if found else None


def observe(store: "Db", name: Name) -> Generator[Leader | None, None, None]:
    with store.watch(prefix=to_name(name) + b"/") as watch:
        yield (known := leader(store, name))
        for _ in watch:
            if (now := leader(store, name)) != known:
                yield (known := now)
