"""What only strata.open(replication=...) offers. python_api_test.py runs the common interface on PostgreSQL."""
import asyncio
import contextlib
import logging
import shutil
import subprocess
import sys
import traceback
import urllib.parse

import stores  # sets sys.path

import postgres
import strata
import strata.aio

PASSWORD = "hunter2/@"
ENCODED = urllib.parse.quote(PASSWORD, safe="")
WITHOUT_LIBPQ = """
import sys, strata
with strata.open("plain") as db:
    db.put(b"k", b"v")
assert "libpq" not in open("/proc/self/maps").read()
try:
    strata.open("copy", replication=sys.argv[1])
except strata.FailedPreconditionError as error:
    print(error)
"""
FORK = """
import os, sys, strata
options = {"replication": sys.argv[1], "replication_name": "fork", "replication_timeout": 60}
with strata.open("parent", **options) as db, db.watch(b"k") as watch:
    if os.fork() == 0:
        try:
            sys.exit(f"the child got {db.get(b'k')}")
        except strata.ForkedError:
            pass
        with strata.open("child", **options) as own:
            own.put(b"k", b"child")
        sys.exit(0)  # closes the inherited objects, which must not end the parent's sessions
    assert os.wait()[1] == 0
    print(watch.poll(60).value, db.put(b"k", b"parent").revision)
"""
# Exits while one store is open and another is opening. Prints what a call returns when OpenSSL frees its state.
EXIT = r"""
#include <openssl/crypto.h>
#include <pthread.h>
#include <stdio.h>
#include <strata/c.h>
static strata_db *db, *other;
static void* open_other(void* option) {
  const char* options[] = {option, "in_memory=true", "replication_timeout=3600", NULL};
  return (void*)strata_open("", options, &other);
}
static void report(void) {
  const strata_error* error = strata_put(db, STRATA_LITERAL("k"), STRATA_LITERAL("late"));
  puts(error == NULL ? "open" : error->text);
}
int main(int argc, char** argv) {
  const char* options[] = {argv[1], "replication_name=exit", "replication_timeout=60", NULL};
  pthread_t thread;
  if (argc != 3 || strata_open("db", options, &db) || !OPENSSL_atexit(report)) return 1;
  pthread_create(&thread, NULL, open_other, argv[2]);
  return strata_put(db, STRATA_LITERAL("k"), STRATA_LITERAL("v")) != NULL;
}
"""


class PostgresTest(stores.Case):

    @classmethod
    def setUpClass(cls):
        cls.database = cls.enterClassContext(postgres.Postgres())
        cls.database.enable_tls()
        cls.database.sql(f"CREATE ROLE app LOGIN PASSWORD '{PASSWORD}'")
        cls.database.sql("CREATE DATABASE app OWNER app")

    def url(self, password=ENCODED, port=None, rest="app?sslmode=require"):
        return f"postgres://app:{password}@127.0.0.1:{port or self.database.port}/{rest}"

    def open(self, name, **options):
        defaults = {"replication": self.url(), "replication_name": self._testMethodName[:40],
                    "replication_timeout": stores.PATIENCE}
        return self.enterContext(strata.open(self.folder / name, **defaults | options))

    def python(self, *arguments, **variables):
        done = subprocess.run([sys.executable, "-B", *arguments], cwd=self.folder, text=True, capture_output=True,
                              env={"PYTHONPATH": stores.PACKAGE_PATH, **variables})
        self.assertEqual(0, done.returncode, done.stderr)
        return done.stdout

    def test_instances_share_a_store(self):
        first, second = self.open("first"), self.open("second", in_memory=True)
        with second.watch(prefix=b"") as watch:
            revision = first.put(b"k", b"v").revision
            self.assertEqual(revision, second.get(b"k").mod_revision)
            self.assertEqual(b"v", watch.poll(stores.PATIENCE).value)
        self.assertIsNone(self.open("other", replication_name="other").get(b"k"))
        first.close()
        self.assertRaises(strata.FailedPreconditionError, strata.open, self.folder / "first")
        shutil.rmtree(self.folder / "first")
        self.assertEqual(b"v", self.open("first").get(b"k").value)

    def test_asyncio(self):
        async def put():
            async with strata.aio.open(in_memory=True, replication=self.url(), replication_name="aio",
                                       replication_timeout=stores.PATIENCE) as db:
                await db.put(b"k", b"v")
        asyncio.run(put())
        self.assertEqual(b"v", self.open("copy", replication_name="aio").get(b"k").value)

    def test_the_example_with_the_password_in_a_variable(self):
        url = f"postgresql://app@127.0.0.1:{self.database.port}/app"
        self.assertIn("b'blue'", self.python(stores.ROOT / "docs/examples/postgres.py", url, PGPASSWORD=PASSWORD))

    def test_a_forked_child_opens_its_own_instance(self):
        start = len(self.database.log())
        self.assertEqual("b'child' 3\n", self.python("-c", FORK, self.url()))
        self.assertNotIn("SSL error", self.database.log()[start:])

    def test_exit_disconnects_the_store_before_openssl_ends(self):
        library = f"{stores.PACKAGE_PATH}/strata"
        subprocess.run(["cc", "-x", "c", "-", "-x", "none", f"-I{stores.ROOT}/include", f"{library}/libstrata-c.so.1",
                        "-lcrypto", f"-Wl,-rpath,{library}"], input=EXIT, text=True, cwd=self.folder, check=True)
        relay = self.enterContext(postgres.Relay(self.database.port))
        relay.silence()
        done = subprocess.run(["./a.out", f"replication={self.url()}", f"replication={self.url(port=relay.port)}"],
                              cwd=self.folder, text=True, capture_output=True, timeout=stores.PATIENCE)
        self.assertEqual((0, ""), (done.returncode, done.stderr))
        self.assertIn("the plug-in is stopped", done.stdout)
        self.assertEqual(b"v", self.open("db", replication_name="exit").get(b"k").value)

    def test_an_archive_follows_the_instances(self):
        (self.folder / "archive").mkdir()
        url = f"file://{self.folder}/archive"
        for name in ("first", "second"):
            with self.open(name, archive_url=url) as db:
                db.wait_archived(db.put(b"k", name.encode()).revision, timeout=stores.PATIENCE)
        for revision, value in ((2, b"first"), (3, b"second")):
            strata.restore(url, self.folder / str(revision), to_revision=revision)
            # A restored directory seeds an empty log.
            self.open(str(revision), replication_name=f"restored{revision}").close()
            copy = self.open(f"copy{revision}", replication_name=f"restored{revision}")
            self.assertEqual(value, copy.get(b"k").value)

    def test_an_outage(self):
        def succeeds(call, *arguments):
            try:
                call(*arguments)
            except strata.UnavailableError:
                return False
            return True

        self.open("writer").put(b"k", b"v")
        relay = self.enterContext(postgres.Relay(self.database.port))
        options = {"replication": self.url(port=relay.port)}
        self.open("exact", **options).close()  # An existing directory opens however slow the database is.
        exact = self.open("exact", replication_timeout=1, **options)
        local = self.open("local", local_reads=True, **options)
        relay.cut()
        self.assertRaises(strata.UnavailableError, exact.get, b"k")
        self.assertRaises(strata.UnavailableError, exact.put, b"other", b"")
        self.assertEqual(b"v", local.get(b"k").value)
        relay.heal()
        self.wait_until(lambda: succeeds(exact.put, b"k", b"new"))
        self.wait_until(lambda: local.get(b"k").value == b"new")

    def test_bad_settings_are_named_without_the_password(self):
        invalid = strata.InvalidArgumentError
        with self.assertLogs("strata", logging.DEBUG) as log:
            db = self.open("good")
            shown = [repr(db), str(db), repr(getattr(db, "__dict__", ""))]
            for number, (kind, message, options) in enumerate([
                    (strata.UnauthenticatedError, "password", {"replication": self.url("hunter2")}),
                    (strata.FailedPreconditionError, "create the database", {"replication": self.url(rest="none")}),
                    (strata.UnavailableError, "", {"replication": self.url(port=stores.server.free_port()),
                                                   "replication_timeout": 0.2}),
                    (invalid, "percent-encoded", {"replication": self.url(PASSWORD)}),
                    (invalid, "malformed", {"replication": self.url(rest="app?nonsense=1")}),
                    (invalid, "starts with postgres://", {"replication": "mysql://app:hunter2@db"}),
                    (invalid, "starts with postgres://", {"replication": ""}),
                    (invalid, "NUL", {"replication": self.url() + "\0"}),
                    (TypeError, "replication must be", {"replication": [self.url()]}),
                    (invalid, "replication_name must be", {"replication_name": self.url()}),
                    (invalid, "replication_timeout must be", {"replication_timeout": 0}),
                    (invalid, "replication_snapshot_bytes must be", {"replication_snapshot_bytes": 0}),
                    (invalid, "need the option replication", {"replication": None}),
                    (invalid, "shared must be", {"shared": True}),
                    (invalid, "read_only must be", {"read_only": True})]):
                with self.subTest(options):
                    with self.assertRaisesRegex(kind, message) as raised:
                        self.open(str(number), **options)
                    error = raised.exception
                    shown += [repr(error), repr(vars(error)), *traceback.format_exception(error)]
            db.close()
        self.assertNotIn("hunter2", "\n".join(shown + log.output))

    def test_a_url_in_the_wrong_place_is_not_quoted(self):
        self.enterContext(contextlib.chdir(self.folder))
        url, db = self.url(), self.open("db")
        for number, call in enumerate([
                lambda: strata.open(url), lambda: strata.member(url), lambda: strata.connect(url),
                lambda: strata.connect(["http://127.0.0.1:1", url]), lambda: strata.restore(url, "new"),
                lambda: strata.restore("backup", url), lambda: db.snapshot(url),
                lambda: strata.open("new", archive_url=url), lambda: strata.open("new", local_reads=url)]):
            with self.subTest(number):
                with self.assertRaisesRegex(strata.InvalidArgumentError, "option replication|archive URL") as raised:
                    call()
                self.assertNotIn("hunter2", repr(raised.exception))
        self.assertEqual([], list(self.folder.glob("**/*hunter2*")))

    def test_only_replication_needs_libpq(self):
        library = self.folder / "libpq.so.5"  # It hides the system's.
        library.touch()
        for cause in ("libpq.so.5", "undefined symbol: PQ"):
            printed = self.python("-c", WITHOUT_LIBPQ, self.url(), LD_LIBRARY_PATH=str(self.folder))
            self.assertRegex(printed, f"{cause}.*the package libpq5")
            # Next, one that loads but lacks functions, as an old release would.
            subprocess.run(["cc", "-shared", "-o", library, "-x", "c", "/dev/null"], check=True)


if __name__ == "__main__":
    stores.main()
