"""`recovers` with `tolerates`: a connected majority must serve under faults that never end."""

import pytest

import splitbrain as sb
from splitbrain.report.run_timeline import has_final_outage
from splitbrain.scenarios.checks.recovery import recovers
from splitbrain.scenarios.setup_advice.advice import advice_for
from tests.laws.convictions import conviction
from tests.scenarios.checks.lasting_scenarios import (
    is_wrongly_convicted,
    lasting_scenario,
    owed_service,
    unusual_scenario,
)

pytestmark = pytest.mark.moderate

MODULE = "tests.scenarios.checks.changed_rafts"
UNANIMOUS = f"{MODULE}:CommitsUnanimously"
SERVERS = ["n1", "n2", "n3"]
FOLLOWER = {"role": "follower", "random": 1}
CRASH = {"at": "1s", "crash": FOLLOWER}
DEAF_LEADER = {"at": "1s", "partition": {"from": SERVERS, "to": "leader"}}
# A short bound keeps a violation cheap.
BRIEF = ["auto", {"recovers": {"bound": "4s"}}]
# Without a check of the leader, a run that ends in an election needs no calm.
ONLY_SERVICE = ["linearizable", {"recovers": {"tolerates": "auto"}}]
IGNORE_TIMING = pytest.mark.filterwarnings("ignore::UserWarning")


def run(protocol, *faults, **keys):
    scenario = {"protocol": protocol, "nodes": 3, "duration": "2s", "checks": "auto"}
    return sb.run({**scenario, "faults": list(faults), **keys}, trace=False)


def verdict_of_recovers(result):
    found = dict(result.checks).get("recovers")
    return None if found is None else found.verdict


@pytest.mark.parametrize(
    "fault",
    [
        CRASH,
        {"at": "1s", "pause": FOLLOWER},
        {"at": "1s", "partition": {"minority": "leader"}},
        {"at": "1s", "partition": {"from": FOLLOWER, "to": SERVERS}},
    ],
    ids=["crash", "pause", "partition", "one-way"],
)
def test_a_raft_that_needs_every_server_is_violated_where_raft_holds(fault):
    broken, correct = run(UNANIMOUS, fault, checks=BRIEF), run("raft", fault)
    assert verdict_of_recovers(broken) == "violated"
    assert "a majority (n" in broken.verdict.why
    assert correct.passed and verdict_of_recovers(correct) == "ok"


def test_the_line_that_a_violation_prints_restores_the_demand_of_faults_that_end():
    assert "`--set checks.recovers.tolerates=none`" in run(UNANIMOUS, CRASH).verdict.why
    excused = run(UNANIMOUS, CRASH, checks=["auto", {"recovers": {"tolerates": "none"}}])
    assert excused.passed and "service was not checked" in excused.notes[0].lower()


def test_a_list_without_auto_demands_no_service():
    traffic = {"clients": 2, "think": "100ms"}
    assert run(UNANIMOUS, CRASH, traffic=traffic, checks=["replicated-log"]).passed


def test_a_subclass_that_stops_serving_without_any_fault_is_violated():
    assert verdict_of_recovers(run(f"{MODULE}:StopsCommitting")) == "violated"


@pytest.mark.parametrize(
    ("reason", "is_violated"), [("", True), ("overloaded", True), ("not supported", False)]
)
def test_a_subclass_may_refuse_a_type_but_must_answer_it(reason, is_violated):
    traffic = {"clients": 2, "think": "100ms", "client": {"deadline": "500ms"}}
    checks = [{"recovers": {"tolerates": "auto", "bound": "4s"}}]
    keys = {"parameters": {"reason": reason}, "traffic": traffic, "checks": checks}
    result = run(f"{MODULE}:ServesNoReads", **keys)
    assert ("but no new get succeeded" in result.verdict.why) == is_violated
    assert result.conclusion.outcomes["recovery"].is_extended


def test_a_partial_partition_is_tolerated_only_with_pre_vote_and_check_quorum():
    assert verdict_of_recovers(run(f"{MODULE}:NeverChecksQuorum", DEAF_LEADER)) == "violated"
    stalled = run("raft", DEAF_LEADER, parameters={"check_quorum": False})
    assert stalled.passed and "`check_quorum`" in stalled.notes[0]


def test_a_listed_tolerance_is_taken_literally():
    keys = {"parameters": {"check_quorum": False}, "traffic": {"clients": 2, "think": "100ms"}}
    for tolerates, expected in [("partial-partitions", "violated"), ("minority", "unknown")]:
        checks = [{"recovers": {"tolerates": tolerates, "bound": "4s"}}]
        assert run("raft", DEAF_LEADER, checks=checks, **keys).verdict.verdict == expected


def change(*changes, at="600ms", **more):
    arguments = {"changes": list(changes), **more}
    return {"at": at, "node": "leader", "invoke": "ChangeMembership", "with": arguments}


PINNED = {"clients": 3, "think": "100ms", "pinned": True}
FEW_UNCOMMITTED = {"max_uncommitted": 2, "check_quorum": False}
N1_LEADS = {"at": "10ms", "fire": "n1", "type": "ElectionTimeout"}
N2_CRASHES = {"at": "1s", "crash": "n2"}


@pytest.mark.parametrize(
    ("keys", "reason"),
    [
        ({"traffic": PINNED}, "pinned"),
        (
            {
                "traffic": PINNED | {"clients": 1},
                "parameters": {"forward": True},
                "faults": [{"at": "1s", "crash": "n1"}],
            },
            "no pinned client",
        ),
        (
            {
                "parameters": FEW_UNCOMMITTED,
                "faults": [{"at": "1s", "partition": {"isolate": "leader"}}],
            },
            "deposed leader",
        ),
        ({"parameters": {"learners": ["n3"]}, "faults": [N2_CRASHES]}, "majority of the voters"),
        (
            {  # the new voters n1 and n3 are up, but the old ones are n1 and n2
                "parameters": {"voters": ["n1", "n2"]},
                "workload": [change({"add": "n3"}, {"remove": "n2"}, auto_leave=False)],
                "faults": [N1_LEADS, N2_CRASHES],
            },
            "majority of the voters",
        ),
        ({"faults": [{"at": "1s", "crash": ["n1", "n2"]}]}, "no majority"),
        ({"faults": [{"at": "1s", "partition": [["n1", "c1", "c2", "c3"]]}]}, "no client"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_no_service_is_owed_where_correct_raft_can_stall_and_a_note_says_why(keys, reason):
    result = run(UNANIMOUS, CRASH, checks=ONLY_SERVICE, **keys)
    assert result.passed and recovers.recovery_of(result) is None
    assert reason in result.notes[0]


def test_a_client_that_is_cut_off_does_not_excuse_the_others():
    fault = {"at": "1s", "partition": [["leader", "c1"]]}
    assert verdict_of_recovers(run(UNANIMOUS, fault, checks=BRIEF)) == "violated"
    assert verdict_of_recovers(run("raft", fault)) == "ok"


def test_a_pinned_client_whose_server_has_lost_the_leadership_is_owed_nothing():
    first_leader = {"at": "10ms", "fire": "n1", "type": "ElectionTimeout"}
    traffic = {"clients": 1, "think": "100ms", "pinned": True}
    result = run("raft", first_leader, {"at": "1s", "for": "500ms", "crash": "n1"}, traffic=traffic)
    assert result.passed and "pinned" in result.notes[0]


def test_an_unknown_tolerance_is_refused():
    with pytest.raises(sb.ScenarioError, match="minority"):
        run("raft", checks=[{"recovers": {"tolerates": "minorty"}}])


@pytest.mark.slow
def test_fuzz_raft_demands_service_in_a_seed_that_keeps_its_voters():
    keys = {"protocol": UNANIMOUS, "checks__6": {"recovers": {"tolerates": "auto", "bound": "4s"}}}
    result = sb.run("fuzz-raft", seed=2, trace=False, **keys)
    assert result.supposition and verdict_of_recovers(result) == "violated"


# -- the control ----------------------------------------------------------------------------------


@IGNORE_TIMING
def test_the_control_convicts_on_links_that_are_barely_fast_enough():
    # A heartbeat's interval and latency together reach the shortest election timeout.
    slow = {"link": "60ms", "parameters": {"heartbeat": "90ms"}, "duration": "4s"}
    crash = {**CRASH, "at": "3s"}
    assert verdict_of_recovers(run("raft", crash, **slow)) == "ok"
    assert verdict_of_recovers(run(UNANIMOUS, crash, **slow)) == "violated"


def test_a_stall_is_inconclusive_if_the_bundled_class_cannot_serve_either():
    delay = {"at": "1s", "link": "all", "delay": "400ms"}  # longer than any election timeout
    faults = {"at": "1s", "crash": "leader"}, delay
    result = run(f"{MODULE}:DrawsOnceMore", *faults)
    assert verdict_of_recovers(result) == "unknown"
    assert "the bundled class does not" in dict(result.checks)["recovers"].why
    assert verdict_of_recovers(run("raft", *faults)) == "violated"  # a plain miss


def test_a_written_bound_has_no_control():
    delay = {"at": "1s", "link": "all", "delay": "400ms"}
    result = run("raft", {"at": "1s", "crash": "leader"}, delay, checks=BRIEF)
    assert verdict_of_recovers(result) == "violated"


@pytest.mark.parametrize(
    "keys",
    [
        {"parameters": {"session_lifetime": "200ms"}},
        {"parameters": FEW_UNCOMMITTED},
        {"parameters": {"forward": True}, "traffic": PINNED},
        {"parameters": {"learners": ["n4"]}, "nodes": 4},
        {"parameters": {"voters": SERVERS}},
        {"workload": [change({"remove": "n4"})], "nodes": 4},
    ],
    ids=["sessions", "max_uncommitted", "pinned", "learners", "voters", "removal"],
)
@pytest.mark.slow
def test_service_is_owed_under_unusual_settings(keys):
    keys = {"faults": [N1_LEADS, N2_CRASHES], **keys}
    assert verdict_of_recovers(run(UNANIMOUS, **keys)) == "violated"
    assert verdict_of_recovers(run(f"{MODULE}:DrawsOnceMore", **keys)) == "ok"
    assert verdict_of_recovers(run("raft", **keys)) == "ok"


def test_a_majority_of_the_voters_must_serve_although_most_servers_are_down():
    learners = ["n2", "n3"]
    keys = {"parameters": {"learners": learners}, "checks": BRIEF}
    result = run(f"{MODULE}:CountsLearners", {"at": "1s", "crash": learners}, **keys)
    assert verdict_of_recovers(result) == "violated"


def test_a_change_that_leaves_no_majority_only_in_the_extension_ends_the_demand():
    # When the run ends at 2 s, the dead leader's last entry is still on its way to n2 and n3.
    keys = {"workload": [change({"learner": "n3"}, at="1990ms")], "link": "20ms"}
    keys["checks"] = ONLY_SERVICE
    result = run(f"{MODULE}:DrawsOnceMore", N1_LEADS, {"at": "1991ms", "crash": "n1"}, **keys)
    assert verdict_of_recovers(result) is None
    assert any("in a longer run no majority of the voters" in one.text for one in result.caveats)


def test_sessions_that_expire_between_any_two_calls_starve_no_type_in_the_extension():
    # Every other write fails. With this seed, those would be all the calls of the rare type.
    scenario = {
        "protocol": f"{MODULE}:DrawsOnceMore",
        "nodes": 3,
        "parameters": {"session_lifetime": "1ms"},
        "traffic": {"clients": 1, "think": "20ms", "mix": {"put": "97%", "append": "3%"}},
        "faults": [{"at": "1900ms", "crash": "n2"}],
        "checks": [{"recovers": {"tolerates": "auto", "bound": "2s"}}],
        "duration": "2s",
    }
    result = sb.run(scenario, seed=2, trace=False)
    assert result.conclusion.outcomes["recovery"].is_extended and result.passed


@IGNORE_TIMING
def test_a_type_that_impatient_clients_never_get_through_a_lossy_network_convicts_nobody():
    # One attempt per call at 35% loss: acquires succeed now and then, but none of 8 releases does.
    result = sb.run(unusual_scenario(655), seed=655, trace=False)
    assert result.verdict.verdict != "violated"


def test_the_control_ignores_the_parameters_of_the_subclass():
    result = run(UNANIMOUS, CRASH, parameters={"is_fixed": False})
    assert result.conclusion.outcomes["control"].details == {"recovers": "violated"}


def test_the_limits_apply_if_the_bundled_class_cannot_run_the_scenario():
    restart = {"at": "100ms", "restart": "n1", "parameters": {"is_fixed": False}}
    within_limits = run(UNANIMOUS, restart, CRASH)
    assert verdict_of_recovers(within_limits) == "violated"
    lossy = run(UNANIMOUS, restart, CRASH, link={"loss": "25%"})
    assert lossy.verdict.verdict == "unknown" and "cannot run this scenario" in lossy.verdict.why


# -- an outage until the end ----------------------------------------------------------------------


def test_an_outage_that_would_end_in_a_longer_run_has_a_note():
    keys = {"parameters": {"election_timeout": "400ms..500ms"}, "checks": ONLY_SERVICE}
    result = run("raft", {"at": "1800ms", "crash": "leader"}, **keys)
    assert "until the end" in str(result.timeline)
    assert result.passed and "in a longer run it ends" in result.notes[0]


@pytest.mark.parametrize(
    ("protocol", "keys", "reason"),
    [
        (  # a subclass would be compared with the bundled class, even without a fault
            "tests.scenarios.checks.recovering_store:Store",
            {"nodes": 1, "parameters": {"capacity": 3}, "checks": ["linearizable"]},
            "no fault took effect",
        ),
        (
            f"{MODULE}:StopsCommitting",
            {"checks": ["auto", {"recovers": {"bound": "off"}}]},
            "bound: off",
        ),
    ],
    ids=["no-fault", "switched-off"],
)
def test_an_outage_until_the_end_that_was_not_checked_has_a_note(protocol, keys, reason):
    result = run(protocol, traffic={"clients": 2, "think": "100ms"}, **keys)
    assert "until the end" in str(result.timeline)
    assert result.passed and reason in result.notes[0]


def test_a_call_that_succeeds_at_the_instant_of_a_crash_needs_no_note():
    assert (
        sb.run(
            {"protocol": "gossip", "faults": [{"at": "0s", "crash": "n2"}], "checks": "auto"}
        ).notes
        == []
    )


def test_a_check_that_waits_for_its_deadline_gets_no_further_advice():
    cut = {"at": "1s", "partition": {"isolate": "leader"}}
    waiting = run("raft", cut, checks=[{"eventual-leader": {"bound": "1s"}}])
    assert advice_for(waiting) == [] and "checks: auto" in waiting.verdict.why


def test_auto_is_not_advised_to_a_scenario_that_has_it():
    cut = {"at": "1s", "partition": {"isolate": "leader"}}
    why = run("raft", cut, checks=["auto", {"eventual-leader": {"bound": "1s"}}]).verdict.why
    assert "remove this check" in why and "checks: auto" not in why


def test_auto_does_not_advise_to_end_a_fault_that_it_tolerates():
    assert "`for`" not in str(run("raft", DEAF_LEADER))


# -- generated scenarios --------------------------------------------------------------------------


@IGNORE_TIMING
@pytest.mark.parametrize(
    "numbers",
    [
        pytest.param(range(1, 17), marks=pytest.mark.slow, id="sample"),
        pytest.param(range(17, 317), marks=pytest.mark.long, id="more"),
    ],
)
def test_no_correct_raft_is_violated_under_generated_faults_that_last(numbers):
    owed = withdrawn = 0
    for number in numbers:
        result = sb.run(lasting_scenario(number), seed=number, trace=False)
        assert not is_wrongly_convicted(result), number
        withdrawn += bool(conviction(result))
        assert result.notes or not (result.passed and has_final_outage(result)), number
        owed += owed_service(result)
    assert owed >= len(numbers) // 4
    assert withdrawn <= len(numbers) // 4  # some of the timing is too bad for any Raft


@IGNORE_TIMING
@pytest.mark.parametrize(
    "numbers",
    [
        pytest.param(range(1, 9), marks=pytest.mark.slow, id="sample"),
        pytest.param(range(9, 309), marks=pytest.mark.long, id="more"),
    ],
)
def test_no_correct_subclass_is_blamed_under_generated_unusual_settings(numbers):
    owed = withdrawn = 0
    for number in numbers:
        result = sb.run(unusual_scenario(number), seed=number, trace=False)
        assert result.verdict.verdict != "violated", number
        withdrawn += bool(conviction(result))
        owed += owed_service(result)
    assert owed >= len(numbers) // 4
    assert withdrawn <= len(numbers) // 4  # some of the timing is too bad for any Raft
