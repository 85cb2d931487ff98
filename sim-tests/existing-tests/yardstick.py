#!/usr/bin/env -S python3 -B
"""Prints a Markdown table of the CPU seconds until each flaky test of yardstick.toml fails as
reported: under `cargo seedbed test`, and in native loops on an idle and on a loaded machine.
It fails if seedbed misses a test that is not a known miss."""

import argparse
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
import tomllib
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from measure import FlakyTest, Scratch, Test, cpu_seconds, open_scratch, row, table

YARDSTICK = Path(__file__).resolve().parent / "yardstick.toml"
HEADINGS = {
    "seedbed": "seedbed",
    "old": "seedbed at 7a27dcf7",
    "idle": "native, idle",
    "loaded": "native, loaded",
}
NATIVE_CORES = 2
# A run that hangs is killed after this time. The slowest of the tests takes a second.
NATIVE_RUN_SECONDS = 5
# After its search, `cargo seedbed test` may take this long to shrink and to run tests natively.
OVERTIME_SECONDS = 240
# Cargo runs this in place of a test binary, and so tells how it would have started that.
RUNNER = """
import json, os, sys
print(json.dumps({"words": sys.argv[1:], "folder": os.getcwd(), "variables": dict(os.environ)}))
"""


@dataclass(frozen=True, kw_only=True)
class Entry(FlakyTest):
    filters: list[str] | None = None
    linked_program: str | None = None
    is_known_miss: bool = False

    def words(self, *options: str) -> list[str]:
        """The arguments with which `cargo` or `cargo-seedbed` runs this entry's tests."""
        selection = ["--exact", self.test] if self.filters is None else self.filters
        return ["test", self.targets, *self.arguments, *options, "--", *selection]

    def has_symptom(self, output: str) -> bool:
        return re.search(self.symptom, output) is not None


@dataclass(frozen=True, kw_only=True)
class Result:
    is_found: bool
    # The CPU seconds until the find, or else all that were used.
    seconds: float
    remark: str = ""

    def cell(self) -> str:
        figure = f"{self.seconds:.2f}" if self.is_found else f"missed in {self.seconds:.0f}"
        return f"{figure} ({self.remark})" if self.remark else figure


@dataclass(frozen=True, kw_only=True)
class Launch:
    """How cargo starts a test binary."""

    words: list[str]
    folder: str
    variables: dict[str, str]

    def test_names(self) -> list[str]:
        words = [*self.words, "--list", "--format=terse"]
        listing = subprocess.check_output(words, cwd=self.folder, env=self.variables, text=True)
        return re.findall(r"^(.*): test$", listing, re.MULTILINE)

    def failure(self, timeout: float) -> str | None:
        """Runs the tests once, and returns their output if they fail within `timeout` seconds."""
        with subprocess.Popen(
            self.words,
            cwd=self.folder,
            env=self.variables,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            errors="replace",
            process_group=0,
        ) as process:
            try:
                output, _ = process.communicate(timeout=timeout)
            except subprocess.TimeoutExpired:
                return None
            finally:
                if process.returncode is None:
                    with suppress(ProcessLookupError):
                        os.killpg(process.pid, signal.SIGKILL)
        if process.returncode < 0:
            # These are the words of seedbed's report, so that one symptom fits both.
            return f"{output}\nit is killed by {signal.Signals(-process.returncode).name}\n"
        return output if process.returncode != 0 else None


def launch_of(entry: Entry, folder: Path) -> Launch:
    runner = json.dumps([sys.executable, "-c", RUNNER])
    words = entry.words("--quiet", f"--config=target.'cfg(all())'.runner={runner}")
    ended = subprocess.run(["cargo", *words], cwd=folder, capture_output=True, check=True)
    for line in ended.stdout.splitlines():
        launch = Launch(**json.loads(line))
        if entry.test in launch.test_names():
            return launch
    sys.exit(f"{entry.name} has no test {entry.test}")


def link_program(name: str, launch: Launch) -> None:
    """Puts a program where older versions of cargo had it: above the folder of the test binary."""
    link = Path(launch.words[0]).parents[1] / name
    if not link.exists():
        link.symlink_to(launch.variables[f"CARGO_BIN_EXE_{name}"])


@contextmanager
def native_machine(is_loaded: bool) -> Iterator[None]:
    """Confines this script to two cores, each with a busy loop if `is_loaded`. That is the load of
    sim-tests/races/measure. A loop also ends if this script is killed."""
    all_cores = os.sched_getaffinity(0)
    cores = sorted(all_cores)[:NATIVE_CORES]
    loop = [sys.executable, "-c", f"import os\nwhile os.getppid() == {os.getpid()}: pass"]
    loops = []
    os.sched_setaffinity(0, cores)
    try:
        for core in cores if is_loaded else []:
            process = subprocess.Popen(loop)
            loops.append(process)
            os.sched_setaffinity(process.pid, [core])
        yield
    finally:
        for process in loops:
            process.kill()
            process.wait()
        os.sched_setaffinity(0, all_cores)


def output_of(test: Test) -> str:
    lines = list(test["report"])
    if failure := test["failure"]:
        lines += [failure["run"]["stdout"]["text"], failure["run"]["stderr"]["text"]]
    return "\n".join(lines)


def search_seconds(test: Test) -> float:
    """The time until the first failure of `test`, or else all its time."""
    seconds = test["seconds_to_failure"]
    return test["seconds"] if seconds is None else seconds


@dataclass(frozen=True, kw_only=True)
class Trial:
    """The measurements of one entry, each of which may use `budget` CPU seconds."""

    entry: Entry
    scratch: Scratch
    folder: Path
    launch: Launch
    budget: float

    def measure(self, column: str, programs: dict[str, str]) -> Result:
        name = f"{column}-{self.entry.name}"
        if column not in programs:
            with native_machine(is_loaded=column == "loaded"):
                return self.native_loop(name)
        searches = len(self.launch.test_names())
        if searches > 1 and column == "seedbed":
            # This version also searches the tests together, as one further test.
            searches += 1
        begin = cpu_seconds()
        try:
            return self.search(name, programs[column], searches)
        except subprocess.TimeoutExpired:
            return Result(is_found=False, seconds=cpu_seconds() - begin, remark="does not end")

    def native_loop(self, name: str) -> Result:
        begin = cpu_seconds()
        deadline = time.monotonic() + self.budget
        runs = 0
        seconds = 0.0
        while seconds < self.budget and (time_left := deadline - time.monotonic()) > 0:
            output = self.launch.failure(min(time_left, NATIVE_RUN_SECONDS))
            runs += 1
            seconds = cpu_seconds() - begin
            if output is not None and self.entry.has_symptom(output) and seconds <= self.budget:
                (self.scratch.folder / f"{name}.txt").write_text(output)
                return Result(is_found=True, seconds=seconds, remark=f"run {runs:,}")
        return Result(is_found=False, seconds=seconds, remark=f"{runs:,} runs")

    def run(self, name: str, program: str, *options: str) -> tuple[list[Test], float]:
        words = self.entry.words(*options)
        return self.scratch.run(self.folder, name, words, program, self.budget + OVERTIME_SECONDS)

    def search(self, name: str, program: str, searches: int) -> Result:
        share = self.budget / searches
        tests, total = self.run(name, program, f"--for={share:.3f}s", "--test-threads=1")
        remark = next(test["verdict"] for test in tests if test["name"] == self.entry.test)
        elapsed = 0.0
        for test in tests:
            # The times of the tests are real times. With one run at a time, they are about the CPU
            # times, or longer on a busy machine.
            elapsed += search_seconds(test)
            seconds = min(elapsed, total)
            if test["verdict"] != "flaky":
                continue
            if not self.entry.has_symptom(output_of(test)):
                remark = "another failure"
            elif seconds > self.budget:
                remark = "too late"
            elif not self.is_reproduced(name, program, test):
                remark = "no replay"
            else:
                return Result(is_found=True, seconds=seconds)
        return Result(is_found=False, seconds=total, remark=remark)

    def is_reproduced(self, name: str, program: str, test: Test) -> bool:
        failure = test["failure"]
        if failure is None or failure["trace"] is None:
            return False
        replays, _ = self.run(f"{name}-replay", program, f"--replay={failure['trace']}")
        return any(replay["verdict"] == "reproduced" for replay in replays)


def parse_options(entries: list[Entry]) -> argparse.Namespace:
    """Returns the options, with the selected `entries` and the `programs` of the columns."""
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("names", nargs="*", help="measures only the crates with these names")
    add("--half", choices=["open", "held-out", "all"], default="open", help="default: open")
    add("--columns", help=f"some of {','.join(HEADINGS)}; default: all, but `old` only with --old")
    add("--command", default="cargo-seedbed", metavar="PATH", help="the program of `seedbed`")
    add("--old", metavar="PATH", help="the program of `old`: cargo-seedbed at commit 7a27dcf7")
    add("--seconds", type=float, default=60, help="the CPU seconds for each cell; default: 60")
    add("--folder", type=Path, help="keeps sources, builds and results here; no workspace")
    options = parser.parse_args()
    if not options.seconds >= 1:
        parser.error("--seconds must be at least 1")

    if options.half != "all":
        entries = [it for it in entries if it.is_held_out == (options.half == "held-out")]
    for name in options.names:
        if not any(entry.name == name for entry in entries):
            parser.error(f"--half {options.half} has no crate '{name}'")
    options.entries = [it for it in entries if not options.names or it.name in options.names]

    if options.columns is None:
        options.columns = [column for column in HEADINGS if column != "old" or options.old]
    else:
        options.columns = options.columns.split(",")
    programs = {"seedbed": options.command, "old": options.old}
    options.programs = {}
    for column in options.columns:
        if column not in HEADINGS:
            parser.error(f"there is no column '{column}'. The columns are: {', '.join(HEADINGS)}")
        if column == "old" and options.old is None:
            parser.error("the column 'old' needs --old")
        if column in programs:
            path = shutil.which(programs[column])
            if path is None:
                parser.error(f"there is no program {programs[column]}")
            options.programs[column] = os.path.abspath(path)
    return options


def print_totals(label: str, rows: list[list[Result]]) -> None:
    finds = (sum(result.is_found for result in column) for column in zip(*rows, strict=True))
    row(f"{label}, of {len(rows)}", *finds)


def main() -> None:
    entries = [Entry(**entry) for entry in tomllib.loads(YARDSTICK.read_text())["flaky"]]
    options = parse_options(entries)
    # A native run has its own process group, so this script must get to kill it.
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    rows = []
    held_out_rows = []
    missed = []
    table("test", *(HEADINGS[column] for column in options.columns))
    with open_scratch(options.folder) as scratch:
        for entry in options.entries:
            folder = scratch.build(entry)
            launch = launch_of(entry, folder)
            if entry.linked_program is not None:
                link_program(entry.linked_program, launch)
            trial = Trial(
                entry=entry, scratch=scratch, folder=folder, launch=launch, budget=options.seconds
            )
            results = [trial.measure(column, options.programs) for column in options.columns]
            title = f"[`{entry.test}`]({entry.report}) of {entry.title()}"
            row(title, *(result.cell() for result in results))
            rows.append(results)
            own = dict(zip(options.columns, results, strict=True)).get("seedbed")
            if own is not None and not own.is_found and not entry.is_known_miss:
                missed.append(entry.name)
            if entry.is_held_out:
                held_out_rows.append(results)
    print_totals("found", rows)
    if 0 < len(held_out_rows) < len(rows):
        print_totals("held out and found", held_out_rows)
    if missed:
        sys.exit(f"seedbed has missed the tests of: {', '.join(missed)}")


if __name__ == "__main__":
    main()
