"""Converts the arguments that select keys."""
from collections.abc import Iterable
from typing import Any

from ._native import Bytes, c_bytes, c_bytes_list, c_string, ffi, to_bytes, to_int

# The smallest key; and for the C API, as the end of a range: no bound.
_ZERO = b"\0"


def _bounds(prefix: Bytes | None, begin: Bytes | None, end: Bytes | None) -> tuple[bytes, bytes | None]:
    """The keys that start with `prefix` and are in [begin, end), as one interval."""
    start = b"" if prefix is None else to_bytes(prefix, "prefix")
    ends = [] if end is None else [to_bytes(end, "end")]
    if stem := start.rstrip(b"\xff"):
        ends.append(stem[:-1] + bytes([stem[-1] + 1]))
    first = max(_ZERO, start, b"" if begin is None else to_bytes(begin, "begin"))
    if not ends:
        return first, None
    if min(ends) <= first:
        return b"\1", b"\1"  # no keys, without an end that the C API gives another meaning
    return first, min(ends)


def select(key: Bytes | None, prefix: Bytes | None, begin: Bytes | None, end: Bytes | None) -> dict[str, Any]:
    """The fields `key` and `end` of a C request. One of the arguments is required."""
    is_range = prefix is not None or begin is not None or end is not None
    if is_range == (key is not None):
        raise TypeError("pass either a key, or a range as prefix=, begin= and end=; prefix=b'' selects all keys")
    if key is not None:
        return {"key": c_bytes(key, "key"), "end": c_bytes(b"", "end")}
    first, last = _bounds(prefix, begin, end)
    return {"key": c_bytes(first, "begin"), "end": c_bytes(last or _ZERO, "end")}


class Scan:
    """A strata_scan, and the memory that it points to."""

    def __init__(self, prefix: Bytes | None, begin: Bytes | None, end: Bytes | None, revision: int,
                 flags: int) -> None:
        first, last = _bounds(prefix, begin, end)
        self._fields = {"begin": c_bytes(first, "begin"), "end": c_bytes(last or b"", "end"),
                        "revision": to_int(revision, "revision"), "flags": flags}
        self.pointer = ffi.new("strata_scan*", self._fields)


class Selection:
    """A strata_selection, and the memory that it points to."""

    def __init__(self, after: int, limit: int, by: str | None, user: str | None, page_token: str | None,
                 component: Bytes, skip_prefixes: Iterable[Bytes]) -> None:
        for name, text in ("by", by), ("user", user), ("page_token", page_token):
            if not isinstance(text, (str, type(None))):
                raise TypeError(f"{name} must be a str, not {type(text).__name__}")
        self._component = c_bytes(component, "component")
        self._skipped = c_bytes_list(skip_prefixes, "skip_prefixes")
        self._fields = {"after": after, "limit": to_int(limit, "limit"),
                        "component": ffi.new("strata_bytes*", self._component),
                        "skip_prefixes": ffi.new("strata_bytes[]", self._skipped),
                        "skip_prefix_count": len(self._skipped),
                        "page_token": ffi.new("char[]", c_string(page_token or "", "page_token"))}
        for name, text in ("by", by), ("user", user):
            if text is not None:
                self._fields[name] = c_bytes(text.encode(errors="surrogateescape"), name)
        self.pointer = ffi.new("strata_selection*", self._fields)
