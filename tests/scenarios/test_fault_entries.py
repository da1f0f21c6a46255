"""An entry that repeats has had an effect if one of its repetitions has."""

import pytest

import splitbrain as sb
from splitbrain.classroom.live.session import pin_scenario
from splitbrain.search.shrinking.failing_cases import cases
from splitbrain.sim.faults.plan import parse_plan, serialize_entries

COMMIT = {
    "protocol": "two-phase-commit",
    "nodes": 2,
    "link": "10ms",
    "workload": [{"at": "1s", "node": "n1", "invoke": "Transact", "with": {"add": {"n2/x": 1}}}],
    "checks": ["atomic-commit"],
    "duration": "9s",
}
CUT = {"for": "100ms", "partition": [["n2"]]}
# Only the first repetition meets a message.
FLAPPING = {**COMMIT, "faults": [{"at": "1s", "every": "3s", "repeat": 3, **CUT}]}


def test_one_repetition_with_an_effect_is_enough():
    result = sb.run(FLAPPING, trace=False)
    assert len(result.unused) == 2
    assert result.passed


def test_an_entry_without_any_effect_is_named_once():
    late = {**COMMIT, "faults": [{"at": "4s", "every": "1s", "repeat": 3, **CUT}]}
    assert "a fault had no effect" in sb.run(late, trace=False).verdict.why


def test_entries_that_were_written_separately_stay_separate():
    separate = {**COMMIT, "faults": [{"at": "1s", **CUT}, {"at": "4s", **CUT}]}
    assert sb.run(separate, trace=False).verdict.rule == "faults-take-effect"


def test_a_playground_keeps_the_verdict():
    pinned = pin_scenario(sb.load(FLAPPING), seed=1)
    assert [fault.optional for fault in pinned.faults] == [False, True, True]
    assert sb.run(pinned, trace=False).passed


def test_shrinking_starts_with_the_idle_repetitions_optional():
    failing = sb.load({**FLAPPING, "mistake": "counts-silence-as-yes"})
    (case,) = cases(failing, seed=1).values()
    assert [fault.get("optional", False) for fault in case.raw["faults"]] == [False, True, True]


@pytest.mark.parametrize(
    "keys",
    [{"nemesis": "auto"}, {"link": {"latency": "10ms", "loss": "1%"}, "loss_until": "500ms"}],
)
def test_a_scenario_with_added_faults_keeps_the_entry(keys):
    concrete = sb.load({**FLAPPING, **keys}).for_seed(1)
    stored = sb.load(dict(concrete.raw))
    assert stored.faults == concrete.faults
    assert [fault.repeating_entry for fault in stored.faults if not fault.optional] == [0, 0, 0]


@pytest.mark.parametrize(
    "entry",
    [
        {"at": "1s", "every": "2s", "for": "1500ms", "until": "6s", "pause": "n1"},
        {"at": "1s", "every": "2s", "restart": "n1"},
        {"at": "1s", "every": "2s", "message": "n1", "does": "drop", "times": 2},
        {"at": "1s", "every": "2s", "repeat": 2, "crash": {"random": 1}},
    ],
)
def test_a_serialized_entry_has_the_same_repetitions_in_a_longer_run(entry):
    plan = parse_plan([entry], nodes=["n1", "n2"], duration_us=9 * sb.SECOND)
    entries = serialize_entries(plan)
    assert len(entries) == 1
    assert parse_plan(entries, nodes=["n1", "n2"], duration_us=60 * sb.SECOND) == plan


def test_more_repetitions_than_a_machine_word_holds_are_refused():
    endless = {"at": 0, "every": "1us", "restart": "n1"}
    with pytest.raises(sb.ScenarioError, match="at most 1,000 repetitions"):
        sb.load({**COMMIT, "faults": [endless], "duration": "900000000d"})
