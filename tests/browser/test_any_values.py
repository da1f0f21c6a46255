"""The viewer shows every value that the process API allows, and empty runs."""

import pytest
from hypothesis import Phase, example, given, settings
from hypothesis import strategies as st

from tests.views.any_values import AWKWARD, VALUES, run_with

pytestmark = pytest.mark.slow
VISIT_EVENTS = """() => Array.from(splitbrain.t, (_, i) => {
  splitbrain.go(i);
  splitbrain.select({ node: splitbrain.node[i] });
  splitbrain.drawNow();
  return splitbrain.event(i).kind;
})"""


@pytest.mark.long
@settings(max_examples=4, phases=[Phase.explicit, Phase.generate], deadline=None, derandomize=True)
@given(values=st.lists(VALUES, min_size=8, max_size=12))
@example(values=[])
@example(values=AWKWARD)
def test_every_event_is_shown_in_every_panel(open_page, values):
    run = run_with(values)
    page = open_page(run, "#panels=topology,diagram,history,charts,logs,node,inboxes")
    assert "cannot be read" not in page.inner_text("body")
    assert page.evaluate(VISIT_EVENTS) == [event["kind"] for event in run.cluster.recorder.events()]
    page.close()
