# The compiled part of the package; its source is in bindings/python/core.
from typing import SupportsIndex, TypeVar

from ._native import Bytes
from ._results import PutResult, Record

_Self = TypeVar("_Self")

FIRST_PAGE: int
LARGEST_PAGE: int

def records(address: int, count: int, /) -> list[Record]: ...
def load(loader: int, pairs: list[tuple[bytes, bytes]], /) -> None: ...

class Handle:
    _closed: bool
    def _attach(self, address: int, direct: bool, /) -> None: ...

class Db(Handle):
    def get(self, key: Bytes, *, revision: int = 0) -> Record | None: ...
    def put(self, key: Bytes, value: Bytes, *, lease: SupportsIndex | None = None, previous: bool = False,
            sync: bool | None = None) -> PutResult: ...

class View(Handle):
    def get(self, key: Bytes) -> Record | None: ...

class Batch(Handle):
    _size: int
    def put(self: _Self, key: Bytes, value: Bytes, *, lease: SupportsIndex | None = None) -> _Self: ...

class Iterator(Handle):
    _interrupted: bool
    _reverse: bool
    def __iter__(self: _Self) -> _Self: ...
    def __next__(self) -> Record: ...
    def seek(self: _Self, key: Bytes) -> _Self: ...
    def _discard_page(self) -> None: ...
