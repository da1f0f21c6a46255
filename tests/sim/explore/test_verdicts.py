"""The model checker's verdicts carry rule ids and counts, and say what they do not cover."""

import pytest

import splitbrain as sb
from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.result import Obligation
from splitbrain.sim.explore.explorer import explore
from splitbrain.sim.explore.history_variables import HistoryVariable, step_entries


@sb.operation
class Raise:
    pass


@sb.process
class Flag:
    up: bool = sb.volatile(False)

    @sb.on_operation(Raise)
    def raise_flag(self, ctx, id, op):
        self.up = True
        ctx.reply(id, sb.ok())


def checked(*properties, **options):
    """Two nodes raise their flags: 4 states, 4 transitions and 1 final state."""
    nodes, calls = {n: Flag() for n in "ab"}, dict.fromkeys("ab", (Raise(),))
    return explore(sb.Model(nodes=nodes, operations=calls, properties=properties), **options)


def raised(state):
    return sum(process.up for process in state.processes)


@pytest.mark.parametrize(
    ("one", "rule", "count"),
    [
        (sb.always("p", lambda state: raised(state) < 3), "invariant", 4),
        (sb.at_end("p", lambda state: raised(state) == 2), "final-state", 1),
        (sb.on_step("p", lambda a, b, step: raised(a) < raised(b)), "step-invariant", 4),
        (sb.eventually("p", lambda state: raised(state) == 2), "liveness", 4),
        (sb.sometimes("p", lambda state: raised(state) == 2), "reachability", 1),
    ],
)
def test_a_pass_counts_what_was_evaluated(one, rule, count):
    [reported] = checked(one).to_json()["properties"]
    first = reported["evaluated"][0]
    assert (reported["verdict"], first["rule"], first["count"]) == ("ok", rule, count)


def test_an_incomplete_search_is_undecided():
    verdict = checked(sb.always("p", lambda state: raised(state) < 3), depth=1).verdict
    assert (verdict.verdict, verdict.rule, verdict.counts["invariant"]) == (
        "unknown",
        "invariant",
        3,
    )


def test_the_message_of_a_violation_has_no_special_values():
    found = checked(sb.always("p", lambda state: raised(state) < 1 or "reached"))
    assert (found.verdict.verdict, found.verdict.rule) == ("violated", "invariant")
    assert found.why_not_exhausted.endswith(": p")


def test_items_can_be_iterated_twice():
    def at_most_one(state):
        nodes = state.items()
        return len(list(nodes)) == 2 and sum(process.up for _, process in nodes) <= 1

    assert checked(sb.always("p", at_most_one)).verdict.verdict == "violated"


@pytest.mark.parametrize(("needed", "verdict"), [(4, "ok"), (5, "unknown")])
def test_a_history_without_enough_activity_is_not_counted(needed, verdict):
    rule = Obligation("long", "long histories", if_none="too short")

    def check(entries):
        evidence = Evidence(rule)
        evidence.count(rule, int(len(entries) >= needed))
        result = evidence.verdict()
        return None if result.verdict == "ok" else result

    memory = HistoryVariable(step_entries, lambda a, b: False, bool, "nothing happened")
    result = checked(sb.always("p", check, memory=memory)).verdict
    assert (result.verdict, result.counts["history-invariant"]) == (verdict, int(needed == 4))
    assert ("too short" in result.why) == (verdict == "unknown")


@sb.observation
class Began:
    tx: int
    participants: tuple[str, ...]


@sb.observation
class Decided:
    tx: int
    commit: bool


@sb.observation
class Chosen:
    value: int


class Commits(Flag):
    def raise_flag(self, ctx, id, op):
        ctx.observe(Began(1, ("n2",)))
        ctx.observe(Decided(1, True))
        super().raise_flag(ctx, id, op)


class Chooses(Flag):
    def raise_flag(self, ctx, id, op):
        ctx.observe(Chosen(1))
        super().raise_flag(ctx, id, op)


@sb.contract(emits="Voted")
class CommitsUnasked(Commits):
    pass


@sb.contract(emits="Proposed")
class ChoosesUnasked(Chooses):
    pass


@pytest.mark.moderate
@pytest.mark.parametrize(
    ("protocol", "check", "expected"),
    [
        (Commits, "atomic-commit", "unknown"),
        (CommitsUnasked, "atomic-commit", "violated"),
        (Chooses, "agreement", "unknown"),
        (ChoosesUnasked, "agreement", "violated"),
    ],
)
def test_an_absent_observation_is_a_violation_only_if_declared(protocol, check, expected):
    given = scenario(check) | {"protocol": protocol}
    assert [one.verdict.verdict for one in (sb.explore(given), sb.run(given))] == [expected] * 2


def at_most_two(state):
    return raised(state) <= 2


def scenario(check):
    return {
        "name": "flags",
        "title": "Flags",
        "protocol": Flag,
        "nodes": 2,
        "duration": "2s",
        "workload": [{"at": "1s", "node": "n1", "invoke": "Raise"}],
        "checks": [{"always": {"that": at_most_two}}, check],
    }


def test_a_pass_names_the_checks_that_cannot_be_model_checked():
    with pytest.warns(UserWarning, match="eventual-leader"):
        found = sb.explore(scenario({"eventual-leader": {"bound": "1s"}}))
    assert found.passed
    assert [one.invariant for one in found.verdict.skipped] == ["eventual-leader"]


@pytest.mark.parametrize("check", ["snapshots", "linearizable"])
def test_a_check_with_nothing_to_evaluate_is_inconclusive_as_in_a_run(check):
    results = sb.explore(scenario(check)), sb.run(scenario(check))
    assert [one.verdict.verdict for one in results] == ["unknown", "unknown"]
