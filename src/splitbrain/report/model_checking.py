"""Text report of a model-checking run: verdicts, counterexamples and search statistics."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from splitbrain._runtime import shell
from splitbrain._runtime.text import pluralize
from splitbrain.protocols.values import MS
from splitbrain.report.explanation.explainer import explain
from splitbrain.report.explanation.narrative.brief import wrapped
from splitbrain.report.many_runs import labelled_lines
from splitbrain.report.run_summary import VERDICT_LABELS
from splitbrain.report.table import coloured, columns
from splitbrain.scenarios.model import SCRIPT
from splitbrain.sim.check.result import without_title
from splitbrain.sim.faults.moves import MOVE_US, parse_script

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.explore.result import Exploration, Path


def brief_exploration(
    found: Exploration, left_out: Sequence[str], run: RunResult | None, folder: str
) -> Iterator[str]:
    """Yield the short report, in the form of a run's. The arguments are those of `exploration`."""
    verdict = found.verdict
    names = {
        kind: [name for name, result in found.results.items() if result.verdict == kind]
        for kind in VERDICT_LABELS
    }
    explanation = None if run is None else explain(run)
    explained = None
    if explanation is not None:  # the run replays the first path to a violation
        explained = next(name for name in found.paths if name in names["violated"])
        yield from labelled_lines("violated", f"{explanation.check}: {explanation.property}")
        yield from explanation.brief_lines(faults=False)
        # A run's checks have more rules than the model's, and may fail before the path's last step.
        if run is not None and explanation.time_us < _last_step_us(run, found.paths[explained]):
            yield from wrapped(f"also violated: {explained}: {_reason(explained, found)}")
    elif verdict.verdict == "ok":
        yield from labelled_lines("ok", ", ".join(names["ok"]))
    elif not found.results:
        yield from labelled_lines(verdict.verdict, verdict.why)

    for name in names["violated"]:
        if name != explained:
            yield from labelled_lines("violated", f"{name}: {_reason(name, found)}")
            yield from _path(name, found)
    undecided: dict[str, list[str]] = {}  # by their reason, which many of them share
    for name in names["unknown"]:
        undecided.setdefault(_reason(name, found), []).append(name)
    for name, why, required in found.omitted:
        if required:
            undecided.setdefault(why, []).append(name)
    for why, properties in undecided.items():
        text = f"{', '.join(properties)}: {why}"
        if verdict.verdict == "unknown":
            yield from labelled_lines("unknown", text)
        else:
            yield from wrapped(f"unknown: {text}")
        for name in properties:
            yield from _path(name, found)
    if names["ok"] and verdict.verdict != "ok":
        yield from wrapped(f"ok: {', '.join(names['ok'])}")

    yield from wrapped(f"bounds: {_bounds(found)}", "  ")
    yield from wrapped(_coverage(found), "  ")
    not_checked = [
        f"not checked: {name}: {why}" for name, why, needed in found.omitted if not needed
    ]
    for text in (*not_checked, *found.notes, *_unexplored(found, left_out)):
        yield from wrapped(text, "  ")
    for text in found.warnings:
        yield from wrapped(f"warning: {text}")
    if run is not None:
        yield from _next_commands(run, folder)


def _reason(name: str, found: Exploration) -> str:
    """Return the reason for a property's verdict, without the property's name."""
    result = found.results[name]
    return without_title(result.obligation, result.why) if result.obligation else result.why


def _path(name: str, found: Exploration) -> Iterator[str]:
    """Yield the steps to a property's violation, or to the state that leaves it undecided."""
    if name not in found.paths or found.results[name].verdict == "ok":
        return
    is_violated = found.results[name].verdict == "violated"
    goal = "the violation" if is_violated else "the state that leaves it undecided"
    yield from ("", f"steps to {goal}: {name}", str(found.paths[name]))


def _coverage(found: Exploration) -> str:
    states = f"{pluralize(found.unique, 'state')}, to depth {found.depth}"
    if found.exhausted:
        return f"visited every state within these bounds: {states}"
    return f"visited only some of the states within these bounds: {states}"


def _last_step_us(run: RunResult, path: Path) -> int:
    if script := run.scenario.written.get(SCRIPT):
        return parse_script(script).end_us - 2 * MOVE_US
    return len(path.steps) * MS


def _unexplored(found: Exploration, left_out: Sequence[str]) -> list[str]:
    """List what the model left out, except the omitted checks, which the report lists earlier."""
    omitted = {check.text for check in found.omitted}
    return [f"not explored: {what}" for what in left_out if what not in omitted]


def _next_commands(run: RunResult, folder: str) -> Iterator[str]:
    is_script = run.on == "simulator"
    yield ""
    if is_script:
        yield "The simulator confirms the counterexample, which is stored as a script."
    else:
        yield "No script can stand for the counterexample, so only `replay` repeats it."
    yield f"watch:    {shell.join(('splitbrain', 'view', folder, '--open'))}"
    yield f"explain:  {shell.join(('splitbrain', 'explain', folder))}"
    if is_script:
        yield f"minimize: {shell.join(('splitbrain', 'shrink', folder))}"
    else:
        yield f"replay:   {shell.join(('splitbrain', 'replay', folder))}"


def exploration(
    found: Exploration, left_out: Sequence[str], run: RunResult | None, folder: str
) -> Iterator[str]:
    """Yield the full report, with every step of a counterexample and the statistics.

    Args:
        found: The model checker's result.
        left_out: Parts of the scenario that were not modelled.
        run: The counterexample replayed as a simulation run, if there is one.
        folder: The directory in which ``run`` is stored.
    """
    for name, result in found.results.items():
        yield f"{coloured(result.verdict, VERDICT_LABELS[result.verdict])}: {name}"
        yield f"  {result.why}"
        if result.verdict != "violated" and any(result.counts.values()):
            yield f"  evaluated {', '.join(map(str, result.evaluated))}"
    for name, why, required in found.omitted:
        label = VERDICT_LABELS["unknown"] if required else "NOT CHECKED"
        yield f"{coloured('unknown', label)}: {name}"
        yield f"  {why}"
    for text in found.warnings:
        yield from wrapped(f"warning: {text}")
    for name in found.paths:
        yield from _path(name, found)
    yield ""
    yield from columns(_statistics(found))
    for text in (*found.notes, *_unexplored(found, left_out)):
        yield f"  {text}"
    if run is not None:
        yield from _next_commands(run, folder)


def _bounds(found: Exploration) -> str:
    return ", ".join(f"{name} {_bound(value)}" for name, value in found.bounds.items())


def _bound(value: object) -> str:
    """Format a search bound; a per-node bound looks like ``n2=1 n3=2``."""
    if isinstance(value, Mapping):
        return " ".join(f"{node}={limit}" for node, limit in value.items())
    return str(value)


def _statistics(result: Exploration) -> Iterator[list[str]]:
    yield ["bounds", _bounds(result)]
    yield ["states", f"{result.unique:,} distinct, to depth {result.depth}"]
    yield ["steps", f"{result.generated:,}"]
    seen = "every state within these bounds was visited"
    yield ["exhausted", seen if result.exhausted else f"no: {result.why_not_exhausted}"]
    if result.refused:
        yield ["pruned", f"{result.refused:,} steps exceeded the bound on messages in flight"]
    if "guarantee_per_walk" in result.facts:
        facts = result.facts
        yield ["walks", f"{facts['walks']:,} from seed {facts['seed']}"]
        formula = f"1/(n·k^(d-1)) = {facts['guarantee_per_walk']:.3g} per walk"
        variables = f"n = {facts['sources']}, k = {facts['steps']}, d = {facts['bug_depth']}"
        yield ["guarantee", f"{formula}, {variables}"]
    odds = max(result.collision_odds, 1e-38)
    yield ["fingerprints", f"128 bits: the probability of a hash collision is below {odds:.0e}"]


def speed(found: Exploration) -> str:
    """Format the model checker's speed and memory use, the only nondeterministic output."""
    return (
        f"{found.time_s:.1f} s, {found.states_per_s:,.0f} states/s with {found.workers} "
        f"process{'es' if found.workers > 1 else ''}, {found.bytes_per_state} bytes per state, "
        f"{found.handler_runs:,} handler runs"
    )
