"""clang-tidy is given every C++ file of the tree: tidy_check.py LIST"""
import pathlib
import sys

import tree

# Faults on purpose.
UNREAD = "tests/checks/testdata/"


def problems(top: pathlib.Path, read: list[str]) -> list[str]:
    return [f"{name}: clang-tidy does not read it: end its BUILD.bazel with all_cc(), and name the package in tidy_test"
            for name in tree.cplusplus(top)
            if name.endswith(".cc") and not name.startswith(UNREAD) and name not in read]


if __name__ == "__main__":
    READ = pathlib.Path(sys.argv[1]).read_text(encoding="utf-8").split()
    tree.finish(problems(tree.root(), READ), len(READ))
