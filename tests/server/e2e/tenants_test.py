"""Limits and usage, with real processes: tenants_test.py STRATAD STRATACTL STRATAUTL [TEST...]

OLDER_STRATAD may name an earlier release, which then takes the place of etcd.
"""
import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import sys
import time
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness"), str(HERE.parents[1] / "backup/archive"),
                str(HERE.parents[1] / "replication/postgres")]

import cluster
import harness
import postgres
import server
from gateway import Gateway, encoded
from instance import Instance, url_of

STRATAD, STRATACTL, STRATAUTL = (os.path.abspath(path) for path in sys.argv[1:4])
OLDER = os.environ.get("OLDER_STRATAD", server.ETCD_3_5)
FULL = "etcdserver: mvcc: database space exceeded"
ROOT, ANN = "--user=root:secret", "--user=ann:secret"


def ctl(member, *arguments):
    return subprocess.run([STRATACTL, f"--endpoints={member.endpoint}", "--command-timeout=60s", *arguments],
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          env=server.clean_environment())


def eventually(member, *arguments):
    """Repeats a command that an election may interrupt."""
    last = []

    def succeeds():
        last[:] = [ctl(member, *arguments)]
        return last[0].returncode == 0
    cluster.wait(" ".join(arguments), succeeds, 60, lambda: last[0].stdout)
    return last[0].stdout


def usage(member, prefix, *arguments):
    return next(each for each in json.loads(eventually(member, "usage", "-w", "json", *arguments))["prefixes"]
                if each["prefix"] == prefix)


def sizes(member, prefix):
    found = usage(member, prefix)
    return found["keys"], found["live_bytes"], found["history_bytes"], found["estimated"]


def limits(member):
    return json.loads(eventually(member, "limit", "list", "-w", "json"))


class Case(unittest.TestCase):
    def must(self, member, *arguments):
        done = ctl(member, *arguments)
        self.assertEqual(done.returncode, 0, f"{arguments}: {done.stdout}")
        return done.stdout

    def fails(self, member, text, *arguments):
        done = ctl(member, *arguments)
        self.assertNotEqual(done.returncode, 0, arguments)
        self.assertIn(text, done.stdout)

    def start(self, *flags, data_dir=None):
        return self.enterContext(server.Server(STRATAD, data_dir, flags, level=None))

    def fill(self, member):
        """Leaves /a/ with 2 keys of 2, 18 live bytes and 7 of history."""
        eventually(member, "limit", "set", "--prefix=/a/", "--keys=2")
        for key, value in (("/a/1", "old"), ("/a/1", "first"), ("/a/2", "other")):
            member.put(key, value)

    def check_full(self, member, history=7):
        cluster.wait("the usage of /a/", lambda: sizes(member, "/a/") == (2, 18, history, False), 60)
        self.fails(member, FULL, "put", "/a/3", "x")


class OneMember(Case):
    def test_every_way_to_write_is_refused_without_an_alarm(self):
        member = self.start()
        self.fill(member)
        self.check_full(member)
        self.fails(member, FULL, "put", "/a/3", "x", "--ttl=1h")
        self.assertIn(FULL.encode(), member.ctl("txn", stdin=b"\nput /a/3 x\n\n\n").stderr)
        lease = member.ask("lease/grant", {"TTL": 600})["ID"]
        gateway = Gateway(member.client_port)
        self.addCleanup(gateway.connection.close)
        for path, body in (("kv/put", {"key": encoded("/a/3")}),
                           ("lock/lock", {"name": encoded("/a/lock"), "lease": lease}),
                           ("election/campaign", {"name": encoded("/a/leader"), "lease": lease})):
            status, text = gateway.call("POST", f"/v3/{path}", body)
            self.assertNotEqual(status, 200)
            self.assertIn(FULL, text)
        self.assertEqual(self.must(member, "alarm", "list"), "")
        self.assertEqual(member.log().count("refused a write that exceeds the limit of its prefix"), 1)
        page = member.page("/metrics")[1]
        for line in ('keys{prefix="/a/"} 2', 'live_bytes{prefix="/a/"} 18', 'history_bytes{prefix="/a/"} 7',
                     'limit_used_ratio{prefix="/a/"} 1', 'limit_exceeded_total{prefix="/a/"} 6'):
            self.assertIn(f"\nstrata_prefix_{line}\n", page)
        self.must(member, "del", "/a/2")
        self.must(member, "put", "/a/3", "x")

    def test_only_root_sets_limits(self):
        member = self.start()
        self.fill(member)
        member.put("/private/key", "x")
        for command in ("user add root:secret", "user grant-role root root", "user add ann:secret", "auth enable"):
            self.must(member, *command.split())
        for command in ("usage", "limit list", "limit set --prefix=/a/", "limit remove --prefix=/a/"):
            if "prefix" in command:
                self.fails(member, "permission denied", ANN, *command.split())
            self.fails(member, "user name is empty", *command.split())
        self.fails(member, "permission denied", ANN, "put", "/a/3", "x")
        self.assertEqual(usage(member, "/a/", ROOT)["exceeded"], 0)
        self.assertNotIn("/private/", member.page("/metrics")[1])
        self.must(member, ROOT, "limit", "set", "--caller=*", "--leases=1")
        self.must(member, ANN, "lease", "grant", "600")
        self.fails(member, "too many requests", ANN, "lease", "grant", "600")
        self.assertRegex(self.must(member, ROOT, "usage"), r"\nuser:ann .* 0 +1 +1 +127\.0\.0\.1\n")
        member.stop()
        member.start()
        self.assertRegex(self.must(member, ROOT, "limit", "list"), r"\b1 lease\b")

    def add_ann(self, member):
        for command in ("user add root:secret", "user grant-role root root", "user add ann:secret", "role add a",
                        "role grant-permission a readwrite --prefix /a/", "user grant-role ann a", "auth enable"):
            self.must(member, *command.split())

    def test_a_user_sees_only_its_own_usage_and_limits(self):
        member = self.start("--bcrypt-cost=4")
        self.fill(member)
        for name in ("--prefix=/", "--prefix=/b/", "--caller=*", "--caller=user:bob"):
            self.must(member, "limit", "set", name)
        self.add_ann(member)
        for caller in ("*", "user:ann"):
            self.must(member, ROOT, "limit", "set", f"--caller={caller}", "--read-bytes-per-second=1MB")
            self.assertEqual([line.split(None, 2) for line in self.must(member, ANN, "limit", "list").splitlines()[1:]],
                             [["prefix", "/a/", "2 keys"], ["caller", caller, "1.0 MB/s read"]])
        own = json.loads(self.must(member, ANN, "usage", "-w", "json"))
        self.assertEqual([each["caller"] for each in own["callers"]], ["user:ann"])
        self.assertEqual([(each["prefix"], each["keys"]) for each in own["prefixes"]], [("/a/", 2)])

    def test_only_a_grant_of_the_compaction_key_lets_a_user_compact(self):
        member = self.start("--bcrypt-cost=4")
        self.fill(member)
        self.add_ann(member)
        for grant in ("read compact_rev_key", "readwrite --prefix c"):
            self.must(member, ROOT, "role", "grant-permission", "a", *grant.split())
            self.fails(member, "permission denied", ANN, "compaction", "3")
        self.must(member, ROOT, "role", "revoke-permission", "a", "--prefix", "c")
        self.assertIn("may now compact",
                      self.must(member, ROOT, "role", "grant-permission", "a", "readwrite", "compact_rev_key"))
        self.must(member, ANN, "compaction", "3")

    def test_a_name_that_matches_nobody_gets_a_warning(self):
        member = self.start("--bcrypt-cost=4")

        def warned(names, *flags):
            return [name for name in names.split()
                    if "Warning" in self.must(member, *flags, "limit", "set", f"--caller={name}", "--leases=9")]
        wrong = "host:localhost host:127.0.0.0/8 host:127.0.0.1:80 host:::1 cert:a* user:ann"
        self.assertEqual(warned(f"* host:127.0.0.1 host:[::1] host:@ cert:web {wrong}"), wrong.split())
        self.add_ann(member)
        wrong = "user:a* user:bob user:root host:127.0.0.1"
        self.assertEqual(warned(f"* user:ann {wrong}", ROOT), wrong.split())

    def test_every_kind_of_call_waits_for_a_rate(self):
        member = self.start()
        self.must(member, "limit", "set", "--caller=*", "--requests-per-second=8")

        def call(path, body):
            gateway = Gateway(member.client_port, 60)
            self.addCleanup(gateway.connection.close)
            return gateway.call("POST", path, body)[0]
        began = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(24) as pool:
            calls = [pool.submit(call, path, {field: encoded(str(number))}) for number in range(8) for path, field in
                     (("/v3/kv/put", "key"), ("/v3/lock/lock", "name"), ("/console/keys", "prefix"))]
        self.assertEqual([each.result() for each in calls], [200] * 24)
        self.assertGreaterEqual(time.monotonic() - began, 2)

    def test_lists_and_an_undo_slow_down_and_finish(self):
        member = self.start()
        for number in range(8):
            member.put(f"/a/{number}", "x" * 50_000)
        before = member.revision()
        self.must(member, "del", "--prefix", "/a/")
        self.must(member, "limit", "set", "--caller=*", "--read-bytes-per-second=200kB",
                  "--written-bytes-per-second=200kB")
        began = time.monotonic()
        self.must(member, "undo", "--prefix=/a/", f"--to={before}", "--yes", "--max-request-bytes=120000",
                  f"--plan={member.root}/plan")
        for _ in range(2):
            self.assertEqual(self.must(member, "get", "--prefix", "/a/").count("/a/"), 8)
        self.assertGreaterEqual(time.monotonic() - began, 3)

    def test_the_status_shows_the_version_of_strata_on_request(self):
        member = self.start()
        version = self.must(member, "version").split()[2]
        self.assertIn(f", {version}, ", self.must(member, "endpoint", "status", "--strata-version"))
        self.assertIn(", 3.5.", self.must(member, "endpoint", "status"))

    def test_mistakes_are_explained_and_names_stay_text(self):
        member = self.start()
        for text, arguments in (("either --prefix", "set --keys=1"), ("either --prefix", "set --prefix= --keys=1"),
                                ("limit a --caller", "set --prefix=/a/ --leases=1"),
                                ("limit a --prefix", "set --caller=* --bytes=1MB"),
                                ("user:NAME", "set --caller=ann --leases=1"), ("has no limit", "remove --prefix=/b/"),
                                ("all would be lost", "sync")):
            self.fails(member, text, "limit", *arguments.split())
        self.must(member, "limit", "set", '--prefix=\x1b"\n', "--bytes=1KiB")
        for command in (["limit", "list"], ["usage"]):
            self.assertIn('\\x1b"\\x0a ', self.must(member, *command))
        self.assertIn('strata_prefix_keys{prefix="\\\\x1b\\"\\\\x0a"} 0\n', member.page("/metrics")[1])

    def test_nospace_names_the_prefix_with_the_history(self):
        member = self.start("--quota-backend-bytes=3000000")
        member.put("/quiet/key", "x" * 100_000)
        gateway = Gateway(member.client_port)
        self.addCleanup(gateway.connection.close)
        while gateway.call("POST", "/v3/kv/put", {"key": encoded("/hog/k"), "value": encoded("x" * 50_000)})[0] == 200:
            pass
        cluster.wait("the warning", lambda: re.search(r"NOSPACE: .*/hog/ \(live 50006, .*/quiet/", member.log()), 60)
        self.assertGreater(usage(member, "/hog/")["history_bytes"], 1_000_000)
        self.must(member, "limit", "set", "--prefix=/hog/", "--bytes=1MB")

    def test_a_snapshot_a_standby_and_an_archive_keep_the_limits(self):
        archive = self.enterContext(harness.Destination())
        primary = self.start(*archive.flags())
        harness.wait_archived(primary)  # so that the limit comes as an entry
        self.fill(primary)
        primary.must("snapshot", "save", str(primary.root / "backup"))
        harness.wait_archived(primary)
        primary.stop()
        # A jump of the revision counts as a compaction here.
        for command, history in ((["snapshot", "restore", primary.root / "backup", "--keep-revision"], 7),
                                 (["archive", "restore", archive.url], 0)):
            restored = primary.root / command[0]
            subprocess.run([STRATAUTL, *command, "--data-dir", restored], check=True, capture_output=True)
            self.check_full(self.start(data_dir=restored), history)
        standby = self.start(f"--standby-of={archive.url}")
        cluster.wait("the writes", lambda: "/a/2" in ctl(standby, "get", "/a/2").stdout, 60)
        self.assertEqual(sizes(standby, "/a/"), (2, 18, 7, False))
        self.fails(standby, "standby", "limit", "remove", "--prefix=/a/")
        self.must(standby, "standby", "promote")
        self.check_full(standby, history=0)


class SeveralMembers(Case):
    def test_a_member_that_receives_a_snapshot_enforces_them(self):
        with cluster.Cluster([STRATAD] * 3, ["--snapshot-count=10", "--snapshot-catchup-entries=2", cluster.STEADY],
                             "3.5") as members:
            leader, late = members.leader(), members.follower()
            late.stop()
            self.fill(leader)
            for number in range(40):
                leader.put("/other", str(number))
            leader.wait("a snapshot", lambda: "saved snapshot to disk" in leader.log())
            late.start()
            self.check_full(late)
            self.assertIn("applied snapshot", late.log())
            self.assertEqual(usage(leader, "/a/", "--cluster")["exceeded"], 1)
            self.must(leader, "del", "/a/2")
            eventually(late, "put", "/a/3", "x")
            self.must(leader, "compaction", str(leader.revision()))
            self.assertEqual([sizes(member, "/a/") for member in members.members], [(2, 14, 0, False)] * 3)

    def test_an_older_member_skips_them_until_they_are_copied(self):
        with cluster.Cluster([STRATAD, STRATAD, OLDER], [cluster.STEADY], level="3.5") as members:
            first, second, older = members.members
            self.fill(first)
            self.check_full(second)
            older.put("/a/3", "through a member without limits")
            members.check_equal()
            self.assertEqual(sizes(first, "/a/")[0], 3)
            self.fails(older, "has no limits or usage", "usage")
            self.assertIn(", unknown, ", self.must(older, "endpoint", "status", "--strata-version"))
            self.fails(first, f"{older.endpoint}: the server has no limits", "limit", "list", "--cluster")
            older.become(STRATAD)
            self.fails(first, f"{older.endpoint}: has other limits", "limit", "list", "--cluster")
            eventually(first, "limit", "sync")
            eventually(first, "limit", "list", "--cluster")
            self.fails(older, FULL, "put", "/a/4", "x")
            members.check_equal()

    def test_servers_on_postgres_share_them(self):
        database = self.enterContext(postgres.Postgres())

        def instance(name):
            started = Instance(STRATAD, url_of(database), "tenants", name)
            self.addCleanup(started.close)
            started.start()
            return started
        first = instance("first")
        self.fill(first)
        second = instance("second")
        self.check_full(second)
        self.must(second, "limit", "remove", "--prefix=/a/")
        self.assertEqual(limits(first)["prefixes"], {})
        self.must(first, "put", "/a/3", "x")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[4:], verbosity=2)
