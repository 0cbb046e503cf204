"""The published tables match figures.json, and state the conditions of each figure."""

import contextlib
import io
import json
import unittest
from pathlib import Path
from unittest import mock

import page
from conditions import Trend
from figures import Figures, Rounds, columns

ROOT = Path(__file__).resolve().parents[2]


def section(version, utilization=0.5, is_level=True):
    """The conditions are those of Apache's broker, in one part of a mostly idle round."""
    results = {name: Rounds([{"utilization": 0.1, "part": {"mb": mb, "utilization": busy}}])
               for name, mb, busy in (("kavka", 100, 0.5), ("apache", 200, utilization))}
    results["apache"].is_level = is_level
    with (contextlib.redirect_stdout(io.StringIO()), mock.patch("figures.machine"),
          mock.patch("figures.storage")):
        figures = Figures(ROOT)
        figures.begin("name", "about")
        figures.add("title", columns(columns(results, "part"), "mb"), "MB")
    return {**figures.sections[0], "version": version, "machine": "2 x Z80, Linux 6.1"}


def table(**sections):
    return page.table([page.Row(name, name, "title") for name in "ab"], sections, [])


def is_level(costs, compiler_share=0):
    trend = Trend(None)
    trend.costs, trend.compiler_shares = costs, [compiler_share] * len(costs)
    return trend.is_level()


class Tables(unittest.TestCase):
    def test_pages_match_the_saved_figures(self):
        sections = json.loads((ROOT / "docs/performance/figures.json").read_text())
        for name in "README.md", "docs/performance.md":
            text = (ROOT / name).read_text()
            self.assertEqual(text, page.with_tables(text, sections))

    def test_an_ordinary_figure_has_no_mark(self):
        self.assertEqual(table(a=section("v1")).splitlines()[2:],
                         ["| a | 100 MB | 200 MB | 0.50 |", "", "v1 on 2 x Z80."])

    def test_saturation_and_an_unfinished_warm_up_are_marked(self):
        text = table(a=section("v1", utilization=0.95), b=section("v1", is_level=False))
        for part in "| a | 100 MB | † 200 MB |", "| b | 100 MB | ‡ 200 MB |", "\n† ", "\n‡ ":
            self.assertIn(part, text)

    def test_rows_of_different_runs_name_their_origin(self):
        text = table(a=section("v1"), b=section("v2"))
        for part in "| a ¹ |", "| b ² |", "\n¹ v1 on", "\n² v2 on":
            self.assertIn(part, text)


class WarmUp(unittest.TestCase):
    def test_level_despite_an_outlier(self):
        self.assertTrue(is_level([9, 5, 2, 4, 2, 2, 2, 2]))

    def test_not_level_while_short_falling_or_compiling(self):
        self.assertFalse(is_level([2] * 5))
        self.assertFalse(is_level([30, 29, 28, 27, 26, 25]))
        self.assertFalse(is_level([2] * 6, compiler_share=0.3))


if __name__ == "__main__":
    unittest.main()
