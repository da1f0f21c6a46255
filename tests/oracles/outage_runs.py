"""Random runs of Raft and two-phase commit, and the periods in which they could not serve.

The periods follow from the trace alone: its crashes, pauses, partitions, elections and commits.
They do not depend on any request, nor on a threshold.
"""

import random
from itertools import combinations, pairwise
from typing import NamedTuple

MS = 1000
NOTICE_US = 50 * MS
"""A client can notice a period only if it sends a request at least this long before its end."""

# Each link with the latency (in ms) for which its clients' timeouts must allow.
LINKS = [
    ("1ms", 1),
    ("1ms..5ms", 5),
    ("10ms", 10),
    ("25ms", 25),
    ("5ms..20ms", 20),
    ({"lognormal": {"median": "3ms", "sigma": 1.3}}, 12),
    ({"pareto": {"scale": "1ms", "alpha": 1.2}}, 12),
]


class Period(NamedTuple):
    from_us: int
    to_us: int

    def overlaps(self, other):
        return self.from_us < other.to_us and other.from_us < self.to_us


def raft_scenario(rng):
    at = rng.randrange(1000, 1600)
    first = {"at": f"{at}ms", "for": rng.choice(["700ms", "1s", "1500ms"])}
    crash = {"at": f"{at}ms", "crash": "leader"}
    faults = rng.choice(
        [
            [],
            [],
            [crash],
            [{**crash, "crash": "n2"}],
            [{**first, "crash": ["n1", "n2", "n3"]}],
            [{**first, "partition": {"minority": "leader"}}],
            [{**first, "partition": {"isolate": "leader"}}, {**crash, "at": "3300ms"}],
            [{**first, "for": rng.choice(["120ms", "600ms"]), "pause": "leader"}],
        ]
    )
    latency, slow_ms = rng.choice(LINKS)
    timeout_ms = rng.choice([max(100, 8 * slow_ms), 500])
    return {
        "protocol": "raft",
        "nodes": 5,
        "duration": "5s",
        "link": {"latency": latency},
        "parameters": {"observe_commits": True, "check_quorum": rng.random() < 0.7},
        "traffic": {
            "clients": rng.choice([1, 3, 3, 5]),
            "think": rng.choice(["20ms", "100ms", "100ms", "300ms"]),
            "client": {"timeout": f"{timeout_ms}ms"},
        },
        "faults": faults,
    }


def commit_scenario(rng):
    when = {"at": f"{rng.randrange(1000, 1600)}ms", "for": rng.choice(["400ms", "1s", "2s"])}
    effects = [{"crash": "n1"}, {"crash": "n3"}, {"partition": [["n2"]]}, {"pause": "n2"}]
    effect = rng.choice([*effects, None])
    every_ms = rng.choice([200, 300])
    transactions = {
        "at": "0s",
        "every": f"{every_ms}ms",
        "times": 4600 // every_ms,
        "node": "n1",
        "invoke": "Transact",
        "with": {"add": {"n2/x": 1, "n3/x": 1, "n4/x": 1}},
    }
    return {
        "protocol": "2pc",
        "nodes": 4,
        "duration": "5s",
        "link": {"latency": rng.choice(LINKS)[0]},
        "workload": [transactions],
        "faults": [{**when, **effect}] if effect else [],
    }


def scenario_for(seed):
    rng = random.Random(f"outages/{seed}")
    generate = commit_scenario if seed % 3 == 0 else raft_scenario
    return {**generate(rng), "checks": [], "metrics": ["operations"]}


def changing_speed_scenario(seed):
    """Return a Raft whose requests take ten to fifty times as long in one part of the run."""
    rng = random.Random(f"phases/{seed}")
    slow_ms = rng.choice([10, 15, 25])
    change = rng.choice(["2s", "4s"])
    scenario = {
        "protocol": "raft",
        "nodes": 3,
        "duration": "6s",
        "link": {"latency": rng.choice(["500us", "300us..700us"])},
        "parameters": {"observe_commits": True},
        "traffic": {
            "clients": rng.choice([1, 3]),
            "think": "20ms",
            "mix": {"get": "50%", "put": "50%"},
            "client": {"timeout": "300ms"},
        },
        "faults": [],
        "checks": [],
        "metrics": ["operations"],
    }
    # A fault that slows a working service is an outage, by a law in tests/report.
    when = {"at": "0s", "until": change}
    slowdowns = [
        {**when, "link": "all", "delay": f"{slow_ms}ms"},
        {**when, "disk": "all", "fault": "slow", "delay": f"{slow_ms}ms"},
    ]
    if slowdown := rng.choice([*slowdowns, None]):
        scenario["faults"].append(slowdown)
    else:
        scenario |= _moving_leader(*rng.sample(["n1", "n3"], 2), change, slow_ms)
    if rng.random() < 0.6:
        at = f"{rng.choice([1000, 5000]) + rng.randrange(100)}ms"
        effect = rng.choice([{"crash": "leader"}, {"pause": "all"}, {"crash": ["n1", "n2"]}])
        scenario["faults"].append({"at": at, "for": "400ms", **effect})
    return scenario


def _moving_leader(first, second, change, distance_ms):
    """Put the clients next to n1 and n2, and n3 far away. Then hand the leadership on."""
    far = f"{2 * distance_ms}ms"
    regions = {
        "place": {"n1": "near", "n2": "near", "n3": "far"},
        "matrix": {"names": ["near", "far"], "rtt": [["1ms", far], [far, "1ms"]]},
        "clients": ["near"],
    }
    transfer = {"node": "leader", "invoke": "TransferLeadership"}
    workload = [
        {**transfer, "at": "500ms", "with": {"to": first}},
        {**transfer, "at": change, "with": {"to": second}},
    ]
    return {"link": None, "topology": {"regions": regions}, "workload": workload}


class Cluster:
    """Who is running, who is connected and who leads, as of some time of a run."""

    def __init__(self, run):
        self.nodes = list(run.scenario.nodes)
        self.is_raft = run.scenario.raw["protocol"] == "raft"
        self.partitions = [fault for fault in run.fault_records if fault.usage.groups]
        self.stopped = set()
        self.leader = None
        self.has_committed = False

    def apply(self, node, kind):
        if kind in ("crash", "pause"):
            self.stopped.add(node)
        elif kind in ("recover", "resume"):
            self.stopped.discard(node)
        elif kind == "BecameLeader":
            self.leader, self.has_committed = node, False
        if node == self.leader and kind in ("crash", "SteppedDown"):
            self.leader = None
        elif node == self.leader and kind == "Committed":
            self.has_committed = True

    def reached_by(self, node, at_us):
        reached = set() if node in self.stopped else set(self.nodes) - self.stopped
        for fault in self.partitions:
            if fault.began_us <= at_us < fault.ended_us:
                reached &= next(set(side) for side in fault.usage.groups if node in side)
        return reached

    def can_serve(self, at_us):
        if not self.is_raft:
            return len(self.reached_by("n1", at_us)) == len(self.nodes)
        has_leader = self.leader is not None and self.has_committed
        return has_leader and 2 * len(self.reached_by(self.leader, at_us)) > len(self.nodes)


def periods_without_service(run):
    """Return the periods in which no request could commit, including Raft's start-up."""
    events = {}
    for at_us, node, kind in run.cluster.lifecycle:
        events.setdefault(at_us, []).append((node, kind))
    for at_us, node, seen, _ in run.observations:
        events.setdefault(at_us, []).append((node, type(seen).__name__))
    cluster = Cluster(run)
    edges = {at_us for one in cluster.partitions for at_us in (one.began_us, one.ended_us)}
    periods = []
    for at_us, next_us in pairwise(sorted({0, *events, *edges, run.end_us})):
        for node, kind in events.get(at_us, ()):
            cluster.apply(node, kind)
        if cluster.can_serve(at_us):
            continue
        from_us = periods.pop().from_us if periods and periods[-1].to_us == at_us else at_us
        periods.append(Period(from_us, next_us))
    return periods


def misdirected_requests_us(run):
    """Return when clients sent a request to a server that was stopped or cut off from a majority.

    If a failover falls between two requests, the clients still go to the old leader and wait for
    their timeout. That is an outage for them, although the cluster could serve again.
    """
    cluster = Cluster(run)
    times_us = set()
    for event in run.cluster.recorder.events():
        cluster.apply(event["node"], event["kind"])
        if event["kind"] != "operation" or event["node"] in cluster.nodes:
            continue
        for server in (effect["send"] for effect in event.get("effects", ()) if "send" in effect):
            if 2 * len(cluster.reached_by(server, event["t"])) <= len(cluster.nodes):
                times_us.add(event["t"])
    return times_us


def has_no_pace(run, at_us):
    """Return whether the faults and elections around a time leave no two requests in a row.

    One slow request between two such changes looks the same whether a stall or a distant leader
    has held it up.
    """
    changes_us = [
        at for at, _, seen, _ in run.observations if type(seen).__name__ == "BecameLeader"
    ]
    for fault in run.fault_records:
        changes_us += [fault.began_us, fault.ended_us or run.end_us]
    from_us = max((change for change in changes_us if change <= at_us), default=0)
    to_us = min((change for change in changes_us if change > at_us), default=run.end_us)
    between = [
        one
        for one in run.history
        if one.outcome and from_us <= one.invoked_us <= one.completed_us < to_us
    ]
    return not any(one.completed_us <= later.invoked_us for one, later in combinations(between, 2))


class Score(NamedTuple):
    """A run's periods that a client could notice, those without an outage, and the converse."""

    real: list
    missed: list
    invented: list


def is_misdirected(outage, requests, misdirected_us):
    """Return whether an outage begins with a misdirected request, and all its clients sent one.

    A client that knew the new leader would have been served at any time.
    """
    sent = [one for one in requests if outage.from_us <= one.invoked_us < outage.to_us]
    lost = {one.node for one in sent if one.invoked_us in misdirected_us}
    return outage.from_us in misdirected_us and all(one.node in lost for one in sent)


def score(periods, outages, requests, misdirected_us):
    """Compare the reported ``outages`` with the ``periods``. Start-up is neither due nor true."""
    sent_us = [request.invoked_us for request in requests]
    periods = [period for period in periods if period.from_us > 0]
    real = [
        period
        for period in periods
        if any(period.from_us <= at_us <= period.to_us - NOTICE_US for at_us in sent_us)
    ]
    missed = [period for period in real if not any(map(period.overlaps, outages))]
    invented = [
        outage
        for outage in outages
        if not any(map(outage.overlaps, periods))
        and not is_misdirected(outage, requests, misdirected_us)
    ]
    return Score(real, missed, invented)
