"""Usage: pages.py CHECKOUT SEEDBED RUSTDOC FOLDER [SCENARIO...]

Writes the sources of the book into FOLDER/src: the README and all that its links reach. A source
file that a page links to becomes a page, too, so the site needs no other server.

FOLDER/html gets the pages that are not mdBook's: the trace pages, the rustdoc, and the guarantee
matrix of the given scenarios, or of all. The redirects of old paths are added to FOLDER/book.toml.
"""

import posixpath
import re
import shutil
import sys
from pathlib import Path

import bugs
import matrix
import protocols
import rustdoc
import standalone

CONTENTS = "docs/README.md"
MOVED = "docs/moved.md"
BUGS = "bugs/index.md"
# Each broken variant that these pages name gets a trace page.
OVERVIEWS = ("README.md", protocols.TABLES)
PICTURES = (".png", ".svg")
LANGUAGES = {".mjs": "js", ".py": "python", ".rs": "rust", ".yml": "yaml"}

LINK = re.compile(r"\[([^\[\]]*)\]\(([^)#]*)(#[^)]*)?\)")
MOVE = re.compile(r"^\| `(\S+)` \| \[[^]]*\]\((\S+)\) \|$", re.MULTILINE)
SCENARIO = re.compile(r"(?<!\[)`([\w-]+/[\w-]+)`")
MATRIX_FILE = re.compile(r"(?<!\[)`guarantees\.html`")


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
    """Where a file or folder of the repository is in the book.

    >>> place_of(".ci/README.md"), place_of(".ci/run")
    ('ci/index.md', 'source/ci/run.md')
    """
    # Some servers hide folders such as `.ci`.
    path = path.removeprefix(".")
    if posixpath.basename(path) == "README.md":
        return resolve(path, "index.md")
    if path.endswith((".md", ".html", *PICTURES)):
        return path
    return f"source/{path}.md"


def address(place: str) -> str:
    """The path from the site's root at which mdBook puts a page of the book."""
    return place.removesuffix(".md") + ".html"


class Book:
    """The folder of the book's sources, and the titles of the pages in it."""

    def __init__(self, checkout: Path, docs: Path, folder: Path, found: list[bugs.Bug]) -> None:
        self.checkout = checkout
        self.built_rustdoc = docs
        self.sources = folder / "src"
        self.html = folder / "html"
        self.traces = {bug.scenario: f"bugs/{bugs.file_name(bug.scenario)}" for bug in found}
        self.titles: dict[str, str] = {}

    def write(self, place: str, text: str, title: str = "") -> None:
        """Writes a page of the book. Its title is its first line, unless it is given."""
        self.titles[place] = title or text.partition("\n")[0].removeprefix("# ")
        created(self.sources / place).write_text(text, encoding="utf-8")

    def add(self, path: str) -> str:
        """Adds a file or folder of the repository with all that it links to. Returns its place."""
        place, source = place_of(path), self.checkout / path
        if path.endswith(PICTURES):
            shutil.copyfile(source, created(self.sources / place))
        elif path.endswith(".html"):
            shutil.copyfile(source, created(self.html / place))
        elif place not in self.titles:
            text = folder_page(path, source) if source.is_dir() else file_page(path, source)
            # The pages that this one links to may link back to it.
            self.write(place, text)
            if path == protocols.TABLES:
                text = protocols.with_anchors(text)
            if path.endswith(".md"):
                self.write(place, self.linked(path, text))
        return place

    def add_matrix(self, page: str) -> None:
        """Adds the coloured matrix in the place of the report, and the report beside it."""
        text = (self.checkout / matrix.REPORT).read_text(encoding="utf-8")
        # Only a page of the book can be in the contents. The matrix replaces what mdBook makes.
        self.write(matrix.REPORT, "# Guarantee matrix\n")
        self.write(matrix.TABLES, self.linked(matrix.REPORT, text), "Guarantee matrix as tables")
        links = {
            **self.common_links(),
            "All protocols": address(self.add(protocols.TABLES)),
            "As tables, and with all faults together": address(matrix.TABLES),
        }
        page = standalone.with_navigation(matrix.PAGE, page, links)
        created(self.html / matrix.PAGE).write_text(page, encoding="utf-8")

    def common_links(self) -> dict[str, str]:
        """The links of each page that has no sidebar."""
        return {"seedbed": address(place_of("README.md")), "Manual": address(place_of(CONTENTS))}

    def link_traces_back(self, filters: dict[str, str]) -> None:
        """Links each trace page to the manual and its protocol. `filters` are the matrix's."""
        files = protocols.files(self.checkout)
        for file in sorted(self.html.rglob("*.html")):
            place = file.relative_to(self.html).as_posix()
            if place == matrix.PAGE:
                continue
            page = file.read_text(encoding="utf-8")
            scenario = standalone.data(page)["scenario"]
            protocol, source = scenario.partition("/")[0], files[scenario]
            row = f"{address(self.add(protocols.TABLES))}#{protocols.anchor(source)}"
            links = {
                **self.common_links(),
                "How to read this page": address(self.add("docs/workflow/trace-viewer.md")),
                "All counterexamples": address(BUGS),
                f"The protocol {protocol}": row,
                "Its source": address(self.add(source)),
            }
            if protocol in filters:
                links["Its guarantees under each fault"] = f"{matrix.PAGE}#{filters[protocol]}"
            file.write_text(standalone.with_navigation(place, page, links), encoding="utf-8")

    def destination(self, page: str, label: str, target: str, anchor: str) -> str:
        """The place that a link of a page leads to."""
        if item := rustdoc.item_of(label, target):
            return rustdoc.place_of(item, self.built_rustdoc)
        path = resolve(page, target)
        if path == matrix.REPORT and (anchor or posixpath.basename(path) in label):
            return matrix.TABLES
        return self.add(path)

    def linked(self, page: str, text: str) -> str:
        """A page whose links lead into the book, and whose broken variants lead to their traces."""

        def link(match: re.Match[str]) -> str:
            label, target, anchor = match.groups("")
            if not target or "://" in target:
                return match[0]
            place = self.destination(page, label, target, anchor)
            return f"[{label}]({relative(page, place)}{anchor})"

        def scenario(match: re.Match[str]) -> str:
            trace = self.traces.get(match[1])
            return f"[{match[0]}]({relative(page, trace)})" if trace else match[0]

        def with_links(prose: str) -> str:
            prose = SCENARIO.sub(scenario, LINK.sub(link, prose))
            return MATRIX_FILE.sub(rf"[\g<0>]({relative(page, matrix.PAGE)})", prose)

        parts = text.split("```")
        parts[::2] = map(with_links, parts[::2])
        return "```".join(parts)

    def rows(self, page: str) -> list[tuple[str, str]]:
        """The label and the path of each link that begins a row of a table."""
        lines = (self.checkout / page).read_text(encoding="utf-8").splitlines()
        links = [LINK.search(line) for line in lines if line.startswith("| [")]
        return [(link[1], resolve(page, link[2])) for link in links if link]

    def summary(self) -> str:
        """mdBook's table of contents: the contents of the manual's folders, and then the rest."""
        left = dict(sorted(self.titles.items()))

        def entry(place: str, indent: str = "", title: str = "") -> str:
            own_title = left.pop(place)
            return f"{indent}- [{title or own_title}]({place})"

        lines = [entry("index.md"), entry(place_of(CONTENTS)), entry(BUGS), entry(rustdoc.INDEX)]
        lines.append("# The manual")
        for folder, contents in self.rows(CONTENTS):
            lines.append(entry(place_of(contents), title=folder))
            lines += [entry(place_of(page), "  ", title) for title, page in self.rows(contents)]
        sources = [place for place in left if place.startswith("source/")]
        lines += ["# Appendix", "- [Further pages]()"]
        lines += [entry(place, "  ") for place in list(left) if place not in sources]
        lines += ["- [Source files]()", *(entry(place, "  ") for place in sources)]
        return "\n".join(lines) + "\n"


def redirects(moved: str) -> str:
    """The table of `book.toml` that leads from each old path of the manual to the new one.

    >>> print(redirects("| old | new |\\n| `a.md` | [b/c.md](b/c.md) |"), end="")
    [output.html.redirect]
    "/docs/a.html" = "b/c.html"
    """
    lines = [f'"/docs/{address(old)}" = "{address(new)}"\n' for old, new in MOVE.findall(moved)]
    return "[output.html.redirect]\n" + "".join(lines)


def created(file: Path) -> Path:
    """A file whose folder exists."""
    file.parent.mkdir(parents=True, exist_ok=True)
    return file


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
    """Writes the book's sources, and the pages that are not mdBook's."""
    checkout, seedbed, docs, folder, *scenarios = sys.argv[1:]
    overviews = "".join(Path(checkout, page).read_text(encoding="utf-8") for page in OVERVIEWS)
    traces = Path(folder, "html", BUGS).parent
    found = bugs.write_trace_pages(seedbed, traces, scenarios_in(overviews))
    coloured = matrix.compute(seedbed, scenarios)
    book = Book(Path(checkout), Path(docs), Path(folder), found)
    book.add_matrix(coloured)
    book.add("README.md")
    book.write(BUGS, bugs.index(found))
    book.write(rustdoc.INDEX, rustdoc.INTRODUCTION)
    book.link_traces_back(matrix.filters(coloured))
    rustdoc.copy(Path(docs), book.html)
    (book.sources / "SUMMARY.md").write_text(book.summary(), encoding="utf-8")
    with Path(folder, "book.toml").open("a", encoding="utf-8") as settings:
        settings.write(redirects(Path(checkout, MOVED).read_text(encoding="utf-8")))


if __name__ == "__main__":
    main()
