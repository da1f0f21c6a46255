"""A role or term that is a property is shown as a field is, under the protocol's own name."""

import json

import pytest

from splitbrain.scenarios.runner import run_scenario
from splitbrain.views.viewer.leaders import with_computed_standings
from splitbrain.views.viewer.page_data import page_data
from tests.views.rotating_leader import Declared, WithFields, WithProperties, scenario

pytestmark = pytest.mark.moderate
NEMESIS = {"faults": [], "nemesis": "auto", "duration": "6s"}


def standings_of_live_nodes(run):
    """Return what the viewer shows for the node of each step."""
    about = page_data(run, quick=True).about
    changes = {change[0]: change for change in about["leaders"]}
    latest, shown = {}, []
    for event in map(json.loads, run.cluster.recorder.lines()):
        if change := changes.get(event.get("id")):
            latest[change[1]] = change[2:]
        if event.get("kind") in ("start", "timer", "message"):
            shown.append((event["t"], event["node"], latest.get(event["node"])))
    return shown


@pytest.mark.slow
@pytest.mark.parametrize("seed", [1, 2, 3])
def test_the_viewer_shows_the_same_roles_as_for_fields(seed):
    traced = run_scenario(scenario(WithFields, **NEMESIS), seed)
    computed = run_scenario(scenario(WithProperties, **NEMESIS), seed, plan=traced.plan)
    expected = standings_of_live_nodes(traced)
    assert len({standing for _, _, standing in expected}) > 1
    assert standings_of_live_nodes(computed) == expected


@pytest.mark.parametrize(
    ("protocol", "word"), [(WithFields, "view"), (WithProperties, "view"), (Declared, "number")]
)
def test_the_timeline_and_the_viewer_use_the_name_of_the_field(protocol, word):
    run = run_scenario(scenario(protocol), 1)
    assert f"n2 leads {word} 1" in str(run.timeline)
    assert page_data(run, quick=True).about["term_word"] == word


def test_a_window_begins_with_the_last_change_before_it_that_no_crash_undid():
    computed = [
        (1, "n1", "backup", 0, None),
        (4, "n1", "leader", 1, None),
        (6, "n1", "backup", 2, None),
        (12, "n1", None, None, None),
        (20, "n1", "backup", 1, None),
    ]
    traced = [(-1, "n1", None, 0, None), (1, "n2", "leader", 3, None)]
    assert with_computed_standings(traced, computed, range(10, 20), undone={6}) == [
        (-1, "n1", "leader", 1, None),
        (1, "n2", "leader", 3, None),
        (2, "n1", None, None, None),
    ]
