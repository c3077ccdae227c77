"""A member does not start beside a release that is too old: old_release_test.py STRATAD"""
import contextlib
import http.server
import json
import os
import pathlib
import sys
import threading
import unittest
from collections.abc import Iterator

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness")]

import cluster

STRATAD = os.path.abspath(sys.argv.pop(1))


@contextlib.contextmanager
def impersonating(member: cluster.Member, release: str | None) -> Iterator[None]:
    """Tells the release on the peer port of a stopped member. None is etcd, which lacks that path."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            known = release is not None and self.path.startswith("/strata/console/status?")
            body = json.dumps({"strata": release}).encode() if known else b""
            self.send_response(200 if known else 404)
            self.send_header("Content-Length", str(len(body)))
            self.send_header("Connection", "close")
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, format: str, *args: object) -> None:
            pass

    with http.server.ThreadingHTTPServer((member.host, member.peer_port), Handler) as port:
        thread = threading.Thread(target=port.serve_forever)
        thread.start()
        try:
            yield
        finally:
            port.shutdown()
            thread.join()


class OldReleaseTest(unittest.TestCase):
    def test_only_a_start_beside_a_running_old_member_is_refused(self) -> None:
        with cluster.Cluster([STRATAD] * 3) as some:
            running, restarted, old = some.members
            old.stop()
            with impersonating(old, "1.3.0"):
                restarted.stop()
                restarted.launch()
                self.assertEqual(restarted.process.wait(60), 1)
                self.assertRegex(restarted.log(), "runs Strata 1.3.0.*upgrade all members to 1.4.0 first")
                self.assertTrue(running.running())
            restarted.start()  # the old member is down
            for release in "1.4.0", "1.10.0", None:
                with self.subTest(release), impersonating(old, release):
                    restarted.stop()
                    restarted.start()


if __name__ == "__main__":
    unittest.main()
