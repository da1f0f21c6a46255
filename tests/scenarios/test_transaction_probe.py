"""Under `checks: auto`, two-phase commit must be able to commit again on the keys it has used."""

import pytest
from click.testing import CliRunner

import splitbrain as sb
from splitbrain.cli import main
from splitbrain.protocols.commit.two_phase import TwoPhaseCommit
from splitbrain.scenarios.runner import run_scenario
from tests.scenarios.generated_commits import outcome_of, run_generated

pytestmark = pytest.mark.moderate


@sb.process
class KeepsLocksOnAbort(TwoPhaseCommit):
    def apply_outcome(self, tx, commit):
        locks = self.locks
        super().apply_outcome(tx, commit)
        if not commit:
            self.locks = locks


@sb.process
class KeepsReadLocks(TwoPhaseCommit):
    def apply_outcome(self, tx, commit):
        record = self.prepared.get(tx)
        super().apply_outcome(tx, commit)
        if record is not None and not record.writes:
            self.acquire_locks(record)


@sb.process
class AbortsAfterRestart(TwoPhaseCommit):
    def on_all_voted_yes(self, ctx, tx):
        self.decide(ctx, tx, self.boots == 1, "recovering")


@sb.process
class NeverTrustsAgain(TwoPhaseCommit):
    """After one vote timeout, aborts even the transactions that do not need the silent node."""

    has_timed_out: bool = sb.volatile(False)

    def on_vote_timeout(self, ctx, t):
        self.has_timed_out = True
        super().on_vote_timeout(ctx, t)

    def on_all_voted_yes(self, ctx, tx):
        self.decide(ctx, tx, not self.has_timed_out, "a node is suspected")


@sb.process
class RaisesAfterRestart(TwoPhaseCommit):
    def on_all_voted_yes(self, ctx, tx):
        assert self.boots == 1
        super().on_all_voted_yes(ctx, tx)


@sb.process
class HasReadOnlyKeys(TwoPhaseCommit):
    """A correct design, in which nobody may write a key that is called `config`."""

    def vote_yes(self, ctx, record, found):
        if any(key.endswith("/config") for key, _ in record.writes):
            self.vote_no(ctx, record.coordinator, record)
        else:
            super().vote_yes(ctx, record, found)


@sb.process
class KeepsItsVote(TwoPhaseCommit):
    def send_vote(self, ctx, coordinator, participants, vote):
        if coordinator == self.me:
            super().send_vote(ctx, coordinator, participants, vote)


@sb.process
class RefusesRemoteWritesAtN3(TwoPhaseCommit):
    def vote_yes(self, ctx, record, found):
        if self.me == "n3" != record.coordinator and record.writes:
            self.vote_no(ctx, record.coordinator, record)
        else:
            super().vote_yes(ctx, record, found)


def transaction(at, **arguments):
    return {"at": at, "node": "n1", "invoke": "Transact", "with": arguments}


# The faults at 1 s meet the third transaction after the participants have voted.
WORKLOAD = [
    transaction("0s", read=["n2/a"], add={"n3/a": 1}),
    transaction("500ms", read=["n2/a", "n3/a"]),
    transaction("998500us", write={"n2/b": "text"}, add={"n3/b": 1}),
    transaction("1200ms", add={"n2/c": 1, "n3/c": 1}),
]
HEALED_CUT = {"at": "1s", "for": "1s", "partition": {"isolate": "n3"}}
COORDINATOR_RESTARTS = {"at": "2s", "for": "1s", "crash": "n1"}


def scenario_of(protocol, *faults, **settings):
    return {
        "protocol": protocol,
        "nodes": 3,
        "workload": WORKLOAD,
        "faults": list(faults),
        "checks": "auto",
        **settings,
    }


def violation_of(run):
    result = dict(run.checks).get("recovers")
    return result.why if result is not None and result.verdict == "violated" else ""


@pytest.mark.parametrize(
    ("protocol", "faults", "keys"),
    [
        (KeepsLocksOnAbort, [HEALED_CUT], "n2/b, n3/b"),
        (KeepsLocksOnAbort, [{"at": "1100ms", "crash": "n3"}], "n2/c"),
        (KeepsLocksOnAbort, [HEALED_CUT, {"at": "3s", "crash": "n1"}], "n2/b"),
        (KeepsReadLocks, [], "n2/a, n3/a"),
        (AbortsAfterRestart, [COORDINATOR_RESTARTS], "n2/a, n3/a"),
        (NeverTrustsAgain, [{"at": "1s", "pause": "n3"}], "n2/a"),
    ],
)
def test_bug_is_violated_where_the_correct_protocol_passes(protocol, faults, keys):
    run = sb.run(scenario_of(protocol, *faults), trace=False)
    assert f"cannot commit a transaction on {keys}, although" in violation_of(run)
    correct = sb.run(scenario_of("2pc", *faults), trace=False)
    assert correct.passed and any(one.is_extended for one in correct.conclusion.outcomes.values())


def test_heavy_loss_hides_kept_locks_only_if_it_lasts_and_then_nothing_passes():
    def run(protocol, **settings):
        loss = {"at": "2s", "link": "all", "loss": "95%"}
        return sb.run(scenario_of(protocol, HEALED_CUT, loss, **settings), trace=False)

    assert run(KeepsLocksOnAbort).verdict == "unknown"
    assert run("2pc").verdict == "unknown"
    broken = run(KeepsLocksOnAbort, ends_in_calm=["faults"])
    assert "cannot commit a transaction on n2/b, n3/b, although" in violation_of(broken)
    assert run("2pc", ends_in_calm=["faults"]).passed


def test_successes_on_other_keys_do_not_excuse_a_leak():
    later = transaction("3s", add={"n2/d{i}": 1, "n3/d{i}": 1}) | {"every": "100ms", "times": 9}
    run = sb.run(scenario_of(KeepsLocksOnAbort, HEALED_CUT, workload=[*WORKLOAD, later]))
    assert violation_of(run)


def test_leak_is_found_under_a_loss_that_never_ends():
    scenario = {"protocol": KeepsLocksOnAbort, "nodes": 3, "link": {"loss": "5%"}, "checks": "auto"}
    assert violation_of(sb.run(scenario, trace=False))


@pytest.mark.parametrize(
    ("fault", "excuse"),
    [
        ({"crash": "n1"}, "cut off, or a key that is locked in doubt at n2, n3;"),
        ({"crash": "n3"}, "needs n3, which stays down, paused or cut off;"),
        (
            {"partition": {"from": "n1", "to": ["n3"]}},
            "n3, which stays down, paused or cut off, or",
        ),
    ],
)
def test_note_says_which_transactions_a_lasting_fault_excuses(fault, excuse):
    run = sb.run(scenario_of("2pc", {"at": "1s", **fault}))
    (note,) = run.conclusion.notes
    assert run.passed and excuse in note and "transactions on the other keys commit" in note


@pytest.mark.parametrize("fault", [{"crash": "n2"}, {"partition": {"isolate": "n2"}}])
def test_no_transaction_is_owed_over_a_relay_that_is_gone(fault):
    line = {"line": None, "mode": "hops"}  # n1 reaches n3 only through n2
    run = sb.run(scenario_of("2pc", {"at": "700ms", **fault}, topology=line), trace=False)
    assert run.passed and "needs n2, n3, which stay down" in " ".join(run.conclusion.notes)


def test_note_names_the_lasting_delay_that_the_calm_ends():
    delay = {"at": "700ms", "link": "all", "delay": "3s"}
    scenario = {"protocol": "2pc", "nodes": 3, "faults": [delay], "checks": "auto"}
    run = sb.run(scenario, trace=False, ends_in_calm=["faults"])
    assert "a longer run without the link fault at 700ms," in " ".join(run.conclusion.notes)


def test_leak_is_found_under_a_nemesis_in_safety_mode():
    nemesis = {"kinds": ["pause"], "mode": "safety"}
    run = sb.run(scenario_of(KeepsReadLocks, nemesis=nemesis), trace=False)
    assert violation_of(run)


def test_correct_protocol_is_not_said_to_be_untested_if_its_last_call_aborts():
    run = sb.run(scenario_of("2pc", HEALED_CUT))
    assert run.passed and "was not tested" not in str(run)
    assert "in a longer run, transactions on the same keys commit" in " ".join(run.conclusion.notes)


@pytest.mark.parametrize(
    ("scenario", "reason"),
    [
        (
            scenario_of(HasReadOnlyKeys, workload=[transaction("0s", read=["n2/config"])]),
            "even in a new cluster",
        ),
        (
            scenario_of(
                "2pc", {"at": "2s", "restart": "n1", "parameters": {"vote_timeout": "1us"}}
            ),
            "may have changed a node for good",
        ),
        (
            scenario_of(
                "2pc", {"at": "1s", "message": "n2", "type": "Vote", "does": "drop", "times": "all"}
            ),
            "is not over when the run ends",
        ),
        (scenario_of("2pc", service="1ms"), "may stay overloaded"),
    ],
)
@pytest.mark.filterwarnings("ignore:a round trip")
def test_run_that_cannot_be_judged_says_why(scenario, reason):
    run = sb.run(scenario)
    assert run.passed and reason in " ".join(run.conclusion.notes)


@pytest.mark.parametrize("protocol", [KeepsItsVote, RefusesRemoteWritesAtN3])
def test_local_and_read_only_commits_do_not_pass_a_protocol_that_commits_nothing_else(protocol):
    local = transaction("2s", add={"n1/e": 1})
    run = sb.run(scenario_of(protocol, workload=[*WORKLOAD, local]))
    assert run.verdict.verdict == "unknown"
    assert "no transaction that needs n1–n3 has committed" in dict(run.checks)["recovers"].why


@pytest.mark.slow
@pytest.mark.parametrize("protocol", [KeepsItsVote, RefusesRemoteWritesAtN3])
def test_assumed_local_transactions_do_not_make_a_seed_hold(protocol):
    scenario = sb.load({"protocol": protocol, "nodes": 3, "nemesis": "auto", "checks": "auto"})
    verdicts = [sb.run(scenario, seed, trace=False).verdict.verdict for seed in (1, 2, 3)]
    assert verdicts == ["unknown"] * 3


def test_exception_in_a_late_transaction_is_a_violation():
    scenario = sb.load(scenario_of(RaisesAfterRestart, COORDINATOR_RESTARTS))
    run = run_scenario(scenario, 1, raises=False)
    assert run.error is not None and run.end_us > scenario.duration_us


@pytest.mark.parametrize(
    "settings",
    [
        {"checks": ["atomic-commit", "atomic-transactions"]},
        {"checks": ["auto", {"recovers": {"tolerates": "none"}}]},
        {"checks": ["auto", {"recovers": {"bound": "off"}}]},
    ],
)
def test_demand_is_only_made_by_auto_and_can_be_switched_off(settings):
    assert sb.run(scenario_of(KeepsLocksOnAbort, HEALED_CUT, **settings), trace=False).passed


def test_passing_run_keeps_its_events_and_a_failing_one_its_measures():
    without = {"checks": ["auto", {"recovers": {"tolerates": "none"}}]}
    for protocol in ("2pc", KeepsLocksOnAbort):
        probed = sb.run(scenario_of(protocol, HEALED_CUT))
        plain = sb.run(scenario_of(protocol, HEALED_CUT, **without))
        assert probed.measures == plain.measures
        assert (probed.observations == plain.observations) == probed.passed


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:the key")  # shrinking may remove the node that a key names
def test_failure_under_the_nemesis_survives_replay_and_shrinking(tmp_path):
    scenario = sb.load(scenario_of(KeepsLocksOnAbort, nemesis="auto"))
    run = next(filter(violation_of, (sb.run(scenario, seed) for seed in range(1, 20))))
    folder = tmp_path / "run"
    sb.run(scenario, run.seed, out=folder)
    assert "IDENTICAL" in CliRunner().invoke(main, ["replay", str(folder)]).output

    shrunk = sb.shrink(run, runs=40)
    assert len(shrunk.raw["workload"]) < len(WORKLOAD)
    assert violation_of(shrunk.run())
    assert shrunk.run(protocol="2pc").passed


def leaked_locks(run):
    """Return the locks of decided transactions at the nodes that can still take a step."""
    stuck = {
        node
        for record in run.fault_records
        if record.ended_us is None and record.fault.affects == "process"
        for node in record.usage.targets
    }
    running = [node.process for name, node in run.cluster.nodes.items() if name not in stuck]
    return [tx for node in running for tx in node.locks.held if tx not in node.prepared]


@pytest.mark.slow
@pytest.mark.parametrize(
    "numbers", [range(24), pytest.param(range(24, 400), marks=pytest.mark.long)]
)
def test_correct_protocol_is_never_violated_in_generated_scenarios(numbers):
    outcomes = [outcome_of(run_generated(number)) for number in numbers]
    assert "violated" not in outcomes
    n_eased = outcomes.count("committed once eased")  # under a heavy loss or a long delay
    assert outcomes.count("committed") + n_eased > 0.8 * len(outcomes)
    assert n_eased < 0.2 * len(outcomes)


@pytest.mark.slow
def test_verdict_agrees_with_the_lock_tables_in_generated_scenarios():
    runs = [run_generated(number, protocol=KeepsLocksOnAbort) for number in range(12)]
    judged = [run for run in runs if outcome_of(run) != "not demanded"]
    verdicts = [bool(violation_of(run)) for run in judged]
    assert verdicts == [bool(leaked_locks(run)) for run in judged]
    assert True in verdicts and False in verdicts
