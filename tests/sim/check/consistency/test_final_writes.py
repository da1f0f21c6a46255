"""`eventual` rejects a final value that nobody wrote, or that its own writer replaced."""

from itertools import permutations
from random import Random

import pytest

from splitbrain.sim.check.consistency import check_consistency
from splitbrain.sim.check.consistency.final_writes import Conditions
from splitbrain.sim.check.consistency_models import OVERWRITE_NOTE
from splitbrain.sim.check.result import notes_in_facts
from splitbrain.sim.history import Operation

WITHIN = 100


def update(client, start, op, value=None, kind="ok"):
    return Operation(
        start, client, start, None if kind == "info" else start + 1, kind, op, "x", value
    )


def outcome(updates, final, model="kv", **options):
    """Return the rule that two late reads of ``final`` violate, or else "note" or "ok"."""
    op = "get" if model == "kv" else "read"
    reads = [Operation(at, "r", at, at + 1, "ok", op, "x", None, final) for at in (9000, 9010)]
    results = check_consistency([*updates, *reads], model, ["eventual"], within=WITHIN, **options)
    result = results["eventual"]
    if result.verdict == "violated":
        return result.rule
    return "note" if notes_in_facts([result], OVERWRITE_NOTE) else result.verdict


@pytest.mark.parametrize(
    ("second", "expected"),
    [
        (update("a", 102, "put", "new"), "lost-overwrite"),
        (update("a", 102, "delete"), "lost-overwrite"),
        (update("a", 102, "append", "er"), "lost-overwrite"),
        (update("a", 102, "cas", ("old", "new")), "lost-overwrite"),
        (update("a", 102, "cas", ("other", "new")), "ok"),  # no result says that it succeeded
        (update("a", 101, "put", "new"), "note"),  # the first write ended at 1
        (update("a", 102, "put", "new", "info"), "note"),
        (update("a", 102, "put", "new", "fail"), "ok"),
        (update("b", 102, "put", "new"), "ok"),
        (update("a", 102, "put", "old"), "ok"),
    ],
)
def test_only_a_late_acknowledged_overwrite_by_the_writer_must_win(second, expected):
    assert outcome([update("a", 0, "put", "old"), second], "old") == expected


def test_wrong_clock_turns_a_lost_overwrite_into_a_note():
    updates = [update("a", 0, "put", 1), update("a", 500, "put", 2)]
    assert outcome(updates, 1, conditions=Conditions(has_clock_skew=True)) == "note"


@pytest.mark.parametrize(
    ("faults", "expected"),
    [
        ([(50, 400)], "note"),
        ([(50, 200), (250, 450)], "note"),
        ([(50, 399)], "lost-overwrite"),
        ([(102, 600)], "lost-overwrite"),  # the first write had spread by then
        ([(600, 700)], "lost-overwrite"),
    ],
)
def test_first_write_needs_time_without_a_fault_to_spread(faults, expected):
    updates = [update("a", 0, "put", 1), update("a", 500, "put", 2)]
    assert outcome(updates, 1, conditions=Conditions(faults=faults)) == expected


@pytest.mark.parametrize(("final", "expected"), [("p", "lost-overwrite"), ("qp", "ok")])
def test_late_append_may_be_reordered_but_not_lost(final, expected):
    updates = [update("a", 0, "append", "p"), update("a", 500, "append", "q")]
    assert outcome(updates, final) == expected


@pytest.mark.parametrize(
    ("first", "second", "final", "expected"),
    [
        ("add", "remove", (1, 2), "lost-overwrite"),
        ("add", "remove", (2,), "ok"),
        ("remove", "add", (2,), "lost-overwrite"),
        ("remove", "add", (1, 2), "ok"),
    ],
)
def test_element_follows_the_later_update_of_its_only_client(first, second, final, expected):
    updates = [update("a", 0, first, 1), update("b", 5, "add", 2), update("a", 500, second, 1)]
    assert outcome(updates, final, "set") == expected


def producible_values(updates):
    """Apply every subset of the updates in every order, and yield the values that result."""
    for size in range(1, len(updates) + 1):
        for order in permutations(updates, size):
            value = None
            for one in order:
                value = (value or "") + one.value if one.op == "append" else one.value
            yield value


def test_value_is_never_written_exactly_if_no_order_of_updates_produces_it():
    random, seen = Random(1), set()
    for _ in range(300):
        updates = [
            update(f"c{number}", number, random.choice(["put", "append", "append"]), letter)
            for number, letter in enumerate("pqrs"[: random.randint(1, 4)])
        ]
        final = "".join(random.choices("pqrsz", k=random.randint(1, 3)))
        is_producible = final in set(producible_values(updates))
        seen.add(is_producible)
        assert (outcome(updates, final) == "ok") == is_producible, (updates, final)
    assert seen == {True, False}


def test_text_that_splits_in_several_ways_is_accepted():
    updates = [update("a", 0, "append", "p"), update("b", 0, "append", "pp")]
    assert [outcome(updates, final) for final in ("pp", "ppp")] == ["ok", "ok"]


def test_overwrite_is_lost_exactly_if_no_order_that_respects_late_overwrites_ends_in_the_value():
    def must_precede(one, other):
        are_acknowledged = one.kind == other.kind == "ok"
        return are_acknowledged and one.client == other.client and other.start > one.end + WITHIN

    random, seen = Random(2), set()
    for _ in range(300):
        updates = [
            update(random.choice("ab"), start, "put", random.randint(1, 3), kind)
            for start, kind in zip(
                sorted(random.sample(range(0, 400, 20), 4)),
                random.choices(["ok", "info"], [4, 1], k=4),
                strict=True,
            )
        ]
        possible = {
            order[-1].value
            for order in permutations(updates)
            if not any(must_precede(order[j], order[i]) for j in range(4) for i in range(j))
        }
        final = random.choice(updates).value
        found = outcome(updates, final)
        seen.add(found)
        assert (found == "lost-overwrite") == (final not in possible), (updates, final)
    assert seen >= {"ok", "note", "lost-overwrite"}
