"""Durations and sizes, as people write them. The library parses their text, such as "7d" and "4GiB"."""
import datetime
import math
import numbers
import operator

from . import errors
from ._native import c_string, integer, lib, to_int

Duration = float | datetime.timedelta | str  # seconds, or text such as "90s", "1h30m" or "7 days"
Size = int | str  # bytes, or text such as "512MB" or "4GiB"

LOCK_TTL = datetime.timedelta(seconds=10)  # the default of locks and elections
_TTL_SECONDS_MAX = 100 * 365 * 24 * 3600


def seconds(value: Duration, name: str) -> float:
    """Of any sign, and perhaps infinite. `name` is the argument's, for errors."""
    if isinstance(value, datetime.timedelta):
        return value.total_seconds()
    if isinstance(value, str):
        return integer(lib.strata_parse_duration, name.encode(), c_string(value, name)) / 1e9
    if hasattr(value, "__index__") and not isinstance(value, bool):
        return operator.index(value)
    if isinstance(value, bool) or not isinstance(value, numbers.Real):
        raise TypeError(f"{name} must be a number of seconds or a timedelta, not {type(value).__name__}")
    if value != value:
        raise errors.InvalidArgumentError(f"{name} must be a number of seconds, not NaN")
    return value


def ttl_seconds(value: Duration, name: str = "ttl") -> float:
    """Raises InvalidArgumentError unless it is positive, and at most 100 years."""
    ttl = seconds(value, name)
    if not 0 < ttl <= _TTL_SECONDS_MAX:
        raise errors.InvalidArgumentError(f"{name} must be more than 0 seconds and at most 100 years, not {value!r}")
    return ttl


def ttl_milliseconds(value: Duration) -> int:
    """Like ttl_seconds(), rounded up."""
    return max(1, math.ceil(round(1000 * ttl_seconds(value, "ttl"), 6)))


def to_size(value: Size, name: str) -> int:
    if isinstance(value, str):
        return integer(lib.strata_parse_size, name.encode(), c_string(value, name))
    return to_int(value, name)


def lease_seconds(value: Duration) -> int:
    """Rounded up. The store raises a short TTL to its minimum, and refuses one that is too long."""
    return math.ceil(max(0, min(seconds(value, "ttl"), 2**62)))
