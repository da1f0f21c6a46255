"""A default plot draws each thing once, and gives its space to the point of the run."""

from __future__ import annotations

from dataclasses import replace
from itertools import combinations

import pytest

import splitbrain as sb
from splitbrain.views.plots.rumor_spread import until_last_news
from splitbrain.views.plots.single_run_results import view
from tests.views.plots.default_plots import all_texts, default_figure, row_labels

pytestmark = pytest.mark.slow

pytest.importorskip("matplotlib")

SECOND = 1_000_000
RAFT = {
    "protocol": "raft",
    "nodes": 3,
    "traffic": {"clients": 1, "loop": "closed", "think": "50ms", "machine": "kv"},
    "duration": "3s",
}
CRASHES = [
    {"at": "1s", "until": "2500ms", "crash": "n1"},
    {"at": "1100ms", "until": "2s", "crash": "n2"},
    {"at": "2950ms", "crash": "n3"},
]


@pytest.fixture(scope="module")
def crashes():
    return sb.run(RAFT, faults=CRASHES)


def test_a_few_faults_are_named_once_where_they_begin(crashes):
    figure = default_figure(crashes)
    names = [text for text in figure.axes[0].texts if text.get_text().endswith("crashes")]
    assert {text.get_text()[:2]: text.xy[0] for text in names} == {"n1": 1, "n2": 1.1, "n3": 2.95}
    assert sum(text.endswith("crashes") for text in all_texts(figure)) == 3
    assert {"A", "fault A"}.isdisjoint(all_texts(figure))
    assert not any("unavailable" in row_labels(axes) for axes in figure.axes)
    figure.draw_without_rendering()
    boxes = [one.get_window_extent() for one in (*names, figure.axes[0].get_legend())]
    assert not any(a.overlaps(b) for a, b in combinations(boxes, 2))
    assert all(box.x1 <= figure.bbox.x1 for box in boxes)


def test_a_callers_figure_keeps_its_rows(crashes):
    _, faults, _, outcomes = sb.figure(crashes).axes[:4]
    assert row_labels(faults) == ["fault A", "fault B", "fault C"]
    assert "unavailable" in row_labels(outcomes)


def test_many_faults_keep_their_rows():
    pauses = [{"at": f"{at}s", "for": "500ms", "pause": "n2"} for at in range(1, 6)]
    figure = default_figure(sb.run({"protocol": "gossip", "faults": pauses, "checks": "auto"}))
    assert row_labels(figure.axes[1]) == [f"fault {letter}" for letter in "ABCDE"]


def test_a_fault_whose_band_overlaps_another_is_named_with_its_end():
    loss = {"at": "1s", "until": "4s", "link": "all", "loss": "10%"}
    for pause_at, name in (
        ("2s", "all messages: 10% lost, until 4s"),
        ("4s", "all messages: 10% lost"),
    ):
        faults = [loss, {"at": pause_at, "for": "3s", "pause": "n2"}]
        run = sb.run({"protocol": "gossip", "faults": faults, "checks": "auto"})
        assert name in all_texts(default_figure(run))


def test_the_loss_of_the_majority_is_named(crashes):
    assert view(crashes).details().lost_majorities == [(1_100_000, 2 * SECOND)]
    assert "no majority for 900ms" in all_texts(default_figure(crashes))


@pytest.mark.parametrize(
    ("faults", "is_lost"),
    [
        ([{"partition": {"isolate": "n1"}}], False),
        ([{"partition": [["n1"], ["n2"], ["n3"]]}], True),
        ([{"partition": {"isolate": "n1"}}, {"crash": "n1"}], False),
        ([{"partition": {"isolate": "n1"}}, {"pause": "n2"}], True),
    ],
)
def test_a_majority_must_be_up_and_connected(faults, is_lost):
    run = sb.run(RAFT, faults=[{"at": "1s", "for": "1s", **fault} for fault in faults])
    assert view(run).details().lost_majorities == ([(SECOND, 2 * SECOND)] if is_lost else [])


def test_a_rumors_plot_ends_soon_after_the_last_news_fault_or_violation():
    run = sb.run({"protocol": "gossip", "nodes": 8, "duration": "60s", "checks": "auto"})
    last_news = max(at for at, _, seen, _ in run.observations if type(seen).__name__ == "Learned")
    (axes,) = default_figure(run).axes
    assert last_news < axes.get_xlim()[1] * SECOND < 1.25 * last_news
    assert [text.get_text() for text in axes.get_legend().texts] == ["news (from n1)"]
    assert sb.figure(run).axes[0].get_xlim() == (0, 60)
    assert until_last_news(replace(view(run), violated_us=40 * SECOND)).end_us > 40 * SECOND
    paused = sb.run(run.scenario, faults=[{"at": "20s", "until": "30s", "pause": "n2"}])
    assert 30 * SECOND < until_last_news(view(paused)).end_us < 40 * SECOND


def test_the_longest_wait_in_doubt_is_labelled():
    write = {"node": "n1", "invoke": "Transact", "with": {"write": {"n2/a": 1, "n3/b": 1}}}
    run = sb.run(
        {
            "protocol": "two-phase-commit",
            "nodes": 3,
            "link": "10ms",
            "workload": [{"at": at, **write} for at in ("800ms", "1s")],
            "faults": [{"at": "1015ms", "crash": "n1"}],
            "duration": "5s",
        }
    )
    shown = all_texts(default_figure(run))
    assert {"T2 in doubt until the end", "T2 undecided"} <= set(shown)
    assert "T1 committed" not in shown  # there is room for only one of the two


def test_the_logs_mark_what_a_stale_leader_appends_after_the_election():
    partition = {"at": "2s", "for": "1s", "partition": {"minority": "leader"}}
    scenario = {"protocol": "raft", "parameters": {"check_quorum": False}, "checks": "auto"}
    run = sb.run(scenario, faults=[partition])
    found = view(run).story.divergence
    assert found.appended
    for node, index, term in found.appended:
        assert index not in found.before[node] and found.after[node][index] != term
    cells = default_figure(run).axes[-1].patches
    outlined = [cell for cell in cells if cell.get_linewidth() > 0.5]
    assert len(outlined) == len(found.overwritten) + len(found.appended)
