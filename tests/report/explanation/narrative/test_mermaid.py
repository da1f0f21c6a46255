"""Tests for the export of an explanation as a Mermaid sequence diagram."""

from __future__ import annotations

import re
from random import Random

import pytest

from splitbrain.report.explanation.model import Explanation, Location, Step, WitnessOperation
from splitbrain.report.explanation.narrative.mermaid import to_mermaid

pytestmark = pytest.mark.moderate


FRAGMENTS = (
    *(";", "#", "#59;", "%%", "%%{init: {}}%%", ":", "wrap:", "nowrap: ", "style a:#b;", "@{"),
    *("<br>", "<b>", '<img src="x">', "&lt;", "`", "```", '"', "'", "\\n", "$$", "$$x^2$$"),
    *("\n", "\r", "\t", " ", "end", "\nend\n", "->>", "-x", "Note over", " as ", "**", "a", "7"),
    *("é", "节点", "🙂", "\ufb02°°60¶ß", "\x00", "\x1b[31m", "\u202e", "\u2028", "\ud800"),
)
TEXT = r"(?:[^#;%<>&$`\\:\ufb02¶]|(?<!wrap): |#\d+;|<br/>)+"
STATEMENT = re.compile(
    rf"    (?:participant p\d as |p\d(?:->>|-x|-->>)p\d: | *Note over p\d(?:,p\d)?: )({TEXT})"
)


def step(time_us, kind, nodes, action, label="", **more):
    return Step(
        event=0, time_us=time_us, kind=kind, nodes=nodes, action=action, label=label, **more
    )


def explanation(**fields):
    required = {"check": "c", "kind": "k", "property": "P", "happened": "H", "time_us": 9000}
    return Explanation(**(required | fields))


def operation(client, request, result, end_us, note=""):
    times = {"start_us": 1000, "end_us": end_us}
    return WitnessOperation(
        id=0, client=client, request=request, outcome="ok", result=result, note=note, **times
    )


def with_text_everywhere(text):
    a, b = f"a{text}", f"{text}b"
    return explanation(
        property=text,
        happened=text,
        operations=(operation(a, text, text, None, text),),
        steps=(
            step(1, "message", (a,), text, text, sender=b, effects=(text,)),
            step(2, "drop", (a, b), text, sender=b),
            step(3, "fault", (), text),
            step(4, "timer", (b,), text, location=Location(text, 1)),
        ),
        faults=(text,),
        state=((text, text),),
        frames=(Location(text, 1, text),),
        notes=(text,),
    )


def random_text(rng):
    return "".join(rng.choices(FRAGMENTS, k=rng.randrange(6)))


def shown(escaped):
    return re.sub(r"#(\d+);", lambda found: chr(int(found[1])), escaped.replace("<br/>", " "))


def test_diagram_has_the_nodes_that_are_used_and_the_events_in_time_order():
    why = explanation(
        nodes=("n7",),
        faults=("cut n2",),
        operations=(operation("c1", "get(k)", "0", 3500, "expected 1"),),
        steps=(
            step(1000, "fault", (), "cut begins"),
            step(2000, "drop", ("n10", "n2"), "Put(1) is lost", sender="n1"),
            step(3000, "message", ("n2",), "receives", "Get()", sender="c1", effects=("replies",)),
            step(4000, "crash", ("n1",), "crashes", effects=("loses x=1",)),
            step(5000, "recover", ("n1",), "restarts", location=Location("kv/node.py", 7)),
        ),
    )
    untimed = re.sub(r"\d+\.\d+ ?m?s ?", "", to_mermaid(why))
    assert [line.strip() for line in untimed.splitlines()] == [
        "sequenceDiagram",
        "participant p1 as c1",
        "participant p2 as n1",
        "participant p3 as n2",
        "participant p4 as n10",
        "Note over p1,p4: Property: P",
        "Note over p1,p4: Fault: cut n2",
        "Note over p1,p4: cut begins",
        "p2-xp4: Put(1) is lost",
        "p2-xp3: likewise",
        "p1->>p3: Get()",
        "Note over p3: replies",
        "Note over p1: to <br/>get(k) → 0<br/>(expected 1)",
        "Note over p2: crashes<br/>loses x=1",
        "Note over p2: restarts<br/>[node.py#58;7]",
        "rect rgba(255, 0, 0, 0.15)",
        "Note over p1,p4: Violated at : H",
        "end",
    ]


def test_an_explanation_without_steps_or_nodes_still_has_a_lane():
    assert "participant p1 as cluster\n    Note over p1: Property: P" in to_mermaid(explanation())


def test_text_never_becomes_syntax():
    rng, plain = Random(1), to_mermaid(with_text_everywhere("x")).splitlines()
    for _ in range(150):
        text = random_text(rng)
        lines = to_mermaid(with_text_everywhere(text)).splitlines()
        assert len(lines) == len(plain), text
        for line, expected in zip(lines, plain, strict=True):
            assert line.isprintable(), text
            assert STATEMENT.fullmatch(line) if STATEMENT.fullmatch(expected) else line == expected


def test_escaped_text_reads_as_it_was_written():
    for text in filter(str.isprintable, FRAGMENTS):
        note = to_mermaid(explanation(notes=(f"<{text}>",))).splitlines()[-1]
        assert shown(STATEMENT.fullmatch(note)[1]) == f"<{text}>"


def test_long_text_stays_within_the_size_that_mermaid_accepts():
    diagram = to_mermaid(explanation(happened="x" * 100_000))
    assert len(diagram) < 2000 and "…" in diagram


def test_a_programs_output_is_shown_to_its_last_line():
    output = "\n  ".join(["Last output:", *["x" * 150] * 6, "KeyError"])
    assert to_mermaid(explanation(notes=(output,))).endswith("<br/>  KeyError")
