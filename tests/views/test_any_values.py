"""Run folders, SQL and plots handle every value that the process API allows, and empty runs."""

from contextlib import suppress

import pytest
from hypothesis import Phase, example, given, settings
from hypothesis import strategies as st

import splitbrain as sb
from splitbrain.protocols.canonical import to_json_data
from splitbrain.sim.trace.query import Filter
from splitbrain.views.artifacts import write_run
from splitbrain.views.plots.errors import PlotError
from splitbrain.views.plots.registry import KINDS, WHOLE_RUN, fitted_figure, run_figure
from splitbrain.views.plots.single_run_results import view
from splitbrain.views.plots.stored_plots import choose_plots
from splitbrain.views.plots.style import plot_style, render_formats
from splitbrain.views.sql.value_encoding import cell
from tests.views.any_values import AWKWARD, VALUES, Entry, run_with

pytestmark = pytest.mark.moderate


@pytest.mark.slow
@settings(max_examples=25, deadline=None, derandomize=True)
@given(values=st.lists(VALUES, max_size=6))
@example(values=[])
@example(values=AWKWARD)
def test_run_folder_and_sql_keep_any_values(tmp_path_factory, values):
    run, folder = run_with(values), tmp_path_factory.mktemp("run")
    write_run(run, folder, view=True)
    assert (folder / "view.html").is_file()
    rows = sb.ask(run, "SELECT answer FROM operations ORDER BY called_s").rows
    assert [answer for (answer,) in rows] == [cell(to_json_data(value)) for value in values]


@pytest.mark.slow
@pytest.mark.long
@pytest.mark.filterwarnings(
    "ignore:Glyph"
)  # matplotlib rightly warns of characters not in its font
@settings(max_examples=4, phases=[Phase.explicit, Phase.generate], deadline=None, derandomize=True)
@given(st.lists(VALUES, min_size=4, max_size=8))
@example([])
@example(AWKWARD)
def test_plots_are_drawn_or_declined_for_any_values(values):
    run, drawn = run_with(values), set()
    for kind in KINDS:
        with suppress(PlotError), plot_style():
            render_formats(run_figure(run, kind, WHOLE_RUN), [".svg"])
            drawn.add(kind)
    assert drawn >= ({"timeline", "operations", "spacetime"} if values else {"timeline"})
    assert bool(choose_plots(view(run)).render([".svg"])) == bool(values)
    with plot_style():
        assert render_formats(fitted_figure(view(run), "operations"), [".svg"])[".svg"]


@sb.process
class Echo:
    def on_start(self, ctx):
        ctx.send("n1", Entry(1))

    @sb.on(Entry)
    def ignore(self, ctx, src, entry):
        pass


@sb.process
class Outer:
    echo: Echo = sb.inner(lambda outer: Echo())


def test_message_of_an_inner_process_has_its_own_type():
    run = sb.run({"name": "a", "title": "A", "protocol": Outer, "nodes": 1, "duration": "1s"})
    assert list(sb.ask(run, "SELECT type FROM messages").rows) == [("Entry",)]
    for name in ("Entry", "Inner"):
        assert len([*Filter.parse(f"type={name}").select(run.cluster.recorder.events())]) == 1
