"""Lesson on CAP: during a partition, a store either rejects requests or risks stale reads."""

from __future__ import annotations

from collections.abc import Iterator

from splitbrain.classroom.lessons.lesson import Exercise, Facts, Knob, Lesson, Number, Step
from splitbrain.classroom.lessons.scene import Scene, at_end, happens, observes, require_nth
from splitbrain.protocols.machines.kv import Get
from splitbrain.reproduce.comparison_table import Row
from splitbrain.sim.check.result import Ok, Result, Unknown, build_violation
from splitbrain.sim.cluster import OperationRecord
from splitbrain.views.viewer.guide import Question


def read(scene: Scene) -> OperationRecord:
    """Return the read by client c2, which is on the minority side of the partition."""
    reads = (r for r in scene.run.history if r.node == "c2" and isinstance(r.call, Get))
    return require_nth(reads, "client c2 never issues a read")


def answer(scene: Scene) -> object:
    """Return the value that client c2 read, or None if the read did not succeed."""
    outcome = read(scene).outcome
    return outcome.value if outcome is not None and outcome.kind == "ok" else None


def facts(scene: Scene) -> Facts:
    """Compute the results of c2's read and c1's final read for the lesson text."""
    last = scene.run.history[-1].outcome
    return {"read": answer(scene), "last": None if last is None else last.value}


def holds(scene: Scene) -> Result:
    """Check that client c2 reads a stale value and that some read returns conflicting versions."""
    if answer(scene) != "old" or not scene.observations("SiblingsRead"):
        return Unknown(
            "client c2 does not read a stale value, or no read returns conflicting versions from "
            "the two sides of the partition; the lesson expects both a stale read and a conflict"
        )
    return Ok(
        "client c2 reads the stale value 'old' after 'new' was written, and the two sides of the "
        "partition write conflicting versions"
    )


def rows(quick: bool) -> Iterator[Row]:
    """Measure the probability of a stale read with N = 3 and R = W = 1."""
    from splitbrain.reproduce.replication import quorum_rows

    yield from quorum_rows(200 if quick else 1_000)


def reads_stale_value(scene: Scene) -> Result:
    """Report a violation if c2 reads 'old' after the write of 'new' was acknowledged."""
    completed = [one for one in scene.run.history if one.outcome and one.outcome.kind == "ok"]
    written = [one for one in completed if getattr(one.call, "value", None) == "new"]
    if not any(one.node == "c2" and isinstance(one.call, Get) for one in completed):
        return Ok("c2's read does not complete")
    if not any((one.completed_us or 0) < read(scene).invoked_us for one in written):
        return Ok("the write of 'new' is not acknowledged before c2 reads")
    if answer(scene) != "old":
        return Ok(f"c2 reads {answer(scene)!r}, not 'old'")
    why = "c2 reads 'old' after the write of 'new' was acknowledged"
    return build_violation(why, ("c2",), read(scene).completed_us or 0)


LESSON = Lesson(
    name="cap",
    title="CAP and Dynamo: refuse, or return stale data?",
    claim="""The CAP theorem: during a network partition, no store can guarantee both availability
    and linearizability.""",
    scenario="cap",
    picture="topology",
    facts=facts,
    holds=holds,
    steps=(
        Step(
            "A partition",
            """The key x has N = 3 replicas, n1, n2 and n3, and the value *old*. A write waits for a
            *quorum* of W = 2 nodes, and a read for R = 2. Now a *network partition* separates n3,
            n4 and the client c2 from the rest.""",
            happens("kind=fault"),
            path=5,
            nodes=("n3", "n4"),
            question=Question(
                "The client c1 is on the larger side. Can it still write x?",
                (
                    "Yes: it reaches two of three replicas",
                    "No: n3 would miss the write",
                    "Only after n3 is removed",
                ),
                0,
                "n1 and n2 form a write quorum. n3 catches up after the partition heals.",
            ),
            window_us=1_500_000,
        ),
        Step(
            "x = new",
            """c1's write of *new* is acknowledged by two replicas (last row). Because R + W > N,
            any two of the three replicas include one that has it. A read from such a *strict
            quorum* cannot miss the write.""",
            happens('node=c1 type=Response text="kind=ok"'),
            nodes=("n1", "n2"),
            window_us=1_000_000,
            panels=("quorums",),
        ),
        Step(
            "c2 reads x",
            """c1 has written *new*, but c2 reaches only n3, which has *old*, and n4, which is not a
            replica. *Availability* requires every live node to serve requests. *Linearizability*,
            the consistency in CAP, requires a read to reflect all completed writes.""",
            happens("node=c2 kind=operation type=Get"),
            path=5,
            nodes=("n3", "n4"),
            question=Question(
                "What should the store return to c2?",
                ("new", "old: any answer is better than none", "It depends on the application"),
                2,
                """No node on this side knows *new*. The store must return *old* or refuse. A stale
                shopping cart is tolerable; a stale lock is not.""",
            ),
            window_us=600_000,
        ),
        Step(
            "A stale read",
            """Like Dynamo, this store chooses availability. It counts n4 as a fallback for an
            unreachable replica, and c2 reads *{read}*. Such a *sloppy quorum* need not intersect
            the write's quorum: the last two rows share no node.""",
            happens('node=c2 type=Response text="kind=ok"'),
            path=5,
            nodes=("n3", "n4"),
            panels=("quorums", "history"),
            window_us=3_200_000,
        ),
        Step(
            "Conflicting versions",
            """c2 also wrote *mine*. After the partition, fallbacks forward their writes to the
            replicas (*hinted handoff*), giving *eventual consistency*. Vector clocks show that the
            two writes were concurrent, so both remain as *siblings*. This store returns the later
            one, *{last}*.""",
            observes("SiblingsRead"),
            window_us=100_000,
        ),
    ),
    number=Number(
        "Chance that a read quorum misses a write quorum, with N = 3 and R = W = 1",
        "%",
        rows,
        "Bailis et al. 2012",
    ),
    knobs=(
        Knob(
            ("parameters.quorum=strict",),
            Question(
                "Now only the three replicas count toward a quorum. What does c2's read return?",
                ("old", "new, but later", "No value"),
                2,
                """c2 reaches one replica and needs two. The store avoids the stale read by being
                unavailable on this side.""",
            ),
            lambda scene: answer(scene) is None,
            at_end,
            title="Try strict quorums",
        ),
    ),
    exercise=Exercise(
        """Without faults, every read is up to date. Use at most two crashes, and no partition, to
        make c2 read *old* after the write of *new* was acknowledged.""",
        ("faults=[]",),
        max_faults=2,
        faults=("crash",),
        hint="""When c2 reads at 4 s, the nodes that have *new* must be down, and one that has *old*
        must be up.""",
        solution="""\
faults:
  - {at: 2s, until: 3900ms, crash: [n1, n2]}
  - {at: 3700ms, for: 1s, crash: [n3, n4, n5]}
""",
        broken=reads_stale_value,
    ),
    notes=(
        """CAP stands for consistency, availability and partition tolerance. "Pick two" misleads:
        partitions are not optional, and the choice arises only during one.""",
        """R + W > N alone does not give linearizability: during a write, one read may return the
        new value and a later read the old. See `splitbrain run abd-register` for the fix.""",
        "Dynamo returns all siblings and lets the application merge them.",
        """To measure the trade-off: `splitbrain sweep cap-partition --vary
        parameters.quorum=strict,sloppy --seeds 1..10`.""",
    ),
    terms=(
        ("network partition", "Groups of live nodes cannot reach each other."),
        ("availability", "Every request to a live node is served."),
        ("linearizability", "The store behaves like a single copy, in real time."),
        ("strict quorum", "R or W of a key's N replicas, with R + W > N."),
        ("sloppy quorum", "A quorum that may include fallback nodes."),
        ("hinted handoff", "A fallback forwards writes to the replica later."),
        ("siblings", "Concurrent versions of a key."),
    ),
    sources=(
        "Gilbert, Lynch, Brewer's Conjecture, ACM SIGACT News 33(2), 2002, theorem 1",
        "DeCandia et al., Dynamo, SOSP 2007, sections 4.4 to 4.6",
    ),
)
