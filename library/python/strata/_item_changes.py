"""The past of a mapping, with its keys and values decoded."""
import dataclasses
import datetime
from collections.abc import Callable
from typing import Any

from ._iterators import Changes
from ._keep import HistoryGap
from ._native import Self
from ._results import Change


@dataclasses.dataclass(frozen=True, slots=True)
class ItemChange:
    """A Change of one item of a Mapping."""

    key: str
    value: Any  # None for a delete, and with keys_only
    deleted: bool
    previous: Any  # the value that it replaced; None without one, or without previous=True
    revision: int
    time: datetime.datetime | None
    user: str | None
    by: str | None
    expired: bool


Decode = Callable[[Change], ItemChange | None]  # None: the key is a lock's


class ItemChanges:
    """Like Changes, from Mapping.changes. Locks count toward the limit, but are left out."""

    def __init__(self, changes: Changes, decode: Decode) -> None:
        self._changes, self._decode = changes, decode
        self.until = changes.until

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> ItemChange:
        return next(filter(None, map(self._decode, self._changes)))

    @property
    def next_page_token(self) -> str | None:
        return self._changes.next_page_token

    def gaps(self) -> list[HistoryGap]:
        """The gaps have the stored keys."""
        return self._changes.gaps()

    def close(self) -> None:
        self._changes.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()
