"""The values that a store returns. They own their bytes."""
import dataclasses
import datetime
from collections.abc import Iterator
from typing import NamedTuple, Union

from .errors import Error


class Record(NamedTuple):
    """A key at one revision."""

    key: bytes
    value: bytes
    create_revision: int
    mod_revision: int
    version: int
    lease: int  # 0: none


class RecordWithDeadline(NamedTuple):
    record: Record
    deadline: datetime.datetime | None  # in UTC; None if the put had no TTL


@dataclasses.dataclass(frozen=True, slots=True)
class Change:
    """A put or a delete of one key."""

    record: Record  # of a delete, only key and mod_revision are set
    deleted: bool
    previous: Record | None  # only with previous=True
    # In UTC. None if etcd or Strata 1.0 wrote or sent the change, or its revision has been compacted.
    time: datetime.datetime | None = dataclasses.field(default=None, compare=False)
    user: str | None = dataclasses.field(default=None, compare=False)  # None without a login or a certificate
    # That of a put, or of the record that a delete has removed. A watch sets neither of these two.
    deadline: datetime.datetime | None = dataclasses.field(default=None, compare=False)
    expired: bool = dataclasses.field(default=False, compare=False)  # it is a delete after the deadline
    by: str | None = dataclasses.field(default=None, compare=False)  # what the writer has claimed with Db.by

    @property
    def key(self) -> bytes:
        return self.record.key

    @property
    def value(self) -> bytes:
        return self.record.value

    @property
    def revision(self) -> int:
        return self.record.mod_revision


class KeyDiff(NamedTuple):
    """A key that differs between two revisions."""

    key: bytes
    before: Record | None  # None: the key was added
    after: Record | None  # None: the key was removed


@dataclasses.dataclass(frozen=True, slots=True)
class PutResult:
    revision: int
    previous: Record | None  # only with previous=True


@dataclasses.dataclass(frozen=True, slots=True)
class DeleteResult:
    revision: int | None  # None if it deleted nothing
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

    revision: int | None  # None if it has a write, but changed nothing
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
    oldest_revision: int  # of the last compaction or purge; see gaps() for the history before it
    keys: int
    leases: int
    file_bytes: int  # of the database file; of one member, in a cluster
    live_bytes: int  # the part of it that is in use
    unflushed_bytes: int


@dataclasses.dataclass(frozen=True, slots=True)
class ArchiveStatus:
    revision: int  # the newest that can be restored; 0: none is known
    lag: float  # seconds; the age of the oldest change that cannot be restored yet
    backlog_bytes: int
    gaps: int  # recorded since the store was opened
    error: Error | None  # why archiving fails now
