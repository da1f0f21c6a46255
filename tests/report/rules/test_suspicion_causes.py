"""The rules that explain a false suspicion, and the cases in which they must stay silent."""

import pytest

from splitbrain.report.diagnosis import suspicions
from splitbrain.sim.check.detectors import STRONG_ACCURACY
from tests.report.rules.scripts import (
    Ping,
    Pong,
    Send,
    SetTimer,
    Suspect,
    Timeout,
    Trust,
    at,
    causes,
    fault,
    notes,
    on,
    play,
)

pytestmark = pytest.mark.moderate

# n1 suspects n2 100 ms after the last `Ping()` from anyone, and ignores other messages.
EXPIRY = Timeout("n2")
MONITOR = [on("n1", Ping(), SetTimer(EXPIRY, 100)), on("n1", EXPIRY, Suspect("n2"))]
POLL = at(200, "n1", Suspect("n2"))
SILENCE = "Cause: n1 had heard nothing from n2 for 100ms, and its timeout was 100ms"
NOT_SENT = "; n2 sent it nothing more before the suspicion"
FROM_N2 = {"from": "n2", "to": "n1"}


def beat(ms, src="n2", dst="n1", message=None):
    """Send a message, by default a heartbeat, that arrives at a time."""
    return at(ms - 1, src, Send(dst, message or Ping()))


def explain(*steps, ms=None, **scenario):
    """Explain n1's first suspicion of n2, at its own time unless ``ms`` is a later one."""
    run = play(*steps, **scenario)
    at_us, _, _, event = next(one for one in run.observations if one[2] == Suspect("n2"))
    return causes(run, STRONG_ACCURACY, ms or at_us / 1000, "n1", "n2", event_ids=(event,))


@pytest.mark.parametrize(
    ("later", "gap_ms"), [([], 900), ([beat(300)], 200), ([beat(300, dst="n3")], 900)]
)
def test_gap_lasts_until_the_next_heartbeat_or_the_end(later, gap_ms):
    (cause,) = explain(*MONITOR, beat(50), beat(100), *later)
    assert (notes([cause]), cause.gap_us) == ([SILENCE + NOT_SENT], gap_ms * 1000)


@pytest.mark.parametrize(
    ("faults", "stall"),
    [
        ([fault("crash", "n2", 120)], ", and n2 was down from 0.120s"),
        (
            [
                fault("crash", "n2", 10, 20),
                fault("crash", "n2", 120, 150),
                fault("crash", "n3", 125, 130),
                fault("crash", "n2", 160, 170),
            ],
            ", and n2 was down from 0.120s to 0.150s",
        ),
        ([fault("pause", "n2", 5), fault("crash", "n2", 10, 20)], ""),
        ([fault("pause", "n2", 120, 200)], ", and n2 was paused from 0.120s"),
        ([fault("pause", "n2", 120, 199.999)], ""),
        ([fault("slow", "n2", 120, factor=2)], ", and n2 was slowed down"),
        ([fault("slow", "n3", 120, factor=2), fault("pause", "n3", 120)], ""),
    ],
)
def test_silence_is_put_down_to_a_crash_in_the_gap_or_a_stall_that_lasts(faults, stall):
    assert notes(explain(*MONITOR, beat(100), faults=faults)) == [SILENCE + NOT_SENT + stall]


def test_worked_case_is_what_the_explanation_says():
    (cause,) = explain(*MONITOR, beat(100), faults=[fault("pause", "n2", 120)])
    assert cause.text in " ".join(suspicions.__doc__.split())


def test_dropped_heartbeats_are_counted_and_the_monitors_stall_is_beside_the_point():
    faults = [fault("link", FROM_N2, 110, 190, loss="100%"), fault("slow", "n1", 150, factor=2)]
    beats = [beat(ms) for ms in (100, 121, 141, 200.5)]
    (cause,) = explain(*MONITOR, *beats, faults=faults)
    assert cause.text.endswith(
        "; the next message, Ping from n2, was dropped at 0.120s (loss),"
        " like 1 later one before the suspicion"
    )


@pytest.mark.parametrize(
    ("faults", "stall"),
    [([], ""), ([fault("slow", "n1", 150, factor=2)], ", and n1 was slowed down")],
)
def test_heartbeat_that_arrives_in_the_microsecond_of_the_timeout_is_late(faults, stall):
    (cause,) = explain(*MONITOR, beat(100), beat(200), faults=faults)
    assert cause.text.endswith(
        f"; the next message, Ping from n2, was sent at 0.199s and not yet handled{stall}"
    )


def test_heartbeat_that_is_sent_just_after_the_timeout_was_not_in_transit():
    too_late = [at(150, "n2", SetTimer(Timeout(), 50)), on("n2", Timeout(), Send("n1", Ping()))]
    assert notes(explain(*MONITOR, beat(100), *too_late)) == [SILENCE + NOT_SENT]


def test_heartbeat_that_did_not_renew_the_timer_is_named():
    (cause,) = explain(*MONITOR, beat(100), beat(150, message=Ping("stale")), beat(160, dst="n3"))
    assert cause.gap_us == 100_000
    assert cause.text == (
        "n1 had accepted no heartbeat from n2 for 100ms, and its timeout was 100ms;"
        " the last message, Ping from n2, arrived at 0.150s and did not renew the timer"
    )


def test_order_of_sending_explains_nothing_if_the_last_heartbeat_was_overtaken():
    delay = fault("message", FROM_N2, 0, does="delay", by="50ms")
    beats = [beat(50), beat(60, message=Ping("stale"))]
    assert notes(explain(*MONITOR, *beats, faults=[delay])) == [SILENCE]


@pytest.mark.parametrize(
    ("later", "faults", "count"),
    [
        ([at(300, "n1", Trust("n2"))], [], 0),
        ([at(300, "n1", Trust("n3"), Suspect("n2"))], [], 1),
        ([at(300, "n3", Trust("n2"))], [], 1),
        ([beat(300), on("n1", Ping(), Trust("n2"))], [], 1),
        ([at(300, "n1", Trust("n2"))], [fault("crash", "n1", 250, 300)], 1),
    ],
    ids=["trust", "another peer", "another monitor", "on a heartbeat", "at a restart"],
)
def test_direct_link_explains_nothing_if_trust_returns_without_a_heartbeat(later, faults, count):
    assert len(explain(*MONITOR, beat(100), *later, faults=faults)) == count


@pytest.mark.parametrize("src", ["n2", "n3"])
@pytest.mark.parametrize(("next_ms", "count"), [(199, 0), (200, 1)])
def test_gap_is_no_cause_if_it_was_shorter_than_a_timeout_that_ran_fast(src, next_ms, count):
    drift = fault("clock_drift", "n1", 0, ppm=1_000_000)
    assert len(explain(*MONITOR, beat(100, src), beat(next_ms, src), faults=[drift])) == count


def test_suspicion_on_a_message_has_no_gap():
    assert not explain(beat(100), beat(200, "n3", message=Pong()), on("n1", Pong(), Suspect("n2")))


@pytest.mark.parametrize(
    ("steps", "timeout_us"),
    [
        ([at(0, "n1", SetTimer(EXPIRY, 100), SetTimer(Timeout(), 5)), MONITOR[1]], 100_000),
        ([at(50, "n1", SetTimer(EXPIRY, 100)), MONITOR[1]], None),
        ([POLL], None),
    ],
    ids=["set at the start", "set by a timer", "not about the peer"],
)
def test_timeout_is_known_only_from_a_timer_for_the_peer_that_a_message_or_the_start_set(
    steps, timeout_us
):
    (cause,) = explain(*steps, beat(10, "n1", "n2"))
    assert (cause.timeout_us, cause.gap_us) == (timeout_us, 1_000_000)


@pytest.mark.parametrize(
    ("others", "faults", "is_explained"),
    [
        ([], [], True),
        ([beat(150, "n3")], [], True),
        ([beat(120, dst="n3")], [], True),
        ([beat(120, dst="n3"), beat(150, "n3")], [], False),
        ([beat(120, dst="n3"), at(150, "n1")], [], True),
        ([beat(120, dst="n3"), beat(150, "n3")], [fault("crash", "n3", 110, 130)], True),
        ([beat(90, dst="n3"), beat(150, "n3")], [], True),
        ([beat(120, "n1", "n2", Pong())], [], False),
        ([], [fault("clock_step", "n1", 150, by="1ms")], False),
    ],
    ids=[
        "alone",
        "third node writes",
        "peer writes to it",
        "may be relayed",
        "own timer",
        "third node got nothing",
        "older news",
        "probes",
        "clock",
    ],
)
def test_polling_monitor_has_a_gap_only_if_no_later_news_can_have_come(
    others, faults, is_explained
):
    expected = [f"Cause: n1 had heard nothing from n2 for 100ms{NOT_SENT}"] if is_explained else []
    assert notes(explain(POLL, beat(100), *others, faults=faults)) == expected


def test_copy_of_the_last_heartbeat_is_no_later_news():
    broadcast = at(99, "n2", Send("n1", Ping()), Send("n3", Ping()))
    assert explain(POLL, broadcast, beat(150, "n3"))


def test_polling_monitor_that_never_heard_its_peer_may_have_had_news_since_its_start():
    steps = [POLL, beat(10, "n1", "n2"), beat(150, "n3")]
    assert explain(*steps)
    assert not explain(*steps, at(0, "n2", Send("n3", Ping())))


@pytest.mark.parametrize(("src", "dst"), [("n1", "n2"), ("n2", "n1")])
@pytest.mark.parametrize(("heartbeats", "count"), [(19, 0), (20, 1)])
def test_only_the_last_twenty_messages_each_way_must_be_heartbeats(src, dst, heartbeats, count):
    beats = [beat(20 + number, src, dst) for number in range(heartbeats)]
    assert len(explain(POLL, beat(10, src, dst, Pong()), *beats)) == count


def test_relayed_gap_lasts_from_the_last_news_to_the_next():
    (cause,) = explain(*MONITOR, beat(20), beat(100, "n3"), beat(400, "n3"))
    assert cause.gap_us == 300_000
    assert cause.text == (
        "n1 had accepted no news of n2 for 100ms (the last came from n3), and its timeout was 100ms"
    )


@pytest.mark.parametrize(
    ("others", "faults", "reason"),
    [
        (
            [],
            [fault("pause", "n2", 50), fault("slow", "n1", 150, factor=2)],
            "; n2 was paused from 0.050s",
        ),
        ([], [fault("slow", "n1", 150, factor=2)], "; n1 was slowed down"),
        ([], [fault("crash", "n2", 50, 100)], ""),
        (
            [beat(150, message=Ping("stale"))],
            [fault("pause", "n2", 160)],
            "; the last message, Ping from n2, arrived at 0.150s and did not renew the timer",
        ),
    ],
)
def test_relayed_gap_names_an_ignored_message_or_else_a_stall(others, faults, reason):
    (cause,) = explain(*MONITOR, beat(100, "n3"), *others, faults=faults)
    assert cause.text.endswith(f"its timeout was 100ms{reason}")


def test_timer_that_a_probe_reply_sets_shows_no_relayed_gap():
    assert not explain(*MONITOR, beat(50, "n1", "n3", Pong()), beat(100, "n3"))


def test_relayed_gap_from_the_start_names_no_sender():
    steps = [at(0, "n1", SetTimer(EXPIRY, 100), Send("n2", Ping())), *MONITOR, beat(300, "n3")]
    assert notes(explain(*steps)) == [
        "Cause: n1 had accepted no news of n2 for 100ms, and its timeout was 100ms"
    ]


STILL = "n1 still suspects n2, whose last message to it, Pong from n2, arrived at 0.300s"
GOSSIP = Pong(("n1", ("n2",)))


@pytest.mark.parametrize(
    ("others", "expected"),
    [
        ([], [STILL]),
        ([beat(310, "n3", message=GOSSIP)], []),
        ([beat(310, "n1", message=GOSSIP), beat(290, message=GOSSIP)], [STILL]),
        ([beat(310, "n3", "n2", GOSSIP)], [STILL]),
        ([beat(310, "n1", "n3", GOSSIP), beat(320, "n3", message=Pong(("n1",)))], [STILL]),
        ([beat(310, "n3", message=GOSSIP), *(beat(320 + n, "n3") for n in range(19))], []),
        ([beat(310, "n3", message=GOSSIP), *(beat(320 + n, "n3") for n in range(20))], [STILL]),
    ],
)
def test_lasting_suspicion_names_the_last_message_unless_others_tell_of_the_peer(others, expected):
    assert notes(explain(POLL, beat(300, message=Pong()), *others, ms=500)) == expected


def test_lasting_suspicion_of_a_peer_that_never_wrote_and_one_without_an_event_have_no_cause():
    assert not explain(POLL, ms=500)
    assert not causes(play(POLL, beat(100)), STRONG_ACCURACY, 200, "n1", "n2")


def test_polling_monitor_is_not_credited_with_what_others_heard_or_what_came_too_late():
    others = [beat(150, "n2", "n3", Ping("n1")), beat(200)]
    (cause,) = explain(POLL, beat(100), *others)
    assert cause.text.startswith("n1 had heard nothing from n2 for 100ms; the next message")


def test_heartbeat_that_is_sent_right_after_the_last_one_belongs_to_the_gap():
    loss = fault("message", FROM_N2, 0, does="drop", skip=1)
    (cause,) = explain(*MONITOR, beat(100), beat(100), faults=[loss])
    assert cause.reason == "dropped"


def test_news_that_a_peer_sends_right_after_its_heartbeat_may_be_relayed():
    assert not explain(POLL, beat(100), beat(100, dst="n3"), beat(150, "n3"))


def test_heartbeat_that_is_ignored_right_after_the_last_one_belongs_to_the_gap():
    (cause,) = explain(*MONITOR, at(99, "n2", Send("n1", Ping()), Send("n1", Ping("stale"))))
    assert cause.reason == "received"


def test_message_that_renews_the_timer_is_news_whatever_else_its_step_does():
    reply = on("n1", Ping(), Trust("n2"))
    (cause,) = explain(*MONITOR, reply, beat(100, "n3"))
    assert "no news of n2" in cause.text


def test_overtaken_heartbeat_is_no_news_for_others():
    delay = fault("message", FROM_N2, 0, does="delay", by="50ms")
    assert explain(POLL, beat(50), beat(60), beat(150, "n3"), faults=[delay])


def test_news_that_the_peer_sends_in_the_first_event_of_the_run_may_be_relayed():
    steps = [POLL, beat(10, "n1", "n2"), beat(150, "n3"), at(0, "n2", Send("n3", Ping()))]
    assert not explain(*steps, nodes=["n2", "n1", "n3"])
