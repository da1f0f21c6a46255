"""The model checker's results: statistics, per-property verdicts and counterexample paths."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, fields, is_dataclass
from enum import Enum
from typing import Any

from splitbrain._runtime.text import truncate
from splitbrain._user_warnings import warn_user
from splitbrain.protocols.canonical import encode, enum_name, to_json_data
from splitbrain.protocols.step import CancelTimer, Fire, Invoke, Observe, Reply, Send, SetTimer
from splitbrain.protocols.values import MAPS, Log, NodeId
from splitbrain.sim.check.evidence import CHECKS_HOLD, Evidence, combine_results
from splitbrain.sim.check.result import Obligation, Result
from splitbrain.sim.explore.hashing import collision_odds
from splitbrain.sim.explore.history_variables import executed_effects
from splitbrain.sim.explore.model import OmittedCheck
from splitbrain.sim.explore.steps import Step

Change = tuple[NodeId, str, Any, Any]
"""A state change: ``(node, field, old value, new value)``."""


@dataclass(frozen=True, slots=True)
class PathStep:
    """One numbered step of a counterexample path, with the fields that it changed."""

    number: int
    step: Step
    changes: tuple[Change, ...] = ()

    def __str__(self) -> str:
        lines = [f"{self.number:3}. {format_step(self.step)}"]
        lines += [
            f"       {node}.{name}: {_format_truncated(old)} → {_format_truncated(new)}"
            for node, name, old, new in self.changes
        ]
        lines += [f"       {text}" for text in map(_format_effect, executed_effects(self.step))]
        return "\n".join(lines)

    def to_json(self) -> dict[str, Any]:
        """Return the step as a JSON-serializable dict."""
        step = self.step
        return {
            "step": self.number,
            "kind": step.kind,
            "node": step.node,
            "told": format_step(step),
            "escaped": step.escaped,
            "choices": [to_json_data(choice) for choice in step.choices],
            "changes": [
                {"node": node, "field": name, "old": to_json_data(old), "new": to_json_data(new)}
                for node, name, old, new in self.changes
            ],
            "effects": [
                {"effect": type(effect).__name__, **_effect_fields(effect)}
                for effect in step.effects
            ],
        }


@dataclass(frozen=True, slots=True)
class Path:
    """A sequence of model-checker steps from an initial state.

    For an infinite execution, ``loop`` is the step at which the repeating cycle begins.

    For replay, ``start`` is the index of the initial state, and each item of ``moves`` is an index
    into the steps that are enabled at that point. ``tracks_calls`` is that of the searched `Model`,
    because it decides the calls' ids.
    """

    steps: tuple[PathStep, ...]
    loop: int | None = None
    start: int = 0
    moves: tuple[int, ...] = ()
    tracks_calls: bool = False

    def __str__(self) -> str:
        lines = [str(step) for step in self.steps]
        if self.loop is not None:
            lines.append(f"     back to step {self.loop + 1}, looping forever")
        return "\n".join(lines) or "  0. the initial state"


@dataclass(frozen=True, slots=True)
class CompletedBound:
    """A bound on timeouts per node within which every state was visited, and the verdict there."""

    timeouts: int
    states: int
    verdict: str


@dataclass(frozen=True, slots=True)
class Exploration:
    """The result of model checking: verdicts, counterexamples and search statistics.

    Attributes:
        generated: The number of transitions taken.
        unique: The number of distinct states.
        depth: The number of steps to the deepest state. In a breadth-first search, this is the
            length of the shortest path to that state.
        exhausted: Whether every state within the model's bounds was visited.
        results: The verdict for each property, by name.
        paths: The executions that the search found, by property name, as in
            ``ExploreResult.paths``.
        time_s: Wall-clock time.
        bytes_per_state: Measured memory retained per expanded state.
        timers_left: Whether the bound on timeouts may have prevented a timer from firing.
        completed: If the search was stopped while trying increasing bounds on timeouts, the largest
            bound that it had searched completely, with the verdict for that bound.
        interrupted: Whether Ctrl-C stopped the search.
        omitted: The scenario's checks that were not model-checked.
        handled: The number of transitions that handled a message, a timer or an operation.
        warnings: What weakens the verdict, such as a clock that is not modelled.
    """

    strategy: str
    generated: int
    unique: int
    depth: int
    exhausted: bool
    results: Mapping[str, Result]
    paths: Mapping[str, Path]
    bounds: Mapping[str, object]
    time_s: float = 0.0
    bytes_per_state: int = 0
    local_states: int = 0
    handler_runs: int = 0
    messages: int = 0
    workers: int = 1
    refused: int = 0
    why_not_exhausted: str = ""
    notes: tuple[str, ...] = ()
    facts: Mapping[str, Any] = field(default_factory=dict)
    timers_left: bool = True
    completed: CompletedBound | None = None
    interrupted: bool = False
    omitted: tuple[OmittedCheck, ...] = ()
    handled: int = 0
    warnings: tuple[str, ...] = ()

    @property
    def verdict(self) -> Result:
        """The combined verdict of all properties. Its ``skipped`` lists the omitted checks."""
        combined = combine_results(self.results.values())
        if self.results and not self.omitted:
            return combined
        evidence = Evidence()
        if not self.results:
            evidence.undecided(CHECKS_HOLD, "the model has no properties: nothing was checked")
        evidence.include(combined, CHECKS_HOLD)
        for name, why, required in self.omitted:
            evidence.skip(Obligation(name, "checks"), f"a simulation, because {why}")
            if required:
                evidence.undecided(Obligation(name, "checks"), f"{name}: {why}")
        names = ", ".join(dict.fromkeys(check.name for check in self.omitted))
        summary = f"{combined.why}; not checked: {names}"
        return evidence.verdict(summary, getattr(combined, "evidence", ()))

    def warn_if_pass_is_partial(self) -> None:
        """Warn if the verdict is a pass that has `warnings`, or omits some of the checks."""
        if self.verdict.verdict != "ok":
            return
        for text in self.warnings:
            warn_user(text)
        if self.omitted:
            reasons = "; ".join(f"{check.name} ({check.why})" for check in self.omitted)
            warn_user(
                f"the model checker did not check {reasons}. Simulate the scenario too, and pass "
                "checks=[...] with the other checks to silence this warning"
            )

    @property
    def states_per_s(self) -> float:
        """Unique states per second of wall-clock time."""
        return self.unique / self.time_s if self.time_s else 0.0

    @property
    def collision_odds(self) -> float:
        """The probability that two distinct states had the same 128-bit fingerprint."""
        return collision_odds(self.unique)

    def to_json(self) -> dict[str, Any]:
        """Return the result as a JSON-serializable dict, schema ``splitbrain.exploration/1``."""
        return {
            "schema": "splitbrain.exploration/1",
            "strategy": self.strategy,
            "verdict": self.verdict.verdict,
            "why": self.verdict.why,
            "bounds": dict(self.bounds),
            **self._fields_by_name(
                "generated", "unique", "depth", "exhausted", "why_not_exhausted"
            ),
            "properties": [
                {"property": name, **result.to_json(), "path": self._path_json(name)}
                for name, result in self.results.items()
            ],
            **self._fields_by_name("local_states", "messages", "refused", "collision_odds"),
            **self._fields_by_name("bytes_per_state", "workers"),
            "time_s": round(self.time_s, 3),
            "states_per_s": round(self.states_per_s),
            "notes": list(self.notes),
            "warnings": [{"message": text} for text in self.warnings],
            "omitted": [check._asdict() for check in self.omitted],
            **({"completed": asdict(self.completed)} if self.completed else {}),
            **self.facts,
        }

    def _fields_by_name(self, *names: str) -> dict[str, Any]:
        return {name: getattr(self, name) for name in names}

    def _repr_html_(self) -> str:
        """Render the verdicts and counterexample paths as HTML for notebooks."""
        from splitbrain.sim import notebook_html as html

        rows = [
            [name, html.format_verdict(result.verdict), result.why]
            for name, result in self.results.items()
        ]
        rows += [[check.name, "not checked", check.why] for check in self.omitted]
        seen = "every state" if self.exhausted else f"incomplete: {self.why_not_exhausted}"
        shown = html.render_table(("property", "verdict", "why"), rows)
        shown += html.render_key_value_table(
            {"states": f"{self.unique:,}", "depth": self.depth, "seen": seen}
        )
        for text in self.warnings:
            shown += html.render_preformatted(f"warning: {text}")
        for name, path in self.paths.items():
            shown += html.render_preformatted(f"{name}\n{path}")
        return shown

    def _path_json(self, name: str) -> list[dict[str, Any]] | None:
        path = self.paths.get(name)
        return None if path is None else [step.to_json() for step in path.steps]


def format_step(step: Step) -> str:
    """Describe a model-checker step in one line."""
    text = _format_event(step)
    if step.choices:
        text += f", choosing {', '.join(map(_format_truncated, step.choices))}"
    if step.escaped is not None and step.kind != "crash":
        text += f"; the node crashes mid-step after sending {step.escaped} of its messages"
    if step.lost:
        text += f"; its disk loses {step.lost} writes"
    return text


def _format_event(step: Step) -> str:
    if step.envelope is not None:
        verb = _VERBS[step.kind]
        src, dst, message = step.envelope
        return f"{verb} {src} → {dst}: {_format_truncated(message)}"
    if isinstance(step.event, Fire):
        return f"timeout at {step.node}: {_format_truncated(step.event.timer)}"
    if isinstance(step.event, Invoke):
        return f"call {step.event.id} at {step.node}: {_format_truncated(step.event.operation)}"
    if step.kind == "partition":
        return f"partition: {', '.join(step.side)} | the others"
    return f"{step.kind} {step.node}".strip()


_VERBS = {
    "deliver": "deliver",
    "duplicate": "duplicate",
    "drop": "drop",
    "lose": "lose (destination down or partitioned)",
}


def _format_effect(effect: Any) -> str:
    if isinstance(effect, Send):
        return f"sends to {effect.dst}: {_format_truncated(effect.message)}"
    if isinstance(effect, SetTimer):
        return f"sets {_format_truncated(effect.timer)}"
    if isinstance(effect, CancelTimer):
        return f"cancels {_format_truncated(effect.timer)}"
    if isinstance(effect, Reply):
        value = _format_truncated(effect.outcome.value)
        return f"replies to call {effect.id}: {effect.outcome.kind} {value}"
    assert isinstance(effect, Observe)
    return f"observes {_format_truncated(effect.observation)}"


def _effect_fields(effect: Any) -> dict[str, Any]:
    return {name: to_json_data(getattr(effect, name)) for name in type(effect).__dataclass_fields__}


def _format_truncated(value: Any, max_length: int = 160) -> str:
    return truncate(format_value(value), max_length)


def format_value(value: Any) -> str:
    """Format a value compactly and independently of PYTHONHASHSEED."""
    if isinstance(value, Enum):
        return enum_name(value).lower()
    if type(value) is tuple:
        inside = ", ".join(map(format_value, value))
        return f"({inside},)" if len(value) == 1 else f"({inside})"
    if isinstance(value, frozenset):
        return "{" + ", ".join(map(format_value, sorted(value, key=encode))) + "}"
    if isinstance(value, MAPS):
        entries = (f"{format_value(key)}: {format_value(item)}" for key, item in value.items())
        return "{" + ", ".join(entries) + "}"
    if isinstance(value, Log):
        return "[" + ", ".join(map(format_value, value)) + "]"
    if is_dataclass(value) and not isinstance(value, type):
        names = [declared.name for declared in fields(value)]
        parts = (f"{name}={format_value(getattr(value, name))}" for name in names)
        return f"{type(value).__name__}({', '.join(parts)})"
    return repr(value)
