"""Tests for the witnesses from which explanations are computed."""

from __future__ import annotations

from splitbrain.report.explanation.witness import Witness, witness_of
from splitbrain.report.trace_index import LazyEvents
from splitbrain.scenarios.checks.violation_kinds import failures
from splitbrain.scenarios.loader import load_scenario
from splitbrain.scenarios.runner import run_scenario


def witness(name, seed, *changes, check="") -> tuple[Witness, LazyEvents]:
    run = run_scenario(load_scenario(name, changes), seed, trace=True, raises=False)
    events = LazyEvents(run.cluster.recorder)
    kind, found = next(one for one in failures(run) if one[0].startswith(check))
    return witness_of(run, kind, found, events), events


def test_a_stale_read_names_the_lost_write_and_the_source_of_its_value():
    short = ("mistake=answers-before-commit", "duration=7s", "traffic.until=6s")
    found, events = witness("raft-split-brain", 1, *short)
    assert found.happened == "c4's get(k1) returned c2.62; expected c1.72"
    assert [(one.request, one.result, one.offending) for one in found.operations] == [
        ("put(k1, c2.62)", "ok", False),
        ("put(k1, c1.72)", "ok", False),
        ("get(k1)", "c2.62", True),
    ]
    assert (found.keys, found.values) == (("k1",), ("c1.72", "c2.62"))
    for one in found.operations:
        assert events[one.invoked]["operation"] == one.id
        assert one.id in [effect.get("reply") for effect in events[one.completed]["effects"]]


def test_an_invariant_names_its_docstring_and_the_fields_that_it_reads():
    found, _ = witness("chang-roberts", 0, "mistake=stops-nothing", check="always")
    assert found.property.startswith('"At most one node believes that it leads"')
    assert found.fields == ("leader",)
    assert {"n2", "n5"} <= {*found.nodes}
