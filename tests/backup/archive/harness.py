"""What tests of continuous backup share: destinations, metrics, and stratautl's archive commands.

The importer puts tests/harness on sys.path.
"""
import base64
import dataclasses
import http.client
import json
import shutil
import subprocess
import urllib.request

import cluster
import server


class Destination:
    """An empty archive in a directory. A subclass may keep it elsewhere. `with` removes it."""

    def __init__(self):
        self.root = server.scratch("strata-archive-")
        self.directory = self.root / "archive"
        self.directory.mkdir()
        self.url = f"file://{self.directory}"
        self.access_flags = []  # for stratad and stratautl alike

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        shutil.rmtree(self.root)

    def go_away(self):
        self.directory.rename(self.root / "away")

    def come_back(self):
        (self.root / "away").rename(self.directory)

    def flags(self, interval="100ms"):
        """With which stratad archives here."""
        return [f"--archive-url={self.url}", f"--archive-interval={interval}", *self.access_flags]


def metrics(member):
    """The member's metrics that have no label; none if it does not respond."""
    try:
        with urllib.request.urlopen(f"http://{member.endpoint}/metrics", timeout=30) as response:
            lines = response.read().decode().splitlines()
    except (OSError, http.client.HTTPException):
        return {}
    pairs = (line.split() for line in lines if not line.startswith("#") and "{" not in line)
    return {name: float(value) for name, value in pairs}


def metric(member, name):
    """strata_archive_NAME, or 0."""
    return metrics(member).get("strata_archive_" + name, 0)


def wait_archived(member, revision=None, timeout_s=60):
    """Until `revision` can be restored; by default, the member's current one. Returns it."""
    revision = revision or int(cluster.wait("metrics", lambda: metrics(member))["etcd_debugging_mvcc_current_revision"])
    cluster.wait(f"revision {revision} in the archive", lambda: metric(member, "revision") >= revision, timeout_s,
                 member.log_tail)
    return revision


@dataclasses.dataclass
class State:
    keys: dict  # base64 key -> (value, create_revision, mod_revision, version, lease)
    leases: set
    users: set


def live_keys(response):
    """State.keys, from the gateway's response to a range."""
    numbers = ("create_revision", "mod_revision", "version", "lease")
    return {kv["key"]: (kv.get("value", ""), *(int(kv.get(name, 0)) for name in numbers))
            for kv in response.get("kvs", [])}


class Tool:
    """stratautl, on one destination."""

    def __init__(self, stratautl, destination):
        self.stratautl = stratautl
        self.destination = destination

    def _json(self, *arguments):
        done = subprocess.run([self.stratautl, *arguments, "--write-out=json"], stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, env=server.clean_environment(), check=False)
        if done.returncode != 0:
            raise server.ServerError(f"stratautl {' '.join(arguments)}: {done.stdout}{done.stderr}")
        return [json.loads(line) for line in done.stdout.splitlines()]

    def archive(self, command, *arguments):
        """`stratautl archive COMMAND`, which must succeed. Returns one object for each line."""
        return self._json("archive", command, self.destination.url, *self.destination.access_flags, *arguments)

    def timelines(self):
        """Their ids, the oldest first."""
        return list(dict.fromkeys(row["timeline"] for row in self.archive("list")))

    def state(self, *target):
        """What a restore with these arguments contains. No server reads it, so no lease expires."""
        scratch = server.scratch("strata-restored-")
        try:
            self.archive("restore", f"--data-dir={scratch}/data", "--keep-revision", *target)
            records = self._json("db", "dump", f"--data-dir={scratch}/data")
        finally:
            shutil.rmtree(scratch)
        state = State({}, set(), set())
        for record in records:
            if record["bucket"] == "key" and record["tombstone"]:
                state.keys.pop(record["key"], None)
            elif record["bucket"] == "key":
                state.keys[record["key"]] = (record["value"], record["create_revision"], record["revision"],
                                             record["version"], record.get("lease", 0))
            elif record["bucket"] == "lease":
                state.leases.add(int.from_bytes(base64.b64decode(record["key"]), "big"))
            elif record["bucket"] == "authUsers":
                state.users.add(base64.b64decode(record["key"]).decode())
        return state
