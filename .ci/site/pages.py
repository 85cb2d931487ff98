"""Usage: pages.py CHECKOUT SEEDBED FOLDER

Writes the sources of the book: the README and all that its links reach, and the trace pages. A
source file that a page links to becomes a page, too, so the site needs no other server.
"""

import posixpath
import re
import shutil
import sys
from pathlib import Path

import bugs

CONTENTS = "docs/README.md"
BUGS = "bugs/index.md"
# Each broken variant that these pages name gets a trace page.
OVERVIEWS = ("README.md", "models/README.md")
# Files that a browser shows as they are.
ASSETS = (".html", ".png", ".svg")
LANGUAGES = {".mjs": "js", ".py": "python", ".rs": "rust", ".yml": "yaml"}

LINK = re.compile(r"\[([^\[\]]*)\]\(([^)#]*)(#[^)]*)?\)")
SCENARIO = re.compile(r"(?<!\[)`([\w-]+/[\w-]+)`")


def scenarios_in(text: str) -> set[str]:
    """The names in a page that may be scenarios, and are no links yet.

    >>> scenarios_in("| [`abd/correct`](abd.rs) | `get` | `abd/hasty`, in 9 steps |")
    {'abd/hasty'}
    """
    return set(SCENARIO.findall(text))


def resolve(page: str, target: str) -> str:
    """The path from the root of what a page links to."""
    return posixpath.normpath(posixpath.join(posixpath.dirname(page), target))


def relative(page: str, path: str) -> str:
    """The link from a page to a path."""
    return posixpath.relpath(path, posixpath.dirname(page) or ".")


def place_of(path: str) -> str:
    """Where a file or folder of the repository is in the book."""
    if posixpath.basename(path) == "README.md":
        return resolve(path, "index.md")
    if path.endswith((".md", *ASSETS)):
        return path
    # Some servers hide folders such as `.ci`.
    return f"source/{path.removeprefix('.')}.md"


class Book:
    """The folder of the book's sources, and the titles of the pages in it."""

    def __init__(self, checkout: Path, folder: Path, found: list[bugs.Bug]) -> None:
        self.checkout = checkout
        self.folder = folder
        self.traces = {bug.scenario: f"bugs/{bugs.file_name(bug.scenario)}" for bug in found}
        self.titles: dict[str, str] = {}

    def write(self, place: str, text: str) -> None:
        """Writes a file of the book."""
        file = self.folder / place
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text, encoding="utf-8")

    def add(self, path: str) -> str:
        """Adds a file or folder of the repository with all that it links to. Returns its place."""
        place, source = place_of(path), self.checkout / path
        if path.endswith(ASSETS):
            (self.folder / place).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(source, self.folder / place)
        elif place not in self.titles:
            text = folder_page(path, source) if source.is_dir() else file_page(path, source)
            self.titles[place] = text.partition("\n")[0].removeprefix("# ")
            self.write(place, self.linked(path, text) if path.endswith(".md") else text)
        return place

    def linked(self, page: str, text: str) -> str:
        """A page whose links lead into the book, and whose broken variants lead to their traces."""

        def link(match: re.Match[str]) -> str:
            label, target, anchor = match.groups("")
            if not target or "://" in target:
                return match[0]
            return f"[{label}]({relative(page, self.add(resolve(page, target)))}{anchor})"

        def scenario(match: re.Match[str]) -> str:
            trace = self.traces.get(match[1])
            return f"[{match[0]}]({relative(page, trace)})" if trace else match[0]

        parts = text.split("```")
        parts[::2] = [SCENARIO.sub(scenario, LINK.sub(link, prose)) for prose in parts[::2]]
        return "```".join(parts)

    def summary(self) -> str:
        """mdBook's table of contents: the tables of the manual's contents, and then the rest."""
        left = dict(sorted(self.titles.items()))

        def entry(place: str, indent: str = "", title: str = "") -> str:
            own_title = left.pop(place)
            return f"{indent}- [{title or own_title}]({place})"

        lines = [entry("index.md"), entry(place_of(CONTENTS)), entry(BUGS)]
        for line in (self.checkout / CONTENTS).read_text(encoding="utf-8").splitlines():
            if line.startswith("## "):
                lines.append(line[1:])
            elif line.startswith("| [") and (row := LINK.search(line)):
                lines.append(entry(place_of(resolve(CONTENTS, row[2])), title=row[1]))
        sources = [place for place in left if place.startswith("source/")]
        lines += ["# Appendix", "- [Further pages]()"]
        lines += [entry(place, "  ") for place in list(left) if place not in sources]
        lines += ["- [Source files]()", *(entry(place, "  ") for place in sources)]
        return "\n".join(lines) + "\n"


def file_page(path: str, file: Path) -> str:
    """The Markdown of a file: a page as it is, and any other file as a block of code."""
    text = file.read_text(encoding="utf-8")
    if path.endswith(".md"):
        return text
    fence = "`" * (3 + max(map(len, re.findall("`+", text)), default=0))
    language = LANGUAGES.get(file.suffix, file.suffix[1:] or "sh")
    return f"# {path}\n\n{fence}{language}\n{text}\n{fence}\n"


def folder_page(path: str, folder: Path) -> str:
    """The Markdown of a folder, which names its files."""
    names = sorted(entry.name for entry in folder.iterdir())
    return f"# {path}/\n\nIn the repository, this folder has:\n\n" + "".join(
        f"- `{name}`\n" for name in names
    )


def main() -> None:
    """Writes the book's sources into a new folder."""
    checkout, seedbed, folder = sys.argv[1:]
    overviews = "".join(Path(checkout, page).read_text(encoding="utf-8") for page in OVERVIEWS)
    found = bugs.write_trace_pages(seedbed, Path(folder, BUGS).parent, scenarios_in(overviews))
    book = Book(Path(checkout), Path(folder), found)
    book.add("README.md")
    book.write(BUGS, bugs.index(found))
    book.titles[BUGS] = "Counterexamples of all protocols"
    book.write("SUMMARY.md", book.summary())


if __name__ == "__main__":
    main()
