"""Usage: links.py FOLDER

Fails unless each relative link of a site leads to one of its files, and to an anchor in that file.
"""

import posixpath
import sys
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit


class Page(HTMLParser):
    """The links and the anchors of a file."""

    def __init__(self, html: str = "") -> None:
        super().__init__()
        self.links: list[str] = []
        self.anchors: set[str] = set()
        self.feed(html)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if value and name in ("href", "src") and tag != "base":
                self.links.append(value)
            elif value and name == "id":
                self.anchors.add(value)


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
        for link in page.links:
            address = urlsplit(link)
            if address.scheme:
                continue
            file = posixpath.join(posixpath.dirname(path), unquote(address.path))
            target = site.get(posixpath.normpath(file)) if address.path else page
            anchor = unquote(address.fragment)
            if target is None or (anchor and anchor not in target.anchors):
                broken.append((path, link))
    return broken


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
    if broken := broken_links(site):
        raise SystemExit("\n".join(f"{page}: {link} leads nowhere" for page, link in broken))
    links = sum(len(page.links) for page in site.values())
    print(f"{len(site)} files have {links} links, and no relative one is broken")


if __name__ == "__main__":
    main()
