#!/usr/bin/env python3
"""PostgreSQL's write-ahead log for each byte put through stratad, under steady overwrites.

  make programs && python3 bench/postgres_wal.py [STRATAD...]

It starts its own PostgreSQL. The store has 8 MB of random values, and is scaled down in proportion:
a snapshot is due after 1 MB, and PostgreSQL takes a checkpoint every 2 MB.
"""
import importlib
import pathlib
import random
import sys
import time
from typing import Any

from tables import table

TOP = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TOP / "tests/harness"), str(TOP / "tests/replication/postgres")]
postgres: Any = importlib.import_module("postgres")
instance: Any = importlib.import_module("instance")

KEYS, VALUE_BYTES, PASSES = 80, 100_000, 4
PUTS_PER_CHECKPOINT = 20
PAUSE_S = 0.03  # so that snapshots keep up with the puts


def measure(stratad: str) -> list[str]:
    flags = ["--snapshot-bytes=1000000"]
    with postgres.Postgres() as database, \
            instance.Instance(stratad, instance.url_of(database), "strata", flags=flags) as server:
        def overwrite_all() -> None:
            for key in range(KEYS):
                server.put(f"key{key}", random.randbytes(VALUE_BYTES))
                time.sleep(PAUSE_S)
                if key % PUTS_PER_CHECKPOINT == 0:
                    server.ask("kv/compaction", {"revision": server.status()["header"]["revision"]})
                    database.sql("CHECKPOINT")

        overwrite_all()
        start = database.sql("SELECT pg_current_wal_lsn()")
        for _ in range(PASSES):
            overwrite_all()
        written = float(database.sql(f"SELECT pg_current_wal_lsn() - '{start}'"))
        return [stratad, f"{written / (PASSES * KEYS * VALUE_BYTES):.1f}"]


if __name__ == "__main__":
    programs = sys.argv[1:] or [str(TOP / "bazel-bin/cmd/stratad")]
    print(table(map(measure, programs), ["Server", "WAL bytes for each byte put"]))
