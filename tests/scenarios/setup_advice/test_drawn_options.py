"""The table of options agrees with what the core ``fuzz-*`` scenarios draw."""

from __future__ import annotations

from fnmatch import fnmatch

import pytest

import splitbrain as sb
from splitbrain.report.explanation.narrative.brief import WIDTH
from splitbrain.scenarios.loader import read_raw, scenario_of
from splitbrain.scenarios.process.core_protocols import CORE_PROTOCOLS
from splitbrain.scenarios.reading.draw_syntax import LENGTHEN, NEEDS, parse_draw
from splitbrain.scenarios.reading.drawn_configurations import validating_values_late
from splitbrain.scenarios.setup_advice.drawn_options import (
    OPTIONS,
    describe_drawn_options,
    options_of,
    without_options,
)

pytestmark = pytest.mark.moderate

NOT_OPTIONS = {
    "faults": ("faults*", "nemesis", "assumptions*", "time_scale", "link.*", "disk", "random_ties"),
    "what is demanded": ("checks*", "duration"),
    "the load": ("traffic.*", "workload", "workload+", "workload.*.[!t]*"),
    "timers": (
        *("parameters.election_timeout", "parameters.heartbeat", "parameters.vote_timeout"),
        *("parameters.inquire", "parameters.resend", "parameters.period"),
        *("parameters.interval", "parameters.initial_grace"),
    ),
    "the estimators, which are other classes": ("parameters.detectors.*",),
    "parts of another option": ("node_parameters", "parameters.session_sweep", "workload.4.times"),
    "a size, for a protocol without quorums": ("nodes",),
}


def drawn_paths(name):
    dimensions = parse_draw(read_raw(name)["draw"]).values()
    paths = {path for dimension in dimensions for path in dimension.paths}
    for dimension in dimensions:
        for settings in dimension.samples().values():
            paths.update(settings.get(NEEDS, ()))  # of an aimed case
    return paths - {NEEDS, LENGTHEN}


def test_each_core_protocol_has_a_table() -> None:
    assert {read_raw(core.fuzz)["name"] for core in CORE_PROTOCOLS} == set(OPTIONS)


@pytest.mark.parametrize("name", OPTIONS)
def test_the_table_covers_every_drawn_setting(name) -> None:
    watched = {path for option in OPTIONS[name] for path in option.plain_values}
    patterns = [pattern for group in NOT_OPTIONS.values() for pattern in group]
    others = drawn_paths(name) - watched
    assert [path for path in others if not any(fnmatch(path, one) for one in patterns)] == []
    assert watched <= drawn_paths(name)


@pytest.mark.slow
@pytest.mark.parametrize("name", OPTIONS)
def test_each_option_is_on_in_some_seed_and_in_none_after_its_overrides(name) -> None:
    scenario = sb.load(name)
    drawn = {seed: scenario.for_seed(seed).drawn for seed in range(1, 41)}
    for option in OPTIONS[name]:
        seeds = [seed for seed in drawn if option.words_for(drawn[seed])]
        assert 0 < len(seeds) < len(drawn), option
        with validating_values_late():
            changed = scenario_of(scenario, option.off)
        for seed in seeds[:2]:
            assert option.words_for(changed.for_seed(seed).drawn) == "", (option, seed)
            if not option.is_size:
                concrete = scenario.for_seed(seed)
                variant = without_options(concrete, [option])
                assert option.words_for(variant.drawn) == "", (option, seed)
                assert variant.faults == concrete.faults


def test_a_value_that_is_only_spelled_differently_turns_nothing_on() -> None:
    drawn = {
        "parameters.batch": "0s",
        "parameters.learners": [],
        "parameters.session_lifetime": "10h",
        "parameters.reads": "lease",
    }
    words = [option.words_for(drawn) for option in OPTIONS["fuzz-raft"]]
    assert [one for one in words if one] == ["lease reads"]


def test_a_users_scenario_has_no_options_whatever_its_name() -> None:
    assert options_of(sb.load("fuzz-2pc", title="Mine")) == ()


def test_a_run_lists_its_options_in_words() -> None:
    run = sb.run("fuzz-2pc", 1, **{"draw.parameters.presume": ["commit"]})
    (line,) = [line for line in str(run).splitlines() if line.startswith("drawn:")]
    assert describe_drawn_options(run.scenario).startswith("presumed commit")
    assert line.startswith("drawn: presumed commit")
    assert len(line) <= WIDTH


def test_an_option_addresses_the_workload_entries_of_its_operation() -> None:
    workload = read_raw("fuzz-raft")["workload"]
    for option in (one for one in OPTIONS["fuzz-raft"] if one.operation):
        assert {path for path in option.plain_values if path.startswith("workload.")} == {
            f"workload.{index}.times"
            for index, entry in enumerate(workload)
            if entry["invoke"] == option.operation and entry.get("with") != {"changes": []}
        }
