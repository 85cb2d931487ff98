"""The pages that seedbed writes: a trace, or the guarantee matrix. The site adds links to them."""

import html
import json
import posixpath
import re
from typing import Any

STYLE = "navigation.css"
DATA = re.compile(r'<script type="application/json" id="data">(.*?)</script>', re.DOTALL)


def data(page: str) -> dict[str, Any]:
    """What a page shows, or nothing if seedbed did not write it.

    >>> data('<script type="application/json" id="data">{"rows": []}</script>'), data("<p>")
    ({'rows': []}, {})
    """
    found = DATA.search(page)
    shown: dict[str, Any] = json.loads(found[1]) if found else {}
    return shown


def with_navigation(place: str, page: str, links: dict[str, str]) -> str:
    """A page below a bar of links. Each link is a label with a path from the site's root.

    >>> print(with_navigation("a/b.html", "<head></head><body></body>", {"<x>": "c.html#d"}))
    <head><link rel="stylesheet" href="../navigation.css">
    </head><body>
    <nav id="site" aria-label="Site"><a href="../c.html#d">&lt;x&gt;</a></nav></body>
    """
    root = posixpath.relpath(".", posixpath.dirname(place) or ".")
    anchors = "".join(
        f'<a href="{root}/{html.escape(path)}">{html.escape(label)}</a>'
        for label, path in links.items()
    )
    head, end_of_head, rest = page.partition("</head>")
    before, body, content = rest.partition("<body>")
    if not body:
        raise SystemExit(f"{place} has no <body> for the site's links")
    style = f'<link rel="stylesheet" href="{root}/{STYLE}">\n'
    bar = f'\n<nav id="site" aria-label="Site">{anchors}</nav>'
    return head + style + end_of_head + before + body + bar + content
