"""Draws the benchmarks' charts as SVG: bars for the outages and for load balancing, and lines for the times of many VIPs."""

import math
from html import escape

WIDTH, PANEL, LEFT, RIGHT = 1040, 420, 250, 50
COLOURS = ["#1f6f8b", "#7fb7be", "#c8553d", "#f28f3b", "#6b705c", "#a5a58d", "#d4a373", "#6d597a", "#b56576"]
NOT_PLOTTED = ["range", "one way"]  # The legend has no room for these variants.
STYLE = """<style>
text{font:12px sans-serif;fill:#222}.title{font-size:15px;font-weight:bold}.small{font-size:10px;fill:#555}
.grid{stroke:#ddd}.axis{stroke:#555}@media(prefers-color-scheme:dark){text{fill:#ddd}.small{fill:#aaa}.grid{stroke:#444}}
</style>"""


def text(x, y, words, anchor="start", kind=None):
    attributes = f' class="{kind}"' if kind else ""
    return f'<text x="{x:.1f}" y="{y:.1f}" text-anchor="{anchor}"{attributes}>{escape(words)}</text>'


def ticks(low, high):
    return [10.0**e for e in range(round(math.log10(low)), round(math.log10(high)) + 1)]


def milliseconds(value):
    return f"{value:g} ms" if value < 1000 else f"{value / 1000:.2g} s"


class LogAxis:
    def __init__(self, values, start, end):
        values = [value for value in values if value > 0]
        self.low = 10.0 ** math.floor(math.log10(min(values)))
        self.high = 10.0 ** math.ceil(math.log10(max(values) * 1.0001))
        self.start, self.end = start, end

    def __call__(self, value):
        share = math.log10(max(value, self.low) / self.low) / math.log10(self.high / self.low)
        return self.start + share * (self.end - self.start)


def legend(names, y):
    parts, x = [], LEFT
    for name, colour in zip(names, COLOURS):
        parts.append(f'<rect x="{x}" y="{y - 10}" width="12" height="12" fill="{colour}"/>' + text(x + 17, y, name))
        x += 35 + 6.2 * len(name)
    return parts


def bars(rows, top):
    """The outages: a group for each fault, a bar for each system to the median, a line on to the worst."""
    faults = list(dict.fromkeys(row["fault"] for row in rows))
    systems = list(dict.fromkeys(row["system"] for row in rows))
    by = {(row["fault"], row["system"]): row for row in rows}
    axis = LogAxis([row["median_ms"] for row in rows] + [row["worst_ms"] for row in rows], LEFT, WIDTH - RIGHT)
    bottom = top + PANEL
    parts = [text(LEFT, top - 34, "Outage seen by a client (bar: median, line: worst case, *: with split brain)", kind="title")]
    parts += legend(systems, top - 12)
    for tick in ticks(axis.low, axis.high):
        x = axis(tick)
        parts += [f'<line class="grid" x1="{x:.1f}" y1="{top}" x2="{x:.1f}" y2="{bottom}"/>',
                  text(x, bottom + 16, milliseconds(tick), "middle")]  # fmt: skip
    height = PANEL / len(faults)
    thick = (height - 8) / len(systems)
    for f, fault in enumerate(faults):
        parts.append(text(LEFT - 8, top + height * (f + 0.5) + 4, fault, "end"))
        for s, system in enumerate(systems):
            row = by.get((fault, system))
            if row is None:
                continue
            y = top + height * f + 4 + thick * s
            end, worst = axis(row["median_ms"]), axis(row["worst_ms"])
            label = milliseconds(round(row["median_ms"])) + (" *" if row["twice_worst_ms"] > 0 else "")
            parts += [f'<rect x="{LEFT}" y="{y:.1f}" width="{end - LEFT:.1f}" height="{thick * 0.85:.1f}" fill="{COLOURS[s]}"/>',
                      f'<line class="axis" x1="{end:.1f}" y1="{y + thick * 0.42:.1f}" x2="{worst:.1f}" y2="{y + thick * 0.42:.1f}"/>',
                      text(worst + 4, y + thick * 0.7, label, kind="small")]  # fmt: skip
    return parts


def lines(rows, series, top):
    """The scale: milliseconds over the number of VIPs, a line for each (name, key)."""
    bottom = top + PANEL
    across = LogAxis([row["vips"] for row in rows], LEFT, WIDTH - RIGHT)
    up = LogAxis([row[key] for row in rows for _, key in series], bottom, top)
    parts = [text(LEFT, top - 34, "Time until the last VIP answers on its new node, by number of VIPs", kind="title")]
    parts += legend([name for name, _ in series], top - 12)
    for tick in ticks(up.low, up.high):
        y = up(tick)
        parts += [f'<line class="grid" x1="{LEFT}" y1="{y:.1f}" x2="{WIDTH - RIGHT}" y2="{y:.1f}"/>',
                  text(LEFT - 8, y + 4, milliseconds(tick), "end")]  # fmt: skip
    for row in rows:
        parts.append(text(across(row["vips"]), bottom + 16, f"{row['vips']:,}", "middle"))
    for s, (_, key) in enumerate(series):
        dash = ' stroke-dasharray="5 4"' if key.startswith("floor") else ""
        points = " ".join(f"{across(row['vips']):.1f},{up(row[key]):.1f}" for row in rows)
        parts.append(f'<polyline points="{points}" fill="none" stroke="{COLOURS[s]}" stroke-width="2.5"{dash}/>')
    return parts


def beside(rows, top, title, shown, names):
    """A group for each row, a bar for each way, on a linear axis."""
    ways = [way for way, value in rows[0]["values"].items() if value is not None and way not in NOT_PLOTTED]
    highest = max(row["values"][way] for row in rows for way in ways)
    parts = [text(LEFT, top - 34, title, kind="title")] + legend([names.get(way, way) for way in ways], top - 12)
    height = 70
    thick = (height - 10) / len(ways)
    for g, row in enumerate(rows):
        parts.append(text(LEFT - 8, top + height * (g + 0.5), shown(row["what"]), "end"))
        for w, way in enumerate(ways):
            value, y = row["values"][way], top + height * g + thick * w
            wide = (WIDTH - LEFT - RIGHT - 50) * value / highest
            parts += [f'<rect x="{LEFT}" y="{y:.1f}" width="{wide:.1f}" height="{thick * 0.85:.1f}" fill="{COLOURS[w]}"/>',
                      text(LEFT + wide + 4, y + thick * 0.8, f"{value:.3g}" if value < 100 else f"{value:.0f}", kind="small")]  # fmt: skip
    return parts, top + height * len(rows) + 70


def services(rows, names):
    alive = [row for row in rows if row["what"].startswith("... of ")]
    cost = [row for row in rows if row["what"].startswith("CPU time")]
    parts, top = beside(alive, 60, "Connections that survive a power loss of the VIP's owner", lambda what: what.split(": ")[1], names)
    more, top = beside(cost, top, "CPU time, relative to a direct connection", lambda what: what.split(", ")[0].split(" per ")[1], names)
    return drawing(parts + more, top)


def drawing(parts, height):
    return (f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height - 60}" width="{WIDTH}">{STYLE}\n'
            + "\n".join(parts) + "\n</svg>\n")  # fmt: skip


def outages(rows):
    return drawing(bars(rows, 60), PANEL + 160)


def scale(rows, series):
    return drawing(lines(rows, series, 60), PANEL + 160)
