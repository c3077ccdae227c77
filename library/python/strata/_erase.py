"""Db.erase_compacted and Db.purge: their progress and their result."""
import dataclasses
import datetime
from collections.abc import Callable, Iterable
from typing import Any

from . import errors
from ._blocking import interruptibly
from ._native import Bytes, c_bytes, c_bytes_list, ffi, from_c_bytes, lib, owned


@dataclasses.dataclass(frozen=True, slots=True)
class EraseProgress:
    member: str  # its name; set only after connect()
    step: str  # "compaction", "index", "database" or "log"
    written_bytes: int  # to the database file so far
    blocked: bool  # it waits for a reader


@dataclasses.dataclass(frozen=True, slots=True)
class Remnant:
    """A place that may still hold compacted keys or values."""

    kind: str  # "member", "reader", "files", "log", "archive", "replication" or "kept"
    member: str  # the name of the member, if it concerns one
    description: str  # where the data is, and what removes it
    until: datetime.datetime | None  # about when the data expires; None: not by itself


@dataclasses.dataclass(frozen=True, slots=True)
class EraseResult:
    revision: int  # the compacted revision; 0 if nothing has been compacted
    keeps_deleted_keys: bool  # that revision itself deleted keys, which remain without their values
    remnants: list[Remnant]
    # What a purge has removed, and the keys and prefixes that had no past. Unless `exact`, there may be more of each.
    keys: int = dataclasses.field(default=0, compare=False)
    versions: int = dataclasses.field(default=0, compare=False)
    unmatched: list[bytes] = dataclasses.field(default_factory=list, compare=False)
    exact: bool = dataclasses.field(default=False, compare=False)


def _text(pointer: Any) -> str:
    text: str = ffi.string(pointer).decode(errors="replace")
    return text


def _remnant(c: Any) -> Remnant:
    until = datetime.datetime.fromtimestamp(c.until, datetime.timezone.utc) if c.until else None
    return Remnant(_text(c.kind), _text(c.member), _text(c.description), until)


def erase(progress: Callable[[EraseProgress], object] | None, function: Any, *arguments: Any) -> EraseResult:
    """Calls a C function that takes a strata_erase_watch after `arguments`."""
    # Once it has an exception, of `progress` or of a signal handler, the call is canceled.
    raised: list[BaseException] = []

    def watch(_context: Any, c: Any) -> bool:
        try:
            if progress is not None and not raised:
                progress(EraseProgress(_text(c.member), _text(c.step), c.written_bytes, bool(c.blocked)))
        except BaseException as error:
            raised.append(error)
        return not raised

    callback = ffi.callback("strata_erase_watch", watch)
    try:
        c = interruptibly(lambda: owned("strata_erase_result", function, *arguments, callback, ffi.NULL))
    except BaseException as error:
        raised.append(error)
    if raised:
        raise raised[0]
    return EraseResult(c.revision, bool(c.keeps_deleted_keys), [_remnant(c.remnants[i]) for i in range(c.count)],
                       c.keys, c.versions, [from_c_bytes(c.unmatched[i]) for i in range(c.unmatched_count)],
                       bool(c.exact))


# The remnants that fail a purge, unless the caller accepts them: some programs cannot be rid of them.
_ACCEPTABLE = frozenset({"member", "files", "log"})


def _check_erased(result: EraseResult, accepted: frozenset[str]) -> None:
    """The archive and a plug-in's log pass, because they forget by themselves, in the time that was chosen for them."""
    left = [each for each in result.remnants if each.kind not in {"archive", "replication", *accepted}]
    obstacles = [f"{each.member}: {each.description}" if each.member else each.description for each in left]
    if result.keeps_deleted_keys:
        obstacles.append("the names of the last deleted keys stay while the store is full; free space, and purge again")
    if kinds := sorted(_ACCEPTABLE.intersection(each.kind for each in left)):
        obstacles.append(f"if you see to such places yourself, pass accept={kinds}")
    if obstacles:
        raise errors.FailedPreconditionError("the purged data can no longer be read, but is still on the disk: "
                                             + "; ".join(obstacles))


def purge(handle: Any, key: Bytes | None, prefix: Bytes | None, keys: Iterable[Bytes] | None,
          prefixes: Iterable[Bytes] | None, progress: Callable[[EraseProgress], object] | None,
          accept: Iterable[str]) -> EraseResult:
    if not (accepted := frozenset(accept)) <= _ACCEPTABLE:
        raise errors.InvalidArgumentError(f"accept must be a list of some of {sorted(_ACCEPTABLE)}")
    if (key is not None) + (prefix is not None) + (keys is not None or prefixes is not None) != 1:
        raise TypeError("pass either a key, or prefix=, or keys= and prefixes=")
    exact, starts = c_bytes_list(keys, "keys"), c_bytes_list(prefixes, "prefixes")
    if key is not None:
        result = erase(progress, lib.strata_purge, handle, c_bytes(key, "key"), 0)
    elif prefix is not None:
        result = erase(progress, lib.strata_purge, handle, c_bytes(prefix, "prefix"), lib.STRATA_PREFIX)
    elif exact or starts:
        result = erase(progress, lib.strata_purge_many, handle, exact, len(exact), starts, len(starts))
    else:
        return EraseResult(0, False, [], exact=True)
    _check_erased(result, accepted)
    return result
