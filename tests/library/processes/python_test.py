"""shared=True with real processes: multiprocessing, gunicorn, signals, other users, and etcd."""
import collections
import contextlib
import http.client
import itertools
import multiprocessing
import os
import pathlib
import random
import resource
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable
from multiprocessing.process import BaseProcess

ROOT = pathlib.Path(os.path.abspath(__file__)).parents[3]
sys.path[:0] = [str(ROOT / "library/python"), str(ROOT / "tests/harness")]

import cluster
import server
import strata

PATIENCE = 60  # seconds


def count(path: str) -> None:
    with strata.open(path, shared=True) as db:
        for _ in range(50):
            db.update(b"n", lambda old: b"%d" % (int(old or 0) + 1))


def write_until_killed(path: str) -> None:
    """A repeated write would fail its compare, and a lost one that of the next write."""
    db = strata.open(path, shared=True)
    key = b"%d" % os.getpid()
    for version in itertools.count():
        value = b"%d" % version
        assert db.txn(when=[strata.Compare(key, "version", "==", version)], then=[strata.Put(key, value)]).succeeded
        assert db.get(key).value == value
        time.sleep(0.001)


def hold_lease(path: str) -> None:
    with strata.open(path, shared=True) as db, db.lease(ttl=2) as lease:
        db.put(b"held", b"", lease=lease)
        pathlib.Path(path, "ready").touch()
        time.sleep(PATIENCE)


class SharedTest(unittest.TestCase):

    def setUp(self) -> None:
        self.folder = self.enterContext(tempfile.TemporaryDirectory(dir="/tmp"))
        self.path = self.folder + "/data"

    def open(self, **options: float) -> strata.Db:
        return self.enterContext(strata.open(self.path, shared=True, **options))

    def start(self, target: Callable[..., object], *arguments: object, method: str = "fork") -> BaseProcess:
        process = multiprocessing.get_context(method).Process(target=target, args=arguments)
        process.start()
        self.addCleanup(process.join)
        self.addCleanup(process.kill)
        return process

    def finish(self, process: BaseProcess, code: int = 0) -> None:
        process.join(PATIENCE)
        self.assertEqual(code, process.exitcode)

    def start_writer(self) -> BaseProcess:
        writer = self.start(hold_lease, self.path)
        cluster.wait("the writer", lambda: os.path.exists(self.path + "/ready"), PATIENCE)
        return writer

    def test_a_read_reports_a_damaged_index_file(self) -> None:
        with strata.open(self.path) as db:
            db.load((b"%04d" % number, b"<value %04d>" % number) for number in range(2000))
        file, = pathlib.Path(self.path).glob("member/index/*.index")
        file.write_bytes(file.read_bytes().replace(b"<value 1000>", b"<VALUE 1000>"))
        with self.assertLogs("strata", "WARNING") as logged:
            self.assertEqual(b"<value 1000>", self.open().get(b"1000").value)
            cluster.wait("the warning", lambda: any(file.name in line for line in logged.output), PATIENCE)

    def test_processes_that_start_together_lose_no_update(self) -> None:
        for process in [self.start(count, self.path, method=method) for method in ["fork"] * 4 + ["spawn"] * 2]:
            self.finish(process)
        with strata.open(self.path) as db:
            self.assertEqual(b"300", db.get(b"n").value)

    def test_an_inherited_store_works_in_children_and_grandchildren(self) -> None:
        db = self.open()
        watch = db.watch(b"k")
        os.rename(self.path, self.folder + "/moved")

        def child() -> None:
            self.assertRaises(strata.ForkedError, watch.poll, 0)
            db.put(b"k", b"child")
            self.finish(self.start(db.put, b"k", b"grandchild"))
            lease.__exit__(None, None, None)
            db.close()

        with db.lease(ttl=PATIENCE) as lease:
            self.finish(self.start(child))
            self.finish(self.start(db.close))
            db.put(b"k", b"parent", lease=lease)
        self.assertEqual([b"child", b"grandchild", b"parent"], [watch.poll(PATIENCE).value for _ in range(3)])
        db.close()
        self.finish(self.start(self.assertRaises, strata.ClosedError, db.get, b"k"))

    def test_kill_9_causes_no_error_in_the_others(self) -> None:
        def wrote(process: BaseProcess) -> bool:
            self.assertIsNone(process.exitcode)
            with contextlib.suppress(strata.Error), strata.open(self.path, read_only=True) as reader:
                return reader.get(b"%d" % process.pid) is not None
            return False

        choose = random.Random(1)
        running: collections.deque[BaseProcess] = collections.deque()
        for _ in range(20):
            running.append(self.start(write_until_killed, self.path))
            cluster.wait("a write", lambda: wrote(running[-1]), PATIENCE)
            time.sleep(choose.random() / 20)
            if len(running) == 3:
                running[0].kill()
                self.finish(running.popleft(), -signal.SIGKILL)
        self.assertTrue(all(map(wrote, running)))

    def test_the_lease_of_a_killed_writer_expires_while_the_others_only_watch(self) -> None:
        writer = self.start_writer()
        with self.open().watch(b"held") as watch:
            writer.kill()
            self.assertTrue(watch.poll(PATIENCE).deleted)

    def test_a_stopped_writer_is_named(self) -> None:
        writer = self.start_writer()
        db = self.open(shared_timeout=1)
        os.kill(writer.pid, signal.SIGSTOP)
        os.waitid(os.P_PID, writer.pid, os.WSTOPPED)
        self.assertRaisesRegex(strata.DeadlineExceededError, f"process {writer.pid} ", db.put, b"k", b"v")
        writer.kill()
        os.waitid(os.P_PID, writer.pid, os.WEXITED | os.WNOWAIT)
        db.put(b"k", b"v")  # within the timeout of a second
        self.assertEqual(1, db.get(b"k").version)

    def test_a_takeover_without_descriptors_is_an_error_until_there_are_some(self) -> None:
        writer = self.start_writer()

        def child() -> None:
            db = self.open(shared_timeout=1)
            limits = resource.getrlimit(resource.RLIMIT_NOFILE)
            resource.setrlimit(resource.RLIMIT_NOFILE, (0, limits[1]))
            os.kill(writer.pid, signal.SIGKILL)
            with self.assertRaisesRegex(strata.Error, "Too many open files"):
                while True:
                    db.put(b"k", b"early")
            resource.setrlimit(resource.RLIMIT_NOFILE, limits)
            db.put(b"k", b"late")
            self.assertEqual(b"late", db.get(b"k").value)

        self.finish(self.start(child))

    def test_a_user_without_write_permission_can_only_read(self) -> None:
        self.open().put(b"k", b"v")
        script = f"""if True:
            import strata, unittest
            unittest.TestCase().assertRaises(strata.PermissionDeniedError, strata.open, {self.path!r}, shared=True)
            assert strata.open({self.path!r}, read_only=True).get(b"k").value == b"v"
        """
        for path in self.path, self.path + "/member/processes/state", self.path + "/member/snap/db":
            os.chmod(path, 0o500)
            # In a user namespace, even root is bound by the permissions.
            subprocess.run(["unshare", "--user", sys.executable, "-B", "-c", script], check=True,
                           env={"PYTHONPATH": sys.path[0]})
            os.chmod(path, 0o700)

    def test_etcd_replays_the_log_of_killed_processes(self) -> None:
        def child() -> None:
            self.open(level=3.4).put(b"k", b"shared")
            os.kill(os.getpid(), signal.SIGKILL)

        self.finish(self.start(child), -signal.SIGKILL)
        with server.Server(server.ETCD, self.path) as etcd:
            self.assertIn("shared", str(etcd.must("get", "k")))
            self.assertRaises(strata.UnavailableError, self.open)
            etcd.put(b"k", b"etcd")
            etcd.stop()
            self.assertEqual(b"etcd", self.open().get(b"k").value)

    def check_gunicorn(self, *flags: str) -> None:
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        master = self.enterContext(subprocess.Popen(
            [sys.executable, "-B", "-m", "gunicorn", "--workers=3", "--max-requests=15", "--log-level=error",
             f"--bind=fd://{listener.fileno()}", f"--pythonpath={sys.path[0]},{ROOT}/docs/examples", *flags,
             "workers:app"], cwd=self.folder, pass_fds=[listener.fileno()], start_new_session=True))
        self.addCleanup(os.killpg, master.pid, signal.SIGKILL)
        workers = set()
        for expected in range(1, 81):
            with contextlib.closing(http.client.HTTPConnection(*listener.getsockname(), timeout=PATIENCE)) as client:
                client.request("POST", "/visits")
                response = client.getresponse()
                self.assertEqual(b"%d" % expected, response.read())
            worker = int(response.headers["X-Worker"])
            workers.add(worker)
            if expected % 20 == 1:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(worker, signal.SIGKILL)
                cluster.wait("the worker's end", lambda: not os.path.exists(f"/proc/{worker}"), PATIENCE)
        self.assertGreater(len(workers), 4)
        self.assertEqual(b"80", self.open().get(b"/visits").value)

    def test_gunicorn(self) -> None:
        self.check_gunicorn()

    def test_gunicorn_with_preload(self) -> None:
        self.check_gunicorn("--preload")


if __name__ == "__main__":
    unittest.main()
