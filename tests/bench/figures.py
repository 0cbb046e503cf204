"""Rows of figures: printed as they come, and kept as JSON and in the tables of a Markdown page."""

import json
import platform
import re
import subprocess
from datetime import date
from pathlib import Path
from statistics import median

HEADS = {"apache": "Apache", "kavka": "kavka", "limit": "the limit", "kcat": "kcat"}


def text(value):
    """Three digits that count."""
    if value is None:
        return "-"
    if value >= 100:
        return f"{value:,.0f}"
    return f"{value:.{1 if value >= 10 else 2 if value >= 0.1 else 3}f}"


def ratio_text(value):
    if value is None:
        return "-"
    return f"1/{1 / value:,.0f}" if 0 < value < 0.1 else text(value)


def processor():
    for line in Path("/proc/cpuinfo").read_text().splitlines():
        if line.startswith("model name"):
            return line.split(":")[1].strip()
    return platform.machine()


def machine():
    processors = Path("/proc/cpuinfo").read_text().count("processor\t")
    return f"{processors} x {processor()}, Linux {platform.release().split('-')[0]}"


def storage(directory):
    """The file system that holds it, such as "ext4 on /dev/vda"."""
    mounts = subprocess.check_output(
        ["findmnt", "--noheadings", "--output", "FSTYPE,SOURCE", "--target", directory], text=True)
    kind, source = mounts.splitlines()[-1].split(maxsplit=1)
    return kind if kind == "tmpfs" else f"{kind} on {source}"


def columns(results, get):
    """Of each broker's results, one figure."""
    get = get if callable(get) else lambda result, key=get: result[key]
    return {name: [get(result) for result in rounds] for name, rounds in results.items()}


def by_round(over, under):
    return [a / b for a, b in zip(over, under) if b]


class Figures:
    def __init__(self, directory):
        self.sections = []
        self.storage = storage(directory)
        print(f"machine: {machine()}\nstorage: {self.storage}", flush=True)

    def begin(self, name, about):
        self.sections.append({"name": name, "about": about, "storage": self.storage, "rows": []})
        print(f"\n{name}: {about}\n{'':48}{'Apache':>10}{'kavka':>10}{'limit':>10}"
              f" {'':11}{'kavka / Apache':24}of limit", flush=True)

    def add(self, title, results, unit, at=None):
        """`results`: of each broker (or client) by name, its figure in each round. A unit that ends
        in "/s" is a rate, the more the better. `at`: where a curve has this point."""
        ratios = by_round(results.get("kavka", []), results.get("apache", []))
        of_limit = by_round(results.get("kavka", []), results.get("limit", []))
        row = {
            "title": title, "unit": unit, "at": at,
            "values": {name: median(values) for name, values in results.items() if values},
            "ratio": [median(ratios), min(ratios), max(ratios)] if ratios else None,
            "of_limit": median(of_limit) if of_limit else None,
        }
        if of_limit and not unit.endswith("/s"):
            row["of_limit"] = 1 / row["of_limit"] if row["of_limit"] else None
        self.sections[-1]["rows"].append(row)
        print(self.line(row), flush=True)

    @staticmethod
    def line(row):
        values = row["values"]
        third = values.get("limit", values.get("kcat"))
        ratio = ""
        if row["ratio"]:
            middle, low, high = map(ratio_text, row["ratio"])
            ratio = middle if low == high else f"{middle} ({low} to {high})"
        unit = row["unit"] + (" (kcat)" if "kcat" in values else "")
        return (f"{row['title']:48}{text(values.get('apache')):>10}{text(values.get('kavka')):>10}"
                f"{text(third):>10} {unit:11}{ratio:24}"
                + (f"{row['of_limit']:.0%}" if row["of_limit"] else ""))

    def save(self, directory):
        """Into figures.json, where sections of other runs stay; gives all of them."""
        path = directory / "figures.json"
        kept = json.loads(path.read_text()) if path.exists() else {}
        kept |= {section["name"]: {**section, "date": str(date.today()), "machine": machine()}
                 for section in self.sections}
        path.write_text(json.dumps(kept, indent=1) + "\n")
        return kept


def table(section):
    names = [name for name in HEADS if any(name in row["values"] for row in section["rows"])]
    has_apache, has_limit = "apache" in names, "limit" in names
    heads = ["", *(HEADS[name] for name in names), ""] + ["kavka / Apache"] * has_apache
    heads += ["of the limit"] * has_limit
    lines = [heads, ["---", *["---:"] * len(names), "---", *["---:"] * (has_apache + has_limit)]]
    for row in section["rows"]:
        cells = [row["title"].strip(), *(text(row["values"].get(name)) for name in names),
                 row["unit"]]
        if has_apache:
            cells.append(ratio_text(row["ratio"] and row["ratio"][0]))
        if has_limit:
            cells.append(f"{row['of_limit']:.0%}" if row["of_limit"] else "-")
        lines.append(cells)
    return "\n".join("| " + " | ".join(cells) + " |" for cells in lines)


def write_tables(readme, sections):
    """Between the two marks of the page."""
    parts = [f"### {section['name']}\n\n{section['about']}"
             + (f" Storage: {section['storage']}." if "storage" in section else "")
             + f"\n\n{table(section)}\n"
             for section in sections.values()]
    begin, end = "<!-- figures -->\n", "<!-- end of figures -->"
    page = readme.read_text()
    new = begin + "\n" + "\n".join(parts) + "\n" + end
    readme.write_text(re.sub(f"{begin}.*{end}", lambda _: new, page, flags=re.DOTALL))
