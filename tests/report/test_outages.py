"""Outages in the metric, the timeline and the plots."""

import random

import pytest
from hypothesis import given
from hypothesis import strategies as st

import splitbrain as sb
from splitbrain.report.number_format import duration
from splitbrain.report.run_timeline import read_facts
from splitbrain.report.run_timeline.record import record_run
from splitbrain.sim.check.availability import ClientOperation, find_outages
from splitbrain.views.plots.story import read_story

pytestmark = pytest.mark.moderate


SERVER = {
    "protocol": "single-copy",
    "nodes": 1,
    "link": "1ms",
    "service": "2ms",
    "duration": "4s",
    "checks": [],
    "metrics": ["operations"],
}
FAULTS = {
    "slow": {"slow": "n1", "factor": 100},
    "pause": {"pause": "n1"},
    "crash": {"crash": "n1"},
}


def outage_facts(run):
    return [fact for fact in read_facts(record_run(run)) if fact.kind == "outage"]


def outage_lines(run):
    return [entry.text for entry in run.timeline.entries if entry.kind == "outage"]


def random_traffic(rng):
    loop = rng.choice([{"loop": "open", "rate": "40/s"}, {"think": "50ms"}, {"think": "150ms"}])
    mix = rng.choice([{"put": "100%"}, {"put": "50%", "get": "50%"}, {"put": "15%", "get": "85%"}])
    return {"clients": rng.choice([2, 4]), "mix": mix, "client": {"timeout": "5s"}, **loop}


@pytest.mark.filterwarnings("ignore")  # an overloaded open loop deserves a warning
@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("seed", range(3))
def test_a_longer_fault_of_a_single_server_does_not_shorten_the_outage(fault, seed):
    traffic = random_traffic(random.Random(seed))
    totals = []
    for length in ("300ms", "1s", "3s"):
        faults = [{"at": "600ms", "for": length, **FAULTS[fault]}]
        run = sb.run(SERVER, seed, traffic=traffic, faults=faults)
        totals.append(run.metrics["operations"]["unavailable"]["total_us"])
    assert 0 < totals[0] <= totals[1] <= totals[2]


def served(name, start, count, latency):
    times = range(start, start + count * latency, latency)
    return [ClientOperation("c1", name, at, at + latency, "ok") for at in times]


def test_the_threshold_comes_from_before_the_first_fault_if_there_are_enough_samples():
    operations = [*served("put", 0, 11, 5), *served("put", 100, 30, 400)]
    assert find_outages(operations, 20_000, first_fault_us=100).threshold_us == 50
    assert find_outages(operations, 20_000, first_fault_us=30).threshold_us == 50
    assert find_outages(operations, 20_000, first_fault_us=16).threshold_us == 4000
    assert find_outages(operations, 20_000, 77, first_fault_us=100).threshold_us == 77


def test_a_type_that_is_slow_anyway_sets_the_threshold_even_if_it_starts_after_the_fault():
    operations = [*served("put", 0, 11, 5), *served("scan", 100, 30, 400)]
    assert not find_outages(operations, 20_000, first_fault_us=100).windows


def test_requests_that_waited_for_start_up_are_no_baseline():
    backlog = [ClientOperation("c1", "put", at, 1000, "ok") for at in range(20)]
    operations = [*backlog, *served("put", 1000, 10, 5)]
    assert find_outages(operations, 2000, first_fault_us=1100).threshold_us == 50


@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize("fault", FAULTS)
def test_the_timeline_and_the_plots_have_the_windows_of_the_metric(fault):
    traffic = {"clients": 3, "loop": "open", "rate": "30/s", "mix": {"put": "100%"}}
    traffic["client"] = {"timeout": "5s"}
    faults = [{"at": "1s", "for": "2500ms", **FAULTS[fault]}]
    run = sb.run(SERVER, traffic=traffic, faults=faults)
    metric = run.metrics["operations"]["unavailable"]
    facts = outage_facts(run)
    assert 0 < len(facts) == len(metric["windows"])
    for fact, window in zip(facts, metric["windows"], strict=True):
        length = duration(window["to_us"] - window["from_us"])
        assert fact.describe([fact]).endswith((f"succeeds for {length}", "until the end"))
    assert read_story(record_run(run)).outages.to_json() == metric


@sb.operation
class Ask:
    succeeds: bool


@sb.timer
class Answer:
    request: int
    succeeds: bool


@sb.process
class Client:
    """Succeeds after 5 ms, or fails after 200 ms."""

    me: sb.NodeId

    @sb.on_operation(Ask)
    def ask(self, ctx, request, call):
        ctx.set_timer(Answer(request, call.succeeds), after=5000 if call.succeeds else 200_000)

    @sb.on_timer(Answer)
    def answer(self, ctx, timer):
        ctx.reply(timer.request, sb.ok() if timer.succeeds else sb.fail("refused"))


def run_with_a_rare_client(calls_ms):
    """Let n1 succeed all the time. n2 calls at some times, and succeeds only after 2 s."""
    workload = [
        {"at": f"{at}ms", "node": "n2", "invoke": "Ask", "with": {"succeeds": at > 2000}}
        for at in calls_ms
    ]
    steady = {"at": "10ms", "every": "20ms", "times": 190, "node": "n1"}
    workload.append({**steady, "invoke": "Ask", "with": {"succeeds": True}})
    return sb.run({"protocol": Client, "nodes": 2, "duration": "4s", "workload": workload})


def test_a_clients_outage_ends_with_its_request_and_not_with_its_next_success():
    run = run_with_a_rare_client([500, 3500])
    assert outage_lines(run) == ["no request at n2 succeeds for 200ms"]


def test_failures_with_idle_time_between_them_are_counted():
    run = run_with_a_rare_client([500, 1500, 3500])
    assert outage_lines(run) == ["2 requests in a row at n2 do not succeed, within 1.20s"]


def test_one_delayed_operation_among_a_few_does_not_set_the_threshold():
    operations = [*served("put", 0, 3, 5), *served("cas", 100, 1, 2000)]
    assert find_outages(operations, 3000, first_fault_us=90).windows == ((100, 2100, 1),)


@given(st.lists(st.tuples(st.integers(0, 60), st.integers(0, 8), st.sampled_from(["ok", "fail"]))))
def test_the_idle_time_of_a_window_is_the_time_without_a_pending_operation(calls):
    operations = [ClientOperation("c1", "put", at, at + took, kind) for at, took, kind in calls]
    found = find_outages(operations, 100, 2)
    busy = {moment for at, took, _ in calls for moment in range(at, at + took)}
    assert found.idle_us == tuple(len({*range(g.from_us, g.to_us)} - busy) for g in found.windows)


def test_an_outage_between_sparse_failures_says_that_the_client_was_idle():
    traffic = {"clients": 1, "think": "500ms", "mix": {"put": "100%"}}
    traffic["client"] = {"timeout": "50ms", "deadline": "50ms"}
    run = sb.run(SERVER, traffic=traffic, faults=[{"at": "1200ms", "for": "1s", "crash": "n1"}])
    assert outage_lines(run) == ["no request succeeds for 1.10s, but mostly none is pending"]
    assert run.metrics["operations"]["unavailable"]["idle_us"] == 1_000_000


def test_a_paused_coordinator_does_not_hide_the_doubt_that_it_causes():
    add = {"at": "1s", "node": "n1", "invoke": "Transact", "with": {"add": {"n2/x": 1}}}
    faults = [{"at": "1015ms", "for": "2s", "pause": "n1"}]
    scenario = {"protocol": "2pc", "nodes": 2, "link": "10ms", "duration": "4s"}
    run = sb.run(scenario, workload=[add], faults=faults)
    assert any(entry.kind == "doubt" for entry in run.timeline.entries)
