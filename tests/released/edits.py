"""Applies the file `differences`, whose top describes the format, to a release's tree."""

import re

ENTRY = re.compile(r"(\S+): (?:added|corrected|text): .+((?:\n-.*)+)((?:\n\+.*)*)")


def without_signs(lines):
    return "\n".join(line[1:] for line in lines.split("\n")[1:])


def apply(differences, tree):
    for entry in re.findall(r"^[^#\n].*(?:\n[-+].*)*", differences, re.MULTILINE):
        match = ENTRY.fullmatch(entry)
        if not match:
            raise ValueError(f"malformed difference:\n{entry}")
        path, old, new = tree / match[1], without_signs(match[2]), without_signs(match[3])
        text = path.read_text()
        if text.count(old) != 1:
            raise ValueError(f"the old text occurs {text.count(old)} times:\n{entry}")
        path.write_text(text.replace(old, new))
