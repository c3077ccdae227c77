"""The Python module and its process: signals, the GIL, fork(), exit, and other libraries."""
import re
import signal
import subprocess
import sys
import textwrap

import stores  # sets sys.path

import server
from strata._native import lib

LIBRARY = f"{stores.PACKAGE_PATH}/strata/libstrata-c.so.1"

# `interrupt(call)` sends SIGINT from another thread, which can run only if the call has released the GIL.
PRELUDE = f"""
import os, signal, sys, threading
sys.path.insert(0, {stores.PACKAGE_PATH!r})
signal.signal(signal.SIGINT, signal.default_int_handler)

def interrupt(call):
    try:
        threading.Timer(0.2, os.kill, (os.getpid(), signal.SIGINT)).start()
        call()
    except KeyboardInterrupt:
        return
    raise AssertionError("not interrupted")
"""
# Python 3.12 and later warn of every fork with threads, which is what some of these test.
FORKING = ["-W", "ignore:This process (pid=:DeprecationWarning"]


class ProcessTest(stores.Case):

    def run_script(self, script, *arguments):
        """It must exit cleanly, and print no warning."""
        done = subprocess.run([sys.executable, "-B", *FORKING, "-c", PRELUDE + textwrap.dedent(script), *arguments],
                              cwd=self.folder, capture_output=True, text=True, timeout=stores.PATIENCE)
        self.assertEqual((0, ""), (done.returncode, done.stderr))

    def test_a_failing_archive_is_printed_without_logging_also_after_fork(self) -> None:
        self.run_script("""
            import io, strata, time

            def await_report(name):
                url = f"file://{os.getcwd()}/missing-{name}"
                os.mkdir(f"missing-{name}")
                strata.open(name, archive_url=url).close()
                os.rename(f"missing-{name}", f"away-{name}")
                sys.stderr = io.StringIO()
                db = strata.open(name, archive_url=url)
                while f"missing-{name}" not in sys.stderr.getvalue():
                    time.sleep(0.01)
                return db

            still_open = await_report("parent")
            if os.fork() == 0:
                await_report("child")
            else:
                assert os.wait()[1] == 0
            """)

    def test_a_store_that_fills_with_history_warns_without_logging(self) -> None:
        self.run_script("""
            import io, strata, time
            sys.stderr = io.StringIO()
            with strata.open("db", quota_bytes="10MB") as db:
                for _ in range(60):
                    db.put(b"k", bytes(100_000), sync=False)
            while "mostly history" not in sys.stderr.getvalue():
                time.sleep(0.01)
            """)

    def test_a_short_program_imports_no_rare_feature(self) -> None:
        self.run_script("""
            import strata, tempfile
            def loaded():
                return {name for name in strata._rare.__all__ if "strata._" + name in sys.modules}
            with tempfile.TemporaryDirectory() as folder, strata.open(folder) as db:
                db.transact(lambda txn: txn.put(b"k", b"v"))
                assert db.get(b"k") and list(db.iterator()) and not loaded(), loaded()
            assert set(strata.__all__) <= set(dir(strata))
            assert all(getattr(strata, name) for name in strata.__all__)
            assert loaded() == set(strata._rare.__all__), loaded()
        """)

    def test_a_closed_store_has_no_threads(self) -> None:
        self.run_script("""
            import strata, time
            closed = []
            for _ in range(10):
                with strata.open("db", keep_bytes="1MB") as db:
                    db.put(b"k", b"v")
                closed.append(db)
            while len(os.listdir("/proc/self/task")) >= 10:
                time.sleep(0.01)
            """)

    def test_ctrl_c_interrupts_a_watch_which_stays_usable(self):
        self.run_script("""
            import strata
            with strata.open("db") as db, db.watch(b"k") as watch:
                interrupt(lambda: next(watch))
                db.put(b"k", b"v")
                assert next(watch).value == b"v"
            """)

    def test_ctrl_c_interrupts_calls_to_an_unreachable_cluster(self):
        """The last call is still waiting when the interpreter exits."""
        self.run_script("""
            import strata
            endpoint = f"unix://{os.getcwd()}/none"
            with strata.connect(endpoint, call_timeout=0) as db:
                for call in (lambda: db.get(b"k"), lambda: db.put(b"k", b""), lambda: db.watch(b"k"), db.iterator,
                             lambda: db.lease(5), lambda: db.write(strata.Batch().delete(b"k"))):
                    interrupt(call)
            interrupt(strata.connect(endpoint, call_timeout=0).stats)
            """)

    def test_an_interrupted_iterator_skips_nothing(self):
        with server.Server(stores.STRATAD) as one:
            try:
                self.run_script("""
                    import strata
                    db = strata.connect(sys.argv[1], call_timeout=0)
                    db.put(b"k", b"v")
                    iterator = db.iterator()
                    os.kill(int(sys.argv[2]), signal.SIGSTOP)
                    os.system(f"until grep -q stopped /proc/{sys.argv[2]}/status; do sleep 0.01; done")
                    interrupt(lambda: next(iterator))
                    os.kill(int(sys.argv[2]), signal.SIGCONT)
                    assert db.get(b"k").value == b"v"
                    try:
                        sys.exit(f"it continued with {list(iterator)}")
                    except strata.AbortedError:
                        pass
                    """, one.endpoint, str(one.process.pid))
            finally:
                one.process.send_signal(signal.SIGCONT)

    def test_fork(self):
        self.run_script("""
            import strata
            with strata.open("db") as db, db.lease(60) as lease:
                db.put(b"k", b"v", lease=lease)
                if os.fork() == 0:
                    try:
                        sys.exit(f"the child read {db.get(b'k')}")
                    except strata.ForkedError:
                        strata.open("own").put(b"k", b"child")
                        sys.exit(0)  # leaves both blocks
                assert os.wait()[1] == 0
                assert db.get(b"k").value == b"v"
                db.put(b"k", b"parent")
            assert strata.open("db").get(b"k").value == b"parent"
            """)

    def test_a_member_with_ctrl_c_fork_and_exit(self):
        self.run_script("""
            import strata
            alone = strata.member("alone", name="a", peers={"a": sys.argv[1], "absent": sys.argv[2]})
            for call in (alone.wait_ready, lambda: list(alone.leadership_changes()), lambda: alone.put(b"k", b"v")):
                interrupt(call)
            with strata.member("db", client_url=sys.argv[3]) as db:
                db.put(b"k", b"v")
                if os.fork() == 0:
                    for call in (db.leadership, db.members, db.wait_ready, lambda: db.put(b"k", b"child")):
                        try:
                            sys.exit(f"the child got {call()}")
                        except strata.ForkedError:
                            pass
                    sys.exit(0)
                assert os.wait()[1] == 0
                assert strata.connect(sys.argv[3]).get(b"k").value == b"v"
            """, *(stores.new_url() for _ in range(3)))

    def test_a_store_stays_in_its_directory_after_chdir(self):
        self.run_script("""
            import strata
            for name in (b"a", b"b"):
                with strata.open(name + b"/db") as db:
                    db.put(b"who", name)
            os.chdir("a")
            with strata.open("db", read_only=True) as reader:
                os.chdir("../b")
                reader.refresh()
                assert reader.get(b"who").value == b"a"
            """)

    def test_exit_with_everything_open(self):
        self.run_script("""
            import atexit, strata
            db = strata.open("db", durability="none")
            db.lease(60).__enter__()
            threading.Thread(target=list, args=(db.watch(b"other"),), daemon=True).start()
            atexit.register(db.snapshot, "backup")
            db.put(b"k", b"v")
            """)
        self.assertTrue((self.folder / "backup").exists())
        self.run_script("import strata; assert strata.open('db').get(b'k').value == b'v'")

    def test_exit_while_daemon_threads_are_in_calls(self) -> None:
        self.run_script("""
            import itertools, time, strata
            db = strata.open("db", durability="none")
            db.put(b"k", b"v")
            unfinished = db.iterator()
            unfinished.cycle = unfinished, next(unfinished)
            keys = itertools.repeat(b"k")
            for calls in (map(db.get, keys), map(db.put, keys, keys), map(next, map(db.iterator().seek, keys))):
                threading.Thread(target=all, args=(calls,), daemon=True).start()
            time.sleep(0.1)
            """)

    def test_it_loads_next_to_protobuf_and_other_etcd_messages(self):
        for modules in ("etcd3, strata", "strata, etcd3"):
            self.run_script(f"""
                sys.setdlopenflags(os.RTLD_NOW | os.RTLD_GLOBAL)
                import {modules}
                from etcd3.etcdrpc import PutRequest
                message = PutRequest(key=b"k").SerializeToString()
                assert "libprotobuf" in open("/proc/self/maps").read()
                with strata.open("db") as db:
                    db.put(b"k", message)
                    assert PutRequest.FromString(db.get(b"k").value).key == b"k"
                with strata.member("db", client_url="http://127.0.0.1:" + sys.argv[1]) as db:
                    db.wait_ready()
                    with etcd3.client("127.0.0.1", sys.argv[1], grpc_options=[("grpc.enable_http_proxy", 0)]) as client:
                        client.put("other", message)
                    assert db.get(b"other").value == message
                """, str(server.free_port()))


class LibraryTest(stores.Case):

    def read(self, *command):
        return subprocess.run([*command, LIBRARY], check=True, stdout=subprocess.PIPE, text=True).stdout

    def test_it_exports_exactly_the_functions_of_the_header(self):
        declared = {f"{name}@@STRATA_1" for name in dir(lib) if name.startswith("strata_")}
        self.assertGreater(len(declared), 40)
        exported = set(self.read("nm", "--dynamic", "--defined-only", "--extern-only", "--just-symbols").split())
        self.assertEqual(declared, exported - {"STRATA_1"})

    def test_it_imports_no_cpp_symbol(self):
        self.assertEqual([], re.findall(r" U (_Z\S+)", self.read("nm", "--dynamic", "--undefined-only")))
        dynamic = self.read("readelf", "--dynamic")
        self.assertIn("[libstrata-c.so.1]", dynamic)
        self.assertNotRegex(dynamic, "protobuf|leveldb|snappy|nghttp2|cares|zstd|grpc")

    def test_only_debians_protobuf_needs_static_tls(self) -> None:
        relocations = self.read("readelf", "--relocs", "--wide")
        needed = re.findall(r"(?:R_X86_64_TPOFF64|R_AARCH64_TLS_TPREL\w*) .*", relocations)
        self.assertEqual([], [line for line in needed if not re.search("protobuf|__once_call", line)])
        self.assertIn("TLSDESC", relocations)


if __name__ == "__main__":
    stores.main()
