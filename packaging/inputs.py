"""Downloads and unpacks what a release is built from.

locks/ARCH pins every input by file name, which includes the version, and by SHA-256. The name
tells the origin: conda-forge (.conda, .tar.bz2) or Debian (.deb). The section tells the role:

    toolchain   GCC and glibc 2.28
    headers     for compiling only. They are Debian 12's, the oldest that kavka supports, so that
                the binary works with both the bundled libraries and those of Debian.
    linked      static libraries that become part of the binary
    bundled     shared libraries that are shipped beside it

Results are kept in a cache, in directories named by the hash of what they are made from.
"""

import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

HERE = Path(__file__).resolve().parent
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "kavka-packaging"
JOBS = len(os.sched_getaffinity(0))

# conda-forge's libraries look for configuration, plugins and certificates below their prefix. This
# one has none: only the .rpm puts files there. The system's own are meant for other versions of the
# libraries, and in /etc/kavka an administrator's ssl/cert.pem would replace the system's CAs.
CONDA_PREFIX = "/usr/lib/kavka"


@dataclass(frozen=True)
class Pin:
    role: str
    sha256: str
    path: str  # in the conda-forge channel or the Debian archive

    @property
    def file_name(self) -> str:
        return os.path.basename(self.path)

    @property
    def origin(self) -> str:
        return {".deb": "debian"}.get(Path(self.path).suffix, "conda")

    @property
    def name(self) -> str:
        if self.origin == "conda":
            return self.file_name.rsplit("-", 2)[0]
        return self.file_name.split("_")[0]


class Inputs:
    """The unpacked inputs of one architecture."""

    def __init__(self, arch: str) -> None:
        self.arch = arch
        self.triplet = f"{arch}-conda-linux-gnu"
        self.pins = read_lock(HERE / "locks" / arch)
        self.library_dirs: list[Path] = []
        # Package -> the directory with its licence files.
        self.licences: dict[Pin, Path] = {}

        tools = [pin for pin in self.pins if pin.role == "toolchain"]
        others = [pin for pin in self.pins if pin not in tools]
        self.toolchain = cached(f"{arch}-toolchain", tools, partial(toolchain_install, tools))
        self.sysroot = self.toolchain / self.triplet / "sysroot"

        pins = [pin for pin in others if pin.origin == "conda"]
        conda = cached(f"{arch}-conda", (pins, CONDA_PREFIX), partial(libraries_install, pins))
        self.add(pins, conda, "lib")

        pins = [pin for pin in others if pin.origin == "debian"]
        self.debian = cached(f"{arch}-debian", pins, partial(debian_unpack, pins))
        self.add(pins, self.debian, f"usr/lib/{arch}-linux-gnu")

    def add(self, pins: list[Pin], root: Path, library_dir: str) -> None:
        self.library_dirs.append(root / library_dir)
        self.licences |= {pin: root / "licenses" / pin.name for pin in pins}

    def tool(self, name: str) -> Path:
        return self.toolchain / "bin" / f"{self.triplet}-{name}"

    def environment(self) -> dict[str, str]:
        """For a build that sees no flags and no libraries of this machine."""
        ignored = {"CC", "CFLAGS", "CPPFLAGS", "LDFLAGS", "CPATH", "C_INCLUDE_PATH",
                   "LIBRARY_PATH", "LD_RUN_PATH", "PKG_CONFIG_PATH", "CMAKE_PREFIX_PATH"}
        kept = {name: value for name, value in os.environ.items() if name not in ignored}
        return kept | {"PATH": f"{self.toolchain}/bin:{kept['PATH']}",
                       "PKG_CONFIG_LIBDIR": str(self.debian / "pkgconfig")}


def run(*command: str | Path, cwd: Path | None = None, env: dict[str, str] | None = None) -> str:
    """Returns the command's standard output. If it fails, prints all output and exits."""
    done = subprocess.run(command, cwd=cwd, env=env, capture_output=True, text=True,
                          errors="replace", check=False)
    if done.returncode:
        sys.exit(f"{done.stdout}{done.stderr}failed: {' '.join(map(str, command))}")
    return done.stdout


def sha256_of(path: Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()


def read_lock(path: Path) -> list[Pin]:
    pins = []
    role = ""
    for line in path.read_text().splitlines():
        if line.startswith("["):
            role = line.strip("[]")
        elif line and not line.startswith("#"):
            pins.append(Pin(role, *line.split()))
    return pins


def cached(name: str, key: object, make: Callable[[Path], None]) -> Path:
    """Returns the directory that `make` fills, unless an earlier run did for the same key."""
    root = CACHE / f"{name}-{hashlib.sha256(repr(key).encode()).hexdigest()[:12]}"
    if not (root / "complete").exists():
        print(f"==> preparing {name}", flush=True)
        shutil.rmtree(root, ignore_errors=True)
        CACHE.mkdir(parents=True, exist_ok=True)
        make(root)
        (root / "complete").touch()
    return root


# ---- conda-forge ---------------------------------------------------------------------------------
def conda_install(pins: list[Pin], root: Path, *options: str) -> None:
    """Installs exactly these files, whose checksums micromamba verifies."""
    if not shutil.which("micromamba"):
        sys.exit("micromamba is required, to install the compiler and libraries of conda-forge")
    settings = json.loads(run("micromamba", "config", "list", "channel_alias", "--all", "--json"))
    channel = f"{settings['channel_alias'].rstrip('/')}/conda-forge"
    env = os.environ | {"CONDA_PKGS_DIRS": str(CACHE / "downloads/conda"),
                        "MAMBA_REGISTER_ENVS": "false"}
    with tempfile.NamedTemporaryFile("w", suffix=".txt") as explicit:
        print("@EXPLICIT", *(f"{channel}/{pin.path}#sha256:{pin.sha256}" for pin in pins),
              sep="\n", file=explicit, flush=True)
        run("micromamba", "create", "--yes", "--skip-run-link-scripts", "--prefix", root,
            "--file", explicit.name, *options, env=env)


def toolchain_install(pins: list[Pin], root: Path) -> None:
    conda_install(pins, root)
    # It differs from GCC's built-in specs by adding this directory to every run path.
    for specs in root.glob("lib/gcc/*/*/specs"):
        specs.unlink()


def libraries_install(pins: list[Pin], root: Path) -> None:
    conda_install(pins, root, "--relocate-prefix", CONDA_PREFIX)
    for path in root.glob("conda-meta/*.json"):
        record = json.loads(path.read_text())
        shutil.copytree(Path(record["extracted_package_dir"], "info/licenses"),
                        root / "licenses" / record["name"])


# ---- Debian --------------------------------------------------------------------------------------
def debian_mirror() -> str:
    mirrors = os.environ.get("DEBIAN_MIRROR") or run(
        "apt-get", "indextargets", "--format", "$(REPO_URI)", "Created-By: Packages",
        "Label: Debian")
    if not mirrors:
        sys.exit("apt knows no Debian mirror: run apt-get update, or set DEBIAN_MIRROR to its URL")
    return mirrors.split()[0].rstrip("/")


def debian_download(path: str, sha256: str) -> Path:
    """Downloads with apt's settings, such as its proxy. apt verifies the checksum."""
    target = CACHE / "downloads/debian" / os.path.basename(path)
    if not target.exists() or sha256_of(target) != sha256:
        target.parent.mkdir(parents=True, exist_ok=True)
        target.unlink(missing_ok=True)
        run("/usr/lib/apt/apt-helper", "download-file", f"{debian_mirror()}/{path}", target,
            f"SHA256:{sha256}")
    return target


def debian_licence_copy(notice: Path, target: Path) -> None:
    """Copies a package's copyright file, and the common licences that it only refers to."""
    target.mkdir(parents=True)
    shutil.copy(notice, target)
    for name in re.findall(r"/usr/share/common-licenses/[\w.-]*\w", notice.read_text()):
        shutil.copy(name, target)


def debian_unpack(pins: list[Pin], root: Path) -> None:
    for pin in pins:
        run("dpkg-deb", "--extract", debian_download(pin.path, pin.sha256), root)
    for pin in pins:
        if pin.role != "headers":
            debian_licence_copy(root / "usr/share/doc" / pin.name / "copyright",
                                root / "licenses" / pin.name)
    # pkg-config modules for this directory. They lose their requirements, which are not here
    # because nothing is linked with them.
    (root / "pkgconfig").mkdir()
    for module in root.glob("usr/lib/*/pkgconfig/*.pc"):
        text = re.sub(r"^Requires.*\n", "", module.read_text(), flags=re.M)
        (root / "pkgconfig" / module.name).write_text(re.sub(r"/usr\b", f"{root}/usr", text))
