"""The rows of the sabotage matrix: each bundled protocol, with the scenarios that test it."""

from typing import Any, NamedTuple

from splitbrain.scenarios.searches.table import SEARCHES


class Scenario(NamedTuple):
    """A scenario and its seeds.

    It is a file with these ``keys``, or else the bundled scenario ``base`` with them changed. Its
    ``name`` is the default for ``base``.
    """

    name: str
    seeds: range = range(1, 6)
    keys: dict[str, Any] = {}  # noqa: RUF012
    base: str = ""
    is_bundled: bool = True


class Row(NamedTuple):
    """A protocol, and its scenarios in the order in which we try them."""

    protocol: str
    scenarios: tuple[Scenario, ...]
    starts: dict[str, str] = {}  # noqa: RUF012
    """For a defect that the first scenarios are known to miss, the one to try before them."""

    @property
    def protocol_path(self):
        return SEARCHES[self.protocol].protocol_path if self.protocol in SEARCHES else "protocol"


def search(protocol, seeds=8):
    """Return the scenario that a subclass of the protocol stands for."""
    return Scenario(SEARCHES[protocol].scenario, range(1, seeds + 1))


def file(name, **keys):
    return Scenario(name, range(1, 2), {"checks": "auto", **keys}, is_bundled=False)


def first_files(crash, isolate, **keys):
    """Return what a newcomer writes: a crash and a partition, and then ``nemesis: auto``."""
    nemesis = file("nemesis", nemesis="auto", **keys)._replace(seeds=range(1, 6))
    return file("faults", faults=[crash, isolate], **keys), nemesis


_SLOW = (
    {"at": "5s", "for": "10s", "crash": "n2"},
    {"at": "20s", "for": "5s", "partition": {"isolate": "n3"}},
)


def _fast(crashed, isolated):
    return (
        {"at": "1s", "for": "1s", "crash": crashed},
        {"at": "3s", "for": "1s", "partition": {"isolate": isolated}},
    )


def _twice(invoke, first, second):
    calls = zip(("1s", "2s"), (first, second), strict=True)
    workload = [{"at": at, "node": "leader", "invoke": invoke, "with": args} for at, args in calls]
    return file(invoke, workload=workload, traffic={"clients": 1, "think": "200ms"})


def _on_every(message_type, **effect):
    messages = {"message": {"from": "all", "to": "all"}, "type": message_type, "times": "all"}
    return {"at": "500ms", "until": "3s", **messages, **effect}


# The leader n1 is cut off, and its clock never shows that its lease has expired.
_STOPPED_CLOCK = {
    "faults": [
        {"at": "1800ms", "for": "1s", "partition": {"from": "n1", "to": ["n2", "n3"]}},
        {"at": "1850ms", "every": "50ms", "repeat": 19, "clock_step": "n1", "by": "-50ms"},
    ]
}
_RAFT = (
    *first_files(*_fast("leader", "leader")),
    _twice("ChangeMembership", {"changes": [{"learner": "n3"}]}, {"changes": [{"add": "n3"}]}),
    _twice("TransferLeadership", {"to": "n2"}, {"to": "n3"}),
    _twice("TakeSnapshot", {}, {}),
    file("forward", parameters={"forward": True}, traffic={"clients": 3, "pinned": True}),
    file(
        "follower-reads",
        parameters={"forward": True, "follower_reads": True},
        traffic={"clients": 3, "pinned": True},
    ),
    file(
        "hung-disk",
        parameters={"keep_alive": "300ms"},
        faults=[{"at": "1s", "disk": "leader", "fault": "slow", "delay": "1h"}],
        checks=["auto", {"recovers": {"bound": "5s"}}],
    ),
    file(
        "lost-chunk",
        parameters={"snapshot_every": 5},
        faults=[
            {"at": "1s", "for": "1s", "crash": {"role": "follower", "random": 1}},
            _on_every("InstallSnapshot", does="drop"),
        ],
    ),
    Scenario("stopped-clock", range(1, 4), _STOPPED_CLOCK, base="hunt-leases"),
    file(
        "old-read-index",
        parameters={"forward": True, "follower_reads": True},
        faults=[
            _on_every("ReadIndexReply", does="replay"),
            _on_every("AppendEntries", does="delay", by="60ms"),
            {"at": "700ms", "every": "300ms", "repeat": 8, "for": "1ms", "crash": "follower"},
        ],
        traffic={"clients": 6, "pinned": True, "think": "20ms", "keys": 1},
        checks=["linearizable"],
        duration="3500ms",
    )._replace(seeds=range(1, 6)),
    search("raft", 20),
)
_RAFT_STARTS = {"skip QuorumDue": "fuzz-raft", "skip HeartbeatDue": "ChangeMembership"}

CORE_ROWS = {
    "heartbeat": Row("heartbeat", (*first_files(*_SLOW), search("heartbeat", 5))),
    "phi-accrual": Row(
        "heartbeat",
        (
            *first_files(*_SLOW, parameters={"detectors": {"phi": {}}}),
            Scenario("fuzz-phi-accrual", range(1, 21)),
        ),
    ),
    "gossip": Row("rumor", (*first_files(*_SLOW), search("rumor", 20))),
    "raft": Row("raft", _RAFT, _RAFT_STARTS),
    "two-phase-commit": Row(
        "two-phase-commit",
        (*first_files(*_fast("n2", "n3")), search("two-phase-commit", 10)),
    ),
}


def examples(*names):
    return [Scenario(name, range(1, 2)) for name in names]


def power_cuts(base, first_ms):
    """Return a scenario in which all nodes restart at once, four times, which no nemesis does."""
    times = {"at": f"{first_ms}ms", "every": f"{first_ms // 2}ms", "repeat": 4, "for": "1ms"}
    faults = [{**times, "crash": "all", "optional": True}]
    return Scenario("power-cuts", range(1, 4), {"faults": faults}, base)


def without_refusals(base):
    """Return a scenario that demands each type of operation, as only ``auto`` and ``fuzz-*`` do."""
    checks = ["converged", {"recovers": {"may_refuse": []}}]
    return Scenario(f"{base}-without-refusals", range(1, 3), {"checks": checks}, base)


_LEADER_DIES_IN_POWER_CUT = Scenario(
    "power-cut",
    keys={
        "nodes": 3,
        "traffic": {"clients": 4, "think": "1ms", "mix": {"append": "50%", "get": "50%"}},
        "faults": [
            {"at": "1s", "crash": "leader"},
            {"at": "1s", "for": "1ms", "crash": "follower"},
        ],
        "checks": ["replicated-log", "linearizable"],
        "duration": "2s",
    },
    is_bundled=False,
)
# Outside the core, a row is the protocol's search, with more seeds than usual if it is listed here.
_SEEDS = {"anti-entropy": 20, "pbft": 12, "ben-or": 40, "swim": 17, "lifeguard": 20}
# The scenarios that are tried after the search.
_FURTHER_SCENARIOS = {
    "multi-paxos": [_LEADER_DIES_IN_POWER_CUT],
    "pbft": [power_cuts("hunt-pbft", 450)],
    "ben-or": [power_cuts("hunt-coins", 30)],
    "bully": examples("bully-victor-crashes"),
    "omega": examples("omega-pauses"),
    "flooding": [power_cuts("hunt-flooding", 600)],
    "fifo-broadcast": examples("fifo-broadcast"),
    "causal-broadcast": examples("question-and-answer"),
    "total-order-broadcast": examples("total-order-broadcast"),
    "crdt": [
        *examples("crdts", "cart-partition", "counter-partition"),
        without_refusals("hunt-set-news"),
        without_refusals("cart-partition"),
    ],
    "crdt-operations": [
        *examples("shared-text-partition"),
        without_refusals("hunt-shared-text"),
        without_refusals("shared-text-partition"),
    ],
    "clocks": examples("clocks"),
    "ring-all-reduce": examples("all-reduce-straggler"),
    "chandy-lamport": examples("snapshots"),
    "abd": examples("abd-rolling-restarts"),
    "dynamo": [
        Scenario("hunt-deletes", range(1, 4)),
        *examples("merkle-trees", "dynamo-handoff"),
        power_cuts("hunt-quorums", 600),
    ],
    "local-reads": examples("local-reads"),
    "chain-master": examples("chain-replication"),
    "chain-replication": examples("chain-replication"),
}

ROWS = {
    **CORE_ROWS,
    **{
        name: Row(name, (search(name, _SEEDS.get(name, 8)), *_FURTHER_SCENARIOS.get(name, ())))
        for name, one in SEARCHES.items()
        if not one.is_core
    },
    "training-cluster": Row("training-cluster", tuple(examples("training-cluster"))),  # no search
}

_DRIFTING_CLOCKS = {"n1": {"ppm": 200}, "n2": {"ppm": -150}, "n3": {"ppm": 50}, "n4": {"ppm": -20}}

# The keys that each environment adds, and its rows. Raft and two-phase commit need a link from the
# leader or coordinator to every other node, which a ring lacks.
ENVIRONMENTS = {
    "plain": ({}, tuple(CORE_ROWS)),
    "drift": ({"clocks": _DRIFTING_CLOCKS}, tuple(CORE_ROWS)),
    "ring": ({"topology": "ring"}, ("heartbeat", "phi-accrual", "gossip")),
}


def row_of(name):
    """Return a row. ``raft@drift`` is Raft's files with ``checks: auto``, in that environment."""
    base, _, environment = name.partition("@")
    row = ROWS[base]
    if not environment:
        return row
    added, _ = ENVIRONMENTS[environment]
    files = [one for one in row.scenarios if one.keys.get("checks") == "auto"]
    moved = [one._replace(keys={**one.keys, **added}) for one in files]
    return row._replace(scenarios=tuple(moved))
