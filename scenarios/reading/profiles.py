"""Deals each seed of ``nemesis: auto`` a *profile*: the kind of run that it is to be.

Suppose that followers stop their election timer in an idle group. No case of ``fuzz-raft`` is aimed
at that feature, and none should be: the bug needs only an ordinary situation, a leader that fails
while there is no load. Another bug needs a run in which nothing fails, and a third one hundreds of
writes. No single distribution of runs makes all of these common, so `_TABLE` gives each kind its
share of the seeds. The seed's number decides, so that even a short campaign has each kind.

This module only chooses. :mod:`splitbrain.scenarios.nemesis_auto` draws the load and the faults.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Literal, NamedTuple, TypeVar

from splitbrain.scenarios.checks.recovery.service_limits import is_raft
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.process.class_under_test import under_test
from splitbrain.scenarios.reading.dealing import dealt
from splitbrain.scenarios.reading.environments import any_overlap, fixed_paths
from splitbrain.scenarios.runs.family_notes import Family
from splitbrain.scenarios.runs.fitting_record import fitting_of

T = TypeVar("T")
Kind = Literal["plain", "fault-free", "quiet", "burst", "environment", "storm"]
Pace = Literal["steady", "fast", "sparse", "idle"]
SlowPart = Literal["none", "disk", "links", "processor"]
Network = Literal["good", "loss", "reordering", "lost types"]


class _Row(NamedTuple):
    """In each block of ``period`` seeds, those at ``positions`` are of this kind."""

    kind: Kind
    positions: tuple[int | None, ...]  # None passes over one card of each deck
    period: int
    first_seed: int = 0
    searches: tuple[str, ...] = ()  # as `_search_of` names them; all scenarios if it is empty


# Common bugs show sooner, and in simpler runs, without storms, many keys and lost replies.
_FIRST_HARSH_SEED = 32
_FAULT_FREE = _Row("fault-free", (3,), 20)
# The first row that fits a seed decides, and the other seeds are plain. Seven shares no factor with
# the other periods, so a search still has seeds of the last two kinds.
_TABLE = (
    _FAULT_FREE,
    _Row("storm", (4, 5, 6), 7, _FIRST_HARSH_SEED, ("store",)),
    _Row("storm", (4, None, 6), 7, _FIRST_HARSH_SEED, ("raft",)),  # it needs its aimed cases more
    _Row("storm", (5, 6), 7, _FIRST_HARSH_SEED, ("commit",)),
    _Row("environment", (2, 4, 6), 7, searches=("store", "raft", "commit", "without storms")),
    _Row("burst", (8,), 20),
    _Row("quiet", (6,), 12),
)
# Plain and fault-free seeds at these positions wait for a class's own times, if it has any.
_WAITING_POSITIONS, _WAITING_PERIOD = (0, 3), 7
_SEARCH_OF_FAMILY = {Family.STORE: "store", Family.ANY: "store", Family.COMMIT: "commit"}

# Each deck is dealt to consecutive environments, so a repetition is a weight.
_PACES: tuple[Pace, ...] = ("steady", "steady", "fast", "sparse", "idle")
_SLOW_PARTS: tuple[SlowPart, ...] = ("none", "none", "none", "disk", "disk", "links", "processor")
_NETWORKS: tuple[Network, ...] = ("good", "good", "loss", "reordering", "lost types", "lost types")
_SIZES = (None, None, None, None, None, None, 1, 2)
_HALF = (False, True)
_MOST = (False, True, True)
_THIRD = (False, False, True)
_OPTION_SECTIONS = ("parameters", "node_parameters", "workload")


@dataclass(frozen=True, slots=True)
class Profile:
    """What one seed was dealt. A value applies only if the scenario allows it.

    Attributes:
        keeps_load: Whether the clients and the calls stay as the scenario has them.
        pauses_leaders: Whether the leaders are paused in turn, with clients that suit that.
        pace: The pace of the operations. If ``idle``, there are none while the faults strike.
        mostly_reads: Whether few of the clients' commands write.
        one_key: Whether all of them use the same key.
        many_keys: Whether the commands or the transactions use many keys, and so seldom conflict.
        loses_replies: Whether one client gets no reply for as long as a failover takes.
        slow_part: What is slow on one node.
        network: What is wrong with the network, besides the usual faults.
        has_fast_links: Whether the latency is tiny, so that much happens within one timeout.
        cuts_leaders: Whether each new leader is cut off in turn.
        nodes: The size of a very small cluster, or None for the size that the search draws.
        has_default_options: Whether the class keeps its defaults, instead of drawn options.
        needs_nemesis: Whether no drawn setting may switch off the nemesis, which applies ``nodes``.
        has_usual_size: Whether the search's first size replaces the one that the seed has drawn.
        has_operator: Whether the drawn administrative operations are called.
        may_pin_clients: Whether each client may stay with one server, which may never serve it.
        fixed: The paths of the settings that an environment or a storm must leave as they are.
        waiting_turn: The seed's number among those that wait for a class's own times, or None.
        may_lengthen: Whether we chose the run's duration, so that it can have waits.
        may_move_load: Whether we chose the times of its calls, so that these can follow a wait.
    """

    kind: Kind = "plain"
    seed: int = 0
    keeps_load: bool = False
    pauses_leaders: bool = False
    pace: Pace = "steady"
    mostly_reads: bool = False
    one_key: bool = False
    many_keys: bool = False
    loses_replies: bool = False
    slow_part: SlowPart = "none"
    network: Network = "good"
    has_fast_links: bool = False
    cuts_leaders: bool = False
    nodes: int | None = None
    has_default_options: bool = False
    needs_nemesis: bool = False
    has_usual_size: bool = False
    has_operator: bool = True
    may_pin_clients: bool = False
    fixed: tuple[str, ...] = ()
    waiting_turn: int | None = None
    may_lengthen: bool = False
    may_move_load: bool = False

    @property
    def is_storm(self) -> bool:
        """Whether the seed is a storm."""
        return self.kind == "storm"

    @property
    def has_environment(self) -> bool:
        """Whether the seed is an environment or a storm, and so gets no aimed case."""
        return self.kind in ("environment", "storm")

    @property
    def may_add_faults(self) -> bool:
        """Whether the list of faults is still the search's, if perhaps with other details."""
        return "faults" not in self.fixed

    def may_change(self, *paths: str) -> bool:
        """Return whether none of these settings is fixed, lies in a fixed one or contains one."""
        return not any_overlap(paths, self.fixed)

    def skips_draw_of(self, paths: Sequence[str]) -> bool:
        """Return whether an environment leaves this entry of ``draw`` at its default."""
        sections = {path.partition(".")[0] for path in paths}
        if not self.may_change(*paths):
            return False
        if "traffic.machine" in paths and (self.mostly_reads or self.is_storm):  # these need `kv`
            return True
        if self.is_storm and ([*paths] == ["link.latency"] or "traffic.client.deadline" in paths):
            return True  # it has its own latency, and its clients must not give up
        if "nodes" in paths and self.has_usual_size:
            return True
        if not self.has_operator and any(_is_call_count(path) for path in paths):
            return True
        if sections == {"faults"}:  # the environment has its own, and too many mask each other
            return True
        if "nemesis" in sections and self.needs_nemesis:
            return True
        if "workload" in sections and self.pace == "idle":  # an operator would wake the cluster
            return True
        if sections.isdisjoint(_OPTION_SECTIONS):
            return False
        # Clients that are drawn together with options may abandon too many writes for a fast load.
        return self.has_default_options or ("traffic" in sections and self.pace == "fast")


def profile_of(scenario: Scenario, seed: int) -> Profile:
    """Return the profile of a seed."""
    search, fixed = _search_of(scenario), fixed_paths(scenario) or ()
    for row in _TABLE:
        block, position = divmod(seed, row.period)
        is_for_scenario = not row.searches or search in row.searches
        if position in row.positions and seed >= row.first_seed and is_for_scenario:
            card = block * len(row.positions) + row.positions.index(position)
            if row.kind == "storm":
                return _storm(seed, card, fixed)
            if row.kind == "environment":
                return _environment(scenario, seed, card + 1, fixed)
            if row.kind == "fault-free":
                return with_waits_allowed(scenario, Profile(row.kind, seed))
            return Profile(row.kind, seed)
    return with_waits_allowed(scenario, Profile("plain", seed))


def waiting_turn(seed: int) -> int | None:
    """Return a seed's number among those that wait for a class's own times, if it is one."""
    block, position = divmod(seed, _WAITING_PERIOD)
    if position not in _WAITING_POSITIONS:
        return None
    return block * len(_WAITING_POSITIONS) + _WAITING_POSITIONS.index(position)


def with_waits_allowed(scenario: Scenario, profile: Profile) -> Profile:
    """Return a profile that says whether its seed waits, and which times a wait may change."""
    fixed = fixed_paths(scenario)  # outside a search, the user has written all times
    may_lengthen = fixed is not None and not any_overlap(["duration"], fixed)
    load_paths = ["workload", "traffic.idle", "traffic.until"]
    return replace(
        profile,
        waiting_turn=waiting_turn(profile.seed),
        may_lengthen=may_lengthen,
        may_move_load=may_lengthen and not any_overlap(load_paths, fixed or ()),
    )


def is_fault_free(seed: int) -> bool:
    """Return whether ``nemesis: auto`` leaves a seed without faults, in any scenario."""
    return seed % _FAULT_FREE.period in _FAULT_FREE.positions


def has_storms(scenario: Scenario) -> bool:
    """Return whether some seeds of a search are storms, if the assumptions allow late messages."""
    search = _search_of(scenario)
    return any(row.kind == "storm" and search in row.searches for row in _TABLE)


def _search_of(scenario: Scenario) -> str | None:
    """Name the kind of search that a scenario is, or return None if it asks for no environments."""
    if (fixed := fixed_paths(scenario)) is None:
        return None
    search = None
    if (fitting := fitting_of(scenario)) is not None and fitting.family is not None:
        search = _SEARCH_OF_FAMILY.get(fitting.family)
    elif any(under_test(cls).family == "two-phase-commit" for cls in scenario.kinds.classes):
        search = "commit"
    elif scenario.traffic is not None:
        search = "store"
    if search is None or "faults" in fixed:
        return "without storms"
    return "raft" if is_raft(scenario) else search


def _environment(scenario: Scenario, seed: int, card: int, fixed: tuple[str, ...]) -> Profile:
    """Deal each dimension from its own deck, so that combinations arise that nobody thought of."""

    def deal(name: str, deck: Sequence[T]) -> T:
        return deck[dealt(f"environment/{name}", len(deck), card)]

    nodes = None if any_overlap(["nodes"], fixed) else deal("size", _SIZES)
    # Outside Raft, only a pilot shows that so few nodes work, and it runs with the defaults.
    needs_defaults = nodes is not None and not is_raft(scenario)
    is_small_detector = nodes is not None and not scenario.workload and scenario.traffic is None
    one_key = deal("keys", _MOST)
    is_harsh = seed >= _FIRST_HARSH_SEED
    return Profile(
        "environment",
        seed,
        pace=deal("load", _PACES),
        mostly_reads=deal("reads", _HALF),
        one_key=one_key,
        many_keys=is_harsh and not one_key,
        loses_replies=is_harsh and deal("replies", _THIRD),
        slow_part=deal("slow part", _SLOW_PARTS),
        network=deal("network", _NETWORKS),
        has_fast_links=deal("links", _MOST),
        cuts_leaders=deal("leaders", _MOST),
        nodes=nodes,
        has_default_options=needs_defaults or deal("options", _HALF),
        needs_nemesis=is_small_detector,
        fixed=fixed,
    )


def _storm(seed: int, card: int, fixed: tuple[str, ...]) -> Profile:
    def is_one_in(count: int, name: str) -> bool:
        return dealt(f"storm/{name}", count, card) == 0

    return Profile(
        "storm",
        seed,
        one_key=True,
        has_fast_links=True,  # the storm adds a latency that ends with it
        needs_nemesis=True,
        has_usual_size=not is_one_in(3, "size"),
        has_default_options=is_one_in(5, "options"),
        has_operator=is_one_in(4, "operator"),
        may_pin_clients=is_one_in(3, "clients"),
        fixed=fixed,
    )


def _is_call_count(path: str) -> bool:
    return path.startswith("workload.") and path.endswith(".times")
