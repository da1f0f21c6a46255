"""Builds the picture's list of guarantees, and its first violation, from the results of checks."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from splitbrain.report.explanation.violation.witness import Witness, witness_of
from splitbrain.report.trace_index import LazyEvents
from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.scenarios.checks.definition import display_name
from splitbrain.scenarios.checks.hints.guarantees import MAIN_RULES, name_guarantee, needs_whole_run
from splitbrain.scenarios.checks.violation_kinds import failures

if TYPE_CHECKING:
    from splitbrain.report.explanation.model import Explanation
    from splitbrain.scenarios.runs.result import RunResult

CheckJson = Mapping[str, Any]
Guarantees = Mapping[str, Any]


def guarantees_data(checks: Sequence[CheckJson], first: Explanation | Witness | None) -> Guarantees:
    """Return the guarantees of ``checks``, as ``result.json`` has them, and the first violation.

    Each entry of ``listed`` has ``text``, ``held`` (true only if the guarantee was tested and its
    check passed) and ``violated_us`` (the time of its first violation, or None).
    """
    listed: dict[str, dict[str, Any]] = {}
    for check in checks:  # the results for several rumors or detectors share one guarantee
        for text, held, violated_us in _guarantees_of(check):
            one = listed.setdefault(text, {"text": text, "held": True, "violated_us": None})
            one["held"] &= held
            times = [us for us in (one["violated_us"], violated_us) if us is not None]
            one["violated_us"] = min(times, default=None)
    violation = None
    if first is not None:
        failed = (one for one in checks if one["check"] == first.check and "counterexample" in one)
        violation = {
            "text": name_guarantee(first.check, next(failed, {}).get("rule", "")),
            "check": first.check,
            "id": CheckName.parse(first.check).id,
            "us": first.time_us,
            "nodes": first.nodes,
            "happened": first.happened,
        }
    return {"listed": list(listed.values()), "violation": violation}


def guarantees_so_far(run: RunResult) -> Guarantees:
    """Return `guarantees_data` for a run in progress that has been checked. It reads no trace."""
    checks = [{"check": name, **found.to_json()} for name, found in run.checks]
    checks += [
        {"check": display_name(spec.id, spec.parameters), "verdict": "unknown"}
        for spec in run.scenario.checks
        if needs_whole_run(spec.id)
    ]
    witnesses = (witness_of(run, kind, found, LazyEvents(())) for kind, found in failures(run))
    return guarantees_data(checks, next(witnesses, None))


def _guarantees_of(check: CheckJson) -> Iterator[tuple[str, bool, int | None]]:
    name, is_ok = check["check"], check["verdict"] == "ok"
    violated_us = check.get("counterexample", {}).get("time_us")
    counts = {one["rule"]: one["count"] for one in check.get("evaluated", ())}
    skipped = {one["invariant"] for one in check.get("skipped", ())}
    main = MAIN_RULES.get(CheckName.parse(name).id, ())
    rules = [rule for rule in main if rule in counts and rule not in skipped]
    for rule in rules:
        held = is_ok and counts[rule] > 0
        yield name_guarantee(name, rule), held, violated_us if rule == check.get("rule") else None
    if not rules:
        yield name_guarantee(name, "" if main else check.get("rule", "")), is_ok, violated_us
