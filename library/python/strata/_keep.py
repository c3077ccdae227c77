"""The rules that keep history past a compaction, and the gaps that they leave."""
import builtins
import contextlib
import dataclasses
import datetime
import math
from collections.abc import Generator
from typing import Any

from . import errors
from ._keys import Scan
from ._native import Bytes, c_string, ffi, from_c_bytes, integer, lib, owned
from ._times import from_microseconds
from ._units import Duration, Size, seconds, to_size

_UNLIMITED = 2**63 - 1
_NO_BUDGET = 2**62  # STRATA_KEEP_BYTES_UNLIMITED


@dataclasses.dataclass(frozen=True, slots=True)
class KeepRule:
    """A rule of Db.keep, and what it holds."""

    prefix: builtins.bytes
    age: datetime.timedelta  # timedelta.max: no limit
    max_bytes: int  # the budget in force; 2**62 for "unlimited", and 0 if the rule keeps nothing
    oldest_revision: int  # the history is complete from here on
    oldest_time: datetime.datetime | None
    bytes: int  # what compactions have handed to the rule, compressed
    versions: int
    cut_short: bool  # max_bytes or a full disk, and not the age, has set the oldest revision
    lost: bool  # a loss has set it, such as a compaction by etcd


@dataclasses.dataclass(frozen=True, slots=True)
class HistoryGap:
    """The keys in [begin, end) cannot be read before `oldest_revision`."""

    begin: bytes
    end: bytes | None
    cause: str  # "no_rule", "too_old", "purged" or "lost"
    prefix: bytes  # of the rule that these keys follow, if any
    oldest_revision: int
    oldest_time: datetime.datetime | None
    description: str


@contextlib.contextmanager
def _suggesting(remedy: str) -> Generator[None, None, None]:
    """Adds a remedy to the error for a wrong argument."""
    try:
        yield
    except (errors.InvalidArgumentError, TypeError) as error:
        raise type(error)(f"{error}; {remedy}") from None


def rule_limits(age: Duration, max_bytes: Size) -> tuple[int, int]:
    """The last two arguments of strata_keep."""
    with _suggesting('to discard nothing for its age, pass age="forever"'):
        millis = (integer(lib.strata_parse_age, c_string(age, "age")) if isinstance(age, str)
                  else 1000 * seconds(age, "age"))
        if millis < 0:
            raise errors.InvalidArgumentError("age must not be negative")
    with _suggesting('for no budget, pass max_bytes="unlimited"'):
        size = _NO_BUDGET if max_bytes == "unlimited" else to_size(max_bytes, "max_bytes")
        if size < 0:
            raise errors.InvalidArgumentError("max_bytes must not be negative")
    return math.ceil(min(round(millis, 6), _UNLIMITED)), size


def _rule(c: Any) -> KeepRule:
    age = datetime.timedelta.max if c.age_ms == _UNLIMITED else datetime.timedelta(milliseconds=c.age_ms)
    return KeepRule(from_c_bytes(c.prefix), age, c.max_bytes, c.oldest_revision, from_microseconds(c.oldest_time_us),
                    c.bytes, c.versions, bool(c.cut_short), bool(c.lost))


def list_rules(handle: Any) -> list[KeepRule]:
    found = owned("strata_keep_rule_list", lib.strata_keep_rules, handle)
    return [_rule(found.rules[i]) for i in range(found.count)]


def _gap(c: Any) -> HistoryGap:
    return HistoryGap(from_c_bytes(c.begin), from_c_bytes(c.end) or None, ffi.string(c.cause).decode(),
                      from_c_bytes(c.prefix), c.oldest_revision, from_microseconds(c.oldest_time_us),
                      ffi.string(c.description).decode(errors="replace"))


def skipped_gaps(function: Any, handle: Any) -> list[HistoryGap]:
    page = owned("strata_gap_list", function, handle)
    return [_gap(page.gaps[i]) for i in range(page.count)]


def list_gaps(function: Any, handle: Any, revision: int, prefix: Bytes, begin: Bytes | None,
              end: Bytes | None) -> list[HistoryGap]:
    gaps: list[HistoryGap] = []
    while True:
        scan = Scan(prefix, gaps[-1].end if gaps else begin, end, revision, 0)
        page = owned("strata_gap_list", function, handle, scan.pointer)
        gaps += (_gap(page.gaps[i]) for i in range(page.count))
        if not page.more:
            return gaps
