"""A method that has a bundled method's former name by chance replaces nothing unnoticed.

The handler ``on_suspicion_deadline`` of the heartbeat detector was once called ``expire``.
"""

import pytest

import splitbrain as sb
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.protocols.spec import spec_of
from splitbrain.report.run_brief import brief_report
from splitbrain.testing.messages import violation_message

pytestmark = pytest.mark.moderate

(DEADLINE,) = (event for _, event in PushHeartbeat.on_suspicion_deadline.__handles__)
NOTE = "overrides on_suspicion_deadline, because it has that method's former name"


@sb.timer
class CacheExpiry:
    pass


class Caches(PushHeartbeat):
    @sb.on_timer(CacheExpiry)
    def expire(self, ctx, t):
        pass


class CachesLonger(Caches):
    def expire(self, ctx, t):
        super().expire(ctx, t)


class CachesAndSuspects(Caches):
    def on_suspicion_deadline(self, ctx, t):
        pass


class HandlesBoth(PushHeartbeat):
    @sb.on_timer(CacheExpiry, DEADLINE)
    def expire(self, ctx, t):
        pass


class PassesOn(PushHeartbeat):
    @sb.on_timer(CacheExpiry)
    def expire(self, ctx, t):
        if not isinstance(t, CacheExpiry):
            super().expire(ctx, t)


class Unmarked(PushHeartbeat):
    def expire(self, ctx, t):
        pass


class Raises(PushHeartbeat):
    def expire(self, ctx, t):
        raise KeyError("no such cache entry")


class HasBothNames(PushHeartbeat):
    def on_suspicion_deadline(self, ctx, t):
        self.expire(ctx, t.peer)

    def expire(self, ctx, peer):
        pass


def test_a_helper_of_an_override_by_the_current_name_overrides_nothing():
    assert spec_of(HasBothNames).timers[DEADLINE].__name__ == "on_suspicion_deadline"


def handlers(cls):
    timers = spec_of(cls).timers
    return timers[CacheExpiry].__qualname__, timers[DEADLINE].__qualname__


@pytest.mark.parametrize(
    ("cls", "of_own_timer", "of_deadline"),
    [
        (Caches, "Caches.expire", "PushHeartbeat.on_suspicion_deadline"),
        (CachesLonger, "CachesLonger.expire", "PushHeartbeat.on_suspicion_deadline"),
        (CachesAndSuspects, "Caches.expire", "CachesAndSuspects.on_suspicion_deadline"),
        (HandlesBoth, "HandlesBoth.expire", "HandlesBoth.expire"),
        (PassesOn, "PassesOn.expire", "PassesOn.expire"),
    ],
)
def test_a_handler_of_other_events_overrides_only_if_it_uses_the_bundled_method(
    cls, of_own_timer, of_deadline
):
    assert handlers(cls) == (of_own_timer, of_deadline)


def scenario(cls):
    crash = {"at": "2s", "crash": "n2"}
    return sb.load({"faults": [crash], "checks": "auto"}, protocol=cls, nodes=2)


def words(lines):
    return " ".join(" ".join(lines).split())


def test_a_class_with_such_a_handler_still_detects_a_crash():
    assert sb.run(scenario(Caches)).passed


def test_the_reports_of_a_failure_name_an_override_by_a_former_name():
    run = sb.run(scenario(Unmarked))
    assert f"Unmarked.expire {NOTE}" in words(brief_report(run))
    assert f"Unmarked.expire {NOTE}" in words([violation_message(run)])
    (explanation,) = sb.campaign(scenario(Unmarked), seeds=1).explanations.values()
    assert f"Unmarked.expire {NOTE}" in words(explanation.brief_lines())


def test_an_exception_names_an_override_by_a_former_name():
    with pytest.raises(sb.RunError) as raised:
        sb.run(scenario(Raises))
    assert f"Raises.expire {NOTE}" in words(raised.value.__notes__)


def test_a_failure_does_not_name_an_override_by_the_current_name():
    run = sb.run(scenario(CachesAndSuspects))
    assert run.verdict.verdict == "violated"
    assert "former name" not in words(brief_report(run))
