"""Compares what the store has written with what the API server's watchers have seen."""
import base64
import collections
import contextlib
import http.client
import json
import subprocess
import threading

from containers import wait_until
from control_plane import TOKEN, ControlPlane
from objects import GROUPS, key, path

Write = tuple[int, str]  # a revision and a key
WATCHED = "configmaps", "secrets", "deployments", "serviceaccounts"


class Watcher(threading.Thread):
    """It is cut off after each event, and resumes from that event's resourceVersion, as a controller does."""

    def __init__(self, api: ControlPlane, kind: str, after: int) -> None:
        super().__init__(daemon=True)
        self.api, self.kind, self.revision = api, kind, after
        self.seen: list[Write] = []
        self.closed = False
        self.start()

    def run(self) -> None:
        while not self.closed:
            connection = self.api.connect()
            with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
                connection.request("GET", f"{path(self.kind)}?watch=1&timeoutSeconds=5&resourceVersion={self.revision}",
                                   headers={"Authorization": f"Bearer {TOKEN}"})
                response = connection.getresponse()
                if response.status == 200 and (line := response.readline()):
                    event = json.loads(line)
                    assert event["type"] != "ERROR", event
                    metadata = event["object"]["metadata"]
                    revision = int(metadata["resourceVersion"])
                    self.seen.append((revision, key(self.kind, metadata["namespace"], metadata["name"])))
                    self.revision = revision

    def missed(self, writes: list[Write]) -> list[Write]:
        expected = [write for write in writes if write[1].startswith(key(self.kind))]
        wait_until(f"the watcher of {self.kind} has caught up",
                   lambda: not expected or self.revision >= expected[-1][0] or not self.is_alive())
        return sorted(set(expected) - set(self.seen))


class Watchers:
    """Watches from the revision `after` until it is closed."""

    def __init__(self, api: ControlPlane, after: int) -> None:
        self.api, self.after = api, after
        self.watchers = [Watcher(api, kind, after) for kind in WATCHED]

    def close(self) -> None:
        for watcher in self.watchers:
            watcher.closed = True

    def writes(self) -> list[Write]:
        """All writes so far, from the store's own watch. A write of the key `end` marks the present."""
        self.api.run("stratactl", "put", "end", "")
        writes = []
        with subprocess.Popen(["stratactl", "watch", "", "--prefix", f"--rev={self.after + 1}", "-w", "json"],
                              env=self.api.environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as watch:
            for line in watch.stdout:
                writes += [(event["kv"]["mod_revision"], base64.b64decode(event["kv"]["key"]).decode())
                           for event in json.loads(line)["Events"]]
                if "end" in (name for _, name in writes):
                    watch.kill()
                    return writes
        raise AssertionError("the store's watch has ended")

    def faults(self) -> list[str]:
        """Call it once."""
        writes = self.writes()
        counts = collections.Counter((revision, kind) for revision, name in writes for kind in GROUPS
                                     if name.startswith(key(kind)))
        found = [f"revision {revision} has {count} {kind}" for (revision, kind), count in counts.items() if count > 1]
        return found + [f"a resumed watcher missed {len(missed)} writes, first {missed[0]}"
                        for watcher in self.watchers if (missed := watcher.missed(writes))]
