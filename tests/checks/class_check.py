"""No class or struct of the product has over 40 methods or 25 fields, unless REASONS says why."""
import pathlib
import re
from collections.abc import Iterator

import source
import tree

METHODS_MAX, FIELDS_MAX = 40, 25
REASONS = {
    "Output": "an interface with one method for each answer that etcdctl prints",
    "SimpleOutput": "overrides Output",
    "Store": "the engine's one interface, with a method for each read, write and maintenance operation",
    "StoreImpl": "overrides Store, and hands each call to one of its parts",
    "ReplaceableStore": "overrides Store, and hands each call on",
    "LeveldbEnv": "overrides the 17 methods of leveldb::Env; those of its own are within the limit",
    "NodeOptions": "plain data with one field for each of a member's flags, and no invariant to keep",
    "StratadOptions": "plain data too: the flags that are not the node's",
    "KeyIndex": "one B+tree with six fields: its private methods are steps that share its private types of node",
    "Raft": "one state machine, whose every rule reads term, vote and log; quorums, progress and the log are apart",
    "WatchHubImpl": "feeding and taking move the same watchers under one mutex; window and interests are apart",
    "GrpcConnection": "one nghttp2 session under one mutex, whose callbacks for reading and sending call each other",
}
CLASS = re.compile(r"(?<!enum )\b(?:class|struct)\s+([\w:]+)(?:\s+final)?\s*(?::[^{;()]*)?\{")
NO_MEMBER = re.compile(r"^\s*(using|friend|class|struct|enum|static_assert|static constexpr)\b|= delete\s*$")
# Labels, annotations of locks, and the innermost arguments of a template.
NOISE = re.compile(r"\b(public|protected|private):|\b[A-Z_]{4,}\([^()]*\)|<[^<>]*>")


def members(body: str) -> Iterator[str]:
    """The declarations up to the brace that closes a class, without what they have in braces."""
    depth, begin = 0, 0
    for mark in re.finditer(r"[{};]", body):
        if depth == 0:
            if mark[0] == "}":
                return
            text, removed = body[begin:mark.start()], 1
            while removed:
                text, removed = NOISE.subn("", text)
            if re.match(r"\s*[\w~\[]", text) and not NO_MEMBER.search(text):
                yield text
        depth += {"{": 1, "}": -1, ";": 0}[mark[0]]
        begin = mark.end()


def large_ones(top: pathlib.Path) -> Iterator[tuple[str, str]]:
    for name in tree.cplusplus(top):
        if re.search(r"^(tests|bench)/|/testing/|_test\.cc$", name):
            continue
        code = source.code_only(tree.read(top, name))
        for found in CLASS.finditer(code):
            is_method = [bool(re.match(r"[^=]*(\(|\boperator\b)", text)) for text in members(code[found.end():])]
            methods, fields = is_method.count(True), is_method.count(False)
            if methods > METHODS_MAX or fields > FIELDS_MAX:
                yield found[1], f"{name}: {found[1]} has {methods} methods and {fields} fields: divide it"


def problems(top: pathlib.Path, reasons: dict[str, str]) -> list[str]:
    large = dict(large_ones(top))
    return ([problem for name, problem in large.items() if name not in reasons]
            + [f"{name}: small enough now: take its reason out" for name in reasons if name not in large])


if __name__ == "__main__":
    tree.finish(problems(tree.root(), REASONS), len(tree.cplusplus(tree.root())))
