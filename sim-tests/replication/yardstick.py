#!/usr/bin/env -S python3 -B
"""Prints a Markdown table of the CPU seconds until `seedbed test` finds each bug of yardstick.toml,
for several ranges of seeds. It fails if seedbed misses a bug in all ranges, unless that is a known
miss, or if a fixed version fails with the symptom of its bug."""

import argparse
import json
import os
import re
import resource
import shutil
import signal
import subprocess
import sys
import tempfile
import tomllib
from collections import Counter, defaultdict
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from releases import Release

HERE = Path(__file__).resolve().parent
EXAMPLES = HERE.parents[1] / "examples/servers"
HEADINGS = {"seedbed": "seedbed", "old": "seedbed at 7a27dcf7", "fixed": "fixed version"}
DEFAULT_RANGES = "0..1000,1000..2000,2000..3000"
POLL_SECONDS = 1
# After SIGINT, seedbed gets this long to print its report.
EXIT_SECONDS = 120

Json = dict[str, Any]


def anomalies_of(calls: list[Json]) -> set[str]:
    """What is wrong with a set, judged by each client's first final read that has succeeded."""
    acknowledged = set()
    reads: dict[int, list[int]] = {}
    for call in calls:
        request, end = call["request"], call["end"]
        if end is None or end["outcome"] != "ok":
            continue
        if request["f"] == "add" and not request.get("final"):
            acknowledged.add(request["value"])
        elif request["f"] == "read" and request.get("final"):
            reads.setdefault(call["client"], end["response"]["value"])
    anomalies = set()
    if reads and acknowledged.difference(*reads.values()):
        anomalies.add("lost")
    if len({frozenset(read) for read in reads.values()}) > 1:
        anomalies.add("diverged")
    return anomalies


@dataclass(frozen=True, kw_only=True)
class Symptom:
    """What tells the reported failure from another one. yardstick.toml explains the fields."""

    property: str
    anomalies: list[str] = field(default_factory=list)
    logs: list[str] = field(default_factory=list)

    def fits(self, violated_property: str, trace: Path) -> bool:
        if violated_property != self.property:
            return False
        run = json.loads(trace.read_text())["trace"]["run"]
        if self.anomalies and anomalies_of(run["calls"]).isdisjoint(self.anomalies):
            return False
        text = "\n".join(line["text"] for line in run["logs"])
        return all(re.search(pattern, text, re.MULTILINE) for pattern in self.logs)


@dataclass(frozen=True, kw_only=True)
class Bug:
    name: str
    system: str
    version: str
    fixed_version: str | None = None
    other_versions: list[str] = field(default_factory=list)
    report: str | None = None
    file: str
    options: list[str] = field(default_factory=list)
    symptom: Symptom
    is_held_out: bool
    is_known_miss: bool

    def title(self) -> str:
        name = f"[{self.name}]({self.report})" if self.report else self.name
        return f"{name} in {self.version}{' (held out)' if self.is_held_out else ''}"


@dataclass(frozen=True, kw_only=True)
class Result:
    # The first seed that fails with the bug's symptom.
    seed: int | None
    # The CPU seconds until the find, or else all that were used.
    seconds: float
    runs: int
    # The number of seeds that have failed without the symptom, by their property or verdict.
    other_failures: Counter[str]

    def cell(self, label_of_miss: str) -> str:
        runs = "1 run" if self.runs == 1 else f"{self.runs} runs"
        remarks = [runs if self.seed is None else f"seed {self.seed}"]
        remarks += [f"{count} other: {name}" for name, count in self.other_failures.items()]
        label = f"{label_of_miss} in " if self.seed is None else ""
        return f"{label}{self.seconds:.0f} ({'; '.join(remarks)})"


def cpu_seconds() -> float:
    """The CPU time of all children that have ended, with that of their descendants."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def cpu_seconds_of_tree(root: int) -> float:
    """The CPU time that a running process and its descendants have used so far."""
    children = defaultdict(list)
    ticks = {}
    for path in Path("/proc").glob("[0-9]*/stat"):
        with suppress(OSError):
            # These are the fields of proc_pid_stat(5), from the third on.
            fields = path.read_bytes().rpartition(b")")[2].split()
            process = int(path.parent.name)
            children[int(fields[1])].append(process)
            ticks[process] = sum(map(int, fields[11:15]))
    tree = [root]
    for process in tree:
        tree += children[process]
    return sum(ticks.get(process, 0) for process in tree) / os.sysconf("SC_CLK_TCK")


def run_within(budget: float, words: list[str], folder: Path, report: Path) -> bool:
    """Runs seedbed, and returns whether it was interrupted because it had used `budget` CPU
    seconds. Its own `--for` counts real time, which depends on the machine's load."""
    with (
        report.open("w") as output,
        subprocess.Popen(words, cwd=folder, stdin=subprocess.DEVNULL, stdout=output) as process,
    ):
        try:
            while cpu_seconds_of_tree(process.pid) < budget:
                with suppress(subprocess.TimeoutExpired):
                    if process.wait(POLL_SECONDS) not in (0, 1, 3):
                        sys.exit(f"`{' '.join(words)}` exits with {process.returncode}")
                    return False
            process.send_signal(signal.SIGINT)
            process.wait(EXIT_SECONDS)
            return True
        finally:
            process.kill()


@dataclass(frozen=True)
class Scratch:
    """A folder outside the repository. Its `cluster` has the cluster files, the clients and the
    servers. Nodes see that folder under a fixed path, so no run depends on where it is."""

    folder: Path

    def prepare(self, releases: list[Release]) -> None:
        cluster = self.folder / "cluster"
        (self.folder / "results").mkdir(parents=True, exist_ok=True)
        shutil.copytree(HERE / "clusters", cluster, dirs_exist_ok=True)
        for path in EXAMPLES.glob("*.py"):
            shutil.copy(path, cluster)
        for release in releases:
            release.install(cluster, self.folder / "downloads")

    def search(self, program: str, bug: Bug, column: str, seeds: range, budget: float) -> Result:
        """Runs `seeds` in order until one fails with the bug's symptom. One process runs them all,
        because a seed may learn from earlier ones, and only another failure ends it early."""
        version = bug.fixed_version if column == "fixed" else bug.version
        words = [program, "test", f"cluster/{bug.file}", f"--set=version={version}", *bug.options]
        words += ["--jobs=1", "--repeat=1", "--no-shrink", "--json"]
        begin = cpu_seconds()
        seconds = 0.0
        runs = 0
        found_seed = None
        other_failures: Counter[str] = Counter()
        while runs < len(seeds) and seconds < budget and found_seed is None:
            first = seeds[runs]
            stem = self.folder / "results" / f"{bug.name}-{column}-from-{first}"
            trace, report_path = Path(f"{stem}.json"), Path(f"{stem}.report.json")
            selection = [f"--seeds={first}..{seeds.stop}", f"--save={trace}"]
            is_interrupted = run_within(
                budget - seconds, [*words, *selection], self.folder, report_path
            )
            seconds = cpu_seconds() - begin
            if is_interrupted and report_path.stat().st_size == 0:
                break
            report = json.loads(report_path.read_text())
            # A seed that ends the test without a result must not be tried again.
            runs += report["runs"] if is_interrupted else max(report["runs"], 1)
            if violation := report["violation"]:
                if not bug.symptom.fits(violation["property"], trace):
                    other_failures[violation["property"]] += 1
                elif seconds <= budget or column == "fixed":
                    found_seed = seeds[runs - 1]
            elif is_interrupted:
                break
            elif report["verdict"] != "holds":
                other_failures[report["verdict"]] += 1
        return Result(seed=found_seed, seconds=seconds, runs=runs, other_failures=other_failures)


@contextmanager
def open_scratch(folder: Path | None) -> Iterator[Scratch]:
    if folder is not None:
        yield Scratch(folder.resolve())
        return
    with tempfile.TemporaryDirectory(prefix="seedbed-replication-") as temporary:
        yield Scratch(Path(temporary))


def parse_ranges(text: str) -> list[range]:
    ranges = []
    for part in text.split(","):
        ends = re.fullmatch(r"(\d+)\.\.(\d+)", part)
        if ends is None or int(ends[1]) >= int(ends[2]):
            raise argparse.ArgumentTypeError(f"'{part}' is no range of seeds, such as 0..1000")
        ranges.append(range(int(ends[1]), int(ends[2])))
    return ranges


def parse_options(bugs: list[Bug]) -> argparse.Namespace:
    """Returns the options, with the selected `bugs` and the `programs` of the columns."""
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("names", nargs="*", help="measures only the bugs with these names")
    add("--half", choices=["open", "held-out", "all"], default="open", help="default: open")
    add("--columns", help=f"some of {','.join(HEADINGS)}; default: all, but `old` only with --old")
    add("--command", default="seedbed", metavar="PATH", help="the program of `seedbed` and `fixed`")
    add("--old", metavar="PATH", help="the program of `old`: seedbed at commit 7a27dcf7")
    add("--ranges", type=parse_ranges, default=DEFAULT_RANGES, help=f"default: {DEFAULT_RANGES}")
    add("--seconds", type=float, default=150, help="the CPU seconds for each range; default: 150")
    add("--fixed-seconds", type=float, default=50, help="the same for `fixed`; default: 50")
    add("--folder", type=Path, help="keeps the servers, the reports and the traces here")
    options = parser.parse_args()
    if not (options.seconds >= 1 and options.fixed_seconds >= 1):
        parser.error("--seconds and --fixed-seconds must be at least 1")
    if options.folder is not None and options.folder.resolve().is_relative_to(HERE.parents[1]):
        parser.error("--folder must be outside the repository")

    if options.half != "all":
        bugs = [bug for bug in bugs if bug.is_held_out == (options.half == "held-out")]
    names = [bug.name for bug in bugs]
    for name in options.names:
        if name not in names:
            parser.error(f"--half {options.half} has no bug '{name}', but: {', '.join(names)}")
    options.bugs = [bug for bug in bugs if not options.names or bug.name in options.names]

    if options.columns is None:
        columns = [column for column in HEADINGS if column != "old" or options.old]
    else:
        columns = options.columns.split(",")
    options.programs = {}
    for column in columns:
        if column not in HEADINGS:
            parser.error(f"there is no column '{column}'. The columns are: {', '.join(HEADINGS)}")
        program = options.old if column == "old" else options.command
        if program is None:
            parser.error("the column 'old' needs --old")
        path = shutil.which(program)
        if path is None:
            parser.error(f"there is no program {program}")
        options.programs[column] = os.path.abspath(path)
    return options


def row(*cells: object) -> None:
    print("|", " | ".join(map(str, cells)), "|", flush=True)


def measure(bug: Bug, scratch: Scratch, options: argparse.Namespace) -> Counter[str]:
    """Prints a row for each range of seeds, and returns each column's number of finds."""
    finds: Counter[str] = Counter()
    for seeds in options.ranges:
        cells = []
        for column, program in options.programs.items():
            is_fixed = column == "fixed"
            if is_fixed and bug.fixed_version is None:
                cells.append("there is none")
                continue
            budget = options.fixed_seconds if is_fixed else options.seconds
            result = scratch.search(program, bug, column, seeds, budget)
            finds[column] += result.seed is not None
            if is_fixed:
                cells.append(f"{bug.fixed_version}: {result.cell('no find')}")
            else:
                cells.append(result.cell("missed"))
        row(bug.title(), f"{seeds.start}..{seeds.stop}", *cells)
    return finds


def main() -> None:
    listing = tomllib.loads((HERE / "yardstick.toml").read_text())
    bugs = [Bug(**entry | {"symptom": Symptom(**entry["symptom"])}) for entry in listing["bug"]]
    releases = [Release(**entry) for entry in listing["release"]]
    options = parse_options(bugs)
    # This script must get to end seedbed, and to remove its temporary folder.
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    needed = {
        (bug.system, version)
        for bug in options.bugs
        for version in [bug.version, bug.fixed_version, *bug.other_versions]
    }
    columns = list(options.programs)
    found_bugs: Counter[str] = Counter()
    found_ranges: Counter[str] = Counter()
    problems = []
    with open_scratch(options.folder) as scratch:
        scratch.prepare([it for it in releases if (it.system, it.version) in needed])
        row("bug", "seeds", *(HEADINGS[column] for column in columns))
        print("|---|---|" + "--:|" * len(columns))
        for bug in options.bugs:
            finds = measure(bug, scratch, options)
            found_ranges += finds
            found_bugs.update(column for column in columns if finds[column] > 0)
            if "seedbed" in columns and finds["seedbed"] == 0 and not bug.is_known_miss:
                problems.append(f"seedbed has missed {bug.name}")
            if finds["fixed"] > 0:
                problems.append(f"{bug.system} {bug.fixed_version} has the symptom of {bug.name}")
    range_count = len(options.bugs) * len(options.ranges)
    row(f"ranges with a find, of {range_count}", "", *(found_ranges[it] for it in columns))
    row(f"bugs with a find, of {len(options.bugs)}", "", *(found_bugs[it] for it in columns))
    if problems:
        sys.exit("\n".join(problems))


if __name__ == "__main__":
    main()
