"""The scenario that a scripted run writes repeats that run."""

from functools import cache

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from splitbrain.protocols.commit.transactions import Transact
from splitbrain.protocols.dissemination.rumor import Publish
from splitbrain.protocols.machines.kv import Cas, Get, Put
from splitbrain.protocols.step import snapshot
from splitbrain.scenarios.loader import from_bytes
from splitbrain.scenarios.reading.yaml import yaml_text
from splitbrain.scenarios.runner import begin
from splitbrain.sim.check.step_watchers import add_after_step_callback
from splitbrain.sim.validation import FieldError
from splitbrain.testing import run
from splitbrain.testing.machine_setup import MachineSetup
from splitbrain.testing.scripted_run import ScriptedRun

pytestmark = pytest.mark.moderate

NODES = st.sampled_from(["n1", "n2", "n3"])
KEYS = st.sampled_from(["n1/x", "n2/x", "y"])
CALLS = {
    "heartbeat": st.nothing(),
    "phi-accrual": st.nothing(),
    "gossip": st.tuples(NODES, st.builds(Publish, st.sampled_from(["a", "1", "null"]))),
    "raft": st.tuples(
        st.sampled_from(["c1", "c2"]),
        st.sampled_from([Get("x"), Put("x", 1), Put("x", "1"), Cas("x", None, 2)]),
    ),
    "2pc": st.tuples(
        NODES,
        st.builds(Transact, read=st.tuples(KEYS), add=st.dictionaries(KEYS, st.integers(-1, 2))),
    ),
}
CONDITIONS = {
    # Messages then often arrive in the very microsecond of an action.
    "ties": {"link": {"latency": "2us"}},
    "random ties": {"link": {"latency": "2us"}, "random_ties": True},
    "lossy": {
        "link": {"latency": "1ms..9ms", "loss": "10%"},
        "faults": [{"at": "3us", "for": "40ms", "crash": "n2"}],
    },
}


@cache
def setup_of(protocol, conditions="ties"):
    return MachineSetup.of({"protocol": protocol, "nodes": 3, **CONDITIONS[conditions]})


def started_with_log(cluster):
    log = []
    for node in cluster.nodes.values():
        add_after_step_callback(
            node, lambda one: log.append((cluster.now, one.id, snapshot(one.process)))
        )
    cluster.start()
    return log


def actions(protocol):
    return st.lists(
        st.tuples(st.just("invoke"), CALLS[protocol])
        | st.tuples(st.just("call"), CALLS[protocol])
        | st.tuples(st.just("wait"), st.sampled_from([1, 2, 3, 1000, 400_000, 999_999]))
        | st.tuples(st.just("fault"), st.fixed_dictionaries({"crash": NODES}))
        | st.tuples(st.just("fault"), st.just({"partition": [["n1"], ["n2", "n3"]]}))
        | st.tuples(st.just("end"), st.integers(1, 2)),
        min_size=8,
        max_size=25,
    )


@pytest.mark.slow
@pytest.mark.parametrize("conditions", CONDITIONS)
@pytest.mark.parametrize("protocol", CALLS)
@settings(max_examples=6, deadline=None, database=None, phases=[Phase.generate])
@given(data=st.data(), seed=st.integers(0, 999))
def test_the_written_file_repeats_every_step(protocol, conditions, data, seed):
    live = ScriptedRun(setup_of(protocol, conditions), seed)
    live_log = started_with_log(live.cluster)
    open_faults = []
    for action, argument in data.draw(actions(protocol)):
        if action == "invoke":
            live.invoke(*argument)
        elif action == "call":
            live.wait_for(live.invoke(*argument), 500_000)
        elif action == "wait":
            live.cluster.run_until(live.cluster.now + argument)
        elif action == "fault":
            open_faults.append(live.start_fault(argument))
        else:
            live.end_faults(*open_faults[:argument])
            del open_faults[:argument]

    written = from_bytes(yaml_text(live.scenario()).encode(), None)
    assert written.duration_us >= live.cluster.now
    copy = begin(written, written.seeds[0], start=False).cluster
    copy_log = started_with_log(copy)
    copy.run_until(live.cluster.now)
    assert copy_log == live_log
    assert copy.history == live.cluster.history
    assert copy.lifecycle == live.cluster.lifecycle


@pytest.mark.parametrize("protocol", ["gossip", "raft", "2pc"])
def test_a_run_without_calls_gets_no_load(protocol):
    live = ScriptedRun(setup_of(protocol), 1)
    live.cluster.start()
    live.start_fault({"crash": "n1"})
    assert not run(live.scenario()).history


@pytest.mark.parametrize(
    ("protocol", "node", "operation", "message"),
    [
        ("raft", "n1", Put("x", 1), "a client.*c1, c2, c3"),
        ("raft", "c4", Put("x", 1), "a client or a node"),
        ("raft", "c1", Publish("a"), "Get, Put"),
        ("raft", "c1", Put("x", 0.5), "a string, a whole number or null"),
        ("gossip", "n1", Get("x"), "Publish"),
        ("gossip", "n1", Publish("{i}"), r"would read it as Publish\(rumor='1'\)"),
    ],
)
def test_an_operation_that_no_scenario_can_repeat_is_refused(protocol, node, operation, message):
    live = ScriptedRun(setup_of(protocol), 1)
    with pytest.raises(FieldError, match=message):
        live.invoke(node, operation)
    assert not live.cluster.history


@pytest.mark.parametrize(
    ("scenario", "message"),
    [
        (None, "write scenario = "),
        ({"protocol": "raft", "duration": "5s"}, "no `duration`"),
        ({"protocol": "raft", "nemesis": "auto"}, "no `nemesis`"),
        ({"protocol": "swim", "nodes": 3}, "derive from ClusterMachine"),
    ],
)
def test_an_unsuitable_scenario_is_refused(scenario, message):
    with pytest.raises(FieldError, match=message):
        MachineSetup.of(scenario)


def test_the_time_scale_follows_a_slow_timeout():
    slow = {"protocol": "heartbeat", "parameters": {"detectors": {"fixed": {"timeout": "100s"}}}}
    assert MachineSetup.of({**slow, "nodes": 2}).time_scale_us >= 100_000_000
