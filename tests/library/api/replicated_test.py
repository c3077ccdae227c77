"""Runs the API's tests on a replicated Db (stores.h): replicated_test.py PROGRAM member|plugin|shared [FLAG...]"""
import contextlib
import os
import pathlib
import subprocess
import sys

sys.path[:0] = [str(pathlib.Path(os.path.abspath(__file__)).parents[2] / "harness")]

import postgres
import server


def main(program, kind, *flags):
    with contextlib.ExitStack() as stack:
        if kind == "member":
            chosen = {"STRATA_PEER_URLS": ",".join(f"http://127.0.0.1:{server.free_port()}" for _ in range(3))}
        elif kind == "shared":
            chosen = {"STRATA_SHARED": "1"}
        else:
            chosen = {"STRATA_POSTGRES": stack.enter_context(postgres.Postgres()).conninfo()}
        return subprocess.run([program, *flags], env=os.environ | chosen, check=False).returncode


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
