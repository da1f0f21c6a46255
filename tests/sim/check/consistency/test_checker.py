"""Consistency checkers against brute-force oracles, published examples and each other."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.sim.check.consistency import CONSISTENCIES, check_consistency
from splitbrain.sim.check.consistency.analysis import (
    ConsistencyAnalysis,
    import_consistency_checker,
)
from splitbrain.sim.check.consistency.program_order import build_program_order
from splitbrain.sim.check.consistency.search import Search
from splitbrain.sim.check.consistency_models import strongest_models, weaker_models
from splitbrain.sim.check.linearizable import MODELS, Budget, Model, as_single_object_model
from splitbrain.sim.check.linearizable.search_input import operations_to_linearize
from splitbrain.sim.check.result import Ok, Result, Unknown, Violated
from splitbrain.sim.history import History, Operation, read_history
from tests.shared_data import shared_data
from tests.sim.check.consistency.histories import (
    is_causal,
    is_pram,
    is_sequential,
    keeps,
    litmus,
    programs,
    small,
)
from tests.sim.check.linearizable.histories import asked, consistency_of

KV = MODELS["kv"]
WORDS = {True: "ok", False: "violated"}


def returned(operations: list[Operation]) -> bool:
    return any(operation.kind == "ok" for operation in operations)


# -- by the definitions -------------------------------------------------------------------------


@pytest.mark.slow
@given(programs("distinct", 7))
def test_register_verdicts_match_brute_force(operations: list[Operation]) -> None:
    """Covers both constraint inference and the search without hints."""
    if not returned(operations):
        return
    found = check_consistency(operations, "kv", ["sequential", "causal"])
    whole = is_sequential(operations, as_single_object_model(KV))
    assert consistency_of(found["sequential"]) == WORDS[whole]
    assert (
        Search(build_program_order(operations_to_linearize(operations, KV), KV), KV).run(10**6)
        is whole
    )
    assert consistency_of(found["causal"]) == WORDS[is_causal(operations)]


@pytest.mark.slow
@given(st.sampled_from(list(MODELS)), st.data())
def test_other_data_types_match_brute_force(name: str, data: st.DataObject) -> None:
    operations = data.draw(programs(name, 5))
    if returned(operations):
        found = check_consistency(operations, name, ["sequential"])["sequential"]
        assert (
            consistency_of(found)
            == WORDS[is_sequential(operations, as_single_object_model(MODELS[name]))]
        )


@pytest.mark.slow
@given(programs("distinct", 9))
def test_stronger_models_imply_weaker_ones(operations: list[Operation]) -> None:
    verdicts = {
        name: result.verdict for name, result in check_consistency(operations, "kv").items()
    }
    held = [name for name, verdict in verdicts.items() if verdict == "ok"]
    assert not [one for name in held for one in weaker_models(name) if verdicts[one] == "violated"]


DEFINITIONS = {
    "sequential": lambda operations: is_sequential(operations, as_single_object_model(KV)),
    "causal": is_causal,
    "pram": is_pram,
    **{name: partial(keeps, name) for name in (*weaker_models("pram"), "writes-follow-reads")},
}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("seed", "histories"), [(1, 300), pytest.param(2, 10_000, marks=pytest.mark.long)]
)
def test_every_model_matches_its_definition(seed: int, histories: int) -> None:
    """Checks each model alone, and on every tenth history all together to test implications."""
    rng, reported = Random(seed), set()
    for number in range(histories):
        operations = small(rng)
        if not returned(operations):
            continue
        expected = {name: WORDS[holds(operations)] for name, holds in DEFINITIONS.items()}
        alone = ConsistencyAnalysis(History.of(operations), KV, Budget())
        assert {
            name: consistency_of(import_consistency_checker(name)(alone)) for name in DEFINITIONS
        } == expected
        if not number % 10:
            found = check_consistency(operations, "kv", [*DEFINITIONS])
            assert {name: consistency_of(one) for name, one in found.items()} == expected
        reported.add(tuple(expected.values()))
    assert len(reported) > 5  # they differ


# -- by the literature --------------------------------------------------------------------------

IRIW = ("Wx1", "Wy1", "Rx1 Ry0", "Ry1 Rx0")
PUBLISHED = [
    # Bouajjani, Enea, Guerraoui, Hamza, POPL 2017, figure 2, (a) to (e); "causal" is their CM.
    ("2a", ("Wx1 Rx2", "Wx2 Rx1"), False, True, ""),
    ("2b", ("Wz1 Wx1 Wy1", "Wx2 Rz0 Ry1 Rx2"), False, False, "WriteHBInitRead"),
    ("2c", ("Wx1", "Wx2 Rx1 Rx2"), False, False, "CyclicHB"),
    ("2d", ("Wx1 Ry0 Wy1 Rx1", "Wx2 Ry0 Wy2 Rx2"), False, True, ""),
    ("2e", ("Wx1 Wy1", "Ry1 Wx2", "Rx2 Rx1"), False, False, "WriteCORead"),
    # Lamport 1979: two processors that each write and then look at what the other wrote.
    ("store buffering", ("Wx1 Ry0", "Wy1 Rx0"), False, True, ""),
    ("one of them sees it", ("Wx1 Ry0", "Wy1 Rx1"), True, True, ""),
    # Boehm and Adve, PLDI 2008, figure 4: independent reads of independent writes.
    ("IRIW", IRIW, False, True, ""),
    # Alglave, Maranget, Tautschnig, TOPLAS 36(2), 2014: message passing, write-to-read causality,
    # load buffering, coherence of two reads.
    ("MP", ("Wx1 Wy1", "Ry1 Rx0"), False, False, "WriteCOInitRead"),
    ("WRC", ("Wx1", "Rx1 Wy1", "Ry1 Rx0"), False, False, "WriteCOInitRead"),
    ("LB", ("Rx1 Wy1", "Ry1 Wx1"), False, False, "CyclicCO"),
    ("CoRR", ("Wx1", "Rx1 Rx0"), False, False, "WriteCOInitRead"),
    ("thin air", ("Wx1", "Rx2"), False, False, "ThinAirRead"),
]


@pytest.mark.parametrize(("name", "clients", "sequential", "causal", "pattern"), PUBLISHED)
def test_published_verdicts(
    name: str, clients: tuple[str, ...], sequential: bool, causal: bool, pattern: str
) -> None:
    found = check_consistency(litmus(*clients), "kv", ["sequential", "causal"])
    assert [r.verdict for r in found.values()] == [WORDS[sequential], WORDS[causal]]
    assert pattern in found["causal"].why


# Classic histories and the strongest models that allow them.
CLASSIC = {
    "independent reads of independent writes": (IRIW, "causal"),
    "neither sees what the other wrote": (("Wx1 Ry0", "Wy1 Rx0"), "causal"),
    "the reply, but not the question": (("Wx1", "Rx1 Wy1", "Ry1 Rx0"), "pram"),
    "two writes of one client, in the wrong order": (
        ("Wx1 Wy1", "Ry1 Rx0"),
        "writes-follow-reads monotonic-reads read-your-writes",
    ),
    "a write seen, then unseen": (
        ("Wx1", "Rx1 Rx0"),
        "writes-follow-reads monotonic-writes read-your-writes",
    ),
    "what one wrote oneself is not there": (
        ("Wx1 Rx0",),
        "writes-follow-reads monotonic-reads monotonic-writes",
    ),
    "two see two writes in different orders": (("Wx1", "Wx2", "Rx1 Rx2", "Rx2 Rx1"), "causal"),
    "one of them again": (
        ("Wx1", "Wx2", "Rx1 Rx2 Rx1"),
        "writes-follow-reads monotonic-writes read-your-writes",
    ),
    "what nobody wrote": (("Wx1", "Rx2"), ""),
}


@pytest.mark.parametrize("name", CLASSIC)
def test_the_strongest_models_of_classic_histories(name: str) -> None:
    clients, best = CLASSIC[name]
    found = check_consistency(litmus(*clients), "kv")
    held = [name for name, result in found.items() if result.verdict == "ok"]
    assert strongest_models(held) == tuple(best.split())


def test_sequential_consistency_allows_stale_reads() -> None:
    """The example is from Attiya and Welch, ACM TOCS 12(2), 1994."""
    old = Operation(0, "a", 0, 10, "ok", "put", "x", 1)
    late = Operation(1, "b", 20, 30, "ok", "get", "x", None, None)
    found = check_consistency([old, late], "kv")
    assert [r.verdict for r in found.values()][:3] == ["violated", "ok", "ok"]


@pytest.mark.slow
def test_non_linearizable_etcd_logs_are_sequentially_consistent() -> None:
    """Uses Jepsen's recordings, and replays each order found to verify it."""
    model = MODELS["cas-register"]
    verdicts = set()
    for path in sorted(shared_data("linearizability", "etcd").glob("*.log")):
        history = read_history(path)
        verdicts.add(tuple(r.verdict for r in check_consistency(history).values())[:2])
        tasks = operations_to_linearize(history.operations, model)
        search = Search(build_program_order(tasks, model), model)
        assert search.run(100_000)
        follow([tasks[n].operation for n in search.current_order()], history.operations, model)
    assert verdicts == {("ok", "ok"), ("violated", "ok")}


def follow(order: list[Operation], operations: Sequence[Operation], model: Model) -> None:
    """Assert that ``order`` has every completed operation, keeps program order and is legal."""
    assert {o.id for o in operations if o.kind == "ok"} <= {o.id for o in order}
    state, last = model.initial, dict.fromkeys((o.client for o in order), -1)
    for operation in order:
        assert operation.start > last[operation.client]
        last[operation.client] = operation.start
        possible, state = model.step(state, *asked(operation, model))
        assert possible


# -- messages -----------------------------------------------------------------------------------


def explained(result: Result) -> str:
    assert isinstance(result, Violated)
    return result.counterexample.explanation


def test_a_violation_names_the_operations() -> None:
    found = check_consistency(litmus("Wx1 Ry0", "Wy1 Rx0"), "kv")
    assert explained(found["sequential"]) == (
        "ordering cycle (each operation must precede the next): c1: get('y') → None; "
        "c2: put('y', 1) → None; c2: get('x') → None; c1: put('x', 1) → None"
    )
    found = check_consistency(litmus("Wx1 Wy1", "Ry1 Rx0"), "kv")
    assert explained(found["causal"]) == (
        "c2: get('x') → None, though its client must have observed c1: put('x', 1) → None"
    )


def test_search_reports_progress_when_values_are_not_unique() -> None:
    twice = [
        Operation(0, "a", 0, 1, "ok", "append", "x", 1),
        Operation(1, "b", 0, 1, "ok", "read", "x", None, (1,)),
        Operation(2, "b", 2, 3, "ok", "read", "x", None, ()),
    ]
    found = check_consistency(twice, "append", ["sequential", "causal"])
    assert explained(found["sequential"]) == (
        "at most 2 of the 3 completed operations can be ordered; none of these can come next: "
        "b: read('x') → ()"
    )
    assert isinstance(found["causal"], Unknown)
    assert found["causal"].why == (
        "this consistency model can only be checked for reads and writes of unique values: "
        "model 'append' is not a read/write register"
    )


def test_sequential_implies_causal_for_any_data_type() -> None:
    twice = [Operation(n, "ab"[n], n, n, "ok", "put", "x", 1) for n in range(2)]
    fresh = Operation(2, "c", 9, 9, "ok", "get", "x", None, 1)
    found = check_consistency([*twice, fresh], "kv", ["causal"])["causal"]
    assert isinstance(found, Ok) and "also linearizable" in found.why
    late = Operation(2, "c", 9, 9, "ok", "get", "x")
    found = check_consistency([*twice, late], "kv", ["causal"])["causal"]
    assert isinstance(found, Ok) and "also sequentially consistent" in found.why


def test_exhausted_budget_is_unknown() -> None:
    found = check_consistency(
        litmus("Wx1 Ry0", "Wy1 Rx0"), "kv", ["sequential", "causal"], Budget(1)
    )
    assert found["causal"].why == "search budget of 1 steps exhausted: 0 of 2 clients checked"
    assert {r.verdict for r in found.values()} == {"unknown"}


def test_overlapping_operations_have_no_program_order() -> None:
    clients = [Operation(n, "a", n, 9, "ok", "get", "x", None, n or None) for n in range(2)]
    found = check_consistency(clients, "kv", ["sequential"])["sequential"]
    assert isinstance(found, Unknown) and "client a has overlapping operations" in found.why


def test_unknown_consistency_model_is_rejected() -> None:
    with pytest.raises(
        ValueError, match=f"unknown consistency model 'strict'; .* {CONSISTENCIES[0]}"
    ):
        check_consistency([], "kv", ["strict"])


# -- eventual consistency -----------------------------------------------------------------------


def reads(*answers: object, from_us: int = 5_000_000) -> list[Operation]:
    times = range(from_us, from_us + len(answers))
    return [
        Operation(10 + n, f"c{n}", at, at, "ok", "get", "x", None, answer)
        for n, (at, answer) in enumerate(zip(times, answers, strict=True))
    ]


WRITES = [
    Operation(0, "a", 0, 10, "ok", "put", "x", 1),
    Operation(1, "b", 0, 10, "ok", "put", "x", 2),
]
LOST = Operation(2, "c", 0, None, "info", "put", "x", 3)


@pytest.mark.parametrize(
    ("operations", "verdict", "why"),
    [
        (
            [*WRITES, *reads(1, 1)],
            "ok",
            "all reads that began more than 1s after the last update agree",
        ),
        ([*WRITES, *reads(1, 2)], "violated", "the last reads of 'x' differ"),
        ([*WRITES, *reads(None, None)], "violated", "agree on a value that was never written"),
        ([*WRITES, *reads(1)], "unknown", "only one read of 'x' began more than 1s after"),
        ([*WRITES, *reads(1, 1, from_us=500_000)], "unknown", "no read of 'x' began"),
        ([*WRITES, LOST, *reads(1, 3)], "unknown", "put('x', 3) → ? may have taken effect"),
    ],
)
def test_eventual_consistency_verdicts(operations: list[Operation], verdict: str, why: str) -> None:
    found = check_consistency(operations, "kv", ["eventual"])["eventual"]
    assert found.verdict == verdict and why in found.why


def test_convergence_deadline_is_configurable() -> None:
    early = [*WRITES, *reads(1, 2, from_us=500_000)]
    assert (
        check_consistency(early, "kv", ["eventual"], within=100_000)["eventual"].verdict
        == "violated"
    )
