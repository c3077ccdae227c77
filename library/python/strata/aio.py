"""Strata for asyncio: the calls of the blocking module, as coroutines.

    async with strata.aio.open("data") as db:  # or strata.aio.member(...), or strata.aio.connect(...)
        await db.put(b"color", b"blue")
        async for record in db.iterator():
            print(record.key)

Records, operations, batches and errors are those of `strata`. docs/asyncio.md is the manual.
"""
import functools
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar

from . import _db, _open, _repair
from ._aio_db import Db, Lease, Member, P, View
from ._aio_mapping import FrozenMapping, ItemChanges, Mapping
from ._aio_opening import Opening
from ._aio_recipes import Election, Lock, Transaction
from ._aio_streams import Changes, Diff, Iterator, Watch
from ._aio_workers import Threads, Workers
from ._blocking import T

__all__ = ["open", "member", "connect", "restore", "Db", "Member", "View", "Iterator", "Changes", "Watch", "Lease",
           "Diff", "Transaction", "Mapping", "FrozenMapping", "ItemChanges", "Lock", "Election", "repair"]

_Store = TypeVar("_Store", bound=Db)


def _opener(function: Callable[P, _db.Db], kind: type[_Store]) -> Callable[P, Opening[_Store]]:
    @functools.wraps(function)
    def opener(*arguments: P.args, **options: P.kwargs) -> Opening[_Store]:
        return Opening(Workers(1, linger=0).create(
            lambda: kind(function(*arguments, **options), Threads()), kind._close))

    return opener


def _in_thread(function: Callable[P, T]) -> Callable[P, Coroutine[Any, Any, T]]:
    @functools.wraps(function)
    async def call(*arguments: P.args, **options: P.kwargs) -> T:
        return await Workers(1, linger=0).run(lambda: function(*arguments, **options))

    return call


open = _opener(_open.open, Db)
member = _opener(_open.member, Member)
connect = _opener(_open.connect, Db)
restore = _in_thread(_open.restore)
repair = _in_thread(_repair.repair)
