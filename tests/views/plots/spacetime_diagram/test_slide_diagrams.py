"""What a compressed space-time diagram shows of the standard lessons, and what it leaves out."""

import pytest

import splitbrain as sb
from splitbrain.sim.trace.query import Filter
from splitbrain.views.diagram_labels import message_detail, message_variant
from splitbrain.views.plots import view
from splitbrain.views.plots.spacetime_diagram.spacetime import select_diagram
from splitbrain.views.plots.stored_plots import choose_plots
from splitbrain.views.viewer.page_data import page_data

pytestmark = pytest.mark.moderate
pytest.importorskip("matplotlib")

TRANSFER = {"add": {"n2/a": 1, "n3/b": 1}}
COMMIT = {
    "protocol": "2pc",
    "nodes": 3,
    "duration": "5s",
    "workload": [{"at": "1s", "node": "n1", "invoke": "Transact", "with": TRANSFER}],
    "checks": [],
}
CRASH = {"at": "1s", "after": {"sends": "Decide"}, "crash": "trigger", "escape": 0, "for": "3s"}
STALE_READ = {
    "protocol": "raft",
    "nodes": 3,
    "mistake": "reads-at-once",
    "parameters": {"check_quorum": False},
    "duration": "4s",
    "faults": [{"at": "1s", "partition": {"isolate": "leader"}}],
    "traffic": {
        "clients": 2,
        "calls": [
            {"at": "500ms", "client": "c1", "put": ["x", 1]},
            {"at": "2s", "client": "c2", "put": ["x", 2]},
            {"at": "3s", "client": "c1", "get": "x"},
        ],
    },
    "checks": ["linearizable"],
}


@pytest.fixture(scope="module")
def blocked():
    return sb.run(COMMIT, faults=[CRASH])


@pytest.fixture(scope="module")
def stale_read():
    return sb.run(STALE_READ)


def texts(figure):
    return {text.get_text() for axes in figure.axes for text in axes.texts}


def share_of_axis(axes, start_s, end_s):
    (start, _), (end, _) = axes.transData.transform([(start_s, 0), (end_s, 0)])
    return (end - start) / axes.bbox.width


def test_idle_time_is_compressed_only_on_request(blocked):
    compressed = sb.figure(blocked, "spacetime", window="0.9s..4.1s", compress=True).axes[0]
    prepare, vote = share_of_axis(compressed, 1, 1.001), share_of_axis(compressed, 1.001, 1.002)
    assert prepare == pytest.approx(vote) and prepare > 0.03
    linear = sb.figure(blocked, "spacetime", window="0.9s..4.1s").axes[0]
    assert linear.get_xscale() == "linear" and linear.get_xlim() == (0.9, 4.1)


def test_plot_and_viewer_name_the_votes_the_decision_and_the_crashed_node(blocked):
    fault = "n1 (coordinator) crashes"
    shown = texts(sb.figure(blocked, "spacetime", compress=True))
    assert {"Vote(yes)", "Decide(commit)", "commits T1", "to n1: down", fault} <= shown
    assert any(text.startswith("in doubt") for text in shown)
    about = page_data(blocked).about
    assert about["details"] == ["yes", "commit"]
    assert [one["label"] for one in about["faults"]] == [fault]


def test_stale_read_shows_its_calls_and_counts_the_heartbeats_left_out(stale_read):
    figure = sb.figure(STALE_READ, "spacetime", compress=True)
    calls = {"Put(x, 1) → ok", "Put(x, 2) → ok", "Get(x) → 1, expected 2"}
    assert calls | {"leader, term 1", "leader, term 2", "RequestVote(term 2)"} <= texts(figure)
    assert "linearizable: c1's get(x) → 1, expected 2" in texts(figure)
    diagram = select_diagram(view(stale_read), compress=True)
    everything = Filter.parse("kind=message,drop")
    window = view(stale_read).within(diagram.window)
    complete = select_diagram(window, everything, whole=True, compress=True)
    assert sorted([*diagram.arrows, *diagram.omitted]) == sorted(complete.arrows)
    assert f"not drawn: {len(diagram.omitted)} more messages" in figure.axes[-1].get_xlabel()


def test_result_that_comes_after_the_window_has_its_time(stale_read):
    figure = sb.figure(stale_read, "spacetime", window="499ms..502ms", compress=True)
    assert "Put(x, 1) → ok, at 504ms" in texts(figure)


def test_election_under_load_is_drawn_without_the_clients():
    diagram = select_diagram(view(sb.run("demo-raft", checks=[])), compress=True)
    assert "VoteReply(yes)" in {one.label for one in diagram.arrows}
    assert "Request" in {one.kind for one in diagram.omitted}
    assert "Request" not in {one.kind for one in diagram.arrows}


def test_timer_of_an_omitted_message_does_not_seem_to_cause_a_vote():
    # At 2.01 s, n3 refuses T2, and its timer for another inquiry about T1 fires.
    first = {"add": {"n2/a": 1, "n3/b": 1, "n4/c": 1}}
    run = sb.run(
        COMMIT,
        nodes=4,
        link={"latency": "10ms"},
        parameters={"cooperative": True},
        faults=[{"at": "1025ms", "for": "2s", "partition": [["n1", "n2"], ["n3", "n4"]]}],
        workload=[
            {"at": "1s", "node": "n1", "invoke": "Transact", "with": first},
            {"at": "2s", "node": "n4", "invoke": "Transact", "with": {"add": {"n3/b": 2}}},
        ],
    )
    omitted = select_diagram(view(run), compress=True).omitted
    assert ("Inquire", "n3", 2_010_000) in {(one.kind, one.src, one.sent_us) for one in omitted}
    figure = sb.figure(run, "spacetime", compress=True)
    lanes = figure.axes[0]
    timers = {at for line in lanes.lines if line.get_marker() == "o" for at in line.get_xdata()}
    assert 1.51 in timers and 2.01 not in timers
    assert {"Vote(no, T2)", "the partition heals"} <= texts(figure)
    assert sum(arrow.get_linestyle() not in ("-", "solid") for arrow in lanes.patches) == 1


def test_election_keeps_the_last_message_that_the_candidate_had_from_the_leader():
    run = sb.run(
        {"protocol": "raft", "nodes": 3, "duration": "2s", "checks": "auto"},
        link={"latency": "8ms..15ms"},
        parameters={"pre_vote": False},
        faults=[{"at": "1500ms", "crash": "leader"}],
        traffic={"clients": 3},
    )
    old, new = view(run).facts.tenures
    diagram = select_diagram(view(run), compress=True)
    messages = [*diagram.arrows, *diagram.omitted]
    heard = [one for one in messages if (one.src, one.dst) == (old.node, new.node)]
    assert not set(heard).isdisjoint(diagram.omitted)
    assert max(heard, key=lambda one: one.end_us) in diagram.arrows
    assert "candidate, term 2" in texts(sb.figure(run, "spacetime", compress=True))


def test_cross_of_a_dropped_message_is_nearest_to_its_destination():
    faults = [{"at": "0s", "partition": {"isolate": "n5"}}]
    workload = [{"at": "1s", "node": "n1", "invoke": "Transact", "with": {"add": {"n5/a": 1}}}]
    run = sb.run(COMMIT, nodes=5, workload=workload, faults=faults)
    lines = sb.figure(run, "spacetime", window="0.99s..1.01s").axes[0].lines
    (row,) = (y for line in lines if line.get_marker() == "x" for y in line.get_ydata())
    assert 3.5 < row < 4


def test_false_suspicion_keeps_every_heartbeat_of_one_pair():
    faults = [{"at": "5s", "for": "4s", "pause": "n2"}]
    run = sb.run({"protocol": "heartbeat", "nodes": 5, "duration": "15s", "faults": faults})
    diagram = select_diagram(view(run), compress=True)
    links = {(one.src, one.dst) for one in diagram.arrows}
    assert len(links) == 2 and all("n2" in link for link in links)
    assert links.isdisjoint((one.src, one.dst) for one in diagram.omitted)
    shown = texts(sb.figure(run, "spacetime", compress=True))
    assert "wrongly suspects n2 after 3s of silence" in shown


def test_rumor_keeps_the_message_that_told_each_node():
    run = view(sb.run("demo-gossip", checks=[]))
    arrivals = {(one.dst, one.end_us) for one in select_diagram(run, compress=True).arrows}
    _, *told = run.facts.rumors[0].arrivals
    assert len(told) == 19 and {(one.node, one.at_us) for one in told} <= arrivals


def test_short_runs_of_transactions_and_of_calls_store_a_diagram(stale_read):
    assert choose_plots(view(sb.run(COMMIT))).kinds == ["in-doubt", "spacetime"]
    assert choose_plots(view(stale_read)).kinds == ["roles", "spacetime"]


@pytest.mark.parametrize(
    ("fields", "detail"),
    [
        ({"granted": False, "term": 2}, "no"),
        ({"commit": 7}, ""),  # an index, and no decision
        ({"outcome": {"kind": "fail", "value": "not-leader"}}, "not-leader"),
        ({"outcome": {"kind": "ok", "value": 0}}, "ok: 0"),
        ({"entries": [{"command": {"command": {"$": "Get", "key": "x"}}}]}, "Get x"),
        ({"entries": []}, ""),
    ],
)
def test_detail_of_a_message(fields, detail):
    assert message_detail({"$": "Message", **fields}) == detail


@pytest.mark.parametrize(
    ("fields", "variant"),
    [
        ({"granted": False}, "refusal"),
        ({"granted": True}, ""),
        ({"commit": False}, ""),  # a decision to abort refuses nothing
        ({"rumors": []}, "no rumors"),
        ({"rumors": ["v2"]}, ""),
    ],
)
def test_variant_of_a_message(fields, variant):
    assert message_variant({"$": "Message", **fields}) == variant
