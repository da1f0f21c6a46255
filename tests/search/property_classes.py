"""Small classes, correct and broken, whose properties read memory, operations or steps."""

import splitbrain as sb


@sb.operation
class Offer:
    value: sb.Payload[str]


@sb.operation
class Take:
    pass


def keeps_first_offer(state):
    """A node never holds another value than its first, even after a crash."""
    for node, process in state.items():
        if process.kept is not None:
            assert state.memory.setdefault(node, process.kept) == process.kept


def answers_agree(state):
    """All calls at one node get the same answer, and a call's id is its position."""
    answers = {}
    for call in state.operations:
        assert state.operations[call.id] == call
        if call.outcome is not None and call.outcome.kind == "ok":
            assert answers.setdefault(call.node, call.outcome.value) == call.outcome.value


@sb.process
class Keeper:
    kept: str | None = sb.durable(None)

    @sb.on_operation(Offer)
    def offer(self, ctx, id, op):
        self.kept = op.value if self.kept is None else self.kept
        ctx.reply(id, sb.ok(self.kept))


@sb.process
class Forgetter(Keeper):
    kept: str | None = sb.volatile(None)


@sb.contract(always=[keeps_first_offer])
class RememberedKeeper(Keeper):
    pass


@sb.contract(always=[keeps_first_offer])
class RememberedForgetter(Forgetter):
    pass


@sb.contract(always=[answers_agree])
class AnsweringKeeper(Keeper):
    pass


@sb.contract(always=[answers_agree])
class AnsweringForgetter(Forgetter):
    pass


def counts_calls(before, after, step):
    """A call adds one to its node's counter, and nothing else changes any."""
    assert (step.before, step.after) == (before[step.node], after[step.node])
    assert (step.before is None) == (step.kind == "recover")
    assert (step.after is None) == (step.kind == "crash")
    for node in after.nodes:
        is_called = node == step.node and step.kind == "call"
        assert after.all[node].taken - before.all[node].taken == is_called


@sb.contract(always=[sb.on_step("counts calls", counts_calls)])
@sb.process
class Dispenser:
    taken: int = sb.durable(0)

    @sb.on_operation(Take)
    def take(self, ctx, id, op):
        self.taken += 1
        ctx.reply(id, sb.ok(self.taken))


@sb.process
class ResettingDispenser(Dispenser):
    taken: int = sb.volatile(0)


def counts_crashes(before, after, step):
    """A node boots once more than it has crashed. This needs both the step and a memory."""
    if step.kind == "crash":
        after.memory[step.node] = before.memory.get(step.node, 0) + 1
    elif step.kind == "recover":
        assert step.after.boots == after.memory[step.node] + 1


@sb.contract(always=[sb.on_step("counts crashes", counts_crashes)])
@sb.process
class BootCounter:
    boots: int = sb.durable(0)
    is_used: bool = sb.volatile(False)

    def on_start(self, ctx):
        self.boots += 1

    @sb.on_operation(Take)
    def take(self, ctx, id, op):
        self.is_used = True
        ctx.reply(id, sb.ok())


@sb.process
class StuckBootCounter(BootCounter):
    def on_start(self, ctx):
        self.boots = 1
