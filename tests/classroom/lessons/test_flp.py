"""The FLP lesson's statements also hold for other seeds and settings."""

from __future__ import annotations

from functools import cache

import pytest

from splitbrain.classroom.lessons.catalogue import lesson
from splitbrain.classroom.lessons.flp import calm_us
from splitbrain.classroom.lessons.runner import play
from splitbrain.classroom.lessons.scene import Scene

pytestmark = pytest.mark.slow


@cache
def run_of(seed: int, *changes: str) -> Scene:
    return play(lesson("flp"), changes, seed)


def decided(scene: Scene) -> tuple[int, int]:
    """Return the time (µs) of the last decision and the decided value."""
    found = scene.observations("Decided")
    assert len(found) == 4
    (value,) = {seen.value for _, _, seen, _ in found}
    return found[-1][0], value


def test_every_round_begins_as_the_first() -> None:
    scene = run_of(1)
    held: dict[int, dict[str, int]] = {}
    for event in scene.select("kind=message type=Report"):
        if event["t"] < calm_us(scene):
            held.setdefault(event["value"]["round"], {})[event["src"]] = event["value"]["value"]
    assert len(held) > 90
    assert all(one == {"n1": 1, "n2": 1, "n3": 1, "n4": 0} for one in held.values())


def test_both_values_are_possible_until_the_delays_end() -> None:
    assert {decided(run_of(seed))[1] for seed in range(1, 8)} == {0, 1}


def test_servers_decide_quickly_without_an_adversary() -> None:
    """Neither uniform delays nor one crashed server prevents a decision."""
    for change in (
        "faults=[]",
        "faults=[{at: 0s, link: all, delay: 200ms}]",
        "link={latency: 100ms}",
    ):
        quiet = ("faults=[]",) if change.startswith("link") else ()
        assert all(decided(run_of(seed, *quiet, change))[0] < 4_000_000 for seed in range(1, 6))
    for node in ("n1", "n4"):
        scene = run_of(1, f"faults=[{{at: 0s, crash: {node}}}]")
        assert len(scene.observations("Decided")) == 3
