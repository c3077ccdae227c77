"""Makes C++ of files, for a program that has them inside it.

    embed.py OUT FUNCTION FILE...

OUT defines `std::span<const EmbeddedFile> FUNCTION()` of rpc/http/embedded.h.
FUNCTION includes its namespace. A file's tag changes with its bytes.
"""
import hashlib
import pathlib
import sys

_HEAD = '''#include <array>

#include "rpc/http/embedded.h"

using namespace std::string_view_literals;

namespace %(namespace)s {
namespace {

constexpr std::array<rpc::EmbeddedFile, %(count)d> kFiles = {{
'''
_TAIL = '''}};

}  // namespace

std::span<const rpc::EmbeddedFile> %(function)s() { return kFiles; }

}  // namespace %(namespace)s
'''
_PLAIN = set(range(0x20, 0x7F)) - set(b'"\\?')


def literal(data: bytes) -> str:
    """A string literal, a line of it for each of the file's. Other bytes are in
    octal, which takes three digits and no more."""
    lines = data.splitlines(keepends=True) or [b""]
    return "\n".join('     "' + "".join(chr(byte) if byte in _PLAIN else f"\\{byte:03o}" for byte in line) + '"'
                     for line in lines) + "sv"


def entry(path: pathlib.Path) -> str:
    data = path.read_bytes()
    tag = hashlib.sha256(data).hexdigest()[:16]
    return f'    {{"{path.name}"sv, "{tag}"sv,\n{literal(data)}}},\n'


def main() -> None:
    out, function, *names = sys.argv[1:]
    files = sorted(map(pathlib.Path, names), key=lambda path: path.name)
    namespace, _, name = function.rpartition("::")
    fields = {"namespace": namespace, "function": name, "count": len(files)}
    text = _HEAD % fields + "".join(map(entry, files)) + _TAIL % fields
    pathlib.Path(out).write_text(text, encoding="ascii")


if __name__ == "__main__":
    main()
