"""A mapping's default codec: strict and compact JSON, so that any language can read it."""
import json
import re
import sys
import warnings
from typing import Any

_encode = json.JSONEncoder(separators=(",", ":"), allow_nan=False).encode
# Finds each key that may have been converted, which is cheaper than to walk every value.
_CONVERTED_KEY = re.compile(r'"(?:-?\d[\d.e+-]*|true|false|null)":')

loads = json.loads


def _warn(message: str) -> None:
    frame, level = sys._getframe(), 1
    while frame.f_back is not None and frame.f_globals.get("__package__") == __package__:
        frame, level = frame.f_back, level + 1
    warnings.warn(message, RuntimeWarning, stacklevel=level)


def _has_converted_keys(value: Any) -> bool:
    """Raises TypeError if one of them would replace another."""
    found, pending = False, [value]
    while pending:
        if isinstance(part := pending.pop(), (list, tuple)):
            pending += part
        elif isinstance(part, dict):
            pending += part.values()
            for key in (key for key in part if not isinstance(key, str)):
                found = True
                if (text := _encode(key)) in part:
                    raise TypeError(f"a dict has the keys {key!r} and {text!r}, which are the same in JSON; "
                                    "use str keys, or another codec")
    return found


def dumps(value: Any, /) -> str:
    text = _encode(value)
    if _CONVERTED_KEY.search(text) and _has_converted_keys(value):
        _warn("JSON stores a dict's keys as text, so 7 is read back as '7'; use str keys, or another codec")
    return text
