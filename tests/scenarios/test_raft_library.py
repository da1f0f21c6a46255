"""Verify the claims in the descriptions of the Raft scenarios and the incidents."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import cache
from typing import Any

import pytest

from splitbrain.protocols.api import SECOND, Context, Log, NodeId, observation
from splitbrain.protocols.clients.messages import Request
from splitbrain.protocols.consensus.raft.configuration import Configuration
from splitbrain.protocols.consensus.raft.entries import Entry
from splitbrain.protocols.consensus.raft.membership import ChangeMembership
from splitbrain.protocols.consensus.raft.messages import AppendReply
from splitbrain.protocols.consensus.raft.observations import (
    BecameLeader,
    ConfigurationChanged,
    SnapshotTaken,
    SteppedDown,
)
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.machines.bank import Total, Transfer
from splitbrain.protocols.machines.counter import Add
from splitbrain.protocols.machines.kv import Get
from splitbrain.protocols.machines.lock import Acquire, LockService, Release
from splitbrain.scenarios.checks.registry import attach
from splitbrain.scenarios.loader import library, load, load_scenario
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.cluster import Cluster, OperationRecord
from splitbrain.sim.faults.faults import Crash

pytestmark = pytest.mark.moderate


HERE = "tests.scenarios.test_raft_library"
SEEDS = (1, *(pytest.param(seed, marks=pytest.mark.slow) for seed in (2, 3)))
Logs = Mapping[NodeId, Log[Entry]]


# -- instrumented and buggy servers ---------------------------------------------------------------


@observation
class BackedUp:
    """The follower ``peer`` rejected the leader's entries in the consistency check."""

    peer: NodeId


@observation
class ReadServed:
    """The server answered a read from its own state."""


class InstrumentedServer(RaftServer):
    """A correct server that also emits observations for rejected entries and served reads."""

    def decrement_next_index(self, ctx: Context, peer: NodeId, m: AppendReply) -> None:
        ctx.observe(BackedUp(peer))
        super().decrement_next_index(ctx, peer, m)

    def answer_read(self, ctx: Context, request: Request) -> None:
        ctx.observe(ReadServed())
        super().answer_read(ctx, request)


class CountsOldTerms(RaftServer):
    """A server that commits entries of old terms by counting replicas (the bug of figure 8)."""

    def may_commit(self, index: int) -> bool:
        return True


class ReadsAtOnce(InstrumentedServer):
    """A server that serves reads without confirming that it is still the leader."""

    def answer_or_queue_read(self, ctx: Context, request: Request) -> None:
        self.answer_read(ctx, request)


class ChangesAtOnce(RaftServer):
    """A server that switches configuration in one step, without joint consensus."""

    def next_configuration(self, operation: ChangeMembership) -> Configuration:
        new = [change.node for change in operation.changes]  # type: ignore[attr-defined]
        return Configuration((*self.configuration.voters, *new))


# -- runs -----------------------------------------------------------------------------------------


def changed_scenario(name: str, *changes: str) -> Scenario:
    return load_scenario(name, changes)


@cache
def run(name: str, seed: int, *changes: str) -> RunResult:
    return run_scenario(changed_scenario(name, *changes), seed, trace=False)


@pytest.fixture
def logs_at(monkeypatch: pytest.MonkeyPatch) -> dict[int, Logs]:
    """Capture logs during a run: insert times (µs) as keys, and read the values afterwards."""
    wanted: dict[int, Logs] = {}

    def look(cluster: Cluster, at_us: int) -> None:
        servers = {
            n: node.process for n, node in cluster.nodes.items() if "log" in dir(node.process)
        }
        wanted[at_us] = {name: process.log for name, process in servers.items()}

    def with_probes(cluster: Cluster, scenario: Scenario) -> dict[str, Any]:
        for at_us in wanted:
            cluster.engine.call_at(at_us, lambda at: look(cluster, at), at_us)
        return attach(cluster, scenario)

    monkeypatch.setattr("splitbrain.scenarios.runner.attach", with_probes)
    return wanted


def seen(result: RunResult, kind: type) -> list[tuple[int, NodeId, Any]]:
    """Return (time, server, observation) for each observation of class ``kind``."""
    return [(at, node, what) for at, node, what, _ in result.observations if type(what) is kind]


def elections(result: RunResult, from_us: int = 0, until_us: int = 1 << 60) -> list[NodeId]:
    """Return the winners of the elections in the given interval."""
    return [node for at, node, _ in seen(result, BecameLeader) if from_us < at <= until_us]


def reigns(result: RunResult) -> Iterator[tuple[NodeId, int, int]]:
    """Yield (server, start, end) for each period in which a server acted as leader."""
    crashes = [
        (usage.fault.at_us, node)
        for usage in result.usage
        if isinstance(usage.fault, Crash)
        for node in usage.targets
    ]
    ends = [(at, node) for at, node, _ in seen(result, SteppedDown)] + crashes
    for at, node, _ in seen(result, BecameLeader):
        yield (
            node,
            at,
            min((end for end, n in ends if n == node and end >= at), default=result.end_us),
        )


def leaders(result: RunResult, at_us: int) -> list[NodeId]:
    """Return the servers that act as leader at ``at_us``."""
    return [node for node, begun, ended in reigns(result) if begun <= at_us < ended]


def most_leaders(result: RunResult) -> int:
    """Return the largest number of servers that acted as leader simultaneously."""
    return max(len(leaders(result, begun)) for _, begun, _ in reigns(result))


def servers(result: RunResult) -> dict[NodeId, Any]:
    return {node: result.cluster.nodes[node].process for node in result.scenario.nodes}


def terms(log: Log[Entry]) -> list[int]:
    return [entry.term for entry in log]


def ended_ok(result: RunResult, *kinds: type) -> list[OperationRecord]:
    """Return the successful client operations of the given classes, in completion order."""
    ok = [r for r in result.history if r.outcome is not None and r.outcome.kind == "ok"]
    return sorted(
        (r for r in ok if isinstance(r.call, kinds)), key=lambda r: (r.completed_us or 0, r.id)
    )


def ok_between(result: RunResult, from_us: int, until_us: int, *kinds: type) -> int:
    return sum(from_us < (r.completed_us or 0) <= until_us for r in ended_ok(result, *kinds))


def administrated(result: RunResult) -> list[str | None]:
    """Return the outcomes of the administrative operations."""
    return [
        None if r.outcome is None else r.outcome.kind
        for r in result.history
        if type(r.call).__module__.startswith("splitbrain.protocols.consensus.")
    ]


RAFT = [name for name in library() if name[:5] == "raft-" and load(name).protocol == "raft"]


@pytest.mark.slow
@pytest.mark.parametrize("name", RAFT)
def test_raft_scenarios_check_the_log_and_linearizability(name: str) -> None:
    assert {"replicated-log", "linearizable"} <= {check.id for check in load(name).checks}
    found = dict(run(name, 1).checks)
    assert [verdict.verdict for verdict in found.values()] == ["ok"] * len(found)
    assert len(ended_ok(run(name, 1), object)) > 50  # clients were served, so there was something


# -- the figures of the paper ---------------------------------------------------------------------


FIGURE_7 = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6]


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_figure_7_begins_as_drawn_and_every_log_becomes_the_leaders(
    seed: int, logs_at: dict[int, Logs]
) -> None:
    logs_at[100_000] = {}
    result = run_scenario(load("raft-figure-7"), seed, trace=False)
    drawn = load("raft-figure-7").parameters["logs"]
    assert {node: terms(log) for node, log in logs_at[100_000].items()} == drawn
    assert [(n, what.term) for _, n, what in seen(result, BecameLeader)] == [("n1", 8)]
    logs = [process.log for process in servers(result).values()]
    assert terms(logs[0])[:11] == [*FIGURE_7, 8]
    assert all(log == logs[0] for log in logs)


@pytest.mark.slow
def test_figure_7_is_repaired_in_fewer_attempts_with_hints() -> None:
    def refusals(*changes: str) -> dict[NodeId, int]:
        reported = seen(
            run("raft-figure-7", 1, f"protocol={HERE}:InstrumentedServer", *changes), BackedUp
        )
        peers = [what.peer for at, _, what in reported if at < SECOND]  # later ones: overtaking
        return {peer: peers.count(peer) for peer in ("n3", "n6", "n7")}

    assert refusals() == {"n3": 1, "n6": 1, "n7": 1}
    single = refusals("parameters.fast_backup=false")
    assert single["n3"] >= 6  # from entry 10 back to entry 4, one at a time
    assert single["n6"] >= 5  # to entry 5
    assert single["n7"] >= 7  # to entry 3


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_figure_8_shows_a_majority_overwritten(seed: int, logs_at: dict[int, Logs]) -> None:
    logs_at.update({1_990_000: {}, 3_990_000: {}})
    result = run_scenario(load("raft-figure-8"), seed, trace=False)
    before, after = ({n: terms(log) for n, log in logs_at[at].items()} for at in sorted(logs_at))
    assert [node for node, log in before.items() if log == [1, 2]] == ["n1", "n2", "n3"]
    first, last = elections(result)
    other = {"n1": "n2", "n2": "n1"}[first]
    assert [node for node, log in after.items() if log == [1, 3]] == [other, "n3", "n5"]
    assert last == "n5"
    final = servers(result).values()
    assert all(terms(p.log)[:3] == [1, 3, 5] and p.commit_index > 3 for p in final)
    assert result.verdict.verdict == "ok"


@pytest.mark.slow
def test_figure_8_breaks_a_leader_that_counts_old_terms() -> None:
    result = run("raft-figure-8", 1, f"protocol={HERE}:CountsOldTerms")
    verdict = dict(result.checks)["replicated-log"]
    assert verdict.verdict == "violated"
    assert "directly committed index 2 of term 2 as leader of term 4" in verdict.why


@pytest.mark.parametrize("seed", SEEDS)
def test_figure_8_entry_survives_with_a_current_term_entry(seed: int) -> None:
    result = run("raft-figure-8", seed, "parameters.noop=true")
    assert "n5" not in elections(result)
    assert all(terms(p.log)[:3] == [1, 2, 4] for p in servers(result).values())
    assert result.verdict.verdict == "ok"


# -- elections ------------------------------------------------------------------------------------


@pytest.mark.slow
def test_narrow_timeouts_split_votes() -> None:
    def highest(seed: int, *changes: str) -> int:
        found = run("raft-split-vote", seed, *changes)
        assert len(elections(found)) == 3  # at the start and after each crash
        return max(int(process.current_term) for process in servers(found).values())

    narrow = [highest(seed) for seed in range(1, 6)]
    wide = [highest(seed, "parameters.election_timeout=[150ms, 300ms]") for seed in range(1, 6)]
    assert min(narrow) > max(wide)
    assert sum(narrow) > 3 * sum(wide)


@pytest.mark.parametrize("seed", SEEDS)
def test_leader_churn_counts_every_command_once(seed: int) -> None:
    result = run("raft-leader-churn", seed)
    crashed = [usage.targets for usage in result.usage]
    assert [len(targets) for targets in crashed] == [1] * 6
    for usage in result.usage:  # it was the leader, and another one followed while it was down
        at_us = usage.fault.at_us
        assert leaders(result, at_us - 1) == list(usage.targets)
        assert elections(result, at_us, at_us + SECOND)[0] not in usage.targets
    assert all(record.outcome is not None for record in result.history)
    added = len(ended_ok(result, Add))
    unknown = sum(r.outcome.kind == "info" for r in result.history if r.outcome is not None)
    counts = {process.machine.count for process in servers(result).values()}
    assert len(counts) == 1
    assert added <= counts.pop() <= added + unknown


@pytest.mark.parametrize("seed", SEEDS)
def test_rolling_restarts_fail_no_operation(seed: int) -> None:
    result = run("raft-rolling-restarts", seed)
    assert administrated(result) == ["ok"]
    assert "n3" in leaders(result, 5_999_999)
    assert elections(result, 6 * SECOND, 7 * SECOND)
    assert all(r.outcome is not None and r.outcome.kind == "ok" for r in result.history)
    assert max((r.completed_us or 0) - r.invoked_us for r in result.history) < 2 * SECOND
    installed = [what for _, _, what in seen(result, SnapshotTaken) if what.installed]
    assert installed
    ends = {(p.log.last_index, p.commit_index) for p in servers(result).values()}
    assert len(ends) == 1


# -- disks ----------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_a_wiped_server_is_filled_from_a_snapshot(seed: int, logs_at: dict[int, Logs]) -> None:
    logs_at.update({3_999_000: {}, 6_000_500: {}})
    result = run_scenario(load("raft-disk-wiped"), seed, trace=False)
    assert logs_at[3_999_000]["n2"].last_index > 50
    assert logs_at[6_000_500]["n2"].last_index == 0
    installed = [(at, n) for at, n, what in seen(result, SnapshotTaken) if what.installed]
    assert [n for _, n in installed] == ["n2"] and installed[0][0] > 6 * SECOND
    assert len({p.machine for p in servers(result).values()}) == 1


@pytest.mark.slow
def test_three_wiped_disks_of_five_lose_what_was_committed() -> None:
    """The three wiped servers elect a leader while the two intact ones are paused."""
    lost = "{at: 4s, for: 2s, crash: [n1, n2, n3]}, {at: 5s, disk: [n1, n2, n3], fault: wipe}"
    result = run("raft-disk-wiped", 1, f"faults=[{lost}, {{at: 4s, for: 3s, pause: [n4, n5]}}]")
    assert result.verdict.verdict == "violated"


@pytest.mark.parametrize("seed", SEEDS)
def test_a_slow_disk_costs_the_leadership_and_then_holds_up_nothing(seed: int) -> None:
    result = run("raft-slow-disk", seed)
    (slow,) = result.usage[0].targets
    assert leaders(result, 3 * SECOND) == [slow]
    (new,) = leaders(result, 4 * SECOND)
    assert new != slow and leaders(result, 8 * SECOND) == [new]
    later = [r for r in ended_ok(result, object) if 4 * SECOND < r.invoked_us < 8 * SECOND]
    assert len(later) > 200
    assert max((r.completed_us or 0) - r.invoked_us for r in later) < 100_000


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_a_lagging_follower_gets_a_snapshot_in_chunks(seed: int) -> None:
    result = run("raft-snapshot-lagging-follower", seed)
    installed = [(at, n) for at, n, what in seen(result, SnapshotTaken) if what.installed]
    assert [n for _, n in installed] == ["n2"]
    assert 6 * SECOND < installed[0][0] < 7 * SECOND
    snapshot = servers(result)["n2"].snapshot
    assert len(snapshot.machine.parts(2)) > 1
    assert len({(p.machine, p.sessions) for p in servers(result).values()}) == 1
    kept = run("raft-snapshot-lagging-follower", seed, "parameters.trailing=1000")
    assert not [what for _, _, what in seen(kept, SnapshotTaken) if what.installed]


# -- partitions -----------------------------------------------------------------------------------


def test_two_leaders_can_coexist_until_the_quorum_check() -> None:
    result = run("raft-split-brain", 1)
    (old,), (new,) = leaders(result, 5 * SECOND), leaders(result, 6 * SECOND)
    assert old != new
    assert most_leaders(result) == 2


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_a_minority_answers_no_read(seed: int) -> None:
    result = run("raft-minority-reads", seed, f"protocol={HERE}:InstrumentedServer")
    old, new = leaders(result, 6 * SECOND)
    assert leaders(result, 2 * SECOND) == [old]
    elected = next(at for at, node, _ in seen(result, BecameLeader) if node == new)
    reads = [(at, node) for at, node, _ in seen(result, ReadServed)]
    assert not [at for at, node in reads if node == old and 3 * SECOND < at < 9 * SECOND]
    assert len([at for at, node in reads if node == new and at > elected]) > 100
    assert result.verdict.verdict == "ok"


@pytest.mark.slow
def test_a_leader_that_reads_at_once_is_found() -> None:
    result = run("raft-minority-reads", 1, f"protocol={HERE}:ReadsAtOnce")
    old, new = leaders(result, 6 * SECOND)
    elected = next(at for at, node, _ in seen(result, BecameLeader) if node == new)
    assert [at for at, node, _ in seen(result, ReadServed) if node == old and at > elected]
    assert dict(result.checks)["linearizable"].verdict == "violated"
    assert dict(result.checks)["replicated-log"].verdict == "ok"


@pytest.mark.parametrize("seed", SEEDS)
def test_membership_change_fails_in_a_partition_and_succeeds_afterwards(seed: int) -> None:
    result = run("raft-membership-under-partition", seed)
    transfer, during, after = administrated(result)
    assert (transfer, after) == ("ok", "ok") and during in ("info", "fail")
    five = ("n1", "n2", "n3", "n4", "n5")
    changes = seen(result, ConfigurationChanged)
    assert min(at for at, _, _ in changes) > 8 * SECOND
    assert {p.configuration for p in servers(result).values()} == {Configuration(five)}
    assert leaders(result, 3 * SECOND) == ["n1"]
    assert set(leaders(result, 5 * SECOND)) < {"n2", "n3"}


@pytest.mark.slow
def test_a_change_in_one_step_makes_two_leaders() -> None:
    protocol = f"protocol={HERE}:ChangesAtOnce"
    result = run("raft-membership-under-partition", 1, protocol)
    assert len(leaders(result, 5 * SECOND)) == 2
    assert {name: found.verdict for name, found in result.checks} == {
        "replicated-log": "violated",
        "linearizable": "violated",
    }


@pytest.mark.parametrize("seed", SEEDS)
def test_leader_without_acknowledgements_steps_down(seed: int) -> None:
    result = run("raft-one-way-leader-cut", seed)
    assert leaders(result, 3 * SECOND) == ["n1"]
    assert "n1" not in leaders(result, 4 * SECOND) != []
    assert ok_between(result, 4 * SECOND, 8 * SECOND, object) > 100


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_without_the_quorum_check_a_deaf_leader_stays(seed: int) -> None:
    result = run("raft-one-way-leader-cut", seed, "parameters.check_quorum=false")
    assert leaders(result, 3 * SECOND) == leaders(result, 7_900_000) == ["n1"]
    assert ok_between(result, 3_100_000, 8 * SECOND, object) == 0
    assert ok_between(result, 8 * SECOND, 12 * SECOND, object) > 50
    assert result.verdict.verdict == "ok"


UNPROTECTED = tuple(
    f"parameters.{name}=false" for name in ("pre_vote", "check_quorum", "sticky_leader")
)
DURING = (3 * SECOND, 11 * SECOND)


@pytest.mark.parametrize("name", ["raft-bridge-partition", "raft-chained-partition"])
@pytest.mark.parametrize("seed", SEEDS)
def test_protected_leaders_stay(name: str, seed: int) -> None:
    result = run(name, seed)
    assert elections(result, *DURING) == []
    assert leaders(result, 10 * SECOND) == ["n1"]


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_a_bridge_carries_terms_to_an_unprotected_leader(seed: int) -> None:
    result = run("raft-bridge-partition", seed, *UNPROTECTED)
    assert elections(result, *DURING)
    assert leaders(result, 10 * SECOND) == ["n3"]
    assert result.verdict.verdict == "ok"


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_a_chain_has_no_stable_leader_without_protection(seed: int) -> None:
    result = run("raft-chained-partition", seed, *UNPROTECTED)
    assert len(elections(result, *DURING)) >= 10
    lost = ok_between(run("raft-chained-partition", seed), *DURING, object)
    assert ok_between(result, *DURING, object) < 2 / 3 * lost
    assert result.verdict.verdict == "ok"


# -- clocks ---------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_a_lease_ends_before_the_next_leader_comes(seed: int) -> None:
    result = run("raft-lease-clock-skew", seed, f"protocol={HERE}:InstrumentedServer")
    cut = 4 * SECOND
    elected = next(at for at, node, _ in seen(result, BecameLeader) if node != "n1" and at > cut)
    reads = [at for at, node, _ in seen(result, ReadServed) if node == "n1"]
    assert [at for at in reads if cut + 10_000 < at < elected]  # no round reaches a quorum
    assert not [at for at in reads if elected <= at < cut + SECOND]


@pytest.mark.slow
def test_clock_drift_beyond_the_bound_causes_stale_reads() -> None:
    result = run("raft-lease-clock-skew", 1, "faults.0.ppm=-600000")
    assert dict(result.checks)["linearizable"].verdict == "violated"
    assert "leases are exclusive" in dict(result.checks)["replicated-log"].why


# -- machines -------------------------------------------------------------------------------------


@pytest.mark.parametrize("seed", SEEDS)
def test_the_bank_keeps_its_total(seed: int) -> None:
    result = run("raft-bank", seed)
    done = [r for r in ended_ok(result, Transfer) if r.outcome is not None and r.outcome.value]
    totals = [r.outcome.value for r in ended_ok(result, Total) if r.outcome is not None]
    assert len(done) > 100 and len(totals) > 20
    assert totals == [800] * len(totals)
    machines = [process.machine for process in servers(result).values()]
    assert [sum(bank.accounts.values()) for bank in machines] == [800] * 5
    assert len({bank.accounts for bank in machines}) == 1
    assert set(machines[0].accounts.values()) != {100}


@pytest.mark.parametrize("seed", SEEDS)
def test_tokens_increase_and_old_ones_are_refused(seed: int) -> None:
    result = run("raft-lock", seed)
    assert len(set(elections(result))) >= 2
    released: dict[tuple[str, str, int], int] = {}
    refused = held_by_another = 0
    holder: dict[str, str] = {}
    for record in ended_ok(result, Acquire, Release):
        call, value = record.call, record.outcome.value if record.outcome else None
        if isinstance(call, Acquire) and value is not None:
            holder[call.name] = call.owner
        elif isinstance(call, Release):
            key = (call.name, call.owner, call.token)
            if key in released:  # once more, with a token given back
                assert value is False
                refused += 1
                held_by_another += holder.get(call.name) not in (None, call.owner)
            elif value:
                released[key] = record.id
                holder.pop(call.name, None)
    assert refused > 20 and held_by_another > 0
    tokens = tokens_in_order(result)
    assert len(tokens) > 50
    assert tokens == sorted(set(tokens))


def tokens_in_order(result: RunResult) -> list[int]:
    """Return the issued fencing tokens in log order; a retried request gets no new token."""
    locks, tokens, applied = LockService(), [], set()
    for entry in servers(result)["n1"].log:
        request = entry.command
        if not isinstance(request, Request):
            continue
        number = (request.client, request.session, request.sequence)
        if number in applied:
            continue
        applied.add(number)
        before = locks.issued
        locks, answer = locks.apply(request.command, entry.time_us)
        if locks.issued > before:
            tokens.append(answer)
    assert locks == servers(result)["n1"].machine
    return tokens


# -- incidents ------------------------------------------------------------------------------------


@pytest.mark.slow
def test_a_half_dead_switch_deposes_leaders_until_n2_wins() -> None:
    deposed = []
    for seed in range(1, 6):
        result = run("cloudflare-2020-11-02", seed)
        assert leaders(result, 3 * SECOND) == ["n1"]
        deposed.append(len(elections(result, 3 * SECOND, 13 * SECOND)))
        if "n2" in elections(result, 3 * SECOND, 12 * SECOND):
            assert leaders(result, 13 * SECOND) == ["n2"]
    assert min(deposed) >= 1
    assert sum(deposed) > len(deposed)  # some more than once


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_pre_vote_and_a_sticky_leader_would_have_helped(seed: int) -> None:
    cure = ("parameters.pre_vote=true", "parameters.sticky_leader=true")
    result = run("cloudflare-2020-11-02", seed, *cure)
    assert leaders(result, 3 * SECOND) == leaders(result, 13 * SECOND) == ["n1"]
    assert elections(result, 3 * SECOND, 13 * SECOND) == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_writes_stranded_in_the_east_are_never_acknowledged(
    seed: int, logs_at: dict[int, Logs]
) -> None:
    cut, healed = 10 * SECOND, 53 * SECOND
    logs_at[healed - 1000] = {}
    result = run_scenario(load("github-2018-10-21"), seed, trace=False)
    assert leaders(result, cut) == ["n1"]
    east, west = leaders(result, healed - 1000)
    assert east == "n1" and west in ("n3", "n4", "n5")
    log = logs_at[healed - 1000]["n1"]
    final = servers(result)["n1"].log
    stranded = [i for i in range(1, log.last_index + 1) if final[i] != log[i]]
    assert len(stranded) >= 3
    first = log[stranded[0]].command.command
    assert any(r.call == first and r.invoked_us >= cut - 100_000 for r in result.history)
    kept = {
        (e.command.client, e.command.session, e.command.sequence): e for e in final if is_request(e)
    }
    for record in ended_ok(result, object):  # every acknowledged write is in the final log
        if cut < (record.completed_us or 0) < healed and not isinstance(record.call, Get):
            assert any(e.command.command == record.call for e in kept.values())
    assert ok_between(result, 15 * SECOND, healed, object) > 100


def is_request(entry: Entry) -> bool:
    return isinstance(entry.command, Request)
