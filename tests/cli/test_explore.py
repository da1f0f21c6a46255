"""``splitbrain explore``: verdicts, exit codes and output."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path
from unittest.mock import ANY

import pytest

from splitbrain.sim.explore import parallel
from tests.cli.conftest import Splitbrain
from tests.cli.explored_module import MODULE

pytestmark = pytest.mark.moderate


LOCK = """\
name: lock
title: Two that want the same lock
protocol: hasty_lock:Hasty
nodes: 2
workload:
  - {at: 1s, node: n1, invoke: Claim}
  - {at: 2s, node: n2, invoke: Claim}
faults:
  - {at: 2s, for: 1s, crash: n2}
checks: [linearizable]
duration: 6s
"""
ELECTION = ("explore", "raft", "--timeouts", "1", "--messages", "3", "--limit", "current_term=1")


@pytest.fixture
def lock(folder: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    (folder / "hasty_lock.py").write_text(MODULE)
    path = folder / "lock.yaml"
    path.write_text(LOCK)
    monkeypatch.syspath_prepend(str(folder))
    monkeypatch.delitem(__import__("sys").modules, "hasty_lock", raising=False)
    return path


@pytest.mark.slow
def test_a_bounded_raft_election_is_exhausted(splitbrain: Splitbrain) -> None:
    done = splitbrain(*ELECTION, "--verbose")
    assert done.exit_code == 0
    lines = done.stdout.splitlines()
    assert lines[2] == "HOLDS: one leader a term, one entry an index"
    assert "  holds in all 3655 states" in lines
    assert any("nodes 3, network multiset, timeouts 1, messages 3" in line for line in lines)
    assert "  exhausted     every state within these bounds was visited" in lines
    assert "states/s with 1 process" in done.stderr


@pytest.mark.slow
def test_stdout_is_deterministic(splitbrain: Splitbrain) -> None:
    assert splitbrain(*ELECTION).stdout == splitbrain(*ELECTION).stdout


@pytest.mark.slow
def test_the_result_does_not_depend_on_the_worker_count(splitbrain: Splitbrain) -> None:
    one, two = splitbrain(*ELECTION), splitbrain(*ELECTION, "--workers", "2")
    assert (one.exit_code, one.stdout) == (two.exit_code, two.stdout)


def test_a_counterexample_is_printed_once_with_its_bounds(
    splitbrain: Splitbrain, lock: Path
) -> None:
    done = splitbrain("explore", lock, "--invariant", "hasty_lock:one_holder")
    assert (done.exit_code, done.stderr) == (1, "")
    lines = done.stdout.splitlines()
    assert lines[2].startswith("VIOLATED: hasty_lock:one_holder")
    assert [line.split()[:4] for line in lines if "Claim" in line and "holds" in line] == [
        ["0.001s", "n1", "invokes", "Claim;"],
        ["0.002s", "n2", "invokes", "Claim;"],
    ]
    assert any(line.startswith("  bounds: nodes") for line in lines)
    assert "not explored: the scenario's faults" in done.stdout
    assert done.stdout.count("linearizable") == 1  # it was left out, which is said once
    assert "fingerprints" not in done.stdout


def test_a_core_protocol_without_properties_means_its_demo(splitbrain: Splitbrain) -> None:
    for words in ((), ("--set", "nodes=4"), ("--set", "link=1ms")):
        done = splitbrain("explore", "2pc", "--depth", "1", *words)
        assert done.exit_code == 4
        assert done.stdout.startswith("demo-two-phase-commit (model checking)\n\nINCONCLUSIVE: AC1")
        assert "1 step reached, 1 state unexpanded" in " ".join(done.stdout.split())


def test_the_demo_makes_one_call_unless_more_are_asked_for(splitbrain: Splitbrain) -> None:
    done = splitbrain("explore", "2pc", "--timeouts", "0")
    assert done.exit_code == 0 and "HOLDS: AC1 to AC4" in done.stdout
    assert "not explored: 2 more calls of the workload" in done.stdout
    more = splitbrain("explore", "2pc", "--calls", "2", "--depth", "1", "--json")
    assert json.loads(more.stdout)["bounds"]["operations"] == 2


def test_the_only_transaction_of_a_counterexample_is_t1(splitbrain: Splitbrain) -> None:
    done = splitbrain("explore", "two-phase-commit", "--mistake", "decides-before-all-votes")
    assert done.exit_code == 1
    assert "(transaction T1)" in done.stdout and "T2" not in done.stdout


def test_a_core_protocol_with_an_invariant_runs_alone(splitbrain: Splitbrain, lock: Path) -> None:
    done = splitbrain("explore", "2pc", "--invariant", "hasty_lock:always_true", "--json")
    assert json.loads(done.stdout)["bounds"]["nodes"] == 3


def test_verbose_prints_a_counterexample_step_by_step(splitbrain: Splitbrain, lock: Path) -> None:
    done = splitbrain("explore", lock, "--invariant", "hasty_lock:one_holder", "--verbose")
    assert done.exit_code == 1
    assert done.stdout.splitlines()[2:13] == [
        "VIOLATED: hasty_lock:one_holder",
        "  hasty_lock:one_holder: n1 and n2 hold it, after 2 steps",
        "INCONCLUSIVE: linearizable",
        ANY,
        "",
        "steps to the violation: hasty_lock:one_holder",
        "  1. call 1 at n1: Claim()",
        "       n1.holds: False → True",
        "       sends to n2: Claimed()",
        "  2. call 2 at n2: Claim()",
        "       n2.holds: False → True",
    ]
    assert "not explored: the scenario's faults" in done.stdout
    assert done.stdout.count("linearizable") == 1  # it was left out, which is said once


@pytest.mark.slow
def test_a_seeded_bug_is_found_and_the_correct_protocol_passes(splitbrain: Splitbrain) -> None:
    """Two candidates that already voted for themselves also vote for each other, in 6 steps."""
    words = (
        "explore", "hunt-bare-raft", "--nodes", "3", "--timeouts", "1", "--messages", "6",
        "--limit", "current_term=1", "--clients", "0", "--verbose",
    )  # fmt: skip
    right, wrong = splitbrain(*words), splitbrain(*words, "--mistake", "votes-twice")
    assert (right.exit_code, wrong.exit_code) == (0, 1)
    assert "HOLDS: somebody leads" in right.stdout
    assert "election safety (§5.2): n1 and n2 led term 1, after 6 steps" in wrong.stdout
    assert "  6. deliver n1 → n2: VoteReply(term=1, granted=True)" in wrong.stdout
    assert "  states        2,524 distinct, to depth 15" in right.stdout


@pytest.mark.slow
def test_state_values_works_in_model_checking_and_runs(splitbrain: Splitbrain, lock: Path) -> None:
    invariant = "hasty_lock:nobody_holds"
    explored = splitbrain("explore", lock, "--invariant", invariant)
    assert f"VIOLATED: {invariant}" in explored.stdout
    lock.write_text(LOCK.replace("linearizable", f"{{always: {{that: '{invariant}'}}}}"))
    assert "the predicate is false" in splitbrain("run", lock, "--no-trace").stdout


def test_json_contains_the_counterexample(splitbrain: Splitbrain, lock: Path) -> None:
    done = splitbrain("explore", lock, "--invariant", "hasty_lock:one_holder", "--json")
    assert done.exit_code == 1
    output = json.loads(done.stdout)
    assert (output["schema"], output["verdict"]) == ("splitbrain.exploration/1", "violated")
    [found] = output["properties"]
    assert [(s["kind"], s["node"]) for s in found["path"]] == [("call", "n1"), ("call", "n2")]
    assert found["path"][1]["changes"] == [
        {"node": "n2", "field": "holds", "old": False, "new": True}
    ]


def test_a_true_invariant_exits_with_0(splitbrain: Splitbrain, lock: Path) -> None:
    words = ("explore", lock, "--invariant", "hasty_lock:always_true", "--crashes", "1")
    assert splitbrain(*words).exit_code == 4  # linearizable cannot evaluate these operations
    assert splitbrain(*words, "--set", "checks=[]").exit_code == 0


def test_a_pass_lists_the_unsupported_checks(splitbrain: Splitbrain, lock: Path) -> None:
    lock.write_text(LOCK.replace("linearizable", "{eventual-leader: {bound: 1s}}"))
    done = splitbrain("explore", lock, "--invariant", "hasty_lock:always_true")
    assert done.exit_code == 0 and "not checked: eventual-leader" in done.stdout


@pytest.mark.slow
def test_a_model_without_properties_is_rejected(splitbrain: Splitbrain, lock: Path) -> None:
    done = splitbrain("explore", lock)
    assert (done.exit_code, done.stdout) == (2, "")
    assert "the check linearizable: cannot infer the model of the history" in done.stderr
    assert "give --invariant module:function" in done.stderr
    alone = splitbrain("explore", "paxos")
    assert alone.exit_code == 2
    assert "explore a scenario with checks, such as paxos-crashes" in alone.stderr


def test_a_spent_budget_is_inconclusive(splitbrain: Splitbrain) -> None:
    done = splitbrain("explore", "raft", "--depth", "3")
    assert done.exit_code == 4
    assert "depth limit of 3 steps reached" in " ".join(done.stdout.split())


@pytest.mark.slow
def test_pct_prints_its_probability_bound(splitbrain: Splitbrain) -> None:
    words = ("--strategy", "pct", "--walks", "20", "--depth", "15", "--verbose")
    done = splitbrain("explore", "raft", *words)
    assert done.exit_code == 4
    assert "1/(n·k^(d-1)) =" in done.stdout


@pytest.mark.parametrize(
    ("words", "output"),
    [
        (("nothing-like-it",), "nothing-like-it"),
        (("raft", "--limit", "term"), "FIELD=N, such as current_term=2"),
        (("raft", "--limit", "current_tern=2"), "did you mean 'current_term'?"),
        (("raft", "--invariant", "nomodule"), "module:function"),
        (("raft", "--invariant", "no_such_module:f"), "can be imported"),
        (("paxos", "--set", "nodes=3"), "--set changes a scenario"),
        (("raft", "--reduction", "on", "--messages", "3"), "bound timeouts instead"),
        (("raft", "--time", "soon"), "soon"),
        (("raft", "--timeouts", "n2"), "such as 1, or a number per node, such as n2=1,n3=2"),
        (("raft", "--timeouts", "n9=1"), "allowed: a node: n1, n2, n3"),
        (("raft", "--strategy", "dfs", "--depth", "3"), "iddfs"),
        (("chain-replication", "--nodes", "3"), "write --set 'nodes={master: [m], server: [s1,"),
    ],
)
def test_invalid_options_are_explained(
    splitbrain: Splitbrain, words: tuple[str, ...], output: str
) -> None:
    done = splitbrain("explore", *words)
    assert done.exit_code == 2
    assert output in done.stderr


def test_a_handler_exception_is_attributed_to_the_protocol(
    splitbrain: Splitbrain, lock: Path
) -> None:
    text = MODULE.replace("self.taken = True", "raise RuntimeError('oh')")
    (lock.parent / "angry_lock.py").write_text(text)
    lock.write_text(LOCK.replace("hasty_lock", "angry_lock"))
    done = splitbrain("explore", lock, "--invariant", "angry_lock:always_true")
    assert done.exit_code == 3
    assert "RuntimeError: oh" in done.stderr
    assert "This is a bug in the protocol or in a check." in done.stderr


@pytest.mark.skipif(sys.platform == "win32", reason="it cannot fork workers")
@pytest.mark.parametrize("workers", ["1", "2"])
def test_an_exception_of_an_invariant_is_attributed_to_its_line(
    splitbrain: Splitbrain, lock: Path, monkeypatch: pytest.MonkeyPatch, workers: str
) -> None:
    monkeypatch.setattr(parallel, "MIN_STATES_PER_WORKER", 0)  # fork at once
    source = "def misspelt(state):\n    return all(not p.taken or p.hold for p in state.values())\n"
    (lock.parent / "typo.py").write_text(source)
    done = splitbrain("explore", lock, "--invariant", "typo:misspelt", "--workers", workers)
    assert done.exit_code == 3
    assert "AttributeError" in done.stderr and "typo.py:2, in " in done.stderr
    assert "This is a bug in the protocol or in a check." in done.stderr


def test_symmetry_needs_two_uncalled_nodes(splitbrain: Splitbrain, lock: Path) -> None:
    words = ("explore", "hasty_lock:Hasty", "--invariant", "hasty_lock:always_true")
    idle = splitbrain(*words, "--symmetry", "nodes", "--crashes", "1")
    assert idle.exit_code == 4 and "no step is enabled" in idle.stdout  # accepted, but has no calls
    done = splitbrain(*words, "--symmetry", "nodes", "--nodes", "1")
    assert done.exit_code == 2 and "at least two nodes" in done.stderr


@pytest.mark.slow
def test_a_linearizability_counterexample_is_stored_and_replays(
    splitbrain: Splitbrain, folder: Path
) -> None:
    words = ("explore", "abd-rolling-restarts", "--timeouts", "0", "--calls", "1")
    done = splitbrain(*words, "--mistake", "writes-to-one", "--out", folder / "found")
    assert done.exit_code == 1
    assert "VIOLATED: linearizable" in done.stdout
    assert "c2's get(k1) returned None; expected" in done.stdout
    assert f"splitbrain shrink {folder / 'found'}" in done.stdout
    again = splitbrain("replay", folder / "found")
    assert (again.exit_code, again.stdout[:9]) == (0, "IDENTICAL")


@pytest.mark.slow
def test_counterexamples_with_crashes_and_partitions_replay(
    splitbrain: Splitbrain, folder: Path
) -> None:
    words = ("explore", "two-phase-partition", "--timeouts", "0", "--partitions", "1")
    more = ("--crashes", "1", "--invariant", "late:soon", "--calls", "1", "--out", folder / "found")
    (folder / "late.py").write_text(
        "def soon(state):\n    return not (state.partition and state['n2'] is None)\n"
    )
    assert splitbrain(*words, *more).exit_code == 1
    assert splitbrain("replay", folder / "found").exit_code == 0


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:the key 'n4/z' goes to")  # three nodes have no n4
def test_timeouts_can_be_bounded_per_node(splitbrain: Splitbrain, folder: Path) -> None:
    words = ("explore", "three-phase-split", "--nodes", "3", "--set", "parameters.shards=[n2,n3]")
    more = ("--calls", "1", "--drops", "1", "--timeouts", "n1=1,n2=2", "--out", folder / "found")
    done = splitbrain(*words, *more, "--set", "assumptions.early_timers=true")
    assert done.exit_code == 1 and "timeouts n1=1 n2=2" in done.stdout
    assert splitbrain("replay", folder / "found").exit_code == 0


@pytest.mark.slow
def test_a_bundled_scenario_is_explored_with_its_checks(splitbrain: Splitbrain) -> None:
    done = splitbrain("explore", "two-phase-transfers", "--depth", "2", "--json")
    output = json.loads(done.stdout)
    assert [one["property"] for one in output["properties"]] == [
        "AC1 to AC4",
        "atomic-transactions",
    ]
    assert output["unique"] > 10


ECHO = """
import splitbrain as sb

@sb.message
class Ping:
    pass

@sb.process
class Echo:
    me: sb.NodeId
    hops: int = sb.volatile(0)

    def on_start(self, ctx):
        if START:
            ctx.send(self.me, Ping())

    @sb.on(Ping)
    def receive_ping(self, ctx, src, ping):
        self.hops += 1

def quiet(state):
    return not any(p.hops for p in state.processes)
"""


@pytest.mark.slow
def test_counterexample_that_a_fix_removed_replays_as_different(
    splitbrain: Splitbrain, folder: Path
) -> None:
    (folder / "echoes.py").write_text(ECHO.replace("START", "True"))
    words = ("explore", "echoes:Echo", "--invariant", "echoes:quiet", "--out", folder / "found")
    assert splitbrain(*words).exit_code == 1
    (folder / "echoes.py").write_text(ECHO.replace("START", "False"))
    command = (sys.executable, "-m", "splitbrain", "replay", "found", "--json")
    done = subprocess.run(command, cwd=folder, capture_output=True, check=False)
    assert (done.returncode, json.loads(done.stdout)["outcome"]) == (1, "different-code")
