"""The rustdoc on the site. In the repository, a link to an item leads to its source file."""

import re
import shutil
from pathlib import Path

FOLDER = "rustdoc"
INDEX = f"{FOLDER}/index.md"
TITLE = "Rust API"
INTRODUCTION = f"""\
# {TITLE}

These crates have a stable interface. The others in the rustdoc's sidebar have none.

| crate | contents |
|---|---|
| [`seedbed`](seedbed/index.html) | protocols, scenarios, the model checker and the simulator |
| [`seedbed_cluster`](seedbed_cluster/index.html) | tests of unchanged services, and crash tests |
| [`seedbed_judge`](seedbed_judge/index.html) | the history checkers |
| [`models`](models/index.html) | the included protocols, and the in-process primitives |
"""

ITEM = re.compile(r"`((?:seedbed|seedbed_cluster|models)(?:::\w+)*)`")
KINDS = ("struct", "enum", "trait", "type", "fn", "macro")
# rustdoc does not copy a whole crate that another one re-exports.
REEXPORTED_CRATES = {"seedbed::judge": "seedbed_judge"}

# rustdoc leaves an item's path as the address if it has no pages of the item's crate, or none yet.
UNRESOLVED = re.compile(r'<a href="\w+(?:::\w+)*(?:\(\)|!)?(?:#[\w-]*)?">')
# If rustdoc finds the engine's pages, it may link to an item's private module there.
IN_ENGINE = re.compile(r'<a ([^>]*)href="((?:\.\./)+seedbed_engine/[^"#]*)[^"]*"')
IMPLEMENTORS = re.compile(r'<script src="([./]*trait\.impl/[^"]*)" async></script>')


def item_of(label: str, target: str) -> str | None:
    """The item that a link names, if it leads to Rust code.

    >>> item_of("`seedbed::client`", "../src/seedbed/client/mod.rs")
    'seedbed::client'
    >>> item_of("`models`", "../models/README.md"), item_of("`models/lib.rs`", "../models/lib.rs")
    (None, None)
    """
    found = ITEM.fullmatch(label)
    return found[1] if found and target.endswith(".rs") else None


def candidates(item: str) -> list[str]:
    """The files in which rustdoc may document an item.

    >>> candidates("seedbed::judge::Calls")[:2]
    ['seedbed_judge/Calls/index.html', 'seedbed_judge/struct.Calls.html']
    """
    for path, crate in REEXPORTED_CRATES.items():
        item = re.sub(rf"^{path}\b", crate, item)
    *modules, name = item.split("::")
    files = [f"{name}/index.html", *(f"{kind}.{name}.html" for kind in KINDS)]
    return ["/".join([*modules, file]) for file in files]


def place_of(item: str, built: Path) -> str:
    """Where the site documents an item. `built` is the folder that `cargo doc` has written."""
    for file in candidates(item):
        if (built / file).is_file():
            return f"{FOLDER}/{file}"
    raise SystemExit(f"the rustdoc in {built} has no page for {item}")


def without_dead_links(page: str, folder: Path) -> str:
    """A page of a folder, without the links that rustdoc writes although they lead nowhere.

    >>> without_dead_links('<a href="parts::twin">twin</a> <a href="a.html">a</a>', Path("none"))
    '<a>twin</a> <a href="a.html">a</a>'
    >>> without_dead_links('<script src="../trait.impl/a.js" async></script>', Path("none"))
    ''
    >>> without_dead_links('<a id="all-types" href="all.html">', Path("none"))
    '<a id="all-types" href="../all.html">'
    >>> without_dead_links('<a class="type" href="../seedbed_engine/a.html">', Path("none"))
    '<a class="type" >'
    """
    page = IN_ENGINE.sub(lambda it: it[0] if (folder / it[2]).is_file() else f"<a {it[1]}", page)
    # A trait has no such script unless another crate implements it.
    page = IMPLEMENTORS.sub(lambda tag: tag[0] if (folder / tag[1]).is_file() else "", page)
    # A crate that is inlined as a module has no list of its own items.
    if not (folder / "all.html").is_file():
        page = page.replace(' href="all.html"', ' href="../all.html"')
    return UNRESOLVED.sub("<a>", page)


def copy(built: Path, site: Path) -> None:
    """Copies what `cargo doc` has written to its place below the root of a site."""

    def copy_file(source: str, destination: str) -> None:
        file = Path(source)
        if file.suffix == ".html":
            page = without_dead_links(file.read_text(encoding="utf-8"), file.parent)
            Path(destination).write_text(page, encoding="utf-8")
        else:
            shutil.copyfile(source, destination)

    hidden = shutil.ignore_patterns(".*")
    shutil.copytree(built, site / FOLDER, ignore=hidden, copy_function=copy_file)
