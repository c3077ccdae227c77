"""Converts the results of the C library."""
from collections.abc import Callable, Iterable
from typing import Any, cast

from . import _core
from ._native import Bytes, address, ffi, from_c_bytes, lib, output, owned, refuse_string
from ._results import (Change, DeleteResult, KeyDiff, PutResult, RangeResult, Record, RecordWithDeadline, Response,
                       TxnResult)
from ._times import from_microseconds


def _records(result: Any) -> list[Record]:
    # A page at a time, so that other threads, such as an event loop's, get the GIL in between.
    count, records = result.record_count, []
    for start in range(0, count, _core.LARGEST_PAGE):
        records += _core.records(address(result.records + start), min(count - start, _core.LARGEST_PAGE))
    return records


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


def _name(c: Any) -> str | None:
    return from_c_bytes(c).decode(errors="backslashreplace") if c.size else None


def to_changes(result: Any) -> list[Change]:
    changes = []
    records, stamps, revision, time, user, by = result.records, result.stamps, 0, None, None, None
    authors = output("strata_bytes*", lib.strata_result_authors, result)
    expiries = output("strata_expiry*", lib.strata_result_expiries, result)
    for i, record in enumerate(_records(result)):
        if record.mod_revision != revision:  # the changes of a revision share their stamp
            revision, stamp = record.mod_revision, stamps[i]
            time = from_microseconds(stamp.time_us)
            user, by = _name(stamp.user), _name(authors[i]) if authors else None
        c = records[i]
        expiry = (from_microseconds(expiries[i].time_us), bool(expiries[i].expired)) if expiries else (None, False)
        changes.append(Change(record, bool(c.deleted), _previous(c), time, user, *expiry, by))
    return changes


def to_diffs(result: Any) -> list[KeyDiff]:
    structs = (result.records[i] for i in range(result.record_count))
    return [KeyDiff(record.key, _previous(c), None if c.deleted else record)
            for record, c in zip(_records(result), structs)]


def to_record_with_deadline(result: Any, time_us: int) -> RecordWithDeadline | None:
    return RecordWithDeadline(_records(result)[0], from_microseconds(time_us)) if result.record_count else None


def has_changed(response: Response) -> bool:
    if isinstance(response, TxnResult):
        return any(map(has_changed, response.responses))
    return response.deleted > 0 if isinstance(response, DeleteResult) else isinstance(response, PutResult)


def to_response(result: Any) -> Response:
    if result.type == lib.STRATA_PUT:
        return PutResult(result.revision, _records(result)[0] if result.record_count else None)
    if result.type == lib.STRATA_DELETE:
        return DeleteResult(result.revision if result.count else None, result.count, _records(result))
    if result.type == lib.STRATA_RANGE:
        return RangeResult(result.revision, _records(result), result.count, bool(result.more))
    responses = [to_response(result.responses[i]) for i in range(result.response_count)]
    return TxnResult(result.revision, bool(result.succeeded), responses)
