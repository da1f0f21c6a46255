"""Describes the violations and errors that the checkers of histories find."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, NamedTuple

from splitbrain.sim.check.evidence import Evidence
from splitbrain.sim.check.linearizable import ModelError
from splitbrain.sim.check.result import Obligation, Result, Violated
from splitbrain.sim.history.operations import Operation, stable_repr

_MAX_LISTED = 8
_MAX_WIDTH = 160


class Finding(NamedTuple):
    """A violation of ``rule`` that ``operations`` witness, before a check records it."""

    rule: Obligation
    detail: str
    operations: tuple[Operation, ...]
    explanation: str
    time_us: int

    @classmethod
    def of(cls, found: Violated) -> Finding:
        """Return the violation that another check of the history recorded."""
        assert found.obligation is not None
        shown = found.counterexample
        return cls(
            found.obligation, found.happened, shown.operations, shown.explanation, shown.time_us
        )

    @property
    def message(self) -> str:
        """The rule's title and the detail."""
        return self.rule.render(self.detail)

    def under(self, title: str, kind: str = "") -> Finding:
        """Present this violation as the reason for a broader one, which has the given title."""
        return self._replace(rule=self.rule._replace(title=title, kind=kind), detail=self.message)

    def record(self, evidence: Evidence) -> Result:
        """Add the violation to ``evidence``, and return the verdict."""
        return evidence.violate(
            self.rule,
            self.detail,
            dict.fromkeys(o.client for o in self.operations),
            self.time_us,
            operations=self.operations,
            explanation=self.explanation,
        )


def define_anomaly(title: str, *, liveness: bool = False) -> Obligation:
    """Define a rule whose violations have ``title`` as their prefix and their failure kind."""
    name = title.replace(" ", "-")
    return Obligation(name, title=title, kind=title, liveness=liveness)


def build_finding(rule: Obligation, detail: str, *operations: Operation) -> Finding:
    """Describe a violation with an explanation that lists ``operations``."""
    text = "\n  ".join([rule.render(detail), *map(_describe_operation, operations)])
    return Finding(rule, detail, operations, text, max(map(end_time_or_start, operations)))


def invalid_operation_error(operation: Operation, expected: str) -> ModelError:
    """Build the error for an operation that does not fit the workload."""
    return ModelError(f"expected {expected}, got {_describe_operation(operation)}")


def format_elements(elements: Iterable[Any]) -> str:
    """Format the first few elements in a deterministic order."""
    texts = sorted(map(stable_repr, elements), key=lambda text: (len(text), text))
    more = len(texts) - _MAX_LISTED
    return ", ".join(texts[:_MAX_LISTED]) + (f" and {more:,} more" if more > 0 else "")


def end_time_or_start(operation: Operation) -> int:
    """Return when the operation completed, or its start if it never did."""
    return operation.start if operation.end is None else operation.end


def _describe_operation(operation: Operation) -> str:
    text = str(operation)
    text = text if len(text) <= _MAX_WIDTH else f"{text[:_MAX_WIDTH]}..."
    return f"{text} (line {operation.line})" if operation.line else text
