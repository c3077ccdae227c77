"""A CMake project fetches the last commit and builds the examples: cmake_test.py [CMAKE_OPTION]..."""
import os
import shutil
import sys
import unittest

import outside  # sets sys.path

import server

# Its settings must not break Strata's build.
PARENT = """cmake_minimum_required(VERSION 3.20)
project(outside C CXX)
set(CMAKE_CXX_STANDARD 17)
set(BUILD_SHARED_LIBS ON)
add_compile_options(-Wall -Wextra -Wpedantic -Werror)
include_directories(own)
"""
OTHERS = {"lock.cc": "strata", "client.cc": "client", "member.cc": "member", "postgres.cc": "postgres",
          "quickstart.c": "c", "counter.cc": "raft", "journal.cc": "wal"}


class CmakeTest(outside.Case):

    def build(self, *targets: str) -> None:
        jobs = os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or str(len(os.sched_getaffinity(0)))
        self.run_here("cmake", "--build", "build", "--parallel", jobs, "--target", *targets)

    def test_fetch_content(self) -> None:
        (self.folder / "own/base").mkdir(parents=True)
        (self.folder / "own/base/status.h").write_text("#error the parent's header\n", encoding="utf-8")
        shutil.copy(outside.EXAMPLES / "hello.cc", self.folder / "program.cc")
        text = PARENT + outside.shown("include(FetchContent)")
        names = [source.partition(".")[0] for source in OTHERS]
        for name, (source, library) in zip(names, OTHERS.items()):
            shutil.copy(outside.EXAMPLES / source, self.folder)
            text += f"add_executable({name} EXCLUDE_FROM_ALL {source})\n"
            text += f"target_link_libraries({name} Strata::{library})\n"
        (self.folder / "CMakeLists.txt").write_text(text, encoding="utf-8")
        self.run_here("cmake", "-B", "build", *sys.argv[1:])

        self.build("all")
        self.assertEqual("red\nblue\n", self.run_here("build/program"))
        self.assertEqual([], list(self.folder.glob("build/**/strata.rpc.net.*/**/*.o")))

        self.build(*names)
        self.assertIn("the other has it\n", self.run_here("build/lock", "locks"))
        self.assertIn("color=red\n", self.run_here("build/quickstart", "data"))
        urls = [f"http://127.0.0.1:{server.free_port()}" for _ in range(2)]
        self.assertIn("b reads blue\n", self.run_here("build/member", "members", *urls))
        self.assertEqual("1 first\n", self.run_here("build/journal", "log", "first"))
        counter = f"echo add 2 | build/counter count a a=127.0.0.1:{server.free_port()}"
        self.assertEqual("2\n", self.run_here("sh", "-c", counter))
        for name in "client", "counter", "journal":
            self.assertNotRegex(self.run_here("ldd", f"build/{name}"), "protobuf|leveldb")
        self.assertEqual("", self.run_here("git", "-C", "build/_deps/strata-src", "status", "--short", "--ignored"))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
