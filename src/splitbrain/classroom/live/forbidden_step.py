"""Finds the step that a removed rule forbids, and describes it.

A rule's scenario is run with and without its seeded bug. The forbidden step is the first one that
both runs take, at the same time and node and for the same cause, but with different actions.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import msgspec

from splitbrain.classroom.live.branch_simulation import BranchRun
from splitbrain.classroom.live.playgrounds.rules import Rule
from splitbrain.classroom.live.step_phrases import Action, Step, describe_cause, list_actions
from splitbrain.scenarios.loader import scenario_of
from splitbrain.scenarios.model import Scenario

_decode = msgspec.json.Decoder().decode


class ForbiddenStep(NamedTuple):
    """What ``node`` does at time ``us`` in the run shown, and what it would do in the other."""

    us: int
    node: str
    does: str
    would: str


class _StepKey(NamedTuple):
    """What identifies a step in both runs. Its event id does not, once they have diverged."""

    us: int
    node: str
    kind: str
    trigger: str
    occurrence: int  # a node that resumes may get several messages from one sender in one instant


def find_forbidden_step(
    scenario: Scenario, rule: Rule, seed: int, until_us: int
) -> ForbiddenStep | None:
    """Compare a rule's run, with the rule removed or restored, to the run of the other case.

    Returns None if they agree until ``until_us``, as when the user's actions have averted the step.
    """
    is_removed = bool(scenario.raw.get("mistake"))
    other = scenario_of(scenario, {"mistake": None if is_removed else rule.mistake})
    other_steps = dict(_steps(other, seed, until_us))
    names_detectors = len((scenario.raw.get("parameters") or {}).get("detectors", ())) > 1
    for key, step in _steps(scenario, seed, until_us):
        if key not in other_steps or rule.watch not in (None, key.node):
            continue
        actions = list_actions(step, names_detectors=names_detectors)
        alternatives = list_actions(other_steps[key], names_detectors=names_detectors)
        done, instead = (
            _first_unmatched(actions, alternatives),
            _first_unmatched(alternatives, actions),
        )
        if done or instead:
            does = _describe_step(step, done, instead)
            return ForbiddenStep(key.us, key.node, does, _describe_other(done, instead, is_removed))
    return None


def _steps(scenario: Scenario, seed: int, until_us: int) -> Iterator[tuple[_StepKey, Step]]:
    run = BranchRun(scenario, seed)
    run.run_to(until_us)
    run.cluster.close()
    seen: Counter[tuple[int, str, str, str]] = Counter()
    for step in map(_decode, run.lines()):
        if "node" in step:
            # A seeded bug may send a message class of its own, so only the sender is compared.
            trigger = step.get("src") or str(step.get("value"))
            alike = (step["t"], step["node"], step["kind"], trigger)
            seen[alike] += 1
            yield _StepKey(*alike, occurrence=seen[alike]), step


def _first_unmatched(actions: Sequence[Action], others: Sequence[Action]) -> Action | None:
    return next((one for one in actions if not any(map(one.is_like, others))), None)


def _describe_step(step: Step, done: Action | None, instead: Action | None) -> str:
    if done is not None:
        conjunction, predicate = " and", done.third_person
    else:
        assert instead is not None
        conjunction, predicate = ", but", f"does not {instead.phrase}"
    if cause := describe_cause(step):
        return f"{step['node']} {cause}{conjunction} {predicate}."
    return f"{step['node']} {predicate}."


def _describe_other(done: Action | None, instead: Action | None, is_removed: bool) -> str:
    condition = "With the rule" if is_removed else "Without the rule"
    if done is None:
        return f"{condition}, it would."
    return f"{condition}, it would {instead.phrase if instead else 'not'}."
