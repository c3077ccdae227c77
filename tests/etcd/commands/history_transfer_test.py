"""stratautl db export --history and db import --history."""
import json
import os
import pathlib
import random
import shlex
import subprocess
import tempfile
import unittest
from typing import Any

from programs import STRATACTL, STRATAD, STRATAUTL, run, start_member

KEYS = "a/1", "a/2", "b/1", "b/2", "c"
HEADER = "key,value,time,author,deleted\n"


class TransferTest(unittest.TestCase):
    maxDiff = None

    def load(self, content: str, flags: str = "", error: str = "", says: str = "",
             zone: str = "UTC") -> pathlib.Path:
        store = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "store"
        done = subprocess.run([STRATAUTL, "db", "import", "--history", "-", store, *shlex.split(flags)], input=content,
                              text=True, capture_output=True, check=False, env=os.environ | {"TZ": zone})
        self.assertEqual(done.returncode, bool(error), done.stderr)
        self.assertRegex(done.stderr, error or says or "^")
        self.assertEqual(list(store.parent.iterdir()), [] if error else [store])
        return store

    def export(self, store: pathlib.Path) -> str:
        done = run(STRATAUTL, "db", "export", "--history", store)
        self.assertEqual(done.returncode, 0, done.stderr)
        return str(done.stdout)

    def rows(self, store: pathlib.Path) -> list[Any]:
        return [json.loads(line) for line in self.export(store).splitlines()[1:-1]]

    def utl(self, store: pathlib.Path, *words: object) -> str:
        done = run(STRATAUTL, "db", *words, "--data-dir", store)
        self.assertEqual(done.returncode, 0, done.stderr)
        return str(done.stdout)

    def rules(self, store: pathlib.Path) -> list[Any]:
        return [(rule["prefix"], rule["age_seconds"], rule["max_bytes"])
                for rule in json.loads(self.utl(store, "keep", "list", "-w", "json"))]

    def check_round_trip(self, seed: int, events: dict[int, str]) -> None:
        member, choose = start_member(STRATAD, "3.5"), random.Random(seed).choice
        self.addCleanup(member.close)

        def ctl(line: str) -> str:
            return subprocess.check_output([STRATACTL, "--endpoints", member.endpoint, "--command-timeout=60s",
                                            *line.split()], text=True, stderr=subprocess.DEVNULL)

        times = {"2001-01-01T00:00:00Z"}
        for step in range(24):
            key = choose(KEYS)
            ctl(f"put {key} {step % 3} " + choose(["", "--by ann", "--ttl 9d"]) if step % 4 < 3
                else f"del {key[0]} --prefix --by bob")
            last = json.loads(ctl("history -n 1 -w json"))
            times.add(last["time"])
            if step in events:
                ctl(events[step].format(last["revision"]))
        copy = self.load(self.export(member.data_dir))
        self.assertEqual(run(STRATAUTL, "db", "check", "--data-dir", copy).returncode, 0)
        for time in sorted(times):
            for key in KEYS:
                old, new = (run(STRATAUTL, "db", "get", key, store, "--at", time) for store in (member.data_dir, copy))
                self.assertEqual((new.returncode, new.stdout), (old.returncode, old.stdout),
                                 f"{key} at {time}: {old.stderr}{new.stderr}{self.export(member.data_dir)}")
        old_rows, new_rows = ([row | {"revision": 0} for row in self.rows(store)] for store in (member.data_dir, copy))
        self.assertEqual(new_rows, old_rows)
        self.assertEqual(self.rules(copy), self.rules(member.data_dir))

    def test_a_whole_history(self) -> None:
        self.check_round_trip(1, {})

    def test_a_compacted_history(self) -> None:
        self.check_round_trip(2, {11: "compaction {} --physical"})

    def test_rules_and_a_purge(self) -> None:
        for seed in 3, 4:
            self.check_round_trip(seed, {0: "keep set --prefix a/ --age 1y", 7: "compaction {} --physical",
                                         8: "keep set --prefix b/ --age 1y", 15: "compaction {} --physical",
                                         18: "purge a/1 b/1 b/2 -y"})

    def test_a_copy_has_the_rules_of_its_source_and_no_others(self) -> None:
        source = self.load(HEADER + "".join(f"{key},{i},{1700000000 + i},ann,\n"
                                            for i, key in enumerate(["conf/a", "conf/hits", "other", "secret"] * 3)))
        for step in ("keep set --prefix conf/ --age forever", "keep set --prefix conf/hits --age 0 -y",
                     "compact --rev 5", "purge secret -y"):
            self.utl(source, *step.split())
        copy = self.load(self.export(source), says="^$")
        self.assertEqual(self.rules(copy), self.rules(source))
        for store in source, copy:
            self.assertEqual([row["key"] for row in self.rows(store) if "key" in row].count("conf/hits"), 3)
            self.utl(store, "put", "last", "")
            self.utl(store, "compact", "--rev", self.rows(store)[-1]["revision"])
            self.assertEqual(sorted(row["key"] for row in self.rows(store) if "key" in row),
                             ["conf/a"] * 3 + ["conf/hits", "last", "other", "secret"])

    def test_rules_travel_exactly(self) -> None:
        rules = [{"prefix": "", "age_nanos": str(2**63 - 1), "max_bytes": str(2**63 - 1)},
                 {"prefix": "a/", "age_nanos": "1500000001", "max_bytes": str(2**64 - 1)},
                 {"prefix_base64": "/wA=", "age_nanos": "0", "max_bytes": "0"}]

        def export_of(rules: object) -> str:
            return json.dumps({"strata_history": 1, "rules": rules}) + '\n{"changes":0}'

        def rules_in(export: str) -> Any:
            return json.loads(export.splitlines()[0])["rules"]

        store = self.load(export_of(rules))
        self.assertEqual(rules_in(self.export(store)), rules)
        self.assertEqual(rules_in(self.utl(store, "export", "--history", "--prefix", "a/b")), rules[:2])
        moved = self.load(export_of(rules[:2]), "--key-prefix p/")
        self.assertEqual([rule["prefix"] for rule in rules_in(self.export(moved))], ["p/", "p/a/"])
        for wrong in 7, [7], [{"prefix": "a"}], [rules[1] | {"age_nanos": "-1"}]:
            self.load(export_of(wrong), error="line 1: the rules")
        self.load('{"strata_history":1}\n{"changes":0}', says="carries no rules")
        self.load('{"strata_history":1,"purged_revision":-1}\n{"changes":0}', error="line 1: the purged_revision")

    def test_a_rule_that_is_younger_than_a_compaction_begins_there(self) -> None:
        source = self.load(HEADER + "".join(f"a,{i},{1700000000 + i},ann,\n" for i in range(4)))
        for step in "compact --rev 4", "keep set --prefix a --age forever":
            self.utl(source, *step.split())
        copy = self.load(self.export(source))
        self.assertEqual(self.rules(copy), self.rules(source))
        self.assertEqual(self.utl(copy, "get", "a", "--at", "@1700000002"), "a\n2\n")
        self.assertIn("begins at", run(STRATAUTL, "db", "get", "a", copy, "--at", "@1700000001").stderr)

    def test_a_copy_refuses_the_reverts_that_its_source_refuses(self) -> None:
        table = HEADER + "".join(f"{key},{value},{1700000000 + second},{author},\n" for key, value, second, author in (
            ("a", 100, 2, ""), ("b", 50, 2, ""), ("c", 1, 2, ""), ("a", 70, 3, "bob"), ("b", 80, 3, "bob"),
            ("c", 2, 4, "cy"), ("d", 1, 5, "di"), ("e", 1, 6, ""), ("e", 2, 7, "")))
        for steps, refused in ((["purge b -y"], "bob"), (["del b", "purge b -y"], "bob"), (["purge c -y"], "cy"),
                               (["keep set --prefix a --age 1y", "keep set --prefix d --age 1y", "compact --rev 7"],
                                "bob cy")):
            source = self.load(table)
            for step in steps:
                done = run(STRATAUTL, "db", *step.split(), "--data-dir", source)
                self.assertEqual(done.returncode, 0, done.stderr)
            copy = self.load(self.export(source))
            for store in source, copy, self.load(self.export(copy)):
                for revision, author in enumerate(("bob", "cy", "di"), 3):
                    done = run(STRATAUTL, "db", "revert", str(revision), "--dry-run", store)
                    self.assertEqual(done.returncode != 0, author in refused, f"{steps} {author}: {done}")

    def test_an_undo_in_a_copy_brings_back_no_key_of_an_ended_lease(self) -> None:
        member = start_member(STRATAD, "3.5")
        self.addCleanup(member.close)
        member.ask("lease/grant", {"ID": 0xabc, "TTL": 3600})
        for line in "put lock/abc held --lease=abc", "put data 1", "del data", "lease revoke abc":
            member.must(*line.split())
        copy = self.load(self.export(member.data_dir))
        self.assertEqual(run(STRATAUTL, "db", "get", "lock/abc", copy, "--at", "3").stdout, "lock/abc\nheld\n")
        self.assertEqual(run(STRATAUTL, "db", "undo", "--all", "--to", "3", "-y", copy).returncode, 0)
        self.assertEqual(run(STRATAUTL, "db", "export", "--data-dir", copy).stdout, '{"key":"data","value":"1"}\n')

    def test_what_a_repair_has_left_before_a_loss_travels(self) -> None:
        changes = [("a", "first"), ("b", "only"), ("a", "SPOIL" * 99), ("b", "SPOIL" * 99), ("b", ""), ("a", "last")]
        changes += [("other", "for an index file")] * 3000
        damaged = self.load(HEADER + "".join(f"{key},{value},{1700000000 + 2 * i},ann,{not value}\n"
                                             for i, (key, value) in enumerate(changes)))
        run(STRATAUTL, "db", "put", "opened", "", "--data-dir", damaged)
        file, repaired = damaged / "member/snap/db", damaged.with_name("repaired")
        file.write_bytes(file.read_bytes().replace(b"SPOIL", b"spoil"))
        self.assertEqual(run(STRATAUTL, "db", "repair", "--data-dir", damaged, "--to", repaired).returncode, 7)
        copy = self.load(self.export(repaired))
        self.assertEqual(self.rows(copy)[:12], self.rows(repaired)[:12])
        for key, second, value in (("a", 23, "first"), ("a", 24, None), ("a", 30, "last"),
                                   ("b", 25, "only"), ("b", 27, None), ("b", 28, "")):
            for store in repaired, copy:
                done = run(STRATAUTL, "db", "get", key, store, "--at", f"2023-11-14T22:13:{second}Z")
                self.assertEqual((done.stdout[2:-1], "were lost" in done.stderr), (value or "", value is None))

    def test_a_gap_that_ends_with_the_delete_of_a_lost_key_keeps_its_end(self) -> None:
        end = {"revision": 3, "time": "2024-01-03T00:00:00Z"}
        lines = [{"strata_history": 1}, {"revision": 2, "time": "2024-01-01T00:00:00Z", "key": "z", "value": "1"},
                 {**end, "key": "k", "deleted": True}, {**end, "gap_begin": "k", "gap_end": "l"}, {"changes": 2}]
        copy = self.load("".join(json.dumps(line) + "\n" for line in lines))
        self.assertIn("were lost", run(STRATAUTL, "db", "get", "k", copy, "--at", "2024-01-02T00:00:00Z").stderr)

    def test_a_revision_that_may_have_lost_its_last_change_is_not_reverted(self) -> None:
        changes = [("a", "1", 2), ("b", "1", 2), ("z", "1", 3), ("a", "2", 4), ("b", "SPOIL", 4), ("z", "2", 5)]
        damaged = self.load(HEADER + "".join(f"{key},{value * 5000},{1700000000 + second},ann,\n"
                                             for key, value, second in changes))
        file, repaired = damaged / "member/snap/db", damaged.with_name("repaired")
        file.write_bytes(file.read_bytes().replace(b"SPOIL", b"spoil"))
        self.assertEqual(run(STRATAUTL, "db", "repair", "--data-dir", damaged, "--to", repaired).returncode, 7)
        for store in repaired, self.load(self.export(repaired)):
            self.assertIn("lost", run(STRATAUTL, "db", "revert", "4", "--dry-run", store).stderr)

    def test_a_key_may_be_unknown_right_after_its_delete(self) -> None:
        def line(revision: int, **fields: Any) -> str:
            return json.dumps({"revision": revision, "time": f"2024-01-01T00:00:0{revision}Z", **fields}) + "\n"

        source = self.load("".join(['{"strata_history":1}\n', line(2, key="a", value="1"),
                                    line(3, key="a", deleted=True), line(4, lost_key="a"), line(5, key="a", value="2"),
                                    line(6, gap_begin="a", gap_end="b"), '{"changes":3}\n']))
        for store in source, self.load(self.export(source)):
            for second, is_lost in (3, False), (5.5, False), (4.5, True):
                done = run(STRATAUTL, "db", "get", "a", store, "--at", f"2024-01-01T00:00:0{second}Z")
                self.assertEqual("were lost" in done.stderr, is_lost, second)

    def test_a_change_whose_stamp_a_repair_has_lost_gets_that_of_its_revision(self) -> None:
        stamp = {"time": "2024-01-01T00:00:00.000000Z", "author": "ann"}
        rows = [{"revision": 2, **stamp, "key": key, "value": ""} for key in "abc"]
        lines = [{"strata_history": 1}, *(row if row["key"] == "b" else {name: row[name] for name in row.keys() - stamp}
                                          for row in rows), {"changes": 3}]
        self.assertEqual(self.rows(self.load("".join(json.dumps(line) + "\n" for line in lines))), rows)

    def test_a_backup_of_a_store_with_index_files_is_repaired(self) -> None:
        store = self.load(HEADER + "".join(f"k{i},{'SPOIL' * (i == 9)},{1700000000 + i},ann,\n" for i in range(3000)))
        run(STRATAUTL, "db", "put", "opened", "", "--data-dir", store)
        backup = store.with_name("backup")
        run(STRATAUTL, "snapshot", "save", backup, "--data-dir", store)
        backup.write_bytes(backup.read_bytes().replace(b"SPOIL", b"spoil"))
        done = run(STRATAUTL, "db", "repair", "--data-dir", backup, "--to", store.with_name("repaired"))
        self.assertEqual(done.returncode, 7, done.stderr)

    def test_rows_of_one_transaction_stay_together(self) -> None:
        table = ("key,value,time,author,deleted,tx\na,1,1700000000,ann,,7\nb,1,1700000000000,ann,0.0,7\n"
                 "a,2,2023-11-14 23:13:20+01,ann,f,8\nb,,1700000000.5,ann,DELETE,8\n")
        for flags, revisions in ("", [2, 2, 3, 4]), ("--revision-field tx", [2, 2, 3, 3]):
            rows = self.rows(self.load(table, flags))
            self.assertEqual([row["revision"] for row in rows], revisions)
            self.assertEqual(rows[3], {"revision": revisions[3], "time": "2023-11-14T22:13:20.500000Z",
                                       "author": "ann", "key": "b", "deleted": True})

    def test_alternating_transactions_are_joined_or_refused(self) -> None:
        def table(*rows: str) -> str:
            return "key,tx,time,value,author,deleted\n" + "".join(f"{row},v,ann,\n" for row in rows)

        flag, soon, days_later = "--revision-field tx", 1700000000, 1700200000
        rows = self.rows(self.load(table(f"a,1,{soon}", f"b,2,{soon}", f"c,1,{soon}", f"a,NULL,{soon}",
                                         f"d,2,{soon}"), flag))
        self.assertEqual([(row["revision"], row["key"]) for row in rows],
                         [(2, "a"), (2, "c"), (3, "a"), (4, "b"), (4, "d")])
        self.load(table(f"a,1,{soon}", f"a,2,{soon}", f"b,1,{soon}"), flag, 'line 4: .* changed its key "a"')
        self.load(table(f"a,1,{soon}", f"b,2,{soon}", f"c,1,{days_later}"), flag, "line 4: .* too far")
        many = [f"k{i % 100},{i},{soon}" for i in range(2, 70000)]
        self.load(table(f"a,1,{soon}", *many, f"b,1,{soon}"), flag, "line 70001: .* too far")
        self.load(table(f"a,1,{soon}", f"b,2,{soon + 1}", f"c,1,{soon}"), error="line 4: .* pass --revision-field")
        self.load(table(f"a,1,{soon}") + f"b,1,{soon},v,bob,\n", flag, 'two authors, "ann" and "bob"')
        self.load(table(f"a,1,{soon}"), says='"tx" is the ID of a transaction')

    def test_a_time_that_steps_back_is_raised(self) -> None:
        rows = self.rows(self.load(HEADER + "a,1,1700000000,ann,\na,2,1700000009,bob,\na,3,1700000002,cy,\n",
                                   says="raised the time of 1 revision by up to 7s"))
        self.assertEqual([(row["value"], row["time"][17:19]) for row in rows], [("1", "20"), ("2", "29"), ("3", "29")])

    def test_a_table_that_was_sorted_by_time_gets_a_warning(self) -> None:
        rows = ["1,a,4,1700000000,ann,\n", "3,a,5,1700000001,ann,\n", "2,a,40,1700000002,bob,\n"]
        self.load("id," + HEADER + "".join(rows), says="line 4 has a lower ID")
        self.load("id," + HEADER + "".join(rows).replace("2,a", "2,b"), says="^$")

    def test_the_order_of_the_rows_decides_in_the_repeated_hour(self) -> None:
        zone, clock = "CET-1CEST,M3.5.0,M10.5.0/3", ["01:50", "02:10", "02:50", "02:30", "02:55", "03:05"]
        table = HEADER + "".join(f"a,1,2024-10-27 {time}:00,ann,\n" for time in clock)
        rows = self.rows(self.load(table, "--time-zone local", says="of 4 rows twice", zone=zone))
        self.assertEqual([row["time"][11:16] for row in rows], ["23:50", "00:10", "00:50", "01:30", "01:55", "02:05"])
        self.load(HEADER + "a,1,2024-03-31 02:30:00,ann,\n", "--time-zone local", "does not occur", zone=zone)

    def test_the_operations_of_history_packages(self) -> None:
        for field, codes in (("history_type", "+ ~ ~ -"), ("event", "create update update destroy"),
                             ("REVTYPE", "0 1 1 2"), ("status", "A M T D"), ("op", "I U U D")):
            insert, update, other_update, delete = codes.split()
            table = f"key,value,time,author,{field}\n" + "".join(
                f"{key},{i},{1700000000 + i},ann,{code}\n"
                for i, (key, code) in enumerate(zip("aaab", (insert, other_update, delete, update))))
            rows = self.rows(self.load(table, f"--deleted-field {field}", says='^Warning: .* 1 key, such as "b".*\n$'))
            self.assertEqual([row.get("gap_begin") or row.get("value") for row in rows],
                             ["0", "1", None, "3", "b"], field)
        numbered = "key,value,time,author,op\na,1,1700000000,ann,0\na,2,1700000001,ann,1\n"
        self.load(numbered, "--deleted-field op", says="name the column revtype")
        self.load(numbered + "a,,1700000002,ann,2\n", "--deleted-field op", "line 4: .* name the column revtype")
        self.load(numbered.replace("op", "deleted"), says="^$")

    def test_an_unknown_past_is_never_reverted(self) -> None:
        changes = [("new", "insert", 0), ("new", "update", 1), ("gone", "delete", 1), ("tea", "update", 2),
                   *((f"k{i}", "update", 3 + i) for i in range(100)), ("tea", "update", 200)]
        source = self.load(HEADER + "".join(f"{key},{at},{1700000000 + at},bob,{op}\n" for key, op, at in changes),
                           says="earlier value of 102 keys")
        for store in source, self.load(self.export(source)):
            self.utl(store, "check")
            self.assertEqual(self.rules(store), [])
            revisions: dict[str, list[int]] = {}
            for row in self.rows(store):
                revisions.setdefault(row.get("key"), []).append(row["revision"])
            for key in "gone", "tea", "k0", "k50", "k99":
                for words in ["get", key, "--at", "@1700000000"], ["revert", revisions[key][0], "-y"]:
                    self.assertRegex(run(STRATAUTL, "db", *words, store).stderr, "^Error: .*lost", words)
            self.assertEqual(self.utl(store, "get", "k50", "--at", "@1700000053"), "k50\n53\n")
            self.utl(store, "revert", revisions["tea"][1], "-y")
            self.assertEqual(self.utl(store, "get", "tea"), "tea\n2\n")

    def test_the_purge_of_a_key_with_a_gap_leaves_the_past_of_the_others(self) -> None:
        for count, purged in (3, ["1"]), (3, ["2"]), (200, [f"{number:03}" for number in range(100, 110)]):
            names = [f"gap/{number:0{len(purged[0])}}" for number in range(count)]
            deleted = [f"gap/{number}" for number in purged if number != "2"]
            changes = [*((key, op) for key in ("cake", "tea") for op in ("insert", "update")),
                       *((key, "update") for key in names), *((key, "delete") for key in deleted), ("jam", "insert")]
            store = self.load(HEADER + "".join(f"{key},{at},{1700000000 + at},bob,{op}\n"
                                               for at, (key, op) in enumerate(changes)))
            self.utl(store, "keep", "set", "--all", "--age=forever")
            for number in purged:
                self.utl(store, "purge", f"gap/{number}", "-y")
            self.utl(store, "check")
            self.assertEqual(self.utl(store, "get", "jam", "--at", "@1700000002"), "")
            self.utl(store, "revert", 5, "-y")
            for key in set(names) - set(deleted):
                if key.endswith(("0", "2")):
                    self.assertEqual(run(STRATAUTL, "db", "get", key, "--at", "@1700000000", store).returncode, 1, key)
            stored = (store / "member/snap/db").read_bytes()
            self.assertEqual([], [key for key in deleted if key.encode() in stored])

    def test_a_purge_removes_the_names_that_bound_a_joined_gap(self) -> None:
        purged = ["m/alice", "m/alice/phone"]
        names = [*(f"{chr(ord('A') + number // 4)}{number % 4}" for number in range(70)), *purged, "n", "o"]
        rows = [*((key, "update") for key in names), *((key, "delete") for key in purged), ("jam", "insert")]
        for order in purged, purged[::-1]:
            store = self.load(HEADER + "".join(f"{key},1,{1700000000 + at},bob,{op}\n"
                                               for at, (key, op) in enumerate(rows)))
            self.utl(store, "keep", "set", "--all", "--age=forever")
            for key in order:
                self.utl(store, "purge", key, "-y")
            self.assertNotIn(b"m/alic", (store / "member/snap/db").read_bytes())

    def test_the_shapes_of_mariadb(self) -> None:
        rows = self.rows(self.load("key\tvalue\ttime\tauthor\tdeleted\na\t1\t1700000000\tNULL\tNULL\n"))
        self.assertEqual(rows, [{"revision": 2, "time": "2023-11-14T22:13:20.000000Z", "key": "a", "value": "1"}])
        self.assertEqual(self.rows(self.load(HEADER + 'a,1,1700000000,"NULL",\n'))[0]["author"], "NULL")
        self.load("key,value,time,row_end\na,1,1700000000,1700000001\n", "--author-field '' --deleted-field ''",
                  says="deleted rows have come back")

    def test_a_user_becomes_a_claim_and_odd_times_stay(self) -> None:
        rows = [{"revision": 2, "key_base64": "AP8=", "value": "", "deadline": "2060-01-01T00:00:00.000000Z"},
                {"revision": 3, "time": "2024-01-02T00:00:00.000000Z", "author": "root", "key": "a", "value": "1"},
                {"revision": 4, "time": "2024-01-01T00:00:00.000000Z", "clock_went_back": True,
                 "key": "a", "value": ""}]
        lines = [json.dumps(row).replace("author", "user") for row in [{"strata_history": 1}, *rows, {"changes": 3}]]
        first, *timed, expiring = self.rows(self.load("\n".join(lines)))
        self.assertEqual(timed, rows[1:])
        # A deadline needs a change with a time.
        self.assertEqual(first, {"revision": 2, "key_base64": "AP8=", "value": ""})
        self.assertEqual(expiring, rows[0] | {"revision": 5, "time": expiring["time"]})
        self.load("\n".join(lines[:-1]), error="incomplete")
        self.load("\n".join(lines[:2] + lines[3:]), error="line 4: .* the file has 2")

    def test_an_import_ends_when_the_disk_is_full(self) -> None:
        unshare = ["unshare", "--user", "--map-root-user", "--mount"]
        if subprocess.run([*unshare, "true"], check=False).returncode != 0:
            self.skipTest("this user cannot mount a file system")
        folder = self.enterContext(tempfile.TemporaryDirectory())
        values = (random.Random(seed).randbytes(1000).hex() for seed in range(1000))
        lines = [{"strata_history": 1}, *({"revision": at, "key": "k", "value": value}
                                          for at, value in enumerate(values, 2)),
                 {"revision": 1002, "gap_begin": "k", "gap_end": "l"}, {"changes": 1000}]
        done = subprocess.run([*unshare, "sh", "-c", 'mount -t tmpfs -o size=1m none "$0" && exec "$@"', folder,
                               STRATAUTL, "db", "import", "--history", "-", f"{folder}/store"], timeout=300,
                              input="\n".join(map(json.dumps, lines)), text=True, capture_output=True, check=False)
        self.assertRegex(done.stderr, "disk is too full|No space left")

    def test_a_doubtful_table_creates_no_store(self) -> None:
        for table, error in ((HEADER + "a,1,1700000001,,\nb,1,1700000000,,\n", "line 3: .* out of order"),
                             (HEADER + "a,1,1700000000,,\nb,1,1700200000,,\nc,1,1700000001,,\n", "line 4: .* a day"),
                             (HEADER + "a,1,2024-01-01 10:00:00,,\n", "--time-zone"), (HEADER, "no changes"),
                             (HEADER + "a,1,01/02/2024,,\n", "not a time"), (HEADER + "a,1,8700000000,,\n", "future"),
                             (HEADER + "a,1,1700000000,,maybe\n", "for a deletion"),
                             ("key,value,time,author,op\na,,1700000000,ann,D\n", '"op" is not used.*--deleted-field'),
                             ('// a comment\n[{"key": "a", "value": "1"}]', "line 1: not a JSON object"),
                             ("id,value,time\n1,1,1700000000\n", "--key-field"),
                             ('{"key":"a","value":null,"time":1700000000}', "--deleted-field")):
            self.load(table, error=error)
        self.load(HEADER + "a,1,1700000000,ann,\n", "--author-field who", 'no field "who"')


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
