"""Invariants and protocols as newcomers write them: slips must not pass, and idioms must."""

import asyncio
import logging
import runpy
from dataclasses import dataclass
from functools import partial

import numpy
import pytest

import splitbrain as sb
from splitbrain.sim.check.predicates import evaluate_predicate

LOG = logging.getLogger(__name__)


@sb.timer
class Tick:
    pass


@sb.message
class Ballot:
    pass


@sb.process
class Usurper:
    """Every node makes itself leader after a second."""

    leads: bool = sb.volatile(False)
    chosen: str | None = sb.volatile(None)

    def on_start(self, ctx):
        ctx.set_timer(Tick(), after=sb.SECOND)

    @sb.on_timer(Tick)
    def tick(self, ctx, timer):
        self.leads = True

    def is_valid(self):
        return False


def leaders(state):
    return [node for node, process in state.items() if process.leads]


def run(that, check="always", **more):
    scenario = {"protocol": Usurper, "nodes": 2, "duration": "3s", **more}
    return sb.run({**scenario, "checks": [{check: {"that": that}}]})


def discards_a_comparison(state):
    len(leaders(state)) <= 1  # noqa: B015


def discards_a_message(state):
    len(leaders(state)) <= 1 or "two leaders"


def discards_all(state):
    all(not process.leads for process in state.processes)


def returns_an_and_chain(state):
    return state["n1"].chosen and state["n1"].chosen == state["n2"].chosen


def delegates_to_an_and_chain(state):
    return returns_an_and_chain(state)


def only_prints(state):
    if len(leaders(state)) > 1:
        print("two leaders")


def forgets_to_raise(state):
    if len(leaders(state)) > 1:
        AssertionError("two leaders")


def forgets_to_return_false(state):
    if len(leaders(state)) <= 1:
        return True


def discards_a_helpers_answer(state):
    returns_a_message(state)


def returns_an_and_chain_in_a_variable(state):
    agreed = state["n1"].chosen and state["n1"].leads
    return agreed


def at_most_one(state):
    return len(leaders(state)) <= 1


def asserts_but_discards_a_helpers_test(state):
    assert state.processes
    at_most_one(state)


def never_reads_its_result(state):
    holds = all(process.is_valid() for process in state.processes)  # noqa: F841


def drops_its_message(state):
    if not state.processes:
        return "no node is up"
    if len(leaders(state)) > 1:
        f"{leaders(state)} lead"


def never_calls_its_inner_function(state):
    def check():
        assert at_most_one(state)


def forgets_the_parentheses(state):
    def check():
        assert at_most_one(state)

    check  # noqa: B018


def returns_true_or_none(state):
    return next((True for process in state.processes if process.leads), None)


def returns_evidence(state):
    return sb.Evidence()


def returns_an_exception(state):
    return len(leaders(state)) <= 1 or ValueError("two leaders")


def returns_a_method(state):
    return state["n1"].is_valid


def returns_a_method_in_a_pair(state):
    return state["n1"].is_valid, "invalid"


@pytest.mark.parametrize(
    "that",
    [
        *(discards_a_comparison, discards_a_message, discards_all, returns_an_and_chain),
        *(delegates_to_an_and_chain, only_prints, forgets_to_raise, forgets_to_return_false),
        *(discards_a_helpers_answer, returns_an_exception, returns_a_method),
        *(returns_a_method_in_a_pair, returns_an_and_chain_in_a_variable),
        *(asserts_but_discards_a_helpers_test, never_reads_its_result, returns_evidence),
        *(drops_its_message, never_calls_its_inner_function, returns_true_or_none),
        forgets_the_parentheses,
    ],
)
def test_meaningless_answer_is_an_error_that_names_the_line(that):
    with pytest.raises(sb.ProtocolError, match=r"test_invariant_inputs\.py:\d+"):
        run(that)
    with pytest.raises(sb.ProtocolError, match=r"test_invariant_inputs\.py:\d+"):
        sb.explore(Usurper, nodes=2, invariants=[that])


@pytest.mark.filterwarnings("ignore::SyntaxWarning")
def test_asserting_a_tuple_is_an_error_that_blames_the_parentheses(tmp_path):
    path = tmp_path / "tuple_assertion.py"
    path.write_text("def positive(value):\n    assert (value > 0, 'not positive')\n")
    with pytest.raises(sb.ProtocolError, match="remove the parentheses"):
        evaluate_predicate(runpy.run_path(str(path))["positive"], 0)


def returns_a_message(state):
    if len(leaders(state)) > 1:
        return "two leaders"


def chains_to_a_message(state):
    second = next(iter(leaders(state)[1:]), None)
    return second and f"{second} leads, too"


def chains_to_a_message_or_none(state):
    return state["n1"] and ("two leaders" if len(leaders(state)) > 1 else None)


def chains_to_a_pair(state):
    second = next(iter(leaders(state)[1:]), None)
    return second and (False, "two leaders")


def chains_to_an_assertion(state):
    return state["n1"] and asserts(state)


def keeps_the_message_in_a_variable(state):
    problem = None
    for node in leaders(state)[1:]:
        problem = problem or f"{node} leads, too"
    return problem


def returns_an_outcome(state):
    return sb.ok() if at_most_one(state) else sb.fail("two leaders")


def asserts(state):
    assert len(leaders(state)) <= 1


def delegates_to_an_assertion(state):
    asserts(state)


def iterates_twice(state):
    nodes = state.items()
    assert len([node for node, _ in nodes]) == 2
    return sum(process.leads for _, process in nodes) <= 1


def uses_numpy(state):
    return numpy.sum([process.leads for process in state.processes]) <= 1


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize(
    "that",
    [
        *(returns_a_message, chains_to_a_message, asserts, delegates_to_an_assertion),
        *(iterates_twice, uses_numpy, chains_to_a_message_or_none, chains_to_an_assertion),
        *(keeps_the_message_in_a_variable, returns_an_outcome),
        chains_to_a_pair,
    ],
)
def test_idiom_passes_silently_until_the_violation(that):
    assert run(that, faults=[{"at": "500ms", "for": "5s", "pause": "n2"}]).passed
    verdict = run(that).verdict
    assert (verdict.verdict, verdict.rule) == ("violated", "invariant")
    assert verdict.counterexample.time_us == sb.SECOND
    assert sb.explore(Usurper, nodes=2, invariants=[that]).verdict.verdict == "violated"


def test_ambiguous_none_passes_with_a_warning():
    seen = []

    def probe(value):
        seen.append(value)

    def early_exit(value):
        if value == 0:
            return None
        return value and value > 1

    def falls_through(value):
        if value < 0:
            return False
        if value > 1:
            return True

    def logs(value):
        LOG.debug(value)
        if value:
            logging.error(value)

    for predicate in (probe, logs, falls_through, early_exit, partial(probe)):
        with pytest.warns(UserWarning, match="returned None, which counts as a pass"):
            assert evaluate_predicate(predicate, 0) is None


def first_is_n1(state):
    return state.items()[0][0] == "n1"


def both_up(state):
    return len(state.processes) == 2


def somebody_up(state):
    return bool(state.processes)


def assumes_somebody_up(state):
    return max(process.leads for process in state.processes) <= 1


def n1_down(state):
    return state["n1"] is None


def all_succeeded(state):
    return all(operation.outcome for operation in state.operations)


def test_invariant_over_an_empty_history_is_inconclusive():
    assert run(all_succeeded).verdict.verdict == "unknown"
    with pytest.raises(sb.ProtocolError, match="the model has no client operations"):
        sb.explore(Usurper, nodes=2, invariants=[all_succeeded])


def clocks_agree(state):
    apart_us = state.local_time("n2") - state.local_time("n1")
    return apart_us == 0 or f"n2 is {apart_us} µs ahead"


def test_invariant_reads_each_nodes_own_clock():
    assert run(clocks_agree).verdict.verdict == "ok"
    assert "n2 is 5000 µs ahead" in run(clocks_agree, clocks={"n2": {"offset": "5ms"}}).verdict.why
    with pytest.raises(sb.ProtocolError, match="model checker does not have"):
        sb.explore(Usurper, nodes=2, invariants=[clocks_agree])


class Idle(Usurper):
    def on_start(self, ctx):
        pass


@pytest.mark.parametrize("faults", [[], [{"at": "1s", "for": "1s", "crash": "n1"}]])
def test_booting_again_is_no_activity(faults):
    verdict = run(at_most_one, protocol=Idle, faults=faults).verdict
    assert (verdict.verdict, verdict.rule) == ("unknown", "activity")


async def only_starts(node):
    node.app = node.name
    await asyncio.Event().wait()


async def assigns_its_app_on_n1(node):
    node.app = node.name if node.name == "n1" else None
    await asyncio.sleep(1)


def apps_are_names(state):
    return all(process.app in (None, name) for name, process in state.items())


@pytest.mark.slow
def test_program_that_only_starts_is_no_activity():
    assert run(apps_are_names, protocol=only_starts).verdict.rule == "activity"


@pytest.mark.slow
def test_warning_names_the_nodes_whose_app_an_invariant_never_saw():
    with pytest.warns(UserWarning, match="n2 never assigned"):
        assert run(apps_are_names, protocol=assigns_its_app_on_n1).passed


def reads_only_a_global(state):
    return not LOG.handlers


def test_invariant_that_ignores_the_state_warns():
    with pytest.warns(UserWarning, match="never read the state"):
        assert run(reads_only_a_global).passed


def test_next_still_works_on_items():
    assert run(first_is_n1).passed


def test_invariant_waits_for_all_nodes_to_boot():
    assert run(both_up).passed


def test_crash_is_seen_although_no_step_follows():
    outage = [{"at": "2s", "for": "500ms", "crash": "all"}]
    verdict = run(somebody_up, faults=outage).verdict
    assert (verdict.verdict, verdict.counterexample.time_us) == ("violated", 2 * sb.SECOND)
    assert "no node is up" in verdict.why


@pytest.mark.parametrize("disk", [{}, {"disk": {"sync": "10ms"}}])
def test_exception_after_a_crash_ends_the_run(disk):
    assert run(assumes_somebody_up, **disk).passed
    outage = [{"at": "2s", "for": "500ms", "crash": "all"}]
    with pytest.raises(ValueError, match="empty"):
        run(assumes_somebody_up, faults=outage, **disk)


@pytest.mark.parametrize("that", [returns_a_message, n1_down])
def test_final_check_that_saw_no_node_is_inconclusive(that):
    verdict = run(that, "finally", faults=[{"at": "2s", "crash": "all"}]).verdict
    assert (verdict.verdict, verdict.rule) == ("unknown", "invariant")


@sb.process
class Voter:
    members: tuple[sb.NodeId, ...]
    voted: bool = False  # the author forgot sb.durable
    quorum: int = 0
    helper: object = None
    ballots: int = sb.durable(0)

    def on_start(self, ctx):
        self.quorum, self.helper = len(self.members), object()
        if not self.voted:
            self.voted = True
            ctx.send(ctx.choose(self.members), Ballot())

    @sb.on(Ballot)
    def count(self, ctx, src, ballot):
        self.ballots += 1


def one_ballot_each(state):
    return all(process.ballots <= process.quorum for process in state.processes)


@pytest.mark.moderate
def test_unmarked_field_does_not_survive_a_crash():
    voter = Voter(members=("n1",))
    sb.step(voter, sb.Start(), choose=min)
    assert voter.voted and not sb.recovered(voter, {}).voted
    scenario = {"protocol": Voter, "nodes": 1, "duration": "3s"}
    scenario["checks"] = [{"always": {"that": one_ballot_each}}]
    assert sb.run(scenario).passed
    restart = [{"at": "1s", "for": "1s", "crash": "n1"}]
    assert sb.run(scenario, faults=restart).verdict.verdict == "violated"
    assert sb.explore(scenario, nodes=2).passed
    found = sb.explore(scenario, nodes=2, crashes=1)
    assert found.verdict.verdict == "violated"
    assert found.run.verdict.verdict == "violated"


@sb.process
class Chooser(Usurper):
    members: tuple[sb.NodeId, ...]
    favourite: str = ""

    def on_start(self, ctx):
        self.favourite = ctx.choose(self.members)


def test_model_checker_refuses_a_parameter_that_differs_between_executions():
    with pytest.raises((sb.ProtocolError, sb.RunError), match="favourite is a parameter"):
        sb.explore(Chooser, nodes=2, invariants=[returns_a_message])


@dataclass(frozen=True)
class Box:
    items: list


@sb.process
class Boxed(Usurper):
    box: Box | None = sb.durable(None)

    def tick(self, ctx, timer):
        self.box = Box([])


@pytest.mark.parametrize("trace", [True, False])
def test_nested_mutable_value_is_an_error_with_or_without_a_trace(trace):
    with pytest.raises(sb.RunError, match="a list is mutable"):
        sb.run({"protocol": Boxed, "nodes": 1, "duration": "3s"}, trace=trace)
