"""Where the included protocols are: their files, and their rows in `models/README.md`."""

import re
from pathlib import Path

TABLES = "models/README.md"

ROW = re.compile(r"^\| (?=\[`[^`]+`\]\(([\w/]+\.rs)\))", re.MULTILINE)
CHECK = re.compile(r"^check (\S+)", re.MULTILINE)


def files(checkout: Path) -> dict[str, str]:
    """The file of each scenario, from the recorded verdicts that lie beside it."""
    return {
        scenario: verdicts.with_suffix(".rs").relative_to(checkout).as_posix()
        for verdicts in sorted(checkout.glob("models/**/*.txt"))
        for scenario in CHECK.findall(verdicts.read_text(encoding="utf-8"))
    }


def anchor(file: str) -> str:
    """The name of the row of a protocol's file."""
    return file.removeprefix("models/").removesuffix(".rs").replace("/", "-")


def with_anchors(tables: str) -> str:
    """The tables of protocols, with an anchor in each row.

    >>> with_anchors("| [`abd/correct`](memory/abd.rs) | ABD |")
    '| <a id="memory-abd"></a>[`abd/correct`](memory/abd.rs) | ABD |'
    """
    return ROW.sub(lambda row: f'| <a id="{anchor(row[1])}"></a>', tables)
