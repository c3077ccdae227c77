"""Selections of changes, skip_gaps and the revisions of writes, in Python and asyncio."""
import asyncio
import datetime
import os
import subprocess
import sys

import stores  # sets sys.path

import server
import strata
from standing_before import StandIn
from strata import aio


def keys(items) -> list:
    return [each.key for each in items]


class SelectionTests:
    """`db` is under test. `admin` has the same keys, and may set rules and purge."""

    def test_selections_and_pages(self) -> None:
        with self.db.by("ann").batch() as batch:
            batch.put(b"a", b"1").put(b"b", b"1").put(b"c", b"1")
        self.db.by("bob").delete(b"b")
        self.db.put(b"d", b"1")
        self.assertEqual([b"b"], keys(self.db.changes(by="bob", after="1d")))
        self.assertEqual([b"d"], keys(self.db.changes(by="", user="")))
        self.assertEqual([], keys(self.db.changes(user="bob")))
        self.assertEqual([b"1"], [each.previous.value for each in self.db.changes(deleted=True, previous=True)])
        self.assertEqual({b""}, {each.value for each in self.db.changes(keys_only=True)})
        with self.db.changes(reverse=True, limit=3) as first:
            self.assertEqual(b"d", next(first).key)
            self.assertRaises(strata.FailedPreconditionError, lambda: first.next_page_token)
            self.assertEqual([b"b", b"c"], keys(first))
        self.db.put(b"later", b"")
        rest = self.admin.changes(reverse=True, limit=3, page_token=first.next_page_token)
        self.assertEqual([(b"b", batch.revision), (b"a", batch.revision)], [(each.key, each.revision) for each in rest])
        self.assertIsNone(rest.next_page_token)
        self.assertRaises(strata.InvalidArgumentError, self.db.changes, page_token="ü")
        self.assertRaises(TypeError, self.db.changes, by=b"bob")

    def test_selections_by_part_of_the_key(self) -> None:
        pod, other, lease = b"k/pods/shop/a", b"k/pods/shops/b", b"k/leases/shop"
        for key in pod, other, lease:
            self.db.put(key, b"")
        self.assertEqual([pod, lease], keys(self.db.changes(component=b"shop")))
        self.assertEqual([lease], keys(self.db.changes(skip_prefixes=[b"k/pods/"])))
        self.assertEqual([pod, other], keys(self.db.changes(prefix=b"k/", skip_prefixes=iter([b"x", b"leases/"]))))
        self.assertEqual([pod], keys(self.db.changes(prefix=b"k/", component=b"shop", skip_prefixes=[b"leases/"])))
        self.assertEqual([], keys(self.db.changes(prefix=b"k/", component=b"pods")))  # its slash is in the prefix
        self.assertRaises(strata.InvalidArgumentError, self.db.changes, skip_prefixes=[b"x"] * 65)
        self.assertRaises(TypeError, self.db.changes, skip_prefixes=b"leases/")
        self.assertRaises(TypeError, self.db.changes, component=1)

    def test_skip_gaps(self) -> None:
        self.admin.keep(b"conf/", age="1y")
        self.db.put(b"conf/a", b"1", ttl="1h")
        then = self.db.load({b"conf/secret": b"1", b"conf/z": b"1", b"other": b"1"})
        moment = datetime.datetime.now()
        self.admin.compact(self.db.load(dict.fromkeys((b"conf/a", b"conf/secret", b"conf/z", b"other"), b"2")))
        self.admin.purge(b"conf/secret")
        self.assertRaises(strata.CompactedError, lambda: list(self.db.iterator(prefix=b"conf/", revision=then)))
        view, known = self.db.view(at=moment, skip_gaps=True), [b"conf/a", b"conf/z"]
        gaps = [(b"\0", b"conf/"), (b"conf/secret", b"conf/secret\0"), (b"conf0", None)]
        for read in (self.db.iterator(revision=then, skip_gaps=True), view.iterator(),
                     self.db.diff(moment, skip_gaps=True), self.db.changes(after="1d", until=then, skip_gaps=True)):
            self.assertEqual(known, keys(read))
            self.assertEqual(gaps, [(gap.begin, gap.end) for gap in read.gaps()])
        self.assertEqual((2, known), (view.range(limit=1).count, keys(view.range())))
        self.assertRaises(strata.CompactedError, view.get, b"conf/secret")
        self.assertIsNotNone(self.db.get_with_deadline(b"conf/a", revision=then).deadline)
        items = self.db.mapping("conf/").view(then, skip_gaps=True)
        self.assertEqual(({"a": 1, "z": 1}, ["purged"]), (dict(items), [gap.cause for gap in items.gaps()]))

    def test_an_undo_restores_a_listed_version_with_its_deadline(self) -> None:
        good = self.db.put(b"a", b"1", ttl="1h").revision
        self.admin.compact(self.db.put(b"other", b"").revision)
        self.db.delete(b"a")
        self.assertTrue(self.db.undo(good, key=b"a").complete)
        self.assertEqual([b"a"], list(self.admin.deadlines()))

    def test_a_time_before_all_history(self) -> None:
        self.db.put(b"a", b"1")
        self.admin.compact(self.db.put(b"a", b"2").revision)
        self.db.put(b"b", b"1")
        self.assertRaises(strata.CompactedError, self.db.changes, after="30d")
        self.assertEqual([b"b"], keys(self.db.changes(after="30d", skip_gaps=True)))
        newest = self.db.changes(after="30d", reverse=True)
        self.assertEqual(b"b", next(newest).key)
        self.assertRaises(strata.CompactedError, next, newest)
        view = self.db.view(at="30d", skip_gaps=True)
        self.assertEqual(([], 1), (keys(view.iterator()), len(view.gaps())))

    def test_a_mapping_and_the_revisions_of_its_writes(self) -> None:
        pages = self.db.mapping("page/")
        with self.db.lock("page/lock"):
            first = pages.by("ann").set("a", [1])
        result, second = self.db.commit(lambda txn: pages.within(txn).modify("a", lambda old: old + [2]))
        self.assertEqual(([1, 2], None), self.db.commit(lambda txn: pages.within(txn)["a"]))
        third = pages.delete("a")
        self.assertEqual([(third, None, None), (second, result, None), (first, [1], "ann")],
                         [(each.revision, each.value, each.by) for each in pages.history("a")])
        self.assertEqual(pages.history("a"), list(pages.changes(reverse=True)))
        self.assertEqual([("a", [1, 2])],
                         [(each.key, each.previous) for each in pages.changes(deleted=True, previous=True)])
        broken = self.db.put(b"page/a", b"{").revision
        self.assertRaisesRegex(ValueError, f"page/a. of revision {broken}", pages.history, "a")


class EmbeddedTest(SelectionTests, stores.Case):

    def setUp(self) -> None:
        super().setUp()
        self.db = self.admin = self.enterContext(strata.open(self.folder / "db"))

    def run_python(self, *arguments: object) -> str:
        return subprocess.check_output([sys.executable, "-B", *arguments], text=True, cwd=self.folder,
                                       env={**os.environ, "PYTHONPATH": stores.PACKAGE_PATH})

    def test_a_token_works_in_another_process(self) -> None:
        self.db.load({b"%05d" % i: b"" for i in range(5000)})
        list(page := self.db.changes(limit=4321))
        program = "import strata, sys; print(next(strata.open('db').changes(page_token=sys.argv[1])).key)"
        self.db.close()
        self.assertEqual("b'04321'\n", self.run_python("-c", program, page.next_page_token))

    def test_the_wiki(self) -> None:
        edit, delete = "  bob saved page/Cats: more detail", "  bob deleted page/Dogs: off topic"
        self.assertEqual(["Recent changes", delete, edit, "  ann saved page/Dogs: for balance",
                          "Earlier", "  ann saved page/Cats: first draft", "By bob", edit, delete, "Trash", delete,
                          "By cy", "  cy saved page/Cats: rolled back bob", "  cy saved page/Dogs: rolled back bob"],
                         self.run_python(stores.ROOT / "docs/examples/wiki.py").splitlines())

    def test_asyncio(self) -> None:
        async def run() -> None:
            async with aio.open(self.folder / "other") as db:
                items = db.mapping()
                async with db.batch() as batch:
                    batch.put(b"a", b"1")
                _, committed = await db.commit(lambda txn: txn.increment(b"a"))
                revisions = [batch.revision, committed, await items.set("a", 3), await items.by("bob").delete("a")]
                self.assertEqual(revisions[::-1], [each.revision for each in await items.history("a")])
                page = items.changes(reverse=True, limit=2, by="")
                self.assertEqual([3, 2], [each.value async for each in page])
                rest = db.changes(reverse=True, by="", page_token=page.next_page_token)
                self.assertEqual([b"1"], [each.value async for each in rest])
                await db.compact(revisions[-1])
                view = await db.view(2, skip_gaps=True)
                for read in (db.changes(skip_gaps=True), db.diff(2, skip_gaps=True), view.iterator(),
                             db.iterator(revision=2, skip_gaps=True)):
                    self.assertEqual(([], await view.gaps()), ([each async for each in read], await read.gaps()))
                self.assertEqual(1, len(await view.gaps()))

        asyncio.run(run())

    def test_asyncio_selects_by_part_of_the_key(self) -> None:
        async def run() -> None:
            async with aio.open(self.folder / "other") as db:
                await db.load(dict.fromkeys((b"pods/shop", b"pods/bank", b"leases/shop"), b""))
                skipped = [b"leases/"]
                changes = db.changes(component=b"shop", skip_prefixes=skipped)
                skipped.clear()  # the read begins only in the loop
                self.assertEqual([b"pods/shop"], [each.key async for each in changes])

        asyncio.run(run())


class ProxyTest(SelectionTests, stores.Case):
    """Through grpc-proxy with a namespace, between two neighbors."""

    def setUp(self) -> None:
        super().setUp()
        member = self.enterContext(server.Server(stores.STRATAD, level="3.5"))
        proxy = self.enterContext(StandIn(stores.STRATAD, "grpc-proxy", member.endpoint, ["--namespace=ns/"]))
        self.db, whole = (self.enterContext(strata.connect(each.endpoint, call_timeout=stores.PATIENCE))
                          for each in (proxy, member))
        whole.keep(b"ns0", age="1y")
        whole.load({b"ns": b"below", b"ns/": b"at", b"ns0": b"above"})
        self.admin = whole.prefixed(b"ns/")


if __name__ == "__main__":
    stores.main()
