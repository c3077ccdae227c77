"""Finds the shared libraries and the licenses that go into the image with its programs.

The libraries of this machine's architecture are the installed ones, with the C++ runtime of the programs' compiler.
Those of another are in tools/third_party/ARCHITECTURE/image, where tools/arm64_libraries unpacks them.
"""
import pathlib
import platform
import re
import subprocess
import sys
from collections.abc import Iterable

import make_wheel

HERE = pathlib.Path(__file__).absolute().parent
_ROWS = re.findall(r"^[a-z].*", (HERE / "image_packages.txt").read_text(encoding="utf-8"), re.MULTILINE)
_COLUMN = 0 if platform.freedesktop_os_release().get("VERSION_CODENAME") == "bookworm" else -1
PACKAGES = [name for row in _ROWS if (name := row.split()[_COLUMN]) != "-"]
# Compiled into the programs.
HEADER_PACKAGES = ["libboost-dev", "libfmt-dev", "libspdlog-dev", "nlohmann-json3-dev"]
TRIPLETS = {"amd64": "x86_64-linux-gnu", "arm64": "aarch64-linux-gnu"}
# The programs load it at run time, so their headers do not name it.
LIBPQ = "libpq.so.5"


def _output(*command: str | pathlib.Path) -> str:
    return subprocess.run(command, env={"PATH": "/usr/bin:/bin"}, check=True, stdout=subprocess.PIPE, text=True).stdout


def _headers(file: pathlib.Path) -> str:
    return _output("readelf", "--program-headers", "--dynamic", file)


def _needed(file: pathlib.Path) -> list[str]:
    return re.findall(r"\(NEEDED\).*\[(.*)\]", _headers(file))


def _available(architecture: str) -> dict[str, pathlib.Path]:
    """The libraries of PACKAGES, by name."""
    files: Iterable[pathlib.Path]
    if architecture == _output("dpkg", "--print-architecture").strip():
        listed = _output("dpkg", "--listfiles", *(f"{package}:{architecture}" for package in PACKAGES))
        files = map(pathlib.Path, listed.splitlines())
    else:
        # In the source tree, also if this file is a link in a test's runfiles.
        root = pathlib.Path(__file__).resolve().parents[1] / "tools/third_party" / architecture / "image"
        if not root.is_dir():
            sys.exit(f"the image's libraries for {architecture} are missing; run tools/setup {architecture}")
        files = root.rglob("*.so*")
    return {file.name: file for file in files if file.parent.name == TRIPLETS[architecture]}


def libraries(architecture: str, programs: list[pathlib.Path]) -> dict[str, bytes]:
    """The dynamic loader, libpq and every library that they or the programs link, by path in the image."""
    loaders = {path for program in programs for path in re.findall(r"interpreter: /(.*)\]", _headers(program))}
    if not loaders:  # only static programs
        return {}
    available = _available(architecture)
    runtimes = {pathlib.Path(path) for program in programs for path in _output(HERE / "cxx_runtime", program).split()}
    available |= {"libstdc++.so.6": runtime for runtime in runtimes}
    places = {pathlib.PurePath(path).name: path for path in loaders}
    found: dict[str, bytes] = {}
    left = [LIBPQ, *places, *(name for program in programs for name in _needed(program))]
    while left:
        name = left.pop()
        place = places.get(name, f"usr/lib/{TRIPLETS[architecture]}/{name}")
        if name not in available:
            sys.exit(f"the image for {architecture} needs {name}; add its package to packaging/image_packages.txt")
        if place not in found:
            file = available[name]
            found[place] = make_wheel.stripped(file) if file in runtimes else file.read_bytes()
            left += _needed(file)
    return found


def licenses() -> dict[str, bytes]:
    """By path in the image. They are the same for every architecture."""
    files = {f"usr/share/doc/{package}/copyright" for package in PACKAGES + HEADER_PACKAGES}
    return {"usr/share/doc/strata/LICENSE": (HERE.parent / "LICENSE").read_bytes(),
            **{name: pathlib.Path("/", name).read_bytes() for name in files},
            # Debian's copyright files refer to these.
            **{str(path)[1:]: path.read_bytes() for path in pathlib.Path("/usr/share/common-licenses").iterdir()}}
