"""Lesson on CRDTs: replicas accept updates without coordination and still converge."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace

from splitbrain.classroom.lessons.lesson import (
    Exercise,
    Facts,
    Knob,
    Lesson,
    Number,
    Step,
    join_node_names,
)
from splitbrain.classroom.lessons.scene import Scene, happens, require_nth
from splitbrain.reproduce.comparison_table import Row, Source
from splitbrain.sim.check.result import Ok, Result, Unknown, build_violation
from splitbrain.views.viewer.guide import Question

BOTH = ("bread", "milk")


def carts(scene: Scene) -> list[tuple[str, ...]]:
    """Return the contents of each replica's shopping cart at the end of the run."""
    found = []
    for node in scene.run.cluster.nodes.values():
        value = node.process.data.value
        found.append(tuple(sorted(value)) if isinstance(value, frozenset) else (str(value),))
    return found


def changes(scene: Scene) -> Mapping[int, str]:
    """Return diagram labels for the items added to or removed from a cart, by event id."""
    found = {}
    for event in scene.events:
        data = event.get("delta", {}).get("data", {})
        dots = data.get("~fields", {}).get("dots", {}) if isinstance(data, dict) else {}
        signed = [f"+ {item}" for item in dots.get("~set", ())]
        signed += [f"- {item}" for item in dots.get("~del", ())]
        if signed:
            found[event["id"]] = ", ".join(signed)
    return found


def facts(scene: Scene) -> Facts:
    """Compute the final cart and the times of the conflicting updates for the lesson text."""
    added = require_nth(scene.select("kind=operation node=n2 type=Add"), "n2 adds nothing")
    removed = require_nth(scene.select("kind=operation node=n1 type=Remove"), "n1 removes nothing")
    return {
        "cart": join_node_names(carts(scene)[0]),
        "added": f"{added['t'] / 1e6:g}",
        "removed": f"{removed['t'] / 1e6:g}",
    }


def holds(scene: Scene) -> Result:
    """Check that every replica ends with the items added on both sides of the partition."""
    found = carts(scene)
    if found != [BOTH] * len(found):
        held = "; ".join(map(join_node_names, dict.fromkeys(found)))
        return Unknown(
            f"the replicas' shopping carts do not all hold bread and milk; they hold: {held}"
        )
    return Ok(f"the replicas converge: all {len(found)} carts hold bread and milk")


def rows(quick: bool) -> Iterator[Row]:
    """Count the distinct final carts over runs that delay and reorder messages differently."""
    from splitbrain.classroom.lessons.runner import play

    runs = (play(LESSON, ("link.latency=1ms..500ms",), seed) for seed in range(1, 11))
    distinct = {cart for scene in runs for cart in carts(scene)}
    source = Source("Shapiro et al., SSS 2011: strong eventual consistency")
    yield source.row("distinct final carts in 10 runs with reordered messages", 1, len(distinct))


def latest_lost(scene: Scene) -> Result:
    """Report a violation if the replicas converge on a value other than the last one written."""
    found = carts(scene)
    if found == [("milk",)] * len(found):
        return Ok("all replicas hold 'milk', the value that was written last")
    if len(dict.fromkeys(found)) > 1:
        return Unknown(
            "the replicas have not converged by the end of the run, so this check cannot tell "
            "whether the last write is lost"
        )
    return build_violation(
        f"the last write is lost: all replicas hold '{found[0][0]}', although 'milk' was written "
        "last",
        (),
        scene.run.end_us,
    )


_REMOVE_FIRST = Lesson(
    name="crdts",
    title="CRDTs: two people change one cart, who wins?",
    claim="""CRDT replicas accept updates without coordination and still converge. The data type
    defines how concurrent updates combine.""",
    scenario="crdts",
    facts=facts,
    holds=holds,
    steps=(
        Step(
            "Add or remove?",
            """Three replicas hold a shopping cart with milk in it. The cart is a *CRDT*, a
            conflict-free replicated data type. Now n1 is partitioned away. Milk will be added again
            at n2 at {added} s, and removed at n1 at {removed} s.""",
            happens("kind=fault"),
            path=5,
            nodes=("n1", "n2"),
            question=Question(
                "Is there milk in the cart after the partition heals?",
                ("No: it was removed", "Yes", "Only in some replicas"),
                1,
                """The updates are *concurrent*: neither saw the other. This set is *add-wins*,
                whichever came later. That is a design choice; a remove-wins set converges too.""",
            ),
            window_us=6_000_000,
            beside=changes,
        ),
        Step(
            "Nobody waits",
            """n1 reaches no other replica, yet it accepts an add of bread and replies at once. The
            cart stays *available* during the partition. In exchange, the replicas diverge for a
            while, and reads may be stale.""",
            happens("kind=operation node=n1 type=Add text=bread"),
            nodes=("n1", "n2"),
            window_us=1_500_000,
            beside=changes,
        ),
        Step(
            "Every add has a tag",
            """In an *observed-remove set* (OR-Set), each add gets a unique tag. The first milk is
            (n1, 1), and this one is (n2, 1). A remove deletes only the tags that its replica has
            observed, so n1's remove cannot affect the new milk.""",
            happens("kind=operation node=n2 type=Add"),
            path=5,
            nodes=("n1", "n2"),
            question=Question(
                "What if replicas merged by plain set union, without tags?",
                (
                    "Removed items would come back",
                    "The same result, but slower",
                    "They would never converge",
                ),
                0,
                """A replica that missed a remove would restore the item. Here replicas remember the
                tags they have seen, so a tag that is seen but absent stays removed.""",
            ),
            window_us=1_500_000,
            beside=changes,
        ),
        Step(
            "Merge",
            """The partition has healed, and replicas exchange states. Their *merge* is commutative,
            associative and idempotent, so order and duplicates do not matter. All end up with
            {cart}. This is *strong eventual consistency*: replicas that have received the same
            updates have the same state.""",
            happens("kind=message node=n2 type=State text=bread"),
            path=5,
            nodes=("n1", "n2", "n3"),
            window_us=1_000_000,
            beside=changes,
        ),
    ),
    number=Number(
        "Distinct final carts in 10 runs with reordered messages",
        "",
        rows,
        "Calculated",
    ),
    knobs=(
        Knob(
            ("parameters.kind=last-write",),
            Question(
                """The cart is now a *last-writer-wins* register: each add overwrites it, and it has
                no remove. What does it hold in the end?""",
                ("Bread and milk", "Nothing", "Milk"),
                2,
                """Milk has a higher timestamp than bread. The replicas converge, but the
                acknowledged bread is silently lost.""",
            ),
            lambda scene: carts(scene) == [("milk",)] * 3,
            title="Try last-writer-wins",
        ),
    ),
    exercise=Exercise(
        """The cart is a last-writer-wins register, and milk is written last. Find one clock fault
        after which all replicas converge on something else.""",
        ("faults=[]", "parameters.kind=last-write", "workload.1.at=3s"),
        max_faults=1,
        faults=("clock_offset", "clock_drift", "clock_step"),
        broken=latest_lost,
        hint="Each replica timestamps writes with its own wall clock.",
        solution="""\
faults:
  - {at: 1s, clock_step: n1, by: 5s}
""",
    ),
    notes=(
        """Students often take convergence to mean that nothing is lost. A last-writer-wins register
        is a CRDT too, and discards all but one of any concurrent writes.""",
        """The remove comes after the add in real time, so a set that ordered them by timestamp
        would drop the milk. Ask which outcome suits a cart, and which an access list.""",
        "CRDTs also support collaborative editing: `splitbrain run shared-text-partition`.",
    ),
    terms=(
        ("CRDT", "A data type whose replicas converge without coordination."),
        ("observed-remove set", "A set whose remove affects only the adds it has seen."),
        ("add-wins", "An add prevails over a concurrent remove."),
        ("last-writer-wins", "The update with the highest timestamp prevails."),
        ("strong eventual consistency", "The same updates give the same state."),
    ),
    sources=(
        "Shapiro, Preguiça, Baquero, Zawirski, Conflict-free Replicated Data Types, SSS 2011",
        """Shapiro et al., A Comprehensive Study of Convergent and Commutative Replicated Data
        Types, INRIA RR-7506, 2011, specification 15""",
    ),
)

# The remove comes last, so that add-wins and last-writer-wins give different answers.
LESSON = replace(_REMOVE_FIRST, changes=("workload.1.at=4500ms",), previous=_REMOVE_FIRST)
