"""The manual's web application, under real workers."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import sys
import tempfile
import unittest

ROOT = pathlib.Path(os.path.abspath(__file__)).parents[3]
sys.path[:0] = [str(ROOT / "library/python"), str(ROOT / "tests/harness")]

import cluster
import strata
import web_servers

EXAMPLE = ROOT / "docs/examples/clicks.py"


def log_in(server, name):
    response, _ = server.request("POST", "/login", name)
    return {"Cookie": response.getheader("Set-Cookie").split(";")[0]}


class ClicksTest(unittest.TestCase):

    def serve(self, kind, **env):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(dir="/tmp"))
        return web_servers.serve(kind, "clicks:app", EXAMPLE.parent, cwd=self.folder, workers=3, env=env)

    def test_it_is_short(self):
        self.assertLessEqual(len(EXAMPLE.read_text().splitlines()), 100)

    def test_no_click_is_lost_and_the_page_sees_each(self):
        for kind in ["gunicorn-gevent", "gunicorn-threads", "uwsgi"]:
            with self.subTest(kind), self.serve(kind) as server, contextlib.closing(server.connect()) as page:
                self.assertIn(b"EventSource", server.get("/"))
                self.assertEqual(403, server.request("POST", "/click")[0].status)
                page.request("GET", "/events")
                totals = (int(line[6:]) for line in page.getresponse() if line.startswith(b"data: "))
                self.assertEqual(0, next(totals))
                users = [log_in(server, name) for name in (b"ann", b"bob")]
                with concurrent.futures.ThreadPoolExecutor(6) as clients:
                    replies = clients.map(lambda user: server.request("POST", "/click", headers=user)[1], users * 12)
                    self.assertEqual([(name, clicks) for name in ("ann", "bob") for clicks in range(1, 13)],
                                     sorted(tuple(json.loads(reply).values()) for reply in replies))
                self.assertEqual(list(range(1, 25)), [next(totals) for _ in range(24)])

    def test_a_session_expires(self):
        with self.serve("gunicorn-sync", SESSION_TTL="0.2s") as server:
            user = log_in(server, b"ann")
            with strata.open(self.folder + "/data", shared=True, shared_timeout=web_servers.PATIENCE) as db:
                cluster.wait("the expiry", lambda: not db.mapping("sessions/"), web_servers.PATIENCE)
                self.assertEqual([False, True], [change.deleted for change in db.changes(prefix=b"sessions/")])
            self.assertEqual(403, server.request("POST", "/click", headers=user)[0].status)


if __name__ == "__main__":
    unittest.main()
