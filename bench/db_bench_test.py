"""A small run of db_bench --public prints the whole table."""

import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

PROGRAM = sys.argv.pop(1)
ENGINES = ["strata-db", "leveldb", "rocksdb", "lmdb"]
WORKLOADS = ["create", "reopen", "put", "put-batch", "put-sync", "get", "scan",
             "scan-memory"]


class PublicTableTest(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory()
        self.addCleanup(scratch.cleanup)
        self.scratch = pathlib.Path(scratch.name)

    def bench(self, *flags):
        return subprocess.run(
            [PROGRAM, "--num=250", f"--dir={self.scratch / 'db'}", *flags],
            capture_output=True, text=True, check=False)

    def test_has_each_workload_of_each_engine(self):
        report = self.scratch / "db.json"
        done = self.bench("--public", f"--json={report}")
        self.assertEqual(done.returncode, 0, done.stderr)
        results = json.loads(report.read_text())["results"]
        self.assertEqual([(r["engine"], r["workload"]) for r in results],
                         [(e, w) for e in ENGINES for w in WORKLOADS])
        for result in results:
            if result["workload"] != "scan-memory":
                self.assertGreater(result["value"], 0, result)
        table = done.stdout.rstrip().splitlines()[-1 - len(WORKLOADS):]
        self.assertEqual(table[0].split(), ENGINES)
        self.assertEqual(len({len(line) for line in table}), 1, table)
        self.assertEqual(list((self.scratch / "db").iterdir()), [])

    def test_refuses_what_only_backends_have(self):
        for flag, named in (("--threads=2", "--threads"),
                            ("--engine=strata-db,strata-mem", "strata-mem")):
            done = self.bench("--public", flag)
            self.assertEqual(done.returncode, 2)
            self.assertIn(named, done.stderr)


if __name__ == "__main__":
    unittest.main()
