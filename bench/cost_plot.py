"""The plot of the table "Cost per request" in docs/benchmarks.md."""
import html
import re

WIDTH, LABELS, BARS, ROW, TOP = 720, 200, 430, 44, 44
COLORS = {"Strata": "#1f6feb", "etcd": "#9aa4ae"}


def draw(table: str) -> str:
    """An SVG with a pair of bars for each row of CPU time."""
    rows = [(label, float(ours.replace(",", "")), float(theirs.replace(",", ""))) for label, ours, theirs in
            re.findall(r"^\| CPU time, µs: (.*?) +\| +([\d.,]+) \| +([\d.,]+) \|", table, re.MULTILINE)]
    longest = max(max(times) for _, *times in rows) or 1
    height = TOP + ROW * len(rows)
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" width="{WIDTH}" '
             'font-family="sans-serif" font-size="13">',
             f'<rect width="{WIDTH}" height="{height}" fill="white"/>',
             f'<text x="{LABELS}" y="24" font-weight="bold">CPU time per request, µs (shorter is better)</text>']
    for number, (label, *times) in enumerate(rows):
        y = TOP + ROW * number
        parts.append(f'<text x="{LABELS - 10}" y="{y + 21}" text-anchor="end">{html.escape(label)}</text>')
        for (name, color), time in zip(COLORS.items(), times):
            length = round(BARS * time / longest)
            parts += [f'<rect x="{LABELS}" y="{y}" width="{length}" height="15" fill="{color}"/>',
                      f'<text x="{LABELS + length + 6}" y="{y + 12}">{name} {time:,.0f}</text>']
            y += 17
    return "\n".join([*parts, "</svg>", ""])
