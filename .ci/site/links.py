"""Usage: links.py FOLDER

Fails unless each relative link of a site leads to one of its files, and to an anchor in that file.
The site must have the coloured matrix, and the pages that seedbed wrote must link to the manual.
"""

import posixpath
import re
import sys
from functools import cache
from html import unescape
from pathlib import Path
from urllib.parse import unquote, urlsplit

import matrix
import standalone

MANUAL = "docs/index.html"
EXTERNAL = ("https://", "http://", "data:", "javascript:", "mailto:")

# Python's parser of HTML is several times slower than these, and the rustdoc has over 100 MB.
SCRIPT = re.compile(r"(<script[^>]*>).*?(?:</script>|\Z)", re.DOTALL)
TAG = re.compile(r"<(?!base\b)[a-z]\w*\s[^>]*>")
VALUE = r"""("[^"]+"|'[^']+'|[^\s"'>]+)"""
LINK = re.compile(rf"\s(?:href|src)={VALUE}")
ANCHOR = re.compile(rf"\sid={VALUE}")
# In rustdoc's pages of source code, a fragment such as `#12-34` marks a range of lines.
LINES = re.compile(r"(\d+)-(\d+)")
# The page of an item's private path redirects to that of its public one, and keeps the fragment.
REDIRECT = re.compile(r'<meta http-equiv="refresh" content="0; ?URL=([^"]+)">')


def values(attribute: re.Pattern[str], tags: str) -> list[str]:
    """The distinct values of an attribute in some tags."""
    return [unescape(value.strip("\"'")) for value in dict.fromkeys(attribute.findall(tags))]


class Page:
    """The links and the anchors of a file.

    >>> page = Page('<base href="/"><a id=b href="?c&amp;d"> href="e"<script>"<a href="f">"')
    >>> page.links, page.anchors
    (['?c&d'], {'b'})
    """

    def __init__(self, html: str = "") -> None:
        self.is_from_seedbed = bool(standalone.data(html))
        # The matrix reads a filter from the fragment.
        self.filters = set(matrix.filters(html).values())
        tags = "".join(TAG.findall(SCRIPT.sub(r"\1", html)))
        self.redirect: str | None = found[1] if (found := REDIRECT.search(tags)) else None
        self.links = values(LINK, tags)
        self.anchors = self.filters.union(values(ANCHOR, tags))

    def has(self, fragment: str) -> bool:
        """Whether a link with this fragment leads to a place in the page.

        >>> [Page('<a id="1"><a id="2">').has(fragment) for fragment in ("", "1-2", "1-3", "x")]
        [True, True, False, False]
        """
        lines = LINES.fullmatch(fragment)
        if lines and self.anchors.issuperset(lines.groups()):
            return True
        return not fragment or not self.anchors.isdisjoint((fragment, unquote(fragment)))


@cache
def resolve(folder: str, path: str) -> str:
    """The file that a path names in a link of a folder's page."""
    return posixpath.normpath(posixpath.join(folder, unquote(path)))


def page_at(site: dict[str, Page], file: str) -> Page | None:
    """The page that a browser shows for a file.

    >>> moved = Page('<meta http-equiv="refresh" content="0;URL=../c.html">')
    >>> site = {"a/b.html": moved, "a/b/c.html": moved, "c.html": Page()}
    >>> page_at(site, "a/b.html") is site["c.html"], page_at(site, "a/b/c.html")
    (True, None)
    """
    page = site.get(file)
    if page and page.redirect:
        return site.get(resolve(posixpath.dirname(file), page.redirect))
    return page


def broken_links(site: dict[str, Page]) -> list[tuple[str, str]]:
    """The links that lead nowhere, each after its page. A site may be served below any path.

    >>> site = {"a.html": Page('<h1 id="top"><a href="#top"><a href="https://example.org/x">')}
    >>> links = ["../a.html#top", "../a.html#end", "a.html", "/a.html"]
    >>> site["b/c.html"] = Page("".join(f'<a href="{link}">' for link in links))
    >>> [link for _, link in broken_links(site)]
    ['../a.html#end', 'a.html', '/a.html']
    """
    broken = []
    for path, page in site.items():
        folder = posixpath.dirname(path)
        for link in page.links:
            if link.startswith(EXTERNAL):
                continue
            address = urlsplit(link)
            target = page_at(site, resolve(folder, address.path)) if address.path else page
            if target is None or not target.has(address.fragment):
                broken.append((path, link))
    return broken


def dead_ends(site: dict[str, Page]) -> list[str]:
    """The pages that seedbed wrote, and that have no link to the manual.

    >>> data = '<script type="application/json" id="data">{"scenario": "a/b"}</script>'
    >>> back = '<a href="../docs/index.html">'
    >>> dead_ends({"bugs/a.html": Page(data), "bugs/b.html": Page(back + data), "c.png": Page()})
    ['bugs/a.html']
    """
    return [
        path
        for path, page in site.items()
        if page.is_from_seedbed
        and all(resolve(posixpath.dirname(path), link) != MANUAL for link in page.links)
    ]


def main() -> None:
    """Tests the site in a folder."""
    folder = Path(sys.argv[1])
    site = {
        file.relative_to(folder).as_posix(): (
            Page(file.read_text(encoding="utf-8")) if file.suffix == ".html" else Page()
        )
        for file in sorted(folder.rglob("*"))
        if file.is_file()
    }
    if "index.html" not in site:
        raise SystemExit(f"{folder} has no index.html")
    if not site.get(matrix.PAGE, Page()).filters:
        raise SystemExit(f"{matrix.PAGE} is not the matrix that `seedbed run` writes")
    if pages := dead_ends(site):
        raise SystemExit("\n".join(f"{page} has no link to the manual" for page in pages))
    if broken := broken_links(site):
        raise SystemExit("\n".join(f"{page}: {link} leads nowhere" for page, link in broken))
    links = sum(len(page.links) for page in site.values())
    print(f"{len(site)} files have {links} links, and no relative one is broken")


if __name__ == "__main__":
    main()
