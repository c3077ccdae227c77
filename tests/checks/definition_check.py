"""No class, struct, union, enum or inline function is defined in two files under one qualified name.

Two such definitions break the one-definition rule without any message: the linker keeps one copy of each inline
member, destructor and template instance, and uses it for both. Names in an unnamed namespace are local and exempt.
"""
import collections
import pathlib
import re
from collections.abc import Iterator

import source
import tree

NAMESPACE = re.compile(r"(?:inline\s+)?namespace\b\s*([\w:]*)")
# After the name come at most `final` and the bases; a specialization has <...> there and does not match.
TYPE = re.compile(r"(?:typedef\s+)?(?:class|struct|union|enum(?:\s+class|\s+struct)?)\s+"
                  r"(?:[A-Z_]{4,}(?:\([^()]*\))?\s+)*"
                  r"([\w:]*\w)(?:\s+final)?\s*(?::[^:].*)?", re.DOTALL)
FUNCTION = re.compile(r"([\w:~]*operator\s*[^\s(]+|[\w:~]+)\s*\((.*)\)", re.DOTALL)
ATTRIBUTE = re.compile(r"\[\[.*?\]\]|\balignas\([^()]*\)")
TYPE_WORDS = {"bool", "char", "double", "float", "int", "long", "short", "unsigned"}


def without_template(head: str) -> str:
    """The declaration after its `template <...>`."""
    if not re.match(r"template\b", head):
        return head
    depth = 0
    for mark in re.finditer(r"[<>]", head):
        depth += 1 if mark[0] == "<" else -1
        if depth == 0:
            return head[mark.end():].strip()
    return head


def parameter_types(parameters: str) -> str:
    """The parameters without names and default values: overloads differ in this."""
    types = []
    for parameter in parameters.split(","):
        parameter = parameter.split("=")[0].strip()
        named = re.fullmatch(r"(.*[\w>*&])\s*(?<![\w:])(\w+)", parameter, re.DOTALL)
        if named and named[1] != "const" and named[2] not in TYPE_WORDS:
            parameter = named[1]
        types.append(re.sub(r"\s*([*&<>])\s*", r"\1", " ".join(parameter.split())))
    return ", ".join(types)


def defined_by(head: str) -> str:
    """What the declaration before an opening brace defines, if the linker would merge two of it."""
    declaration = without_template(head)
    found = TYPE.fullmatch(declaration)
    if found:
        return found[1]
    found = FUNCTION.search(declaration)
    if not found:
        return ""
    before = declaration[:found.start()]
    merged = declaration != head or re.search(r"\b(inline|constexpr|consteval)\b", before)
    if not merged or re.search(r"\bstatic\b|=", before):
        return ""
    return f"{found[1]}({parameter_types(found[2])})"


def definitions(text: str) -> Iterator[tuple[str, int]]:
    """The qualified name and the line of each definition directly in a named namespace, or in none."""
    code = source.code_only(text)
    namespaces: list[str] = []
    begin = depth = parentheses = 0  # depth: of the braces inside a definition
    for mark in re.finditer(r"[(){};]", code):
        if mark[0] in "()":
            parentheses += 1 if mark[0] == "(" else -1
            continue
        if parentheses:
            continue
        if depth:
            depth += {"{": 1, "}": -1, ";": 0}[mark[0]]
        elif mark[0] == "}":
            del namespaces[-1:]
        elif mark[0] == "{":
            head = ATTRIBUTE.sub(" ", code[begin:mark.start()]).strip()
            opened = NAMESPACE.fullmatch(head)
            if opened:
                namespaces.append(opened[1])
            else:
                depth, name = 1, defined_by(head)
                if name and all(namespaces):
                    yield "::".join([*namespaces, name]), code.count("\n", 0, mark.start()) + 1
        begin = mark.end()


def problems(top: pathlib.Path) -> list[str]:
    places: dict[str, dict[str, int]] = collections.defaultdict(dict)
    for file in tree.cplusplus(top):
        for name, line in definitions(tree.read(top, file)):
            places[name].setdefault(file, line)
    return [f"{name} is defined in " + " and ".join(f"{file}:{line}" for file, line in files.items())
            + ": rename one, or move it into an unnamed namespace"
            for name, files in sorted(places.items()) if len(files) > 1]


if __name__ == "__main__":
    tree.finish(problems(tree.root()), len(tree.cplusplus(tree.root())))
