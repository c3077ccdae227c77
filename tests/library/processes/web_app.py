"""The application of servers_test.py, for WSGI and for ASGI. It opens its store when it is imported."""
import os
import signal

import strata
import strata.aio

db = strata.open("data", shared=True, shared_timeout=60, durability="none")


def increment(old):
    return b"%d" % (int(old or 0) + 1)


def blocked_signals():
    return b"%d" % len(signal.pthread_sigmask(signal.SIG_BLOCK, ()))


def respond(action, key):
    if action == b"count":
        db.update(key, increment)
        return b"%d" % os.getpid()
    if action == b"wait":
        with db.watch(key) as watch, db.lease(600) as lease:
            db.put(b"waiting/" + key, b"", lease=lease)
            return next(watch).value
    if action == b"maintain":
        db.snapshot(key)
        db.shrink()
        strata.open(key + b".other", shared=True).close()
    return blocked_signals()


def wsgi(environ, start_response):
    body = respond(*environ["PATH_INFO"].encode().split(b"/")[1:])
    start_response("200 OK", [("Content-Length", str(len(body)))])
    return [body]


async def respond_async(db, action, key):
    if action == b"count":
        await db.update(key, increment)
        return b"%d" % os.getpid()
    if action == b"wait":
        async with db.watch(key) as watch, db.lease(600) as lease:
            await db.put(b"waiting/" + key, b"", lease=lease)
            return (await anext(watch)).value
    if action == b"maintain":
        await db.snapshot(key)
        await db.shrink()
    return blocked_signals()


async def asgi(scope, receive, send):
    async with strata.aio.open("data", shared=True, shared_timeout=60, durability="none") as db:
        body = await respond_async(db, *scope["path"].encode().split(b"/")[1:])
    await send({"type": "http.response.start", "status": 200, "headers": []})
    await send({"type": "http.response.body", "body": body})
