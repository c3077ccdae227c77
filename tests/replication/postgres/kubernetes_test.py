"""A real API server on two instances, while one is killed and PostgreSQL fails over to a synchronous standby.

kubernetes_test.py STRATAD
"""
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import sys
import threading
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "harness"), str(HERE.parents[1] / "releases/kubernetes")]

import conda
import containers
import control_plane
from containers import wait_until
from instance import Instance, url_of
from postgres import Postgres

STRATAD = pathlib.Path(sys.argv[1]).absolute()
MAPS = f"{control_plane.CORE}/configmaps"
OURS = f"{MAPS}?labelSelector=test"
WRITES_PER_PHASE = 40


class Load:
    """Creates objects from several threads, and watches them as an informer does."""

    def __init__(self, api):
        self.api = api
        self.numbers = itertools.count()
        self.acknowledged = {}  # name -> resource version
        self.events = []  # (type, name, resource version)
        self.stopping = threading.Event()  # for the writers
        self.closed = threading.Event()
        self.writers = [threading.Thread(target=self.write, daemon=True) for _ in range(4)]
        version = api.get(OURS)["metadata"]["resourceVersion"]
        for thread in [*self.writers, threading.Thread(target=self.watch, args=[version], daemon=True)]:
            thread.start()

    def write(self):
        while not self.stopping.wait(0.02):
            name = f"map-{next(self.numbers)}"
            with contextlib.suppress(OSError, http.client.HTTPException):
                status, text = self.api.request("POST", MAPS, {"metadata": {"name": name, "labels": {"test": "yes"}}})
                if status == 201:
                    self.acknowledged[name] = int(json.loads(text)["metadata"]["resourceVersion"])

    def watch(self, version):
        while not self.closed.wait(0.1):
            connection = self.api.connect()
            with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(connection):
                connection.request("GET", f"{OURS}&watch=1&resourceVersion={version}",
                                   headers={"Authorization": f"Bearer {control_plane.TOKEN}"})
                for event in map(json.loads, connection.getresponse()):
                    metadata = event.get("object", event).get("metadata", {})
                    if event.get("object", {}).get("code") == 410:
                        version = self.relist(int(version))
                    if "name" not in metadata:
                        break
                    version = metadata["resourceVersion"]
                    self.events.append((event["type"], metadata["name"], int(version)))

    def relist(self, seen):
        """The API server rebuilds its watch cache after a long outage, and its watchers must list again."""
        status, text = self.api.request("GET", OURS)
        if status != 200:
            return seen
        found = json.loads(text)
        self.events += [("ADDED", name, version) for version, name in by_version(found) if version > seen]
        return found["metadata"]["resourceVersion"]

    def await_progress(self, what):
        goal = len(self.acknowledged) + WRITES_PER_PHASE
        wait_until(f"writes succeed and are watched {what}",
                   lambda: min(len(self.acknowledged), len(self.events)) >= goal)

    def stop(self):
        self.stopping.set()
        for thread in self.writers:
            thread.join()

    def close(self):
        self.stopping.set()
        self.closed.set()


def by_version(objects):
    return sorted((int(each["metadata"]["resourceVersion"]), each["metadata"]["name"]) for each in objects["items"])


@conda.needed
class Failover(unittest.TestCase):
    def test_no_acknowledged_object_is_lost(self):
        primary = self.enterContext(Postgres())
        standby = self.enterContext(Postgres(standby_of=primary))
        primary.sql("ALTER SYSTEM SET synchronous_standby_names = '*'")
        primary.sql("SELECT pg_reload_conf()")
        wait_until("the standby is synchronous",
                   lambda: primary.sql("SELECT sync_state FROM pg_stat_replication") == "sync")
        instances = [self.enterContext(Instance(STRATAD, url_of(primary, standby), "kubernetes", name))
                     for name in "ab"]
        api = control_plane.ControlPlane(SCRATCH, STRATAD, "serviceaccount",
                                         endpoints=[each.advertised for each in instances])
        self.addCleanup(api.close)
        load = Load(api)
        self.addCleanup(load.close)
        load.await_progress("at first")

        survivor, victim = sorted(instances, key=Instance.leads)
        victim.discard()
        load.await_progress("with one instance")
        primary.kill()
        standby.sql("SELECT pg_promote()")
        load.await_progress("after the failover")
        victim.start()
        survivor.kill()
        load.await_progress("on the instance that started empty")
        survivor.start()
        load.stop()

        def watched_all():
            return [("ADDED", name, version) for version, name in by_version(api.get(OURS))] == load.events
        wait_until("the watch has each object once, in order", watched_all)
        stored = {name: version for _, name, version in load.events}
        self.assertEqual({name: stored.get(name) for name in load.acknowledged}, load.acknowledged)
        revision = max(stored.values())
        for each in instances:
            each.get("barrier")
        self.assertEqual(len({each.ask("maintenance/hashkv", {"revision": revision})["hash"] for each in instances}), 1)
        api.wait_for("/readyz")


if __name__ == "__main__":
    if conda.INSTALLED:
        SCRATCH = containers.enter_namespaces()
    unittest.main(argv=sys.argv[:1], verbosity=2, warnings="ignore")
