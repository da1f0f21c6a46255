"""Says how a run's operations failed, for the reason of an inconclusive verdict."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.protocols.clients.messages import SESSION_EXPIRED, TRY_AGAIN
from splitbrain.protocols.clients.session_client import TIMEOUT
from splitbrain.sim.check.evidence import format_trace_value
from splitbrain.sim.check.result import Result, Unknown

if TYPE_CHECKING:
    from splitbrain.sim.cluster import OperationRecord

_MAX_REASONS = 3


def has_succeeded(record: OperationRecord) -> bool:
    """Return whether an operation ended with ``ok``."""
    return record.outcome is not None and record.outcome.kind == "ok"


def is_refused(record: OperationRecord) -> bool:
    """Return whether an operation failed for a reason of its own, such as "sold out".

    A client that gives up reports a timeout, or the last reason that a server gave for a retry.
    The outcome's kind does not tell: a refused write is ``info`` if a duplicate may still arrive.
    """
    if record.outcome is None or has_succeeded(record):
        return False
    return record.outcome.value not in (TIMEOUT, SESSION_EXPIRED, *TRY_AGAIN)


def describe_failures(
    records: Iterable[OperationRecord], error_texts: Mapping[int, str] | None = None
) -> str:
    """Count operations by their most frequent reasons, as in ``3 × ConnectionRefusedError``.

    A reason is followed by the latest of its ``error_texts``, which are by operation id.
    """
    reasons = [(_reason(record), (error_texts or {}).get(record.id)) for record in records]
    quotes = {reason: f" ({text:.120})" for reason, text in reasons if text}
    counts = Counter(reason for reason, _ in reasons).most_common()
    listed = ", ".join(
        f"{count:,} × {reason}{quotes.get(reason, '')}" for reason, count in counts[:_MAX_REASONS]
    )
    others = sum(count for _, count in counts[_MAX_REASONS:])
    return f"{listed} and {others:,} more" if others else listed


def with_failures(result: Result, history: Sequence[OperationRecord]) -> Result:
    """Add the outcomes to a result that lacks activity, if no operation succeeded."""
    is_vacuous = isinstance(result, Unknown) and result.vacuous
    if not (is_vacuous and history) or any(map(has_succeeded, history)):
        return result
    lacking = "" if result.rule == "completed-operations" else f"{result.why}; "
    return replace(result, why=f"{lacking}no operation succeeded: {describe_failures(history)}")


def _reason(record: OperationRecord) -> str:
    if record.outcome is None:
        return "no answer"
    reason = record.outcome.value or record.outcome.kind
    return f"{reason if isinstance(reason, str) else format_trace_value(reason):.80}"
