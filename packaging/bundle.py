"""Collects the shared libraries of a release binary, and checks that glibc is all else it needs.

The binary has the run path RUN_PATH, which applies to dlopen() too. The dynamic linker resolves
$ORIGIN from the real file, so a link to the binary may be anywhere. It is a DT_RPATH, not a
DT_RUNPATH: that is inherited by the libraries, and LD_LIBRARY_PATH cannot mix others into them.
"""

import re
import shutil
import sys
from pathlib import Path

from inputs import Inputs, run

RUN_PATH = "$ORIGIN/../lib/kavka"
GLIBC_VERSION = (2, 28)
GLIBC = re.compile(r"(lib(c|dl|m|pthread|resolv|rt|util)|ld-linux[\w-]*)\.so\.\d")
# readline is under the GPL, which would extend to the whole archive. kavka uses the system's if
# there is one.
NEVER_BUNDLED = re.compile(r"libreadline\.so\.\d")


def libraries_collect(inputs: Inputs, binary: Path, target: Path) -> None:
    """Fills `target` with regular files, because a wheel cannot hold links."""
    # The libraries that lazy_load() may open are the names among the binary's strings.
    loaded = re.findall(rb"(lib[\w-]+\.so\.\d+)\0", binary.read_bytes())
    pending = [*dependencies(binary), *(name.decode() for name in loaded)]
    shutil.rmtree(target, ignore_errors=True)
    while pending:
        name = pending.pop()
        copy = target / name
        if copy.exists() or GLIBC.fullmatch(name) or NEVER_BUNDLED.fullmatch(name):
            continue
        found = [folder / name for folder in inputs.library_dirs if (folder / name).exists()]
        if not found:
            sys.exit(f"no package in packaging/locks/{inputs.arch} has {name}")
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(found[0], copy)
        copy.chmod(0o755)
        pending += dependencies(copy)


def dependencies(path: Path) -> list[str]:
    """Returns the libraries that a file is linked with, after checking that it is portable."""
    text = run("env", "LC_ALL=C", "readelf", "--wide", "--dynamic", "--version-info", path)
    for major, minor in re.findall(r"Name: GLIBC_(\d+)\.(\d+)", text):
        if (int(major), int(minor)) > GLIBC_VERSION:
            sys.exit(f"{path} needs glibc {major}.{minor}")
    for run_path in re.findall(r"Library r(?:un)?path: \[(.*)\]", text):
        if not all(folder.startswith("$ORIGIN") for folder in run_path.split(":")):
            sys.exit(f"{path} has the run path {run_path}, which is not relative to it")
    return re.findall(r"Shared library: \[(.*)\]", text)


def licences_collect(inputs: Inputs, roles: set[str], target: Path) -> None:
    """Copies the licences of the packages with these roles, and lists their exact versions."""
    pins = [pin for pin in inputs.pins if pin.role in roles]
    shutil.rmtree(target, ignore_errors=True)
    for pin in pins:
        shutil.copytree(inputs.licences[pin], target / pin.name, copy_function=shutil.copyfile)
    (target / "PACKAGES").write_text(
        "The third-party packages in this build. Their source code is in Debian's source packages\n"
        "(pool/...), and for the others is named by the recipe in the conda-forge package.\n\n"
        + "".join(f"{pin.sha256}  {pin.path}\n" for pin in pins))
