"""What a restore and a recovery promise: no watcher misses a change, and the history, purges and logins stay."""
import json
import pathlib
import shutil
import subprocess

import stores  # sets sys.path

import cluster
import server
import strata

JUMP = 2 * 10**9


def utl(*arguments: object) -> subprocess.CompletedProcess[str]:
    return subprocess.run([stores.ROOT / "cmd/stratautl", *map(str, arguments)], capture_output=True, text=True,
                          env=server.clean_environment(), check=False)


def values(db: strata.Db, key: bytes) -> list[bytes]:
    return [change.value for change in db.history(key)]


def appears(text: bytes, folder: pathlib.Path) -> bool:
    return any(text in path.read_bytes() for path in folder.rglob("*") if path.is_file())


class Case(stores.Case):

    def setUp(self) -> None:
        super().setUp()
        (self.folder / "archive").mkdir()
        self.url = (self.folder / "archive").as_uri()

    def archiving(self, name: str) -> strata.Db:
        """Returns when the archive has its first base."""
        db = strata.open(self.folder / name, archive_url=self.url)
        db.wait_archived(timeout=stores.PATIENCE)
        return db

    def restore(self, source: object, name: str, **options: object) -> strata.Db:
        strata.restore(source, self.folder / name, **options)
        return self.enterContext(strata.open(self.folder / name))


class JumpTest(Case):

    def test_the_history_survives_any_number_of_jumps_until_a_compaction(self) -> None:
        with strata.open(self.folder / "db") as db:
            db.put(b"price", b"3")
            db.compact(db.by("ann").put(b"price", b"4").revision)
            then = db.put(b"gone", b"x").revision
            db.delete(b"gone")
            db.put(b"price", b"5")
            past = list(db.changes(after=3))
            db.snapshot(self.folder / "0.db")
        for number in 1, 2, 3:
            db = self.restore(self.folder / f"{number - 1}.db", str(number))
            self.assertEqual(db.revision(), number * JUMP)
            for saved in False, True:
                self.assertEqual(values(db, b"price"), [b"5", b"4"])
                self.assertEqual(db.history(b"price")[1].by, "ann")
                self.assertEqual(list(db.changes(after=3)), past)
                self.assertEqual(db.get(b"gone", revision=then).value, b"x")
                self.assertEqual(db.revision_at(past[0].time), then)
                self.assertRaises(strata.CompactedError, db.get, b"price", revision=2)
                if not saved and number > 1:  # the first backup is taken before the history is saved
                    db.shrink()
            db.snapshot(self.folder / f"{number}.db")
        db.compact(db.revision())
        self.assertEqual(values(db, b"price"), [b"5"])
        db.close()
        self.assertEqual(utl("db", "check", self.folder / "3").returncode, 0)

    def test_only_a_follower_that_has_seen_lost_writes_must_read_again(self) -> None:
        with self.archiving("db") as db:
            point = db.put(b"k", b"stays").revision
            lost = db.put(b"k", b"lost").revision
            db.wait_archived(timeout=stores.PATIENCE)
        db = self.restore(self.url, "new", to_revision=point)
        db.put(b"k", b"new")
        self.assertEqual([change.value for change in db.changes(after=point)], [b"new"])
        self.assertRaisesRegex(strata.CompactedError, "has lost the writes", lambda: list(db.changes(after=lost)))
        self.assertEqual([change.value for change in db.changes(after=lost, skip_gaps=True)], [b"new"])

    def test_a_skipped_revision_cannot_be_read(self) -> None:
        with strata.open(self.folder / "db") as db:
            last = db.put(b"k", b"saved").revision
            db.snapshot(self.folder / "backup")
        db = self.restore(self.folder / "backup", "new")
        db.put(b"k", b"new")
        for revision in last, JUMP:
            self.assertEqual(db.get(b"k", revision=revision).value, b"saved")
            with db.view(revision=revision) as view:
                self.assertEqual(view.get(b"k").value, b"saved")
        self.assertRaisesRegex(strata.CompactedError, "has lost the writes", db.get, b"k", revision=last + 1)
        self.assertRaisesRegex(strata.CompactedError, "has lost the writes", db.view, revision=last + 1)

    def test_a_retention_does_not_count_skipped_revisions(self) -> None:
        with strata.open(self.folder / "0") as db:
            for value in b"1", b"2", b"3", b"4":
                db.put(b"k", value)
            db.snapshot(self.folder / "0.db")
        with self.restore(self.folder / "0.db", "1") as db:
            db.put(b"k", b"5")
            db.snapshot(self.folder / "1.db")
        strata.restore(self.folder / "1.db", self.folder / "2")
        with strata.open(self.folder / "2", keep_revisions=3) as db:
            self.wait_until(lambda: b"1" not in values(db, b"k"))
            self.assertEqual(values(db, b"k"), [b"5", b"4", b"3", b"2"])
            db.put(b"k", b"6")
            self.wait_until(lambda: b"2" not in values(db, b"k"))
            self.assertEqual(values(db, b"k"), [b"6", b"5", b"4", b"3"])

    def test_a_repair_jumps_only_if_writes_may_be_lost(self) -> None:
        with strata.open(self.folder / "db") as db:
            db.put(b"k", b"1")
            db.put(b"k", b"2")
            db.snapshot(self.folder / "backup")
        self.assertEqual(strata.repair(self.folder / "db", self.folder / "whole").revision, 3)
        self.assertEqual(strata.repair(self.folder / "backup", self.folder / "kept", keep_revision=True).revision, 3)
        self.assertEqual(strata.repair(self.folder / "backup", self.folder / "new").revision, JUMP)
        with strata.open(self.folder / "new") as db:
            self.assertEqual(values(db, b"k"), [b"2", b"1"])

    def test_a_watch_ends_after_a_restore_with_or_without_the_jump(self) -> None:
        for flags, error in ([], "compacted"), (["--keep-revision"], "gone back from revision 3 to 1"):
            with self.subTest(flags), cluster.Cluster([stores.STRATAD], level=None) as some:
                member, = some.members
                member.must("snapshot", "save", str(member.root / "backup"))
                db = self.enterContext(strata.connect([member.endpoint]))
                watch = db.watch(b"k")
                for _ in range(2):  # an ordinary restart does not end it
                    member.put("k", "v")
                    self.assertTrue(watch.poll(stores.PATIENCE))
                    member.stop()
                    member.start()
                member.stop()
                shutil.rmtree(member.data_dir)
                done = utl("snapshot", "restore", member.root / "backup", f"--data-dir={member.data_dir}", *flags,
                           f"--name={member.name}", f"--initial-cluster={member.initial}",
                           f"--initial-advertise-peer-urls={member.peer_url}")
                self.assertEqual(done.returncode, 0, done.stderr)
                member.start()
                self.assertRaisesRegex(strata.Error, error, watch.poll, stores.PATIENCE)

    def test_forcing_jumps_unless_the_member_was_always_alone(self) -> None:
        for size, flags, revision in (2, [], JUMP), (2, ["--keep-revision"], 3), (1, [], 3):
            with self.subTest(size=size, flags=flags), cluster.Cluster([stores.STRATAD] * size, level=None) as some:
                forced = some.leader()
                forced.put("k", "1")
                forced.put("k", "2")
                for member in some.members:
                    member.stop()
                forced.flags = [*forced.flags, "--force-new-cluster", *flags]
                forced.start()
                with strata.connect([forced.endpoint]) as db:
                    self.assertEqual((db.put(b"other", b"").revision, values(db, b"k")), (revision + 1, [b"2", b"1"]))


class LaterChangesTest(Case):

    def write_and_purge(self) -> int:
        """Returns a revision before the purge."""
        with self.archiving("db") as db:
            db.put(b"price", b"3")
            db.put(b"users/stays", b"OLDEST")
            db.load({b"users/stays": b"current", b"users/rotated": b"SECRET1", b"users/ERASED": b"SECRET2"})
            point = db.put(b"price", b"4").revision
            db.put(b"users/rotated", b"later")
            db.delete(b"users/ERASED")
            db.purge(prefix=b"users/")
            db.wait_archived(db.put(b"price", b"400").revision, timeout=stores.PATIENCE)
        return point

    def test_later_purges_are_repeated(self) -> None:
        point = self.write_and_purge()
        for name, keep_revision in ("jumped", False), ("kept", True):
            strata.restore(self.url, self.folder / name, to_revision=point, keep_revision=keep_revision)
            for text in b"OLDEST", b"SECRET", b"ERASED":
                self.assertFalse(appears(text, self.folder / name), text)
            with strata.open(self.folder / name) as db:
                self.assertEqual([record.key for record in db.iterator()], [b"price", b"users/stays"])
                self.assertEqual((values(db, b"price"), values(db, b"users/stays")), ([b"4", b"3"], [b"current"]))
            self.assertEqual(utl("db", "check", self.folder / name).returncode, 0)
        db = self.restore(self.url, "mistake", to_revision=point, keep_purged=True)
        self.assertEqual(db.get(b"users/ERASED").value, b"SECRET2")
        self.assertEqual(self.restore(self.url, "latest").get(b"users/rotated").value, b"later")

    def test_the_purges_of_a_restored_store_reach_the_points_of_its_original(self) -> None:
        point = self.write_and_purge()
        original = json.loads(utl("archive", "list", self.url, "-w", "json").stdout.splitlines()[0])["timeline"]
        for name in "first", "second", "third":
            strata.restore(self.url, self.folder / name, to_revision=point, timeline=original)
            with self.archiving(name) as db:
                self.assertEqual(db.get(b"price") is None, name != "first")
                db.wait_archived(db.put(b"price", b"5").revision, timeout=stores.PATIENCE)
                if name == "first":
                    db.purge(b"price")
                db.wait_archived(db.put(b"last", b"").revision, timeout=stores.PATIENCE)

    def test_a_point_before_authentication_needs_an_option(self) -> None:
        def restore(name: str, *flags: str) -> subprocess.CompletedProcess[str]:
            return utl("archive", "restore", self.url, f"--data-dir={self.folder / name}", *flags)

        def archive(member: server.Server, *flags: str) -> None:
            """Writes the next revision, and waits until it can be restored."""
            revision = json.loads(member.must("put", "k", "v", "--write-out=json", *flags))["header"]["revision"]
            self.wait_until(lambda: restore("none", "--dry-run", f"--to={revision}").returncode == 0)

        with server.Server(stores.STRATAD, flags=[f"--archive-url={self.url}", "--archive-interval=20ms"]) as member:
            archive(member)
            archive(member)
            self.assertNotEqual(member.ctl("auth", "enable").returncode, 0)  # there is no root yet
            archive(member)
            self.assertEqual(restore("never", "--to=2").returncode, 0)
            for command in "user add root:secret", "user grant-role root root", "auth enable":
                member.must(*command.split())
            archive(member, "--user=root:secret")
        self.assertIn("pass --disable-auth", restore("open", "--to=2").stderr)
        self.assertFalse((self.folder / "open").exists())
        self.assertRaisesRegex(strata.FailedPreconditionError, "the option disable_auth", strata.restore, self.url,
                               self.folder / "open", to_revision=2)
        self.assertEqual(restore("open", "--to=2", "--disable-auth").returncode, 0)
        self.assertEqual(restore("closed", "--to=5").returncode, 0)


if __name__ == "__main__":
    stores.main()
