"""The summary that ``splitbrain run`` prints after several seeds."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from splitbrain._runtime.text import pluralize
from splitbrain.report.assumptions import assumption_lines
from splitbrain.report.campaign import MAX_EXPLAINED_KINDS, explanation_lines
from splitbrain.report.run_summary import replay_command, scenario_heading
from splitbrain.report.table import coloured, table
from splitbrain.scenarios.model import Scenario

_MAX_ROWS = 20
_WORST_FIRST = "violated", "unknown", "ok"


def seeds_summary(
    scenario: Scenario,
    results: Sequence[dict[str, Any]],
    counts: dict[str, int],
    verbose: bool = False,
) -> Iterator[str]:
    """Yield a table of the stored ``results``, an explanation per kind, and replay commands.

    Unless ``verbose``, a long table keeps the seeds with the worst verdicts.
    """
    yield scenario_heading(scenario)
    shown = ", ".join(f"{number} {coloured(name)}" for name, number in counts.items() if number)
    yield f"{len(results)} seeds: {shown}"
    yield from assumption_lines(scenario, is_brief=not verbose)
    yield ""
    listed = results
    if not verbose and len(results) > _MAX_ROWS:
        worst_first = sorted(results, key=lambda result: _WORST_FIRST.index(result["verdict"]))
        listed = worst_first[:_MAX_ROWS]
    rows = [
        [str(run["seed"]), coloured(run["verdict"]), run["artifacts"]["folder"], run["why"]]
        for run in sorted(listed, key=results.index)
    ]
    yield from table(("seed", "verdict", "folder", "why"), rows, right=(0,))
    if omitted := len(results) - len(listed):
        yield f"  … and {pluralize(omitted, 'more seed')} (see --verbose)"
    violated = [result for result in results if result["verdict"] == "violated"]
    first_by_kind: dict[str, dict[str, Any]] = {}
    for result in violated:
        if "explanation" in result:
            first_by_kind.setdefault(result["explanation"]["kind"], result)
    if first_by_kind:
        yield ""
    for kind, result in list(first_by_kind.items())[:MAX_EXPLAINED_KINDS]:
        heading = f"{coloured('violated', kind)}, seed {result['seed']}:"
        yield from explanation_lines(heading, result["explanation"], "  ")
    yield from (f"replay:   {replay_command(result)}" for result in violated[:10])
