"""The entry point of every command in the wheel, which cannot hold links to the binary.

It is outside the package `kavka`, whose imports would delay each command.
"""

import os
import signal
import sys


def main() -> None:
    # Python ignores these signals, and the binary would inherit that.
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    signal.signal(signal.SIGXFSZ, signal.SIG_DFL)
    # The name in argv[0] selects the command.
    os.execv(os.path.join(os.path.dirname(__file__), "kavka", "bin", "kavka"), sys.argv)
