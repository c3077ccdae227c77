"""The operations and compares of a transaction."""
import operator
from collections.abc import Iterable
from typing import Any, Literal, SupportsIndex

from . import _core, errors
from ._native import Bytes, lib
from ._units import Duration

Field = Literal["value", "version", "create_revision", "mod_revision", "lease"]
Relation = Literal["==", "!=", "<", ">"]
SortField = Literal["key", "value", "version", "create_revision", "mod_revision"]


class _Choices(dict[str, int]):
    """The numbers of the names that an argument accepts, in any case."""

    def __init__(self, argument: str, numbers: dict[str, int]) -> None:
        super().__init__(numbers)
        self._argument = argument

    def __missing__(self, name: object) -> int:
        if isinstance(name, str) and name.lower() in self:
            return self[name.lower()]
        raise errors.InvalidArgumentError(f"{self._argument} must be one of {', '.join(self)}, not {name!r}")


_FIELDS = {"value": lib.STRATA_VALUE, "version": lib.STRATA_VERSION,
           "create_revision": lib.STRATA_CREATE_REVISION, "mod_revision": lib.STRATA_MOD_REVISION}
_COMPARE_FIELDS = _Choices("field", _FIELDS | {"lease": lib.STRATA_LEASE})
SORT_FIELDS = _Choices("sort_by", _FIELDS | {"key": lib.STRATA_KEY})
_RELATIONS = _Choices(
    "relation", {"==": lib.STRATA_EQUAL, "!=": lib.STRATA_NOT_EQUAL, "<": lib.STRATA_LESS, ">": lib.STRATA_GREATER})


def to_flags(**enabled: bool) -> int:
    """to_flags(keys_only=True) is STRATA_KEYS_ONLY."""
    return sum(getattr(lib, "STRATA_" + name.upper()) for name, value in enabled.items() if value)


class Compare:
    """A condition on a key: Compare(b"k", "version", ">", 0).

    The numeric fields of a missing key are 0, and any compare of its value fails.
    """

    def __init__(self, key: Bytes | None, field: Field, relation: Relation, operand: Bytes | SupportsIndex, *,
                 prefix: Bytes | None = None, begin: Bytes | None = None, end: Bytes | None = None) -> None:
        """With None and a range instead of a key, the condition must hold for every key of the range."""
        self._condition = _core.compare(key, prefix, begin, end, _COMPARE_FIELDS[field], _RELATIONS[relation], operand)


class Operation:
    """A Put, Delete, Range or Txn. Immutable."""

    _encoding: "_core.Encoding"


class Put(Operation):
    """Sets a key. keep_value (with an empty value) and keep_lease require that it exists.

    With `ttl` the key is deleted after that time. Without it, keep_lease also keeps the key's deadline.
    """

    def __init__(self, key: Bytes, value: Bytes, *, lease: SupportsIndex | None = None, previous: bool = False,
                 keep_value: bool = False, keep_lease: bool = False, ttl: Duration | None = None) -> None:
        self._encoding = _core.put(key, value, lease, ttl, keep_lease, keep_value, previous)


class Delete(Operation):
    """Deletes a key or a range."""

    def __init__(self, key: Bytes | None = None, *, prefix: Bytes | None = None, begin: Bytes | None = None,
                 end: Bytes | None = None, previous: bool = False) -> None:
        self._encoding = _core.delete(key, prefix, begin, end, previous)


class Range(Operation):
    """Reads a key or a range. A limit or a bound of 0 is none. With `uncounted`, the result's count may be wrong."""

    def __init__(self, key: Bytes | None = None, *, prefix: Bytes | None = None, begin: Bytes | None = None,
                 end: Bytes | None = None, revision: int = 0, limit: int = 0, reverse: bool = False,
                 sort_by: SortField = "key", keys_only: bool = False, count_only: bool = False,
                 min_mod_revision: int = 0, max_mod_revision: int = 0,
                 min_create_revision: int = 0, max_create_revision: int = 0, uncounted: bool = False) -> None:
        self._encoding = _core.range(
            key, prefix, begin, end, limit, reverse, revision, SORT_FIELDS[sort_by], keys_only, count_only, uncounted,
            min_mod_revision, max_mod_revision, min_create_revision, max_create_revision)


_COMPARES = Compare, operator.attrgetter("_condition"), "Compare"
_OPERATIONS = Operation, operator.attrgetter("_encoding"), "Put, Delete, Range or Txn"


def _encodings(items: Iterable[object], name: str, kind: type, encoding: Any,
               expected: str) -> tuple["_core.Encoding", ...]:
    if type(items) is not list and type(items) is not tuple:
        if not isinstance(items, Iterable):
            raise TypeError(f"{name} must be a list of {expected}, not {type(items).__name__}")
        items = list(items)
    for item in items:
        if not isinstance(item, kind):
            raise TypeError(f"{name} must contain {expected}, not {type(item).__name__}")
    return tuple(map(encoding, items))


def encode_txn(when: Iterable[Compare], then: Iterable[Operation], otherwise: Iterable[Operation]) -> "_core.Encoding":
    return _core.txn(_encodings(when, "when", *_COMPARES), _encodings(then, "then", *_OPERATIONS),
                     _encodings(otherwise, "otherwise", *_OPERATIONS))


class Txn(Operation):
    """Runs `then` if every compare in `when` holds, and `otherwise` if not."""

    def __init__(self, when: Iterable[Compare] = (), then: Iterable[Operation] = (),
                 otherwise: Iterable[Operation] = ()) -> None:
        self._encoding = encode_txn(when, then, otherwise)
