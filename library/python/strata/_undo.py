"""Db.undo, Db.revert and their results."""
import dataclasses
import functools
import inspect
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, TypeVar, cast

from . import errors
from ._keys import ANYONE, Scan
from ._native import Bytes, c_bytes, ffi, from_c_bytes, lib, owned, to_int
from ._operations import to_flags
from ._times import Moment, is_moment, past_microseconds, to_span
from ._units import Size, to_size

if TYPE_CHECKING:
    from ._db import Db

F = TypeVar("F", bound=Callable[..., Any])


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
    atomic: bool = dataclasses.field(default=False, compare=False)  # it is one transaction
    revision: int | None = dataclasses.field(default=None, compare=False)  # that an atomic undo has written
    # If an atomic undo has written nothing because others wrote first: up to 100 of their keys.
    conflicts: list[bytes] = dataclasses.field(default_factory=list, compare=False)
    locks: list[bytes] = dataclasses.field(default_factory=list, compare=False)  # and elections, which it has left


Confirm = Callable[[UndoResult], object]


@dataclasses.dataclass(frozen=True, slots=True)
class RevertConflict:
    """A revision that cannot be reverted, because `key` no longer has the value that it left."""

    revision: int
    key: bytes
    changed: int | None  # the revision of the key's last change, if it is known
    by: str | None  # of that change
    user: str | None
    expired: bool = False  # instead, the lease or the deadline of the key's earlier value has ended


@dataclasses.dataclass(frozen=True, slots=True)
class RevertResult:
    revision: int | None  # that it has written; None in a dry run, in a transaction, or with nothing to write
    reverted: list[int]  # the newest first
    skipped: list[RevertConflict]
    changes: list[UndoChange]  # in key order
    locks: list[bytes]  # as in UndoResult
    complete: bool  # False if a revision was skipped or is uncertain, or if made_by or user matches no revision
    # Those of `reverted` that have also changed keys outside the prefix, or may have. Such keys stay as they are.
    partial: list[int] = dataclasses.field(default_factory=list, compare=False)
    # Those of `partial` that may have changed a key under the prefix that was deleted and purged since.
    uncertain: list[int] = dataclasses.field(default_factory=list, compare=False)


def _value(c: Any) -> bytes | None:
    return from_c_bytes(c) if c.data else None


def _change(c: Any) -> UndoChange:
    return UndoChange(from_c_bytes(c.key), ffi.string(c.action).decode(), _value(c.before), _value(c.after),
                      ffi.string(c.outcome).decode() or None, ffi.string(c.gap).decode(errors="replace") or None)


def _name(c: Any) -> str | None:
    return from_c_bytes(c).decode(errors="surrogateescape") or None


def _each(convert: Callable[[Any], Any], array: Any, count: int) -> list[Any]:
    return [convert(array[i]) for i in range(count)]


def _undo_result(c: Any) -> UndoResult:
    return UndoResult(c.to_revision, c.from_revision, _each(_change, c.changes, c.count), c.written, bool(c.complete),
                      bool(c.atomic), c.revision or None, _each(from_c_bytes, c.conflicts, c.conflict_count),
                      _each(from_c_bytes, c.locks, c.lock_count))


def _conflict(c: Any) -> RevertConflict:
    return RevertConflict(c.revision, from_c_bytes(c.key), c.changed or None, _name(c.by), _name(c.user),
                          bool(c.expired))


def _byte_limit(max_bytes: Size) -> int:
    if (limit := to_size(max_bytes, "max_bytes")) < 0:
        raise errors.InvalidArgumentError("max_bytes must not be negative")
    return limit


def undo(db: "Db", to: int | Moment, keys: tuple[Bytes, Bytes | None, Bytes | None], flags: int, max_bytes: Size,
         confirm: Confirm | None) -> UndoResult:
    """`keys` are the prefix, the beginning and the end."""
    limit = _byte_limit(max_bytes)
    if is_moment(to):
        scan, time = Scan(*keys, 0, flags), ffi.new("int64_t*", past_microseconds(to, "to"))
    else:
        scan, time = Scan(*keys, to_int(to, "to"), flags), ffi.NULL
    # Once it has an exception, of `confirm` or of a signal handler, no answer counts.
    raised: list[BaseException] = []

    def ask(_context: Any, plan: Any) -> bool:
        assert confirm is not None
        try:
            answer = not raised and confirm(_undo_result(plan))
            if inspect.iscoroutine(answer):
                answer.close()
            if inspect.isawaitable(answer):
                raise TypeError("confirm must be a plain function; under asyncio it runs on a worker thread")
            return bool(answer) and not raised
        except BaseException as error:
            raised.append(error)
            return False

    callback = ffi.NULL if confirm is None else ffi.callback("strata_undo_confirm", ask)
    try:
        result = _undo_result(db._run(lambda: owned("strata_undo_result", lib.strata_undo_confirmed, db._handle,
                                                    scan.pointer, time, limit, callback, ffi.NULL)))
    except BaseException as error:
        raised.append(error)
    else:
        return result
    raise raised[0]


def void_if_canceled(method: F) -> F:
    """For an undo under asyncio: a confirmation that comes after the task was canceled does not count."""
    @functools.wraps(method)
    async def call(*arguments: Any, confirm: Confirm | None = None, **keywords: Any) -> Any:
        ended = False

        def ask(plan: UndoResult) -> object:
            answer = confirm is not None and not ended and confirm(plan)
            return not ended and answer

        try:
            return await method(*arguments, confirm=None if confirm is None else ask, **keywords)
        finally:
            ended = True

    return cast(F, call)


class Revert:
    """A strata_revert_options, and the memory that it points to."""

    def __init__(self, db: "Db", revision: int | None, made_by: str, user: str, after: int | Moment,
                 until: int | Moment, prefix: Bytes | None, skip_conflicts: bool, dry_run: bool,
                 max_bytes: Size) -> None:
        after, until = to_span(after, until)
        self._fields: dict[str, Any] = {
            "revision": 0 if revision is None else to_int(revision, "revision"),
            "after": db._to_revision(after, "after"), "until": db._to_revision(until, "until"),
            "flags": to_flags(skip_conflicts=skip_conflicts, dry_run=dry_run), "max_bytes": _byte_limit(max_bytes)}
        for name, text in ("made_by", made_by), ("user", user):
            if text is ANYONE:
                continue
            if not isinstance(text, str):
                raise TypeError(f"{name} must be a str, not {type(text).__name__}")
            self._fields[name] = c_bytes(text.encode(errors="surrogateescape"), name)
        if prefix is not None:
            self._fields["prefix"] = c_bytes(prefix, "prefix")
        self._pointer = ffi.new("strata_revert_options*", self._fields)

    def run(self, function: Any, handle: Any, *outputs: Any) -> RevertResult:
        c = owned("strata_revert_result", function, handle, self._pointer, *outputs)
        return RevertResult(c.revision or None, _each(int, c.reverted, c.reverted_count),
                            _each(_conflict, c.skipped, c.skipped_count), _each(_change, c.changes, c.count),
                            _each(from_c_bytes, c.locks, c.lock_count), bool(c.complete),
                            _each(int, c.partial, c.partial_count), _each(int, c.uncertain, c.uncertain_count))
