"""The front ends on runs that the generators miss: users' observations, and a hung disk."""

from dataclasses import fields, replace

import pytest

import splitbrain as sb
from splitbrain.report.run_timeline import stored_timeline
from splitbrain.report.run_timeline.record import record_run, record_trace
from splitbrain.report.run_timeline.states import read_log_terms
from splitbrain.report.run_timeline.values import distinct_names, revive
from splitbrain.sim.check.run_facts import RunFacts
from splitbrain.views.plots import view
from splitbrain.views.plots.in_doubt import doubt_intervals
from splitbrain.views.plots.story import Story
from splitbrain.views.viewer.page_data import page_data
from splitbrain.views.viewer.run_loading import source_of
from tests.views.agreement.unusual_scenarios import HUNG

pytestmark = pytest.mark.moderate


@sb.observation
class BecameLeader:
    term: int


@sb.observation
class Began:
    tx: object
    participants: tuple[str, ...]


@sb.observation
class Voted:
    tx: object
    yes: bool


@sb.observation
class Learned:
    rumor: object


@sb.timer
class Due:
    seen: object


SCRIPT = []


@sb.process
class Emitter:
    me: sb.NodeId

    def on_start(self, ctx):
        for at_us, node, seen in SCRIPT:
            if node == self.me:
                ctx.set_timer(Due(seen), after=at_us)

    @sb.on_timer(Due)
    def emit(self, ctx, due):
        ctx.observe(due.seen)


def run_emitting(*script):
    """Run three nodes for 100 µs. The script lists (time in µs, node, observation)."""
    SCRIPT[:] = script
    return sb.run({"protocol": Emitter, "nodes": 3, "duration": "100us"})


def stored_record(run):
    lines = [*run.cluster.recorder.lines()]
    return record_trace(lines, run.end_us, None, record_run(run).initial_states())


def lanes(run, kind):
    (row,) = [row for row in page_data(source_of(run)).about["lanes"] if row["kind"] == kind]
    return row["periods"]


def texts(timeline):
    return [one.text for one in timeline.entries]


@pytest.mark.parametrize(
    ("terms", "ends_us"),
    [
        ((1, 1, 1), [100, 100, 100]),
        ((1, 1, 2), [30, 30, 100]),
        ((2, 1, 2), [100, 30, 100]),
        ((1, 2, 3), [20, 30, 100]),
    ],
)
def test_only_a_later_term_ends_a_tenure_without_step_downs(terms, ends_us):
    first, second, third = map(BecameLeader, terms)
    run = run_emitting((10, "n1", first), (20, "n2", second), (30, "n3", third))
    assert [one.to_us for one in view(run).story.leaderships] == ends_us
    assert [until_us for ((_, until_us, _),) in lanes(run, "leader").values()] == ends_us


def test_leaders_without_terms_or_step_downs_are_not_called_rivals():
    run = run_emitting((10, "n1", BecameLeader(0)), (20, "n2", BecameLeader(0)))
    assert "; ".join(texts(run.timeline)) == "n1 leads; n2 leads"


@pytest.mark.parametrize("tx", [sb.Map({"shard": (1, 2)}), (7, sb.Map({"shard": sb.Map({1: 2})}))])
def test_stored_transaction_may_have_a_map_in_its_id(tx):
    run = run_emitting((10, "n1", Began(tx, ("n2",))), (20, "n2", Voted(tx, True)))
    (doubt,) = stored_record(run).facts.doubts
    assert (doubt.start.node, doubt.start.at_us) == ("n2", 20)
    assert texts(stored_timeline(stored_record(run), None)) == texts(run.timeline)


def test_unhashable_id_does_not_erase_other_observations():
    def suspect(detector):
        seen = revive({"$": "Suspect", "peer": "n2"})
        seen.detector = detector
        return seen

    observations = [Began("a", ("n1",)), Voted(([],), True), suspect([]), suspect("fixed")]
    facts = RunFacts([(5, "n1", seen, -1) for seen in observations], 100)
    assert list(facts.transactions) == ["a"]
    assert [one.pair.detector for one in facts.suspicions] == ["fixed"]


def test_rumors_that_are_maps_keep_their_own_curves_and_names():
    run = run_emitting((10, "n1", Learned(sb.Map({"x": 1}))), (20, "n2", Learned(sb.Map({"x": 2}))))
    assert [one.name for one in view(run).facts.rumors] == ['{"x": 1}', '{"x": 2}']
    assert lanes(run, "rumor") == {"n1": [[10, 100, '{"x": 1}']], "n2": [[20, 100, '{"x": 2}']]}
    assert texts(stored_timeline(stored_record(run), None)) == texts(run.timeline)


def test_values_with_the_same_text_are_numbered():
    assert distinct_names([1, "1 (2)", "1", (1,)]) == ["1", "1 (2)", "1 (3)", "1 (4)"]


@pytest.fixture
def in_doubt():
    return run_emitting((10, "n1", Began("a", ("n2",))), (20, "n2", Voted("a", True)))


def test_copy_of_a_run_with_other_observations_has_its_own_facts(in_doubt):
    assert doubt_intervals(view(in_doubt))["n2"] == [(20, 100)]
    copy = replace(in_doubt, observations=in_doubt.observations[:1])
    assert not any(doubt_intervals(view(copy)).values())
    assert doubt_intervals(view(in_doubt))["n2"] == [(20, 100)]


def test_story_names_the_transactions(in_doubt):
    assert view(in_doubt).story.transactions == {("n1", 10): ["a"]}
    assert [one.name for one in fields(Story)][3:6] == ["divergence", "transactions", "outages"]


# -- a leader whose disk hangs, and which then crashes --------------------------------------------


@pytest.fixture(scope="module")
def hung():
    return sb.run(HUNG)


def test_timeline_says_that_an_undone_step_down_was_only_in_memory(hung):
    for timeline in hung.timeline, stored_timeline(stored_record(hung), None):
        assert "term 2, and n3 has stepped down only in memory" in " ".join(texts(timeline))
    untraced = sb.run(HUNG, trace=False)
    assert "n3 has stepped down only in memory" in " ".join(texts(untraced.timeline))


def test_undone_overwrite_is_in_neither_the_timeline_nor_the_plot(hung):
    changes = [one for one in record_run(hung).events_with(b'"~entries"') if one["node"] == "n3"]
    assert changes[-1]["delta"]["log"]["~entries"][-1]["term"] == 2
    assert not [one for one in hung.timeline.entries if one.kind == "overwrite"]
    assert view(hung).story.divergence is None


def test_log_leaves_out_undone_steps_but_not_those_after_the_restart():
    hang, crash = HUNG["faults"]
    faults = [hang | {"until": "1600ms"}, crash | {"for": "200ms"}]
    record = record_run(sb.run(HUNG | {"faults": faults}))
    times = [599_000, 1_400_000, 1_550_000, 2_000_000]
    initial, undone = record.initial_states(), record.undone_steps()
    before, hung, down, end = read_log_terms(record.lines(), ["n3"], initial, times, undone)
    assert before == hung == down
    assert 2 in end["n3"].values()


def test_viewer_has_the_roles_in_memory_beside_those_that_count(hung):
    about = page_data(source_of(hung)).about
    crash = next(record_run(hung).events_with(b'"kind":"crash"'))["id"]

    def last_view(key):
        return [one[2:4] for one in about[key] if one[1] == "n3" and one[0] < crash][-1]

    assert last_view("leaders") == ("leader", 1)
    assert last_view("leaders_in_memory") == ("follower", 2)
