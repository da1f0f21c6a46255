"""The general fuzzing scenario of each core protocol uses all of its options and operations.

The options come from the classes, so a new one fails here until ``fuzz-<protocol>`` draws it.
"""

from __future__ import annotations

from dataclasses import MISSING, fields, is_dataclass

import pytest

from splitbrain.protocols.detectors.catalogue import KINDS
from splitbrain.protocols.machines.machine import Machine
from splitbrain.protocols.spec import spec_of
from splitbrain.scenarios.loader import from_value, read_raw
from splitbrain.scenarios.process.parameter_types import written_name
from splitbrain.scenarios.process.parameters import AUTOMATIC, start_parameters
from splitbrain.scenarios.reading.draw_syntax import AIMED_ENTRIES, parse_draw
from splitbrain.scenarios.reading.setting_paths import with_values
from splitbrain.scenarios.traffic.workload import call_of, operations_of
from splitbrain.sim.units import parse_duration

pytestmark = pytest.mark.moderate


CORE = (
    *("raft", "multi-paxos", "two-phase-commit"),
    *("heartbeat", "ping-ack", "rumor", "anti-entropy", "swim", "lifeguard"),
    "gossip-heartbeat",
)
EXEMPT = dict.fromkeys(AUTOMATIC, "the cluster supplies it, from `nodes` and `topology`")


def configurations(raw):
    """Yield the scenario with each choice of ``draw`` in turn, and the first of all others."""
    entries = parse_draw(raw.get("draw")).items()
    dimensions = [dimension for name, dimension in entries if name not in AIMED_ENTRIES]
    base = {**raw, "draw": None}
    first = {path: value for one in dimensions for path, value in one[0].items()}
    yield from_value(with_values(base, first))
    for dimension in dimensions:
        others = {path: value for path, value in first.items() if path not in dimension.paths}
        for choice in dimension.samples().values():
            if choice != dimension[0]:
                yield from_value(with_values(base, {**others, **choice}))


def compare(name, value, default):
    """Yield (name, whether it is not the default) for an option, or for those nested in it."""
    if is_dataclass(default) and type(value) is type(default) and not isinstance(default, Machine):
        for field in fields(default):
            inner = getattr(value, field.name), getattr(default, field.name)
            yield from compare(f"{name}.{field.name}", *inner)
    else:
        yield name, value != default


def parameters(scenario):
    cls, make = scenario.kinds.classes[0], scenario.maker()
    for process in map(make, scenario.nodes):
        for name, default in spec_of(cls).params.items():
            yield from compare(name, getattr(process, name), default)
    for name in start_parameters(cls):
        yield name, bool(scenario.raw["parameters"].get(name))


def operations(scenario):
    classes = operations_of(scenario.kinds.classes[0])
    for name, cls in classes.items():
        calls = [call_of(item, cls, 1) for item in scenario.workload if item.invoke == name]
        yield name, bool(calls)
        for field in (one for one in fields(cls) if one.default is not MISSING):
            values = [getattr(call, field.name) for call in calls]
            yield f"{name}.{field.name}", any(value != field.default for value in values)


def estimators(scenario):
    """Presets share the options of the estimator that they configure."""
    given = scenario.raw["parameters"]["detectors"]
    for kind, (_, defaults) in KINDS.items():
        uses = [options for name, options in given.items() if options.get("use", name) == kind]
        yield f"detectors.{kind}", bool(uses)
        family = next(other for other in KINDS if KINDS[other][1] is defaults)
        for name, default in defaults.items():
            values = [one[written_name(name)] for one in uses if written_name(name) in one]
            if name.endswith("_us"):
                values = [value and parse_duration(value) for value in values]
            yield f"detectors.{family}.{name}", any(value != default for value in values)


def unused(raw):
    """Return the options that keep their default, and the operations that are never invoked."""
    sources = (parameters, operations, *[estimators] * (raw["protocol"] == "heartbeat"))
    found = [pair for one in configurations(raw) for source in sources for pair in source(one)]
    return sorted({name for name, _ in found} - {name for name, used in found if used} - {*EXEMPT})


@pytest.mark.slow
@pytest.mark.parametrize("protocol", CORE)
def test_every_option_and_operation_is_drawn(protocol):
    raw = read_raw(f"fuzz-{protocol}")
    assert raw["protocol"] == protocol
    assert unused(raw) == []


def test_a_nested_option_an_argument_and_an_operation_are_missed_if_removed():
    raw = read_raw("fuzz-raft")
    leave_joint = raw["workload"][4]
    draw = {"parameters.window": [1024, 4], "parameters.noop": [True]}
    missed = unused({**raw, "workload": [leave_joint], "draw": draw})
    assert {"options.noop", "logs", "TakeSnapshot", "ChangeMembership.joint"} <= set(missed)
    assert not {"options.window", "ChangeMembership", "me"} & set(missed)


def test_rafts_slow_replication_settings_come_with_clients_that_they_can_keep_up_with():
    raw = read_raw("fuzz-raft")
    clients = parse_draw(raw["draw"])["traffic.clients"].values[-1]
    slow = [
        with_values(raw, one)
        for name, dimension in parse_draw(raw["draw"]).items()
        if name not in AIMED_ENTRIES
        for one in dimension.samples().values()
        if one.get("parameters.max_batch", 256) < 256 or one.get("parameters.fast_backup") is False
    ]
    assert slow
    for one in slow:
        round_trip_us = sum(map(parse_duration, one["link"]["latency"].split("..")))
        retry_us = parse_duration(one["traffic"]["client"]["timeout"])
        assert clients * round_trip_us < retry_us  # one entry per round trip outpaces the retries
