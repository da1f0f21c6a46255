"""Summarize a violation in three sentences: the property, what happened, and the last fault."""

from __future__ import annotations

import inspect
import re
import textwrap
from collections.abc import Iterator
from contextlib import suppress
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.report.client_operations import format_request, format_short
from splitbrain.report.number_format import format_timestamp, in_seconds
from splitbrain.report.preceding_faults import faults_before
from splitbrain.report.timeline import unchanged_since
from splitbrain.scenarios.checks.registry import CHECKS, CUSTOM_INVARIANT, RAFT_CLAUSE
from splitbrain.scenarios.process.class_loading import without_user_imports
from splitbrain.sim.check.result import Violated
from splitbrain.sim.validation import FieldError

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.linearizable import Failure

_WIDTH, _LINES = 98, 8
_PUT_RESULT = re.compile(r"(put\([^()]*\)) → None")
CHECK_PROPERTIES = {
    **{check.id: check.text for check in CHECKS.values()},
    "runs-unchanged": "a node behaves identically when its recorded inputs are replayed",
}
"""The property that each check verifies, including the replay check that real runs add."""


def summarize_violation(run: RunResult) -> Iterator[str]:
    """Yield a short summary of the run's earliest violation, if it has one."""
    if run.error is not None or (first := earliest_violation(run)) is None:
        return
    name, found, since_us = first
    monitor, rule = run.attached.get(name), found.obligation
    if rule is not None and rule.text:
        expected, happened = rule.text, found.happened
    else:
        expected, happened = _describe_property(name, monitor), found.message
    happened = _wrong_result(getattr(monitor, "failure", None)) or happened
    explanation = found.counterexample.explanation
    if found.counterexample.operations and happened == found.message and "\n" not in explanation:
        happened = _PUT_RESULT.sub(r"\1", explanation)  # more detailed than the verdict
    if name.endswith(("accuracy", "completeness", "perfect")):  # elsewhere "1m" may be user data
        happened = in_seconds(happened)
    when = f"at {format_timestamp(_at(found))}"
    if name.startswith("eventually-always"):
        when = f"from {format_timestamp(_at(found))} on"
    elif since_us is not None:
        happened += f"; unchanged since {format_timestamp(since_us)}"
    yield ""
    for sentence in (
        f"Property: {expected}.",
        f"Violated {when}: {happened.rstrip('.')}.",
        *faults_before(run, first.at_us),
    ):
        yield from textwrap.wrap(
            sentence, _WIDTH, subsequent_indent="  ", max_lines=_LINES, placeholder=" …"
        )


class FirstViolation(NamedTuple):
    """The earliest violation in a run.

    ``since_us`` is when the violating state arose, if the check only noticed it later.
    """

    check: str
    found: Violated
    since_us: int | None

    @property
    def at_us(self) -> int:
        """The time (µs) at which the violating state arose."""
        return _at(self.found) if self.since_us is None else self.since_us


def earliest_violation(run: RunResult) -> FirstViolation | None:
    """Return the run's earliest violation, which the report explains in detail, or None."""
    violated = [
        FirstViolation(name, found, unchanged_since(run, name, found))
        for name, found in run.checks
        if isinstance(found, Violated)
    ]
    return min(violated, key=lambda one: one.at_us, default=None)


def _at(found: Violated) -> int:
    return found.counterexample.time_us


def _is_users_check(name: str) -> bool:
    with suppress(FieldError), without_user_imports():
        return CHECKS.find(name).id == name
    return False


def _describe_property(name: str, monitor: Any) -> str:
    check, _, about = name.partition("[")
    text = CHECK_PROPERTIES.get(check, check)
    if check not in CHECK_PROPERTIES and _is_users_check(check):
        text = CHECKS[check].text
    if not hasattr(monitor, "states"):
        text = text.removesuffix(RAFT_CLAUSE)
    function = about.rstrip("]").rpartition(":")[2].replace("_", " ")
    return text.replace(CUSTOM_INVARIANT, _invariant_summary(monitor) or function)


def _invariant_summary(monitor: Any) -> str:
    """Return the first sentence of a custom invariant's docstring in quotes, or an empty string."""
    predicate = getattr(monitor, "predicate", None)
    words = inspect.getdoc(predicate) or "" if inspect.isfunction(predicate) else ""
    first = " ".join(words.partition("\n\n")[0].split())
    return f'"{re.split(r"[.;] |[.]$", first)[0]}"' if first else ""


def _wrong_result(failure: Failure | None) -> str:
    """Describe an operation's actual and expected results; return "" if they are not known."""
    if failure is None or failure.operation.kind != "ok" or not failure.possible:
        return ""
    operation, valid = failure.operation, " or ".join(map(format_short, failure.possible[:2]))
    call = f"{operation.op}({'' if operation.key is None else operation.key})"
    if operation.op == "transact":
        call = f"transaction ({format_request(operation)})"
    return (
        f"{operation.client}'s {call} returned {format_short(operation.result)}; expected {valid}"
    )
