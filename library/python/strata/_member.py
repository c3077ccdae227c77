"""A cluster member inside the program."""
import dataclasses
from collections.abc import Generator
from typing import Any

from . import errors
from ._blocking import interruptibly
from ._db import Db
from ._native import Timeout, c_string, check, ffi, lib, output, owned, to_int, to_milliseconds
from ._operations import to_flags


@dataclasses.dataclass(frozen=True, slots=True)
class Leadership:
    """What one member knows about the leader. It may be out of date."""

    leader: int  # a member's id; 0 if none is known
    term: int  # higher for each new leader; 0 if none is known
    is_self: bool


@dataclasses.dataclass(frozen=True, slots=True)
class MemberInfo:
    id: int
    name: str  # empty until the member has started
    peer_urls: list[str]
    client_urls: list[str]
    is_learner: bool


def _member_id(id: int) -> int:
    if not 0 <= to_int(id, "id") < 1 << 64:
        raise errors.InvalidArgumentError(f"id must be a member's id, as in members(), not {id}")
    return id


def _text(c: Any) -> str:
    text: str = ffi.string(c).decode(errors="replace")
    return text


def _urls(c: Any) -> list[str]:
    return [url for url in _text(c).split(",") if url]


class Member(Db):
    """A Db that is a member of a replicated cluster (strata.member). Timeouts are in seconds; None is no limit."""

    def __init__(self, handle: Any) -> None:
        super().__init__(handle, interruptibly)

    @property
    def id(self) -> int:
        return int(output("uint64_t", lib.strata_member_id, self._handle))

    def wait_ready(self, timeout: Timeout = None) -> None:
        """Waits until there is a leader and this member has caught up with it, or raises DeadlineExceededError."""
        limit = to_milliseconds(timeout)
        self._run(lambda: check(lib.strata_member_wait_ready(self._handle, limit)))

    def leadership(self, known: Leadership | None = None, timeout: Timeout = None) -> Leadership:
        """Returns the leadership. With `known`, first waits until it differs from that, or for `timeout`."""
        if not isinstance(known, (Leadership, type(None))):
            raise TypeError(f"known must be a strata.Leadership or None, not {type(known).__name__}")
        before = ffi.new("strata_leadership*", dataclasses.asdict(known)) if known else ffi.NULL
        limit, now = to_milliseconds(timeout), ffi.new("strata_leadership*")
        self._run(lambda: check(lib.strata_member_leadership(self._handle, before, limit, now)))
        return Leadership(now.leader, now.term, bool(now.is_self))

    def leadership_changes(self) -> Generator[Leadership, None, None]:
        """Yields the current leadership, and then each change. A slow reader may miss some, but never the latest."""
        known = None
        while True:
            known = self.leadership(known)
            yield known

    def members(self) -> list[MemberInfo]:
        found = self._run(lambda: owned("strata_member_list", lib.strata_members, self._handle))
        return [MemberInfo(c.id, _text(c.name), _urls(c.peer_urls), _urls(c.client_urls), bool(c.is_learner))
                for c in (found.members[i] for i in range(found.count))]

    def add_member(self, peer_url: str, *, learner: bool = False) -> int:
        """Adds a member and returns its id. Start it with join=True. A learner has no vote until it is promoted."""
        arguments = c_string(peer_url, "peer_url"), to_flags(learner=learner)
        return self._run(lambda: int(output("uint64_t", lib.strata_member_add, self._handle, *arguments)))

    def promote_learner(self, id: int) -> None:
        """Raises FailedPreconditionError until the learner has caught up."""
        self._run(lambda: check(lib.strata_member_promote(self._handle, _member_id(id))))

    def remove_member(self, id: int) -> None:
        self._run(lambda: check(lib.strata_member_remove(self._handle, _member_id(id))))

    def update_member(self, id: int, peer_url: str) -> None:
        """Changes the URL at which the others reach that member. Then start it with the new URL in `peers`."""
        url = c_string(peer_url, "peer_url")
        self._run(lambda: check(lib.strata_member_update(self._handle, _member_id(id), url)))

    def move_leader(self, id: int) -> None:
        """Transfers leadership to that member. Raises FailedPreconditionError unless this member leads."""
        self._run(lambda: check(lib.strata_member_move_leader(self._handle, _member_id(id))))
