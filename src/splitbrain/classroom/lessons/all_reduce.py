"""Lesson on ring all-reduce: a straggler slows every rank, and a dead rank hangs them all."""

from __future__ import annotations

from collections.abc import Iterator

from splitbrain.classroom.lessons.lesson import (
    Exercise,
    Facts,
    Knob,
    Lesson,
    Number,
    Step,
    join_node_names,
)
from splitbrain.classroom.lessons.scene import Scene, at_end, happens, observes, require_nth
from splitbrain.reproduce.comparison_table import Row
from splitbrain.sim.check.all_reduce import mean_time_in_collectives
from splitbrain.sim.check.result import Ok, Result, Unknown
from splitbrain.views.viewer.guide import Question

_HANG_US = 500_000


def hung_ranks(scene: Scene) -> list[str]:
    """Return the live ranks that have been in a collective for long when the run ends."""
    entered = {node: at_us for at_us, node, _, _ in scene.observations("Contributed")}
    return [
        node.id
        for node in scene.run.cluster.nodes.values()
        if node.up and node.process.values and scene.run.end_us - entered[node.id] > _HANG_US
    ]


def facts(scene: Scene) -> Facts:
    """Compute the waiting times and the hung ranks for the lesson text."""
    require_nth(scene.observations("Reduced"), "no collective completes")
    waits = [
        rank["wait_us"]
        for rank in mean_time_in_collectives(scene.run.observations)["ranks"].values()
    ]
    return {
        "least": round(min(waits) / 1e3),
        "most": round(max(waits) / 1e3),
        "hung": join_node_names(hung_ranks(scene)),
    }


def holds(scene: Scene) -> Result:
    """Check that the last rank to contribute waits least, and that all survivors hang."""
    nodes = scene.run.cluster.nodes.values()
    live = [node.id for node in nodes if node.up]
    if not live or hung_ranks(scene) != live:
        return Unknown("the lesson expects a fault after which every live rank hangs")
    straggler = scene.observations("Contributed")[: len(nodes)][-1][1]
    if mean_time_in_collectives(scene.run.observations)["waits_least"] != straggler:
        return Unknown("no rank is a straggler; the lesson expects one that computes for longer")
    return Ok(f"the straggler {straggler} waits least, and in the end {join_node_names(live)} hang")


def rows(quick: bool) -> Iterator[Row]:
    """Measure the duration of a collective."""
    from splitbrain.reproduce.training import all_reduce_rows

    return all_reduce_rows()


LESSON = Lesson(
    name="all-reduce",
    title="All-reduce: which GPU is slow?",
    claim="""In synchronous training, every rank waits for every other. The straggler is the rank
    that waits least, and one dead rank hangs all the rest.""",
    scenario="all-reduce-straggler",
    changes=("checks=[]", "faults=[{at: 500ms, crash: n2}]", "duration=1200ms"),
    facts=facts,
    holds=holds,
    steps=(
        Step(
            "Four gradients, one sum",
            """Four GPUs train one model. Each is a *rank* and computes a gradient. Before the next
            step, all need the sum: a *collective* called *all-reduce*. Three ranks are ready now.
            n3, a *straggler*, is still computing.""",
            observes("Contributed", 3),
            path=5,
            nodes=("n3",),
            question=Question(
                "A profiler shows each rank's time in the collective. How does n3 compare?",
                ("It has the longest time", "It has the shortest time", "All four times are equal"),
                1,
                "No rank can finish without n3's gradient. The others wait; n3 enters last.",
            ),
            window_us=300_000,
        ),
        Step(
            "Around the ring",
            """Each gradient is split into four chunks. In *reduce-scatter*, each rank adds its part
            to a chunk and passes it on. After three hops, each holds one complete sum. In
            *all-gather*, three more hops copy the sums to everyone.""",
            observes("Reduced"),
            window_us=200_000,
        ),
        Step(
            "The straggler waits least",
            """The straggler spends {least} ms in each collective, and the healthy ranks up to
            {most} ms. Replacing the rank with the slowest all-reduce removes a healthy GPU.""",
            observes("Reduced", 3),
            path=5,
            nodes=("n3",),
            window_us=300_000,
        ),
        Step(
            "A rank dies",
            "n2 crashes. In the ring, it receives only from n1 and sends only to n3.",
            happens("kind=crash"),
            path=5,
            nodes=("n2",),
            question=Question(
                "Which ranks complete the next collective?",
                ("None of them", "Only n4, which is not next to n2", "All three survivors"),
                0,
                "Every chunk must pass through n2, so no sum is ever complete.",
            ),
            window_us=600_000,
        ),
        Step(
            "A hang without an error",
            """{hung} wait forever: to them, a dead rank looks like a straggler. A real job needs
            heartbeats or a timeout. It then replaces the machine, loads a *checkpoint* and
            recomputes the steps since then.""",
            at_end,
            path=5,
        ),
    ),
    number=Number("Time to all-reduce 4 GB over 8 ranks at 450 GB/s", "ms", rows, "Calculated"),
    knobs=(
        Knob(
            ("faults.0.for=10ms",),
            Question(
                "Now n2 reboots within 10 ms, before any chunk is sent to it. What happens?",
                ("Training continues", "One sum is wrong", "All four ranks hang"),
                2,
                """n2 has lost its state and starts at the first step, while the others are in the
                third. All ranks must restart from the same checkpoint.""",
            ),
            lambda scene: len(hung_ranks(scene)) == 4,
            title="Try a quick reboot",
        ),
    ),
    exercise=Exercise(
        """These ranks have a seeded bug: they assume that chunks arrive in order. Find one message
        fault that makes a sum wrong.""",
        ("mistake=reduces-in-arrival-order", "faults=[]", "checks=[all-reduce]"),
        max_faults=1,
        faults=("message",),
        hint="A chunk takes 10 ms. Can the next one on the same link overtake it?",
        solution="""\
faults:
  - {at: 50ms, message: {from: n1, to: n2}, does: delay, by: 15ms}
""",
    ),
    notes=(
        """Students expect a majority to carry on, as in Raft. Ranks are not replicas: each holds
        different data, so more ranks make the job less reliable.""",
        """Ask how often 2,048 machines fail if each fails every five months: every 1.8 hours.
        `splitbrain run training-cluster` shows the cost.""",
    ),
    terms=(
        ("rank", "One process of a parallel job, usually with one GPU."),
        ("collective", "A communication operation that all ranks must call."),
        ("all-reduce", "A collective that gives every rank the sum of all inputs."),
        ("straggler", "A rank that is slower than the others and delays them."),
        ("checkpoint", "Saved state from which a job can restart."),
    ),
    sources=(
        """Patarasuk and Yuan, Bandwidth Optimal All-reduce Algorithms for Clusters of Workstations,
        Journal of Parallel and Distributed Computing 69(2), 2009""",
        """Lin et al., Understanding Stragglers in Large Model Training Using What-if Analysis,
        OSDI 2025""",
    ),
)
