"""A stratad with --replication-url."""
import contextlib
import http.client
import json
import os
import shutil
import subprocess

import cluster
import postgres
import server
from gateway import encoded

PATIENCE_S = 90


def url_of(*databases, login="postgres", database="postgres"):
    hosts = ",".join(f"127.0.0.1:{each.port}" for each in databases)
    return f"postgres://{login}@{hosts}/{database}?sslmode=disable"


@contextlib.contextmanager
def holding(url, statement):
    """Runs a statement in a transaction, and yields the function that commits it."""
    with subprocess.Popen([postgres.BIN / "psql", "-XAtq", "-v", "ON_ERROR_STOP=1", url], text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as psql:
        try:
            print(f"BEGIN; {statement}; SELECT 'held';", file=psql.stdin, flush=True)
            if psql.stdout.readline() != "held\n":
                raise server.ServerError(f"psql failed: {statement}")
            yield lambda: psql.communicate("COMMIT;\n")
        finally:
            psql.kill()


def announce_as_released(database, log_name):
    """Appends the announcement of a Strata 1.0 named "old", which is then listed for seven seconds."""
    body = bytes([1, 9, 0]) + os.urandom(8) + bytes([1, 0, 0]) + b"\x08\x07\x12\x03old\x20\x00"
    checksum = 0xffffffff
    for byte in body:
        checksum ^= byte
        for _ in range(8):
            checksum = checksum >> 1 ^ (0x82f63b78 if checksum & 1 else 0)
    entry = (checksum ^ 0xffffffff).to_bytes(4, "little") + body
    database.sql(f"SELECT {log_name}_write(ARRAY['\\x{entry.hex()}'::bytea])")


class Instance(server.Server):
    """Keeps its port across restarts. `log_name` is --replication-name."""

    def __init__(self, binary, url, log_name, name="default", flags=(), level=None, data_dir=None, environment=None):
        super().__init__(binary, data_dir, flags, level)
        self.url, self.log_name, self.name = url, log_name, name
        self.environment = environment or {}
        self.client_port = server.free_port()
        self.advertised = f"http://{self.endpoint}"

    def launch(self):
        command = [self.binary, f"--name={self.name}", f"--data-dir={self.data_dir}",
                   f"--listen-client-urls=http://{self.endpoint}", f"--advertise-client-urls={self.advertised}",
                   f"--replication-url={self.url}", f"--replication-name={self.log_name}", server.QUICK_LOGINS,
                   *self.flags]
        inherited = {name: value for name, value in server.clean_environment().items() if not name.startswith("PG")}
        self.spawn(command, {**inherited, "HOME": str(self.root), **self.environment})

    def start(self, timeout_s=PATIENCE_S):
        self.launch()
        self.wait_ready()

    def wait(self, what, condition):
        def holds():
            if self.process.poll() is not None:
                raise server.ServerError(f"{self.name} exited with {self.process.returncode}:\n{self.log_tail()}")
            return condition()
        return cluster.wait(what, holds, PATIENCE_S, self.log_tail)

    def wait_ready(self):
        self.wait("/readyz", lambda: self.http("/readyz")[0] == 200)

    def http(self, path, body=None, token=None):
        """The status and the text of a GET, or of a POST of `body`; status 0 without a response."""
        connection = http.client.HTTPConnection("127.0.0.1", self.client_port, timeout=30)
        try:
            connection.request("GET" if body is None else "POST", path, None if body is None else json.dumps(body),
                               {"Authorization": token} if token else {})
            response = connection.getresponse()
            return response.status, response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            return 0, str(error)
        finally:
            connection.close()

    def get(self, key):
        return self.ask("kv/range", {"key": encoded(key)}).get("kvs", [{}])[0].get("value")

    def status(self):
        return self.ask("maintenance/status", {})

    def leads(self):
        status = self.status()
        return status.get("leader") == status["header"]["member_id"]

    def names(self):
        return sorted(member["name"] for member in self.ask("cluster/member/list", {})["members"])

    def discard(self):
        """kill -9, and the loss of the directory."""
        self.kill()
        shutil.rmtree(self.data_dir)
