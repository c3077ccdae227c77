"""Writes what clang-tidy finds in some C++ files: run_tidy.py REPORT SOURCE... -- FLAG...

Most of clang-tidy's time goes into headers. The files are therefore read together, as
one that includes them all; those that can't stand beside the others (two may give the
same name to their own) are read together in their turn. A finding is no failure here,
so that one run reports all files.
"""
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import unit

# "In file included from all.cc:2:" or, in the same compiler's words, a line of all.cc itself.
INCLUDED = re.compile(r"^In file included from (\S+?):(\d+):$")
ERROR = re.compile(r"^\S+?:\d+:\d+: (fatal )?error: ")
REFUSED = re.compile(r"^.*\[clang-diagnostic-error\]$", re.MULTILINE)
FINDING = re.compile(r"^(?=\S+?:\d+:\d+: error: )", re.MULTILINE)
# A needless copy in a test is no fault.
HARMLESS = re.compile(r"(tests/\S+|\S+/testing/\S+|\S+_test\.cc):\d+:\d+: error: .*\[performance-")
# The definitions that several files have under one name: those of programs and fuzz targets, and weak ones.
ENTRY = re.compile(r"(\b(main|LLVMFuzzerTestOneInput|Samples)|\[\[gnu::weak\]\] \w+ \w+)(?=\([^()]*\) \{)")
LAST_INCLUDE = re.compile(r"(?s).*^#include [^\n]*\n(?=\n)", re.MULTILINE)
# Our namespace of this name must not hide googletest's from the files that follow it.
FIRST = "namespace testing {} namespace strata::testing { using namespace ::testing; }  // NOLINT\n"


def program_text(source: str, text: str) -> tuple[str, set[str]]:
    """Returns the text that stands for a file beside the others, line for line, and the names that may clash.

    A program's entry points get names of their own. If it adds nothing to our namespaces, as an example does,
    its code also gets a namespace, so that it may use any name.
    """
    name = re.sub(r"\W", "_", source)
    renamed = ENTRY.sub(rf"\g<0>_{name}", text).replace("BENCHMARK_MAIN();", "")
    includes = LAST_INCLUDE.match(renamed)
    if renamed == text or not includes or re.search(r"^(namespace \w|using namespace)", text, re.MULTILINE):
        return renamed, unit.own_names(source)
    return f"{includes[0]}namespace {name} {{{renamed[includes.end():]}}}\n", set()


def without_clashes(sources: list[str]) -> dict[str, str]:
    """Returns the texts of the sources that can stand beside those before them, which takes no compiler to find.

    A private name that an earlier file has taken gets a suffix. That is safe only if the file does not also use
    the name for a member or with a qualifier; such a file is left for a later pass. So is a program with such a
    name, because its other names tend to clash with headers that it does not include.
    """
    taken: set[str] = set()
    texts: dict[str, str] = {}
    for source in sources:
        original = unit.text_of(source)
        text, names = program_text(source, original)
        if clashing := "|".join(names & taken):
            if text != original or re.search(rf"(\.|->|::)({clashing})\b|\b({clashing})\(.*\boverride\b", text):
                continue
            text = re.sub(rf"\b({clashing})\b", rf"\1_{len(texts)}", text)
        taken |= names
        texts[source] = text
    return texts


def write_together(path: str, sources: list[str]) -> None:
    """Includes copies that lie beside `path`. The sources are some that without_clashes has accepted."""
    texts = without_clashes(sources)
    for source in sources:
        copy = pathlib.Path(path).parent / source
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_text(texts[source], encoding="utf-8")
    lines = [f'#include "{source}"  // NOLINT\n' for source in sources]
    pathlib.Path(path).write_text(FIRST + "".join(lines), encoding="utf-8")


def misfits(together: str, sources: list[str], flags: list[str]) -> set[str]:
    """The sources that the compiler refuses after those before them, as far as it got."""
    write_together(together, sources)
    command = ["clang++-22", "-fsyntax-only", "-ferror-limit=0", "-w", *flags, together]
    said = subprocess.run(command, capture_output=True, text=True, check=False).stderr
    refused, at = set(), 1
    for line in said.splitlines():
        included = INCLUDED.match(line)
        if included and included[1] == together:
            at = int(included[2])
        elif ERROR.match(line):
            refused.add(sources[at - 2])
    return refused


def findings(path: str, flags: list[str]) -> str:
    """What clang-tidy says of one file and those that it includes."""
    command = ["clang-tidy-22", "--quiet", path, "--", *flags]
    # Huge pages for the syntax tree save a twentieth of the time.
    environment = {**os.environ, "GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"}
    done = subprocess.run(command, capture_output=True, text=True, check=False, env=environment)
    if done.returncode != 0 and not done.stdout:  # a failure that explains itself nowhere else
        return f"{path}: clang-tidy ended with {done.returncode}\n{done.stderr}"
    return done.stdout


def fit(together: str, sources: list[str], flags: list[str]) -> list[str]:
    """The sources that can be read together, the first at least."""
    while len(sources) > 1 and (refused := misfits(together, sources, flags)):
        sources = [source for source in sources if source not in refused] or sources[:1]
    return sources


def read(sources: list[str], flags: list[str]) -> str:
    """The findings of all sources."""
    said = ""
    # Here, as clang-tidy looks for its configuration from the file upwards.
    with tempfile.TemporaryDirectory(dir=".") as scratch:
        together = os.path.join(scratch, "all.cc")
        while sources:
            fitting = list(without_clashes(sources))
            write_together(together, fitting)
            found = findings(together, flags)
            if len(fitting) > 1 and (errors := REFUSED.findall(found)):
                print("clang-tidy takes four times as long, as it must read these apart:", *errors, sep="\n")
                fitting = fit(together, fitting, flags)
                write_together(together, fitting)
                found = findings(together, flags)
            said += found.replace(os.path.basename(scratch) + "/", "")
            sources = [source for source in sources if source not in fitting]
    return said


def main() -> None:
    report, *rest = sys.argv[1:]
    split = rest.index("--")
    said = read(rest[:split], rest[split + 1:])
    # The sandbox is gone when this is read: name files from the root of the tree.
    said = re.sub(r"^\./", "", said.replace(os.getcwd() + "/", ""), flags=re.MULTILINE)
    kept = dict.fromkeys(finding for finding in FINDING.split(said) if not HARMLESS.match(finding))
    pathlib.Path(report).write_text("".join(kept), encoding="utf-8")


if __name__ == "__main__":
    main()
