"""Names that have moved within `splitbrain.views` are still importable from their old modules."""

import subprocess
import sys
from importlib import import_module

import pytest

pytestmark = pytest.mark.moderate


@pytest.mark.parametrize(
    ("name", "old", "new"),
    [
        ("ShownFacts", "views.plots.shown_facts", "views.shown_facts"),
        ("ObservationReader", "views.plots.trace_observations", "views.trace_observations"),
        ("recorded_thresholds", "views.plots.recorded_thresholds", "views.detector_thresholds"),
        ("thresholds_of", "views.plots.single_run_results", "views.detector_thresholds"),
        ("campaign_html", "views.notebook", "views.notebook_summaries"),
        ("sweep_html", "views.notebook", "views.notebook_summaries"),
    ],
)
def test_a_moved_name_is_the_same_object_in_its_old_module(name, old, new):
    old_module = import_module(f"splitbrain.{old}")
    new_module = import_module(f"splitbrain.{new}")
    assert getattr(old_module, name) is getattr(new_module, name)


@pytest.mark.slow
def test_the_observations_of_a_view_have_their_former_member():
    # In a new process, because any import of the class's former module binds the name.
    program = """
import splitbrain.views.plots
from splitbrain.views.trace_observations import TraceObservation
assert TraceObservation(0, "n1", "Learned", {}).wrong == "rumor"
"""
    subprocess.run([sys.executable, "-c", program], check=True)
