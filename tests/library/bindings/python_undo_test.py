"""Authors, revert and undo in Python and asyncio, and what an author survives."""
import asyncio
import datetime

import stores  # sets sys.path

import strata
from strata import aio


def authors(db: strata.Db, key: bytes) -> list[str | None]:
    return [change.by for change in db.history(key)]


class UndoTest(stores.Case):

    def test_mappings_and_transactions(self) -> None:
        db = self.enterContext(strata.open("", in_memory=True))
        users = db.mapping("u/")
        users.by("änn")["a"] = 1
        then = db.history(b"u/a")[0].time
        db.by("bob").transact(lambda txn: users.within(txn).increment("a"))
        users["a"] = users["ab"] = 3
        del db.by("cy").mapping("u/")["a"]
        self.assertEqual(users.undo(then, dry_run=True), strata.UndoResult(2, 6, [
            strata.UndoChange(b"u/a", "create", None, b"1", None, None),
            strata.UndoChange(b"u/ab", "delete", b"3", None, None, None)], 0, True))
        self.assertEqual([each.outcome for each in users.by("di").undo(then, key="a").changes], ["written"])
        self.assertEqual(dict(users), {"a": 1, "ab": 3})
        self.assertEqual(authors(db, b"u/a"), ["di", "cy", None, "bob", "änn"])
        self.assertEqual(db.undo(2, keep_new=True).written, 0)

    def test_a_lock_has_its_author_and_outlasts_an_undo(self) -> None:
        db = self.enterContext(strata.open(self.folder / "db"))
        with db.by("ann").lock("lock"):
            self.assertEqual([change.by for change in db.changes()], ["ann"])
            self.assertEqual(db.undo(1).changes, [])
            self.assertEqual(db.undo(1).locks, [change.key for change in db.changes()])
            self.assertIsNone(db.revert(made_by="ann").revision)

    def test_revert(self) -> None:
        db = self.enterContext(strata.open("", in_memory=True))
        users = db.mapping("u/")
        users["a"] = 1
        first, second, later = users.by("bob").set("a", 2), users.by("bob").set("b", 2), users.by("cy").set("b", 3)
        with self.assertRaisesRegex(strata.AbortedError, f'"u/b" .* revision {later} by "cy"'):
            db.revert(made_by="bob", after="1h")
        self.assertEqual(users.by("di").revert(made_by="bob", skip_conflicts=True), strata.RevertResult(
            later + 1, [first], [strata.RevertConflict(second, b"u/b", later, "cy", None)],
            [strata.UndoChange(b"u/a", "change", b"2", b"1", "written", None)], [], False))
        self.assertEqual(db.commit(lambda txn: users.within(txn).revert(later))[1], later + 2)
        self.assertEqual(dict(users), {"a": 1, "b": 2})
        self.assertRaises(TypeError, db.revert, made_by=None, after=1)
        for arguments in {}, {"made_by": ""}, {"until": 3}, {"revision": 3, "made_by": "bob"}, {"revision": -1}:
            self.assertRaises(strata.InvalidArgumentError, db.revert, **arguments)

    def test_a_write_that_changes_nothing_has_no_revision_to_revert(self) -> None:
        db = self.enterContext(strata.open("", in_memory=True))
        db.load({b"a": b"", b"b": b""})
        for revisions in (3, 4), (None, None):
            with db.batch() as batch:
                batch.delete(b"a")
            self.assertEqual((batch.revision, db.commit(lambda txn: txn.delete(b"b"))[1]), revisions)

    def test_an_unknown_past_ends_the_whole_transaction(self) -> None:
        db = self.enterContext(strata.open("", in_memory=True))
        db.compact(revision := db.put(b"a", b"").revision)
        self.assertRaises(strata.CompactedError, db.transact, lambda txn: (txn.put(b"b", b""), txn.revert(revision)))
        self.assertEqual(db.revision(), revision)

    def test_only_the_confirmed_plan_is_written(self) -> None:
        db = self.enterContext(strata.open("", in_memory=True))
        db.put(b"a", b"")
        self.assertRaises(strata.CanceledError, db.undo, 1, confirm=lambda plan: None)
        self.assertRaises(ZeroDivisionError, db.undo, 1, confirm=lambda plan: 1 / 0)
        self.assertRaises(TypeError, db.undo, 1, confirm=asyncio.sleep)
        done = db.undo(1, confirm=lambda plan: plan.atomic and db.put(b"b", b""))
        self.assertEqual((done.written, done.complete, done.conflicts), (0, False, [b"b"]))
        self.assertEqual(db.mapping().undo(1, confirm=lambda plan: len(plan.changes) == 2).revision, 4)

    def test_misuse(self) -> None:
        db = self.enterContext(strata.open(self.folder / "db"))
        ann = db.by("ann")
        ann.put(b"a", b"")
        for call in (lambda: db.by(b"ann"), lambda: db.undo(None), lambda: db.undo(1, prefix=None),
                     lambda: db.undo(1, key=b"a", prefix=b"a"), lambda: db.undo(1, key=None),
                     lambda: db.mapping().undo(1, key=None),
                     lambda: db.transact(lambda txn: db.mapping().within(txn).by("ann"))):
            self.assertRaises(TypeError, call)
        self.assertRaisesRegex(ValueError, "one author", db.transact, ann.prefixed(b"p").mapping().within)
        ann.transact(db.mapping().by("ann").within)
        for call in (lambda: db.by("ä" * 129), lambda: db.undo(0), lambda: db.undo(datetime.datetime(2200, 1, 1))):
            self.assertRaises(strata.InvalidArgumentError, call)
        self.assertEqual(db.undo(1, key=b"").changes, [])
        with strata.open(self.folder / "db", read_only=True) as reader:
            self.assertEqual(reader.undo(1, dry_run=True).changes[0].before, b"")
            self.assertRaises(strata.FailedPreconditionError, reader.by("bob").undo, 1)
        self.assertRaisesRegex(ValueError, "is before the first write.*revision 1", db.undo, "10m")
        self.assertRaises(ValueError, db.undo, datetime.datetime.fromtimestamp(0, datetime.timezone.utc))
        self.assertEqual((0, 0), (db.undo("10m", keep_new=True).written, db.undo("10m", prefix=b"none").written))
        self.assertEqual(db.undo("10m", dry_run=True).changes, db.undo(1, dry_run=True).changes)
        self.assertTrue(db.undo("10m", confirm=bool).written)
        db.close()
        self.assertRaises(strata.ClosedError, ann.undo, 1)

    def test_asyncio(self) -> None:
        async def run() -> None:
            async with aio.open(self.folder / "db") as db:
                await asyncio.gather(*(db.by(name).put(name.encode(), b"1") for name in "abc"))
                self.assertEqual({each.key: each.by async for each in db.changes()}, {b"a": "a", b"b": "b", b"c": "c"})
                await db.mapping().by("ann").increment("a")
                await db.mapping().by("bob").undo(4)
                await db.by("cy").undo(1, prefix=b"a")
                self.assertEqual([each.by for each in await db.history(b"a")], ["cy", "bob", "ann", "a"])
                revision = (await db.mapping().revert((await db.revert(made_by="cy")).revision)).revision
                await db.transact(lambda txn: txn.revert(revision))
                self.assertEqual((await db.get(b"a")).value, b"1")

        asyncio.run(run())

    def test_authors_survive_compactions_backups_and_repairs(self) -> None:
        def check(name: str, **options: bool) -> None:
            with strata.open(self.folder / name, **options) as copy:
                self.assertEqual([authors(copy, key) for key in (b"kept", b"current", b"recent")],
                                 [["bob", "ann"], ["cy"], ["di"]], name)

        (self.folder / "archive").mkdir()
        url = f"file://{self.folder}/archive"
        with strata.open(self.folder / "db", archive_url=url) as db:
            db.wait_archived(timeout=stores.PATIENCE)
            db.keep(b"kept", age="1d")
            db.by("ann").put(b"kept", b"")
            db.by("bob").delete(b"kept")
            db.by("cy").put(b"current", b"")
            db.compact(db.put(b"other", b"").revision)
            db.shrink()
            db.by("di").put(b"recent", b"")
            check("db", read_only=True)
            db.snapshot(self.folder / "backup")
        strata.restore(self.folder / "backup", self.folder / "restored")
        strata.restore(url, self.folder / "replayed", keep_revision=True)
        strata.repair(self.folder / "db", self.folder / "repaired")
        for name in ("db", "restored", "replayed", "repaired"):
            check(name)

    def test_a_purge_erases_the_authors_of_its_changes(self) -> None:
        secret = "Zq8vXk2LwPn5RtYb"
        with strata.open(self.folder / "db", durability="none") as db:
            db.keep(b"", age="1d")
            for i in range(40):
                db.by("ann").put(b"%d" % i, b"")
            db.by(secret).put(b"gone", b"")
            db.by(secret).delete(b"gone")
            db.purge(b"gone")
            self.assertEqual(authors(db, b"7"), ["ann"])
        self.assertEqual([path for path in self.folder.rglob("*")
                          if path.is_file() and secret.encode() in path.read_bytes()], [])


if __name__ == "__main__":
    stores.main()
