"""The advice of ``tune``: keep the settings, change them, or fix the network."""

from array import array
from random import Random

import pytest

from splitbrain.protocols.values import MS, SECOND
from splitbrain.report.tuning import tuning_json, tuning_lines
from splitbrain.report.tuning_advice import advice, warnings
from splitbrain.sim.recordings.recording import LOST, MAX_PROBES, Recording, Segment
from splitbrain.sim.validation import FieldError
from splitbrain.tuning.parameters import parse_values
from splitbrain.tuning.recommendation import DAY, Goal, tune
from splitbrain.tuning.systems import SYSTEMS, Deployment, predict

QUIET = [500] * 150
VENDORS = [name for name, system in SYSTEMS.items() if system.defaults]


def recorded(rtts_us, interval_us=SECOND):
    sent = array("q", range(0, len(rtts_us) * interval_us, interval_us))
    return Recording((Segment(sent, array("q", rtts_us)),), interval_us)


def outages(probes, count=1):
    return QUIET + ([LOST] * probes + QUIET) * count + QUIET


def tuned(system, rtts_us, current="", interval_us=SECOND, **goal):
    values = parse_values([current], SYSTEMS[system].parameters) if current else {}
    return tune(Deployment(recorded(rtts_us, interval_us), current=values), system, Goal(**goal))


@pytest.mark.parametrize("system", VENDORS)
def test_quiet_recording_confirms_the_default(system):
    tuning = tuned(system, QUIET, interval_us=100 * MS, false_positives_per_day=100_000)
    assert (tuning.action, tuning.verdict) == ("keep", "confirmed")
    assert tuning.recommended.setting.default
    assert advice(tuning).startswith("KEEP")


def random_current(rng, system):
    if system == "etcd":
        tick = rng.choice([50, 100, 250, 500])
        return f"heartbeat-interval={tick},election-timeout={tick * rng.randint(5, 60)}"
    scaled = ((one, one.default * rng.choice([0.4, 1, 1, 3])) for one in SYSTEMS[system].parameters)
    return ",".join(
        f"{one.key}={one.format(min(one.high, max(one.low, round(value))))}"
        for one, value in scaled
    )


@pytest.mark.slow
@pytest.mark.parametrize("system", VENDORS)
def test_recording_without_losses_never_gives_more_aggressive_advice(system):
    """Only ``--detect-within`` may ask for it, and then only if the values in use are too slow."""
    rng, actions = Random(system), set()
    for _ in range(25):
        base_us, spike_us = rng.choice([300, 30 * MS, 200 * MS]), rng.choice([0, 0, 12 * SECOND])
        rtts = [base_us + rng.randrange(base_us) for _ in range(rng.randint(20, 90))]
        # Replies queue up behind a stall, and then arrive together.
        interval_us, at = rng.choice([100 * MS, SECOND, 3 * SECOND]), rng.randrange(len(rtts))
        rtts[at:] = [us + max(0, spike_us - n * interval_us) for n, us in enumerate(rtts[at:])]
        goal = {
            "false_positives_per_day": 10 ** rng.uniform(-1, 6),
            "detection_us": rng.choice([None, None, rng.randint(1, 60) * SECOND]),
            "pause_us": rng.choice([None, None, rng.randint(1, 30) * SECOND]),
        }
        current = rng.choice(["", random_current(rng, system)])
        tuning = tuned(system, rtts, current, interval_us, **goal)
        assert advice(tuning) == tuning_json(tuning)["advice"]
        actions.add(tuning.action)
        if (chosen := tuning.recommended) is None:
            continue
        (default,) = (one for one in tuning.candidates if one.setting.default)
        in_use = next((one for one in tuning.candidates if one.setting.current), default)
        assert chosen.pause_us >= (goal["pause_us"] or 0)
        assert chosen.detection_us <= (goal["detection_us"] or DAY)
        assert chosen is in_use or not chosen.objection
        if in_use.detection_us <= (goal["detection_us"] or DAY):
            assert chosen.timeout_us >= in_use.timeout_us
            assert chosen.detection_us >= min(default.detection_us, in_use.detection_us)
    assert {"keep", "change"} <= actions


@pytest.mark.parametrize(
    ("system", "rtts", "current", "goal", "expected"),
    [
        ("consul", QUIET, "12", {}, "suspicion_mult = 12"),
        ("consul", QUIET, "2", {}, "suspicion_mult = 2"),
        ("consul", QUIET, "12", {"detection_us": 8 * SECOND}, "= 6"),  # 1.5 s + 6 s
        ("consul", outages(7, 3), "", {}, "suspicion_mult = 8"),
        ("consul", outages(3, 3), "2", {}, "suspicion_mult = 4"),  # 3 would do, without a margin
        ("akka", QUIET, "", {"pause_us": 6 * SECOND}, "pause = 7s"),
        ("akka", QUIET, "", {"pause_us": 25 * SECOND}, "pause = 30s"),
        ("akka", outages(12, 3), "", {"detection_us": 20 * SECOND}, "pause = 15s"),
        ("akka", outages(5, 3), "threshold=12", {}, "threshold = 12"),
        ("etcd", QUIET, "", {}, "--election-timeout=1000"),
        ("etcd", [500, LOST, *QUIET], "", {}, "--election-timeout=1000"),  # too coarse to tell
        ("etcd", QUIET, "", {"pause_us": SECOND}, "--election-timeout=1500"),
        ("etcd", [150 * MS] * 50, "", {}, "interval=100 --election-timeout=1500"),
        ("etcd", [280 * MS] * 50, "", {}, "interval=280 --election-timeout=2800"),
        ("etcd", [280 * MS] * 50, "5600", {}, "interval=280 --election-timeout=5600"),
        ("kubernetes", QUIET, "", {"detection_us": 15 * SECOND}, "failureThreshold: 3"),
        ("kubernetes", outages(9, 3), "1,periodSeconds=5,timeoutSeconds=4", {}, "outSeconds: 4"),
        ("kubernetes", [700 * MS] * 90, "timeoutSeconds=2", {}, "timeoutSeconds: 2"),
        ("detectors", QUIET, "", {}, "timeout: 3.5s"),
        ("fixed", QUIET, "20s", {}, "timeout: 20s"),
    ],
)
def test_recommendation_is_the_smallest_change_that_meets_the_goal(
    system, rtts, current, goal, expected
):
    assert expected in tuned(system, rtts, current, **goal).recommended.setting.config


@pytest.mark.parametrize(
    ("system", "rtts", "goal", "action", "reason"),
    [
        ("etcd", outages(35), {}, "fix-network", "global clusters"),
        ("etcd", outages(18), {}, "fix-network", "3 times as slow"),
        ("cassandra", outages(33), {}, "fix-network", "above 12"),
        ("consul", outages(7, 3), {"detection_us": 6 * SECOND}, "fix-network", "--detect-within"),
        ("etcd", [6 * SECOND] * 50, {}, "fix-network", "round trip"),
        ("cassandra", QUIET, {"detection_us": SECOND}, "relax-goal", "--detect-within"),
        ("cassandra", QUIET, {"pause_us": 40 * SECOND}, "relax-goal", "shorten the pauses"),
        ("etcd", QUIET, {"detection_us": SECOND}, "record-again", "too far apart"),
    ],
)
def test_no_setting_is_offered_if_none_is_acceptable(system, rtts, goal, action, reason):
    tuning = tuned(system, rtts, **goal)
    assert (tuning.action, tuning.verdict, tuning.recommended) == (action, "unmet", None)
    assert reason in advice(tuning)
    assert not any(line.startswith("In ") for line in tuning_lines(tuning))


def test_current_value_outside_the_guidance_is_kept_with_an_objection():
    tuning = tuned("cassandra", QUIET, "15")
    assert tuning.action == "keep"
    assert "above 12" in next(warnings(tuning))


def test_rate_that_may_be_chance_keeps_the_default_and_is_reported():
    tuning = tuned("consul", outages(7), false_positives_per_day=100)  # 189 a day, from 4.8
    assert (tuning.action, tuning.verdict) == ("keep", "inconclusive")
    assert "may be chance" in next(warnings(tuning))


def test_faster_advice_asks_for_the_longest_pause():
    goal = {"detection_us": 10 * SECOND}
    assert "--max-pause" in next(warnings(tuned("kubernetes", QUIET, **goal)))
    assert "--max-pause" not in next(warnings(tuned("kubernetes", QUIET, pause_us=1, **goal)))


@pytest.mark.parametrize("shift", [0, 1, 7])
@pytest.mark.parametrize(
    ("system", "interval_us", "lost", "expected"),
    [
        ("kubernetes", SECOND, 24, 0.4),  # three probes span 21 pings, which fit in 4 ways
        ("consul", 100 * MS, 43, 0.3),  # five probes span 41 pings
        ("akka", 100 * MS, 37, 0.7),  # four lost heartbeats span 31 pings
    ],
)
def test_count_does_not_depend_on_the_phase_of_an_outage(
    system, interval_us, lost, expected, shift
):
    recording = recorded(QUIET * 2 + [500] * shift + outages(lost), interval_us)
    assert predict(Deployment(recording), system, {}).expected_count == pytest.approx(expected)


def test_longest_outages_are_listed_with_their_times():
    tuning = tuned("consul", [*QUIET, *[LOST] * 3, *QUIET, *[LOST] * 9, *QUIET])
    found = [(one["start_us"], one["duration_us"]) for one in tuning_json(tuning)["outages"]]
    assert found == [(303 * SECOND, 9 * SECOND), (150 * SECOND, 3 * SECOND)]
    assert any(line.endswith("0:05:03") for line in tuning_lines(tuning))
    tuning.recording.segments[0].clock_offset_us = 365 * DAY
    dated = tune(Deployment(tuning.recording), "consul", Goal())
    assert any(line.endswith("1971-01-01 00:05:03") for line in tuning_lines(dated))


@pytest.mark.parametrize(
    ("interval_us", "per_day", "warning"),
    [(100 * MS, 0.2, 0), (SECOND, 0.01, 0), (SECOND, 0.2, 1)],  # 1 is the advice of ping -i 0.1
)
def test_advised_recording_fits_the_limits(interval_us, per_day, warning):
    tuning = tuned("etcd", QUIET, interval_us=interval_us, false_positives_per_day=per_day)
    days = float(list(warnings(tuning))[warning].split("at most ")[1].split()[0])
    limit_us = min(60 * DAY, MAX_PROBES * (100 * MS if warning else interval_us))
    assert 0.9 * limit_us < days * DAY <= limit_us


def test_etcd_values_that_etcd_refuses_are_refused():
    with pytest.raises(FieldError, match="5 heartbeat intervals"):
        tuned("etcd", QUIET, "heartbeat-interval=300")


@pytest.mark.parametrize("system", VENDORS)
def test_printed_configuration_is_read_back_as_current(system):
    for one in tuned(system, QUIET[:40]).candidates[::5]:
        assert tuned(system, QUIET[:40], one.setting.config).baseline.setting.config == (
            one.setting.config
        )


def test_calm_last_third_does_not_confirm_a_rate_above_the_goal():
    tuning = tuned("consul", [*outages(7, 30)[:4500], *QUIET * 15], false_positives_per_day=300)
    assert tuning.recommended.held_out.high < 300 < tuning.recommended.training.low
    assert (tuning.action, tuning.verdict) == ("keep", "inconclusive")


@pytest.mark.parametrize("system", ["cassandra", "kubernetes"])
def test_time_in_which_the_recorder_was_suspended_is_no_evidence(system):
    recording = recorded(outages(40, 3))
    sent = recording.segments[0].sent_us
    sent[-50:] = array("q", (us + 20 * DAY for us in sent[-50:]))
    tuning = tune(Deployment(recording), system, Goal())
    assert tuning.shortcomings == ("false-positives",)
    assert "too short" in " ".join([advice(tuning), *warnings(tuning)])


def test_time_in_which_the_link_was_down_confirms_nothing():
    goal = {"false_positives_per_day": 700}  # takes 455 s of the last 600
    assert tuned("consul", QUIET * 12, **goal).verdict == "confirmed"
    tuning = tuned("consul", [500] * 1190 + [LOST] * 290 + [500] * 320, **goal)
    assert (tuning.action, tuning.verdict) == ("keep", "inconclusive")
    assert any("not a longer timeout" in text for text in warnings(tuning))


def test_outages_that_are_cut_off_by_the_end_of_a_run_confirm_nothing():
    def verdict_and_warnings(rtts):
        (whole,) = recorded(rtts).segments
        runs = (slice(at, at + 25) for at in range(0, len(rtts), 25))
        recording = Recording(
            tuple(Segment(whole.sent_us[r], whole.rtt_us[r]) for r in runs), SECOND
        )
        tuning = tune(Deployment(recording), "consul-wan", Goal(700))
        return tuning.verdict, "one long run" in str(list(warnings(tuning)))

    assert verdict_and_warnings(QUIET * 12) == ("confirmed", False)
    assert verdict_and_warnings(([500] * 50 + [LOST] * 40) * 20) == ("inconclusive", True)


def test_faster_advice_keeps_a_probe_timeout_that_was_raised():
    current = "failureThreshold=10,timeoutSeconds=5"
    tuning = tuned("kubernetes", QUIET, current, detection_us=27 * SECOND)
    assert "timeoutSeconds: 5" in tuning.recommended.setting.config


def test_faster_advice_reports_false_positives_in_the_last_third():
    goal = {"detection_us": 4 * SECOND, "false_positives_per_day": 100}
    tuning = tuned("consul", [*QUIET * 3, *[LOST] * 3, 500], **goal)
    assert tuning.action == "change"
    assert any("is above the goal" in text for text in warnings(tuning))


@pytest.mark.parametrize(
    ("lost", "timeout", "expected"),
    [
        (5, 1000, 0),  # TCP retransmits after 0.2, 0.6, 1.4 and 3 s, so this silence is 0.7 s
        (8, 1000, 0.6),  # 1.5 s, and the timeouts are 0.9 to 1.9 s
        (13, 1000, 0.6),
        (16, 1000, 1),
        (40, 5000, 0.04),  # etcd reconnects after 5 s
        (65, 5000, 0.64),  # and the SYNs at 5 and 6 s are lost
    ],
)
def test_etcd_outage_lasts_until_tcp_retransmits(lost, timeout, expected):
    deployment = Deployment(recorded(outages(lost), 100 * MS))
    outcome = predict(deployment, "etcd", {"election-timeout": timeout})
    assert outcome.expected_count == pytest.approx(expected, abs=0.01)


def test_etcd_delay_without_loss_is_not_prolonged():
    delayed = [2 * (800 - 100 * n) * MS for n in range(8)]  # all arrive after a silence of 0.9 s
    deployment = Deployment(recorded(QUIET + delayed + QUIET, 100 * MS))
    assert predict(deployment, "etcd", {}).expected_count == 0


@pytest.mark.parametrize(("members", "expected"), [(2, [0, 9 / 16, 10 / 16, 1]), (3, [0, 0, 0, 1])])
def test_memberlist_probes_slow_down_without_a_third_member(members, expected):
    """The suspicion ends at 5 s. Of two members, each probes at 0, at 1 or 2, and at 3 to 5 s."""
    deployments = (Deployment(recorded(outages(lost)), members) for lost in (2, 3, 4, 5))
    assert [predict(one, "consul", {}).expected_count for one in deployments] == expected


@pytest.mark.parametrize("system", ["cassandra", "etcd", "kubernetes"])
def test_hourly_probes_ask_for_a_new_recording_without_a_replay(system):
    replayed = []
    deployment = Deployment(recorded([20 * MS] * 12, interval_us=3600 * SECOND))
    tuning = tune(deployment, system, Goal(), replayed.append)
    assert (tuning.action, tuning.verdict, replayed) == ("record-again", "unmet", [])
    assert advice(tuning).startswith("RECORD AGAIN: the probes are too far apart to test any")
    assert all(one["false_positives"] is None for one in tuning_json(tuning)["settings"])


def test_coarse_recording_still_shows_long_outages_and_a_short_pause():
    rtts = ([500] * 8 + [LOST] * 3) * 4 + [500]
    assert tuned("consul", rtts, interval_us=60 * SECOND).action == "fix-network"
    paused = tuned("consul", [500] * 10, interval_us=60 * SECOND, pause_us=6 * SECOND)
    assert paused.action == "change"


@pytest.mark.parametrize("current", ["", "timeout=1.5s", "timeout=30s"])
def test_advice_says_in_the_goals_unit_that_the_recording_cannot_confirm_it(current):
    rtts_us = outages(2, count=4)
    monthly = tuned("fixed", rtts_us, current, false_positives_per_day=1 / 30, period="month")
    # No event in a time t bounds the rate by 3.689 / t. A third of these 908 s is held out.
    assert monthly.confirmable_per_day == pytest.approx(3.689 * 86_400 * 3 / 908, rel=0.002)
    assert "too short to confirm the goal of 1 per month, and so is any" in advice(monthly)
    assert "It can confirm about 31,591 per month" in advice(monthly)
    assert "per day" not in " ".join([advice(monthly), *warnings(monthly)])
    daily = tuned("fixed", rtts_us, current, false_positives_per_day=1)
    assert "too short to confirm the goal of 1 per day. It can" in advice(daily)
    within_reach = tuned("fixed", rtts_us, current, false_positives_per_day=1100)
    assert within_reach.recommended and "too short" not in advice(within_reach)
