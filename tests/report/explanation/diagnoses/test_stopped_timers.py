"""After a missed deadline, an explanation names a timer that stopped."""

import pytest

import splitbrain as sb

pytestmark = pytest.mark.moderate


@sb.timer
class Work:
    job: int


@sb.process
class Worker:
    """Works off 20 units, one each 100 ms. It starts only on its first boot."""

    left: int = sb.durable(20)
    gives_up_at: int = 0

    def on_start(self, ctx):
        if self.left == 20:
            ctx.set_timer(Work(7), 100 * sb.MS)

    @sb.on_timer(Work)
    def work(self, ctx, timer):
        self.left -= 1
        if self.left > self.gives_up_at:
            ctx.set_timer(timer, 100 * sb.MS)


class Resumes(Worker):
    def on_start(self, ctx):
        ctx.set_timer(Work(7), 10 * sb.SECOND if self.left < 20 else 100 * sb.MS)


class MovesOn(Worker):
    def on_start(self, ctx):
        ctx.set_timer(Work(self.left), 10 * sb.SECOND if self.left < 20 else 100 * sb.MS)


class Quits(Worker):
    @sb.on_timer(Work)
    def work(self, ctx, timer):
        self.left -= 1
        if self.left > 15:
            ctx.set_timer(timer, 100 * sb.MS)
        else:
            ctx.cancel_timer(timer)


@sb.process
class LeadsForGood(Worker):
    role: str = sb.durable("follower")

    def on_start(self, ctx):
        self.role = "leader"
        super().on_start(ctx)


def is_done(state):
    return all(worker.left == 0 for worker in state.values())


def notes_on_timers(protocol=Worker, **changes):
    checks = [{"eventually-always": {"that": is_done, "bound": "3s"}}]
    run = sb.run({"protocol": protocol, "nodes": 1, "duration": "5s", "checks": checks}, **changes)
    return [note for note in sb.explain(run).notes if "timer" in note]


RESTART = {"at": "450ms", "for": "100ms", "crash": "n1"}


def test_timer_that_a_needed_crash_cancelled_is_named():
    assert notes_on_timers(faults=[RESTART]) == [
        "n1's crash at 0.450s cancelled its timer Work(job=7), which was never set again"
    ]


def test_periodic_timer_that_was_not_set_again_is_named():
    assert notes_on_timers(parameters={"gives_up_at": 15}) == [
        "n1's timer Work(job=7) fired 5 times until 0.500s, and was never set again"
    ]


def test_timer_is_not_named_while_another_of_its_class_runs():
    assert notes_on_timers(MovesOn, faults=[RESTART]) == []


def test_timer_that_is_set_again_after_the_crash_is_not_named():
    assert notes_on_timers(Resumes, faults=[RESTART]) == []


def test_timer_that_a_needless_crash_cancelled_is_not_named():
    assert notes_on_timers(faults=[RESTART], parameters={"gives_up_at": 10}) == []


def test_timer_that_fired_only_once_is_not_named():
    assert notes_on_timers(parameters={"gives_up_at": 19}) == []


def test_timer_that_its_own_handler_cancelled_is_not_named():
    assert notes_on_timers(Quits) == []


@pytest.mark.parametrize("protocol", ["raft", "multi-paxos"])
def test_timers_of_a_leader_that_restarted_as_a_follower_are_not_named(protocol):
    run = sb.run(
        {
            "protocol": protocol,
            "nodes": 3,
            "traffic": {"clients": 1, "think": "200ms"},
            "faults": [{"at": "1s", "for": "300ms", "crash": ["n1", "n2", "n3"]}],
            "checks": [{"progress": {"bound": "400ms", "from": "1s"}}],
            "duration": "2600ms",
        }
    )
    explanation = sb.explain(run)
    assert explanation.faults
    assert [note for note in explanation.notes if "timer" in note] == []


def test_timer_of_a_leader_that_still_leads_after_its_restart_is_named():
    assert notes_on_timers(LeadsForGood, faults=[RESTART]) == [
        "n1's crash at 0.450s cancelled its timer Work(job=7), which was never set again"
    ]


def test_suspicion_that_was_withdrawn_in_between_is_not_called_the_first():
    run = sb.run(
        {
            "protocol": "heartbeat",
            "parameters": {"detectors": {"fixed": {"timeout": "2s"}}},
            "nodes": 2,
            "faults": [
                {"at": "1500ms", "for": "2s", "link": {"from": "n2", "to": "n1"}, "delay": "8s"},
                {"at": "3s", "crash": "n2"},
            ],
            "checks": [{"strong-completeness": {"bound": "5s"}}],
            "duration": "15s",
        }
    )
    happened = sb.explain(run).happened
    assert "stopped suspecting it" in happened
    assert "; n1 suspected it again at " in happened


@pytest.mark.parametrize("check", ["strong-completeness", "eventually-perfect", "timely-detection"])
@pytest.mark.parametrize("duration", ["9s", "12s"])
def test_late_suspicion_says_when_it_came_if_the_run_shows_that(check, duration):
    run = sb.run(
        {
            "protocol": "heartbeat",
            "parameters": {"detectors": {"fixed": {"timeout": "7s"}}},
            "nodes": 2,
            "faults": [{"at": "3s", "crash": "n2"}],
            "checks": [{check: {"bound": "5s"}}],
            "duration": duration,
        }
    )
    suspicions = [at for at, _, seen, _ in run.observations if type(seen).__name__ == "Suspect"]
    _, _, when = sb.explain(run).happened.partition("; n1 suspected it only at ")
    if duration == "9s":
        assert not suspicions and not when
    else:
        assert float(when.removesuffix("s")) == pytest.approx(suspicions[0] / 1e6, abs=0.001)


def test_cause_of_a_false_suspicion_says_when_the_peer_recovered():
    run = sb.run(
        {
            "protocol": "heartbeat",
            "parameters": {"detectors": {"fixed": {"timeout": "2s"}}},
            "nodes": 2,
            "faults": [{"at": "3s", "until": "4800ms", "crash": "n2"}],
            "checks": ["strong-accuracy"],
            "duration": "8s",
        }
    )
    (cause,) = sb.explain(run).causes
    assert cause.text.endswith("n2 was down from 3.000s to 4.800s")
