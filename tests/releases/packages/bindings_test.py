"""The examples of docs/c.md and docs/python.md, outside the source tree: bindings_test.py LIBRARY STRATAD"""
import os
import pathlib
import platform
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
import zipfile

ROOT = pathlib.Path(os.path.abspath(__file__)).parents[3]
sys.path[:0] = [str(ROOT / "tests/harness"), str(ROOT / "tests/checks")]

import docs_check
import postgres
import server

LIBRARY, STRATAD = (os.path.abspath(name) for name in sys.argv[1:])
C_OUTPUT = "color=blue\nswapped: 1\ncolor=red\n"
TOUR_OUTPUT = """b'pet/cat' b'Tom'
b'pet/dog' b'Rex'
False
[b'Felix', b'Tom']
True
b'workers/1' joined
b'workers/1' left
"""


def shown(first):
    """The block of docs/c.md that starts with `first`."""
    page = (ROOT / "docs/c.md").read_text(encoding="utf-8")
    block, = (content for _, _, content in docs_check.blocks(page) if content.startswith(first))
    return block.strip()


class BindingsTest(unittest.TestCase):

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.prefix = self.folder / "prefix"

    def run_here(self, *command, **variables):
        done = subprocess.run(command, env={"PATH": os.environ["PATH"], **variables}, cwd=self.folder, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        self.assertEqual(0, done.returncode, done.stdout)
        return done.stdout

    def install_for_c(self):
        self.run_here(ROOT / "packaging/install", self.prefix, LIBRARY)
        shutil.copy(ROOT / "docs/examples/quickstart.c", self.folder / "program.c")

    def test_c_with_pkg_config(self):
        self.install_for_c()
        self.run_here("sh", "-c", shown("cc ") + " -Wall -Wextra -Wpedantic -Werror",
                      PKG_CONFIG_PATH=f"{self.prefix}/lib/pkgconfig")
        self.assertEqual(C_OUTPUT, self.run_here("./a.out", "data", LD_LIBRARY_PATH=f"{self.prefix}/lib"))
        self.assertEqual(["libstrata-c.so.1", "libc.so.6"],
                         re.findall(r"NEEDED +(\S+)", self.run_here("objdump", "-p", "a.out")))

    def test_c_on_postgresql(self):
        self.install_for_c()
        self.assertNotIn("libpq", self.run_here("ldd", self.prefix / "lib/libstrata-c.so.1"))
        self.assertNotIn(" PQ", self.run_here("nm", "--dynamic", self.prefix / "lib/libstrata-c.so.1"))
        shutil.copy(ROOT / "docs/examples/postgres.c", self.folder / "program.c")
        self.run_here("sh", "-c", shown("cc ") + " -Wall -Wextra -Wpedantic -Werror",
                      PKG_CONFIG_PATH=f"{self.prefix}/lib/pkgconfig")
        with postgres.Postgres() as database:
            option = f"replication=postgres://postgres@127.0.0.1:{database.port}"
            self.assertEqual(["revision 2\n", "revision 3\n"],
                             [self.run_here("./a.out", name, option, LD_LIBRARY_PATH=f"{self.prefix}/lib")
                              for name in ("first", "second")])

    def test_c_with_cmake(self):
        self.install_for_c()
        (self.folder / "CMakeLists.txt").write_text(
            "cmake_minimum_required(VERSION 3.13)\nproject(outside C)\nadd_executable(program program.c)\n"
            + shown("find_package"), encoding="utf-8")
        self.run_here("cmake", "-B", "build", f"-DCMAKE_PREFIX_PATH={self.prefix}")
        self.run_here("cmake", "--build", "build")
        self.assertEqual(C_OUTPUT, self.run_here("build/program", "data"))

    def test_python_under_a_prefix(self) -> None:
        self.run_here(ROOT / "packaging/install", self.prefix, LIBRARY)
        packages, = self.prefix.glob("lib/python3.*/dist-packages")
        printed = self.run_here("python3", "-c", "import strata; print(strata.open('data').put(b'k', b'v').revision)",
                                PYTHONPATH=str(packages), LD_LIBRARY_PATH=f"{self.prefix}/lib")
        self.assertEqual("2\n", printed)
        self.run_here(ROOT / "packaging/install", "--remove", self.prefix)
        self.assertEqual([], list(packages.iterdir()))

    def test_python_wheel_in_a_new_environment(self):
        wheel = self.run_here("python3", "-B", ROOT / "packaging/make_wheel.py", "dist", LIBRARY).strip()
        self.assertTrue(wheel.endswith(f"-cp310-abi3-linux_{platform.machine()}.whl"), wheel)
        with zipfile.ZipFile(self.folder / wheel) as files:
            self.assertIn("strata/py.typed", files.namelist())
            metadata, = (files.read(name).decode() for name in files.namelist() if name.endswith("/METADATA"))
        self.assertRegex(metadata, r"Requires-External: glibc \(>=2\.\d+\)")
        self.assertIn("Requires-External: libssl.so.3", metadata)

        # There is no network, so pip and cffi are the system's.
        self.run_here("python3", "-m", "venv", "--without-pip", "--system-site-packages", "venv")
        self.run_here("venv/bin/python", "-m", "pip", "--isolated", "install", "--no-index", "--no-cache-dir", wheel)
        shutil.copy(ROOT / "docs/examples/quickstart.py", self.folder)
        with server.Server(STRATAD, level="3.5") as one:
            printed = self.run_here("venv/bin/python", "quickstart.py", one.endpoint)
        self.assertEqual("b'blue'\n" + 2 * TOUR_OUTPUT, printed)

        renamed = self.run_here("python3", "-B", ROOT / "packaging/publishable_wheel.py", wheel).strip()
        pip = "venv/bin/python", "-m", "pip", "--isolated"
        self.run_here(*pip, "uninstall", "--yes", "strata")
        self.run_here(*pip, "install", "--no-index", "--no-cache-dir", "--find-links", os.path.dirname(renamed),
                      "strata-kv")
        self.run_here("venv/bin/python", "-c", "import importlib.metadata as installed, strata\n"
                      "assert installed.version('strata-kv') == strata.__version__")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
