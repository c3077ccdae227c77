"""Loads the C library, and converts arguments and errors. cffi releases the GIL during each call."""
import datetime
import math
import operator
import os
import sys
from collections.abc import Iterable
from typing import Any, Protocol, SupportsIndex

from . import errors
from ._ffi import ffi as ffi

if sys.version_info >= (3, 11):
    from typing import Self as Self
else:
    Self = Any

# It would crash in the extension, whose stable ABI has another layout of objects.
if "t" in sys.abiflags:
    raise ImportError("strata does not support free-threaded CPython; use a build with the GIL")

_SONAME = "libstrata-c.so.1"
_BUNDLED = os.path.join(os.path.dirname(os.path.abspath(__file__)), _SONAME)
try:
    lib: Any = ffi.dlopen(_BUNDLED if os.path.exists(_BUNDLED) else _SONAME)
except OSError as cause:
    raise ImportError(f"strata cannot load its C library: {cause}") from cause

_ERRORS = {kind.code: kind for kind in vars(errors).values()
           if isinstance(kind, type) and issubclass(kind, errors.Error)}

Bytes = bytes | bytearray | memoryview
Timeout = float | datetime.timedelta | None  # seconds; None is no limit
Path = str | bytes | os.PathLike[str] | os.PathLike[bytes]


class Pointer(Protocol):
    """A cffi pointer to a handle or a struct."""

    def __getattr__(self, field: str) -> Any: ...


def address(pointer: Any) -> int:
    """For _core. The caller keeps the pointer alive."""
    return int(ffi.cast("uintptr_t", pointer))


def function_address(name: str) -> int:
    try:
        return address(getattr(lib, name))
    except ffi.error as cause:
        raise ImportError(f"{_SONAME} is older than the strata module; upgrade it: {cause}") from cause


def to_exception(code: int, message: bytes, text: bytes, reason: bytes) -> errors.Error:
    exception = _ERRORS.get(code, errors.Error)(message.decode(errors="replace"))
    exception.reason = reason.decode()
    if text != message:
        exception._text = text.decode(errors="replace")
    return exception


def from_c_error(error: Any) -> errors.Error:
    return to_exception(error.code, ffi.string(error.message), ffi.string(error.text), ffi.string(error.reason))


def check(error: Any) -> None:
    """Raises the exception for a C function's return value, if there is one."""
    if error:
        # In a variable, the exception would form a cycle with this frame, which keeps the callers' data alive.
        try:
            raise from_c_error(error)
        finally:
            lib.strata_free(error)


def output(ctype: str, function: Any, *arguments: Any) -> Any:
    """Calls a function whose last parameter is an output of that type, and returns the output."""
    out = ffi.new(ctype + "*")
    check(function(*arguments, out))
    return out[0]


def integer(function: Any, *arguments: Any) -> int:
    """The same for an int64_t."""
    value: int = output("int64_t", function, *arguments)
    return value


def owned(ctype: str, function: Any, *arguments: Any) -> Pointer:
    """The same for a function that creates an object, which is freed when the pointer is collected."""
    pointer: Pointer = ffi.gc(output(ctype + "*", function, *arguments), lib.strata_free)
    return pointer


def to_bytes(value: Bytes, name: str) -> bytes:
    if type(value) is bytes:
        return value
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bytes(value)
    hint = f"; use {name}.encode()" if isinstance(value, str) else ""
    raise TypeError(f"{name} must be bytes, not {type(value).__name__}{hint}")


def to_int(value: object, name: str) -> int:
    if isinstance(value, bool) or not hasattr(value, "__index__"):
        raise TypeError(f"{name} must be an int, not {type(value).__name__}")
    return operator.index(value)


def refuse_large(value: object, name: str) -> None:
    raise errors.InvalidArgumentError(f"{name} must fit into 64 bits, not {value}")


def lease_id(lease: SupportsIndex) -> int:
    """Of a Lease or an id."""
    if isinstance(lease, bool) or not hasattr(lease, "__index__"):
        raise TypeError(f"lease must be a Lease or its id, not {type(lease).__name__}")
    return lease.__index__()


def to_seconds(timeout: Timeout) -> float:
    """Infinity for None, and never negative."""
    if isinstance(timeout, datetime.timedelta):
        timeout = timeout.total_seconds()
    if not isinstance(timeout, (int, float, type(None))):
        raise TypeError(f"timeout must be a number of seconds, a timedelta or None, not {type(timeout).__name__}")
    return math.inf if timeout is None else max(0, timeout)


def to_milliseconds(timeout: Timeout) -> int:
    seconds = to_seconds(timeout)
    return -1 if seconds > 1e9 else math.ceil(1000 * seconds)


def c_bytes(value: Bytes, name: str) -> tuple[Any, int]:
    """A strata_bytes. The tuple keeps the memory alive; a C struct that is initialized from it does not."""
    data = to_bytes(value, name)
    return ffi.from_buffer(data), len(data)


def refuse_string(values: object, name: str) -> None:
    """In place of a list, a single string would be read as its characters."""
    if isinstance(values, (str, bytes, bytearray, memoryview)):
        raise TypeError(f"{name} must be a list of bytes, not {type(values).__name__}")


def c_bytes_list(values: Iterable[Bytes] | None, name: str) -> list[tuple[Any, int]]:
    """Several strata_bytes."""
    refuse_string(values, name)
    return [] if values is None else [c_bytes(value, name) for value in values]


def c_string(value: Path, name: str) -> bytes:
    if not isinstance(value, (str, bytes, os.PathLike)):
        raise TypeError(f"{name} must be a str or a path, not {type(value).__name__}")
    data = os.fsencode(value)
    if b"\0" in data:
        raise errors.InvalidArgumentError(f"{name} contains a NUL character")
    return data


def from_c_bytes(value: Any) -> bytes:
    data: bytes = ffi.unpack(value.data, value.size)
    return data
