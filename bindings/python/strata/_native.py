"""Loads the C library, and converts arguments and errors. cffi releases the GIL during each call."""
import math
import operator
import os
from types import TracebackType
from typing import Any, Protocol, Self

from . import errors
from ._ffi import ffi as ffi

_SONAME = "libstrata-c.so.1"
_BUNDLED = os.path.join(os.path.dirname(os.path.abspath(__file__)), _SONAME)
try:
    lib: Any = ffi.dlopen(_BUNDLED if os.path.exists(_BUNDLED) else _SONAME)
except OSError as cause:
    raise ImportError(f"strata cannot load its C library: {cause}") from cause

_ERRORS = {kind.code: kind for kind in vars(errors).values()
           if isinstance(kind, type) and issubclass(kind, errors.Error)}

Bytes = bytes | bytearray | memoryview
Path = str | bytes | os.PathLike[str] | os.PathLike[bytes]


class Pointer(Protocol):
    """A cffi pointer to a handle or a struct."""

    def __getattr__(self, field: str) -> Any: ...


def check(error: Any) -> None:
    """Raises the exception for a C function's return value, if there is one."""
    if error:
        exception = _ERRORS.get(error.code, errors.Error)(ffi.string(error.message).decode(errors="replace"))
        lib.strata_free(error)
        raise exception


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
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bytes(value)
    hint = f"; use {name}.encode()" if isinstance(value, str) else ""
    raise TypeError(f"{name} must be bytes, not {type(value).__name__}{hint}")


def to_int(value: int, name: str) -> int:
    if isinstance(value, bool) or not hasattr(value, "__index__"):
        raise TypeError(f"{name} must be an int, not {type(value).__name__}")
    return operator.index(value)


def to_seconds(timeout: float | None) -> float:
    """Infinity for None, and never negative."""
    if not isinstance(timeout, (int, float, type(None))):
        raise TypeError(f"timeout must be a number of seconds or None, not {type(timeout).__name__}")
    return math.inf if timeout is None else max(0, timeout)


def c_bytes(value: Bytes, name: str) -> tuple[Any, int]:
    """A strata_bytes. The tuple keeps the memory alive; a C struct that is initialized from it does not."""
    data = to_bytes(value, name)
    return ffi.from_buffer(data), len(data)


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


class Resource:
    """A context manager that owns a C handle. The handle is also freed when it is collected."""

    def __init__(self, handle: Any) -> None:
        self._owned = handle
        self._closed = False

    @property
    def _handle(self) -> Any:
        if self._closed:
            raise errors.ClosedError(f"the {type(self).__name__} is closed")
        return self._owned

    def close(self) -> None:
        """Releases the object. May be called again."""
        self._closed = True
        lib.strata_free(self._owned)  # the library ignores the collector's second free

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, exception: BaseException | None,
                 traceback: TracebackType | None) -> None:
        self.close()

    def __reduce__(self) -> str:
        raise TypeError(f"a strata.{type(self).__name__} cannot be pickled or copied")
