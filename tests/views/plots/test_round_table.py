"""The plot of a table of rounds, and when it is the default."""

import pytest

import splitbrain as sb
from splitbrain.views.plots import PlotError
from tests.report.overwritten_register import failure, keeps_two_values_at_most
from tests.views.plots.plot_scenarios import ELECTION

pytestmark = pytest.mark.slow


def texts_of(figure):
    return [text for text in figure.axes[0].texts if text.get_text()]


def test_every_token_is_drawn_inside_the_figure_and_clear_of_the_others():
    run = failure(4, nodes=5)
    table = sb.explain(run).table
    tokens = [token for row in table.rows for cell in row.cells.values() for token in cell]
    for size in (None, (13.3, 7.5), (4, 6)):
        figure = sb.figure(run, "table", size=size)
        texts = texts_of(figure)
        drawn = [text.get_text().removeprefix("x ") for text in texts if text.get_bbox_patch()]
        assert drawn == [token.text for token in tokens]
        boxes = [text.get_window_extent() for text in texts]
        assert all(figure.bbox.contains(*box.p0) and figure.bbox.contains(*box.p1) for box in boxes)
        assert all(box.count_overlaps(boxes) == 1 for box in boxes)


def test_script_that_holds_is_drawn_as_its_table_also_from_its_folder(tmp_path):
    run = sb.run(ELECTION, out=tmp_path / "run")
    assert sb.plot(tmp_path / "run").kind == "table"
    for source in (run, tmp_path / "run"):
        words = {text.get_text() for text in texts_of(sb.figure(source, "table"))}
        assert {"n1: ElectionTimeout", "voted=n1", "leader"} <= words


def test_campaign_that_failed_is_drawn_as_its_counterexample(tmp_path):
    checks = [{"always": {"that": keeps_two_values_at_most}}]
    scenario = failure(1).scenario.raw | {"checks": checks}
    campaign = sb.campaign(scenario, seeds=1, workers=1, out=tmp_path / "found")
    assert sb.plot(tmp_path / "found").kind == "table"
    assert sb.plot(campaign, out=tmp_path / "found.svg").kind == "table"


def test_campaign_without_a_table_is_refused_with_the_files_to_plot(tmp_path):
    sb.campaign("gossip", seeds=1, out=tmp_path / "held", nodes=3, faults=[])
    with pytest.raises(sb.ArgumentError, match=r"stores no table of rounds.*failures"):
        sb.plot(tmp_path / "held", kind="table")


def test_run_without_a_table_is_refused_with_another_kind():
    with pytest.raises(PlotError, match=r"no table of rounds.*spacetime"):
        sb.figure(sb.run("gossip", duration="3s", faults=[]), "table")
