"""Compares the CPU time of Strata's Python module with py-lmdb's and plyvel's (LevelDB)."""
import argparse
import collections
import importlib
import itertools
import random
import statistics
import sys
import tempfile
import time
from collections.abc import Callable
from typing import Any

VALUE = random.Random(1).randbytes(100)
BATCH = 100
SEEK_ROWS = 10
Keys = list[bytes]


def batches(keys: Keys) -> list[Keys]:
    return [keys[start:start + BATCH] for start in range(0, len(keys), BATCH)]


class Store:
    """Each loop is written as a user of the library would write it. The reads return how many bytes they saw."""

    db: Any

    def put(self, keys: Keys) -> None:
        db = self.db
        for key in keys:
            db.put(key, VALUE)

    @staticmethod
    def get_from(source: Any, keys: Keys) -> int:
        size = 0
        for key in keys:
            size += len(source.get(key))
        return size

    @staticmethod
    def read_rows(rows: Any) -> int:
        size = 0
        for key, value in rows:
            size += len(key) + len(value)
        return size

    def get(self, keys: Keys) -> int:
        return self.get_from(self.db, keys)

    def iterate(self, keys: Keys) -> int:
        return self.read_rows(self.db.iterator())

    def seek(self, keys: Keys) -> int:
        size, iterator = 0, self.db.iterator()
        for key in keys:
            iterator.seek(key)
            size += self.read_rows(itertools.islice(iterator, SEEK_ROWS))
        return size


class Strata(Store):

    def __init__(self, module: Any, path: str) -> None:
        self.db = module.open(path, durability="none")
        self.new_batch = module.Batch

    def put_batches(self, keys: Keys) -> None:
        for part in batches(keys):
            batch = self.new_batch()
            for key in part:
                batch.put(key, VALUE)
            self.db.write(batch)

    @staticmethod
    def get_from(source: Any, keys: Keys) -> int:
        size = 0
        for key in keys:
            size += len(source.get(key).value)
        return size

    @staticmethod
    def read_rows(rows: Any) -> int:
        size = 0
        for record in rows:
            size += len(record.key) + len(record.value)
        return size

    def get_in_view(self, keys: Keys) -> int:
        with self.db.view() as view:
            return self.get_from(view, keys)


class Lmdb(Store):

    def __init__(self, module: Any, path: str) -> None:
        self.db = module.open(path, map_size=1 << 34, sync=False, writemap=True)

    def put(self, keys: Keys) -> None:
        db = self.db
        for key in keys:
            with db.begin(write=True) as txn:
                txn.put(key, VALUE)

    def put_batches(self, keys: Keys) -> None:
        for part in batches(keys):
            with self.db.begin(write=True) as txn:
                for key in part:
                    txn.put(key, VALUE)

    def get(self, keys: Keys) -> int:
        size, db = 0, self.db
        for key in keys:
            size += len(db.begin().get(key))
        return size

    def get_in_view(self, keys: Keys) -> int:
        with self.db.begin() as txn:
            return self.get_from(txn, keys)

    def iterate(self, keys: Keys) -> int:
        with self.db.begin() as txn:
            return self.read_rows(txn.cursor())

    def seek(self, keys: Keys) -> int:
        with self.db.begin() as txn:
            size, cursor = 0, txn.cursor()
            for key in keys:
                cursor.set_range(key)
                size += self.read_rows(itertools.islice(cursor, SEEK_ROWS))
            return size


class Plyvel(Store):

    def __init__(self, module: Any, path: str) -> None:
        self.db = module.DB(path, create_if_missing=True, compression=None, bloom_filter_bits=10,
                            lru_cache_size=256 << 20, write_buffer_size=64 << 20)

    def put_batches(self, keys: Keys) -> None:
        for part in batches(keys):
            with self.db.write_batch() as batch:
                for key in part:
                    batch.put(key, VALUE)

    def get_in_view(self, keys: Keys) -> int:
        with self.db.snapshot() as snapshot:
            return self.get_from(snapshot, keys)


STORES: dict[str, Callable[[Any, str], Store]] = {"strata": Strata, "lmdb": Lmdb, "plyvel": Plyvel}
# The rows of the table, by their method.
READS = {"get": "get", "get_in_view": "get in a view", "iterate": "iterate, per key",
         "seek": f"seek and {SEEK_ROWS} rows"}
WRITES = {"put": "put, with close", "put_batches": f"put in batches of {BATCH}, with close"}


def run_round(modules: dict[str, Any], keys: Keys, folder: str) -> dict[tuple[str, str], float]:
    """Returns the CPU seconds per operation, by method and store."""
    seconds = {}
    for method, name in itertools.product(WRITES, STORES):
        store = STORES[name](modules[name], f"{folder}/{name}-{method}")
        start = time.process_time()
        getattr(store, method)(keys)
        store.db.close()
        seconds[method, name] = (time.process_time() - start) / len(keys)

    stores = {name: kind(modules[name], f"{folder}/{name}-put") for name, kind in STORES.items()}
    for store in stores.values():
        store.iterate(keys)  # warms the caches
    for method in READS:
        count = len(keys) // SEEK_ROWS if method == "seek" else len(keys)
        chosen, sizes = shuffled_keys(len(keys), seed=2)[:count], {}
        for name, store in stores.items():
            start = time.process_time()
            sizes[name] = getattr(store, method)(chosen)
            seconds[method, name] = (time.process_time() - start) / count
        if len(set(sizes.values())) != 1:
            sys.exit(f"{READS[method]}: the stores returned different numbers of bytes: {sizes}")
    for store in stores.values():
        store.db.close()
    return seconds


def shuffled_keys(count: int, seed: int) -> Keys:
    return [b"%016d" % number for number in random.Random(seed).sample(range(count), count)]


def print_table(samples: dict[tuple[str, str], list[float]]) -> None:
    titles = "Strata", "py-lmdb", "plyvel", "/ py-lmdb", "/ plyvel"
    print(f"{'CPU microseconds per operation':34}" + "".join(f"{title:>11}" for title in titles))
    for method, title in (READS | WRITES).items():
        own, *peers = (1e6 * statistics.median(samples[method, name]) for name in STORES)
        print(f"{title:34}" + "".join(f"{each:11.3f}" for each in (own, *peers))
              + "".join(f"{own / peer:11.2f}" if peer else f"{'-':>11}" for peer in peers))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--keys", type=int, default=200_000, help="keys in each store (default: %(default)s)")
    parser.add_argument("--rounds", type=int, default=3, help="the table has their median (default: %(default)s)")
    parser.add_argument("--package", help="the folder that contains the strata package (default: the installed one)")
    given = parser.parse_args()
    if given.keys < BATCH or given.rounds < 1:
        parser.error(f"--keys must be at least {BATCH}, and --rounds at least 1")
    if given.package:
        sys.path.insert(0, given.package)
    try:
        modules = {name: importlib.import_module(name) for name in STORES}
    except ImportError as error:
        sys.exit(f"{error}; `make bench-python` builds and installs what this needs")

    print(f"{given.keys:,} keys of 16 bytes in random order, values of {len(VALUE)} bytes, no sync; "
          f"median of {given.rounds} rounds\n", flush=True)
    samples = collections.defaultdict(list)
    for _ in range(given.rounds):
        with tempfile.TemporaryDirectory() as folder:
            for cell, seconds in run_round(modules, shuffled_keys(given.keys, seed=1), folder).items():
                samples[cell].append(seconds)
    print_table(samples)


if __name__ == "__main__":
    main()
