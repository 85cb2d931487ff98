"""The guarantee matrix that `seedbed run` writes: coloured, with the cells' counterexamples."""

import subprocess
import tempfile
from pathlib import Path

import standalone

# On the site, the page takes the place of this report.
REPORT = "reports/guarantees.md"
PAGE = "reports/guarantees.html"
# The report moves here. Only it has the results with all faults together.
TABLES = "reports/guarantees-tables.md"


def compute(seedbed: str, scenarios: list[str]) -> str:
    """The page with these scenarios, or with all if none is named. Each must be as expected."""
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run([seedbed, "run", *scenarios, "--out", folder], check=True)
        return Path(folder, "guarantees.html").read_text(encoding="utf-8")


def filters(page: str) -> dict[str, str]:
    """For each protocol of a matrix, the fragment of the address that shows its rows.

    >>> rows = '{"rows": [{"scenario": "abd/hasty"}, {"scenario": "abd/volatile"}]}'
    >>> filters(f'<script type="application/json" id="data">{rows}</script>')
    {'abd': 'q=abd/'}
    """
    protocols = (row["scenario"].partition("/")[0] for row in standalone.data(page).get("rows", []))
    return {protocol: f"q={protocol}/" for protocol in protocols}
