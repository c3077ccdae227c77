"""A data directory that was damaged: stratad says which file and where, exits
with 1, and leaves every file as it was.

Usage: damage_test.py STRATAD
"""
import json
import os
import pathlib
import random
import shutil
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "harness"))
import directories
import log_frames
import server

PAGE = 4096
KEYS = 60
WAL_FLIPS = 40
SEED = 20240601


# What may be done to a file, given its path.

def nothing():
    return lambda path: None


def cut(size):
    return lambda path: os.truncate(path, size)


def replace(data):
    return lambda path: path.write_bytes(data)


def flip(*offsets, bit=0):
    def change(path):
        with open(path, "r+b") as file:
            for offset in offsets:
                file.seek(offset)
                byte = file.read(1)[0]
                file.seek(offset)
                file.write(bytes([byte ^ 1 << bit]))

    return change


def database_faults(data):
    """(name, what to do, whether an offset is to be named) of member/snap/db."""
    yield "empty", cut(0), False
    yield "cut in half", cut(len(data) // 2 // PAGE * PAGE), True
    yield "cut inside a page", cut(2 * PAGE + 100), True
    yield "another program's", replace(b"SQLite format 3\0" * (len(data) // 16)), True
    yield "both metas", flip(16, PAGE + 16), True
    for page in used_pages(data):
        yield f"id of page {page}", flip(page * PAGE, bit=3), True
        yield f"flags of page {page}", flip(page * PAGE + 8, bit=5), True


def used_pages(data):
    """Those that the tree is made of: branches and leaves that are where their
    header says, reached from the newer meta's root."""
    metas = [data[n * PAGE + 16 : n * PAGE + 80] for n in (0, 1)]
    newest = max(metas, key=lambda meta: int.from_bytes(meta[48:56], "little"))
    pages, queue = [], [int.from_bytes(newest[16:24], "little")]
    while queue:
        page = queue.pop()
        pages.append(page)
        start = page * PAGE
        flags, count = (int.from_bytes(data[start + at : start + at + 2], "little") for at in (8, 10))
        for element in range(start + 16, start + 16 + 16 * count, 16):
            if flags == 1:  # a branch
                queue.append(int.from_bytes(data[element + 8 : element + 16], "little"))
            elif int.from_bytes(data[element : element + 4], "little") == 1:  # a bucket
                position, key = (int.from_bytes(data[element + at : element + at + 4], "little") for at in (4, 8))
                value = element + position + key
                root = int.from_bytes(data[value : value + 8], "little")
                if root:
                    queue.append(root)
    return sorted(pages)


def log_faults(data, chance):
    """The same of the log's only segment."""
    end = list(log_frames.frames(data))[-1][1]
    yield "empty", cut(0), False
    yield "cut in half", cut(end // 2), True
    yield "another program's", replace(b"#!/bin/sh\n" * 1000), True
    yield "zeros", replace(bytes(len(data))), True
    for offset in sorted(chance.sample(log_frames.summed(data, end), WAL_FLIPS)):
        yield f"bit at {offset}", flip(offset, bit=chance.randrange(8)), True


def try_start(stratad, data_dir):
    """Starts it on a damaged directory; (exit code, what it printed)."""
    member = server.Server(stratad, data_dir=data_dir)
    try:
        member.launch()
        return "none: it serves" if member.serves() else member.process.returncode, member.log()
    finally:
        member.close()


def check(stratad, sound, path, damage, needs_offset):
    """Why the start on a damaged copy of `sound` was not as it should be; empty if it was."""
    data_dir = sound.parent / "damaged"
    directories.copy(sound, data_dir)
    try:
        damage(data_dir / path)
        before = directories.stamps(data_dir)
        code, printed = try_start(stratad, data_dir)
        after = directories.stamps(data_dir)
    finally:
        shutil.rmtree(data_dir)
    if code != 1:
        return f"exit code {code}\n{printed}"
    errors = [line for line in printed.splitlines() if '"level":"error"' in line or '"level":"fatal"' in line]
    text = " ".join(json.dumps(json.loads(line)) for line in errors)
    if path.name not in text:
        return f"the file is not named\n{printed}"
    if needs_offset and "offset" not in text:
        return f"no offset is named\n{printed}"
    return "" if after == before else f"a file was changed: {before} became {after}"


def make_directory(stratad, data_dir):
    """A directory with a tree of some pages and a log, stopped cleanly."""
    with server.Server(stratad) as member:
        for number in range(KEYS):
            member.put(f"key{number:03}", "x" * 400)
        member.stop()
        directories.copy(member.data_dir, data_dir)


def main(stratad):
    scratch = server.scratch("strata-damage-")
    sound = scratch / "sound"
    make_directory(stratad, sound)
    database = pathlib.Path("member/snap/db")
    segment = next((sound / "member/wal").glob("0*.wal")).relative_to(sound)
    cases = [(database, *fault) for fault in database_faults((sound / database).read_bytes())]
    cases += [(segment, *fault) for fault in log_faults((sound / segment).read_bytes(), random.Random(SEED))]
    failures = []
    for path, name, damage, needs_offset in cases:
        why = check(stratad, sound, path, damage, needs_offset)
        if why:
            failures.append(f"{path}, {name}: {why}")
    # The checker must be able to fail: an undamaged directory is no damage.
    if not check(stratad, sound, database, nothing(), True):
        failures.append("an undamaged directory was taken for a damaged one")
    shutil.rmtree(scratch)
    for failure in failures:
        print(failure)
    print(f"{len(cases) + 1 - len(failures)} passed, {len(failures)} failed")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
