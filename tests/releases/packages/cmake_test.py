"""CMakeLists.txt as a subproject, without compiling it, and its install rules: cmake_test.py BAZEL_LABELS

BAZEL_LABELS lists everything that Bazel builds the installed libraries from.
tests/releases/release/cmake_test.py compiles.
"""
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[3]
LABELS = pathlib.Path(sys.argv[1]).read_text(encoding="utf-8").split()
PROJECT = f"""cmake_minimum_required(VERSION 3.20)
project(outside CXX)
add_subdirectory("{TOP}" strata)
add_executable(unrelated main.cc)
add_executable(program main.cc)
target_link_libraries(program ${{LINKED}})
"""
FINDS = f"""cmake_minimum_required(VERSION 3.20)
project(outside CXX)
find_package(Strata 1.0 REQUIRED)
add_executable(journal "{TOP}/docs/examples/journal.cc")
target_link_libraries(journal ${{LINKED}})
"""
WITHOUT_ENGINE = ("-DSTRATA_LEVELDB_LIBRARY=OFF", "-DCMAKE_DISABLE_FIND_PACKAGE_Protobuf=ON")


class CmakeTest(unittest.TestCase):

    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "CMakeLists.txt").write_text(PROJECT, encoding="utf-8")
        (self.folder / "main.cc").touch()

    def run_here(self, *command: str, status: int = 0) -> str:
        done = subprocess.run(command, env={"PATH": os.environ["PATH"]}, cwd=self.folder, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        self.assertEqual(status, done.returncode, done.stdout)
        return done.stdout

    def configure(self, linked: list[str], *options: str, status: int = 0) -> str:
        return self.run_here("cmake", "-GNinja", "-Bbuild", "-Werror=dev", *options,
                             "-DLINKED=" + ";".join(f"Strata::{name}" for name in linked), status=status)

    def sources(self) -> set[str]:
        """The files of the repository that a plain build would compile or embed."""
        words = self.run_here("ninja", "-C", "build", "-t", "commands", "all").replace(f"{TOP}/", "").split()
        return compiled(set(words))

    def test_the_installed_targets_have_bazels_sources(self) -> None:
        installed = (TOP / "packaging/library/StrataConfig.cmake").read_text(encoding="utf-8")
        self.configure(re.findall(r"Strata::(\w+)", installed), "-DSTRATA_PYTHON=ON",
                       "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON")
        expected = compiled({label.replace(":", "/").lstrip("/") for label in LABELS})
        self.assertGreater(len(expected), 100)
        self.assertEqual(expected, self.sources())

        commands = json.loads((self.folder / "build/compile_commands.json").read_bytes())
        unrelated, = (each["command"] for each in commands if "unrelated.dir" in each["command"])
        self.assertEqual(["-o", "-c"], re.findall(r" (-\S+)", unrelated), "the parent's flags changed")

    def test_only_what_is_linked_is_needed_and_built(self) -> None:
        self.configure(["client"], *WITHOUT_ENGINE)
        sources = self.sources()
        self.assertIn("library/client/remote_db.cc", sources)
        self.assertEqual([], [name for name in sources if name.startswith(("node/", "engine/btree/"))])
        self.assertRegex(self.configure(["strata"], *WITHOUT_ENGINE, status=1),
                         "Strata::strata needs .*libleveldb-dev.*libprotobuf-dev")

    def test_the_layers_need_no_engine(self) -> None:
        self.configure(["raft", "wal"], *WITHOUT_ENGINE)
        self.assertEqual([], [name for name in self.sources() if name.startswith(("node/proto/", "engine/"))])

    def test_an_installed_library_is_found_in_both_ways(self) -> None:
        """The log is the one library that is quick to compile."""
        self.run_here("cmake", "-GNinja", "-S", str(TOP), "-Bown", "-Werror=dev", "-DSTRATA_INSTALL=wal")
        self.run_here("cmake", "--build", "own")
        self.run_here("cmake", "--install", "own", "--prefix", "prefix")
        (self.folder / "CMakeLists.txt").write_text(FINDS, encoding="utf-8")
        self.configure(["wal"], f"-DCMAKE_PREFIX_PATH={self.folder}/prefix")
        self.run_here("cmake", "--build", "build")
        self.assertEqual("1 first\n", self.run_here("build/journal", "log", "first"))
        self.assertEqual([f"-L{self.folder}/prefix/lib", "-lstrata-wal"],
                         self.run_here("pkg-config", "--libs", "prefix/lib/pkgconfig/strata-wal.pc").split())

    def test_the_c_library_does_not_lose_its_private_copies_silently(self) -> None:
        self.assertNotIn("shared libraries", self.configure(["c"]))
        (self.folder / "libzstd.so").touch()
        self.assertIn("Strata::c will link shared libraries",
                      self.configure(["c"], f"-DSTRATA_ZSTD_LIBRARY={self.folder}/libzstd.so"))
        self.assertRegex(self.configure(["c"], "-DSTRATA_SNAPPY_LIBRARY=OFF", status=1),
                         "Strata::c needs .*libsnappy-dev")


def compiled(paths: set[str]) -> set[str]:
    return {path for path in paths if re.fullmatch(r"\w[\w/-]*\.(cc|proto|js|css|html)", path)
            and (TOP / path).exists()}


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
