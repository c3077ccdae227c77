"""A revert is whole or says that it is not, and each remedy that an error of revert or undo names works."""
import asyncio
import contextlib
import io
import json
import re
import runpy
import subprocess
from collections.abc import Callable
from typing import Any

import stores  # sets sys.path

import strata
from strata import aio


class RevertCase(stores.Case):

    def setUp(self) -> None:
        super().setUp()
        self.db = self.open()

    def open(self, **options: Any) -> strata.Db:
        return self.enterContext(strata.open("", in_memory=True, **options))

    def write(self, values: dict[str, str | None], author: str = "bob") -> int:
        with self.db.by(author).batch() as batch:
            for key, value in values.items():
                if value is None:
                    batch.delete(key.encode())
                else:
                    batch.put(key.encode(), value.encode())
        assert batch.revision
        return batch.revision

    def contents(self) -> dict[str, str]:
        return {record.key.decode(): record.value.decode() for record in self.db.iterator()}

    def advice(self, pattern: str, call: Callable[..., object], *arguments: Any, **options: Any) -> str:
        """Returns what the pattern's last group finds in the call's error. The call must write nothing."""
        before = self.db.revision()
        with self.assertRaisesRegex(strata.Error, pattern) as raised:
            call(*arguments, **options)
        self.assertEqual(self.db.revision(), before)
        found = re.search(pattern, str(raised.exception))
        assert found
        return found[found.lastindex or 0]

    def advised_prefix(self, call: Callable[..., object], *arguments: Any, **options: Any) -> bytes:
        return self.advice(r"""set `prefix` (?:\(--prefix\) )?to b?["'](.*?)["']""", call, *arguments,
                           **options).encode()

    def advised_after(self, **options: Any) -> int:
        return int(self.advice(r"set `after` \(--since\) to (\d+)", self.db.revert, **options))


class WholeTest(RevertCase):

    def test_a_mapping_says_that_it_leaves_the_index(self) -> None:
        items = self.db.mapping("item/")
        alone, indexed = self.write({"item/jam": "1"}), self.write({"item/tea": "4", "shelf/tea": "2"})
        self.assertEqual(items.revert(alone, dry_run=True).partial, [])
        self.assertEqual(self.db.prefixed(b"item/").revert(indexed, dry_run=True).partial, [indexed])
        done = self.db.transact(lambda txn: items.within(txn).revert(made_by="bob"))
        self.assertEqual((done.reverted, done.partial, done.complete), ([indexed, alone], [indexed], True))
        self.assertEqual(self.contents(), {"shelf/tea": "2"})

    def test_a_mapping_refuses_half_of_a_payment(self) -> None:
        accounts = self.db.mapping("account/")
        self.write({"account/ann": "100", "account/bob": "0"})
        payment = self.write({"account/ann": "0", "account/bob": "100"})
        self.write({"account/bob": None, "account/cy": "100"})
        other = self.write({"account/di": "0", "names/di": ""})
        self.db.purge(b"account/bob")
        for dry_run in False, True:
            self.assertRaises(strata.CompactedError, accounts.revert, payment, dry_run=dry_run)
        self.assertRaises(strata.CompactedError, self.db.transact, lambda txn: accounts.within(txn).revert(payment))
        done = accounts.revert(other)  # the purge has taken nothing of it
        self.assertEqual((done.partial, done.uncertain, done.complete), ([other], [], True))
        self.assertEqual(sum(accounts.values()), 100)
        done = self.db.revert(payment, prefix=self.advised_prefix(accounts.revert, payment))
        self.assertEqual((done.partial, done.uncertain, done.complete), ([payment], [payment], False))
        self.assertEqual(accounts["ann"], 100)

    def test_an_index_without_a_rule_is_no_doubt_about_the_items(self) -> None:
        self.db.keep(b"item/", age="1y")
        edit = self.write({"item/tea": "4", "shelf/tea": "2"})
        self.db.compact(self.write({"shelf/tea": "3"}))
        done = self.db.mapping("item/").revert(edit)
        self.assertEqual((done.partial, done.uncertain, done.complete), ([edit], [], True))

    def test_a_span_of_compacted_and_recent_revisions(self) -> None:
        self.db.keep(b"item/", age="1y")
        self.db.keep(b"shelf/", age="1y")
        partial = []
        for number in range(30):
            others = [{}, {"shelf/a": f"{number}"}, {"hits": f"{number}"}][number % 3]
            revision = self.write({f"item/{number}": "", **others})
            partial += [revision] if others else []
            if number == 16:
                self.db.compact(revision)
        done = self.db.mapping("item/").revert(made_by="bob")
        self.assertEqual((len(done.reverted), done.partial, done.complete), (30, partial[::-1], True))

    def test_a_name_that_matches_nothing_is_incomplete(self) -> None:
        self.write({"a": "1"})
        self.assertFalse(self.db.revert(made_by="Bob").complete)
        self.assertFalse(self.db.mapping().revert(user="bob").complete)
        self.assertTrue(self.db.revert(after=self.db.revision()).complete)
        self.assertTrue(self.db.revert(made_by="bob").complete)

    def test_asyncio(self) -> None:
        async def run() -> None:
            async with aio.open(self.folder / "db") as db:
                async with db.batch() as batch:
                    batch.put(b"item/tea", b"4")
                    batch.put(b"shelf/tea", b"2")
                self.assertEqual((await db.mapping("item/").revert(2)).partial, [2])
                with self.assertRaisesRegex(strata.ResourceExhaustedError, "max_bytes"):
                    await db.mapping("item/").undo(2, max_bytes=1)

        asyncio.run(run())

    def test_a_day_includes_its_first_instant(self) -> None:
        days = ["2024-03-01", "2024-03-02", "2024-03-03"]
        subprocess.run([stores.ROOT / "cmd/stratautl", "db", "import", "--history", "-", self.folder / "days",
                        "--time-zone=local"], check=True, capture_output=True, text=True,
                       input="key,value,time\n" + "".join(f"{day},1,{day} 00:00:00\n" for day in days))
        db = self.enterContext(strata.open(self.folder / "days"))
        for day, next_day in zip(days, [*days[1:], "2024-03-04"]):
            for until in day, next_day:
                for listed in (db.changes(after=day, until=until), db.diff(day, until),
                               db.revert(after=day, until=until, dry_run=True).changes):
                    self.assertEqual([each.key.decode() for each in listed], [day])
        with db.watch(prefix=b"", start_revision=days[1]) as watch:
            self.assertEqual(next(iter(watch)).key.decode(), days[1])
        self.assertEqual(len(list(db.changes(after=f"{days[0]} 00:00"))), 2)  # a time is not a day

    def run_example(self, name: str) -> tuple[dict[str, Any], str]:
        """Returns its variables and its output."""
        with contextlib.chdir(self.folder), contextlib.redirect_stdout(io.StringIO()) as output:
            return runpy.run_path(str(stores.ROOT / "docs/examples" / name)), output.getvalue()

    def test_the_example(self) -> None:
        self.assertEqual(self.run_example("revert.py")[1], "[2]\nTrue [b'item/tea', b'shelf/top/tea']\n")

    def test_the_recipe_for_a_reason(self) -> None:
        wiki, _ = self.run_example("wiki.py")
        save, reason_of, db = wiki["save"], wiki["reason_of"], self.db
        mistake = save(db, "bob", b"Tea", b"40", b"new list")
        save(db, "cy", b"Cake", b"7", b"eggs are dearer")
        reverted = db.revert(mistake).revision
        _, again = db.commit(lambda txn: (txn.revert(reverted), wiki["add_reason"](txn, b"it was right")))
        self.assertEqual([reason_of(db, each) for each in (mistake, reverted, again)],
                         ["new list", None, "it was right"])
        self.assertTrue(db.revert(mistake).complete)


class CopyTest(RevertCase):
    """Stores that `db import --history` has made."""

    def utl(self, *words: object, stdin: str = "") -> str:
        return subprocess.run([stores.ROOT / "cmd/stratautl", "db", *map(str, words)], input=stdin, text=True,
                              stdout=subprocess.PIPE, check=True).stdout

    def load(self, name: str, content: str) -> None:
        self.utl("import", "--history", "-", self.folder / name, stdin=content)
        self.utl("check", "--data-dir", self.folder / name)
        self.db = self.enterContext(strata.open(self.folder / name))

    def export(self, name: str, *flags: str) -> str:
        self.db.close()
        return self.utl("export", "--history", self.folder / name, *flags)

    def revision_by(self, author: str) -> int:
        change, = self.db.changes(prefix=b"account/", by=author)
        return change.revision

    def fill(self) -> None:
        """The purge removes two entire revisions before the payment, so a copy numbers its revisions differently."""
        self.db = self.enterContext(strata.open(self.folder / "source"))
        self.db.keep(b"account/", age="1d")
        self.db.keep(b"names/", age="1d")
        for value in "12":
            self.write({"account/bob": value})
        self.write({"account/ann": "100"})
        self.write({"account/ann": "0", "account/bob": "100"}, "payer")
        self.write({"account/di": "0", "names/di": ""}, "indexer")
        self.write({"account/bob": None, "account/cy": "100"})
        self.db.purge(b"account/bob")
        self.write({"account/ed": "0", "cache/ed": ""}, "later")

    def check_payment(self) -> None:
        accounts, payment = self.db.mapping("account/"), self.revision_by("payer")
        self.assertGreaterEqual(self.db.purged_revision(), payment)
        prefix = self.advised_prefix(accounts.revert, payment)
        self.assertEqual(self.db.revert(payment, prefix=prefix, dry_run=True).uncertain, [payment])
        self.assertTrue(accounts.revert(self.revision_by("indexer"), dry_run=True).complete)

    def test_a_copy_refuses_half_of_a_payment(self) -> None:
        self.fill()
        self.db.compact(self.write({"account/fay": "0"}))
        exports = {"whole": self.export("source"), "prefix": self.export("source", "--prefix", "account/")}
        for name, export in exports.items():
            for generation in range(3):
                with self.subTest(name=name, generation=generation):
                    self.load(f"{name}{generation}", export)
                    self.check_payment()
                    later = self.revision_by("later")  # it is younger than the purge, and may lack its cache
                    self.assertTrue(self.db.mapping("account/").revert(later, dry_run=True).complete)
                    export = self.export(f"{name}{generation}", *(["--prefix", "account/"] if generation else []))

    def test_an_export_that_does_not_say_may_have_had_a_purge(self) -> None:
        self.fill()
        _, *lines = self.export("source").splitlines()
        self.load("copy", "\n".join([json.dumps({"strata_history": 1}), *lines]))
        self.check_payment()

    def test_the_remedies_after_a_table_with_many_unknown_pasts(self) -> None:
        rows = [("item/050", "ann", "update"), ("tea", "ann", "insert"), ("tea", "bob", "update"),
                ("item/050", "bob", "update"), *((f"item/{i:03}x", "ann", "update") for i in range(200)),
                ("item/001x", "bob", "update")]
        self.load("shop", "key,author,deleted,value,time\n" + "".join(
            f"{','.join(row)},{i},{1700000000 + i}\n" for i, row in enumerate(rows)))
        after = self.advised_after(made_by="bob")
        self.assertEqual(self.db.revert(made_by="bob", after=after).reverted, [len(rows) + 1])
        self.assertEqual(self.db.revert(4, dry_run=True).reverted, [4])
        self.assertEqual(self.db.revert(made_by="bob", prefix=b"tea").reverted, [4])
        # The gap of this key was joined with later ones.
        to = self.advice(r'such as "item/050", undo it to revision (\d+)', self.db.revert, 5)
        self.assertTrue(self.db.undo(int(to), key=b"item/050").complete)
        self.assertEqual([self.contents()[key] for key in ("item/001x", "tea", "item/050")], ["5", "1", "0"])


class RemedyTest(RevertCase):

    def test_later_changes_are_reverted_the_newest_first(self) -> None:
        self.write({"a": "0"})
        mistake, *later = (self.write({"a": value}) for value in "123")
        self.advice("revert the key's later changes, the newest first", self.db.revert, mistake)
        for revision in *later[::-1], mistake:
            self.db.revert(revision)
        self.assertEqual(self.contents(), {"a": "0"})
        self.advice("reverted already$", self.db.revert, mistake)

    def test_an_undo_gets_past_an_expiry(self) -> None:
        self.write({"a": "0"})
        lease = self.db.lease(600)
        mistake = self.db.put(b"a", b"1", lease=lease).revision
        lease.revoke()
        self.db.undo(int(self.advice(r"written; undo .* to revision (\d+)", self.db.revert, mistake)), key=b"a")
        self.assertEqual(self.contents(), {"a": "0"})

    def test_an_undo_restores_all_but_an_expired_value(self) -> None:
        lease = self.db.lease(600)
        self.db.put(b"a", b"0", lease=lease)
        mistake = self.write({"a": "1", "b": "1"})
        lease.revoke()
        self.db.undo(int(self.advice(r"all but that key, undo .* to revision (\d+)", self.db.revert, mistake)))
        self.assertEqual(self.contents(), {"a": "1"})

    def test_skip_conflicts(self) -> None:
        self.write({"a": "1"})
        self.write({"b": "1"})
        self.write({"a": "2"}, "ann")
        self.db.revert(made_by="bob", **{self.advice(r"set `(\w+)`", self.db.revert, made_by="bob"): True})
        self.assertEqual(self.contents(), {"a": "2"})

    def test_the_selection(self) -> None:
        first, second = self.write({"a": "1"}), self.write({"b": "1"})
        after = int(self.advice(r"set `after` to (\d+)", self.db.revert, until=first))
        self.assertEqual(self.db.revert(after=after, until=first, dry_run=True).reverted, [first])
        self.advice("leave out `revision`", self.db.revert, second, made_by="bob")
        self.assertEqual(self.db.revert(made_by="bob", dry_run=True).reverted, [second, first])
        self.advice("leave it out and set `after`", self.db.revert, made_by="")
        self.assertEqual(self.db.revert(after=first).reverted, [second])
        self.advice("leave out `until`", self.db.revert, after="1h", until="1h")
        self.assertEqual(len(self.db.revert(after="1h", dry_run=True).reverted), 3)
        self.db.undo(int(self.advice(r"undo to revision (\d+)", self.db.undo, 0)))
        self.assertEqual(self.contents(), {})

    def test_the_advised_prefix_has_no_gap(self) -> None:
        self.db.keep(b"conf/", age="1y")
        self.db.keep(b"conf/hits", age=0)
        whole = self.write({"conf/color": "1"})
        part = self.write({"conf/db/host": "1", "conf/hits": "0"})
        self.db.compact(self.write({"conf/hits": "1"}))
        conf = self.db.mapping("conf/")
        self.assertEqual(conf.revert(whole).partial, [])
        for revert in self.db.revert, conf.revert, lambda revision: self.db.revert(revision, prefix=b""):
            self.assertEqual(self.advised_prefix(revert, part), b"conf/db/")
        self.advice("pass one to Db.revert", conf.revert, part)
        self.assertEqual(self.db.revert(part, prefix=b"conf/db/").partial, [part])
        self.assertEqual(self.contents(), {"conf/hits": "1"})

    def test_a_prefixed_db_is_advised_an_empty_prefix(self) -> None:
        self.db.keep(b"conf/", age="1y")
        part = self.write({"conf/color": "1", "hits": "0"})
        self.db.compact(self.write({"hits": "1"}))
        conf = self.db.prefixed(b"conf/")
        self.assertEqual(self.advised_prefix(conf.revert, part), b"")
        self.assertEqual(conf.revert(part, prefix=b"").partial, [part])

    def test_no_prefix_is_advised_if_none_would_work(self) -> None:
        self.write({"a": "0"})
        mistake = self.write({"a": "1"})
        self.db.purge(b"a")
        self.advice("is lost; put the values that you want instead$", self.db.revert, mistake)
        self.db.compact(self.write({"b": "1"}))
        self.advice("nothing was reverted; if the store has an archive", self.db.revert, mistake)

    def test_a_purged_key_is_left_out_by_a_prefix_or_a_later_beginning(self) -> None:
        self.write({"a/ann": "9", "a/bob": "0"}, "cy")
        paid, later = self.write({"a/ann": "5", "a/bob": "4"}), self.write({"a/cy": "1"})
        for overwritten in False, True:
            if overwritten:
                self.write({"a/bob": "3"}, "cy")
            self.db.purge(b"a/bob")
            for selection in {"revision": paid}, {"revision": paid, "prefix": b"a/"}, {"made_by": "bob"}:
                prefix = self.advised_prefix(self.db.revert, **selection)
                self.assertEqual(self.db.revert(**{**selection, "prefix": prefix}, dry_run=True).partial, [paid])
            after = self.advised_after(made_by="bob")
            self.assertEqual(self.db.revert(made_by="bob", after=after, dry_run=True).reverted, [later])

    def test_a_span_that_begins_in_a_gap(self) -> None:
        self.db.keep(b"conf/", age="1y")
        kept = self.write({"conf/color": "1"})
        self.db.compact(self.write({"hits": "1"}))
        recent = self.write({"conf/size": "1"})
        self.advice("one revision at a time, or set `prefix`", self.db.revert, made_by="bob")
        for selection, reverted in (({"made_by": "bob", "after": self.advised_after(made_by="bob")}, [recent]),
                                    ({"revision": kept}, [kept]),
                                    ({"made_by": "bob", "prefix": b"conf/"}, [recent, kept])):
            self.assertEqual(self.db.revert(**selection, dry_run=True).reverted, reverted)

    def test_max_bytes(self) -> None:
        first, second = self.write({"a": "1" * 5000}), self.write({"b": "1" * 5000})
        self.advice("`max_bytes`.*raise that limit, or .*`after`.*`until`", self.db.revert, made_by="bob",
                    max_bytes=8000)
        self.assertEqual(self.db.revert(made_by="bob", max_bytes=16000, dry_run=True).reverted, [second, first])
        for undo in self.db.undo, self.db.mapping().undo:
            self.advice("`max_bytes`.*select fewer keys, or raise", undo, 1, max_bytes=8000)
            self.assertEqual(len(undo(1, max_bytes=16000, dry_run=True).changes), 2)
        self.assertEqual(len(self.db.undo(1, key=b"a", max_bytes=8000, dry_run=True).changes), 1)
        for revision in second, first:
            self.db.revert(made_by="bob", after=revision - 1, until=revision, max_bytes=8000)
        self.assertEqual(self.contents(), {})
        both = self.write({"a": "1" * 5000, "b": "1" * 5000})
        self.advice("a part at a time with `prefix`", self.db.revert, both, max_bytes=8000)
        for prefix in b"a", b"b":
            self.db.revert(both, prefix=prefix, max_bytes=8000)
        self.assertEqual(self.contents(), {})

    def test_more_than_one_write(self) -> None:
        remedies: list[Callable[[], object]] = [
            lambda: [self.db.revert(made_by="bob", after=after, until=after + 2) for after in (7, 5, 3, 1)],
            lambda: [self.db.undo(1, begin=begin, end=end, atomic=True) for begin, end in ((b"a", b"e"), (b"e", b"i"))],
            lambda: self.db.undo(1)]
        for limit, low, high in ("max_txn_ops", 6, 16), ("max_request_bytes", 2000, 12000):
            for remedy in remedies:
                self.fill({limit: low})
                self.advice(f"{limit}.*raise that limit.*`after`.*`until`.*use undo", self.db.revert, after=1)
                self.advice(f"{limit}.*fewer keys, raise that limit, or leave out `atomic`", self.db.undo, 1,
                            atomic=True)
                remedy()
                self.assertEqual(self.contents(), {})
            self.fill({limit: high})
            self.assertTrue(self.db.undo(1, atomic=True, dry_run=True).atomic)
            self.assertEqual(len(self.db.revert(after=1).reverted), 8)

    def fill(self, options: dict[str, int]) -> None:
        """Starts over with a store that has eight revisions, each of which puts a long key."""
        self.db = self.open(**options)
        for key in "abcdefgh":
            self.write({key + "x" * 250: ""})


if __name__ == "__main__":
    stores.main()
