"""Names the options that the core ``fuzz-*`` scenarios draw, and the settings that turn each off.

An option is something that a class may choose not to support. Faults, latencies, timeouts and the
load are not options: a class that fails under them has a bug.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Literal

from splitbrain.protocols.values import MINUTE
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.reading.setting_paths import with_values
from splitbrain.scenarios.setup_advice.changed_settings import bundled_original
from splitbrain.sim.units import parse_duration
from splitbrain.sim.validation import FieldError

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario


@dataclass(frozen=True, eq=False)
class Option:
    """Something that a seed may draw.

    Attributes:
        words: A noun phrase, or a function that returns one for the value of a setting. It returns
            None if that value leaves the option off.
        off: The overrides that turn it off in every seed.
        watched: The drawn settings that turn it on, each with the value that does not. By default
            they are those of ``off``.
        dependent: Other drawn settings, with the values that they need once it is off.
        scope: How much of the protocol's code it affects, and so how many failures need it.
        operation: The name of the operation that the workload no longer calls once it is off.
    """

    words: str | Callable[[Any], str | None]
    off: Mapping[str, Any]
    watched: Mapping[str, Any] = field(default_factory=dict)
    dependent: Mapping[str, Any] = field(default_factory=dict)
    scope: Literal["major", "minor", "tuning"] = "minor"
    operation: str = ""

    @property
    def plain_values(self) -> Mapping[str, Any]:
        """The drawn settings that can turn the option on, each with the value that does not."""
        return self.watched or self.off

    @property
    def is_size(self) -> bool:
        """Whether the option is a size of the cluster."""
        return "nodes" in self.off

    def words_for(self, drawn: Mapping[str, Any]) -> str:
        """Describe the option as a seed drew it; return "" if it is off."""
        for path, plain in self.plain_values.items():
            value = drawn.get(path, plain)
            is_uncalled = path.startswith("workload.") and value == 0
            if not is_uncalled and _normalized(value) != _normalized(plain):
                return self.words if isinstance(self.words, str) else self.words(value) or ""
        return ""


def _normalized(value: object) -> object:
    """Make two spellings of a value equal, such as ``0ms`` and ``0s``, or ``[]`` and null."""
    if isinstance(value, str):
        with suppress(FieldError):
            return parse_duration(value)
    return None if value in ([], {}) else value


def _describe_sessions(lifetime: str) -> str | None:
    # A lifetime of 0 is unlimited, and no run lasts for minutes.
    return "sessions that expire" if 0 < parse_duration(lifetime) < 10 * MINUTE else None


def _tuning(words: str, parameter: str, plain: object) -> Option:
    return Option(words, {f"parameters.{parameter}": plain}, scope="tuning")


def _uncalled(*entries: int) -> dict[str, int]:
    return {f"workload.{entry}.times": 1 for entry in entries}


# Entries of `workload` in `fuzz-raft`. Users' overrides address them too, so they never move.
_MEMBERSHIP_CHANGES = (0, 1, 2, 3, 5, 6, 7)  # 4 only leaves a joint configuration
_TRANSFERS = (8, 9)
_SNAPSHOTS = 10
_WRONG_CLOCKS = Option("wrong clocks", {"clocks": None})
_PAUSE_GUARD = Option(
    "the pause guard",
    {"draw.guard": "off"},
    {"parameters.max_local_pause": None},
    dependent={f"checks.{check}.timely-detection.pause_guard": "0s" for check in range(7)},
)
_RAFT = (
    Option(
        "snapshots",
        {"parameters.snapshot_every": 0, **_uncalled(_SNAPSHOTS)},
        scope="major",
        operation="TakeSnapshot",
    ),
    Option(
        "membership changes or learners",
        {"draw.membership": "off"},
        {**_uncalled(*_MEMBERSHIP_CHANGES), "parameters.learners": [], "parameters.voters": None},
        scope="major",
        operation="ChangeMembership",
    ),
    Option("leadership transfer", _uncalled(*_TRANSFERS), operation="TransferLeadership"),
    Option(
        {"lease": "lease reads", "log": "reads through the log"}.get, {"parameters.reads": "index"}
    ),
    Option("follower reads", {"parameters.follower_reads": False}),
    Option({3: "a cluster of three", 4: "a cluster of four"}.get, {"nodes": 5}),
    Option({4: "a cluster of four", 5: "a cluster of five"}.get, {"nodes": 3}),
    Option("elections without pre-vote", {"parameters.pre_vote": True}),
    Option("election priorities", {"draw.priorities": "off"}, {"parameters.priorities": False}),
    Option(_describe_sessions, {"parameters.session_lifetime": "1h"}),
    Option(
        "servers that start with a log",
        {"draw.disks_at_start": "off"},
        {"parameters.logs": {}, "parameters.terms": {}},
    ),
    _WRONG_CLOCKS,
    _tuning("elections without leader stickiness", "sticky_leader", True),
    _tuning("leaders without check-quorum", "check_quorum", True),
    _tuning("terms that begin without a no-op", "noop", True),
    _tuning("replication without pipelining", "pipeline", True),
    _tuning("a small replication window", "window", 1024),
    _tuning("batching", "batch", "0ms"),
    _tuning("a limit on the entries per message", "max_batch", 256),
    _tuning("backtracking by single entries", "fast_backup", True),
    _tuning("a limit on uncommitted entries", "max_uncommitted", 0),
    _tuning("forwarding to the leader", "forward", False),
    _tuning("entries kept before a snapshot", "trailing", 0),
    _tuning("snapshots in several chunks", "chunk", 1000),
    _tuning("chunks resent with every heartbeat", "chunk_timeout", None),
    _tuning("few catch-up rounds", "catch_up_rounds", 10),
    _tuning("observed commits", "observe_commits", False),
    _tuning("keep-alives", "keep_alive", "0ms"),
)
_TWO_PHASE_COMMIT = (
    Option(
        {"commit": "presumed commit", "nothing": "presumed nothing"}.get,
        {"parameters.presume": "abort"},
        scope="major",
    ),
    Option(
        "cooperative termination",
        {"parameters.cooperative": False},
        dependent={"checks.0.may_block": "coordinator-down"},
    ),
    Option("nodes without a shard", {"draw.shards": "off"}, {"parameters.shards": []}),
    _WRONG_CLOCKS,
)
_HEARTBEAT = (
    _PAUSE_GUARD,
    Option("a node that monitors only some peers", {"node_parameters.n1.monitors": None}),
    _WRONG_CLOCKS,
    _tuning("a chosen time for the first heartbeat", "first_beat", None),
    _tuning("sampled suspicion levels", "sample_every", "0s"),
)
_RUMOR = (
    Option(
        {"pull": "pull mode", "push-pull": "push-pull mode"}.get,
        {"parameters.mode": "push"},
        scope="major",
    ),
    Option(
        "sites that lose interest",
        {"parameters.k": None},
        dependent={"checks.0": {"delivered-to-all": {"bound": "6s"}}},
        scope="major",
    ),
    Option("a fanout above one", {"parameters.fanout": 1}),
    Option(
        "a connection limit",
        {"parameters.connection_limit": None},
        dependent={"parameters.hunt_limit": 0},
    ),
    Option("a ring topology", {"draw.contacts": "off"}, {"topology": None}),
    _WRONG_CLOCKS,
    _tuning("blind removal", "removal", "feedback"),
    _tuning("removal by coin", "counting", "counter"),
    _tuning("hunting for a free site", "hunt_limit", 0),
    _tuning("cycles that are out of phase", "phase", "aligned"),
)
OPTIONS: Mapping[str, tuple[Option, ...]] = {
    "fuzz-raft": _RAFT,
    "fuzz-two-phase-commit": _TWO_PHASE_COMMIT,
    "fuzz-heartbeat": _HEARTBEAT,
    "fuzz-phi-accrual": (_PAUSE_GUARD, _WRONG_CLOCKS),
    "fuzz-rumor": _RUMOR,
}
"""The options of each scenario, the most important first."""


def options_of(scenario: Scenario) -> tuple[Option, ...]:
    """Return the options of a core ``fuzz-*`` scenario, or of one of its seeds; otherwise none."""
    if scenario.name not in OPTIONS or bundled_original(scenario.raw) is None:
        return ()
    return OPTIONS[scenario.name]


def without_options(concrete: Scenario, options: Iterable[Option]) -> Scenario:
    """Switch options off in one seed's scenario, and keep its faults and all its other settings.

    The overrides of `Option.off` could also change what else the seed draws.
    """
    plain = {
        path: value
        for option in options
        if option.words_for(concrete.drawn)
        for path, value in {**option.plain_values, **option.dependent}.items()
        if path in concrete.drawn
    }
    changed = from_value(with_values(concrete.raw, plain), concrete.source)
    return replace(changed, from_auto_nemesis=concrete.from_auto_nemesis)


def describe_drawn_options(scenario: Scenario) -> str:
    """List the options that a seed drew, the most important first; "" if it has none."""
    described = (option.words_for(scenario.drawn) for option in options_of(scenario))
    return ", ".join(dict.fromkeys(filter(None, described)))
