"""The progress check on timely, late, missing and failed responses."""

from __future__ import annotations

from dataclasses import dataclass
from types import SimpleNamespace
from typing import Any, cast

import pytest

from splitbrain.protocols.client import Outcome, fail, info, ok
from splitbrain.protocols.values import SECOND
from splitbrain.sim.check.liveness import check_bounded_progress
from splitbrain.sim.check.result import Result, Violated
from splitbrain.sim.check.step_watchers import add_after_step_callback

END = 20 * SECOND


@dataclass
class Record:
    """An operation of c1, times in seconds."""

    begun: float
    done: float | None = None
    outcome: Outcome | None = None
    node: str = "c1"
    call: str = "Get('x')"

    @property
    def invoked_us(self) -> int:
        return int(self.begun * SECOND)

    @property
    def completed_us(self) -> int | None:
        return None if self.done is None else int(self.done * SECOND)


def check_progress(*records: Record, stable: int = 10, bound: int = 3) -> Result:
    given = cast(Any, records)
    return check_bounded_progress(
        given, stable_us=stable * SECOND, bound_us=bound * SECOND, end_us=END
    )


def test_timely_operations_pass() -> None:
    found = check_progress(Record(10, 11, ok()), Record(12, 15, ok()))
    assert found.verdict == "ok"
    assert dict(found.evidence) == {"operations": 2, "slowest_us": 3 * SECOND}  # type: ignore[union-attr]


@pytest.mark.parametrize(
    ("record", "says"),
    [
        (Record(11, 14.5, ok()), "at 11s did not complete within 3s"),
        (Record(11), "did not complete within 3s"),
        (Record(11, 12, fail("no-quorum")), r"completed with fail \(no-quorum\)"),
        (Record(11, 12, info("timeout")), r"completed with info \(timeout\)"),
        (Record(17), "did not complete"),  # the run ends just when its bound does
        (Record(19, 19.5, fail("no")), "completed with fail"),  # late, but it is done
    ],
)
def test_late_or_failed_operation_is_a_violation(record: Record, says: str) -> None:
    found = check_progress(Record(10, 11, ok()), record)
    assert isinstance(found, Violated)
    assert found.counterexample.nodes == ("c1",)
    with pytest.raises(AssertionError, match=says):
        raise AssertionError(found.why)


@pytest.mark.parametrize(
    "record",
    [
        Record(9.9, 12, fail("not-leader")),  # begun while a fault was in force
        Record(17.5),  # begun so late that its bound is not over
    ],
)
def test_operations_outside_the_checked_window_are_skipped(record: Record) -> None:
    assert check_progress(record).verdict == "unknown"
    assert check_progress(record, Record(10, 11, ok())).verdict == "ok"


def test_the_earliest_failure_is_reported_when_it_happens() -> None:
    stuck, refused = Record(11), Record(12, 12.5, fail("no"), node="c2")
    for records, expected in [([stuck], ("c1", 14)), ([stuck, refused], ("c2", 12.5))]:
        shown = check_progress(*records).counterexample
        assert (*shown.nodes, shown.time_us / SECOND) == expected


def test_empty_history_is_unknown() -> None:
    assert check_progress().verdict == "unknown"


def test_several_watchers_can_share_a_node() -> None:
    node, reported = SimpleNamespace(watch=None), []
    for name in ("a", "b", "c"):
        add_after_step_callback(cast(Any, node), lambda _, name=name: reported.append(name))  # type: ignore[misc]
    node.watch(node)
    assert reported == ["a", "b", "c"]
