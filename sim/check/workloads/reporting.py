"""Describes the violations and errors that the checkers of histories find."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, NamedTuple

from splitbrain.sim.check.evidence import Evidence, format_trace_value
from splitbrain.sim.check.linearizable import ModelError
from splitbrain.sim.check.linearizable.strict_booleans import to_plain_value
from splitbrain.sim.check.result import Obligation, Result, Violated
from splitbrain.sim.history.operations import READS, Operation, stable_repr

_MAX_LISTED = 8
_MAX_WIDTH = 160


class Finding(NamedTuple):
    """A violation of ``rule`` that ``operations`` witness, before a check records it.

    The other fields are as in `Evidence.violate`.
    """

    rule: Obligation
    detail: str
    operations: tuple[Operation, ...]
    explanation: str
    time_us: int
    summary: str = ""
    roles: tuple[str, ...] = ()
    keys: tuple[Any, ...] = ()
    values: tuple[Any, ...] = ()

    @classmethod
    def of(cls, found: Violated) -> Finding:
        """Return the violation that another check of the history recorded."""
        assert found.obligation is not None
        witness = found.counterexample
        return cls(
            rule=found.obligation,
            detail=found.happened,
            operations=witness.operations,
            explanation=witness.explanation,
            time_us=witness.time_us,
            summary=witness.summary,
            roles=witness.roles,
            keys=witness.keys,
            values=witness.values,
        )

    @property
    def message(self) -> str:
        """The rule's title and the detail."""
        return self.rule.render(self.detail)

    def about(self, *values: Any, key: Any = None, roles: tuple[str, ...] = ()) -> Finding:
        """Name the values in dispute, their key, and the roles of the last operations."""
        # Align the roles with the last operations: pad them at the front, or drop the first ones.
        unnamed = ("",) * (len(self.operations) - len(roles))
        return self._replace(
            roles=(*unnamed, *roles[-len(self.operations) :]),
            keys=() if key is None else (key,),
            values=to_plain_value(values),
        )

    def about_lost(self, element: Any) -> Finding:
        """Name one element that the last operation lacks, and that the one before it showed."""
        text = format_trace_value(to_plain_value(element))
        verb = "returned" if self.operations[0].op in READS else "added"
        return self.about(element, roles=(f"{verb} {text}", f"lacks {text}"))

    def under(self, title: str, kind: str = "") -> Finding:
        """Present this violation as the reason for a broader one, which has the given title."""
        rule = self.rule._replace(title=title, kind=kind, anomaly=bool(kind))
        return self._replace(rule=rule, detail=self.message)

    def record(self, evidence: Evidence) -> Result:
        """Add the violation to ``evidence``, and return the verdict."""
        return evidence.violate(
            self.rule,
            self.detail,
            dict.fromkeys(operation.client for operation in self.operations),
            self.time_us,
            operations=self.operations,
            explanation=self.explanation,
            roles=self.roles,
            keys=self.keys,
            values=self.values,
            summary=self.summary,
        )


def define_anomaly(title: str, text: str = "", *, liveness: bool = False) -> Obligation:
    """Define a rule whose violations have ``title`` as their prefix and their failure kind."""
    name = title.replace(" ", "-")
    return Obligation(name, title=title, kind=title, text=text, liveness=liveness, anomaly=True)


def build_finding(rule: Obligation, detail: str, *operations: Operation) -> Finding:
    """Describe a violation with an explanation that lists ``operations``."""
    text = "\n  ".join([rule.render(detail), *map(_describe_operation, operations)])
    time_us = max(map(end_time_or_start, operations))
    return Finding(
        rule, detail, operations, explanation=text, time_us=time_us, summary=rule.render(detail)
    )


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
