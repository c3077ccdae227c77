"""Tables of results, for a terminal and for docs/benchmarks.md."""
from collections.abc import Iterable, Sequence


def table(rows: Iterable[Sequence[object]], header: list[str]) -> str:
    """Aligned Markdown; the first column to the left, the others to the right."""
    body = [[str(cell) for cell in row] for row in rows]
    widths = [max(len(row[i]) for row in [header, *body]) for i in range(len(header))]

    def line(row: list[str]) -> str:
        cells = [row[0].ljust(widths[0])] + [cell.rjust(width) for cell, width in zip(row[1:], widths[1:])]
        return "| " + " | ".join(cells) + " |"

    rule = "|" + "|".join(["-" * (widths[0] + 2)] + ["-" * (width + 1) + ":" for width in widths[1:]]) + "|"
    return "\n".join([line(header), rule, *map(line, body)])


def parse_table(text: str) -> list[list[str]]:
    """The cells of each line that `table` returned, including the header and the rule."""
    return [[cell.strip() for cell in line.strip("|").split("|")] for line in text.splitlines()]
