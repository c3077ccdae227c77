"""Archives in version 1 of the format restore and verify: archive1_test.py STRATAUTL TARBALL

The tarball has the archives `plain` and `encrypted`, which have every kind of object that has content, the file
`key`, and answers.json with what the server responded at some revisions of each. It must never be written again.
"""
import json
import os
import pathlib
import shutil
import sys
import tarfile
import types

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "backup/archive"), str(HERE.parents[1] / "harness")]

import harness
import server


def check(tool, answers):
    for revision, expected in answers["revisions"].items():
        found = tool.state(f"--to={revision}")
        assert found.keys == harness.live_keys(expected["range"]), (revision, found)
        assert found.leases == set(expected["leases"]), (revision, found)
        assert found.users == set(expected["users"]), (revision, found)
    (verified,) = tool.archive("verify", "--read-only")
    assert verified["hash"] == answers["hash"] and verified["hashes_compared"] >= 2, verified
    ranges = tool.archive("list")
    assert len(ranges) == 2 and "verified" in ranges[-1], ranges


def main():
    stratautl, tarball = sys.argv[1:]
    work = server.scratch("strata-archive1-")
    with tarfile.open(tarball) as packed:
        packed.extractall(work)
    answers = json.loads((work / "answers.json").read_text())
    for name, flags in [("plain", []), ("encrypted", [f"--archive-key-file={work}/key"])]:
        destination = types.SimpleNamespace(url=f"file://{work}/{name}", access_flags=flags)
        check(harness.Tool(stratautl, destination), answers[name])
    shutil.rmtree(work)


if __name__ == "__main__":
    main()
