"""stratabench installed outside the checkout: stratabench_test.py packaging/deb packaging/install PROGRAM"""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

DEB, INSTALL, PROGRAM = (os.path.abspath(sys.argv.pop(1)) for _ in range(3))
ENGINES = ["strata", "leveldb", "rocksdb", "lmdb"]


class PackageTest(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory()
        self.addCleanup(scratch.cleanup)
        self.folder = pathlib.Path(scratch.name)

    def output(self, *command):
        environment = {"PATH": "/usr/bin:/bin", "DPKG_DEB_COMPRESSOR_TYPE": "none"}  # xz is slow
        done = subprocess.run(command, cwd=self.folder, env=environment, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_the_package_compares_four_engines_on_ycsb(self):
        package, = self.output(DEB, "dist", PROGRAM).split()
        self.assertRegex(package, r"/strata-bench_\d")
        self.assertIn("librocksdb", self.output("dpkg-deb", "--field", package, "Depends"))
        self.output("dpkg-deb", "--extract", package, "root")
        self.assertTrue((self.folder / "root/usr/share/man/man1/stratabench.1.gz").exists())
        table = self.output("root/usr/bin/stratabench", "run", "ycsb", "--engine", ",".join(ENGINES), "--keys=200",
                            "--operations=100", "--rounds=1", "--html=ycsb.html", "--json=ycsb.json")
        self.assertRegex(table, "\nycsb-f +" + " +".join(ENGINES))
        rows = json.loads((self.folder / "ycsb.json").read_text())["summary"]
        self.assertEqual([(row["workload"], row["target"]) for row in rows],
                         [(f"ycsb-{letter}", engine) for letter in "abcdef" for engine in ENGINES])
        page = (self.folder / "ycsb.html").read_text()
        self.assertGreaterEqual(page.count("<polyline"), 2 * len(rows))
        self.assertNotRegex(page, r'<script|src=|url\(|href="[^#]')

    def test_a_later_install_keeps_it_removable(self):
        prefix = self.folder / "prefix"
        self.output(INSTALL, prefix, PROGRAM)
        self.output(INSTALL, prefix)
        self.assertIn("version", self.output(prefix / "bin/stratabench", "--version"))
        self.output(INSTALL, "--remove", prefix)
        self.assertEqual([path for path in prefix.rglob("*") if path.is_file()], [])


if __name__ == "__main__":
    unittest.main()
