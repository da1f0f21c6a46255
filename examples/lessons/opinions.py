"""A lesson of two chapters on the bundled scenario ``one-way-partition``."""

import splitbrain as sb
from splitbrain.classroom.lessons.lesson import Lesson, Step
from splitbrain.classroom.lessons.scene import Scene, happens, observes
from splitbrain.views.viewer.guide import Question


def suspicious(scene: Scene) -> list[str]:
    return [node for _, node, seen, _ in scene.observations("Suspect") if seen.peer == "n1"]


def holds(scene: Scene) -> sb.Result:
    found = set(suspicious(scene))
    if 0 < len(found) < 4:
        return sb.Ok(f"{len(found)} of four others suspect n1")
    return sb.Unknown(f"{len(found)} of four others suspect n1: they all agree")


LESSON = Lesson(
    name="opinions",
    title="Is n1 dead? It depends on whom you ask",
    claim="Two healthy nodes can have opposite opinions about a third one, and both be right.",
    scenario="one-way-partition",
    holds=holds,
    terms=(("asymmetric partition", "Messages are lost in one direction only."),),
    facts=lambda scene: {"first": suspicious(scene)[0]},
    steps=(
        Step(
            "An asymmetric partition",
            "From now on nothing gets from n1 to n2 and n3. The reverse direction works.",
            happens("kind=fault"),
            path=5,
            question=Question(
                "Who will suspect whom?",
                ("n1 suspects n2 and n3", "n2 and n3 suspect n1", "Each suspects the others"),
                1,
                "The nodes that miss heartbeats raise the suspicion.",
            ),
        ),
        Step("{first} is sure", "{first} has heard nothing from n1.", observes("Suspect"), path=5),
    ),
)
