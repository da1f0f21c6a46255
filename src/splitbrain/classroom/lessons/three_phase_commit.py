"""Lesson on three-phase commit: a crash does not block it, but a partition breaks atomicity."""

from __future__ import annotations

from collections.abc import Iterator

from splitbrain.classroom.lessons.commit_decisions import decision_labels
from splitbrain.classroom.lessons.goals import mixed_outcome
from splitbrain.classroom.lessons.lesson import Exercise, Facts, Knob, Lesson, Number, Step
from splitbrain.classroom.lessons.scene import Scene, at_end, happens
from splitbrain.reproduce.comparison_table import Row
from splitbrain.sim.check.result import Ok, Result, Unknown
from splitbrain.views.viewer.guide import Question


def sides(scene: Scene) -> tuple[list[str], list[str]]:
    """Return the nodes that committed the lesson's transaction and the nodes that aborted it."""
    decided = {node: seen for _, node, seen, _ in scene.observations("Decided") if seen.tx[2] == 2}
    return (
        sorted(node for node, seen in decided.items() if seen.commit),
        sorted(node for node, seen in decided.items() if not seen.commit),
    )


def facts(scene: Scene) -> Facts:
    """List the nodes that committed and the nodes that aborted, for use in the lesson text."""
    committed, aborted = sides(scene)
    return {"committed": " and ".join(committed), "aborted": " and ".join(aborted)}


def holds(scene: Scene) -> Result:
    """Check that some nodes commit and others abort the same transaction."""
    committed, aborted = sides(scene)
    if not committed or not aborted:
        outcome = "committed" if committed else "aborted" if aborted else "decided nothing"
        return Unknown(
            f"the nodes do not disagree on the transaction: all have {outcome}; the lesson "
            "expects some nodes to commit while others abort"
        )
    nodes = facts(scene)
    return Ok(
        f"atomicity is violated: {nodes['committed']} commit, and {nodes['aborted']} abort the "
        "same transaction"
    )


def rows(quick: bool) -> Iterator[Row]:
    """Measure the cost of three-phase commit with its extra pre-commit phase."""
    from splitbrain.reproduce.two_phase_commit_costs import three_phase_rows

    sizes = (3,) if quick else (3, 10)
    return (row for size in sizes for row in three_phase_rows(size))


LESSON = Lesson(
    name="three-phase-commit",
    title="Three-phase commit: what does not blocking cost?",
    claim="""Three-phase commit avoids blocking by treating silence as a crash. In a partition, one
    side can commit while the other aborts.""",
    scenario="three-phase-split",
    changes=("checks=[]",),
    facts=facts,
    holds=holds,
    steps=(
        Step(
            "Pre-commit",
            """Three-phase commit adds a round between voting and committing. All have voted yes, so
            the coordinator n1 sends *pre-commit* to say so, and waits for acknowledgements. n2
            receives it. The messages to n3 and n4 are lost, and a partition cuts them off.""",
            happens("kind=message type=PreCommit node=n2 t=1s.."),
            path=5,
            nodes=("n1", "n2"),
            question=Question(
                "n3 and n4 do not acknowledge. What will n1 do?",
                ("Commit without them", "Wait for them", "Abort"),
                0,
                """n1 assumes that they crashed. They voted yes, so they can learn the decision and
                commit when they recover.""",
            ),
            window_us=70_000,
        ),
        Step(
            "n1 and n2 commit",
            """After 50 ms, n1 commits, and only n2 will hear of it. The protocol is *non-blocking*
            because of one invariant: nobody commits while a live participant is still *uncertain*,
            having voted yes without receiving pre-commit. n1 wrongly believes that this holds.""",
            happens("kind=timer type=PreCommitsDue node=n1"),
            nodes=("n1", "n2"),
            window_us=80_000,
            beside=decision_labels,
        ),
        Step(
            "The other side",
            """n3 and n4 time out. In two-phase commit they would block. Here they run the
            *termination protocol*: they elect a new coordinator, which collects the states of all
            reachable participants. n2 is unreachable, so n3 will take over.""",
            happens("kind=timer type=StillInDoubt node=n3"),
            nodes=("n3", "n4"),
            question=Question(
                "Both n3 and n4 are uncertain. What will n3 decide?",
                ("Commit: both voted yes", "Nothing until n1 answers", "Abort"),
                2,
                """By the invariant, nobody can have committed. Had either received pre-commit, n3
                would finish that round and commit.""",
            ),
            window_us=600_000,
        ),
        Step(
            "Half a transaction",
            """{committed} have committed. {aborted} saw no pre-commit, so they abort. This violates
            *atomicity*: a transfer could be debited on one side and never credited on the other.
            Both decisions are final.""",
            happens("kind=timer type=StatesDue node=n3"),
            path=5,
            window_us=900_000,
            beside=decision_labels,
        ),
        Step(
            "When it is right",
            """The protocol needs a *perfect failure detector*: silence must always mean a crash.
            Here each side wrongly presumed the other dead.

            *Paxos Commit* records the votes by consensus instead. It is safe in a partition, and
            makes progress with a majority.""",
            at_end,
            path=5,
        ),
    ),
    number=Number(
        "Messages per transaction with 3 participants (two-phase commit needs 12)",
        "",
        rows,
        "Calculated",
    ),
    knobs=(
        Knob(
            ("faults.1.for=100ms",),
            Question(
                "The partition now lasts only 100 ms. What do n3 and n4 decide?",
                ("They abort", "They commit", "Nothing: they block"),
                1,
                """They time out after 200 ms. By then they can reach n2 again, and adopt its
                decision.""",
            ),
            lambda scene: sides(scene) == (["n1", "n2", "n3", "n4"], []),
            happens("kind=timer type=StillInDoubt node=n3"),
            title="Try a brief partition",
        ),
    ),
    exercise=Exercise(
        """This coordinator has a bug: it skips pre-commit, and commits as soon as all have voted
        yes. Find at most two crashes after which one node has committed a transaction and another
        has aborted it.""",
        (
            "mistake=skips-pre-commit",
            "link={latency: 2ms..20ms}",
            "faults=[]",
            "checks=[atomic-commit]",
        ),
        max_faults=2,
        faults=("crash",),
        hint="""Votes reach n1 between 1.012 and 1.019 s. Every node that learns of the commit must
        crash. With `escape: 1`, one of n1's messages still gets out as it crashes.""",
        solution="""\
faults:
  - {at: 1015ms, for: 4s, crash: n1, escape: 1}
  - {at: 1100ms, for: 3s, crash: n2}
""",
        broken=lambda scene: mixed_outcome(scene, scene.run.scenario.nodes),
    ),
    notes=(
        "Teach `blocked-commit` first: it shows the problem that three-phase commit solves.",
        """Students ask why n3 does not wait for n1. It cannot distinguish a partition from a crash,
        so it would block just like two-phase commit.""",
        """Few databases use three-phase commit. Many run two-phase commit and replicate the
        coordinator by consensus.""",
    ),
    terms=(
        ("pre-commit", "The round that announces that all voted yes."),
        ("non-blocking", "Live nodes decide without waiting for crashed ones."),
        ("termination protocol", "How participants decide without the coordinator."),
        ("atomicity", "All nodes commit, or none does."),
        ("perfect failure detector", "It suspects all crashed nodes, and no others."),
    ),
    sources=(
        "Skeen, Nonblocking Commit Protocols, SIGMOD 1981",
        """Bernstein, Hadzilacos, Goodman, Concurrency Control and Recovery in Database Systems,
        1987, section 7.5""",
        "Gray, Lamport, Consensus on Transaction Commit, ACM TODS 31(1), 2006",
    ),
)
