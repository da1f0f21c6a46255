"""Classify failures by kind. Campaigns group runs by this kind, and shrinking preserves it."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any

from splitbrain.sim.check.result import Counterexample, Violated

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.cluster.node import RunError


HUNG = "hung"
"""Failure kind of a run that makes no progress or exceeds its time limit."""
_PROPERTY = re.compile(r"([^\W\d_][^\d:;()']{2,60}(?:\([^():;]{1,40}\))?): ")


def failure_kind(check: str, result: Violated) -> str:
    """Return the label by which a violation is grouped with similar failures.

    The label is the check's id, followed by the violated property if the check covers several, as
    in ``linearizable``, ``always: one_holder`` or ``replicated-log: election safety (§5.2)``.

    The property is the text before the first colon of the violation's message. That text may
    contain digits only in a parenthesized citation, so that labels never include node ids or times.
    """
    name, _, about = check.partition("[")
    if name in ("always", "eventually-always", "finally"):  # custom: distinguished by function
        return f"{name}: {about.rstrip(']').partition(':')[2]}"
    if result.obligation is not None:
        return f"{name}: {result.obligation.kind}" if result.obligation.kind else name
    prefix = _PROPERTY.match(result.why)
    if prefix is None or prefix[1].replace(" ", "-").lower() == name:
        return name
    return f"{name}: {prefix[1].strip()}"


def current_kind(kind: str) -> str:
    """Return a failure kind that a user gave, or that was stored, with its rule's current name."""
    from splitbrain.sim.check.replicated_log.rule_names import current_rule_name

    check, colon, rest = kind.partition(": ")
    rule, bracket, citation = rest.partition(" (")
    return f"{check}{colon}{current_rule_name(rule)}{bracket}{citation}"


class SeedsByKind(dict[str, tuple[int, ...]]):
    """Failing seeds by failure kind. A lookup may use the former name of a rule."""

    def __getitem__(self, kind: str) -> tuple[int, ...]:
        return super().__getitem__(current_kind(kind))

    def __contains__(self, kind: object) -> bool:
        return isinstance(kind, str) and super().__contains__(current_kind(kind))

    def get(self, kind: str, default: Any = None) -> Any:
        return super().get(current_kind(kind), default)


def error_kind(error: BaseException) -> str:
    """Return the label by which a run that raised an exception is grouped with similar failures.

    The label is `HUNG` for a hang. Otherwise it names the root cause, as in ``error: KeyError``.
    """
    from splitbrain._runtime.error_attribution import RunHung
    from splitbrain.sim.programs.external.program import ProgramError

    if isinstance(error, RunHung):
        return HUNG
    if isinstance(error, ProgramError):
        return f"error: ProgramError ({error.kind})"
    while error.__cause__ is not None:
        error = error.__cause__
    return f"error: {type(error).__name__}"


def error_as_violation(error: RunError, at_us: int) -> tuple[str, Violated]:
    """Convert an exception raised by a protocol into a (failure kind, violation) pair."""
    why = str(error.__cause__ or error)
    return error_kind(error), Violated(why, Counterexample((), at_us, (), why))


def failures(run: RunResult) -> list[tuple[str, Violated]]:
    """Return a run's violations as (failure kind, result) pairs, earliest first."""
    violated = [
        (name if run.error is not None else failure_kind(name, result), result)
        for name, result in run.checks
        if isinstance(result, Violated)
    ]
    return sorted(violated, key=lambda failure: failure[1].counterexample.time_us)
