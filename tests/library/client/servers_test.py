"""Runs a program of our client's tests at real servers, one after the other: by a host's name, and by a socket's.

    servers_test.py PROGRAM STRATAD
"""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import server


def main() -> int:
    program, stratad = (os.path.abspath(path) for path in sys.argv[1:3])
    failed: list[str] = []
    port = server.free_port()
    # A test's own folder has too long a name for one.
    socket = pathlib.Path(tempfile.mkdtemp(dir="/tmp")) / "client"
    both = [f"--listen-client-urls=http://127.0.0.1:{port},unix://{socket}"]
    for binary, level, flags, endpoint in (
            (server.ETCD, "3.4", [], "http://localhost:{}"), (server.ETCD_3_5, "3.5", [], "127.0.0.1:{}"),
            (stratad, "3.6", both, f"unix://{socket}")):
        print(f"--- {binary}", flush=True)
        with server.Server(binary, level=level, flags=flags, client_port=port) as one:
            environment = {**os.environ, "STRATA_ENDPOINT": endpoint.format(one.client_port)}
            if binary != stratad:
                environment["STRATA_SERVER_IS_ETCD"] = "1"
            done = subprocess.run([program], env=environment, check=False)
            if done.returncode:
                failed.append(binary)
                print(one.log_tail())
    shutil.rmtree(socket.parent)
    print("failed at", failed) if failed else print("all passed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
