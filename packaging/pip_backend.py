"""The build backend (PEP 517) of pyproject.toml: builds the Python module with CMake and the system's libraries."""
import os
import pathlib
import shlex
import shutil
import subprocess
import sys
import tempfile

import make_wheel
from make_wheel import TOP

# Bazel's flags, with which the code is tested and measured.
RELEASE_FLAGS = "-O2 -DNDEBUG -fstack-protector -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=1"


def run(*command: str | pathlib.Path) -> None:
    if subprocess.run(command, check=False).returncode != 0:
        sys.exit(f"{shlex.join(map(str, command))} failed; its output is above")


def compile_module(folder: pathlib.Path, python: str, options: list[str]) -> None:
    """Builds in `folder`, and leaves there what make_wheel.pack takes."""
    if not shutil.which("cmake"):
        sys.exit("Strata's build needs CMake 4.4 or later; install it")
    run("cmake", "-S", TOP, "-B", folder, "-DSTRATA_PYTHON=ON", f"-DPython3_EXECUTABLE={python}",
        "-DCMAKE_BUILD_TYPE=Release", f"-DCMAKE_CXX_FLAGS_RELEASE={RELEASE_FLAGS}", *options)
    package = folder / "python/strata"
    shutil.rmtree(package, ignore_errors=True)
    shutil.copytree(TOP / "library/python/strata", package, ignore=shutil.ignore_patterns("__pycache__"))
    names = "c.h", "c_keep.h", "c_history.h", "c_many.h", "c_repair.h", "c_undo.h"
    headers = [TOP / "include/strata" / name for name in names]
    run(python, TOP / "library/python/generate_ffi.py", *headers, package / "_ffi.py")
    jobs = os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or str(len(os.sched_getaffinity(0)))
    run("cmake", "--build", folder, "--parallel", jobs)
    shutil.copy(folder / "_core.abi3.so", package)


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        compile_module(folder, sys.executable, shlex.split(os.environ.get("CMAKE_ARGS", "")))
        return make_wheel.pack_for_this_system(pathlib.Path(wheel_directory), folder).name


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    """Archives the last commit."""
    stem = f"strata-{make_wheel.version()}"
    with tempfile.TemporaryDirectory() as folder:
        info = pathlib.Path(folder, "PKG-INFO")
        info.write_text(make_wheel.metadata([]), encoding="utf-8")
        run("git", "-C", TOP, "archive", f"--prefix={stem}/", f"--add-file={info}",
            f"--output={os.path.abspath(sdist_directory)}/{stem}.tar.gz", "HEAD")
    return f"{stem}.tar.gz"
