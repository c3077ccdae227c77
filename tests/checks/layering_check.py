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

# What may never be in the closure of a module's library, by its label.
LINKS_NOT = {
    "base": r"//(engine|raft|wal|snapshot|server|rpc|client|member|proto|cmd|bench|tests)\b",
    "engine": r"//(raft|wal|snapshot|server|rpc|client|member|proto|cmd|bench|tests)\b",
    # Of base the values alone, of the system's libraries none: nothing that
    # could do I/O, read a clock, start a thread or make chance.
    "raft": r"//(engine|wal|snapshot|server|rpc|client|member|proto|cmd|bench|tests)\b|"
            r"//base:(core|base|.*(env|loop|timer|logger|seed).*)$|"
            r"//third_party/system:",
    # The HTTP server's account of memory is the one part of server/ that needs only base.
    "strata_raft": r"//(engine|db|client|member|proto|cmd|bench|tests)\b|//server\b(?!/load:(budget|call_origin))|"
                   r"//third_party/system:(leveldb|nghttp2)",
    "strata_wal": r"//(engine|db|snapshot|server|rpc|client|member|proto|cmd|bench|tests)\b|//third_party/system:",
    "wal": r"//(engine|snapshot|server|rpc|client|member|proto|cmd|bench|tests)\b",
    "snapshot": r"//(engine|wal|server|rpc|client|member|proto|cmd|bench|tests)\b",
    "server": r"//(rpc|client|member|cmd|bench|tests)\b",
    "strata": r"//(rpc|client|member|cmd|bench|tests)\b",
    # The server has no Db. The linker would discard that code, but `make server` would still compile it.
    "stratad": r"//db\b(?!:lock_queue)|//(bench|tests)\b",
}
# The four modules and base know neither of these libraries; what is above them
# and below rpc/ knows the messages.
NO_GRPC = r"//third_party/system:(grpc|absl|pq)"
NO_PROTOBUF = r"//third_party/system:protobuf"
KNOW_MESSAGES = ("server", "strata", "stratad")


def folder_of(path):
    nested = "/".join(path.split("/")[:2])
    if nested in layers.MAY_INCLUDE and "/" in nested:
        return nested
    return path.split("/")[0] if "/" in path else ""


def is_test_code(name):
    return name.endswith(layers.TEST_CODE) or layers.TEST_FOLDER in name


def library_problem(name, included):
    """Why `name` may not include this header of others, or None."""
    folder = folder_of(name)
    for prefix, folders in layers.LIBRARIES.items():
        if included.startswith(prefix) and folder not in folders and \
                not is_test_code(name):
            return f"<{included}> is for {', '.join(folders) or 'tests'} only"
    # A test is a program: it may print what it found.
    if folder in layers.PURE and included in layers.IMPURE_SYSTEM and \
            not name.endswith("_test.cc"):
        return f"{folder}/ does no I/O and knows no clock: not <{included}>"
    return None


def order_problem(name, included):
    """Why a file may not include one of its own module's, or None."""
    if is_test_code(name):
        return None
    order = layers.FOLDERS.get(folder_of(name), [])
    here, there = (layers.SAME_LAYER.get(folder, folder) for folder in map(os.path.dirname, (name, included)))
    if here not in order:
        return f"{here}/ is not among the FOLDERS of tests/checks/layers.py"
    if there in order and order.index(there) > order.index(here):
        return f"{here}/ is below {there}/: not {included}"
    return None


def include_problem(name, quoted, angled):
    """Why `name` may not include this, or None. One of the two is None."""
    folder = folder_of(name)
    if folder in layers.SEE_ALL:
        own = quoted and folder in layers.FOLDERS and folder_of(quoted) == folder
        return order_problem(name, quoted) if own else None
    if quoted and layers.TEST_FOLDER in quoted and not is_test_code(name):
        return f"{quoted} is for tests only"
    if angled or quoted.startswith(tuple(layers.LIBRARIES)):
        return library_problem(name, angled or quoted)
    if quoted.startswith(layers.FOR_TESTS) and is_test_code(name):
        return None
    if folder not in layers.MAY_INCLUDE:
        return f"{folder}/ is not in tests/checks/layers.py"
    allowed = list(layers.MAY_INCLUDE[folder])
    allowed += [layers.PUBLIC] + ([folder + "/"] if folder else [])
    module = folder_of(quoted)
    if not quoted.startswith(tuple(allowed)) or ("/" in module and module + "/" not in allowed) or \
            (folder != "rpc" and quoted.endswith(layers.SERVICES)):
        return f"{folder}/ may include {' '.join(allowed)}, not {quoted}"
    if folder and quoted.startswith(folder + "/"):
        why = order_problem(name, quoted)
        if why:
            return why
    if folder in layers.PURE and quoted in layers.IMPURE_BASE:
        return f"{folder}/ does no I/O and knows no clock: not {quoted}"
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
