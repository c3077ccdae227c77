"""Collects the C++ library for installation: its archives and include/.

collect.py FOLDER --object=FILE:ARCHIVE... [--copy=FILE:SUBFOLDER]... HEADER...

FOLDER/include becomes PREFIX/include/strata. It gets the public headers, and the
older ones (strata.h, recipes/) with everything that they include. All include each
other by relative path, so a program's own base/status.h is never taken for ours.
"""
import argparse
import os
import pathlib
import re
import shutil
import subprocess

INCLUDE = re.compile(r'^(#include ")([^"]+)(")', re.MULTILINE)
PUBLIC = re.compile(r"^(include/)?strata/")


def installed(name: str) -> str:
    """The path below PREFIX/include/strata of a source file or an #include."""
    return PUBLIC.sub("", name)


def closure(headers: list[str]) -> dict[str, str]:
    """The text of these headers and of all that they include, by source path."""
    found: dict[str, str] = {}
    left = list(headers)
    while left:
        name = PUBLIC.sub("include/strata/", left.pop())
        if name not in found:
            found[name] = pathlib.Path(name).read_text(encoding="utf-8")
            left += [match[1] for match in INCLUDE.findall(found[name])]
    return found


def with_relative_includes(name: str, text: str) -> str:
    folder = os.path.dirname(name)
    return INCLUDE.sub(lambda match: match[1] + os.path.relpath(installed(match[2]), folder) + match[3], text)


def write_headers(folder: pathlib.Path, roots: list[str]) -> list[str]:
    """Returns the files that it read. An unchanged header keeps its modification time."""
    sources = closure(roots)
    for name, source in sources.items():
        header = folder / installed(name)
        text = with_relative_includes(installed(name), source)
        if not header.exists() or header.read_text(encoding="utf-8") != text:
            header.parent.mkdir(parents=True, exist_ok=True)
            header.write_text(text, encoding="utf-8")
    return list(sources)


def main() -> None:
    parser = argparse.ArgumentParser(fromfile_prefix_chars="@")
    parser.add_argument("folder", type=pathlib.Path)
    parser.add_argument("--object", action="append", dest="objects")
    parser.add_argument("--copy", action="append", dest="copies", default=[])
    parser.add_argument("headers", nargs="+")
    given = parser.parse_args()
    write_headers(given.folder / "include", given.headers)
    for file, subfolder in (copy.split(":") for copy in given.copies):
        (given.folder / subfolder).mkdir(parents=True, exist_ok=True)
        shutil.copy(file, given.folder / subfolder)
    archives: dict[str, list[str]] = {}
    for file, archive in (each.split(":") for each in given.objects):
        archives.setdefault(archive, []).append(file)
    for archive, files in archives.items():
        # q: objects with the same name do not replace each other. D: no timestamps.
        subprocess.run(["/usr/bin/ar", "qcsD", given.folder / archive, *files], check=True)


if __name__ == "__main__":
    main()
