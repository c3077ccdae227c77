"""The installed headers: the public ones are safe to include, and the older ones offer what they did.

headers_test.py packaging/install LIBRARY testdata/headers.txt
"""
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

INSTALL, LIBRARY, RELEASED = (pathlib.Path(name).absolute() for name in sys.argv[1:])
OLDER_AT_TOP = {"strata.h", "strata_client.h", "strata_version.h"}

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


def released_headers():
    lines = RELEASED.read_text(encoding="utf-8").splitlines()
    return {name: words.split() for name, words in (line.split(":", 1) for line in lines if line[0] != "#")}


def offered_by(header, headers):
    """The macros and names of a released header, with those of the headers that it included."""
    found = set()
    for word in headers[header]:
        found |= offered_by(word, headers) if word.endswith(".h") else {word}
    return found


def use(word):
    if word.isupper():
        return f"#ifndef {word}\n#error {word} is missing\n#endif"
    return f"using strata::{word};"


class HeadersTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.folder = pathlib.Path(folder.name)
        cls.prefix = cls.folder / "prefix"
        subprocess.run([INSTALL, cls.prefix, LIBRARY], check=True, env={**os.environ, "DESTDIR": ""})
        cls.public = sorted(path for path in (cls.prefix / "include/strata").glob("*.h")
                            if path.name not in OLDER_AT_TOP)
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
            text = path.read_text(encoding="utf-8")
            self.assertLessEqual(set(re.findall(r'#\s*include "(.*)"', text)), names, path.name)
            self.assertEqual(re.findall(r"#\s*include <(.*/.*)>", text), [], path.name)
            self.assertEqual(re.findall(r"#\s*define (?!STRATA_)(\w+)", text), [], path.name)

    def test_released_headers_offer_what_they_did(self):
        headers = released_headers()
        for header in headers:
            self.assertTrue((self.prefix / "include/strata" / header).is_file(), header)
            if header in OLDER_AT_TOP or header.startswith("recipes/"):
                with self.subTest(header):
                    uses = "\n".join(map(use, sorted(offered_by(header, headers))))
                    self.compile(f'#include "{header}"\nnamespace program {{\n{uses}\n}}\n', "-fsyntax-only")

    def test_an_older_standard_is_named_first(self):
        for header in ("db.h", "client.h", "member.h"):
            path = self.prefix / "include/strata" / header
            done = subprocess.run(["g++", "-std=c++17", "-Wfatal-errors", "-fsyntax-only", "-x", "c++", path],
                                  text=True, capture_output=True, check=False)
            self.assertIn("compile with -std=c++20", done.stderr, header)

    def test_older_and_public_headers_mix(self):
        older = "".join(f'#include "{header}"\n' for header in released_headers())
        self.compile(older + self.includes, "-fsyntax-only")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
