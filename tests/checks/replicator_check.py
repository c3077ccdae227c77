"""The node knows its replicator only as node/replication/replicator.h.

One file chooses and builds it. No other, outside of node/replication, names
an implementation, includes its header, or asks which one runs.
"""
import pathlib
import re

import layering_check
import source
import tree

HOME = "node/replication/"
CHOOSER = ("node/replicators.h", "node/replicators.cc")

_DOWNCAST = re.compile(r"_cast\s*<[^>]*\wReplicator\b")
_NAME = re.compile(r"\b(Local|Raft|Shared|Standby)Replicator\w*|\balone\s*\(\s*\)|"
                   r"\bworld\w*(\.|->)replication\s*[!=]=")
_HEADER = re.compile(rf'#\s*include\s+"{HOME}(\w+_replicator|raft_|shared/)[^"]*"')


def problems(top: pathlib.Path) -> list[str]:
    found = []
    for name in tree.cplusplus(top):
        if name.startswith("tests/") or layering_check.is_test_code(name):
            continue
        text = tree.read(top, name)
        code = source.code_only(text)
        matches = list(_DOWNCAST.finditer(code))
        if not name.startswith(HOME) and name not in CHOOSER:
            matches += [*_NAME.finditer(code), *_HEADER.finditer(text)]
        for match in matches:
            line = match.string.count("\n", 0, match.start()) + 1
            found.append(f"{name}:{line}: {match.group()}: use Replicator "
                         f"and its Capabilities ({HOME}replicator.h)")
    return found


if __name__ == "__main__":
    ROOT = tree.root()
    tree.finish(problems(ROOT), len(tree.cplusplus(ROOT)))
