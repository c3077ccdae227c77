"""Makes the Python wheel, with the shared library inside: make_wheel.py OUT_DIR LIBRARY

LIBRARY is the folder that //packaging:libstrata makes.

The platform tag is linux_ARCH, not manylinux: the library uses the build system's
glibc and OpenSSL. The metadata lists these requirements, read from the library itself.
"""
import base64
import hashlib
import pathlib
import re
import subprocess
import sys
import sysconfig
import tempfile
import zipfile

SONAME = "libstrata-c.so.1"
# The Debian packages whose code is linked into the library (bindings/c/BUILD.bazel).
LINKED_IN = ("libprotobuf-dev", "libleveldb-dev", "libsnappy-dev", "libnghttp2-dev", "libc-ares-dev", "libzstd-dev")


def stripped(library: pathlib.Path) -> bytes:
    with tempfile.TemporaryDirectory() as folder:
        copy = pathlib.Path(folder, SONAME)
        subprocess.run(["strip", "--strip-unneeded", "-o", copy, library], check=True)
        return copy.read_bytes()


def requirements(library: pathlib.Path) -> list[str]:
    """The system libraries that it loads, and the oldest glibc that has its symbols."""
    text = subprocess.run(["readelf", "--dynamic", "--version-info", library], env={"PATH": "/usr/bin:/bin"},
                          check=True, stdout=subprocess.PIPE, text=True).stdout
    glibc = max(int(minor) for minor in re.findall(r"Name: GLIBC_2\.(\d+)", text))
    return [f"glibc (>=2.{glibc})", *re.findall(r"\(NEEDED\).*\[(.*)\]", text)]


def metadata(version: str, library: pathlib.Path) -> str:
    return "".join(f"{line}\n" for line in [
        "Metadata-Version: 2.1",
        "Name: strata",
        f"Version: {version}",
        "Summary: Embedded key-value store with history, watches and leases, and an etcd client",
        "License: Apache-2.0",
        "Classifier: Typing :: Typed",
        "Requires-Python: >=3.10",
        "Requires-Dist: cffi (>=1.15)",
        *(f"Requires-External: {name}" for name in requirements(library))])


def record_line(name: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
    return f"{name},sha256={digest},{len(content)}\n"


def main(out: pathlib.Path, folder: pathlib.Path) -> None:
    version, = re.findall(r'kVersion\[\] = "(.*)"', (folder / "include/version.h").read_text(encoding="utf-8"))
    tag = "cp310-abi3-" + sysconfig.get_platform().replace("-", "_")
    info = f"strata-{version}.dist-info"
    files = {f"strata/{path.name}": path.read_bytes() for path in sorted((folder / "python/strata").iterdir())}
    files[f"strata/{SONAME}"] = stripped(folder / SONAME)
    files[f"{info}/licenses/LICENSE"] = (pathlib.Path(__file__).absolute().parents[1] / "LICENSE").read_bytes()
    for package in LINKED_IN:
        files[f"{info}/licenses/{package}"] = pathlib.Path("/usr/share/doc", package, "copyright").read_bytes()
    files[f"{info}/METADATA"] = metadata(version, folder / SONAME).encode()
    files[f"{info}/WHEEL"] = f"Wheel-Version: 1.0\nGenerator: strata\nRoot-Is-Purelib: false\nTag: {tag}\n".encode()
    record = "".join(record_line(name, content) for name, content in files.items())
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()

    out.mkdir(parents=True, exist_ok=True)
    path = out / f"strata-{version}-{tag}.whl"
    with zipfile.ZipFile(path, "w") as wheel:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name)  # a fixed date, so that the wheel is reproducible
            entry.external_attr = 0o100644 << 16
            wheel.writestr(entry, content, zipfile.ZIP_DEFLATED)
    print(path)


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2]))
