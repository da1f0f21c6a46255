"""Tests that no position of a playground's sliders, and no lecture, convicts a correct protocol."""

from __future__ import annotations

import random
from itertools import product

import pytest

from splitbrain.classroom.live.playgrounds import PLAYGROUNDS
from splitbrain.scenarios.runner import run_scenario
from tests.classroom.live.rooms import OPERATIONS

pytestmark = [
    pytest.mark.moderate,
    pytest.mark.filterwarnings("ignore:the first heartbeat can take"),
]

SETTLE_S = 140
"""Seconds of playback after the last action, which cover every deadline of the checks."""


def verdict_of(name, positions, actions, end_s, seed):
    """Run a playground. ``actions`` are (start, end or None, action), in seconds of playback."""
    playground = PLAYGROUNDS[name]

    def at(seconds):
        return f"{round(seconds * playground.speed * 1000)}ms"

    changes = {one.path: positions[one] for one in playground.parameters}
    changes |= {"duration": at(end_s), "faults": []}
    for start, end, action in actions:
        line = {"at": at(start), **action, **({} if end is None else {"until": at(end)})}
        path = "traffic.also" if "client" in line else "workload" if "invoke" in line else "faults"
        changes.setdefault(path, []).append(line)
    return run_scenario(playground.scenario(changes), seed, trace=False).verdict


def network_actions(playground, positions, start, end):
    return [
        (start, end, {"link": "all", one.path: positions[one], "optional": True})
        for one in playground.conditions
        if positions[one] != one.values[0]
    ]


def every_position(playground):
    sliders = playground.parameters + playground.conditions
    for values in product(*(one.values for one in sliders)):
        chosen = {one.label: value for one, value in zip(sliders, values, strict=True)}
        # A large cluster is costly, so it gets only the settings that spread a rumor slowest.
        is_slowest = chosen.get("Fanout") == 1 and chosen.get("Mode") != "push-pull"
        if chosen.get("Nodes", 0) <= 50 or is_slowest:
            yield dict(zip(sliders, values, strict=True))


@pytest.mark.slow
@pytest.mark.parametrize("name", PLAYGROUNDS)
def test_correct_protocol_passes_at_every_position_of_the_sliders(name):
    playground = PLAYGROUNDS[name]
    for seed, positions in enumerate(every_position(playground)):
        if name in OPERATIONS:
            actions, end_s = [(10, None, OPERATIONS[name])], 10 + SETTLE_S
        else:
            # A slider's condition has no end. One that ends would excuse every mistake until then.
            conditions = network_actions(playground, positions, 5, None)
            actions, end_s = [*conditions, (40, None, {"crash": "n2"})], 45 + SETTLE_S
        verdict = verdict_of(name, positions, actions, end_s, seed)
        assert verdict.verdict == "ok", (positions.values(), verdict)


def random_lecture(name, rng):
    """Return the sliders' positions and a teacher's actions, some of which are never undone."""
    playground = PLAYGROUNDS[name]
    sliders = playground.parameters + playground.conditions
    positions = {
        one: rng.choice(one.values[:2] if one.path == "nodes" else one.values) for one in sliders
    }
    actions = network_actions(playground, positions, rng.uniform(1, 30), rng.uniform(31, 90))
    for node in playground.scenario().nodes[:5]:
        start = rng.uniform(1, 60)
        while start < 90:
            fault = rng.choice([{"crash": node}, {"pause": node}, {"partition": [[node]]}])
            end = start + rng.uniform(1, 25) if rng.random() < 0.85 else None
            actions.append((start, end, fault))
            start = 90 if end is None else end + rng.uniform(1, 80)
    if name in OPERATIONS:
        actions.append((rng.uniform(1, 90), None, OPERATIONS[name]))
    return positions, sorted(actions, key=lambda action: action[0])


@pytest.mark.parametrize("name", PLAYGROUNDS)
def test_correct_protocol_passes_random_lectures(name):
    verdicts = []
    for seed in range(4):
        positions, actions = random_lecture(name, random.Random(seed))
        verdict = verdict_of(name, positions, actions, 115 + SETTLE_S, seed)
        assert verdict.verdict != "violated", (seed, verdict)
        verdicts.append(verdict.verdict)
    assert "ok" in verdicts
