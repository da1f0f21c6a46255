"""A plot whose kind nobody names has the panels that suit the run."""

from __future__ import annotations

import pickle
from functools import cache

import pytest

import splitbrain as sb
from splitbrain._api.plots import plan_plot
from splitbrain.views.artifacts import write_run
from splitbrain.views.plots.canvas import Canvas
from splitbrain.views.plots.fitted_plots import without_idle_time
from splitbrain.views.plots.observation_labels import observation_labels
from splitbrain.views.plots.plot_filters import Choice
from splitbrain.views.plots.single_run_results import view
from splitbrain.views.plots.stored_plots import choose_plots
from splitbrain.views.plots.style import draw_in_user_style, plot_style, shorten_label
from tests.report.timelines import COMMIT, run_of
from tests.views.plots.default_plots import all_texts

pytestmark = pytest.mark.moderate

pytest.importorskip("matplotlib")

SECOND = 1_000_000
STORE = {
    "name": "store",
    "protocol": "anti-entropy",
    "parameters": {"period": "200ms"},
    "nodes": 3,
    "link": {"latency": "5ms..10ms"},
    "workload": [
        {"at": "2s", "node": "n1", "invoke": "Put", "with": {"key": "color", "value": "red"}},
        {"at": "3s", "node": "n3", "invoke": "Get", "with": {"key": "color"}},
        {"at": "7s", "node": "n3", "invoke": "Get", "with": {"key": "color"}},
    ],
    "faults": [{"at": "1s", "until": "4s", "partition": [["n1"], ["n2", "n3"]]}],
    "checks": [{"converged": {"field": "store"}}],
    "duration": "8s",
}
PUTS = {"at": "1s", "every": "100ms", "times": 20, "node": "n1", "invoke": "Put"}
BUSY_STORE = {**STORE, "workload": [{**PUTS, "with": {"key": "k{i}", "value": "v"}}]}
LAGGING = {
    "name": "lagging",
    "protocol": "raft",
    "nodes": 3,
    "link": {"latency": "1ms..5ms"},
    "traffic": {"clients": 1, "loop": "closed", "think": "20ms", "machine": "kv"},
    "faults": [{"at": "1s", "for": "1s", "crash": "n1"}],
    "duration": "3s",
}

bundled = cache(sb.run)


def plotted(run, kind=None, *, window=None, **canvas):
    """Return the figure of which `sb.plot` makes an image."""
    with Canvas(**canvas).applied():
        job = plan_plot(run, kind, Choice.parse(window, (), None), (), None, {})
        return draw_in_user_style(job.figure)


def labels(run, kind=None, **options):
    return all_texts(plotted(run, kind, **options))


@pytest.fixture(scope="module")
def store():
    return sb.run(STORE)


def test_few_operations_are_listed_with_their_results(store):
    listed = [text for text in labels(store) if "→" in text]
    assert listed == ["Put(color, red) → ok", "Get(color) → nothing", "Get(color) → red"]
    assert "latency, ms" not in labels(store)


def test_a_window_lists_only_its_operations(store):
    listed = [text for text in labels(store, window="2500ms..5s") if "→" in text]
    assert listed == ["Get(color) → nothing"]


def test_a_named_kind_keeps_its_panels_and_invents_no_latency(store):
    latency, throughput, _outcomes, _faults = sb.figure(store, "operations").axes
    assert (latency.get_ylabel(), throughput.get_ylabel()) == ("latency, ms", "operations/s")
    assert list(latency.lines[0].get_ydata()) == [0, 0, 0]
    assert latency.get_ylim()[0] < 0


def test_the_replicas_agree_when_the_last_one_is_updated(store):
    updated_us = max(
        at for at, _, seen, _ in store.observations if type(seen).__name__ == "Updated"
    )
    assert updated_us > 4 * SECOND
    (panel,) = (axes for axes in plotted(store).axes if "differ" in axes.get_title("left"))
    outline = panel.collections[0].get_paths()[0].vertices
    differing = [seconds for seconds, entries in outline if entries]
    assert (min(differing), max(differing)) == (2, updated_us / SECOND)
    assert [text.get_text() for text in panel.texts] == [f"agree at {updated_us / SECOND:.3f}s"]


def test_operations_that_return_locally_give_way_to_the_observations():
    figure = plotted(sb.run(BUSY_STORE))
    (updates,) = (line for line in figure.axes[0].lines if line.get_label() == "Updated")
    assert len(updates.get_xdata()) == 20 * 3  # each key reaches each node
    assert not any(axes.get_ylabel() for axes in figure.axes)


@pytest.mark.slow
def test_a_replica_that_was_down_is_behind_until_it_has_caught_up():
    run = sb.run(LAGGING)
    assert {"behind", "caught up"} <= set(labels(run))
    assert {"behind", "caught up"}.isdisjoint(labels(run, "roles"))


@pytest.mark.slow
def test_a_pause_is_drawn_over_the_leaders_bar():
    bars = sb.figure(bundled("paused-leader"), "roles").axes[0].collections
    (pause,) = (one for one in bars if one.get_hatch())
    others = [one for one in bars if one is not pause]
    assert pause.get_zorder() > max(one.get_zorder() for one in others)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["stale-reads", "beyond-chain-silence"])
def test_a_counterexample_is_labelled_alike_from_memory_and_from_a_folder(name, tmp_path):
    run = bundled(name)
    cited = write_run(run, tmp_path / "run")["explanation"]["operations"]
    assert len(cited) >= 2
    shown = labels(run)
    for one in cited:
        expected = f"{one['request']} → {one['result']}  ({one['note']})"
        assert expected in map(str.lower, shown)
    assert any(text.startswith("not linearizable") for text in shown)
    assert labels(tmp_path / "run") == shown


def test_a_low_figure_keeps_the_panels_of_its_kind(store):
    assert "latency, ms" in labels(store, size=(5, 3))


def test_the_callers_axes_get_no_more_panels():
    from matplotlib.figure import Figure

    figure = Figure()
    sb.figure(bundled("two-generals"), ax=figure.subplots())  # violated, with observations
    assert len(figure.axes) == 1


@pytest.mark.parametrize(
    ("changes", "line"),
    [
        ({}, []),
        ({"parameters.quorum": "strict"}, ["changed: parameters.quorum=strict"]),
    ],
)
@pytest.mark.slow
def test_the_title_mentions_changed_settings(changes, line):
    run = sb.run("cap", **changes)
    title, *rest = plotted(run, size=(12, 6)).get_suptitle().splitlines()
    assert (title, rest) == (run.scenario.name if line else run.scenario.title, line)


def test_idle_time_is_left_out_only_if_nothing_is_pending():
    brief = without_idle_time(view(bundled("chang-roberts")))
    elected_us = brief.story.leaderships[0].from_us
    assert brief.begin_us < elected_us < brief.end_us < 0.4 * brief.facts.end_us
    assert "the run lasts" in brief.note
    stuck = view(sb.run("beyond-ring-crash", checks=[]))  # candidates until the end
    assert without_idle_time(stuck).span == stuck.span


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "kinds"),
    [
        ("crdts", ["operations"]),
        ("paxos-duelling", ["operations", "spacetime"]),
        ("omega-pauses", ["suspicion", "roles"]),
        ("two-generals", ["spacetime", "timeline"]),
        ("logical-clocks", ["spacetime"]),
        ("beyond-pbft-three-replicas", ["operations", "spacetime"]),
    ],
)
def test_stored_plots_can_be_drawn_by_another_process(name, kinds):
    plots = pickle.loads(pickle.dumps(choose_plots(view(bundled(name)))))
    assert plots.kinds == kinds
    with plot_style():
        assert all(plots.figure(kind).axes for kind in kinds)


@pytest.mark.slow
def test_a_spacetime_diagram_ends_at_the_violation():
    run = view(bundled("beyond-pbft-three-replicas"))
    begin, end = choose_plots(run).diagram.window
    assert 0.8 < (run.violated_us - begin) / (end - begin) < 1


def test_a_spacetime_diagram_has_all_of_a_short_exchange():
    run = bundled("chang-roberts")
    assert len(choose_plots(view(run)).diagram.arrows) == run.to_json()["messages"]["sent"]


@pytest.mark.slow
def test_a_diagram_of_a_commit_names_decisions_and_not_their_observations():
    shown = labels(bundled("two-phase-participant-crash"), "spacetime")
    assert "commits T2" in shown and "Decide(commit, T2)" in shown
    assert not any("Counted" in text for text in shown)


def test_an_observation_has_labels_of_decreasing_length():
    data = {"$": "NewChain", "number": 3, "servers": ["s1", "s2"], "spare": None}
    assert observation_labels("NewChain", data) == (
        "NewChain(number=3, servers=[s1, s2])",
        "NewChain(3, [s1, s2])",
        "NewChain",
    )
    assert observation_labels("Note", {"$": "Note", "text": "x" * 100}) == ("Note",)


def test_a_label_is_shortened_between_words():
    assert shorten_label("delayed by 1234ms", 15) == "delayed by…"
    assert shorten_label("delayed by 1234ms", 17) == "delayed by 1234ms"
    assert shorten_label("x" * 20, 5) == "xxxx…"


def test_replicas_are_not_said_to_agree_because_the_dissenter_crashed():
    faults = [{"at": "1s", "partition": {"isolate": "n1"}}, {"at": "5s", "crash": "n1"}]
    shown = labels(sb.run(STORE, faults=faults))
    assert any("replicas differ" in text for text in shown)
    assert not any(text.startswith("agree") for text in shown)


def test_read_that_finds_nothing_says_so_even_if_no_read_finds_anything():
    run = sb.run(STORE, workload=STORE["workload"][:2])
    assert "Get(color) → nothing" in labels(run)


@sb.message
class Hello:
    pass


@sb.process
class Greeter:
    me: sb.NodeId
    peers: tuple[sb.NodeId, ...]

    def on_start(self, ctx):
        for peer in self.peers if self.me == "n1" else ():
            ctx.send(peer, Hello())

    @sb.on(Hello)
    def ignore(self, ctx, src, hello):
        pass


@pytest.mark.parametrize(("nodes", "kinds"), [(5, ["spacetime"]), (100, [])])
def test_large_cluster_gets_no_space_time_diagram(nodes, kinds):
    run = sb.run({"protocol": Greeter, "nodes": nodes, "duration": "1s"})
    assert choose_plots(view(run)).kinds == kinds


def test_commit_stands_at_the_end_of_its_fsync_as_in_the_timeline():
    hang = {"at": "1030ms", "until": "4s", "disk": "n1", "fault": "slow", "delay": "1h"}
    axes = plotted(run_of(COMMIT, faults=[hang])).axes[0]
    (commits,) = (line for line in axes.lines if line.get_label() == "commit")
    assert min(commits.get_xdata()) == 4


def test_many_commits_and_aborts_do_not_hide_each_other():
    axes = plotted(sb.run("two-phase-isolation", checks=[])).axes[0]
    rows = {line.get_label(): {*line.get_ydata()} for line in axes.lines}
    assert rows["commit"] and rows["abort"] and rows["commit"].isdisjoint(rows["abort"])


def test_message_that_a_fault_is_aimed_at_is_labelled_as_lost():
    shown = labels(bundled("two-generals"), "spacetime")
    assert "to n2: lost" in shown and "to n2: message" not in shown


def test_message_to_a_crashed_node_is_not_drawn_as_dropped_before_the_crash():
    faults = [{"at": "9500us", "crash": "n2"}]
    run = sb.run({"protocol": Greeter, "nodes": 3, "link": "10ms", "duration": "1s"}, faults=faults)
    lines = sb.figure(run, "spacetime").axes[0].lines
    assert [x for line in lines if line.get_marker() == "x" for x in line.get_xdata()] == [0.01]


def test_label_of_a_catch_up_covers_no_crash():
    again = {"at": "2300ms", "for": "2ms", "crash": "n1"}
    assert "caught up" in labels(sb.run(LAGGING))
    assert "caught up" not in labels(sb.run(LAGGING, faults=[*LAGGING["faults"], again]))
