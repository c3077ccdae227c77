"""Programs that are built against the installed library, by pkg-config and by CMake.

library_test.py docs/install.md packaging/install LIBRARY STRATAD PROGRAM.cc...

They are built as the page says, with other names in the place of `program`.
"""
import contextlib
import itertools
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

HERE = pathlib.Path(os.path.abspath(__file__)).parent
sys.path[:0] = [str(HERE.parents[1] / "harness"), str(HERE.parents[1] / "checks")]

import docs_check
import server

PAGE, INSTALL, LIBRARY, STRATAD, *SOURCES = (pathlib.Path(name).absolute() for name in sys.argv[1:])
# By the program's name, what it is built with.
PACKAGES = {"embedded": "strata", "lock": "strata", "client": "strata-client", "member": "strata-member",
            "postgres": "strata-postgres", "counter": "strata-raft", "journal": "strata-wal"}

CMAKE = """cmake_minimum_required(VERSION 3.13)
project(outside CXX)
"""

OPENS = {"strata": 'Db::Open("db")', "strata-client": 'Client::Connect("unix:///nonexistent")',
         "strata-member": 'Member::Start("member")'}
NEIGHBORS = {
    "kv.proto": 'syntax = "proto3"; message KeyValue { repeated string names = 1; map<string, int64> sizes = 2; }',
    "opens.cc": """#include <strata/client.h>
#include <strata/member.h>
bool Opens() { return strata::OPEN.ok(); }
""",
    "older.cc": """#include <gtest/gtest.h>
#include "kv.pb.cc"
bool Opens();
TEST(Neighbors, Work) {
  KeyValue message;
  message.add_names(std::string("ann@example").substr(0, 3));
  EXPECT_NE(message.DebugString().find("ann"), std::string::npos);
  EXPECT_TRUE(Opens());
}
"""}


def run(*command: str | pathlib.Path, **variables: str) -> str:
    done = subprocess.run(command, env={"PATH": os.environ["PATH"], **variables}, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    if done.returncode != 0:
        raise AssertionError(f"{command}: status {done.returncode}: {done.stdout}")
    return done.stdout


def shown(first: str) -> list[str]:
    """The lines of the page's block that begins so."""
    block, = (content for _, _, content in docs_check.blocks(PAGE.read_text(encoding="utf-8"))
              if content.startswith(first))
    return block.splitlines()


class LibraryTest(unittest.TestCase):
    """The programs are those of docs/examples, copied to a folder of their own."""

    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.prefix = self.folder / "prefix"
        run(INSTALL, self.prefix, LIBRARY, DESTDIR="")
        for source in SOURCES:
            (self.folder / source.name).write_bytes(source.read_bytes())

    def check_programs(self, build: pathlib.Path) -> None:
        self.assertIn("before   blue\n", run(build / "embedded", self.folder / "data"))
        self.assertIn("the other has it\n", run(build / "lock", self.folder / "locks"))
        with server.Server(str(STRATAD)) as one:
            said = run(build / "client", f"http://{one.endpoint}")
        self.assertIn("changed it to red\n", said)
        # It may stand beside any gRPC and protobuf, and needs no engine.
        self.assertNotRegex(run("ldd", build / "client"), "grpc|protobuf|leveldb")
        urls = [f"http://127.0.0.1:{server.free_port()}" for _ in range(2)]
        self.assertIn("b reads blue\n", run(build / "member", self.folder / "members", *urls))
        self.assertNotRegex(run("ldd", build / "embedded"), "libssl|libnghttp2|libcares|libpq")
        self.assertRegex(run("ldd", build / "postgres"), "libpq")
        self.assertEqual("1 first\n", run(build / "journal", self.folder / "log", "first"))
        for layer in "counter", "journal":
            self.assertNotRegex(run("ldd", build / layer), "leveldb|protobuf")
            self.assertNotIn("strata::engine::", run("nm", "--demangle", build / layer))

    def test_pkg_config(self) -> None:
        found = {"PKG_CONFIG_PATH": str(self.prefix / "lib/pkgconfig")}
        command, = shown("g++ ")
        for name, package in PACKAGES.items():
            named = command.replace("program.cc", f"{name}.cc").replace("libs strata)", f"libs {package})")
            run("sh", "-c", f"cd {self.folder} && {named} -o {name} -Wall -Wextra -Wpedantic -Werror", **found)
        self.check_programs(self.folder)

    def test_cmake(self) -> None:
        find, link = shown("find_package")
        lines = [find]
        for name, package in PACKAGES.items():
            target = "Strata::" + package.removeprefix("strata-")
            lines += [f"add_executable({name} {name}.cc)",
                      link.replace("program", name).replace("Strata::client", target)]
        (self.folder / "CMakeLists.txt").write_text(CMAKE + "\n".join(lines), encoding="utf-8")
        build = self.folder / "build"
        run("cmake", "-S", self.folder, "-B", build, f"-DCMAKE_PREFIX_PATH={self.prefix}")
        run("cmake", "--build", build)
        self.check_programs(build)

    def test_packages_link_together_in_any_order(self) -> None:
        found = {"PKG_CONFIG_PATH": str(self.prefix / "lib/pkgconfig")}
        flags = run("pkg-config", "--cflags", "strata", **found).split()
        objects = [self.folder / f"{name}.o" for name in ("member", "client", "postgres")]
        for file in objects:
            run("g++", "-std=c++20", "-c", file.with_suffix(".cc"), "-o", file, *flags)
        orders = list(itertools.permutations(["strata", "strata-client", "strata-member"]))
        for at, order in enumerate(orders):
            packages = [*order[:at % 4], "strata-postgres", *order[at % 4:]]
            # Each object has a main; the linker resolves the calls of all three.
            run("g++", "-o", self.folder / "all", "-Wl,--allow-multiple-definition", *objects,
                *run("pkg-config", "--libs", *packages, **found).split())

    def flags(self, *arguments: str) -> list[str]:
        return run("pkg-config", *arguments, PKG_CONFIG_PATH=str(self.prefix / "lib/pkgconfig")).split()

    def test_each_archive_needs_only_what_it_declares(self) -> None:
        """So it links whichever of its objects a program's templates draw in."""
        lines = [shown("find_package")[0]]
        (self.folder / "empty.cc").touch()
        for package in sorted(set(PACKAGES.values())):
            whole = f"-Wl,--no-undefined,--whole-archive,{self.prefix}/lib/lib{package}.a,--no-whole-archive"
            run("g++", "-shared", "-o", self.folder / "all.so", whole, *self.flags("--libs", package))
            target = "Strata::" + package.removeprefix("strata-")
            whole = f"-Wl,--no-undefined,--whole-archive,$<TARGET_FILE:{target}>,--no-whole-archive"
            lines += [f"add_library({package} SHARED empty.cc)", f"target_link_options({package} PRIVATE {whole})",
                      f"target_link_libraries({package} {target})"]
        (self.folder / "CMakeLists.txt").write_text(CMAKE + "\n".join(lines), encoding="utf-8")
        run("cmake", "-S", self.folder, "-B", self.folder / "build", f"-DCMAKE_PREFIX_PATH={self.prefix}")
        run("cmake", "--build", self.folder / "build")

    def test_beside_googletest_older_code_and_own_messages(self) -> None:
        self.enterContext(contextlib.chdir(self.folder))
        for name, text in NEIGHBORS.items():
            pathlib.Path(name).write_text(text, encoding="utf-8")
        run("protoc", "--cpp_out=.", "kv.proto")
        run("g++", "-std=c++17", "-O0", "-c", "older.cc")
        others = ["-lgtest_main", "-lgtest", "-lprotobuf"]
        for package, call in OPENS.items():
            run("g++", "-std=c++20", "-c", "opens.cc", f"-DOPEN={call}", *self.flags("--cflags", package))
            ours = self.flags("--libs", package)
            for order in ["opens.o", "older.o", *ours, *others], ["older.o", "opens.o", *others, *ours]:
                run("g++", *order)
                self.assertIn("[  PASSED  ] 1 test", run("./a.out"))

    def test_cmake_accepts_the_version_of_earlier_releases(self) -> None:
        (self.folder / "CMakeLists.txt").write_text(CMAKE + "find_package(Strata 0.1 REQUIRED)\n", encoding="utf-8")
        run("cmake", "-S", self.folder, "-B", self.folder / "build", f"-DCMAKE_PREFIX_PATH={self.prefix}")

    def test_cmake_refuses_a_later_version(self) -> None:
        (self.folder / "CMakeLists.txt").write_text(CMAKE + "find_package(Strata 99 REQUIRED)\n", encoding="utf-8")
        with self.assertRaisesRegex(AssertionError, "considered but not accepted"):
            run("cmake", "-S", self.folder, "-B", self.folder / "build", f"-DCMAKE_PREFIX_PATH={self.prefix}")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
