#!/usr/bin/env python3
"""Runs published test suites under the `cargo-seedbed` of the PATH, and prints the tables of
reports/findings/existing-tests.md. Fails if a result is worse than suites.toml says."""

import argparse
import json
import os
import re
import resource
import shutil
import subprocess
import sys
import tempfile
import tomllib
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import TypedDict

SUITES = Path(__file__).resolve().parent / "suites.toml"
CARGO_HOME = Path(os.environ.get("CARGO_HOME", Path.home() / ".cargo"))
CRATE_OPTIONS = ["--seeds=0..100", "--for=2s"]
COMMAND_OPTIONS = ["--seeds=0..10"]
FLAKY_SECONDS = 60
TOGETHER = "[tests together]"
# The least share of the tests that pass natively which must pass here, or fail by a real bug.
SHARE_MIN = 0.95
# Each crate is built and run as by its authors, without the settings of seedbed's own build.
# A backtrace takes so long that it changes which seeds fail.
UNSET_VARIABLES = [
    "CARGO_TARGET_DIR",
    "CARGO_PROFILE_DEV_CODEGEN_UNITS",
    "RUSTFLAGS",
    "RUST_BACKTRACE",
    "RUST_TEST_THREADS",
]


@dataclass(frozen=True, kw_only=True)
class Crate:
    name: str
    version: str
    targets: str = "--tests"
    arguments: list[str] = field(default_factory=list)
    bugs: list[str] = field(default_factory=list)
    found_by_default: list[str] = field(default_factory=list)
    is_held_out: bool = False

    def title(self) -> str:
        return f"{self.name} {self.version}{' (held out)' if self.is_held_out else ''}"


@dataclass(frozen=True, kw_only=True)
class FlakyTest(Crate):
    test: str
    report: str
    symptom: str
    is_known_miss: bool = False


@dataclass(frozen=True, kw_only=True)
class Command:
    name: str
    preparation: str
    words: list[str]


class Stream(TypedDict):
    text: str


class Run(TypedDict):
    stdout: Stream
    stderr: Stream


class Failure(TypedDict):
    run: Run
    trace: str | None


class Test(TypedDict):
    """The result of one test, as `--json` has it."""

    binary: str
    name: str | None
    verdict: str
    seeds: int
    failed_seeds: int
    preemptions: int
    native: dict[str, int]
    failure: Failure | None
    report: list[str]
    seconds: float
    seconds_to_failure: float | None


def row(*cells: object) -> None:
    print("|", " | ".join(map(str, cells)), "|", flush=True)


def table(*headings: str) -> None:
    print()
    row(*headings)
    print("|---|" + "--:|" * (len(headings) - 1))


def cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def prepare(words: list[str], folder: Path) -> None:
    """Runs a command that must succeed, and shows its output only if it fails."""
    ended = subprocess.run(words, cwd=folder, capture_output=True, text=True, check=False)
    if ended.returncode != 0:
        sys.exit(f"{words} fails in {folder}:\n{ended.stdout}{ended.stderr}")


def title_of(test: Test) -> str:
    return " ".join(filter(None, [test["binary"], test["name"]]))


@dataclass(frozen=True)
class Scratch:
    """A folder outside any workspace, for sources, builds and results."""

    folder: Path

    def build(self, crate: Crate) -> Path:
        """Unpacks the published archive of `crate`, builds its tests, and returns its folder."""
        folder = self.folder / f"{crate.name}-{crate.version}"
        if not folder.exists():
            prepare(["cargo", "info", f"{crate.name}@{crate.version}"], self.folder)
            archive = next(CARGO_HOME.glob(f"registry/cache/*/{folder.name}.crate"))
            shutil.unpack_archive(archive, self.folder, "gztar")
            for pinned_compiler in folder.glob("rust-toolchain*"):
                pinned_compiler.unlink()
        prepare(["cargo", "test", "--no-run", crate.targets, *crate.arguments], folder)
        return folder

    def run(
        self,
        folder: Path,
        name: str,
        words: list[str],
        program: str = "cargo-seedbed",
        timeout: float | None = None,
    ) -> tuple[list[Test], float]:
        """Returns the results of `cargo seedbed` with these `words`, and its CPU seconds. The
        results of tests together come last, with the name `TOGETHER`."""
        begin = cpu_seconds()
        command = [program, words[0], "--json", *words[1:]]
        ended = subprocess.run(
            command, cwd=folder, capture_output=True, text=True, check=False, timeout=timeout
        )
        if ended.returncode not in (0, 1, 3):
            sys.exit(f"{command} fails in {folder}:\n{ended.stderr}")
        (self.folder / f"{name}.json").write_text(ended.stdout)
        report = json.loads(ended.stdout)
        together = [{**group, "name": TOGETHER} for group in report.get("together", [])]
        return report["tests"] + together, cpu_seconds() - begin


@contextmanager
def open_scratch(folder: Path | None) -> Iterator[Scratch]:
    """Uses `folder` or else a temporary one, and removes settings that would change a result."""
    for variable in UNSET_VARIABLES:
        os.environ.pop(variable, None)
    with tempfile.TemporaryDirectory(dir="/var/tmp") as temporary:
        scratch = Scratch(Path(folder or temporary).resolve())
        scratch.folder.mkdir(exist_ok=True)
        yield scratch


@dataclass
class Measurement:
    scratch: Scratch
    errors: list[str] = field(default_factory=list)

    def reject(self, test: Test, reason: str) -> None:
        self.errors.append("\n    ".join([f"{title_of(test)}: {reason}", *test["report"]]))

    def column_of(self, crate: Crate, test: Test) -> str:
        match test["verdict"]:
            case "passed":
                return "pass"
            case "broken" if test["native"]["failures"] > 0:
                return "fail natively"
            case "not-simulated" | "difference" | "vacuous":
                return "no verdict"
            case "flaky" | "flaky-not-repeated" if title_of(test) in crate.bugs:
                return "real bugs"
        self.reject(test, f"it is {test['verdict']}, and no bug explains that")
        return "unexplained"

    def require_finds(self, crate: Crate, tests: list[Test]) -> None:
        verdicts = {title_of(test): test["verdict"] for test in tests}
        for title in crate.found_by_default:
            verdict = verdicts.get(title, "missing")
            if verdict != "flaky":
                self.errors.append(f"{title}: it is {verdict}, but the defaults must find it flaky")

    def crates(self, crates: list[Crate]) -> None:
        columns = ["fail natively", "pass", "real bugs", "no verdict", "unexplained", "seeds"]
        table("crate", *columns, "binaries together", "CPU s")
        total: Counter[str] = Counter()
        for crate in crates:
            options = [] if crate.found_by_default else CRATE_OPTIONS
            words = ["test", crate.targets, *crate.arguments, *options]
            tests, seconds = self.scratch.run(self.scratch.build(crate), crate.name, words)
            self.require_finds(crate, tests)
            judged = [(test["name"], self.column_of(crate, test)) for test in tests]
            counts = Counter(column for name, column in judged if name != TOGETHER)
            groups = Counter(column for name, column in judged if name == TOGETHER)
            together = ", ".join(f"{count} {column}" for column, count in groups.items())
            counts["seeds"] = sum(test["seeds"] for test in tests)
            row(crate.title(), *(counts[column] for column in columns), together, round(seconds))
            total += counts
            if counts["pass"] == 0:
                self.errors.append(f"no test of {crate.name} passes")
        good = total["pass"] + total["real bugs"]
        counted = good + total["no verdict"] + total["unexplained"]
        print(f"\n{good} of {counted} tests pass, or fail by a real bug.")
        if good < SHARE_MIN * counted:
            self.errors.append(f"{good} of {counted} is less than {SHARE_MIN:.0%}")

    def flaky_tests(self, flaky_tests: list[FlakyTest]) -> None:
        table("test", "found after", "seeds that fail", "native runs that fail", "CPU s in all")
        for flaky in flaky_tests:
            words = ["test", flaky.targets, *flaky.arguments, f"--for={FLAKY_SECONDS}s"]
            words += ["--test-threads=1", "--", "--exact", flaky.test]
            folder = self.scratch.build(flaky)
            [test], seconds = self.scratch.run(folder, f"flaky-{flaky.name}", words)
            has_symptom = any(re.search(flaky.symptom, line) for line in test["report"])
            is_found = test["verdict"] == "flaky" and has_symptom
            native = test["native"]
            row(
                f"[`{flaky.test}`]({flaky.report}) of {flaky.title()}",
                f"{test['seconds_to_failure']:.1f} s" if is_found else "missed",
                f"{test['failed_seeds']} of {test['seeds']}",
                f"{native['failures']} of {native['failures'] + native['passes']}",
                round(seconds),
            )
            if not is_found and not flaky.is_known_miss:
                self.reject(test, "its reported failure is not found")

    def commands(self, commands: list[Command]) -> None:
        table("suite", "verdict", "seeds", "preemptions", "CPU s")
        for command in commands:
            folder = self.scratch.folder / command.name
            folder.mkdir(exist_ok=True)
            prepare(["sh", "-ec", command.preparation], folder)
            words = ["stress", *COMMAND_OPTIONS, "--", *command.words]
            [test], seconds = self.scratch.run(folder, command.name, words)
            row(command.name, test["verdict"], test["seeds"], test["preemptions"], round(seconds))
            if test["verdict"] != "passed":
                self.reject(test, f"it is {test['verdict']}")
            elif test["preemptions"] == 0:
                self.reject(test, "no test with threads has run")


def main() -> None:
    suites = tomllib.loads(SUITES.read_text())
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help="runs only the entries with these names")
    parser.add_argument("--only", choices=list(suites), help="runs only this kind of entry")
    parser.add_argument("--folder", type=Path, help="keeps sources and results here; no workspace")
    options = parser.parse_args()
    for kind, entries in suites.items():
        named = [it for it in entries if not options.names or it["name"] in options.names]
        suites[kind] = named if options.only in (None, kind) else []
    if not any(suites.values()):
        parser.error("no entry is selected")
    with open_scratch(options.folder) as scratch:
        measurement = Measurement(scratch)
        if suites["flaky"]:
            measurement.flaky_tests([FlakyTest(**entry) for entry in suites["flaky"]])
        if suites["command"]:
            measurement.commands([Command(**entry) for entry in suites["command"]])
        if suites["crate"]:
            measurement.crates([Crate(**entry) for entry in suites["crate"]])
    if measurement.errors:
        sys.exit("\n".join(measurement.errors))


if __name__ == "__main__":
    main()
