"""Applies the edits of differences/*.txt to a release's tree. The README there has the format."""

import re

HEAD = re.compile(r"(\S+): (?:added|changed|text): (.+)")
EDIT = re.compile(r"((?:\n-.*)+)((?:\n\+.*)*)(?:\n=)?")


def without_signs(lines):
    return "\n".join(line[1:] for line in lines.split("\n")[1:])


def apply(differences, tree):
    for head, body in re.findall(r"^([^#\n].*)((?:\n[-+=].*)*)", differences, re.MULTILINE):
        match = HEAD.fullmatch(head)
        if not match or not body or EDIT.sub("", body):
            raise ValueError(f"malformed difference:\n{head}{body}")
        path = tree / match[1]
        text = path.read_text()
        for minus, plus in EDIT.findall(body):
            old, new = without_signs(minus), without_signs(plus)
            if old not in text:
                raise ValueError(f"{match[1]} lacks this text:\n{old}")
            text = text.replace(old, new)
        path.write_text(text)
