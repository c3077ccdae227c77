"""Tells the library which transaction's function makes a call, so that it can refuse a write past the transaction.

The library knows only threads. A function may also span tasks and workers, and share its thread with greenlets.
"""
import contextlib
import contextvars
import sys
from collections.abc import Callable, Iterator
from typing import Any, TypeVar

from ._native import lib

T = TypeVar("T")

OUTSIDE = 2**63  # STRATA_OUTSIDE_TRANSACTION

current = contextvars.ContextVar("strata_attempt", default=0)


class _Switches:
    """The trace function of a thread's greenlets, while any of them is in a transaction's function."""

    def __init__(self, outer: Any) -> None:
        self.outer = outer
        self.users = 0

    def __call__(self, event: str, greenlets: object) -> None:
        lib.strata_set_attempt(current.get())
        if self.outer is not None:
            self.outer(event, greenlets)


@contextlib.contextmanager
def _following_switches(greenlet: Any) -> Iterator[None]:
    if not isinstance(trace := greenlet.gettrace(), _Switches):
        greenlet.settrace(trace := _Switches(trace))
    trace.users += 1
    try:
        yield
    finally:
        trace.users -= 1
        if not trace.users and greenlet.gettrace() is trace:
            greenlet.settrace(trace.outer)


def run_as(attempt: int, call: Callable[[], T]) -> T:
    """Runs a blocking call on behalf of an attempt, or of none with 0."""
    token = current.set(attempt)
    try:
        lib.strata_set_attempt(attempt)
        if not hasattr(greenlet := sys.modules.get("greenlet"), "settrace"):
            return call()
        with _following_switches(greenlet):
            return call()
    finally:
        current.reset(token)
        lib.strata_set_attempt(current.get())


def carried(call: Callable[[], T]) -> Callable[[], T]:
    """Returns a call that another thread can run on behalf of this caller."""
    attempt = current.get()
    return (lambda: run_as(attempt, call)) if attempt else call


@contextlib.contextmanager
def outside_transaction() -> Iterator[None]:
    """Lets a transaction's function write through the Db, also under asyncio.

    Such a write, a log line for example, is made in each attempt, and stays if the transaction fails.
    """
    outer = current.get()
    current.set(outer | OUTSIDE)
    # Under asyncio the library does not know the attempt on this thread, which other tasks share.
    native = lib.strata_set_attempt(0)
    try:
        lib.strata_set_attempt(native and native | OUTSIDE)
        yield
    finally:
        current.set(outer)
        lib.strata_set_attempt(native)
