"""Directories that the first release wrote open whole: format1_test.py STRATAD ARCHIVE...

Each archive has a member's directory `d`, the log of most ends in a kill -9, and
answers.json with what that release answered last. One more put is made and the
directory opened again, so that what this version writes into it is read too.
"""
import json
import os
import pathlib
import shutil
import sys
import tarfile
from typing import Any

sys.path[:0] = [str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness")]

import server


def answers(member: server.Server, past: int) -> dict[str, Any]:
    def keys(*more: str) -> Any:
        return json.loads(member.must("get", "", "--prefix", "--write-out=json", "--sort-by=KEY", *more))

    now = keys()
    leases = json.loads(member.must("lease", "list", "--write-out=json")).get("leases", [])
    hashed = json.loads(member.must("endpoint", "hashkv", "--write-out=json"))[0]["HashKV"]
    return {
        "revision": now["header"]["revision"],
        "kvs": now["kvs"],
        "past_revision": past,
        "past_kvs": keys(f"--rev={past}")["kvs"],
        "leases": sorted(lease["id"] for lease in leases),
        "hash": hashed["hash"],
    }


def check(stratad: str, archive: pathlib.Path) -> None:
    work = server.scratch("strata-format1-")
    with tarfile.open(archive) as packed:
        packed.extractall(work)
    (made,) = work.iterdir()
    expected = json.loads((made / "answers.json").read_text())
    flags = ["--backend=leveldb"] if archive.name.startswith("leveldb") else []
    with server.Server(stratad, data_dir=made / "d", flags=flags, level=None) as member:
        found = answers(member, expected["past_revision"])
        wrong = [name for name, value in expected.items() if found[name] != value]
        assert not wrong, f"{archive.name}: {wrong}: {[found[name] for name in wrong]}"
        member.must("put", "more", "since")
        member.stop()
        member.start()
        assert member.must("get", "more") == "more\nsince\n"
        assert member.must("get", "last4") == "last4\n4\n"
    shutil.rmtree(work)
    print(f"{archive.name}: whole", flush=True)


def main() -> None:
    stratad, *archives = sys.argv[1:]
    assert archives
    for archive in archives:
        check(stratad, pathlib.Path(archive))


if __name__ == "__main__":
    main()
