"""Translates the libraries' Bazel targets for CMakeLists.txt: cmake_targets.py FOLDER

Runs at the repository's top. Writes FOLDER/targets.cmake, which calls the functions of rules.cmake, and
FOLDER/include, with the headers as they are installed.
"""
import pathlib
import sys
from collections.abc import Iterable

import collect
from build_files import Rule, Workspace

# The targets of StrataConfig.cmake.
EMBEDDED = ["//:strata", "//recipes"]
LIBRARIES = {
    "strata": EMBEDDED,
    "client": ["//:strata_client", "//recipes"],
    "member": [*EMBEDDED, "//:strata_member"],
    "postgres": [*EMBEDDED, "//plugins/postgres"],
    "raft": ["//:strata_raft"],
    "wal": ["//:strata_wal"],
    "c": ["//library/c"],
}
SYSTEM = "//tools/third_party/system:"
SOURCE_COMMIT = "//base:source_commit_gen"


def target(rule: Rule) -> str:
    return f"strata.{rule.package.replace('/', '.')}.{rule.name}"


def needs(rules: list[Rule]) -> list[str]:
    """The system libraries that these rules use, as dependencies.cmake names them."""
    names = {label.removeprefix(SYSTEM) for rule in rules for label in rule.labels("deps") if label.startswith(SYSTEM)}
    names |= {"protobuf" for rule in rules if rule.kind == "cc_proto_gen"}
    names |= {"pq_headers" for rule in rules if rule.package == "plugins/postgres"}
    return sorted(names)


class Translator:

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        self.workspace = Workspace()
        self.lines: list[str] = []

    def call(self, function: str, *arguments: object, **lists: Iterable[object]) -> None:
        words = [*arguments, *(word for key, values in lists.items() for word in (key, *values))]
        self.lines.append(f"{function}({' '.join(f'[=[{word}]=]' for word in words)})\n")

    def closure(self, roots: Iterable[Rule]) -> list[Rule]:
        found = list(roots)
        for rule in found:
            for label in rule.labels("deps"):
                if not label.startswith(SYSTEM) and self.workspace.rule(label) not in found:
                    found.append(self.workspace.rule(label))
        return found

    def sources(self, rule: Rule) -> list[str]:
        """Returns the files to compile, and declares the commands that generate them."""
        output = f"{self.folder}/{target(rule)}.cc"
        if rule.kind == "cc_proto_gen":
            stems = [f"{self.folder}/messages/strata/{file.removesuffix('.proto')}" for file in rule.files("srcs")]
            self.call("_strata_protoc", f"{target(rule)}.generate", rule.package, INPUTS=rule.files("srcs"),
                      OUTPUTS=[stem + suffix for stem in stems for suffix in (".pb.cc", ".pb.h")])
            return [stem + ".pb.cc" for stem in stems]
        if rule.kind == "embed":
            self.call("_strata_generate", output, "embed.py", ARGUMENTS=[rule.attributes["function"]],
                      INPUTS=rule.files("srcs"))
        elif rule.kind == "kubernetes_schema":
            self.call("_strata_generate", output, "kubernetes_schema.py",
                      INPUTS=self.workspace.rule(rule.attributes["types"]).files("srcs"))
        elif rule.labels("srcs") == [SOURCE_COMMIT]:
            self.call("_strata_source_commit", f"{target(rule)}.generate", output)
        elif (rule.kind != "cc_library" or {"copts", "defines", "local_defines"} & rule.attributes.keys()
              or not all(pathlib.Path(file).exists() for file in rule.files("srcs"))):
            sys.exit(f"{sys.argv[0]} cannot translate //{rule.package}:{rule.name}: "
                     "it has an unknown rule, its own flags, or a source that is not a file")
        elif len(files := rule.files("srcs", ".cc")) < 2:
            return files
        else:
            self.call("_strata_generate", output, "unit.py", INPUTS=files)
        return [output]

    def objects(self, rule: Rule) -> bool:
        """Declares the rule's object library, unless it has only headers."""
        if not (sources := self.sources(rule)):
            return False
        below = self.closure([rule])
        generators = [each for each in below if each.kind == "cc_proto_gen"]
        header = "protobuf" if generators else "standard"
        if SOURCE_COMMIT in rule.labels("srcs"):
            generators.append(rule)
        self.call("_strata_objects", target(rule), SOURCES=sources, NEEDS=needs(below),
                  PRECOMPILED=[f"strata.{header}"], AFTER=[f"{target(each)}.generate" for each in generators])
        return True

    def libraries(self) -> None:
        for name in ("standard", "protobuf"):
            system = [name] if name == "protobuf" else []
            headers = self.workspace.rule(f"//tools/build:{name}").attributes["includes"]
            self.call("_strata_precompiled", f"strata.{name}", HEADERS=[f"<{each}>" for each in headers], NEEDS=system)
        compiled: dict[Rule, bool] = {}
        for name, roots in LIBRARIES.items():
            rules = self.closure(map(self.workspace.rule, roots))
            compiled |= {rule: self.objects(rule) for rule in rules if rule not in compiled}
            self.call("_strata_library", name, OBJECTS=[target(rule) for rule in rules if compiled[rule]],
                      NEEDS=needs(rules))
        core = self.workspace.rule("//library/python:strata/_core.abi3.so")
        self.call("_strata_python_extension", SOURCES=core.files("srcs", ".cc"), OPTIONS=core.attributes["copts"])

    def write(self) -> None:
        self.libraries()
        headers = sorted(pathlib.Path("include/strata").glob("*.h"))
        collect.write_headers(self.folder / "include/strata", headers)
        # CMake runs this script again when one of its inputs changes.
        packages = self.workspace.packages.values()
        self.call("set_property", "DIRECTORY", "APPEND", "PROPERTY", "CMAKE_CONFIGURE_DEPENDS", *headers,
                  *(package.file for package in packages), *pathlib.Path(__file__).parent.glob("*.py"))
        self.call("file", "GLOB", "unused", "CONFIGURE_DEPENDS",
                  *(pattern for package in packages for pattern in package.patterns))
        (self.folder / "targets.cmake").write_text("".join(self.lines), encoding="utf-8")


if __name__ == "__main__":
    Translator(pathlib.Path(sys.argv[1])).write()
