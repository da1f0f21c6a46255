"""Subclasses that were written for the former method names behave as they did."""

import abc
import cProfile
import dataclasses
import inspect
import pstats
import subprocess
import warnings
from importlib import import_module
from unittest import mock

import pytest

import splitbrain as sb
from splitbrain._compat.members import register
from splitbrain._compat.tables import renamed_names
from splitbrain.protocols.consensus.raft.election import Election
from splitbrain.protocols.consensus.raft.messages import AppendEntries, RequestVote, VoteReply
from splitbrain.protocols.consensus.raft.replication import Replication
from splitbrain.protocols.consensus.raft.server import RaftServer, Role
from splitbrain.protocols.consensus.raft.snapshots import Snapshots
from splitbrain.protocols.consensus.raft.state import ElectionTimeout, HeartbeatDue
from splitbrain.protocols.seeded_bugs.raft.elections import VoteErasedOnStepDown
from tests.compat.support import HERE
from tests.protocols.consensus.raft.single_server import (
    accept,
    append,
    crashed,
    elected,
    fire,
    hear,
    put,
    sent,
    server,
)

pytestmark = pytest.mark.moderate


@sb.observation
class Note:
    text: str


@sb.timer
class Ambition:
    pass


def lead_one_term(cls):
    """Return the effects of a server that is elected, sends heartbeats and is deposed."""
    one = server(1, kind=cls, pre_vote=False)
    return [
        *fire(one, ElectionTimeout()),
        *hear(one, "n2", VoteReply(2, True)),
        *hear(one, "c1", put(7)),
        *fire(one, HeartbeatDue()),
        *hear(one, "n3", append(3, (1, 1))),
    ]


def is_note(effect):
    return isinstance(effect, sb.Observe) and isinstance(effect.observation, Note)


def notes(cls):
    """Return a subclass's notes, after checking that its other effects are RaftServer's."""
    effects = lead_one_term(cls)
    assert [one for one in effects if not is_note(one)] == lead_one_term(RaftServer)
    return [one.observation.text for one in effects if is_note(one)]


class Old(RaftServer):
    def lay_down(self, ctx):
        ctx.observe(Note(f"old: {self.role.name}"))
        super().lay_down(ctx)
        ctx.observe(Note(f"old: {self.role.name}"))


class OldMixin:
    def lay_down(self, ctx):
        ctx.observe(Note("mixin"))
        super().lay_down(ctx)

    def follow(self, ctx, term, leader):
        ctx.observe(Note("follow"))
        super().follow(ctx, term, leader)


def test_an_override_runs_once_around_the_bundled_method():
    assert notes(Old) == ["old: LEADER", "old: FOLLOWER"]


def test_an_override_without_super_replaces_the_bundled_method():
    class Lenient(RaftServer):
        def good_enough(self, m):
            return True

    behind = RequestVote(2, 0, 0)
    assert sent(hear(server(1), "n2", behind)) == [VoteReply(2, False)]
    assert sent(hear(server(1, kind=Lenient), "n2", behind)) == [VoteReply(2, True)]


def test_an_override_can_name_its_base_class():
    class Explicit(RaftServer):
        def lead(self, ctx):
            RaftServer.lead(self, ctx)
            ctx.observe(Note("led"))

    assert notes(Explicit) == ["led"]


def test_former_and_current_names_form_one_chain():
    class New(Old):
        def step_down(self, ctx):
            ctx.observe(Note("new"))
            super().step_down(ctx)

    class Both(OldMixin, New):
        pass

    assert notes(Both) == ["follow", "mixin", "new", "old: LEADER", "old: FOLLOWER"]


@pytest.mark.parametrize("mark", [sb.on_timer(ElectionTimeout), lambda handler: handler])
def test_an_overridden_handler_receives_its_events(mark):
    class Handler(RaftServer):
        @mark
        def miss_leader(self, ctx, t):
            ctx.observe(Note("timeout"))
            super().miss_leader(ctx, t)

    class Newer(Handler):
        def on_election_timeout(self, ctx, t):
            ctx.observe(Note("newer"))
            super().on_election_timeout(ctx, t)

    assert notes(Handler) == ["timeout"]
    assert notes(Newer) == ["newer", "timeout"]


@pytest.mark.parametrize("never", [property(lambda self: False), False])
def test_an_overridden_property_is_used(never):
    passive = type("Passive", (RaftServer,), {"may_stand": never})
    assert sent(fire(server(kind=passive), ElectionTimeout())) == []
    assert server().may_stand


def test_a_mixin_is_reached_through_a_bundled_subclass():
    class Between(OldMixin, RaftServer):
        pass

    class Mixed(VoteErasedOnStepDown, Between):
        pass

    assert notes(Mixed) == ["follow", "mixin"]


def test_a_mixin_is_unchanged_for_its_other_users():
    class Mixed(OldMixin, RaftServer):
        pass

    class Ladder:
        def step_down(self):
            return "one rung"

    assert type("Other", (OldMixin, Ladder), {})().step_down() == "one rung"
    assert not hasattr(OldMixin(), "step_down")


def test_a_mixin_may_extend_one_part_of_the_server():
    class Part(Election):
        def lead(self, ctx):
            ctx.observe(Note("part"))
            super().lead(ctx)

    class Whole(Part, RaftServer, abc.ABC):
        pass

    assert notes(Whole) == ["part"]


@pytest.mark.parametrize("part", [Replication, Snapshots])
def test_a_server_built_on_a_part_keeps_the_features_that_the_part_had(part):
    class Mine(part):
        def on_start(self, ctx):
            self.load_configurations()
            self.expect_leader(ctx)

    assert notes(Mine) == []


def test_a_former_keyword_is_accepted():
    class Prober(RaftServer):
        @sb.on_timer(Ambition)
        def poke(self, ctx, t):
            self.probe(ctx, "n2", most=0)
            self.probe(ctx, "n2")

    effects = fire(elected(server(1, kind=Prober)), Ambition())
    assert [len(message.entries) for message in sent(effects)] == [0, 1]


def test_an_override_receives_the_former_keyword():
    class Prober(RaftServer):
        def probe(self, ctx, peer, *, most=None):
            ctx.observe(Note(f"{peer} {most}"))
            super().probe(ctx, peer, most=most)

    assert notes(Prober) == ["n2 None", "n3 None", "n2 0", "n3 0"]


@pytest.mark.parametrize("cls", [Election, RaftServer, Old])
def test_a_patched_former_name_takes_effect_until_it_is_undone(cls):
    def grants_vote_to_stale_log():
        return sent(hear(server(1, kind=Old), "n2", RequestVote(2, 0, 0)))[0].granted

    for _ in range(2):
        assert not grants_vote_to_stale_log()
        with mock.patch.object(cls, "good_enough", lambda self, m: True):
            assert grants_vote_to_stale_log()
    assert not grants_vote_to_stale_log()
    assert not server(1).good_enough(RequestVote(2, 0, 0))


def test_a_class_defined_after_a_patch_has_all_handlers():
    with mock.patch.object(Election, "miss_leader", lambda *_: None):
        server()
    assert notes(type("Later", (RaftServer,), {})) == []


def test_the_example_in_the_manual_announces_its_step_down(capsys):
    page = (HERE.parents[1] / "docs/compatibility.md").read_text(encoding="utf-8")
    example = {"__name__": "example"}
    exec(page.partition("```python\n")[2].partition("```")[0], example)
    assert notes(example["Announcing"]) == []
    assert capsys.readouterr().out == "n1 steps down\n"


# -- members that already had a current name ----------------------------------------------


def test_an_own_method_beside_the_former_name_stays_separate():
    class Helper(RaftServer):
        def lead(self, ctx):
            self.become_leader(ctx)
            super().lead(ctx)

        def become_leader(self, ctx):
            ctx.observe(Note("helper"))

    class Child(Helper):
        def become_leader(self, ctx):
            ctx.observe(Note("child"))
            super().become_leader(ctx)

    assert notes(Helper) == ["helper"]
    assert notes(Child) == ["child", "helper"]


def test_an_own_method_may_call_the_former_name():
    class Usurper(RaftServer):
        @sb.on_timer(Ambition)
        def seize(self, ctx, t):
            self.become_leader(ctx)

        def become_leader(self, ctx):
            ctx.observe(Note("coup"))
            self.lead(ctx)

    assert notes(Usurper) == []
    one = server(kind=Usurper)
    assert sb.Observe(Note("coup")) in fire(one, Ambition())
    assert one.role is Role.LEADER


def test_an_own_handler_keeps_its_timer_and_leaves_the_bundled_one():
    class Ambitious(RaftServer):
        @sb.on_timer(Ambition)
        def on_election_timeout(self, ctx, t):
            ctx.observe(Note("own"))

    assert notes(Ambitious) == []
    assert fire(server(kind=Ambitious), Ambition()) == (sb.Observe(Note("own")),)


def test_an_own_method_with_other_arguments_stays_separate():
    class Counting(RaftServer):
        def campaign(self):  # a method that RaftServer gained, not a renamed one
            return f"campaign {self.current_term}"

        def start_election(self, ctx, *, transfer=False):
            super().start_election(ctx, transfer=transfer)
            ctx.observe(Note(self.campaign()))

    assert notes(Counting) == ["campaign 2"]


def test_an_own_field_and_parameter_stay_separate():
    class Counting(RaftServer):
        campaign: bool = False
        step_down: int = sb.durable(0)

        def lay_down(self, ctx):
            self.step_down += 1
            ctx.observe(Note(f"{self.step_down} {self.campaign}"))
            super().lay_down(ctx)

    assert notes(Counting) == ["1 False"]
    one = elected(server(kind=Counting))
    hear(one, "n2", append(9, (0, 0)))
    assert crashed(one).step_down == 1


def test_a_bundled_subclass_passes_over_an_own_method():
    class Helper(RaftServer):
        def lay_down(self, ctx):
            ctx.observe(Note(self.become_follower()))
            super().lay_down(ctx)

        def become_follower(self):
            return "own"

    assert notes(type("Mixed", (VoteErasedOnStepDown, Helper), {})) == ["own"]


def test_an_uncalled_helper_that_uses_former_names_is_no_override():
    with pytest.warns(UserWarning, match="Resigning.step_down is not treated as an override"):

        class Resigning(RaftServer):
            def step_down(self, ctx):
                self.follow(ctx, self.current_term, None)

    assert notes(Resigning) == []


def test_depending_on_the_former_order_of_rafts_bases_gives_a_warning():
    with pytest.warns(UserWarning, match="Direct.beat calls a method of Replication directly"):

        class Direct(RaftServer):
            def beat(self, ctx):
                Replication.beat(self, ctx)

    with pytest.warns(UserWarning, match="Late lists Part after RaftServer"):
        type("Late", (RaftServer, type("Part", (Election,), {"__module__": __name__})), {})


@pytest.mark.slow
def test_a_direct_call_reaches_a_method_that_has_left_the_base_class(monkeypatch):
    """In release 0.3, `Replication` inherited from `Serving`, which defined ``serve_read``."""
    with pytest.warns(UserWarning, match="calls a method of Replication directly"):

        class Direct(RaftServer):
            def serve_read(self, ctx, request):
                Replication.serve_read(self, ctx, request)

    Direct.__qualname__ = "Direct"  # a scenario needs a class that it can import
    monkeypatch.setitem(globals(), "Direct", Direct)
    scenario = {"nodes": 3, "traffic": {"clients": 1}, "duration": "350ms"}
    direct, plain = (sb.run({**scenario, "protocol": cls}, 1) for cls in (Direct, RaftServer))
    assert any(type(one.call).__name__ == "Get" and one.outcome for one in direct.history)
    assert list(direct.history) == list(plain.history)


def test_an_ambiguous_method_keeps_its_old_meaning_with_a_warning():
    with pytest.warns(UserWarning, match=r"Unclear\.become_leader .* call super\(\)"):

        class Unclear(RaftServer):
            @sb.on_timer(Ambition)
            def seize(self, ctx, t):
                self.become_leader(ctx)

            def become_leader(self, ctx):
                ctx.observe(Note("own"))

    assert notes(Unclear) == []


# -- classes that use the current names ---------------------------------------------------


def override(method):
    method.__override__ = True  # as typing.override does, from Python 3.12
    return method


class Replaces(RaftServer):
    def is_up_to_date(self, m):
        return True


class ReplacesAndCalls(RaftServer):
    def is_up_to_date(self, m):
        return True

    def can_vote_for(self, term, candidate):
        return self.is_up_to_date(None) and super().can_vote_for(term, candidate)

    def on_start(self, ctx):
        super().on_start(ctx)
        self.reset_election_timer(ctx)


class SaysSo(RaftServer):
    @override
    def is_up_to_date(self, m):
        return True

    def would_accept(self, m):
        return self.is_up_to_date(m)


class Extends(Replaces):
    def is_up_to_date(self, m):
        return super().is_up_to_date(m)


class OldBase(RaftServer):
    def good_enough(self, m):
        return super().good_enough(m)


class OverOldCode(OldBase):
    def is_up_to_date(self, m):
        return True


class HalfMigrated(RaftServer):
    def is_up_to_date(self, m):
        return super().good_enough(RequestVote(9, 9, 9))


def made_by_factory(base):
    class Made(base):
        def is_up_to_date(self, m):
            return base.is_up_to_date(self, RequestVote(9, 9, 9))

        def would_accept(self, m):
            return self.is_up_to_date(m)

    return Made


class ByClassMethod(RaftServer):
    @classmethod
    def is_up_to_date(cls, m):
        return True


OVERRIDES = [Replaces, ReplacesAndCalls, SaysSo, Extends, OverOldCode, HalfMigrated, ByClassMethod]


@pytest.mark.parametrize("cls", [*OVERRIDES, made_by_factory(RaftServer)])
def test_a_current_name_overrides(cls):
    assert sent(hear(server(1, kind=cls), "n2", RequestVote(2, 0, 0))) == [VoteReply(2, True)]
    assert server(kind=cls).good_enough(None)


class AsksThePaper(RaftServer):
    def by_the_paper(self, m):
        return super().is_up_to_date(m)


class NamesTheBase(RaftServer):
    def by_the_paper(self, m):
        return RaftServer.is_up_to_date(self, m)


@pytest.mark.parametrize("base", [AsksThePaper, NamesTheBase])
def test_a_name_overrides_if_a_base_class_reaches_the_bundled_method(base):
    class Lenient(base):
        def is_up_to_date(self, m):
            return True

        def agrees_with_the_paper(self, m):
            return self.is_up_to_date(m) == self.by_the_paper(m)

    assert sent(hear(server(1, kind=Lenient), "n2", RequestVote(2, 0, 0))) == [VoteReply(2, True)]


def test_a_name_overrides_if_another_method_reaches_the_bundled_one_through_super():
    class Lenient(RaftServer):
        def is_up_to_date(self, m):
            return self.by_the_paper(m) or m.last_log_index == 0

        def by_the_paper(self, m):
            return super().is_up_to_date(m)

    assert sent(hear(server(1, kind=Lenient), "n2", RequestVote(2, 0, 0))) == [VoteReply(2, True)]


def test_super_that_reaches_the_users_own_method_makes_no_override():
    class Helper(RaftServer):
        def lay_down(self, ctx):
            ctx.observe(Note(self.describe()))
            super().lay_down(ctx)

        def become_follower(self):
            return "own"

        def describe(self):
            return Helper.become_follower(self)

    class Mixin:
        def become_follower(self):
            return "mixed in"

    class Combined(Mixin, RaftServer):
        def lay_down(self, ctx):
            ctx.observe(Note(super().become_follower()))
            super().lay_down(ctx)

    assert notes(Helper) == ["own"]
    assert notes(Combined) == ["mixed in"]


def test_a_replaced_handler_overrides_under_its_current_name():
    class Passive(RaftServer):
        @sb.on_timer(ElectionTimeout)
        def on_election_timeout(self, ctx, t):
            ctx.observe(Note("passive"))

    effects = sb.step(server(kind=Passive), sb.Fire(ElectionTimeout()))
    assert effects == (sb.Observe(Note("passive")),)
    assert Passive.miss_leader is Passive.on_election_timeout


def test_a_parameter_overrides_a_property_under_its_current_name():
    class Passive(RaftServer):
        promotable: bool = False

    assert sent(fire(server(kind=Passive), ElectionTimeout())) == []


def test_a_field_with_a_former_name_does_not_silence_the_warning():
    with pytest.warns(UserWarning, match="Counts.is_up_to_date is not treated as an override"):

        class Counts(RaftServer):
            matched: int = sb.volatile(0)

            def is_up_to_date(self, m):
                return True

            def count(self, m):
                self.matched += self.is_up_to_date(m)


@pytest.mark.slow
def test_every_renamed_method_can_be_replaced_by_one_with_its_signature():
    checked = 0
    for path, rows in renamed_names().items():
        for old, new in rows.items():
            if path.startswith("splitbrain.protocols.") and "." in old and "(" not in old:
                cls = getattr(import_module(path), old.partition(".")[0])
                if inspect.isfunction(method := vars(cls).get(new)):
                    parameters = inspect.signature(method).parameters.values()
                    bare = [
                        one.replace(annotation=one.empty, default=one.empty) for one in parameters
                    ]
                    scope = {"__name__": __name__, "Base": cls}
                    exec(f"class New(Base):\n  def {new}{inspect.Signature(bare)}: pass", scope)
                    assert vars(scope["New"])[new].__code__.co_filename == "<string>", (path, new)
                    checked += 1
    assert checked > 200


@pytest.mark.slow
def test_overrides_are_recognized_on_every_python(every_interpreter):
    """The bytecode differs, and 3.14 evaluates annotations lazily."""
    program = """
from splitbrain.protocols.consensus.raft import server

class Mine(server.RaftServer):
    def is_up_to_date(self, m: Undefined): return super().is_up_to_date(m)
    def step_down(self, ctx): return server.RaftServer.step_down(self, ctx)
    def campaign(self, ctx): return super(Mine, self).campaign(ctx)
    def become_leader(self, ctx): x = ctx; self.lead(x)
    def become_follower(self, ctx, term, leader): leader and self.follow(ctx, term, leader)
    def calls(self): self.is_up_to_date, self.step_down, self.campaign

print(*sorted(new for _, new in Mine.__clashing_names__))
"""
    program = f"import sys\nif sys.version_info < (3, 14): Undefined = None\n{program}"
    done = subprocess.run([every_interpreter, "-W", "error", "-c", program], capture_output=True)
    assert done.stdout.split() == [b"become_follower", b"become_leader"], done.stderr


def test_a_new_parameter_or_helper_may_have_a_former_name():
    class Rhythmic(RaftServer):
        beat: int = 3

        def matches(self):
            return f"{self.beat} beats"

        def become_leader(self, ctx):
            ctx.observe(Note(self.matches()))
            super().become_leader(ctx)

    assert notes(Rhythmic) == ["3 beats"]


def test_a_method_that_is_called_where_bundled_code_calls_it_overrides_with_a_warning():
    with pytest.warns(UserWarning, match="Eager.is_up_to_date is treated as an override"):

        class Eager(RaftServer):
            def is_up_to_date(self, m):
                return True

            def receive_request_vote(self, ctx, src, m):
                ctx.observe(Note(str(self.is_up_to_date(m))))
                super().receive_request_vote(ctx, src, m)

    assert sent(hear(server(1, kind=Eager), "n2", RequestVote(2, 0, 0))) == [VoteReply(2, True)]


def test_current_names_run_no_compatibility_code():
    def files_used(cls):
        one = elected(server(1, kind=cls))
        with cProfile.Profile() as profile:
            accept(one, "n2", 2)
            assert any(isinstance(m, AppendEntries) for m in sent(fire(one, HeartbeatDue())))
            hear(one, "n3", append(9, (0, 0)))
        return " ".join(file for file, _, _ in pstats.Stats(profile).stats)

    assert "members.py" in files_used(Old)
    assert "members.py" not in files_used(Replaces)


# -- classes other than processes ---------------------------------------------------------


def test_an_ordinary_class_forwards_overrides_fields_and_keywords():
    @dataclasses.dataclass
    class Queue:
        __module__ = "splitbrain.example"
        limit: int = 1

        def is_full(self, size):
            return size >= self.limit

        def accept(self, size=0):
            return not self.is_full(size=size)

    keywords = {"__init__": {"most": "limit"}, "accept": {"n": "size"}, "is_full": {"n": "size"}}
    register(Queue, {"most": "limit", "brims": "is_full"}, keywords)

    with warnings.catch_warnings(action="error"):

        class Roomy(Queue):
            def brims(self, n):
                return super().brims(n=n - 1)

    assert not Queue(most=2).accept(n=2)
    assert Roomy(most=2).accept(size=2)
    assert dataclasses.replace(Queue(), most=5).most == 5
