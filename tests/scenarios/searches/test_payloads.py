"""Which arguments differ in every call, besides those that are declared at the top level."""

import pytest

import splitbrain as sb
from splitbrain.protocols.machines import kv
from splitbrain.scenarios.runs.fitting_record import fitting_of

pytestmark = pytest.mark.moderate


@sb.operation
class Write:
    key: str
    colour: str


@sb.operation
class Read:
    key: str


def is_small(state):
    return all(len(node.cells) < 1000 for node in state.values())


@sb.contract(always=[is_small])
@sb.process
class Cells:
    cells: sb.Map[str, str] = sb.durable(sb.Map())

    @sb.on_operation(Write)
    def write(self, ctx, id, op):
        self.cells = self.cells.set(op.key, op.colour)
        ctx.reply(id, sb.ok())

    @sb.on_operation(Read)
    def read(self, ctx, id, op):
        ctx.reply(id, sb.ok(self.cells.get(op.key)))


@sb.contract(always=["causal"])
class CausalCells(Cells):
    pass


@sb.contract(always=[is_small])
@sb.process
class BundledCells:
    cells: sb.Map[str, str] = sb.durable(sb.Map())

    @sb.on_operation(kv.Put)
    def put(self, ctx, id, op):
        self.cells = self.cells.set(op.key, op.value)
        ctx.reply(id, sb.ok())


def repeats(scenario, name):
    workloads = (scenario.for_seed(seed).workload for seed in range(1, 12))
    drawn = [[one.arguments[name] for one in calls if name in one.arguments] for calls in workloads]
    return any(len(set(values)) < len(values) for values in drawn)


@pytest.mark.parametrize(("cls", "name"), [(CausalCells, "colour"), (BundledCells, "value")])
def test_values_of_a_store_are_unique_without_a_guess(cls, name):
    scenario = sb.load(cls)
    assert not repeats(scenario, name)
    assert repeats(scenario, "key")
    assert fitting_of(scenario).payloads == ()


def test_written_value_repeats_if_no_consistency_model_is_checked():
    assert repeats(sb.load(Cells), "colour")


@sb.message
class Letter:
    serial: sb.Payload[int]
    topic: str


@sb.operation
class Post:
    letter: Letter


def is_filed_once(state):
    filed = [serial for node in state.values() for serial in node.filed]
    return len(filed) == len(set(filed))


@sb.contract(always=[is_filed_once])
@sb.process
class Office:
    filed: tuple[int, ...] = sb.durable(())

    @sb.on_operation(Post)
    def post(self, ctx, id, op):
        self.filed += (op.letter.serial,)
        ctx.reply(id, sb.ok())


def test_payload_inside_a_record_needs_no_other_declaration():
    assert sb.campaign(Office, seeds=4, workers=1).passed


def test_model_checker_repeats_no_payload():
    assert sb.explore(Office, nodes=2).passed


@sb.operation
class Propose:
    value: int


def agreement(state):
    return len({node.decision for node in state.values()} - {None}) <= 1


@sb.contract(always=[agreement])
@sb.process
class Selfish:
    decision: int | None = sb.durable(None)

    @sb.on_operation(Propose)
    def propose(self, ctx, id, op):
        if self.decision is None:
            self.decision = op.value
        ctx.reply(id, sb.ok())


def test_undeclared_proposals_mostly_differ_when_they_race():
    scenario = sb.load(Selfish)
    runs = [sb.run(scenario, seed, trace=False) for seed in range(1, 11)]
    assert sum(run.verdict.verdict == "violated" for run in runs) >= 5
    assert sb.explore(Selfish, nodes=2).verdict.verdict == "violated"
