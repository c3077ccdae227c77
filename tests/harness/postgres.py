"""Debian's PostgreSQL server in a scratch directory, and a TCP relay that injects network faults.

    with Postgres() as server, Relay(server.port) as relay:
        server.conninfo(), server.conninfo(port=relay.port)

As a program it serves tests/harness/postgres_server.h: one command per line of standard input.
"""
import contextlib
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from typing import Optional

from server import ServerError, free_port, scratch

BIN = pathlib.Path("/usr/lib/postgresql/15/bin")
# The superuser needs no password; every other role does.
_HBA = "host all,replication postgres 127.0.0.1/32 trust\nhost all all 127.0.0.1/32 scram-sha-256\n"
# The protocol message that commits a statement.
_SYNC = b"S\0\0\0\4"


def _unprivileged(program: str, *arguments: object) -> list[str]:
    """PostgreSQL refuses root. A sandbox has no other user to switch to, so root drops its
    capabilities in a user namespace, where it is "nobody"."""
    wrapper = ["unshare", "--user", "--map-user=65534", "--map-group=65534"] if os.geteuid() == 0 else []
    return [*wrapper, str(BIN / program), *map(str, arguments)]


def _run(command: list[str]) -> str:
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PG")}
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, env=environment,
                          check=False)
    if done.returncode:
        raise ServerError(f"{' '.join(command)}: {done.stderr.strip()}")
    return done.stdout.strip()


class Postgres:
    """One server on a free port of 127.0.0.1, which it keeps across restarts.

    Commits survive kill(). With `fsync` they also wait for the disk, as benchmarks need.
    With `standby_of` it is a hot standby of that server.
    """

    def __init__(self, fsync: bool = False, standby_of: Optional["Postgres"] = None) -> None:
        self.root = scratch("strata-postgres-")
        self.data = self.root / "data"
        self.port: int = free_port()
        self.fsync = fsync
        self.standby_of = standby_of
        self.process: Optional[subprocess.Popen[bytes]] = None

    def __enter__(self) -> "Postgres":
        try:
            self._create()
            self.start()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def conninfo(self, port: Optional[int] = None) -> str:
        """A libpq connection string. Later settings override earlier ones, so callers can append."""
        return f"host=127.0.0.1 port={port or self.port} user=postgres dbname=postgres sslmode=disable"

    def sql(self, text: str, database: str = "postgres") -> str:
        """Runs statements as the superuser, and returns the rows, with | between columns."""
        return _run([str(BIN / "psql"), "-XAtq", "-v", "ON_ERROR_STOP=1", "-c", text,
                     f"{self.conninfo()} dbname={database}"])

    def log(self) -> str:
        return (self.root / "log").read_text(errors="replace")

    def _create(self) -> None:
        if self.standby_of:
            _run(_unprivileged("pg_basebackup", "-D", self.data, "-d", self.standby_of.conninfo(), "--no-sync",
                               "--checkpoint=fast", "--write-recovery-conf", "--no-manifest"))
            return
        _run(_unprivileged("initdb", "-D", self.data, "-U", "postgres", "--auth=trust", "--no-sync", "--no-locale",
                           "--encoding=UTF8"))
        (self.data / "pg_hba.conf").write_text(_HBA)

    def start(self) -> None:
        """Returns when the server accepts connections."""
        settings = ["listen_addresses=127.0.0.1", f"port={self.port}", "unix_socket_directories=",
                    "dynamic_shared_memory_type=mmap", "max_connections=200", f"fsync={self.fsync}"]
        pid_file = self.data / "postmaster.pid"
        with open(self.root / "log", "ab") as log:
            self.process = subprocess.Popen(_unprivileged("postgres", "-D", self.data, *("--" + s for s in settings)),
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.root)
        deadline = time.monotonic() + 120
        while self.process.poll() is None and time.monotonic() < deadline:
            with contextlib.suppress(FileNotFoundError):
                words = pid_file.read_text().split()
                if words[:1] == [str(self.process.pid)] and words[-1] == "ready":
                    return
            time.sleep(0.02)
        raise ServerError("PostgreSQL did not start:\n" + self.log())

    def stop(self, how: int = signal.SIGINT) -> None:
        """By default a fast shutdown: it ends the sessions and writes a checkpoint."""
        if self.process:
            self.process.send_signal(how)
            self.process.wait()
            self.process = None

    def enable_tls(self) -> None:
        """Restarts with a self-signed certificate."""
        _run(["openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-subj",
              "/CN=localhost", "-keyout", f"{self.data}/server.key", "-out", f"{self.data}/server.crt"])
        self.sql("ALTER SYSTEM SET ssl = on")
        self.restart()

    def restart(self) -> None:
        self.stop()
        self.start()

    def kill(self) -> None:
        """kill -9 of the server and of all its child processes."""
        if not self.process:
            return
        self.process.send_signal(signal.SIGSTOP)  # so that it neither starts nor reaps a child
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        children = [stat for stat in pathlib.Path("/proc").glob("[0-9]*/stat")
                    if _state_and_parent(stat)[1] == self.process.pid]
        for stat in children:
            os.kill(int(stat.parent.name), signal.SIGKILL)
        # A new server refuses to start while an old process has the shared memory.
        while any(_state_and_parent(stat)[0] != "Z" for stat in children):
            time.sleep(0.01)
        self.stop(signal.SIGKILL)

    def close(self) -> None:
        self.stop(signal.SIGQUIT)
        shutil.rmtree(self.root, ignore_errors=True)


def _state_and_parent(stat: pathlib.Path) -> tuple[str, int]:
    try:
        state, parent = stat.read_text(errors="replace").rpartition(")")[2].split()[:2]
    except (OSError, ValueError):
        return "Z", 0
    return state, int(parent)


class Relay:
    """Forwards a free port of 127.0.0.1 to `upstream`. Thread-safe."""

    def __init__(self, upstream: int) -> None:
        self.upstream = upstream
        self.port: int = free_port()
        self._listener = socket.create_server(("127.0.0.1", self.port))
        self._changed = threading.Condition()
        self._mode = "open"
        self._sockets: set[socket.socket] = set()
        threading.Thread(target=self._accept, daemon=True).start()

    def __enter__(self) -> "Relay":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def cut(self) -> None:
        """Closes all connections, and new ones too."""
        self._set("cut")

    def silence(self) -> None:
        """Holds all data back, and closes nothing."""
        self._set("silent")

    def stall_before_commit(self) -> None:
        """Forwards the next statement except for the message that commits it, and then is silent."""
        self._set("stall")

    def heal(self) -> None:
        """Forwards again, including the data that was held back."""
        self._set("open")

    def close(self) -> None:
        self.cut()
        _shut_down(self._listener)
        self._listener.close()

    def _set(self, mode: str) -> None:
        with self._changed:
            self._mode = mode
            if mode == "cut":
                for end in self._sockets:
                    _shut_down(end)
            self._changed.notify_all()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=[self._listener.accept()[0]], daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        with contextlib.suppress(OSError), client, socket.create_connection(("127.0.0.1", self.upstream)) as server:
            for end in (client, server):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with self._changed:
                if self._mode == "cut":
                    return
                self._sockets |= {client, server}
            back = threading.Thread(target=self._forward, args=[server, client], daemon=True)
            back.start()
            self._forward(client, server)
            back.join()
            with self._changed:
                self._sockets -= {client, server}

    def _forward(self, source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if self._mode == "stall" and data.endswith(_SYNC):
                    self.silence()
                    target.sendall(data[:-len(_SYNC)])
                    data = _SYNC
                self._await_sound()
                target.sendall(data)
        self._await_sound()
        _shut_down(target)

    def _await_sound(self) -> None:
        with self._changed:
            self._changed.wait_for(lambda: self._mode != "silent")


def _shut_down(end: socket.socket) -> None:
    with contextlib.suppress(OSError):
        end.shutdown(socket.SHUT_RDWR)


def main() -> None:
    with contextlib.ExitStack() as stack:
        server = stack.enter_context(Postgres())
        relay = stack.enter_context(Relay(server.port))
        commands: dict[str, Callable[[], object]] = {
            "conninfo": server.conninfo, "relayed_conninfo": lambda: server.conninfo(relay.port),
            "start": server.start, "stop": server.stop, "restart": server.restart, "kill": server.kill,
            "enable_tls": server.enable_tls,
            "cut": relay.cut, "silence": relay.silence, "stall_before_commit": relay.stall_before_commit,
            "heal": relay.heal, "add_standby": lambda: stack.enter_context(Postgres(standby_of=server)).port}
        for line in sys.stdin:
            verb, _, text = line.strip().partition(" ")
            result = server.sql(text) if verb == "sql" else commands[verb]()
            print(str(result or "").replace("\n", ";"), flush=True)


if __name__ == "__main__":
    main()
