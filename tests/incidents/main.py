"""Stages incidents with real clients: `kavka doctor` must name the cause and the culprit of each,
and must not warn about a healthy application that looks similar.

    tests/incidents/run [options] [PATTERN...]

The cases are in cases_*.py; table.py explains how to add one.
"""

import argparse
import fnmatch
import importlib
import re
import sys
import tempfile
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import Failed, wait_for
from stage import Stage
from table import CASES

DIAGNOSIS_S = 240


def report(findings):
    return "".join(f"\n    {f['status']} {f.get('cause') or f['check']}: {f['message']}"
                   + (f"\n      {f['remedy']}" if f.get("remedy") else "") for f in findings)


def is_alarm(finding):
    return finding["status"] in ("WARN", "FAIL")


def is_answer(case, finding, options):
    if options.restricted and case.needs:
        return case.needs in finding["message"]
    return (finding.get("cause") == case.cause and re.search(case.culprit, finding["message"])
            and (is_alarm(finding) or case.is_info or options.restricted))


def check_incident(case, stage):
    """The evidence builds up over time. No other cause may be blamed meanwhile."""
    def is_named():
        findings = stage.diagnose(case.target)
        for finding in filter(is_alarm, findings):
            if finding.get("cause") not in (None, case.cause, *case.also):
                raise Failed(f"wrong cause: {finding['cause']}")
        return any(is_answer(case, finding, stage.options) for finding in findings)

    case.stage(stage)
    wait_for(case.cause, is_named, DIAGNOSIS_S, interval_s=2)


def check_healthy(case, stage):
    is_over = case.stage(stage)

    def stays_quiet():
        if any(map(is_alarm, stage.diagnose(case.target))):
            raise Failed("false alarm")
        return is_over()

    wait_for("the end of the traffic", stays_quiet, 3600, interval_s=2)


def play(case, options):
    begun, failure = time.monotonic(), ""
    with tempfile.TemporaryDirectory() as directory:
        stage = Stage(Path(directory), options)
        try:
            with stage:
                (check_incident if case.cause else check_healthy)(case, stage)
        except Exception:
            failure = "\n" + traceback.format_exc(limit=-3).rstrip()
    shown = report(stage.findings) if failure or options.verbose else ""
    print(f"{'FAIL' if failure else 'ok':4} {case.name} ({time.monotonic() - begun:.0f} s)"
          f"{failure}{shown}", flush=True)
    return not failure


def is_selected(case, options):
    if case.is_kavka_only and options.broker != "kavka":
        return False
    if options.patterns:
        return any(fnmatch.fnmatch(case.name, pattern) for pattern in options.patterns)
    return case.is_short if options.short else not case.is_long


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*", metavar="PATTERN", help="names of cases")
    parser.add_argument("--short", action="store_true", help="only the cases for CI")
    parser.add_argument("--broker", choices=["kavka", "apache"], default="kavka")
    parser.add_argument("--client", choices=["librdkafka", "java"], default="librdkafka")
    parser.add_argument("--protocol", choices=["classic", "consumer"], default="classic")
    parser.add_argument("--restricted", action="store_true",
                        help="diagnose with only a consumer's ACLs, and --observe 60s")
    parser.add_argument("--jobs", type=int, default=4, help="cases that run at once")
    parser.add_argument("--verbose", action="store_true", help="print each last diagnosis")
    options = parser.parse_args()
    for path in sorted(Path(__file__).parent.glob("cases_*.py")):
        importlib.import_module(path.stem)
    cases = [case for case in CASES if is_selected(case, options)]
    if not cases:
        parser.error("no such case; there are: " + " ".join(case.name for case in CASES))
    with ThreadPoolExecutor(options.jobs) as pool:
        passed = list(pool.map(lambda case: play(case, options), cases))
    print(f"{sum(passed)} of {len(passed)} cases passed")
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
