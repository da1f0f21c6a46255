"""Isolation checkers against published histories, one example per anomaly, and brute force.

The docstring of `txns` explains the notation: "ax1 ry2" appends 1 to x, and then reads 2 from y.
"""

from __future__ import annotations

from dataclasses import replace
from random import Random

import pytest

from splitbrain.sim.check.consistency import check_consistency
from splitbrain.sim.check.linearizable import Budget, ModelError
from splitbrain.sim.check.result import Result, Violated
from splitbrain.sim.check.transactions.anomalies import ANOMALY_DESCRIPTIONS, ISOLATIONS
from splitbrain.sim.history import History, Operation, parse_history
from tests.sim.check.linearizable.histories import consistency_of
from tests.sim.check.transactions.histories import ORACLES, drawn, txns

STRENGTH = {name: place for place, name in enumerate(ISOLATIONS)}


def check_every_level(history: History) -> dict[str, Result]:
    """Check all isolation levels at once, and assert that each alone gives the same verdict."""
    results = check_consistency(history, "txn", ISOLATIONS)
    for level, result in results.items():
        assert check_consistency(history, "txn", [level])[level].verdict == result.verdict, level
    return results


def assert_no_anomaly(history: History) -> None:
    for level, result in check_every_level(history).items():
        assert consistency_of(result) == "ok", (level, result)


def assert_anomaly(history: History, anomaly: str, weakest_violated: str) -> Violated:
    """Assert that ``anomaly`` violates exactly ``weakest_violated`` and the stronger levels.

    Return the violation of the strongest level.
    """
    for level, result in check_every_level(history).items():
        if STRENGTH[level] < STRENGTH[weakest_violated]:
            assert consistency_of(result) == "ok", (level, result)
        else:
            assert consistency_of(result) == "violated", (level, result)
            assert f": {anomaly}, {ANOMALY_DESCRIPTIONS[anomaly]}" in result.why
    assert isinstance(result, Violated)
    return result


@pytest.mark.parametrize(
    ("anomaly", "isolation", "texts"),
    [
        # Adya, and Kingsbury and Alvaro, with lists
        ("G0", "read-uncommitted", ["ax1 ay1", "ax2 ay2", "rx12 ry21"]),
        ("G0", "read-uncommitted", ["ax1 ax2 ax4", "ax3 rx1234"]),
        ("G0", "read-uncommitted", ["ax1 ax3", "ax2", "rx12"]),
        ("duplicate-elements", "read-uncommitted", ["ax1", "rx11"]),
        ("unwritten-read", "read-uncommitted", ["ax1", "rx12"]),
        ("G1a", "read-committed", ["!ax1", "rx1"]),
        ("G1a", "read-committed", ["!ax1", "ax2", "rx12"]),
        ("G1b", "read-committed", ["ax1 ax2", "rx1"]),
        ("G1c", "read-committed", ["ax1 ry1", "ax2 ay1", "rx12 ry1"]),
        ("G1c", "read-committed", ["rx1 ax1"]),
        ("incompatible-order", "read-committed", ["ax1", "ax2", "ax3", "rx13", "rx123"]),
        ("incompatible-order", "read-committed", ["ax1 ax2 ax3", "rx213"]),
        ("internal", "snapshot-isolation", ["rx ax1 rx"]),
        ("internal", "snapshot-isolation", ["ax1", "ax2", "rx1 rx12"]),
        ("lost-update", "snapshot-isolation", ["ax0", "rx0 ax1", "rx0 ax2"]),
        ("G-single", "snapshot-isolation", ["ax1 ay1", "ax2 ry", "rx12"]),
        ("G-nonadjacent", "snapshot-isolation", ["ax1", "rx1 ry", "ay1", "ry1 rx"]),
        ("G2-item", "serializable", ["ax1 ry", "ay1 rx"]),
        # with registers
        ("unwritten-read", "read-uncommitted", ["wx1", "rx2"]),
        ("G1a", "read-committed", ["!wx1", "rx1"]),
        ("G1b", "read-committed", ["wx1 wx2", "rx1"]),
        ("G1c", "read-committed", ["wx1 ry1", "wy1 rx1"]),
        ("internal", "snapshot-isolation", ["rx rx2", "wx2"]),
        ("internal", "snapshot-isolation", ["wx1 rx2", "wx2"]),
        ("lost-update", "snapshot-isolation", ["wx3", "rx3 wx1", "rx3 wx2"]),
        ("G-single", "snapshot-isolation", ["rx ry1", "wy1 wx2"]),
        ("G-single", "snapshot-isolation", ["wy1", "ry1 wx1 wy2", "rx1 ry1"]),
        ("G2-item", "serializable", ["rx wy1", "ry wx1"]),
        # nobody saw the order of the two writes, but either one is wrong
        ("G-single", "snapshot-isolation", ["wx1 wy1", "wx2 wy2", "rx1 ry2", "rx2 ry1"]),
    ],
)
def test_each_anomaly_violates_the_expected_levels(
    anomaly: str, isolation: str, texts: list[str]
) -> None:
    assert_anomaly(txns(*texts), anomaly, isolation)


@pytest.mark.parametrize(
    "texts",
    [
        ["ax1 ay1 az1", "rx1 ay2", "ry12 az3", "rz13"],
        ["rx ax1 ax2", "rx12"],
        ["?ax2 ry", "ax1 ay1", "rx12 ry1"],
        ["rx5 ay1", "ry az2", "rz at3", "rt3 au4", "ru", "ax5"],
        ["wx1 wy2", "wx2 wy1"],
    ],
)
def test_a_history_without_anomalies_satisfies_every_level(texts: list[str]) -> None:
    assert_no_anomaly(txns(*texts))


ONE_KEY = """
{:process 0, :type :invoke, :f :txn, :value [[:r 1 nil]]}
{:process 0, :type :ok, :f :txn, :value [[:r 1 nil]]}
{:process 2, :type :invoke, :f :txn, :value []}
{:process 2, :type :ok, :f :txn, :value []}
{:process 1, :type :invoke, :f :txn, :value [[:w 1 4]]}
{:process 0, :type :invoke, :f :txn, :value [[:r 1 nil]]}
{:process 0, :type :ok, :f :txn, :value [[:r 1 nil]]}
{:process 1, :type :ok, :f :txn, :value [[:w 1 4]]}
{:process 2, :type :invoke, :f :txn, :value []}
{:process 2, :type :ok, :f :txn, :value []}
{:process 0, :type :invoke, :f :txn, :value [[:r 1 nil]]}
{:process 0, :type :ok, :f :txn, :value [[:r 1 4]]}
"""
"""A valid history in which Elle before 0.2.7 reported a cycle."""

PAPER = (
    "[:append 250 10] [:r 253 [1 3 4]] [:r 255 [2 3 4 5]] [:append 256 3]",
    "[:append 255 8] [:r 253 [1 3 4]]",
    "[:append 256 4] [:r 255 [2 3 4 5 8]] [:r 256 [1 2 4]] [:r 253 [1 3 4]]",
    "[:append 253 1] [:append 253 3] [:append 253 4] [:append 255 2] [:append 255 3] "
    "[:append 255 4] [:append 255 5] [:append 256 1] [:append 256 2]",
)
"""The example of section 7.1 of Elle's paper."""


def test_a_valid_history_in_which_elle_found_a_cycle() -> None:
    assert_no_anomaly(parse_history(ONE_KEY.encode()))


def test_anomaly_in_the_elle_paper_is_explained() -> None:
    events = [
        f"{{:process {process}, :type {kind}, :f :txn, :value [{steps}]}}"
        for process, steps in enumerate(PAPER)
        for kind in (":invoke", ":ok")
    ]
    history = parse_history("\n".join(events).encode())
    result = assert_anomaly(history, "G-single", "snapshot-isolation")
    assert result.counterexample.explanation.splitlines()[4:] == [
        "  T1 comes before T2: T1 read 255 without 8, which T2 appended",
        "  T2 comes before T3: T3 read 255 with 8, which T2 appended",
        "  T3 comes before T1: T1 appended 3 to 256 after 4, which T3 appended",
    ]


def test_writing_the_same_value_twice_is_not_a_lost_update() -> None:
    """Elle's issue 28: the first transaction writes what was there already."""
    history = txns("rx2 wx2", "rx2 wx3")
    verdicts = check_consistency(
        History(history.operations, model="txn", initial=(True, 2)), "txn", ["serializable"]
    )
    assert verdicts["serializable"].verdict == "ok"


def test_the_order_of_a_client_counts_for_strict_serializability_only() -> None:
    """Elle's issue 21: a client appends to x what another one had read before."""
    one, *others = txns("rx1 ay1", "ry1", "ax1", clients=("a", "b", "b"), apart=True)
    history = History.of([replace(one, end=100), *others], model="txn")
    result = assert_anomaly(history, "G1c-realtime", "strict-serializable")
    assert result.counterexample.explanation.splitlines()[4:] == [
        "  T1 comes before T2: T2 read y with 1, which T1 appended",
        "  T2 comes before T3: client b did T2 before T3",
        "  T3 comes before T1: T1 read x with 1, which T3 appended",
    ]


def test_stale_reads_are_serializable() -> None:
    """elle-cli's issue 47: after writes of 1 and 2, one reads 2, then another 1."""
    assert_anomaly(
        txns("rx", "wx1", "wx2", "rx2", "rx1", apart=True),
        "G-single-realtime",
        "strict-serializable",
    )


SEEDS = [range(300), pytest.param(range(300, 10_300), marks=pytest.mark.long)]


@pytest.mark.slow
@pytest.mark.parametrize("seeds", SEEDS)
def test_verdicts_match_brute_force_on_small_histories(seeds: range) -> None:
    seen: dict[tuple[str, bool], int] = {}
    for seed in seeds:
        history = drawn(Random(seed), most=5, lists=seed % 2 == 0)
        if any(operation.kind == "ok" for operation in history):
            for name, result in check_consistency(history, "txn", [*ORACLES]).items():
                possible = ORACLES[name](history.operations)
                assert (consistency_of(result) == "ok") == possible, (seed, name, result)
                seen[name, possible] = seen.get((name, possible), 0) + 1
    assert all(seen[name, possible] > 5 for name in ORACLES for possible in (True, False))


def test_exhausted_budget_is_unknown() -> None:
    """With enough budget, the search finds the order of the two writes."""
    history = txns("wx1 wy1", "wx2 wy2", "rx1 ry2", "rx2 ry1")
    verdicts = check_consistency(
        history, "txn", ["serializable", "read-committed"], Budget(steps=1)
    )
    assert [result.verdict for result in verdicts.values()] == ["unknown", "ok"]
    assert "search budget exhausted" in verdicts["serializable"].why


@pytest.mark.parametrize(
    ("texts", "why"),
    [
        (["wx1", "ax2"], "x is both written and appended to"),
        (["wx1", "wx1", "rx1"], "1 was written to x twice, so reads of it are ambiguous"),
        (["ax1", "rx1", "ax1"], "1 was written to x twice"),
        (["?ax1"], "no transaction committed"),
    ],
)
def test_ambiguous_history_is_unknown(texts: list[str], why: str) -> None:
    """Write skew on other keys rules out a serial order, which would settle every level."""
    skew = [] if texts[0].startswith("?") else ["ry wz1", "rz wy1"]
    for result in check_consistency(txns(*texts, *skew), "txn", ISOLATIONS[:-1]).values():
        assert result.verdict == "unknown" and why in result.why


def test_isolation_levels_reject_non_transactional_histories() -> None:
    history = [Operation(0, "a", 0, 1, "ok", "put", "x", 1)]
    with pytest.raises(
        ModelError, match="isolation levels need a history of transactions, got model 'kv'"
    ):
        check_consistency(history, "kv", ["serializable"])


def test_another_initial_value_may_explain_an_unwritten_read() -> None:
    history = replace(txns("rx5 wx1", "rx1"), unclear=("initial",))
    result = check_consistency(history, "txn", ["serializable"])["serializable"]
    assert result.verdict == "unknown" and "use --initial 5" in result.why
    known = replace(history, initial=(True, 5))
    assert check_consistency(known, "txn", ["serializable"])["serializable"].verdict == "ok"


def test_a_list_that_nobody_appended_to_is_empty() -> None:
    steps = (":r", "x", None), (":r", "x", ())
    operation = Operation(0, "a", 0, 1, "ok", "txn", None, steps[:1], steps[1:])
    assert_no_anomaly(History.of([operation], model="txn"))
