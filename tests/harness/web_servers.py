"""Runs a Python web application under the servers that real ones use, with timeouts that outlast a stall."""
import contextlib
import http.client
import os
import signal
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping, Sequence

PATIENCE = 60  # seconds

# uvicorn takes an ASGI application, and the others a WSGI one.
SERVERS = ("gunicorn-sync", "gunicorn-threads", "gunicorn-gevent", "uwsgi", "uvicorn")


def _command(kind: str, app: str, workers: int, descriptor: int) -> list[str]:
    python = [sys.executable, "-B", "-m"]
    gunicorn = [*python, "gunicorn", f"--workers={workers}", f"--bind=fd://{descriptor}", "--log-level=warning",
                "--timeout=0", "--graceful-timeout=600", f"--keep-alive={PATIENCE}", app]
    return {
        "gunicorn-sync": gunicorn,
        "gunicorn-threads": [*gunicorn, "--threads=4"],
        "gunicorn-gevent": [*gunicorn, "--worker-class=gevent"],
        "uwsgi": ["/usr/bin/uwsgi-core", "--plugin=python3", "--master", "--die-on-term", "--need-app",
                  "--disable-logging", f"--socket-timeout={PATIENCE}", f"--processes={workers}",
                  f"--http-socket=fd://{descriptor}", f"--module={app}"],
        "uvicorn": [*python, "uvicorn", f"--workers={workers}", f"--fd={descriptor}", "--lifespan=off",
                    "--log-level=warning", app],
    }[kind]


class WebServer:
    """Requests may be sent at once: they wait in the socket until a worker has started."""

    def __init__(self, process: "subprocess.Popen[bytes]", port: int) -> None:
        self.process = process
        self.port = port
        self.url = f"http://127.0.0.1:{port}"

    def connect(self) -> http.client.HTTPConnection:
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE)

    def request(self, method: str, path: str, body: bytes | None = None,
                headers: Mapping[str, str] = {}) -> tuple[http.client.HTTPResponse, bytes]:
        with contextlib.closing(self.connect()) as client:
            client.request(method, path, body, dict(headers))
            response = client.getresponse()
            return response, response.read()

    def get(self, path: str) -> bytes:
        response, body = self.request("GET", path)
        assert response.status == 200, f"GET {path}: {response.status} {body!r}"
        return body

    def stop(self) -> None:
        """Ends the server with SIGTERM. All workers must have started, since one that is starting may miss it.

        Only the master gets the signal, and passes it on. A worker of uWSGI calls exit() for each signal that it
        gets, and the second call can deadlock in the C library.
        """
        self.process.terminate()
        self.process.wait(PATIENCE)


@contextlib.contextmanager
def serve(kind: str, app: str, app_dir: str | os.PathLike[str], *, cwd: str | os.PathLike[str], workers: int = 2,
          env: Mapping[str, str] = {}, flags: Sequence[str] = ()) -> Iterator[WebServer]:
    """`app` is "module:name". It finds the modules in `app_dir`, and those of this program's sys.path.

    At the end all of the server's processes are killed. Their output is printed if the block raises.
    """
    path = os.pathsep.join([os.fspath(app_dir), *(os.path.abspath(folder) for folder in sys.path)])
    with tempfile.TemporaryFile() as log:
        with socket.create_server(("127.0.0.1", 0)) as listener:
            listener.setblocking(False)
            server = WebServer(subprocess.Popen(
                [*_command(kind, app, workers, listener.fileno()), *flags], cwd=cwd, pass_fds=[listener.fileno()],
                env={**os.environ, "PYTHONPATH": path, "PYTHONDONTWRITEBYTECODE": "1", **env},
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True), listener.getsockname()[1])
        try:
            yield server
        except BaseException:
            log.seek(0)
            sys.stderr.write(log.read().decode(errors="replace"))
            raise
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(server.process.pid, signal.SIGKILL)
            server.process.wait()
