"""Lesson on PBFT: the correct replicas agree even though one of four is Byzantine."""

from __future__ import annotations

from collections.abc import Iterator

from splitbrain.classroom.lessons.lesson import Exercise, Knob, Lesson, Number, Step
from splitbrain.classroom.lessons.scene import Scene, from_start, happens
from splitbrain.reproduce.comparison_table import Row
from splitbrain.sim.check.result import Ok, Result, Unknown, build_violation
from splitbrain.views.viewer.guide import Question

TWO_CALLS = """{clients: 2, machine: kv, calls: [
    {at: 1s, client: c1, put: [x, red]}, {at: 1s, client: c2, put: [x, blue]}]}"""


def is_byzantine(scene: Scene, node: str) -> bool:
    """Return whether ``node`` has a twin at any time in the run."""
    return any(event.get("node") == f"{node}.twin" for event in scene.events)


def first_values(scene: Scene) -> dict[str, str]:
    """Return the value that each correct replica executed at sequence number 1, if any."""
    found: dict[str, str] = {}
    nodes = scene.run.cluster.nodes
    for node in scene.run.scenario.nodes:
        chosen = nodes[node].process.chosen
        if not is_byzantine(scene, node) and chosen.last_index and chosen[1].request:
            found[node] = chosen[1].request.value.command.value
    return found


def holds(scene: Scene) -> Result:
    """Check that the primary equivocates on sequence number 1 and correct replicas still agree."""
    votes = [e["value"]["signed"]["value"] for e in scene.select("type=PrePrepare t=..1.1s")]
    ordered = {str(vote["proposal"]) for vote in votes if vote["sequence"] == 1}
    values = first_values(scene)
    if len(ordered) < 2:
        return Unknown(
            "the primary does not equivocate: it assigns sequence number 1 to at most one "
            "request; the lesson expects a Byzantine primary that gives this number to two "
            "different requests"
        )
    if len(values) < 2 or len(set(values.values())) > 1:
        executed_by_replica = (
            ", ".join(f"{node} has {value}" for node, value in values.items())
            or "none executed a request"
        )
        return Unknown(
            "the correct replicas do not agree on the request with sequence number 1: "
            f"{executed_by_replica}; the lesson expects at least two correct replicas to execute "
            "a request at that number, all the same request"
        )
    first = next(iter(values.values()))
    return Ok(
        "the primary n1 assigns sequence number 1 to two requests, but the correct replicas "
        f"execute only {first} at that number"
    )


def rows(quick: bool) -> Iterator[Row]:
    """Measure the number of messages that PBFT sends per request."""
    from splitbrain.reproduce.pbft_message_counts import request_rows

    return request_rows()


def correct_replicas_disagree(scene: Scene) -> Result:
    """Report a violation if n3 and n4 are correct and differ at some sequence number."""
    nodes = scene.run.cluster.nodes
    if is_byzantine(scene, "n3") or is_byzantine(scene, "n4"):
        return Ok("n3 and n4 must stay correct; give twins to other replicas")
    first, second = (nodes[node].process.chosen for node in ("n3", "n4"))
    for number in range(1, min(first.last_index, second.last_index) + 1):
        if first[number].request != second[number].request:
            why = f"n3 and n4 execute different requests at sequence number {number}"
            return build_violation(why, ("n3", "n4"), scene.run.end_us)
    return Ok("n3 and n4 never execute different requests at the same sequence number")


LESSON = Lesson(
    name="pbft",
    title="PBFT: what if one of four replicas lies?",
    claim="""PBFT keeps four replicas safe even if one is Byzantine. Any two quorums of three share
    a correct replica, which never votes for conflicting requests.""",
    scenario="pbft-traitors",
    changes=(
        f"traffic={TWO_CALLS}",
        "link={latency: 10ms}",
        "parameters={status: 2s}",
        "faults=[{at: 0s, twin: n1, talks_to: [n3, n4, c2]}]",
        "checks=[replicated-log]",
        "duration=4s",
    ),
    holds=holds,
    steps=(
        Step(
            "Pre-prepare",
            """In PBFT, the *primary* n1 orders requests: its *pre-prepare* message gives each a
            sequence number. But n1 is *Byzantine*, or arbitrarily faulty. It assigns number 1 to
            red for n2, and (drawn as n1.twin) to blue for n3 and n4. This is *equivocation*.""",
            happens("kind=message type=PrePrepare node=n4"),
            path=5,
            nodes=("n1", "n2"),
            question=Question(
                "How can the three backups avoid executing different requests?",
                ("They exchange what n1 sent them", "They check n1's signature", "They cannot"),
                0,
                """Both messages are validly signed. So the replicas cross-check in two rounds,
                *prepare* and *commit*, each with a quorum of three.""",
            ),
            window_us=60_000,
        ),
        Step(
            "Prepare",
            """Each backup broadcasts a Prepare for the request that it received. A replica is
            *prepared* once it has the pre-prepare and matching Prepares from two backups: a
            *quorum* of three. Blue has n1, n3 and n4. Red has only n1 and n2.""",
            happens("kind=message type=Prepare node=n3 src=n4"),
            nodes=("n2", "n3"),
            question=Question(
                "Why is a quorum of two not enough?",
                (
                    "Two replicas might be slow",
                    "The primary may not vote",
                    "Red and blue would both have one",
                ),
                2,
                """n1 supports both. Two quorums of three share two replicas, so at least one
                correct replica, which supports only one request.""",
            ),
            window_us=80_000,
            panels=("quorums",),
        ),
        Step(
            "Commit",
            """A prepared replica broadcasts Commit. After three matching Commits, counting its own,
            it executes in sequence order. n3 now executes blue. This is all one *view*, a
            period with one primary. A *view change* replaces the primary.""",
            happens("kind=message type=Commit node=n3", nth=2),
            nodes=("n3", "n4"),
            question=Question(
                "Why not execute as soon as a request is prepared?",
                (
                    "The client might cancel it",
                    "The next primary might not learn of it",
                    "Red could still be prepared in this view",
                ),
                1,
                """Perhaps no other replica is prepared. Three Commits prove that two correct ones
                are. A view change hears from three replicas, so it includes one of them.""",
            ),
            window_us=80_000,
            panels=("quorums",),
        ),
        Step(
            "Reply",
            """Each replica that executes a request replies to the client. A single reply could be a
            lie, so the client c2 waits for *two* matching replies. At least one of them comes from
            a correct replica.""",
            happens("kind=message type=Reply node=c2", nth=2),
            nodes=("c2",),
            window_us=80_000,
        ),
        Step(
            "Red comes second",
            """c1 timed out and broadcast red. The backups forwarded it to the primary, and n3 and
            n4 executed it as number 2. Otherwise they would have forced a view change.

            n2 has executed nothing: it lags behind, but contradicts nobody.""",
            happens("kind=message type=Reply node=c1", nth=2),
            path=5,
            nodes=("c1",),
            window_us=100_000,
        ),
        Step(
            "Why 3f + 1?",
            """With *f* faulty replicas among *n*, you can wait for only *n - f*. Two such quorums
            must share *f + 1* replicas to include a correct one. That takes *n ≥ 3f + 1*. For
            crashes alone, *2f + 1* suffice.""",
            from_start(happens("kind=message type=Commit node=n3", nth=2)),
            path=5,
            window_us=80_000,
            panels=("quorums",),
        ),
    ),
    number=Number(
        "Messages per request with four replicas",
        "",
        rows,
        "Calculated",
    ),
    knobs=(
        Knob(
            ("faults.0.twin=n2",),
            Question(
                """Now the backup n2 is Byzantine and the primary is correct. What happens to red
                and blue?""",
                (
                    "n3 and n4 order them differently from n1",
                    "Neither gets a quorum",
                    "All correct replicas execute them in the same order",
                ),
                2,
                """Only the primary assigns sequence numbers, and the three correct replicas form a
                quorum without n2.""",
            ),
            lambda scene: (
                len(first_values(scene)) == 3 and len(set(first_values(scene).values())) == 1
            ),
            title="Try a Byzantine backup",
        ),
    ),
    exercise=Exercise(
        """A `twin` fault makes a replica Byzantine: two copies of it talk to different nodes. PBFT
        tolerates one among four. Use two, so that the correct replicas n3 and n4 execute different
        requests at the same sequence number.""",
        ("faults=[]",),
        max_faults=2,
        faults=("twin",),
        hint="""Let n3 hear one copy of each Byzantine replica, and n4 the other. The clients c1 and
        c2 write different values: which copies should each reach?""",
        solution="""\
faults:
  - {at: 0s, twin: n1, talks_to: [n4, c2]}
  - {at: 0s, twin: n2, talks_to: [n4, c2]}
""",
        broken=correct_replicas_disagree,
    ),
    notes=(
        """Byzantine faults need no malice: a corrupted disk or a bug can cause them, as can an
        intruder.""",
        """Prepare orders requests within a view; commit preserves that order across views. In this
        run n2 asks for a view change, but gets no quorum.""",
        """The Byzantine primary is two copies of the correct code with one identity. Messages are
        authenticated, so it cannot vote as n2. Ask what would happen if it could.""",
    ),
    terms=(
        ("Byzantine", "Faulty in arbitrary ways, including lying."),
        ("equivocation", "Sending conflicting messages to different nodes."),
        ("pre-prepare", "The primary assigns a sequence number."),
        ("prepare", "The round that fixes the order within a view."),
        ("commit", "The round that preserves it across views."),
        ("view change", "Replacing the primary."),
        ("quorum", "2f + 1 of the 3f + 1 replicas."),
    ),
    sources=(
        "Castro, Liskov, Practical Byzantine Fault Tolerance, OSDI 1999, section 4",
        "Lamport, Shostak, Pease, The Byzantine Generals Problem, ACM TOPLAS 4(3), 1982",
    ),
)
