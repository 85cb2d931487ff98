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
# One bug of each protocol

Each link opens the counterexample of a protocol's first broken variant in the
[trace viewer](../docs/counterexamples.md). `seedbed check SCENARIO --html FILE` writes such a page
for any other.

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


def write_trace_pages(seedbed: str, folder: Path) -> list[Bug]:
    """Model-checks the first broken variant of each protocol, and writes its trace page."""
    first: dict[str, JsonObject] = {}
    scenarios = report(seedbed, "list")["scenarios"]
    for scenario in scenarios:
        if scenario["expected"] != "holds":
            first.setdefault(scenario["protocol"], scenario)
    if missing := {scenario["protocol"] for scenario in scenarios} - first.keys():
        raise SystemExit(f"these protocols have no broken variant: {sorted(missing)}")

    def check(scenario: JsonObject) -> Bug:
        name = scenario["scenario"]
        found = report(seedbed, "check", name, "--html", str(folder / file_name(name)))
        return Bug(name, scenario["about"], found["property"])

    folder.mkdir(parents=True)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        return list(pool.map(check, first.values()))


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
