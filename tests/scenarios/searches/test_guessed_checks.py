"""A guessed check that cannot read a class is dropped with a note, and one that can is kept."""

import pytest

import splitbrain as sb

pytestmark = pytest.mark.moderate


@sb.timer
class Rotate:
    pass


def views_are_natural(state):
    return all(node.turn >= 0 for node in state.values())


@sb.process
class Rotating:
    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    turn: int = sb.durable(0)

    def on_start(self, ctx):
        ctx.set_timer(Rotate(), after=100 * sb.MS)

    @sb.on_timer(Rotate)
    def rotate(self, ctx, timer):
        self.turn += 1
        self.begin(ctx, self.members[self.turn % len(self.members)] == self.me)
        ctx.set_timer(timer, after=100 * sb.MS)

    def begin(self, ctx, is_mine):
        raise NotImplementedError


@sb.process
class WithoutProperty(Rotating):
    role: str = sb.volatile("backup")
    view: int = sb.volatile(0)

    def begin(self, ctx, is_mine):
        self.view, self.role = self.turn, "primary" if is_mine else "backup"


@sb.contract(always=[views_are_natural])
class Primary(WithoutProperty):
    pass


@sb.contract(role=None)
class Disowned(Primary):
    pass


@sb.contract(always=["one-leader-per-term"])
class Demanding(Primary):
    pass


class Leading(Primary):
    def begin(self, ctx, is_mine):
        self.view, self.role = self.turn, "leader" if is_mine else "backup"


@sb.process
class LeadsAfterRestart(Primary):
    """No run without faults shows a leader. After a restart, a node leads every view."""

    boots: int = sb.durable(0)

    def on_start(self, ctx):
        self.boots += 1
        super().on_start(ctx)

    def begin(self, ctx, is_mine):
        self.role = "leader" if self.boots > 1 else "backup"


@sb.contract(always=[views_are_natural])
@sb.process
class TextTerm(Rotating):
    role: str = sb.volatile("follower")
    term: str = sb.volatile("spring")

    def begin(self, ctx, is_mine):
        self.role = "leader" if is_mine else "follower"


@sb.observation
class Proposed:
    value: int


@sb.observation
class Decided:
    slot: int
    value: int


@sb.observation
class Entered:
    pass


@sb.observation
class Recorded:
    pass


@sb.contract(always=[views_are_natural])
class Slots(Rotating):
    def begin(self, ctx, is_mine):
        ctx.observe(Proposed(self.turn))
        ctx.observe(Decided(self.turn, self.turn))


@sb.contract(always=[views_are_natural])
class EntersTurns(Rotating):
    def begin(self, ctx, is_mine):
        ctx.observe(Entered())
        ctx.observe(Proposed(self.turn))


@sb.contract(always=[views_are_natural])
class RecordsTurns(Rotating):
    def begin(self, ctx, is_mine):
        ctx.observe(Recorded())


def checks_of(scenario):
    return [spec.id for spec in scenario.checks]


@pytest.mark.parametrize(
    ("cls", "check", "reason"),
    [
        (Primary, "one-leader-per-term", 'no `role` is called "leader"'),
        (TextTerm, "one-leader-per-term", "it needs `term` as an integer or a tuple, got str"),
        (Slots, "agreement", "it would ignore `slot` in Decided"),
        (EntersTurns, "mutual-exclusion", "no node emits Left"),
        (RecordsTurns, "snapshots", "it needs Recorded("),
    ],
)
def test_guess_that_does_not_fit_is_dropped_with_a_note(cls, check, reason):
    run = sb.run(sb.load(cls), seed=1, trace=False)
    assert run.passed
    assert check not in checks_of(run.scenario)
    assert f"{check} was not checked, because {reason}" in "\n".join(run.notes)


def test_disowned_role_gets_neither_the_check_nor_a_note():
    run = sb.run(sb.load(Disowned), seed=1, trace=False)
    assert run.passed
    assert "leader" not in "\n".join([*run.notes, *checks_of(run.scenario)])


def test_guess_that_fits_is_kept():
    run = sb.run(sb.load(Leading), seed=1, trace=False)
    assert dict(run.checks)["one-leader-per-term"].verdict == "ok"


def test_guess_that_fits_only_after_a_fault_is_kept_and_finds_the_bug():
    result = sb.campaign(LeadsAfterRestart, seeds=20, stop_after=1, workers=1)
    assert "one-leader-per-term" in result.summary["failures"][0]["kind"]


@pytest.mark.parametrize("cls", [Demanding, WithoutProperty])
def test_check_that_is_declared_or_the_only_one_stays_inconclusive(cls):
    run = sb.run(sb.load(cls), seed=1, trace=False)
    assert dict(run.checks)["one-leader-per-term"].verdict == "unknown"
    assert run.verdict.verdict == "unknown"
