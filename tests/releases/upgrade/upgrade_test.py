"""Rolling upgrades from real releases, and back: upgrade_test.py PROGRAMS RELEASE... [-k PATTERN]

Each argument is a folder of programs; a release's is named after its version (tools/previous_releases).
The steps are those of docs/compatibility.md.
"""
import http.client
import itertools
import json
import os
import pathlib
import subprocess
import sys
import threading
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / folder) for folder in ("harness", "backup/archive", "replication/postgres")]

import cluster
import harness
import postgres
import server
from gateway import encoded
from instance import Instance, url_of

NEW, *RELEASES = (pathlib.Path(path).absolute() for path in itertools.takewhile(os.path.isdir, sys.argv[1:]))
EVERYTHING = {"key": encoded("\0"), "range_end": encoded("\0")}
ZSTD = "--backend-compression=zstd"
LEASE = 7
PATIENCE_S = 90


def run(program, *arguments):
    done = subprocess.run([NEW / program, *arguments], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          env=server.clean_environment(), check=False, timeout=PATIENCE_S)
    server.check(done.returncode == 0, f"{program} {arguments}: {done.stdout}{done.stderr}")
    return done.stdout


def ctl(member, *arguments):
    return run("stratactl", f"--endpoints={member.endpoint}", "--command-timeout=30s", *arguments)


class Load(threading.Thread):
    """Puts new keys through all members in turn, and renews a lease, which on PostgreSQL is an entry without data."""

    def __init__(self, members):
        super().__init__()
        self.members = members
        self.acknowledged = []  # (key, revision); the value is the key
        self.puts = True
        self.renewals = 0
        self.done = threading.Event()

    def run(self):
        for number, member in enumerate(itertools.cycle(self.members)):
            if self.done.wait(0.02):
                return
            key = encoded(f"load/{number}")
            try:
                if self.puts:
                    response = member.ask("kv/put", {"key": key, "value": key}, timeout_s=2)
                    self.acknowledged.append((key, int(response["header"]["revision"])))
                member.ask("lease/keepalive", {"ID": LEASE}, timeout_s=2)
                self.renewals += 1
            except (OSError, http.client.HTTPException):
                continue  # the member is being replaced, so a put has an unknown outcome

    def advance(self):
        """Lets segments of the archive end with each kind of entry, for longer than a member leaves it to others."""
        for self.puts, rounds in ((False, 120), (True, 40)):
            goal = self.renewals + rounds
            cluster.wait("the load", lambda: self.renewals >= goal, PATIENCE_S)

    def finish(self):
        self.done.set()
        self.join()


class Upgrade:
    """A subclass sets `release`, and starts the members."""

    def setUp(self):
        self.archive = self.enterContext(harness.Destination())
        self.members = self.start_members(self.release / "stratad", self.archive.flags())
        self.members[0].ask("lease/grant", {"ID": LEASE, "TTL": 3600})
        self.members[0].must("put", "leased", "value", f"--lease={LEASE}")
        harness.wait_archived(self.members[0])
        self.standby = self.enterContext(server.Server(self.release / "stratad", level=None,
                                                       flags=[f"--standby-of={self.archive.url}"]))
        self.kept = []  # the values that ann has put, the newest first
        self.load = Load(self.members)
        self.load.start()
        self.addCleanup(self.load.finish)

    def leads(self, member):
        status = member.ask("maintenance/status", {})
        return status.get("leader") == status["header"]["member_id"]

    def replace(self, member, programs, compress=False):
        self.assertIn(member.stop(PATIENCE_S), (0, -15), member.log_tail())
        member.flags += [ZSTD] * compress
        member.binary = str(programs / "stratad")
        member.start(PATIENCE_S)

    def roll(self, programs, leader_first):
        for member in sorted(self.members, key=self.leads, reverse=leader_first):
            self.drain(member)
            self.replace(member, programs, compress=programs == NEW and member is self.members[0])
            self.check()
        self.replace(self.standby, programs)

    def check(self):
        """Every copy of the data has all acknowledged writes, and both releases restore the same from one timeline."""
        self.load.advance()
        written = list(self.load.acknowledged)
        revision = written[-1][1]
        expected = harness.live_keys(self.members[0].ask("kv/range", {**EVERYTHING, "revision": revision}))
        self.assertEqual([], [key for key, at in written if expected.get(key) != (key, at, at, 1, 0)])
        self.assertIn(encoded("leased"), expected)

        for member in self.members:
            harness.wait_archived(member, revision)
        self.assertEqual(1, len(harness.Tool(NEW / "stratautl", self.archive).timelines()), "the archive has forked")
        for programs in (NEW, self.release):
            restored = harness.Tool(programs / "stratautl", self.archive).state(f"--to={revision}")
            self.assertTrue(restored.keys == expected, f"the restore by {programs} differs")
            self.assertEqual({LEASE}, restored.leases)

        hashes = set()
        for member in (*self.members, self.standby):
            cluster.wait(f"revision {revision}", lambda: member.revision() >= revision, PATIENCE_S, member.log_tail)
            hashes.add(member.ask("maintenance/hashkv", {"revision": revision})["hash"])
        self.assertEqual(1, len(hashes))
        self.check_kept_history()

    def use_newer_features(self):
        member = self.members[0]

        def put_with_ttl():  # refused until the member has noticed the last upgrade
            return subprocess.run([NEW / "stratactl", f"--endpoints={member.endpoint}", "put", "session", "ann",
                                   "--ttl=1h"], capture_output=True, check=False).returncode == 0

        cluster.wait("a put with a TTL", put_with_ttl, PATIENCE_S, member.log_tail)
        before = member.revision()
        ctl(member, "put", "leased2", "mistake")
        ctl(member, "undo", "--prefix=leased", f"--to={before}", "--atomic", "--yes")  # older readers replay its guard
        ctl(member, "limit", "set", "--prefix=tenant/", "--keys=10")
        member.must("compact", "--physical", str(member.revision()))

    def check_kept_history(self):
        """Each mix of releases adds to it, compacts and purges. All members then list all of it."""
        writer = self.members[len(self.kept) % 3]
        if not self.kept:
            ctl(writer, "keep", "set", "--prefix=kept/", "--age=1d")
        self.kept.insert(0, encoded(str(len(self.kept))))
        ctl(writer, "put", "kept/a", str(len(self.kept) - 1), "--by=ann")
        ctl(writer, "put", "kept/a", "mistake", "--by=bob")
        secrets = "kept/secret", "kept/token"
        for key in secrets:
            ctl(writer, "put", key, "hunter2", "--by=ann")
            ctl(writer, "del", key)
        # It exits with 1, because the archive remains.
        subprocess.run([NEW / "stratactl", f"--endpoints={writer.endpoint}", "--command-timeout=30s", "purge",
                        *secrets, "--yes"], capture_output=True, check=False, timeout=PATIENCE_S)
        for member in self.members:
            lines = ctl(member, "history", "--prefix=kept/", "--made-by=ann", "-p", "-w", "json").splitlines()
            self.assertEqual(self.kept, [json.loads(line)["after"]["value"] for line in lines])

    def there_and_back(self, leader_first):
        self.check()
        self.roll(NEW, leader_first)
        self.use_newer_features()
        self.roll(self.release, leader_first)
        self.check()
        self.load.finish()
        last = harness.wait_archived(self.members[0], self.members[0].revision())
        tool = harness.Tool(NEW / "stratautl", self.archive)
        tool.archive("verify")
        self.assertTrue(tool.state().keys == harness.live_keys(
            self.members[0].ask("kv/range", {**EVERYTHING, "revision": last})), "the latest state is not restored")

    def test_the_leader_last(self):
        self.there_and_back(leader_first=False)

    def test_the_leader_first(self):
        """Each release then also follows a leader of the other one, and proves its uploads."""
        self.there_and_back(leader_first=True)


class OnRaft(Upgrade):
    def start_members(self, stratad, flags):
        # A member that restarts then catches up by a snapshot, which may be of the other release.
        flags = [*flags, "--snapshot-count=20", "--snapshot-catchup-entries=2"]
        return self.enterContext(cluster.Cluster([stratad] * 3, flags=flags, level=None)).members

    def drain(self, member):
        ctl(member, "member", "drain", member.name, "--wait=1m")


class OnPostgres(Upgrade):
    def start_members(self, stratad, flags):
        url = url_of(self.enterContext(postgres.Postgres()))
        return [self.enterContext(Instance(stratad, url, "upgraded", name, flags)) for name in "abc"]

    def drain(self, member):
        """Any server takes writes, so there is nothing to transfer."""


class Recovery(unittest.TestCase):
    def test_a_survivor_of_release_1_4_must_be_restarted_or_keep_the_revision(self):
        old, = (release / "stratad" for release in RELEASES if release.name == "1.4.0")
        for upgrades, flags, revision in (True, [], 2 * 10**9), (False, ["--keep-revision"], 3):
            with self.subTest(flags), cluster.Cluster([str(old)] * 2, level=None) as some:
                self.recover(some, upgrades, flags, revision)

    def recover(self, some, upgrades, flags, revision):
        survivor = some.leader()

        def recover(*flags):
            return subprocess.run([NEW / "stratactl", f"--endpoints={survivor.endpoint}", "cluster", "recover", "--yes",
                                   *flags], capture_output=True, text=True, env=server.clean_environment(),
                                  check=False, timeout=PATIENCE_S)
        for value in "first", "second":
            ctl(survivor, "put", "key", value)
        some.follower().kill()
        survivor.wait("the refusal", lambda: "runs a release that discards the history" in recover().stderr, PATIENCE_S)
        if upgrades:
            survivor.kill()
            survivor.binary = str(NEW / "stratad")
            survivor.launch()
        survivor.wait("the recovery", lambda: recover(*flags).returncode == 0, PATIENCE_S)
        self.assertEqual(survivor.must_status()["header"]["revision"], revision)
        self.assertEqual(ctl(survivor, "get", "key", "--at=2", "--print-value-only"), "first\n")


for release, kind in itertools.product(RELEASES, (OnRaft, OnPostgres)):
    name = f"{kind.__name__}_{release.name.replace('.', '_')}"
    globals()[name] = type(name, (kind, unittest.TestCase), {"release": release})

if __name__ == "__main__":
    server.check(RELEASES, __doc__)
    unittest.main(argv=sys.argv[:1] + sys.argv[2 + len(RELEASES):], verbosity=2)
