"""What ``always`` sees with ``view: durable``, against what the nodes themselves can tell.

Each step gets a serial number. It may write that to the disk, and may send it to a node that never
fails. So the numbers that this witness hears, and those that a node finds on its disk when it
restarts, tell which steps have left a trace.
"""

from dataclasses import dataclass, field
from random import Random
from unittest.mock import patch

import pytest

import splitbrain as sb
from splitbrain.sim.check.durable_view import DurableAlways
from splitbrain.sim.cluster.disk import Disk
from splitbrain.sim.cluster.early_messages import EarlyMessages

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")  # some drawn faults have no effect

WITNESS = "n4"
NODES = ("n1", "n2", "n3")
LAST_STEP_US = 990 * sb.MS  # every message has arrived when the run ends


@dataclass
class Step:
    serial: int
    node: str
    at_us: int
    writes: bool
    recovered: int | None  # for a boot: the last serial number on the disk


@dataclass
class Diary:
    rng: Random = field(default_factory=Random)
    steps: list[Step] = field(default_factory=list)
    heard: set[int] = field(default_factory=set)
    seen: list[tuple] = field(default_factory=list)


diary = Diary()


@sb.timer
class Tick:
    pass


@sb.operation
class Poke:
    pass


@sb.message
class Told:
    serial: int


@sb.message(depends_on=())
class ToldAtOnce:
    serial: int


@sb.message(depends_on=("second",))
class ToldSoon:
    serial: int


@sb.process(clock=True)
class Scribe:
    me: sb.NodeId
    is_hasty: bool = False
    first: int = sb.durable(0)
    second: int = sb.durable(0)
    serial: int = sb.volatile(0)

    def on_start(self, ctx):
        if self.me != WITNESS:
            self.take_step(ctx, recovered=max(self.first, self.second))
            ctx.set_timer(Tick(), after=(1, 30 * sb.MS))

    @sb.on_timer(Tick)
    def tick(self, ctx, tick):
        if ctx.now() < LAST_STEP_US:
            self.take_step(ctx)
            ctx.set_timer(tick, after=(1, 30 * sb.MS))

    @sb.on_operation(Poke)
    def poke(self, ctx, id, op):
        self.take_step(ctx)
        ctx.reply(id, sb.ok(self.serial))

    def take_step(self, ctx, recovered=None):
        self.serial = len(diary.steps) + 1
        fields = diary.rng.choice([(), (), ("first",), ("first", "second")])
        for name in fields:
            setattr(self, name, self.serial)
        diary.steps.append(Step(self.serial, self.me, ctx.now(), bool(fields), recovered))
        if diary.rng.random() < 0.3:
            message = diary.rng.choice([Told, ToldAtOnce, ToldSoon] if self.is_hasty else [Told])
            ctx.send(WITNESS, message(self.serial))

    @sb.on(Told)
    def hear(self, ctx, src, message):
        diary.heard.add(message.serial)

    @sb.on(ToldAtOnce)
    def hear_at_once(self, ctx, src, message):
        diary.heard.add(message.serial)

    @sb.on(ToldSoon)
    def hear_soon(self, ctx, src, message):
        diary.heard.add(message.serial)


def take_notes(state):
    serials = {node: p.serial for node, p in state.items() if node != WITNESS}
    answers = [
        call.outcome.value
        for call in state.operations
        if call.outcome and call.outcome.kind == "ok"
    ]
    diary.seen.append((state.local_time(WITNESS), serials, answers))
    return True


def scenario_for(seed, view):
    rng = Random(seed)
    faults = []
    for node in NODES:
        for start_ms in range(0, 750, 250):
            at_ms = start_ms + rng.randint(1, 60)
            trouble = rng.choice(["slow", "slow", "torn", "full", "pause", None])
            window = {"at": f"{at_ms}ms", "for": "120ms", "optional": True}
            if trouble == "pause":
                faults.append({**window, "pause": node})
            elif trouble is not None:
                delay = {"delay": "70ms"} if trouble == "slow" else {}
                faults.append({**window, "disk": node, "fault": trouble, **delay})
            crash = {"at": f"{at_ms + rng.randint(5, 110)}ms", "crash": node, "optional": True}
            if seed % 5 and rng.random() < 0.8:
                faults.append(crash | ({"escape": rng.randint(0, 1)} if rng.random() < 0.2 else {}))
            faults.append({"at": f"{start_ms + 240}ms", "recover": node, "optional": True})
    faults.append({"at": "940ms", "for": "1h", "disk": "n1", "fault": "slow", "delay": "1h"})
    return {
        "protocol": f"{__name__}:Scribe",
        "nodes": 4,
        "parameters": {"is_hasty": rng.random() < 0.5},
        "link": {"latency": "1ms"},
        "disk": rng.choice([None, {"sync": "1ms..40ms"}, {"sync": "30ms"}]),
        "workload": [{"at": "5ms", "every": "90ms", "times": 10, "node": "n2", "invoke": "Poke"}],
        "faults": faults,
        "checks": [{"always": {"that": f"{__name__}:take_notes", "view": view}}],
        "duration": "1s",
    }


def run_with_diary(seed, view):
    diary.__init__(Random(seed))
    # The nodes share the diary on purpose, which would keep the check from being evaluated.
    with patch("splitbrain.scenarios.runner.describe_sharing", return_value=""):
        run = sb.run(scenario_for(seed, view), seed)
    assert run.error is None
    diary.heard |= {call.outcome.value for call in run.history if call.outcome}
    return run


def lives_of(node):
    """Yield the steps of each incarnation, and what the next one found on the disk, if any."""
    life = []
    for step in (step for step in diary.steps if step.node == node):
        if life and step.recovered is not None:
            yield life, step.recovered
            life = []
        life.append(step)
    yield life, None


def disagreements(seed, view="durable"):
    """Return what is wrong with the view of one run, and how many steps it had to hide."""
    run = run_with_diary(seed, view)
    shown = {serial for _, serials, _ in diary.seen for serial in serials.values()} - {0}
    must_show, must_hide = set(), set()
    for node in NODES:
        for life, recovered in lives_of(node):
            if recovered is None and run.cluster.nodes[node].up:
                must_show |= {step.serial for step in life}
                continue
            if recovered is None:
                recovered = run.cluster.nodes[node].process.first
            traced = max([recovered, *(step.serial for step in life if step.serial in diary.heard)])
            must_show |= {step.serial for step in life if step.serial <= traced}
            lost = [step.serial for step in life if step.writes and step.serial > recovered]
            if lost:  # no step after a lost write was durable
                must_hide |= {s.serial for s in life if s.serial >= lost[0] and s.serial > traced}
    wrong = [f"hid {serial}" for serial in sorted(must_show - shown)]
    wrong += [f"showed {serial}" for serial in sorted(must_hide & shown)]

    # Each state is the real one of its time, but for the hidden steps.
    for at_us, serials, answers in diary.seen:
        newest = max([0, *serials.values()])
        for node, serial in serials.items():
            due = (s for s in diary.steps if s.node == node and s.serial in shown)
            if any(s.serial > serial and (s.serial < newest or s.at_us < at_us) for s in due):
                wrong.append(f"{node} lags at {at_us}")
        if newest and diary.steps[newest - 1].at_us > at_us:
            wrong.append(f"step {newest} is ahead of the clock")
        if any(diary.steps[serial - 1].at_us > at_us for serial in answers):
            wrong.append(f"an answer is ahead of its step at {at_us}")
    return wrong, len(must_hide)


@pytest.mark.parametrize(
    "seeds",
    [
        pytest.param(range(40), marks=pytest.mark.slow),
        pytest.param(range(40, 600), marks=pytest.mark.long),
    ],
    ids=["sample", "many"],
)
def test_the_view_hides_exactly_the_steps_that_have_left_no_trace(seeds):
    hidden = 0
    for seed in seeds:
        wrong, count = disagreements(seed)
        assert not wrong, f"seed {seed}"
        hidden += count
    assert hidden > len(seeds)


@pytest.mark.slow
def test_without_a_crash_the_durable_view_is_the_live_one():
    compared = 0
    for seed in range(0, 200, 5):
        run = run_with_diary(seed, "live")
        if all(kind != "crash" for _, _, kind in run.cluster.lifecycle):  # a full disk crashes
            live = diary.seen
            run_with_diary(seed, "durable")
            assert diary.seen[: len(live)] == live
            compared += 1
    assert compared


def forget_early_messages(messages, envelope, step):
    messages._node.cluster.network.transmit(messages._node, envelope)


def forget_torn_writes(disk, tear=Disk.tear_last_write):
    tear(disk)
    disk.last_torn_write = 0


@pytest.mark.slow
@pytest.mark.parametrize(
    ("cls", "method", "bug", "complaint"),
    [
        (EarlyMessages, "_send", forget_early_messages, "hid"),
        (Disk, "tear_last_write", forget_torn_writes, "hid"),
        (DurableAlways, "result", DurableAlways.__base__.result, "hid"),
        (DurableAlways, "_after_change", DurableAlways.__base__._after_change, "showed"),
    ],
    ids=["early messages", "torn writes", "pending at the end", "live view"],
)
def test_the_oracle_notices_a_bug_in_the_view(monkeypatch, cls, method, bug, complaint):
    monkeypatch.setattr(cls, method, bug)
    assert any(text.startswith(complaint) for seed in range(40) for text in disagreements(seed)[0])
