"""`converged` compares each operation on a CRDT with the state of its replica."""

from dataclasses import replace
from random import Random

import pytest

import splitbrain as sb
from splitbrain.protocols.replication.commutative import Commutative, Erase
from splitbrain.protocols.replication.convergent import Add, Convergent, Read, Remove
from splitbrain.protocols.replication.crdts import LastWrite

KINDS = ("set", "siblings", "last-write", "counter", "text")


def call(at_ms, node, name, **arguments):
    return {"at": f"{at_ms}ms", "node": node, "invoke": name, "with": arguments}


def run(protocol, kind, workload, seed=1, **more):
    parameters = {"kind": kind} if kind == "text" else {"kind": kind, "period": "40ms"}
    scenario = {"nodes": 3, "workload": workload, "checks": ["converged"], "duration": "2s", **more}
    return sb.run(scenario | {"parameters": parameters}, seed, trace=False, protocol=protocol)


def random_workload(random, kind):
    def operation():
        if random.random() < 0.2:
            return "Read", {}
        if kind == "text" and random.random() < 0.4:
            return "Erase", {"at": random.randint(-1, 6), "count": random.randint(0, 2)}
        if kind == "text":
            return "Insert", {"text": random.choice(["a", "bc"]), "at": random.randint(-1, 6)}
        if kind == "counter":
            return "Add", {"item": random.randint(-2, 2)}
        return random.choice(["Add", "Add", "Remove"]), {"item": random.choice("abc")}

    workload = []
    for at_ms in sorted(random.choices(range(10, 600, 5), k=30)):
        name, arguments = operation()
        workload.append(call(at_ms, random.choice(["n1", "n2", "n3"]), name, **arguments))
    return workload


def run_with_faults(kind, seed):
    kinds = ["crash", "crash:escape", "crash:instant", "pause", "disk:slow", "partition"]
    nemesis = {"mode": "liveness", "intensity": "90%", "budget": 8, "stop": "600ms"}
    nemesis |= {"start": "10ms", "heal_at": "700ms", "kinds": kinds}
    if kind != "text":
        kinds.append("clock_offset")
    protocol = Commutative if kind == "text" else Convergent
    workload = random_workload(Random(seed), kind)
    return run(protocol, kind, workload, seed, nemesis=nemesis, disk={"sync": "1ms..30ms"})


@pytest.mark.moderate
@pytest.mark.parametrize("kind", KINDS)
def test_correct_replicas_hold_with_crashes_slow_disks_and_wrong_clocks(kind):
    for seed in range(4):
        result = run_with_faults(kind, seed).verdict
        assert result.verdict == "ok", (seed, result.why)
        assert result.counts["crdt-operations"]


@sb.observation
class Skipped:
    has_effect: bool


@sb.process(clock=True)
class SkipsOneUpdate(Convergent):
    """Acknowledges the eleventh call without applying it, and says whether that mattered."""

    def skip(self, ctx, id, handler, op):
        before = self.data
        handler(ctx, id, op)
        if id == 10:
            ctx.observe(Skipped(self.data != before))
            self.data = before

    @sb.on_operation(Add)
    def increment_or_add_item(self, ctx, id, op):
        self.skip(ctx, id, super().increment_or_add_item, op)

    @sb.on_operation(Remove)
    def remove_item(self, ctx, id, op):
        self.skip(ctx, id, super().remove_item, op)


@pytest.mark.moderate
@pytest.mark.parametrize("kind", ["set", "siblings", "last-write"])
def test_skipped_update_is_a_violation_exactly_if_it_would_have_changed_the_replica(kind):
    seen = set()
    for seed in range(12):
        workload = random_workload(Random(seed), kind)
        result = run(SkipsOneUpdate, kind, workload, seed, clocks={"n1": {"offset": "150ms"}})
        observed = [one[2] for one in result.observations]
        has_effect = Skipped(True) in observed
        seen.add(has_effect)
        assert result.verdict.verdict == ("violated" if has_effect else "ok"), seed
    assert seen == {True, False}


@sb.process(clock=True)
class ReadsNothing(Convergent):
    @sb.on_operation(Read)
    def read(self, ctx, id, op):
        ctx.reply(id, sb.ok(()))


@sb.process(clock=True)
class RemovesSilently(Convergent):
    @sb.on_operation(Remove)
    def remove_item(self, ctx, id, op):
        self.merge_into_local_state(self.data.removed(op.item))
        ctx.reply(id, sb.ok())


@sb.process(clock=True)
class MergesByUnion(Convergent):
    def local_state_merged_with(self, other):
        merged = self.data.merge(other)
        return replace(merged, dots=merged.dots.update(other.dots.items()))


@sb.process(clock=True)
class RemoveWins(Convergent):
    """Lets the removal of n1's first addition cancel concurrent additions too."""

    def local_state_merged_with(self, other):
        merged = self.data.merge(other)
        for one in (self.data, other):
            if ("n1", 1) in one.seen and "a" not in one.dots and "a" in merged.dots:
                return replace(merged, dots=merged.dots.delete("a"))
        return merged


@sb.process(clock=True)
class HighestNodeWins(Convergent):
    def local_state_merged_with(self, other):
        return max(self.data, other, key=lambda one: (one.by, one.time_us))

    @sb.on_operation(Add)
    def increment_or_add_item(self, ctx, id, op):
        self.data = LastWrite(ctx.now(), self.me, op.item)
        ctx.reply(id, sb.ok())


@sb.process
class ErasesTheFirst(Commutative):
    @sb.on_operation(Erase)
    def erase(self, ctx, id, op):
        self.edit_text(ctx, id, Erase(0, op.count))


ADD = call(10, "n1", "Add", item="a")
ADD_B = call(20, "n1", "Add", item="b")
REMOVE = call(500, "n2", "Remove", item="a")
EDITS = [call(10, "n1", "Insert", text="xy"), call(500, "n2", "Erase", at=1)]
WRITES = [call(10, "n2", "Add", item="a"), call(500, "n1", "Add", item="b")]


@pytest.mark.parametrize(
    ("protocol", "kind", "workload", "problem"),
    [
        (ReadsNothing, "set", [ADD, call(500, "n2", "Read")], "() instead of ('a',)"),
        (RemovesSilently, "set", [ADD, ADD_B, REMOVE], "None instead of True"),
        (MergesByUnion, "set", [ADD, REMOVE], "'a' came back"),
        (RemoveWins, "set", [ADD, ADD_B, REMOVE, call(500, "n3", "Add", item="a")], "'a' is lost"),
        (HighestNodeWins, "last-write", WRITES, "earlier timestamp"),
        (ErasesTheFirst, "text", EDITS, "from 'xy' to 'y', instead of 'x'"),
    ],
)
def test_wrong_effect_or_answer_is_reported(protocol, kind, workload, problem):
    result = run(protocol, kind, workload).verdict
    assert (result.rule, problem in result.why) == ("crdt-operations", True), result.why
    assert run(protocol.__base__, kind, workload).verdict == "ok"


def test_register_may_ignore_a_write_with_an_earlier_timestamp():
    result = run(Convergent, "last-write", WRITES, clocks={"n2": {"offset": "1s"}})
    assert result.verdict == "ok"
    assert result.cluster.nodes["n1"].process.data.value == "a"


@sb.timer
class BatchDue:
    pass


@sb.process(clock=True)
class AnswersInBatches(Convergent):
    queue: tuple = sb.volatile(())

    @sb.on_operation(Add)
    def enqueue(self, ctx, id, op):
        self.queue = (*self.queue, (id, op))
        ctx.set_timer(BatchDue(), after=50 * sb.MS)

    @sb.on_timer(BatchDue)
    def apply_batch(self, ctx, t):
        for id, op in self.queue:
            self.increment_or_add_item(ctx, id, op)
        self.queue = ()


@sb.process(clock=True)
class WritesBehind(Convergent):
    queue: tuple = sb.durable(())

    @sb.on_operation(Add)
    def enqueue(self, ctx, id, op):
        self.queue = (*self.queue, op.item)
        ctx.set_timer(BatchDue(), after=50 * sb.MS)
        ctx.reply(id, sb.ok())

    @sb.on_timer(BatchDue)
    def apply_batch(self, ctx, t):
        for item in self.queue:
            self.merge_into_local_state(self.data.added(self.me, item))
        self.queue = ()


@sb.process(clock=True)
class ResolvesSiblings(Convergent):
    def merge_into_local_state(self, change):
        super().merge_into_local_state(change)
        if self.me == "n1" and len(self.data.value) > 1:
            super().merge_into_local_state(self.data.write_delta(self.me, max(self.data.value)))


@pytest.mark.parametrize(
    ("protocol", "kind", "workload"),
    [
        (AnswersInBatches, "last-write", [ADD, ADD_B]),
        (AnswersInBatches, "siblings", [ADD, ADD_B]),
        (WritesBehind, "set", [ADD, ADD_B]),
        (ResolvesSiblings, "siblings", [ADD, call(10, "n2", "Add", item="b")]),
    ],
)
def test_subclass_may_batch_updates_or_resolve_conflicts(protocol, kind, workload):
    result = run(protocol, kind, workload).verdict
    assert result.verdict == "ok", result.why


@sb.process(clock=True)
class CountsRemovals(Convergent):
    removals: int = sb.volatile(0)
    last_items: tuple = sb.volatile(())

    @sb.on_operation(Add)
    def increment_or_add_item(self, ctx, id, op):
        self.last_items = (op.item,)
        super().increment_or_add_item(ctx, id, op)

    @sb.on_operation(Remove)
    def remove_item(self, ctx, id, op):
        self.removals += 1
        ctx.reply(id, sb.ok(True))


def test_field_that_queues_no_update_excuses_nothing():
    assert run(CountsRemovals, "set", [ADD, REMOVE]).verdict.rule == "crdt-operations"
