"""Decides whether a short read of a local store runs on the event loop, which saves the trip to a thread.

Whether it would wait for the disk is not known in advance. So reads start on threads, move to the loop after a row of
quick ones, and move back after a single slow one.
"""
import contextlib
import resource
import time
from collections.abc import Callable, Iterator

from ._blocking import T

SLOW_SECONDS = 50e-6
QUICK_IN_A_ROW = 32
READS_PER_TURN = 32  # other tasks run after so many reads on the loop


def _effort() -> float:
    """This thread's CPU time, plus a second for each read from the disk. A clock would count waits for the GIL."""
    usage = resource.getrusage(resource.RUSAGE_THREAD)
    return time.thread_time() + usage.ru_majflt + usage.ru_inblock


class Pace:
    """Threads share it without a lock, as a lost update only moves the change by one read."""

    def __init__(self) -> None:
        self.clock, self.effort = time.perf_counter, _effort
        self.wary = QUICK_IN_A_ROW  # how many more quick reads must run on threads
        self.turn = READS_PER_TURN  # what is left of it
        self.pauses: list[None] = []

    def probe(self, read: Callable[[], T]) -> T:
        """Runs a read, and counts it as quick or slow."""
        start = self.effort()
        try:
            return read()
        finally:
            self.wary = QUICK_IN_A_ROW if self.effort() - start > SLOW_SECONDS else max(self.wary - 1, 0)

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        """For an exclusive transaction. The read of an overdue key waits for it, and it needs the loop to end."""
        self.pauses.append(None)
        try:
            yield
        finally:
            self.pauses.pop()
