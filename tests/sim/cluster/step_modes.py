"""Run random fault plans in each of the ways in which a cluster executes steps."""

from __future__ import annotations

from typing import Any

from hypothesis import strategies as st

from splitbrain.protocols.api import MS, SECOND
from splitbrain.protocols.step import snapshot
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.recorder import Recorder
from splitbrain.sim.faults import faults as f
from splitbrain.sim.faults.inject import Injector
from splitbrain.sim.links.latency import Uniform
from splitbrain.sim.links.links import LinkSpec
from splitbrain.sim.topology.topology import Topology
from tests.sim.talkers import Say, nodes, talkers

TOPOLOGY = Topology.full_mesh(nodes(4), LinkSpec(Uniform(MS, 30 * MS), loss=0.05))

NODE = st.sampled_from(nodes(4)).map(lambda n: (f.Target("node", n),))

TIME = st.integers(0, 4 * SECOND)


def between(make: Any) -> Any:
    return st.tuples(TIME, st.integers(1, 2 * SECOND)).flatmap(lambda t: make(t[0], t[0] + t[1]))


FAULTS = st.one_of(
    between(lambda a, b: st.builds(f.Crash, at_us=st.just(a), until_us=st.just(b), targets=NODE)),
    between(lambda a, b: st.builds(f.Pause, at_us=st.just(a), until_us=st.just(b), targets=NODE)),
    between(
        lambda a, b: st.builds(
            f.Slow, at_us=st.just(a), until_us=st.just(b), targets=NODE, factor=st.integers(2, 40)
        )
    ),
    between(
        lambda a, b: st.builds(
            f.Partition,
            at_us=st.just(a),
            until_us=st.just(b),
            shape=st.sampled_from(["isolate", "majority", "minority"]),
            groups=NODE.map(lambda n: (n,)),
        )
    ),
    between(
        lambda a, b: st.builds(
            f.Link,
            at_us=st.just(a),
            until_us=st.just(b),
            src=NODE,
            dst=NODE,
            loss=st.sampled_from([0.0, 0.3]),
            duplicate=st.sampled_from([0.0, 0.5]),
            corrupt=st.sampled_from([0.0, 0.2]),
            corrupt_mode=st.sampled_from(["drop", "deliver"]),
            reorder=st.sampled_from([0.0, 0.5]),
        )
    ),
    between(
        lambda a, b: st.builds(f.Hold, at_us=st.just(a), until_us=st.just(b), src=NODE, dst=NODE)
    ),
    between(
        lambda a, b: st.builds(
            f.ClockDrift,
            at_us=st.just(a),
            until_us=st.just(b),
            targets=NODE,
            ppm=st.integers(-50_000, 50_000),
        )
    ),
    between(
        lambda a, b: st.builds(
            f.Twin,
            at_us=st.just(a),
            until_us=st.just(b) | st.none(),
            targets=NODE,
            talks_to=NODE,
            both_talk_to=st.just(()) | NODE,
        )
    ),
    st.builds(f.Fire, at_us=TIME, targets=NODE),
    st.builds(
        f.OneMessage,
        at_us=TIME,
        src=NODE,
        dst=st.just((f.Target("all"),)),
        does=st.sampled_from(["drop", "delay", "duplicate"]),
        by_us=st.integers(0, SECOND),
        skip=st.integers(0, 2),
        times=st.integers(1, 3),
        in_flight=st.booleans(),
    ),
    st.builds(
        f.OneMessage,
        at_us=TIME,
        src=st.just((f.Target("all"),)),
        dst=NODE,
        does=st.just("deliver"),
        skip=st.integers(0, 2),
        times=st.integers(1, 3),
        in_flight=st.just(True),
    ),
)

END_US = 6 * SECOND


def run(
    plan: tuple[f.Fault, ...], seed: int, way: str, recorder: Recorder | None = None
) -> Cluster:
    cluster = begun(plan, seed, way, recorder or Recorder({"seed": seed}))
    cluster.run_until(END_US)
    return cluster


def begun(plan: tuple[f.Fault, ...], seed: int, way: str, recorder: Recorder) -> Cluster:
    """Run in one mode: direct, instrumented but unrecorded, recorded, or with a perfect disk."""
    cluster = talkers(TOPOLOGY, seed)
    if way in ("recorded", "held"):
        cluster.attach_recorder(recorder)
    for node in cluster.nodes.values() if way != "direct" else ():
        cluster.instrument_node(node.id)
        if way == "held":
            node.ensure_disk()
    Injector(cluster, plan)
    reported: list[Any] = []
    cluster.observers.append(lambda t, n, o: reported.append((t, n, o)))
    cluster.engine.call_at(2 * SECOND, lambda _: cluster.invoke("n2", Say("x")), None)
    cluster.start()
    cluster.told = reported  # type: ignore[attr-defined]
    return cluster


def outcome(cluster: Cluster) -> Any:
    return (
        cluster.told,  # type: ignore[attr-defined]
        [snapshot(node.process) for node in cluster.nodes.values()],
        [node.up for node in cluster.nodes.values()],
        cluster.network.sent,
        cluster.network.drop_counts_by_reason(),
        cluster.lifecycle,
        [(r.invoked_us, r.completed_us, r.outcome) for r in cluster.history],
    )


def lines(cluster: Cluster) -> list[bytes]:
    assert cluster.recorder is not None
    return list(cluster.recorder.lines())
