"""What a process has used of the processors."""
import ctypes
import os
import time


def cpu_seconds(pid: int) -> float:
    """Of all its threads. By its clock, as /proc counts only hundredths of a second."""
    clock = ctypes.c_int()
    if error := ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)):
        raise OSError(error, os.strerror(error), f"process {pid}")
    return time.clock_gettime(clock.value)
