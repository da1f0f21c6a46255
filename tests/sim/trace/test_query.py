"""Event filters and causal chains."""

from __future__ import annotations

import doctest
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

import splitbrain.sim.trace.query
from splitbrain.sim.trace.format_events import format_event
from splitbrain.sim.trace.query import Filter, FilterError, causal_chain
from splitbrain.sim.trace.read import Trace
from splitbrain.sim.validation import FieldError
from tests.sim.synthetic_traces import Settings, make_trace, traces
from tests.sim.trace.small_trace import small

TRACE = make_trace(
    Settings(
        nodes=3, events=150, trouble=0.8, faults=[(900, "crash", "n2"), (2_000, "leave", "n3")]
    )
)


def selected(text: str) -> list[int]:
    return [event["id"] for event in Filter.parse(text).select(TRACE.events)]


def ids(test: Any) -> list[int]:
    found = [event["id"] for event in TRACE.events if test(event)]
    assert 0 < len(found) < len(TRACE.events)
    return found


# -- causes -----------------------------------------------------------------------------------


def test_why_goes_from_the_event_to_the_root() -> None:
    assert [event["id"] for event in causal_chain(small(), 6)] == [6, 3, 1, 0]
    assert [event["id"] for event in causal_chain(small(), 0)] == [0]


def test_unknown_events_are_refused() -> None:
    with pytest.raises(ValueError, match="no event has the id 7; valid ids are 0 to 6"):
        causal_chain(small(), 7)


# -- filters ----------------------------------------------------------------------------------


def test_the_empty_filter_selects_everything() -> None:
    assert selected("") == selected("  ") == list(range(len(TRACE.events)))


def test_node_kind_type_source_and_field() -> None:
    assert selected("node=n1,n2") == ids(lambda e: e["node"] in ("n1", "n2"))
    assert selected("kind=drop,message") == ids(lambda e: e["kind"] in ("drop", "message"))
    assert selected("src=n3") == ids(lambda e: e.get("src") == "n3")
    assert selected("field=count") == ids(lambda e: "delta" in e)
    is_ping = ids(lambda e: isinstance(e.get("value"), dict) and e["value"]["$"] == "Ping")
    assert selected("type=Ping") == is_ping


def test_times_and_ids_are_ranges_with_both_ends() -> None:
    t = TRACE.event(60)["t"]
    assert selected(f"t=1ms..{t}us") == ids(lambda e: 1_000 <= e["t"] <= t)
    assert selected(f"t={t}us..") == ids(lambda e: e["t"] >= t)
    assert selected(f"t=..{t}us") == ids(lambda e: e["t"] <= t)
    assert selected("t=0") == ids(lambda e: e["t"] == 0)
    assert selected("id=10..12") == [10, 11, 12]
    assert selected("id=7") == [7]
    assert selected("id=..2") == [0, 1, 2]


def test_text_filter_searches_the_formatted_line_ignoring_case() -> None:
    assert selected('text="Destination DOWN"') == ids(
        lambda e: e.get("reason") == "destination down"
    )
    assert selected("text=seen") == ids(lambda e: "Seen(" in format_event(e))


def test_terms_are_all_required_and_can_be_negated() -> None:
    both = ids(lambda e: e["node"] == "n1" and e["kind"] == "message")
    assert selected("node=n1 kind=message") == both
    assert selected("kind=message   node=n1") == both
    assert selected("node!=n1,n2") == ids(lambda e: e["node"] not in ("n1", "n2"))


@pytest.mark.slow
@given(traces(), st.sampled_from(["node=n1", "kind=drop", "t=1ms..", "text=ping", "type=Pong"]))
def test_a_term_and_its_negation_divide_the_events(trace: Trace, term: str) -> None:
    without = Filter.parse(term.replace("=", "!=", 1))
    for event in trace.events:
        assert Filter.parse(term).matches(event) != without.matches(event)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("nod=n1", "given 'nod', allowed: the keys of a filter: node, src, kind, .*mean 'node'"),
        ("kind=drp", "kind: given 'drp', allowed: kinds of events: start, .*did you mean 'drop'"),
        ("node=n1,,n2", "node: given 'n1,,n2', allowed: comma-separated names"),
        ("t=1..2", "t: given '1..2', allowed: a time or a range .*add a unit"),
        ("t=2s..1s", "t: given '2s..1s', allowed: .*the range is empty"),
        ("t=..", "t: given '..', allowed: .*give at least one end"),
        ("t=soon", "t: given 'soon', allowed: a time or a range"),
        ("id=x", "id: given 'x', allowed: an id or a range of ids"),
        ("id=-1", "id: given '-1', allowed: an id"),
        ("ping", "given 'ping', allowed: space-separated terms such as .*write text=ping"),
        ("node=", "given 'node=', allowed: space-separated terms .*node= needs a value"),
        ('text="no end', 'allowed: space-separated terms .*a " is missing'),
        ('node=n1 text="a"b', "given 'text=\"a\"b', allowed: space-separated terms"),
    ],
)
def test_a_wrong_filter_says_what_is_allowed(text: str, message: str) -> None:
    with pytest.raises(FilterError, match=message):
        Filter.parse(text)


@pytest.mark.slow
@given(st.text(alphabet='nodekit=!".,s 1µ\n', max_size=30) | st.text(max_size=20))
def test_any_text_is_a_filter_or_a_filter_error(text: str) -> None:
    try:
        made = Filter.parse(text)
    except FilterError as error:
        assert isinstance(error, FieldError)
    else:
        assert all(made.matches(event) in (True, False) for event in TRACE.events[:5])


@pytest.mark.moderate
def test_the_example_in_the_documentation() -> None:
    assert doctest.testmod(splitbrain.sim.trace.query).failed == 0


def test_unmatched_names_are_reported_with_a_suggestion() -> None:
    kind = next(event["value"]["$"] for event in TRACE.events if event["kind"] == "message")
    assert (
        Filter.parse(f"node=n1,n2 src=n3 type={kind} t=5s text=zz").unknown_name_warnings(
            TRACE.events
        )
        == []
    )
    assert Filter.parse(f"node=n1,n22 type={kind}x field=zzz").unknown_name_warnings(
        TRACE.events
    ) == [
        "node=n22 matches no event; did you mean 'n2'?",
        f"type={kind}x matches no event; did you mean {kind!r}?",
        "field=zzz matches no event",
    ]
