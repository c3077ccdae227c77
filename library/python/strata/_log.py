"""Sends the library's log to the logger "strata"."""
import atexit
import logging

from . import _core

_LEVELS = logging.DEBUG, logging.INFO, logging.WARNING, logging.ERROR  # by STRATA_LOG_*
_exiting = False
_shows_warnings = False


def _emit(level: int, line: bytes) -> None:
    logger = logging.getLogger("strata")
    # Without a handler Python prints to stderr. A failing backup, a clock that discards history or advice for the
    # programmer is worth that; a peer that restarts is not.
    if _shows_warnings or b' advice="' in line or _LEVELS[level] == logging.ERROR or logger.hasHandlers():
        logger.log(_LEVELS[level], line.decode(errors="replace"))


def enable(shows_warnings: bool) -> None:
    """Asks the library for the levels that are enabled now, and in any case for warnings."""
    global _shows_warnings
    if shows_warnings:
        _shows_warnings = True
    least = min(logging.getLogger("strata").getEffectiveLevel(), logging.WARNING)
    if not _exiting:
        _core.set_logger(sum(level < least for level in _LEVELS), _emit)


@atexit.register
def _stop() -> None:
    """The library's thread must not call into an interpreter that is shutting down."""
    global _exiting
    _exiting = True
    _core.set_logger(0, None)
