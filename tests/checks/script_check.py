"""ESLint finds nothing in JavaScript, and ShellCheck nothing in shell scripts.

The files in scripts_older.txt are from before this check; that list only shrinks.
"""
import pathlib
import re

import python_check
import tree

NPM = tree.root() / "tools/third_party/npm"
ESLINT = [str(NPM / "node_modules/.bin/eslint"), "--config", str(NPM / "eslint.config.mjs")]
SHELLCHECK = ["shellcheck", "--format=gcc", "--external-sources", "--source-path=SCRIPTDIR"]
SHEBANG = re.compile(rb"#!.*\b(ba|da)?sh\b")


def is_javascript(name: str) -> bool:
    return name.endswith((".js", ".mjs", ".cjs"))


def is_shell(path: pathlib.Path) -> bool:
    with path.open("rb") as file:
        return path.suffix in (".sh", ".bash") or SHEBANG.match(file.readline(100)) is not None


def scripts(top: pathlib.Path) -> list[str]:
    return [name for name in tree.files(top) if is_javascript(name) or is_shell(top / name)]


def problems(top: pathlib.Path, older: set[str]) -> list[str]:
    names = scripts(top)
    new = [name for name in names if name not in older]
    gone = [f"{name}: gone: take it out of scripts_older.txt" for name in sorted(older - set(names))]
    return (gone + python_check.run(top, ESLINT, [name for name in new if is_javascript(name)])
            + python_check.run(top, SHELLCHECK, [name for name in new if not is_javascript(name)]))


if __name__ == "__main__":
    ROOT = tree.root()
    OLDER = python_check.older_ones(tree.read(ROOT, "tests/checks/scripts_older.txt"))
    tree.finish(problems(ROOT, OLDER), len(scripts(ROOT)))
