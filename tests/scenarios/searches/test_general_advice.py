"""What a newcomer to the general search is told about kinds of node, bytes and idle runs."""

import pytest

import splitbrain as sb
from benchmarks.changes.general import ivy, safra
from splitbrain.report.explanation.explainer import explain

pytestmark = pytest.mark.moderate


@sb.operation
class Store:
    value: bytes | str


def is_empty(state):
    return all(not process.stored for process in state.values())


@sb.process
class Cell:
    me: sb.NodeId
    stored: tuple[bytes | str, ...] = sb.volatile(())

    @sb.on_operation(Store)
    def store(self, ctx, id, op):
        self.stored = (op.value.encode() if op.value == "v1" else op.value,)
        ctx.reply(id, sb.ok(None))


@sb.contract(always=[is_empty])
@sb.process
class Server(Cell):
    pass


@sb.assumes(crashes="none")
@sb.process
class Bystander(Cell):
    pass


KINDS = {"manager": ivy.Manager, "cpu": ivy.Cpu}


@pytest.mark.parametrize(
    ("wanted", "call"),
    [
        ({"protocol": KINDS}, 'sb.campaign({"manager": Manager, "cpu": Cpu})'),
        ({"protocol": safra.Safra}, "sb.campaign(Safra)"),
    ],
)
def test_a_dict_of_only_classes_shows_a_call_that_works(wanted, call):
    with pytest.raises(sb.ScenarioError) as error:
        sb.campaign(wanted)
    assert str(error.value).splitlines()[-1].strip() == call
    names = {"sb": sb, "Manager": ivy.Manager, "Cpu": ivy.Cpu, "Safra": safra.Safra}
    assert eval(call.removesuffix(")") + ", seeds=2)", names).passed


def test_a_scenario_that_lacks_one_key_is_not_sent_to_a_search():
    with pytest.raises(sb.ScenarioError, match="duration") as error:
        sb.load({"protocol": safra.Safra, "nodes": 3})
    assert "sb.campaign" not in str(error.value)


@pytest.mark.slow
@pytest.mark.parametrize("other", [Bystander, Cell])
def test_a_failure_names_the_crashed_kind_only_if_another_declares_crashes(other):
    search = sb.load("fuzz-any", protocol={"server": Server, "other": other})
    followed_a_crash = set()
    for seed in range(1, 61):
        run = sb.run(search, seed, trace=False)
        violation = dict(run.checks)[f"always[{__name__}:is_empty]"]
        if violation.verdict == "violated":
            servers, until_us = run.scenario.kinds.named["server"], violation.counterexample.time_us
            has_crashed = any(
                event == "crash" and node in servers and at_us <= until_us
                for at_us, node, event in run.cluster.lifecycle
            )
            is_advised = '@sb.assumes(crashes="none") on Server' in violation.why
            assert is_advised == (has_crashed and other is Bystander)
            followed_a_crash.add(has_crashed)
    assert followed_a_crash == {True, False}


def run_cell(workload):
    checks = [{"always": {"that": is_empty}}]
    return sb.run(
        {"protocol": Cell, "nodes": 1, "workload": workload, "checks": checks, "duration": "1s"}
    )


@pytest.mark.parametrize(("value", "is_bytes"), [("v1", True), ("7631", False)])
def test_an_explanation_decodes_bytes_but_no_string(value, is_bytes):
    run = run_cell([{"at": "1ms", "node": "n1", "invoke": "Store", "with": {"value": value}}])
    text = str(explain(run))
    assert "7631" in text
    assert ("Bytes are shown in hex: 7631 is b'v1'" in text) == is_bytes


def test_an_idle_run_does_not_ask_for_what_the_class_has():
    assert run_cell([]).verdict.why.endswith("no message or call reached a running node")


def test_a_small_cluster_never_loses_all_calls():
    search = sb.load(safra.Safra)
    drawn = [search.for_seed(seed) for seed in range(1, 201)]
    assert all(scenario.workload for scenario in drawn)
    assert any(len(scenario.nodes) == 2 for scenario in drawn)
