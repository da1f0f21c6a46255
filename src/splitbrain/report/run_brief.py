"""The default report of a run: what ran, what happened, the verdicts and the next command."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any

from splitbrain._runtime import shell
from splitbrain._runtime.text import is_repetition, join_first, pluralize, truncate
from splitbrain.report import run_summary
from splitbrain.report.assumptions import supposition_lines
from splitbrain.report.explanation import explain, without_reruns
from splitbrain.report.explanation.brief import WIDTH, first_few, wrapped
from splitbrain.report.many_runs import note_lines
from splitbrain.report.metrics_brief import brief_metric_lines, describe_transactions
from splitbrain.report.run_timeline import timeline
from splitbrain.report.run_timeline.record import is_cut_short
from splitbrain.report.sanitize import one_line
from splitbrain.report.table import coloured
from splitbrain.scenarios.changed_settings import (
    bundled_original,
    describe_changed_settings,
    own_description,
)
from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.scenarios.checks.commit import in_doubt
from splitbrain.scenarios.checks.contracts import is_measurable
from splitbrain.scenarios.checks.failed_operations import has_succeeded
from splitbrain.scenarios.checks.failure_detectors import describe_unmonitored
from splitbrain.scenarios.checks.histories import operations_of
from splitbrain.scenarios.checks.registry import CHECKS
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.scenarios.drawn_options import describe_drawn_options
from splitbrain.scenarios.reading.environments import describe_environment
from splitbrain.scenarios.reading.overrides import format_settings
from splitbrain.sim.check.evidence import untested_required_rules
from splitbrain.sim.check.result import Ok, without_title
from splitbrain.sim.faults.describe import describe
from splitbrain.sim.units import format_seconds

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario
    from splitbrain.scenarios.runs.fault_entries import FaultEntry
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.result import Result

_MAX_LISTED = 4
_MAX_REMARK_LINES = 6
_MAX_METRIC_LINES = 20
_MORE = " (see --verbose)"


def brief_report(run: RunResult) -> Iterator[str]:
    """Yield the short report of a run. Whatever weakens its verdict is included."""
    yield from up_to_verdict(run)
    yield from after_verdict(run)


def report_without_reruns(run: RunResult) -> str:
    """Return the short report, with only as much of an explanation as the run's trace gives."""
    with without_reruns(run):
        return "\n".join(brief_report(run))


def up_to_verdict(run: RunResult) -> Iterator[str]:
    """Yield the first part of the short report, which no rerun can change."""
    scenario = run.scenario
    result = run.to_json()
    real = " on real processes over grpc" if run.on == "grpc" else ""
    length = format_seconds(run.end_us)
    if is_cut_short(run):
        length = f"cut short at {length}"
    size = f"{pluralize(len(scenario.nodes), 'node')}{real}, {length}, seed {run.seed}"
    yield from supposition_lines(run.supposition)
    yield from wrapped(f"{_heading(scenario)} ({size})")
    if scenario.drawn:
        drawn = one_line(f"drawn: {format_settings(scenario.drawn)}")
        if len(drawn) > WIDTH:
            if in_words := describe_drawn_options(scenario):
                drawn = f"drawn: {in_words}"
            drawn = truncate(drawn, WIDTH - len(_MORE)) + _MORE
        yield drawn
    if scenario.environment:
        yield from wrapped(describe_environment(scenario.environment))
    yield from run_summary.description_lines(run)
    if lines := [*timeline(run).lines()]:
        yield from ("", *lines)
    if metrics := [*brief_metric_lines(result)]:
        yield from ("", *first_few(metrics, _MAX_METRIC_LINES, "lines of metrics"))
    yield from ("", *_verdict(run))


def after_verdict(run: RunResult) -> Iterator[str]:
    """Yield the rest of the short report, which begins with the explanation of a failure."""
    yield from _details_of_verdict(run)
    if run.verdict.verdict != "violated":
        yield from _requests(run)
        remarks = [wrapped(remark, "  ") for remark in _not_tested(run)]
        yield from first_few(remarks, _MAX_REMARK_LINES, "remarks")
    yield from run_summary.caveats(run, run.to_json())


def _heading(scenario: Scenario) -> str:
    """Name a scenario, with its title unless another seeded bug or setting may make that false."""
    original = bundled_original(scenario.raw)
    changes = describe_changed_settings(scenario.raw)
    if scenario.mistake == (original.mistake if original else None):
        heading = run_summary.scenario_heading(scenario)
        return f"{heading}, with the seeded bug {scenario.mistake}" if scenario.mistake else heading
    bug = f"the seeded bug {scenario.mistake}" if scenario.mistake else "no seeded bug"
    return f"{scenario.name} with {bug} and {changes}" if changes else f"{scenario.name} with {bug}"


def _verdict(run: RunResult) -> Iterator[str]:
    verdict = run.verdict
    explanation = explain(run)
    if explanation is not None:
        yield from _labelled(run, "violated", f"{explanation.check}: {explanation.property}")
    elif verdict.verdict == "ok":
        yield from _labelled(run, "ok", _name_all_checks(run))
    else:
        yield from _labelled(run, verdict.verdict, verdict.why)


def _details_of_verdict(run: RunResult) -> Iterator[str]:
    verdict = run.verdict
    explanation = explain(run)
    if explanation is not None:
        yield from explanation.brief_lines(faults=False)
        others = [
            wrapped(f"also violated: {_name_failure(run, kind, violation)}")
            for kind, violation in failures(run)[1:]
        ]
        yield from first_few(others, _MAX_LISTED, "violations")
    # Without an explanation, the verdict's line has already given its reason.
    unknown = [
        wrapped(f"unknown: {_named(name, result)}")
        for name, result in run.checks
        if result.verdict == "unknown"
        and (explanation or not is_repetition(result.why, verdict.why))
    ]
    yield from first_few(unknown, _MAX_LISTED, "unknown checks")
    if verdict.verdict != "ok":
        yield from _checks_that_held(run)


def _labelled(run: RunResult, verdict: str, text: str) -> Iterator[str]:
    """Yield a text after a verdict's coloured label, and then the run's notes."""
    label = run_summary.VERDICT_LABELS[verdict]
    first_line, *other_lines = wrapped(f"{label}: {text}")
    yield coloured(verdict, label) + first_line[len(label) :]
    yield from other_lines
    notes = run.notes
    conclusion = run.conclusion
    if verdict == "unknown" and conclusion is not None and conclusion.is_recovery_untested:
        notes = [note for note in notes if note not in conclusion.notes]  # the verdict says as much
    yield from note_lines({"notes": notes})


def _name_all_checks(run: RunResult) -> str:
    """List the checks of a run that holds, or count them if they are many."""
    if len(run.checks) <= _MAX_LISTED:
        return ", ".join(_with_main_count(name, result) for name, result in run.checks)
    scopes = _distinct(_fact(result, "scope") for _, result in run.checks)
    return ", ".join([f"all {len(run.checks)} checks", *(f"detectors {scope}" for scope in scopes)])


def _checks_that_held(run: RunResult) -> Iterator[str]:
    failed = {name for name, result in run.checks if result.verdict != "ok"}
    # A scenario may have two checks of one name, of which only one failed.
    held = [
        f"another {name}" if name in failed else name
        for name, result in run.checks
        if result.verdict == "ok"
    ]
    if held:
        yield from wrapped(f"ok: {join_first(held, 2 * _MAX_LISTED)}")


def _distinct(values: Iterable[Any]) -> list[Any]:
    """Return the values that are not empty, in order and without repetitions."""
    return list(dict.fromkeys(value for value in values if value))


def _name_failure(run: RunResult, kind: str, violation: Result) -> str:
    """Name a violation by its kind, or by its check if that says more, such as the detector."""
    check = next(name for name, result in run.checks if result is violation)
    name = check if CheckName.parse(check).id == kind else kind
    return _named(name, violation, is_kind=True)


def _named(name: str, result: Result, *, is_kind: bool = False) -> str:
    """Put a check's name, or a kind of failure, before a reason, without naming a rule twice."""
    rule = None if isinstance(result, Ok) else result.obligation
    if rule is not None and (rule.id == CheckName.parse(name).id or (is_kind and rule.kind)):
        return f"{name}: {without_title(rule, result.why)}"
    return f"{name}: {result.why}"


def _with_main_count(name: str, result: Result) -> str:
    parts = CheckName.parse(name)
    if parts.function:  # a user's predicate, for which only its evaluations are counted
        return parts.without_module()
    required = (count for count in result.evaluated if count.obligation.required)
    main = next((count for count in required if count.instances), None)
    if scope := _fact(result, "scope"):
        name = f"{name} {scope}"
    return f"{name} ({main})" if main and parts.id in CHECKS else name


def _fact(result: Result, name: str) -> Any:
    """Return a fact about what a passed check of failure detectors covers, or None."""
    facts = result.facts() if isinstance(result, Ok) else {}
    return facts.get(name) if "unmonitored" in facts else None


def _requests(run: RunResult) -> Iterator[str]:
    """Say what became of the requests, unless a metric does. An abort is no failed request."""
    if any(check.id == "atomic-commit" for check in run.scenario.checks):
        if "in-doubt" in run.metrics:
            return
        if is_measurable(run, "in-doubt") and (transactions := in_doubt(run)):
            yield f"  {describe_transactions(transactions)}"
            return
    if (requests := operations_of(run)) and "operations" not in run.metrics:
        succeeded = sum(map(has_succeeded, requests))
        yield f"  {succeeded:,} of {pluralize(len(requests), 'request')} succeeded"


def _not_tested(run: RunResult) -> Iterator[str]:
    """Yield remarks on what a run did not exercise: rules, nodes and faults without effect."""
    held = [(name, result) for name, result in run.checks if isinstance(result, Ok)]
    for caveat in _distinct(result.facts().get("caveat") for _, result in held):
        yield str(caveat)
    required = dict.fromkeys(rule for _, result in held for rule in untested_required_rules(result))
    for rule in required:
        title = rule.title or rule.id
        yield f"not tested: {title} (“{rule.text}”)" if rule.text else f"not tested: {title}"
    for nodes in _distinct(_fact(result, "unmonitored") for _, result in run.checks):
        yield f"not tested: {describe_unmonitored(nodes)}"
    idle = [_describe_idle(entry) for entry in run.fault_entries if entry.idle]
    if idle and run.verdict.rule != "faults-take-effect":
        listed = "; ".join(idle) if len(idle) < 3 else f"{len(idle)} faults{_MORE}"
        yield f"no effect: {listed}"


def _describe_idle(entry: FaultEntry) -> str:
    first = entry.first
    if not entry.acted:
        return describe(first.fault, seconds=True) + first.trigger_status_suffix
    what = describe(first.fault, times=False, seconds=True)
    return f"{len(entry.idle):,} of {len(entry.repetitions):,} repetitions ({what})"


def next_commands(result: Mapping[str, Any], run: RunResult | None = None) -> Iterator[str]:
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
        is_demonstration = run is not None and _is_scripted_demonstration(run)
        if "on" not in result and not is_demonstration:  # only simulated runs can be shrunk
            yield f"minimize: {shell.with_trust(f'splitbrain shrink {folder}')}"


def _is_scripted_demonstration(run: RunResult) -> bool:
    """Return whether a bundled scenario ran as it is, with faults that were chosen by hand."""
    scenario = run.scenario
    return not scenario.has_optional_faults and bool(own_description(scenario, run.seed))
