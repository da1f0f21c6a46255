"""A trial run or a generated seed has a budget of events, and its error names the cause."""

import pytest

import splitbrain as sb
from splitbrain._runtime.error_attribution import Runaway
from splitbrain.cli.error_handling import exit_code_of

pytestmark = pytest.mark.moderate


@sb.operation
class Shout:
    pass


@sb.message
class Echo:
    pass


@sb.timer
class Hum:
    pass


def at_most_all(state):
    return sum(node.has_heard for node in state.values()) <= len(state.nodes)


@sb.contract(always=[at_most_all])
@sb.process
class EchoesOnce:
    peers: tuple[sb.NodeId, ...]
    has_heard: bool = sb.volatile(False)

    @sb.on_operation(Shout)
    def shout(self, ctx, id, op):
        self.hear(ctx, None, Echo())
        ctx.reply(id, sb.ok())

    @sb.on(Echo)
    def hear(self, ctx, src, message):
        if not self.has_heard:
            self.has_heard = True
            for peer in self.peers:
                ctx.send(peer, message)


class EchoesAlways(EchoesOnce):
    def hear(self, ctx, src, message):
        self.has_heard = False
        super().hear(ctx, src, message)


@sb.process
class EchoesAfterRestart(EchoesOnce):
    """No trial run restarts a node, so only a seed can show that its messages multiply."""

    boots: int = sb.durable(0)

    def on_start(self, ctx):
        self.boots += 1

    def hear(self, ctx, src, message):
        if self.boots > 1:
            self.has_heard = False
        super().hear(ctx, src, message)


@sb.process
class Hums(EchoesOnce):
    def on_start(self, ctx):
        ctx.set_timer(Hum(), after=1)

    @sb.on_timer(Hum)
    def hum(self, ctx, timer):
        ctx.set_timer(timer, after=1)


def restless():
    assert (yield Shout()) is None
    while True:
        yield 0


def fidgety():
    assert (yield Shout()) is None
    while True:
        yield 3


def patient():
    assert (yield Shout()) is None
    for _ in range(200):
        yield 10 * sb.MS


@sb.contract(callers=[restless])
class Restless(EchoesOnce):
    pass


@sb.contract(callers=[fidgety])
class Fidgety(EchoesOnce):
    pass


@sb.contract(callers=[patient])
class Patient(EchoesOnce):
    pass


@pytest.fixture(autouse=True)
def small_budget(monkeypatch):
    monkeypatch.setenv("SPLITBRAIN_EVENTS_AT_ONCE", "5000")


@pytest.mark.parametrize(
    ("cls", "cause"),
    [
        (EchoesAlways, r"its messages multiply: [\d,]+ are in flight, mostly Echo"),
        (Restless, r"the caller restless \d never waits: it keeps yielding 0"),
        (Fidgety, r"the caller fidgety \d never waits: it keeps yielding 3"),
        (Hums, "it had taken 50,000 events, and was busy with Hum"),
    ],
)
def test_a_runaway_trial_names_its_cause(cls, cause):
    with pytest.raises(Runaway, match=cause):
        sb.run(cls, seed=1, trace=False)


@pytest.mark.parametrize("cls", [EchoesOnce, Patient])
def test_a_class_that_comes_to_rest_stays_within_the_budget(cls):
    assert sb.run(cls, seed=1, trace=False).verdict != "violated"


def test_a_seed_whose_messages_multiply_fails_and_names_the_handler():
    faults = [{"at": "20ms", "for": "1ms", "crash": "all"}]
    workload = [{"at": "40ms", "node": "n1", "invoke": "Shout"}]
    with pytest.raises(Runaway, match=r"the run stopped at .* mostly Echo") as raised:
        sb.run(EchoesAfterRestart, seed=3, trace=False, faults=faults, workload=workload)
    assert raised.value.place.endswith("in hear")


def test_a_scenario_that_the_user_wrote_may_flood():
    workload = [{"at": "1ms", "node": "n1", "invoke": "Shout"}]
    scenario = {"protocol": EchoesAlways, "nodes": 3, "link": "1ms", "duration": "14ms"}
    run = sb.run({**scenario, "workload": workload}, trace=False)
    assert run.cluster.delivered_count > 10_000


def test_a_command_blames_the_class_and_exits_with_3(capsys):
    assert exit_code_of(lambda: sb.load(EchoesAlways), lambda: False) == 3
    error = capsys.readouterr().err
    assert "its messages multiply" in error and "internal error" not in error
