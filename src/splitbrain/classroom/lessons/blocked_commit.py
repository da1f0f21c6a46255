"""Lesson on two-phase commit: a coordinator crash blocks the prepared participants."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from splitbrain.classroom.lessons.commit_decisions import decision_labels
from splitbrain.classroom.lessons.goals import mixed_outcome
from splitbrain.classroom.lessons.lesson import Exercise, Facts, Knob, Lesson, Number, Step
from splitbrain.classroom.lessons.scene import MissingError, Scene, happens, observes
from splitbrain.reproduce.comparison_table import Row, Source
from splitbrain.sim.check.result import Ok, Result, Unknown
from splitbrain.views.viewer.guide import Question

ASK_AGAIN = "parameters.inquire=100ms"


def doubt_us(scene: Scene) -> int:
    """Return the longest time that a participant was in doubt, in µs."""
    longest: int = scene.run.metrics["in-doubt"]["longest_us"]
    return longest


def down_us(scene: Scene) -> int:
    """Return the coordinator's downtime in µs."""
    crashes, returns = (list(scene.select(f"node=n1 kind={kind}")) for kind in ("crash", "recover"))
    if len(crashes) != 1 or len(returns) != 1:
        raise MissingError("the lesson needs the coordinator n1 to crash and recover exactly once")
    down: int = returns[0]["t"] - crashes[0]["t"]
    return down


def facts(scene: Scene) -> Facts:
    """Compute the coordinator's downtime and the in-doubt time for the lesson text."""
    return {"doubt": f"{doubt_us(scene) / 1e6:.2g}", "down": f"{down_us(scene) / 1e6:g}"}


def holds(scene: Scene) -> Result:
    """Check that participants are in doubt for at least the coordinator's downtime."""
    if doubt_us(scene) < down_us(scene):
        return Unknown(
            f"no participant is in doubt for more than {doubt_us(scene) / 1000:g} ms, which is "
            "less than the coordinator's downtime; the lesson expects a participant to stay "
            "blocked for as long as the coordinator is down"
        )
    values = facts(scene)
    return Ok(
        f"the coordinator n1 is down for {values['down']} s, and the participants are in doubt for "
        f"{values['doubt']} s"
    )


def rows(quick: bool) -> Iterator[Row]:
    """Measure the participants' in-doubt time against the coordinator's downtime."""
    from splitbrain.classroom.lessons.runner import play

    source = Source(
        "derived from Bernstein, Hadzilacos, Goodman 1987, section 7.4",
        "they ask every 100 ms, and an answer takes 20 ms",
    )
    for seconds in (4, 1, 60):
        changes = (ASK_AGAIN, f"faults.0.for={seconds}s", f"duration={seconds + 8}s")
        ours = doubt_us(play(LESSON, changes)) / 1e6
        name = f"coordinator down for {seconds} s: participants in doubt, s"
        yield source.row(name, seconds, ours, 0.125)


def advice(scene: Scene) -> str:
    """Say how the participants decided the first transaction that an attempt's fault could hit."""
    began_us = min(one.start_time_us for one in scene.run.usage)
    decided = scene.observations("Decided")
    later = [one for one in decided if one[0] >= began_us and one[1] in ("n2", "n3", "n4")]
    if not later:
        return "No participant decides anything after your fault begins"
    at_us, node, first, _ = later[0]
    said = f"At {at_us / 1e6:.2f} s, {node} {'commits' if first.commit else 'aborts'}"
    if first.commit:
        return f"{said}, and nobody aborts. One participant must miss the decision"
    if any(seen.commit for _, _, seen, _ in decided if seen.tx == first.tx):
        return f"{said}, and only the coordinator commits. One participant must get the decision"
    return f"{said}, and nobody commits. The coordinator must first receive three yes votes"


_AFTER_A_COMMIT = Lesson(
    name="blocked-commit",
    title="Two-phase commit: all voted yes, what now?",
    claim="""Two-phase commit is a blocking protocol. If the coordinator crashes after all
    participants vote yes and before any learns the decision, they must wait for it to recover.""",
    scenario="two-phase-coordinator-crash",
    changes=("parameters.inquire=805ms",),
    facts=facts,
    holds=holds,
    steps=(
        Step(
            "Three votes",
            """*Atomic commit*: the *participants* n2, n3 and n4 must all commit a transaction, or
            all abort. In phase 1, the *coordinator* n1 sent Prepare, and each logged and sent a yes
            vote. In phase 2, n1 would announce its decision: commit only if all voted yes. But it
            crashes first.""",
            happens("kind=crash"),
            path=5,
            nodes=("n1",),
            question=Question(
                "n2 hears nothing more. What may it do on its own?",
                ("Commit", "Abort", "Neither"),
                2,
                """By voting yes, n2 gave up its right to abort. It is *in doubt*: for all it knows,
                n1 has sent either decision to n3.""",
            ),
            window_us=50_000,
        ),
        Step(
            "They ask each other",
            """After a timeout, the participants ask n1 and each other for the decision (Inquire).
            This is the *cooperative termination* protocol. But all three are in doubt.""",
            happens("kind=timer type=StillInDoubt"),
            nodes=("n2", "n3", "n4"),
            question=Question(
                "When would asking help?",
                (
                    "If one knew the decision, or had not voted yes",
                    "If a majority had voted yes",
                    "Never",
                ),
                0,
                """A participant that has not voted yes can abort, and so can the rest. Even three
                yes votes settle nothing: n1 may have committed, or timed out and aborted.""",
            ),
            window_us=80_000,
        ),
        Step(
            "The data stays locked",
            """A participant in doubt must keep its locks. n5 starts another transaction on the same
            data, gets a no vote from n2, aborts, and tells n3. One crashed coordinator makes data
            on healthy servers unavailable.""",
            happens('node=n5 type=Vote text="yes=False"'),
            nodes=("n5",),
            window_us=50_000,
            beside=decision_labels,
        ),
        Step(
            "n1 is back",
            """A coordinator forces a commit record to its *write-ahead log* before it announces a
            commit. The recovered n1 finds no record, so nobody can have committed, and it answers
            the next Inquire with abort. This convention is *presumed abort*.""",
            happens("kind=message type=Inquire node=n1"),
            nodes=("n1",),
            window_us=70_000,
            beside=decision_labels,
        ),
        Step(
            "{doubt} seconds later",
            """The participants abort and release their locks, so later transactions commit. They
            were in doubt for {doubt} s, because n1 was down for {down} s. Such *blocking* preserves
            safety at the cost of liveness.""",
            happens('node=n2,n3,n4 text="observe Decided("'),
            path=5,
        ),
    ),
    number=Number(
        "Time in doubt if the coordinator is down for 4 s",
        "s",
        rows,
        "Calculated",
    ),
    knobs=(
        Knob(
            ("faults.0.at=1025ms",),
            Question(
                "The coordinator crashes 10 ms later. How long are the participants in doubt?",
                ("As long as before", "About 20 ms", "Forever"),
                1,
                """The votes had arrived, and the decision was already in flight. The vulnerable
                window is short, but every commit passes through it.""",
            ),
            lambda scene: doubt_us(scene) < 100_000,
            happens("kind=crash"),
            title="Try a later crash",
        ),
    ),
    exercise=Exercise(
        """These participants have a bug: they abort when they have been in doubt for too long. Find
        one fault after which one participant has committed a transaction and another has aborted
        it.""",
        (
            *("mistake=aborts-in-doubt", "faults=[]", "parameters.inquire=200ms"),
            *("workload.0.at=500ms", "workload.0.node=n1"),
        ),
        max_faults=1,
        hint="n1 decides at 1.02 s. Who must learn the decision, and who must not?",
        solution="""\
faults:
  - {at: 1025ms, for: 3s, partition: [[n1, n2], [n3, n4]]}
""",
        broken=lambda scene: mixed_outcome(scene, ("n2", "n3", "n4")),
        advice=advice,
    ),
    notes=(
        """Students often want the participants to decide among themselves. They would have to
        ensure that n1 cannot return with a different decision. That takes consensus, as in Paxos
        Commit.""",
        """Three-phase commit does not block when the coordinator crashes, but is unsafe in a
        partition: see the lesson `three-phase-commit`.""",
    ),
    terms=(
        ("atomic commit", "All commit or all abort; commit only if all vote yes."),
        ("coordinator", "The node that collects the votes and decides."),
        ("in doubt", "Having voted yes without knowing the decision."),
        ("blocking", "Live nodes must wait for a failed one to recover."),
        ("cooperative termination", "Asking other participants for the decision."),
        ("presumed abort", "No record at the coordinator means abort."),
    ),
    sources=(
        """Bernstein, Hadzilacos, Goodman, Concurrency Control and Recovery in Database Systems,
        1987, chapter 7""",
        "Gray, Lamport, Consensus on Transaction Commit, ACM TODS 31(1), 2006",
    ),
)

_CRASH_FIRST = replace(
    _AFTER_A_COMMIT,
    changes=(*_AFTER_A_COMMIT.changes, "workload.0.at=8s"),
    previous=_AFTER_A_COMMIT,
)
_VOTES, *_BLOCKING = _AFTER_A_COMMIT.steps

# n5 coordinates the normal transaction. Otherwise the recovered n1 would repeat that decision just
# when the text says that it finds no record.
LESSON = replace(
    _AFTER_A_COMMIT,
    changes=(*_AFTER_A_COMMIT.changes, "workload.0.node=n5"),
    previous=_CRASH_FIRST,
    playground=(
        "two-phase-commit",
        "Start a transaction, and crash the coordinator while the votes are in flight.",
    ),
    steps=(
        Step(
            "Phase 1: the votes",
            """*Atomic commit*: the *participants* n2, n3 and n4 must all commit a transaction, or
            all abort. Its *coordinator*, here n5, asks them with Prepare. Each locks its data and
            votes yes if it can commit.""",
            observes("Counted"),
            path=5,
            nodes=("n5",),
            question=Question(
                "How many yes votes does n5 need to commit?",
                ("One", "A majority: two", "All three"),
                2,
                "A participant that votes no cannot commit, so nobody may.",
            ),
            window_us=60_000,
        ),
        Step(
            "Phase 2: the decision",
            """All voted yes, so n5 decides to commit, and sends Decide. The participants commit and
            release their locks. From its vote until the decision arrives, each is *in doubt*:
            normally for one round trip.""",
            observes("Decided", nth=4),
            path=5,
            window_us=70_000,
            beside=decision_labels,
        ),
        replace(
            _VOTES,
            text="""n1 coordinates the next transaction. Again, all three participants vote yes. But
            n1 crashes before their votes arrive.""",
        ),
        *_BLOCKING,
    ),
)
