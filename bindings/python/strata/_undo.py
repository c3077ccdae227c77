"""Db.undo and its results."""
import dataclasses
from typing import Any

from . import errors
from ._keys import Scan
from ._native import Bytes, ffi, from_c_bytes, lib, owned, to_int
from ._times import Moment, is_moment, past_microseconds
from ._units import Size, to_size

# The default of key=. It is not None, so that a missing value cannot undo the whole store.
ALL_KEYS: Any = object()


@dataclasses.dataclass(frozen=True, slots=True)
class UndoChange:
    key: bytes
    action: str  # "create", "change" or "delete"; without a write "keep", "lease_gone", "expired" or "unknown"
    before: bytes | None  # the value before the undo
    after: bytes | None  # the value that "create" or "change" writes
    outcome: str | None  # "written", "conflict", "too_large", "lease_gone" or "expired"; None in a dry run
    gap: str | None  # of "unknown": the gap in the history that begins at the key


@dataclasses.dataclass(frozen=True, slots=True)
class UndoResult:
    to_revision: int
    from_revision: int  # an undo to it reverses this one
    changes: list[UndoChange]  # in key order
    written: int
    complete: bool  # False if a past is unknown, or a key keeps a value that it did not have then


def _value(c: Any) -> bytes | None:
    return from_c_bytes(c) if c.data else None


def _change(c: Any) -> UndoChange:
    return UndoChange(from_c_bytes(c.key), ffi.string(c.action).decode(), _value(c.before), _value(c.after),
                      ffi.string(c.outcome).decode() or None, ffi.string(c.gap).decode(errors="replace") or None)


def undo(handle: Any, to: int | Moment, keys: tuple[Bytes, Bytes | None, Bytes | None], flags: int,
         max_bytes: Size) -> UndoResult:
    """`keys` are the prefix, the beginning and the end."""
    if (limit := to_size(max_bytes, "max_bytes")) < 0:
        raise errors.InvalidArgumentError("max_bytes must not be negative")
    if is_moment(to):
        scan = Scan(*keys, 0, flags)
        c = owned("strata_undo_result", lib.strata_undo_at, handle, scan.pointer, past_microseconds(to, "to"), limit)
    else:
        scan = Scan(*keys, to_int(to, "to"), flags)
        c = owned("strata_undo_result", lib.strata_undo, handle, scan.pointer, limit)
    changes = [_change(c.changes[i]) for i in range(c.count)]
    return UndoResult(c.to_revision, c.from_revision, changes, c.written, bool(c.complete))
