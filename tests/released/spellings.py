"""Checks that each name, letter and abbreviation of a released option still means that option."""

import re

import tables
from harness import execute, run


def meaning(binary, command, spelling):
    """The option's full name, or None. Whatever the option's type, this line is a usage error that
    names it, so the command never runs."""
    done = execute(binary, *command.split(), "--help", f"{spelling}=?", spelling, status=None)
    if spelling[1] != "-" and "unknown option" in done.stderr:
        is_flag = execute(binary, *command.split(), "--help", spelling, status=None).returncode == 0
        return "a flag" if is_flag else None
    name = re.search(r": (--[\w.-]+)", done.stderr.partition("\n")[0])
    return name and name[1]


def documented(binary, command):
    text = run(binary, "help", *command.split(), "--all", status=None)
    return tables.options(command, binary) + re.findall(r"^  (-\w), ", text, re.M)


def is_in_short_part(old, new, name):
    """The commands whose options have changed, and one for each dialect of the parser."""
    return name in ("topics", "quorum") or any(
        documented(old, command) != documented(new, command) for command in commands(old, name))


def commands(binary, name):
    return dict.fromkeys([name, *tables.actions(name, binary)])


def spellings(binary, name):
    """Yields (command, spelling, meaning)."""
    for command in commands(binary, name):
        seen = {"-", "--"}
        for spelling in documented(binary, command):
            while spelling not in seen and (option := meaning(binary, command, spelling)):
                yield command, spelling, option
                seen.add(spelling)
                spelling = spelling[:-1]


def differences(old, new, name):
    return [f"-option {command} {spelling} for {option}"
            for command, spelling, option in spellings(old, name)
            if meaning(new, command, spelling) != option]
