"""Builds the manylinux wheel: manylinux.py OUT_DIR WORK_DIR

Needs micromamba and apt, but not root. WORK_DIR keeps the toolchain and the objects for the next build.
"""
import json
import os
import pathlib
import platform
import re
import shutil
import subprocess
import sys

import make_wheel
from pip_backend import compile_module, run

MACHINE = platform.machine()
CONDA_PLATFORM, DEBIAN_ARCHITECTURE = {"x86_64": ("linux-64", "amd64"), "aarch64": ("linux-aarch64", "arm64")}[MACHINE]
GLIBC_MINOR = 28
TAG = f"manylinux_2_{GLIBC_MINOR}_{MACHINE}"

# The oldest supported Python, so that the extension and cffi's declarations load in all.
CONDA_TOOLS = [f"gxx_impl_{CONDA_PLATFORM}=16.2.0", f"sysroot_{CONDA_PLATFORM}=2.{GLIBC_MINOR}", "cmake=4.4",
               "ninja=1", "python=3.10", "cffi=1.17.1", "auditwheel=6.6.0"]
CONDA_CONTAINED = ["libopenssl-static=3.6.4", "libnghttp2-static=1.68.1", "c-ares-static=1.34.6", "zstd-static=1.5.7",
                   "zlib=1.3.2", "libboost-headers=1.91.0", "nlohmann_json=3.12.0"]
# conda-forge has Snappy, libcrypt and protobuf's Abseil only as shared libraries, which would export their symbols.
# So these are Debian 12's archives. The link fails if one calls a function that glibc 2.28 lacks.
DEBIAN_CONTAINED = ["libprotobuf-dev", "libleveldb-dev", "libsnappy-dev", "libcrypt-dev"]
DEBIAN_TOOLS = ["protobuf-compiler", "libprotoc32", "libprotobuf32", "libcrypt1", "libpq-dev"]


def install_toolchain(work: pathlib.Path) -> None:
    stamp = work / "packages"
    # conda's programs and CMake's cache hold the folder's path, so neither works after a move.
    wanted = " ".join([str(work), *CONDA_TOOLS, *CONDA_CONTAINED, *DEBIAN_TOOLS, *DEBIAN_CONTAINED])
    if stamp.exists() and stamp.read_text(encoding="utf-8") == wanted:
        return
    print(f"Installing the wheel's toolchain in {work}", flush=True)
    stamp.unlink(missing_ok=True)
    for name in ("conda", "debian", "licenses", "build"):
        shutil.rmtree(work / name, ignore_errors=True)
    run("micromamba", "create", "--yes", "--quiet", "--no-pyc", "--prefix", work / "conda", "--override-channels",
        "--channel", "conda-forge", *CONDA_TOOLS, *CONDA_CONTAINED)
    run(make_wheel.TOP / "tools/unpack_debs", work / "debian", "bookworm", DEBIAN_ARCHITECTURE,
        *DEBIAN_TOOLS, *DEBIAN_CONTAINED)
    # The compiler would make the wheel search this folder for libraries, on every machine.
    specs, = work.glob("conda/lib/gcc/*/*/specs")
    specs.write_text(specs.read_text(encoding="utf-8").replace("-rpath ", "-rpath-link "), encoding="utf-8")
    # conda's licenses are only in its package cache, which may be gone by the next build.
    for package in (pin.replace("=", "-") for pin in CONDA_CONTAINED):
        record, = work.glob(f"conda/conda-meta/{package}-*.json")
        cached = json.loads(record.read_bytes())["extracted_package_dir"]
        shutil.copytree(pathlib.Path(cached, "info/licenses"), work / "licenses" / package)
    for package in DEBIAN_CONTAINED:
        shutil.copy(work / "debian/usr/share/doc" / package / "copyright", work / "licenses" / package)
    shutil.copytree(work / "conda/share/licenses/libstdc++", work / "licenses/libstdc++")
    for name in ("GPL-3", "LGPL-2.1"):  # those of libstdc++ and libcrypt refer to them
        shutil.copy(f"/usr/share/common-licenses/{name}", work / "licenses")
    stamp.write_text(wanted, encoding="utf-8")


def audit(wheel: pathlib.Path) -> None:
    report = subprocess.run(["auditwheel", "show", wheel], stdout=subprocess.PIPE, text=True, check=False).stdout
    oldest = re.search(r'following platform tag: "manylinux_2_(\d+)_', " ".join(report.split()))
    if not oldest or int(oldest[1]) > GLIBC_MINOR:
        wheel.unlink()
        sys.exit(f"{report}\nauditwheel does not confirm the tag {TAG}, so the wheel was deleted")


def main(out: pathlib.Path, work: pathlib.Path) -> None:
    install_toolchain(work)
    conda, debian = work / "conda", work / "debian/usr"
    debian_libraries = f"{debian}/lib/{MACHINE}-linux-gnu"
    os.environ.update(PATH=f"{conda}/bin:{os.environ['PATH']}",
                      LD_LIBRARY_PATH=debian_libraries,  # for protoc
                      CXX=f"{MACHINE}-conda-linux-gnu-g++",
                      CXXFLAGS=f"-ffile-prefix-map={make_wheel.TOP}/= -ffile-prefix-map={work}/=",
                      LDFLAGS="-Wl,-z,relro,-z,now")
    compile_module(work / "build", f"{conda}/bin/python", [
        "-GNinja", "-DSTRATA_SELF_CONTAINED=ON", "-DCMAKE_SKIP_RPATH=ON", f"-DCMAKE_PREFIX_PATH={debian};{conda}",
        f"-DCMAKE_LIBRARY_PATH={debian_libraries}", f"-DCMAKE_FIND_ROOT_PATH={work}",
        f"-DSTRATA_CRYPT_LIBRARY={debian_libraries}/libcrypt.a",
        *(f"-DCMAKE_FIND_ROOT_PATH_MODE_{kind}=ONLY" for kind in ("INCLUDE", "LIBRARY", "PACKAGE"))])
    licenses = {str(path.relative_to(work / "licenses")): path for path in work.glob("licenses/**/*") if path.is_file()}
    wheel = make_wheel.pack(out, work / "build", TAG, licenses, [])
    audit(wheel)
    print(wheel)


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2]).resolve())
