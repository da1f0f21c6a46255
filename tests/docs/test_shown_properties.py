"""Every property that we show fails on a bug, with the scenario or the bounds that we show.

A new property needs a test here with `covers`, or an entry in `COVERED_ELSEWHERE`. The test takes
the property and its scenario from their source, and adds only the bug.
"""

from __future__ import annotations

import ast
import json
import os
import re
import shutil
import sys
from functools import partial
from importlib import import_module
from random import Random
from textwrap import dedent

import pytest
from click.testing import CliRunner
from hypothesis import HealthCheck, Phase, find, settings
from hypothesis.stateful import rule, run_state_machine_as_test

import splitbrain as sb
from splitbrain import testing
from splitbrain.cli import main
from splitbrain.protocols.commit.messages import Inquire
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.protocols.dissemination.rumor import Publish, RumorMongering
from splitbrain.scenarios.checks.declared_checks import with_declared_checks
from splitbrain.scenarios.process.class_loading import clear_class_cache
from splitbrain.scenarios.reading.yaml import read_yaml
from splitbrain.search.campaign.invariant_trials import MIN_RUNS, InvariantTrials
from tests.docs.manual import run_pytest
from tests.docs.shown_properties import (
    ROOT,
    SITE_STARTER,
    SKELETON,
    docstring_blocks,
    markdown_blocks,
    parse,
    properties_in,
    sources,
)

pytestmark = pytest.mark.moderate


SEEDS = range(1, 201)
"""A search stops at the first violation, so a wide range costs nothing and survives new faults."""
NO_SHRINKING = settings(
    phases=[Phase.generate],
    database=None,
    derandomize=True,
    deadline=None,
    suppress_health_check=list(HealthCheck),
)

MATRIX = "tests/classic_bugs/test_matrix.py::test_known_seed_finds_the_bug"
SITE = "tests/classroom/site/test_starter.py::test_run_shows_the_first_seed_that_an_edit_breaks"
AIORAFT = (
    "tests/sim/programs/test_library_examples.py"
    "::test_two_leaders_are_reported_with_rpcs_and_log_lines"
)
COVERED_ELSEWHERE = {
    **{
        (f"examples/classic_bugs/{file}", "one_leader_per_term"): (
            f"{MATRIX}[election-{form}-forgets-vote]"
        )
        for file, form in [
            ("election_class.py", "class"),
            ("election-class.yaml", "class"),
            ("election_voter.py", "asyncio"),
            ("election-asyncio.yaml", "asyncio"),
            ("election-threads.yaml", "threads"),
        ]
    },
    **{
        (f"examples/classic_bugs/{file}", "committed_entries_agree"): (
            f"{MATRIX}[log-class-no-consistency-check]"
        )
        for file in ("log_class.py", "log-class.yaml")
    },
    ("examples/fencing/paused-holder.yaml", "no_lost_increment"): (
        "tests/sim/faults/test_paused_clients.py"
        "::test_paused_holder_loses_an_increment_unless_it_is_fenced"
    ),
    ("examples/programs/aioraft_election/aioraft_node.py", "one_leader_per_term"): AIORAFT,
    ("examples/programs/aioraft_election/election.yaml", "one_leader_per_term"): AIORAFT,
    (f"{SITE_STARTER}/protocol.txt", "keeps_proposals"): f"{SITE}[volatile]",
    (f"{SITE_STARTER}/scenario.txt", "keeps_proposals"): f"{SITE}[volatile]",
}
"""The test that makes a property fail, by the property's source and name."""
COVERED_HERE: set[tuple[str, str]] = set()


def covers(source, *names):
    """Record that the decorated test makes these properties of a source fail."""
    COVERED_HERE.update((source, name) for name in names)
    return lambda test: test


# Discovery


SHOWN = {(source, name) for source, blocks in sources().items() for name in properties_in(blocks)}


@pytest.mark.parametrize(("source", "name"), sorted(SHOWN))
def test_shown_property_has_a_bug_that_it_finds(source, name):
    is_covered = (source, name) in COVERED_HERE | COVERED_ELSEWHERE.keys()
    assert is_covered, f"no test makes {name} of {source} fail; add one to this file"


def test_every_covered_property_is_still_shown():
    assert sorted((COVERED_HERE | COVERED_ELSEWHERE.keys()) - SHOWN) == []


@pytest.mark.parametrize("test_id", sorted(set(COVERED_ELSEWHERE.values())))
def test_other_test_exists_and_runs_in_ci(test_id):
    file, _, name = test_id.partition("::")
    function, _, case_id = name.removesuffix("]").partition("[")
    module = import_module(file.removesuffix(".py").replace("/", "."))
    marks = list(getattr(getattr(module, function), "pytestmark", []))
    if case_id:
        (cases,) = [mark.args[1] for mark in marks if mark.name == "parametrize"]
        (case,) = [case for case in cases if getattr(case, "id", case) == case_id]
        marks += getattr(case, "marks", [])
    module_marks = getattr(module, "pytestmark", [])
    marks += module_marks if isinstance(module_marks, list) else [module_marks]
    assert not {"long", "skip", "xfail"} & {mark.name for mark in marks}


@pytest.mark.parametrize(
    ("language", "code", "expected"),
    [
        ("yaml", "checks: [always: {that: mine:safe}, linearizable]", {"safe"}),
        ("yaml", "checks: ['mine:fast': {bound: 1s}, mine:fair]", {"fast", "fair"}),
        ("yaml", "protocol: mine:Lock\nmetrics: [mine:rate]", set()),
        ("console", "$ splitbrain explore raft --invariant mine:safe", {"safe"}),
        ("console", "$ splitbrain run a --set 'checks=[finally: {that: mine:done}]'", {"done"}),
        ("python", "CHECKS = [{'finally': {'that': lambda s: True}}]", {"lambda s: True"}),
        ("python", "sb.run('a', checks=[fair, 'mine:fast', 'progress'])", {"fair", "fast"}),
        ("python", "sb.explore('raft', invariants=[safe])", {"safe"}),
        ("pycon", ">>> sb.eventually('it ends', done, fair=True)", {"done"}),
        ("python", "@step_invariant\ndef safe(self): ...", {"safe"}),
        ("python", "@stateful.invariant()\ndef safe(self): ...", {"safe"}),
        ("python", "TOKENS = sb.SequentialSpec('tokens', 0, step)", {"TOKENS"}),
        ("python", "def unused(state): ...\ndef helper(process): ...", {"unused"}),
        ("python", "def safe(state): ...\ndef safe(state): ...", {"safe", "safe#2"}),
    ],
)
def test_discovery_finds_the_properties_of_a_code_block(language, code, expected):
    page = f"Some text.\n\n```{language} file=example\n{code}\n```\n"
    assert properties_in(markdown_blocks(page)) == expected


def test_discovery_finds_the_properties_of_a_docstring():
    docstring = "Load it.\n\nExample:\n    ::\n\n        def safe(state):\n            return True"
    assert properties_in(docstring_blocks(docstring)) == {"safe"}


# Running what a source shows


@pytest.fixture
def folder(tmp_path, monkeypatch):
    """Provide an importable working directory, and forget its modules afterwards."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / ".cache"))
    monkeypatch.setenv("SPLITBRAIN_TRUST", "1")
    yield tmp_path
    for file in tmp_path.glob("*.py"):
        sys.modules.pop(file.stem, None)


@pytest.fixture(params=[True, False], ids=["bug", "correct"])
def buggy(request):
    """Run a test with its bug, and again without it, to show that the bug causes the failure."""
    return request.param


def save_files(source, folder):
    for block in sources()[source]:
        if block.file and "/" not in block.file:
            (folder / block.file).write_text(block.text, encoding="utf-8")


def block_with(source, text):
    (block,) = [block for block in sources()[source] if text in block.text]
    return block


def edit(path, old, new):
    text = path.read_text(encoding="utf-8")
    assert text.count(old) == 1, f"expected {old!r} once in {path.name}"
    path.write_text(text.replace(old, new), encoding="utf-8")


def import_definitions(block, folder):
    """Import a block without its statements that run something, and return the module."""
    kinds = ast.Import | ast.ImportFrom | ast.FunctionDef
    definitions = [ast.unparse(node) for node in parse(block).body if isinstance(node, kinds)]
    (folder / "shown.py").write_text("\n".join(definitions), encoding="utf-8")
    return import_module("shown")


def evaluate_call(block, function, module, *, using, containing=""):
    """Evaluate a block's call of ``function`` in ``module``, but call ``using`` instead."""
    calls = [node for node in ast.walk(parse(block)) if isinstance(node, ast.Call)]
    (call,) = [
        call
        for call in calls
        if ast.unparse(call.func) == function and containing in ast.unparse(call)
    ]
    call.func = ast.Name("_replacement")
    return eval(ast.unparse(call), {**vars(module), "_replacement": using})


def verdict_of(run, name):
    """Return the verdict of the only check that is the function or class ``name``, or uses it."""
    (verdict,) = [
        result.verdict
        for label, result in run.checks
        if label.removesuffix("]").rpartition(":")[2] == name
    ]
    return verdict


def invariant_notes(scenario):
    """Return what a passing campaign would say about invariants that cannot fail."""
    trials = InvariantTrials()
    for seed in range(1, MIN_RUNS + 1):
        trials.add(scenario, seed)
    return trials.notes_in_this_process() if hasattr(os, "fork") else []


def assert_fails_only_if(buggy, name, scenario, seeds=SEEDS):
    """Assert that a seed violates the property if there is a bug, and else that it holds."""
    if buggy:
        runs = (sb.run(scenario, seed, trace=False) for seed in seeds)
        assert any(verdict_of(run, name) == "violated" for run in runs), f"{name} missed the bug"
    else:
        verdicts = {verdict_of(sb.run(scenario, seed, trace=False), name) for seed in seeds[:2]}
        assert verdicts - {"unknown"} == {"ok"}
        assert invariant_notes(sb.load(scenario)) == []


# docs/testing.md, and the further properties to which it links

PROPERTIES = "examples/test_properties.py"


class NeverTrustsAgain(PushHeartbeat):
    def update_suspicion(self, ctx, name, peer, estimator):
        if (name, peer) not in self.suspected:
            super().update_suspicion(ctx, name, peer, estimator)


class NeverSuspects(PushHeartbeat):
    def suspect_peer_or_postpone(self, ctx, name, peer):
        pass


class ForgetsOlderRumors(RumorMongering):
    def learn_rumor(self, ctx, rumor):
        self.known = sb.Map()
        super().learn_rumor(ctx, rumor)

    def rumors_to_spread(self):
        return tuple(self.hot)


class GarblesRumors(RumorMongering):
    def rumors_to_spread(self):
        return tuple(rumor.upper() for rumor in super().rumors_to_spread())


class NeverInquires(TwoPhaseCommit):
    def send_or_handle_locally(self, ctx, node, message):
        if not isinstance(message, Inquire):
            super().send_or_handle_locally(ctx, node, message)


HYPOTHESIS_BUGS = {
    "live_nodes_are_trusted": ("fuzz-heartbeat", NeverTrustsAgain),
    "dead_nodes_are_suspected": ("fuzz-phi-accrual", NeverSuspects),
    "only_known_rumors_are_spread": ("fuzz-gossip", ForgetsOlderRumors),
    "one_leader_per_term": ("fuzz-raft", "votes-twice"),
    "nobody_is_in_doubt": ("fuzz-2pc", NeverInquires),
}
"""The scenario that is shown with each property, and a bug."""


@pytest.mark.slow
@covers("docs/testing.md", "one_leader_per_term")
@covers(PROPERTIES, *HYPOTHESIS_BUGS.keys() - {"one_leader_per_term"})
@pytest.mark.parametrize("name", HYPOTHESIS_BUGS)
def test_hypothesis_property_fails_within_the_default_examples(name, folder):
    base, bug = HYPOTHESIS_BUGS[name]
    source = "docs/testing.md" if name == "one_leader_per_term" else PROPERTIES
    block = block_with(source, f"def {name}(")
    (folder / "shown.py").write_text(block.text, encoding="utf-8")
    strategy = evaluate_call(
        block,
        "scenarios",
        import_module("shown"),
        using=partial(testing.scenarios, mistake=bug),
        containing=base,
    )

    def is_violated(scenario):
        return verdict_of(testing.run(scenario), name) == "violated"

    limits = settings(NO_SHRINKING, max_examples=100)
    failing = find(strategy, is_violated, settings=limits, random=Random(0))
    assert not is_violated({**failing, "mistake": None})
    assert invariant_notes(sb.load({**failing, "mistake": None})) == []


@pytest.mark.slow
@pytest.mark.long
def test_example_properties_hold_for_the_bundled_protocols(tmp_path):
    shutil.copy(ROOT / PROPERTIES, tmp_path)
    (tmp_path / "conftest.py").write_text(
        "from hypothesis import settings\n"
        "settings.register_profile('few', max_examples=8, derandomize=True)\n"
        "settings.load_profile('few')\n"
    )
    result = run_pytest(tmp_path)
    assert result.returncode == 0 and "4 passed" in result.stdout, result.stdout


@covers("testing.ClusterMachine", "only_published_rumors_are_known")
@covers("docs/api.md", "only_published_rumors_are_known")
def test_step_invariant_finds_a_garbled_rumor():
    _, _, example = testing.ClusterMachine.__doc__.partition("::\n")
    shown = {
        "ClusterMachine": testing.ClusterMachine,
        "step_invariant": testing.step_invariant,
        "rule": rule,
        "Publish": Publish,
        "RumorMongering": GarblesRumors,
    }
    exec(dedent(example), shown)
    with pytest.raises(AssertionError) as failure:
        run_state_machine_as_test(shown["Rumors"], settings=NO_SHRINKING)
    assert failure.traceback[-1].name == "only_published_rumors_are_known"


@pytest.mark.slow
@pytest.mark.parametrize("bug", ["answers-before-commit", "reads-at-once"])
def test_register_model_finds_a_lost_write_and_a_stale_read(folder, monkeypatch, bug):
    save_files("docs/testing.md", folder)
    machine = import_module("test_register").Register
    buggy = {**machine.scenario, "mistake": bug, "checks": []}
    monkeypatch.setattr(machine, "scenario", buggy)
    with pytest.raises(AssertionError) as failure:
        run_state_machine_as_test(machine, settings=settings(NO_SHRINKING, max_examples=500))
    assert failure.traceback[-1].name == "get"


# docs/model-checking.md. tests/docs/test_docs.py runs its search without a bug.


@pytest.mark.slow
@covers("docs/model-checking.md", "one_leader_per_term")
def test_model_checker_finds_two_leaders_within_the_shown_bounds(folder):
    block = block_with("docs/model-checking.md", "def one_leader_per_term(")
    explore = partial(sb.explore, mistake="votes-twice")
    result = evaluate_call(block, "sb.explore", import_definitions(block, folder), using=explore)
    assert result.exploration.results["one_leader_per_term"].verdict == "violated"


# Properties that are shown without a protocol


@sb.message
class Token:
    pass


@sb.timer
class Release:
    pass


@sb.process
class Lock:
    """The first node starts with the token, and hands it to the second, which keeps it."""

    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    holding: bool = sb.volatile(False)
    waiting: bool = sb.volatile(False)

    def on_start(self, ctx):
        self.holding = self.me == self.members[0]
        self.waiting = self.me == self.members[1]
        if self.holding:
            ctx.set_timer(Release(), after=sb.SECOND)

    @sb.on_timer(Release)
    def on_release(self, ctx, timer):
        self.release(ctx)

    def release(self, ctx):
        self.holding = False
        ctx.send(self.members[1], Token())

    @sb.on(Token)
    def receive_token(self, ctx, src, token):
        self.holding, self.waiting = True, False


class KeepsHolding(Lock):
    def release(self, ctx):
        ctx.send(self.members[1], Token())


class DropsToken(Lock):
    def release(self, ctx):
        self.holding = False


LOCK_BUGS = {"one_holder": KeepsHolding, "somebody_holds": DropsToken, "nobody_waits": DropsToken}


@covers("docs/checkers.md", *LOCK_BUGS)
@pytest.mark.parametrize("name", LOCK_BUGS)
def test_lock_property_finds_a_faulty_handover(name, buggy, folder):
    save_files("docs/checkers.md", folder)
    shown = read_yaml(block_with("docs/checkers.md", f"lockchecks:{name}").text.encode()).value
    protocol = LOCK_BUGS[name] if buggy else Lock
    scenario = {"protocol": protocol, "nodes": 3, "duration": "10s", **shown}
    assert_fails_only_if(buggy, name, scenario)


@sb.message
class Wire:
    amount: int


@sb.process
class Account:
    """The first node wires 10 to the second."""

    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    balance: int = sb.volatile(100)

    def on_start(self, ctx):
        if self.me == self.members[0]:
            self.balance -= 10
            ctx.send(self.members[1], Wire(10))

    @sb.on(Wire)
    def receive_wire(self, ctx, src, wire):
        self.credit(wire.amount)

    def credit(self, amount):
        self.balance += amount


class CreditsTwice(Account):
    def credit(self, amount):
        self.balance += 2 * amount


@covers("docs/checkers.md", "conserved")
def test_conservation_law_finds_money_that_is_credited_twice(buggy, folder):
    import_definitions(block_with("docs/checkers.md", "def conserved("), folder)
    clear_class_cache()  # another test has had a module of this name
    scenario = {"protocol": CreditsTwice if buggy else Account, "nodes": 3, "duration": "1s"}
    checks = [{"always": {"that": "shown:conserved"}}]
    assert_fails_only_if(buggy, "conserved", {**scenario, "checks": checks})


@covers("docs/contracts.md", "one_holder", "nobody_waits")
@pytest.mark.parametrize("name", ["one_holder", "nobody_waits"])
def test_declared_lock_property_finds_a_faulty_handover(name, buggy, folder):
    block = block_with("docs/contracts.md", "def one_holder(")
    shown = import_definitions(block, folder)
    declare = evaluate_call(block, "sb.contract", shown, using=sb.contract)
    base = LOCK_BUGS[name] if buggy else Lock
    shown.Declaring = declare(type("Declaring", (base,), {"__module__": "shown"}))
    clear_class_cache()  # another case has had a class of this name
    scenario = {"protocol": "shown:Declaring", "nodes": 3, "duration": "10s"}
    assert_fails_only_if(buggy, name, with_declared_checks(scenario))


@covers("sb.load", "one_holder")
@covers("docs/api.md", "one_holder")
def test_invariant_in_the_docstring_of_load_finds_two_holders(buggy, folder):
    block = block_with("sb.load", "def one_holder(")
    shown = import_definitions(block, folder)
    shown.Lock = KeepsHolding if buggy else Lock
    scenario = evaluate_call(block, "sb.load", shown, using=sb.load)
    assert_fails_only_if(buggy, "one_holder", scenario)


LEASE_PROGRAM = """
import asyncio
import time


class Lease:
    until = 0.0

    def lease_is_valid(self):
        return time.monotonic() < self.until


async def take_turn(node, lease_seconds: float):
    node.app = Lease()
    await asyncio.sleep(node.members.index(node.name) + 0.1)
    node.app.until = time.monotonic() + lease_seconds
"""


@covers("docs/programs.md", "one_lease")
def test_lease_invariant_finds_overlapping_leases(buggy, folder):
    shown = import_definitions(block_with("docs/programs.md", "def one_lease("), folder)
    (folder / "turns.py").write_text(LEASE_PROGRAM, encoding="utf-8")
    scenario = {
        "protocol": "turns:take_turn",
        "parameters": {"lease_seconds": 1.5 if buggy else 0.5},  # a turn lasts 1 s
        "nodes": 2,
        "checks": [{"always": {"that": shown.one_lease}}],
        "duration": "3s",
    }
    assert_fails_only_if(buggy, "one_lease", scenario)


@covers("docs/histories.md", "largest")
def test_custom_model_rejects_a_read_below_the_maximum(buggy, folder):
    block = block_with("docs/histories.md", "largest = ")
    shown = import_definitions(block, folder)
    model = evaluate_call(block, "sb.SequentialSpec", shown, using=sb.SequentialSpec)
    history = [
        {"start": 0, "end": 1, "op": "max", "value": 5, "result": 5},
        {"start": 2, "end": 3, "op": "max", "value": 3, "result": 5},
        {"start": 4, "end": 5, "op": "read", "result": 3 if buggy else 5},
    ]
    lines = [json.dumps({"client": "a", "kind": "ok", **operation}) for operation in history]
    (folder / "history.jsonl").write_text("\n".join(lines), encoding="utf-8")
    result = sb.check_history(folder / "history.jsonl", model)
    assert result.verdict.verdict == ("violated" if buggy else "ok")


@covers("docs/checkers.md", "epoch_grows")
def test_step_property_finds_an_epoch_that_a_crash_resets(buggy, folder):
    shown = import_definitions(block_with("docs/checkers.md", "def epoch_grows"), folder)
    scenario = {
        "protocol": VolatileEpoch if buggy else DurableEpoch,
        "nodes": 1,
        "link": {"latency": "1ms"},
        "duration": "1s",
        "faults": [{"at": "100ms", "crash": "n1", "for": "100ms"}],
        "checks": [{"always": {"that": shown.epoch_grows}}],
    }
    assert_fails_only_if(buggy, "epoch_grows", scenario)


@sb.process
class DurableEpoch:
    epoch: int = sb.durable(0)

    def on_start(self, ctx):
        self.epoch += 1


@sb.process
class VolatileEpoch(DurableEpoch):
    epoch: int = sb.volatile(0)


# Properties that are shown with a protocol and a scenario


@pytest.mark.slow
@covers("docs/tutorial.md", "agreement", "calls_return")
@pytest.mark.parametrize("name", ["agreement", "calls_return"])
def test_paxos_property_finds_its_bug(name, folder):
    save_files("docs/tutorial.md", folder)  # as first shown, the proposer ignores the promises
    if name == "calls_return":
        edit(folder / "paxos.py", "ctx.set_timer(timer, after=(100 * sb.MS, 200 * sb.MS))", "")
        edit(folder / "paxos.py", "always=[agreement], ", "")
    clear_class_cache()  # another case has had a class of this name
    (kind,) = sb.campaign("paxos:Paxos", SEEDS, stop_after=1).failures
    assert name in kind


TIMED_LOCK_BUGS = {
    "one_holder": ("| None = sb.durable(None)", "| None = sb.volatile(None)"),
    "nobody_waits": ("ctx.set_timer(Rested(), after=REST)", ""),
}


@pytest.mark.slow
@covers("examples/timed_lock.py", *TIMED_LOCK_BUGS)
@pytest.mark.parametrize("name", TIMED_LOCK_BUGS)
def test_timed_lock_property_finds_its_bug(name, folder):
    shutil.copy(ROOT / "examples/timed_lock.py", folder)
    edit(folder / "timed_lock.py", *TIMED_LOCK_BUGS[name])
    clear_class_cache()  # another case has had a class of this name
    (kind,) = sb.campaign("timed_lock:Lock", seeds=1000, stop_after=1).failures
    assert name in kind


@pytest.mark.slow
@covers("docs/programs.md", "tickets_are_unique")
def test_ticket_invariant_finds_the_missing_lock(buggy, folder):
    save_files("docs/programs.md", folder)
    scenario = sb.load("tickets.yaml", parameters__server__locked=not buggy)
    assert_fails_only_if(buggy, "tickets_are_unique", scenario, seeds=range(1, 4))


@covers("docs/programs.md", "count_is_readable")
def test_counter_invariant_finds_the_missing_fsync(buggy, folder):
    save_files("docs/programs.md", folder)
    scenario = sb.load("counter.yaml", parameters__fsync=not buggy)
    assert_fails_only_if(buggy, "count_is_readable", scenario)


@covers("docs/extending.md", "TOKENS")
def test_token_model_finds_a_token_that_does_not_grow(buggy, folder):
    save_files("docs/extending.md", folder)
    if buggy:
        edit(folder / "leases.py", "self.token + (owner != self.owner)", "1")
    assert_fails_only_if(buggy, "linearizable", sb.load("leases.yaml"))


class StopsServing(RaftServer):
    def serve_as_leader(self, ctx, request):
        if self.commit_index < 10:
            super().serve_as_leader(ctx, request)


@pytest.mark.slow
@covers("docs/extending.md", "responsive", "none_fails")
@pytest.mark.parametrize("name", ["responsive", "none_fails"])
def test_check_function_finds_a_leader_that_stops_serving(name, buggy, folder):
    save_files("docs/extending.md", folder)
    scenario = sb.load("bursts.yaml", protocol=StopsServing if buggy else RaftServer)
    assert_fails_only_if(buggy, name, scenario)


EXTENSIONS = "examples/extending/README.md"


@pytest.mark.slow
@covers(EXTENSIONS, "each_job_once")
def test_job_check_finds_unfenced_storage(buggy, folder):
    save_files("docs/extending.md", folder)
    save_files(EXTENSIONS, folder)
    scenario = sb.load("jobs.yaml", mistake="jobs:Unfenced") if buggy else sb.load("jobs.yaml")
    assert_fails_only_if(buggy, "each_job_once", scenario, seeds=range(1, 21))


@covers(EXTENSIONS, "board")
def test_board_model_finds_local_reads(buggy, folder):
    save_files(EXTENSIONS, folder)
    if buggy:
        edit(folder / "board.py", "ctx.send(self.members[0], Ask", "ctx.send(self.me, Ask")
    block = block_with(EXTENSIONS, "board = ")
    shown = import_definitions(block, folder)
    shown.board = evaluate_call(
        block, "sb.SequentialSpec.machine", shown, using=sb.SequentialSpec.machine
    )
    result = evaluate_call(block, "sb.check_history", shown, using=sb.check_history)
    assert result.verdict.verdict == ("violated" if buggy else "ok")


@covers("docs/grading.md", "stable_leader")
def test_pre_vote_stage_fails_the_textbook_raft(folder):
    shutil.copy(ROOT / "examples/textbook/raft.py", folder)
    assignment = ROOT / "src/splitbrain/classroom/grading/assignments/raft/assignment.yaml"
    defaults = read_yaml(assignment.read_bytes()).value["defaults"]
    (stage,) = read_yaml(block_with("docs/grading.md", "name: pre-vote").text.encode()).value
    (shown,) = stage["scenarios"]
    scenario = sb.load({**defaults, **shown, "protocol": "raft:Server"})
    assert_fails_only_if(True, "stable_leader", scenario, seeds=scenario.seeds)


NIGHTLY = "examples/nightly/README.md"


@covers(NIGHTLY, "one_winner")
def test_election_invariant_finds_the_volatile_vote_and_gets_no_note(folder):
    save_files(NIGHTLY, folder)
    shown = read_yaml(block_with(NIGHTLY, "election:one_winner").text.encode()).value
    assert_fails_only_if(True, "one_winner", sb.load(shown))
    assert invariant_notes(sb.load(shown)) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    "path",
    [path for path in sorted(ROOT.glob("examples/**/*.yaml")) if b"that:" in path.read_bytes()],
    ids=lambda path: path.stem,
)
def test_invariant_of_an_example_gets_no_note(path, folder, monkeypatch):
    if path.parent.name == "aioraft_election":
        pytest.importorskip("aioraft")
    monkeypatch.syspath_prepend(path.parent)
    assert invariant_notes(sb.load(path)) == []


# The guide to a program's own variables

GUIDE = "docs/test-your-raft.md"
RESENDS_ON_REQUEST = """
sock = socket.socket(type=socket.SOCK_DGRAM)
sock.bind(("", 7000))
if hosts := sys.argv[1:]:
    time.sleep(0.5)
    for host in hosts:
        sock.sendto(b"prepared", (host, 7000))
    voters = set()
    while len(voters) < len(hosts):
        voters.add(sock.recvfrom(99)[1])
    announce(1, "commit")
    for voter in voters:
        sock.sendto(b"commit", voter)
    while True:
        sock.sendto(b"commit", sock.recvfrom(99)[1])
state, coordinator = sock.recvfrom(99)
announce(1, state.decode())
sock.settimeout(RETRY_S)
while state == b"prepared":
    sock.sendto(b"yes", coordinator)
    with contextlib.suppress(TimeoutError):
        state = sock.recv(99)
announce(1, state.decode())
time.sleep(99)
"""


def with_added_lines(containing):
    """Return the code of one of the guide's diffs, after the change."""
    diffs = re.findall(r"```diff\n(.*?)```", (ROOT / GUIDE).read_text(encoding="utf-8"), re.DOTALL)
    (diff,) = [diff for diff in diffs if containing in diff]
    return "".join(line[1:] for line in diff.splitlines(keepends=True))


def test_commit_recipe_finds_a_participant_that_stays_in_doubt(buggy, folder):
    start = f"import contextlib, socket, sys, time\nRETRY_S = {None if buggy else 1}\n"
    (folder / "commit.py").write_text(start + with_added_lines("decisions") + RESENDS_ON_REQUEST)
    (folder / "commit.yaml").write_text(block_with(GUIDE, "commit.py").text)
    verdict = sb.run(sb.load("commit.yaml", parameters__watch__decisions="decisions")).verdict
    assert verdict.verdict == ("violated" if buggy else "ok"), verdict.why
    assert not buggy or verdict.rule == "AC5"


def test_lines_for_a_local_role_show_two_leaders_of_a_term(buggy, folder):
    term = "1" if buggy else "int(socket.gethostname()[1:])"
    start = "import socket, time\nreceive = lambda: time.sleep(1)\n"
    start += f"handle = lambda *_: ('leader', {term})\n"
    (folder / "server.py").write_text(start + with_added_lines("status") + "serve()")
    watch = {"role": "status['role']", "term": "status['term']"}
    parameters = {"command": "python server.py", "watch": watch}
    scenario = {"protocol": "command", "nodes": 2, "parameters": parameters, "duration": "2s"}
    run = sb.run({**scenario, "checks": ["one-leader-per-term"]})
    assert run.verdict.verdict == ("violated" if buggy else "ok"), run.verdict.why


def test_lines_for_a_printed_opinion_show_a_missed_crash(buggy, folder):
    start = "import sys, time\npeers = sys.argv[1:]\n"
    end = f"time.sleep(1.5)\nreport('n3', {buggy})\ntime.sleep(9)"
    (folder / "server.py").write_text(start + with_added_lines("is_up") + end)
    parameters = {"command": "python server.py {peers| }", "watch": {"alive": "up"}}
    scenario = {"protocol": "command", "nodes": 3, "parameters": parameters, "duration": "4s"}
    faults, checks = [{"at": "1200ms", "crash": "n3"}], [{"eventually-perfect": {"bound": "1s"}}]
    run = sb.run({**scenario, "faults": faults, "checks": checks})
    assert run.verdict.verdict == ("violated" if buggy else "ok"), run.verdict.why


# The templates of `splitbrain new`


TEMPLATE_BUGS = {
    "keeps_proposals": ("sb.durable(0)", "sb.volatile(0)"),
    "all_agree": ("        ctx.set_timer(t, after=self.interval_us)\n", ""),
}


def new(*arguments):
    result = CliRunner().invoke(main, ["new", *arguments])
    assert result.exit_code == 0, result.output


@pytest.mark.slow
@covers(f"{SKELETON}/protocol.txt", *TEMPLATE_BUGS)
@pytest.mark.parametrize("name", TEMPLATE_BUGS)
def test_protocol_template_finds_a_bug_by_each_property(name, folder):
    new("protocol", "highest")
    edit(folder / "highest.py", *TEMPLATE_BUGS[name])
    clear_class_cache()  # another case has had a class of this name
    shown = import_module("test_highest")
    assert invariant_notes(sb.load("highest:HighestProcess")) == []
    with pytest.raises(AssertionError) as failure:
        shown.test_the_declared_properties_hold()
    (kind,) = failure.traceback[-1].locals["result"].failures
    assert name in kind


@pytest.mark.slow
@covers(f"{SKELETON}/threads_client.txt", "tickets_are_unique")
@covers(f"{SKELETON}/threads_scenario.txt", "tickets_are_unique")
def test_threads_template_finds_the_missing_lock(buggy, folder):
    new("program", "ticket_server", "--threads")
    lock = "no" if buggy else "yes"
    scenario = sb.load("ticket_server.yaml", parameters__server__env__LOCK=lock)
    assert_fails_only_if(buggy, "tickets_are_unique", scenario, seeds=range(50))
