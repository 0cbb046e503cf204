"""Provides GCC, CMake and Python for a Debian on x86-64 whose own are too old.

    python3 packaging/toolchain.py DIR      fills DIR with the commands, to be put on the PATH

They are conda-forge's builds, which locks/toolchain pins. The compiler uses the system's headers
and libraries. It has a prefix of its own, because it would find the libraries of CMake and Python.

Debian's Python runs this file and inputs.py, so both must work with Python 3.11.
"""

import fcntl
import os
import shlex
import shutil
import sys
from dataclasses import replace
from functools import partial
from pathlib import Path

from inputs import CACHE, HERE, cached, read_lock, toolchain_unpack

TRIPLET = "x86_64-conda-linux-gnu"
SYSTEM_FLAGS = "--sysroot=/ -idirafter /usr/include/x86_64-linux-gnu -B/usr/lib/x86_64-linux-gnu"


def unpacked(section: str) -> Path:
    """The directory with the commands of one section of the lock file."""
    pins = [replace(pin, role="toolchain") for pin in read_lock(HERE / "locks/toolchain")
            if pin.role == section]
    return cached(section, pins, partial(toolchain_unpack, pins)) / "bin"


def main(commands: Path) -> None:
    compiler, programs = unpacked("compiler"), unpacked("programs")
    shutil.rmtree(commands, ignore_errors=True)
    commands.mkdir(parents=True)
    for name in ("cmake", "cpack", "ctest", "python3"):
        (commands / name).symlink_to(programs / name)
    python = (programs / "python3").resolve()
    (commands / python.name).symlink_to(python)
    for name in ("gcc-ar", "gcc-ranlib", "gcov"):
        (commands / name).symlink_to(compiler / f"{TRIPLET}-{name}")
    gcc, wrapper = compiler / f"{TRIPLET}-gcc", commands / "gcc"
    wrapper.write_text(f'#!/bin/sh\nexec {shlex.quote(str(gcc))} {SYSTEM_FLAGS} "$@"\n')
    wrapper.chmod(0o755)
    # ccache identifies a compiler by its modification time.
    os.utime(wrapper, (gcc.stat().st_mtime, gcc.stat().st_mtime))
    (commands / "cc").symlink_to("gcc")


if __name__ == "__main__":
    CACHE.mkdir(parents=True, exist_ok=True)
    # Other checkouts share the cache.
    with open(CACHE / "toolchain.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        main(Path(sys.argv[1]))
