"""The reads that a store and a view have in common, and views."""
import abc
import datetime
import itertools
from collections.abc import Callable, Generator, Iterable
from typing import TYPE_CHECKING

from . import _core, _rare
from ._iterators import Iterator
from ._native import Bytes, c_bytes, check, ffi, lib
from ._operations import SORT_FIELDS, SortField
from ._resource import Part, Resource
from ._responses import many_records
from ._results import RangeResult, Record
from ._times import from_microseconds

if TYPE_CHECKING:
    from ._keep import HistoryGap

_DEADLINES_PER_CALL = 512

# The kinds of view. The first two are bits, and without them the view is of a revision, and whole.
AT_TIME, PARTIAL, LOCAL = 1, 2, 4


class Reader(Resource, abc.ABC):
    """A range is the keys that start with `prefix` and are in [begin, end). Revision 0 is the current one."""

    _iterator_type = Iterator  # for iterator(), which is in _core

    @abc.abstractmethod
    def get(self, key: Bytes) -> Record | None:
        """Returns the key's record, or None if it does not exist."""

    @abc.abstractmethod
    def _range(self, key: None, prefix: Bytes, begin: Bytes | None, end: Bytes | None, limit: int, reverse: bool,
               revision: int, sort_by: int, keys_only: bool, count_only: bool, uncounted: bool, /) -> RangeResult: ...

    def __contains__(self, key: Bytes) -> bool:
        return self.get(key) is not None

    def range(self, *, prefix: Bytes = b"", begin: Bytes | None = None, end: Bytes | None = None,
              revision: int = 0, limit: int = 0, reverse: bool = False, sort_by: SortField = "key",
              keys_only: bool = False, count_only: bool = False, uncounted: bool = False) -> RangeResult:
        """Reads a range into memory. For a large range, use iterator().

        With `uncounted`, the result's count may be wrong. At a revision that only a rule keeps, a count reads the
        whole range, whatever the limit is.
        """
        return self._range(None, prefix, begin, end, limit, reverse, revision, SORT_FIELDS[sort_by], keys_only,
                           count_only, uncounted)

    def _dispatch(self, method: str, *arguments: object) -> object:
        call: Callable[..., object] = getattr(self, method)
        return self._run(lambda: call(*arguments))


class View(_core.View, Reader, Part):
    """The store at one revision. In an embedded store it stays readable after a compaction."""

    _ctype = "strata_view*"

    def __init__(self, store: Reader, kind: int, point: object) -> None:
        self._store, self._run = store, store._run
        self._open(store, kind, point)

    def get_many(self, keys: Iterable[Bytes]) -> list[Record | None]:
        """Like Db.get_many."""
        return many_records(self._run, lib.strata_view_get_many, self._handle, keys)

    def gaps(self, *, prefix: Bytes = b"", begin: Bytes | None = None, end: Bytes | None = None) -> list["HistoryGap"]:
        """Returns the keys of a range that a view with skip_gaps leaves out. Call it after the reads, as gaps grow."""
        return self._run(lambda: _rare.keep.list_gaps(lib.strata_view_gaps, self._handle, 0, prefix, begin, end))

    def _deadlines(self, records: Iterable[Record]) -> Generator[tuple[bytes, datetime.datetime], None, None]:
        keys = (record.key for record in records)
        while batch := list(itertools.islice(keys, _DEADLINES_PER_CALL)):
            names, times = [c_bytes(key, "key") for key in batch], ffi.new("int64_t[]", len(batch))
            self._run(lambda: check(lib.strata_view_get_deadlines(self._handle, names, len(names), times)))
            yield from ((key, deadline) for key, deadline in zip(batch, map(from_microseconds, times)) if deadline)
