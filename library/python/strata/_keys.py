"""Converts the arguments that select keys."""
from collections.abc import Iterable
from typing import Any

from . import _core
from ._native import Bytes, c_bytes, c_bytes_list, c_string, ffi, to_int

# The default of undo's key=. It is not None, so that a missing value cannot undo the whole store.
ALL_KEYS: Any = object()
# Likewise for revert's made_by= and user=: Change.by is None for a change without an author.
ANYONE: Any = object()


def select(key: Bytes | None, prefix: Bytes | None, begin: Bytes | None, end: Bytes | None) -> dict[str, Any]:
    """The fields `key` and `end` of a C request. One of the arguments is required."""
    first, last = _core.select(key, prefix, begin, end)
    return {"key": c_bytes(first, "key"), "end": c_bytes(last, "end")}


class Scan:
    """A strata_scan, and the memory that it points to."""

    def __init__(self, prefix: Bytes | None, begin: Bytes | None, end: Bytes | None, revision: int,
                 flags: int) -> None:
        first, last = _core.select(None, b"" if prefix is None else prefix, begin, end)
        self._fields = {"begin": c_bytes(first, "begin"), "end": c_bytes(b"" if last == b"\0" else last, "end"),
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
