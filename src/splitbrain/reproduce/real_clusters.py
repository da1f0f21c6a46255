"""Experiments on real etcd and Serf in the simulator, and on our Raft and SWIM in their place.

The servers' logs are translated into the observations that our protocols emit, so that one function
measures both sides of a comparison.
"""

from __future__ import annotations

import re
from bisect import bisect
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import closing, contextmanager
from functools import cache
from itertools import groupby
from random import Random
from typing import NamedTuple

from splitbrain._runtime.error_attribution import RunError
from splitbrain.protocols.consensus.raft.observations import BecameLeader
from splitbrain.protocols.consensus.raft.options import RaftOptions
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.detectors.observations import Suspect
from splitbrain.protocols.values import MINUTE, MS, SECOND, Map, NodeId
from splitbrain.reproduce.raft_setup import node_names
from splitbrain.scenarios.process.command_program import Command
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.network_rules import PASS, CallableRule, Drop, Envelope, Stage, Verdict
from splitbrain.sim.links.latency import Constant
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.programs.command.keys import Launch
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.programs.linux.tracer.executable import find_executable
from splitbrain.sim.programs.output import Output
from splitbrain.sim.recordings.recording import LOST, Recording
from splitbrain.sim.topology.topology import Topology
from splitbrain.tuning.replay import find_outages

ROUND_TRIP_US = 2 * MS

MakeProcess = Callable[[NodeId, tuple[NodeId, ...], Random], object]
"""Builds a node's process from its name, the names of all members and a random stream."""

_NO_PROJECT = "/usr"  # a command needs a directory, and the user's should not affect the results
_ETCD = (
    "etcd --name {name} --initial-cluster {members:{name}=http://{ip}:2380} "
    "--listen-peer-urls http://{ip}:2380 --initial-advertise-peer-urls http://{ip}:2380 "
    "--listen-client-urls http://{ip}:2379 --advertise-client-urls http://{ip}:2379"
)
_SERF = "serf agent -bind {ip} -config-file serf.json -retry-interval 1s {peers:-retry-join {ip}| }"
_LOG_EVENT = re.compile(
    r"became (?P<role>leader|follower|pre-candidate|candidate) at term"
    r"|serf: EventMember(?P<status>Join|Failed): (?P<member>\S+)"
)


class Event(NamedTuple):
    """A node took a role, such as ``leader``, or saw ``member`` ``join`` or be ``failed``."""

    at_us: int
    node: NodeId
    kind: str
    member: NodeId | None = None


def parse_event(at_us: int, node: NodeId, observation: object) -> Event | None:
    """Return the event that a log line or one of our protocols reports, if any."""
    if isinstance(observation, BecameLeader):
        return Event(at_us, node, "leader")
    if isinstance(observation, Suspect):
        return Event(at_us, node, "failed", observation.peer)
    if isinstance(observation, Output) and (match := _LOG_EVENT.search(observation.text)):
        return Event(at_us, node, match["role"] or match["status"].lower(), match["member"])
    return None


class Experiment:
    """A running cluster and its events."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.rng = cluster, cluster.streams["experiment"]
        self.events: list[Event] = []
        self.leader: NodeId | None = None
        cluster.observers.append(self._observe)

    def _observe(self, at_us: int, node: NodeId, observation: object) -> None:
        if event := parse_event(at_us, node, observation):
            self.events.append(event)
            if event.kind == "leader":
                self.leader = node

    def run_for(self, duration_us: int) -> None:
        """Advance the simulated time."""
        self.cluster.run_until(self.cluster.now + duration_us)

    def wait_for(self, node: NodeId | None, kind: str, member: NodeId | None, since: int) -> Event:
        """Run until there is such an event, from the index ``since`` on. None means any node.

        Raises:
            CannotRun: If there is none within two minutes, as when a log has changed its format.
        """
        for _ in range(2 * MINUTE // (100 * MS)):
            for event in self.events[since:]:
                if node in (None, event.node) and (event.kind, event.member) == (kind, member):
                    return event
            self.run_for(100 * MS)
        what = f"{member} {kind}" if member else f"a new {kind}"
        raise CannotRun(f"{node or 'the servers'} did not report {what} within 2 simulated minutes")


@contextmanager
def start(make: MakeProcess, size: int, seed: int) -> Iterator[Experiment]:
    """Start a cluster, and stop its processes afterwards."""
    names = node_names(size)
    topology = Topology.full_mesh(names, LinkSpec(Constant(ROUND_TRIP_US // 2)))
    with closing(Cluster(seed=seed, topology=topology)) as cluster:
        experiment = Experiment(cluster)
        for name in names:
            cluster.add(name, make(name, names, experiment.rng))
        cluster.start()
        yield experiment


def _server(command: str, files: Mapping[str, str]) -> MakeProcess:
    # Go's tickers count from the start of the process. Servers that start together would tick and
    # probe in step, which those of a real cluster do not.
    command_class: Callable[..., Command] = Command  # type checkers miss the inherited keys
    return lambda me, members, rng: command_class(
        me=me,
        members=members,
        command=command,
        command_files=Map(files),
        directory=_NO_PROJECT,
        crash="kill",
        start_delay_us=rng.randrange(SECOND),
    )


def etcd(heartbeat_ms: int, timeout_ms: int, *, pre_vote: bool) -> MakeProcess:
    """Configure real etcd."""
    timing = f"--heartbeat-interval={heartbeat_ms} --election-timeout={timeout_ms}"
    return _server(f"{_ETCD} {timing} --pre-vote={str(pre_vote).lower()}", {})


def raft(heartbeat_ms: int, timeout_ms: int, *, pre_vote: bool) -> MakeProcess:
    """Configure our Raft as `etcd` does. Both have CheckQuorum and leader stickiness."""
    options = RaftOptions(
        election_timeout_us=(timeout_ms * MS, 2 * timeout_ms * MS),
        heartbeat_us=heartbeat_ms * MS,
        pre_vote=pre_vote,
    )
    return lambda me, members, rng: RaftServer(me=me, members=members, options=options)


def serf(profile: str) -> MakeProcess:
    """Configure real Serf. It retries failed members every second, to be back for the next test."""
    return _server(f"{_SERF} -profile {profile}", {"serf.json": '{ "reconnect_interval": "1s" }'})


def why_unavailable(name: str) -> str:
    """Return the reason why ``etcd`` or ``serf`` cannot run here, or "" if it can."""
    try:
        find_executable(Launch((name,), _NO_PROJECT, {}, ()))
        server_version(name)
    except (ValueError, RunError) as error:
        return str(error)
    return ""


@cache
def server_version(name: str) -> str:
    """Return the version of ``etcd`` or ``serf``, which runs in the simulator even for this.

    Raises:
        RunError: If the server is not installed, fails, or cannot be traced on this machine.
    """
    lines: list[str] = []

    def keep(at_us: int, node: NodeId, observation: object) -> None:
        if isinstance(observation, Output):
            lines.append(observation.text)

    with start(_server(f"{name} --version", {}), 1, 1) as experiment:
        experiment.cluster.observers.append(keep)
        experiment.run_for(5 * SECOND)
    found = re.search(r"\d+\.\d+\.\d+\S*", "\n".join(lines))
    return f"{name} {found[0] if found else 'of an unknown version'}"


def failover_times_us(make: MakeProcess, crashes: int, seed: int) -> list[int]:
    """Kill the leader of three servers repeatedly, and time the election of each successor."""
    times = []
    with start(make, 3, seed) as experiment:
        cluster = experiment.cluster
        experiment.wait_for(None, "leader", None, 0)
        for _ in range(crashes):
            experiment.run_for(experiment.rng.randrange(3 * SECOND, 4 * SECOND))
            leader, crashed_us, since = experiment.leader, cluster.now, len(experiment.events)
            assert leader is not None
            cluster.crash(leader)
            times.append(experiment.wait_for(None, "leader", None, since).at_us - crashed_us)
            cluster.recover(leader)
    return times


def detection_time_us(make: MakeProcess, size: int, seed: int) -> float:
    """Kill one member, and return the mean time until each of the others declares it failed."""
    with start(make, size, seed) as experiment:
        *others, victim = experiment.cluster.nodes
        experiment.run_for(experiment.rng.randrange(5 * SECOND, 10 * SECOND))
        crashed_us, since = experiment.cluster.now, len(experiment.events)
        experiment.cluster.crash(victim)
        events = [experiment.wait_for(node, "failed", victim, since) for node in others]
    return sum(event.at_us - crashed_us for event in events) / len(events)


def _play(
    experiment: Experiment, recording: Recording, is_affected: Callable[[Collection[NodeId]], bool]
) -> list[Event]:
    """Drop the packets of the affected links whenever a probe was lost.

    Return the events meanwhile, with their times in the recording.
    """
    cluster, since = experiment.cluster, len(experiment.events)
    began_us, round_trips = cluster.now, list(recording.round_trip_times())

    def decide(envelope: Envelope, stage: Stage) -> Verdict:
        is_lost = round_trips[(cluster.now - began_us) // recording.interval_us] == LOST
        ends = {envelope.src, envelope.dst}
        if is_lost and stage == "sent" and len(ends) == 2 and is_affected(ends):
            return Drop("recorded loss")
        return PASS

    cluster.network.rules.append(CallableRule(decide))
    experiment.run_for(recording.duration_us - 1)
    return [event._replace(at_us=event.at_us - began_us) for event in experiment.events[since:]]


def play_on_leader_link(make: MakeProcess, recording: Recording, seed: int) -> list[Event]:
    """Play a recording between the leader of three servers and one follower.

    The recording moves with the leadership. On a link between followers it would have no effect.
    """
    with start(make, 3, seed) as experiment:
        names = list(experiment.cluster.nodes)
        links = {leader: {leader, names[place - 1]} for place, leader in enumerate(names)}
        experiment.wait_for(None, "leader", None, 0)
        experiment.run_for(3 * SECOND)
        return _play(experiment, recording, lambda ends: ends == links[experiment.leader or ""])


def play_on_member(make: MakeProcess, size: int, recording: Recording, seed: int) -> list[Event]:
    """Play a recording on all links of one member."""
    with start(make, size, seed) as experiment:
        experiment.wait_for("n1", "join", "n2", 0)
        experiment.run_for(5 * SECOND)
        return _play(experiment, recording, lambda ends: "n2" in ends)


def count_false_positives(events: Collection[Event], recording: Recording) -> int:
    """Count the outages during or after which any member was declared failed."""
    starts_us = [outage.start_us for outage in find_outages(recording)]
    return len({bisect(starts_us, event.at_us) for event in events if event.kind == "failed"})


def count_pre_votes(events: Collection[Event]) -> int:
    """Count the times that a follower began a pre-vote, but not its retries in the same outage."""
    by_node = sorted(events, key=lambda event: event.node)
    roles = groupby((event.node, event.kind) for event in by_node)
    return sum(kind == "pre-candidate" for (_, kind), _ in roles)
