"""Write batches."""
from . import _core
from ._keys import select
from ._native import Bytes, Self, address, check, lib, owned


class Batch(_core.Batch):
    """Puts and deletes that Db.write applies atomically. The last operation on a key wins."""

    revision: int | None = None  # set at the end of `with db.batch()`, if that has changed anything

    def __init__(self) -> None:
        Batch.clear(self)

    def __len__(self) -> int:
        return self._size

    def __copy__(self) -> Self:
        """A shallow copy: both batches share their operations until one is cleared."""
        other = type(self).__new__(type(self))
        other.__dict__.update(self.__dict__)
        other._attach(address(self._handle), True, False)
        other._size = self._size
        return other

    def delete(self, key: Bytes | None = None, *, prefix: Bytes | None = None, begin: Bytes | None = None,
               end: Bytes | None = None) -> Self:
        keys = select(key, prefix, begin, end)
        check(lib.strata_batch_delete(self._handle, keys["key"], keys["end"], 0))
        self._size += 1
        return self

    def clear(self) -> None:
        # A new handle, because an interrupted write may not have read the old one yet.
        self._handle = owned("strata_batch", lib.strata_batch_new)
        self._attach(address(self._handle), True, False)
        self._size = 0
