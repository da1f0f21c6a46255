"""The default report of a run: what ran, what happened, the verdicts and the next command."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any

from splitbrain._runtime import shell
from splitbrain._runtime.text import pluralize, truncate
from splitbrain.report import run_summary
from splitbrain.report.explanation import explain
from splitbrain.report.explanation.brief import WIDTH, wrapped
from splitbrain.report.metrics_brief import brief_metric_lines
from splitbrain.report.run_timeline import timeline
from splitbrain.report.sanitize import one_line
from splitbrain.report.table import coloured
from splitbrain.scenarios.checks.failed_operations import has_succeeded
from splitbrain.scenarios.checks.failure_detectors import describe_unmonitored
from splitbrain.scenarios.checks.histories import operations_of
from splitbrain.scenarios.checks.registry import CHECKS
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.scenarios.reading.overrides import format_settings
from splitbrain.sim.check.evidence import untested_required_rules
from splitbrain.sim.check.result import Ok
from splitbrain.sim.faults.describe import describe
from splitbrain.sim.units import format_seconds

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.result import Result

_MAX_LISTED = 4
_MORE = " (see --verbose)"


def brief_report(run: RunResult) -> Iterator[str]:
    """Yield the short report of a run. Whatever weakens its verdict is included."""
    scenario, result = run.scenario, run.to_json()
    heading = run_summary.scenario_heading(scenario)
    if scenario.mistake:
        heading = f"{scenario.name} with the seeded bug {scenario.mistake}"
    real = f" on real processes over {run.on}" * (run.on == "grpc")
    length = format_seconds(run.end_us)
    size = f"{pluralize(len(scenario.nodes), 'node')}{real}, {length}, seed {run.seed}"
    yield from wrapped(f"{heading} ({size})")
    if scenario.drawn:
        drawn = one_line(f"drawn: {format_settings(scenario.drawn)}")
        yield drawn if len(drawn) <= WIDTH else truncate(drawn, WIDTH - len(_MORE)) + _MORE
    if lines := [*timeline(run).lines()]:
        yield from ("", *lines)
    if metrics := [*brief_metric_lines(result)]:
        yield from ("", *metrics)
    yield from ("", *_verdict(run))
    if run.verdict.verdict != "violated":
        yield from _not_tested(run)
    yield from run_summary.caveats(run, result)


def _verdict(run: RunResult) -> Iterator[str]:
    def labelled(verdict: str, text: str) -> Iterator[str]:
        label = run_summary.VERDICT_LABELS[verdict]
        first, *rest = wrapped(f"{label}: {text}")
        yield from (coloured(verdict, label) + first.removeprefix(label), *rest)

    verdict, first = run.verdict, explain(run)
    if first is not None:
        yield from labelled("violated", f"{first.check}: {first.property}")
        yield from first.brief_lines(faults=False)
        for kind, other in failures(run)[1:]:
            yield from wrapped(f"also violated: {kind}: {other.why}")
    elif verdict.verdict == "ok":
        names = [_with_main_count(name, found) for name, found in run.checks]
        many = len(names) > _MAX_LISTED
        scopes = dict.fromkeys(filter(None, (_fact(found, "scope") for _, found in run.checks)))
        summary = ", ".join([f"all {len(names)} checks", *(f"detectors {one}" for one in scopes)])
        yield from labelled("ok", summary if many else ", ".join(names))
    else:
        yield from labelled(verdict.verdict, verdict.why)
    for name, found in run.checks:
        if found.verdict == "unknown" and (first or found.why not in verdict.why):
            yield from wrapped(f"unknown: {name}: {found.why}")
    if verdict.verdict != "ok" and (held := [n for n, f in run.checks if f.verdict == "ok"]):
        yield from wrapped(f"ok: {', '.join(held)}")


def _with_main_count(name: str, found: Result) -> str:
    check, _, about = name.partition("[")
    if ":" in about:  # a user's predicate, for which only its evaluations are counted
        return f"{check}[{about.rpartition(':')[2]}"
    main = next((one for one in found.evaluated if one.obligation.required and one.instances), None)
    if scope := _fact(found, "scope"):
        name = f"{name} {scope}"
    return f"{name} ({main})" if main and check in CHECKS else name


def _fact(found: Result, name: str) -> Any:
    """Return a fact about what a passed check of failure detectors covers, or None."""
    facts = found.facts() if isinstance(found, Ok) else {}
    return facts.get(name) if "unmonitored" in facts else None


def _not_tested(run: RunResult) -> Iterator[str]:
    if (requests := operations_of(run)) and "operations" not in run.metrics:
        succeeded = sum(map(has_succeeded, requests))
        yield f"  {succeeded:,} of {pluralize(len(requests), 'request')} succeeded"
    held = [(name, found) for name, found in run.checks if isinstance(found, Ok)]
    for caveat in dict.fromkeys(found.facts().get("caveat") for _, found in held):
        if caveat:
            yield from wrapped(str(caveat), "  ")
    for listed in dict.fromkeys(_list_untested_rules(*one) for one in held):
        if listed:
            yield from wrapped(f"not tested: {listed}", "  ")
    for nodes in dict.fromkeys(filter(None, (_fact(one, "unmonitored") for _, one in run.checks))):
        yield from wrapped(f"not tested: {describe_unmonitored(nodes)}", "  ")
    idle = [describe(one.fault, seconds=True) + one.trigger_status_suffix for one in run.unused]
    if idle and run.verdict.rule != "faults-take-effect":
        listed = "; ".join(idle) if len(idle) < 3 else f"{len(idle)} faults (see --verbose)"
        yield from wrapped(f"no effect: {listed}", "  ")


def _list_untested_rules(name: str, found: Result) -> str:
    """Name each required rule that a check did not test, and the others or what they need."""
    required = untested_required_rules(found)
    others = [rule for rule in found.not_tested if rule not in required]
    texts = [f"“{rule.text}”" if rule.text else rule.id for rule in others]
    if len(others) > 2:
        *first, last = dict.fromkeys(rule.unit for rule in others)
        needs = f"{', '.join(first)} or {last}" if first else last
        texts = [f"rules of {name} that need {needs}"]
        if len(first) >= _MAX_LISTED or not all(rule.unit for rule in others):
            texts = [f"{len(others)} rules of {name} (see --json)"]
    named = [(rule.title or rule.id, rule.text) for rule in required]
    return "; ".join([*(f"{title} (“{text}”)" if text else title for title, text in named), *texts])


def next_commands(result: Mapping[str, Any]) -> Iterator[str]:
    """Yield what to open or type next, given the JSON result of a saved run."""
    artifacts = result["artifacts"]
    folder = shell.quote(artifacts["folder"])
    yield ""
    if artifacts["trace"] is None:
        yield f"replay:   {run_summary.replay_command(result)}"
    else:
        yield f"watch:    splitbrain view {folder} --open"
    if result["verdict"] == "violated":
        yield f"explain:  splitbrain explain {folder}"
        if "on" not in result:  # only simulated runs can be shrunk
            yield f"minimize: {shell.with_trust(f'splitbrain shrink {folder}')}"
