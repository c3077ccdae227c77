"""The reads that a store and a view have in common, and views."""
import abc
import datetime
import itertools
from collections.abc import Callable, Generator, Iterable
from typing import Any, cast

from . import _core
from ._blocking import Runner
from ._iterators import Iterator
from ._keep import HistoryGap, list_gaps
from ._native import Bytes, c_bytes, check, ffi, integer, lib, owned
from ._operations import Operation, Range, SortField
from ._resource import Resource
from ._responses import many_records, to_response
from ._results import RangeResult, Record, Response
from ._times import from_microseconds

_DEADLINES_PER_CALL = 512


class Reader(Resource, abc.ABC):
    """A range is the keys that start with `prefix` and are in [begin, end). Revision 0 is the current one."""

    _iterator_type = Iterator  # for iterator(), which is in _core

    def __init__(self, handle: Any, run: Runner, execute: Any) -> None:
        super().__init__(handle, run)
        self._c_execute = execute

    @abc.abstractmethod
    def get(self, key: Bytes) -> Record | None:
        """Returns the key's record, or None if it does not exist."""

    def __contains__(self, key: Bytes) -> bool:
        return self.get(key) is not None

    def range(self, *, prefix: Bytes = b"", begin: Bytes | None = None, end: Bytes | None = None,
              revision: int = 0, limit: int = 0, reverse: bool = False, sort_by: SortField = "key",
              keys_only: bool = False, count_only: bool = False, uncounted: bool = False) -> RangeResult:
        """Reads a range into memory. For a large range, use iterator().

        With `uncounted`, the result's count may be wrong. At a revision that only a rule keeps, a count reads the
        whole range, whatever the limit is.
        """
        return cast(RangeResult, self._read_range(Range(
            prefix=prefix, begin=begin, end=end, revision=revision, limit=limit, reverse=reverse, sort_by=sort_by,
            keys_only=keys_only, count_only=count_only, uncounted=uncounted), revision))

    def _read_range(self, operation: Operation, revision: int) -> Response:
        return self._execute(operation)

    def _dispatch(self, method: str, *arguments: object) -> object:
        call: Callable[..., object] = getattr(self, method)
        return self._run(lambda: call(*arguments))

    def _execute(self, operation: Operation) -> Response:
        return to_response(self._run(
            lambda: owned("strata_result", self._c_execute, self._handle, operation._to_c())))


class View(_core.View, Reader):
    """The store at one revision. In an embedded store it stays readable after a compaction."""

    def __init__(self, handle: Any, store: Reader) -> None:
        super().__init__(handle, store._run, lib.strata_view_range)
        self._store = store  # the collector would close it
        self.revision = integer(lib.strata_view_revision, handle)

    def get_many(self, keys: Iterable[Bytes]) -> list[Record | None]:
        """Like Db.get_many."""
        return many_records(self._run, lib.strata_view_get_many, self._handle, keys)

    def gaps(self, *, prefix: Bytes = b"", begin: Bytes | None = None, end: Bytes | None = None) -> list[HistoryGap]:
        """Returns the keys of a range that a view with skip_gaps leaves out. Call it after the reads, as gaps grow."""
        return self._run(lambda: list_gaps(lib.strata_view_gaps, self._handle, 0, prefix, begin, end))

    def _deadlines(self, records: Iterable[Record]) -> Generator[tuple[bytes, datetime.datetime], None, None]:
        keys = (record.key for record in records)
        while batch := list(itertools.islice(keys, _DEADLINES_PER_CALL)):
            names, times = [c_bytes(key, "key") for key in batch], ffi.new("int64_t[]", len(batch))
            self._run(lambda: check(lib.strata_view_get_deadlines(self._handle, names, len(names), times)))
            yield from ((key, deadline) for key, deadline in zip(batch, map(from_microseconds, times)) if deadline)
