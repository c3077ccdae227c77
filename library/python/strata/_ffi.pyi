# The module itself is generated from <strata/c.h>, by generate_ffi.py.
from typing import Any

ffi: Any
