"""Converts points in time. The C API has microseconds since 1970."""
import datetime
import time

from . import errors

# A datetime without a time zone is local time, as datetime.now() returns it. A timedelta is that long ago.
Moment = datetime.datetime | datetime.timedelta
MOMENT_TYPES = datetime.datetime, datetime.timedelta

_EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)
_MICROSECOND = datetime.timedelta(microseconds=1)


def to_microseconds(moment: Moment, name: str) -> int:
    """`name` is the argument's, for errors."""
    if isinstance(moment, datetime.timedelta):
        if moment < datetime.timedelta():
            raise errors.InvalidArgumentError(f"{name} is how long ago, and must not be negative")
        return max(time.time_ns() // 1000 - moment // _MICROSECOND, -2**63)
    if not isinstance(moment, datetime.datetime):
        raise TypeError(f"{name} must be a datetime, or a timedelta for how long ago, not {type(moment).__name__}")
    if moment.utcoffset() is None:
        # astimezone() fails near datetime.min and datetime.max, where the zone does not matter.
        is_extreme = not 1970 <= moment.year < datetime.MAXYEAR
        moment = moment.replace(tzinfo=datetime.timezone.utc) if is_extreme else moment.astimezone()
    return (moment - _EPOCH) // _MICROSECOND


def from_microseconds(time_us: int) -> datetime.datetime | None:
    """In UTC; None for 0."""
    return _EPOCH + time_us * _MICROSECOND if time_us else None
