"""Tests for the validation and JSON encoding of guided tours."""

import json
import re
from importlib.resources import files
from typing import Any

import pytest

from splitbrain.sim.validation import FieldError, FieldErrors
from splitbrain.views.viewer.guide import PANELS, Chapter, Guide, Question

pytestmark = pytest.mark.moderate


ASK = Question("Who leads now?", ("n1", "nobody"), 1, "n1 heard of a higher `term`.")


def guide(*chapters: Chapter) -> Guide:
    return Guide("Split brain", "Two lead, one can commit.", chapters, ("150 ms", "172 ms"))


def test_guide_converts_to_json():
    chapter = Chapter("The cut", "It *begins*.", event=7, nodes=("n1",), question=ASK)
    data = guide(chapter).to_json()
    assert json.loads(json.dumps(data)) == data
    assert data["chapters"][0]["event"] == 7
    assert data["chapters"][0]["question"]["options"] == ["n1", "nobody"]
    assert data["number"] == ["150 ms", "172 ms"]


@pytest.mark.parametrize(
    ("given", "where"),
    [
        ({"title": " "}, "Chapter.title"),
        ({"text": "an open `code"}, "no closing backtick"),
        ({"at_us": 1.5}, "at_us: given 1.5, allowed: a non-negative integer"),
        ({"at_us": True}, "at_us: given True"),
        ({"event": -1}, "event: given -1"),
        ({"at_us": 5, "event": 5}, "set only one of them"),
        ({"nodes": "n1"}, "nodes: given 'n1', allowed: a tuple of node names"),
        ({"panels": ("diagramm",)}, "did you mean 'diagram'?"),
        ({"question": "why?"}, "a Question, or None"),
        ({"beside": ((7, ""),)}, "beside: given ''"),
        ({"beside": ((-7, "3.0 s"),)}, "beside: given -7"),
    ],
)
def test_invalid_chapter_is_rejected(given: dict[str, Any], where: str):
    with pytest.raises(FieldError) as error:
        Chapter(**{"title": "The cut", "text": "It begins.", **given})
    assert where in str(error.value)


@pytest.mark.parametrize(
    ("options", "answer"), [(("yes",), 0), (("yes", "yes"), 0), (("yes", "no"), 2), ("yes", 0)]
)
def test_a_question_needs_options_and_an_answer_among_them(options: Any, answer: int):
    with pytest.raises(FieldError, match=r"Question\.(options|answer)"):
        Question("Well?", options, answer, "Because.")


def test_a_guide_needs_chapters():
    with pytest.raises(FieldError, match="1 to 99 Chapters"):
        guide()


def test_guide_check_reports_all_invalid_references():
    good = Chapter("Good", "text", event=9, nodes=("n1",))
    guide(good, Chapter("At the end", "text", at_us=1_000)).check(["n1"], 10, 1_000)
    wrong = (Chapter("A", "text", event=10, nodes=("n9",)), Chapter("B", "text", at_us=1_001))
    wrong += (Chapter("C", "text", beside=((9, "2"), (10, "3"))),)
    with pytest.raises(FieldErrors) as error:
        guide(good, *wrong).check(["n1"], 10, 1_000)
    assert [e.path for e in error.value.errors] == [
        ("Chapter('A')", "event"),
        ("Chapter('A')", "nodes"),
        ("Chapter('B')", "at_us"),
        ("Chapter('C')", "beside"),
    ]


def test_every_panel_of_the_page_may_be_opened():
    scripts = (files("splitbrain.views.viewer") / "app").iterdir()
    texts = [one.read_text() for one in scripts if one.name.endswith(".js")]
    found = [name for text in texts for name in re.findall(r"sb\.panel\(\{\s*id: '(\w+)'", text)]
    assert sorted(found) == sorted((*PANELS, "playground"))  # it needs a session of its own
