"""A check of ours is recorded when it is written, and any other is the user's."""

import json

import pytest

import splitbrain as sb
from splitbrain.scenarios.loader import (
    ScenarioError,
    find,
    from_bytes,
    library,
    load_scenario,
    read_raw,
)
from splitbrain.scenarios.runs.trace_header import header
from splitbrain.scenarios.verdict.deadline_origins import origin_of

pytestmark = pytest.mark.moderate
SHORT = {"protocol": "heartbeat", "nodes": 3, "faults": [{"at": "5s", "crash": "n3"}]}


def origins(scenario):
    return [origin_of(scenario, spec) for spec in scenario.checks]


def test_example_keeps_its_checks_under_another_name_and_title():
    scenario = sb.load("heartbeat", name="mine", title="Mine", timeout="7s")
    assert origins(scenario) == origins(sb.load(dict(scenario.raw))) == ["demo-heartbeat"]


@pytest.mark.parametrize("release", ["", 'release: "1.2"\n'])
def test_copy_of_an_example_is_the_users(tmp_path, release):
    copy = tmp_path / "demo-heartbeat.yaml"
    copy.write_text(find("heartbeat").read_text() + release)
    assert origins(sb.load(copy)) == origins(sb.load(copy, timeout="7s")) == [None]


@pytest.mark.slow
def test_every_example_has_the_trace_header_of_its_text():
    def header_of(scenario):
        return json.dumps(header(scenario.for_seed(1), 1, scenario.faults))

    for name in library():
        path = find(name)
        assert header_of(sb.load(name)) == header_of(from_bytes(path.read_bytes(), path)), name


def test_idle_fault_of_a_copy_is_the_users_too():
    assert sb.run(read_raw("2pc"), latency="1ms", trace=False).verdict.verdict == "unknown"


@pytest.mark.parametrize(
    "scenario",
    [
        sb.load("heartbeat", timeout="7s"),
        sb.load("fuzz-phi-accrual", link__loss="1%").for_seed(1),
        sb.load({**SHORT, "checks": "auto"}),
        sb.load({**SHORT, "checks": ["eventually-perfect"]}),
    ],
    ids=["example", "search", "auto", "derived"],
)
def test_stored_data_keeps_each_origin_until_its_bound_is_edited(scenario):
    stored = sb.load(dict(scenario.raw))
    assert stored.raw == scenario.raw and origins(stored) == origins(scenario)
    assert origins(stored)[0] is not None

    first, *others = scenario.raw["checks"]
    ((check, options),) = first.items()
    edited = sb.load({**scenario.raw, "checks": [{check: {**options, "bound": "77s"}}, *others]})
    assert origins(edited) == [None, *origins(scenario)[1:]]


def test_bound_beside_auto_is_the_users():
    scenario = sb.load({**SHORT, "checks": ["auto", {"strong-completeness": {"bound": "9s"}}]})
    by_check = dict(zip((spec.id for spec in scenario.checks), origins(scenario), strict=True))
    assert by_check["strong-completeness"] is None and by_check["eventually-perfect"] == "auto"


@pytest.mark.slow
def test_checks_that_a_search_draws_are_its_own_unless_the_user_has_set_them():
    search = load_scenario("fuzz-heartbeat", ["link.loss=1%", "checks.1.bound=9s"])
    seeds = [search.for_seed(seed) for seed in range(1, 41)]
    assert any(seed.checks[0] != search.checks[0] for seed in seeds)
    for seed in seeds:
        for spec, origin in zip(seed.checks, origins(seed), strict=True):
            is_users = spec.parameters.get("bound_us") == 9_000_000
            assert origin == (None if is_users else "search")


def test_bound_that_the_user_lets_a_search_draw_is_the_users():
    overrides = ["link.loss=1%", "draw={checks.0.bound: [8s, 9s]}"]
    assert origins(load_scenario("fuzz-phi-accrual", overrides).for_seed(1))[0] is None


@pytest.mark.parametrize("record", [3, "mine", ["auto"], {"auto": "eventually-perfect"}])
def test_damaged_record_is_refused(record):
    with pytest.raises(ScenarioError, match=r"check_origins.*what splitbrain wrote here"):
        sb.load({**SHORT, "checks": "auto", "check_origins": record})


def test_check_that_an_aimed_case_appends_is_the_searchs():
    search = load_scenario("fuzz-local-reads", ["link.latency=3ms"])
    seeds = [search.for_seed(seed) for seed in range(1, 9)]
    assert any(len(seed.checks) > len(search.checks) for seed in seeds)
    assert {origin for seed in seeds for origin in origins(seed)} == {"search"}
