"""Lets a greenlet wait for a watch in gevent's loop, without a thread."""
import itertools
import math
import os
from typing import Any

from . import _core
from ._native import check, ffi, lib, output, owned

_READABLE = 1  # gevent.core.READ


class _HubPoller:
    """Waits for all watches of one hub, and is used only on its thread."""

    def __init__(self, hub: Any) -> None:
        self.pid = os.getpid()
        self._handle = owned("strata_poller", lib.strata_poller_new)
        self._readable = hub.loop.io(output("int", lib.strata_poller_descriptor, self._handle), _READABLE)
        self._waiting: dict[int, Any] = {}
        self._tags = itertools.count()
        self._ready_tags = ffi.new("uint64_t[]", _core.LARGEST_PAGE)

    def wait(self, watch: Any, ready: Any, seconds: float) -> None:
        tag = next(self._tags)
        try:
            self._waiting[tag] = ready
            if not self._readable.active:
                self._readable.start(self._wake)
            check(lib.strata_poller_arm(self._handle, watch, tag))
            ready.wait(None if seconds == math.inf else seconds)
        finally:
            self._waiting.pop(tag, None)
            if not self._waiting:
                self._readable.stop()

    def _wake(self) -> None:
        tags = self._ready_tags
        if self.pid == os.getpid():
            ready = tags[0:output("size_t", lib.strata_poller_wait, self._handle, 0, tags, len(tags))]
        else:  # the greenlets that a fork has copied get ForkedError
            self._readable.stop()
            ready = list(self._waiting)
        for tag in ready:
            if tag in self._waiting:
                self._waiting[tag].set()


def await_watch(hub: Any, watch: Any, ready: Any, seconds: float) -> None:
    """Yields until the C watch is worth reading again, the event `ready` is set, or `seconds` have passed."""
    poller = getattr(hub, "_strata_poller", None)
    if poller is None or poller.pid != os.getpid():
        poller = hub._strata_poller = _HubPoller(hub)
    poller.wait(watch, ready, seconds)
