"""What each core protocol guarantees in a scenario, and within what time.

A guarantee holds only under the protocol's assumptions. For example, no timeout is eventually
accurate on a link that keeps losing messages. Each guarantee therefore carries the reason, if there
is one, for which this scenario cannot demand it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from math import ceil, log
from typing import Any

from splitbrain.protocols.derived_defaults import is_default
from splitbrain.scenarios.checks.deadline_advice import round_up
from splitbrain.scenarios.completion.conditions import RISK, Conditions, Network, planned_end_us
from splitbrain.scenarios.completion.detector_bounds import arrivals_of, timeouts_of
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.core_protocols import CoreProtocol
from splitbrain.scenarios.traffic.spec import WorkItem
from splitbrain.sim.faults.faults import Fire
from splitbrain.sim.units import format_duration

CHECKS_WITH_BOUNDS: Mapping[str, tuple[str, ...]] = {
    "heartbeat": (
        *("eventually-perfect", "strong-completeness"),
        *("timely-detection", "eventual-strong-accuracy"),
    ),
    "rumor": ("delivered-to-all",),
    "raft": ("eventual-leader", "progress"),
    "two-phase-commit": (),
}
"""The checks that require a bound which `guarantees_of` derives, by registered protocol."""
_MIN_FAILURE = 0.1  # no round of an election or of gossip is taken to be safer than this
_MIN_EXCHANGED = 0.01  # the least probability that both a gossip request and its answer arrive


@dataclass(frozen=True, slots=True)
class Guarantee:
    """A check that a protocol must pass.

    Attributes:
        check: The check's id.
        bound_us: Its time bound, or 0 for a safety property. With ``unless``, it is only a guess.
        unless: Why this scenario cannot demand it, or "".
        detector: The failure detector that it is about, if there are several.
        is_in_auto: Whether ``checks: auto`` includes it. The others apply only if they are listed.
    """

    check: str
    bound_us: int = 0
    unless: str = ""
    detector: str = ""
    is_in_auto: bool = True


def guarantees_of(
    scenario: Scenario, core: CoreProtocol, conditions: Conditions
) -> list[Guarantee]:
    """Return the guarantees of a core protocol, with bounds of two significant digits."""
    # A seeded bug must meet the same bounds as the correct protocol.
    process = replace(scenario, mistake=None).maker()(scenario.nodes[0])
    return [
        replace(guarantee, bound_us=round_up(guarantee.bound_us, digits=2))
        if guarantee.bound_us
        else guarantee
        for guarantee in _BY_PROTOCOL[core.registered](scenario, process, conditions)
    ]


def _first(*reasons: str) -> str:
    return next(filter(None, reasons), "")


def _unmodelled_parameters(scenario: Scenario, *names: str) -> str:
    given = [name for name in names if scenario.parameters.get(name) is not None]
    return f"no time bound is known with the parameter `{given[0]}`" if given else ""


# -- failure detectors ----------------------------------------------------------------------------


def _heartbeat(scenario: Scenario, node: Any, conditions: Conditions) -> Iterator[Guarantee]:
    interval_us, network = node.interval_us, conditions.network
    arrivals = arrivals_of(scenario, conditions, interval_us, node.estimator_reset_gap_us)
    first_beat = node.first_beat_us or 0
    first_beat_us = first_beat if isinstance(first_beat, int) else first_beat[1]
    # A late start delays every heartbeat, for an estimator that expects them at fixed times.
    late_us = max(0, first_beat_us - interval_us)
    delayed = Network(network.fastest_us + late_us, network.slowest_us + late_us, network.loss)
    arrivals = replace(arrivals, network=delayed)
    grace_us = 0 if is_default(node.initial_grace_us) else node.initial_grace_us or 0
    # The last heartbeat before a crash, or the first after a fault, is up to this far away.
    heard_us = max(interval_us, first_beat_us) + network.slowest_us
    unmodelled = _first(
        conditions.unmodelled,
        _unmodelled_parameters(scenario, "peers", "monitors"),
        conditions.untimed,
    )
    if node.initial_grace_us is None:
        unmodelled = unmodelled or "with `initial_grace: null`, a peer may never be suspected"
    if any(isinstance(fault, Fire) and fault.type != "Expire" for fault in scenario.faults):
        unmodelled = unmodelled or "no time bound is known if `fire` can send a heartbeat early"
    has_crash = bool(conditions.max_down or conditions.nemesis_us)

    for name, fresh in node.detectors:
        longest_us, mistaken_us, unbounded = timeouts_of(fresh, arrivals)
        unknown = unmodelled or unbounded
        # The sequences that were tried are a sample, so leave a margin.
        first_us = 0 if unbounded else node.first_heartbeat_timeout_us(name)
        timeout_us = max(longest_us, first_us, grace_us) * 11 // 10
        detection_us = timeout_us + heard_us + 2 * (node.max_local_pause_us or 0)
        bound_us = max(detection_us, (mistaken_us or 0) + 2 * heard_us)
        inaccurate = _first(unknown, conditions.endless, conditions.lossy)
        if mistaken_us is None:
            inaccurate = inaccurate or "the timeout can be too short for a heartbeat that is late"
        detector = name if len(node.detectors) > 1 else ""

        # Completeness needs no timely links, so it replaces ◇P where accuracy cannot be demanded.
        has_only_completeness = bool(inaccurate) and not unknown
        imperfect = inaccurate
        if has_only_completeness and not has_crash:
            imperfect += " (completeness alone needs a node that crashes for good)"
        yield Guarantee("eventually-perfect", bound_us, imperfect, detector)
        # These two count from a crash, at which a fault may still be holding back heartbeats.
        yield Guarantee(
            "strong-completeness",
            detection_us + arrivals.stale_us,
            unknown,
            detector,
            is_in_auto=has_only_completeness and has_crash,
        )
        yield Guarantee(
            "timely-detection", bound_us + arrivals.stale_us, inaccurate, detector, is_in_auto=False
        )
        yield Guarantee(
            "eventual-strong-accuracy", bound_us, inaccurate, detector, is_in_auto=False
        )


# -- gossip ---------------------------------------------------------------------------------------


def _gossip(scenario: Scenario, site: Any, conditions: Conditions) -> Iterator[Guarantee]:
    unless = _first(
        conditions.unmodelled,
        _unmodelled_parameters(scenario, "members", "neighbours", "connection_limit"),
        conditions.endless,
    )
    if not unless and (1 - conditions.network.loss) ** 2 < _MIN_EXCHANGED:
        unless = "a link loses almost every message until the end of the run"
    if not unless and site.k is not None:
        unless = (
            f"with `k: {site.k}`, a rumor may die out before it reaches everyone; "
            "`parameters: {k: null}` keeps it spreading"
        )
    if not unless and not _rumors_survive(scenario, site, conditions):
        unless = "a rumor may be lost with its source, which may crash before passing it on"
    cycle_us = site.period_us + 2 * conditions.network.slowest_us
    cycles = _cycles_to_spread(site, len(scenario.nodes), conditions)
    yield Guarantee("delivered-to-all", cycles * cycle_us, unless)


def _cycles_to_spread(site: Any, n_nodes: int, conditions: Conditions) -> int:
    """Return after how many cycles a rumor has reached every live node, except with `RISK`.

    The number of informed nodes first grows geometrically, and then the number of uninformed ones
    shrinks geometrically (Demers et al., PODC 1987, §1.3).
    """
    n_peers = max(1, n_nodes - 1)
    live_peers = max(1, n_peers - conditions.max_down)
    exchanged = max(_MIN_EXCHANGED, (1 - conditions.network.loss) ** 2)
    useful = exchanged * live_peers / n_peers
    # The probabilities that none of a node's own calls succeeds, and that nobody calls it.
    calls_fail = (1 - useful) ** site.fanout
    is_not_called = (1 - exchanged * min(1, site.fanout / n_peers)) ** live_peers
    if site.mode == "push-pull":
        stays_alone = calls_fail * is_not_called
    else:
        stays_alone = max(calls_fail, is_not_called)
    growth = log(live_peers + 1) / log(1 + useful)
    stragglers = log(RISK / live_peers) / log(max(_MIN_FAILURE, stays_alone))
    return ceil(growth + stragglers) + 1  # a node spreads a rumor from its next cycle on


def _rumors_survive(scenario: Scenario, site: Any, conditions: Conditions) -> bool:
    """Return whether each rumor is sure to be known to some node that is up at the end."""
    if not conditions.max_down:
        return True
    calls_by_rumor: dict[str, list[WorkItem]] = {}
    for item in scenario.workload:
        calls_by_rumor.setdefault(repr(item.arguments), []).append(item)
    for calls in calls_by_rumor.values():
        sources = dict.fromkeys(
            item.node
            for item in calls
            if item.node not in (None, *conditions.down) and _is_up(item, scenario)
        )
        is_passed_on = any(_is_passed_on(item, scenario, site, conditions) for item in calls)
        if len(sources) <= conditions.unnamed_down and not is_passed_on:
            return False
    return True


def _is_up(item: WorkItem, scenario: Scenario) -> bool:
    """Return whether no listed fault can keep a node from taking the calls of a workload entry."""
    for fault in scenario.faults:
        targets = getattr(fault, "targets", ()) if fault.affects == "process" else ()
        may_hit = any(target.kind != "node" or target.name == item.node for target in targets)
        if may_hit and _overlaps(fault, scenario, item.at_us, item.last_us):
            return False
    return True


def _is_passed_on(item: WorkItem, scenario: Scenario, site: Any, conditions: Conditions) -> bool:
    """Return whether a source has the calm cycles to tell more nodes than can stay down."""
    if site.mode == "pull" or conditions.network.loss or conditions.nemesis_us:
        return False
    told_us = item.last_us + 2 * site.period_us + conditions.network.slowest_us
    is_calm = not any(_overlaps(fault, scenario, item.at_us, told_us) for fault in scenario.faults)
    return is_calm and conditions.max_down <= min(site.fanout, len(scenario.nodes) - 1)


def _overlaps(fault: Any, scenario: Scenario, from_us: int, until_us: int) -> bool:
    end_us = None if fault.after else planned_end_us(fault, scenario)
    return fault.at_us <= until_us and (end_us is None or end_us >= from_us)


# -- Raft -----------------------------------------------------------------------------------------


def _raft(scenario: Scenario, server: Any, conditions: Conditions) -> Iterator[Guarantee]:
    options, n_nodes = server.options, len(scenario.nodes)
    yield Guarantee("replicated-log", unless=conditions.byzantine)
    stale_reads = ""
    if options.reads == "lease" and conditions.unsteady_clocks:
        stale_reads = f"leases rely on clocks, and {conditions.unsteady_clocks}"
    yield Guarantee("linearizable", unless=conditions.byzantine or stale_reads)

    shortest_us, longest_us = options.election_timeout_us
    slowest_us = conditions.network.slowest_us
    # A rival can time out until the candidate's request for votes arrives, after any pre-vote.
    rival_share = 3 * max(1, slowest_us) / max(1, longest_us - shortest_us)
    unless = _first(
        conditions.unmodelled,
        _unmodelled_parameters(scenario, "members", "voters", "learners"),
        "the workload may change the leader or the voters" if scenario.workload else "",
        conditions.endless,
        conditions.lossy,
    )
    if not unless and 2 * conditions.max_down >= n_nodes:
        unless = "a majority may be missing at the end"
    # Ongaro's dissertation, §3.9: a broadcast must take far less than an election timeout.
    if not unless and options.heartbeat_us + 4 * slowest_us > shortest_us:
        unless = "the election timeout is too short for this latency"
    if not unless and rival_share > min(0.5, 3 / n_nodes):
        unless = "the election timeouts are too close together to avoid split votes at this latency"
    split_vote = min(0.5, max(_MIN_FAILURE, (n_nodes - 1) * rival_share))
    # One round notices the old leader's silence, and one finds the next leader.
    rounds = 2 + ceil(log(RISK) / log(split_vote))
    election_us = rounds * (longest_us + 4 * slowest_us)
    yield Guarantee("eventual-leader", election_us, unless)
    if not unless and (options.batch_us or options.max_uncommitted):
        unless = "no time bound is known if the leader batches or refuses requests"
    if not unless and 0 < options.session_lifetime_us < scenario.duration_us:
        unless = "a client's session may expire"
    yield _progress(scenario, conditions, election_us, unless)


def _progress(
    scenario: Scenario, conditions: Conditions, election_us: int, unless: str
) -> Guarantee:
    traffic = scenario.traffic
    if traffic is None:
        return Guarantee("progress", election_us, unless, is_in_auto=False)
    client = traffic.options
    # A client may be backing off when the leader is elected, and then try dead servers first.
    round_trips_us = 4 * len(scenario.nodes) * conditions.network.slowest_us
    search_us = client.backoff.cap_us + (conditions.max_down + 1) * client.timeout_us
    bound_us = election_us + search_us + round_trips_us
    if not unless and (client.attempts_max or traffic.loop != "closed"):
        unless = "a client may give up, or queue more operations than it can perform"
    if not unless and client.timeout_us <= 6 * conditions.network.slowest_us:
        unless = "the clients' timeout is too short for this latency"
    if not unless and (client.deadline_us or bound_us) < bound_us:
        deadline = format_duration(round_up(bound_us, digits=2))
        unless = (
            "a client may give up before an election has ended; "
            f"`traffic.client.deadline: {deadline}` lets it wait"
        )
    return Guarantee("progress", bound_us, unless, is_in_auto=False)


# -- two-phase commit -----------------------------------------------------------------------------


def _two_phase_commit(scenario: Scenario, node: Any, conditions: Conditions) -> Iterator[Guarantee]:
    yield Guarantee("atomic-commit", unless=conditions.byzantine)
    # The coordinator decides, and a participant asks for the decision or is sent it again.
    waits_us = node.vote_timeout_us + node.inquire_us + node.resend_us
    unless = _first(conditions.unmodelled, conditions.endless, conditions.lossy)
    yield Guarantee("atomic-commit", waits_us + 8 * conditions.network.slowest_us, unless)
    # Only what a transaction reads can show that another one was not atomic.
    has_reads = any(item.arguments.get("read") for item in scenario.workload)
    no_reads = "" if has_reads else "no transaction reads anything"
    yield Guarantee("atomic-transactions", unless=conditions.byzantine or no_reads)


_BY_PROTOCOL: Mapping[str, Callable[[Scenario, Any, Conditions], Iterator[Guarantee]]] = {
    "heartbeat": _heartbeat,
    "rumor": _gossip,
    "raft": _raft,
    "two-phase-commit": _two_phase_commit,
}
