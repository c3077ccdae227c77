"""Opens a store or connects to a cluster. docs/c.md describes the options; durations are in seconds."""
import os
from collections.abc import Iterable
from typing import Any, Literal

from ._blocking import directly, interruptibly
from ._db import Db
from ._native import Path, c_string, ffi, lib, owned


def _setting(name: str, value: object) -> bytes:
    if isinstance(value, (bool, int, float)):
        value = str(value).lower()
    if not isinstance(value, (str, bytes, os.PathLike)):
        raise TypeError(f"{name} must be a bool, number, str or path, not {type(value).__name__}")
    return name.encode() + b"=" + c_string(value, name)


def _new_handle(function: Any, target: bytes, options: dict[str, object]) -> Any:
    settings = [ffi.new("char[]", _setting(name, value)) for name, value in options.items() if value is not None]
    return interruptibly(lambda: owned("strata_db", function, target, [*settings, ffi.NULL]))


def open(path: Path = "", *,
         create_if_missing: bool | None = None,
         error_if_exists: bool | None = None,
         in_memory: bool | None = None,
         read_only: bool | None = None,
         durability: Literal["each_write", "interval", "none"] | None = None,
         sync_interval: float | None = None,
         keep_age: float | None = None,
         keep_revisions: int | None = None,
         max_request_bytes: int | None = None,
         max_txn_ops: int | None = None,
         quota_bytes: int | None = None,
         max_tail_bytes: int | None = None,
         backend: Literal["btree", "leveldb"] | None = None,
         level: str | None = None) -> Db:
    """Opens the store in the directory `path`, which in_memory=True does not need. None is an option's default."""
    options = dict(locals())
    del options["path"]
    directory = c_string(path, "path")
    if directory and not os.path.isabs(directory):
        # The store opens files later too, perhaps after the program has changed its working directory.
        directory = os.path.join(os.getcwdb(), directory)
    return Db(_new_handle(lib.strata_open, directory, options), directly)


def connect(endpoints: str | Iterable[str], *,
            user: str | None = None,
            password: str | None = None,
            token: str | None = None,
            ca_file: Path | None = None,
            cert_file: Path | None = None,
            key_file: Path | None = None,
            server_name: str | None = None,
            trust_any_server: bool | None = None,
            call_timeout: float | None = None,
            connect_timeout: float | None = None,
            keepalive_time: float | None = None,
            keepalive_timeout: float | None = None,
            connections: int | None = None,
            max_answer_bytes: int | None = None) -> Db:
    """Connects to a Strata or etcd cluster. Does not wait for it; the first call does."""
    options = dict(locals())
    del options["endpoints"]
    urls = list(endpoints) if isinstance(endpoints, Iterable) and not isinstance(endpoints, str) else [endpoints]
    if not all(isinstance(url, str) for url in urls):
        raise TypeError("endpoints must be a str such as 'http://127.0.0.1:2379', or a list of them")
    return Db(_new_handle(lib.strata_connect, c_string(",".join(urls), "endpoints"), options), interruptibly)
