"""Joins C++ files into one translation unit: unit.py OUTPUT SOURCE...

Most of a compiler's time goes into headers and their templates, which a unit has once.
The compiler still names the files and their lines.

Files of a unit see what the others have in their unnamed namespaces. Two that define the
same name there are refused: a call could go to the other's overload without a word. Tests
are free in their names, as each gets a namespace of its own.
"""
import pathlib
import re
import sys

# These rely on clang-format, which indents no namespace and all that is inside a definition.
UNNAMED = re.compile(r"^namespace \{$(.*?)^\}  // namespace$", re.MULTILINE | re.DOTALL)
# A file with one unnamed namespace, and nothing after it that could use its names.
ALL_UNNAMED = re.compile(r"(?:(?!\}  // namespace\n).*\n)*(?:\}  // namespace.*\n+)+")
DEFINED = re.compile(
    r"""^(?:(?:class|struct|enum\ class|enum)\ (\w+)\ (?:\{|:|final)
          | (?!template|namespace|static_assert|using)[A-Za-z\[](?:[^=({<;\n]|<[^=;{]*?>)*?
            [\s*&](\w+)(?:\(|\ =|\[|\{|;))""", re.MULTILINE | re.VERBOSE)


def text_of(source: str) -> str:
    """What stands for a file in a unit, line for line."""
    text = pathlib.Path(source).read_text(encoding="utf-8")
    if not source.endswith("_test.cc") or not ALL_UNNAMED.fullmatch(text):
        return text
    name = re.sub(r"\W", "_", source.removesuffix(".cc"))
    return UNNAMED.sub(lambda found: f"namespace {name} {{ namespace {{{found[1]}}} }}", text)


def own_names(source: str) -> set[str]:
    """The names that a file keeps to itself, and that the other files of a unit would see."""
    return {kind or other for body in UNNAMED.findall(text_of(source)) for kind, other in DEFINED.findall(body)}


def clashes(sources: list[str]) -> list[str]:
    """A message for each name that two of the files define."""
    owners: dict[str, str] = {}
    return [f"{source}: {name} is in {owners[name]} too, and both are compiled together: share it, or rename one"
            for source in sources for name in sorted(own_names(source))
            if owners.setdefault(name, source) != source]


def join(sources: list[str]) -> str:
    return "".join(f'#line 1 "{source}"\n{text_of(source)}' for source in sources)


def main() -> None:
    output, *sources = sys.argv[1:]
    if found := clashes(sources):
        sys.exit("\n".join(found))
    pathlib.Path(output).write_text(join(sources), encoding="utf-8")


if __name__ == "__main__":
    main()
