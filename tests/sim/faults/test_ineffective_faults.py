"""A fault that cannot change anything does not count as having taken effect."""

import pytest

import splitbrain as sb


@sb.message
class Beat:
    pass


@sb.timer
class Tick:
    pass


@sb.process
class Beater:
    peers: tuple[sb.NodeId, ...]

    def on_start(self, ctx):
        ctx.set_timer(Tick(), after=5 * sb.MS)

    @sb.on_timer(Tick)
    def tick(self, ctx, timer):
        ctx.send(self.peers[0], Beat())
        self.on_start(ctx)

    @sb.on(Beat)
    def receive_beat(self, ctx, src, beat):
        pass


@sb.process(clock=True)
class Timed(Beater):
    pass


def someone_is_up(state):
    return len(state.processes) > 0


FIFO = {"link": {"latency": "1ms", "fifo": True}}
CRASH = {"at": "10ms", "crash": "n2"}


@pytest.mark.parametrize(
    ("faults", "settings", "effective"),
    [
        ([{"link": "all", "reorder": "50%"}], FIFO, False),
        ([{"link": "all", "reorder": "50%"}], {}, True),
        ([{"link": "all", "reorder": "50%", "delay": "1ms"}], FIFO, True),
        ([{"clock_step": "n1", "by": "1s"}], {}, False),
        ([{"clock_step": "n1", "by": "1s"}], {"protocol": Timed}, True),
        ([{"slow": "n1", "factor": 1}], {}, False),
        ([{"slow": "n1", "factor": 2}], {}, True),
        ([CRASH, {"partition": {"isolate": "n2"}}], {}, False),
        ([CRASH | {"for": "50ms"}, {"partition": {"isolate": "n2"}}], {}, True),
        ([CRASH, {"link": "all", "loss": "50%"}], {}, False),
    ],
)
def test_a_listed_fault_must_be_able_to_change_something(faults, settings, effective):
    scenario = {
        "name": "beats",
        "title": "Beats",
        "protocol": Beater,
        "nodes": 2,
        "duration": "100ms",
        "faults": [{"at": "20ms"} | fault for fault in faults],
        "checks": [{"always": {"that": someone_is_up}}],
    }
    verdict = sb.run(scenario | settings, trace=False).verdict
    expected = ("ok", "") if effective else ("unknown", "faults-take-effect")
    assert (verdict.verdict, verdict.rule) == expected
