"""Tells the keys of locks from a mapping's items, by the rules of library/db/session_lease.h."""
import contextlib
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from . import errors
from ._results import Record
from ._view import View

if TYPE_CHECKING:
    from ._db import Db
    from ._transaction import Transaction

_SESSION_TAG = 0x73746c
_SESSION_RANDOM_BITS = 40
_PAGE_KEYS = 100
_LEASES_MAX = 64  # to look up one by one


def _is_named_after(key: bytes, lease: int) -> bool:
    return key.rpartition(b"/")[2] == b"%x" % lease


def _is_session(lease: int) -> bool:
    return lease >> _SESSION_RANDOM_BITS == _SESSION_TAG


def is_lock(record: Record) -> bool:
    lease = record.lease
    return bool(lease) and _is_named_after(record.key, lease) and (_is_session(lease) or not record.value)


def is_lock_in(source: "Db | View", key: bytes, lease: int) -> bool:
    """Reads the value if that is needed."""
    if not _is_named_after(key, lease):
        return False
    return _is_session(lease) or (whole := source.get(key)) is None or is_lock(whole)


def without_locks(source: "Db | View", records: Iterable[Record]) -> Iterator[Record]:
    """The records may lack their values."""
    return (each for each in records if not (each.lease and is_lock(each) and is_lock_in(source, each.key, each.lease)))


def first_item(source: "Db | View | Transaction", prefix: bytes) -> Record | None:
    begin = None
    while found := source.range(prefix=prefix, begin=begin, limit=1):
        if not is_lock(record := found[0]):
            return record
        begin = record.key + b"\0"
        if _is_session(record.lease):  # skips its waiters too
            begin = record.key.removesuffix(b"%x" % record.lease) + b"%x" % (_SESSION_TAG + 1)
    return None


def _count_locks_by_lease(db: "Db", prefix: bytes, revision: int) -> int | None:
    """None if that is too costly, or a lock has changed since `revision`."""
    with contextlib.suppress(errors.Error):  # such as a user that may not list the leases
        if len(leases := db.leases()) <= _LEASES_MAX:
            locks = sum(key.startswith(prefix) and is_lock_in(db, key, lease.id)
                        for lease in leases for key in lease.info().keys)
            if db.revision() == revision or not any(
                    is_lock(change.previous or change.record)
                    for change in db.changes(prefix=prefix, after=revision, previous=True)):
                return locks
    return None


def count_items(source: "Db | View", prefix: bytes) -> int:
    """Scans a large mapping only if the leases cannot tell how many of its keys are locks."""
    page = source.range(prefix=prefix, keys_only=True, limit=_PAGE_KEYS)
    if not page.more:
        return sum(1 for _ in without_locks(source, page))
    if not isinstance(source, View) and (locks := _count_locks_by_lease(source, prefix, page.revision)) is not None:
        return page.count - locks
    return sum(1 for _ in without_locks(source, source.iterator(prefix=prefix, keys_only=True)))
