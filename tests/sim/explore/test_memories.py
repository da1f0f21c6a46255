"""``state.memory`` and ``state.operations`` as parts of the model checker's states."""

from collections import Counter, defaultdict

import pytest

import splitbrain as sb
from splitbrain.sim.explore import explore, parallel

pytestmark = pytest.mark.moderate


@sb.timer
class Tick:
    pass


@sb.message
class Note:
    pass


@sb.operation
class Ask:
    pass


@sb.process
class Flag:
    is_set: bool = sb.volatile(False)

    def on_start(self, ctx):
        ctx.set_timer(Tick(), after=sb.MS)

    @sb.on_timer(Tick)
    def tick(self, ctx, timer):
        self.is_set = True


def flags(predicate, **options):
    nodes = dict.fromkeys("abc", Flag())
    return sb.Model(nodes=nodes, properties=(sb.always("p", predicate),), **options)


def order_of_flags(state):
    """Note the order in a dict's keys. All six orders end in the same nodes."""
    for node, process in state.items():
        if process.is_set:
            state.memory[node] = True
    return "".join(state.memory)


@pytest.mark.parametrize(
    "options",
    [{}, {"strategy": "dfs"}, {"strategy": "iddfs"}, {"strategy": "walk", "walks": 50}],
    ids=str,
)
@pytest.mark.parametrize("order", ["abc", "bca", "cba"])
def test_executions_that_differ_only_in_their_memory_are_all_checked(order, options):
    found = explore(flags(lambda state: order_of_flags(state) != order), **options)
    assert "".join(one.step.node for one in found.paths["p"].steps) == order


def test_a_state_is_counted_once_for_each_memory():
    assert explore(flags(lambda state: True)).unique == 2**3
    found = explore(flags(lambda state: len(order_of_flags(state)) <= 3))
    assert found.verdict.verdict == "ok"
    assert found.unique == 1 + 3 + 6 + 6  # the sequences of 0, 1, 2 and 3 nodes


@pytest.mark.parametrize("name", ["symmetry", "partial-order"])
@pytest.mark.parametrize(("order", "verdict"), [("cba", "violated"), ("aaa", "ok")])
def test_a_reduction_is_switched_off_with_a_note(name, order, verdict):
    symmetric = ("a", "b", "c") if name == "symmetry" else ()
    model = flags(lambda state: order_of_flags(state) != order, symmetric=symmetric)
    found = explore(model, reduction=not symmetric)
    assert found.verdict.verdict == verdict
    assert found.notes == (f"{name} reduction is off, because a property reads state.memory",)


@pytest.mark.slow
@pytest.mark.parametrize(("order", "verdict"), [("cb", "violated"), ("aa", "ok")])
def test_workers_start_again_when_one_of_them_first_reads_the_memory(order, verdict, monkeypatch):
    monkeypatch.setattr(parallel, "MIN_STATES_PER_WORKER", 0)

    def late(state):
        return not any(p.is_set for p in state.values()) or order_of_flags(state) != order

    alone, shared = (explore(flags(late), workers=workers) for workers in (1, 2))
    assert (shared.verdict.verdict, shared.unique) == (verdict, alone.unique)


def test_executions_share_no_container_and_keep_its_aliases():
    def counts(state):
        if not state.memory:
            seen = set()
            state.memory.update(one=seen, other=seen, by=defaultdict(Counter))
        now = {node for node, process in state.items() if process.is_set}
        state.memory["one"] |= now
        state.memory["by"]["size"][len(now)] = 1
        return state.memory["other"] == now and len(state.memory["by"]["size"]) == len(now) + 1

    assert explore(flags(counts)).verdict.verdict == "ok"


def test_a_predicate_cannot_catch_the_request_for_a_memory():
    def guarded(state):
        try:
            return order_of_flags(state) != "cba"
        except Exception:
            return True

    assert explore(flags(guarded)).verdict.verdict == "violated"


def test_an_object_that_cannot_be_compared_is_refused():
    with pytest.raises(sb.ProtocolError, match=r"keeps a Flag in state\.memory"):
        explore(flags(lambda state: state.memory.update(a=state["a"])))


def test_a_goal_has_no_memory():
    model = flags(None).but(properties=(sb.sometimes("p", lambda state: bool(state.memory)),))
    with pytest.raises(sb.ProtocolError, match="only those of always and on_step"):
        explore(model)


@sb.process
class Asker:
    """Tells b of a call, and answers it in the same step."""

    asked: tuple[int, ...] = sb.volatile(())
    is_told: bool = sb.volatile(False)

    @sb.on_operation(Ask)
    def ask(self, ctx, id, op):
        assert id not in self.asked
        self.asked += (id,)
        ctx.send("b", Note())
        ctx.send("b", Note())
        ctx.reply(id, sb.ok())

    @sb.on(Note)
    def note(self, ctx, src, m):
        self.is_told = True


def askers(*properties, calls=("a",), **options):
    operations = {node: [Ask()] * calls.count(node) for node in calls}
    nodes = {"a": Asker(), "b": Asker()}
    return sb.Model(nodes=nodes, operations=operations, properties=properties, **options)


def test_a_call_has_its_position_as_its_id_in_every_order():
    orders = set()

    def ids_are_positions(state):
        orders.add("".join(call.node for call in state.operations))
        return all(state.operations[id].node == n for n, p in state.items() for id in p.asked)

    found = explore(askers(sb.always("p", ids_are_positions), calls=("a", "a", "b")))
    assert found.verdict.verdict == "ok"
    assert {order for order in orders if len(order) == 3} == {"aab", "aba", "baa"}


def test_a_crash_within_a_step_interrupts_its_call():
    fates = set()

    def note_fates(state):
        fates.update((call.outcome, call.crashed) for call in state.operations)
        return True

    explore(askers(sb.always("p", note_fates), crashes=1))
    assert fates == {(sb.ok(), False), (None, True)}


def test_the_memory_sees_a_step_that_a_crash_cuts_short():
    def told_only_if_asked(state):
        if state["a"] is not None and state["a"].asked:
            state.memory["asked"] = True
        return not state.all["b"].is_told or "asked" in state.memory

    assert explore(askers(sb.always("p", told_only_if_asked), crashes=1)).verdict.verdict == "ok"


@pytest.mark.parametrize("field", ["invoked_us", "completed_us"])
def test_the_time_of_a_call_is_refused_by_name(field):
    timed = sb.always("p", lambda state: all(getattr(c, field) for c in state.operations))
    with pytest.raises(sb.ProtocolError, match=field):
        explore(askers(timed))
