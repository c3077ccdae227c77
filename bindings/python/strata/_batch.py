"""Write batches."""
from typing import Self, SupportsIndex

from ._keys import select
from ._native import Bytes, c_bytes, check, lib, owned
from ._operations import lease_id


class Batch:
    """Puts and deletes that Db.write applies atomically. The last operation on a key wins."""

    def __init__(self) -> None:
        self._handle = owned("strata_batch", lib.strata_batch_new)
        self._size = 0

    def __len__(self) -> int:
        return self._size

    def put(self, key: Bytes, value: Bytes, *, lease: SupportsIndex | None = None) -> Self:
        check(lib.strata_batch_put(self._handle, c_bytes(key, "key"), c_bytes(value, "value"), lease_id(lease)))
        self._size += 1
        return self

    def delete(self, key: Bytes | None = None, *, prefix: Bytes | None = None, begin: Bytes | None = None,
               end: Bytes | None = None) -> Self:
        keys = select(key, prefix, begin, end)
        check(lib.strata_batch_delete(self._handle, keys["key"], keys["end"], 0))
        self._size += 1
        return self

    def clear(self) -> None:
        # A new handle, because an interrupted write may not have read the old one yet.
        self._handle = owned("strata_batch", lib.strata_batch_new)
        self._size = 0
