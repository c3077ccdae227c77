"""The examples of the manual of 1.4.0 build and run unchanged against the installed library.

examples_test.py packaging/install LIBRARY EXAMPLES.tar.xz

An example that docs/examples still has byte for byte is left to its own test, so this one runs only the others.
"""
import os
import pathlib
import subprocess
import sys
import tarfile
import tempfile
import unittest

INSTALL, LIBRARY, RELEASED = (pathlib.Path(name).absolute() for name in sys.argv[1:])
CURRENT = pathlib.Path(os.path.abspath(__file__)).parents[3] / "docs/examples"

BUILD = "g++ -std=c++20 {} $(pkg-config --cflags --libs strata)"
# For each example that has changed since: the command that runs the released one, and what it prints.
RUNS = {
    "recipes.py": ("python3 recipes.py", """\
{'city': 'Oslo'} {'city': 'Rome'}
{'ann': 70, 'bob': 130}
True
"""),
    "tour.cc": (BUILD.format("tour.cc") + " && ./a.out data", """\
awake
asleep
pet/dog
pet/fish
pet/fish
pet/dog
fed
pet/dog
out
deleted
awake
visits
pet/fish is fed
pet/dog was home
pet/dog changed
expires
home
"""),
    "txn.cc": (BUILD.format("txn.cc") + " && ./a.out data", """\
moved
ann has 65
"""),
    "wiki.py": ("python3 wiki.py", """\
Recent changes
  bob deleted page/Dogs: off topic
  bob saved page/Cats: more detail
  ann saved page/Dogs: for balance
Earlier
  ann saved page/Cats: first draft
By bob
  bob saved page/Cats: more detail
  bob deleted page/Dogs: off topic
Trash
  bob deleted page/Dogs: off topic
By cy
  cy saved page/Cats: rolled back bob
  cy saved page/Dogs: rolled back bob
"""),
}


def is_current(name: str, source: bytes) -> bool:
    # grpc_token.cc includes stubs that its user generates, in a folder of the user's choice.
    source = source.replace(b'#include "proto/', b'#include "node/proto/')
    return (CURRENT / name).exists() and (CURRENT / name).read_bytes() == source


def changed_examples() -> dict[str, bytes]:
    with tarfile.open(RELEASED) as archive:
        sources = {member.name: file.read() for member in archive if (file := archive.extractfile(member))}
    return {name: source for name, source in sources.items() if not is_current(name, source)}


class ExamplesTest(unittest.TestCase):

    def test_the_examples_that_have_changed_since(self) -> None:
        changed = changed_examples()
        self.assertEqual(sorted(RUNS), sorted(changed), "RUNS must list exactly the examples that have changed")
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        prefix = folder / "prefix"
        subprocess.run([INSTALL, prefix, LIBRARY], env={"PATH": os.environ["PATH"]}, check=True)
        packages, = prefix.glob("lib/python3.*/dist-packages")
        variables = {"PATH": os.environ["PATH"], "PKG_CONFIG_PATH": f"{prefix}/lib/pkgconfig",
                     "LD_LIBRARY_PATH": f"{prefix}/lib", "PYTHONPATH": str(packages)}
        for name, (command, expected) in RUNS.items():
            with self.subTest(name):
                (folder / name).mkdir()
                (folder / name / name).write_bytes(changed[name])
                printed = subprocess.check_output(["sh", "-c", command], cwd=folder / name, env=variables, text=True)
                self.assertEqual(expected, printed)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
