"""Rules that cut links, or that lose, delay and repeat messages."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from splitbrain._runtime.bundled_classes import is_bundled_protocol
from splitbrain._runtime.text import join_with_and
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.nemesis_auto.planner import ANYONE, EVERYONE, Planner, When, rule
from splitbrain.scenarios.nemesis_auto.rules.nodes import crash
from splitbrain.scenarios.traffic.spec import Traffic
from splitbrain.sim.faults import faults as f

_MAX_RESTARTS = 16  # during late duplicates or replays
_MAX_SPLITS = 10
_SHARE_USUAL_TYPES = 0.8  # of the lost types: those that the pilot saw, or that the user handles


# -- one fault, at a given time -------------------------------------------------------------------


def partition(plan: Planner, when: When, shape: f.Shape, *groups: f.Targets) -> None:
    """Cut links. Half of the partitions let the messages in flight arrive."""
    plan.cut(when, shape, *groups, keep_in_flight=plan.draw.chance())


def split(plan: Planner, when: When) -> None:
    """Cut off a minority, which may have the leader."""
    if plan.aims_at_leader():
        partition(plan, when, "minority", plan.leader)
    else:
        partition(plan, when, "groups", plan.some_half())


def delay(plan: Planner, when: When) -> None:
    """Delay the messages of some links, within ``max_delay``."""
    model, links, delay_us = plan.setup.model, plan.some_links(), plan.draw.scaled(0.3, 2)
    if not model.is_asynchronous:
        delay_us = round(model.spare_delay_us * plan.draw.between(0.3, 1))
        if any(isinstance(fault, f.Link) for fault in plan.overlapping(when)):
            return  # the delays would add up
    if delay_us:
        plan.degrade(when, *links, both=False, delay_us=delay_us)


def lost_replies(plan: Planner, when: When) -> None:
    """Make clients retry operations that have already taken effect."""
    clients = f.node_targets(f"c{number + 1}" for number in range(plan.load.clients))
    plan.degrade(when, dst=clients, both=False, loss=round(plan.draw.between(0.2, 0.8), 2))


# -- all links, throughout the faults -------------------------------------------------------------


@rule("asynchrony", "peers", share=0.3)
def noise(plan: Planner) -> None:
    """Degrade all links a little, in one to three ways."""
    draw, assumptions = plan.draw, plan.setup.model.assumptions
    effects: list[dict[str, Any]] = [{"jitter_us": draw.scaled(0.05, 0.6)}]
    if assumptions.loss:
        effects.append({"loss": draw.log_uniform(0.02, 0.3)})
    if not assumptions.fifo:
        effects.append({"reorder_us": draw.scaled(0.3, 4), "reorder": draw.log_uniform(0.03, 0.3)})
    if assumptions.duplicates:
        late_us = 1 if assumptions.fifo else draw.scaled(0.1, 4)
        effects.append({"duplicate": draw.log_uniform(0.03, 0.4), "duplicate_us": late_us})
    chosen = draw.subset(effects, draw.choice((1, 2, 2, 3)))
    plan.degrade(plan.throughout, **{key: one[key] for one in chosen for key in one})


@rule("reordering", share=0.25)
def late_duplicates(plan: Planner) -> None:
    """Deliver old messages, which show what a node has forgotten, such as a vote.

    If the assumptions rule out duplicates, the messages themselves come late.
    """
    draw = plan.draw
    late_us = min(draw.scaled(0.3, 10), draw.time(plan.throughout.length_us / 2))
    when = plan.throughout.ending_early(late_us)
    effect = "duplicate" if plan.setup.model.assumptions.duplicates else "reorder"
    effects: dict[str, Any] = {effect: draw.log_uniform(0.1, 0.6), f"{effect}_us": late_us}
    plan.degrade(when, **effects)
    if plan.setup.allows("recovery") and draw.chance():
        _restart_regularly(plan, when, late_us * draw.log_uniform(0.1, 1))


@rule("replays", share=1 / 3)
def replays(plan: Planner) -> None:
    """Replay old messages. A node that restarts may number its requests from the start again."""
    plan.tamper(plan.throughout, "replay")
    if plan.setup.allows("recovery") and plan.draw.chance():
        _restart_regularly(plan, plan.throughout, plan.draw.scaled(1, 4))


def _restart_regularly(plan: Planner, when: When, up_us: float) -> None:
    every_us = plan.draw.time(max(when.length_us / _MAX_RESTARTS, up_us))
    for offset_us in range(every_us, when.length_us, every_us):
        crash(plan, When(when.at_us + offset_us).with_length(1))


def bad_network(plan: Planner) -> None:
    """Lose or reorder many messages, or lose all of some types, as the profile says."""
    draw, setup, network = plan.draw, plan.setup, plan.setup.profile.network
    if network == "loss" and setup.allows("loss"):
        with plan.named("heavy loss"):
            plan.degrade(plan.throughout, loss=round(draw.between(0.15, 0.45), 2))
    elif network == "reordering" and not setup.model.assumptions.fifo:
        share = round(draw.between(0.3, 0.6), 2)
        with plan.named("heavy reordering"):
            plan.degrade(plan.throughout, reorder=share, reorder_us=draw.scaled(0.15, 3))
    elif network == "lost types" and setup.allows("loss", "peers"):
        _lost_types(plan)


def _lost_types(plan: Planner) -> None:
    """Lose each of one or two types of message for a while, to one node or to all."""
    draw, classes, seen = (
        plan.draw,
        plan.setup.scenario.kinds.classes,
        plan.setup.pilot.message_types,
    )
    types = {message for cls in classes for message in spec_of(cls).handlers} - {Request}
    handled = sorted({one.__name__ for one in types})
    usual = sorted({t.__name__ for t in types if t.__name__ in seen or not is_bundled_protocol(t)})
    if not handled or plan.throughout.length_us <= 0:
        return
    lost = []
    for _ in range(draw.choice((1, 2, 2))):
        lost.append(draw.choice(usual if usual and draw.chance(_SHARE_USUAL_TYPES) else handled))
        receivers = EVERYONE if draw.chance() else plan.some_node()
        length_us = draw.time(plan.throughout.length_us * draw.between(0.2, 0.8))
        plan.tamper(plan.sometime(length_us), "drop", receivers, lost[-1])
    plan.names.append(f"lost {join_with_and(sorted(set(lost)))} messages")


@rule("loss")
def unanswered_client(plan: Planner) -> None:
    """Lose all replies to the first client, so that it still retries at the next leader."""
    has_calls = type(plan.setup.scenario.traffic) is Traffic and not plan.load.is_idle
    if plan.setup.profile.loses_replies and has_calls:
        when = plan.sometime(min(plan.draw.scaled(4, 10), plan.throughout.length_us))
        with plan.named("lost replies to c1"):
            plan.degrade(when, dst=f.node_targets(["c1"]), both=False, loss=1.0)


# -- rounds that reach only some nodes ------------------------------------------------------------


def storm(plan: Planner) -> None:
    """Make any order of messages likely, with late ones or with rounds of bad links."""
    # A protocol that decides once has few messages. They must reach only some nodes for several
    # rounds in a row, or the first round decides.
    share_of_bad_links = 0.15 if plan.setup.scenario.traffic else 0.5
    if plan.setup.allows("peers") and plan.draw.chance(share_of_bad_links):
        _bad_links(plan)
    else:
        _late_messages(plan)
        _isolations(plan)


def _late_messages(plan: Planner) -> None:
    draw, assumptions, when = plan.draw, plan.setup.model.assumptions, plan.throughout
    late_us = plan.brief(2, 5)
    plan.degrade(when, jitter_us=plan.brief(0.06, 0.2))
    if assumptions.fifo:  # a late message holds up the later ones
        for rounds in _rounds_of_links(plan, plan.brief(0.5, 2), share=0.3):
            plan.hold(rounds, ANYONE, ANYONE, both=False)
    else:
        plan.degrade(when, reorder=draw.choice((0.15, 0.35)), reorder_us=late_us)
    if assumptions.loss:
        plan.degrade(when, loss=draw.choice((0.1, 0.1, 0.3)))
    if assumptions.duplicates and not assumptions.fifo and draw.chance():
        plan.degrade(when, duplicate=0.2, duplicate_us=late_us)


@rule("loss", "peers", share=1 / 3)
def _isolations(plan: Planner) -> None:
    round_us = plan.brief(0.5, 2)
    plan.cut(plan.repeatedly(round_us, for_us=plan.draw.time(0.9 * round_us)), "isolate", ANYONE)


def _bad_links(plan: Planner) -> None:
    round_us, share = plan.brief(0.5, 1, 2), plan.draw.choice((0.4, 0.7))
    plan.degrade(plan.throughout, jitter_us=plan.brief(0.06, 0.2))
    if plan.setup.allows("loss"):
        share /= 2
        for rounds in _rounds_of_links(plan, round_us, share=share):
            plan.cut(rounds, "one_way", ANYONE, ANYONE)
    for rounds in _rounds_of_links(plan, plan.brief(0.5, 1, 2, 4), share=share):
        plan.hold(rounds, ANYONE, ANYONE, both=False)


def _rounds_of_links(plan: Planner, round_us: int, *, share: float) -> list[When]:
    """Return the times of so many faults of random links that about ``share`` are affected."""
    times = plan.throughout.length_us // round_us
    rounds = replace(plan.throughout.with_length(round_us), every_us=round_us, times=times)
    size = len(plan.nodes)
    return [rounds] * round(share * size * size)  # both ends may be the same node


@rule("asynchrony", "peers", share=0.6)
def contention(plan: Planner) -> None:
    """Let the first calls meet a bad network, or a protocol may decide before any fault begins."""
    draw, setup = plan.draw, plan.setup
    when = When(plan.load.first_us).with_length(draw.scaled(2, 15))
    if setup.allows("loss") and draw.chance(0.35):
        at_us, typical_us = when.at_us, draw.unit_us * draw.log_uniform(0.1, 2)
        for _ in range(draw.choice(range(1, _MAX_SPLITS))):
            until_us = at_us + draw.time(typical_us * draw.between(0.2, 1.8))
            plan.cut(When(at_us, until_us), "groups", plan.some_half())
            at_us = until_us
    elif setup.allows("loss", "three nodes") and draw.chance(0.4):
        plan.cut(when, "bridge", plan.some_node())
    else:
        late_us = draw.scaled(0.05, 3)
        effects: dict[str, Any] = {"jitter_us": late_us}
        if setup.allows("reordering") and draw.chance(0.7):
            effects = {"reorder": 0.5, "reorder_us": late_us}
        if setup.allows("loss") and draw.chance():
            effects["loss"] = round(draw.between(0.1, 0.5), 2)
        # This may outlast the period with faults, which then grows.
        plan.add(f.Link, when, src=EVERYONE, dst=EVERYONE, **effects)


@rule("loss", "peers", share=0.2)
def long_outage(plan: Planner) -> None:
    """Cut a node off for longer than the others are likely to repeat what it misses."""
    draw, at_us, node = plan.draw, plan.at_some_call(), plan.some_node()
    last_us = max(at_us, plan.load.last_us or 0)
    until_us = draw.time(last_us + draw.unit_us * draw.log_uniform(3, 20))
    plan.cut(When(at_us, until_us), "isolate", node)
