"""Rules that depose one leader after another. Random faults seldom produce such a sequence."""

from __future__ import annotations

from dataclasses import replace

from splitbrain.scenarios.nemesis_auto.load import OUTAGE_AFTER_IDLE
from splitbrain.scenarios.nemesis_auto.planner import Planner, When, rule
from splitbrain.scenarios.nemesis_auto.rules.network import partition, split
from splitbrain.scenarios.nemesis_auto.rules.nodes import may_crash_leader, restart
from splitbrain.scenarios.nemesis_auto.setup import Allowance
from splitbrain.sim.faults import faults as f

SUCCESSIONS_NEED: tuple[Allowance, ...] = ("successors", "loss", "three nodes")
_SHAPES: tuple[f.Shape, ...] = ("isolate", "minority")


@rule(*SUCCESSIONS_NEED, share=0.25)
def successions(plan: Planner) -> None:
    """Change the leader while the previous one is still paused or cut off."""
    plan = replace(plan, leader_share=1)
    if plan.draw.chance(0.4):
        paused_successors(plan)
    else:
        _deposed_successors(plan)


def paused_successors(plan: Planner) -> None:
    """Pause each leader until its successor has done some work, and then that successor."""
    draw = plan.draw
    at_us = plan.line.start_us + draw.scaled(1, 2.5)
    while (until_us := at_us + draw.scaled(2.5, 4)) < plan.line.heal_us:
        plan.pause(When(at_us, until_us), plan.leader_or_some_node())
        at_us = until_us + draw.scaled(0.3, 1)


def _deposed_successors(plan: Planner) -> None:
    """Cut the leader off, and depose its successor before the partition heals.

    The first leader then rejoins under a third one, which does not know where their logs diverge.
    """
    draw, line = plan.draw, plan.line
    restarts = may_crash_leader(plan) and draw.chance(0.7)
    restarts_all = restarts and draw.chance()
    cut_us = line.start_us + draw.scaled(1, 2.5)
    while (deposed_us := cut_us + draw.scaled(2, 4)) < line.heal_us:
        healed_us = min(deposed_us + draw.scaled(0.3, 2), line.heal_us)
        split(plan, When(cut_us, healed_us))
        deposed = When(deposed_us, healed_us)
        if restarts_all:  # the first leader then stands in the term of its successor
            plan.crash(
                deposed.with_length(1), f.node_targets(plan.setup.model.nodes_that("recover"))
            )
        elif restarts:
            restart(plan, deposed)
        else:
            partition(plan, deposed, "isolate", plan.leader_or_some_node())
        cut_us = healed_us + draw.scaled(1, 3)


@rule("successors", "loss", "peers")
def cut_in_turn(plan: Planner) -> None:
    """Cut each leader off for about as long as it takes to replace it, if the profile says so."""
    if not plan.setup.profile.cuts_leaders:
        return
    draw, shape = plan.draw, plan.draw.choice(_SHAPES)
    if draw.chance():
        with plan.named("each leader cut off in turn"):
            for when in plan.periods(2, 4):
                plan.cut(when.ending_early(draw.scaled(0.1, 0.8)), shape, plan.leader)
        return
    # A leader that keeps running can notice that it is alone. This one wakes, still cut off, just
    # as its successor stalls, and so when the clients are looking for a leader again.
    running_leader = (replace(plan.leader[0], kind="random"),)  # a pause prefers a running node
    with plan.named("leaders paused and cut off in turn"):
        for when in plan.periods(3.5, 5.5):
            wake_us = when.at_us + draw.time(when.length_us * 0.55)
            healed_us = when.at_us + min(draw.time(when.length_us * 0.8), when.length_us)
            plan.cut(When(when.at_us, healed_us), shape, plan.leader)
            plan.pause(When(when.at_us, min(wake_us, healed_us)), running_leader)
            plan.pause(When(wake_us - draw.grain_us, healed_us), running_leader)


@rule("loss", "three nodes", share=0.5)
def outage_after_idle(plan: Planner) -> None:
    """Cut off the leader of an idle cluster until after its clients have come back.

    Many faults would wake every node, and their end would hide that nobody had noticed them.
    """
    node = plan.leader if plan.setup.allows("successors") else plan.some_node()
    until_us = plan.line.heal_us + OUTAGE_AFTER_IDLE * plan.draw.unit_us
    plan.cut(When(plan.line.start_us, until_us), "isolate", node)
