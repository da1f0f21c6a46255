"""Lesson on rumor mongering: a rumor spreads epidemically but dies out before reaching everyone."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from splitbrain.classroom.lessons.goals import faults_have_ended
from splitbrain.classroom.lessons.lesson import (
    Exercise,
    Facts,
    Knob,
    Lesson,
    Number,
    Step,
    join_node_names,
)
from splitbrain.classroom.lessons.scene import Find, Scene, at_end, happens, observes
from splitbrain.reproduce.comparison_table import Row
from splitbrain.sim.check.result import Counterexample, Ok, Result, Unknown, Violated
from splitbrain.sim.trace.validate import Event
from splitbrain.views.viewer.guide import Question


def informed(scene: Scene) -> list[str]:
    """Return the nodes in the order in which they learned the rumor."""
    return [node for _, node, _, _ in scene.observations("Learned")]


def missed(scene: Scene) -> list[str]:
    """Return the nodes that never learned the rumor."""
    return [node for node in scene.run.scenario.nodes if node not in informed(scene)]


def half(scene: Scene, after: int) -> Event | None:
    """Find the event at which half of the nodes know the rumor."""
    return observes("Learned", len(scene.run.scenario.nodes) // 2)(scene, -1)


def before_half(scene: Scene, after: int) -> Event | None:
    """Find the event at which two fifths of the nodes know the rumor."""
    return observes("Learned", max(1, 2 * len(scene.run.scenario.nodes) // 5))(scene, -1)


def last_push(scene: Scene, after: int) -> Event | None:
    """Find the delivery of the last Push message."""
    pushes = list(scene.select("kind=message type=Push"))
    return pushes[-1] if pushes else None


def last_removal(scene: Scene, after: int) -> Event | None:
    """Find the event at which the last node is removed, or else the last push."""
    removals = [event for _, _, _, event in scene.observations("Removed")]
    return scene.events[removals[-1]] if removals else last_push(scene, after)


def reaches(node: str) -> Find:
    """Return a function that finds the next delivery of a Push message to ``node``."""
    return happens(f"kind=message type=Push node={node}")


def facts(scene: Scene) -> Facts:
    """Compute the uninformed nodes and the dissemination times for the lesson text."""
    learned = [at_us for at_us, _, _, _ in scene.observations("Learned")]
    end = last_push(scene, -1)
    removal = last_removal(scene, -1)
    half_us = learned[len(scene.run.scenario.nodes) // 2 - 1] - learned[0]
    return {
        "nodes": len(scene.run.scenario.nodes),
        "known": len(learned),
        "missed": join_node_names(missed(scene)),
        "count": len(missed(scene)),
        "half": f"{half_us / 1e6:.1f}",
        "end": f"{(end['t'] if end else 0) / 1e6:.1f}",
        "removed": f"{(removal['t'] if removal else 0) / 1e6:.1f}",
    }


def holds(scene: Scene) -> Result:
    """Check that the rumor reaches at least half of the nodes, but not all."""
    gone = missed(scene)
    if not gone or len(gone) > len(scene.run.scenario.nodes) / 2:
        return Unknown(
            f"{len(gone)} of {len(scene.run.scenario.nodes)} nodes never learn the rumor; the "
            "lesson expects at least one and at most half of the nodes to miss it"
        )
    return Ok(
        f"{', '.join(gone)} never learn the rumor; no node spreads it after {facts(scene)['end']} s"
    )


def rows(quick: bool) -> Iterator[Row]:
    """Measure the fraction of 1,000 nodes that never learn a rumor.

    The result is compared with Table 1 of Demers et al., "Epidemic Algorithms for Replicated
    Database Maintenance" (1987).
    """
    from splitbrain.reproduce.gossip import demers_rows

    found = demers_rows(100 if quick else 500, tables=(1,))
    for line in [line for line in found if "residue" in line.name][:3]:
        theirs, ours, off = (100 * one for one in (line.published, line.ours, line.tolerance))
        yield replace(line, name=f"{line.name}, %", published=theirs, ours=ours, tolerance=off)


def n7_missed(scene: Scene) -> Result:
    """Report a violation if n7 never learns the rumor even though all faults have healed."""
    if "n7" not in missed(scene):
        return Ok("n7 learns the rumor")
    if not faults_have_ended(scene):
        return Unknown(
            "node n7 never learns the rumor, as the exercise asks, but this solution does not "
            "count because a fault is still active at the end; make every fault heal before the "
            "run ends"
        )
    cluster = scene.run.cluster
    network = cluster.network
    settled = cluster.delivered_count + sum(network.drop_counts_by_reason().values())
    in_flight = network.sent + network.duplicated > settled
    if in_flight or any(node.process.hot for node in cluster.nodes.values()):
        return Ok("the rumor has not died out: a node is infective, or a message is in flight")
    why = (
        f"n7 never learns the rumor, although the fault is over before {scene.run.end_us / 1e6:g} s"
    )
    return Violated(why, Counterexample(("n7",), scene.run.end_us, (), why))


def advice(scene: Scene) -> str:
    """Say when and from whom n7 got the rumor, relative to an attempt's fault."""
    learned = next((one for one in scene.observations("Learned") if one[1] == "n7"), None)
    if learned is None:
        return "End your fault earlier, or delay no message: n7 could still get the rumor"
    at_us, fault = learned[0], scene.run.usage[0]
    until_us = fault.fault_with_actual_times.until_us
    when = "despite your fault"
    if at_us < fault.start_time_us:
        when = "before your fault begins"
    elif until_us is not None and at_us >= until_us:
        when = "once your fault has ended"
    return f"It gets it from {scene.events[learned[3]].get('src')} at {at_us / 1e6:.2f} s, {when}"


LESSON = Lesson(
    name="gossip-spread",
    title="Gossip: how far does a rumor get?",
    claim="""Rumor mongering reaches most nodes in O(log n) rounds, without a coordinator. But it
    can die out before it reaches them all.""",
    scenario="gossip-spread",
    picture="charts",
    seed=4,
    facts=facts,
    holds=holds,
    playground=("gossip", "Partition the nodes, start a rumor on one side, and then heal."),
    steps=(
        Step(
            "One node knows something",
            """n1 has an update that all {nodes} nodes need. In *rumor mongering*, a gossip
            protocol, every node that has the update *pushes* it to a random peer once a second.""",
            observes("Learned"),
            path=5,
            nodes=("n1",),
            panels=("topology",),
            question=Question(
                "After how many seconds do half of the {nodes} nodes have the update?",
                ("About 3", "About 10", "About 19"),
                0,
                "It takes {half} s, although no node sends more than one push a second.",
            ),
        ),
        Step(
            "An infection",
            """The update spreads like an *epidemic*. A node without it is *susceptible*. The first
            push has reached one, which is now *infective* too, so two nodes are pushing.""",
            observes("Learned"),
            panels=("topology",),
        ),
        Step(
            "Exponential growth",
            """While most nodes are susceptible, almost every push infects one. So the number of
            infective nodes roughly doubles every second.""",
            before_half,
        ),
        Step(
            "Half of them know",
            """More and more pushes now reach a node that already has the update, and says so. After
            k such replies, here just one, the sender is *removed*: it keeps the update but stops
            spreading it.""",
            half,
            question=Question(
                "How many of the {nodes} will never get the update?",
                ("None", "About one in five", "About half"),
                1,
                "Here, {count} never do: {missed}. Among a thousand nodes, it is about 18 %.",
            ),
        ),
        Step(
            "The rumor dies out",
            """By {removed} s, every infective node has pushed to an informed peer, and is removed.
            Nothing failed, yet {missed} never got the update: the *residue*.""",
            last_removal,
            path=5,
            panels=("topology",),
        ),
        Step(
            "Reaching the rest",
            """To reach the residue too, systems add *anti-entropy*: nodes periodically compare all
            their data with a random peer. That costs more than a rumor, but it never stops.""",
            at_end,
        ),
    ),
    number=Number(
        "Residue among a thousand nodes",
        "%",
        rows,
        "Demers et al., table 1",
    ),
    knobs=(
        Knob(
            ("parameters.k=3",),
            Question(
                "Nodes now stop only after k = 3 unnecessary pushes in a row. What happens?",
                (
                    "The residue triples",
                    "The residue nearly vanishes, but traffic grows",
                    "The nodes never stop",
                ),
                1,
                """All 20 nodes get the update here. Among a thousand, the residue falls from 18 %
                to 1.1 %, and pushes per node rise from 1.7 to 4.5.""",
            ),
            lambda scene: not missed(scene),
            last_push,
            title="Try more persistent nodes",
        ),
    ),
    exercise=Exercise(
        """With k = 3, all nodes get the update. Find one temporary fault, not a crash, after which
        the rumor dies out without reaching n7. How short can it be?""",
        ("parameters.k=3", "duration=25s"),
        max_faults=1,
        faults=("partition", "pause", "link", "hold"),
        hint="When is the last infective node removed?",
        solution="""\
faults:
  - {at: 1s, for: 10s, partition: [[n7]]}
""",
        broken=n7_missed,
        advice=advice,
    ),
    notes=(
        """Push is slow at the end, because a random peer is unlikely to be one of the last
        susceptible nodes.""",
        """With *pull*, nodes ask a random peer for updates, which works best when most already have
        them. Try `--set parameters.mode=push-pull`.""",
    ),
    terms=(
        ("rumor mongering", "Gossiping an update until it seems widely known."),
        ("susceptible", "Not yet having the update."),
        ("infective", "Having the update and spreading it."),
        ("removed", "Having the update but no longer spreading it."),
        ("residue", "The fraction still susceptible when the rumor dies out."),
        ("anti-entropy", "Periodic comparison and repair of replicas."),
    ),
    sources=(
        """Demers et al., Epidemic Algorithms for Replicated Database Maintenance, PODC 1987,
        section 1.4, table 1""",
    ),
)
