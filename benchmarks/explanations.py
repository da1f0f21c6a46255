"""How often the explanation of a seeded bug's failure shows the decisive step.

Forty bugs were labelled from their code, sorted by protocol and name, and dealt alternately into a
tuning half and a held-out half. Only totals are reported for the second, so that the selection of
steps cannot be fitted to it. A label in ``explanations_<half>.yaml`` has three keys:

* ``step``: the classes of the message, timer or operation handled, or ``crash`` or ``start``.
* ``when``: an expression that is true if such a step is decisive. It can use the payload ``m``, its
  sender ``src``, the node's ``old`` and ``new`` state, every node's new state in ``nodes``, and
  ``out``, which has the last value of each class that the step sent or emitted.
* ``shows``: regular expressions for the fields that a reader needs to see.

A run scores if one step of its explanation is decisive and that step's text matches every pattern.
Each bug contributes the first three failing seeds of its scenario. Two of them are also shrunk.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from typing import Any

import yaml

import splitbrain as sb
from benchmarks import Measurement
from benchmarks.mistakes import CAP, caught, scenario_with_bug
from splitbrain.report.explanation.model import Explanation
from splitbrain.scenarios.process.seeded_bugs import SEEDED_BUGS
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.initial_states import initial_states
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.trace.replay import StateReplay, copy_value
from splitbrain.sim.trace.validate import STEPS

SEEDS, SHRUNK_SEEDS, SHRINK_RUNS, TARGET_PERCENT = 3, 2, 300, 90
HIT, NO_FIELD, NO_STEP, UNLABELLED = "hit", "field not shown", "step not shown", "no decisive step"


@dataclass(frozen=True)
class Label:
    """The decisive step of a seeded bug."""

    step: list[str]
    when: str
    shows: list[str]


class _Record(dict[str, Any]):
    """A trace value whose fields are attributes. A missing one is None."""

    def __getattr__(self, name: str) -> Any:
        return _record(self.get(name))

    def __getitem__(self, key: str) -> Any:
        return _record(super().__getitem__(key))

    def items(self) -> Any:
        return [(key, self[key]) for key in self]


def _record(value: Any) -> Any:
    """Wrap one level only, because a label reads little of a state that may hold a long log."""
    if isinstance(value, list):
        return [*map(_record, value)]
    return _Record(value) if isinstance(value, dict) else value


def labels(half: str) -> dict[str, Label]:
    """Read the labels of ``tuning`` or ``held_out``, by the bug's name."""
    text = Path(__file__).with_name(f"explanations_{half}.yaml").read_text(encoding="utf-8")
    return {bug: Label(**keys) for bug, keys in yaml.safe_load(text).items()}


def decisive_steps(run: RunResult, label: Label) -> Iterator[int]:
    """Yield the ids of the events that a label describes."""
    state, when = StateReplay(initial_states(run)), compile(label.when, "when", "eval")
    for event in run.cluster.recorder.events():
        node, kind = event["node"], event["kind"]
        name = event.get("value", {}).get("$", kind) if kind in STEPS else kind
        if name not in label.step or node not in run.scenario.nodes:
            state.apply(event)
            continue
        old = _record(copy_value(state.fields(node)))
        state.apply(event)
        outputs = (one.get("observe", one.get("value")) for one in event.get("effects", ()))
        names = {
            "m": _record(event.get("value")),
            "src": event.get("src"),
            "old": old,
            "new": _record(state.fields(node)),
            "nodes": (_record(state.fields(other)) for other in run.scenario.nodes),
            "out": _record({one.get("$"): one for one in outputs if isinstance(one, dict)}),
        }
        if eval(when, names):
            yield event["id"]


def score(explanation: Explanation, decisive: set[int], label: Label) -> str:
    """Return `HIT`, or what is missing. A run without a decisive step counts as a miss."""
    texts = [step.text for step in explanation.steps if step.event in decisive]
    if any(all(re.search(pattern, text) for pattern in label.shows) for text in texts):
        return HIT
    return NO_FIELD if texts else NO_STEP if decisive else UNLABELLED


def _score_bug(bug: str, label: Label, seeds: int) -> dict[str, list[str]]:
    """Score a bug's first failing seeds, shrunk and unshrunk."""
    scenario = scenario_with_bug(SEEDED_BUGS[bug])
    scores: dict[str, list[str]] = {"shrunk": [], "unshrunk": []}
    for seed in islice((seed for seed in range(1, CAP + 1) if caught(scenario, seed)), seeds):
        runs = {"unshrunk": run_scenario(scenario, seed, raises=False)}
        if len(scores["shrunk"]) < SHRUNK_SEEDS:
            runs["shrunk"] = sb.shrink(runs["unshrunk"], runs=SHRINK_RUNS).run()
        for form, one in runs.items():
            scores[form].append(score(sb.explain(one), {*decisive_steps(one, label)}, label))
    return scores


def _total(half: str, form: str, scores: list[str]) -> Measurement:
    percent = 100 * scores.count(HIT) / len(scores)
    note = f"{scores.count(HIT)} of {len(scores)} runs"
    note += f", {scores.count(UNLABELLED)} with {UNLABELLED}" if UNLABELLED in scores else ""
    if (half, form) != ("held_out", "shrunk"):
        return Measurement(f"{half}, {form}", round(percent), "%", note=note)
    target, ok = f"≥ {TARGET_PERCENT} %", percent >= TARGET_PERCENT
    return Measurement(f"{half}, {form}", round(percent), "%", target=target, ok=ok, note=note)


def run(smoke: bool) -> list[Measurement]:
    """Score both halves, or one seed of one bug of the tuning half for a smoke test."""
    rows = []
    for half in ("tuning",) if smoke else ("tuning", "held_out"):
        chosen = islice(labels(half).items(), 1 if smoke else None)
        bugs = {bug: _score_bug(bug, label, 1 if smoke else SEEDS) for bug, label in chosen}
        for form in ("shrunk", "unshrunk"):
            rows.append(_total(half, form, [one for bug in bugs.values() for one in bug[form]]))
            for bug, scores in bugs.items() if half == "tuning" else ():
                misses = ", ".join(sorted({*scores[form]} - {HIT}))
                unit = f"of {len(scores[form])} runs"
                rows.append(Measurement(f"  {bug}", scores[form].count(HIT), unit, note=misses))
    return rows
