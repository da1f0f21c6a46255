"""Text report of a run: verdicts, counterexample, faults, metrics and output paths.

`report` reads none of the run's files, so it can be printed while they are being written.
"""

from __future__ import annotations

import os
import textwrap
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any

from splitbrain._runtime import shell
from splitbrain._runtime.text import is_repetition
from splitbrain.report.assumptions import assumption_lines, supposition_lines
from splitbrain.report.client_links import client_links
from splitbrain.report.explanation import explain
from splitbrain.report.explanation.brief import first_few
from splitbrain.report.maelstrom import missing_key_lines
from splitbrain.report.many_runs import note_lines
from splitbrain.report.metrics import metric_lines
from splitbrain.report.number_format import count, format_timestamp
from splitbrain.report.sanitize import one_line
from splitbrain.report.table import coloured, table
from splitbrain.scenarios.changed_settings import describe_changed_settings, own_description
from splitbrain.scenarios.checks.check_names import CheckName
from splitbrain.scenarios.checks.checker_inputs import is_bundled
from splitbrain.scenarios.checks.registry import CHECKS
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.scenarios.reading.environments import describe_environment
from splitbrain.scenarios.reading.overrides import format_settings
from splitbrain.sim.check import commit
from splitbrain.sim.check.result import Unknown, Violated
from splitbrain.sim.faults.describe import describe
from splitbrain.sim.faults.usage import Usage, format_chosen_nodes, postponed
from splitbrain.sim.units import format_duration, format_seconds

if TYPE_CHECKING:
    from splitbrain.report.explanation.model import Explanation
    from splitbrain.scenarios.model import Scenario
    from splitbrain.scenarios.runs.result import RunResult
    from splitbrain.sim.check.result import Result

_DEMO_PREFIX = "demo-"
_DESCRIPTION_WIDTH = 98
_MAX_COUNTED_CHECKS = 8
_MAX_RULES = 5
_MAX_SKIPPED = 3
_MAX_CAVEAT_LINES = 12
_MAX_METRIC_LINES = 6
"""Maximum lines per metric family in the report of a violation, to keep that report short."""


def report(run: RunResult, folder: str | os.PathLike[str]) -> Iterator[str]:
    """Yield the report lines for ``run``; ``folder`` is where the run's files will be written."""
    yield from up_to_verdict(run)
    yield from after_verdict(run, folder)


def up_to_verdict(run: RunResult) -> Iterator[str]:
    """Yield the first part of `report`, which no rerun can change."""
    yield from supposition_lines(run.supposition)
    yield from _title(run)
    if lines := [*run.timeline.lines()]:
        yield from ("", *lines)
    verdict = run.verdict
    violations = len(failures(run))
    why = f"{violations} of {len(run.checks)} checks" if violations else verdict.why
    yield ""
    yield f"{coloured(verdict.verdict, VERDICT_LABELS[verdict.verdict])}: {why}"
    yield from note_lines({"notes": run.notes})


def after_verdict(run: RunResult, folder: str | os.PathLike[str]) -> Iterator[str]:
    """Yield the rest of `report`, which begins with the explanation of a failure."""
    result = run.to_json()
    explanation = explain(run)
    yield from _verdicts(run, explanation, os.fspath(folder))
    yield from _warnings(run)
    yield from assumption_lines(run.scenario)
    yield from _faults(run, until_us=run.end_us if explanation is None else explanation.time_us)
    yield from _metrics(result, max_lines=None if explanation is None else _MAX_METRIC_LINES)
    yield from _coverage_conditions(run)
    yield from _rejections(run)
    yield from _remarks(result)
    yield from ("", _messages(result["messages"]))
    if run.on == "simulator":
        yield from client_links(run.scenario)
    yield from _trace(run)
    yield from missing_key_lines(run.scenario.raw)
    yield from _rerun(run, result)


def caveats(run: RunResult, result: Mapping[str, Any]) -> Iterator[str]:
    """Yield the parts of `report` that qualify a verdict, which the short report keeps."""
    yield from assumption_lines(run.scenario, is_brief=True)
    parts = [_warnings(run)]
    if run.verdict.verdict != "violated":
        parts += [_search_advice(run), _skipped(run, is_brief=True)]
    parts += [_coverage_conditions(run), _rejections(run), _remarks(result)]
    for lines in parts:
        yield from first_few([*lines], _MAX_CAVEAT_LINES, "lines")
    if run.on == "simulator":
        yield from client_links(run.scenario)
    yield from missing_key_lines(run.scenario.raw)
    yield from _rerun(run, result)


def _warnings(run: RunResult) -> Iterator[str]:
    """Yield the warnings that belong beside the verdict, because they limit what was tested."""
    for text in (*run.override_guesses, *run.setup_warnings):
        yield from textwrap.wrap(
            f"warning: {text}", 98, subsequent_indent="  ", break_on_hyphens=False
        )


def _rerun(run: RunResult, result: Mapping[str, Any]) -> Iterator[str]:
    if run.replayable is not None:
        pinned = "" if result["hash_seed"] is None else f" (PYTHONHASHSEED={result['hash_seed']})"
        outcome = "identical" if run.replayable else "DIFFERENT, so the failure may not replay"
        yield f"rerun:    {outcome}{pinned}"


def speed(run: RunResult) -> str:
    """Format the simulation speed, the only output that differs between identical runs."""
    wall_s = max(run.wall_s, 1e-6)
    speedup = run.end_us / 1e6 / wall_s
    rate = f"{count(round(run.cluster.delivered_count / wall_s))} messages/s"
    simulated = format_duration(run.end_us)
    ratio = f"{speedup:.2g}" if speedup < 1 else count(round(speedup))
    return f"{simulated} simulated in {wall_s:.2f}s: {ratio} × real time, {rate}"


def scenario_heading(scenario: Scenario) -> str:
    """Return a scenario's name, and its title unless changed settings may have made it false."""
    if changes := describe_changed_settings(scenario.raw):
        return f"{scenario.name} with {one_line(changes)}"
    has_title = scenario.title not in ("", scenario.name)
    return f"{scenario.name}: {scenario.title}" if has_title else scenario.name


def description_lines(run: RunResult) -> Iterator[str]:
    """Yield the description of a bundled scenario that ran as it is. A demo needs none."""
    is_demo = run.scenario.name.startswith(_DEMO_PREFIX)
    if run.on == "simulator" and not is_demo:
        text = own_description(run.scenario, run.seed)
        lines = text.splitlines()  # some end with a command, which should stay apart
        if any(len(line) > _DESCRIPTION_WIDTH for line in lines):
            lines = textwrap.wrap(text, _DESCRIPTION_WIDTH, break_on_hyphens=False)
        yield from (f"  {line}" for line in lines)


def without_module(check: str) -> str:
    """Shorten a name such as ``always[package.module:invariant]`` to ``always[invariant]``."""
    return CheckName.parse(check).without_module()


def _title(run: RunResult) -> Iterator[str]:
    scenario = run.scenario
    yield scenario_heading(scenario)
    how = "simulated" if run.on == "simulator" else f"on real processes over {run.on}"
    about = f"{len(scenario.nodes)} nodes, {format_seconds(run.end_us)} {how}"
    bug = f" with seeded bug {scenario.mistake}" if scenario.mistake else ""
    yield f"seed {run.seed}, {about}, protocol {scenario.protocol}{bug}"
    if scenario.from_auto_nemesis and scenario.time_scale_us:
        faults = sum(fault.optional for fault in scenario.faults)
        scale = format_duration(scenario.time_scale_us)
        noun = "fault" if faults == 1 else "faults"
        yield f"nemesis: auto, time scale {scale}, {faults} {noun}"
    if scenario.drawn:
        yield f"drawn: {format_settings(scenario.drawn)}"
    if scenario.environment:
        yield describe_environment(scenario.environment)
    yield from description_lines(run)


def _verdicts(run: RunResult, explanation: Explanation | None, folder: str) -> Iterator[str]:
    """Yield the first violation's explanation and a table of checks."""
    if explanation is not None:
        yield from ("", *explanation.lines(wrap=True))
        if explanation.steps and run.cluster.recorder is not None:
            span = f"id={explanation.steps[0].event}..{explanation.steps[-1].event}"
            yield from ("", f"all events: {shell.join(('splitbrain', 'trace', folder, span))}")
    if run.checks:
        yield ""
        yield from _table_of_checks(run, is_explained=explanation is not None)
    if explanation is None:
        yield from _search_advice(run)
        yield from _evaluated(run)
        yield from _skipped(run)
    if len(failures(run)) > 1:
        yield "  for all counterexamples, use --json or see result.json in the run's folder"


def _table_of_checks(run: RunResult, *, is_explained: bool) -> Iterator[str]:
    explained: Result | None = None
    if is_explained:
        _, explained = failures(run)[0]
    rows = []
    for name, result in run.checks:
        why = "see above" if result is explained else _why(name, result)
        rows.append([name, coloured(result.verdict), why])
    yield from table(("check", "verdict", "why"), rows)


def _search_advice(run: RunResult) -> Iterator[str]:
    """Say what to do if the search for a linearization exhausted its budget."""
    analysis = run.attached.get("linearizable")
    if analysis is None or not isinstance(analysis.result, Unknown):
        return
    if any(part.verdict == "unknown" for part in analysis.parts):
        yield ""
        yield from textwrap.wrap(
            "To search longer, raise the parameter `steps` of the check `linearizable`. "
            "Indeterminate operations, such as those that timed out, make the search hard, because "
            "each may take effect at any later time. Fewer clients or a shorter run help.",
            98,
        )


def _evaluated(run: RunResult) -> Iterator[str]:
    """Say how much each check evaluated: its required activity, and its other rules in brief."""
    # A user's function that only returns True has a count of one run, which shows nothing.
    counted = [
        (name, result)
        for name, result in run.checks
        if result.evaluated
        and (CheckName.parse(name).id in CHECKS or result.counts.keys() != {name})
    ]
    if counted:
        yield from ("", "evaluated")
    for name, result in counted[:_MAX_COUNTED_CHECKS]:
        text = f"{name}: {_describe_counts(result)}"
        yield from textwrap.wrap(
            text, 98, initial_indent="  ", subsequent_indent="    ", break_on_hyphens=False
        )
    if len(counted) > _MAX_COUNTED_CHECKS:
        yield f"  {len(counted) - _MAX_COUNTED_CHECKS} more checks in result.json"


def _describe_counts(result: Result) -> str:
    """Count the instances of a check's rules, and name the rules that had none."""
    parts = []
    tested = []
    unused = []
    for evaluated in result.evaluated:
        rule, instances = evaluated.obligation, evaluated.instances
        # A run that holds may lack even a required rule, which is then listed as not exercised.
        if rule.required and (instances or result != "ok"):
            parts.append(f"{rule.unit} ({instances:,})")
        elif instances:
            tested.append(f"{rule.id} ({instances:,})")
        else:
            unused.append(rule.id)
    parts += tested if len(tested) <= _MAX_RULES else [f"{len(tested)} rules"]
    text = ", ".join(parts) or "nothing"
    if isinstance(result, Unknown) and not result.vacuous and result.rule in unused:
        unused.remove(result.rule)
        text += f"; undecided: {result.rule}"
    if unused:
        text += f"; not exercised by this run: {', '.join(unused)}"
    return text


def _skipped(run: RunResult, *, is_brief: bool = False) -> Iterator[str]:
    """List the invariants that checks could not evaluate, grouped by what would enable them."""
    # A bundled protocol leaves the reader nothing to change, and the JSON result still has these
    # rules. But AC4 is skipped because of the scenario's faults, so the full report says so.
    shows_all = not is_bundled(run.scenario)
    # The ids of atomic commit's rules, such as AC1, say nothing without their texts.
    numbered = {rule.id: f"{rule.id} ({rule.text})" for rule in commit.OBLIGATIONS if rule.text}
    for name, result in run.checks:
        invariants_by_need: dict[str, list[str]] = {}
        for invariant, needs in result.skipped:
            is_shown = shows_all or (invariant == commit.AC4.id and not is_brief)
            if is_shown and not is_repetition(needs, result.why):
                invariants_by_need.setdefault(needs, []).append(numbered.get(invariant, invariant))
        if invariants_by_need:
            yield from ("", f"not evaluated by {name} (see docs/contracts.md)")
        for needs, invariants in invariants_by_need.items():
            listed = "; ".join(invariants[:_MAX_SKIPPED])
            if (more := len(invariants) - _MAX_SKIPPED) > 0:
                listed += f"; {more} more in result.json"
            yield from textwrap.wrap(listed, 98, initial_indent="  ", subsequent_indent="  ")
            yield f"    needs {needs}"


def _metrics(result: Mapping[str, Any], max_lines: int | None) -> Iterator[str]:
    skipped = result.get("skipped_metrics", {})
    for family, metric in result["metrics"].items():
        if metric or family not in skipped:
            yield from metric_lines({family: metric}, max_lines)
        if family in skipped:
            state = "incomplete" if metric else "not measured"
            yield from ("", f"{family}: {state}; expected {skipped[family]}")


def _why(name: str, result: Result) -> str:
    """Return the explanation to print next to a check's verdict.

    If a consistency check on client operations failed, return the property that should have held.
    Otherwise return the check's own message.
    """
    if isinstance(result, Violated) and result.counterexample.operations and name in CHECKS:
        return f"expected: {CHECKS[name].text}"
    return result.why


VERDICT_LABELS = {"ok": "HOLDS", "violated": "VIOLATED", "unknown": "INCONCLUSIVE"}


def _coverage_conditions(run: RunResult) -> Iterator[str]:
    """Tabulate which of the situations listed under the scenario's ``sometimes`` key occurred."""
    rows = [[_format_reached(*progress), name] for name, progress in run.situations.items()]
    if rows:
        yield ""
        yield from table(("reached", "coverage condition"), rows)


def _format_reached(reached: int | None, steps: int | None, at_us: int | None) -> str:
    """Format the time at which a coverage condition (a sequence of steps) was met.

    If the condition was not met, return how many of its steps occurred in the run.
    """
    if at_us is not None:
        return f"at {format_timestamp(at_us)}"
    return f"{reached} of {steps} steps" if reached else coloured("unused", "no")


def _faults(run: RunResult, until_us: int) -> Iterator[str]:
    """Tabulate the faults that started by ``until_us``, and count the later ones."""
    effects = {record.index: record.effects for record in run.fault_records if record.acted}
    is_whole_run = until_us == run.end_us
    rows = []
    for usage in run.usage:
        has_acted = usage.index in effects
        if usage.start_time_us <= until_us and (has_acted or is_whole_run):
            affected = count(effects[usage.index]) if has_acted else coloured("unused", "unused")
            nodes = format_chosen_nodes(usage.targets, usage.groups)
            rows.append([affected, nodes, _describe_in_run_time(usage)])
    later = sum(usage.start_time_us > until_us for usage in run.usage)
    if run.usage:
        yield ""
    if rows:
        yield from table(("affected", "nodes", "fault"), rows, right=(0,))
    if later:
        more = "more " if rows else ""
        noun = "fault" if later == 1 else "faults"
        yield f"  {count(later)} {more}{noun} after the violation"
    if rows and run.startup_us:
        startup = format_seconds(run.startup_us)
        yield f"  These times include {startup} of start-up; the scenario counts from its end."


def _describe_in_run_time(usage: Usage) -> str:
    """Describe a fault with the times that the trace and the explanation give."""
    trigger = usage.trigger_status_suffix if usage.fault.after else ""
    return describe(postponed(usage.fault, usage.offset_us), seconds=True) + trigger


def _rejections(run: RunResult) -> Iterator[str]:
    """Tabulate the administrative operations, such as membership changes, that did not succeed."""
    tallies = run.refused
    if not tallies:
        return
    numbers = {
        "rejected": [tally.refused - tally.unknown for tally in tallies],
        "outcome unknown": [tally.unknown for tally in tallies],
    }
    shown = {heading: column for heading, column in numbers.items() if any(column)}
    rows = [
        [*(f"{number} of {tally.calls}" for number in own), tally.operation, tally.last]
        for tally, *own in zip(tallies, *shown.values(), strict=True)
    ]
    yield ""
    yield from table((*shown, "operation", "last reason"), rows, right=tuple(range(len(shown))))


def _remarks(result: Mapping[str, Any]) -> Iterator[str]:
    """List the ways in which a run on real processes differed from a simulation."""
    if result.get("remarks"):
        yield ""
        yield "differences from a simulated run"
        yield from (f"  {remark}" for remark in result["remarks"])


def _messages(messages: Mapping[str, Any]) -> str:
    dropped: Mapping[str, int] = messages["dropped"]
    reasons = ", ".join(f"{count(number)} {reason}" for reason, number in dropped.items())
    text = f"messages: {count(messages['sent'])} sent, {count(messages['delivered'])} delivered"
    text += f", {count(sum(dropped.values()))} dropped"
    if reasons:
        text += f" ({reasons})"
    if messages["duplicated"]:
        text += f", {count(messages['duplicated'])} duplicated"
    return text


def _trace(run: RunResult) -> Iterator[str]:
    recorder = run.cluster.recorder
    if recorder is not None:
        yield f"trace:    {count(recorder.next_id)} events, digest {run.digest}"


def location_lines(result: Mapping[str, Any]) -> Iterator[str]:
    """Yield the paths of a saved run's folder and viewer page, given its JSON result."""
    artifacts = result["artifacts"]
    yield f"folder:   {artifacts['folder']}"
    if artifacts.get("view"):
        yield f"view:     {artifacts['view']}"


def last_lines(result: Mapping[str, Any]) -> Iterator[str]:
    """Yield the closing lines of a run's report: the plot paths and the replay command."""
    yield from (f"plot:     {plot}" for plot in result["artifacts"]["figures"])
    yield f"replay:   {replay_command(result)}"


def replay_command(result: Mapping[str, Any]) -> str:
    """Return the shell command that reproduces a saved run, given its JSON result."""
    artifacts = result["artifacts"]
    if artifacts["trace"] is None:
        scenario = shell.quote(artifacts["scenario"])
        return shell.with_trust(f"splitbrain run {scenario} --seed {result['seed']}")
    return shell.with_trust(f"splitbrain replay {shell.quote(os.fspath(artifacts['folder']))}")
