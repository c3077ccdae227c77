"""Debian's PostgreSQL server in a scratch directory, PgBouncer, and a TCP relay that injects network faults.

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

_INSTALLED = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=pathlib.Path("/usr/bin/initdb"))
BIN = pathlib.Path(os.environ.get("STRATA_POSTGRES_BIN", _INSTALLED.parent))
# The superuser needs no password; every other role does.
_HBA = "host all,replication postgres 127.0.0.1/32 trust\nhost all all 127.0.0.1/32 scram-sha-256\n"
# The protocol message that commits a statement.
_SYNC = b"S\0\0\0\4"


def _unprivileged(program: object, *arguments: object) -> list[str]:
    """PostgreSQL refuses root. A sandbox has no other user to switch to, so root drops its
    capabilities in a user namespace, where it is "nobody"."""
    wrapper = ["unshare", "--user", "--map-user=65534", "--map-group=65534"] if os.geteuid() == 0 else []
    return [*wrapper, str(BIN / str(program)), *map(str, arguments)]


def _run(command: list[str]) -> str:
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PG")}
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, env=environment,
                          check=False)
    if done.returncode:
        raise ServerError(f"{' '.join(command)}: {done.stderr.strip()}")
    return done.stdout.strip()


def _wait(what: str, condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 120
    while not condition():
        if time.monotonic() > deadline:
            raise ServerError(f"timed out waiting for {what}")
        time.sleep(0.05)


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

    def sql(self, text: str, database: str = "postgres", port: Optional[int] = None) -> str:
        """Runs statements as the superuser, and returns the rows, with | between columns."""
        return _run([str(BIN / "psql"), "-XAtq", "-v", "ON_ERROR_STOP=1", "-c", text,
                     f"{self.conninfo(port)} dbname={database}"])

    def log(self) -> str:
        return (self.root / "log").read_text(errors="replace")

    def configure(self, name: str, value: str) -> None:
        self.sql(f"ALTER SYSTEM SET {name} = '{value}'")
        self.sql("SELECT pg_reload_conf()")
        _wait(f"the reload of {name}", lambda: self.sql(f"SHOW {name}") == value)

    def require_standby(self) -> None:
        """Makes its standby synchronous, and returns when that has all earlier commits."""
        self.configure("synchronous_standby_names", "*")
        _wait("a synchronous standby", lambda: "sync" in self.sql("SELECT sync_state FROM pg_stat_replication").split())
        self.sql("SELECT pg_logical_emit_message(true, 'a commit that waits', '')")

    def promote(self) -> None:
        """The new primary requires no standby."""
        self.configure("synchronous_standby_names", "")
        self.sql("SELECT pg_promote()")

    def follow(self, primary: "Postgres") -> None:
        """Discards the data, and becomes the synchronous standby of `primary`."""
        self.stop(signal.SIGQUIT)
        shutil.rmtree(self.data)
        self.standby_of = primary
        self._create()
        self.start()
        primary.require_standby()

    def end_waits(self, how: str) -> int:
        """Applies "cancel" or "terminate" to the commits that wait for a standby, and returns their number."""
        return len(self.sql(f"SELECT pg_{how}_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'").split())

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
                    "dynamic_shared_memory_type=mmap", "max_connections=200", f"fsync={self.fsync}",
                    "wal_retrieve_retry_interval=100ms"]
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


class Pooler:
    """PgBouncer in transaction mode on a free port of 127.0.0.1, for the superuser of the server at `upstream`."""

    def __init__(self, upstream: int, size: int = 10) -> None:
        self.root = scratch("strata-pgbouncer-")
        self.port: int = free_port()
        (self.root / "users").write_text('"postgres" ""\n')
        (self.root / "ini").write_text(
            f"[databases]\n* = host=127.0.0.1 port={upstream}\n[pgbouncer]\nlisten_addr = 127.0.0.1\n"
            f"listen_port = {self.port}\nunix_socket_dir =\nauth_type = trust\nauth_file = users\n"
            f"pool_mode = transaction\ndefault_pool_size = {size}\nserver_round_robin = 1\nserver_login_retry = 1\n")
        with open(self.root / "log", "ab") as log:
            self.process = subprocess.Popen(_unprivileged("/usr/sbin/pgbouncer", "ini"), stdin=subprocess.DEVNULL,
                                            stdout=log, stderr=log, cwd=self.root)

    def __enter__(self) -> "Pooler":
        _wait("PgBouncer", lambda: self.process.poll() is not None or "process up" in (self.root / "log").read_text())
        if self.process.poll() is not None:
            raise ServerError("PgBouncer did not start:\n" + (self.root / "log").read_text())
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.root, ignore_errors=True)


class Relay:
    """Forwards a free port of 127.0.0.1 to `upstream`. Thread-safe."""

    def __init__(self, upstream: int) -> None:
        self.upstream = upstream
        self.port: int = free_port()
        self._listener = socket.create_server(("127.0.0.1", self.port))
        self._changed = threading.Condition()
        self._mode = "open"
        self.bytes_per_second = 0  # of each connection and direction; 0: no limit
        self.forwarded_bytes = 0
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
            while data := source.recv(self.bytes_per_second // 50 or 1 << 16):
                if rate := self.bytes_per_second:
                    time.sleep(len(data) / rate)
                with self._changed:
                    self.forwarded_bytes += len(data)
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
        servers = [stack.enter_context(Postgres())]
        relay = stack.enter_context(Relay(servers[0].port))

        def add_standby() -> int:
            servers.append(stack.enter_context(Postgres(standby_of=servers[0])))
            return servers[-1].port

        def run(server: Postgres, line: str) -> object:
            verb, _, text = line.partition(" ")
            commands: dict[str, Callable[[], object]] = {
                "conninfo": server.conninfo, "relayed_conninfo": lambda: server.conninfo(relay.port),
                "start": server.start, "stop": server.stop, "restart": server.restart, "kill": server.kill,
                "enable_tls": server.enable_tls, "sql": lambda: server.sql(text),
                "sql_at": lambda: server.sql(text.partition(" ")[2], port=int(text.split()[0])),
                "configure": lambda: server.configure(*text.split("=")), "end_waits": lambda: server.end_waits(text),
                "add_standby": add_standby, "require_standby": server.require_standby, "promote": server.promote,
                "standby": lambda: run(servers[-1], text),
                "add_pooler": lambda: stack.enter_context(Pooler(server.port, int(text))).port,
                "cut": relay.cut, "silence": relay.silence, "stall_before_commit": relay.stall_before_commit,
                "heal": relay.heal, "throttle": lambda: setattr(relay, "bytes_per_second", int(text)),
                "forwarded_bytes": lambda: relay.forwarded_bytes}
            return commands[verb]()

        for line in sys.stdin:
            result = run(servers[0], line.strip())
            print("" if result is None else str(result).replace("\n", ";"), flush=True)


if __name__ == "__main__":
    main()
