"""Leases."""
import contextlib
import os
import time
from collections.abc import Callable
from types import TracebackType
from typing import Any

from . import errors
from ._blocking import Runner, T
from ._native import Self, check, from_c_bytes, integer, lib, owned
from ._resource import Resource
from ._results import LeaseInfo

# A lease stays in its block even if the program keeps no reference to it.
_renewed: set["Lease"] = set()


class Lease:
    """Keys that are put with a lease are deleted when it expires or is revoked.

    In a `with` block a thread of the library keeps the lease alive, and leaving the block revokes it.
    """

    def __init__(self, store: Resource, run: Runner, id: int, safe_until: float = 0) -> None:
        self.id = id
        self._store = store
        self._run = run
        self._ended = False
        self._safe_until = safe_until  # monotonic; the lease cannot expire before this
        self._in_block = False
        self._entered_by = 0  # a process
        self._renewer: Any = None

    def __index__(self) -> int:
        return self.id

    def __repr__(self) -> str:
        return f"<strata.Lease {self.id:x}>"

    @property
    def lost(self) -> bool:
        """Whether it has ended, or may have because the store could not be reached within the TTL.

        In a `with` block this follows the renewals and never blocks. Outside one it queries the store.
        """
        if not self._ended and not self._in_block:
            with contextlib.suppress(errors.Error):
                self.info()
                return False
        return self._may_have_ended()

    def _may_have_ended(self) -> bool:
        now = time.monotonic()
        if (renewer := self._renewer) is not None:
            try:
                self._safe_until = max(self._safe_until, now + integer(lib.strata_renewer_left, renewer) / 1000)
            except errors.NotFoundError:
                self._ended = True
            except (errors.ForkedError, errors.InvalidArgumentError):  # or another thread has freed it
                pass
        return self._ended or now >= self._safe_until

    def keep_alive(self) -> int:
        """Resets the TTL and returns it, in seconds. Raises NotFoundError if the lease has ended."""
        sent = time.monotonic()
        ttl = self._call(lambda: integer(lib.strata_lease_keep_alive, self._store._handle, self.id))
        self._safe_until = sent + ttl
        return ttl

    def revoke(self) -> None:
        """Ends the lease and deletes its keys."""
        self._stop_renewing()
        self._call(lambda: check(lib.strata_lease_revoke(self._store._handle, self.id)))
        self._ended = True

    def info(self) -> LeaseInfo:
        c = self._call(lambda: owned("strata_lease_info", lib.strata_lease_get, self._store._handle, self.id))
        return LeaseInfo(c.ttl_seconds, c.remaining_ms / 1000, [from_c_bytes(c.keys[i]) for i in range(c.key_count)])

    def __enter__(self) -> Self:
        self._start_renewing(self._new_renewer())
        self._in_block = True
        self._entered_by = os.getpid()
        return self

    def __exit__(self, kind: type[BaseException] | None, exception: BaseException | None,
                 traceback: TracebackType | None) -> None:
        self._in_block = False
        if self._entered_by == os.getpid():
            self._revoke_after(exception)

    def _revoke_after(self, exception: BaseException | None) -> None:
        try:
            self.revoke()
        except (errors.NotFoundError, errors.ClosedError, errors.ForkedError):
            pass
        except errors.Error:
            # The lease will expire, so this error must not hide the block's own.
            if exception is None:
                raise

    def _call(self, call: Callable[[], T]) -> T:
        try:
            return self._run(call)
        except errors.NotFoundError:
            self._ended = True
            raise

    def _new_renewer(self) -> Any:
        """It renews the lease until it is freed or collected."""
        return self._call(lambda: owned("strata_renewer", lib.strata_renewer_new, self._store._handle, self.id))

    def _start_renewing(self, renewer: Any) -> None:
        self._renewer = renewer
        _renewed.add(self)

    def _stop_renewing(self) -> None:
        self._may_have_ended()  # keeps what the renewer knows
        renewer, self._renewer = self._renewer, None
        if renewer is not None:
            lib.strata_free(renewer)
        _renewed.discard(self)
