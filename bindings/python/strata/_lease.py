"""Leases."""
import contextlib
import os
import threading
import time
from collections.abc import Callable
from types import TracebackType

from . import errors
from ._blocking import Runner, T, start_thread
from ._native import Self, check, from_c_bytes, integer, lib, owned
from ._resource import Resource
from ._results import LeaseInfo

_RENEWALS_PER_TTL = 3
_RETRY_SECONDS = 0.2


class Lease:
    """Keys that are put with a lease are deleted when it expires or is revoked.

    In a `with` block a thread keeps the lease alive, and leaving the block revokes it.
    """

    def __init__(self, store: Resource, run: Runner, id: int, safe_until: float = 0) -> None:
        self.id = id
        self._store = store
        self._run = run
        self._ended = False
        self._safe_until = safe_until  # monotonic; the lease cannot expire before this
        self._in_block = False
        self._renewer = 0  # the process that has entered the block
        self._stop_renewing = threading.Event()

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
        return self._ended or time.monotonic() >= self._safe_until

    def keep_alive(self) -> int:
        """Resets the TTL and returns it, in seconds. Raises NotFoundError if the lease has ended."""
        sent = time.monotonic()
        ttl = self._call(lambda: integer(lib.strata_lease_keep_alive, self._store._handle, self.id))
        self._safe_until = sent + ttl
        return ttl

    def revoke(self) -> None:
        """Ends the lease and deletes its keys."""
        self._stop_renewing.set()
        self._call(lambda: check(lib.strata_lease_revoke(self._store._handle, self.id)))
        self._ended = True

    def info(self) -> LeaseInfo:
        c = self._call(lambda: owned("strata_lease_info", lib.strata_lease_get, self._store._handle, self.id))
        return LeaseInfo(c.ttl_seconds, c.remaining_ms / 1000, [from_c_bytes(c.keys[i]) for i in range(c.key_count)])

    def __enter__(self) -> Self:
        ttl = self.keep_alive()
        start_thread("strata-lease", lambda: self._renew(ttl))
        self._in_block = True
        self._renewer = os.getpid()
        return self

    def __exit__(self, kind: type[BaseException] | None, exception: BaseException | None,
                 traceback: TracebackType | None) -> None:
        self._in_block = False
        if self._renewer == os.getpid():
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

    def _renew(self, ttl: int) -> None:
        delay: float | None = ttl / _RENEWALS_PER_TTL
        while delay is not None and not self._stop_renewing.wait(min(delay, threading.TIMEOUT_MAX)):
            delay = self._renew_once()

    def _renew_once(self) -> float | None:
        """Returns the time until the next renewal, or None if the lease has ended."""
        try:
            return self.keep_alive() / _RENEWALS_PER_TTL
        except (errors.NotFoundError, errors.ClosedError):
            return None
        except errors.Error:
            return _RETRY_SECONDS
