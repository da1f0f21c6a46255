"""Availability metrics (outcomes, latencies, outages) on synthetic operations."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.protocols.client import Outcome, fail, info, ok
from splitbrain.sim.check.availability import (
    ClientOperation,
    Gap,
    find_outages,
    gaps_between_successes,
    latency_percentiles,
    summarize_operations,
    to_client_operations,
)


def op(
    start: int, end: int | None, kind: Any = "ok", name: str = "put", reason: str = ""
) -> ClientOperation:
    return ClientOperation("c1", name, start, end, kind, reason)


def steady(first: int, last: int, step: int = 10, took: int = 5) -> list[ClientOperation]:
    return [op(at, at + took) for at in range(first, last, step)]


# -- outcomes and latencies ----------------------------------------------------------------------


@dataclass
class Put:
    key: str


@dataclass
class Record:
    node: str
    call: object
    invoked_us: int
    completed_us: int | None = None
    outcome: Outcome | None = None


def test_records_convert_to_client_operations() -> None:
    records = [
        Record("c1", Put("x"), 1, 5, ok(3)),
        Record("c1", Put("x"), 6, 9, fail("timeout")),
        Record("c2", Put("x"), 7, 9, info("crashed")),
        Record("c3", Put("x"), 8),
    ]
    assert to_client_operations(
        records, [(4, "c3", "crash"), (20, "c3", "crash"), (30, "c3", "crash")]
    ) == [
        ClientOperation("c1", "put", 1, 5, "ok"),
        ClientOperation("c1", "put", 6, 9, "fail", "timeout"),
        ClientOperation("c2", "put", 7, 9, "info", "crashed"),
        ClientOperation("c3", "put", 8, None, "open", "", 20),  # the first crash after the call
    ]


def test_outcomes_are_counted_by_kind_of_operation_and_reason() -> None:
    found = summarize_operations(
        [
            op(0, 4, name="get"),
            op(0, 8),
            op(0, 9, "info", reason="timeout"),
            op(0, 9, "info", reason="timeout"),
            op(0, 9, "fail", "get", "not leader"),
            op(0, None, "open"),
        ]
    )
    assert [found[kind] for kind in ("ok", "fail", "info", "open")] == [2, 1, 2, 1]
    assert found["reasons"] == {"fail": {"not leader": 1}, "info": {"timeout": 2}}
    assert list(found["by_operation"]) == ["get", "put"]
    put = found["by_operation"]["put"]
    assert [put[kind] for kind in ("ok", "fail", "info", "open")] == [1, 0, 2, 1]
    assert put["reasons"] == {"fail": {}, "info": {"timeout": 2}}
    assert put["latency_us"]["max"] == 8


def test_latencies_cover_successful_operations_only() -> None:
    many = [op(0, took) for took in range(1, 1002)] + [op(0, 9_999, "fail")]
    # 1 to 1001: rank (n - 1) * p = 1000 * p, so the value is 1 + 1000 * p.
    expected = {"p50": 501, "p90": 901, "p99": 991, "p999": 1000, "max": 1001}
    assert latency_percentiles(many) == pytest.approx(expected)


def test_percentile_with_too_few_samples_is_none() -> None:
    expected = {"p50": 1.5, "p90": None, "p99": None, "p999": None, "max": 2}
    assert latency_percentiles([op(0, 1), op(0, 2)]) == expected
    assert latency_percentiles([op(0, 1)] * 99)["p90"] == 1
    assert latency_percentiles([op(0, 1)] * 99)["p99"] is None
    assert latency_percentiles([]) == dict.fromkeys(expected)


# -- gaps ----------------------------------------------------------------------------------------


def test_gap_starts_at_the_last_success_if_an_operation_is_pending() -> None:
    assert gaps_between_successes([op(0, 10), op(5, 30)], 100) == [Gap(0, 10, 2), Gap(10, 30, 1)]


def test_gap_starts_at_the_next_invocation_if_clients_are_idle() -> None:
    assert gaps_between_successes([op(0, 10), op(25, 30)], 100) == [Gap(0, 10, 1), Gap(25, 30, 1)]


def test_failed_operation_does_not_end_a_gap() -> None:
    found = gaps_between_successes(
        [op(0, 10), op(12, 15, "fail"), op(20, 22, "info"), op(25, 30)], 100
    )
    assert found[-1] == Gap(12, 30, 3)


def test_last_gap_ends_with_the_last_operation() -> None:
    assert gaps_between_successes([op(0, 10), op(12, 15, "fail")], 100)[-1] == Gap(12, 15, 1)
    assert gaps_between_successes([op(0, 10), op(12, None, "open")], 100)[-1] == Gap(12, 100, 1)
    crashed = op(12, None, "open")._replace(crash_us=40)
    assert gaps_between_successes([op(0, 10), crashed], 100)[-1] == Gap(12, 40, 1)


def test_without_operations_there_are_no_gaps() -> None:
    assert gaps_between_successes([], 100) == []
    assert find_outages([], 100).to_json() == {
        "total_us": 0,
        "share": 0.0,
        "threshold_us": 0,
        "longest_gap_us": 0,
        "idle_us": 0,
        "windows": [],
    }


def test_an_outage_is_longer_than_ten_usual_latencies() -> None:
    served = [*steady(0, 500), op(501, 800), *steady(810, 1000)]
    found = find_outages(served, 1000)
    # Latencies are 5, so 50 is the most; the last ok before the outage ends at 495, and nobody
    # waits until 501.
    assert found.threshold_us == 50
    assert found.windows == (Gap(501, 800, 1),)
    reported = found.to_json()
    assert (reported["total_us"], reported["longest_gap_us"]) == (299, 299)
    assert reported["share"] == pytest.approx(299 / 995)  # asked from 0 to 995
    assert reported["windows"] == [{"from_us": 501, "to_us": 800, "waiting": 1}]


def test_gap_at_the_threshold_is_not_an_outage() -> None:
    assert find_outages([*steady(0, 500), op(501, 551)], 1000).windows == ()
    assert find_outages([*steady(0, 500), op(501, 552)], 1000).windows == (Gap(501, 552, 1),)


def test_slowest_operation_type_sets_the_threshold() -> None:
    slow = [op(at, at + 40, name="scan") for at in range(0, 500, 50)]
    served = [*steady(0, 500), *slow, op(501, 800)]
    assert find_outages(served, 1000).threshold_us == 400
    rare = [*steady(0, 500), *slow[:9], op(501, 800)]  # nine are too few to count
    assert find_outages(rare, 1000).threshold_us == 50


def test_the_only_operation_of_its_type_does_not_hide_the_outage_that_it_waited_for() -> None:
    served = [*steady(0, 50), op(50, 2050, name="cas"), *steady(2060, 2090)]
    found = find_outages(served, 3000, first_fault_us=0)
    assert (found.threshold_us, found.windows) == (50, (Gap(50, 2050, 1),))


def test_two_outages_do_not_hide_each_other() -> None:
    served = [*steady(0, 50), op(50, 2050, name="cas"), op(2100, 3600, name="append")]
    assert find_outages(served, 4000).windows == (Gap(50, 2050, 1), Gap(2100, 3600, 1))


def test_a_majority_of_waiting_operations_does_not_hide_their_outage() -> None:
    backlog = [op(100 + 10 * number, 2000 + number) for number in range(100)]
    found = find_outages([*steady(0, 50), *backlog], 3000, first_fault_us=0)
    assert found.windows == (Gap(100, 2000, 100),)


def test_concurrent_operations_that_succeed_together_are_no_outage() -> None:
    bursts = [op(at, at + 200 + client) for at in (0, 500) for client in range(3)]
    assert find_outages(bursts, 1000).windows == ()


def test_run_without_a_success_is_entirely_unavailable() -> None:
    found = find_outages([op(10, 20, "fail"), op(30, 60, "info")], 100)
    assert found.windows == (Gap(10, 60, 2),)
    assert found.to_json()["share"] == 1.0


def test_gap_after_the_last_invocation_is_not_an_outage() -> None:
    served = [*steady(0, 500), op(490, 900)]
    assert gaps_between_successes(served, 1000)[-1] == Gap(495, 900, 1)
    assert find_outages(served, 1000).windows == ()
    stuck = [*served, op(496, 910)]
    assert find_outages(stuck, 1000).windows == (Gap(495, 900, 2),)


@st.composite
def operations(draw: st.DrawFn) -> ClientOperation:
    start = draw(st.integers(0, 60))
    took = draw(st.integers(0, 30))
    kind = draw(st.sampled_from(["ok", "ok", "fail", "info", "open"]))
    return op(start, None if kind == "open" else start + took, kind)


@pytest.mark.slow
@given(st.lists(operations(), max_size=12))
def test_gaps_match_their_definition(drawn: list[ClientOperation]) -> None:
    found = gaps_between_successes(drawn, 100)
    oks = {one.completed_us for one in drawn if one.kind == "ok"}
    last = max((one.end_us(100) for one in drawn), default=0)
    covered = {t for gap in found for t in range(gap.from_us, gap.to_us)}
    for t in range(100):  # the moment from t to t + 1
        since = max((at for at in oks if at is not None and at <= t), default=-1)
        begun = any(o.invoked_us <= t and (o.end_us(100) > since) for o in drawn) or any(
            since < o.invoked_us <= t for o in drawn
        )
        assert (t in covered) == (begun and t < last), t
    assert all(gap.waiting > 0 for gap in found)
