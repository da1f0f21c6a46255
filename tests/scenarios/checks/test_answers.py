"""What Paxos, SWIM and the bundled state machines tell their clients is compared."""

from dataclasses import dataclass
from random import Random

import pytest

import splitbrain as sb
from splitbrain.protocols.consensus.paxos import PaxosServer, Propose
from splitbrain.protocols.machines import MACHINES, KeyValueStore, counter, kv, lock
from splitbrain.protocols.membership.swim import Join, Leave, Swim
from splitbrain.scenarios.checks.stores.required_results import requiring_results
from splitbrain.sim.check.linearizable import MODELS, analyse_history
from splitbrain.sim.cluster import OperationRecord
from splitbrain.sim.history.from_simulation import history_from_records


def call(at_ms, node, name, **arguments):
    return {"at": f"{at_ms}ms", "node": node, "invoke": name, "with": arguments}


def run(protocol, check, workload, seed=1, **more):
    scenario = {"nodes": 3, "workload": workload, "checks": [check], "duration": "2s", **more}
    return sb.run(scenario, seed, trace=False, protocol=protocol)


# -- Paxos --------------------------------------------------------------------------------------


@sb.process
class EchoesLateProposals(PaxosServer):
    @sb.on_operation(Propose)
    def propose(self, ctx, id, op):
        if self.is_decided:
            ctx.reply(id, sb.ok(op.value))
        else:
            super().propose(ctx, id, op)


@sb.process
class AnswersAtOnce(PaxosServer):
    @sb.on_operation(Propose)
    def propose(self, ctx, id, op):
        ctx.reply(id, sb.ok(op.value))
        super().propose(ctx, id, op)


def test_agreement_fails_exactly_if_clients_are_told_different_values():
    seen = set()
    for seed in range(12):
        random = Random(seed)
        workload = [
            call(
                at_ms, random.choice(["n1", "n2"]), "Propose", value=random.choice([1, 1, 2, None])
            )
            for at_ms in (10, 300, 600)
        ]
        result = run(EchoesLateProposals, "agreement", workload, seed)
        do_differ = len({record.outcome.value for record in result.history}) > 1
        seen.add(do_differ)
        assert result.verdict.rule == ("clients-get-the-chosen-value" if do_differ else "")
    assert seen == {True, False}


def test_right_value_must_not_be_returned_before_it_is_chosen():
    workload = [call(10, "n1", "Propose", value="red")]
    assert "no majority had accepted" in run(AnswersAtOnce, "agreement", workload).verdict.why
    assert run(PaxosServer, "agreement", workload, disk={"sync": "5ms"}).verdict == "ok"


# -- SWIM ---------------------------------------------------------------------------------------

ALL_AGREE = {"finally": {"that": "splitbrain.protocols.membership.swim:all_agree"}}
FAST = {"interval": "100ms", "timeout": "40ms", "exchange": "200ms", "outside": ["n2"]}


@sb.process
class IgnoresOddCalls(Swim):
    @sb.on_operation(Join)
    def join(self, ctx, id, op):
        if id % 2:
            ctx.reply(id, sb.ok())
        else:
            super().join(ctx, id, op)

    @sb.on_operation(Leave)
    def leave(self, ctx, id, op):
        if id % 2:
            ctx.reply(id, sb.ok())
        else:
            super().leave(ctx, id, op)


@pytest.mark.moderate
def test_all_agree_fails_exactly_if_an_ignored_call_changes_the_final_group():
    def final_group(calls):
        last = {"n1": "Join", "n2": "Leave"} | {one["node"]: one["invoke"] for one in calls}
        return {node for node, name in last.items() if name == "Join"}

    seen = set()
    for seed in range(12):
        random = Random(seed)
        workload = [
            call(at_ms, random.choice(["n1", "n2"]), random.choice(["Join", "Leave"]))
            for at_ms in (100, 200, 300, 400)
        ]
        is_harmless = final_group(workload) == final_group(workload[::2])
        seen.add(is_harmless)
        result = run(IgnoresOddCalls, ALL_AGREE, workload, seed, parameters=FAST)
        assert result.verdict.verdict == ("ok" if is_harmless else "violated"), seed
    assert seen == {True, False}


@sb.operation
class Describe:
    pass


@sb.process
class HasOwnOperation(IgnoresOddCalls):
    @sb.on_operation(Describe)
    def describe(self, ctx, id, op):
        ctx.reply(id, sb.ok())


def test_earlier_operation_of_a_subclass_does_not_excuse_an_ignored_leave():
    workload = [call(100, "n1", "Describe"), call(200, "n1", "Leave")]
    verdict = run(HasOwnOperation, ALL_AGREE, workload, parameters=FAST).verdict
    assert "although it acknowledged Leave" in verdict.why


def test_wiped_disk_may_undo_a_leave():
    faults = [{"at": "500ms", "for": "100ms", "crash": "n1"}]
    faults.append({"at": "550ms", "disk": "n1", "fault": "wipe"})
    result = run(Swim, ALL_AGREE, [call(100, "n1", "Leave")], parameters=FAST, faults=faults)
    assert not result.cluster.nodes["n1"].process.gone
    assert result.verdict == "ok"


# -- None from a state machine ------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class SubclassedStore(KeyValueStore):
    pass


@sb.process
class DropsResults:
    """Applies each command to a bundled machine, and returns a result only for a read."""

    machine: sb.Machine = sb.durable(SubclassedStore())

    @sb.on_operation(kv.Get, kv.Put, kv.Append)
    def serve(self, ctx, id, op):
        self.machine, result = self.machine.apply(op)
        ctx.reply(id, sb.ok(result if isinstance(op, kv.Get) else None))


@sb.process
class KeepsOwnText:
    text: str = sb.durable("")

    @sb.on_operation(kv.Get, kv.Append)
    def serve(self, ctx, id, op):
        if isinstance(op, kv.Append):
            self.text += op.value
        ctx.reply(id, sb.ok(self.text if isinstance(op, kv.Get) else None))


APPEND_AND_GET = [call(20, "n1", "Append", key="k", value="p"), call(30, "n1", "Get", key="k")]


@pytest.mark.parametrize("model", ["linearizable", "sequential"])
@pytest.mark.parametrize(
    ("protocol", "earlier", "verdict"),
    [
        (DropsResults, [], "violated"),
        (DropsResults, [call(10, "n1", "Put", key="k", value=7)], "ok"),
        (KeepsOwnText, [], "ok"),
    ],
)
def test_none_is_wrong_only_where_a_bundled_machine_has_a_result(model, protocol, earlier, verdict):
    result = run(protocol, {model: {"model": "kv"}}, [*earlier, *APPEND_AND_GET])
    assert result.verdict.verdict == verdict
    assert sb.check_history(result, "kv", consistency=model).verdict.verdict == verdict
    assert sb.check_history(result.history, "kv", consistency=model).verdict == "ok"


COMMANDS = {
    "kv": [kv.Put("k", 7), kv.Append("k", "p"), kv.Delete("k"), kv.Cas("k", None, "q")],
    "lock": [lock.Acquire("l", "a"), lock.Acquire("l", "b"), lock.Release("l", "a", 1)],
    "counter": [counter.Add(1), counter.Add(-1)],
}


@pytest.mark.parametrize("name", COMMANDS)
def test_strict_model_accepts_none_exactly_where_the_machine_returns_it(name):
    random, model = Random(name), requiring_results(MODELS[name])

    def is_rejected(records):
        return analyse_history(history_from_records(records), model).result == "violated"

    for _ in range(40):
        machine, records = MACHINES[name](), []
        for at, command in enumerate(random.choices(COMMANDS[name], k=4)):
            machine, result = machine.apply(command)
            records.append(OperationRecord(at, "c", command, 10 * at, 10 * at + 1, sb.ok(result)))
        assert not is_rejected(records), records
        records[-1].outcome = sb.ok()
        assert is_rejected(records) == (result is not None), records


# -- eventual -----------------------------------------------------------------------------------


@sb.process
class IgnoresOverwrites:
    value: object = sb.durable(None)

    @sb.on_operation(kv.Get, kv.Put)
    def serve(self, ctx, id, op):
        if isinstance(op, kv.Put) and self.value is None:
            self.value = op.value
        ctx.reply(id, sb.ok(self.value if isinstance(op, kv.Get) else None))


@pytest.mark.parametrize(("start", "verdict"), [("50ms", "ok"), ("300ms", "violated")])
def test_overwrite_must_win_only_if_no_fault_kept_the_first_write_from_spreading(start, verdict):
    workload = [call(10, "n1", "Put", key="k", value=1), call(500, "n1", "Put", key="k", value=2)]
    workload += [call(at_ms, "n1", "Get", key="k") for at_ms in (1000, 1100)]
    check = {"eventual": {"model": "kv", "within": "100ms"}}
    faults = [{"at": start, "until": "600ms", "crash": "n2"}]
    result = run(IgnoresOverwrites, check, workload, faults=faults)
    assert result.verdict.verdict == verdict
    checked = sb.check_history(result, "kv", consistency="eventual", within="100ms")
    assert checked.verdict.verdict == verdict
