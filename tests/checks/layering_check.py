"""The arrows between the folders hold: in the includes of every file, and in
what Bazel links (`bazel query deps(...)` of each module, given as files).

layering_check.py [MODULE=DEPS_FILE...]
"""
import os
import re
import sys

import layers
import tree

_INCLUDE = re.compile(r'^\s*#\s*include\s+(?:"([^"]+)"|<([^>]+)>)', re.MULTILINE)

_ABOVE_NODE = r"//(rpc|library|extras|server|cmd|bench|tests)\b"
_ABOVE_STORAGE = r"//node\b|" + _ABOVE_NODE
_SYSTEM = "//tools/third_party/system:"
# What may never be in the closure of a module's library, by its label.
LINKS_NOT = {
    "base": r"//(engine|raft|wal|snapshot)\b|" + _ABOVE_STORAGE,
    "engine": r"//(raft|wal|snapshot)\b|" + _ABOVE_STORAGE,
    # Of base the values alone, of the system's libraries none: nothing that
    # could do I/O, read a clock, start a thread or make chance.
    "raft": rf"//(engine|wal|snapshot)\b|{_ABOVE_STORAGE}|//base:(core|base|.*(env|loop|timer|logger|seed).*)$|{_SYSTEM}",
    # The HTTP server's account of memory is the one part of node/ that needs only base.
    "strata_raft": r"//(engine|library(?!/raft)|extras|server|cmd|bench|tests)\b|"
                   rf"//node\b(?!/limits/load:(budget|call_origin))|{_SYSTEM}(leveldb|nghttp2)",
    "strata_wal": rf"//(engine|snapshot)\b|{_ABOVE_STORAGE}|{_SYSTEM}",
    "strata_client": rf"//(wal|extras|server|cmd|bench|tests)\b|//engine(/btree|:store_impl)|{_SYSTEM}leveldb",
    "wal": r"//(engine|snapshot)\b|" + _ABOVE_STORAGE,
    "snapshot": r"//(engine|wal)\b|" + _ABOVE_STORAGE,
    "node": _ABOVE_NODE,
    "strata": r"//(rpc|library/(client|member)|server|cmd|bench|tests)\b",
    # The server has no Db. The linker would discard that code, but `make server` would still compile it.
    "stratad": r"//(library|bench|tests)\b",
}
# The four modules and base know neither of these libraries; what is above them
# and below rpc/ knows the messages.
NO_GRPC = r"//tools/third_party/system:(grpc|absl|pq)"
NO_PROTOBUF = r"//tools/third_party/system:protobuf"
KNOW_MESSAGES = ("node", "strata", "stratad")


def is_test_code(name):
    return name.endswith(layers.TEST_CODE) or layers.TEST_FOLDER in name


def library_problem(name, included):
    """Why `name` may not include this header of others, or None."""
    for prefix, folders in layers.LIBRARIES.items():
        if included.startswith(prefix) and not name.startswith(tuple(folder + "/" for folder in folders)) and \
                not is_test_code(name):
            return f"<{included}> is for {', '.join(folders) or 'tests'} only"
    # A test is a program: it may print what it found.
    if os.path.dirname(name) in layers.PURE and included in layers.IMPURE_SYSTEM and not name.endswith("_test.cc"):
        return f"raft/ does no I/O and knows no clock: not <{included}>"
    return None


def order_problem(name, included):
    """Why a file of the product may not include this one by the order of the folders, or None."""
    here, there = (layers.SAME_PLACE.get(folder, folder) for folder in map(os.path.dirname, (name, included)))
    if here not in layers.ORDER:
        return f"{here}/ is not in the ORDER of tests/checks/layers.py"
    if included.startswith(layers.PUBLIC):
        return None
    if layers.TEST_FOLDER in included or included.startswith("tests/"):
        return f"{included} is for tests only"
    if there not in layers.ORDER or layers.ORDER.index(there) > layers.ORDER.index(here):
        return f"{here}/ is below {there}/: not {included}"
    return None


def include_problem(name, quoted, angled):
    """Why `name` may not include this, or None. One of the two is None."""
    if name.startswith(layers.OUTSIDE):
        return None
    if angled or quoted.startswith(tuple(layers.LIBRARIES)):
        return library_problem(name, angled or quoted)
    if name.startswith(layers.LAYERS) and quoted.startswith(layers.EXTRAS):
        return f"no layer may include an extra: not {quoted}"
    if is_test_code(name) and quoted.startswith(layers.FOR_TESTS):
        return None
    if not is_test_code(name) and (why := order_problem(name, quoted)):
        return why
    if quoted.endswith(layers.SERVICES) and not is_test_code(name):
        return f"{quoted} is for tests only"
    folder = max((folder for folder in layers.ONLY if name.startswith(folder)), key=len, default=None)
    if folder and not quoted.startswith(allowed := (folder, layers.PUBLIC, *layers.ONLY[folder])):
        return f"{folder} may include {' '.join(allowed)}, not {quoted}"
    if os.path.dirname(name) in layers.PURE and quoted in layers.IMPURE_BASE:
        return f"raft/ does no I/O and knows no clock: not {quoted}"
    return None


def include_problems(top):
    found = []
    for name in tree.cplusplus(top):
        text = tree.read(top, name)
        for match in _INCLUDE.finditer(text):
            why = include_problem(name, *match.groups())
            if why:
                line = text.count("\n", 0, match.start()) + 1
                found.append(f"{name}:{line}: {why}")
    return found


def link_problems(module, labels):
    """`labels` is what `bazel query deps(...)` printed for the module."""
    if not labels:
        return [f"{module}: the query gave nothing"]
    banned = LINKS_NOT[module] + "|" + NO_GRPC
    if module not in KNOW_MESSAGES:
        banned += "|" + NO_PROTOBUF
    return [f"{module}: its libraries depend on {label}"
            for label in labels if re.match(banned, label)]


def main():
    top = tree.root()
    found = include_problems(top)
    for argument in sys.argv[1:]:
        module, path = argument.split("=", 1)
        with open(path, encoding="utf-8") as lines:
            found += link_problems(module, lines.read().split())
    tree.finish(found, len(tree.cplusplus(top)))


if __name__ == "__main__":
    main()
