"""The three results of a checker: ``Ok``, ``Violated`` and ``Unknown``.

A checker never returns a bool, because passing differs from being inconclusive. A run that ended
too early, an exhausted budget or a fault that had no effect gives ``Unknown``, never a pass.
``Violated`` always carries a counterexample with the nodes, time and reason.

Results are frozen, hashable, picklable (campaign workers return them) and convertible to JSON.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, ClassVar, Literal, NamedTuple, NoReturn, TypeAlias

if TYPE_CHECKING:
    from splitbrain.sim.history.operations import Operation

Verdict: TypeAlias = Literal["ok", "violated", "unknown"]
Facts: TypeAlias = Mapping[str, object] | tuple[tuple[str, object], ...]

_MAX_LISTED_REASONS = 3  # reasons that ``combine_results`` quotes in its message
_MAX_EVIDENCE_REASONS = 20  # distinct reasons that it keeps as evidence


class Skipped(NamedTuple):
    """An invariant that a check could not evaluate, and what the check ``needs`` to evaluate it."""

    invariant: str
    needs: str


class _ResultBase:
    """Base class of :class:`Ok`, :class:`Violated` and :class:`Unknown`."""

    __slots__ = ()
    verdict: ClassVar[Verdict]

    def __bool__(self) -> NoReturn:
        """Raise TypeError, because a bool would conflate Unknown with passing or failing."""
        raise TypeError(
            "a check result is three-valued and has no truth value (this one is "
            f"{self.verdict!r}); "
            "compare .verdict with 'ok', 'violated' or 'unknown', or use isinstance"
        )

    def _repr_html_(self) -> str:
        """Render the result as HTML for notebooks."""
        from splitbrain.sim import notebook_html as html

        shown = getattr(self, "counterexample", None)
        more = "" if shown is None else shown._repr_html_()
        why = str(getattr(self, "why", ""))
        return (
            html.render_key_value_table({"verdict": html.format_verdict(self.verdict), "why": why})
            + more
        )


@dataclass(frozen=True, slots=True)
class Counterexample:
    """The location and explanation of a violation.

    Attributes:
        nodes: The nodes involved.
        time_us: The simulated time.
        event_ids: The trace events that show it; empty if the checked data had none.
        explanation: A one-sentence description.
        operations: The client operations that show it, if a history was checked.
    """

    nodes: tuple[str, ...]
    time_us: int
    event_ids: tuple[int, ...] = ()
    explanation: str = ""
    operations: tuple[Operation, ...] = field(default=(), repr=False, compare=False)

    def to_json(self) -> dict[str, object]:
        """Return the counterexample as a JSON-serializable dict."""
        return {
            "nodes": list(self.nodes),
            "time_us": self.time_us,
            "event_ids": list(self.event_ids),
            "explanation": self.explanation,
        }

    def _repr_html_(self) -> str:
        """Render the counterexample as HTML for notebooks."""
        from splitbrain.sim import notebook_html as html
        from splitbrain.sim.units import format_duration

        return html.render_key_value_table(
            {
                "time": format_duration(self.time_us),
                "nodes": ", ".join(self.nodes),
                "events": ", ".join(f"#{number}" for number in self.event_ids),
                "what": self.explanation,
            }
        )


@dataclass(frozen=True, slots=True)
class Ok(_ResultBase):
    """The property held, and the check was not vacuous.

    ``evidence`` records how much was checked, as named facts (a mapping or pairs, stored as pairs
    in the order given). Values may be str, int, float, bool, None, and lists or tuples of those;
    anything else raises TypeError. ``skipped`` lists the invariants that were not evaluated, each
    with the fields ``invariant`` and ``needs``.
    """

    verdict: ClassVar[Verdict] = "ok"
    why: str
    evidence: Facts = ()
    skipped: tuple[Skipped, ...] = field(default=(), repr=False, kw_only=True)

    def __post_init__(self) -> None:
        object.__setattr__(self, "evidence", _freeze_facts(self.evidence))

    def facts(self) -> dict[str, object]:
        """Return the named values that support this verdict, such as counts, as a new dict."""
        return dict(self.evidence)

    def to_json(self) -> dict[str, object]:
        """Return the result as a JSON-serializable dict."""
        facts = {name: _tuples_to_lists(value) for name, value in dict(self.evidence).items()}
        return {
            "verdict": self.verdict,
            "why": self.why,
            "evidence": facts,
            **_skipped_checks_to_json(self),
        }


@dataclass(frozen=True, slots=True)
class Violated(_ResultBase):
    """The property was violated; ``counterexample`` shows where."""

    verdict: ClassVar[Verdict] = "violated"
    why: str
    counterexample: Counterexample
    skipped: tuple[Skipped, ...] = field(default=(), repr=False, kw_only=True)

    def to_json(self) -> dict[str, object]:
        """Return the result as a JSON-serializable dict."""
        shown = self.counterexample.to_json()
        return {
            "verdict": self.verdict,
            "why": self.why,
            "counterexample": shown,
            **_skipped_checks_to_json(self),
        }


@dataclass(frozen=True, slots=True)
class Unknown(_ResultBase):
    """The check was inconclusive, for the reason in ``why``. This never counts as a pass."""

    verdict: ClassVar[Verdict] = "unknown"
    why: str
    skipped: tuple[Skipped, ...] = field(default=(), repr=False, kw_only=True)

    def to_json(self) -> dict[str, object]:
        """Return the result as a JSON-serializable dict."""
        return {"verdict": self.verdict, "why": self.why, **_skipped_checks_to_json(self)}


Result: TypeAlias = Ok | Violated | Unknown


def build_violation(
    why: str, nodes: tuple[str, ...], time_us: int, events: Iterable[int] = ()
) -> Violated:
    """Build a ``Violated`` result whose counterexample has the given message as its explanation.

    Negative event ids, which mean that no trace event was recorded, are omitted.
    """
    ids = tuple(event for event in events if event >= 0)
    return Violated(why, Counterexample(nodes, time_us, ids, why))


def combine_results(results: Iterable[Result]) -> Result:
    """Combine several check results into one: Violated overrides Unknown, which overrides Ok.

    If there are several violations, the earliest in simulated time is kept, with ties going to the
    first one given. A single result is returned unchanged, and an empty input gives ``Unknown``.
    """
    given = list(results)
    if not given:
        return Unknown("nothing was checked")
    if len(given) == 1:
        return given[0]
    violations = [r for r in given if isinstance(r, Violated)]
    if violations:
        first = min(violations, key=lambda r: r.counterexample.time_us)
        reason = re.sub(r"^\d+ of \d+ checks violated; earliest: ", "", first.why)
        why = f"{len(violations)} of {len(given)} checks violated; earliest: {reason}"
        return Violated(why, first.counterexample)
    unknown = [r.why for r in given if isinstance(r, Unknown)]
    if unknown:
        whys = list(dict.fromkeys(unknown))
        return Unknown(f"{len(unknown)} of {len(given)} checks unknown: {_join_reasons(whys)}")
    whys = list(dict.fromkeys(r.why for r in given))
    return Ok(
        f"all {len(given)} checks hold",
        {"checks": len(given), "whys": whys[:_MAX_EVIDENCE_REASONS]},
    )


def _skipped_checks_to_json(result: Result) -> dict[str, object]:
    return {"skipped": [one._asdict() for one in result.skipped]} if result.skipped else {}


def _join_reasons(reasons: list[str]) -> str:
    more = len(reasons) - _MAX_LISTED_REASONS
    return "; ".join(reasons[:_MAX_LISTED_REASONS]) + (f"; and {more} more" if more > 0 else "")


def _freeze_facts(facts: Facts) -> tuple[tuple[str, object], ...]:
    pairs = facts.items() if isinstance(facts, Mapping) else facts
    return tuple((name, _freeze_fact_value(name, value)) for name, value in pairs)


def _freeze_fact_value(name: str, value: object) -> object:
    if value is None or isinstance(value, (str, int, float)):
        return value
    if isinstance(value, (list, tuple)):
        return tuple(_freeze_fact_value(name, item) for item in value)
    raise TypeError(
        f"evidence {name!r} is a {type(value).__name__}; allowed are str, int, float, bool, None "
        "and lists or tuples of them (give a nested mapping as several named facts)"
    )


def _tuples_to_lists(value: object) -> object:
    return [_tuples_to_lists(item) for item in value] if isinstance(value, tuple) else value
