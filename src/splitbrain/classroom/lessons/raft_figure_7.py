"""Lesson on Figure 7 of the Raft paper: a new leader repairs six divergent follower logs."""

from __future__ import annotations

from collections.abc import Iterator

from splitbrain.classroom.lessons.lesson import Exercise, Knob, Lesson, Number, Step
from splitbrain.classroom.lessons.raft_logs import Logs, logs_after, logs_become
from splitbrain.classroom.lessons.scene import Scene, happens, observes
from splitbrain.reproduce.comparison_table import Row, Source
from splitbrain.sim.check.result import Ok, Result, Unknown
from splitbrain.views.viewer.guide import Question

LETTERS = {"n2": "(a)", "n3": "(b)", "n4": "(c)", "n5": "(d)", "n6": "(e)", "n7": "(f)"}
"""Each follower's label in Figure 7 of the Raft paper."""
TOP = "[1, 1, 1, 4, 4, 5, 5, 6, 6, 6]"


def _alike(logs: Logs) -> bool:
    return len(set(logs.values())) == 1


def votes(scene: Scene) -> dict[str, bool]:
    """Return whether each follower granted its vote to n1."""
    replies = scene.select("node=n1 kind=message type=VoteReply")
    return {event["src"]: event["value"]["granted"] for event in replies}


def refusals(scene: Scene, until_us: int = 1_000_000) -> dict[str, int]:
    """Count the log indexes at which each follower rejected n1's appends before ``until_us``."""
    places: dict[str, set[int]] = {}
    for event in scene.select('node=n1 type=AppendReply text="success=False"'):
        if event["t"] < until_us:
            places.setdefault(event["src"], set()).add(event["value"]["index"])
    return {node: len(found) for node, found in places.items()}


def holds(scene: Scene) -> Result:
    """Check that seven initially different logs converge to the log of the leader, n1."""
    start = logs_after(scene, 0)
    event = logs_become(_alike)(scene, -1)
    if event is None or len(set(start.values())) < len(start):
        return Unknown(
            "the servers' logs are not all different at the start, or they never converge; the "
            "lesson expects the logs to start out different and to end up identical"
        )
    same = logs_after(scene, event["id"])["n1"][: len(start["n1"])] == start["n1"]
    if not same:
        return Unknown(
            "the logs converge, but the intended leader n1 has lost some of its initial entries; "
            "the lesson expects n1 to keep its log and the followers to adopt it"
        )
    return Ok(
        f"{len(start)} different logs converge after {event['t'] / 1e6:.3f} s, and the leader n1 "
        "keeps all its entries"
    )


def rows(quick: bool) -> Iterator[Row]:
    """Measure the election and the log repair in the scenario of the Raft paper's Figure 7.

    Counts the votes for the new leader n1, and how often n1 must step back to find where each
    follower's log matches its own.
    """
    from splitbrain.classroom.lessons.runner import play

    source = "Ongaro, Ousterhout 2014 (extended), figure 7"
    voting = Source(f"{source} and section 5.4.1, counted: (a), (b), (e), (f)")
    # Nobody is paused here, because a follower that resumes may first vote for itself.
    all_asked = play(LESSON, ("faults=[{at: 1ms, fire: n1, type: ElectionTimeout}]",))
    granted = sum(votes(all_asked).values())
    yield voting.row("followers of six that vote for the leader at the top", 4, granted)
    slow = refusals(play(LESSON, ("parameters.fast_backup=false",)))
    going_back = Source(
        f"{source} and section 5.3, counted from entry 10 to the last that agrees",
        "each place counts once, if a heartbeat asks again",
    )
    for node, published in (("n3", 6), ("n6", 5), ("n7", 7)):
        name = f"steps back in the log of {LETTERS[node]}, one entry at a time"
        yield going_back.row(name, published, slow[node])


LESSON = Lesson(
    name="raft-figure-7",
    title="Raft log repair: which of seven logs is right?",
    claim="""A Raft leader makes its followers' logs match its own. No committed entry is lost,
    because only a server that has them all can be elected.""",
    scenario="raft-figure-7",
    changes=("parameters.pre_vote=false",),
    picture="logs",
    holds=holds,
    steps=(
        Step(
            "Seven different logs",
            """Crashes have left seven *replicated logs* inconsistent. Each entry has an *index*,
            its position, and shows the *term* of the leader that created it. n1 requests votes for
            term 8. The others are (a) to (f) in figure 7 of the Raft paper.""",
            happens("kind=timer type=ElectionTimeout node=n1"),
            path=5,
            nodes=("n1",),
            question=Question(
                "How many of the six would vote for n1?",
                ("None: no log equals its own", "Two", "Four", "All six"),
                2,
                """By the *election restriction*, a server refuses if its own log is more
                *up-to-date*: it ends in a later term (n5), or in the same term and is longer
                (n4).""",
            ),
            window_us=200_000,
        ),
        Step(
            "Enough votes",
            """n3, n6 and n7 voted for n1. With its own vote, that is a majority of four; the other
            three servers are paused. As leader, n1 appends a no-op entry of term 8 and starts
            replicating it.""",
            observes("BecameLeader"),
            nodes=("n1",),
            window_us=200_000,
        ),
        Step(
            "The consistency check",
            """Each AppendEntries names the index and term of the preceding entry. n7 has no entry
            of term 6 at index 10, so this *consistency check* fails. n1 lowers its *nextIndex* for
            n7 and retries until the logs match. n7 then deletes its conflicting entries.""",
            happens('kind=message node=n1 src=n7 type=AppendReply text="success=False"'),
            nodes=("n1", "n7"),
            window_us=200_000,
        ),
        Step(
            "n7 loses eight entries",
            """n7 (f) led in terms 2 and 3, but committed none of its entries. Its log matched n1's
            only up to index 3, and the rest has now been overwritten.""",
            logs_become(lambda logs: logs["n7"][:10] == logs["n1"][:10]),
            path=5,
            nodes=("n1", "n7"),
            question=Question(
                "Is it safe for a leader to overwrite these entries?",
                (
                    "No: acknowledged writes may be lost",
                    "Yes: they were never committed",
                    "Only if a majority agrees",
                ),
                1,
                """A *committed* entry is on a majority, so on one of any winner's voters. The
                election restriction then ensures that the winner has it too: *leader
                completeness*.""",
            ),
            window_us=200_000,
        ),
        Step(
            "n4 and n5 wake up",
            """n4 resumes now, and n5 next. Their logs are more up-to-date, so they refuse their
            votes. But n1 has already won, and they must follow it. Their extra entries are
            uncommitted and will be overwritten too. Committed entries have a solid frame.""",
            happens("node=n4 kind=message type=RequestVote src=n1"),
            nodes=("n4", "n5"),
            window_us=60_000,
        ),
        Step(
            "One log",
            """All seven logs are equal, and the leader has only appended to its own. Checking one
            entry per message was enough because of *log matching*: logs that share an entry's index
            and term are identical up to that entry.""",
            logs_become(_alike),
            path=5,
            window_us=60_000,
        ),
    ),
    number=Number(
        "Followers that vote for n1, if all are asked", "of 6", rows, "Counted in figure 7"
    ),
    knobs=(
        Knob(
            ("parameters.fast_backup=false",),
            Question(
                """A rejection no longer says where the conflict begins. At how many indexes does n7
                (f) fail the consistency check?""",
                ("One", "Three", "Seven"),
                2,
                """The leader steps back one entry at a time. The check fails at indexes 10 down to
                4, and succeeds at 3.""",
            ),
            lambda scene: refusals(scene)["n7"] == 7,
            logs_become(lambda logs: logs["n7"][:10] == logs["n1"][:10]),
            title="Try it without conflict hints",
        ),
    ),
    exercise=Exercise(
        """These followers have a bug: they skip the consistency check. It goes unnoticed while all
        seven logs are equal. Edit the initial logs to expose it; changing one is enough.""",
        (
            "mistake=no-consistency-check",
            "faults=[]",
            f"parameters.logs={{{', '.join(f'n{n}: {TOP}' for n in range(1, 8))}}}",
        ),
        max_faults=0,
        may=("parameters.logs",),
        hint="""The leader has ten entries and sends the eleventh. What if a follower's tenth
        differs?""",
        solution=f"""\
parameters:
  logs:
    n1: {TOP}
    n2: {TOP}
    n3: [1, 1, 1, 2, 2, 2, 3, 3, 3, 3]
    n4: {TOP}
    n5: {TOP}
    n6: {TOP}
    n7: {TOP}
""",
    ),
    notes=(
        "Let the class vote on (a) to (f) one by one. Opinions usually differ about (c) and (d).",
        """Both (d) and (f) are longer than the leader's log, but the last term is compared first: 7
        beats 6, and 3 does not.""",
        """Not every entry on a majority is committed: see the lesson `raft-figure-8`. Section 5.4.3
        of the paper proves leader completeness.""",
    ),
    terms=(
        ("up-to-date", "Logs are compared by last term, then by length."),
        ("election restriction", "No vote for a candidate with a less up-to-date log."),
        ("consistency check", "A follower appends only if the preceding entry matches."),
        ("log matching", "The same index and term imply the same prefix."),
        ("leader completeness", "A leader has all entries committed in earlier terms."),
    ),
    sources=(
        """Ongaro, Ousterhout, In Search of an Understandable Consensus Algorithm (extended), 2014,
        sections 5.3 and 5.4.1, figure 7""",
    ),
)
