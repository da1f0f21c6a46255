"""Read the entries that the viewer's panel of logs shows."""

from __future__ import annotations

from typing import Any

ENTRIES = """() => Object.fromEntries([...document.querySelectorAll('.logs .line')].map((line) => [
  line.dataset.node,
  [...line.querySelectorAll('.entry-box')].map((one) => {
    const {backgroundColor: color, borderTopStyle: edge} = getComputedStyle(one);
    const written = ['added', 'overwritten', 'removed'].filter((name) => one.matches(`.${name}`));
    return {term: one.querySelector('b').textContent, color, edge, written: written.join()};
  })]))"""


def entries(page: Any) -> dict[str, list[dict[str, str]]]:
    """Return the term, colour, border and change marker of each drawn log entry, by node."""
    page.evaluate("splitbrain.drawNow()")
    found: dict[str, list[dict[str, str]]] = page.evaluate(ENTRIES)
    return found
