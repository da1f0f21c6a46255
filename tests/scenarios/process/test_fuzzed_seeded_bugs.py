"""Every seeded bug gets a verdict from its protocol's fuzzing scenario, whatever a seed draws."""

from __future__ import annotations

from dataclasses import replace
from functools import cache

import pytest

from splitbrain.protocols.api import Log, volatile
from splitbrain.protocols.consensus.raft.entries import Entry
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.scenarios.checks.hints.guarantees import check_so_far
from splitbrain.scenarios.loader import from_value, groups, read_raw
from splitbrain.scenarios.model import ENVIRONMENTS
from splitbrain.scenarios.process.seeded_bugs import seeded_bugs_for
from splitbrain.scenarios.reading.draw_syntax import Choices, parse_draw
from splitbrain.scenarios.reading.drawn_configurations import validating_values_late
from splitbrain.scenarios.reading.errors import ScenarioError
from splitbrain.scenarios.reading.scenario import read_scenario
from splitbrain.scenarios.reading.setting_paths import values_at
from splitbrain.scenarios.reading.skipped_draws import applicable_dimensions
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.units import parse_duration

pytestmark = pytest.mark.slow

# Together, the seeds of a scenario draw every alternative of each of its lists and `one_of`s.
SEEDS = {
    "fuzz-anti-entropy": (1, 2, 3, 4, 5, 6, 7),
    "fuzz-bully": (1, 2, 3, 4),
    "fuzz-chandy-lamport": (1, 2),
    "fuzz-chang-roberts": (1, 2, 3),
    "fuzz-crdt-operations": (1, 2),
    "fuzz-gossip-heartbeat": (1, 2, 3, 4, 5, 6),
    "fuzz-heartbeat": (2, 3, 7, 9, 10, 16, 18, 36, 46),
    "fuzz-lifeguard": (1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 22),
    "fuzz-local-reads": (1, 2, 3),
    "fuzz-multi-paxos": (1, 2, 3, 4, 5, 6, 7, 8, 10, 12),
    "fuzz-paxos": (1, 2, 3),
    "fuzz-paxos-commit": (1, 2, 3, 4),
    "fuzz-pbft": (1, 2, 3, 4, 5, 6, 7, 8, 9),
    "fuzz-phi-accrual": (1, 8, 20, 22),
    "fuzz-ping-ack": (1, 2, 3, 4),
    "fuzz-raft": (9, 2, 7, 8, 10, 11, 19, 22, 62, 76, 89, 124, 145, 156, 86),
    "fuzz-rumor": (2, 3, 4, 6, 7, 8, 11, 25, 27, 28),
    "fuzz-swim": (1, 2, 3, 4, 5, 6, 7, 8),
    "fuzz-three-phase-commit": (1, 2, 3, 4, 6),
    "fuzz-two-phase-commit": (2, 3, 5, 10, 12, 23),
}
FILES = {name: read_raw(name) for name in groups()["hunts"] if name.startswith("fuzz-")}
for raw in FILES.values():  # an environment would leave some entries at their defaults
    raw["draw"].pop(ENVIRONMENTS, None)
CASES = [(name, bug) for name, raw in FILES.items() for bug in seeded_bugs_for(raw["protocol"])]


def load_quickly(name, **keys):
    with validating_values_late():  # the seeds draw every value anyway
        return from_value({**FILES[name], **keys})


@cache
def configurations(name, **keys):
    """Return the scenario that each seed draws, before a nemesis adds anything."""
    # An override of `nemesis` would change what the seeds draw.
    scenario = replace(load_quickly(name, **keys), nemesis=None)
    return {seed: scenario.draw(scenario, seed) for seed in SEEDS[name]}


def configurations_with_bug(name, bug):
    """Return `configurations`, but reuse those of the correct protocol if possible, for speed."""
    raw = {**FILES[name], "mistake": bug}
    if applicable_dimensions(read_scenario(raw)) != applicable_dimensions(
        read_scenario(FILES[name])
    ):
        return configurations(name, mistake=bug)
    return {
        seed: read_scenario({**correct.raw, "mistake": bug, "drawn": None})
        for seed, correct in configurations(name).items()
    }


def without_nulls(settings):
    return {path: value for path, value in settings.items() if value is not None}


def has_unrelated_error(run):
    """Return whether the protocol raised an exception although its guarantees still held.

    A server that has erased a committed entry, say, may well fail when it looks for that entry.
    """
    if run.error is None:
        return False
    before = check_so_far(replace(run, error=None))
    return all(result.verdict != "violated" for _, result in before.checks)


@pytest.mark.parametrize("name", FILES)
def test_seeds_draw_every_alternative(name):
    drawn = [scenario.raw for scenario in configurations(name).values()]
    for label, dimension in parse_draw(drawn[0]["drawn"]).items():
        if isinstance(dimension, Choices):
            seen = [without_nulls(values_at(raw, dimension.paths)) for raw in drawn]
            missed = [one for one in dimension.alternatives if without_nulls(one) not in seen]
            assert missed == [], f"add a seed that draws these choices of {label}"


@pytest.mark.parametrize(("name", "bug"), CASES)
def test_seeded_bug_starts_under_every_alternative(name, bug):
    duration_us = parse_duration(FILES[name]["duration"]) // 20  # enough for Raft to elect a leader
    for seed, drawn in configurations_with_bug(name, bug).items():
        start = replace(drawn, duration_us=duration_us, nemesis=None, checks=(), metrics=())
        run = run_scenario(start, seed, trace=False, raises=False, probing="never")
        assert run.error is None


@pytest.mark.long
@pytest.mark.parametrize(("name", "bug"), CASES)
def test_seeded_bug_gets_a_verdict_under_every_alternative(name, bug):
    scenario = load_quickly(name, mistake=bug)
    runs = (run_scenario(scenario, seed, trace=False, raises=False) for seed in SEEDS[name])
    assert [str(run.error) for run in runs if has_unrelated_error(run)] == []


# -- choices that need a durable field ------------------------------------------------------------


class VolatileTerm(RaftServer):
    current_term: int = volatile(0)


class VolatileLog(RaftServer):
    log: Log[Entry] = volatile(Log())


class Unchanged(RaftServer):
    pass


@pytest.mark.parametrize(
    ("keys", "skipped"),
    [
        ({"mistake": "term-not-durable"}, {"logs", "terms", "keep_alive"}),
        ({"protocol": f"{__name__}:VolatileTerm"}, {"logs", "terms", "keep_alive"}),
        ({"protocol": f"{__name__}:VolatileLog"}, {"logs", "terms", "keep_alive"}),
        ({"protocol": f"{__name__}:Unchanged"}, {"keep_alive"}),
        ({"mistake": "vote-not-durable"}, set()),
        ({"mistake": "acks-before-sync"}, set()),  # it stores its initial log in another field
    ],
)
def test_only_choices_that_need_a_missing_durable_field_are_skipped(keys, skipped):
    variant = configurations("fuzz-raft", **keys)
    for seed, correct in configurations("fuzz-raft").items():
        expected = {
            path: value
            for path, value in correct.drawn.items()
            if path.removeprefix("parameters.") not in skipped
        }
        assert variant[seed].drawn == expected


@pytest.mark.parametrize(
    "draw",
    [
        {"parameters.terms": [{}, {"n3": 6}]},
        {"disks_at_start": {"one_of": [{}, {"parameters.terms": {"n3": 6}}]}},
    ],
)
def test_users_choice_that_needs_a_missing_durable_field_is_refused(draw):
    with pytest.raises(ScenarioError, match="a durable field of TermNotDurable"):
        from_value({**FILES["fuzz-raft"], "mistake": "term-not-durable", "draw": draw})
