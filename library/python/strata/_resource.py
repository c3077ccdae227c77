"""The base class of the objects that can be closed."""
from types import TracebackType
from typing import Any

from . import _core, errors
from ._blocking import Runner, across_processes, directly, interruptibly
from ._native import Self, address, ffi


class Resource(_core.Handle):
    """A context manager that owns a C handle. The handle is also freed when it is collected."""

    def __init__(self, handle: Any, run: Runner = directly) -> None:
        self._run = run
        self._owned = handle
        self._attach(address(handle), run is not interruptibly, run is across_processes)

    @property
    def _handle(self) -> Any:
        if self._closed:
            raise errors.ClosedError(f"the {type(self).__name__} is closed")
        return self._owned

    def close(self) -> None:
        """Releases the object. May be called again."""
        self._free()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, exception: BaseException | None,
                 traceback: TracebackType | None) -> None:
        self.close()

    def __reduce__(self) -> str:
        raise TypeError(f"a strata.{type(self).__name__} cannot be pickled or copied")


class Part(Resource):
    """A resource of a store whose handle _core has created, and frees."""

    _ctype: str
    _store: Resource  # the collector would close it

    @property
    def _owned(self) -> Any:
        return ffi.cast(self._ctype, self._address())
