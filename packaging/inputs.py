"""Downloads and unpacks what a release is built from.

locks/ARCH pins every input by file name, which includes the version, and by SHA-256. The name
tells the origin: conda-forge (.conda, .tar.bz2), a Debian package (.deb), or a Debian source
package (.dsc), which is cross-compiled here. The section tells the role:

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
import shlex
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

# Source package -> its options for ./configure, and the arguments of each run of make.
RECIPES = {
    "gnutls28": (
        "--disable-maintainer-mode --disable-dependency-tracking --disable-rpath --disable-cxx "
        "--disable-doc --disable-guile --disable-libdane --disable-nls --disable-tests "
        "--disable-tools --with-included-unistring --without-brotli --without-idn "
        "--without-p11-kit --without-tpm --without-tpm2 --without-zlib --without-zstd",
        # WARN_CFLAGS has -fanalyzer, which takes most of the compile time. A patch of Debian's
        # adds a source file to gl/Makefile.am, but not to the generated Makefile.in.
        ["-C gl WARN_CFLAGS= 'libgnu_la_OBJECTS=$(am_libgnu_la_OBJECTS) gl_linkedhash_list.lo'",
         "-C lib WARN_CFLAGS=", "-C lib install"],
    ),
    "libmicrohttpd": (
        "--disable-dependency-tracking --disable-static --disable-curl --disable-doc "
        "--disable-examples --enable-epoll --enable-https",
        ["-C src/microhttpd", "-C src/microhttpd install"],
    ),
    "postgresql-15": (
        "--disable-rpath --with-gssapi --with-ssl=openssl --without-readline --without-zlib",
        ["-C src/interfaces/libpq all-shared-lib", "-C src/interfaces/libpq install-lib-shared"],
    ),
}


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
        return {".deb": "debian", ".dsc": "source"}.get(Path(self.path).suffix, "conda")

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
        self.include_dirs: list[Path] = []
        # Package -> the directory with its licence files.
        self.licences: dict[Pin, Path] = {}

        tools = [pin for pin in self.pins if pin.role == "toolchain"]
        others = [pin for pin in self.pins if pin not in tools]
        self.toolchain = cached(f"{arch}-toolchain", tools, partial(toolchain_unpack, tools))
        self.sysroot = self.toolchain / self.triplet / "sysroot"

        pins = [pin for pin in others if pin.origin == "conda"]
        conda = cached(f"{arch}-conda", (pins, CONDA_PREFIX),
                       partial(conda_unpack, pins, CONDA_PREFIX))
        self.add(pins, conda, ["lib"], ["include"])

        pins = [pin for pin in others if pin.origin == "debian"]
        self.debian = cached(f"{arch}-debian", pins, partial(debian_unpack, pins))
        self.add(pins, self.debian, [f"usr/lib/{arch}-linux-gnu"],
                 ["usr/include", f"usr/include/{arch}-linux-gnu"])

        for pin in others:
            if pin.origin == "source":
                # It is compiled with, and against, what precedes it in the lock file.
                key = (self.pins[:self.pins.index(pin) + 1], RECIPES[pin.name])
                built = cached(f"{arch}-{pin.name}", key, partial(self.source_build, pin))
                self.add([pin], built, ["usr/lib"], ["usr/include"])

    def add(self, pins: list[Pin], root: Path, libraries: list[str], headers: list[str]) -> None:
        self.library_dirs += [root / folder for folder in libraries]
        self.include_dirs += [root / folder for folder in headers]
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

    def source_build(self, pin: Pin, root: Path) -> None:
        options, makes = RECIPES[pin.name]
        description = download(debian_mirror, pin.path, pin.sha256)
        for sha256, name in re.findall(r"^ (\w{64}) \d+ (\S+)$", description.read_text(), re.M):
            download(debian_mirror, f"{os.path.dirname(pin.path)}/{name}", sha256)
        env = self.environment() | {
            "CFLAGS": "-O2 -std=gnu17 -fstack-protector-strong",
            "CPPFLAGS": " ".join(f"-I{folder}" for folder in self.include_dirs),
            "LDFLAGS": " ".join(["-s", "-Wl,-z,relro,-z,now"] + [
                f"-L{folder} -Wl,-rpath-link,{folder}" for folder in self.library_dirs]),
        }
        with tempfile.TemporaryDirectory() as temporary:
            source = Path(temporary, "source")
            run("dpkg-source", "--extract", description, source)
            run("./configure", f"--host={self.triplet}", "--prefix=/usr", "--sysconfdir=/etc",
                *options.split(), cwd=source, env=env)
            for arguments in makes:
                run("make", f"-j{JOBS}", f"DESTDIR={root}", *shlex.split(arguments),
                    cwd=source, env=env)
            debian_licence_copy(source / "debian/copyright", root / "licenses" / pin.name)
        # libtool would turn these into run paths of the next library.
        for archive in root.rglob("*.la"):
            archive.unlink()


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


def download(mirror: Callable[[], str], path: str, sha256: str) -> Path:
    """Downloads with apt's settings, such as its proxy. apt verifies the checksum."""
    target = CACHE / "downloads" / path
    if not target.exists() or sha256_of(target) != sha256:
        target.parent.mkdir(parents=True, exist_ok=True)
        target.unlink(missing_ok=True)
        run("/usr/lib/apt/apt-helper", "download-file", f"{mirror()}/{path}", target,
            f"SHA256:{sha256}")
    return target


# ---- conda-forge ---------------------------------------------------------------------------------
def conda_mirror() -> str:
    return os.environ.get("CONDA_FORGE_MIRROR") or "https://conda.anaconda.org/conda-forge"


def conda_extract(package: Path, root: Path) -> None:
    """A .conda is a ZIP file of tar archives; the older format is a single tar archive."""
    with tempfile.TemporaryDirectory() as temporary:
        archives = [package]
        if package.suffix == ".conda":
            shutil.unpack_archive(package, temporary, "zip")
            archives = sorted(Path(temporary).glob("*.tar.zst"))
        for archive in archives:
            run("tar", "--extract", "--no-same-owner", "--file", archive, "--directory", root)


def conda_relocate(root: Path, prefix: str) -> None:
    """Replaces the placeholder for the prefix in the files that root/info/paths.json names."""
    for entry in json.loads((root / "info/paths.json").read_text())["paths"]:
        file = root / entry["_path"]
        if "prefix_placeholder" not in entry or file.is_symlink():
            continue
        old, new = entry["prefix_placeholder"].encode(), prefix.encode()
        content = file.read_bytes()
        if entry.get("file_mode") == "binary":
            if len(new) > len(old):
                sys.exit(f"the path {prefix} is too long for {file}")
            # Each C string is padded to its former length, so that no offset changes.
            for string in re.findall(re.escape(old) + rb"[^\0]*\0", content):
                padded = string.replace(old, new).ljust(len(string), b"\0")
                content = content.replace(string, padded, 1)
        else:
            content = content.replace(old, new)
        mode = file.stat().st_mode
        file.unlink()  # it may be read-only
        file.write_bytes(content)
        file.chmod(mode)


def conda_unpack(pins: list[Pin], prefix: str, root: Path) -> None:
    """Unpacks packages into `root`, to be used from `prefix`. Their scripts are not run."""
    (root / "licenses").mkdir(parents=True)
    for pin in pins:
        conda_extract(download(conda_mirror, pin.path, pin.sha256), root)
        conda_relocate(root, prefix)
        if pin.role != "toolchain":
            (root / "info/licenses").rename(root / "licenses" / pin.name)
        shutil.rmtree(root / "info")


def toolchain_unpack(pins: list[Pin], root: Path) -> None:
    conda_unpack(pins, str(root), root)
    # It differs from GCC's built-in specs by adding this directory to every run path.
    for specs in root.glob("lib/gcc/*/*/specs"):
        specs.unlink()


# ---- Debian --------------------------------------------------------------------------------------
def debian_mirror() -> str:
    mirrors = os.environ.get("DEBIAN_MIRROR") or run(
        "apt-get", "indextargets", "--format", "$(REPO_URI)", "Created-By: Packages",
        "Label: Debian")
    if not mirrors:
        sys.exit("apt knows no Debian mirror: run apt-get update, or set DEBIAN_MIRROR to its URL")
    return mirrors.split()[0].rstrip("/")


def debian_licence_copy(notice: Path, target: Path) -> None:
    """Copies a package's copyright file, and the common licences that it only refers to."""
    target.mkdir(parents=True)
    shutil.copy(notice, target)
    for name in re.findall(r"/usr/share/common-licenses/[\w.-]*\w", notice.read_text()):
        shutil.copy(name, target)


def debian_unpack(pins: list[Pin], root: Path) -> None:
    for pin in pins:
        run("dpkg-deb", "--extract", download(debian_mirror, pin.path, pin.sha256), root)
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
