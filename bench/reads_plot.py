"""The README's plot: first and repeated reads on every data set, relative to Strata."""
import html
import math

import size_plot

# Each store's time, by the label of a row.
Rows = dict[str, dict[str, float]]

LABELS, PANEL, GAP, TOP, ROW, BOTTOM = 130, 310, 34, 62, 24, 48
COLORS = {**size_plot.COLORS, "SQLite": "#a040c0"}
# Outlines around a point. They differ, so that marks can overlap and need no color.
SHAPES = {"Strata": "m0 -8v16", "Strata, zstd": "m-5 0a5 5 0 1 0 10 0a5 5 0 1 0 -10 0", "LevelDB": "m0 -5l5 9h-10z",
          "RocksDB": "m0 -6l6 6l-6 6l-6 -6z", "LMDB": "m-4 -4h8v8h-8z", "SQLite": "m-4 -4l8 8m0 -8l-8 8"}


def mark(store: str, x: float, y: float, title: str) -> str:
    return (f'<path d="M{x} {y}{SHAPES[store]}" fill="none" stroke="{COLORS[store]}" stroke-width="2">'
            f'<title>{html.escape(title)}</title></path>')


def panel(title: str, rows: Rows, ticks: list[float], left: int) -> list[str]:
    height = ROW * len(rows)

    def x(ratio: float) -> float:
        return round(left + PANEL * size_plot.share(ratio, ticks[0], ticks[-1]), 1)

    parts = [f'<text x="{left}" y="{TOP - 10}" font-weight="bold">{html.escape(title)}</text>',
             f'<rect x="{left}" y="{TOP}" width="{x(1) - left:.1f}" height="{height}" fill="#fdf0ef"/>']
    for tick in ticks:
        parts += [f'<path d="M{x(tick)} {TOP}v{height}" stroke="#e1e4e8"/>',
                  f'<text x="{x(tick)}" y="{TOP + height + 16}" text-anchor="middle" font-size="11">'
                  f'{f"{tick:g}" if tick >= 1 else f"1/{1 / tick:g}"}</text>']
    for number, times in enumerate(rows.values()):
        y = TOP + ROW * number + ROW // 2
        parts.append(f'<path d="M{left} {y}h{PANEL}" stroke="#e1e4e8"/>')
        parts += [mark(store, x(time / times["Strata"]), y, f"{store}: {time:g} µs") for store, time in times.items()]
    return parts


def draw(panels: dict[str, Rows]) -> str:
    """An SVG with a panel for each title. All have the same rows, and the same logarithmic axis."""
    powers = [math.log2(time / times["Strata"])
              for rows in panels.values() for times in rows.values() for time in times.values()]
    ticks = [2.0 ** power for power in range(min(math.floor(min(powers)), -1), math.ceil(max(powers)) + 1)]
    labels = next(iter(panels.values()))
    width, height = LABELS + (PANEL + GAP) * len(panels), TOP + ROW * len(labels) + BOTTOM
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}" width="{width}" '
             'font-family="sans-serif" font-size="13">',
             f'<rect width="{width}" height="{height}" fill="white"/>',
             f'<text x="{LABELS}" y="{height - 10}">Time as a multiple of Strata\'s. '
             'A store in the shaded area is faster than Strata.</text>']
    for number, store in enumerate(SHAPES):
        left = LABELS + 6 + 114 * number
        parts += [mark(store, left, 18, store), f'<text x="{left + 11}" y="23">{store}</text>']
    for number, label in enumerate(labels):
        parts.append(f'<text x="{LABELS - 10}" y="{TOP + ROW * number + 16}" text-anchor="end">'
                     f'{html.escape(label)}</text>')
    for number, (title, rows) in enumerate(panels.items()):
        parts += panel(title, rows, ticks, LABELS + (PANEL + GAP) * number)
    return "\n".join([*parts, "</svg>", ""])
