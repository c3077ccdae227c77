"""Write batches."""
from collections.abc import Callable

from . import _core
from ._native import Bytes, Self


class Batch(_core.Batch):
    """Puts and deletes that Db.write applies atomically. The last operation on a key wins."""

    revision: int | None = None  # set at the end of `with db.batch()`, if that has changed anything

    def __init__(self) -> None:
        _core.Batch.clear(self)

    def __len__(self) -> int:
        return self._size

    def __copy__(self) -> Self:
        """A shallow copy: both batches share their operations until one is cleared."""
        other = type(self).__new__(type(self))
        other.__dict__.update(self.__dict__)
        other._share(self)
        return other

    def delete(self, key: Bytes | None = None, *, prefix: Bytes | None = None, begin: Bytes | None = None,
               end: Bytes | None = None) -> Self:
        self._delete(key, prefix, begin, end)
        return self


class BatchBlock:
    """What Db.batch returns. A generator would take as long as a small write."""

    __slots__ = "_write", "_sync", "_batch"

    def __init__(self, write: Callable[[Batch, bool | None], int | None], sync: bool | None) -> None:
        self._write, self._sync = write, sync

    def __enter__(self) -> Batch:
        self._batch = Batch()
        return self._batch

    def __exit__(self, kind: object, exception: object, traceback: object) -> None:
        if kind is None:
            self._batch.revision = self._write(self._batch, self._sync)
