"""Collects the C++ library for installation: its archives and include/.

collect.py FOLDER --object=FILE:ARCHIVE... [--copy=FILE:SUBFOLDER]... HEADER...

FOLDER/include becomes PREFIX/include/strata. The headers there include each other by
relative path, so that two installations are never mixed.
"""
import argparse
import pathlib
import shutil
import subprocess


def write_headers(folder: pathlib.Path, headers: list[pathlib.Path]) -> None:
    """An unchanged header keeps its modification time."""
    folder.mkdir(parents=True, exist_ok=True)
    for header in headers:
        copy = folder / header.name
        text = header.read_text(encoding="utf-8").replace('#include "strata/', '#include "')
        if not copy.exists() or copy.read_text(encoding="utf-8") != text:
            copy.write_text(text, encoding="utf-8")


def main() -> None:
    parser = argparse.ArgumentParser(fromfile_prefix_chars="@")
    parser.add_argument("folder", type=pathlib.Path)
    parser.add_argument("--object", action="append", dest="objects")
    parser.add_argument("--copy", action="append", dest="copies", default=[])
    parser.add_argument("headers", nargs="+", type=pathlib.Path)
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
