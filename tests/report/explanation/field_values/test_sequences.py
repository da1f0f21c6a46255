"""A change of a sequence is described by position, for protocols and for programs' snapshots."""

import json
import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

import splitbrain as sb
from splitbrain.report.explanation.field_values.changes import describe_change, differences
from splitbrain.report.explanation.field_values.values import Phrase
from splitbrain.sim.programs.host.inspection.app_snapshots import AppSnapshots

pytestmark = pytest.mark.moderate

LIST = r"(\[[\d, ]*\])"
ITEMS = rf"(?:\d+ items {LIST}|(\d+))"


def describe(old, new):
    def text(value):
        return Phrase.join([json.dumps(value)])

    changes = differences(("log", None), "log", old, new)
    return [describe_change(change, text, is_aside=False).full for change in changes]


def items(many, one):
    return json.loads(many or f"[{one or ''}]")


def apply(description, old):
    """Do to a list what a description says, as its reader would."""
    if match := re.fullmatch(rf"log(?:\[(\d+):(\d*)\])? {LIST} → {LIST}", description):
        start, stop = int(match[1] or 0), int(match[2] or len(old))
        assert old[start:stop] == json.loads(match[3])
        return old[:start] + json.loads(match[4]) + old[stop:]
    if match := re.fullmatch(rf"log (gains|loses) {ITEMS} at \[(\d+)\]", description):
        named, at = items(match[2], match[3]), int(match[4])
        if match[1] == "gains":
            return old[:at] + named + old[at:]
        assert old[at : at + len(named)] == named
        return old[:at] + old[at + len(named) :]
    loses = rf"loses (?:its (first|last) )?(?:\d+ items {LIST}|(?:item )?(\d+))"
    match = re.fullmatch(rf"log (?:{loses})?(?: and )?(?:gains {ITEMS})?", description)
    lost, gained = items(match[2], match[3]), items(match[4], match[5])
    if match[1] == "last":
        assert old[-len(lost) :] == lost
        return old[: -len(lost)] + gained
    assert old[: len(lost)] == lost and (match[1] or lost in ([], old))
    return old[len(lost) :] + gained


@st.composite
def edited_lists(draw):
    numbers = st.integers(0, draw(st.sampled_from([2, 99])))
    old = draw(st.lists(numbers, max_size=20))
    start = draw(st.integers(0, len(old)))
    stop = draw(st.integers(start, len(old)))
    inserted, appended = draw(st.lists(numbers, max_size=3)), draw(st.lists(numbers, max_size=2))
    return old, old[:start] + inserted + old[stop:] + appended


def snapshot(value):
    return AppSnapshots(None).snapshot({"log": value})["log"]


@given(edited_lists())
def test_description_turns_the_old_value_into_the_new_one(lists):
    old, new = lists
    descriptions = describe(old, new)
    assert len(descriptions) == (old != new)
    if descriptions and "…" not in descriptions[0]:
        assert apply(descriptions[0], old) == new


@given(edited_lists())
def test_description_of_snapshots_is_right_at_the_positions_that_both_have(lists):
    old, new = lists
    first_common = max(0, len(old) - 8, len(new) - 8)
    descriptions = describe(snapshot(old), snapshot(new))
    if descriptions == [f"len(log) {len(old)} → {len(new)}"]:
        assert first_common >= min(len(old), len(new))
    elif not descriptions or "…" not in descriptions[0]:
        result = apply(descriptions[0], old) if descriptions else old
        assert result[first_common:] == new[first_common:]


@pytest.mark.parametrize("length", [1, 3, 7, 8, 9, 30])
def test_append_is_an_append_although_longer_snapshots_abbreviate_their_items(length):
    journal = [{"round": n, "peers": {"up": [1, 2, 3], "down": [n]}} for n in range(length + 1)]
    record = AppSnapshots(None)._copy
    old, new = record(journal[:-1], 48, 0), record(journal, 48, 0)
    (description,) = describe(old, new)
    assert description == f"log gains {json.dumps(new[-1])}"


@pytest.mark.parametrize(
    ("new", "description"),
    [
        ([1, 2, 4, 3, 5], "log[2:] [3, 4] → [4, 3, 5]"),
        ([1, 9, 3, 4], "log[1:2] [2] → [9]"),
        ([1, 2, 9, 3, 4], "log gains 9 at [2]"),
        ([2, 3, 4, 5], "log loses its first item 1 and gains 5"),
    ],
)
def test_overwrite_names_its_positions(new, description):
    assert describe([1, 2, 3, 4], new) == [description]


@sb.process
class Inserts:
    members: frozenset[int] = sb.volatile(frozenset({1, 2, 4, 5}))
    order: tuple[int, ...] = sb.volatile((1, 2, 4, 5))

    def on_start(self, ctx):
        self.members |= {3}
        self.order = (1, 2, 3, 4, 5)


def is_unchanged(state):
    return all(len(one.members) == len(one.order) == 4 for one in state.values())


def test_only_a_sequence_has_positions():
    checks = [{"always": {"that": is_unchanged}}]
    run = sb.run({"protocol": Inserts, "nodes": 1, "duration": "1s", "checks": checks})
    (effect,) = sb.explain(run).steps[-1].effects
    assert set(effect.split(", ")) == {"members gains 3", "order gains 3 at [2]"}
