"""Tells the library which transaction's function makes a call, so that it can refuse a write past the transaction.

The library knows only threads. A function may also span tasks and workers, and share its thread with greenlets.
"""
import contextlib
import contextvars
import sys
import threading
from collections.abc import Callable, Iterator
from typing import Any, TypeVar

from . import errors
from ._native import lib

T = TypeVar("T")

OUTSIDE = 2**63  # STRATA_OUTSIDE_TRANSACTION

current = contextvars.ContextVar("strata_attempt", default=0)

# The attempts of blocking exclusive transactions, by the system's id of their thread.
_exclusive: dict[int, int] = {}


def _for_library(attempt: int) -> int:
    """An exclusive transaction's thread keeps that attempt whatever it runs, or a write could wait for itself."""
    return _exclusive.get(threading.get_native_id(), attempt) if _exclusive else attempt


@contextlib.contextmanager
def holding_thread(attempt: int) -> Iterator[None]:
    """Dedicates this thread to an exclusive transaction."""
    thread = threading.get_native_id()
    try:
        _exclusive[thread] = attempt
        lib.strata_set_attempt(attempt)
        yield
    finally:
        _exclusive.pop(thread, None)
        lib.strata_set_attempt(_for_library(current.get()))


def refuse_if_held(action: str) -> None:
    if _for_library(0):
        raise would_wait(action)


def would_wait(action: str) -> errors.Error:
    error = errors.FailedPreconditionError(f"cannot {action} inside an exclusive transaction, as it could wait forever")
    error.reason = "own_write"
    return error


class _Switches:
    """The trace function of a thread's greenlets, while any of them is in a transaction's function."""

    def __init__(self, outer: Any) -> None:
        self.outer = outer
        self.users = 0

    def __call__(self, event: str, greenlets: object) -> None:
        lib.strata_set_attempt(_for_library(current.get()))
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
        lib.strata_set_attempt(_for_library(attempt))
        if not hasattr(greenlet := sys.modules.get("greenlet"), "settrace"):
            return call()
        with _following_switches(greenlet):
            return call()
    finally:
        current.reset(token)
        lib.strata_set_attempt(_for_library(current.get()))


def carried(call: Callable[[], T]) -> Callable[[], T]:
    """Returns a call that another thread can run on behalf of this caller."""
    attempt = _for_library(current.get())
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
