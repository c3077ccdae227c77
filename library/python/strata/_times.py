"""Converts points in time. The C API has microseconds since 1970."""
import datetime
import time
from typing import TypeGuard

from . import errors
from ._native import c_string, check, ffi, integer, lib

# A datetime without a time zone is local time, as datetime.now() returns it. A timedelta is that long ago.
# Text is as in the commands: "2h", "yesterday 9:30".
Moment = datetime.datetime | datetime.timedelta | str

_EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)
_MICROSECOND = datetime.timedelta(microseconds=1)


def is_moment(point: object) -> TypeGuard[Moment]:
    """Digits are a revision of the wrong type."""
    return not point.isdigit() if isinstance(point, str) else isinstance(point, (datetime.date, datetime.timedelta))


def to_microseconds(moment: Moment, name: str, *, future: bool = False) -> int:
    """`name` is the argument's, for errors. `future` is whether text may name a time that is yet to come."""
    if isinstance(moment, str):
        return integer(lib.strata_parse_time, c_string(moment, name), future)
    if isinstance(moment, datetime.timedelta):
        if moment < datetime.timedelta():
            raise errors.InvalidArgumentError(f"{name} is how long ago, and must not be negative")
        return max(time.time_ns() // 1000 - moment // _MICROSECOND, -2**63)
    if not isinstance(moment, datetime.datetime):
        raise TypeError(f"{name} must be a datetime, text or a timedelta for how long ago, not {type(moment).__name__}")
    if moment.utcoffset() is None:
        # astimezone() fails near datetime.min and datetime.max, where the zone does not matter.
        is_extreme = not 1970 <= moment.year < datetime.MAXYEAR
        moment = moment.replace(tzinfo=datetime.timezone.utc) if is_extreme else moment.astimezone()
    return (moment - _EPOCH) // _MICROSECOND


def past_microseconds(moment: Moment, name: str) -> int:
    """Also refuses a datetime that is more than a minute ahead."""
    time_us = to_microseconds(moment, name)
    if time_us > (time.time() + 60) * 1e6:
        raise errors.InvalidArgumentError(f"{name} is in the future: {moment}; check its date and time zone")
    return time_us


def _day(point: object, name: str) -> tuple[datetime.datetime, datetime.datetime] | None:
    """If `point` is text that names a day, returns the last instant before that day, and the day's own last one."""
    if not (is_moment(point) and isinstance(point, str)):
        return None
    begin, end = ffi.new("int64_t*"), ffi.new("int64_t*")
    try:
        check(lib.strata_parse_day(c_string(point, name), begin, end))
    except errors.InvalidArgumentError:
        return None  # to_microseconds reports it
    if begin[0] == end[0]:
        return None
    return _EPOCH + (begin[0] - 1) * _MICROSECOND, _EPOCH + (end[0] - 1) * _MICROSECOND


def span_begin(point: int | Moment, name: str) -> int | Moment:
    """A span excludes the point at which it begins. A day has a write at 00:00:00 too, so it begins just before."""
    day = _day(point, name)
    return day[0] if day else point


def to_span(after: int | Moment, until: int | Moment, name: str = "after") -> tuple[int | Moment, int | Moment]:
    """Returns the exclusive beginning and the inclusive end of a span. `name` is that of the first argument.

    One day named twice is that whole day. Any other day ends the span before its first instant, so the spans from
    Monday to Tuesday and from Tuesday to Wednesday have no write in common.
    """
    first, last = _day(after, name), _day(until, "until")
    if first and first == last:
        return first
    if isinstance(after, str) and after == until:
        raise errors.InvalidArgumentError(
            f"the span begins and ends at {after!r}, and so is empty; leave out `until` to end it at the present")
    return first[0] if first else after, last[0] if last else until


def from_microseconds(time_us: int) -> datetime.datetime | None:
    """In UTC; None for 0."""
    return _EPOCH + time_us * _MICROSECOND if time_us else None
