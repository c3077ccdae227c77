"""etcdctl, of 3.4 and of 3.5: single calls, watches, leases, locks and a snapshot."""
import os
import pathlib
import subprocess
import sys
import tempfile

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

import server
from checks import PATIENCE_S, equal, eventually, true

WHERE = sys.argv[1]  # a port, or a socket's path
FLAGS = [f"--cacert={sys.argv[2]}"] if len(sys.argv) > 2 else []
ENDPOINT = f"127.0.0.1:{WHERE}" if WHERE.isdigit() else f"unix://{WHERE}"


def command(program: str, *arguments: str) -> list[str]:
    scheme = "https://" if FLAGS else ""
    return [program, f"--endpoints={scheme}{ENDPOINT}", *FLAGS, *arguments]


def run(program: str, *arguments: str, stdin: str = "") -> str:
    done = subprocess.run(command(program, *arguments), input=stdin, capture_output=True, text=True, timeout=PATIENCE_S,
                          env=server.clean_environment())
    equal(done.returncode, 0, f"{program} {' '.join(arguments)}: {done.stderr}")
    return done.stdout


def watch(program: str, folder: pathlib.Path) -> None:
    log = folder / "watch"
    with open(log, "wb") as output:
        watcher = subprocess.Popen(command(program, "watch", "w"), stdin=subprocess.DEVNULL, stdout=output,
                                   env=server.clean_environment())
    try:
        # It says nothing when it has begun.
        eventually(lambda: run(program, "put", "w", "told") and b"told" in log.read_bytes(), "a watch is told")
    finally:
        watcher.kill()
        watcher.wait()


def check(program: str, folder: pathlib.Path) -> None:
    equal(run(program, "put", "a", stdin="v" * 100_000), "OK\n", "a put")
    equal(run(program, "get", "a", "--print-value-only"), "v" * 100_000 + "\n", "a get")
    answer = run(program, "txn", stdin='value("a") = "b"\n\nput a c\n\nget a --keys-only\n\n')
    equal(answer.split()[0], "FAILURE", "a txn")
    lease = run(program, "lease", "grant", "60").split()[1]
    true("keepalived" in run(program, "lease", "keep-alive", lease, "--once"), "a lease is kept")
    run(program, "lease", "revoke", lease)
    true("locked" in run(program, "lock", "l", "echo", "locked"), "a lock")
    watch(program, folder)
    run(program, "snapshot", "save", str(folder / "snapshot"))
    true((folder / "snapshot").stat().st_size > 0, "a snapshot")


def main() -> None:
    for program in (server.ETCDCTL, server.ETCDCTL_3_5):
        with tempfile.TemporaryDirectory() as folder:
            check(program, pathlib.Path(folder))
    print("ok")


if __name__ == "__main__":
    main()
