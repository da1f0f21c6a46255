"""The summary that ``splitbrain run`` prints after several seeds."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from splitbrain.report.campaign import MAX_EXPLAINED_KINDS, explanation_lines
from splitbrain.report.run_summary import replay_command, scenario_heading
from splitbrain.report.table import coloured, table
from splitbrain.scenarios.model import Scenario


def seeds_summary(
    scenario: Scenario, results: Sequence[dict[str, Any]], counts: dict[str, int]
) -> Iterator[str]:
    """Yield a table of the stored ``results``, an explanation per kind, and replay commands."""
    yield scenario_heading(scenario)
    shown = ", ".join(f"{number} {coloured(name)}" for name, number in counts.items() if number)
    yield f"{len(results)} seeds: {shown}"
    yield ""
    rows = [
        [str(one["seed"]), coloured(one["verdict"]), one["artifacts"]["folder"], one["why"]]
        for one in results
    ]
    yield from table(("seed", "verdict", "folder", "why"), rows, right=(0,))
    violated = [result for result in results if result["verdict"] == "violated"]
    first = {one["explanation"]["kind"]: one for one in reversed(violated) if "explanation" in one}
    if first:
        yield ""
    for one in sorted(first.values(), key=violated.index)[:MAX_EXPLAINED_KINDS]:
        heading = f"{coloured('violated', one['explanation']['kind'])}, seed {one['seed']}:"
        yield from explanation_lines(heading, one["explanation"], "  ")
    yield from (f"replay:   {replay_command(result)}" for result in violated[:10])
