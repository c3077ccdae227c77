"""The operations and compares of a transaction."""
from collections.abc import Iterable
from typing import Any, Literal, SupportsIndex, TypeVar

from . import errors
from ._keys import select
from ._native import Bytes, c_bytes, ffi, lease_id, lib, to_int
from ._units import Duration, ttl_milliseconds

T = TypeVar("T")
Field = Literal["value", "version", "create_revision", "mod_revision", "lease"]
Relation = Literal["==", "!=", "<", ">"]
SortField = Literal["key", "value", "version", "create_revision", "mod_revision"]

_FIELDS = {"value": lib.STRATA_VALUE, "version": lib.STRATA_VERSION,
           "create_revision": lib.STRATA_CREATE_REVISION, "mod_revision": lib.STRATA_MOD_REVISION}
_COMPARE_FIELDS = _FIELDS | {"lease": lib.STRATA_LEASE}
_SORT_FIELDS = _FIELDS | {"key": lib.STRATA_KEY}
_RELATIONS = {"==": lib.STRATA_EQUAL, "!=": lib.STRATA_NOT_EQUAL, "<": lib.STRATA_LESS, ">": lib.STRATA_GREATER}


def _choose(choices: dict[str, Any], value: str, name: str) -> Any:
    choice = value.lower() if isinstance(value, str) else value
    if choice not in choices:
        raise errors.InvalidArgumentError(f"{name} must be one of {', '.join(choices)}, not {value!r}")
    return choices[choice]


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
        self._fields = select(key, prefix, begin, end) | {
            "field": _choose(_COMPARE_FIELDS, field, "field"), "relation": _choose(_RELATIONS, relation, "relation")}
        untyped: Any = operand  # its type depends on the field
        if field == "value":
            self._fields["value"] = c_bytes(untyped, "operand")
        else:
            self._fields["number"] = to_int(untyped, "operand")


class Operation:
    """A Put, Delete, Range or Txn. Immutable."""

    def __init__(self, fields: dict[str, Any]) -> None:
        self._fields = fields  # of a strata_op; they keep its memory alive

    def _to_c(self) -> Any:
        return ffi.new("strata_op*", self._fields)

    def _has_write(self) -> bool:
        return bool(self._fields["type"] != lib.STRATA_RANGE)


class Put(Operation):
    """Sets a key. keep_value (with an empty value) and keep_lease require that it exists.

    With `ttl` the key is deleted after that time. Without it, keep_lease also keeps the key's deadline.
    """

    def __init__(self, key: Bytes, value: Bytes, *, lease: SupportsIndex | None = None, previous: bool = False,
                 keep_value: bool = False, keep_lease: bool = False, ttl: Duration | None = None) -> None:
        super().__init__({
            "type": lib.STRATA_PUT, "key": c_bytes(key, "key"), "value": c_bytes(value, "value"),
            "lease": lease_id(lease), "ttl_ms": ttl_milliseconds(ttl),
            "flags": to_flags(previous=previous, ignore_value=keep_value, ignore_lease=keep_lease,
                              ttl=ttl is not None)})


class Delete(Operation):
    """Deletes a key or a range."""

    def __init__(self, key: Bytes | None = None, *, prefix: Bytes | None = None, begin: Bytes | None = None,
                 end: Bytes | None = None, previous: bool = False) -> None:
        super().__init__(
            select(key, prefix, begin, end) | {"type": lib.STRATA_DELETE, "flags": to_flags(previous=previous)})


class Range(Operation):
    """Reads a key or a range. A limit or a bound of 0 is none. With `uncounted`, the result's count may be wrong."""

    def __init__(self, key: Bytes | None = None, *, prefix: Bytes | None = None, begin: Bytes | None = None,
                 end: Bytes | None = None, revision: int = 0, limit: int = 0, reverse: bool = False,
                 sort_by: SortField = "key", keys_only: bool = False, count_only: bool = False,
                 min_mod_revision: int = 0, max_mod_revision: int = 0,
                 min_create_revision: int = 0, max_create_revision: int = 0, uncounted: bool = False) -> None:
        numbers = {"revision": revision, "limit": limit,
                   "min_mod_revision": min_mod_revision, "max_mod_revision": max_mod_revision,
                   "min_create_revision": min_create_revision, "max_create_revision": max_create_revision}
        super().__init__({
            "type": lib.STRATA_RANGE, "sort_by": _choose(_SORT_FIELDS, sort_by, "sort_by"),
            "flags": to_flags(descending=reverse, keys_only=keys_only, count_only=count_only, uncounted=uncounted),
            **select(key, prefix, begin, end), **{name: to_int(value, name) for name, value in numbers.items()}})


def _list_of(kind: type[T], items: Iterable[T], name: str) -> list[T]:
    expected = "Compare" if kind is Compare else "Put, Delete, Range or Txn"
    if not isinstance(items, Iterable):
        raise TypeError(f"{name} must be a list of {expected}, not {type(items).__name__}")
    listed = list(items)
    for item in listed:
        if not isinstance(item, kind):
            raise TypeError(f"{name} must contain {expected}, not {type(item).__name__}")
    return listed


class Txn(Operation):
    """Runs `then` if every compare in `when` holds, and `otherwise` if not."""

    def __init__(self, when: Iterable[Compare] = (), then: Iterable[Operation] = (),
                 otherwise: Iterable[Operation] = ()) -> None:
        # The C arrays point into these objects.
        self._when = _list_of(Compare, when, "when")
        self._then = _list_of(Operation, then, "then")
        self._otherwise = _list_of(Operation, otherwise, "otherwise")
        compares = [each._fields for each in self._when]
        success = [each._fields for each in self._then]
        failure = [each._fields for each in self._otherwise]
        super().__init__({
            "type": lib.STRATA_TXN,
            "compares": ffi.new("strata_compare[]", compares), "compare_count": len(compares),
            "success": ffi.new("strata_op[]", success), "success_count": len(success),
            "failure": ffi.new("strata_op[]", failure), "failure_count": len(failure)})

    def _has_write(self) -> bool:
        return any(each._has_write() for each in self._then + self._otherwise)
