"""A guarantee of ``auto`` that has no time bound is decided by the calm, in any environment."""

import re

import pytest

import splitbrain as sb
from splitbrain.protocols.detectors.heartbeat import Expire, PushHeartbeat
from splitbrain.protocols.detectors.observations import Trust
from splitbrain.protocols.dissemination.rumor import RumorMongering
from splitbrain.scenarios.checks.hints.timing_warnings import timing_warnings
from splitbrain.testing import check as check_example
from tests.verdicts.experiment_cases import SelfishRumor

pytestmark = [pytest.mark.moderate, pytest.mark.filterwarnings("ignore::UserWarning")]

CRASH = {"at": "5s", "crash": "n2"}
OUTAGE = {**CRASH, "for": "10s"}
PARTITION = {"at": "2s", "for": "6s", "partition": {"isolate": "n2"}}
SERVICE = {"service": "100us"}  # no bound is derived with this key
LOSS = {"link": {"loss": "2%"}}
RING = {"nodes": 7, "topology": "ring"}


class RenamedRumor(RumorMongering):
    """Changes nothing."""


class LateRumor(RumorMongering):
    """Spreads nothing during its first minute."""

    def rumors_to_spread(self):
        return super().rumors_to_spread() if self.cycle > 60 else ()


class UnluckyRumor(RumorMongering):
    """Spreads nothing if it is the first node, and has drawn an early phase."""

    def rumors_to_spread(self):
        is_unlucky = self.me == "n1" and (self.phase_us or 0) < self.period_us // 2
        return () if is_unlucky else super().rumors_to_spread()


class TrustsEveryone(PushHeartbeat):
    def suspect_peer_or_postpone(self, ctx, name, peer):
        pass


class NeverForgives(PushHeartbeat):
    def update_suspicion(self, ctx, name, peer, estimator):
        if (name, peer) not in self.suspected:
            super().update_suspicion(ctx, name, peer, estimator)


class SkipsHeartbeats(PushHeartbeat):
    """Is silent for four intervals in six, so that its peers' suspicion comes and goes."""

    def disseminate_heartbeat(self, ctx):
        if self.sequence % 6 < 2:
            super().disseminate_heartbeat(ctx)


class SparesThirdNode(PushHeartbeat):
    def suspect_peer_or_postpone(self, ctx, name, peer):
        if peer != "n3":
            super().suspect_peer_or_postpone(ctx, name, peer)


class Wavers(PushHeartbeat):
    """Withdraws each suspicion for a moment, whenever it sends a heartbeat."""

    def disseminate_heartbeat(self, ctx):
        super().disseminate_heartbeat(ctx)
        for name, peer in sorted(self.suspected):
            self.suspected -= {(name, peer)}
            ctx.observe(Trust(name, peer))
            ctx.set_timer(Expire(name, peer), after=1000)


class PatientDetector(PushHeartbeat):
    """Is correct, but waits for 20 s."""

    def update_suspicion(self, ctx, name, peer, estimator):
        super().update_suspicion(ctx, name, peer, estimator)
        ctx.set_timer(Expire(name, peer), after=20_000_000)


class DropsSecondRumor(RumorMongering):
    def learn_rumor(self, ctx, rumor):
        if rumor != "second":
            super().learn_rumor(ctx, rumor)


def run(protocol, seed=1, **sections):
    data = {"protocol": protocol, "nodes": 3, "checks": "auto", **sections}
    return sb.run(sb.load(data), seed, trace=False)


def unknown_bounds(result):
    return [spec.id for spec in result.scenario.checks if spec.has_unknown_bound]


SEEN = [
    ("gossip", RING, "delivered-to-all"),
    ("heartbeat", {**SERVICE, "faults": [CRASH]}, "eventually-perfect"),
    ("heartbeat", {**SERVICE, "faults": [OUTAGE]}, "eventually-perfect"),
    ("heartbeat", {**SERVICE, "faults": [PARTITION]}, "eventual-strong-accuracy"),
    ("heartbeat", {**SERVICE, "link": {"loss": "5%"}, "faults": [CRASH]}, "strong-completeness"),
    ("phi-accrual", {"link": {"loss": "5%"}, "faults": [OUTAGE]}, "strong-completeness"),
    ("raft", {**SERVICE, "faults": [{"at": "1s", "crash": "leader"}]}, "eventual-leader"),
]


@pytest.mark.parametrize(("protocol", "sections", "check"), SEEN)
def test_guarantee_that_is_seen_passes_and_replays(protocol, sections, check):
    result = run(protocol, **sections)
    assert result.passed and check in unknown_bounds(result)
    is_marked = f"{check} (no time bound)" in " ".join(str(result).split())
    assert is_marked == (protocol in ("heartbeat", "phi-accrual"))
    assert sb.run(dict(result.scenario.raw), 1, trace=False).checks == result.checks


@pytest.mark.parametrize(
    ("protocol", "sections", "check"),
    [
        (SelfishRumor, RING, "delivered-to-all"),
        (TrustsEveryone, {**SERVICE, "faults": [CRASH]}, "eventually-perfect"),
        (SkipsHeartbeats, {**SERVICE, "faults": [CRASH], "duration": "40s"}, "eventually-perfect"),
        (NeverForgives, {**SERVICE, "faults": [PARTITION]}, "eventual-strong-accuracy"),
        (
            TrustsEveryone,
            {**SERVICE, "link": {"loss": "5%"}, "faults": [CRASH]},
            "strong-completeness",
        ),
    ],
)
def test_broken_subclass_is_violated_in_a_longer_run_that_replays(protocol, sections, check):
    result = run(protocol, **sections)
    assert dict(result.checks)[check] == "violated"
    assert any("so the run went on until" in note for note in result.notes)
    assert sb.run(dict(result.scenario.raw), 1, trace=False).verdict.why == result.verdict.why


@pytest.mark.parametrize("faults", [[CRASH], [OUTAGE], [{**CRASH, "for": "1s"}]])
@pytest.mark.parametrize("loss", ["0%", "5%"])
def test_detector_that_suspects_nobody_never_passes_if_a_node_has_crashed(faults, loss):
    assert not run(TrustsEveryone, faults=faults, link={"loss": loss}, **SERVICE).passed


@pytest.mark.parametrize("checks", ["auto", [{"eventually-perfect": {"bound": "unknown"}}]])
def test_detector_that_makes_no_mistake_holds_if_no_node_has_crashed(checks):
    result = run("heartbeat", checks=checks, duration="20s", **SERVICE)
    assert result.passed and "not tested: strong completeness" in " ".join(str(result).split())


def test_election_timeout_without_a_range_gets_the_same_remedy_everywhere():
    sections = {"duration": "6s", "traffic": {"clients": 1, "think": "1s"}}
    result = run("raft", parameters={"election_timeout": "1s"}, **sections)
    (warning,) = map(str, timing_warnings(result))
    assert "election_timeout: 1s..2s" in warning
    assert str(result).count("1s..2s") == 1
    assert "try: --set election_timeout=1s..2s" in str(result).splitlines()


@pytest.mark.parametrize("first", [CRASH, OUTAGE])
@pytest.mark.parametrize("loss", ["0%", "5%"])
def test_detector_that_misses_one_of_two_crashes_does_not_pass(first, loss):
    faults = [first, {"at": "20s", "crash": "n3", "for": "9s"}]
    sections = {"faults": faults, "link": {"loss": loss}, **SERVICE}
    assert run("heartbeat", **sections).passed
    assert "n1 trusted n3 late in its outage of 9s" in run(SparesThirdNode, **sections).verdict.why


def test_detector_that_withdraws_its_suspicion_during_an_outage_does_not_pass():
    assert "trusted n2 late in its outage" in run(Wavers, faults=[OUTAGE], **SERVICE).verdict.why


def test_rumor_that_is_dropped_does_not_pass_because_its_source_restarts_later():
    publish = {"at": "1s", "node": "n1", "invoke": "Publish"}
    workload = [{**publish, "with": {"rumor": rumor}} for rumor in ("first", "second")]
    sections = {"workload": workload, "faults": [{"at": "20s", "crash": "n1", "for": "2s"}], **RING}
    assert run("gossip", **sections).passed
    assert "acknowledged the rumor 'second'" in run(DropsSecondRumor, **sections).verdict.why


def test_slow_subclass_is_not_convicted_by_a_run_that_ends_just_after_the_fault():
    result = run(PatientDetector, faults=[CRASH], duration="7s", **SERVICE)
    assert result.passed and result.end_us > 24 * sb.SECOND


def test_failure_of_a_property_test_says_why_the_run_is_longer():
    with pytest.raises(AssertionError, match=r"so the\s+run\s+went\s+on"):
        check_example({"protocol": SelfishRumor, "checks": "auto", **RING})


def test_rumor_that_every_live_node_publishes_shows_nothing():
    publish = {"at": "1s", "invoke": "Publish", "with": {"rumor": "news"}}
    workload = [{**publish, "node": node} for node in ("n1", "n2", "n3")]
    result = run(SelfishRumor, workload=workload, **SERVICE)
    assert result.verdict == "unknown" and "itself a source" in result.verdict.why


def test_slow_subclass_holds_with_the_time_that_it_took():
    result = run(LateRumor, **RING)
    assert result.passed and re.search(r"delivered-to-all took 6\d\.\d+s", str(result))


def test_subclass_is_not_blamed_for_a_ring_that_crashes_have_cut():
    result = run(RenamedRumor, faults=[{"at": "1s", "crash": ["n3", "n6"]}], **RING)
    assert result.verdict == "unknown"
    assert "no links are left between n4, n5 and the other live nodes" in result.verdict.why


def test_subclass_is_not_blamed_for_a_line_that_a_random_crash_cuts_in_some_seeds():
    sections = {"topology": "line", "faults": [{"at": "1s", "crash": {"random": 1}}]}
    verdicts = {run(RenamedRumor, seed, **sections).verdict.verdict for seed in range(12)}
    assert verdicts == {"ok", "unknown"}


def test_miss_that_depends_on_the_seed_is_violated_in_those_seeds():
    runs = (run(UnluckyRumor, seed, parameters={"phase": "random"}, **SERVICE) for seed in range(5))
    assert {result.verdict.verdict for result in runs} == {"ok", "violated"}


def test_run_that_ends_during_an_election_goes_on():
    faults = [{"at": "1s", "crash": "leader"}]
    result = run("raft", faults=faults, duration="1050ms", **SERVICE)
    assert result.passed and dict(result.checks)["eventual-leader"].facts()["since_us"] > 1_050_000


@pytest.mark.parametrize(
    ("protocol", "sections"),
    [
        ("raft", {"faults": [{"at": "1s", "twin": "n1", "talks_to": "n2"}]}),
        ("heartbeat", {"faults": [{"at": "1s", "partition": "halves"}]}),
        ("2pc", {"faults": [{"at": "1s", "pause": "n2"}]}),
        ("raft", {"faults": [{"at": "1s", "crash": ["n1", "n2", "n3"]}]}),
    ],
)
def test_guarantee_that_the_environment_rules_out_stays_left_out(protocol, sections):
    scenario = sb.load({"protocol": protocol, "checks": "auto", **SERVICE, **sections})
    assert not any(spec.has_unknown_bound for spec in scenario.checks)


@pytest.mark.parametrize(
    ("protocol", "sections", "check"),
    [
        ("gossip", {"parameters": {"mode": "push", "k": 6}}, "delivered-to-all"),
        (
            "gossip",
            {"faults": [{"at": "1s", "partition": {"from": "n3", "to": "n2"}}]},
            "delivered-to-all",
        ),
        ("heartbeat", {**LOSS, "faults": [PARTITION]}, "timely-detection"),
        ("heartbeat", {**LOSS, **SERVICE, "faults": [PARTITION]}, "timely-detection"),
        ("2pc", LOSS, "atomic-commit"),
        ("raft", LOSS, "replicated-log"),
        (
            "raft",
            {"faults": [{"at": "1s", "slow": "n1", "factor": 2}, {"at": "2s", "crash": "leader"}]},
            "eventual-leader",
        ),
    ],
)
def test_guarantee_that_is_not_owed_holds_if_it_is_seen(protocol, sections, check):
    result = run(protocol, **sections)
    assert dict(result.checks)[check] == "ok"
    assert check in unknown_bounds(result)
    assert "the time bound of" not in str(result)


@pytest.mark.parametrize("faults", [[PARTITION], [PARTITION, {"at": "9s", "crash": "n3"}]])
def test_false_suspicion_must_end_under_loss(faults):
    assert run(NeverForgives, faults=faults, **LOSS).verdict.rule == "trust-time"


def test_false_suspicion_that_is_young_when_the_run_is_to_end_must_end_too():
    checks = [{"timely-detection": {"bound": "unknown", "max_mistake": "80s"}}]
    sections = {"faults": [PARTITION, {**CRASH, "crash": "n3"}], "checks": checks}
    assert run("heartbeat", duration="20s", **sections).passed
    assert run(NeverForgives, duration="20s", **sections).verdict.rule == "trust-time"


@pytest.mark.parametrize("cls", [TrustsEveryone, SparesThirdNode])
def test_detector_that_misses_a_short_outage_does_not_pass_under_loss(cls):
    faults = [PARTITION, {"at": "12s", "for": "4s", "crash": "n3"}]
    assert run("heartbeat", faults=faults, **LOSS).passed
    assert run(cls, faults=faults, **LOSS).verdict == "unknown"


def test_false_suspicion_must_end_under_loss_even_if_the_timeout_is_tight():
    sections = {
        "link": {"loss": "2%", "latency": "1ms..400ms"},
        "parameters": {"timeout": "1500ms"},
    }
    sections["faults"] = [PARTITION, {"at": "9s", "crash": "n3"}]
    assert run("heartbeat", **sections).passed
    assert run(NeverForgives, **sections).verdict.rule == "trust-time"


def test_campaign_under_loss_needs_no_crash_that_lasts():
    data = {"protocol": "heartbeat", "checks": "auto", "faults": [{**CRASH, "for": "4s"}], **LOSS}
    assert sb.campaign(data, 2, workers=1).passed


def test_listed_timely_detection_still_gets_a_derived_bound_under_loss():
    data = {"protocol": "heartbeat", "checks": ["auto", "timely-detection"], "faults": [CRASH]}
    assert sb.load({**data, **LOSS}).checks[-1].parameters["bound_us"] > 0


def test_rumor_that_dies_out_is_explained_by_its_k():
    runs = (run("gossip", seed, nodes=9, parameters={"k": 1, "mode": "push"}) for seed in range(9))
    missed = next(result for result in runs if not result.passed)
    assert missed.verdict == "unknown" and "with `k: 1`, a rumor may die out" in missed.verdict.why


def test_catch_up_is_seen_under_a_leader_that_took_over_late():
    transfer = {"node": "leader", "invoke": "TransferLeadership"}
    workload = [
        {**transfer, "at": at, "with": {"to": to}} for at, to in (("3s", "n1"), ("4s", "n2"))
    ]
    result = run("raft", workload=workload, duration="8s")
    counts = {rule.id: count for rule, count in dict(result.checks)["replicated-log"].evaluated}
    assert counts["followers-catch-up"] >= 2 and "could not test" not in str(result)


def test_listed_bound_replaces_the_unknown_one():
    result = run("gossip", checks=["auto", {"delivered-to-all": {"bound": "1s"}}], **RING)
    assert result.verdict == "violated" and not unknown_bounds(result)


def test_triggered_fault_keeps_its_duration_where_drift_once_ruled_out_every_bound():
    faults = [{"at": "0s", "after": {"sends": "AppendEntries", "skip": 60}, "crash": "trigger"}]
    sections = {"clocks": {"n1": {"ppm": 50}}, "faults": faults}
    assert run("raft", duration="3s", **sections).passed
    assert "eventual-leader" in dict(run("raft", **sections).checks)


@pytest.mark.parametrize("protocol", ["heartbeat", "phi-accrual"])
def test_listed_check_does_not_excuse_a_run_that_is_too_short(protocol):
    sections = {"clocks": {"n1": {"offset": "10ms"}}, "faults": [CRASH], "duration": "6s"}
    checks = ["auto", {"always": {"that": knows_its_id}}]
    assert run(protocol, checks=checks, **sections).verdict == "unknown"


def knows_its_id(state):
    return all(process.me == node for node, process in state.items())
