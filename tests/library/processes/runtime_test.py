"""A shared store in unusual processes: under gevent, in containers, stopped, interrupted, or holding the GIL."""
import os
import pathlib
import select
import signal
import subprocess
import sys
import tempfile
import textwrap
import time
import unittest

ROOT = pathlib.Path(os.path.abspath(__file__)).parents[3]
sys.path[:0] = [str(ROOT / "library/python"), str(ROOT / "tests/harness")]

import cluster
import strata

PATIENCE = 60  # seconds
OPEN = 'import os, signal, sys, threading, time, strata\ndb = strata.open("data", shared=True, shared_timeout=600)\n'
GEVENT = "from gevent import monkey; monkey.patch_all(); import gevent\n"
UNSHARE = ["unshare", "--user", "--map-root-user", "--fork", "--kill-child"]


class Program:
    """A script that has opened the store as `db`."""

    def __init__(self, test: "RuntimeTest", script: str, prelude: str = "", under: list[str] = []) -> None:
        source = prelude + OPEN + 'print("open")\n' + textwrap.dedent(script)
        self.process = test.enterContext(subprocess.Popen(
            [*under, sys.executable, "-Bu", "-W", "ignore::DeprecationWarning", "-c", source], cwd=test.folder,
            env={"PYTHONPATH": sys.path[0], "PATH": os.environ["PATH"]}, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            bufsize=0, start_new_session=True))
        test.addCleanup(self.kill)
        test.assertEqual("open", self.line())

    def line(self) -> str:
        assert select.select([self.process.stdout], [], [], PATIENCE)[0], "the program hangs"
        return self.process.stdout.readline().decode().strip()

    def proceed(self) -> None:
        """Ends an input()."""
        self.process.stdin.write(b"\n")

    def stop(self) -> None:
        os.killpg(self.process.pid, signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED)

    def resume(self) -> None:
        os.killpg(self.process.pid, signal.SIGCONT)

    def kill(self) -> None:
        if self.process.returncode is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()


class RuntimeTest(unittest.TestCase):

    def setUp(self) -> None:
        self.folder = self.enterContext(tempfile.TemporaryDirectory(dir="/tmp"))

    def open(self, **options: object) -> strata.Db:
        options.setdefault("shared_timeout", PATIENCE)
        return self.enterContext(strata.open(self.folder + "/data", shared=True, **options))

    def run_script(self, script: str, prelude: str = "") -> None:
        self.assertEqual(0, Program(self, script, prelude).process.wait(PATIENCE))

    def stopped_writer(self) -> Program:
        writer = Program(self, "input()")
        writer.stop()
        return writer

    def test_stopped_callers_delay_no_write_and_get_their_replies(self) -> None:
        writer = self.stopped_writer()
        script = """
            done = []
            def put(key):
                done.append(db.put(key, b"", previous=True).previous)
            threads = [threading.Thread(target=put, args=(b"%d/%d" % (os.getpid(), i),)) for i in range(130)]
            for thread in threads:
                thread.start()
            time.sleep(0.3)
            print("busy")
            for thread in threads:
                thread.join()
            print(done.count(None))
            """
        busy = [Program(self, script) for _ in range(2)]
        for program in busy:
            self.assertEqual("busy", program.line())
            program.stop()
        writer.resume()
        db = self.open()
        db.put(b"mine", b"")
        folder = self.folder + "/data/member/processes"
        cluster.wait("parked replies", lambda: any(name.startswith("parked") for name in os.listdir(folder)), PATIENCE)
        for program in busy:
            program.resume()
            self.assertEqual("130", program.line())
        self.assertEqual([1] * 261, [record.version for record in db.iterator()])
        self.assertEqual(["leases", "state"], sorted(os.listdir(folder)))

    def test_ctrl_c_interrupts_each_call_that_waits_for_a_stopped_writer(self) -> None:
        self.stopped_writer()
        self.run_script("""
            signal.signal(signal.SIGALRM, signal.default_int_handler)
            for call in (lambda: db.put(b"k", b""), lambda: db.delete(b"k"), lambda: db.lease(5), db.stats, db.leases,
                         lambda: db.load([(b"k", b"")]), lambda: db.update(b"k", lambda old: b""), db.shrink,
                         db.get_lease(1).__enter__):
                try:
                    signal.setitimer(signal.ITIMER_REAL, 0.05)
                    sys.exit(f"it returned {call()}")
                except KeyboardInterrupt:
                    pass
            os._exit(0)
            """)

    def test_a_handler_that_raises_nothing_lets_the_write_finish_and_may_close_the_store(self) -> None:
        writer = self.stopped_writer()
        program = Program(self, """
            import operator
            def handle(*_):
                db.get(b"k")
                db.close()
                print("handled")
            signal.signal(signal.SIGALRM, handle)
            input()
            # No bytecode runs between the two calls, so the handler cannot run before the put.
            list(map(operator.call, [signal.setitimer, db.put], [signal.ITIMER_REAL, b"k"], [0.05, b"v"]))
            try:
                db.get(b"k")
            except strata.ClosedError:
                print("closed")
            """)
        program.proceed()
        self.assertEqual("handled", program.line())
        writer.resume()
        self.assertEqual("closed", program.line())
        self.assertEqual(b"v", self.open().get(b"k").value)

    def test_calls_work_after_a_fork_from_c(self) -> None:
        self.run_script("""
            import ctypes
            time.sleep(0.2)  # lets the idle worker release the GIL and stay idle
            if ctypes.PyDLL(None).fork() == 0:
                db.snapshot("backup")
                with strata.open("other", shared=True) as other, other.lease(600):
                    pass
                os._exit(0)
            sys.exit(os.wait()[1])
            """)

    def test_leases_are_renewed_while_the_gil_is_held(self) -> None:
        program = Program(self, """
            import asyncio, ctypes, strata.aio
            async def main():
                async with strata.aio.open("data", shared=True) as other, other.lease(9) as second:
                    with db.lease(9) as first:
                        print(first.id, second.id)
                        ctypes.PyDLL(None).getchar()
            asyncio.run(main())
            """)
        db = self.open()
        leases = [db.get_lease(int(id)) for id in program.line().split()]
        since = time.monotonic()
        for lease in leases:
            # The time that is left after the question, had no renewal followed the line.
            cluster.wait("a renewal", lambda: 9 - (time.monotonic() - since) + 1 < lease.info().remaining, PATIENCE)
        program.proceed()
        self.assertEqual((0, []), (program.process.wait(PATIENCE), db.leases()))

    def test_greenlets_run_during_waits_and_keep_their_signals(self) -> None:
        writer = Program(self, "input()")
        self.run_script(f"""
            def hold():
                with db.lease(600):
                    gevent.sleep(0.01)
            gevent.joinall([gevent.spawn(hold) for _ in range(3)], raise_error=True)
            assert not signal.pthread_sigmask(signal.SIG_BLOCK, ())

            watches = [db.watch(b"k") for _ in range(100)]
            threads = len(os.listdir("/proc/self/task"))
            readers = [gevent.spawn(list, watch) for watch in watches]
            assert db.watch(b"other").poll(0.05) is None and len(os.listdir("/proc/self/task")) < threads + 5
            watches[0].close()
            assert readers[0].get() == []

            os.kill({writer.process.pid}, signal.SIGSTOP)
            os.system("until grep -q stopped /proc/{writer.process.pid}/status; do sleep 0.01; done")
            assert gevent.with_timeout(0.05, db.stats, timeout_value=None) is None
            gevent.spawn_later(0.05, os.kill, {writer.process.pid}, signal.SIGCONT)
            with db.watch(b"j") as watch:
                gevent.spawn(db.put, b"j", b"v")
                assert next(watch).value == b"v"

            db.close()
            gevent.joinall(readers)
            assert all(isinstance(reader.exception, strata.ClosedError) for reader in readers[1:])
            """, GEVENT + "gevent.get_hub().exception_stream = None\n")

    def test_asyncio_works_under_gevent(self) -> None:
        self.run_script("""
            import asyncio, strata.aio
            async def main():
                async with strata.aio.open("data", shared=True) as db, db.watch(b"k") as watch:
                    for i in range(20):
                        step = asyncio.ensure_future(anext(watch))
                        await asyncio.sleep(0.005)
                        assert (await db.put(b"k", b"")).revision == (await step).revision
            asyncio.run(main())
            """, GEVENT)

    def test_a_lease_keeps_its_time_in_a_process_with_another_clock(self) -> None:
        first = Program(self, 'db.put(b"session", b"", lease=db.lease(600, id=1)); print("granted"); input()')
        self.assertEqual("granted", first.line())
        second = Program(self, "input(); print(db.get_lease(1).info().remaining); input()",
                         under=[*UNSHARE, "--time", "--monotonic=86400"])
        first.kill()
        second.proceed()
        self.assertGreater(float(second.line()), 400)

    def test_a_stopped_writer_in_another_container_is_named_with_it(self) -> None:
        writer = Program(self, "input()", 'import socket; socket.sethostname("web-2")\n', [*UNSHARE, "--pid", "--uts"])
        writer.stop()
        with self.assertRaisesRegex(strata.DeadlineExceededError,
                                    r'process 1 in another container \(host name "web-2", PID namespace \d+\) has not'):
            db = self.open(shared_timeout=0.5)
            while True:
                db.put(b"k", b"")

    def test_a_writer_on_overlayfs_does_not_truncate_a_readers_index_file(self) -> None:
        mount = ("mkdir disk && mount -t tmpfs tmpfs disk && cd disk && mkdir lower upper work root && "
                 'mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work overlay root && cd root && exec "$@"')
        program = Program(self, """
            import glob, logging.handlers
            warnings = logging.handlers.BufferingHandler(1000)
            logging.getLogger("strata").addHandler(warnings)
            pairs = [(b"%09d" % number, bytes(100)) for number in range(60_000)]
            with strata.open("store", durability="none") as writer:
                writer.load(pairs)
            files = glob.glob("store/member/index/*")
            assert files
            with strata.open("store", read_only=True) as reader, strata.open("store", durability="none") as writer:
                while any(map(os.path.exists, files)):
                    writer.load(pairs)
                    time.sleep(1)
                time.sleep(0.5)  # a removed file is truncated in the background
                assert [(record.key, record.value) for record in reader.iterator()] == pairs
            time.sleep(0.5)  # for the logging thread
            print([each.getMessage() for each in warnings.buffer if "DataLoss" in each.getMessage()])
            """, under=[*UNSHARE, "--mount", "sh", "-c", mount, "sh"])
        self.assertEqual("[]", program.line())

    def test_a_readers_memory_does_not_grow_with_the_leases(self) -> None:
        script = """
            def allocated():
                return int(open("/proc/self/status").read().split("RssAnon:")[1].split()[0])
            before = allocated()
            db.get(b"k")
            print(allocated() - before)
            """
        db = self.open(durability="none")
        for _ in range(30_000):
            db.lease(600)
        db.shrink()  # flushes
        # Loading them would take over 3 MiB.
        no_huge_pages = "import ctypes; ctypes.CDLL(None).prctl(41, 1, 0, 0, 0)\n"  # PR_SET_THP_DISABLE; one has 2 MiB
        self.assertLess(int(Program(self, script, no_huge_pages).line()), 2000)

    def test_options_are_adopted_and_a_conflict_names_the_value(self) -> None:
        self.open(keep_age=3600, max_txn_ops=200)
        self.open().txn(then=[strata.Put(b"%d" % i, b"") for i in range(200)])
        for other in 60, 0:
            self.assertRaisesRegex(strata.FailedPreconditionError, "with keep_age=1h0m0s;", self.open, keep_age=other)

    def test_free_threaded_python_is_refused_with_the_reason(self) -> None:
        done = subprocess.run([sys.executable, "-B", "-c", "import sys; sys.abiflags = 't'; import strata"],
                              env={"PYTHONPATH": sys.path[0]}, capture_output=True, text=True)
        self.assertIn("ImportError: strata does not support free-threaded CPython", done.stderr)


if __name__ == "__main__":
    unittest.main()
