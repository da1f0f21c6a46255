"""Lesson on failure detectors: phi accrual adapts to the network, but a fixed timeout does not."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from splitbrain.classroom.lessons.lesson import Exercise, Facts, Knob, Lesson, Number, Step
from splitbrain.classroom.lessons.scene import Find, MissingError, Scene, happens, require_nth
from splitbrain.reproduce.comparison_table import Row, Source, Z
from splitbrain.scenarios.process.detectors import parse_detectors
from splitbrain.sim.check.result import Counterexample, Ok, Result, Unknown, Violated
from splitbrain.sim.trace.validate import Event
from splitbrain.views.viewer.guide import Question

CRASHED = "n3"


def suspects(detector: str, nth: int = 1) -> Find:
    """Return a function that searches a run for the ``nth`` suspicion raised by ``detector``.

    The function searches forward from a given event id.
    """
    return happens(f'text="Suspect(detector={detector},"', nth)


def phi_too(scene: Scene, after: int) -> Event | None:
    """Find the phi detector's first false suspicion, or None if it has none."""
    return suspects("phi")(scene, after) if mistakes(scene, "phi") else None


def mistakes(scene: Scene, detector: str) -> list[int]:
    """Return the times (µs) of the detector's false suspicions."""
    down_us = next((t for t, _, kind in scene.run.cluster.lifecycle if kind == "crash"), 1 << 62)
    return [
        at_us
        for at_us, _, seen, _ in scene.observations("Suspect")
        if seen.detector == detector and (seen.peer != CRASHED or at_us < down_us)
    ]


def detection_times(scene: Scene, detector: str) -> dict[str, float]:
    """Return the seconds from the crash until each node suspects the crashed one, fastest first."""
    crash = require_nth(scene.select("kind=crash"), "no node crashes")
    found = {
        node: (at_us - crash["t"]) / 1e6
        for at_us, node, seen, _ in scene.observations("Suspect")
        if seen.detector == detector and seen.peer == CRASHED and at_us > crash["t"]
    }
    if not found:
        raise MissingError(f"the detector {detector} does not notice that {CRASHED} has crashed")
    return found


def noticed(scene: Scene, detector: str) -> float:
    """Return the detection time: seconds from the crash until all nodes suspect the crashed one."""
    return max(detection_times(scene, detector).values())


def settings(scene: Scene) -> Facts:
    """Read the settings that the text quotes from the run's scenario, so that `--set` applies."""
    parameters = scene.run.scenario.parameters
    detectors: dict[str, Any] = dict(parse_detectors(parameters["detectors"]))
    phi = detectors["phi"].options
    return {
        "timeout": f"{detectors['fixed'].timeout_us / 1e6:g} s",
        "threshold": f"{phi.threshold:g}",
        "pause": f"{phi.acceptable_pause_us / 1e3:g} ms",
        "min_std": f"{phi.min_std_us / 1e3:g} ms",
    }


def facts(scene: Scene) -> Facts:
    """Compute each detector's false suspicions and detection time for the lesson text."""
    first = (
        (node, seen)
        for _, node, seen, _ in scene.observations("Suspect")
        if seen.detector == "fixed"
    )
    observer, seen = require_nth(first, "the fixed-timeout detector never suspects a node")
    monitor = next(iter(detection_times(scene, "phi")))  # the last chapter's chart shows this node
    return {
        **settings(scene),
        "monitor": monitor,
        "observer": observer,
        "victim": seen.peer,
        "fixed": len(mistakes(scene, "fixed")),
        "phi": {0: "never", 1: "once"}.get(
            len(mistakes(scene, "phi")), f"{len(mistakes(scene, 'phi'))} times"
        ),
        "fixed_took": f"{detection_times(scene, 'fixed')[monitor]:.1f}",
        "phi_took": f"{detection_times(scene, 'phi')[monitor]:.1f}",
    }


def holds(scene: Scene) -> Result:
    """Check the trade-off between the phi accrual detector and a fixed timeout.

    The phi detector must raise far fewer false suspicions, but take longer to detect the real
    crash.
    """
    fixed, phi = (len(mistakes(scene, name)) for name in ("fixed", "phi"))
    values = facts(scene)
    if fixed < 5 * max(1, phi) or noticed(scene, "phi") <= noticed(scene, "fixed"):
        return Unknown(
            f"false suspicions: {fixed} with the fixed timeout, {phi} with phi accrual; the "
            "lesson expects phi to raise far fewer false suspicions than the fixed timeout, but "
            "to detect the real crash later"
        )
    return Ok(
        f"false suspicions: {fixed} with the fixed timeout, {phi} with phi accrual; "
        f"at {values['monitor']}, the fixed timeout detects the crash after "
        f"{values['fixed_took']} s, phi after {values['phi_took']} s"
    )


def rows(quick: bool) -> Iterator[Row]:
    """Compare two failure detector measurements with their theoretical values.

    The first is the time between false suspicions of a fixed timeout in a 100-node cluster. The
    second is how long heartbeats must be missing until Cassandra's detector reaches phi = 8.
    """
    from splitbrain.reproduce.detector_simulations import cassandra_intervals, count_false_positives

    loss, pairs = 0.01, 100 * 99
    found, _, chances = count_false_positives(30, 60 if quick else 400, 1)
    ours = chances / (found * loss**2 * pairs)  # each trial assumes two lost heartbeats before it
    off = Z / found**0.5
    source = Source(
        "derived: 9,900 pairs, a heartbeat a second, p³(1 - p)",
        f"{found:,} alarms among 30 nodes, two of three losses forced, 99 %",
    )
    name = "100 nodes, 1 % loss, three losses in a row for a suspicion: s between false alarms"
    derived = 1 / (pairs * loss**3 * (1 - loss))
    yield source.between(name, derived, ours, ours / (1 + off), ours / (1 - off))
    yield from cassandra_intervals()


def phi_is_wrong(scene: Scene) -> Result:
    """Report a violation if the phi detector ever suspects a live node."""
    wrong = mistakes(scene, "phi")
    if wrong:
        why = f"the phi accrual detector falsely suspects a live node at {wrong[0] / 1e6:.2f} s"
        return Violated(why, Counterexample((), wrong[0], (), why))
    return Ok("the phi accrual detector never suspects a live node")


def advice(scene: Scene) -> str:
    """Say how close an attempt took phi to its threshold."""
    sampled = (one for one in scene.observations("SuspicionLevel") if one[2].detector == "phi")
    at_us, node, seen, _ = max(sampled, key=lambda one: one[2].milli)
    return (
        f"The highest phi sampled is {seen.milli / 1000:.1f}, at {at_us / 1e6:.2f} s, for {node} "
        f"watching {seen.peer}. To reach {settings(scene)['threshold']}, the silence must be longer"
    )


LESSON = Lesson(
    name="heartbeat-v-phi",
    title="Heartbeats and phi accrual: how long to wait?",
    claim="""When the network slows down, a fixed timeout keeps suspecting live nodes. Phi accrual
    adapts: here it has far fewer false positives, but detects the crash later.""",
    scenario="heartbeat-v-phi",
    seed=32,  # both detectors' first false suspicion is at n1, the monitor that the charts show
    facts=facts,
    holds=holds,
    picture="charts",
    playground=(
        "detectors",
        "Crash n2: which detector notices first? Restart it and add jitter: which errs more?",
    ),
    steps=(
        Step(
            "Heartbeats",
            """Every half second, each node sends a *heartbeat* to the others, to show that it is
            alive. A node that crashes sends nothing.""",
            happens("kind=message node=n1", nth=6),
            path=5,
            panels=("diagram",),
            question=Question(
                "How could n1 find out that n2 has crashed?",
                ("n2 tells it", "Only from n2's silence", "The network reports it"),
                1,
                "A crash is invisible. n1 can only notice that no heartbeat has come for a while.",
            ),
            window_us=3_000_000,
        ),
        Step(
            "A timeout",
            """n1's *failure detector* measures how long each node has been silent, and suspects it
            after a fixed *timeout* of {timeout}. Every heartbeat resets the silence. On this fast
            network, it stays well below the timeout.""",
            happens("kind=message node=n1", nth=14),
            window_us=10_000_000,
        ),
        Step(
            "A node is suspected",
            """At 20 s, delays become erratic, and the fixed timeout expires after {timeout} of
            silence. Now {observer} suspects {victim}, which is alive: a *false positive*.""",
            suspects("fixed"),
            path=5,
            question=Question(
                """The network stays like this for 20 seconds. How many false positives will the
                three nodes have?""",
                ("One or two", "About five", "About twenty"),
                2,
                """They have {fixed} in all; the chart shades those of {observer}. Each late
                heartbeat clears the suspicion, and the next long gap raises it again.""",
            ),
            window_us=40_000_000,
            looks_ahead=True,  # the chart leaves phi out until the text introduces it
        ),
        Step(
            "A second detector",
            """The *phi accrual* detector fits a distribution to recent gaps between heartbeats, and
            estimates the probability of a silence this long. Phi 1 means 10 %, phi 2 means 1 %, and
            so on. At its *threshold*, {threshold}, it suspects the node. Trained on the fast
            network, it errs too.""",
            phi_too,
            question=Question(
                "The network stays slow. What will phi do?",
                (
                    "Err as often as the fixed timeout",
                    "Hardly ever err again",
                    "Never suspect a node again",
                ),
                1,
                """The long gaps enter its sliding window and widen the distribution. In this run,
                phi is wrong {phi}, and the fixed timeout {fixed} times.""",
            ),
            window_us=40_000_000,
        ),
        Step(
            "n3 crashes",
            """The network has been fast again for 20 seconds, and now n3 really crashes. The delay
            until it is suspected for good is the *detection time*.""",
            happens("kind=crash"),
            path=5,
            nodes=(CRASHED,),
            question=Question(
                """Which detects the crash first: the fixed timeout, or phi, which adapts to recent
                delays?""",
                ("The fixed timeout", "phi"),
                0,
                """At {monitor} it takes {fixed_took} s, and phi {phi_took} s. Phi would lose even
                without the slow period: it is set to add {pause} (`acceptable_pause`) and to assume
                a deviation of at least {min_std} (`min_std`). Long gaps still in its window add the
                rest.""",
            ),
            window_us=6_000_000,
        ),
        Step(
            "Completeness and accuracy",
            """Both have *strong completeness*: they eventually suspect every crashed node. With
            unbounded delays, neither can guarantee *strong accuracy*: suspecting no live node. A
            higher threshold trades detection time for fewer false positives.""",
            suspects("phi"),
            path=5,
            nodes=(CRASHED,),
            window_us=6_000_000,
        ),
    ),
    number=Number(
        """In a larger cluster: the time between false positives if 100 nodes exchange heartbeats
        every second, 1 % of them are lost, and a node is suspected when one heartbeat arrives and
        the next three do not""",
        "s",
        rows,
        "Calculated",
    ),
    knobs=(
        Knob(
            ("parameters.detectors.fixed.timeout=3s",),
            Question(
                "The fixed timeout is raised to 3 s. What happens?",
                (
                    "No false positives, but slower detection than phi",
                    "No false positives, and nothing else changes",
                    "Still many false positives",
                ),
                0,
                """Three seconds cover the longest gap. But every crash now takes almost 3 s to
                detect, even when the network is fast.""",
            ),
            lambda scene: (
                not mistakes(scene, "fixed") and noticed(scene, "fixed") > noticed(scene, "phi")
            ),
            happens("kind=crash"),
            title="Try a longer timeout",
        ),
    ),
    exercise=Exercise(
        """The network is always fast, and phi has adapted to it. Without a crash, find one fault,
        as short as you can, that makes phi suspect a live node.""",
        ("faults=[]",),
        max_faults=1,
        faults=("pause", "slow", "link", "hold", "partition", "message"),
        hint="How long a silence takes phi to 8? Look at the lesson's chart around the crash.",
        solution="""\
faults:
  - {at: 30s, for: 2500ms, pause: n2}
""",
        broken=phi_is_wrong,
        advice=advice,
    ),
    notes=(
        """Phi is -log10 of the probability that a heartbeat arrives later still. That probability
        is only as good as the fitted distribution, which is why phi 8 can be wrong.""",
        """The paper fits a normal distribution. This run adds a minimum deviation and an acceptable
        pause, as Akka does. Cassandra assumes an exponential distribution, where phi 8 is 18.42
        mean intervals.""",
        """In a large cluster, even rare false positives occur constantly. SWIM therefore probes
        indirectly and lets a node refute a suspicion.""",
    ),
    terms=(
        ("failure detector", "A component that reports which nodes it suspects."),
        ("strong completeness", "All live nodes eventually suspect each crashed one for good."),
        ("strong accuracy", "Live nodes are not suspected."),
        ("false positive", "A suspicion of a live node."),
        ("detection time", "The time from a crash to its lasting suspicion."),
        ("phi accrual", "A detector that outputs an adaptive suspicion level."),
    ),
    sources=(
        "Hayashibara, Défago, Yared, Katayama, The phi Accrual Failure Detector, SRDS 2004",
        """Chandra, Toueg, Unreliable Failure Detectors for Reliable Distributed Systems, JACM
        43(2), 1996""",
    ),
)
