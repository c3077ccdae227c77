"""Decides whether two Db objects reach the same store."""
import contextlib
import os
import weakref
from typing import TYPE_CHECKING

from . import errors

if TYPE_CHECKING:
    from ._db import Db

_PROBE_SECONDS = 60


class Identity:
    """Of one opened store, and of its prefixed views."""

    def __init__(self) -> None:
        self.place: object = None  # such as its directory; None if it can be reached over the network
        self.compared: weakref.WeakKeyDictionary[Identity, bool] = weakref.WeakKeyDictionary()


def _share_leases(one: "Db", other: "Db") -> bool:
    """Neither URLs nor cluster IDs can tell: a server has many names, and default flags give all the same ID."""
    lease = one.lease(_PROBE_SECONDS, id=int.from_bytes(os.urandom(7), "big"))
    try:
        other.get_lease(lease.id).info()
    except errors.NotFoundError:
        return False
    finally:
        with contextlib.suppress(errors.Error):
            lease.revoke()
    return True


def same_store(one: "Db", other: "Db") -> bool:
    """The first call for two connections goes to both stores."""
    first, second = one._identity, other._identity
    if first is second or first.place is not None or second.place is not None:
        return first.place == second.place
    if second not in first.compared:
        first.compared[second] = _share_leases(one, other)
    return first.compared[second]
