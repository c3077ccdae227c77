"""Reads BUILD.bazel files without Bazel. Paths are relative to the working directory, the repository's top.

Their language is nearly Python, so they are executed. `load` is ignored, and a call of a rule or macro only
records its arguments. tests/releases/packages/cmake_test.py compares the result with Bazel's.
"""
import builtins
import dataclasses
import pathlib
from collections.abc import Iterable
from typing import Any


def full_label(label: str, package: str = "") -> str:
    if not label.startswith("//"):
        return f"//{package}:{label.removeprefix(':')}"
    return label if ":" in label else f"{label}:{label.rpartition('/')[2]}"


@dataclasses.dataclass(eq=False)
class Rule:
    kind: str
    package: str
    name: str
    attributes: dict[str, Any]

    def labels(self, attribute: str) -> list[str]:
        return [full_label(label, self.package) for label in self.attributes.get(attribute, [])]

    def files(self, attribute: str, suffix: str = "") -> list[str]:
        return [label.replace(":", "/").lstrip("/") for label in self.labels(attribute) if label.endswith(suffix)]


class Package(dict[str, Any]):
    """The global names of one BUILD.bazel file. An unknown name is a rule."""

    def __init__(self, path: str) -> None:
        super().__init__(vars(builtins), glob=self.glob, select=lambda choices: choices["//conditions:default"])
        self.path = path
        self.file = pathlib.Path(path, "BUILD.bazel")
        self.rules: dict[str, Rule] = {}
        self.patterns: list[str] = []
        exec(compile(self.file.read_text(encoding="utf-8"), self.file, "exec"), self)

    def __missing__(self, kind: str) -> Any:
        def declare(*_: Any, name: str = "", **attributes: Any) -> None:
            if kind == "cc_library" and "files" in attributes:
                attributes |= {"srcs": self.sources(attributes["files"], attributes.get("exclude", []))}
            self.rules[name] = Rule(kind, self.path, name, attributes)
        return declare

    def sources(self, files: list[str], exclude: list[str]) -> list[str]:
        """The .cc files that these attributes of tools/build/cc.bzl select."""
        included, excluded = ([name.removesuffix(".cc") + ".cc" for name in names] for names in (files, exclude))
        return self.glob(included, [*excluded, "**/*_test.cc"])

    def glob(self, include: list[str], exclude: Iterable[str] = (), **_: Any) -> list[str]:
        folder = self.file.parent
        self.patterns += [str(folder / pattern) for pattern in include]
        included, excluded = ({path for pattern in patterns for path in folder.glob(pattern) if path.is_file()}
                              for patterns in (include, exclude))
        return sorted(str(path.relative_to(folder)) for path in included - excluded)


class Workspace:
    """Reads each package when it is first needed."""

    def __init__(self) -> None:
        self.packages: dict[str, Package] = {}

    def rule(self, label: str) -> Rule:
        path, name = full_label(label).removeprefix("//").split(":")
        if path not in self.packages:
            self.packages[path] = Package(path)
        return self.packages[path].rules[name]
