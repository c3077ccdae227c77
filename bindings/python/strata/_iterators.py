"""Iterators over keys, past changes and future changes. Each is used by one thread at a time."""
import collections
import math
import time
from collections.abc import Callable, Generator
from types import TracebackType
from typing import Any, Generic, NoReturn, Self, TypeVar, cast

from . import errors
from ._blocking import SIGNAL_CHECK_SECONDS, Runner
from ._native import Bytes, Resource, c_bytes, check, ffi, integer, lib, owned, to_seconds
from ._results import Change, Record, to_changes, to_records

T = TypeVar("T")
R = TypeVar("R")

# Pages start small, for a loop that ends early, and double.
_FIRST_PAGE = 16
_LARGEST_PAGE = 1024


class _Pages(Resource, Generic[T]):
    """Iterates over a C cursor, one page at a time."""

    def __init__(self, handle: Any, store: object, run: Runner, read: Any,
                 convert: Callable[[Any], list[T]]) -> None:
        super().__init__(handle)
        self._store = store  # the collector would close it
        self._run = run
        self._read = read
        self._convert = convert
        self._page: collections.deque[T] = collections.deque()
        self._limit = _FIRST_PAGE
        self._interrupted = False

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T:
        if not self._page:
            self._page.extend(self._move(lambda handle: self._convert(
                owned("strata_result", self._read, handle, self._limit))))
            self._limit = min(2 * self._limit, _LARGEST_PAGE)
            if not self._page:
                raise StopIteration
        return self._page.popleft()

    def _move(self, call: Callable[[Any], R]) -> R:
        """Runs a call that moves the cursor. If it is interrupted, the position is unknown."""
        handle = self._handle
        if self._interrupted:
            raise errors.AbortedError("the iterator was interrupted and could skip records; create a new one")
        self._interrupted = True
        try:
            result = self._run(lambda: call(handle))
        except errors.Error:
            self._interrupted = False
            raise
        self._interrupted = False
        return result

    def close(self) -> None:
        self._page.clear()
        super().close()


class Iterator(_Pages[Record]):
    """Yields records in key order, at one revision, in bounded memory."""

    def __init__(self, handle: Any, store: object, run: Runner, reverse: bool) -> None:
        super().__init__(handle, store, run, lib.strata_iterator_prev if reverse else lib.strata_iterator_next,
                         to_records)
        self._seek = lib.strata_iterator_seek_for_prev if reverse else lib.strata_iterator_seek
        self.revision = integer(lib.strata_iterator_revision, handle)

    def seek(self, key: Bytes) -> Self:
        """Continues at the first key >= `key`; in reverse, at the last key <= `key`."""
        target = c_bytes(key, "key")
        self._page.clear()
        self._limit = _FIRST_PAGE
        self._move(lambda handle: check(self._seek(handle, target)))
        return self


class Changes(_Pages[Change]):
    """Yields past changes, oldest first, and ends at revision `until`."""

    def __init__(self, handle: Any, store: object, run: Runner) -> None:
        super().__init__(handle, store, run, lib.strata_changes_next, to_changes)
        self.until = integer(lib.strata_changes_until, handle)


class Watch(Resource, Generator[Change, None, None]):
    """A generator of changes as they happen. Any thread may close it, which ends a loop over it."""

    def __init__(self, handle: Any, store: object) -> None:
        super().__init__(handle)
        self._store = store  # the collector would close it
        self._changes: collections.deque[Change] = collections.deque()
        # The C call writes here, so its result survives an interrupt that is raised when it returns.
        self._received = ffi.new("strata_result**")

    def send(self, value: None) -> Change:
        """The same as next()."""
        try:
            while (change := self.poll()) is None:
                pass
        except errors.ClosedError:
            if self._closed:
                raise StopIteration from None
            raise
        return change

    def throw(self, kind: type[BaseException] | BaseException, value: object = None,
              traceback: TracebackType | None = None, /) -> NoReturn:
        """Closes the watch and raises the exception, as a generator that does not catch it does."""
        self.close()
        error = kind if value is None else value if isinstance(value, BaseException) else cast(Any, kind)(value)
        raise (error() if isinstance(error, type) else error).with_traceback(traceback)

    def poll(self, timeout: float | None = None) -> Change | None:
        """Returns the next change, or None after `timeout` seconds."""
        deadline = time.monotonic() + to_seconds(timeout)
        while self._closed or not self._changes:
            self._receive(min(max(deadline - time.monotonic(), 0), SIGNAL_CHECK_SECONDS))
            if not self._changes and time.monotonic() >= deadline:
                return None
        return self._changes.popleft()

    def _receive(self, seconds: float) -> None:
        handle = self._handle
        if not self._received[0]:
            try:
                check(lib.strata_watch_next(handle, math.ceil(1000 * seconds), self._received))
            except errors.Error:
                if self._closed:
                    raise errors.ClosedError("the Watch is closed") from None
                raise
        if result := self._received[0]:
            # No call, and so no interrupt, comes between the two assignments.
            self._changes, self._received[0] = collections.deque(to_changes(result)), ffi.NULL
            lib.strata_free(result)
