"""Each of our own kinds of Db overrides every virtual call of its public classes.

Those calls have defaults, for users' subclasses, so the compiler does not notice an omission.
"""
import dataclasses
import pathlib
import re

import layering_check
import source
import tree

PUBLIC = "include/strata/"
# The calls for which a class wants the default.
DEFAULTS = {
    # Always current.
    "LocalDb": {"Refresh"},
    "ClusterDb": {"Refresh"},
    "SharedDb": {"Refresh", "NewLocalView"},
    # Neither replicated nor archived.
    "ReadOnlyDb": {"NewLocalView", "GetArchiveStatus", "WaitArchived"},
    # The protocol has no faster form of these.
    "ClientImpl": {"Write", "NewLocalView", "Refresh", "GetArchiveStatus", "WaitArchived"},
    # Only the commands of cmd/history/ read it.
    "ArchiveDb": {"Diff", "EraseCompacted", "Get", "GetStats", "GetWithDeadline", "Keep", "ListKeepRules",
                  "NewLocalView", "Purge", "PurgedRevision", "Refresh", "RemoveKeepRule", "WaitArchived", "Write",
                  "closed"},
}

_CLASS = re.compile(r"\bclass (\w+)(?:\s+final)?\s*(:[^{;]*)?\{")
_DB = r"(Db|Client|Member)\b"
_METHOD = re.compile(r"(?<![~\w])(\w+)\((.*)\)", re.DOTALL)


@dataclasses.dataclass
class Class:
    file: str
    bases: set[str]  # with their template arguments, as a base may be one of them
    virtuals: set[tuple[str, int]]
    overrides: set[tuple[str, int]]


def declarations(code: str) -> str:
    """The body of a class that begins with `code`, without what is nested in braces."""
    depth, kept = 0, ""
    for part in re.split(r"([{}])", re.sub(r"=\s*\{\}", "", code)):
        depth += (part == "{") - (part == "}")
        if depth < 0:
            break
        if depth == 0:
            kept += ";" if part == "}" else part
    return kept


def methods(body: str, keyword: str) -> set[tuple[str, int]]:
    """The name and the number of commas among the parameters, which tells our overloads apart."""
    found = (_METHOD.search(each) for each in body.split(";") if re.search(rf"\b{keyword}\b", each))
    return {(match[1], match[2].count(",")) for match in found if match}


def read_classes(top: pathlib.Path) -> dict[str, Class]:
    classes = {}
    for name in tree.cplusplus(top):
        text = tree.read(top, name)
        if name.startswith("tests/") or layering_check.is_test_code(name) or not re.search(_DB, text):
            continue
        code = source.code_only(text)
        for match in _CLASS.finditer(code):
            is_shadow = match[1] in classes and classes[match[1]].file.startswith(PUBLIC)
            if name.startswith(PUBLIC) or (match[2] and not is_shadow):
                body = declarations(code[match.end():])
                virtuals = methods(body.partition("private:")[0], "virtual") if name.startswith(PUBLIC) else set()
                bases = set(re.findall(r"\w+", match[2] or "")) - {match[1]}
                classes[match[1]] = Class(name, bases, virtuals, methods(body, "override"))
    return classes


def lineage(classes: dict[str, Class], name: str) -> set[str]:
    return {name}.union(*(lineage(classes, base) for base in classes[name].bases & classes.keys()))


def problems(top: pathlib.Path, defaults: dict[str, set[str]]) -> list[str]:
    classes = read_classes(top)
    bases = {base for each in classes.values() for base in each.bases}
    leaves = {name for name in classes.keys() - bases
              if "Db" in lineage(classes, name) and not classes[name].file.startswith(PUBLIC)}
    found = [f"{name} is in DEFAULTS, but is not a kind of Db" for name in sorted(defaults.keys() - leaves)]
    for name in sorted(leaves):
        chain = [classes[each] for each in lineage(classes, name)]
        overrides = {method for each in chain for method in each.overrides}
        missing = {method for each in chain for method, _ in each.virtuals - overrides}
        wanted = defaults.get(name, set())
        where = f"{classes[name].file}: {name}"
        found += [f"{where} does not override {method}; implement it (a read of a local store: in "
                  "library/embedded/store_db.h), forward it in library/db/forwarding_db.h, or add it to DEFAULTS in "
                  "tests/checks/override_check.py" for method in sorted(missing - wanted)]
        found += [f"{where}: remove {method} from its DEFAULTS" for method in sorted(wanted - missing)]
    return found


if __name__ == "__main__":
    ROOT = tree.root()
    tree.finish(problems(ROOT, DEFAULTS), len(tree.cplusplus(ROOT)))
