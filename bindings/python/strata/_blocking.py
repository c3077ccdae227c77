"""Lets Ctrl-C interrupt a call that blocks inside the C library.

Python runs signal handlers only on the main thread, between bytecodes. So the main thread passes such a
call to a worker, and waits on a lock. If a handler raises, the worker finishes the call in the background
and discards the result.
"""
import os
import queue
import signal
import threading
from collections.abc import Callable
from typing import Any, Protocol, TypeVar

from . import errors

T = TypeVar("T")

# A signal that is delivered to another thread does not wake the main thread, so waits are sliced.
SIGNAL_CHECK_SECONDS = 0.1
# All but those that a thread's own faults raise.
_PROGRAM_SIGNALS = signal.valid_signals() - {signal.SIGBUS, signal.SIGSEGV, signal.SIGFPE, signal.SIGILL, signal.SIGSYS}


def start_thread(name: str, function: Callable[[], object]) -> None:
    """Starts a daemon thread that takes none of the program's signals."""
    before = signal.pthread_sigmask(signal.SIG_BLOCK, ())
    try:
        signal.pthread_sigmask(signal.SIG_BLOCK, _PROGRAM_SIGNALS)
        threading.Thread(target=function, name=name, daemon=True).start()
    except RuntimeError as cause:
        raise errors.ResourceExhaustedError(f"cannot start the thread {name}: {cause}") from cause
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, before)


class Runner(Protocol):
    """Runs a call: `directly` or `interruptibly`."""

    def __call__(self, call: Callable[[], T]) -> T: ...


class _Job:
    def __init__(self, call: Callable[[], Any]) -> None:
        self.call = call
        self.results: list[Any] = []
        self.errors: list[BaseException] = []
        self.done = threading.Lock()
        self.done.acquire()

    def run(self) -> None:
        try:
            self.results.append(self.call())
        except BaseException as error:
            self.errors.append(error)


# The inboxes of the workers that have no job. There are several only after an interrupt.
_idle: list[queue.SimpleQueue[_Job]] = []
os.register_at_fork(after_in_child=_idle.clear)


def _work(inbox: queue.SimpleQueue[_Job]) -> None:
    stay = True
    while stay:
        job = inbox.get()
        job.run()
        stay = not _idle
        if stay:
            _idle.append(inbox)
        job.done.release()
        del job  # it may hold the last reference to a store


def _take_worker() -> queue.SimpleQueue[_Job]:
    if _idle:
        return _idle.pop()
    inbox: queue.SimpleQueue[_Job] = queue.SimpleQueue()
    start_thread("strata-call", lambda: _work(inbox))
    return inbox


def directly(call: Callable[[], T]) -> T:
    return call()


def interruptibly(call: Callable[[], T]) -> T:
    """`call` must hold references to all memory that it passes to C."""
    main = threading.main_thread()
    # While the interpreter shuts down, the main thread counts as ended and workers may not run.
    if threading.get_ident() != main.ident or not main.is_alive():
        return call()
    job = _Job(call)
    _take_worker().put(job)
    while not job.done.acquire(timeout=SIGNAL_CHECK_SECONDS):
        pass
    if job.errors:
        raise job.errors.pop()
    result: T = job.results.pop()
    return result
