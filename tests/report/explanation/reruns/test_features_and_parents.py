"""When a departure may be called the cause, and with which class a subclass is compared."""

import pytest

import splitbrain as sb
from benchmarks.changes.blamed_lines import CASES, blamed_line
from splitbrain.protocols.api import message, on, on_timer, process, timer, volatile
from splitbrain.protocols.detectors.heartbeat import BeatDue, Heartbeat, PushHeartbeat
from splitbrain.report.explanation.explainer import explain
from splitbrain.report.explanation.model import Explanation

pytestmark = pytest.mark.moderate

RESTART = [{"at": "3s", "for": "2s", "crash": "n3"}]


def run_of(cls, seed=1):
    scenario = {"protocol": f"{__name__}:{cls.__name__}", "nodes": 3, "checks": "auto"}
    return sb.run({**scenario, "faults": RESTART}, seed, raises=False)


def explained(cls, seed=1):
    run = run_of(cls, seed)
    assert run.verdict.verdict == "violated"
    return explain(run)


def brief(explanation):
    return " ".join(" ".join(explanation.brief_lines()).split())


@message
class Wrapped:
    generation: int
    sequence: int


@process(clock=True)
class Wraps(PushHeartbeat):
    """Sends its heartbeats in a message of its own, with the wrong generation."""

    announced: int = volatile(0)

    def on_start(self, ctx):
        super().on_start(ctx)
        self.announced = 1

    def disseminate_heartbeat(self, ctx):
        for peer in self.peers:
            ctx.send(peer, Wrapped(self.announced, self.sequence))

    @on(Wrapped)
    def unwrap(self, ctx, src, m):
        if (m.generation == 1 and m.sequence < 4) or m.generation > 1:
            self.receive_heartbeat(ctx, src, Heartbeat(m.generation, m.sequence))


def test_no_line_of_a_feature_is_the_cause_and_its_methods_are_listed():
    explanation = explained(Wraps)
    departure = explanation.departure
    assert (departure.is_cause, departure.statement) == (False, "")
    assert departure.feature == ("on_start", "disseminate_heartbeat", "unwrap")
    assert "Cause" not in brief(explanation) + str(explanation)
    assert "may be in on_start, disseminate_heartbeat or unwrap" in str(explanation)
    assert "not necessarily the bug" in brief(explanation)
    assert "may be in" not in brief(explanation)
    assert Explanation.from_json(explanation.to_json()) == explanation


def test_steps_show_the_features_own_messages():
    assert any("Wrapped" in step.text for step in explained(Wraps).steps)


@timer
class Tick:
    pass


@process(clock=True)
class CountsAndMutes(PushHeartbeat):
    ticks: int = volatile(0)

    def on_start(self, ctx):
        super().on_start(ctx)
        ctx.set_timer(Tick(), after=700_000)
        if self.generation > 1:
            ctx.cancel_timer(BeatDue())

    @on_timer(Tick)
    def tick(self, ctx, t):
        self.ticks += 1
        ctx.set_timer(t, after=self.interval_us)


class BeatsOnOwnTimer(PushHeartbeat):
    """The cancellation is right here, and the bug is in the timer's handler."""

    def on_start(self, ctx):
        super().on_start(ctx)
        ctx.set_timer(Tick(), after=700_000)
        ctx.cancel_timer(BeatDue())

    @on_timer(Tick)
    def tick(self, ctx, t):
        if self.generation == 1:
            self.sequence += 1
            self.disseminate_heartbeat(ctx)
        ctx.set_timer(t, after=700_000)


def test_small_bug_keeps_its_line_beside_a_timer_that_cannot_affect_the_protocol():
    departure = explained(CountsAndMutes).departure
    assert (departure.is_cause, departure.statement) == (True, "ctx.cancel_timer(BeatDue())")


def test_same_line_is_not_the_cause_beside_a_timer_that_can():
    departure = explained(BeatsOnOwnTimer).departure
    assert (departure.is_cause, departure.feature) == (False, ("on_start", "tick"))


class Budgets(PushHeartbeat):
    """Its timer only refills a field, but it stops doing so."""

    budget: int = volatile(0)

    def on_start(self, ctx):
        super().on_start(ctx)
        ctx.set_timer(Tick(), after=1)

    def disseminate_heartbeat(self, ctx):
        if self.budget > 0:
            self.budget -= 1
            super().disseminate_heartbeat(ctx)

    @on_timer(Tick)
    def refill(self, ctx, t):
        self.budget = 2
        if self.sequence < 4:
            ctx.set_timer(t, after=self.interval_us)


def test_timer_that_fills_a_field_of_another_method_is_part_of_the_feature():
    departure = explained(Budgets).departure
    assert not departure.is_cause and "refill" in departure.feature


class Bits:
    @staticmethod
    def count(number):
        ones = 0
        while number:
            ones += number % 2
            number //= 2
        return ones


def checksum(heartbeat):
    total = Bits.count(heartbeat.sequence)
    total += heartbeat.generation - 1  # the bug
    return total


def is_intact(heartbeat):
    expected = Bits.count(heartbeat.sequence)
    found = checksum(heartbeat)
    return found == expected


class Verifies(PushHeartbeat):
    def receive_heartbeat(self, ctx, src, m):
        if is_intact(m):
            super().receive_heartbeat(ctx, src, m)


def test_functions_and_helper_classes_outside_the_process_are_part_of_the_feature():
    departure = explained(Verifies).departure
    assert not departure.is_cause
    assert set(departure.feature) == {"receive_heartbeat", "is_intact", "checksum", "Bits.count"}


@pytest.mark.parametrize("cls", [CountsAndMutes, BeatsOnOwnTimer])
def test_bundled_class_is_not_said_to_handle_a_timer_that_it_lacks(cls):
    departure = explained(cls).departure
    assert "Tick" not in " ".join(departure.bundled_would)
    assert departure.did != departure.bundled_would


def test_two_long_behaviours_are_not_cut_to_the_same_text():
    data = explained(CountsAndMutes).to_json()
    shared = "sends Heartbeat(" + ", ".join(f"field_{number}=1" for number in range(12))
    data["departure"] |= {"did": [f"{shared}) to n1"], "bundled_would": [f"{shared}) to n2"]}
    text = brief(Explanation.from_json(data))
    assert "field_11=1) to n1" in text and "field_11=1) to n2" in text


# -- the user's own parent --------------------------------------------------------------------


class Relays(PushHeartbeat):
    """Correct: sends its heartbeats in a message of its own."""

    def disseminate_heartbeat(self, ctx):
        for peer in self.peers:
            ctx.send(peer, Wrapped(self.announced_generation(), self.sequence))

    def announced_generation(self):
        return self.generation

    @on(Wrapped)
    def unwrap(self, ctx, src, m):
        self.receive_heartbeat(ctx, src, Heartbeat(m.generation, m.sequence))


class DropsRestarted(Relays):
    def unwrap(self, ctx, src, m):
        if m.generation == 1:
            self.receive_heartbeat(ctx, src, Heartbeat(m.generation, m.sequence))


class SendsTwice(DropsRestarted):
    """Harmless, but its parent is broken."""

    def disseminate_heartbeat(self, ctx):
        super().disseminate_heartbeat(ctx)
        super().disseminate_heartbeat(ctx)


class Mixin:
    pass


class WithMixin(Mixin, DropsRestarted):
    pass


def test_change_to_a_working_feature_gets_its_line_and_the_parent_is_named():
    explanation = explained(DropsRestarted)
    departure = explanation.departure
    assert (departure.is_cause, departure.statement) == (True, "if m.generation == 1:")
    assert (departure.parent_class, departure.bundled_class) == ("Relays", "PushHeartbeat")
    assert "Relays:" in brief(explanation) and "bundled:" not in brief(explanation)


def test_parent_that_fails_too_gives_way_to_its_own_parent():
    departure = explained(SendsTwice).departure
    assert (departure.parent_class, departure.method) == ("Relays", "unwrap")


def test_no_parent_is_tried_under_multiple_inheritance():
    departure = explained(WithMixin).departure
    assert (departure.parent_class, departure.is_cause) == ("", False)


class Shared(PushHeartbeat):
    pass


class IgnoresRestarted(Shared):
    def receive_heartbeat(self, ctx, src, m):
        if m.generation == 1:
            super().receive_heartbeat(ctx, src, m)


def test_parent_without_methods_gives_way_to_the_bundled_class():
    departure = explained(IgnoresRestarted).departure
    assert (departure.parent_class, departure.is_cause) == ("", True)


class Dormant(PushHeartbeat):
    """Passes, because its broken filter is switched off."""

    def filters(self):
        return False

    def accepts(self, m):
        return m.generation == 1

    def receive_heartbeat(self, ctx, src, m):
        if not self.filters() or self.accepts(m):
            super().receive_heartbeat(ctx, src, m)


class Enables(Dormant):
    def filters(self):
        return True


def test_line_that_enables_untested_code_of_the_parent_is_not_the_cause():
    departure = explained(Enables).departure
    assert (departure.parent_class, departure.is_cause) == ("Dormant", False)


class RarelyMute(PushHeartbeat):
    """Stays silent after one restart in twenty."""

    def on_start(self, ctx):
        super().on_start(ctx)
        if self.generation > 1 and self.luck(ctx) == 0:
            ctx.cancel_timer(BeatDue())

    def luck(self, ctx):
        return ctx.choose(range(20))


class DrawsTwice(RarelyMute):
    """Harmless: it is unlucky just as often, but in other seeds."""

    def luck(self, ctx):
        ctx.choose(range(20))
        return super().luck(ctx)


@pytest.mark.slow
def test_harmless_subclass_of_a_parent_that_rarely_fails_is_not_the_cause():
    runs = (run_of(DrawsTwice, seed) for seed in range(1, 120))
    departures = [explain(run).departure for run in runs if not run.passed]
    # In some of these seeds the parent has passed all its trials, and only the reruns can tell.
    assert any(one.parent_class for one in departures)
    assert not any(one.is_cause and one.parent_class for one in departures)


@pytest.mark.slow
@pytest.mark.parametrize("case", CASES, ids=lambda case: case["class"])
def test_labelled_change_gets_its_line_and_no_labelled_feature_gets_one(case):
    assert blamed_line(case) == {"change": "right line", "feature": "no line"}[case["set"]]
