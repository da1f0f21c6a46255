"""A hint can prove a pass that the model confirms, and nothing else."""

from random import Random

import pytest

from splitbrain.sim.check.linearizable import MODELS, Budget, analyse_history
from splitbrain.sim.check.linearizable.guided_search import GuidedSearch
from splitbrain.sim.check.linearizable.search_input import operations_to_linearize
from splitbrain.sim.history import Operation
from tests.sim.check.linearizable.histories import CALLS, explains, orders

KV = MODELS["kv"]


def random_history(name, rng):
    """Generate up to six operations with arbitrary results and many equal timestamps."""
    operations = []
    for number in range(rng.randint(1, 6)):
        op, value, results = rng.choice(CALLS[name])
        kind = rng.choice(["ok", "ok", "ok", "info", "info", "info", "fail"])
        start = rng.randint(0, 8)
        end = start + rng.randint(0, 4)
        result = rng.choice(results) if kind == "ok" else None
        client = rng.choice("abc")
        operations.append(Operation(number, client, start, end, kind, op, None, value, result))
    return sorted(operations, key=lambda operation: operation.start)


def guided_order(operations, model, hinted_ids):
    tasks = operations_to_linearize(operations, model)
    search = GuidedSearch(tasks, model, hinted_ids)
    order = search.run(100_000)
    return None if order is None else [tasks[index].operation for index in order]


@pytest.mark.moderate
@pytest.mark.parametrize("count", [150, pytest.param(5_000, marks=pytest.mark.long)])
@pytest.mark.parametrize("name", CALLS)
def test_guided_search_agrees_with_brute_force_under_any_hint(name, count):
    model = MODELS[name]
    rng = Random(name)
    proofs = violations = 0
    for _ in range(count):
        operations = random_history(name, rng)
        if not any(one.kind == "info" and one.op not in model.reads for one in operations):
            continue
        linearization = next(orders(operations, model), None)
        violations += linearization is None
        # These hints repeat and omit operations, and list failed and unknown ones.
        for length in (0, 3, 12):
            found = guided_order(operations, model, [rng.randint(0, 6) for _ in range(length)])
            if found is not None:
                assert linearization is not None and explains(found, operations, model), operations
        if linearization is not None:
            true_ids = [operations[index].id for index in linearization]
            found = guided_order(operations, model, true_ids)
            assert found is not None and explains(found, operations, model), operations
            proofs += 1
    assert proofs and violations


def timed_out_appends(read_at, value):
    """Return 20 appends of "a" to "t" that timed out, and a read that returned ``value``."""
    appends = [
        Operation(number, f"c{number}", 10 + number, None, "info", "append", "k", letter)
        for number, letter in enumerate("abcdefghijklmnopqrst")
    ]
    return [*appends, Operation(20, "reader", read_at, read_at + 1, "ok", "get", "k", None, value)]


def analyse(operations, hinted_ids, steps=3_000):
    return analyse_history(operations, KV, Budget(steps), orders=True, hint=lambda: hinted_ids)


@pytest.mark.parametrize(
    "hinted_ids", [[19, 3, 11, 7], [19, 19, 3, 20, 11, 3, 7, 0], [5, 19, 3, 0, 1, 11, 7]], ids=str
)
def test_hint_decides_a_history_that_exhausts_the_search(hinted_ids):
    operations = timed_out_appends(read_at=100, value="tdlh")
    analysis = analyse(operations, hinted_ids)
    assert analysis.result.verdict == "ok"
    assert "".join(append.value for append in analysis.parts[0].order[:-1]) == "tdlh"


@pytest.mark.parametrize("hinted_ids", [[], [19, 3, 11], [7, 11, 3, 19]], ids=str)
def test_wrong_hint_leaves_a_hard_history_undecided(hinted_ids):
    result = analyse(timed_out_appends(read_at=100, value="tdlh"), hinted_ids).result
    assert result.verdict == "unknown" and "exhausted" in result.why


def test_hint_that_breaks_real_time_order_proves_nothing():
    # The read ends at 26, and the append of "t" begins at 29.
    assert analyse(timed_out_appends(read_at=25, value="tdlh"), [19, 3, 11, 7, 20]).result != "ok"


def test_hint_cannot_apply_an_operation_twice():
    assert analyse(timed_out_appends(read_at=100, value="tdt"), [19, 3, 19]).result != "ok"


@pytest.mark.parametrize(("value", "verdict"), [("fedcba", "ok"), ("fedcbz", "violated")])
def test_wrong_hint_takes_nothing_from_the_budget(value, verdict):
    operations = timed_out_appends(read_at=100, value=value)
    operations = [*operations[:6], operations[-1]]
    needed = analyse_history(operations, KV).search_step_count
    assert needed > 1_000  # enough for the hint to be tried
    assert analyse(operations, [0, 1, 2, 3, 4, 5], steps=needed).result.verdict == verdict
