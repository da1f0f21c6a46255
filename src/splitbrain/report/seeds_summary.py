"""The summary that ``splitbrain run`` prints after several seeds."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from splitbrain._runtime.text import pluralize
from splitbrain.report.assumptions import assumed_section_lines, assumption_remarks
from splitbrain.report.campaign import MAX_EXPLAINED_KINDS
from splitbrain.report.explanation.model import Explanation
from splitbrain.report.explanation.narrative.brief import counterexample_lines
from splitbrain.report.many_runs import verdict_lines
from splitbrain.report.remarks import Remarks, for_each_node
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
    totals: Mapping[str, Any] | None = None,
) -> Iterator[str]:
    """Yield a table of the stored ``results``, a story per kind of failure, and replay commands.

    ``totals`` has the overall verdict, as `Tally.to_json` returns it.
    Unless ``verbose``, a long table keeps the seeds with the worst verdicts.
    """
    yield scenario_heading(scenario)
    shown = ", ".join(f"{number} {coloured(name)}" for name, number in counts.items() if number)
    yield f"{len(results)} seeds: {shown}"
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
    for result in list(first_by_kind.values())[:MAX_EXPLAINED_KINDS]:
        explanation = Explanation.from_json(result["explanation"])
        yield from ("", *counterexample_lines(f"seed {result['seed']}", explanation))
    if totals is not None:
        yield from ("", *verdict_lines(totals, "seed"))
    remarks = Remarks("ok", for_each_node(assumption_remarks(scenario), scenario))
    yield from remarks.lines()
    if verbose:
        yield from assumed_section_lines(scenario.completion)
    if not violated:
        yield from remarks.remedy_lines()
    if violated:
        yield ""
    yield from (f"replay:   {replay_command(result)}" for result in violated[:10])
