"""Iterators over keys, past changes, diffs and future changes. Each is used by one thread at a time."""
import collections
import math
import time
from collections.abc import Callable, Generator
from types import TracebackType
from typing import TYPE_CHECKING, Any, Generic, NoReturn, cast

from . import _core, _rare, errors
from ._blocking import SIGNAL_CHECK_SECONDS, T, gevent_event, gevent_hub
from ._greenlets import await_watch
from ._native import Self, Timeout, check, ffi, integer, lib, output, owned, to_seconds
from ._resource import Resource
from ._responses import to_changes, to_diffs
from ._results import Change, KeyDiff

if TYPE_CHECKING:
    from ._keep import HistoryGap


class _Cursor(Resource):
    """A C cursor, which is read one page at a time."""

    def __init__(self, handle: Any, store: Resource) -> None:
        super().__init__(handle)
        self._store = store  # the collector would close it
        self._interrupted = False

    def _move(self, call: Callable[[Any], T]) -> T:
        """Runs a call that moves the cursor. If it is interrupted, the position is unknown."""
        handle = self._handle
        if self._interrupted:
            raise errors.AbortedError("the iterator was interrupted and could skip records; create a new one")
        self._interrupted = True
        try:
            result = self._step(lambda: call(handle))
        except errors.Error:
            self._interrupted = False
            raise
        self._interrupted = False
        return result

    def _step(self, call: Callable[[], T]) -> T:
        return self._store._run(call)


class Iterator(_core.Iterator, _Cursor):
    """Yields records in key order, at one revision, in bounded memory."""

    revision: int
    _owned = ffi.NULL  # _core creates the object, and owns its handle

    def gaps(self) -> list["HistoryGap"]:
        """Returns the keys that skip_gaps leaves out, in up to 4,096 gaps. Call it after the loop, as gaps grow."""
        handle = ffi.cast("strata_iterator*", self._address())
        return self._store._run(lambda: _rare.keep.skipped_gaps(lib.strata_iterator_gaps, handle))

    def _dispatch(self, method: str, *arguments: object) -> object:
        call: Callable[..., object] = getattr(self, method)
        return self._move(lambda _: call(*arguments))

    def close(self) -> None:
        self._closed = True
        self._release()


class _Pages(_Cursor, Generic[T]):
    """Yields the items of the results that the C function `read` returns."""

    _list_gaps: Any  # a C function
    _gaps: list["HistoryGap"] | None = None

    def __init__(self, handle: Any, store: Resource, read: Any, convert: Callable[[Any], list[T]]) -> None:
        super().__init__(handle, store)
        self._read, self._convert = read, convert
        self._page: collections.deque[T] = collections.deque()
        self._limit = _core.FIRST_PAGE

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T:
        if not self._page:
            self._page.extend(self._move(lambda handle: self._convert(
                owned("strata_result", self._read, handle, self._limit))))
            self._limit = min(2 * self._limit, _core.LARGEST_PAGE)
            if not self._page:
                self._finish()
                raise StopIteration
        return self._page.popleft()

    def gaps(self) -> list["HistoryGap"]:
        """After the loop, returns the keys that skip_gaps has left out, in up to 4,096 gaps."""
        return self._finish() if self._gaps is None else self._gaps

    def _finish(self) -> list["HistoryGap"]:
        """Keeps what is known only at the end, so that it outlasts close()."""
        if self._page:
            raise errors.FailedPreconditionError("read to the end before you ask for the page token or the gaps")
        self._gaps = _rare.keep.skipped_gaps(self._list_gaps, self._handle)
        return self._gaps

    def close(self) -> None:
        self._page.clear()
        super().close()


class Changes(_Pages[Change]):
    """Yields past changes up to revision `until`, oldest first or in reverse.

    With a limit, `until` is still the end of the whole span. Continue after it only once there is no next_page_token.
    """

    _list_gaps = staticmethod(lib.strata_changes_gaps)
    _token = ""

    def __init__(self, handle: Any, store: Resource) -> None:
        super().__init__(handle, store, lib.strata_changes_next, to_changes)
        self.until = integer(lib.strata_changes_until, handle)

    @property
    def next_page_token(self) -> str | None:
        """After the loop: the `page_token` of the next page, which may be empty. None unless `limit` was reached."""
        if self._gaps is None:
            self._finish()
        return self._token or None

    def _finish(self) -> list["HistoryGap"]:
        self._token = ffi.string(output("const char*", lib.strata_changes_page_token, self._handle)).decode()
        return super()._finish()


class Diff(_Pages[KeyDiff]):
    """Yields the keys that differ between the revisions `since` and `until`, in key order, in bounded memory."""

    _list_gaps = staticmethod(lib.strata_diff_gaps)

    def __init__(self, handle: Any, store: Resource, since: int) -> None:
        super().__init__(handle, store, lib.strata_diff_next, to_diffs)
        self.since = max(since, 1)
        self.until = integer(lib.strata_diff_to, handle)


class Watch(Resource, Generator[Change, None, None]):
    """A generator of changes as they happen. Any thread may close it, which ends a loop over it."""

    def __init__(self, handle: Any, store: object) -> None:
        super().__init__(handle)
        self._store = store  # the collector would close it
        self._changes: collections.deque[Change] = collections.deque()
        # The C call writes here, so its result survives an interrupt that is raised when it returns.
        self._received = ffi.new("strata_result**")
        self._ready: Any = None  # the event that a greenlet waits for

    def close(self) -> None:
        super().close()
        if self._ready is not None:
            self._ready.set()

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

    def poll(self, timeout: Timeout = None) -> Change | None:
        """Returns the next change, or None after `timeout` seconds."""
        deadline = time.monotonic() + to_seconds(timeout)
        while self._closed or not self._changes:
            seconds = max(deadline - time.monotonic(), 0)
            if seconds and (hub := gevent_hub()) is not None:
                self._receive_yielding(hub, seconds)
            else:
                self._receive(min(seconds, SIGNAL_CHECK_SECONDS))
            if not self._changes and time.monotonic() >= deadline:
                return None
        return self._changes.popleft()

    def _receive_yielding(self, hub: Any, seconds: float) -> None:
        self._receive(0)
        if not self._changes:
            self._ready = gevent_event()
            await_watch(hub, self._handle, self._ready, seconds)
            self._receive(0)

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
