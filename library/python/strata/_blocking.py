"""Runs calls that block inside the C library, so that Ctrl-C interrupts them and other greenlets continue.

Python runs signal handlers only on the main thread, between bytecodes, and gevent switches only in its own waits. So
the main thread or a greenlet passes such a call to a worker, and waits for that. If the wait raises an exception, the
worker finishes the call in the background and discards the result.
"""
import _thread
import functools
import importlib.machinery
import importlib.util
import math
import os
import signal
import sys
import threading
import time
import types
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Protocol, TypeVar

from . import _attempts, _core, errors

if TYPE_CHECKING:
    from queue import Empty, SimpleQueue
else:
    from _queue import Empty, SimpleQueue  # gevent replaces those of queue

T = TypeVar("T")

# A signal that is delivered to another thread does not wake the main thread, so waits are sliced.
SIGNAL_CHECK_SECONDS = 0.1
# All but those that a thread's own faults raise.
_PROGRAM_SIGNALS = signal.valid_signals() - {signal.SIGBUS, signal.SIGSEGV, signal.SIGFPE, signal.SIGILL, signal.SIGSYS}
_IDLE_WORKERS_MAX = 8


@functools.cache
def _unpatched_thread_module() -> Any:
    spec = importlib.machinery.BuiltinImporter.find_spec("_thread")
    assert spec and spec.loader
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def start_thread(name: str, function: Callable[[], object], uses_threading: bool = False) -> None:
    """Starts a daemon thread that takes none of the program's signals.

    It is a real one also if gevent has patched `threading`, unless it uses that module's locks.
    """
    if isinstance(_thread.start_new_thread, types.BuiltinFunctionType):
        start = threading.Thread(target=function, name=name, daemon=True).start
    elif uses_threading:
        return threading.Thread(target=function, name=name, daemon=True).start()
    else:
        start = functools.partial(_unpatched_thread_module().start_new_thread, function, ())
    before = signal.pthread_sigmask(signal.SIG_BLOCK, ())
    try:
        signal.pthread_sigmask(signal.SIG_BLOCK, _PROGRAM_SIGNALS)
        start()
    except RuntimeError as cause:
        raise errors.ResourceExhaustedError(f"cannot start the thread {name}: {cause}") from cause
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, before)


def gevent_hub() -> Any:
    """The hub that this thread's greenlets wait in; None if the caller has none to yield to."""
    module = sys.modules.get("gevent._hub_local")
    hub = module.get_hub_if_exists() if module else None
    return None if hub is None or hub is sys.modules["greenlet"].getcurrent() else hub


def gevent_event() -> Any:
    return importlib.import_module("gevent.event").Event()


class Runner(Protocol):
    """Runs a call: `directly`, `interruptibly` or `across_processes`."""

    def __call__(self, call: Callable[[], T]) -> T: ...


class _Job:
    def __init__(self, call: Callable[[], Any], on_done: Callable[[], object]) -> None:
        self._call = _attempts.carried(call)
        self._results: list[Any] = []
        self._errors: list[BaseException] = []
        self.on_done = on_done

    def run(self) -> None:
        try:
            self._results.append(self._call())
        except BaseException as error:
            self._errors.append(error)

    def take_result(self) -> Any:
        if self._errors:
            raise self._errors.pop()
        return self._results.pop()


# The workers that have no job: the id of their process, and their inbox. uWSGI forks without running Python's hooks.
_idle: list[tuple[int, SimpleQueue[_Job]]] = []
os.register_at_fork(after_in_child=_idle.clear)


def _work(inbox: SimpleQueue[_Job]) -> None:
    stay = True
    while stay:
        job = inbox.get()
        job.run()
        stay = len(_idle) < _IDLE_WORKERS_MAX
        if stay:
            _idle.append((os.getpid(), inbox))
        job.on_done()
        del job  # it may hold the last reference to a store


def _take_worker() -> SimpleQueue[_Job] | None:
    while True:
        try:
            pid, inbox = _idle.pop()
        except IndexError:
            break
        if pid == os.getpid():
            return inbox
    inbox = SimpleQueue()
    try:
        start_thread("strata-call", lambda: _work(inbox))
    except errors.ResourceExhaustedError:
        return None
    return inbox


def _yielding(hub: Any, worker: SimpleQueue[_Job], call: Callable[[], T]) -> T:
    """Not in gevent's own pool, whose few threads a long wait would take from name lookups."""
    done, wakeup = gevent_event(), hub.loop.async_()

    def finish() -> None:
        wakeup.close()
        done.set()

    wakeup.start(finish)
    job = _Job(call, wakeup.send)
    worker.put(job)
    done.wait()
    result: T = job.take_result()
    return result


def directly(call: Callable[[], T]) -> T:
    """For a local store, whose calls wait only for the disk and for an exclusive transaction."""
    return _core.call_with_signals(call) if gevent_hub() is None else call()


def interruptibly(call: Callable[[], T]) -> T:
    """`call` must hold references to all memory that it passes to C. If no thread can start, it runs directly."""
    main, hub = threading.main_thread(), gevent_hub()
    # While the interpreter shuts down, the main thread counts as ended and workers may not run.
    if (hub is None and threading.get_ident() != main.ident) or not main.is_alive():
        return call()
    worker = _take_worker()
    if worker is None:
        return call()
    if hub is not None:
        return _yielding(hub, worker, call)
    done: SimpleQueue[None] = SimpleQueue()
    job = _Job(call, functools.partial(done.put, None))
    worker.put(job)
    while True:
        try:
            done.get(timeout=SIGNAL_CHECK_SECONDS)
            break
        except Empty:
            pass
    result: T = job.take_result()
    return result


def across_processes(call: Callable[[], T]) -> T:
    """For a shared store, whose calls are usually short. Outside gevent they stay on this thread."""
    return _core.call_with_signals(call) if gevent_hub() is None else interruptibly(call)


def in_slices(step: Callable[[int], T | None], timeout: float | None) -> T | None:
    """Calls step(milliseconds), which waits for at most that long, until it has a result; None after `timeout`."""
    deadline = time.monotonic() + (math.inf if timeout is None else timeout)
    while True:
        seconds = min(max(deadline - time.monotonic(), 0), SIGNAL_CHECK_SECONDS)
        result = across_processes(functools.partial(step, math.ceil(1000 * seconds)))
        if result is not None or time.monotonic() >= deadline:
            return result
