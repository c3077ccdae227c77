"""Converts the results of the C library."""
from collections.abc import Callable, Iterable
from typing import Any, cast

from . import _core
from ._native import Bytes, address, ffi, owned, refuse_string
from ._results import Change, KeyDiff, Record, RecordWithDeadline
from ._times import from_microseconds


def _records(result: Any) -> list[Record]:
    return _core.records(address(result.records), result.record_count)


def many_records(run: Callable[[Callable[[], Any]], Any], function: Any, handle: Any, keys: Iterable[Bytes],
                 *arguments: int) -> list[Record | None]:
    """Calls one of the C functions named get_many through `run`."""
    refuse_string(keys, "keys")
    held, array = _core.keys(keys)
    pointer = ffi.from_buffer("strata_bytes[]", array)
    # The call may outlast an interruption, and its closure keeps the keys.
    found = _records(run(lambda: owned("strata_result", function, handle, pointer, len(held), *arguments)))
    return cast(list[Record | None], found)


def _previous(c: Any) -> Record | None:
    return _core.records(address(c.previous), 1)[0] if c.previous else None


def to_changes(result: Any) -> list[Change]:
    return _core.changes(address(result))


def to_diffs(result: Any) -> list[KeyDiff]:
    structs = (result.records[i] for i in range(result.record_count))
    return [KeyDiff(record.key, _previous(c), None if c.deleted else record)
            for record, c in zip(_records(result), structs)]


def to_record_with_deadline(result: Any, time_us: int) -> RecordWithDeadline | None:
    return RecordWithDeadline(_records(result)[0], from_microseconds(time_us)) if result.record_count else None
