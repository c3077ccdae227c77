"""Opens or restores a store. docs/c.md describes the options."""
import datetime
import functools
import os
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, Literal

from . import _log, _rare, errors
from ._blocking import across_processes, directly, interruptibly
from ._db import Db
from ._native import Path, c_string, ffi, integer, lib, owned
from ._units import Duration, Size

if TYPE_CHECKING:
    from ._member import Member

_DURATIONS = ("_timeout", "_interval", "_age", "_retention", "keepalive_time")  # how the options' names end


def _setting(name: str, value: object) -> bytes:
    if name in ("file_mode", "directory_mode") and isinstance(value, int):
        value = f"{value:o}"
    if isinstance(value, datetime.timedelta) and name.endswith(_DURATIONS):
        value = value.total_seconds()
    if isinstance(value, float) and value.is_integer():
        value = int(value)  # as in quota_bytes=4e9
    if isinstance(value, (bool, int, float)):
        value = str(value).lower()
    if not isinstance(value, (str, bytes, os.PathLike)):
        raise TypeError(f"{name} must be a bool, number, str or path, not {type(value).__name__}")
    return name.encode() + b"=" + c_string(value, name)


def _settings(options: dict[str, object]) -> list[Any]:
    given = [ffi.new("char[]", _setting(name, value)) for name, value in options.items() if value is not None]
    return [*given, ffi.NULL]


def _new_handle(function: Any, target: bytes, options: dict[str, object]) -> Any:
    settings = _settings(options)
    _log.enable(shows_warnings=any(options.get(name) for name in ("archive_url", "keep_age", "mlock")))
    return interruptibly(lambda: owned("strata_db", function, target, settings))


def _peer_list(peers: Mapping[str, str]) -> str:
    if not isinstance(peers, Mapping) or not all(isinstance(text, str) for peer in peers.items() for text in peer):
        raise TypeError("peers must be a dict of names and URLs, such as {'a': 'http://10.0.0.1:2380'}")
    for name, url in peers.items():
        if "=" in name or "," in name + url:
            raise errors.InvalidArgumentError(f"peers cannot have '=' in a name, or ',' anywhere: {name!r}: {url!r}")
    return ",".join(f"{name}={url}" for name, url in peers.items())


def open(path: Path = "", *,
         create_if_missing: bool | None = None,
         error_if_exists: bool | None = None,
         in_memory: bool | None = None,
         read_only: bool | None = None,
         shared: bool | None = None,
         shared_timeout: Duration | None = None,
         replication: str | None = None,
         replication_name: str | None = None,
         replication_timeout: Duration | None = None,
         replication_snapshot_bytes: Size | None = None,
         local_reads: bool | None = None,
         durability: Literal["each_write", "interval", "none"] | None = None,
         sync_interval: Duration | None = None,
         lock_timeout: Duration | None = None,
         file_mode: int | None = None,
         directory_mode: int | None = None,
         keep_age: Duration | None = None,
         keep_revisions: int | None = None,
         keep_bytes: Size | None = None,
         max_request_bytes: Size | None = None,
         max_txn_ops: int | None = None,
         quota_bytes: Size | None = None,
         max_tail_bytes: Size | None = None,
         cache_bytes: Size | None = None,
         index_value_bytes: Size | None = None,
         page_size: Size | None = None,
         fill_fraction: float | None = None,
         freelist_type: Literal["map", "array"] | None = None,
         freelist_sync: bool | None = None,
         mmap_populate: bool | Literal["off", "on", "auto"] | None = None,
         mlock: bool | None = None,
         backend: Literal["btree", "leveldb"] | None = None,
         compression: Literal["none", "zstd"] | None = None,
         level: str | None = None,
         archive_url: str | None = None,
         archive_key_file: Path | None = None,
         archive_interval: Duration | None = None,
         archive_s3_sse: Literal["AES256", "aws:kms", "aws:kms:dsse"] | None = None,
         archive_s3_sse_kms_key_id: str | None = None,
         archive_retention: Duration | None = None) -> Db:
    """Opens the store in the directory `path`, which in_memory=True does not need. None is an option's default.

    With replication="postgres://...", the store is shared through that database, and `path` is a local copy.
    """
    options = dict(locals())
    del options["path"]
    directory = c_string(path, "path")
    # The library refuses a database's URL in place of a path.
    if directory and not directory.startswith((b"/", b"postgres://", b"postgresql://")):
        # The store opens files later too, perhaps after the program has changed its working directory.
        directory = os.path.join(os.getcwdb(), directory)
    run = interruptibly if replication is not None else across_processes if shared else directly
    db = Db(_new_handle(lib.strata_open, directory, options), run)
    if replication is None:
        db._identity.place = object() if in_memory else os.path.realpath(directory)
    return db


def member(path: Path, *,
           name: str | None = None,
           peers: Mapping[str, str] | None = None,
           join: bool | None = None,
           cluster_token: str | None = None,
           client_url: str | None = None,
           metrics_url: str | None = None,
           listen_peer_url: str | None = None,
           listen_client_url: str | None = None,
           peer_cert_file: Path | None = None,
           peer_key_file: Path | None = None,
           peer_ca_file: Path | None = None,
           client_cert_file: Path | None = None,
           client_key_file: Path | None = None,
           client_ca_file: Path | None = None,
           local_reads: bool | None = None,
           heartbeat_interval: Duration | None = None,
           election_timeout: Duration | None = None,
           snapshot_count: int | None = None,
           avoid_leadership: bool | None = None,
           auto_rejoin: bool | None = None,
           force_new_cluster: bool | None = None,
           recover_from: str | None = None,
           recovery_id: str | None = None,
           recovery_discard_later_commits: bool | None = None,
           keep_revision: bool | None = None,
           restore_from_archive: bool | None = None,
           ignore_archived_data: bool | None = None,
           audit_log: Path | None = None,
           audit_log_level: Literal["admin", "writes", "all"] | None = None,
           audit_log_max_bytes: int | None = None,
           audit_log_max_backups: int | None = None,
           create_if_missing: bool | None = None,
           error_if_exists: bool | None = None,
           lock_timeout: Duration | None = None,
           file_mode: int | None = None,
           directory_mode: int | None = None,
           keep_age: Duration | None = None,
           keep_revisions: int | None = None,
           keep_bytes: Size | None = None,
           max_request_bytes: Size | None = None,
           max_txn_ops: int | None = None,
           quota_bytes: Size | None = None,
           max_tail_bytes: Size | None = None,
           cache_bytes: Size | None = None,
           index_value_bytes: Size | None = None,
           page_size: Size | None = None,
           fill_fraction: float | None = None,
           freelist_type: Literal["map", "array"] | None = None,
           freelist_sync: bool | None = None,
           mmap_populate: bool | Literal["off", "on", "auto"] | None = None,
           mlock: bool | None = None,
           compression: Literal["none", "zstd"] | None = None,
           level: str | None = None,
           archive_url: str | None = None,
           archive_key_file: Path | None = None,
           archive_interval: Duration | None = None,
           archive_s3_sse: Literal["AES256", "aws:kms", "aws:kms:dsse"] | None = None,
           archive_s3_sse_kms_key_id: str | None = None,
           archive_retention: Duration | None = None) -> "Member":
    """Starts a cluster member in this process, with its data in the directory `path`.

    `peers` has the name and peer URL of every member, including this one. Does not wait for an election; see
    Member.wait_ready.
    """
    options = dict(locals())
    del options["path"]
    options["peers"] = None if peers is None else _peer_list(peers)
    return _rare.member.Member(_new_handle(lib.strata_member_start, c_string(path, "path"), options))


def connect(endpoints: str | Iterable[str], *,
            user: str | None = None,
            password: str | None = None,
            token: str | None = None,
            ca_file: Path | None = None,
            cert_file: Path | None = None,
            key_file: Path | None = None,
            server_name: str | None = None,
            trust_any_server: bool | None = None,
            call_timeout: Duration | None = None,
            connect_timeout: Duration | None = None,
            keepalive_time: Duration | None = None,
            keepalive_timeout: Duration | None = None,
            connections: int | None = None,
            max_answer_bytes: Size | None = None) -> Db:
    """Connects to a Strata or etcd cluster. Does not wait for it; the first call does."""
    options = dict(locals())
    del options["endpoints"]
    urls = list(endpoints) if isinstance(endpoints, Iterable) and not isinstance(endpoints, str) else [endpoints]
    if not all(isinstance(url, str) for url in urls):
        raise TypeError("endpoints must be a str such as 'http://127.0.0.1:2379', or a list of them")
    return Db(_new_handle(lib.strata_connect, c_string(",".join(urls), "endpoints"), options), interruptibly)


def restore(source: Path, path: Path, *,
            to_revision: int | None = None,
            to_time: datetime.datetime | float | str | None = None,
            timeline: str | None = None,
            keep_revision: bool | None = None,
            keep_purged: bool | None = None,
            disable_auth: bool | None = None,
            archive_key_file: Path | None = None,
            file_mode: int | None = None,
            directory_mode: int | None = None,
            compression: Literal["none", "zstd"] | None = None) -> int:
    """Creates a store in the new or empty directory `path`, from a snapshot file or an archive's URL.

    Returns the revision that the restored state had. `to_time` is a datetime with a time zone, a time.time(), or
    text such as "10 minutes ago".
    """
    options = dict(locals())
    del options["source"], options["path"]
    if isinstance(to_time, datetime.datetime):
        if to_time.utcoffset() is None:
            raise errors.InvalidArgumentError("to_time has no time zone; for local time, pass to_time.astimezone()")
        options["to_time"] = to_time.timestamp()
    arguments = c_string(source, "source"), c_string(path, "path"), _settings(options)
    _log.enable(shows_warnings=True)
    return interruptibly(functools.partial(integer, lib.strata_restore, *arguments))
