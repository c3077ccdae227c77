"""`stratactl keep` and `purge`, and the commands that read kept history."""
import base64
import json
import os
import pathlib
import random
import shlex
import subprocess
import sys
import tempfile
import time
import unittest
from typing import Any

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE), str(HERE.parents[1] / "backup/archive"), str(HERE.parents[1] / "replication/postgres")]

from programs import STRATACTL, STRATAD, STRATAUTL, run, server
from undo_support import NAMESPACE, Store, delete_namespace, listed, protobuf_object

import cluster
import harness
import instance
import postgres

SECRET = "Secret-7f3a9c1e5b8d2046"
STORY = [(6, "deleted", "conf/b"), (5, "changed", "conf/a"), (3, "added", "conf/b"), (2, "added", "conf/a")]
BUSY_KINDS = ("csistoragecapacities endpointslices horizontalpodautoscalers jobs minions pods replicasets "
              "services/endpoints volumeattachments").split()


def has_secret(member: server.Server) -> bool:
    """In any file of a stopped member. A short block is stored as it is."""
    return any(path.is_file() and SECRET.encode() in path.read_bytes() for path in member.data_dir.rglob("*"))


class Case(unittest.TestCase):
    maxDiff = None
    member: server.Server  # the one that commands go to

    def serve(self, *flags: str, data_dir: pathlib.Path | None = None, binary: str = STRATAD) -> server.Server:
        self.member = self.enterContext(server.Server(binary, data_dir, flags, level="3.5"))
        return self.member

    def ctl(self, line: str, status: int = 0, answer: str = "") -> str:
        """Standard output, and then standard error."""
        done = subprocess.run([STRATACTL, "--endpoints", self.member.endpoint, "--command-timeout=60s",
                               *shlex.split(line)], input=answer, capture_output=True, text=True, timeout=180,
                              env=server.clean_environment(), check=False)
        self.assertEqual(done.returncode, status, f"{line}: {done.stdout}{done.stderr}\n{self.member.log_tail()}")
        return done.stdout + done.stderr

    def utl(self, line: str, status: int = 0) -> str:
        done = run(STRATAUTL, *shlex.split(line))
        self.assertEqual(done.returncode, status, f"{line}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def objects(self, line: str, status: int = 0) -> list[Any]:
        return [json.loads(each) for each in self.ctl(line + " -w plain", status).splitlines() if each[0] in "[{"]

    def log(self, arguments: str) -> list[tuple[int, str, str]]:
        return [(each["revision"], each["change"], each["key"]) for each in self.objects("history " + arguments)]

    def rules(self) -> dict[str, Any]:
        return {rule["text"]: rule for rule in self.objects("keep list")[0]}

    def compact(self) -> None:
        self.ctl(f"compaction --physical {self.member.revision()}")

    def write_story(self, compact: bool = True) -> None:
        """Revisions 2 to 7. `then` is the time of revision 4."""
        self.ctl("keep set --prefix conf/ --age 1y")
        for key, value in (("conf/a", "old"), ("conf/b", "gone"), ("count", "1")):
            self.member.put(key, value)
        self.then = f"@{time.time():.6f}"
        self.member.put("conf/a", "new")
        self.ctl("del conf/b")
        self.member.put("count", "2")
        if compact:
            self.compact()

    def check_story(self) -> None:
        self.assertEqual(self.log("--prefix conf/ --until 7"), STORY)
        self.assertEqual(self.ctl(f"get conf/ --prefix --at {self.then}"), "conf/a\nold\nconf/b\ngone\n")

    def leak(self) -> None:
        self.member.put("conf/token", SECRET)
        self.member.put("conf/token", "rotated")

    def check_purged(self) -> None:
        self.assertEqual([each["after"]["value"] for each in self.objects("history conf/token -p")], ["rotated"])
        self.assertEqual(self.log("--prefix conf/ --until 7"), STORY)


class PartlyKnown(Case):
    def test_get_prints_the_known_keys_and_fails(self) -> None:
        self.serve()
        self.write_story()
        self.ctl("purge conf/a --yes")
        for keys, at in (("conf/", 4), ("''", self.then)):
            said = self.ctl(f"get {keys} --prefix --at {at}", 1)
            self.assertRegex(said, '(?s)^conf/b\ngone\nNote: .*key "conf/a".*purged.*incomplete')

    def test_a_listed_version_can_be_read_and_restored(self) -> None:
        self.serve()
        self.ctl("put color blue --by ann")
        self.member.put("other", "1")
        self.compact()
        self.ctl("del color --by bob")
        self.assertEqual(self.log("color --made-by ann"), [(2, "added", "color")])
        self.assertEqual(self.log("color --made-by bob"), [(4, "deleted", "color")])
        self.assertIn("Did you mean --made-by bob?", self.ctl("history color --made-by-user bob"))
        self.assertEqual(self.ctl("get color --at 2"), "color\nblue\n")
        self.assertIn("-blue", self.ctl("diff color --since 2"))
        self.ctl("undo --exact color --to 2 --yes")
        self.assertEqual(self.ctl("get color"), "color\nblue\n")
        self.member.stop()
        store = f"--data-dir {self.member.data_dir}"
        self.utl(f"db put color red --by cy {store}")
        self.utl(f"db del color --by cy {store}")
        self.assertRegex(self.utl(f"db history color --made-by cy {store}"), "^7 .*deleted.*\n6 .*changed")
        self.assertIn("Restored 1 key", self.utl(f"db undo --exact color --to 2 --yes {store}"))

    def test_a_kept_range_beyond_the_memory_for_clients_is_refused(self) -> None:
        self.serve("--unsafe-no-fsync", f"--grpc-memory-bytes={16 << 20}")
        self.ctl("keep set --prefix a/ --age 1y")
        for number in range(20):
            self.ctl(f"put a/{number}", answer="x" * 1_000_000)
        self.ctl("del a/ --prefix")
        self.compact()
        self.assertIn("response is too large", self.ctl("get a/ --prefix --at 21", 1))
        self.assertEqual(self.ctl("get a/ --prefix --at 21 --keys-only").count("a/"), 20)
        self.assertEqual(len(self.objects("history --prefix a/ -p")), 40)

    def test_textconv_gets_a_private_file_that_not_even_a_kill_leaves(self) -> None:
        self.serve()
        self.member.put("a", SECRET)
        self.assertIn("+regular file 600", self.ctl("history a -p --textconv 'stat -c \"%F %a\"'"))
        path = self.ctl("history a -p --textconv 'kill -9 $PPID; echo >&2'", -9).split()[-1]
        self.assertIn("strata-value", path)
        cluster.wait("the file's removal", lambda: not os.path.exists(path))


class Rules(Case):
    def test_set_list_and_remove(self) -> None:
        self.serve()
        self.assertEqual(self.rules(), {})
        self.write_story()
        self.assertRegex(self.ctl("keep list"), r"\nconf/ +365d +\d+ B +1.1 GB +2 +20.* \(revision 1\) +ok\n$")
        before = self.rules()
        for line, loss in (("set --prefix conf/ --age 1d", "replaced or deleted more than 1d ago"),
                           ("set --prefix conf/ --age 2y --max-bytes 1MB", "the oldest versions beyond 1.0 MB"),
                           ("set --prefix conf/a --age 0", '"conf/a", this discards all kept versions'),
                           ("remove --prefix conf/", "now has 2 versions")):
            self.assertIn(loss, self.ctl("keep " + line, status=5, answer="n\n"))
        self.assertIn("pass --yes", self.ctl("keep remove --prefix conf/", status=5))
        self.assertEqual(self.rules(), before)
        self.ctl("keep set --prefix conf/ --age forever")
        self.assertIsNone(self.rules()["conf/"]["age_seconds"])
        self.check_story()
        self.ctl("keep set --prefix conf/a --age 0", answer="y\n")
        self.assertEqual(self.log("--prefix conf/"), [STORY[0], STORY[2]])
        self.assertIn('will follow the rule for "conf/"', self.ctl("keep remove --prefix conf/a --yes"))
        self.ctl("keep remove --prefix conf/ --yes")
        self.assertEqual((self.rules(), self.log("--prefix conf/")), ({}, []))

    def test_it_says_how_much_goes_and_a_wider_rule_loses_nothing(self) -> None:
        self.serve()
        self.write_story()
        for line, amount in (("set --prefix conf/a --age 0", "(now 1 version)"),
                             ("set --prefix conf/ --age 1d", "(now 0 versions)"),
                             ("set --prefix conf/ --age 1ms", "(now 2 versions)"),
                             ("set --prefix conf/ --age 1y --max-bytes 10", "(now up to about")):
            self.assertIn(amount, self.ctl("keep " + line, status=5))
        self.ctl("keep set --all --age 2y")
        self.assertNotIn("discards", self.ctl("keep remove --prefix conf/ --yes"))
        self.check_story()

    def test_usage_shows_what_fills_a_rule(self) -> None:
        self.serve()
        self.ctl("keep set --prefix app/ --age 1y --max-bytes 1MB")
        for seed in range(42):
            self.member.put("app/logs/last" if seed < 31 else "app/conf", random.Random(seed).randbytes(10_500))
        self.compact()
        self.assertRegex(self.ctl("usage"),
                         r"(?s)\napp/ +app/logs/ +~3\d\d kB +3\d%.*\napp/ +app/conf +~1\d\d kB +1\d%")

    def test_the_oldest_version_can_be_read_by_its_time(self) -> None:
        self.serve()
        self.write_story()
        self.ctl("keep remove --prefix conf/ -y")
        self.member.put("steady", "v")
        then = f"@{time.time():.6f}"
        self.member.put("count", "3")
        self.compact()
        self.assertEqual(self.ctl(f"get steady --at {then}"), "steady\nv\n")
        self.assertIn("compacted", self.ctl(f"get steady --at {self.then}", 1))

    def test_bad_arguments(self) -> None:
        self.serve()
        for line, status, error in (("keep set --prefix a", 1, '"age" not set'),
                                    ("keep set --prefix a --age 6M", 1, "ambiguous"),
                                    ("keep set --prefix a --age 30", 1, "expected an age"),
                                    ("keep set --prefix '' --age 1d", 128, "--all selects"),
                                    ("keep set --prefix a --kubernetes --age 1d", 128, "name one prefix"),
                                    ("keep set --prefix a --etcd-prefix /k --age 1d", 128, "needs --kubernetes"),
                                    ("keep remove --prefix a", 1, "there is no rule"),
                                    ("purge '' --prefix --yes", 128, "not empty"), ("purge a ''", 128, "not empty"),
                                    ("keep set --prefix a --age 0 --max-bytes 1MB", 128, "no budget"),
                                    ("history --contains ''", 1, "is empty"),
                                    ("history --contains-file /", 1, "Is a directory")):
            self.assertIn(error, self.ctl(line, status))

    def test_the_preset_takes_another_prefix(self) -> None:
        self.serve()
        self.assertRegex(self.ctl("keep set --kubernetes --etcd-prefix k --age 1d"), '"/k/": keep 1d, .*\n$')
        self.assertEqual({prefix: rule["age_seconds"] for prefix, rule in self.rules().items()},
                         {"/k/": 86400, "/k/events/": 0, "/k/leases/": 0, "/k/masterleases/": 0,
                          "/k/peerserverleases/": 0, "/k/secrets/": 0} | {f"/k/{kind}/": 86400 for kind in BUSY_KINDS})
        self.ctl("keep remove --kubernetes --etcd-prefix /k/ --yes")
        self.assertEqual(self.rules(), {})

    def test_the_preset_over_that_of_1_2_discards_nothing(self) -> None:
        self.serve()
        for kind in "events", "leases", "masterleases", "peerserverleases":
            self.ctl(f"keep set --prefix /registry/{kind}/ --age 0")
        self.ctl("keep set --prefix /registry/ --age 30d --max-bytes 1MB")
        own = {"/registry/secrets/": 30, "/registry/events/": 1, "/registry/services/": 90, "/registry/jobs/": 0}
        for prefix, days in own.items():
            self.ctl(f"keep set --prefix {prefix} --age {days}d -y")
        for seed in range(30):
            self.member.put("/registry/minions/a", random.Random(seed).randbytes(20_000))
        self.compact()
        for flags, total in ("--max-bytes 1MB", 1), ("", 1), ("--max-bytes 2MB", 2), ("--max-bytes 9MB", 9):
            self.assertIn(f"at most {total}.0 MB in total", self.ctl(f"keep set --kubernetes --age 30d {flags}"))
            rules = self.rules()
            self.assertEqual({prefix: rules.pop(prefix)["age_seconds"] // 86400 for prefix in own}, own)
            self.assertEqual(sum(rule["max_bytes"] for rule in rules.values() if rule["age_seconds"]), total * 10**6)
            self.assertEqual([rule for rule in rules.values() if rule["bytes"] > rule["max_bytes"]], [])
            self.assertEqual(rules["/registry/minions/"]["versions"], 29)
        for flags in "--age 29d", "--age 30d --max-bytes 8MB":
            self.assertIn("discards", self.ctl(f"keep set --kubernetes {flags}", 5, "n\n"))

    def test_a_rule_that_takes_over_the_budget_of_the_preset_is_the_users(self) -> None:
        self.serve()
        self.ctl("keep set --kubernetes --age 1d")
        share = self.rules()["/registry/pods/"]["max_bytes"]
        self.ctl("keep set --prefix /registry/pods/ --age 2d")
        self.assertIn('Your rule for "/registry/pods/" stays', self.ctl("keep set --kubernetes --age 1d"))
        pods = self.rules()["/registry/pods/"]
        self.assertEqual((pods["age_seconds"], pods["max_bytes"]), (2 * 86400, share + 1))

    def test_the_preset_keeps_secrets_until_told_not_to(self) -> None:
        self.serve()
        for flags, kept in ("", False), ("--with-secrets", True), ("", True), ("--with-secrets=false -y", False):
            self.assertEqual("will lack Secrets" in self.ctl(f"keep set --kubernetes --age 1d {flags}"), not kept)
            self.assertEqual(self.rules()["/registry/secrets/"]["age_seconds"], 86400 * kept)

    def test_heartbeats_do_not_push_out_an_edit(self) -> None:
        self.serve()
        self.ctl("keep set --kubernetes --age 30d --max-bytes 100kB")
        for value in "good", "bad":
            self.member.put("/registry/deployments/shop/web", value)
        for seed in range(60):
            self.member.put(f"/registry/{BUSY_KINDS[seed % 9]}/a", random.Random(seed).randbytes(5000))
        self.compact()
        cluster.wait("the trim", lambda: sum(rule["bytes"] for rule in self.rules().values()) <= 100_000)
        self.assertFalse(self.rules()["/registry/"]["cut_short"])
        self.assertIn("good", self.ctl("get /registry/deployments/shop/web --at 2"))

    def test_a_budget_cuts_a_rule_short(self) -> None:
        self.serve()
        self.ctl("keep set --all --age 1y --max-bytes 100KB")
        for seed in range(20):
            self.member.put("large", random.Random(seed).randbytes(20_000))
        self.compact()
        cluster.wait("the trim", lambda: self.rules()[""]["bytes"] <= 100_000)
        self.assertIn("cut short", self.ctl("keep list"))
        self.assertEqual(harness.metrics(self.member)["strata_kept_rules_cut_short"], 1)
        self.assertRegex(self.ctl("get large --at 2", 1), r"begins at revision \d+ \(20.*reaches no further")
        self.member.stop()
        self.utl(f"db check --data-dir {self.member.data_dir}")  # its blocks fill several pages

    def test_the_audit_log_has_rules_and_purges_but_no_reads(self) -> None:
        path = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "audit.log"
        self.serve(f"--audit-log={path}")
        for line in ("keep set --prefix conf/ --age 1s", f"put {SECRET} v", f"history {SECRET}", f"purge {SECRET} -y"):
            self.ctl(line)
        self.member.stop()
        self.assertRegex(path.read_text(), 'SetRule.*"prefix":"conf/","age_nanos":1000000000.*\n.*Keep.Purge')
        self.assertEqual(path.read_text().count(SECRET), 1)

    def test_permissions(self) -> None:
        self.serve()
        self.write_story()
        for line in ("user add root:pw", "user grant-role root root", "user add ann:pw", "role add a",
                     "role grant-permission a readwrite conf/a", "user grant-role ann a", "auth enable"):
            self.ctl(line)
        for line in ("keep list", "keep set --prefix conf/a --age 2y", "keep remove --prefix conf/ -y",
                     "purge conf/a -y",
                     "get conf/b --at 4", "get conf/a conf/c --at 4", "history conf/b", "diff conf/b --since 4"):
            self.assertIn("permission denied", self.ctl("--user ann:pw " + line, 1))
        self.assertIn("pass --user", self.ctl("keep list", 1))
        self.assertEqual(self.ctl("--user ann:pw get conf/a --at 4"), "conf/a\nold\n")
        self.assertIn("Restored 1 key", self.ctl("--user ann:pw undo --exact conf/a --to 4 -y"))
        for line in ("put count 3", "put other 1", "compaction --physical 10", "purge conf/b -y"):
            self.ctl("--user root:pw " + line)
        self.assertRegex(self.ctl("--user ann:pw history conf/a"), "^8  20.* ann +changed  conf/a\n5 ")
        self.assertRegex(self.ctl("--user root:pw history count"), "^9  20.* root +changed  count\nNote: ")


class Reads(Case):
    def test_a_partly_covered_range(self) -> None:
        self.serve()
        self.write_story()
        self.check_story()
        self.assertEqual(self.log(""), STORY)
        self.assertEqual(self.log(f"--since {self.then}"), STORY[:2])
        self.assertIn("-old\n+new\n", self.ctl("history conf/a -p"))
        self.assertIn("The previous value is unknown", self.ctl("history count -p"))
        self.assertEqual(self.ctl("get conf/a --at 4 --stream"), "conf/a\nold\n")
        rest = 'the history of the keys from "conf0" begins at revision 7'
        self.assertIn(rest, self.ctl("history"))
        self.assertRegex(self.ctl("diff --since 4 --keys-only"), f"^changed  conf/a\ndeleted  conf/b\n.*\nNote: {rest}")
        self.assertIn(rest, self.ctl("get conf/ --from-key --at 4", 1))
        for line in ("get count --at 4", "get conf/a --rev 4", "diff count --since 4",
                     "undo --exact count --to 4 -y"):
            self.assertIn("has been compacted", self.ctl(line, 1))

        self.ctl("undo --exact conf/b --before-deletion -y")
        (report,) = self.objects(f"undo --all --to {self.then} -y --plan {self.member.root}/plan", 7)
        self.ctl(f"undo --resume {self.member.root}/plan", 7)
        self.assertCountEqual(listed(report), [("change", "conf/a"), ("unknown", r"\x00"), ("unknown", "conf0")])
        self.assertEqual(Store(self.member).values(), {"conf/a": "old", "conf/b": "gone", "count": "2"})

    def test_a_namespace_comes_back_without_its_secrets(self) -> None:
        store = Store(self.serve())
        self.ctl("keep set --kubernetes --age 30d")
        pod, secret = "/registry/pods/shop/web", "/registry/secrets/shop/key"
        store.put_all({NAMESPACE: protobuf_object("ns", ""), pod: protobuf_object("p"), secret: protobuf_object("s")})
        delete_namespace(store, pod, secret)
        store.put("later", "1")
        self.compact()
        (report,) = self.objects("undo --namespace shop --before-deletion -y", 7)
        self.assertCountEqual(listed(report), [("create", NAMESPACE), ("create", pod),
                                               ("unknown", "/registry/secrets/shop/")])

    def test_an_archive_has_the_kept_history_of_its_first_base(self) -> None:
        first = self.serve()
        self.write_story()
        first.stop()
        archive = self.enterContext(harness.Destination())
        harness.wait_archived(self.serve(*archive.flags(), data_dir=first.data_dir))
        self.ctl("keep remove --prefix conf/ -y")
        undo = f"undo --archive {archive.url} --dry-run "
        for point in ("--to 4", f"--to {self.then}"):
            (report,) = self.objects(f"{undo} --prefix conf/ --exact count {point}")
            self.assertCountEqual(listed(report), [("change", "conf/a"), ("create", "conf/b"), ("unknown", "count")])
        self.assertIn("create  conf/b", self.ctl(undo + "--exact conf/b --before-deletion"))
        self.assertIn("in the archive, the history of", self.ctl(undo + "--exact count --to 4", 1))

    def test_a_directory(self) -> None:
        directory = self.serve().data_dir
        self.write_story()
        where = f" --data-dir {directory}"
        stored = self.utl("db history conf/b" + where)
        self.assertRegex(stored, r"\n3.0 +put .* gone\n6.0 +delete")
        self.member.stop()
        self.assertEqual(self.utl("db history conf/b" + where), stored)
        self.assertRegex(self.utl("db history conf/a" + where), r"VALUE\n2.0 .* old\n5.0 .* new\n$")
        self.assertEqual(self.utl(f"db get conf/a --at {self.then}" + where), "conf/a\nold\n")
        self.assertIn("-old\n+new\n", self.utl("db history -p" + where))
        self.assertIn("-gone\n", self.utl("db diff --since 4" + where))
        self.utl("db check" + where)
        rows = [json.loads(line) for line in self.utl("db dump --bucket strataKept -w json" + where).splitlines()]
        self.assertIn('"conf/" for 8760h', rows[0]["meaning"])
        self.assertRegex(rows[-1]["meaning"], r'versions up to "conf/b": \d from revision')

        # A page that etcd has written has no checksum, so only that of the row shows the damage.
        self.assertEqual(run(server.ETCDUTL_3_5, "defrag", "--data-dir", directory).returncode, 0)
        self.utl("db check" + where)
        file, block = directory / "member/snap/db", base64.b64decode(rows[-1]["value"])
        file.write_bytes(file.read_bytes().replace(block, block[:-1] + bytes([block[-1] ^ 1])))
        for command in ("db check", "db history conf/b"):
            self.assertIn("kept history has an invalid row", self.utl(command + where, 1))


class Purge(Case):
    def test_one_key_is_forgotten_and_an_undo_leaves_it(self) -> None:
        self.serve()
        self.write_story()
        self.leak()
        self.compact()
        self.assertRegex(self.ctl("erase", 1), "Not reached: kept history .*purge")
        self.ctl("purge conf/token", 5)
        self.assertIn(SECRET, self.ctl("get conf/token --at 8"))
        self.assertRegex(self.ctl("purge conf/token", answer="y\n"), "(?s)from all members.*replacing the log")
        self.check_purged()
        self.assertIn("its past was purged", self.ctl("get conf/token --at 8", 1))
        self.assertRegex(self.ctl("diff --prefix conf/ --since 4 --keys-only"), "conf/b\nNote: .*conf/token.*purged\n$")
        for keys in ("--prefix conf/", "--exact conf/token"):
            self.assertRegex(self.ctl(f"undo {keys} --to 4 -y", 7), "skip +conf/token .*purged")
        self.assertEqual(self.ctl("get conf/ --prefix --print-value-only"), "old\ngone\nrotated\n")
        self.member.stop()
        self.assertFalse(has_secret(self.member))

    def test_it_counts_and_suggests_what_may_be_meant(self) -> None:
        self.serve()
        for key in "/registry/configmaps/shop/app", "/registry/configmaps/shop/app", "users/17/mail", "fresh":
            self.member.put(key, "v")
        self.ctl("del users/17/mail")
        for words, hint in (("/registry/configmap/shop/app", "mean /registry/configmaps/shop/app"),
                            ("shop/app", "mean /registry/configmaps/shop/app"), ("users/17/", "mean --prefix"),
                            ("user/17/ --prefix", "mean --prefix users/17/"), ("fresh", "overwrite it first")):
            self.assertRegex(self.ctl(f"purge {words} -y", int(words == "users/17/")),
                             f"(?s)^Found nothing.*Warning: .*no past versions.*{hint}")
        self.assertIn("Removed 2 versions of 2 keys.", self.ctl("purge --prefix /registry/ users/ -y"))

    def test_a_search_finds_the_other_copies(self) -> None:
        self.serve()
        for key in "unchanged", "replaced", "count":
            self.member.put(key, f"url={SECRET};" * (key != "count"))
        self.compact()
        self.ctl("del replaced")
        self.leak()
        self.assertEqual(self.log(f"--contains {SECRET}"),
                         [(6, "added", "conf/token"), (3, "added", "replaced"), (2, "added", "unchanged")])
        self.assertEqual(self.log(f"replaced --contains {SECRET}"), [(3, "added", "replaced")])
        self.assertEqual(self.ctl("history --contains-file -", answer=f"\ufeff{SECRET}\r\n"),
                         self.ctl(f"history --contains {SECRET}"))
        self.member.put("pem", "key: |\n  BEGIN\n  END\n")
        self.assertIn("pem", self.ctl("history --contains-file -", answer="BEGIN\r\nEND\r\n"))

    def test_at_the_quota(self) -> None:
        self.serve("--quota-backend-bytes=200000")
        self.member.put(SECRET, "v" * 150_000)
        self.ctl(f"put more {'v' * 100_000}", 1)
        self.ctl(f"del {SECRET}")
        self.assertRegex(self.ctl(f"purge {SECRET} -y", 1), "(?s)Removed 1 version.*names of the last deleted keys")
        self.ctl("alarm disarm")
        self.ctl(f"purge {SECRET} -y")
        self.member.stop()
        self.assertFalse(has_secret(self.member))

    def test_the_archive_stays_readable_after_an_outage_and_a_crash(self) -> None:
        for outage in False, True:
            archive = self.enterContext(harness.Destination())
            self.serve(*archive.flags())
            self.write_story(compact=False)
            self.leak()
            harness.wait_archived(self.member)
            if outage:
                archive.go_away()
            result = json.loads(self.ctl("purge conf/token -y -w json", 1).splitlines()[0])
            self.member.kill()
            self.assertEqual([each["kind"] for each in result["remnants"]], ["log"] * outage + ["archive"])
            if outage:
                archive.come_back()
            self.member.start()
            self.member.put("count", "3")
            harness.wait_archived(self.member)
            self.assertEqual(self.ctl(f"get conf/a --at 4 --archive {archive.url}"), "conf/a\nold\n")
            self.assertIn("its past was purged", self.ctl(f"get conf/token --at 8 --archive {archive.url}", 1))
        self.member.stop()
        self.assertIn("has an archive", self.utl(f"db purge count -y {self.member.data_dir}", 1))

    def test_on_a_directory(self) -> None:
        directory = self.serve().data_dir
        self.leak()
        self.member.stop()
        self.utl(f"db keep set --prefix conf/ --age 1y {directory}")
        self.assertRegex(self.utl(f"db keep list {directory}"), "conf/ +365d")
        self.utl(f"db purge conf/token {directory}", 5)
        self.assertIn("Removed 1 version", self.utl(f"db purge conf/token other -y --data-dir {directory}"))
        self.assertFalse(has_secret(self.member))
        self.assertNotIn("1970", self.utl(f"db keep list {directory}"))
        self.utl(f"db keep remove --prefix conf/ -y {directory}")
        self.assertEqual(self.utl(f"db keep list -w json {directory}"), "[]\n")

    def test_a_second_purge_does_not_wait_for_the_batch_interval(self) -> None:
        self.serve("--backend-batch-interval=1h")
        for line in ("put a 1", "put b 1", "put b 2", "purge a -y", "purge b -y"):
            self.ctl(line)
        self.assertEqual([revision for revision, _, _ in self.log("b")], [4])

    def test_more_purged_keys_than_one_call_lists(self) -> None:
        Store(self.serve()).put_all({f"k/{number}": "v" for number in range(4100)})
        self.ctl("purge k/ --prefix -y")
        self.assertEqual(self.ctl("history").count("its past was purged"), 4100)
        self.member.stop()
        self.utl(f"db check --data-dir {self.member.data_dir}")

    def test_other_keys_keep_their_history_without_a_rule(self) -> None:
        self.serve()
        for line in ("put a 1", f"put user/{SECRET} v", "put a 2", "del user/ --prefix", "purge user/ --prefix -y"):
            self.ctl(line)
        self.assertEqual(self.log("--until 5"), [(4, "changed", "a"), (2, "added", "a")])
        self.ctl("undo --all --to 3 -y")
        self.assertEqual(Store(self.member).values(), {"a": "1"})
        self.member.stop()
        self.assertFalse(has_secret(self.member))


class Copies(Case):
    def test_a_member_that_was_down_and_one_that_joins(self) -> None:
        members = self.enterContext(cluster.Cluster([STRATAD] * 3, [cluster.STEADY], level="3.5"))
        self.member, down = members.leader(), members.follower()
        self.write_story()
        self.leak()
        self.compact()
        members.check_equal()
        down.stop()
        self.assertIn(f"Not reached: {down.name}", self.ctl("purge conf/token -y --command-timeout=10s", 1))
        self.assertTrue(has_secret(down))
        down.start()
        members.promote(members.add(STRATAD))  # by a snapshot, because the purge has dropped the log
        self.member.put("count", "3")  # a new member has no hash at the compacted revision
        members.check_equal()
        for self.member in members.members:
            self.check_purged()
        self.ctl("purge conf/token -y")
        for member in members.members:
            member.kill()
            self.assertFalse(has_secret(member), member.name)

    def test_postgresql(self) -> None:
        url = instance.url_of(self.enterContext(postgres.Postgres()))
        first, second = (self.enterContext(instance.Instance(STRATAD, url, "kept", name)) for name in "ab")
        self.member = first
        self.write_story()
        self.member = second
        self.check_story()
        self.leak()
        self.assertIn("Not reached: ", self.ctl("purge conf/token -y", 1))
        for self.member in (first, second, self.enterContext(instance.Instance(STRATAD, url, "kept", "c"))):
            self.check_purged()

    def test_restores_and_a_promotion(self) -> None:
        archive = self.enterContext(harness.Destination())
        primary = self.serve(*archive.flags())
        harness.wait_archived(primary)
        self.write_story(compact=False)
        self.ctl("compaction --physical 5")  # the jump compacts the rest
        self.ctl(f"snapshot save {primary.root}/s.db")
        harness.wait_archived(primary)
        primary.stop()
        for number, line in enumerate((f"snapshot restore {primary.root}/s.db",
                                       f"snapshot restore {primary.root}/s.db --bump-revision 1000 --mark-compacted",
                                       f"archive restore {archive.url}")):
            with self.subTest(line):
                self.utl(f"{line} --data-dir {primary.root}/{number}")
                self.utl(f"db check --data-dir {primary.root}/{number}")
                self.serve(data_dir=primary.root / str(number))
                self.check_story()
                self.assertEqual(self.log("--prefix conf/ --since 1h"), STORY)
                self.ctl("get count --at 6")
        self.serve(f"--standby-of={archive.url}")
        self.ctl("standby promote")
        self.ctl("get count --at 6")
        self.check_story()
        self.assertIn("Restored 2 keys", self.ctl(f"undo --prefix conf/ --to {self.then} -y"))


class WithEtcd(Case):
    def test_refused_while_etcd_is_a_member(self) -> None:
        ours, etcd = self.enterContext(cluster.Cluster([STRATAD, server.ETCD_3_5], level="3.5")).members
        for self.member, error in ((etcd, "it is etcd"), (ours, "ignores rules and purges")):
            for line in ("keep set --prefix conf/ --age 1y", "purge a -y"):
                self.assertIn(error, self.ctl(line, 1))
        self.assertEqual(self.rules(), {})

    def test_a_member_that_was_etcd_adopts_the_rules(self) -> None:
        members = self.enterContext(cluster.Cluster([STRATAD, STRATAD, server.ETCD_3_5], level="3.5"))
        self.member, _, old = members.members
        self.ctl("keep set --prefix conf/ --age 1y", 1)
        old.stop()
        members.leader()
        self.write_story()
        old.start()
        self.member.put("count", "3")
        members.check_equal()
        old.become(STRATAD)
        self.member = old
        self.assertTrue(cluster.wait("the rule", self.rules)["conf/"]["gap"])
        self.assertIn("adopted the other members' rules", old.log())

    def test_the_way_back_does_not_end_in_nospace(self) -> None:
        quota = "--quota-backend-bytes=2000000"
        directory = self.serve(quota).data_dir
        self.ctl("keep set --all --age 1y")
        for seed in range(12):
            self.member.put("large", random.Random(seed).randbytes(200_000))
            self.compact()
        self.assertLess(harness.metrics(self.member)["strata_quota_used_bytes"], 500_000)
        self.assertIn("of this quota", self.ctl("keep list"))
        self.leak()
        self.member.put("large", "small")
        self.ctl("purge conf/token -y")
        self.ctl("keep remove --all -y")  # the steps of docs/keep.md
        self.compact()
        self.ctl("erase")
        self.member.stop()
        self.serve(quota, data_dir=directory, binary=server.ETCD_3_5).put("large", "v" * 500_000)

    def test_a_listed_version_can_be_restored(self) -> None:
        self.serve(binary=server.ETCD_3_5)
        self.member.put("color", "blue")
        self.member.put("other", "1")
        self.compact()
        self.ctl("del color")
        self.assertEqual(self.ctl("get color --at 2"), "color\nblue\n")
        self.assertIn("Restored 1 key", self.ctl("undo --exact color --to 2 --yes"))

    def test_a_compaction_by_etcd_is_a_gap(self) -> None:
        directory = self.serve().data_dir
        self.write_story()
        self.member.stop()
        self.serve(data_dir=directory, binary=server.ETCD_3_5)
        for value in ("lost", "last"):
            self.member.put("conf/a", value)
        self.compact()
        self.member.stop()
        self.serve(data_dir=directory)
        self.assertRegex(self.ctl("keep list"), r"revision 9\)? +gap\n")
        self.assertEqual(harness.metrics(self.member)["strata_kept_rules_with_gap"], 1)
        self.assertEqual(self.ctl("get conf/a --at 4"), "conf/a\nold\n")
        self.assertEqual(self.log("conf/a"), [(9, "changed", "conf/a"), (2, "added", "conf/a")])
        for line in ("diff conf/a --since 4", "undo --exact conf/a --to 2 --dry-run -p"):
            self.assertRegex(self.ctl(line), r"\n[-+]old\n")
        for line in ("get conf/a --at 8", "diff conf/a --since 8", "undo --prefix conf/ --to 4 -y"):
            self.assertIn("lost to a compaction by etcd", self.ctl(line, 1))


if __name__ == "__main__":
    unittest.main(warnings="ignore")
