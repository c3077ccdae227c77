"""history, diff, get --at and TTLs in stratactl and stratautl, and `stratautl db put` and `del`."""
import base64
import contextlib
import datetime
import json
import os
import pty
import shutil
import subprocess
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from programs import STRATACTL, STRATAD, STRATAUTL, run, server

import cluster

TIME = r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3} [+-]\d{4}"
MORE = "Note: to keep more, .*keep set.*--archive URL\n"
PATIENT = "--command-timeout=60s"


def objects(text):
    return [json.loads(line) for line in text.splitlines()]


class Case(unittest.TestCase):
    maxDiff = None
    endpoint = ""

    def check(self, done, status):
        """Standard output; after a failure, standard error."""
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stderr if status else done.stdout

    def ctl(self, *arguments, status=0, **variables):
        return self.check(run(STRATACTL, "--endpoints", self.endpoint, PATIENT, *arguments, **variables), status)

    def utl(self, *arguments, status=0):
        return self.check(run(STRATAUTL, "db", *arguments), status)

    def serve(self, binary=STRATAD, data_dir=None):
        member = self.enterContext(server.Server(binary, data_dir, level="3.5"))
        self.endpoint = member.endpoint
        return member

    def write_story(self):
        """Revisions 2 to 6."""
        for line in ("put /a/text one", "put /a/text two", "put /b other", "put /a/json [1]", "del /a/text"):
            self.ctl(*line.split())

    def check_backup(self, member: server.Server, lines: list[tuple[object, ...]]) -> None:
        """A backup file reads like its server, and no command changes it."""
        file = member.root / "backup.db"
        self.ctl("snapshot", "save", file)
        saved = file.read_bytes()
        for line in [*lines, ("history",)]:
            self.assertEqual(self.utl(*line, file), self.ctl(*line))
        self.assertEqual(objects(self.utl("status", file, "-w", "json"))[0]["revision"], member.revision())
        self.assertIn("other", self.utl("export", file))
        for command in ("put k v", "del /b", "compact --rev 3", "convert --to leveldb --data-dir",
                        "rewrite --compression zstd --data-dir"):
            self.assertIn("is a backup file", self.utl(*command.split(), file, status=1))
        self.assertEqual(file.read_bytes(), saved)
        file.write_bytes(saved[:-32])
        self.assertIn("only in the log", run(STRATAUTL, "db", "history", file).stderr)
        file.write_bytes(saved.replace(b"other", b"OTHER"))
        self.assertRegex(self.utl("history", file, status=1), "(?i)sha-?256|checksum")

    def log(self, *arguments):
        return [(one["revision"], one["change"], one["key"])
                for one in objects(self.ctl("history", "-w", "plain", *arguments))]


class OnStrata(Case):
    def test_times_as_people_type_them(self):
        self.serve()
        self.ctl("put", "k", "good")
        good = datetime.datetime.now(datetime.timezone.utc)
        self.ctl("put", "k", "bad")
        # In this zone, midnight comes within a second after `good`.
        zone = f"LOC+{good + datetime.timedelta(seconds=1):%T}"
        cluster.wait("midnight", lambda: (datetime.datetime.now(good.tzinfo) - good).seconds >= 1)
        when = f"23:59:59.{good:%f}"
        self.assertEqual(self.ctl("get", "k", "--at", when, TZ=zone), "k\ngood\n")
        self.assertRegex(self.ctl("undo", "--all", "--to", when, "--dry-run", TZ=zone),
                         f"The state at {TIME} is revision 2\n")
        self.assertIn("before the first write", self.ctl("undo", "--all", "--to", "1h", "--dry-run"))
        self.assertIn("added", self.ctl("history", "--since", "yesterday", "--until", "yesterday", TZ=zone))
        self.assertNotIn("changed", self.ctl("history", "--since", "23:00", "--until", when, TZ=zone))
        self.assertEqual(len(self.log("--since", "1y", "--until", "2200-01-01")), 2)
        self.assertIn("in the future", self.ctl("history", "--since", "2200-01-01", status=1))
        self.assertIn("cannot load the time zone", self.ctl("get", "k", "--at", "9:30", status=1, TZ="No/Where"))
        for line in ("put k v --ttl 6M", "compaction 6M", "history --since=6M"):
            self.assertIn("ambiguous", self.ctl(*line.split(), status=1))
        self.assertEqual(self.ctl("compaction", f"@{good.timestamp():.6f}"), "compacted revision 2\n")
        for again in (f"@{good.timestamp():.6f}", "30d"):
            self.assertIn("no history is older than", self.ctl("compaction", again))

    def test_deadlines_in_the_history(self):
        self.serve()
        for line in ("put a same", "put a same --ttl 12mo", "put b plain", "put c token --ttl 1ms"):
            self.ctl(*line.split())
        cluster.wait("the expiry", lambda: not self.ctl("get", "c"))
        self.assertRegex(self.ctl("history", "c"), rf"expired  c\n.*added    c  \(until {TIME}\)\n$")
        expiry, put = objects(self.ctl("history", "c", "-w", "json"))
        self.assertEqual((expiry["change"], expiry["expired"]), ("deleted", True))
        self.assertEqual(self.ctl("get", "b", "z", "--at", put["time"]), "b\nplain\nc\ntoken\n")
        self.assertEqual(self.ctl("get", "b", "z", "--at", put["deadline"]), "b\nplain\n")
        self.assertRegex(self.ctl("diff", "a", "--since", 2), f"changed a\nDeadline: {TIME}\n")
        self.assertRegex(self.ctl("ttl"), f"^a: expires in .*, at {TIME}\n$")
        self.assertEqual(self.ctl("ttl", "--prefix", "b"), "")

    def test_selects_changes(self):
        self.serve()
        self.write_story()
        text = [(6, "deleted", "/a/text"), (3, "changed", "/a/text"), (2, "added", "/a/text")]
        self.assertEqual(self.log("/a/text"), text)
        self.assertEqual(self.log("/a/text", "--since", "1h", "-n", 2), text[:2])
        self.assertEqual(self.log("/a/"), [])
        self.assertEqual(self.log("--prefix", "/a/", "--since", 3, "--until", 5), [(5, "added", "/a/json")])
        self.assertEqual(len(self.log()), 5)
        self.ctl("compaction", 4)
        done = run(STRATACTL, "--endpoints", self.endpoint, PATIENT, "history", "/a/text", "--since", "1h")
        self.assertRegex(done.stdout, f"^6  {TIME}  -         deleted  /a/text\n3  {TIME}  - +changed  /a/text\n$")
        self.assertRegex(done.stderr, rf"^Note: the changes up to revision 4 \({TIME}\) have been compacted\n{MORE}$")
        for command in ("get /b --at 2", "diff --since 1h", "undo --all --to 1h", "undo --all --to 2",
                        "undo --exact /b --before-deletion"):
            self.assertRegex(self.ctl(*command.split(), status=1), r"begins at revision 4 \(2.*keep set.*--archive")
        for arguments, status, error in [
                (("diff", "--since", "1h"), 1, "has been compacted: the history begins at revision 4"),
                (("diff", "--since", 9), 1, "revision 9 is in the future: the store is at revision 6"),
                (("diff", "/a/"), 1, '"since" not set'),
                (("history", "--since", 6, "--until", 5), 1, "--since is later than --until"),
                (("history", "--since", "soon"), 1, "is not a valid time"),
                (("history", ""), 1, "the key is empty"),
                (("history", "a", "b"), 128, "at most one key"),
                (("history", "-w", "table"), 4, "prints only"),
                (("get", "a", "--at", "1h", "--rev", 5), 128, "either --at or --rev"),
                (("put", "a", "b", "--ttl", "0s"), 1, "must be positive"),
                (("ttl", "missing"), 1, "there is no key missing")]:
            with self.subTest(arguments):
                self.assertIn(error, self.ctl(*arguments, status=status))

    def test_times_before_a_restore_by_etcd_that_skipped_revisions(self):
        """The new revision has no time."""
        root = self.serve().root
        self.ctl("put", "k", "old")
        self.ctl("snapshot", "save", root / "s.db")
        self.check(run(server.ETCDUTL_3_5, "snapshot", "restore", root / "s.db", "--data-dir", root / "restored",
                       "--bump-revision", 1000, "--mark-compacted"), 0)
        self.serve(data_dir=root / "restored")
        self.assertEqual(self.log("k", "--since", "1h"), [(2, "added", "k")])
        self.ctl("put", "k", "new")
        done = run(STRATACTL, "--endpoints", self.endpoint, PATIENT, "history", "k", "--since", "1h")
        self.assertRegex(self.check(done, 0), f"^1003  {TIME}  -         changed  k\n2 +{TIME}  - +added    k\n$")
        self.assertRegex(done.stderr, f"^Note: the changes up to revision 1002 have been compacted\n{MORE}$")
        for command in ("get k --at 1h", "diff --since 1h", "history --until 1h", "undo --all --to 1h"):
            with self.subTest(command):
                error = self.ctl(*command.split(), status=1)
                self.assertIn("The revisions before 1002 have been compacted", error)
                self.assertNotIn("read by revision", error)

    def test_since_does_not_guess_the_times_of_etcd(self):
        etcd = self.serve(server.ETCD_3_5)
        self.write_story()
        self.ctl("compaction", 3)
        etcd.stop()
        self.serve(data_dir=etcd.data_dir)
        self.ctl("put", "/b", "new")
        self.assertIn("the revision at that time is unknown", self.ctl("history", "/b", "--since", "1h", status=1))

    def test_a_printed_time_selects_its_revision(self):
        self.serve()
        self.write_story()
        zone = {"TZ": "XST-5:30"}
        for line, value in zip(self.ctl("history", "/a/text", **zone).splitlines(), ("", "two\n", "one\n")):
            time = line.split("  ")[1]
            self.assertTrue(time.endswith(" +0530"), time)
            self.assertEqual(self.ctl("get", "/a/text", "--print-value-only", "--at", time), value)
            self.assertEqual(self.ctl("get", "/a/text", "--print-value-only", "--at", time[:-6], **zone), value)
        time = objects(self.ctl("history", "/b", "-w", "json"))[0]["time"]
        self.assertEqual(self.ctl("diff", "--since", time, "--keys-only"), "added    /a/json\ndeleted  /a/text\n")
        self.assertIn("to revision 4:", self.ctl("undo", "--all", "--to", time, "--yes"))
        self.assertEqual(self.ctl("diff", "--since", time), "")

    def test_a_directory_reads_like_its_server(self):
        member = self.serve()
        self.write_story()
        self.ctl("put", "/a/session", "x", "--ttl", "1h")
        lines = [("history", "--prefix", "/a/", "-p"), ("history", "/a/text", "--since", "1h", "-w", "json"),
                 ("diff", "--since", 3), ("diff", "--prefix", "/a/", "--since", "1h", "--until", 5, "-w", "json"),
                 ("get", "/a/text", "--at", 3)]
        served = [self.ctl(*line) for line in lines]
        deadline = objects(self.ctl("ttl", "/a/session", "-w", "json"))[0]["deadline"]
        self.check_backup(member, lines)
        for _ in ("running", "stopped"):
            self.assertEqual([self.utl(*line, member.data_dir) for line in lines], served)
            self.assertEqual(objects(self.utl("ttl", "/a/session", member.data_dir, "-w", "json"))[0]["deadline"],
                             deadline)
            if member.process.poll() is None:
                self.assertIn("stop that process",
                              self.utl("put", "k", "v", "--timeout=1ms", member.data_dir, status=1))
                member.stop()
        self.assertRegex(self.utl("history", "/a/text", member.data_dir), r"^REVISION +CHANGE +CREATE REVISION")

    def test_only_its_own_colors_reach_a_terminal(self):
        member = self.serve()
        member.put(b"k\x1b]0;x\x07\n", "\x1b[2J\u009b\r")
        member.put("binary", b"\xff\x1b")

        def on_terminal(*arguments, **variables):
            ours, its = pty.openpty()
            with subprocess.Popen([STRATACTL, "--endpoints", self.endpoint, PATIENT, *arguments], stdout=its,
                                  env=server.clean_environment() | {"TERM": "xterm", "NO_COLOR": ""} | variables):
                os.close(its)
                printed = b""
                with contextlib.suppress(OSError):
                    while data := os.read(ours, 4096):
                        printed += data
            os.close(ours)
            return printed.decode().replace("\r\n", "\n")

        self.assertIn('\x1b[1madded "k\\x1b]0;x\\a\\n"\x1b[m\n\x1b[36m@@ -0,0 +1 @@\x1b[m\n'
                      "\x1b[32m+\\x1b[2J\\u009b\\r\x1b[m\n", on_terminal("history", "-p"))
        self.assertIn("Binary value: 2 bytes", self.ctl("diff", "--since", 1))
        for arguments in (("history",), ("history", "-p"), ("diff", "--since=1"), ("diff", "--since=1", "-w=plain")):
            self.assertRegex(on_terminal(*arguments, NO_COLOR="1"), r"^[ -~\n]+\Z")

    def test_undo_restores_deadlines(self):
        self.serve()
        self.ctl("put", "long", "x", "--ttl", "1h")
        self.ctl("put", "lasting", "x")
        self.ctl("put", "short", "x", "--ttl", "1ms")  # revision 4
        before = objects(self.ctl("ttl", "long", "-w", "json"))[0]["deadline"]
        cluster.wait("the expiry", lambda: self.ctl("get", "short") == "", 60)
        self.ctl("del", "long")
        self.ctl("put", "lasting", "x", "--ttl", "1h")
        report = json.loads(self.ctl("undo", "--all", "--to", 4, "--yes", "-w", "json"))
        self.assertEqual(sorted((one["action"], one["text"]) for one in report["changes"]),
                         [("change", "lasting"), ("create", "long"), ("expired", "short")])
        self.assertEqual(self.ctl("ttl", "lasting"), "no deadline\n")
        after = objects(self.ctl("ttl", "long", "-w", "json"))[0]["deadline"]
        moved = datetime.datetime.fromisoformat(after) - datetime.datetime.fromisoformat(before)
        self.assertLess(abs(moved.total_seconds()), 60)

    def test_undo_reads_deadlines_in_batches(self):
        member = self.serve()
        for first in range(0, 600, 100):
            puts = [{"request_put": {"key": server.encoded(f"k{n:03}")}} for n in range(first, first + 100)]
            member.ask("kv/txn", {"success": puts})
        expiring = ["k000", "k255", "k256", "k599"]
        for key in expiring:
            self.ctl("put", key, "x", "--ttl", "1h")
        revision = member.revision()
        self.ctl("del", "k", "--prefix")
        self.ctl("undo", "--all", "--to", revision, "--yes")
        member_id = int(member.ask("maintenance/status", {})["header"]["member_id"])
        callers = json.loads(member.page(f"/console/clients?member={member_id:x}")[1])["callers"]
        self.assertIn(sum(caller["requests"] for caller in callers), range(10, 300))
        for key in expiring:
            self.assertIn("expires in", self.ctl("ttl", key))
        for key in ("k001", "k257"):
            self.assertEqual(self.ctl("ttl", key), "no deadline\n")

    def test_users_and_permissions(self):
        member = self.serve()
        eve = "eve\x1b[2J"
        for line in ("user add root:pw", "user grant-role root root", f"user add {eve}:pw", "role add a",
                     "role grant-permission a --prefix readwrite /a/", f"user grant-role {eve} a", "auth enable",
                     "--user root:pw put /a/k 1", f"--user {eve}:pw del /a/k", "--user root:pw put /b 1"):
            self.ctl(*line.split())
        self.assertRegex(self.ctl("--user", f"{eve}:pw", "history", "/a/k"),
                         rf'^3  {TIME}  "eve\\x1b\[2J"  deleted  /a/k\n2  {TIME}  root +added    /a/k\n$')
        self.assertEqual(self.log("--user", "root:pw", "--made-by-user", eve), [(3, "deleted", "/a/k")])
        self.assertEqual(len(self.log("--user", "root", "--password", "pw")), 3)
        by_root = self.ctl("--user", f"{eve}:pw", "history", "--prefix", "/a/", "--made-by-user", "root")
        self.assertEqual(by_root.count("\n"), 1)
        for command in (("history", "/b"), ("history",), ("diff", "--since", "1h"), ("ttl", "/b")):
            self.assertIn("permission denied", self.ctl("--user", f"{eve}:pw", *command, status=1))
        member.stop()
        self.assertIn(r'delete "/a/k", by user "eve\x1b[2J"',
                      self.check(run(STRATAUTL, "wal", "dump", "--data-dir", member.data_dir), 0))


class OnEtcd(Case):
    def test_revisions_work_and_times_are_errors(self):
        member = self.serve(server.ETCD_3_5)
        self.write_story()
        self.check_backup(member, [("history", "/a/text", "-p"), ("diff", "--since", 3), ("get", "/a/text", "--at", 2)])
        self.assertEqual(self.ctl("history", "/a/text", "-n", 1), "6  -  -         deleted  /a/text\n")
        self.assertEqual(self.ctl("diff", "/a/text", "--since", 2, "--until", 3),
                         "from revision 2 to revision 3\n\nchanged /a/text\n@@ -1 +1 @@\n-one\n+two\n")
        for *command, advice in [("history", "--since", "1h", "--since takes a revision"),
                                 ("history", "--made-by-user", "root", "cannot select changes by user"),
                                 ("get", "/b", "--at", "1h", "--at takes a revision"),
                                 ("undo", "--all", "--to", "1h", "pass --to REVISION or --archive"),
                                 ("put", "k", "v", "--ttl", "1h", "use a lease"),
                                 ("ttl", "/b", "TTL")]:
            with self.subTest(command):
                error = self.ctl(*command, status=1)
                self.assertIn("etcd", error)
                self.assertIn(advice, error)
        self.assertEqual(self.ctl("get", "k"), "")


class Writing(Case):
    def test_put_and_del(self):
        root = server.scratch("strata-history-")
        self.addCleanup(shutil.rmtree, root)
        data = root / "data"
        self.assertIn("--create", self.utl("put", "a/1", "x", data, status=1))
        self.assertFalse(data.exists())
        self.assertEqual(self.utl("put", "a/1", "x", data, "--create"), "OK\n")
        subprocess.run([STRATAUTL, "db", "put", "a/2", "--ttl", "1h", "--data-dir", data], input=b"\0\xff\n",
                       capture_output=True, check=True)
        self.assertEqual(base64.b64decode(json.loads(self.utl("get", "a/2", data, "-w", "json"))["value"]), b"\0\xff\n")
        self.assertRegex(self.utl("ttl", "a/2", data), f"^expires in .*, at {TIME}\n$")
        self.assertIn("must be positive", self.utl("put", "k", "v", "--ttl", "0s", data, status=1))
        self.assertIn("specify one data directory", self.utl("put", "k", data, status=1))
        self.assertIn("the key is empty", self.utl("del", "", "--prefix", data, status=1))
        self.assertEqual(self.utl("del", "a/", data), "0\n")
        self.assertEqual(json.loads(self.utl("del", "a/", "--prefix", data, "-w", "json")),
                         {"revision": 4, "deleted": 2})
        self.utl("check", data)

    def test_undo(self) -> None:
        root = server.scratch("strata-history-")
        self.addCleanup(shutil.rmtree, root)
        data = root / "data"
        for key, value in (("a", "one"), ("a", "two"), ("ab", "new")):
            self.utl("put", key, value, data, "--create")
        undo = "undo", data, "--to=2"
        self.assertEqual(self.utl(*undo, "--exact=a", "--dry-run", "-p"),
                         "Undo from revision 4 to revision 2:\n  change  a\n@@ -1 +1 @@\n-two\n+one\n1 to write\n")
        self.assertIn("pass --yes", self.utl(*undo, "--all", status=5))
        for wrong in ((), ("--all", "--prefix=a"), ("--all", "-w", "json")):
            self.assertRegex(self.utl(*undo, *wrong, status=128), "needs|remove --all")
        self.assertIn("Restored 2 keys", self.utl(*undo, "--prefix=a", "--yes", "--by=ann"))
        self.assertRegex(self.utl("history", "a", data, "--made-by=ann"), f"^5  {TIME}  - +by ann  changed  a\n$")
        self.assertIn("before the first write", self.utl("undo", data, "--all", "--to=1h", "--dry-run"))
        self.assertEqual(json.loads(self.utl("undo", data, "--all", "--to=1", "-y", "-w", "json"))["changes"],
                         [{"action": "delete", "key": "YQ==", "outcome": "written"}])
        self.utl("put", "jobs/1", "", data)
        self.assertNotIn("Kubernetes", run(STRATAUTL, "db", "history", "jobs/1", data, "--made-by=bob").stderr)

    def test_a_member_of_a_cluster_is_refused(self):
        member = self.enterContext(cluster.Cluster([STRATAD] * 2)).follower()
        member.stop()
        for command in (("put", "k", "v"), ("del", "k")):
            self.assertRegex(self.utl(*command, member.data_dir, status=1), "several members, .* with stratactl")


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
