"""If we chose the faults and calls, a campaign must reach a class's handlers, callers and state."""

import inspect
import json
import linecache
import re
import sys
from types import ModuleType

import pytest

import splitbrain as sb
from splitbrain._runtime import method_coverage
from splitbrain._runtime.method_coverage import MethodCoverage
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.scenarios.runner import run_scenario
from splitbrain.search.campaign.required_code import has_our_faults_and_calls, required_code_fields
from splitbrain.search.campaign.tally import Tally, rule_fields

pytestmark = pytest.mark.slow


@pytest.fixture
def impatient(monkeypatch):
    """Demand each handler after four seeds."""
    monkeypatch.setattr(method_coverage, "SEEDS_FOR_HANDLERS", 4)


def campaign(cls, seeds=4, **settings):
    return sb.campaign(sb.load(cls, **{"episodes": False} | settings), seeds, workers=1)


def line_of(function, text):
    lines, first = inspect.getsourcelines(function)
    return first + next(index for index, line in enumerate(lines) if text in line)


def names_in(labels):
    return [label.partition(" ")[0] for label in labels]


@sb.operation
class Bump:
    pass


@sb.timer
class Sweep:
    pass


def is_natural(state):
    return all(process.count >= 0 for process in state.values())


@sb.contract(always=[is_natural])
@sb.process
class Counter:
    count: int = sb.durable(0)

    @sb.on_operation(Bump)
    def bump(self, ctx, id, op):
        self.count += 1
        if self.count > 10_000:
            self.count = 0
        ctx.reply(id, sb.ok(self.count))


# -- handlers -------------------------------------------------------------------------------------


class NeverSweeps(Counter):
    @sb.on_timer(Sweep)
    def sweep(self, ctx, timer):
        self.count = 0


class Sweeps(NeverSweeps):
    def on_start(self, ctx):
        ctx.set_timer(Sweep(), after=100 * sb.MS)


class Excused(Counter):
    @sb.on_timer(Sweep)
    def sweep(self, ctx, timer):  # splitbrain: ignore
        self.count = 0


class Inherits(NeverSweeps):
    pass


class MentionsIt(NeverSweeps):
    def __str__(self):
        return str(self.sweep)


class Detector(PushHeartbeat):
    @sb.on_timer(Sweep)
    def sweep(self, ctx, timer):
        pass


@pytest.mark.parametrize("cls", [NeverSweeps, Inherits, MentionsIt, Detector])
def test_handler_that_no_seed_ran_denies_the_pass(cls, impatient):
    result = campaign(cls)
    assert result.verdict.verdict == result.summary["verdict"] == "unknown"
    assert re.search(r"handler \w+\.sweep \(test_required_code.py:\d+\) ran in", result.verdict.why)
    assert ".sweep" not in str(result.summary.get("notes"))


@pytest.mark.parametrize("cls", [Sweeps, Excused])
def test_pass_names_the_lines_that_never_ran(cls, impatient):
    result = campaign(cls)
    file, line = "tests/search/campaign/test_required_code.py", line_of(Counter, "self.count = 0")
    assert result.passed
    assert result.summary["never_ran"] == {"methods": [], "lines": {file: [line]}}
    assert f"line {line} of {file} never ran" in " ".join(str(result).split())


def test_with_the_users_own_faults_an_idle_handler_is_only_named(impatient):
    result = campaign(NeverSweeps, faults=[{"at": "100ms", "pause": "n1", "for": "50ms"}])
    assert result.passed
    assert names_in(result.summary["never_ran"]["methods"]) == ["NeverSweeps.sweep"]


def row(seed, *, has_run=False, is_required=True):
    required = {"handlers": [] if has_run else ["A.tick"], "callers": {}, "has_changed": {}}
    fields = {"seed": seed, "verdict": "ok", "methods": {"A.tick": None if has_run else ""}}
    return fields | {"required_code": required} if is_required else fields


def test_handler_has_100_seeds_to_run_in_any_of_them():
    idle = [row(seed) for seed in range(100)]
    assert Tally(idle[:99]).verdict().verdict == "ok"
    assert Tally(idle).verdict().verdict == "unknown"
    assert Tally([*idle, row(100, has_run=True)]).verdict().verdict == "ok"
    assert Tally([row(100, has_run=True), *idle]).verdict().verdict == "ok"


def test_rows_of_an_earlier_release_keep_their_pass():
    assert Tally(row(seed, is_required=False) for seed in range(100)).verdict().verdict == "ok"


FILE = {"nodes": 3, "duration": "1s", "checks": "auto", "nemesis": "auto"}
BUMPS = [{"at": "10ms", "node": "n1", "invoke": "Bump"}]


@pytest.mark.parametrize(
    ("source", "settings", "is_ours"),
    [
        ("fuzz-paxos", {}, True),
        ("fuzz-paxos", {"nemesis": None}, False),
        (Counter, {"nodes": 4, "assumptions.early_timers": True}, True),
        (Counter, {"workload": BUMPS}, False),
        (FILE, {"protocol": Detector}, True),
        (FILE, {"protocol": Detector, "nemesis": None}, False),
        (FILE, {"protocol": Counter, "workload": BUMPS}, False),
    ],
)
def test_faults_and_calls_are_ours_unless_the_user_wrote_some(source, settings, is_ours):
    assert has_our_faults_and_calls(sb.load(source, **settings)) is is_ours


class Overrides(NeverSweeps):
    def sweep(self, ctx, timer):
        self.count = 1


class Supersedes(NeverSweeps):
    @sb.on_timer(Sweep)
    def clear(self, ctx, timer):
        self.count = 1


class Removes(NeverSweeps):
    sweep = None


@sb.process
class Outer:
    part: NeverSweeps = sb.inner(lambda self: NeverSweeps())


@pytest.mark.parametrize(
    ("protocol", "expected"),
    [
        (Overrides, ["Counter.bump", "Overrides.sweep"]),
        (Supersedes, ["Counter.bump", "Supersedes.clear"]),
        (Removes, ["Counter.bump"]),
        (Outer, ["NeverSweeps.sweep"]),  # an inner process gets no operations
        ({"a": Counter, "b": Inherits}, ["Counter.bump", "NeverSweeps.sweep"]),
    ],
)
def test_only_the_handlers_that_an_event_can_reach_are_required(protocol, expected):
    nodes = dict.fromkeys(protocol, 1) if isinstance(protocol, dict) else 1
    idle = sb.load({}, protocol=protocol, nodes=nodes, duration="10ms", workload=[])
    run = run_scenario(idle, 1)
    assert sorted({*names_in(required_code_fields(run)["required_code"]["handlers"])}) == expected


class Misspelt(NeverSweeps):
    def on_started(self, ctx):
        ctx.set_timer(Sweep(), after=100 * sb.MS)


def test_method_that_nothing_calls_gets_a_hint_but_does_not_decide_a_run():
    checks = [{"always": {"that": is_natural}}]
    run = sb.run({}, protocol=Misspelt, nodes=1, duration="1s", workload=BUMPS, checks=checks)
    assert run.passed
    assert run.notes[0].endswith("never ran: no method calls it; did you mean 'on_start'?")


class StartsWithOneLine(Counter):
    def bump(self, ctx, id, op):
        """Has no statement that always gets a probe of its own."""
        if self.count: self.count = 0  # fmt: skip  # noqa: E701


def test_handler_has_run_even_if_none_of_its_lines_has():
    scenario = sb.load({}, protocol=StartsWithOneLine, nodes=1, duration="1s", workload=BUMPS)
    fields = rule_fields(run_scenario(scenario, 1))
    assert [*fields["methods"].values()] == [None]
    (entry,) = fields["unreached_lines"].values()
    assert entry["lines"] == [line_of(StartsWithOneLine, "if self.count")]


@sb.assumes(early_timers=True)
class SweepsDaily(NeverSweeps):
    def on_start(self, ctx):
        ctx.set_timer(Sweep(), after=86_400_000 * sb.MS)


def test_code_that_only_episodes_run_has_run():
    def seeds_with_sweep(**settings):
        rows = campaign(SweepsDaily, [5, 13, 21], **settings).rows
        (label,) = (name for name in rows[0]["methods"] if ".sweep " in name)
        return {row["seed"] for row in rows if row["methods"][label] is None}

    assert seeds_with_sweep(episodes=False) < seeds_with_sweep(episodes=True)


def test_further_search_leaves_only_the_lines_that_neither_reached():
    def lines(*numbers):
        return {"file": "a.py", "lines": [*numbers]}

    ordinary = {
        "methods": {"both": None, "done": None, "first": None, "second": "", "neither": ""},
        "unreached_lines": {"both": lines(1, 2), "done": lines(4), "first": lines(5)},
    }
    outcomes = {"both": None, "done": None, "first": "", "second": None, "neither": ""}
    unreached = {"both": lines(2, 3), "second": lines(7)}
    merged = method_coverage.with_further_reach(ordinary, outcomes, unreached)
    assert MethodCoverage([merged]).to_json() == {
        "methods": ["neither"],
        "lines": {"a.py": [2, 5, 7]},
    }


# -- state ----------------------------------------------------------------------------------------


class Frozen(Counter):
    def bump(self, ctx, id, op):
        self.count = min(self.count + 1, 0)
        ctx.reply(id, sb.ok(self.count))


class MeantToBeFrozen(Frozen):  # splitbrain: ignore
    pass


class EndsAsItBegan(Counter):
    def bump(self, ctx, id, op):
        self.count = 1
        ctx.set_timer(Sweep(), after=1)
        ctx.reply(id, sb.ok())

    def on_start(self, ctx):
        self.count = 0

    @sb.on_timer(Sweep)
    def sweep(self, ctx, timer):
        self.count = 0


def test_state_that_never_changes_denies_the_pass():
    assert "no state field of Frozen changed" in campaign(Frozen).verdict.why


def test_each_kind_of_node_must_change_its_state():
    result = campaign("fuzz-any", protocol={"a": Counter, "b": Frozen}, nodes={"a": 2, "b": 2})
    assert "no state field of Frozen changed" in result.verdict.why


@pytest.mark.parametrize("cls", [MeantToBeFrozen, EndsAsItBegan])
def test_state_that_is_excused_or_changes_for_a_moment_does_not(cls):
    assert campaign(cls).passed


CELL = """\
import splitbrain as sb
from tests.search.campaign.test_required_code import Counter

class InCell(Counter):{comment}
    def bump(self, ctx, id, op):
        ctx.reply(id, sb.ok(0))
"""


@pytest.mark.parametrize(("comment", "passes"), [("", False), ("  # splitbrain: ignore", True)])
def test_class_without_a_file_follows_the_same_rule(comment, passes, monkeypatch):
    source, name = CELL.format(comment=comment), f"<cell {passes}>"
    monkeypatch.setitem(linecache.cache, name, (0, None, source.splitlines(keepends=True), name))
    module = ModuleType(f"notebook_{passes}")
    monkeypatch.setitem(sys.modules, module.__name__, module)
    exec(compile(source, name, "exec"), vars(module))
    assert campaign(module.InCell).passed is passes


# -- callers --------------------------------------------------------------------------------------


def endless():
    for _ in range(5_000):
        last = yield Bump()
    assert last < 0


def verify(count):
    if count > 0:
        raise AssertionError("too many")


def endless_with_helper():
    assert (yield Bump()) > 0
    for _ in range(5_000):
        last = yield Bump()
    verify(last)


def endless_but_excused():
    for _ in range(5_000):
        last = yield Bump()
    assert last < 0  # splitbrain: ignore


def endless_but_asserting():
    for _ in range(5_000):
        assert (yield Bump()) > 0


def brief():
    count = yield Bump()
    if count > 10_000:
        assert count < 0


@sb.contract(callers=[endless])
class Endless(Counter):
    pass


@sb.contract(callers=[endless_with_helper])
class EndlessWithHelper(Counter):
    pass


@sb.contract(callers=[endless_but_excused, endless_but_asserting, brief])
class Fine(Counter):
    pass


@pytest.mark.parametrize(
    ("cls", "caller", "line"),
    [
        (Endless, "endless", line_of(endless, "assert")),
        (EndlessWithHelper, "endless_with_helper", line_of(verify, "if count")),
    ],
    ids=["assert", "raise in a helper"],
)
def test_caller_that_never_gets_to_its_assertion_denies_the_pass(cls, caller, line):
    result = campaign(cls, 3)
    assert result.verdict.verdict == "unknown"
    assert f"caller {caller} came to its end in no seed" in result.verdict.why
    assert f"assertion in line {line} of " in result.verdict.why


def test_caller_that_ends_or_reaches_its_assertions_or_is_excused_does_not():
    result = campaign(Fine, 6)
    assert result.passed
    (lines,) = result.summary["never_ran"]["lines"].values()
    assert line_of(brief, "assert count < 0") in lines


def bumping(times):
    def local():
        for _ in range(times):
            count = yield Bump()
        assert count < 0

    return local


@sb.contract(callers=[bumping(3)], may_refuse=[Bump])
class Refuses(Counter):
    def bump(self, ctx, id, op):
        self.count += 1
        ctx.reply(id, sb.ok(1) if self.count == 1 else sb.fail("full"))


def test_caller_that_a_failed_call_ends_has_not_come_to_its_end():
    assert "the caller local came to its end in no seed" in campaign(Refuses).verdict.why


# -- front ends -----------------------------------------------------------------------------------


def test_result_is_the_same_with_two_workers_and_after_a_continuation(tmp_path, impatient):
    scenario = sb.load(NeverSweeps)
    sb.campaign(scenario, 6, workers=2, out=tmp_path / "whole")
    sb.campaign(scenario, 3, workers=1, out=tmp_path / "parts")
    sb.campaign(scenario, 6, workers=1, out=tmp_path / "parts", resume=True)
    whole, parts = ((tmp_path / name / "seeds.jsonl").read_text() for name in ("whole", "parts"))
    assert whole == parts
    assert json.loads((tmp_path / "parts" / "summary.json").read_text())["verdict"] == "unknown"
