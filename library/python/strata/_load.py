"""Bulk loads, and the batches of Mapping.update."""
import contextlib
from collections import abc
from collections.abc import Callable, Generator, Iterable
from typing import Any

from . import _core, errors
from ._batch import Batch
from ._native import Bytes, address, check, ffi, integer, lib, to_bytes
from ._results import Record

Pair = tuple[Bytes, Bytes] | Record
Pairs = abc.Mapping[bytes, Bytes] | Iterable[Pair]
Chunk = list[tuple[bytes, bytes]]

# A bulk load passes this much at a time to its Runner, which may switch threads for each call.
CHUNK_BYTES = 1 << 16
# Within the default limits of a server.
_BATCH_PUTS, _BATCH_BYTES = 128, 1 << 20


def to_pair(item: Pair) -> tuple[bytes, bytes]:
    key, value = item[:2] if isinstance(item, Record) else item
    try:
        return to_bytes(key, "key"), to_bytes(value, "value")
    except TypeError as error:
        raise TypeError(f"{error}, at the key {key!r:.80}") from None


def chunks(pairs: Pairs) -> Generator[Chunk, None, None]:
    chunk, size = [], 0
    for item in pairs.items() if isinstance(pairs, abc.Mapping) else pairs:
        chunk.append(pair := to_pair(item))
        size += 1 + len(pair[0]) + len(pair[1])
        if size >= CHUNK_BYTES:
            yield chunk
            chunk, size = [], 0
    yield chunk


class Loader:
    """A strata_loader whose errors say how far it got. Used by one thread at a time."""

    def __init__(self, handle: Any) -> None:
        self._handle = handle
        self._written = 0
        self._unwritten: Chunk = []

    def put(self, chunk: Chunk) -> None:
        self._unwritten += chunk
        self._write(lambda: _core.load(address(self._handle), chunk))

    def finish(self) -> int:
        return int(self._write(lambda: integer(lib.strata_loader_finish, self._handle)))

    @contextlib.contextmanager
    def reporting(self) -> Generator[None, None, None]:
        """Adds the progress to any exception, also to one of the source."""
        try:
            yield
        except Exception as error:
            note = f"load() has written the first {self._written} pairs"
            if self._unwritten:
                note += f"; the next key is {self._unwritten[0][0]!r:.80}"
            if isinstance(error, errors.Error):
                error._text = f"{error}; {note}"
            elif hasattr(error, "add_note"):  # from Python 3.11 on
                error.add_note(note)
            raise

    def _write(self, call: Callable[[], Any]) -> Any:
        try:
            return call()
        finally:
            self._count()

    def _count(self) -> None:
        written = ffi.new("uint64_t*")
        with contextlib.suppress(errors.Error):  # the store is closed; the last count stays true
            check(lib.strata_loader_written(self._handle, written))
            del self._unwritten[:written[0] - self._written]
            self._written = written[0]


def batches(pairs: Iterable[tuple[bytes, bytes]]) -> Generator[Chunk, None, None]:
    """If `pairs` raises an exception, yields the pairs before it first, as dict.update keeps them."""
    batch, size = [], 0
    try:
        for pair in pairs:
            batch.append(pair)
            size += len(pair[0]) + len(pair[1])
            if len(batch) == _BATCH_PUTS or size >= _BATCH_BYTES:
                yield batch
                batch, size = [], 0
    except Exception:
        if batch:
            yield batch
        raise
    if batch:
        yield batch


def put_all(write: Callable[[Batch], object], pairs: Chunk, ttl: float | None) -> None:
    """Halves a batch that is refused, until it is within the store's limits or the bad pair is alone."""
    batch = Batch()
    try:
        for key, value in pairs:
            batch.put(key, value, ttl=ttl)
        write(batch)
        return
    except errors.Error as error:
        if len(pairs) == 1 or not (isinstance(error, errors.InvalidArgumentError)
                                   or error.reason == "request_too_large"):
            raise
    put_all(write, pairs[:len(pairs) // 2], ttl)
    put_all(write, pairs[len(pairs) // 2:], ttl)
