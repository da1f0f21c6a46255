"""No class is convicted for the user's settings, and no setting hides a bug."""

import re

import pytest

import splitbrain as sb
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.protocols.dissemination.rumor import RumorMongering
from splitbrain.scenarios.checks.recovery.tolerance import default_bound_us
from splitbrain.scenarios.loader import load_scenario
from splitbrain.scenarios.verdict.control import ask_control, repeat, run_control
from splitbrain.sim.validation import FieldError
from tests.laws.innocent_runs import SameCommit, SameGossip, SameHeartbeat

pytestmark = pytest.mark.moderate


def run(scenario, seed=1, **overrides):
    return sb.run(scenario, seed, trace=False, **overrides)


def caveat(result, kind):
    return next(one.text for one in result.caveats if one.kind == kind)


def with_advised_overrides(name, overrides, advice):
    advised = re.findall(r"--set ([^ `]+)", advice)
    assert advised
    return sb.run(load_scenario(name, [*overrides, *advised]), trace=False)


@pytest.mark.parametrize(
    ("demo", "override", "subclass"),
    [
        ("heartbeat", "timeout=6s", SameHeartbeat),
        ("heartbeat", "timeout=90s", SameHeartbeat),
        ("gossip", "period=5s phase=random", SameGossip),
        ("2pc", "inquire=2s", SameCommit),
    ],
)
def test_demo_that_is_only_late_holds(demo, override, subclass):
    scenario = load_scenario(demo, override.split())
    assert run(scenario).passed and run(scenario, protocol=subclass).passed


@pytest.mark.filterwarnings("ignore::UserWarning")
@pytest.mark.parametrize("changed", [False, True])
@pytest.mark.parametrize(
    ("demo", "override", "subclass"),
    [("heartbeat", "timeout=500ms", SameHeartbeat), ("gossip", "k=1", SameGossip)],
)
def test_setting_that_no_time_cures_convicts_no_subclass_and_no_bad_luck(
    demo, override, subclass, changed
):
    scenario = load_scenario(demo, [override])
    verdict = run(scenario, **({"protocol": subclass} if changed else {})).verdict
    is_plain_miss = demo == "heartbeat" and not changed  # a rumor dies out by chance
    assert verdict.verdict == ("violated" if is_plain_miss else "unknown")


@pytest.mark.parametrize(
    ("name", "overrides"),
    [
        ("heartbeat", ["timeout=8s", "checks.0.bound=6s"]),  # the user's own bound
        ("fuzz-phi-accrual", ["link.loss=5%", "mistake=never-trusts-again"]),
        ("beyond-raft-three-crashes", ["link.latency=2ms"]),  # meant to fail
        ("heartbeat", ["timeout=6s", "mistake=never-trusts-again"]),
    ],
)
def test_violation_that_no_setting_explains_stands(name, overrides):
    assert run(load_scenario(name, overrides)).verdict.verdict == "violated"


@pytest.mark.parametrize("overrides", [{}, {"protocol": SameHeartbeat}])
def test_search_convicts_no_correct_class_after_an_override_of_the_links(overrides):
    result = run("fuzz-phi-accrual", 48, link__loss="30%", **overrides)
    assert result.verdict.verdict != "violated"


def test_bound_stays_the_users_when_a_later_override_changes_a_setting():
    scenario = sb.load("fuzz-phi-accrual", checks__0__bound="100ms")
    assert run(scenario, link__loss="1%").verdict.verdict == "violated"


@pytest.mark.filterwarnings("ignore:eta of the detector")
def test_bound_that_the_user_wrote_for_one_detector_is_the_only_one():
    overrides = {"parameters.interval": "10s", "checks.0.bound": "3s"}
    checks = dict(run("fuzz-heartbeat", **overrides).checks)
    assert [name for name in checks if checks[name] == "violated"] == ["timely-detection[fixed]"]


def test_bound_that_the_user_wrote_for_the_only_detector_stays_theirs():
    overrides = ["parameters.detectors={fixed: {}}", "nodes=5", "checks.0.bound=1s"]
    checks = dict(run(load_scenario("fuzz-gossip-heartbeat", overrides)).checks)
    assert checks["eventually-perfect"] == "violated"


def test_fault_that_an_override_made_idle_limits_the_pass_of_the_bundled_class():
    result = run("2pc", latency="1ms")
    assert result.passed and "had no effect" in caveat(result, "fault-without-effect")


def test_the_same_leaves_a_subclass_inconclusive_with_an_override_that_works():
    overrides = ["latency=1ms", "protocol=tests.laws.innocent_runs:SameCommit"]
    verdict = run(load_scenario("2pc", overrides)).verdict
    assert verdict.verdict == "unknown"
    assert with_advised_overrides("2pc", overrides, verdict.why).passed


def test_idle_fault_that_the_user_wrote_is_still_inconclusive():
    faults = [{"at": "3s", "for": "1s", "partition": [["n3"]]}]
    assert run("2pc", faults=faults).verdict.verdict == "unknown"


# -- the control ------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("outcomes", "needed", "answer", "n_tried"),
    [
        ([True, None, True], None, "passes", 3),
        ([True, False, True], None, "fails", 2),
        ([None, None], None, "fails", 2),
        ([False, True, True, True], 2, "passes", 3),
        ([False, False, False, True], 2, "fails", 3),
    ],
)
def test_control_stops_once_its_answer_is_certain(outcomes, needed, answer, n_tried):
    tried = []

    def trial(scenario, seed):
        tried.append(seed)
        return outcomes[seed]

    finding = repeat(sb.load("heartbeat"), trial, range(len(outcomes)), needed=needed)
    assert (finding.answer, len(tried)) == (answer, n_tried)


def test_control_has_the_bundled_class_and_a_quarter_of_the_time_in_eight_seeds():
    tried = []

    def trial(scenario, seed):
        tried.append((scenario.kinds.classes[0], default_bound_us(scenario), seed))
        return True

    scenario = sb.load("heartbeat", protocol=SameHeartbeat)
    assert ask_control(scenario, trial, 3).answer == "passes"
    assert tried == [
        (PushHeartbeat, default_bound_us(scenario) // 4, seed) for seed in range(3, 11)
    ]


def test_control_that_is_refused_neither_passes_nor_fails():
    def trial(scenario, seed):
        raise FieldError("Ping", "a timer of the class")

    assert run_control(sb.load("heartbeat"), trial, [1]).answer == "cannot-run"


# -- guarantees that lack only their bound ----------------------------------------------------


class NeverBacktracks(RaftServer):
    def decrement_next_index(self, ctx, peer, m):
        pass


class NeverTrustsAgain(PushHeartbeat):
    def update_suspicion(self, ctx, name, peer, estimator):
        if (name, peer) not in self.suspected:
            super().update_suspicion(ctx, name, peer, estimator)


class StaysInDoubt(TwoPhaseCommit):
    def on_decision_timeout(self, ctx, t):
        pass


WITHOUT_BOUND = {
    "replicated-log": (
        NeverBacktracks,
        {
            "nodes": 3,
            "faults": [{"at": "1s", "for": "1s", "crash": {"role": "follower", "random": 1}}],
        },
    ),
    "timely-detection": (
        NeverTrustsAgain,
        {"link": {"loss": "5%"}, "faults": [{"at": "15s", "for": "10s", "crash": "n2"}]},
    ),
    "atomic-commit": (
        StaysInDoubt,
        {
            "link": {"latency": "10ms"},
            "checks": ["auto", {"recovers": {"tolerates": "none"}}],  # it would find the locks
            "workload": [
                {"at": "500ms", "node": "n1", "invoke": "Transact", "with": {"write": {"n2/x": 1}}},
                {"at": "750ms", "node": "n1", "invoke": "Transact", "with": {"read": ["n2/x"]}},
                {"at": "1s", "node": "n1", "invoke": "Transact", "with": {"write": {"n2/x": 1}}},
            ],
            "faults": [{"at": "1025ms", "for": "1s", "crash": "n1"}],
        },
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("check", WITHOUT_BOUND)
def test_disk_hides_no_guarantee_of_a_subclass(check):
    cls, settings = WITHOUT_BOUND[check]
    scenario = {"disk": {"sync": "10ms"}, "checks": "auto", **settings}
    broken = run({**scenario, "protocol": f"{__name__}:{cls.__name__}"})
    assert dict(broken.checks)[check].verdict == "violated"
    base = cls.__base__
    assert run({**scenario, "protocol": f"{base.__module__}:{base.__name__}"}).passed


def test_safety_rule_convicts_although_its_check_has_no_bound():
    checks = [{"atomic-commit": {"bound": "unknown"}}]
    result = run("2pc", checks=checks, mistake="aborts-in-doubt")
    assert result.verdict.verdict == "violated" and "AC1" in result.verdict.why


class Brief(RumorMongering):
    fanout = 3
    removal = "blind"
    k = 4


class Deaf(Brief):
    def learn_and_send_feedback(self, ctx, src, m):
        pass


class Briefest(RumorMongering):
    """Correct, with the least reach, and with other random numbers than the bundled class."""

    mode = "push"
    removal = "blind"
    k = 1

    def on_start(self, ctx):
        ctx.choose(range(2))
        super().on_start(ctx)


@pytest.mark.slow
@pytest.mark.parametrize(("cls", "verdict"), [(Deaf, "violated"), (Brief, "ok"), (Briefest, "ok")])
def test_small_k_excuses_a_rumor_that_dies_out_but_not_one_that_never_spreads(cls, verdict):
    assert sb.campaign(cls, 6).summary["verdict"] == verdict


class Silent(RumorMongering):
    def rumors_to_spread(self):
        return ()


@pytest.mark.slow
def test_rumors_of_one_check_share_their_control(monkeypatch):
    asked = []

    def counted(*arguments):
        asked.append(arguments)
        return ask_control(*arguments)

    monkeypatch.setattr("splitbrain.scenarios.verdict.bundled_control.ask_control", counted)
    workload = [
        {"at": "1s", "node": "n1", "invoke": "Publish", "with": {"rumor": rumor}} for rumor in "abc"
    ]
    scenario = {"protocol": Silent, "nodes": 3, "workload": workload, "checks": "auto"}
    run = sb.run(scenario, trace=False)
    assert [result.verdict for _, result in run.checks].count("violated") == 3
    assert len(asked) == 1
