"""Plots how costs grow, as SVG. Labels remain text, and colours follow the reader's light or dark
mode."""

import math
from html import escape

WIDTH, HEIGHT = 640, 360
LEFT, RIGHT, TOP, BOTTOM = 64, 84, 56, 44
STYLE = """
text { font: 13px system-ui, sans-serif; fill: #3c434a; }
.title { font-size: 16px; font-weight: 600; }
.grid { stroke: #d8dce0; }
path { fill: none; stroke-width: 2; }
.apache { stroke: #c2571a; } text.apache { fill: #c2571a; stroke: none; }
.kavka { stroke: #1769c2; } text.kavka { fill: #1769c2; stroke: none; }
.baseline { stroke: #6b747d; stroke-dasharray: 5 4; }
text.baseline { fill: #6b747d; stroke: none; }
@media (prefers-color-scheme: dark) {
 text { fill: #c9d1d9; } .grid { stroke: #363d45; }
 .apache { stroke: #f0914e; } text.apache { fill: #f0914e; }
 .kavka { stroke: #62a8f5; } text.kavka { fill: #62a8f5; }
 .baseline { stroke: #9aa4ae; } text.baseline { fill: #9aa4ae; }
}
"""
NAMES = {"apache": "Apache", "kavka": "kavka", "baseline": "baseline"}

# File, title, what the axis below shows, the curve's name in the rows, and which rows.
PICTURES = [
    ("partitions-memory", "Memory of an idle broker, MB", "partitions", "partitions",
     "memory, idle"),
    ("partitions-start", "From start to ready, seconds", "partitions", "partitions",
     "later start, to ready"),
]


def short(value):
    for size, unit in (1e6, "M"), (1e3, "k"):
        if value >= size:
            return f"{value / size:g}{unit}"
    return f"{value:g}"


class Axis:
    """Logarithmic, over whole decades, from one place to another."""

    def __init__(self, values, begin, end):
        self.low = math.floor(math.log10(min(values)) + 1e-9)
        self.high = max(math.ceil(math.log10(max(values)) - 1e-9), self.low + 1)
        self.begin, self.end = begin, end

    def place(self, value):
        part = (math.log10(value) - self.low) / (self.high - self.low)
        return round(self.begin + part * (self.end - self.begin), 1)

    def ticks(self):
        return [10.0**power for power in range(self.low, self.high + 1)]


def apart(places, least=15):
    """Labels at those heights, shifted so that they do not overlap."""
    last = -math.inf
    for name, y in sorted(places.items(), key=lambda item: item[1]):
        last = max(y, last + least)
        yield name, last


def picture(title, below, curves):
    """`curves`: the points of each curve, by name."""
    points = [point for curve in curves.values() for point in curve]
    x_axis = Axis([x for x, _ in points], LEFT, WIDTH - RIGHT)
    y_axis = Axis([y for _, y in points], HEIGHT - BOTTOM, TOP)
    parts = [f'<text class="title" x="{LEFT}" y="26">{escape(title)}</text>',
             f'<text x="{(LEFT + WIDTH - RIGHT) / 2}" y="{HEIGHT - 6}" text-anchor="middle">'
             f'{escape(below)}</text>']
    for tick in y_axis.ticks():
        y = y_axis.place(tick)
        parts.append(f'<path class="grid" style="stroke-width:1" d="M{LEFT} {y}H{WIDTH - RIGHT}"/>'
                     f'<text x="{LEFT - 8}" y="{y + 4}" text-anchor="end">{short(tick)}</text>')
    for tick in x_axis.ticks():
        parts.append(f'<text x="{x_axis.place(tick)}" y="{HEIGHT - BOTTOM + 18}" '
                     f'text-anchor="middle">{short(tick)}</text>')
    ends = {}
    for name, curve in curves.items():
        places = [(x_axis.place(x), y_axis.place(y)) for x, y in sorted(curve)]
        line = "L".join(f"{x} {y}" for x, y in places)
        parts.append(f'<path class="{name}" d="M{line}"/>')
        ends[name] = places[-1]
    for name, y in apart({name: y for name, (_, y) in ends.items()}):
        parts.append(f'<text class="{name}" x="{ends[name][0] + 8}" y="{y + 4}">{NAMES[name]}'
                     '</text>')
    return (f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {HEIGHT}" role="img">'
            f"<title>{escape(title)}: {escape(below)}</title><style>{STYLE}</style>\n"
            + "\n".join(parts) + "\n</svg>\n")


def draw(sections, directory):
    rows = [row for section in sections.values() for row in section["rows"] if row["at"]]
    for file, title, below, curve, what in PICTURES:
        curves = {}
        for row in rows:
            if row["at"][0] == curve and row["title"].strip() == what:
                for name, value in row["values"].items():
                    if name in NAMES:
                        curves.setdefault(name, {})[row["at"][1]] = value
        if any(len(points) > 1 for points in curves.values()):
            (directory / f"{file}.svg").write_text(picture(
                title, below, {name: points.items() for name, points in curves.items()}))
