"""Writes the descriptors of Kubernetes' kinds as C++: kubernetes_schema.py OUT [FILE...]

An API package's generated.proto has the fields' numbers and types. Only its Go files name the group, and say in
their tags how a field appears in JSON. extras/readable/schema.h describes the output.
"""
import pathlib
import re
import sys
from collections.abc import Iterator
from typing import NamedTuple

# The types that the decoder knows by name.
SCALARS = {"string", "bytes", "bool", "int32", "int64"}
SPECIAL = {"Time", "MicroTime", "Quantity", "IntOrString", "RawExtension", "FieldsV1", "ExtraValue"}
# Kinds that later releases store as v1, with the fields of v1beta1.
PROMOTED = ["networking.k8s.io/v1.IPAddress", "networking.k8s.io/v1.ServiceCIDR"]

MESSAGE = re.compile(r"^message (\w+) \{$(.*?)^\}", re.M | re.S)
FIELD = re.compile(r"^  (optional|repeated|map)(?:<string,)? ([\w.]+)>? \w+ = (\d+);", re.M)
STRUCT = re.compile(r"^type (\w+) struct \{$(.*?)^\}", re.M | re.S)
MEMBER = re.compile(r'^\t(?:\w+ +)?([^\s/]+) +`(?=.*json:"([^"]*)")(?=.*protobuf:"\w+,(\d+))', re.M)

SOURCE = '''// Derived from k8s.io/api and k8s.io/apimachinery.
// Copyright The Kubernetes Authors. Licensed under the Apache License, Version 2.0.
#include <string_view>

namespace strata::readable {
std::string_view GeneratedSchema() { return R"(%s)"; }
}  // namespace strata::readable
'''


class Field(NamedTuple):
    number: str
    name: str
    shape: str
    empty: str
    type: str


class Package:
    def __init__(self, folder: pathlib.Path) -> None:
        self.proto = (folder / "generated.proto").read_text(encoding="utf-8")
        go = "".join(file.read_text(encoding="utf-8") for file in sorted(folder.glob("*.go")))
        self.name = re.findall(r"^package (\S+);", self.proto, re.M)[0]
        group = re.findall(r'GroupName = "(.*)"', go)[0]
        self.api_version = f"{group}/{folder.name}".lstrip("/")
        self.structs = dict(STRUCT.findall(go))
        # `type MatchCondition v1.MatchCondition` has the tags of another version.
        for name, version, original in re.findall(r"^type (\w+) (v\w+)\.(\w+)$", go, re.M):
            self.structs[name] = Package(folder.parent / version).structs.get(original, "")

    def fields(self, message: str, body: str, versions: dict[str, str]) -> Iterator[Field]:
        members = {number: (go_type, tag) for go_type, tag, number in MEMBER.findall(self.structs.get(message, ""))}
        for shape, full_type, number in FIELD.findall(body):
            go_type, tag = members[number]
            name, *options = tag.split(",")
            package, _, kind = full_type.lstrip(".").rpartition(".")
            nullable = shape != "optional" or go_type[0] in "*["
            if "omitempty" not in options:
                empty = "null" if nullable else "shown"
            # Kubernetes 1.34 no longer prints a template's `creationTimestamp: null`.
            elif (kind in SCALARS and shape == "optional" and go_type[0] != "*") or name == "creationTimestamp":
                empty = "omitted"
            else:
                empty = "shown"
            if kind not in SCALARS | SPECIAL:
                kind = f"{versions[package or self.name]}.{kind}"
            yield Field(number, name or "-", shape if name else "inline", empty, kind)


def schema(packages: list[Package]) -> Iterator[str]:
    """The lines for the kinds that can be stored, and for the messages in them."""
    versions = {package.name: package.api_version for package in packages}
    messages = {f"{package.api_version}.{name}": (package, name, body)
                for package in packages for name, body in MESSAGE.findall(package.proto)}
    for name in PROMOTED:
        if beta := messages.get(name.replace("/v1.", "/v1beta1.")):
            messages.setdefault(name, beta)
    wanted = [name for name, (_, _, body) in messages.items() if ".ObjectMeta metadata = " in body]
    for name in wanted:
        package, message, body = messages[name]
        yield name
        for field in package.fields(message, body, versions):
            yield " ".join(field)
            if field.type in messages and field.type not in wanted:
                wanted.append(field.type)


def main() -> None:
    out, *files = map(pathlib.Path, sys.argv[1:])
    packages = [Package(folder) for folder in sorted({file.parent for file in files})]
    out.write_text(SOURCE % "".join(line + "\n" for line in schema(packages)), encoding="ascii")


if __name__ == "__main__":
    main()
