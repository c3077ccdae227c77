"""Generates cffi's declarations from the C headers: generate_ffi.py HEADER... _ffi.py

The result needs neither a compiler nor cffi's parser when it is imported.
"""
import pathlib
import re
import sys

import cffi  # type: ignore


def main(headers: list[str], output: str) -> None:
    text = "".join(pathlib.Path(header).read_text(encoding="utf-8") for header in headers)
    text = re.sub(r"^#ifdef __cplusplus$.*?^#endif$", "", text, flags=re.MULTILINE | re.DOTALL)
    ffi = cffi.FFI()
    ffi.cdef(re.sub(r"^#.*$", "", text, flags=re.MULTILINE))
    ffi.set_source("strata._ffi", None)
    ffi.emit_python_code(output)


if __name__ == "__main__":
    main(sys.argv[1:-1], sys.argv[-1])
