"""A shared store under gunicorn, uWSGI and uvicorn."""
import concurrent.futures
import contextlib
import os
import pathlib
import signal
import sys
import tempfile
import unittest
from collections.abc import Iterator

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[2] / "library/python"), str(HERE.parents[1] / "harness")]

import cluster
import strata
import web_servers
from web_servers import PATIENCE


class ServersTest(unittest.TestCase):

    @contextlib.contextmanager
    def waiting(self, count: int, server: web_servers.WebServer, db: strata.Db) -> Iterator[None]:
        """During the block, `count` requests wait in a watch."""
        with concurrent.futures.ThreadPoolExecutor(count) as clients:
            requests = [clients.submit(server.get, f"/wait/{i}") for i in range(count)]
            cluster.wait("the waits", lambda: db.range(prefix=b"waiting/").count == count, PATIENCE)
            yield
            for i, request in enumerate(requests):
                db.put(b"%d" % i, b"news %d" % i)
                self.assertEqual(b"news %d" % i, request.result(PATIENCE))

    def check(self, kind: str, workers: int, waits: int, flags: tuple[str, ...] = ()) -> None:
        """`waits` requests wait in a watch, and must leave the server able to serve others."""
        folder = self.enterContext(tempfile.TemporaryDirectory(dir="/tmp"))
        app = "web_app:asgi" if kind == "uvicorn" else "web_app:wsgi"
        with concurrent.futures.ThreadPoolExecutor(4) as clients, \
                web_servers.serve(kind, app, HERE, cwd=folder, workers=workers, flags=flags) as server:
            server.get("/count/n")
            with strata.open(folder + "/data", shared=True, shared_timeout=PATIENCE) as db:
                with self.waiting(waits, server, db):
                    pids = set(clients.map(server.get, ["/count/n"] * 20))
                    self.assertEqual(b"0", server.get("/maintain/backup"), "signals are blocked")
                self.assertEqual(b"21", db.get(b"n").value)
                # A transaction that has stalled leaves the lease of its priority to expire.
                cluster.wait("the end of the leases", lambda: not db.leases(), PATIENCE)

                if kind != "uvicorn":  # which starts no other worker
                    worker = int(pids.pop())
                    os.kill(worker, signal.SIGKILL)
                    cluster.wait("the worker's end", lambda: not os.path.exists(f"/proc/{worker}"), PATIENCE)
                    with self.waiting(workers, server, db):
                        pass  # The new worker has started, and serves.
                server.get("/count/n")
            server.stop()
        with strata.open(folder + "/data", lock_timeout=PATIENCE) as db:
            self.assertEqual(b"22", db.get(b"n").value)

    def test_gunicorn_sync(self) -> None:
        self.check("gunicorn-sync", workers=2, waits=1)

    def test_gunicorn_threads(self) -> None:
        self.check("gunicorn-threads", workers=1, waits=2)

    def test_gunicorn_gevent(self) -> None:
        self.check("gunicorn-gevent", workers=1, waits=20)

    def test_gunicorn_gevent_patches_after_the_store_was_opened(self) -> None:
        self.check("gunicorn-gevent", workers=1, waits=20, flags=("--preload",))

    def test_uwsgi(self) -> None:
        self.check("uwsgi", workers=2, waits=1)

    def test_uvicorn(self) -> None:
        self.check("uvicorn", workers=2, waits=3)


if __name__ == "__main__":
    unittest.main()
