"""The table of cases. A case is a decorated function in a file cases_*.py, and gets a Stage.

An incident starts its traffic and returns; `doctor` then runs until it names the cause. A healthy
case returns a predicate; `doctor` runs until that holds, and must never warn.
"""

from collections.abc import Callable
from dataclasses import dataclass

TOPIC, GROUP = "payments", "ledger"
OF_TOPIC, OF_GROUP, OF_CLUSTER = ("--topic", TOPIC), ("--group", GROUP), ()
CASES = []


@dataclass
class Case:
    stage: Callable
    target: tuple  # doctor's arguments
    cause: str | None  # as in its JSON; None: healthy
    culprit: str  # a pattern for the finding's message
    also: tuple = ()  # other causes that are true of it
    needs: str = ""  # the permission that is named instead to a user with a consumer's ACLs
    is_info: bool = False  # the finding need not be a warning
    is_kavka_only: bool = False
    is_short: bool = False  # for CI: quick, and independent of the machine's speed
    is_long: bool = False  # runs only by name

    @property
    def name(self):
        return self.stage.__name__.replace("_", "-")


def incident(target, cause, culprit, **fields):
    return lambda stage: CASES.append(Case(stage, target, cause, culprit, **fields))


def healthy(target, **fields):
    return incident(target, None, "", **fields)
