"""A mapping's default codec: strict and compact JSON, so that any language can read it."""
import json
import re
from typing import Any

_encode = json.JSONEncoder(separators=(",", ":"), allow_nan=False).encode
# Finds each key that may have been converted, which is cheaper than to walk every value.
_CONVERTED_KEY = re.compile(r'"(?:-?\d[\d.e+-]*|true|false|null)":')

loads = json.loads


def _refuse_converted_keys(value: Any) -> None:
    pending = [value]
    while pending:
        if isinstance(part := pending.pop(), (list, tuple)):
            pending += part
        elif isinstance(part, dict):
            pending += part.values()
            for key in part:
                if not isinstance(key, str):
                    raise TypeError(f"JSON would store the dict key {key!r} as text, and read it back as "
                                    f"{_encode(key)!r}; use str keys, or another codec")


def dumps(value: Any, /) -> str:
    text = _encode(value)
    if _CONVERTED_KEY.search(text):
        _refuse_converted_keys(value)
    return text
