"""Generates cffi's declarations from the C header: generate_ffi.py c.h _ffi.py

The result needs neither a compiler nor cffi's parser when it is imported.
"""
import pathlib
import re
import sys

import cffi  # type: ignore


def main(header: pathlib.Path, output: str) -> None:
    text = header.read_text(encoding="utf-8")
    text = re.sub(r"^#ifdef __cplusplus$.*?^#endif$", "", text, flags=re.MULTILINE | re.DOTALL)
    ffi = cffi.FFI()
    ffi.cdef(re.sub(r"^#.*$", "", text, flags=re.MULTILINE))
    ffi.set_source("strata._ffi", None)
    ffi.emit_python_code(output)


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), sys.argv[2])
