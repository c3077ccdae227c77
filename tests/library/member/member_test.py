"""Runs the tests of strata::Member in a private network: member_test.py TESTS STRATAD EXAMPLE [GTEST_FLAG...]"""
import os
import pathlib
import subprocess
import sys
import tempfile

sys.path[:0] = [str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness")]

import certificates
import private_network


def main(tests, stratad, example, *flags):
    private_network.enter()
    with tempfile.TemporaryDirectory(dir=os.environ.get("TEST_TMPDIR")) as directory:
        for name in "ours", "theirs":
            certificates.Authority(pathlib.Path(directory, name), name).issue("member", hosts=["127.0.0.1"])
        given = {"MEMBER_TEST_DIR": directory, "STRATAD": os.path.abspath(stratad), "EXAMPLE": os.path.abspath(example)}
        return subprocess.run([tests, *flags], env=os.environ | given, check=False).returncode


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
