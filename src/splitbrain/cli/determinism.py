"""``splitbrain run --check-determinism``: compare two runs of one seed."""

from __future__ import annotations

from splitbrain._user_warnings import warn_user
from splitbrain.cli.common import note, print_result
from splitbrain.cli.error_handling import CommandAborted, worst_exit_code
from splitbrain.report.table import coloured
from splitbrain.scenarios.model import Scenario
from splitbrain.search.determinism import HASH_SEEDS, run_twice
from splitbrain.sim.trace.diff import divergence_to_json, format_divergence

SCHEMA = "splitbrain.determinism/1"
_ADVICE = (
    "common causes: the random module, the wall clock, hash() or id(), and iteration over a set "
    "(use sorted() or a dict; for a set of a library's objects, list the library in the "
    "parameter `isolate`)"
)


def compare_runs(scenario: Scenario, seed: int, *, as_json: bool, quiet: bool) -> int:
    """Run a seed twice and report. Return 1 if the runs differ, else their verdict's exit code."""
    if not quiet:
        note(f"running {scenario.name} seed {seed} twice, in separate processes")
    try:
        a, b, divergence = run_twice(scenario, seed)
    except ChildProcessError as error:
        raise CommandAborted(str(error)) from None
    findings = dict.fromkeys((*a.findings, *b.findings))
    for finding in findings:
        finding.warn()
    for message in a.warnings:
        warn_user(message)
    identical = divergence is None and a.verdict == b.verdict
    data = {
        "schema": SCHEMA,
        "scenario": scenario.name,
        "seed": seed,
        "identical": identical,
        "runs": [{"digest": run.digest, "verdict": run.verdict, "why": run.why} for run in (a, b)],
        "divergence": None if divergence is None else divergence_to_json(divergence),
        "nondeterminism": [finding.to_json() for finding in findings],
    }
    if identical:
        lines = [
            f"{coloured('ok', 'IDENTICAL')}: both runs have the trace digest {a.digest}",
            f"verdict: {a.verdict}: {a.why}",
        ]
    else:
        first, second = (f"the run with PYTHONHASHSEED={number}" for number in HASH_SEEDS)
        lines = [
            f"{coloured('violated', 'DIFFERENT')}: seed {seed} does not determine the run",
            format_divergence(divergence, (first, second)),
            f"verdicts: {a.verdict} and {b.verdict}",
            _ADVICE,
        ]
    print_result(as_json, data, lines)
    return worst_exit_code([a.verdict]) if identical else 1
