"""stratabench as its users run it: program_test.py STRATABENCH MANUAL REFERENCE"""

import json
import os
import pathlib
import pty
import random
import re
import resource
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, "tests/checks")
import docs_check  # noqa: E402

PROGRAM = os.path.abspath(sys.argv.pop(1))
MANUAL = pathlib.Path(sys.argv.pop(1)).read_text() + "\n" + pathlib.Path(sys.argv.pop(1)).read_text()
SMALL = "--keys 120 --operations 40 --rounds 1"


class ProgramTest(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory()
        self.addCleanup(scratch.cleanup)
        self.folder = pathlib.Path(scratch.name)
        (self.folder / "stratabench-mine").write_text("keep")

    def tearDown(self):
        self.assertEqual([path.name for path in self.folder.glob("stratabench-*")], ["stratabench-mine"])

    def bench(self, line, statuses=(0,)):
        done = subprocess.run([PROGRAM, *shlex.split(line)], cwd=self.folder, capture_output=True, text=True,
                              check=False)
        self.assertIn(done.returncode, statuses, f"{line}\n{done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def summary(self, line, statuses=(0,)):
        self.bench(line + " --json out.json", statuses)
        rows = json.loads((self.folder / "out.json").read_text())["summary"]
        return {(row["workload"], row["target"]): {name: one["median"] for name, one in row["metrics"].items()}
                for row in rows}

    def test_each_engine_does_each_operation_from_several_threads(self):
        (self.folder / "mix.yaml").write_text("read: 20\nupdate: 20\ninsert: 10\nscan: 10\ndelete: 20\n"
                                              "read-modify-write: 10\nread-missing: 10\nbatch: 3\n")
        (self.folder / "back.yaml").write_text("base: readreverse\nscan: 50%\ndelete: 50%\nscan-length: 5\n")
        rows = self.summary("run mix.yaml back.yaml --engine all --keys 100 --operations 400 --concurrency 4 "
                            "--rounds 1")
        self.assertEqual(len(rows), 20)
        for name, metrics in rows.items():
            for metric in ("throughput", "p50", "p99.9", "CPU time", "memory", "space amp", "delete p99",
                           "deferred time", "deferred CPU"):
                self.assertGreater(metrics[metric], 0, (name, metric))

    def test_a_file_of_ycsb_runs_with_its_defaults(self) -> None:
        (self.folder / "scans").write_text("! mine\nrecordcount 2000\noperationcount: 200\nreadproportion=0\n"
                                           "updateproportion=0\nscanproportion=1\ntable=usertable\n")
        metrics, = self.summary("run scans --rounds 1").values()
        self.assertGreater(metrics["keys"] / metrics["throughput"], 250)
        self.assertIn("are ignored: table.", json.loads((self.folder / "out.json").read_text())["conclusions"][0])

    def test_compare_gives_no_verdict_against_the_earlier_zipfian(self) -> None:
        self.bench(f"run get --distribution zipfian {SMALL} --rounds 2 --json new.json")
        (self.folder / "old.json").write_text((self.folder / "new.json").read_text().replace("scrambled ", ""))
        self.assertIn("no verdict", self.bench("compare old.json new.json"))

    def test_db_bench_has_its_workloads(self):
        self.assertEqual(len(self.summary("run db_bench --engine lmdb --keys 120 --operations 40 --rounds 1")), 15)

    def test_the_embedded_table_has_the_rows_of_the_manual(self) -> None:
        table = MANUAL[MANUAL.index("| Group | Rows |"):].split("\n\n")[0]
        listed = {name for line in table.splitlines() for name in re.findall("`(.+?)`", line.split("|")[2])}
        listed -= {"scan-low-memory", "memory-limit"}
        optional = {"overwrite-written", "written-steady"}  # tmpfs counts none
        rows = self.summary("run embedded --engine all --rows all --keys 150 --rounds 1")
        self.assertEqual(len(rows), 10)
        for (_, engine), metrics in rows.items():
            expected = {name for name in listed if re.search("strata|history", engine) or "history" not in name}
            if re.match("leveldb|rocksdb", engine):
                expected = {name for name in expected if not re.match("increment|transfer", name)}
            self.assertEqual(set(metrics) - {f"{name}-cpu" for name in expected} | optional, expected, engine)

    def test_kept_history_has_the_rows_of_the_manual(self) -> None:
        table = MANUAL[MANUAL.index("| Row of `keep-*` |"):].split("\n\n")[0]
        listed = {name for line in table.splitlines()[1:] for name in re.findall("`(.+?)`", line.split("|")[1])}
        found = set()
        for workload in "keep-reads", "keep-pods", "keep-year":
            rows = self.summary(f"run {workload} --keys 3 --operations 300 --rounds 1")
            self.assertGreater(rows[workload, "rule"]["kept"], 0, workload)
            self.assertEqual(rows[workload, "no-rule"]["kept"], 0, workload)
            found |= rows[workload, "rule"].keys() & rows[workload, "no-rule"].keys()
        self.assertEqual(found, listed)

    def test_history_has_the_rows_of_the_manual(self) -> None:
        table = MANUAL[MANUAL.index("| Row of `history` |"):].split("\n\n")[0]
        listed = {name for line in table.splitlines()[1:] for name in re.findall("`(.+?)`", line.split("|")[1])}
        writes = {"write", "write-late", "plain", "written", "space"}
        reads = listed - writes - {"block-floor", "undo"}
        line = "run history --operations 100 --keys 10 --rounds 1"
        rows = self.summary(f"{line} --rows deep") | self.summary(f"{line} --rows wide,jobs --engine strata")
        self.assertEqual(set(rows.pop(("deep", "forgetful"))), writes)
        self.assertEqual(len(rows), 7)
        for name, metrics in rows.items():
            self.assertEqual(set(metrics), listed | {f"{read}-first" for read in reads}, name)

    def test_history_selects_engines_and_rows_on_a_users_records(self) -> None:
        (self.folder / "rows.csv").write_text("id\n" + "".join(f"{number}\n" for number in range(30)))
        rows = self.summary("run history --data rows.csv --engine strata,lmdb --rows scan --operations 200 --rounds 1")
        self.assertEqual(set(rows), {("data", "strata"), ("data", "lmdb")})
        self.assertEqual(rows["data", "lmdb"].keys() & {"scan", "get"}, {"scan"})
        for flag in "--engine", "--rows":
            self.assertIn(f"{flag}: history has no", self.bench(f"run history {flag} other --operations 9", (1,)))

    def test_a_revert_is_compared_with_transactions(self) -> None:
        rows = self.summary("run revert --keys 20 --operations 4 --rounds 1")
        self.assertEqual(set(rows), {("revert", "recent"), ("revert", "kept")})
        for metrics in rows.values():
            for other in "write", "read-write":
                self.assertAlmostEqual(metrics[f"revert/{other}"] * metrics[other] / metrics["revert"], 1, places=2)

    def test_every_engine_runs_on_a_users_records(self) -> None:
        (self.folder / "rows.jsonl").write_text("".join(
            json.dumps({"name": "x" * number, "id": number}) + "\n" for number in range(300)))
        table = MANUAL[MANUAL.index("| Row of `--data` |"):].split("\n\n")[0]
        listed = {name for line in table.splitlines()[1:] for name in re.findall("`(.+?)`", line.split("|")[1])}
        line = "run embedded --engine all --data rows.jsonl --rounds 1 --duration 20ms"
        for (_, engine), metrics in self.summary(line).items():
            without = set() if re.search("strata|history", engine) else {"get-old"}
            without |= {row for row, of in (("read-floor", "strata"), ("zstd-floor", "strata-zstd")) if of != engine}
            if engine not in ("strata", "strata-zstd", "strata-ordered"):
                without |= {name for name in listed if name.endswith(("-read-only", "-shared"))}
            self.assertEqual(set(metrics) | {"written", "open-put-written"}, listed - without, engine)
        self.assertIn("300 records, keys of 2 B", self.settings()["embedded"])

    def test_rows_of_a_users_records_can_be_selected(self) -> None:
        (self.folder / "rows.csv").write_text("id\n1\n2\n")
        line = "run embedded --data rows.csv --rounds 1 --rows"
        for rows in ("get,scan", "get-old", "queue", "disk-edited", "seek-shared,scan-disk-bytes,memory,put-sync-8"):
            chosen, = self.summary(f"{line} {rows}").values()
            self.assertEqual(list(chosen), rows.split(","))
        self.assertIn('no row "put"; choose from get,', self.bench(f"{line} put", (1,)))

    def write_large_records(self) -> None:
        """100 records of 64 KiB."""
        (self.folder / "large").mkdir()
        for number in range(100):
            (self.folder / f"large/{number}").write_bytes(random.Random(number).randbytes(65_536))

    def test_memory_and_bytes_read_are_those_of_the_engine(self) -> None:
        self.write_large_records()
        lmdb, rocksdb = self.summary("run embedded --data large --engine lmdb,rocksdb --rounds 1 "
                                     "--rows memory,scan-disk-bytes").values()
        self.assertLess(lmdb["memory"], 1)
        self.assertGreater(rocksdb["memory"], 6)  # its block cache has every record
        if "may be in memory" not in (self.folder / "out.json").read_text():
            self.assertGreaterEqual(min(lmdb["scan-disk-bytes"], rocksdb["scan-disk-bytes"]), 64)

    def test_records_are_copied_to_four_times_the_memory(self) -> None:
        self.write_large_records()
        line = "run embedded --data large --engine lmdb --rounds 1 --duration 1ms --rows low-memory"
        self.assertIn("skipped: a memory limit needs --cgroup", self.bench(line))
        self.assertIn("skipped: cannot create a cgroup", self.bench(f"{line} --cgroup missing"))
        self.assertIn("without other rows", self.bench(f"{line},get", (1,)))
        (self.folder / "v2").mkdir()  # stands in for a cgroup
        (self.folder / "v2/cgroup.subtree_control").write_text("memory\n")
        rows, = self.summary(f"{line} --cgroup v2 --memory-limit 16MiB").values()
        self.assertEqual([int(path.read_text()) for path in self.folder.glob("v2/*/memory.max")], [2**24])
        self.assertEqual(list(rows), ["get-uniform", "get-uniform-bytes", "get-skewed", "get-skewed-bytes", "range",
                                      "range-bytes", "range-floor", "files"])
        self.assertTrue(64 <= rows["files"] < 80, rows)
        self.assertIn("MDB_NORDAHEAD", self.settings()["lmdb"])

    def test_records_can_be_compared_with_a_report_without_synced_rows(self) -> None:
        (self.folder / "rows.csv").write_text("id\n1\n")
        self.summary("run embedded --data rows.csv --engine lmdb --rounds 2 --rows disk")
        head, tail = (self.folder / "out.json").read_text().split("only put-sync and put-sync-8 sync")
        (self.folder / "old.json").write_text(head + "no write is synced" + tail)
        self.assertIn("within noise", self.bench("compare old.json out.json"))

    def test_records_come_as_people_have_them(self) -> None:
        def described(name: str, content: bytes, flags: str = "") -> str:
            (self.folder / name).parent.mkdir(exist_ok=True)
            (self.folder / name).write_bytes(content)
            self.summary(f"run embedded --engine lmdb --rounds 1 --rows get --data {name.split('/')[0]} {flags}")
            return self.settings()["embedded"]
        rows = 'Name;ID\r\n"a;""b""\r\nc";1\r\n\r\nother;2\r\nother;3'
        self.assertIn("3 records, keys of 1 B", described("a.csv", rows.encode("utf-16")))
        self.assertRegex(described("a.csv", rows.encode("utf-8-sig"), "--data-key name"),
                         "^2 records, keys of 6 B.*replaced by a later one.*: 1 record;")
        for content in (b'text , id \n"a, b", 10\n  \n "c, d" , 20\n,\n', b"sep=;\ntext;id;\na, b;10;\nc, d;20;\n",
                        b'"text"|"id"|"x,y,z,w"\ra, b|10\rc, d|20',
                        b'{"text":"a\\n\\tb","id":10,"mean":NaN}\r{"id":"20","text":"c, d"}'):
            self.assertIn('2 records, keys of 2 B, values of 4 B; the key is the field "id"; means',
                          described("a", content, "--data-value TEXT"))
        described("files/one", b"\0binary")
        self.assertRegex(described("files/empty", b""), "^1 record, keys of 3 B, values of 7 B; skipped")
        for content, error in ((b'{"id":1}\n{"id":', "line 2: not a JSON object"), (b'a,b\n"1,2\n', "line 2: a quote"),
                               (b'{"id":1}\n{"a":2}', 'line 2: the field "id" is missing'), (b"a,b\n", "no record"),
                               (b"\x1f\x8b\x08\0\0", "not text"), (b'{"id":"\xe9"}', "line 1: not UTF-8"),
                               (b"Orders,,\n\nname,id\na,1", 'line 3: there are 2 fields, but the header "Orders,,"'),
                               (b"# Orders\nname;id\na;1", "line 2: there are 2 fields"), (b"", "is empty")):
            (self.folder / "bad").write_bytes(content)
            self.assertIn(error, self.bench("run embedded --data bad", (1,)))
        piped = subprocess.check_output([PROGRAM, *"run embedded --rounds 1 --rows get --data /dev/stdin".split()],
                                        input="id\n1\n2\n", cwd=self.folder, text=True)
        self.assertIn("2 records", piped)

    def test_embedded_rows_can_be_selected(self) -> None:
        line = "run embedded --engine lmdb --keys 1 --rounds 1"
        default, = self.summary(line).values()
        self.assertLess({"create", "reopen", "put", "put-batch", "put-sync", "get", "scan", "scan-memory"},
                        set(default))
        self.assertNotIn("get-steady", default)
        chosen, = self.summary(line + " --rows disk-1kb,seek-steady").values()
        self.assertEqual(set(chosen), {"disk-1kb", "seek-steady", "seek-steady-cpu"})

    def test_embedded_values_compress_as_requested(self) -> None:
        line = "run embedded --engine rocksdb --keys 4000 --rounds 1 --rows disk-1kb"
        self.assertLess(self.summary(line)["embedded", "rocksdb"]["disk-1kb"], 700)
        self.assertGreater(self.summary(line + " --compressibility 0%")["embedded", "rocksdb"]["disk-1kb"], 1000)

    def settings(self) -> dict[str, str]:
        return {one["name"]: one["value"] for one in json.loads((self.folder / "out.json").read_text())["settings"]}

    def test_the_report_says_which_engines_have_assertions(self) -> None:
        self.summary(f"run get --engine all {SMALL}")
        for engine in ("strata", "sqlite"):
            self.assertRegex(self.settings()[engine], "built with(out)? assertions")
        for engine, sign in (("leveldb", b"__assert_fail"), ("rocksdb", b"__assert_fail"), ("lmdb", b"Assertion")):
            library, = re.findall(rf"=> (\S*lib{engine}\S*)", subprocess.check_output(["ldd", PROGRAM], text=True))
            asserts = sign in pathlib.Path(library).read_bytes()
            self.assertIn("built with assertions" if asserts else "built without assertions", self.settings()[engine])

    def test_peers_are_tuned_unless_told_otherwise(self) -> None:
        for flags, tuned in (("", True), ("--set tuning=default", False)):
            self.summary(f"run get --engine leveldb,rocksdb,lmdb,sqlite {SMALL} {flags}")
            for engine, sign in (("leveldb", "2 GiB"), ("rocksdb", "2 GiB"), ("lmdb", "WRITEMAP"), ("sqlite", "2 GiB")):
                self.assertEqual(sign in self.settings()[engine], tuned, engine)

    def test_options_change_the_space_that_engines_use(self) -> None:
        line = "--keys 2000 --value-size 1100 --compressibility 90% --operations 10 --rounds 1"
        for engine, option, small, large in (("leveldb", "compression", "snappy", "none"),
                                             ("rocksdb", "compression", "zstd", "none"),
                                             ("sqlite", "without-rowid", "never", "always"),
                                             ("strata", "fill-percent", "100", "10")):
            name = option if engine == "strata" else f"{engine}.{option}"
            rows = self.summary(f"sweep get --engine {engine} --vary {name}={small},{large} {line}")
            sizes = {target: metrics["disk"] for (_, target), metrics in rows.items()}
            self.assertGreater(sizes[large] - sizes[small], 1, engine)

    def test_every_option_is_accepted_and_reported(self) -> None:
        names = self.bench("run get --set none=1", (1,)).split("choose from ")[1].splitlines()[0].split(", ")
        values = {"compression": "none", "compaction": "universal", "without-rowid": "always", "write-map": "false",
                  "read-ahead": "false", "bloom-bits": "7", "background-jobs": "3", "page-size": "8KiB"}
        line = f"run put {SMALL} --engine"
        self.summary(f"{line} leveldb,rocksdb,lmdb,sqlite")
        usual = self.settings()
        for engine, option in (name.split(".") for name in names if "." in name):
            self.assertIn(f"`{option}`", MANUAL)
            self.summary(f"{line} {engine} --set {engine}.{option}={values.get(option, '3MiB')}")
            self.assertNotEqual(self.settings()[engine], usual[engine], option)

    def test_a_sweep_varies_what_its_engine_has(self) -> None:
        for engine, options in (("strata-mem", {"batch-interval"}), ("sqlite", {"tuning", "cache-size"}),
                                ("strata", {"freelist-type", "mmap-populate", "page-size", "batch-interval"})):
            rows = self.summary(f"sweep --engine {engine} {SMALL}")
            self.assertEqual({name.split()[-1] for name, _ in rows}, options)

    def test_the_sweep_of_the_options_measures_each_and_advises(self) -> None:
        rows = self.summary("sweep options --keys 200 --rounds 1")
        advice = json.loads((self.folder / "out.json").read_text())["conclusions"]
        self.assertEqual({name for name, _ in rows} | {"mlock"},
                         {"compaction", "freelist-type", "freelist-sync", "mmap-populate", "mlock", "page-size",
                          "compression", "index-value-bytes", "backend"})
        self.assertIn("page-size: keep the default, 4KiB. One round cannot tell a difference from noise.", advice)

        said = self.bench("sweep compression --keys 5000 --rounds 2")
        self.assertRegex(" ".join(said.split()), r"compression: set it to zstd if .* lowers 'disk' to 0\.")
        for setting in "--backend-compression=zstd", "options.compression = ", 'compression="zstd"':
            self.assertIn(setting, said)

    def test_bytes_written_are_not_ranked_without_a_device(self) -> None:
        memory = self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm"))
        said = self.bench(f"run history --engine strata,lmdb --rows deep,get --operations 50 --keys 5 --dir {memory}")
        self.assertIn("is not ranked", " ".join(said.split()))
        self.assertNotRegex(said, r"\n *written.*[*=]")

    def test_the_low_memory_scan_joins_a_cgroup_or_says_why_not(self) -> None:
        line = "run embedded --engine lmdb --rounds 1 --rows low-memory"
        # Ordinary directories stand in for cgroups, and keep what was written to them.
        for parent, marker, limit in (("v1", "memory.limit_in_bytes", "memory.limit_in_bytes"),
                                      ("v2", "cgroup.subtree_control", "memory.max")):
            (self.folder / parent).mkdir()
            (self.folder / parent / marker).write_text("cpu memory\n")
            metrics, = self.summary(f"{line} --keys 140k --cgroup {parent}").values()
            group, = (self.folder / parent).glob("stratabench-*")
            self.assertEqual(int((group / limit).read_text()), metrics["memory-limit"] * 2**20)
            self.assertGreater(int((group / "cgroup.procs").read_text()), 1)
            self.assertEqual(16, metrics["memory-limit"])
            self.assertGreater(metrics["scan-low-memory"], 0)
        for flags, reason in (("", "name its parent with --cgroup"), ("--cgroup .", "is not a cgroup"),
                              ("--cgroup missing", "cannot create a cgroup"), ("--cgroup v2", "raise --keys")):
            self.assertRegex(" ".join(self.bench(f"{line} --keys 10 {flags}").split()), f"was skipped: .*{reason}")

    def test_a_data_set_is_loaded_once_and_stays_unchanged(self) -> None:
        data = self.folder / "stratabench-data"
        line = "--engine all --keys 120 --operations 100 --reuse"
        self.bench(f"run ycsb-a ycsb-e {line} --rounds 1")
        loaded = {path: path.stat().st_mtime_ns for path in data.glob("*/about")}
        self.assertEqual(len(loaded), 10)
        # Every read is verified, so a write to the original would fail these.
        self.bench(f"run ycsb-c {line} --rounds 2 --sync --cold-cache --set cache-size=1MiB")
        self.assertEqual({path: path.stat().st_mtime_ns for path in data.glob("*/about")}, loaded)
        line = "run ycsb-c --engine lmdb --keys 120 --operations 100 --rounds 1 --reuse"
        next(data.glob("lmdb-*/store/data.mdb")).unlink()
        self.assertIn("is missing", self.bench(line, (1,)))
        self.bench(f"{line} --seed 2")
        self.assertEqual(len(list(data.iterdir())), 11)
        shutil.rmtree(data)

    def test_a_cold_cache_is_read_from_the_disk(self) -> None:
        def blocks_read(flags: str) -> int:
            before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_inblock
            rows, = self.summary(f"run ycsb-a --engine lmdb --keys 4000 --operations 4000 --rounds 1 {flags}").values()
            if not rows.get("written"):
                self.skipTest("the directory is in memory")
            return resource.getrusage(resource.RUSAGE_CHILDREN).ru_inblock - before

        self.assertGreater(blocks_read("--cold-cache") * 512, 2e6)

    def test_a_memory_limit_applies_to_each_round(self) -> None:
        (self.folder / "v2").mkdir()  # stands in for a cgroup, and keeps what was written to it
        (self.folder / "v2/cgroup.subtree_control").write_text("memory\n")
        line = f"run put --engine rocksdb {SMALL} --rounds 2"
        self.bench(f"{line} --json free.json")
        self.summary(f"{line} --memory-limit 64MiB --cgroup v2")
        self.assertEqual([int(path.read_text()) for path in self.folder.glob("v2/*/memory.max")],
                         [2**26 + 20 * 120] * 2)
        self.assertIn("a cache of 16 MiB", self.settings()["rocksdb"])
        self.assertIn("no verdict", self.bench("compare free.json out.json"))

    def test_speed_and_space_are_shown_over_time(self) -> None:
        said = self.bench("run put --keys 100 --rate 1k --duration 2500ms --warm-up 0 --rounds 1 --json out.json",
                          (0, 2))
        self.assertRegex(said, "ops/s  [·▁-█]{20,} +lowest .*\n.* p99 +[·▁-█]{20,} +highest")
        measurement, = json.loads((self.folder / "out.json").read_text())["measurements"]
        self.assertEqual(measurement["curves"][0]["name"], "disk")

    def test_sync_and_options_reach_the_engine(self):
        # The report has the device's count, which includes the writes of other tests.
        def blocks_written(line: str) -> int:
            before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_oublock
            self.bench(f"run overwrite --keys 10 --operations 300 --rounds 1 {line}")
            return resource.getrusage(resource.RUSAGE_CHILDREN).ru_oublock - before

        for engine in "strata", "leveldb", "rocksdb", "lmdb", "sqlite":
            if synced := blocks_written(f"--engine {engine} --sync"):  # tmpfs counts none
                self.assertGreater(synced, blocks_written(f"--engine {engine}") + 300, engine)
        self.assertIn("page", self.bench(f"run put --set page-size=2 {SMALL}", (1,)))

    def test_the_manuals_commands_work(self):
        blocks = [(language, text) for language, _, text in docs_check.blocks(MANUAL)]
        (self.folder / "sessions.yaml").write_text(next(text for _, text in blocks if text.startswith("# sessions")))
        orders = (json.dumps({"id": number, "item": "x" * number}) + "\n" for number in range(120))
        (self.folder / "orders.jsonl").write_text("".join(orders))
        smaller = {"run": SMALL, "sweep": SMALL, "disk": "--duration 30ms --rounds 1", "compare": ""}
        said = {}
        for line in (line for language, text in blocks if language == "sh" for line in text.splitlines()):
            if line.startswith("stratabench "):
                command = line.split()[1]
                # A busy machine may miss a rate, or a criterion for disks.
                small = smaller[command]
                if " embedded " in line or "--duration" in line:
                    small = small.replace("--operations 40", "" if " embedded " in line else "--duration 20ms")
                if " --data " in line:
                    small = "--rounds 1"
                if " raft" in line:
                    small = "--duration 50ms --rounds 1 --value-size 256 --concurrency 1"
                said[command] = self.bench(f"{line.split(maxsplit=1)[1]} {small}", (0, 2))
        shutil.rmtree(self.folder / "stratabench-data")
        self.assertRegex(said["disk"], "(Yes: this disk is|No: this disk is not) good enough")
        self.assertIn("needs 2 rounds", said["compare"])
        self.assertIn("by tuning: ", said["sweep"])

    def test_compare_can_fail_a_script(self):
        self.bench(f"run get --engine lmdb {SMALL} --rounds 2 --json a.json")
        report = json.loads((self.folder / "a.json").read_text())
        for name, value in (("a", 1000), ("b", 500)):
            for measurement in report["measurements"]:
                measurement["metrics"][0]["value"] = value + measurement["round"]
            (self.folder / f"{name}.json").write_text(json.dumps(report))
        self.assertRegex(self.bench("compare a.json b.json --fail-if-worse", (2,)), "throughput.* -49.9% .* worse")
        self.assertRegex(self.bench("compare b.json a.json --fail-if-worse"), "throughput.* better")
        self.assertIn('no metric "p999"', self.bench("compare b.json a.json --metric throughput,p999", (1,)))
        self.assertNotIn("Not compared", self.bench("compare a.json b.json --metric P99"))
        report["measurements"].append(report["measurements"][0] | {"workload": "put"})
        (self.folder / "more.json").write_text(json.dumps(report))
        self.assertIn("Not compared: B has no put on lmdb.", self.bench("compare more.json b.json"))

    def test_compare_gives_no_verdict_on_different_loads(self) -> None:
        line = "run put --engine lmdb --keys 20 --duration 10ms --warm-up 0 --rounds 2"
        self.bench(f"{line} --json a.json")
        for flags, difference in (("--keys 30", "30 keys"), ("--rate 1k", "1,000 ops/s"), ("--sync", "syncs each"),
                                  ("--duration 20ms", "20ms"), ("--concurrency 2", "2 in flight")):
            self.bench(f"{line} {flags} --json b.json", (0, 2))
            said = " ".join(self.bench("compare a.json b.json --fail-if-worse", (1,)).split())
            self.assertRegex(said, f'put: no verdict, because the load differs: .* B has "[^"]*{difference}')
            self.assertRegex(said, r"throughput, ops/s \S+ \S+ - - - none")
        self.bench(f"{line} --seed 2 --rounds 3 --json b.json")
        self.assertNotIn("no verdict", self.bench("compare a.json b.json"))

    def test_a_flag_without_effect_is_refused(self) -> None:
        for line in ("put --client=grpc", "put --connections=4", "put --members=3", "put --nodes=5", "get --rows=get",
                     "get --batch=2", "fillseq --duration=1s", "put --operations=5 --warm-up=1s", "embedded --sync",
                     "embedded --distribution=hot", "large --server=none --compressibility=0%",
                     "large --server=none --batch=10", "large --server=none --keys=5 --size=1MB",
                     "kubernetes --server=none --max-steps=2", "kubernetes --server=none --engine=lmdb",
                     "fillseq --reuse", "get --cgroup=.", "put --server=none --cold-cache",
                     "put --server=none --sync", "put --server=none --user=a:b"):
            self.assertIn(f"{line.split()[-1].split('=')[0]} has no effect", self.bench(f"run {line}", (1,)))
        said = self.bench(f"run put --engine strata-mem,strata --set page-size=16KiB {SMALL}")
        self.assertEqual(said.count("page-size"), 1)

    def test_disk_recognizes_memory_behind_an_overlay(self) -> None:
        private = ["unshare", "--map-root-user", "--mount", "sh", "-ec"]
        mount = ("mkdir -p memory lower root; mount -t tmpfs none memory; mkdir memory/upper memory/work; "
                 "mount -t overlay -o lowerdir=lower,upperdir=memory/upper,workdir=memory/work none root")
        if subprocess.run([*private, mount], cwd=self.folder, check=False).returncode:
            self.skipTest("this user cannot mount an overlay")
        done = subprocess.run([*private, f'{mount}; "$0" disk root --duration 30ms --rounds 1', PROGRAM],
                              cwd=self.folder, capture_output=True, text=True, check=False)
        self.assertIn("FAIL  persistent file system: overlay in memory", done.stdout)
        self.assertEqual(done.returncode, 2)

    def test_mistakes_are_named(self):
        for line, message in (("run", "name a workload"),
                              ("run ycsb-g", "did you mean"),
                              ("run ycsba", "did you mean ycsb-a?"),
                              ("rnu", "Did you mean this?\n\trun"),
                              ("record a.rec", "name the cluster"),
                              ("replay a.rec --speed 5x", "--speed must be"),
                              ("sweep get --metric written", "get has no metric"),
                              ("run get --engine rocks", "unknown engine"),
                              ("run get --dir missing", "cannot work in missing"),
                              ("run get --keys 1G --value-size 1MB", "this run needs"),
                              ("run get --html missing/a.html", "cannot write --html"),
                              ("run get --memory-limit 1GiB", "needs --cgroup"),
                              ("run get --memory-limit 1GiB --cgroup .", "is not a cgroup"),
                              ("run get --duration 0", "--duration must be"),
                              ("run get --set pagesize=1", "choose from"),
                              ("run get --set page-size=8KiB --engine lmdb", "--set page-size has no effect"),
                              ("run put --set page-size=16KiB --engine strata-mem", "--set page-size has no effect"),
                              ("run embedded --rows gett", 'unknown row "gett"'),
                              ("run put --keys 1G --value-size 16MiB --concurrency 4096", "exceeds 4"),
                              ("run get --set lmdb.write-map=false", "--set lmdb.write-map has no effect"),
                              ("run get --engine leveldb --set leveldb.compression=zstd", "snappy"),
                              ("run get --engine sqlite --set sqlite.page-size=3000", "power of two"),
                              ("run get --engine leveldb --set leveldb.block-size=1", "must be from 1 KiB"),
                              ("sweep --engine lmdb --vary page-size=4KiB,8KiB", "has no effect on lmdb"),
                              ("sweep --vary page-size=4KiB", "two values"),
                              ("sweep index-value-byte", "did you mean index-value-bytes?"),
                              ("sweep options ycsb-a", "is not the workload of an option"),
                              ("sweep ycsb-a --data rows.csv", "--data needs the workload of an option"),
                              ("compare stratabench-mine stratabench-mine",
                               "not a report of stratabench --json: invalid")):
            self.assertIn(message, self.bench(line, (1,)))

    def test_sweep_accepts_exactly_the_rows_of_the_table(self):
        for workload in ("ycsb-e --rate 5k", "readwhilewriting", "get"):
            rows, = self.summary(f"run {workload} {SMALL}", (0, 2)).values()
            refusal = self.bench(f"sweep {workload} {SMALL} --metric p98", (1,))
            self.assertNotIn("round 1 done", refusal)
            offered = set(refusal.strip().split("choose from ")[1].split(", "))
            self.assertLessEqual(set(rows), offered)
            # A short run may have no operation of a rare kind.
            self.assertLessEqual(offered - set(rows), {"insert p50", "insert p99", "written", "write amp"})

    def test_disk_quotes_its_worst_rounds(self):
        said = self.bench("disk . --duration 30ms --rounds 3 --json out.json", (0, 2))
        rounds = json.loads((self.folder / "out.json").read_text())["measurements"]
        for index, metric, worst in ((1, "log sync p99", max), (2, "log sync max", max), (4, "bulk writes", min)):
            check = worst(rounds, key=lambda one: next(m["value"] for m in one["metrics"] if m["name"] == metric))[
                "checks"][index]
            self.assertIn(f"{check['name']}: {check['observed']} in round", said)

    def test_an_interrupt_keeps_the_complete_rounds(self):
        with subprocess.Popen([PROGRAM, "run", "fillseq", "get", "--keys=20", "--rate=100", "--duration=4m",
                               "--json=out.json", "--html=out.html"], cwd=self.folder, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
            progress = process.stderr.readline()
            process.send_signal(signal.SIGINT)
            printed = process.communicate()[0]
        self.assertEqual((progress, process.returncode), ("[1/6] fillseq on strata: round 1 done\n", 130))
        report = json.loads((self.folder / "out.json").read_text())
        self.assertTrue(report["interrupted"])
        self.assertEqual([one["workload"] for one in report["measurements"]], ["fillseq"])
        for text in (printed, (self.folder / "out.html").read_text()):
            self.assertIn("Interrupted: these results are only of the 1 of 6 rounds", text)
            self.assertIn("100% put", text)

    def test_shows_progress_and_cleans_up_after_an_interrupt(self):
        for number in (signal.SIGINT, signal.SIGTERM):
            screen, terminal = pty.openpty()
            self.addCleanup(os.close, screen)
            with subprocess.Popen([PROGRAM, "run", "put", "--keys=100", "--rate=100", "--warm-up=0", "--duration=4m"],
                                  cwd=self.folder, stderr=terminal) as process:
                os.close(terminal)
                shown = b""
                while b"[1/3] put on strata: measuring" not in shown:
                    shown += os.read(screen, 4096)
                self.assertEqual(len(list(self.folder.glob("stratabench-*/store"))), 1)
                process.send_signal(number)
            self.assertEqual(process.returncode, 130)


if __name__ == "__main__":
    unittest.main()
