"""Reads and counts the results of a release's tests."""

import re
from dataclasses import dataclass
from xml.etree import ElementTree

TAP_PLAN = re.compile(r"^1\.\.(\d+)$", re.MULTILINE)
TAP_RESULT = re.compile(r"(not )?ok (?:\d+ )?(.*?)( # skip\b.*)?")


@dataclass
class Result:
    name: str
    passed: bool
    skipped: bool = False
    details: str = ""


def from_tap(output, status):
    """A run that breaks off is a failure of its own."""
    results = []
    for line in output.split("\n"):
        if match := TAP_RESULT.fullmatch(line):
            results.append(Result(match[2], passed=not match[1], skipped=bool(match[3])))
        elif results:
            results[-1].details += line.removeprefix("# ") + "\n"
    plan = TAP_PLAN.search(output)
    is_cut_short = len(results) < (int(plan[1]) if plan else 1)
    expected_status = 0 if all(result.passed for result in results) else 1
    if is_cut_short or status != expected_status:
        results.append(Result(f"incomplete run (status {status})", False, details=output[-2000:]))
    return results


def from_junit(report):
    results = []
    for case in ElementTree.fromstring(report).iter("testcase"):
        failures = [child.text or "" for child in case if child.tag in ("failure", "error")]
        skipped = case.find("skipped") is not None
        results.append(Result(case.get("name"), not failures, skipped, "\n".join(failures)))
    return results


class Tally:
    def __init__(self):
        self.passed = self.failed = self.skipped = 0

    def add(self, file, result):
        """Counts the result, and returns its report."""
        title = f"{file}: {result.name}"
        if result.passed and not result.skipped:
            self.passed += 1
            return f"ok {title}"
        if result.skipped:
            self.skipped += 1
            return f"ok {title} # skip"
        self.failed += 1
        return "\n# ".join([f"not ok {title}", *result.details.splitlines()])
