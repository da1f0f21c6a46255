"""`does: replay` delivers copies of old messages just after their receiver has sent something."""

from collections import Counter

import pytest

import splitbrain as sb
from splitbrain.sim.faults.replays import OLDER, RECENT, ReplayRule


@sb.message
class Ask:
    number: int


@sb.message
class Answer:
    number: int


@sb.timer
class AskDue:
    pass


@sb.process
class Asker:
    """n1 asks its peers every 100 ms, and they answer."""

    me: sb.NodeId
    peers: tuple[sb.NodeId, ...] = ()
    asked: int = sb.volatile(0)

    def on_start(self, ctx):
        if self.me == "n1":
            ctx.set_timer(AskDue(), after=100 * sb.MS)

    @sb.on_timer(AskDue)
    def ask(self, ctx, t):
        self.asked += 1
        for peer in self.peers:
            ctx.send(peer, Ask(self.asked))
        ctx.set_timer(AskDue(), after=100 * sb.MS)

    @sb.on(Ask)
    def receive_ask(self, ctx, src, m):
        ctx.send(src, Answer(m.number))

    @sb.on(Answer)
    def receive_answer(self, ctx, src, m):
        pass


REPLAY = {
    "at": "0s",
    "until": "4s",
    "message": {"from": "all", "to": "all"},
    "does": "replay",
    "times": "all",
}
TO_N1 = {"message": {"from": "all", "to": "n1"}}


def run_with(*faults, seed=1, **more):
    scenario = {"protocol": Asker, "nodes": 3, "link": "10ms", "duration": "5s"}
    return sb.run({**scenario, "faults": list(faults), **more}, seed=seed)


def events_of(run):
    return list(run.cluster.recorder.events())


def copies_of(run):
    return [event for event in events_of(run) if event["kind"] == "duplicate"]


def identity(event):
    return event["cause"], event["index"], event["node"]


@pytest.mark.parametrize("topology", ["full", {"line": {}, "mode": "hops"}], ids=["full", "routed"])
@pytest.mark.parametrize("seed", [1, 2])
def test_each_copy_repeats_a_delivered_message_just_after_its_receiver_sent(topology, seed):
    events = events_of(run_with(REPLAY, seed=seed, topology=topology))
    deliveries, copies, sends = Counter(), Counter(), set()
    for event in events:
        if event["kind"] == "duplicate":
            assert deliveries[identity(event)] > 0
            assert (event["node"], event["t"] - 1) in sends and event["t"] <= 4 * sb.SECOND
            copies[identity(event)] += 1
        elif event["kind"] == "message":
            deliveries[identity(event)] += 1
        if any("send" in effect for effect in event.get("effects", ())):
            sends.add((event["node"], event["t"]))
    assert copies and all(count == copies[message] + 1 for message, count in deliveries.items())


def test_fault_selects_links_and_types():
    copies = copies_of(run_with(REPLAY | {"message": {"from": "n3", "to": "all"}}))
    assert {(copy["src"], copy["node"]) for copy in copies} == {("n3", "n1")}
    copies = copies_of(run_with(REPLAY | {"type": "Ask"}))
    assert {copy["value"]["$"] for copy in copies} == {"Ask"}


def test_skip_and_times_count_the_copies():
    def summary(fault):
        return [(copy["t"], copy["src"], copy["value"]) for copy in copies_of(run_with(fault))]

    # n1 ignores the answers, so one copy does not change the next.
    assert summary(REPLAY | TO_N1 | {"skip": 2, "times": 3}) == summary(REPLAY | TO_N1)[2:5]


def test_narrowing_the_fault_to_one_sender_keeps_the_copies_from_that_sender():
    def from_n2(fault):
        copies = copies_of(run_with(fault))
        return [(copy["t"], copy["value"]) for copy in copies if copy["src"] == "n2"]

    assert (
        from_n2(REPLAY | {"message": {"from": "n2", "to": "n1"}}) == from_n2(REPLAY | TO_N1) != []
    )


def test_fifo_link_has_no_replays_and_the_fault_is_reported_as_idle():
    run = run_with(REPLAY, link={"latency": "10ms", "fifo": True})
    assert copies_of(run) == [] and [bool(entry.idle) for entry in run.fault_entries] == [True]


def test_copy_does_not_cross_a_partition():
    partition = {"at": "1s", "until": "5s", "partition": {"isolate": "n1"}}
    run = run_with(REPLAY, partition, {"at": "2s", "restart": "n1"})  # a restart brings bursts
    assert any(copy["t"] > sb.SECOND for copy in copies_of(run))
    arrivals = [event["t"] for event in events_of(run) if event["kind"] == "message"]
    assert max(arrivals) <= sb.SECOND


def test_long_replay_keeps_few_messages_and_makes_few_copies():
    endless = {key: value for key, value in REPLAY.items() if key != "until"}
    run = run_with(endless | TO_N1, duration="100s")
    (rule,) = [rule for rule in run.cluster.network.rules if isinstance(rule, ReplayRule)]
    answers = rule.kept["n1"][Answer]
    assert answers.count > 1900 and len(answers.recent) + len(answers.older) == RECENT + OLDER
    # 1,000 sends start 2 + 2·ln(1000 / 2) = 14 bursts, of 1.5 copies on average.
    assert 5 < len(copies_of(run)) < 60


def test_restart_makes_bursts_frequent_again():
    late = REPLAY | TO_N1 | {"until": "61s"}

    def late_copies(*faults):
        runs = (run_with(late, *faults, seed=seed, duration="61s") for seed in (1, 2))
        return sum(copy["t"] > 60 * sb.SECOND for run in runs for copy in copies_of(run))

    assert late_copies({"at": "60s", "restart": "n1"}) > late_copies() + 4


@pytest.mark.parametrize("option", [{"by": "1s"}, {"in_flight": True}])
def test_options_of_other_actions_are_refused(option):
    with pytest.raises(sb.ScenarioError, match=next(iter(option))):
        run_with(REPLAY | option)


@pytest.mark.moderate
def test_real_cluster_refuses_a_required_replay_and_ignores_an_optional_one():
    pytest.importorskip("grpc")
    from splitbrain.grpc_runner.supported_features import check, remarks
    from splitbrain.sim.validation import FieldError

    required, optional = (
        sb.load({"protocol": "raft", "nodes": 3, "duration": "5s", "faults": [fault]})
        for fault in (REPLAY, REPLAY | {"optional": True})
    )
    with pytest.raises(FieldError, match="cannot replay old messages"):
        check(required, required.faults)
    check(optional, optional.faults)
    assert any("replay" in remark for remark in remarks(optional, optional.faults))
