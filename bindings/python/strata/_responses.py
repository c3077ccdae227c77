"""Converts the results of the C library."""
from typing import Any

from . import _core
from ._native import address, lib
from ._results import Change, DeleteResult, PutResult, RangeResult, Record, Response, TxnResult


def _records(result: Any) -> list[Record]:
    # A page at a time, so that other threads, such as an event loop's, get the GIL in between.
    count, records = result.record_count, []
    for start in range(0, count, _core.LARGEST_PAGE):
        records += _core.records(address(result.records + start), min(count - start, _core.LARGEST_PAGE))
    return records


def to_changes(result: Any) -> list[Change]:
    structs = (result.records[i] for i in range(result.record_count))
    return [Change(record, bool(c.deleted), _core.records(address(c.previous), 1)[0] if c.previous else None)
            for record, c in zip(_records(result), structs)]


def to_response(result: Any) -> Response:
    if result.type == lib.STRATA_PUT:
        return PutResult(result.revision, _records(result)[0] if result.record_count else None)
    if result.type == lib.STRATA_DELETE:
        return DeleteResult(result.revision, result.count, _records(result))
    if result.type == lib.STRATA_RANGE:
        return RangeResult(result.revision, _records(result), result.count, bool(result.more))
    responses = [to_response(result.responses[i]) for i in range(result.response_count)]
    return TxnResult(result.revision, bool(result.succeeded), responses)
