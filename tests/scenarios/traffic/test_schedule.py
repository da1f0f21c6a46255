"""Tests for scheduling client calls: closed and open loops, crashes and scripted calls."""

from __future__ import annotations

from collections import Counter as Tally
from random import Random

import pytest

from splitbrain.protocols.api import MS, SECOND
from splitbrain.protocols.machines import KeyValueStore
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.traffic.schedule import MIN_THINK_US, schedule
from splitbrain.scenarios.traffic.spec import Traffic
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.links.latency import Constant, Uniform
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.topology import Topology
from tests.protocols.clients.toy_servers import SingleCopy
from tests.scenarios.traffic.sample_traffic import CALLS, run, traffic_scenario


def times(cluster: Cluster, client: str = "c1") -> list[int]:
    return [record.invoked_us for record in cluster.history if record.node == client]


def test_a_closed_loop_waits_for_the_answer_and_thinks() -> None:
    cluster = run({"think": "20ms", "from": "1s", "until": "2s"})
    # One think time precedes the first call; then a 10 ms round trip and 20 ms of think time.
    assert times(cluster)[:3] == [1_020 * MS, 1_050 * MS, 1_080 * MS]
    assert times(cluster)[-1] == 1_980 * MS
    assert len(times(cluster)) == 33


def test_operation_limit_is_respected() -> None:
    assert Tally(r.node for r in run({"clients": 3, "operations": 7}).history) == {
        "c1": 7,
        "c2": 7,
        "c3": 7,
    }


def test_an_open_loop_does_not_wait() -> None:
    slow = LinkSpec(Constant(700 * MS))
    cluster = run(
        {"clients": 2, "loop": "open", "rate": "10/s", "arrivals": "even", "until": "1s"}, link=slow
    )
    assert times(cluster, "c1") == [0, 200 * MS, 400 * MS, 600 * MS, 800 * MS, SECOND]
    assert times(cluster, "c2") == [100 * MS, 300 * MS, 500 * MS, 700 * MS, 900 * MS]


def test_even_arrivals_keep_their_rate_with_a_fractional_interval() -> None:
    cluster = run({"loop": "open", "rate": "3/s", "arrivals": "even", "until": "9s"})
    assert times(cluster)[:5] == [0, 333_333, 666_667, 1_000_000, 1_333_333]
    assert times(cluster)[-1] == 9 * SECOND


@pytest.mark.moderate
def test_poisson_arrivals_have_their_rate() -> None:
    cluster = run({"clients": 3, "loop": "open", "rate": "100/s"})
    # 1,000 in the mean in 10 s; five standard deviations of sqrt(1000) = 32.
    assert abs(len(cluster.history) - 1_000) < 160
    gaps = [b - a for a, b in zip(times(cluster), times(cluster)[1:], strict=False)]
    short = sum(gap < 30 * MS for gap in gaps)  # the mean: 1 - 1/e = 63 % are shorter
    assert abs(short / len(gaps) - 0.632) < 0.13  # five times sqrt(0.632 * 0.368 / 333)


def test_a_client_that_crashed_goes_on_after_it_recovered() -> None:
    cluster = run({"think": "20ms"}, crash=(1_000 * MS, 2_000 * MS))
    during = [at for at in times(cluster) if 1_000 * MS <= at < 2_000 * MS]
    assert during == []
    assert len([at for at in times(cluster) if at >= 2_000 * MS]) > 200
    opened = [record for record in cluster.history if record.outcome is None]
    assert len(opened) <= 2  # the one that was under way, and the last one


@pytest.mark.parametrize("at_us", [1_003 * MS, 1_015 * MS])
def test_client_resumes_after_a_crash_during_a_call_or_think_time(at_us: int) -> None:
    cluster = run({"think": "20ms"}, crash=(at_us, 2_000 * MS))
    assert next(at for at in times(cluster) if at >= at_us) == 2_020 * MS


def test_open_loop_skips_arrivals_while_the_client_is_down() -> None:
    cluster = run(
        {"loop": "open", "rate": "10/s", "arrivals": "even", "until": "3s"},
        crash=(950 * MS, 2_050 * MS),
    )
    assert len(times(cluster)) == 10 + 10
    assert not [record for record in cluster.history if record.outcome is None]


def test_instant_completion_is_followed_by_a_minimum_think_time() -> None:
    cluster = run({"until": "1s"}, link=LinkSpec(Constant(0)))
    assert times(cluster) == list(range(0, 1_000 * MS + 1, MIN_THINK_US))


def test_the_same_seed_gives_the_same_history_and_another_seed_another() -> None:
    def history(seed: int) -> list[str]:
        link = LinkSpec(Uniform(1 * MS, 9 * MS), loss=0.05)
        return [repr(r) for r in run({"clients": 3}, seed=seed, for_us=SECOND, link=link).history]

    assert history(1) == history(1)
    assert history(1) != history(2)


@pytest.mark.slow
def test_extra_client_does_not_change_the_commands_of_others() -> None:
    def commands(clients: int) -> list[object]:
        cluster = run({"clients": clients, "keys": 5, "mix": {"get": "50%", "put": "50%"}})
        return [record.call for record in cluster.history if record.node == "c1"]

    assert commands(1) == commands(3)


def test_clients_know_the_existing_servers() -> None:
    cluster = Cluster(topology=Topology.full_mesh(("n1",), LinkSpec(Constant(0))))
    cluster.add("n1", SingleCopy(me="n1", initial=KeyValueStore()))
    names = schedule(cluster, Traffic(clients=2), Random(1))
    assert names == ("c1", "c2")
    assert [cluster.nodes[name].process.servers for name in names] == [("n1",), ("n1",)]
    with pytest.raises(ValueError, match="node 'c1' already exists"):
        schedule(cluster, Traffic(), Random(1))


# -- scripted calls --------------------------------------------------------------------------------


def test_scripted_calls_are_made_at_their_times() -> None:
    run = run_scenario(from_value(traffic_scenario(CALLS)), 1, trace=False)
    made = [(r.node, r.invoked_us) for r in run.history]
    assert made == [("c1", 1_500_000), ("c2", 1_700_000), ("c2", 1_800_000)]
    values = [r.outcome.value for r in run.history if r.outcome is not None]
    assert values == [None, "v1", False]
    assert run.verdict.verdict == "ok"


def test_calls_may_be_made_beside_a_loop() -> None:
    loop = {"think": "100ms", "from": "1s", "keys": 1, "mix": {"get": "100%"}}
    raw = traffic_scenario([], **loop)
    del raw["traffic"]["calls"]
    plain = run_scenario(from_value(raw), 1, trace=False)
    raw["traffic"]["also"] = CALLS
    run = run_scenario(from_value(raw), 1, trace=False)
    by_hand = [(r.node, r.invoked_us) for r in run.history if type(r.call).__name__ != "Get"]
    assert by_hand == [("c1", 1_500_000), ("c2", 1_800_000)]
    assert len(run.history) > 15 and run.verdict.verdict == "ok"
    before = [(r.node, r.invoked_us, r.outcome) for r in plain.history if r.invoked_us < 1_500_000]
    assert [(r.node, r.invoked_us, r.outcome) for r in run.history][: len(before)] == before


@pytest.mark.moderate
def test_a_client_may_be_cut_off_from_the_beginning() -> None:
    cut = {"at": "0s", "until": "2s", "partition": [["c1"], ["n1", "n2", "n3", "c2"]]}
    traffic = {"clients": 2, "think": "50ms", "from": "500ms"}
    run = run_scenario(from_value({**traffic_scenario([]), "traffic": traffic, "faults": [cut]}), 1)
    first = {client: times_answered(run.cluster, client)[0] for client in ("c1", "c2")}
    assert first["c1"] > 2 * SECOND > first["c2"]


def times_answered(cluster: Cluster, client: str) -> list[int]:
    answered = (r for r in cluster.history if r.outcome is not None and r.outcome.kind == "ok")
    return [r.completed_us or 0 for r in answered if r.node == client]


@pytest.mark.moderate
def test_clients_with_a_short_deadline_leave_a_dead_leader() -> None:
    """The deadline expires before any individual request times out."""
    policy = {"deadline": "300ms", "timeout": "500ms"}
    traffic = {"clients": 2, "think": "50ms", "from": "500ms", "client": policy}
    crash = {"at": "1s", "crash": "leader"}
    run = run_scenario(
        from_value({**traffic_scenario([]), "traffic": traffic, "faults": [crash]}), 1
    )
    assert all(times_answered(run.cluster, client)[-1] > 2_500 * MS for client in ("c1", "c2"))


def test_a_burst_shortens_the_think_time_and_wakes_a_thinking_client() -> None:
    burst = {"from": "1500ms", "until": "1600ms", "think": "40ms"}
    cluster = run({"think": "1s", "bursts": [burst], "until": "3s"})
    # A round trip takes 10 ms. The reply at 1610 ms is the first after the burst.
    assert times(cluster) == [1000 * MS, 1500 * MS, 1550 * MS, 1600 * MS, 2610 * MS]


@pytest.mark.parametrize(
    ("traffic", "path"),
    [
        ({"bursts": {"from": "1s"}}, "bursts"),
        ({"bursts": [{"from": "1s", "until": "2s"}]}, r"bursts\[0\]\.think"),
        ({"bursts": [{"from": "2s", "until": "1s", "think": "1ms"}]}, r"bursts\[0\]\.until"),
        ({"bursts": [], "loop": "open", "rate": "5/s"}, "only with loop: closed"),
    ],
)
def test_an_invalid_burst_is_refused(traffic, path) -> None:
    with pytest.raises(ValueError, match=path):
        run(traffic)
