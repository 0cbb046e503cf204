"""The last release, from git's history."""

import os
import subprocess
import tempfile
from pathlib import Path

RELEASE = "7dd16ba1"
TOP = Path(__file__).resolve().parents[2]
os.environ["PATH"] = f"{TOP}/build/toolchain:{os.environ['PATH']}"  # as in support/env.sh


def has_history():
    if not (TOP / ".git").exists():
        return False
    return subprocess.run(["git", "cat-file", "-e", RELEASE], cwd=TOP, check=False).returncode == 0


def extract(tree):
    archive = subprocess.check_output(["git", "archive", RELEASE], cwd=TOP)
    subprocess.run(["tar", "-x", "-C", tree], input=archive, check=True)


def binary(cache):
    """Builds it on first use, without optimization."""
    path = cache / "released" / RELEASE / "kavka"
    if not path.exists():
        path.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=path.parent) as tree:
            extract(tree)
            subprocess.run(["cmake", "-B", "build", "-G", "Ninja", "-DCMAKE_BUILD_TYPE=None",
                            "-DKAVKA_TESTS=OFF", "-DKAVKA_WERROR=OFF"], cwd=tree, check=True)
            subprocess.run(["cmake", "--build", "build", "--target", "kavka"], cwd=tree, check=True)
            os.replace(f"{tree}/build/kavka", path)
    return path
