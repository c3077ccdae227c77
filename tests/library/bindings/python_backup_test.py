"""What a Python program needs in production: backups, the log, file options and readable errors."""
import datetime
import logging
import math
import pickle
import threading
import time

import stores  # sets sys.path

import strata


class RepairTest(stores.Case):

    def test_a_damaged_value(self) -> None:
        data = {b"%04d" % number: b"value %04d;" % number * 20 for number in range(2000)}
        old, new = self.folder / "old", self.folder / "new"
        with strata.open(self.folder / "db") as db:
            db.load(data)
            db.snapshot(self.folder / "backup")
        strata.restore(self.folder / "backup", old, keep_revision=True)  # so that the log lacks the values
        strata.open(old).close()
        file = old / "member/snap/db"
        file.write_bytes(file.read_bytes().replace(b"value 0500;", b"VALUE 0500;"))
        self.assertRaisesRegex(strata.DataLossError, "strata.repair", strata.open, old)
        with strata.open(old, read_only=True) as db:
            self.assertRaisesRegex(strata.DataLossError, "key .?0[45]", list, db.iterator())

        self.assertRaises(ZeroDivisionError, strata.repair, old, new, progress=lambda _: 1 / 0)
        steps = []
        report = strata.repair(old, new, progress=lambda now: steps.append(now.step))
        self.assertEqual({"checking", "searching", "copying", "replaying", "finishing"}, set(steps))
        self.assertEqual((False, {}), (report.complete, report.uncertain_keys))
        self.assertIn(report.lost_keys[b"0500"], report.lost_revisions[0])
        self.assertIn((b"0500", report.lost_keys[b"0500"]), report.lost_versions)
        self.assertEqual((report.lost_revisions[0][0] - 1, {}), (report.complete_revision, report.uncertain_deadlines))
        self.assertIn("checksum mismatch", report.faults[0])
        with strata.open(new) as db:
            self.assertEqual({key: value for key, value in data.items() if key not in report.lost_keys},
                             {record.key: record.value for record in db.iterator()})


class RestoreTest(stores.Case):

    def restored(self, source: object, **options: object) -> tuple[int, int, bytes]:
        """Returns the call's result, the new store's revision, and its value of b"k"."""
        path = self.folder / f"restored{time.monotonic_ns()}"
        revision = strata.restore(source, path, **options)
        with strata.open(path, create_if_missing=False) as db:
            return revision, db.revision(), db.get(b"k").value

    def test_a_snapshot(self) -> None:
        backup = self.folder / "backup"
        with strata.open(self.folder / "db") as db:
            db.put(b"k", b"v")
            with strata.open(self.folder / "db", read_only=True) as reader:
                reader.snapshot(backup)
        self.assertEqual((2, 2, b"v"), self.restored(backup, keep_revision=True))
        self.assertEqual((2, 2 * 10**9, b"v"), self.restored(backup))
        self.assertRaises(strata.AlreadyExistsError, strata.restore, backup, self.folder / "db")
        self.assertRaises(strata.InvalidArgumentError, self.restored, backup, to_revision=2)
        self.assertRaisesRegex(strata.InvalidArgumentError, "file://", self.restored, self.folder)
        self.assertRaises(strata.NotFoundError, self.restored, self.folder / "none")

        strata.restore(backup, self.folder / "a")
        url = stores.new_url()
        with strata.member(self.folder / "a", name="a", peers={"a": url}) as db:
            db.wait_ready(stores.PATIENCE)
            self.assertEqual((b"v", [url]), (db.get(b"k").value, db.members()[0].peer_urls))

    def test_an_archive(self) -> None:
        (self.folder / "archive").mkdir()
        url = f"file://{self.folder}/archive"
        self.assertRaises(strata.NotFoundError, self.restored, url)
        with strata.open(self.folder / "db", archive_url=url) as db:
            db.put(b"k", b"1")
            db.wait_archived(timeout=stores.PATIENCE)
            time.sleep(0.05)
            between = datetime.datetime.now().astimezone()
            time.sleep(0.05)
            db.wait_archived(db.put(b"k", b"2").revision, timeout=stores.PATIENCE)
            self.assertEqual((3, None), (db.archive_status().revision, db.archive_status().error))
        first, second = self.restored(url), self.restored(url, to_time=between)
        self.assertEqual([(3, b"2"), (2, b"1")], [first[::2], second[::2]])
        self.assertTrue(10**9 < first[1] < second[1])
        self.assertEqual((2, 2, b"1"), self.restored(url, to_revision=2, keep_revision=True))
        self.assertRaises(strata.OutOfRangeError, self.restored, url, to_revision=4)
        for options in ({"to_revision": 0}, {"to_time": datetime.datetime.now()}, {"to_time": time.time() + 3600},
                        {"to_revision": 2, "to_time": between}):
            self.assertRaises(strata.InvalidArgumentError, self.restored, url, **options)

    def test_an_unknown_time_is_refused_in_the_names_of_this_module(self) -> None:
        (self.folder / "archive").mkdir()
        url = f"file://{self.folder}/archive"
        with strata.open(self.folder / "db", archive_url=url) as db:
            db.wait_archived(db.put(b"k", b"").revision, timeout=stores.PATIENCE)
        strata.restore(url, self.folder / "next")
        with strata.open(self.folder / "next") as db:
            db.put(b"k", b"not archived")
            between = time.time()
        with strata.open(self.folder / "next", archive_url=url) as db:
            db.wait_archived(db.put(b"k", b"").revision, timeout=stores.PATIENCE)
        self.assertRaisesRegex(strata.FailedPreconditionError, "with the option to_revision$", self.restored, url,
                               to_time=between)


class ReportTest(stores.Case):

    def test_a_failing_archive_is_logged_unasked(self) -> None:
        url = f"file://{self.folder}/missing"
        for start in strata.open, strata.member:
            self.assertRaisesRegex(strata.Error, "/missing does not exist", start, self.folder / "db", archive_url=url)
        (self.folder / "missing").mkdir()
        strata.open(self.folder / "db", archive_url=url).close()
        (self.folder / "missing").rename(self.folder / "away")
        for start in strata.open, strata.member:
            with self.assertLogs("strata", logging.WARNING) as log, start(self.folder / "db", archive_url=url) as db:
                db.put(b"k", b"v")
                self.wait_until(lambda: any("/missing" in line for line in log.output))
                self.wait_until(lambda: db.archive_status().error)
                self.assertIsInstance(db.archive_status().error, strata.Error)
                self.assertRaisesRegex(strata.DeadlineExceededError, "/missing", db.wait_archived, timeout=0)
            self.assertIn("stopped before all changes were archived", "".join(log.output))

    def test_a_blocked_handler_does_not_block_the_store(self) -> None:
        with self.assertLogs("strata", logging.INFO) as log:
            with logging.getLogger("strata").handlers[0].lock, strata.open(self.folder) as db:
                db.put(b"k", b"v")
            self.wait_until(lambda: any(record.levelno == logging.INFO for record in log.records))

    def test_only_a_clients_errors_name_etcd(self) -> None:
        url, text = stores.new_url(), "key is not provided"
        for db, prefix in ((strata.open(self.folder / "db"), ""),
                           (strata.open(self.folder / "shared", shared=True), ""),
                           (strata.member(self.folder / "member", client_url=url), ""),
                           (strata.connect(url, call_timeout=stores.PATIENCE), "etcdserver: ")):
            for call in self.enterContext(db).get, db.delete, db.history, db.view().get, db.watch:
                with self.assertRaises(strata.InvalidArgumentError) as raised:
                    call(b"")
                error = pickle.loads(pickle.dumps(raised.exception))
                self.assertEqual(prefix + text, str(error))
                self.assertEqual(2 * ["etcdserver: " + text], [error.message, *error.args])

    def test_a_hint_is_only_in_the_text(self):
        with strata.open(self.folder / "db") as db:
            for value in b"1", b"2":
                db.put(b"k", value)
            db.compact(3)
            with self.assertRaises(strata.CompactedError) as raised:
                db.get(b"k", revision=2)
        self.assertEqual("etcdserver: mvcc: required revision has been compacted", raised.exception.message)
        self.assertRegex(str(raised.exception), "has been compacted: .*revision 3")


class FileOptionsTest(stores.Case):

    def test_modes(self) -> None:
        with strata.open(self.folder / "db", file_mode=0o640) as db:
            db.snapshot(self.folder / "backup")
        strata.restore(self.folder / "backup", self.folder / "restored", file_mode=0o640)
        self.assertEqual({(False, 0o640), (True, 0o750)},
                         {(path.is_dir(), path.stat().st_mode & 0o777) for path in self.folder.rglob("*")})
        self.assertRaisesRegex(strata.InvalidArgumentError, "file_mode", strata.open, self.folder / "db", file_mode=640)

    def test_lock_timeout(self) -> None:
        holder = strata.open(self.folder)
        with self.assertRaises(strata.UnavailableError) as refused:
            strata.open(self.folder, lock_timeout=0.05)
        self.assertEqual("lock_held", refused.exception.reason)
        self.assertRegex(str(refused.exception), "set read_only.*set lock_timeout.*set shared")
        strata.open(self.folder, read_only=True).close()
        threading.Timer(0.2, holder.close).start()
        strata.open(self.folder, lock_timeout=math.inf).close()


if __name__ == "__main__":
    stores.main()
