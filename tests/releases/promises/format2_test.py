"""A directory that release 822b301, d6c9c407 or 1.0.0 wrote opens whole: format2_test.py STRATAD ARCHIVE

It has level 3.7, auth, an index file of that release, and a log that ends in a kill -9.
That of 1.0.0 also has a forced lineage, and the files of --auto-rejoin.
The archive is laid out as for format1_test.py.
"""
import json
import os
import pathlib
import shutil
import sys
import tarfile

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

import server
from format1_test import answers


def main(stratad: str, archive: str) -> None:
    work = server.scratch("strata-format2-")
    with tarfile.open(archive) as packed:
        packed.extractall(work)
    (made,) = work.iterdir()
    assert list((made / "d/member/index").glob("*.index"))
    expected = json.loads((made / "answers.json").read_text())
    with server.Server(stratad, data_dir=made / "d", level=None) as member:
        assert member.ctl("get", "key1").returncode != 0, "auth is off"
        member.user = "root:secret"
        assert answers(member, expected["past_revision"]) == expected
        assert '"version":"3.7.' in member.must("endpoint", "status", "--write-out=json")
        member.must("put", "more", "since")
        member.stop()
        member.start()
        assert member.must("get", "more") == "more\nsince\n"
        assert member.must("get", "last4") == "last4\n4\n"
    shutil.rmtree(work)
    print("1 passed, 0 failed")


if __name__ == "__main__":
    main(*sys.argv[1:])
