"""Each exemption of the checks for rumors, commit and detectors covers only what its reason does.

A near miss is a wrong protocol that meets an exemption's condition without its reason. Beside each
is a correct protocol that needs the exemption.
"""

import pytest

import splitbrain as sb
from splitbrain.protocols.dissemination.rumor import RumorMongering
from splitbrain.report.run_summary import report
from splitbrain.search.campaign.tally import Tally, evidence_fields

NEAR_MISSES = "tests.scenarios.checks.near_misses"


def only_check(run):
    ((_, result),) = [(name, result) for name, result in run.checks if name != "recovers"]
    return result


def verbose_report(run):
    return " ".join(" ".join(report(run, "runs/unsaved")).split())


def summary_of(scenario, seeds):
    runs = (sb.run(scenario, seed=seed, trace=False) for seed in seeds)
    return Tally({"seed": run.seed, **evidence_fields(run)} for run in runs).to_json()


# -- delivered-to-all -------------------------------------------------------------------------


def publish_news(protocol, faults=(), duration="20s", earlier=("first",)):
    """Publish the rumor "news" at n2 after 3 s. It is due everywhere 6 s after the faults."""
    calls = [("0s", "n1", rumor) for rumor in earlier] + [("3s", "n2", "news")]
    scenario = {
        "protocol": f"{NEAR_MISSES}:{protocol}",
        "nodes": 3,
        "workload": [
            {"at": at, "node": node, "invoke": "Publish", "with": {"rumor": rumor}}
            for at, node, rumor in calls
        ],
        "faults": list(faults),
        "checks": [{"delivered-to-all": {"bound": "6s"}}],
        "duration": duration,
    }
    if protocol != "NumbersRumors":
        scenario["parameters"] = {"mode": "push", "k": None, "period": "200ms"}
    return sb.run(scenario, seed=1)


@pytest.mark.parametrize("earlier", [("first",), ()], ids=["second rumor", "only rumor"])
def test_rumor_that_was_acknowledged_and_discarded_is_a_violation(earlier):
    verdict = publish_news("DiscardsNews", earlier=earlier).verdict
    assert verdict == "violated"
    assert "n2 acknowledged the rumor 'news' at 3s, but no node ever learned it" in verdict.why
    assert verdict.counterexample.time_us == 9 * sb.SECOND


@pytest.mark.parametrize(
    "crash",
    [
        pytest.param({"at": "1s", "for": "1s", "crash": "n2"}, id="before the call"),
        pytest.param({"at": "10s", "for": "1s", "crash": "n2"}, id="after a whole bound"),
        pytest.param({"at": "3500ms", "for": "1s", "crash": "n3"}, id="of another node"),
    ],
)
def test_crash_that_left_the_source_time_does_not_excuse_a_discarded_rumor(crash):
    assert publish_news("DiscardsNews", [crash]).verdict == "violated"


class KeepsNews(RumorMongering):
    """The node n2 learns rumors, but tells nobody."""

    def contact_partners(self, ctx, count):
        if self.me != "n2":
            super().contact_partners(ctx, count)


@pytest.mark.parametrize(("at", "verdict"), [("4s", "ok"), ("10s", "violated")])
def test_may_lose_excuses_a_rumor_only_if_its_source_crashes_within_the_bound(at, verdict):
    scenario = {
        "protocol": KeepsNews,
        "parameters": {"mode": "push", "k": None, "period": "200ms"},
        "nodes": 3,
        "workload": [
            {"at": "0s", "node": "n1", "invoke": "Publish", "with": {"rumor": "first"}},
            {"at": "3s", "node": "n2", "invoke": "Publish", "with": {"rumor": "news"}},
        ],
        "faults": [{"at": at, "for": "1s", "crash": "n2"}],
        "checks": [{"delivered-to-all": {"bound": "6s", "may_lose": "source-down"}}],
        "duration": "20s",
    }
    assert sb.run(scenario, seed=1, trace=False).verdict == verdict
    alone = sb.run({**scenario, "workload": scenario["workload"][1:]}, seed=1, trace=False)
    assert ("with `may_lose: source-down` no delivery" in alone.verdict.why) == (verdict == "ok")


def test_discarded_rumor_is_inconclusive_until_its_deadline():
    assert publish_news("DiscardsNews", duration="8s").verdict == "unknown"


def test_source_that_crashes_before_it_can_spread_a_rumor_is_excused():
    crash = {"at": "3500ms", "for": "1s", "crash": "n2"}
    assert publish_news("QueuesRumors", [crash]).verdict == "ok"
    alone = publish_news("QueuesRumors", [crash], earlier=()).verdict
    assert alone == "unknown"


def test_source_that_is_paused_until_it_crashes_is_excused():
    faults = [{"at": "3500ms", "until": "12s", "pause": "n2"}, {"at": "11s", "crash": "n2"}]
    assert publish_news("QueuesRumors", faults).verdict == "ok"


CUT_OFF = {"at": "2900ms", "for": "1s", "partition": {"isolate": "n2"}}
DIES = {"at": "3500ms", "crash": "n2"}


def test_rumor_that_dies_with_its_source_is_not_owed():
    assert publish_news("TagsRumors", [CUT_OFF, DIES]).verdict == "ok"


def test_run_in_which_no_rumor_is_owed_is_inconclusive():
    verdict = publish_news("TagsRumors", [CUT_OFF, DIES], earlier=()).verdict
    assert verdict == "unknown"
    assert "no node that stays up has learned a rumor" in verdict.why


def test_rumor_is_still_open_if_its_source_returns_after_the_run():
    assert publish_news("TagsRumors", [CUT_OFF, DIES | {"until": "30s"}]).verdict == "unknown"


@pytest.mark.parametrize(
    "faults",
    [
        pytest.param([DIES | {"for": "1s"}], id="source restarts"),
        pytest.param([DIES | {"at": "9500ms"}], id="source dies after a calm bound"),
    ],
)
def test_source_that_could_have_spread_its_rumor_owes_it(faults):
    assert publish_news("HoardsNews", faults).verdict == "violated"


def test_source_that_dies_just_before_a_calm_bound_ends_is_excused():
    assert publish_news("HoardsNews", [DIES | {"at": "8900ms"}]).verdict == "ok"


def test_rumor_that_one_survivor_has_learned_is_owed_to_all():
    assert publish_news("TellsOnlyN1", [DIES]).verdict == "violated"


@pytest.mark.parametrize("protocol", ["RefusesNews", "NumbersRumors", "TagsRumors", "QueuesRumors"])
def test_rumor_that_is_refused_renamed_or_queued_is_no_violation(protocol):
    assert publish_news(protocol).verdict == "ok"


# -- atomic-commit ----------------------------------------------------------------------------


def transact(protocol, faults=(), second=None, **more):
    """Let n1 coordinate a write to n2 at 1 s, and another transaction at 3 s."""
    return {
        "protocol": protocol if protocol == "2pc" else f"{NEAR_MISSES}:{protocol}",
        "nodes": 3,
        "link": "5ms",
        "workload": [
            {"at": "1s", "node": "n1", "invoke": "Transact", "with": {"write": {"n2/k": 1}}},
            {"at": "3s", "node": "n1", "invoke": "Transact"}
            | {"with": second or {"write": {"n2/k": 2}}},
        ],
        "faults": list(faults),
        "checks": [{"atomic-commit": {"bound": "3s"}}],
        "duration": "10s",
        **more,
    }


LOST_PREPARE = {"at": "2900ms", "for": "2s", "partition": {"isolate": "n2"}}


@pytest.mark.parametrize(
    "restart",
    [
        pytest.param({"at": "2s", "for": "100ms", "crash": "n1"}, id="earlier"),
        pytest.param({"at": "3s", "restart": "n1"}, id="in the same microsecond"),
    ],
)
def test_restart_before_a_transaction_does_not_excuse_its_coordinator(restart):
    run = sb.run(transact("AwaitsVotesForEver", [restart, LOST_PREPARE]), seed=1)
    assert (only_check(run).verdict, only_check(run).rule) == ("violated", "AC5")
    assert only_check(sb.run(transact("2pc", [restart, LOST_PREPARE]), seed=1)) == "ok"


def test_coordinator_may_forget_a_transaction_in_a_crash_after_it_began():
    restarts = [{"at": at, "for": "10ms", "crash": "n1"} for at in ("2s", "3010ms")]
    result = only_check(sb.run(transact("2pc", [*restarts, LOST_PREPARE]), seed=1))
    assert result == "ok" and result.facts()["open"] == 1


def test_report_says_that_ac4_excused_an_abort():
    run = sb.run(transact("AbortsAtOnce"), seed=1)
    assert only_check(run).facts()["excused_aborts"] == 1
    assert "AC4 excused 1 abort without a no vote" in verbose_report(run)


def test_ac4_excuses_an_abort_after_a_late_vote_but_none_after_all_votes():
    with pytest.warns(UserWarning, match="vote_timeout"):
        late = only_check(sb.run(transact("2pc", parameters={"vote_timeout": "7ms"}), seed=1))
    assert late == "ok" and late.facts()["excused_aborts"] == 2
    assert only_check(sb.run(transact("AbortsUnanimous"), seed=1)).rule == "AC4"


def test_abort_after_a_no_vote_needs_no_excuse():
    result = only_check(sb.run(transact("2pc", second={"add": {"n2/k": -5}}), seed=1))
    assert result.facts()["aborted"] == 1 and "excused_aborts" not in result.facts()


BYSTANDER_PAUSE = {"at": "100ms", "for": "1ms", "pause": "n3"}


@pytest.mark.parametrize(
    "fault",
    [
        BYSTANDER_PAUSE,
        {"at": "500ms", "crash": "n3"},
        {"at": "500ms", "for": "100ms", "crash": "n2"},
        {"at": "2s", "for": "5s", "crash": "n1"},
        {"at": "2s", "link": "all", "loss": "50%"},
    ],
)
def test_fault_that_misses_a_transaction_does_not_excuse_its_abort(fault):
    assert only_check(sb.run(transact("AbortsUnanimous", [fault]), seed=1)).rule == "AC4"
    assert only_check(sb.run(transact("2pc", [fault]), seed=1)).counts["AC4"] > 0


@pytest.mark.parametrize(
    "fault", [{"pause": "n3"}, {"slow": "n3", "factor": 2}, {"clock_drift": "n3", "ppm": 100}]
)
def test_only_a_node_that_takes_part_excuses_an_abort(fault):
    faults = [{"at": "500ms", "for": "4s", "optional": True, **fault}]
    assert only_check(sb.run(transact("AbortsUnanimous", faults), seed=1)).rule == "AC4"
    assert only_check(sb.run(transact("2pc", faults), seed=1)).counts["AC4"] > 0


def test_paused_acceptors_take_part_although_they_are_no_participants():
    pause = {"at": "500ms", "for": "4s", "pause": ["n3", "n4", "n5"]}
    run = sb.run(transact("2pc", [pause], nodes=5) | {"protocol": "paxos-commit"}, seed=1)
    assert only_check(run) != "violated" and not only_check(run).counts.get("AC4")


SLOW_LINKS = {"at": "500ms", "for": "4s", "link": "all", "delay": "1ms"}


@pytest.mark.parametrize("protocol", ["AbortsUnanimous", "2pc"])
def test_report_says_that_faults_touched_every_transaction(protocol):
    text = verbose_report(sb.run(transact(protocol, [SLOW_LINKS]), seed=1))
    assert "not checked: AC4" in text and "that no fault or loss touches" in text


@pytest.mark.parametrize("faults", [[SLOW_LINKS], []], ids=["faults", "no faults"])
def test_campaign_says_if_no_seed_tested_ac4(faults):
    summary = summary_of(transact("2pc", faults), seeds=[1, 2])
    assert any("no run tested AC4" in note for note in summary.get("notes", ())) == bool(faults)


@pytest.mark.moderate
def test_first_twenty_seeds_of_fuzz_2pc_test_ac4():
    summary = summary_of("fuzz-2pc", seeds=range(1, 21))
    assert summary["verdict"] == "ok" and summary["evaluated"]["atomic-commit"]["AC4"] > 0


def test_read_only_participant_that_emits_no_vote_owes_no_decision():
    result = only_check(sb.run(transact("ReadersLeave", second={"read": ["n2/k"]}), seed=1))
    assert result == "ok" and result.facts()["committed"] == 2


# -- timely-detection -------------------------------------------------------------------------


def crash_n2_during(fault, protocol, **more):
    """Keep n2 down from 4 s to 14 s, with another fault in force all that time."""
    scenario = {
        "protocol": protocol if protocol.islower() else f"{NEAR_MISSES}:{protocol}",
        "nodes": 4,
        "faults": [{"at": "4s", "until": "14s", "crash": "n2"}, {"at": "2s", "for": "13s"} | fault],
        "checks": [{"timely-detection": {"bound": "6s"}}],
        "duration": "24s",
        **more,
    }
    return only_check(sb.run(scenario, seed=1))


FAULTS_OF_N4 = {
    "drift": {"clock_drift": "n4", "ppm": -800_000},
    "slowdown": {"slow": "n4", "factor": 3000},
    "isolation": {"partition": {"isolate": "n4"}},
    "one-way partition": {"partition": {"from": "n4", "to": "n1"}},
    "loss": {"link": "n4", "loss": "100%"},
    "hold": {"hold": {"from": "n1", "to": "n4"}, "both": False},
}


@pytest.mark.parametrize("fault", FAULTS_OF_N4)
@pytest.mark.parametrize(
    ("wrong", "correct"), [("TrustsEveryone", "heartbeat"), ("NeverTimesOut", "ping-ack")]
)
def test_fault_of_one_node_excuses_only_its_own_pairs(fault, wrong, correct):
    assert crash_n2_during(FAULTS_OF_N4[fault], wrong).rule == "detection-time"
    result = crash_n2_during(FAULTS_OF_N4[fault], correct)
    assert result == "ok" and result.counts["detection-time"] > 0


def test_fault_of_the_target_excuses_every_monitor():
    result = crash_n2_during({"partition": {"isolate": "n2"}}, "TrustsEveryone")
    assert result == "ok" and result.counts["detection-time"] == 0


@pytest.mark.parametrize(
    ("protocol", "settings"),
    [
        pytest.param("heartbeat", {"topology": {"ring": {}, "mode": "hops"}}, id="routed"),
        pytest.param("heartbeat", {"service": "1ms"}, id="shared backlog"),
        pytest.param("gossip-heartbeat", {}, id="gossip"),
        pytest.param("MayRelay", {}, id="further messages"),
    ],
)
def test_fault_excuses_every_pair_if_others_may_depend_on_its_node(protocol, settings):
    result = crash_n2_during(FAULTS_OF_N4["isolation"], protocol, **settings)
    assert result != "violated" and result.counts["detection-time"] == 0
