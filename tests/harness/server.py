"""Starts, watches, stops and kills one server process, etcd's or ours.

A server is a binary that takes etcd's flags. Everything it needs is under one
directory; it listens on free ports of 127.0.0.1 only.
"""
import http.client
import json
import os
import pathlib
import random
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import urllib.error
import urllib.request

from gateway import encoded

# The programs of etcd 3.4 and 3.5, which tools/etcd_releases puts into the source tree.
_RELEASES = pathlib.Path(__file__).resolve().parents[2] / "tools/third_party/etcd"
ETCD = str(_RELEASES / "3.4/etcd")
ETCDCTL = str(_RELEASES / "3.4/etcdctl")
_NEWER = _RELEASES / "3.5"
ETCD_3_5 = str(_NEWER / "etcd")
ETCDCTL_3_5 = str(_NEWER / "etcdctl")
ETCDUTL_3_5 = str(_NEWER / "etcdutl")

# What a member tells others about itself. No one dials these: the same for all
# servers, so that cluster and member ids, made from them, must be equal too.
ADVERTISED_PEER = "http://127.0.0.1:2380"
ADVERTISED_CLIENT = "http://127.0.0.1:2379"

# etcdctl gives a login two seconds, which bcrypt's usual cost may take on a busy machine.
QUICK_LOGINS = "--bcrypt-cost=4"


class ServerError(Exception):
    """The server did not do what a test needs to go on; says why, with its log."""


# Below those that the kernel gives to outgoing connections: who dials a member that is not up yet, again and again, can
# be given that member's own port, and is then connected to itself.
PORTS = range(10_000, 32_768)
_reserved = {}  # port -> the socket that keeps other tests away from it


def reserve(port):
    """Keeps other tests away from a port until this process ends. Returns False if it is taken."""
    name = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    with socket.socket(socket.AF_INET, socket.SOCK_STREAM) as probe:
        try:
            name.bind(f"\0strata-test-port-{port}")
            probe.bind(("127.0.0.1", port))
        except OSError:
            name.close()
            return False
    _reserved[port] = name
    return True


def free_port():
    """One that no test has, even while nobody listens there: a killed server gets its port back."""
    while True:
        port = random.choice(PORTS)
        if reserve(port):
            return port


def check(condition, what):
    if not condition:
        raise AssertionError(what)


def scratch(prefix):
    """A new directory that the caller removes."""
    return pathlib.Path(tempfile.mkdtemp(prefix=prefix, dir=os.environ.get("TEST_TMPDIR")))


def is_ours(binary):
    """Whether it takes our own flags besides etcd's."""
    return pathlib.Path(binary).name.startswith("strata")


def clean_environment():
    """The process's own, without variables that etcd and etcdctl read."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith("ETCD")}
    kept["ETCDCTL_API"] = "3"
    return kept


def await_logger(process, timeout_s=5):
    """Waits until the threads that write a Strata server's log have gone back to sleep."""
    def writing(task):
        try:
            name, _, rest = (task / "stat").read_text().rpartition(") ")
        except OSError:
            return False
        return name.endswith("(strata-logger") and rest[0] in "RD"

    if process is None or process.returncode is not None:
        return
    try:
        busy = [task for task in pathlib.Path(f"/proc/{process.pid}/task").iterdir() if writing(task)]
    except OSError:
        return
    deadline = time.monotonic() + timeout_s
    while (busy := [task for task in busy if writing(task)]) and time.monotonic() < deadline:
        time.sleep(0.001)


class Server:
    """One member on one data directory. Used by one thread at a time.

    `with Server(binary) as server:` starts it and, at the end, stops it and
    removes what it made. A data directory that the caller gives is kept.
    """

    host = "127.0.0.1"
    user = ""  # "name:password": who etcdctl is, where auth is on and a call names nobody

    def __init__(self, binary, data_dir=None, flags=(), level="3.4", wrap=(), client_port=None):
        """`wrap` is a command that runs the command given to it, as nsenter does;
        `client_port` the port at each start, otherwise a free one."""
        self.binary = str(binary)
        self.wrap = list(wrap)
        self.root = scratch("strata-server-")
        self.data_dir = pathlib.Path(data_dir) if data_dir else self.root / "data"
        self.log_path = self.root / "log"
        self.flags = list(flags)
        if is_ours(binary) and level:
            self.flags.append("--etcd-level=" + level)
        self.process = None
        self.fixed_port = client_port
        self.client_port = None

    @property
    def endpoint(self):
        return f"{self.host}:{self.client_port}"

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_):
        self.close()

    def launch(self):
        """Starts the process on new ports and returns at once."""
        self.client_port, peer_port = self.fixed_port or free_port(), free_port()
        command = [
            *self.wrap,
            self.binary,
            "--name=default",
            f"--data-dir={self.data_dir}",
            f"--listen-client-urls=http://127.0.0.1:{self.client_port}",
            f"--advertise-client-urls={ADVERTISED_CLIENT}",
            f"--listen-peer-urls=http://127.0.0.1:{peer_port}",
            f"--initial-advertise-peer-urls={ADVERTISED_PEER}",
            f"--initial-cluster=default={ADVERTISED_PEER}",
            QUICK_LOGINS,
            *self.flags,
        ]
        self.spawn(command, clean_environment())

    def spawn(self, command, environment):
        """Starts the server's process, whose output is appended to the log."""
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment)

    def start(self, timeout_s=30):
        """Starts it and waits until `etcdctl endpoint health` is content."""
        self.launch()
        deadline = time.monotonic() + timeout_s
        while not self.healthy():
            if self.process.poll() is not None:
                raise ServerError(f"{self.binary} ended with {self.process.returncode} at its start:\n{self.log_tail()}")
            if time.monotonic() > deadline:
                raise ServerError(f"{self.binary} is not healthy after {timeout_s} s:\n{self.log_tail()}")
            time.sleep(0.05)

    def serves(self, timeout_s=20):
        """After launch: whether it serves; if not, it has ended and its log says why."""
        deadline = time.monotonic() + timeout_s
        while self.process.poll() is None:
            if "ready to serve" in self.log():
                return True
            if time.monotonic() > deadline:
                raise ServerError(f"{self.binary} neither serves nor ends in {timeout_s} s:\n{self.log_tail()}")
            time.sleep(0.01)
        return False

    def listening(self):
        """Whether it is worth to ask: etcdctl is slow to find that nobody is there."""
        if self.wrap:
            return True  # perhaps in another network
        with socket.socket(socket.AF_INET, socket.SOCK_STREAM) as probe:
            return probe.connect_ex((self.host, self.client_port)) == 0

    def healthy(self):
        """Whether it answers a linearizable read: what `etcdctl endpoint health`
        asks, which takes a process for it."""
        if not self.listening():
            return False
        try:
            if not self.wrap:
                self.ask("kv/range", {"key": encoded("health")}, timeout_s=1)
                return True
        except urllib.error.HTTPError as refusal:
            if refusal.code != 404:  # else it has no gateway
                return b"user name is empty" in refusal.read()
        except TimeoutError:
            return False
        except (OSError, http.client.HTTPException):
            pass  # it speaks TLS
        done = self.ctl("endpoint", "health", "--command-timeout=1s", "--dial-timeout=1s")
        # Who is nobody hears that from a member that is well.
        return done.returncode == 0 or b"user name is empty" in done.stderr + done.stdout

    def ctl(self, *arguments, stdin=b""):
        """One etcdctl call against this server; outputs are bytes."""
        command = [ETCDCTL, "--endpoints=" + self.endpoint]
        if self.user or any(each.startswith("--user") for each in arguments):
            # To check a password takes long on a busy machine. Of a flag that
            # is there twice the last counts.
            command += ["--command-timeout=60s", "--user=" + self.user]
        return subprocess.run([*command, *arguments], input=stdin, capture_output=True, env=clean_environment())

    def must(self, *arguments, stdin=b""):
        """As ctl, for a call that has to succeed; returns its stdout as text."""
        done = self.ctl(*arguments, stdin=stdin)
        if done.returncode != 0:
            raise ServerError(f"etcdctl {' '.join(arguments)}: {done.stderr.decode(errors='replace')}\n{self.log_tail()}")
        return done.stdout.decode(errors="replace")

    def ask(self, path, body, timeout_s=30):
        """One request over the gateway, for tests that need many: etcdctl takes a process for each."""
        request = json.dumps(body).encode()
        with urllib.request.urlopen(f"http://{self.endpoint}/v3/{path}", request, timeout=timeout_s) as answer:
            return json.loads(answer.read())

    def page(self, path):
        """The status code and the body of a GET on the client port."""
        try:
            with urllib.request.urlopen(f"http://{self.endpoint}{path}", timeout=30) as response:
                return response.status, response.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def put(self, key, value):
        return self.ask("kv/put", {"key": encoded(key), "value": encoded(value)})

    def revision(self):
        return int(self.ask("kv/range", {"key": encoded("k")})["header"]["revision"])

    def kill(self):
        """kill -9."""
        self.process.kill()
        self.process.wait()

    def freeze(self):
        """SIGSTOP. Returns when all threads have stopped; they run on for a moment after the signal."""
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def stop(self, timeout_s=20):
        """SIGTERM; returns the exit code, negative for a signal."""
        self.process.send_signal(signal.SIGTERM)
        try:
            return self.process.wait(timeout_s)
        except subprocess.TimeoutExpired:
            self.kill()
            raise ServerError(f"{self.binary} still ran {timeout_s} s after SIGTERM:\n{self.log_tail()}") from None

    def close(self):
        if self.process and self.process.poll() is None:
            self.kill()
        shutil.rmtree(self.root, ignore_errors=True)

    def log(self):
        """Has the lines that the server had logged before this call."""
        await_logger(self.process)
        return self.log_path.read_text(errors="replace") if self.log_path.exists() else ""

    def log_tail(self, lines=15):
        return "\n".join(self.log().splitlines()[-lines:])
