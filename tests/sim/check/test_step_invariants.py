"""Properties of ``(before, after, step)`` in timed runs, and how they are declared."""

import pytest

import splitbrain as sb

pytestmark = pytest.mark.moderate


@sb.timer
class Tick:
    pass


@sb.message
class Note:
    pass


@sb.operation
class Ask:
    pass


@sb.process
class Ticker:
    peers: tuple[sb.NodeId, ...]
    count: int = sb.durable(0)

    def on_start(self, ctx):
        ctx.set_timer(Tick(), after=10 * sb.MS)

    @sb.on_timer(Tick)
    def tick(self, ctx, timer):
        self.count += 1
        ctx.send(self.peers[0], Note())
        self.on_start(ctx)

    @sb.on(Note)
    def note(self, ctx, src, m):
        pass

    @sb.on_operation(Ask)
    def ask(self, ctx, id, op):
        ctx.reply(id, sb.ok())


def tickers(that, check="always", view=None, **keys):
    options = {"that": that, "view": view} if view else {"that": that}
    return {
        "protocol": Ticker,
        "nodes": 2,
        "link": {"latency": "1ms..3ms"},
        "duration": "50ms",
        "checks": [{check: options}],
        **keys,
    }


def grows(before, after, step):
    return all(after.all[node].count >= before.all[node].count for node in after.nodes)


def changes_as_its_kind_says(before, after, step):
    sent = len(after.messages) - len(before.messages)
    assert len(after.operations) - len(before.operations) == (step.kind == "call")
    if step.kind == "timeout":
        assert (step.event.timer, step.after.count - step.before.count, sent) == (Tick(), 1, 1)
    elif step.kind == "deliver":
        assert (step.event.message, sent) == (Note(), -1)
    else:
        assert (step.event.operation, after.operations[-1].outcome) == (Ask(), sb.ok())
    after.memory[step.kind] = True
    return len(after.memory) < 3 or "saw every kind"


@pytest.mark.parametrize("trace", [False, True])
def test_a_step_has_its_event_and_the_calls_and_messages_around_it(trace):
    calls = [{"at": "35ms", "node": "n1", "invoke": "Ask"}]
    verdict = sb.run(tickers(changes_as_its_kind_says, workload=calls), trace=trace).verdict
    assert "saw every kind" in verdict.why
    assert verdict.counterexample.time_us == 35 * sb.MS


def test_watching_steps_changes_no_event():
    def events(that):
        return list(sb.run(tickers(that), trace=True).cluster.recorder.events())

    assert events(grows) == events(is_counted)


def is_counted(state):
    return state["n1"].count >= 0


@pytest.mark.parametrize(("view", "verdict"), [("durable", "ok"), ("live", "violated")])
def test_a_step_that_a_crash_undoes_is_seen_only_in_the_live_view(view, verdict):
    crash = {"at": "12ms", "crash": "n1", "for": "5ms"}  # the tick at 10 ms is synced at 15 ms
    run = sb.run(tickers(grows, view=view, disk={"sync": "5ms"}, faults=[crash]))
    assert run.verdict.verdict == verdict


def stays_below_three(before, after, step):
    return (step.before.count, step.after.count) != (2, 3)


def test_a_step_that_waits_for_its_fsync_is_checked_later_with_its_own_states():
    run = sb.run(tickers(stays_below_three, disk={"sync": "5ms"}))
    assert run.verdict.counterexample.time_us == 30 * sb.MS


def reads_effects(before, after, step):
    return not step.effects


def test_a_field_that_only_the_model_checker_knows_is_refused_in_both():
    with pytest.raises(Exception, match="has no 'effects'"):
        sb.run(tickers(reads_effects))
    with pytest.raises(AttributeError, match="has no 'effects'"):
        sb.explore(tickers(reads_effects), timeouts=1)


@pytest.mark.parametrize("check", ["eventually-always", "finally"])
def test_only_always_takes_a_function_of_steps(check):
    with pytest.raises(sb.ScenarioError, match="only `always`"):
        sb.load(tickers(grows, check))


def test_a_contract_refuses_a_step_property_that_it_would_misread():
    with pytest.raises(TypeError, match="list it under always"):
        sb.contract(eventually=[sb.on_step("grows", grows)])(type("Sub", (Ticker,), {}))
    with pytest.raises(TypeError, match="three arguments"):
        sb.contract(always=[sb.on_step("counted", is_counted)])(type("Sub", (Ticker,), {}))
