"""The installed headers: only the public ones, and they are safe to include.

headers_test.py packaging/install LIBRARY
"""
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

INSTALL, LIBRARY = (pathlib.Path(name).absolute() for name in sys.argv[1:])

# A program with names and paths of its own that Strata also uses inside.
OWN_STATUS = "#pragma once\nnamespace mine { inline int Status() { return 7; } }\n"
OWN_NAMES = """
#include "base/status.h"
#define CHECK(condition) ((condition) ? 0 : 1)
#define RETURN_IF_ERROR 1
#define GUARDED_BY 2
%s
using namespace strata;
struct Store {};
struct Backend {};
struct WatchHub {};
struct Mutex {};
int main(int, char** argv) {
  [[maybe_unused]] Store store;
  [[maybe_unused]] Backend backend;
  [[maybe_unused]] WatchHub hub;
  [[maybe_unused]] Mutex mutex;
  auto local = Db::Open(argv[1]);
  auto remote = Client::Connect("http://127.0.0.1:1");
  return CHECK(mine::Status() == 7 && local.ok() && remote.ok() && (*local)->Put("a", "b").ok());
}
"""


class HeadersTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.folder = pathlib.Path(folder.name)
        cls.prefix = cls.folder / "prefix"
        subprocess.run([INSTALL, cls.prefix, LIBRARY], check=True, env={**os.environ, "DESTDIR": ""})
        cls.public = sorted((cls.prefix / "include/strata").iterdir())
        cls.includes = "".join(f"#include <strata/{path.name}>\n" for path in cls.public)

    def run_ok(self, *command, text=None):
        done = subprocess.run(command, input=text, text=True, capture_output=True, check=False, cwd=self.folder,
                              env={"PATH": os.environ["PATH"], "PKG_CONFIG_PATH": str(self.prefix / "lib/pkgconfig")})
        self.assertEqual(done.returncode, 0, done.stderr[:3000])
        return done.stdout

    def compile(self, text, *flags):
        found = self.run_ok("pkg-config", "--cflags", "strata").split()
        return self.run_ok("g++", "-std=c++20", "-Wall", "-Wextra", "-Wpedantic", "-Werror", *found, *flags,
                           "-x", "c++", "-", text=text)

    def test_program_with_its_own_check_and_status_header(self):
        (self.folder / "src/base").mkdir(parents=True)
        (self.folder / "src/base/status.h").write_text(OWN_STATUS, encoding="utf-8")
        self.compile(OWN_NAMES % self.includes, "-Isrc", "-c", "-o", "own.o")
        for packages in (["strata", "strata-client"], ["strata-client", "strata"]):
            self.run_ok("g++", "own.o", "-o", "own", *self.run_ok("pkg-config", "--libs", *packages).split())
            self.run_ok("./own", "data")

    def test_public_headers_include_only_each_other_and_prefix_their_macros(self):
        names = {path.name for path in self.public}
        self.assertLessEqual({"db.h", "client.h", "lock.h"}, names)
        for path in self.public:
            self.assertTrue(path.is_file(), path)
            text = path.read_text(encoding="utf-8")
            self.assertLessEqual(set(re.findall(r'#\s*include "(.*)"', text)), names, path.name)
            self.assertEqual(re.findall(r"#\s*include <(.*/.*)>", text), [], path.name)
            self.assertEqual(re.findall(r"#\s*define (?!STRATA_)(\w+)", text), [], path.name)

    def test_an_older_standard_is_named_first(self):
        for header in ("db.h", "client.h", "member.h"):
            path = self.prefix / "include/strata" / header
            done = subprocess.run(["g++", "-std=c++17", "-Wfatal-errors", "-fsyntax-only", "-x", "c++", path],
                                  text=True, capture_output=True, check=False)
            self.assertIn("compile with -std=c++20", done.stderr, header)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
