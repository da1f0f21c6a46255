"""Exercise predicates that accept exactly the outcome that a task asks for.

A scenario's checks are too broad for this: they also fail for reasons that the task does not name.
Each predicate returns a violation if the goal is reached.
"""

from __future__ import annotations

from collections.abc import Hashable

from splitbrain.classroom.lessons.scene import Scene
from splitbrain.sim.check.result import Ok, Result, build_violation


def faults_have_ended(scene: Scene) -> bool:
    """Return whether every fault has an end time before the end of the run."""
    run = scene.run
    return all(one.until_us is not None and one.until_us < run.end_us for one in run.plan.faults)


def two_leaders_in_a_term(scene: Scene) -> Result:
    """Report a violation of election safety."""
    leaders: dict[int, str] = {}
    for at_us, node, won, event in scene.observations("BecameLeader"):
        if node in scene.run.scenario.nodes and leaders.setdefault(won.term, node) != node:
            first = leaders[won.term]
            why = f"{first} and {node} both lead term {won.term}"
            return build_violation(why, (first, node), at_us, (event,))
    return Ok("no term has two leaders")


def two_values_chosen(scene: Scene) -> Result:
    """Report a violation if Paxos chooses two different values."""
    learners: dict[str, str] = {}
    for at_us, node, chosen, event in scene.observations("Chosen"):
        learners.setdefault(chosen.value, node)
        if len(learners) > 1:
            why = ", but ".join(f"{who} learns {value}" for value, who in learners.items())
            return build_violation(why, tuple(learners.values()), at_us, (event,))
    return Ok("at most one value is chosen")


def mixed_outcome(scene: Scene, nodes: tuple[str, ...]) -> Result:
    """Report a violation if one of ``nodes`` commits a transaction that another one aborts."""
    deciders: dict[Hashable, dict[bool, str]] = {}
    for at_us, node, decided, event in scene.observations("Decided"):
        if node in nodes:
            sides = deciders.setdefault(decided.tx, {})
            sides[decided.commit] = node
            if len(set(sides.values())) > 1:
                why = f"{sides[True]} commits a transaction that {sides[False]} aborts"
                return build_violation(why, tuple(sides.values()), at_us, (event,))
    return Ok(f"no two of {', '.join(nodes)} decide a transaction differently")
