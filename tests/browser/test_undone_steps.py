"""The panels that show a node's fields also show the role that goes with them."""

import pytest

import splitbrain as sb
from tests.views.agreement.unusual_scenarios import HUNG

pytestmark = pytest.mark.slow


def test_node_and_logs_show_a_step_down_that_a_crash_undoes(open_page):
    page = open_page(sb.run(HUNG), "#panels=diagram,logs,node")
    page.evaluate("splitbrain.select({node: 'n3'}); splitbrain.goTime(1_400_000)")
    page.locator(".node-panel .who").get_by_text("follower, term 2").wait_for()
    assert page.get_by_text("leads 2").count() == 1
    assert page.get_by_text("leads 1").count() == 0
    assert page.evaluate("splitbrain.role('n3', splitbrain.cursor).role") == "leader"
