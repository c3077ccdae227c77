"""An ordered key-value store with history, watches and leases: embedded, replicated, or on a server.

    with strata.open("data") as db:  # or strata.member("data", ...), or strata.connect("http://127.0.0.1:2379")
        db.put(b"color", b"blue")
        print(db.get(b"color").value)

strata.aio has the same calls for asyncio. docs/python.md is the manual.
"""
import importlib as _importlib
import typing as _typing

from . import _native, _rare
from ._attempts import outside_transaction
from ._batch import Batch
from ._db import Db
from ._iterators import Changes, Diff, Iterator, Watch
from ._lease import Lease
from ._open import connect, member, open, restore
from ._operations import Compare, Delete, Operation, Put, Range, Txn
from ._results import (ArchiveStatus, Change, DeleteResult, KeyDiff, LeaseInfo, PutResult, RangeResult, Record,
                       RecordWithDeadline, Response, Stats, TxnResult)
from ._transaction import Transaction
from ._view import View
from .errors import (AbortedError, AlreadyExistsError, CanceledError, ClosedError, CompactedError, DataLossError,
                     DeadlineExceededError, Error, FailedPreconditionError, ForkedError, InternalError,
                     InvalidArgumentError, NotFoundError, OutOfMemoryError, OutOfRangeError, PermissionDeniedError,
                     ResourceExhaustedError, UnauthenticatedError, UnavailableError, UnimplementedError)

__version__: str = _native.ffi.string(_native.lib.strata_version()).decode()
__commit__: str = _native.ffi.string(_native.lib.strata_source_commit()).decode()

__all__ = [
    "open", "member", "connect", "restore", "Db", "Member", "View", "Iterator", "Changes", "Watch", "Batch", "Lease",
    "Leadership", "MemberInfo", "ArchiveStatus", "EraseProgress", "EraseResult", "Remnant",
    "Diff", "KeyDiff", "RecordWithDeadline", "KeepRule", "HistoryGap", "UndoChange", "UndoResult",
    "RevertConflict", "RevertResult", "outside_transaction",
    "Transaction", "Mapping", "FrozenMapping", "Codec", "ItemChange", "ItemChanges", "Lock", "Election", "Leader",
    "repair", "RepairProgress", "RepairReport",
    "Compare", "Operation", "Put", "Delete", "Range", "Txn",
    "Record", "Change", "Response", "PutResult", "DeleteResult", "RangeResult", "TxnResult", "LeaseInfo", "Stats",
    "Error", "AbortedError", "AlreadyExistsError", "CanceledError", "ClosedError", "CompactedError", "DataLossError",
    "DeadlineExceededError", "FailedPreconditionError", "ForkedError", "InternalError", "InvalidArgumentError",
    "NotFoundError", "OutOfMemoryError", "OutOfRangeError", "PermissionDeniedError", "ResourceExhaustedError",
    "UnauthenticatedError", "UnavailableError", "UnimplementedError",
]

if _typing.TYPE_CHECKING:
    from ._erase import EraseProgress, EraseResult, Remnant
    from ._item_changes import ItemChange, ItemChanges
    from ._keep import HistoryGap, KeepRule
    from ._lock import Election, Leader, Lock
    from ._mapping import Codec, FrozenMapping, Mapping
    from ._member import Leadership, Member, MemberInfo
    from ._repair import RepairProgress, RepairReport, repair
    from ._undo import RevertConflict, RevertResult, UndoChange, UndoResult
else:
    _RARE_NAMES = {
        "erase": ("EraseProgress", "EraseResult", "Remnant"),
        "item_changes": ("ItemChange", "ItemChanges"),
        "keep": ("HistoryGap", "KeepRule"),
        "lock": ("Election", "Leader", "Lock"),
        "mapping": ("Codec", "FrozenMapping", "Mapping"),
        "member": ("Leadership", "Member", "MemberInfo"),
        "repair": ("RepairProgress", "RepairReport", "repair"),
        "undo": ("RevertConflict", "RevertResult", "UndoChange", "UndoResult"),
    }

    def __getattr__(name: str) -> object:
        """Imports strata.aio and the rare features on first use, so that a short program starts sooner."""
        if name == "aio":
            return _importlib.import_module(".aio", __name__)
        for module, names in _RARE_NAMES.items():
            if name in names:
                value = globals()[name] = getattr(getattr(_rare, module), name)
                return value
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")

    def __dir__() -> list[str]:
        return sorted({*globals(), *__all__})
