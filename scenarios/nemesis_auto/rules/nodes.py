"""Rules that crash, restart or slow down nodes, and that fire their timers."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from splitbrain.protocols.assumptions import Crashes, declares
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.spec import spec_of
from splitbrain.protocols.values import MS, NodeId
from splitbrain.scenarios.nemesis_auto.planner import ANYONE, Planner, When, rule
from splitbrain.scenarios.nemesis_auto.small_clusters import is_tested_by_listed_crashes
from splitbrain.sim.faults import faults as f
from splitbrain.sim.faults.targets import TRIGGER

_RESTARTS_AFTER_SENDING = 12  # the limits for each type of message
_RESTARTS_AFTER_RECEIVING = 25


# -- crashes at a time ----------------------------------------------------------------------------


def crash(plan: Planner, when: When) -> None:
    """Crash the leader, or some nodes that may restart, within ``max_failures``."""
    draw, model, limit = plan.draw, plan.setup.model, plan.setup.model.assumptions.max_failures
    down = _down_during(plan, when)
    candidates = [node for node in model.nodes_that("recover") if node not in down]
    size = draw.choice((1, 1, 1, 1, 1, 2, len(candidates)))
    if limit is not None:
        size = min(size, limit - len(down))
    if size == 1 and may_crash_leader(plan) and plan.aims_at_leader():
        nodes = plan.leader
    else:
        nodes = f.node_targets(draw.subset(candidates, max(0, size)))
    has_steps = not plan.setup.scenario.kinds.has_programs
    is_mid_step = has_steps and when.length_us >= plan.line.pace_us and draw.chance(0.2)
    escape = draw.choice(range(min(3, len(plan.nodes)))) if is_mid_step else None
    if nodes:
        plan.crash(when, nodes, escape)


def restart(plan: Planner, when: When) -> None:
    """Restart so quickly that messages to the previous incarnation are still in flight."""
    down_us = 1 if plan.draw.chance() else plan.draw.scaled(0.02, 0.5)
    crash(plan, when.with_length(min(down_us, when.length_us)))


def may_crash_leader(plan: Planner) -> bool:
    """Return whether any leader may crash. A role is resolved only at run time."""
    model = plan.setup.model
    may_lead = plan.setup.pilot.leader_candidates or {*plan.nodes} - model.one_shot
    return model.assumptions.max_failures is None and may_lead <= {*model.nodes_that("recover")}


def lasting_crashes(plan: Planner, *models: Crashes, at_least: int = 0) -> None:
    """Crash up to ``max_failures`` nodes for good or, without that limit, a minority of a kind."""
    draw, line, model = plan.draw, plan.line, plan.setup.model
    down = len(_down_during(plan, When(line.start_us)))
    candidates, limit = model.nodes_that(*models), model.assumptions.max_failures
    if limit is None:
        minorities = model.minorities(*models)
        spare = [n for nodes, size in minorities for n in draw.subset(nodes, max(0, size - down))]
        candidates, limit = spare or candidates, len(spare) or at_least
    else:
        limit = min(limit, len(plan.nodes) - 1) - down
    if (limit := min(limit, len(candidates))) <= 0:
        return
    for node in draw.subset(candidates, draw.choice(range(1, limit + 1))):
        at_us = draw.time_between(line.start_us, line.heal_us)
        at_us = min(plan.during_next_call(at_us, 2 * line.pace_us), line.heal_us)
        plan.crash(When(at_us), f.node_targets([node]))


def _down_during(plan: Planner, when: When) -> set[object]:
    """Return the named nodes that are down, and a placeholder for each one that may be."""
    down: set[object] = set()
    for index, fault in enumerate(plan.overlapping(when)):
        if not isinstance(fault, f.Crash | f.CrashLoop | f.Restart):
            continue
        for target in fault.targets:
            if target.kind == "node":
                down.add(target.name)
            else:
                is_counted = target.kind in ("role", "random") and not target.domain
                count = target.count if is_counted else len(plan.nodes)
                down |= {(index, number) for number in range(count)}
    return down


# -- crashes at a message -------------------------------------------------------------------------


def crashes_in_broadcasts(plan: Planner) -> None:
    """Crash a minority for good, each node at some time or in the middle of a broadcast.

    Only a crash within that one step shows whether the others relay the message, and a crash at a
    random time almost never falls there.
    """
    draw, model, kinds = plan.draw, plan.setup.model, plan.setup.scenario.kinds
    share = 0.3 if model.nodes_that("recover") else 0.8
    if not (plan.setup.needs.permanent_crash or draw.chance(share)):
        return
    groups: list[list[NodeId]] = []  # one for each crash
    for kind, (nodes, size) in zip(kinds, model.minorities("stop", "recover"), strict=True):
        if nodes and kinds.needed_back.isdisjoint(("all", kind.name)):
            groups += [nodes] * size
    count = draw.choice((1, len(groups)))
    if (limit := model.assumptions.max_failures) is not None:
        count = min(count, limit)
    at_us, heal_us = plan.at_some_call(), plan.line.heal_us
    for nodes in draw.subset(groups, count):
        later_us = min(draw.time(at_us + draw.unit_us * draw.log_uniform(0.01, 3)), heal_us)
        if (send := _some_send(plan, nodes, at_us)) and draw.chance(0.6):
            send = replace(send, within_us=heal_us - at_us)
            plan.crash(When(at_us).after(send), (TRIGGER,), _some_escape(plan))
        else:
            plan.crash(When(later_us), f.node_targets([draw.choice(nodes)]))
        if draw.chance():  # the next one to crash may be the only node that this one has reached
            at_us = later_us


def restarts_of_senders(plan: Planner, nodes: Sequence[NodeId]) -> None:
    """Restart nodes when they send: the others then know what a node may have forgotten."""
    draw, is_limited = plan.draw, plan.setup.model.assumptions.max_failures is not None
    senders = draw.subset(nodes, 1 if is_limited else draw.choice((1, 2, len(nodes))))
    at_us = plan.at_some_call()
    if send := _some_send(plan, senders, at_us):
        for_us = 1 if draw.chance(0.7) else draw.scaled(0.02, 3)
        send = replace(send, for_us=for_us, repeat=draw.choice((1, 3, _RESTARTS_AFTER_SENDING)))
        escape = _some_escape(plan) if draw.chance(0.3) else None
        plan.crash(When(at_us, plan.line.heal_us).after(send), (TRIGGER,), escape)


def restarts_of_bridge(plan: Planner, bridge: f.Partition) -> None:
    """Restart the node that connects two sides after each message. All quorums depend on it."""
    (node,) = bridge.groups
    for name in _message_types(plan):
        send = f.Trigger("sends", name, node, for_us=1, repeat=_RESTARTS_AFTER_SENDING)
        plan.crash(When(bridge.at_us, bridge.until_us).after(send), node)


def instant_restarts(plan: Planner) -> None:
    """Restart random nodes in an instant, or one node after each message of some types."""
    draw, scenario = plan.draw, plan.setup.scenario
    crashes = [one for one in (*plan.faults, *scenario.faults) if isinstance(one, f.Crash)]
    if not (nodes := restartable(plan, len(crashes))):
        return
    style = draw.choice(("none", "random", "forgetful", "forgetful"))
    # A random target could be a node that must not restart.
    if style == "random" and len(nodes) == len(plan.nodes):
        plan.crash(plan.repeatedly(plan.brief(0.5, 1.5), for_us=1), ANYONE)
    elif style != "none":
        _forgetful_node(plan, draw.choice(nodes))


def _forgetful_node(plan: Planner, node: NodeId) -> None:
    kind = next(kind for kind in plan.setup.scenario.kinds if node in kind.nodes)
    received = spec_of(kind.protocol.cls).handlers.keys() - {Request}
    target = f.node_targets([node])
    for name in sorted({message.__name__ for message in received}):
        if plan.draw.chance(0.6):
            event = f.Trigger("receives", name, target, for_us=1, repeat=_RESTARTS_AFTER_RECEIVING)
            plan.crash(plan.throughout.after(event), (TRIGGER,))
    # Its memory matters most if it is all that two quorums have in common.
    if plan.setup.allows("loss", "three nodes") and plan.draw.chance():
        plan.cut(plan.throughout, "bridge", target)


def restartable(plan: Planner, down: int) -> list[NodeId]:
    """Return the nodes of which one may restart while ``down`` others have crashed."""
    limit = plan.setup.model.assumptions.max_failures
    return plan.setup.model.nodes_that("recover") if limit is None or limit > down else []


def _some_send(plan: Planner, nodes: Sequence[NodeId], at_us: int) -> f.Trigger | None:
    """Draw a message that one of ``nodes`` may send, or None if there is none to wait for."""
    draw, types = plan.draw, _message_types(plan)
    if not types or at_us >= plan.line.heal_us:
        return None
    skip = 0 if draw.chance(0.7) else round(draw.log_uniform(1, 12))
    return f.Trigger("sends", draw.choice(types), f.node_targets(nodes), skip)


def _message_types(plan: Planner) -> list[str]:
    classes = plan.setup.scenario.kinds.classes
    return sorted({message.__name__ for cls in classes for message in spec_of(cls).handlers})


def _some_escape(plan: Planner) -> int:
    count: int = plan.draw.choice([1, *range(len(plan.nodes) - 1)])
    return count


# -- speed ----------------------------------------------------------------------------------------


def pause_after_message(plan: Planner, when: When) -> None:
    """Pause the next node to get some type of message, which may have told it that it leads."""
    if types := _message_types(plan):
        event = f.Trigger("receives", plan.draw.choice(types), f.node_targets(plan.nodes))
        plan.pause(when.after(event), (TRIGGER,))


@rule("early timers", share=0.8)
def early_timers(plan: Planner) -> None:
    """Fire the next timer of a random node, or the one after it."""
    every_us = plan.brief(0.15, 0.15, 0.15, 0.3)
    plan.add(f.Fire, plan.repeatedly(every_us), targets=ANYONE)
    plan.add(f.Fire, plan.repeatedly(plan.draw.time(1.1 * every_us)), targets=ANYONE, skip=1)


def slow_part(plan: Planner) -> None:
    """Slow down the disk, the links or the processor of one node, as the profile says."""
    draw, setup, part = plan.draw, plan.setup, plan.setup.profile.slow_part
    node = plan.leader if setup.allows("successors") and draw.chance() else plan.some_node()
    periods = [*plan.periods(3, 8)]  # the leader changes, so each fault finds it again
    if part == "disk" and (limit_us := _longest_fsync_us(plan)):
        with plan.named("a slow disk"):
            _slow_disk(plan, periods, node, min(limit_us, draw.scaled(0.2, 4)))
    elif part == "links" and setup.allows("peers"):
        delay_us = draw.scaled(0.1, 1)
        with plan.named("a node with slow links"):
            for when in periods:
                plan.degrade(when, node, delay_us=delay_us)
    elif part == "processor" and setup.scenario.service is None:
        step_ms = draw.scaled(0.02, 0.3) // MS  # without `service`, that is the factor's unit
        with plan.named("a slow processor"):
            for when in periods if step_ms > 1 else ():
                plan.add(f.Slow, when, targets=node, factor=step_ms)


def _slow_disk(plan: Planner, periods: Sequence[When], node: f.Targets, delay_us: int) -> None:
    """Slow a disk down. In some seeds its node also restarts, and loses the pending writes."""
    model, grain_us = plan.setup.model, plan.draw.grain_us
    may_restart = model.assumptions.max_failures is None and not model.nodes_that("none", "stop")
    restarts = may_restart and plan.draw.chance()
    # A crash could undo a slow first boot, but NFD-S counts heartbeats from a common start.
    earliest_us = grain_us if is_tested_by_listed_crashes(plan.setup.scenario) else 0
    for period in periods:
        # Without a gap, the writes of one period would also wait for the next.
        until_us = period.at_us + period.length_us - grain_us
        plan.stall_disk(When(max(period.at_us, earliest_us), until_us), node, delay_us)
        if restarts and period.at_us < until_us - grain_us:
            plan.crash(When(until_us - grain_us, until_us), node)


def _longest_fsync_us(plan: Planner) -> int:
    """Return how long a slow disk may delay a write, or 0 if there is to be none."""
    scenario = plan.setup.scenario
    classes = scenario.kinds.classes
    if not any(spec_of(cls).durable for cls in classes):
        return 0
    if "max_fsync" in scenario.assumptions or any(declares(cls, "max_fsync") for cls in classes):
        return plan.setup.model.assumptions.max_fsync
    return plan.line.heal_us  # without a stated bound, a disk may stall just as a node may pause
