"""Runs the examples of a release's page with that release's own `pages` module, and prints TAP.

    page.py PAGE     in the release's tree, under tests/support/isolate

Unlike in the release's run, JSON may have gained members.
"""

import os
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, "tests/examples")
import pages
from shell import KAVKA, Failure

has_same_shape = pages.has_shape


def has_at_least_shape(actual, shown):
    if isinstance(actual, dict) and isinstance(shown, dict):
        actual = {key: value for key, value in actual.items() if key in shown}
    return has_same_shape(actual, shown)


def run_page(page, directory):
    # The generated tables describe the release; they are not examples.
    steps = [step for step in pages.steps(page, directory) if "generated tables" not in step[0]]
    print(f"1..{len(steps)}")
    for number, (title, action) in enumerate(steps, 1):
        name = title.removeprefix(f"{page}:").strip()
        try:
            action()
            print(f"ok {number} {name}")
        except Failure as failure:
            output = Path(directory, "output").read_text(errors="replace")
            print(f"not ok {number} {name}", failure, *output.splitlines()[-10:], sep="\n# ")
            return 1
    return 0


def main():
    # Without the isolation, `kavka stop` would end every broker of the machine.
    assert os.getppid() == 1
    pages.has_shape = has_at_least_shape
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
        Path(directory, "bin").mkdir()
        Path(directory, "bin/kavka").symlink_to(KAVKA)
        return run_page(sys.argv[1], directory)


sys.exit(main())
