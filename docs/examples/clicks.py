"""A web application with sessions that expire, a counter, and live updates in the browser.

    gunicorn --workers 4 --worker-class gevent clicks:app

Then open http://127.0.0.1:8000 in two windows. Each open page keeps one request in progress, so
use workers with gevent or with threads (--threads 32).
"""
import json
import os
import re
import secrets
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import strata

db = strata.open("data", shared=True, shared_timeout="20s", keep_age="1h")  # without keep_age, the history only grows
sessions = db.mapping("sessions/", ttl=os.environ.get("SESSION_TTL", "30m"))
counters = db.mapping("counters/")

PAGE = b"""<!doctype html>
<title>Clicks</title>
<h1><span id="total">0</span> clicks</h1>
<input id="who" placeholder="Your name"> <button onclick="post('/login', who.value)">Log in</button>
<button onclick="post('/click')">Click</button>
<p id="reply"></p>
<script>
  new EventSource("/events").onmessage = (event) => total.textContent = event.data;
  async function post(path, body) {
    reply.textContent = await (await fetch(path, {method: "POST", body})).text();
  }
</script>
"""


def log_in(name: str) -> str:
    token = secrets.token_urlsafe()
    sessions[token] = {"name": name, "clicks": 0}
    return token


def click(token: str) -> dict[str, Any] | None:
    """Counts the click for the user and in the total, or neither. Returns the session."""
    def count(txn: strata.Transaction) -> dict[str, Any] | None:
        session: dict[str, Any] | None = sessions.within(txn).get(token)
        if session is not None:
            session["clicks"] += 1
            sessions.within(txn)[token] = session  # this restarts its TTL
            counters.within(txn).increment("total")
        return session

    return db.transact(count)


def events() -> Iterator[bytes]:
    """Server-sent events: the total, and each change to it by any worker."""
    with db.watch(b"counters/total") as watch:  # before the read, so that no change is missed
        yield b"data: %d\n\n" % counters.get("total", 0)
        while True:
            change = watch.poll(timeout=15)
            # A comment lets the server notice that the browser has gone.
            yield b"data: %s\n\n" % change.value if change else b": idle\n\n"


def app(environ: dict[str, Any], start_response: Callable[..., object]) -> Iterable[bytes]:
    def respond(status: str, kind: str, body: Iterable[bytes], *headers: tuple[str, str]) -> Iterable[bytes]:
        start_response(status, [("Content-Type", kind), ("Cache-Control", "no-store"), *headers])
        return body

    match environ["REQUEST_METHOD"], environ["PATH_INFO"]:
        case "GET", "/":
            return respond("200 OK", "text/html", [PAGE])
        case "GET", "/events":
            return respond("200 OK", "text/event-stream", events())
        case "POST", "/login":
            name = environ["wsgi.input"].read(min(int(environ.get("CONTENT_LENGTH") or 0), 100))
            cookie = f"session={log_in(name.decode(errors='replace'))}; HttpOnly; SameSite=Strict"
            return respond("200 OK", "text/plain", [b"logged in"], ("Set-Cookie", cookie))
        case "POST", "/click":
            token = re.search(r"\bsession=([\w-]+)", environ.get("HTTP_COOKIE", ""))
            if session := token and click(token[1]):
                return respond("200 OK", "application/json", [json.dumps(session).encode()])
            return respond("403 Forbidden", "text/plain", [b"log in first"])
    return respond("404 Not Found", "text/plain", [b"not found"])
