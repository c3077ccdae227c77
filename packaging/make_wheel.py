"""Packs the Python wheel, with the shared library inside: make_wheel.py OUT_DIR LIBRARY

LIBRARY is the folder that //packaging:libstrata makes. Such a wheel uses the build system's glibc and OpenSSL,
so its platform tag is linux_ARCH. manylinux.py builds the portable one.
"""
import base64
import hashlib
import os
import pathlib
import re
import subprocess
import sys
import sysconfig
import tempfile
import zipfile

TOP = pathlib.Path(__file__).absolute().parents[1]
SONAME = "libstrata-c.so.1"
# The Debian packages whose code is in the library (library/c/BUILD.bazel), as patterns.
LINKED_IN = ("libprotobuf-dev", "libleveldb-dev", "libsnappy-dev", "libnghttp2-dev", "libc-ares-dev", "libzstd-dev",
             "libboost1.*-dev", "nlohmann-json3-dev", "libstdc++6")


def version() -> str:
    found, = re.findall(r'kVersion\[\] = "(.*)"', (TOP / "include/strata/version.h").read_text(encoding="utf-8"))
    return str(found)


def stripped(library: pathlib.Path) -> bytes:
    with tempfile.TemporaryDirectory() as folder:
        copy = pathlib.Path(folder, SONAME)
        subprocess.run(["strip", "--strip-unneeded", "-o", copy, library], check=True)
        return copy.read_bytes()


def requirements(library: pathlib.Path) -> list[str]:
    """The system libraries that it loads, and the oldest glibc that has its symbols."""
    text = subprocess.run(["readelf", "--dynamic", "--version-info", library], env={**os.environ, "LC_ALL": "C"},
                          check=True, stdout=subprocess.PIPE, text=True).stdout
    glibc = max(int(minor) for minor in re.findall(r"Name: GLIBC_2\.(\d+)", text))
    return [f"glibc (>=2.{glibc})", *re.findall(r"\(NEEDED\).*\[(.*)\]", text)]


def metadata(external: list[str]) -> str:
    return "".join(f"{line}\n" for line in [
        "Metadata-Version: 2.1",
        "Name: strata",
        f"Version: {version()}",
        "Summary: Embedded key-value store with history, watches and leases, and an etcd client",
        "License: Apache-2.0",
        "Classifier: Typing :: Typed",
        "Requires-Python: >=3.10",
        "Requires-Dist: cffi (>=1.15)",
        *(f"Requires-External: {name}" for name in external)])


def record_line(name: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
    return f"{name},sha256={digest},{len(content)}\n"


def pack(out: pathlib.Path, folder: pathlib.Path, platform: str, licenses: dict[str, pathlib.Path],
         external: list[str]) -> pathlib.Path:
    """`folder` has the library and python/strata. `external` is what they need from the system."""
    tag = f"cp310-abi3-{platform}"
    info = f"strata-{version()}.dist-info"
    files = {f"strata/{path.name}": stripped(path) if ".so" in path.suffixes else path.read_bytes()
             for path in [*sorted((folder / "python/strata").iterdir()), folder / SONAME]}
    for name, path in sorted({"LICENSE": TOP / "LICENSE", **licenses}.items()):
        files[f"{info}/licenses/{name}"] = path.read_bytes()
    files[f"{info}/METADATA"] = metadata(external).encode()
    files[f"{info}/WHEEL"] = f"Wheel-Version: 1.0\nGenerator: strata\nRoot-Is-Purelib: false\nTag: {tag}\n".encode()
    return write(out, "strata", tag, files)


def write(out: pathlib.Path, distribution: str, tag: str, files: dict[str, bytes]) -> pathlib.Path:
    """Adds the list of the files."""
    info = f"{distribution}-{version()}.dist-info"
    record = "".join(record_line(name, content) for name, content in files.items())
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()

    out.mkdir(parents=True, exist_ok=True)
    path = out / f"{distribution}-{version()}-{tag}.whl"
    with zipfile.ZipFile(path, "w") as wheel:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name)  # a fixed date, so that the wheel is reproducible
            entry.external_attr = 0o100644 << 16
            wheel.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return path


def pack_for_this_system(out: pathlib.Path, folder: pathlib.Path) -> pathlib.Path:
    licenses = {path.parent.name: path for package in LINKED_IN
                for path in pathlib.Path("/usr/share/doc").glob(f"{package}/copyright")}
    return pack(out, folder, sysconfig.get_platform().replace("-", "_"), licenses, requirements(folder / SONAME))


if __name__ == "__main__":
    print(pack_for_this_system(pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2])))
