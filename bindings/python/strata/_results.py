"""The values that a store returns. They own their bytes."""
import dataclasses
from collections.abc import Iterator
from typing import Any, NamedTuple, Union

from ._native import from_c_bytes, lib


class Record(NamedTuple):
    """A key at one revision."""

    key: bytes
    value: bytes
    create_revision: int
    mod_revision: int
    version: int
    lease: int  # 0: none


@dataclasses.dataclass(frozen=True, slots=True)
class Change:
    """A put or a delete of one key."""

    record: Record  # of a delete, only key and mod_revision are set
    deleted: bool
    previous: Record | None  # only with previous=True

    @property
    def key(self) -> bytes:
        return self.record.key

    @property
    def value(self) -> bytes:
        return self.record.value

    @property
    def revision(self) -> int:
        return self.record.mod_revision


@dataclasses.dataclass(frozen=True, slots=True)
class PutResult:
    revision: int
    previous: Record | None  # only with previous=True


@dataclasses.dataclass(frozen=True, slots=True)
class DeleteResult:
    revision: int
    deleted: int
    previous: list[Record]  # only with previous=True


@dataclasses.dataclass(frozen=True, slots=True)
class RangeResult:
    """Iteration, len() and indexing refer to `records`."""

    revision: int
    records: list[Record]
    count: int  # keys in the range, regardless of `limit`
    more: bool  # `limit` cut the range short

    def __iter__(self) -> Iterator[Record]:
        return iter(self.records)

    def __len__(self) -> int:
        return len(self.records)

    def __getitem__(self, index: int) -> Record:
        return self.records[index]


@dataclasses.dataclass(frozen=True, slots=True)
class TxnResult:
    """True if every compare held."""

    revision: int
    succeeded: bool
    responses: list["Response"]  # one for each operation of the branch that ran

    def __bool__(self) -> bool:
        return self.succeeded


Response = Union[PutResult, DeleteResult, RangeResult, TxnResult]


@dataclasses.dataclass(frozen=True, slots=True)
class LeaseInfo:
    ttl: int  # seconds, as granted
    remaining: float  # seconds
    keys: list[bytes]


@dataclasses.dataclass(frozen=True, slots=True)
class Stats:
    revision: int
    oldest_revision: int  # the oldest that is readable
    keys: int
    leases: int
    file_bytes: int  # of the database file; of one member, in a cluster
    live_bytes: int  # the part of it that is in use
    unflushed_bytes: int


def _record(c: Any) -> Record:
    return Record(from_c_bytes(c.key), from_c_bytes(c.value), c.create_revision, c.mod_revision, c.version, c.lease)


def to_records(result: Any) -> list[Record]:
    return [_record(result.records[i]) for i in range(result.record_count)]


def to_record(result: Any) -> Record | None:
    return _record(result.records[0]) if result.record_count else None


def to_changes(result: Any) -> list[Change]:
    records = (result.records[i] for i in range(result.record_count))
    return [Change(_record(c), bool(c.deleted), _record(c.previous) if c.previous else None) for c in records]


def to_response(result: Any) -> Response:
    if result.type == lib.STRATA_PUT:
        return PutResult(result.revision, to_record(result))
    if result.type == lib.STRATA_DELETE:
        return DeleteResult(result.revision, result.count, to_records(result))
    if result.type == lib.STRATA_RANGE:
        return RangeResult(result.revision, to_records(result), result.count, bool(result.more))
    responses = [to_response(result.responses[i]) for i in range(result.response_count)]
    return TxnResult(result.revision, bool(result.succeeded), responses)
