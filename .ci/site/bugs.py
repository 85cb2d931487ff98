"""The first bug of each included protocol, as a trace page."""

import json
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

JsonObject = dict[str, Any]

INTRODUCTION = """\
# Counterexamples of all protocols

Each link opens a counterexample in the [trace viewer](../docs/workflow/trace-viewer.md). The
table has the first broken variant of each protocol, and those that the overviews name.
`seedbed check SCENARIO --html FILE` writes such a page for any other.

| scenario | the mistake | it violates |
|---|---|---|
"""


@dataclass(frozen=True)
class Bug:
    """A broken variant, with the property that its counterexample violates."""

    scenario: str
    about: str
    violated: str


def file_name(scenario: str) -> str:
    """The name of a scenario's trace page."""
    return scenario.replace("/", ".") + ".html"


def report(seedbed: str, *arguments: str) -> JsonObject:
    """The JSON report of a command, which must have its expected result."""
    command = [seedbed, *arguments, "--json"]
    printed: JsonObject = json.loads(subprocess.check_output(command))
    return printed


def write_trace_pages(seedbed: str, folder: Path, also: set[str]) -> list[Bug]:
    """Writes the trace pages of each protocol's first broken variant, and of those in `also`."""
    scenarios = report(seedbed, "list")["scenarios"]
    shown: list[JsonObject] = []
    without_bug = {scenario["protocol"] for scenario in scenarios}
    for scenario in scenarios:
        is_wanted = scenario["protocol"] in without_bug or scenario["scenario"] in also
        if is_wanted and scenario["expected"] != "holds":
            shown.append(scenario)
            without_bug.discard(scenario["protocol"])
    if without_bug:
        raise SystemExit(f"these protocols have no broken variant: {sorted(without_bug)}")

    def check(scenario: JsonObject) -> Bug:
        name = scenario["scenario"]
        found = report(seedbed, "check", name, "--html", str(folder / file_name(name)))
        return Bug(name, scenario["about"], found["property"])

    folder.mkdir(parents=True)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        return list(pool.map(check, shown))


def cell(text: str) -> str:
    """Text for a cell of a Markdown table."""
    return text.replace("|", "\\|").replace("<", "&lt;")


def index(bugs: list[Bug]) -> str:
    """The page that links to the trace pages."""
    rows = (
        f"| [`{bug.scenario}`]({file_name(bug.scenario)}) | {cell(bug.about)} "
        f"| {cell(bug.violated)} |\n"
        for bug in sorted(bugs, key=lambda bug: bug.scenario)
    )
    return INTRODUCTION + "".join(rows)
