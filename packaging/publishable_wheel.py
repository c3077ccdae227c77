"""Copies a wheel under the name strata-kv: publishable_wheel.py WHEEL

An unrelated project owns the name strata in the package index. The module is still imported as strata.
"""
import pathlib
import sys
import zipfile

import make_wheel


def copy(path: pathlib.Path) -> pathlib.Path:
    old, new = (f"{name}-{make_wheel.version()}.dist-info/" for name in ("strata", "strata_kv"))
    with zipfile.ZipFile(path) as wheel:
        files = {name.replace(old, new): wheel.read(name) for name in wheel.namelist() if name != old + "RECORD"}
    files[new + "METADATA"] = files[new + "METADATA"].replace(b"\nName: strata\n", b"\nName: strata-kv\n")
    return make_wheel.write(path.parent, "strata_kv", path.stem.split("-", 2)[2], files)


if __name__ == "__main__":
    print(copy(pathlib.Path(sys.argv[1])))
