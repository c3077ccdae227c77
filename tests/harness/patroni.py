"""Debian's Patroni, with a PostgreSQL server of its own."""
import json
import shutil
import subprocess
import urllib.request
from typing import Any, Optional

from postgres import BIN
from server import free_port, scratch


class Patroni:
    """One node of the cluster "test". `etcd3` is that section of its settings, and `dcs` the cluster's settings."""

    def __init__(self, name: str, etcd3: dict[str, str], dcs: Optional[dict[str, object]] = None) -> None:
        self.name = name
        self.root = scratch("strata-patroni-")
        self.port: int = free_port()
        self.api = f"127.0.0.1:{free_port()}"
        self.process: Optional[subprocess.Popen[bytes]] = None
        address = f"127.0.0.1:{self.port}"
        (self.root / "patroni.yml").write_text(json.dumps({
            "scope": "test", "name": name, "restapi": {"listen": self.api, "connect_address": self.api},
            "etcd3": etcd3, "watchdog": {"mode": "off"},
            "bootstrap": {"dcs": {"loop_wait": 1, **(dcs or {})}, "initdb": ["no-sync", "no-locale"]},
            "postgresql": {
                "listen": address, "connect_address": address, "bin_dir": str(BIN), "data_dir": f"{self.root}/data",
                "pgpass": f"{self.root}/pgpass", "basebackup": ["no-sync", {"checkpoint": "fast"}],
                "pg_hba": ["host all,replication all 127.0.0.1/32 trust"],
                "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "replicator"}},
                "parameters": {"unix_socket_directories": "", "dynamic_shared_memory_type": "mmap", "fsync": "off"}}}))

    def __enter__(self) -> "Patroni":
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()
        shutil.rmtree(self.root, ignore_errors=True)

    def start(self) -> None:
        """Starts with no data."""
        shutil.rmtree(self.root / "data", ignore_errors=True)
        # PostgreSQL refuses root. The PID namespace ends it together with Patroni.
        command = ["unshare", "--user", "--map-user=65534", "--map-group=65534", "--ipc", "--pid", "--kill-child",
                   "--mount-proc", "/usr/bin/patroni", "patroni.yml"]
        with open(self.root / "log", "ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.root)

    def kill(self) -> None:
        """Like a crash of the machine."""
        if self.process:
            self.process.kill()
            self.process.wait()

    def log(self) -> str:
        return (self.root / "log").read_text(errors="replace")

    def succeeds(self, path: str, body: Any = None) -> bool:
        """A GET from its REST API, such as /primary, or a POST of `body`."""
        data = None if body is None else json.dumps(body).encode()
        try:
            urllib.request.urlopen(f"http://{self.api}{path}", data, timeout=60).close()
        except OSError:
            return False
        return True
