"""Lesson on Merkle trees: two replicas locate a differing key by comparing a few hashes."""

from __future__ import annotations

from collections.abc import Iterator

from splitbrain.classroom.lessons.goals import faults_have_ended
from splitbrain.classroom.lessons.lesson import Exercise, Facts, Knob, Lesson, Number, Step
from splitbrain.classroom.lessons.scene import Find, Scene, happens, require_nth
from splitbrain.reproduce.comparison_table import Row
from splitbrain.sim.check.result import Ok, Result, Unknown
from splitbrain.sim.trace.validate import Event
from splitbrain.views.viewer.guide import Question

_AFTER_THE_CUT = 5_000_000


def comparison(scene: Scene) -> list[Event]:
    """Return the messages of the first Merkle tree comparison that finds a difference.

    Only comparisons after the lesson's network partition are considered. The last message is the
    `Exchange` that carries the differing keys.
    """
    found: list[Event] = []
    for event in scene.select("kind=message type=Compare,Exchange"):
        if event["t"] > _AFTER_THE_CUT:
            begins = len(event["value"].get("hashes", ())) == 1
            found = [event] if begins else [*found, event]
            if event["value"]["$"] == "Exchange":
                return found
    return []


def hashes(scene: Scene) -> int:
    """Count the hashes sent to locate the difference between the replicas."""
    return sum(len(event["value"].get("hashes", ())) for event in comparison(scene))


def part(number: int) -> Find:
    """Return a function that finds message ``number`` of the Merkle tree comparison.

    Number -1 selects the final message, which carries the differing keys.
    """

    def find(scene: Scene, after: int) -> Event | None:
        found = comparison(scene)
        return found[number] if found else None

    return find


def facts(scene: Scene) -> Facts:
    """Compute the numbers of stored keys, sent keys and compared hashes for the lesson text."""
    found = require_nth(comparison(scene)[-1:], "the two nodes find no difference after 5 s")
    copies = scene.run.cluster.nodes["n1"].process.copies
    sent = len(found["value"]["copies"])
    return {"keys": len(copies), "sent": sent, "hashes": hashes(scene)}


def holds(scene: Scene) -> Result:
    """Check that locating one differing leaf among 2^d takes 2d + 1 hashes."""
    found = comparison(scene)
    if not found or len(found[-1]["value"]["leaves"]) != 1:
        return Unknown(
            "the lesson needs the two replicas to differ in exactly one leaf of the Merkle tree"
        )
    values = facts(scene)
    if hashes(scene) != 2 * scene.run.cluster.nodes["n1"].process.depth + 1:
        return Unknown(
            f"the replicas compare {values['hashes']} hashes, not the 2d + 1 expected for a Merkle "
            "tree of depth d"
        )
    return Ok(
        f"the replicas compare {values['hashes']} hashes to find the difference among "
        f"{values['keys']} keys"
    )


def rows(quick: bool) -> Iterator[Row]:
    """Measure the hashes needed to locate one differing leaf among 16, 256 and 4,096."""
    from splitbrain.reproduce.replication import tree_rows

    yield from tree_rows(20 if quick else 100)


def replicas_differ(scene: Scene) -> Result:
    """Report a violation if the replicas differ at the end, although all faults are over."""
    if not faults_have_ended(scene):
        return Ok("the fault must end before the run does; set its 'for' or 'until'")
    return scene.run.verdict


LESSON = Lesson(
    name="merkle-trees",
    title="Merkle trees: which key differs?",
    claim="""With a Merkle tree of n leaves, two replicas locate each difference by comparing O(log
    n) hashes. If they are equal, one hash is enough.""",
    scenario="merkle-trees",
    picture="merkle",
    facts=facts,
    holds=holds,
    steps=(
        Step(
            "A missed write",
            """The *replicas* n1 and n2 store the same {keys} keys. While n2 is partitioned away, a
            client overwrites one key at n1. To repair such differences, the replicas periodically
            compare hashes of their data. This is *anti-entropy*.""",
            happens('kind=message node=n1 type=PutVersions text="value=new"'),
            path=5,
            nodes=("n1", "n2"),
            question=Question(
                "How many hashes must they compare to locate the difference?",
                ("One for each key", "Two for each key", "{hashes}"),
                2,
                "One hash can summarize many keys, so a single match rules out all of them.",
            ),
            window_us=2_500_000,
            panels=("diagram",),
        ),
        Step(
            "The root hash",
            """Each replica divides its keys into buckets and builds a *Merkle tree*. A *leaf* is
            the hash of one bucket's contents, and a parent is the hash of its two children. Any
            change propagates up to the *root hash*. The replicas compare their roots first, and
            they differ (≠).""",
            part(0),
            path=5,
            nodes=("n1", "n2"),
            window_us=100_000,
        ),
        Step(
            "Down one level",
            """Next they compare the root's two children. One matches (=), so its whole subtree is
            equal and can be skipped. They descend into the other. Each level costs one message with
            two hashes, and halves the search.""",
            part(1),
            nodes=("n1", "n2"),
            window_us=100_000,
        ),
        Step(
            "The differing leaf",
            """After {hashes} hashes, the path of ≠ ends at one leaf. Only its bucket is sent:
            {sent} of {keys} keys. The keys' versions show which value is newer, and n2 gets the
            write that it missed.""",
            part(-1),
            path=5,
            nodes=("n1", "n2"),
            question=Question(
                "How many hashes locate one difference among a million leaves?",
                ("About 40", "About 1,000", "About 500,000"),
                0,
                """A million leaves make 20 levels below the root. Two hashes per level, plus the
                root, make 41.""",
            ),
            window_us=200_000,
        ),
        Step(
            "The roots match",
            """In the next comparison the roots match, so all {keys} keys are equal, barring a hash
            collision. Anti-entropy provides *eventual consistency*: once writes stop, the replicas
            converge.""",
            happens("kind=message type=Compare"),
            nodes=("n1", "n2"),
            window_us=500_000,
        ),
    ),
    number=Number(
        "Cost of locating one difference among 16 leaves",
        "hashes",
        rows,
        "Calculated",
    ),
    knobs=(
        Knob(
            ("parameters.depth=8",),
            Question(
                "The tree now has 256 leaves instead of 16. How many hashes are compared?",
                ("144", "17", "9, as before"),
                1,
                """Four more levels cost eight more hashes. In return, buckets are smaller, so fewer
                unchanged keys are sent.""",
            ),
            lambda scene: hashes(scene) == 17,
            part(-1),
            title="Try a deeper tree",
        ),
    ),
    exercise=Exercise(
        """Without faults, the replicas are equal when the run ends at 9 s. Find one fault that is
        over before then, but leaves them different at the end.""",
        ("faults=[]",),
        max_faults=1,
        hint="Each replica starts a comparison every two seconds. When is the last one?",
        solution="""\
faults:
  - {at: 3s, until: 8500ms, partition: [[n1, c1], [n2]]}
""",
        broken=replicas_differ,
    ),
    notes=(
        """Hashes show where replicas differ, not which one is right. Version vectors or timestamps
        decide that.""",
        """The cost is per difference. If every leaf differs, the replicas compare the whole tree
        and still send all the data.""",
        """Large buckets waste bandwidth: with 32,768 leaves and 30 million keys, one difference
        transfers about 900 keys.""",
    ),
    terms=(
        ("anti-entropy", "Periodic comparison and repair of replicas."),
        ("Merkle tree", "A tree in which each parent is the hash of its children."),
        ("leaf", "The hash of one key or bucket of keys."),
        ("root hash", "The top of the tree, which summarizes all the data."),
        ("eventual consistency", "Replicas converge once writes stop."),
    ),
    sources=(
        "Merkle, A Digital Signature Based on a Conventional Encryption Function, CRYPTO 1987",
        "DeCandia et al., Dynamo, SOSP 2007, section 4.7",
    ),
)
