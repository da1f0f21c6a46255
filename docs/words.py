"""Count the words of each page of the manual: ``python -m docs.words``.

The API reference and the text between ``begin`` and ``end`` markers are generated. All other words,
including those of examples, count as written.
"""

from __future__ import annotations

import re
from pathlib import Path

GENERATED = re.compile(r"<!-- [^>]*: begin -->.*?<!-- [^>]*: end -->", re.DOTALL)


def count_words(page: Path) -> tuple[int, int]:
    """Return the numbers of written words and of all words on a page."""
    text = page.read_text(encoding="utf-8")
    written = "" if page.name == "api.md" else GENERATED.sub("", text)
    return len(written.split()), len(text.split())


def main() -> None:
    counts = {page.name: count_words(page) for page in sorted(Path(__file__).parent.glob("*.md"))}
    pages = counts.values()
    counts["in all"] = sum(written for written, _ in pages), sum(total for _, total in pages)
    print(f"{'written':>8} {'total':>8}")
    for name, (written, total) in counts.items():
        print(f"{written:8,} {total:8,}  {name}")


if __name__ == "__main__":
    main()
