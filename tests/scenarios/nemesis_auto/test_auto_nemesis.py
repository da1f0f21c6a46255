"""``nemesis: auto``: the pilot, the assumptions, the timeline and the stored scenario."""

import json
from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import splitbrain as sb
from splitbrain.scenarios.checks.inputs.checker_inputs import stable_from
from splitbrain.scenarios.loader import ScenarioError, from_value
from splitbrain.scenarios.nemesis_auto import generator
from splitbrain.scenarios.nemesis_auto.departures import departures
from splitbrain.scenarios.nemesis_auto.generator import auto_settings
from splitbrain.scenarios.runner import run_scenario
from splitbrain.search.campaign.tally import Tally, evidence_fields
from splitbrain.sim.faults.faults import Crash, Hold, Link, OneMessage, Partition, Pause
from splitbrain.sim.faults.plan import Plan
from tests.scenarios.nemesis_auto.auto_scenarios import RAFT, SEEDS, drawn


@sb.message
class Ping:
    number: int


@sb.message
class Alarm:
    pass


@sb.timer
class Tick:
    pass


@sb.operation
class Note:
    text: str


@sb.process
class Pinger:
    """Pings its peers, and polls for their silence. No timer is as long as its timeout."""

    peers: tuple[sb.NodeId, ...]
    period_us: int = 50 * sb.MS
    patience: int = 10**6
    ticks: int = sb.durable(0)
    heard: sb.Map[sb.NodeId, int] = sb.durable(sb.Map())
    in_order: bool = sb.durable(True)
    last: sb.Map[sb.NodeId, int] = sb.durable(sb.Map())

    def on_start(self, ctx):
        ctx.set_timer(Tick(), after=self.period_us)

    @sb.on_timer(Tick)
    def tick(self, ctx, t):
        self.ticks += 1
        is_late = any(self.ticks - at > self.patience for at in self.heard.values())
        for peer in self.peers:
            ctx.send(peer, Alarm() if is_late else Ping(self.ticks))
        ctx.set_timer(t, after=self.period_us)

    @sb.on(Ping)
    def ping(self, ctx, src, m):
        self.in_order = self.in_order and m.number > self.last.get(src, 0)
        self.heard, self.last = self.heard.set(src, self.ticks), self.last.set(src, m.number)

    @sb.on(Alarm)
    def alarm(self, ctx, src, m):
        self.heard = self.heard.set(src, self.ticks)

    @sb.on_operation(Note)
    def note(self, ctx, id, op):
        ctx.reply(id, sb.ok())


@sb.assumes(crashes="stop", max_failures=lambda self: len(self.peers) - 1, fifo=True)
@sb.process
class Fragile(Pinger):
    pass


@sb.process
class Broken(Pinger):
    def on_start(self, ctx):
        raise KeyError("boot")


@sb.timer
class Repair:
    pass


@sb.process
class SlowRepair(Pinger):
    """Counts the rounds of a timer that is too slow to set the time scale."""

    repair_us: int = 1500 * sb.MS
    repairs: int = sb.durable(0)

    def on_start(self, ctx):
        super().on_start(ctx)
        ctx.set_timer(Repair(), after=self.repair_us)

    @sb.on_timer(Repair)
    def repair(self, ctx, t):
        self.repairs += 1
        ctx.set_timer(t, after=self.repair_us)


def never_repaired(state):
    return not any(process.repairs for process in state.values())


def in_order(state):
    return all(process.in_order for process in state.values())


def raw(protocol=Pinger, **more):
    return {
        "name": "pings",
        "title": "Pings",
        "protocol": f"{__name__}:{protocol.__name__}",
        "nodes": 4,
        "link": {"latency": "1ms..2ms"},
        "nemesis": "auto",
        "checks": [{"always": {"that": f"{__name__}:in_order"}}],
        "duration": "4s",
        **more,
    }


def faults_of(value):
    return [fault for scenario in drawn(value) for fault in scenario.faults]


def most_down(scenario):
    crashes = [fault for fault in scenario.faults if isinstance(fault, Crash)]

    def down(at_us):
        active = (c for c in crashes if c.at_us <= at_us < (c.until_us or 2**62))
        return len({target for crash in active for target in crash.targets})

    return max((down(crash.at_us) for crash in crashes), default=0)


# -- the time scale ---------------------------------------------------------------------------


@pytest.mark.moderate
@pytest.mark.parametrize(
    ("changes", "expected_ms"),
    [
        ({}, 50),
        ({"parameters": {"period": "300ms"}}, 300),
        ({"parameters": {"period": "3s"}}, 500),  # an eighth of the run
        ({"link": {"latency": "20ms"}}, 200),
        ({"parameters": {"patience": 5}}, 300),  # a timeout that is polled for
        ({"parameters": {"patience": 5}, "assumptions": {"crashes": "none"}}, 300),
        ({"time_scale": "123ms"}, 123),
    ],
)
def test_time_scale_follows_timers_latency_and_recovery(changes, expected_ms):
    assert auto_settings(from_value(raw(**changes))).time_scale_us == expected_ms * sb.MS


@pytest.mark.moderate
def test_pilot_runs_once_for_all_seeds(monkeypatch):
    pilots, run_pilot = [], generator.run_pilot
    monkeypatch.setattr(generator, "run_pilot", lambda one: pilots.append(one) or run_pilot(one))
    drawn(raw(draw={"nodes": [3, 5]}, traffic="none"), range(5))
    assert len(pilots) == 1


@pytest.mark.slow
def test_an_exception_in_the_pilot_is_reported_by_the_seeds():
    result = sb.campaign(raw(Broken), seeds=2, workers=1)
    assert len(result.failing_seeds) == 2


@pytest.mark.slow
def test_a_timer_too_slow_for_the_duration_is_pointed_out():
    assert not any("note" in line for line in auto_settings(from_value(raw())).lines())
    *_, note = auto_settings(from_value(raw(SlowRepair))).lines()
    assert "a timeout of 1.5s" in note and "raise duration to 15s" in note


@pytest.mark.slow
def test_pilot_of_a_very_long_run_ends_early():
    assert auto_settings(from_value(raw(duration="300d"))).time_scale_us == 50 * sb.MS


@pytest.mark.slow
def test_campaign_prints_what_was_chosen(capsys):
    sb.campaign(raw(duration="1s"), seeds=1, workers=1)
    assert "time_scale:  50ms" in capsys.readouterr().err


# -- assumptions ------------------------------------------------------------------------------


@pytest.mark.slow
def test_default_model_draws_every_kind_of_fault():
    faults = faults_of(raw())
    assert {type(fault) for fault in faults} == {Crash, Pause, Partition, Hold, Link, OneMessage}
    links = [fault for fault in faults if isinstance(fault, Link)]
    assert all(any(getattr(f, what) for f in links) for what in ("loss", "duplicate", "reorder"))
    assert all(fault.optional and fault.until_us for fault in faults)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("assumptions", "is_forbidden"),
    [
        ({"crashes": "none"}, lambda f: isinstance(f, Crash)),
        ({"max_failures": 0}, lambda f: isinstance(f, Crash)),
        ({"crashes": "stop"}, lambda f: isinstance(f, Crash) and f.until_us),
        ({"duplicates": False}, lambda f: getattr(f, "duplicate", 0)),
        ({"fifo": True}, lambda f: getattr(f, "reorder", 0)),
        ({"loss": False}, lambda f: isinstance(f, Partition) or getattr(f, "loss", 0)),
        ({"max_delay": "30ms"}, lambda f: isinstance(f, Partition | Pause | Hold)),
    ],
)
def test_an_assumption_rules_out_its_faults(assumptions, is_forbidden):
    faults = faults_of(raw(assumptions=assumptions))
    assert faults and not any(map(is_forbidden, faults))
    assert any(map(is_forbidden, faults_of(raw())))


@pytest.mark.slow
@pytest.mark.parametrize("crashes", ["stop", "recover"])
def test_no_more_than_max_failures_are_down(crashes):
    scenarios = drawn(raw(assumptions={"crashes": crashes, "max_failures": 2}))
    assert max(map(most_down, scenarios)) == 2
    assert not any(map(departures, scenarios))


@pytest.mark.slow
def test_listed_crashes_count_towards_max_failures():
    listed = [{"at": "1s", "for": "2s", "crash": "n1"}]
    for crashes in ("stop", "recover"):
        assumptions = {"crashes": crashes, "max_failures": 1}
        assert max(map(most_down, drawn(raw(faults=listed, assumptions=assumptions)))) == 1


@pytest.mark.slow
@pytest.mark.parametrize(("nodes", "most"), [({"a": 2, "b": 2}, 0), ({"a": 3, "b": 2}, 1)])
def test_crash_stop_leaves_a_majority_of_each_kind(nodes, most):
    protocol = dict.fromkeys(nodes, f"{__name__}:Pinger")
    value = {**raw(assumptions={"crashes": "stop"}), "protocol": protocol, "nodes": nodes}
    assert max(map(most_down, drawn(value))) == most


@pytest.mark.moderate
@pytest.mark.parametrize("link", ["1ms..2ms", None])
def test_fifo_applies_to_every_form_of_link(link):
    (scenario,) = drawn(raw(link=link, assumptions={"fifo": True}), [1])
    assert scenario.topology.common_link_spec.fifo


@pytest.mark.slow
def test_messages_arrive_within_max_delay():
    draw = {"link.latency": ["1ms..2ms", "8ms..12ms"]}
    scenario = from_value(raw(assumptions={"max_delay": "30ms"}, duration="2s", draw=draw))
    delays = []
    for seed in range(1, 13):
        events = run_scenario(scenario, seed).cluster.recorder.events()
        delays += [e["t"] - events[e["cause"]]["t"] for e in events if e["kind"] == "message"]
    assert 15 * sb.MS < max(delays) <= 30 * sb.MS


@pytest.mark.slow
def test_fifo_without_duplicates_is_what_the_nodes_see():
    def verdicts(**assumptions):
        scenario = from_value(raw(assumptions=assumptions, duration="1s"))
        return {run_scenario(scenario, seed, trace=False).verdict.verdict for seed in SEEDS}

    assert verdicts(fifo=True, duplicates=False) == {"ok"}
    assert "violated" in verdicts(fifo=True) & verdicts(duplicates=False)


@pytest.mark.slow
def test_scenario_overrides_a_declaration_key_by_key():
    declared = auto_settings(from_value(raw(Fragile))).model
    assert str(declared) == "crash-stop, at most 2 down; asynchronous, FIFO"
    lifted = auto_settings(from_value(raw(Fragile, assumptions={"max_failures": None}))).model
    assert lifted.assumptions == replace(declared.assumptions, max_failures=None)


@pytest.mark.slow
def test_each_kind_of_node_has_its_own_crash_model():
    protocol = dict.fromkeys(("front", "back"), f"{__name__}:Pinger")
    value = {**raw(), "protocol": protocol, "nodes": {"front": 2, "back": 2}}
    faults = faults_of({**value, "assumptions": {"crashes": {"front": "none"}}})
    assert {t.name for f in faults if isinstance(f, Crash) for t in f.targets} == {"n3", "n4"}


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"nemesis": "automatic"}, "auto, or a mapping"),
        ({"assumptions": ["fifo"]}, "a mapping such as"),
        ({"assumptions": {"crashes": "never"}}, "none, stop, recover"),
        ({"assumptions": {"fifi": True}}, "did you mean 'fifo'"),
        ({"assumptions": {"max_failures": -1}}, "assumptions.max_failures"),
        ({"time_scale": "0s"}, "time_scale"),
    ],
)
def test_invalid_settings_name_the_alternatives(changes, message):
    with pytest.raises(ScenarioError, match=message):
        from_value(raw(**changes))


_VALUES = st.recursive(
    st.none() | st.booleans() | st.integers(-1, 3) | st.sampled_from(["stop", "none", "5ms", ""]),
    lambda inner: (
        st.lists(inner, max_size=2)
        | st.dictionaries(
            st.sampled_from(["crashes", "fifo", "max_delay", "max_failures", "x"]), inner
        )
    ),
    max_leaves=4,
)


@pytest.mark.slow
@settings(max_examples=60, derandomize=True, deadline=None)
@given(_VALUES)
def test_any_assumptions_are_rejected_or_usable(value):
    try:
        scenario = from_value(raw(assumptions=value, duration="100ms"))
    except ScenarioError as error:
        assert "assumptions" in str(error)
    else:
        assert scenario.for_seed(1).nemesis is None


@pytest.mark.parametrize("given", [{"crash": "stop"}, {"crashes": "never"}, {"max_delay": "1s"}])
def test_assumes_rejects_unknown_names_and_values(given):
    with pytest.raises(TypeError, match="expected"):
        sb.assumes(**given)


# -- load and healing -------------------------------------------------------------------------


@pytest.mark.slow
def test_faults_heal_in_time_for_the_bounds():
    scenario = from_value(RAFT)
    for seed in range(1, 7):
        run = run_scenario(scenario, seed, trace=False)
        assert run.passed, run.verdict.why
        assert run.end_us - stable_from(run) > 2 * sb.SECOND


@pytest.mark.moderate
def test_bounds_run_from_the_arrival_of_the_last_delayed_message():
    slow = {"at": 0, "until": "100ms", "link": "all", "delay": "300ms", "optional": True}
    last_sent_us = 50 * sb.MS
    run = sb.run(raw(nemesis=None, faults=[slow], duration="1s"))
    assert stable_from(run) == last_sent_us + 300 * sb.MS


@pytest.mark.slow
def test_some_seeds_reach_what_happens_only_late():
    checks = [{"always": {"that": f"{__name__}:never_repaired"}}]
    late = raw(SlowRepair, parameters={"repair": "7s"}, checks=checks, nodes=2, duration="8s")
    assert sb.campaign(late, seeds=40, stop_after=1, workers=1).failing_seeds


@pytest.mark.slow
def test_final_state_waits_for_the_slowest_timer():
    checks, work = [{"converged": {"field": "repairs"}}], [{**NOTES[1], "at": "3900ms"}]
    for one in drawn(raw(SlowRepair, checks=checks, workload=work)):
        assert one.duration_us - one.faults.last_end_us() >= 3 * 1500 * sb.MS


def test_clients_that_still_retry_after_the_faults_violate_progress():
    traffic = {**RAFT["traffic"], "client": {"deadline": None}}
    stuck = {**RAFT, "nemesis": None, "traffic": traffic, "duration": "5s"}
    stuck["faults"] = [
        {"at": "400ms", "crash": ["n1", "n2"]},
        {"at": "510ms", "crash": "n3", "optional": True},
    ]
    generated = {**stuck, "time_scale": "100ms"}  # as `nemesis: auto` writes a scenario
    assert "was still being retried" in sb.run(generated, trace=False).verdict.why
    assert "was still being retried" in sb.run(stuck, trace=False).verdict.why


@pytest.mark.slow
def test_load_that_must_succeed_is_not_made_harder():
    once = {**RAFT, "traffic": {**RAFT["traffic"], "client": {"attempts": 1}}}
    timeouts = {one.traffic.options.timeout_us for one in drawn(once)}
    assert timeouts == {sb.load(once).traffic.options.timeout_us}


@pytest.mark.slow
def test_added_clients_take_no_name_of_a_node():
    scenarios = drawn({**RAFT, "nodes": ["c4", "c5", "c6"]})
    assert {one.traffic.clients for one in scenarios} == {3}


@pytest.mark.slow
def test_a_minority_of_seeds_keeps_the_load_or_adds_noise():
    scenarios = drawn(RAFT, range(100))
    traffic = sb.load(RAFT).raw["traffic"]
    unchanged = [one for one in scenarios if one.raw["traffic"] == traffic]
    noisy = [s for s in scenarios if any(isinstance(f, Link) and f.src == f.dst for f in s.faults)]
    assert 5 < len(unchanged) < 50 and 5 < len(noisy) < 50


@pytest.mark.slow
def test_drawn_and_given_client_settings_are_left_alone():
    traffic = {**RAFT["traffic"], "client": {"timeout": "400ms"}}
    scenarios = drawn({**RAFT, "traffic": traffic, "draw": {"traffic.clients": [7, 8]}})
    assert {one.traffic.clients for one in scenarios} == {7, 8}
    assert {one.traffic.options.timeout_us for one in scenarios} == {400 * sb.MS}


NOTES = [
    {
        "at": "1s",
        "every": "200ms",
        "times": 5,
        "node": "n1",
        "invoke": "Note",
        "with": {"text": "a"},
    },
    {"at": "3s", "node": "n2", "invoke": "Note", "with": {"text": "b"}},
]


@pytest.mark.slow
def test_a_users_invariant_sees_the_same_number_of_calls():
    workloads = [one.workload for one in drawn(raw(workload=NOTES))]
    assert {tuple(item.times for item in items) for items in workloads} == {(5, 1)}
    assert len({items[1].at_us for items in workloads}) > 10


@pytest.mark.slow
@pytest.mark.parametrize(
    "changes",
    [
        {"checks": [{"finally": {"that": f"{__name__}:in_order"}}]},
        {"checks": [{"progress": {"bound": "1s"}}]},
        {"faults": [{"at": "3500ms", "for": "400ms", "pause": "n1"}]},
    ],
)
def test_times_are_kept_if_the_scenario_counts_on_them(changes):
    written = from_value(raw(workload=NOTES, **changes))
    for one in drawn(written.raw):
        assert one.workload == written.workload and one.duration_us >= written.duration_us
        assert one.faults.faults[: len(written.faults)] == written.faults.faults


# -- the stored scenario ----------------------------------------------------------------------


@pytest.mark.slow
def test_a_seed_is_an_ordinary_scenario_that_needs_no_pilot(monkeypatch):
    run = run_scenario(from_value(RAFT), 3)
    monkeypatch.delattr(generator, "run_pilot")
    stored = from_value(json.loads(json.dumps(run.scenario.raw)))
    assert stored.nemesis is None and run_scenario(stored, 3).digest == run.digest


@pytest.mark.moderate
def test_generator_depends_only_on_its_random_stream():
    first, second = (auto_settings(from_value(raw())) for _ in range(2))
    assert first.generate(1) == second.generate(1) != first.generate(2)


def test_removing_the_nemesis_in_python_removes_the_faults():
    assert replace(from_value(raw()), nemesis=None).for_seed(1).faults == Plan()


@pytest.mark.slow
def test_auto_is_never_dropped_silently():
    drawing = raw(nemesis=None, draw={"nemesis": ["auto", None]})
    assert 5 < sum(bool(one.faults) for one in drawn(drawing)) < 35
    with pytest.raises(ValueError, match="when the scenario is loaded"):
        sb.run(replace(from_value(raw(nemesis=None)), nemesis="auto"))


@pytest.mark.slow
def test_fixed_keeps_the_time_scale_of_the_campaign(tmp_path):
    before = sb.campaign(raw(duration="2s"), seeds=10, workers=1)
    assert before.failing_seeds and before.auto_nemesis["time_scale_us"] == 50 * sb.MS
    result = sb.fixed(before, parameters={"period": "200ms"}, out=tmp_path, workers=1)
    summary = json.loads((tmp_path / "summary.json").read_text())
    assert summary["auto_nemesis"]["time_scale_us"] == 50 * sb.MS and result.known_seeds_run


@pytest.mark.slow
@pytest.mark.parametrize(("optional", "verdict"), [(True, "ok"), (False, "unknown")])
def test_only_an_optional_fault_may_miss(optional, verdict):
    faults = [{"at": "1ms", "for": "1ms", "partition": [["n1"]], "optional": optional}]
    scenario = raw(nemesis=None, faults=faults, duration="200ms")
    assert sb.run(scenario).verdict.verdict == verdict
    assert sb.campaign(scenario, seeds=3, workers=1).verdict.verdict == "unknown"


@pytest.mark.moderate
def test_campaign_is_unknown_if_no_fault_fits_the_assumptions():
    scenario = raw(assumptions={"crashes": "none", "max_delay": "2ms"}, duration="200ms")
    verdict = sb.campaign(scenario, seeds=3, workers=1).verdict
    assert verdict.verdict == "unknown" and "no fault" in verdict.why


@pytest.mark.parametrize(
    ("vacuous", "undecided", "verdict"), [(2, 0, "ok"), (3, 0, "unknown"), (1, 1, "unknown")]
)
def test_campaign_tolerates_only_a_few_runs_without_activity(vacuous, undecided, verdict):
    rows = [{"verdict": "unknown", "vacuous": True}] * vacuous + [
        {"verdict": "unknown"}
    ] * undecided
    rows += [{"verdict": "ok"}] * (8 - len(rows))
    tally = Tally({**row, "seed": seed, "why": "", "nemesis": 1} for seed, row in enumerate(rows))
    assert tally.verdict().verdict == verdict


@pytest.mark.slow
def test_only_runs_of_the_automatic_nemesis_count_as_vacuous():
    silent = raw(parameters={"period": "1h"}, checks=[{"converged": {"field": "ticks"}}])
    for nemesis, expected in (("auto", True), ({"kinds": ["partition"]}, None)):
        run = run_scenario(from_value({**silent, "nemesis": nemesis}), 1)
        assert run.verdict.vacuous and evidence_fields(run).get("vacuous") is expected
    mix = {"traffic.mix": [{"cas": "50%", "append": "50%"}]}  # these need a search
    starved = {**RAFT, "checks": [{"linearizable": {"steps": 1}}], "draw": mix}
    row = evidence_fields(run_scenario(from_value(starved), 1))
    assert row["verdict"] == "unknown" and "vacuous" not in row


@pytest.mark.slow
def test_shrinking_stays_within_the_assumptions():
    # Without `fifo`, the latencies alone would reorder the pings and break the invariant.
    scenario = raw(link={"latency": "1ms..200ms"}, assumptions={"fifo": True}, time_scale="50ms")
    failure = sb.campaign({**scenario, "duration": "1s"}, seeds=60, stop_after=1, workers=1)
    minimal = from_value(sb.shrink(failure).raw)
    assert minimal.raw["link"]["fifo"]
    assert [(fault.duplicate > 0, fault.optional) for fault in minimal.faults] == [(True, True)]


@pytest.mark.slow
@pytest.mark.parametrize("bug", ["votes-for-any-log", "reads-at-once", "retry-applied-twice"])
def test_seeded_bug_is_found(bug):
    assert sb.campaign(RAFT, mistake=bug, seeds=200, stop_after=1, workers=1).failing_seeds


@pytest.mark.parametrize("assumptions", [{"max_failures": 1}, {"duplicates": False}], ids=str)
@pytest.mark.slow
def test_late_duplicates_stay_within_the_assumptions(assumptions):
    seeds = drawn({**RAFT, "assumptions": assumptions})
    assert not any(departures(seed) for seed in seeds)
    links = [fault for seed in seeds for fault in seed.faults if isinstance(fault, Link)]
    has_late_duplicates = any(link.duplicate and link.reorder_us for link in links)
    assert has_late_duplicates == assumptions.get("duplicates", True)
