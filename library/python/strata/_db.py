"""The store."""
import contextlib
import dataclasses
import datetime
import functools
import itertools
import time
from collections.abc import Callable, Generator, Iterable
from typing import TYPE_CHECKING, Any, cast

from . import _core, _rare, errors
from ._batch import Batch, BatchBlock
from ._blocking import Runner, T, gevent_hub, interruptibly
from ._identity import Identity
from ._iterators import Changes, Diff, Watch
from ._keys import ALL_KEYS, ANYONE, Scan, Selection, select
from ._lease import Lease
from ._native import (Bytes, Path, Timeout, c_bytes, c_string, check, ffi, from_c_error, integer, lib, owned,
                      to_bytes, to_int, to_milliseconds)
from ._operations import Compare, Operation, Put, encode_txn, to_flags
from ._responses import many_records, to_changes, to_record_with_deadline
from ._results import ArchiveStatus, Change, DeleteResult, Record, RecordWithDeadline, Response, Stats, TxnResult
from ._times import Moment, from_microseconds, is_moment, past_microseconds, span_begin, to_microseconds, to_span
from ._transaction import ATTEMPTS, Transaction, exclusively, put_edited, refuse_coroutine, transact, update_attempts
from ._units import LOCK_TTL, Duration, Size, lease_seconds, to_size
from ._view import AT_TIME, LOCAL, PARTIAL, Reader, View

if TYPE_CHECKING:
    from ._erase import EraseProgress, EraseResult
    from ._keep import HistoryGap, KeepRule
    from ._load import Loader, Pairs
    from ._lock import Election, Leader, Lock, Name
    from ._mapping import Codec, Mapping
    from ._undo import Confirm, RevertResult, UndoResult


class Db(_core.Db, Reader):
    """An embedded store (strata.open), a cluster member (strata.member) or a client (strata.connect). Thread-safe."""

    # Of prefixed() and by(): the Db that the collector would close, and the prefix in the whole store.
    _parent: "Db | None" = None
    _prefix = b""
    _author = ""

    def __init__(self, handle: Any, run: Runner) -> None:
        super().__init__(handle, run)
        self._identity = Identity()

    def close(self) -> None:
        """Flushes and closes the store. Waiting calls and watches raise ClosedError. May be called again."""
        # A signal handler cannot wait for the call that it has interrupted.
        if self._closed or _core.defer(self.close):
            return

        def close() -> None:
            with contextlib.suppress(errors.ForkedError):
                check(lib.strata_close(self._owned))

        try:
            interruptibly(close)  # it may wait for the archive, or for the other members
        finally:
            self._closed = True  # the handle is freed by the collector, as other threads may be using it

    # Reads; get() and iterator() are in _core.

    def _get_at(self, key: bytes, revision: int | Moment, at: Moment | None = None) -> Record | None:
        try:
            with self.view(revision, at=at) as view:
                return view.get(key)
        except errors.CompactedError:
            # The version with which the key's history begins is known for all of its life.
            moment = revision if is_moment(revision) else at
            gaps = self.gaps(begin=key, end=key + b"\0")
            time = None if moment is None else from_microseconds(past_microseconds(moment, "at"))
            for put in self.history(key, revision=gaps[0].oldest_revision, limit=1) if gaps else ():
                if time and put.time and put.time <= time and not put.deleted:
                    return None if put.deadline and put.deadline <= time else self.get(key, revision=put.revision)
            raise

    def get_many(self, keys: Iterable[Bytes], *, revision: int = 0) -> list[Record | None]:
        """Returns the record of each key, or None, all at one revision. It is quicker than a get() for each."""
        return many_records(self._run, lib.strata_get_many, self._handle, keys, to_int(revision, "revision"))

    def get_with_deadline(self, key: Bytes, *, revision: int = 0) -> RecordWithDeadline | None:
        """Like get(), and also returns when the record expires."""
        time_us = ffi.new("int64_t*")
        arguments = c_bytes(key, "key"), to_int(revision, "revision"), time_us
        found = self._run(lambda: owned("strata_result", lib.strata_get_with_deadline, self._handle, *arguments))
        return to_record_with_deadline(found, time_us[0])

    def deadlines(self, *, prefix: Bytes = b"", begin: Bytes | None = None, end: Bytes | None = None,
                  limit: int = 0) -> dict[bytes, datetime.datetime]:
        """Returns the keys of a range that have a deadline, in key order; with `limit`, only the first ones."""
        with self.view() as view, view.iterator(prefix=prefix, begin=begin, end=end, keys_only=True) as records:
            return dict(itertools.islice(view._deadlines(records), to_int(limit, "limit") or None))

    def view(self, revision: int | Moment = 0, *, at: Moment | None = None, skip_gaps: bool = False) -> View:
        """Returns the store at one revision, or `at` a time as in revision_at(), for several reads that must agree.

        With `skip_gaps`, its ranges leave out the keys whose past is unknown, and View.gaps lists those.
        """
        if type(revision) is not int and is_moment(revision):
            return self.view(int(at is not None), at=revision, skip_gaps=skip_gaps)  # with both, that call refuses
        kind = PARTIAL if skip_gaps else 0
        if at is None:
            return View(self, kind, revision)
        if to_int(revision, "revision"):
            raise TypeError("view() accepts either revision or at, not both")
        return View(self, kind | AT_TIME, to_microseconds(at, "at"))

    def revision_at(self, at: Moment) -> int:
        """Returns the revision that was current at a datetime, or a timedelta ago. A naive datetime is local time.

        Raises CompactedError, or an error whose `reason` is "ambiguous_time", "time_not_recorded" or, for etcd,
        "times_unsupported".
        """
        return self._revision_at(to_microseconds(at, "at", future=True))

    def _revision_at(self, time_us: int) -> int:
        return self._run(lambda: integer(lib.strata_revision_at, self._handle, time_us))

    def local_view(self) -> View:
        """On a Member, returns its local copy, which needs no majority and may be stale. Otherwise like view()."""
        return View(self, LOCAL, 0)

    def history(self, key: Bytes, *, revision: int | Moment = 0, limit: int = 0) -> list[Change]:
        """Returns the key's changes up to `revision`, newest first."""
        arguments = c_bytes(key, "key"), self._to_revision(revision, "revision"), to_int(limit, "limit")
        return to_changes(self._run(lambda: owned("strata_result", lib.strata_history, self._handle, *arguments)))

    def changes(self, *, prefix: Bytes = b"", begin: Bytes | None = None, end: Bytes | None = None,
                after: int | Moment = 0, until: int | Moment = 0, previous: bool = False, reverse: bool = False,
                limit: int = 0, by: str | None = None, user: str | None = None, deleted: bool = False,
                keys_only: bool = False, skip_gaps: bool = False, page_token: str | None = None,
                component: Bytes = b"", skip_prefixes: Iterable[Bytes] = ()) -> Changes:
        """Iterates over the changes after the revision or time `after`, up to and including `until`.

        A day such as "2026-03-01" includes its first instant: as `after` it has a change at 00:00:00, and as `until`
        it has not. The same day as both is that whole day.

        `by`, `user` and `deleted` select changes, and `reverse` begins with the newest. For the next `limit` changes,
        repeat the call with the result's next_page_token. With `skip_gaps`, each key's changes begin where its
        history does; otherwise the loop raises CompactedError when it gets there. It also does so if it continues from
        `after`, and a purge has removed later changes.

        Two options look at the part of a key after `prefix`. `component` selects the keys that have this name after a
        slash, and before another slash or the end. `skip_prefixes` leaves out the keys whose part begins with one of up
        to 64 prefixes.
        """
        after, until = to_span(after, until)
        if page_token:  # it has both, and their times may have been compacted since
            after = until = 0
        flags = to_flags(previous=previous, descending=reverse, no_puts=deleted, keys_only=keys_only,
                         skip_gaps=skip_gaps)
        scan = Scan(prefix, begin, end, self._to_revision(until, "until", skip_gaps), flags)
        selection = Selection(self._to_revision(after, "after", skip_gaps or reverse), limit, by, user, page_token,
                              component, skip_prefixes)
        return Changes(self._run(lambda: owned(
            "strata_changes", lib.strata_changes_select, self._handle, scan.pointer, selection.pointer)), self)

    def diff(self, since: int | Moment, until: int | Moment = 0, *, prefix: Bytes = b"", begin: Bytes | None = None,
             end: Bytes | None = None, rewritten: bool = False, skip_gaps: bool = False) -> Diff:
        """Iterates over the keys whose existence, value or lease differs between two revisions or times.

        Revision 0 is the empty store for `since`, and the current revision for `until`. `rewritten` adds the keys
        that were written in between, but have the same value and lease. `skip_gaps` leaves out the keys whose past
        is unknown; without it, a purge of changes since the earlier revision raises CompactedError.
        """
        since, until = to_span(since, until, "since")
        first, last = self._to_revision(since, "since", skip_gaps), self._to_revision(until, "until", skip_gaps)
        scan = Scan(prefix, begin, end, last, to_flags(rewritten=rewritten, skip_gaps=skip_gaps))
        handle = self._run(lambda: owned("strata_diff", lib.strata_diff_new, self._handle, scan.pointer, first))
        return Diff(handle, self, first)

    def _to_revision(self, point: int | Moment, name: str, skip_gaps: bool = False) -> int:
        if not is_moment(point):
            return to_int(point, name)
        try:
            return self.revision_at(point) if name == "until" else self._revision_at(past_microseconds(point, name))
        except errors.CompactedError:
            if not skip_gaps:
                raise
        with self.view(at=point, skip_gaps=True) as before_all_history:
            return before_all_history.revision

    def watch(self, key: Bytes | None = None, *, prefix: Bytes | None = None, begin: Bytes | None = None,
              end: Bytes | None = None, start_revision: int | Moment = 0, previous: bool = False, puts: bool = True,
              deletes: bool = True) -> Watch:
        """Watches a key or a range from `start_revision`, which may be a time, or from this call on."""
        if is_moment(start_revision):
            start_revision = self._to_revision(span_begin(start_revision, "start_revision"), "start_revision") + 1
        keys = select(key, prefix, begin, end)
        arguments = (keys["key"], keys["end"], to_int(start_revision, "start_revision"),
                     to_flags(previous=previous, no_puts=not puts, no_deletes=not deletes))
        return Watch(self._run(lambda: owned("strata_watch", lib.strata_watch_new, self._handle, *arguments)), self)

    # Writes; put() is in _core.

    def _put_with_previous(self, key: bytes, value: bytes, lease: int, ttl: Duration | None) -> Response:
        return self._execute(Put(key, value, lease=lease, ttl=ttl, previous=True)._encoding)

    def delete(self, key: Bytes | None = None, *, prefix: Bytes | None = None, begin: Bytes | None = None,
               end: Bytes | None = None, previous: bool = False) -> DeleteResult:
        """Deletes a key or a range. If there is no such key, the result's revision is None."""
        return self._delete(key, prefix, begin, end, previous)

    def write(self, batch: Batch, *, sync: bool | None = None) -> int | None:
        """Applies a batch atomically, and returns its revision; None if it changed nothing.

        `sync` overrides the option `durability`: whether this call waits for the disk. A cluster ignores it.
        """
        if not isinstance(batch, Batch):
            raise TypeError(f"batch must be a strata.Batch, not {type(batch).__name__}")
        return self._write(batch, sync)

    def batch(self, *, sync: bool | None = None) -> contextlib.AbstractContextManager[Batch]:
        """A batch that is written at the end of the `with` block, unless the block raises. See Batch.revision."""
        return BatchBlock(self._write, sync)

    def load(self, pairs: "Pairs", *, batch_puts: int = 0, batch_bytes: Size = 0) -> int:
        """Puts a dict, pairs or an iterator's records in bounded memory, syncs once, and returns the revision.

        It is not atomic: an error says how many pairs were written. A limit of 0 is the default. The revision is one
        at which the store has all pairs, and not one to revert.
        """
        loader = self._new_loader(batch_puts, batch_bytes)
        with loader.reporting():
            for chunk in _rare.load.chunks(pairs):
                self._run(functools.partial(loader.put, chunk))
            return self._run(loader.finish)

    def _new_loader(self, batch_puts: int, batch_bytes: Size) -> "Loader":
        limits = to_int(batch_puts, "batch_puts"), to_size(batch_bytes, "batch_bytes")
        return _rare.load.Loader(owned("strata_loader", lib.strata_loader_new, self._handle, *limits))

    def txn(self, when: Iterable[Compare] = (), then: Iterable[Operation] = (),
            otherwise: Iterable[Operation] = ()) -> TxnResult:
        """Atomically runs `then` if every compare in `when` holds, and `otherwise` if not."""
        return cast(TxnResult, self._execute(encode_txn(when, then, otherwise)))

    def execute(self, operation: Operation) -> Response:
        """Runs one Put, Delete, Range or Txn, with any of its options."""
        if not isinstance(operation, Operation):
            raise TypeError(f"operation must be a Put, Delete, Range or Txn, not {type(operation).__name__}")
        return self._execute(operation._encoding)

    def transact(self, function: Callable[[Transaction], T], *, attempts: int = ATTEMPTS,
                 exclusive: bool = False) -> T:
        """Runs function(txn) as one serializable transaction, and returns its result.

        If another writer changes what it has read, it is called again, so it should have no side effects. If it raises
        an exception, nothing is written. Raises AbortedError after `attempts` conflicts. A write of the function
        through the Db, and not through `txn`, raises FailedPreconditionError; see outside_transaction().

        With `exclusive`, the function is called exactly once; see exclusive().
        """
        return transact(self, function, attempts, exclusive)[0]

    def commit(self, function: Callable[[Transaction], T], *, attempts: int = ATTEMPTS,
               exclusive: bool = False) -> tuple[T, int | None]:
        """Like transact(), but returns the function's result and its revision; None if it changed nothing."""
        (result, txn), _ = transact(self, lambda txn: (refuse_coroutine(function(txn)), txn), attempts, exclusive)
        return result, txn._written or None

    def exclusive(self) -> contextlib.AbstractContextManager[Transaction]:
        """A transaction that is committed at the end of the `with` block, unless the block raises.

        It cannot conflict, as all other writes wait meanwhile. So the block must not wait for another thread's write.
        Raises UnimplementedError under gevent, and unless the store is from open(), and neither shared nor replicated.
        """
        return exclusively(self)

    def update(self, key: Bytes, edit: Callable[[bytes | None], Bytes | None], *,
               attempts: int = ATTEMPTS) -> int | None:
        """Stores edit(current value), and starts again if another writer changed the key.

        `edit` gets None for a missing key, and returns None to change nothing. The key keeps its lease and deadline.
        Returns the revision of the write, or None without one. Raises AbortedError after `attempts` conflicts.
        """
        def replace(txn: Transaction) -> bool:
            current = txn.get(key)
            return put_edited(txn, key, current, edit(current.value if current else None))

        changed, revision = transact(self, replace, update_attempts(attempts))
        return revision if changed else None

    def increment(self, key: Bytes, by: int = 1, *, ttl: Duration | None = None) -> int:
        """Adds to a decimal integer, and returns the sum. A missing key counts as 0, and only then gets `ttl`."""
        if gevent_hub() is None:
            return self._increment(key, by, ttl)
        return self.transact(lambda txn: txn.increment(key, by, ttl=ttl))  # it yields while it waits for its turn

    def revert(self, revision: int | None = None, *, made_by: str = ANYONE, user: str = ANYONE,
               after: int | Moment = 0, until: int | Moment = 0, prefix: Bytes | None = None,
               skip_conflicts: bool = False, dry_run: bool = False, max_bytes: Size = 0) -> "RevertResult":
        """Writes the inverse of one revision, or of those of an author or a span, as one new revision.

        It touches no other key, and no lock. If one of its keys has another value by now, it writes nothing and raises
        AbortedError; `skip_conflicts` skips and lists such revisions instead. With `prefix`, it reverts only that
        part of each revision, and the result's `partial` lists those that had more. Check `complete`: it is also false
        if a name matches no revision. The selected changes may take `max_bytes` (0: 1 GiB) of memory.
        """
        call = _rare.undo.Revert(self, revision, made_by, user, after, until, prefix, skip_conflicts, dry_run,
                                 max_bytes)
        return self._run(lambda: call.run(lib.strata_revert, self._handle))

    def undo(self, to: int | Moment, *, key: Bytes = ALL_KEYS, prefix: Bytes = b"", begin: Bytes | None = None,
             end: Bytes | None = None, dry_run: bool = False, keep_new: bool = False,
             max_bytes: Size = 0, atomic: bool | None = None, confirm: "Confirm | None" = None) -> "UndoResult":
        """Puts a key or a range, by default all keys, back to the state at a revision or time.

        `dry_run` only lists the changes, and `keep_new` spares the keys that were created since. Locks stay.
        If it fits into one write, it is a transaction. `atomic=True` refuses a larger one, and `atomic=False` writes
        key by key. `confirm` gets the plan, perhaps on another thread; unless it returns true, the call raises
        CanceledError. Check `complete`: other writers may come first. The plan may take `max_bytes` (0: 1 GiB).
        """
        keys = to_bytes(prefix, "prefix"), begin, end
        if key is not ALL_KEYS:
            if keys != (b"", None, None):
                raise TypeError("pass either key=, or a range as prefix=, begin= and end=")
            keys = b"", key, to_bytes(key, "key") + b"\0"
        flags = to_flags(dry_run=dry_run, keep_new=keep_new, atomic=bool(atomic), by_key=atomic is False)
        return _rare.undo.undo(self, to, keys, flags, max_bytes, confirm)

    def by(self, author: str) -> "Db":
        """Returns a Db whose writes have `author` as Change.by. Closing it does not close this one.

        The name is a claim of up to 256 bytes, and grants nothing.
        """
        if not isinstance(author, str):
            raise TypeError(f"author must be a str, not {type(author).__name__}")
        own = self._derived(owned("strata_db", lib.strata_by, self._handle, c_bytes(author.encode(), "author")), b"")
        own._author = author
        return own

    # Prefixes, mappings, locks and elections

    def prefixed(self, prefix: Bytes) -> "Db":
        """Returns a Db of the keys that start with `prefix`, without it. Closing it does not close this one.

        Its compact(), snapshot() and shrink() still act on the whole store.
        """
        text = to_bytes(prefix, "prefix")
        return self._derived(owned("strata_db", lib.strata_prefixed, self._handle, c_bytes(text, "prefix")), text)

    def _derived(self, handle: Any, prefix: bytes) -> "Db":
        part = Db(handle, self._run)
        part._parent, part._prefix, part._identity = self, self._prefix + prefix, self._identity
        part._author = self._author
        return part

    def mapping(self, prefix: str = "", *, codec: "Codec | None" = None, ttl: Duration | None = None) -> "Mapping":
        """Returns the keys that start with `prefix` as a mapping, with str keys and JSON values.

        `codec` has dumps() and loads(), for another format. Each key expires `ttl` after it was last set.
        """
        return _rare.mapping.Mapping(self, prefix, codec=codec, ttl=ttl)

    def lock(self, name: "Name", *, ttl: Duration = LOCK_TTL, timeout: Duration | None = None) -> "Lock":
        """Waits for a lock, in order of arrival, or raises DeadlineExceededError after `timeout`. Use it in `with`.

        If this process dies, others wait for `ttl`. The lock is not reentrant. Its keys start with `name` and "/".
        """
        limit = _rare.lock.to_limit(timeout)
        return _rare.lock.request(self, name, ttl, limit)._acquire(limit)

    def campaign(self, name: "Name", value: Bytes, *, ttl: Duration = LOCK_TTL,
                 timeout: Duration | None = None) -> "Election":
        """Like lock(), but others can read the leader's `value`."""
        limit = _rare.lock.to_limit(timeout)
        return _rare.lock.nominate(self, name, value, ttl, limit)._acquire(limit)

    def leader(self, name: "Name") -> "Leader | None":
        """Returns the leader of an election, or None."""
        return _rare.lock.leader(self, name)

    def leaders(self, name: "Name") -> Generator["Leader | None", None, None]:
        """Yields leader(name), and then each change. A slow reader may miss some, but never the latest."""
        return _rare.lock.observe(self, name)

    # Leases

    def lease(self, ttl: Duration, *, id: int = 0) -> Lease:
        """Grants a lease. `ttl` is raised to whole seconds, and to the minimum. If `id` is 0, the store chooses one."""
        arguments = lease_seconds(ttl), to_int(id, "id")
        sent = time.monotonic()
        granted = self._run(lambda: integer(lib.strata_lease_grant, self._handle, *arguments))
        return Lease(self, self._run, granted, safe_until=sent + arguments[0])

    def get_lease(self, id: int) -> Lease:
        """Returns the object for a lease id, without checking that the lease exists."""
        return Lease(self, self._run, to_int(id, "id"))

    def leases(self) -> list[Lease]:
        found = self._run(lambda: owned("strata_lease_list", lib.strata_leases, self._handle))
        return [self.get_lease(found.ids[i]) for i in range(found.count)]

    # Kept history

    def keep(self, prefix: Bytes, *, age: Duration, max_bytes: Size = 0) -> None:
        """Keeps each version of a prefix's keys for `age` after it was replaced or deleted, despite compactions.

        The rule is stored with the data, and the longest prefix wins. An age of 0 keeps nothing, and "forever"
        discards nothing for its age. The oldest versions are discarded beyond the budget `max_bytes`; "unlimited" sets
        none. Without `max_bytes` a rule keeps its budget, and a new one has 1 GiB, or none if its age is "forever".
        Shortening a rule discards immediately.
        """
        arguments = c_bytes(prefix, "prefix"), *_rare.keep.rule_limits(age, max_bytes)
        self._run(lambda: check(lib.strata_keep(self._handle, *arguments)))

    def remove_keep_rule(self, prefix: Bytes) -> None:
        """Discards what no other rule covers. Raises NotFoundError if the prefix has no rule."""
        name = c_bytes(prefix, "prefix")
        self._run(lambda: check(lib.strata_remove_keep_rule(self._handle, name)))

    def keep_rules(self) -> list["KeepRule"]:
        """Returns the rules, in the order of their prefixes."""
        return self._run(lambda: _rare.keep.list_rules(self._handle))

    def gaps(self, revision: int | Moment = 0, *, prefix: Bytes = b"", begin: Bytes | None = None,
             end: Bytes | None = None) -> list["HistoryGap"]:
        """Returns the parts of a range that cannot be read at a revision or time; by default, at the first revision."""
        try:
            at = self._to_revision(revision, "revision")
        except errors.CompactedError:  # the time is before all history
            at = 0
        return self._run(lambda: _rare.keep.list_gaps(lib.strata_gaps, self._handle, at, prefix, begin, end))

    def purge(self, key: Bytes | None = None, *, prefix: Bytes | None = None, keys: Iterable[Bytes] | None = None,
              prefixes: Iterable[Bytes] | None = None,
              progress: Callable[["EraseProgress"], object] | None = None,
              accept: Iterable[str] = ()) -> "EraseResult":
        """Forgets the past versions of a key, a prefix, or up to 1,000 of them, and then works like erase_compacted().

        Current values and the history of other keys stay, but watches see a compaction. After an error, call it again.
        Raises FailedPreconditionError if the bytes stay on a disk, for example because of an open iterator. That does
        not apply to the archive, to PostgreSQL, or to the kinds of Remnant in `accept`: "member", "files" and "log".
        An empty prefix is refused, except on a prefixed() Db.
        """
        return _rare.erase.purge(self._handle, key, prefix, keys, prefixes, progress, accept)

    def purged_revision(self) -> int:
        """No purge has removed a later change. Without skip_gaps, changes() and diff() cannot continue before it."""
        return self._run(lambda: integer(lib.strata_purged_revision, self._handle))

    # Maintenance

    def revision(self) -> int:
        """Returns the current revision."""
        return self._run(lambda: integer(lib.strata_revision, self._handle))

    def stats(self) -> Stats:
        found = self._run(lambda: owned("strata_stats", lib.strata_get_stats, self._handle))
        return Stats(*(getattr(found, field.name) for field in dataclasses.fields(Stats)))

    def compact(self, revision: int | Moment) -> None:
        """Discards the history before a revision, or before a time that is not in the future, unless it is kept."""
        try:
            at = self._to_revision(revision, "revision")
            self._run(lambda: check(lib.strata_compact(self._handle, at)))
        except errors.CompactedError:
            if not is_moment(revision):  # otherwise nothing is that old
                raise

    def snapshot(self, path: Path) -> None:
        """Writes a backup in the format of `etcdctl snapshot save`, for strata.restore()."""
        name = c_string(path, "path")
        interruptibly(lambda: check(lib.strata_snapshot(self._handle, name)))

    def archive_status(self) -> ArchiveStatus:
        """Returns the state of the continuous backup. Raises FailedPreconditionError without `archive_url`."""
        c = self._run(lambda: owned("strata_archive_status", lib.strata_get_archive_status, self._handle))
        error = from_c_error(c.error) if c.error else None
        return ArchiveStatus(c.revision, c.lag_ms / 1000, c.backlog_bytes, c.gaps, error)

    def wait_archived(self, revision: int = 0, *, timeout: Timeout = None) -> None:
        """Uploads now, and waits until `revision` (0: the current one) can be restored from the archive.

        After `timeout` seconds, raises DeadlineExceededError with the archive's error.
        """
        arguments = to_int(revision, "revision"), to_milliseconds(timeout)
        interruptibly(lambda: check(lib.strata_wait_archived(self._handle, *arguments)))

    def shrink(self) -> None:
        """Returns the free space in the database file to the file system."""
        interruptibly(lambda: check(lib.strata_shrink(self._handle)))

    def erase_compacted(self, progress: Callable[["EraseProgress"], object] | None = None) -> "EraseResult":
        """Removes compacted keys and values from all files, and returns what was out of reach.

        `progress` is called often, perhaps on another thread. If it raises an exception, so does this call.
        """
        return _rare.erase.erase(progress, lib.strata_erase_compacted, self._handle)

    def refresh(self) -> None:
        """Moves a store that was opened with read_only=True to the writer's latest revision."""
        self._run(lambda: check(lib.strata_refresh(self._handle)))
