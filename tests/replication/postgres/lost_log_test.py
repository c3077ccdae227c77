"""A stratad whose database has lost committed data serves nothing from its copy, and says why.

lost_log_test.py STRATAD
"""
import json
import os
import pathlib
import sys
import tempfile
import unittest
import urllib.request
from concurrent.futures import ThreadPoolExecutor

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness")]

from gateway import encoded
from instance import PATIENCE_S, Instance, url_of
from postgres import Postgres

STRATAD = sys.argv[1]
REASON = "has lost committed entry"
UNAVAILABLE = 14


class LostLog(unittest.TestCase):
    def test_a_failover_that_loses_no_data(self):
        self.lose_a_renewal()

    def test_the_archive_continues_after_such_a_failover(self):
        archive = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        a = self.lose_a_renewal(f"--archive-url=file://{archive}", "--archive-interval=50ms")
        segments = len(list(archive.glob("**/*.seg")))
        a.put("key", "later")
        a.wait("a segment", lambda: len(list(archive.glob("**/*.seg"))) > segments)
        self.assertEqual(a.log().count("began a new timeline"), 1)
        self.assertNotIn("never had", a.log())

    def lose_a_renewal(self, *flags):
        primary = self.enterContext(Postgres())
        standby = self.enterContext(Postgres(standby_of=primary))
        a = self.enterContext(Instance(STRATAD, url_of(primary, standby), "strata", flags=flags))
        lease = a.ask("lease/grant", {"TTL": 600})["ID"]
        a.put("key", "kept")
        position = primary.sql("SELECT pg_current_wal_flush_lsn()")
        a.wait("the standby", lambda: standby.sql(f"SELECT pg_last_wal_replay_lsn() >= '{position}'") == "t")
        standby.stop()
        a.ask("lease/keepalive", {"ID": lease})
        primary.kill()
        standby.start()
        standby.promote()
        a.wait("a restart of the leases", lambda: standby.sql("SELECT 1 FROM strata_log WHERE get_byte(entry, 5) = 8"))
        a.wait_ready()
        self.assertEqual(a.get("key"), encoded("kept"))
        self.assertIn("changed no data", a.log())
        return a

    def test_an_asynchronous_failover(self):
        primary = self.enterContext(Postgres())
        standby = self.enterContext(Postgres(standby_of=primary))
        a = Instance(STRATAD, url_of(primary, standby), "strata")
        self.addCleanup(a.close)
        a.start()
        a.wait("the standby has the tables", lambda: standby.sql("SELECT to_regclass('strata_log')"))
        standby.stop()
        a.put("key", "lost")
        name = {"name": encoded("name")}
        lease = a.ask("lease/grant", {"TTL": 600})["ID"]
        self.assertEqual(a.http("/v3/election/campaign", {**name, "lease": lease})[0], 200)
        waiter = self.enterContext(ThreadPoolExecutor()).submit(a.http, "/v3/lock/lock", name)
        a.wait("the waiter has a key", lambda: len(a.must("get", "--prefix", "--keys-only", "name").split()) == 2)
        watch = {"create_request": {"key": encoded("key")}}
        streams = [self.enterContext(urllib.request.urlopen(a.advertised + path, json.dumps(body).encode(), PATIENCE_S))
                   for path, body in [("/v3/watch", watch), ("/v3/election/observe", name)]]
        for stream in streams:
            self.assertIn("result", json.loads(stream.readline()))

        primary.kill()
        standby.start()
        standby.promote()
        for stream in streams:
            self.assertIn(REASON, stream.readline().decode())
        self.assertIn(REASON, waiter.result()[1])
        read = {"key": encoded("key"), "serializable": True}
        for path, body in [("kv/range", read), ("kv/txn", {"success": [{"request_range": read}]}),
                           ("kv/range", {"key": encoded("key")}), ("lease/timetolive", {"ID": lease}),
                           ("lease/leases", {})]:
            error = json.loads(a.http("/v3/" + path, body)[1])
            self.assertEqual(error.get("code"), UNAVAILABLE, (path, error))
            self.assertIn(REASON, error["message"])
        for path, body in [("watch", watch), ("maintenance/snapshot", {})]:
            self.assertIn(REASON, a.http("/v3/" + path, body)[1])
        a.wait("/readyz says why", lambda: REASON in a.http("/readyz")[1])
        self.assertIn(REASON, a.log())


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
