"""Text report of a model-checking run: verdicts, counterexamples and search statistics."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from splitbrain._runtime import shell
from splitbrain.report.explanation import explain
from splitbrain.report.explanation.brief import wrapped
from splitbrain.report.table import coloured, columns

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.explore.result import Exploration


def exploration(
    found: Exploration, left_out: Sequence[str], run: RunResult | None, folder: str
) -> Iterator[str]:
    """Yield the report lines for a model-checking result.

    Args:
        found: The model checker's result.
        left_out: Parts of the scenario that were not modelled.
        run: The counterexample replayed as a simulation run, if there is one.
        folder: The directory in which ``run`` is stored.
    """
    for name, result in found.results.items():
        yield f"{coloured(result.verdict, result.verdict.upper())}: {name}"
        yield f"  {result.why}"
        if result.verdict != "violated" and any(result.counts.values()):
            yield f"  evaluated {', '.join(map(str, result.evaluated))}"
    for name, why, required in found.omitted:
        yield f"{coloured('unknown', 'UNKNOWN' if required else 'NOT CHECKED')}: {name}"
        yield f"  {why}"
    for text in found.warnings:
        yield from wrapped(f"warning: {text}")
    for name, path in found.paths.items():
        if found.results[name].verdict == "violated":
            yield from ("", f"steps to the violation: {name}", str(path))
        elif found.results[name].verdict == "unknown":
            yield from ("", f"steps to a state from which the run never ends: {name}", str(path))
    if run is not None:
        if (explanation := explain(run)) is not None:
            yield from ("", *explanation.lines(wrap=True))
        yield from ("", f"counterexample saved as a run, one step per millisecond: {folder}")
        yield f"  view it:   {shell.join(('splitbrain', 'view', folder, '--open'))}"
        yield f"  replay it: {shell.join(('splitbrain', 'replay', folder))}"
    yield ""
    yield from columns(_statistics(found))
    for text in (*found.notes, *(f"not explored: {what}" for what in left_out)):
        yield f"  {text}"


def _bound(value: object) -> str:
    """Format a search bound; a per-node bound looks like ``n2=1 n3=2``."""
    if isinstance(value, Mapping):
        return " ".join(f"{node}={limit}" for node, limit in value.items())
    return str(value)


def _statistics(result: Exploration) -> Iterator[list[str]]:
    yield ["bounds", ", ".join(f"{name} {_bound(value)}" for name, value in result.bounds.items())]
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
