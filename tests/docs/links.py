"""Follow the relative links of a Markdown file, in the checkout or in an unpacked wheel."""

from __future__ import annotations

import re
from pathlib import Path

from tests.docs.manual import FENCE


def prose(page: Path) -> str:
    return FENCE.sub("", page.read_text("utf-8"))


def anchors(page: Path) -> list[str]:
    headings = re.findall(r"^#+ (.+)", prose(page), re.MULTILINE)
    return [re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings]


def relative_links(page: Path) -> list[str]:
    return re.findall(r"\]\(([^):]*)\)", prose(page))


def dead_links(page: Path) -> list[str]:
    """Return the relative links that are empty, or whose file or anchor does not exist."""
    dead = []
    for link in relative_links(page):
        path, _, anchor = link.partition("#")
        target = page.parent / path if path else page
        if not link or not target.exists() or (anchor and anchor not in anchors(target)):
            dead.append(link)
    return dead
