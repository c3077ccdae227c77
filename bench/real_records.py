#!/usr/bin/env python3
"""Makes the three real data sets of docs/benchmarks.md from this machine's own files.

Each is JSON Lines, for `stratabench run embedded --data FILE --data-value value`.
"""
import argparse
import glob
import json
import os
import pathlib
import subprocess
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import TypeVar

T = TypeVar("T")
Record = tuple[str, str]

# Each set has at most this many records, so that a round of all engines takes about five minutes. Much smaller
# sets would stay in an LSM tree's write buffer.
LIMITS = {"packages": 200_000, "files": 400_000, "documents": 40_000}
ROOTS = ["/usr", "/opt"]
SOURCES = (".h", ".hpp", ".py", ".js", ".json", ".pm", ".go")
DOCUMENT_BYTES = range(100, 65_536 + 1)
MAX_KEY_BYTES = 500  # stratabench's


def spread(items: Sequence[T], limit: int) -> list[T]:
    """At most `limit` items, evenly spaced."""
    count = min(limit, len(items))
    return [items[i * len(items) // count] for i in range(count)]


def package_lists() -> list[str]:
    """apt's lists, or the installed packages in an image that has dropped them."""
    paths = sorted(glob.glob("/var/lib/apt/lists/*_Packages*")) or glob.glob("/var/lib/dpkg/status")
    return [subprocess.check_output(["/usr/lib/apt/apt-helper", "cat-file", path]).decode(errors="replace")
            for path in paths]


def packages(lists: Iterable[str], limit: int) -> list[Record]:
    """Debian's description of each package."""
    found = {}
    for number, text in enumerate(lists):
        for stanza in text.split("\n\n"):
            field, _, name = stanza.partition("\n")[0].partition(": ")
            if field == "Package":
                found[f"/suite/{number}/packages/{name}"] = stanza
    return spread(sorted(found.items()), limit)


def regular_files(folder: str) -> Iterator[str]:
    """Follows no link, and leaves out folders that it cannot list and paths that are no valid keys."""
    try:
        with os.scandir(folder) as listing:
            entries = sorted(listing, key=lambda entry: entry.name)
    except OSError:
        return
    for entry in entries:
        if entry.is_dir(follow_symlinks=False):
            yield from regular_files(entry.path)
        elif entry.is_file(follow_symlinks=False) and entry.path.isascii() and len(entry.path) <= MAX_KEY_BYTES:
            yield entry.path


def files(roots: Iterable[str], limit: int) -> Iterator[Record]:
    """A file index: long keys with common prefixes, and small values."""
    for path in spread([path for root in roots for path in regular_files(root)], limit):
        status = os.lstat(path)
        yield path, json.dumps({"size": status.st_size, "mode": status.st_mode, "uid": status.st_uid,
                                "gid": status.st_gid, "inode": status.st_ino, "links": status.st_nlink,
                                "blocks": status.st_blocks, "modified": status.st_mtime_ns,
                                "changed": status.st_ctime_ns})


def documents(roots: Iterable[str], limit: int) -> Iterator[Record]:
    """Source files."""
    paths = [path for root in roots for path in regular_files(root)
             if path.endswith(SOURCES) and os.path.getsize(path) in DOCUMENT_BYTES and os.access(path, os.R_OK)]
    for path in spread(paths, limit):
        yield path, pathlib.Path(path).read_bytes().decode(errors="replace")


MAKERS: dict[str, Callable[[int], Iterable[Record]]] = {
    "packages": lambda limit: packages(package_lists(), limit),
    "files": lambda limit: files(ROOTS, limit),
    "documents": lambda limit: documents(ROOTS, limit),
}


def write(path: pathlib.Path, records: Iterable[Record]) -> None:
    """The file appears only when it is complete."""
    path.parent.mkdir(parents=True, exist_ok=True)
    partial = path.with_suffix(".partial")
    with partial.open("w", encoding="ascii") as out:
        out.writelines(json.dumps({"key": key, "value": value}) + "\n" for key, value in records)
    if partial.stat().st_size == 0:
        partial.unlink()
        raise SystemExit(f"this machine has no records for {path}; copy that file from a Debian system")
    partial.replace(path)


def read(path: pathlib.Path) -> Iterator[Record]:
    with path.open(encoding="utf-8") as lines:
        for record in map(json.loads, lines):
            yield record["key"], record["value"]


def make(folder: pathlib.Path, name: str, limit: int | None) -> pathlib.Path:
    """Returns the file of a data set. One that exists is kept, so that runs can be compared."""
    limit = limit or LIMITS[name]
    path = folder / f"{name}-{limit}.jsonl"
    if not path.exists():
        write(path, MAKERS[name](limit))
    return path


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=pathlib.Path)
    parser.add_argument("--limit", type=int, help=f"the most records of each set; by default {LIMITS}")
    args = parser.parse_args()
    for name in MAKERS:
        print(make(args.folder, name, args.limit))


if __name__ == "__main__":
    main()
