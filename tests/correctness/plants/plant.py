"""Plants mistakes in copies of source files: plant.py MISTAKES COPIES SOURCE...

MISTAKES names files, separated by commas. Each is a list like this one:

    # A remark.
    forget_vote: a vote is in no hard state
    @ raft/output.cc
      log_.TakeEntries(&output->entries);
    - state.vote = vote_;
    + state.vote = PLANTED ? MemberId() : vote_;

A mistake has a name, a sentence, and one or more places. A place is what is
there, and how the copy differs from it: lines that stay, go (-) and come (+).
They must be in the source exactly once, one after the other, whatever their
indentation. PLANTED is whether this mistake is planted just now, which tests
decide (planted.h); if it is not, the copy must do what the source does.

In the folder COPIES there will be a copy of each SOURCE under its own path, and
mistakes.cc, which tells planted.h what there is.
"""
import dataclasses
import pathlib
import sys


@dataclasses.dataclass
class Place:
    path: str
    lines: list[tuple[str, str]]  # how it changes, and what it says


@dataclasses.dataclass
class Mistake:
    name: str  # "raft/forget_vote"
    what: str
    places: list[Place]


class Copy:
    """A source file, and what has been changed in it so far."""

    def __init__(self, path: str) -> None:
        self.path = path
        self.lines = pathlib.Path(path).read_text(encoding="utf-8").split("\n")
        self.gone: set[int] = set()
        self.before: dict[int, list[str]] = {}

    def plant(self, mistake: Mistake, place: Place) -> None:
        there = [line for sign, line in place.lines if sign != "+"]
        stripped = [line.strip() for line in self.lines]
        found = [at for at in range(len(stripped))
                 if stripped[at:at + len(there)] == there]
        if len(found) != 1:
            sys.exit(f"{mistake.name}: {self.path} has these lines "
                     f"{len(found)} times, not once:\n" + "\n".join(there))
        at = found[0]
        for sign, line in place.lines:
            if sign == "+":
                line = line.replace("PLANTED", f'strata::planted::Is("{mistake.name}")')
                self.before.setdefault(at, []).append(line)
                continue
            if sign == "-" and at in self.gone:
                sys.exit(f"{mistake.name}: another mistake replaces {self.path}:{at + 1}")
            if sign == "-":
                self.gone.add(at)
            at += 1

    def text(self) -> str:
        """Errors and coverage are told of the source's own lines."""
        out = ['#include "tests/correctness/plants/planted.h"', f'#line 1 "{self.path}"']
        for at, line in enumerate(self.lines):
            if at in self.before:
                out += [*self.before[at], f"#line {at + 1}"]
            out.append("" if at in self.gone else line)
        return "\n".join(out)


def parse(path: pathlib.Path) -> list[Mistake]:
    mistakes: list[Mistake] = []
    for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1):
        if not line or line.startswith("#"):
            continue
        if line.startswith("@ "):
            mistakes[-1].places.append(Place(line[2:], []))
        elif line[0] in " +-":
            mistakes[-1].places[-1].lines.append((line[0], line[1:].strip()))
        elif ": " in line:
            name, what = line.split(": ", 1)
            mistakes.append(Mistake(f"{path.stem}/{name}", what, []))
        else:
            sys.exit(f"{path}:{number}: neither a mistake nor a place nor a line of it")
    return mistakes


def table(mistakes: list[Mistake]) -> str:
    rows = "".join(f'    {{"{mistake.name}", "{mistake.what}"}},\n' for mistake in mistakes)
    return ('#include "tests/correctness/plants/planted.h"\n\n'
            f"static const strata::planted::Linked linked({{\n{rows}}});\n")


def main() -> None:
    mistakes = [mistake for name in sys.argv[1].split(",") for mistake in parse(pathlib.Path(name))]
    copies = {path: Copy(path) for path in sys.argv[3:]}
    for mistake in mistakes:
        for place in mistake.places:
            if place.path not in copies:
                sys.exit(f"{mistake.name}: {place.path} is not among the sources that are copied")
            copies[place.path].plant(mistake, place)
    if not mistakes:
        sys.exit(f"{sys.argv[1]} has no mistake")
    texts = {path: copy.text() for path, copy in copies.items()}
    texts["mistakes.cc"] = table(mistakes)
    for name, text in texts.items():
        out = pathlib.Path(sys.argv[2]) / name
        out.parent.mkdir(parents=True, exist_ok=True)
        out.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
