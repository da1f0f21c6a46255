"""Accessibility checks of all viewer panels in every theme."""

from __future__ import annotations

from typing import Any

import pytest

from splitbrain.views.viewer.guide import Chapter, Guide, Question
from tests.browser.conftest import Open, accessibility_violations
from tests.views.viewer.commit_runs import commit

pytestmark = pytest.mark.slow
PANELS = "topology,diagram,history,charts,compare,guide"
ASK = Question("Who waits?", ("n1", "n2"), 1, "It has `prepared`.")
GUIDE = Guide("All", "It waits.", (Chapter("Here", "Look.", event=9, question=ASK),), ("1", "2"))


@pytest.fixture(scope="module")
def page(open_page: Open) -> Any:
    data = {"guide": GUIDE, "compare": commit(faults=[])}
    page = open_page(commit(), f"#panels={PANELS}", data=data)
    page.wait_for_selector("#panel-compare .pair")
    page.get_by_role("button", name="n1", exact=False).first.wait_for()
    return page


@pytest.mark.long
@pytest.mark.parametrize("theme", ["light", "dark", "print", "projector"])
def test_axe_finds_nothing_serious_in_any_panel(page: Any, theme: str) -> None:
    page.evaluate("(theme) => { splitbrain.setTheme(theme); splitbrain.drawNow(); }", theme)
    assert page.locator(".panel:visible").count() == len(PANELS.split(","))
    assert accessibility_violations(page) == []
