#!/usr/bin/env python3
"""Broken if this fails: a break of released behavior passes unnoticed."""

import sys
import tempfile
import unittest
from pathlib import Path
from types import SimpleNamespace

sys.path += [str(Path(__file__).resolve().parents[1] / name) for name in ("support", "sweep")]

import edits
import results
from intended import Intended
from outcome import Outcome


def edited(text, differences):
    with tempfile.TemporaryDirectory() as tree:
        Path(tree, "a.md").write_text(text)
        edits.apply(differences, Path(tree))
        return Path(tree, "a.md").read_text()


def judge(output, status):
    tally = results.Tally()
    for result in results.from_tap(output, status):
        tally.add("a.md", result)
    return tally.passed, tally.failed, tally.skipped


class Results(unittest.TestCase):
    def test_no_test_may_fail(self):
        self.assertEqual(judge("1..2\nok 1 x\nnot ok 2 help: fits\n# why\n", 1), (1, 1, 0))

    def test_a_skipped_test_has_not_passed(self):
        self.assertEqual(judge("1..1\nok 1 x # skip no fish\n", 0), (0, 0, 1))

    def test_an_incomplete_run_fails(self):
        self.assertEqual(judge("1..2\nnot ok 1 help: fits\n", 1), (0, 2, 0))
        self.assertEqual(judge("ok x\n", 137), (1, 1, 0))
        self.assertEqual(judge("", 0), (0, 1, 0))

    def test_a_difference_replaces_only_its_text(self):
        differences = "# c\n\na.md: text: x\n-b\n--c\n+d\n\na.md: changed: y\n-e\n"
        self.assertEqual(edited("a b\n-c e\n", differences), "a d \n")

    def test_an_entry_covers_every_line_that_its_rule_changes(self):
        self.assertEqual(edited("a b b c", "a.md: text: x\n-a\n=\n-b\n+d\n-c\n+e\n"), " d d e")

    def test_a_difference_must_match(self):
        self.assertRaises(ValueError, edited, "a", "a.md: text: x\n-b\n+c\n")

    def test_a_difference_needs_a_text_and_a_reason_of_a_known_kind(self):
        for differences in "a.md: text: x\n", "a.md: flaky: x\n-b\n", "-b\n+c\n":
            self.assertRaises(ValueError, edited, "b", differences)

    def test_errors_in_a_junit_report_are_failures(self):
        report = '<s><testcase name="a"/><testcase name="b"><error/></testcase></s>'
        self.assertEqual([r.passed for r in results.from_junit(report)], [True, False])


class IntendedDifferences(unittest.TestCase):
    intended = Intended("""[[difference]]
        reason = "x"
        trial = "a"
        shows = ["+out.n[] *"]
        also_in = ["b*"]
        may_show = ["-err y"]""")

    def test_a_listed_difference_must_occur_in_its_trial_only(self):
        self.assertEqual(self.intended.problems("a", ["+out.n[] 1"]), [])
        self.assertEqual(self.intended.problems("a", ["-err y"]), ["no longer occurs: +out.n[] *"])
        self.assertEqual(self.intended.problems("b1", []), [])

    def test_an_entry_covers_only_its_trials_and_patterns(self):
        self.assertEqual(self.intended.problems("b1", ["+out.n[] 1", "-err yz"]), ["-err yz"])
        self.assertEqual(self.intended.problems("ab", ["+out.n[] 1"]), ["+out.n[] 1"])


def observed(out, status=0, err=""):
    trial = SimpleNamespace(case=SimpleNamespace(line="", varies=""), output="pipe")
    return Outcome(trial, status, out, err, "", "", {})


class Outcomes(unittest.TestCase):
    def test_masks_keep_what_breaks_a_script(self):
        for old, new in [('{"a":1}\n', '{\n"a":1\n}\n'),
                         ("a\n", "a"),
                         ('{"timestamp":1790000000000}', '{"timestamp":1790000000}'),
                         ('{"timeoutMs":60000}', '{"timeoutMs":60}')]:
            with self.subTest(new):
                self.assertNotEqual(observed(old).facts, observed(new).facts)

    def test_times_and_ages_may_differ(self):
        self.assertEqual(observed('{"timestamp":1790000000000,"ageMs":9}').facts,
                         observed('{"timestamp":1790000000001,"ageMs":10}').facts)

    def test_an_error_may_be_reworded_but_not_dropped(self):
        self.assertEqual(observed("", 5, "a").facts, observed("", 5, "b").facts)
        self.assertNotEqual(observed("", 5, "a").facts, observed("", 5).facts)

    def test_signals_and_sanitizer_reports_are_crashes(self):
        self.assertEqual([s for s in (None, -11, 0, 8, 99) if observed("", s).is_crash()],
                         [-11, 99])


unittest.main()
