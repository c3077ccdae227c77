"""strata.repair: its progress and its report."""
import dataclasses
import datetime
from collections.abc import Callable
from typing import Any

from ._blocking import interruptibly
from ._native import Path, c_string, ffi, lib, owned
from ._open import _settings
from ._times import from_microseconds


@dataclasses.dataclass(frozen=True, slots=True)
class RepairProgress:
    step: str  # "checking", "searching", "copying", "replaying" or "finishing"; may be skipped or repeated
    done: int
    total: int  # an upper bound of `done`; 0: unknown


@dataclasses.dataclass(frozen=True, slots=True)
class RepairReport:
    """The dicts have up to `max_listed` keys, each with the revision of its last known change."""

    complete: bool  # nothing is lost or uncertain
    revision: int  # of the new store
    keys: int  # in the new store
    lost_key_count: int
    lost_keys: dict[bytes, int] = dataclasses.field(repr=False)  # the new store has them as deleted
    uncertain_key_count: int
    uncertain_keys: dict[bytes, int] = dataclasses.field(repr=False)  # it has them, but they may be outdated
    lost_revisions: list[range]  # with a put whose value is lost
    uncertain_revisions: list[range]  # that may lack changes of unknown keys
    incomplete_tables: list[str]
    warnings: list[str]
    faults: list[str]
    complete_revision: int = 0  # no change up to here is lost or uncertain
    complete_time: datetime.datetime | None = None
    lost_version_count: int = 0
    lost_versions: list[tuple[bytes, int]] = dataclasses.field(repr=False, default_factory=list)  # current or not
    uncertain_deadline_count: int = 0
    # If they had a deadline, it is lost.
    uncertain_deadlines: dict[bytes, int] = dataclasses.field(repr=False, default_factory=dict)


def _keys(array: Any, size: int) -> list[tuple[bytes, int]]:
    return [(ffi.unpack(one.key.data, one.key.size), one.revision) for one in array[0:size]]


def _ranges(array: Any, size: int) -> list[range]:
    return [range(one.first, one.last + 1) for one in array[0:size]]


def _texts(array: Any) -> list[str]:
    texts: list[str] = []
    while text := array[len(texts)]:
        texts.append(ffi.string(text).decode(errors="replace"))
    return texts


def repair(damaged: Path, path: Path, *,
           wal_dir: Path | None = None,
           quorum_lost: bool | None = None,
           disable_auth: bool | None = None,
           keep_revision: bool | None = None,
           max_listed: int | None = None,
           file_mode: int | None = None,
           directory_mode: int | None = None,
           progress: Callable[[RepairProgress], object] | None = None) -> RepairReport:
    """Creates a store in the new or empty directory `path`, from all that is intact in the closed store `damaged`.

    `damaged` is only read. `progress` runs on another thread; if it raises, the repair is canceled.
    """
    options = {name: value for name, value in locals().items() if name not in ("damaged", "path", "progress")}
    # Once it has an exception, of `progress` or of a signal handler, the call is canceled.
    raised: list[BaseException] = []

    def watch(_context: Any, step: Any, done: int, total: int) -> bool:
        try:
            if progress is not None and not raised:
                progress(RepairProgress(ffi.string(step).decode(), done, total))
        except BaseException as error:
            raised.append(error)
        return not raised

    arguments = (c_string(damaged, "damaged"), c_string(path, "path"), _settings(options),
                 ffi.callback("strata_repair_watch", watch), ffi.NULL)
    try:
        c = interruptibly(lambda: owned("strata_repair_report", lib.strata_repair, *arguments))
    except BaseException as error:
        raised.append(error)
    if raised:
        raise raised[0]
    return RepairReport(bool(c.complete), c.revision, c.keys,
                        c.lost_key_count, dict(_keys(c.lost_keys, c.lost_keys_size)),
                        c.uncertain_key_count, dict(_keys(c.uncertain_keys, c.uncertain_keys_size)),
                        _ranges(c.lost_revisions, c.lost_revisions_size),
                        _ranges(c.uncertain_revisions, c.uncertain_revisions_size),
                        _texts(c.incomplete_tables), _texts(c.warnings), _texts(c.faults),
                        c.complete_revision, from_microseconds(c.complete_time_us),
                        c.lost_version_count, _keys(c.lost_versions, c.lost_versions_size),
                        c.uncertain_deadline_count, dict(_keys(c.uncertain_deadlines, c.uncertain_deadlines_size)))
