"""Installs published versions of servers, each into a folder of its own and without root."""

import platform
import shutil
import subprocess
import sys
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path

# The Python of the nodes. Its version is part of what a seed means.
NODE_PYTHON = "/usr/bin/python3"
DEBIAN_KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"


def output_of(*words: str | Path, folder: Path | None = None) -> str:
    """Runs a command that must succeed, and shows its output only if it fails."""
    ended = subprocess.run(words, cwd=folder, capture_output=True, text=True, check=False)
    if ended.returncode != 0:
        sys.exit(f"`{' '.join(map(str, words))}` fails:\n{ended.stdout}{ended.stderr}")
    return ended.stdout


def debian_mirror() -> str:
    """The address from which this machine gets its own release of Debian."""
    own_suite = platform.freedesktop_os_release().get("VERSION_CODENAME")
    words = ["apt-get", "indextargets", "--no-release-info", "--format=$(RELEASE) $(REPO_URI)"]
    for line in output_of(*words).splitlines():
        suite, address = line.split()
        if suite == own_suite:
            return address
    sys.exit("apt has no source for this machine's release. The yardstick needs Debian.")


@cache
def updated_apt(suite: str, folder: Path) -> list[str]:
    """The command of an apt that sees only `suite`, and keeps its state in `folder`."""
    (folder / "lists/partial").mkdir(parents=True, exist_ok=True)
    sources = folder / "sources.list"
    sources.write_text(f"deb [signed-by={DEBIAN_KEYRING}] {debian_mirror()} {suite} main\n")
    settings = {
        "Dir::Etc::SourceList": sources,
        "Dir::Etc::SourceParts": "-",
        "Dir::State::Lists": folder / "lists",
        "Dir::State::Status": "/dev/null",
        "Dir::Cache": folder,
    }
    apt = ["apt-get", *(f"--option={name}={value}" for name, value in settings.items())]
    output_of(*apt, "update", "--error-on=any")
    return apt


@dataclass(frozen=True, kw_only=True)
class Release:
    """A `[[release]]` of yardstick.toml, which explains the fields."""

    system: str
    version: str
    source: str
    package: str
    suite: str = ""
    is_minimum: bool = False
    links: dict[str, str] = field(default_factory=dict)

    def install(self, parent: Path, downloads: Path) -> None:
        folder = parent / f"{self.system}-{self.version}"
        marker = folder / "is-installed"
        if marker.exists():
            return
        shutil.rmtree(folder, ignore_errors=True)
        match self.source:
            case "pypi":
                self.install_from_pypi(folder)
            case "conda-forge":
                words = ["micromamba", "create", "--yes", "--channel=conda-forge"]
                output_of(*words, "--prefix", folder, f"{self.package}=={self.version}")
            case "debian":
                self.install_from_debian(folder, downloads / self.suite)
            case _:
                sys.exit(f"{folder.name} has the unknown source '{self.source}'")
        for name, target in self.links.items():
            (folder / target).chmod(0o755)
            (folder / name).symlink_to(target)
        marker.touch()

    def install_from_pypi(self, folder: Path) -> None:
        words = [sys.executable, "-m", "pip", "install", "--no-deps", "--no-compile"]
        output_of(*words, "--target", folder, f"{self.package}=={self.version}")
        # Nodes write no bytecode, so each start would compile the library again.
        output_of(NODE_PYTHON, "-m", "compileall", "-q", "-d", self.package, folder)

    def install_from_debian(self, folder: Path, state: Path) -> None:
        apt = updated_apt(self.suite, state)
        folder.mkdir()
        output_of(*apt, "download", self.package, folder=folder)
        archive = next(folder.glob("*.deb"))
        version = output_of("dpkg-deb", "--field", archive, "Version").strip()
        if not version.startswith((f"{self.version}-", f"{self.version}+")):
            comparison = ["dpkg", "--compare-versions", version, "gt", self.version]
            difference = f"{self.suite} has {self.package} {version}, and not {self.version}"
            if not self.is_minimum or subprocess.call(comparison) != 0:
                sys.exit(f"{difference}. Correct its release in yardstick.toml.")
            print(f"note: {difference}", file=sys.stderr)
        output_of("dpkg-deb", "--extract", archive, folder)
        archive.unlink()
