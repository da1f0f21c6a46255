"""``checks: auto`` passes no run that breaks a guarantee, or leaves a safety guarantee open.

Beside each wrong class or harmful fault is a correct control.
"""

import pytest

import splitbrain as sb
from tests.scenarios.checks_auto import broken_classes as broken

pytestmark = [pytest.mark.moderate, pytest.mark.filterwarnings("ignore::UserWarning")]

EXCEEDS = "exceeds what the protocol assumes"
TRUE = {"always": {"that": f"{__name__}:has_own_id"}}


def has_own_id(state):
    return all(process.me == node for node, process in state.items())


def run(protocol, seed=1, **sections):
    scenario = {"protocol": protocol, "nodes": 3, "checks": "auto", **sections}
    return sb.run(scenario, seed, trace=False)


def replace_disks(nodes, at="2s"):
    return [{"at": at, "for": "300ms", "crash": nodes}, {"at": at, "disk": nodes, "fault": "wipe"}]


def rule(result):
    return result.verdict.verdict, result.verdict.rule


# -- faults beyond the assumptions ------------------------------------------------------------


@pytest.mark.parametrize("protocol", ["raft", "2pc", "examples.textbook.raft:Server"])
def test_wiping_all_disks_is_violated_and_the_report_names_the_assumption(protocol):
    result = run(protocol, faults=replace_disks("all"))
    assert result.verdict == "violated"
    assert any(EXCEEDS in note for note in result.notes)


def test_wiping_the_last_copy_of_a_rumor_is_violated():
    publish = [{"at": "0s", "node": "n1", "invoke": "Publish", "with": {"rumor": "news"}}]
    result = run("gossip", workload=publish, faults=replace_disks("all", at="8s"))
    assert rule(result) == ("violated", "rumors-stay")
    assert run("gossip", workload=publish, faults=replace_disks("n2", at="8s")).passed


def test_replacing_one_disk_holds_by_the_safety_checks():
    result = run("raft", nodes=5, faults=replace_disks("n2"))
    assert result.passed and {"replicated-log", "linearizable"} <= dict(result.checks).keys()


def test_violation_before_the_wipe_does_not_blame_it():
    result = run(broken.AbortsEveryThird, faults=replace_disks("n2"))
    assert rule(result) == ("violated", "AC4")
    assert not any(EXCEEDS in note for note in result.notes)


def test_stale_read_under_a_lease_is_violated_and_the_report_names_the_clocks():
    def read_at_deposed_leader(ppm):  # with this seed, n3 leads first
        return run(
            "raft",
            parameters={"reads": "lease", "clock_drift_ppm": 200},
            workload=[
                {"at": "1s", "node": "n1", "invoke": "Put", "with": {"key": "x", "value": 1}},
                {"at": "3s", "node": "n2", "invoke": "Put", "with": {"key": "x", "value": 2}},
                {"at": "3500ms", "node": "n3", "invoke": "Get", "with": {"key": "x"}},
            ],
            faults=[
                {"at": "1940ms", "for": "2s", "clock_drift": "n3", "ppm": ppm},
                {"at": "2s", "for": "2s", "partition": {"isolate": "n3"}},
            ],
        )

    result = read_at_deposed_leader(ppm=-990_000)
    assert dict(result.checks)["linearizable"] == "violated"
    assert any("leases assume" in note for note in result.notes)
    assert read_at_deposed_leader(ppm=-10).verdict != "violated"


# -- accuracy ---------------------------------------------------------------------------------


@pytest.mark.parametrize("faults", [[], [{"at": "4s", "crash": "n1"}]], ids=["calm", "crash"])
@pytest.mark.parametrize("checks", ["auto", ["auto", TRUE]], ids=["auto", "in a list"])
def test_detector_that_keeps_suspecting_live_peers_is_no_pass(faults, checks):
    detectors = {"mine": {"use": f"{broken.__name__}:Impatient"}}
    result = run("heartbeat", parameters={"detectors": detectors}, faults=faults, checks=checks)
    assert result.verdict == "violated" and "still suspected" in result.verdict.why
    assert run("heartbeat", faults=faults, checks=checks).passed


@pytest.mark.slow
def test_mistake_that_never_ends_is_found_under_loss_and_a_nemesis():
    sections = {"link": {"loss": "2%"}, "nemesis": "auto"}
    seeds = range(1, 9)
    buggy = (run("heartbeat", seed, mistake="never-trusts-again", **sections) for seed in seeds)
    assert any(result.verdict == "violated" for result in buggy)
    assert all(run("heartbeat", seed, **sections).verdict != "violated" for seed in seeds)


# -- keys -------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize("protocol", [broken.HasReadOnlyKey, broken.IgnoresOneKey])
@pytest.mark.parametrize("faults", [[], [{"at": "1s", "for": "1s", "crash": "leader"}]])
def test_raft_that_does_not_serve_one_key_is_violated(protocol, faults):
    result = dict(run(protocol, faults=faults).checks)["recovers"]
    assert result == "violated" and "checks.recovers.may_refuse" in result.why


def test_type_that_may_be_refused_need_not_succeed_on_every_key():
    assert run(broken.HasReadOnlyKey, checks=["auto", {"recovers": {"may_refuse": "put"}}]).passed


# -- rumors -----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "sections",
    [{}, {"topology": "ring"}, {"parameters": {"mode": "push", "k": 3}, "nemesis": "auto"}],
    ids=["derived bound", "unknown bound", "nemesis"],
)
def test_invented_rumor_is_violated(sections):
    assert rule(run(broken.EchoesRumors, **sections)) == ("violated", "no-creation")
    assert run("tests.scenarios.checks.near_misses:TagsRumors", **sections).verdict != "violated"


def test_forgotten_rumor_is_violated_even_if_it_is_learned_again():
    publish = [{"at": "0s", "node": "n1", "invoke": "Publish", "with": {"rumor": "news"}}]
    sections = {"workload": publish, "faults": [{"at": "8s", "restart": "n2"}]}
    assert rule(run(broken.KeepsRumorsInMemory, **sections)) == ("violated", "rumors-stay")
    assert run("gossip", **sections).passed
    allowed = ["auto", {"delivered-to-all": {"may_forget": True}}]
    assert run(broken.KeepsRumorsInMemory, checks=allowed, **sections).passed


def test_rumor_that_a_crash_takes_before_its_fsync_is_not_forgotten():
    publish = [
        {"at": at, "node": "n1", "invoke": "Publish", "with": {"rumor": at}} for at in ("1s", "3s")
    ]
    faults = [{"at": "1100ms", "restart": "n1"}]
    assert run("gossip", workload=publish, faults=faults, disk={"sync": "500ms"}).passed


# -- converged --------------------------------------------------------------------------------


def overwrite(protocol, at, call="Put"):
    """Write at n2 after 1 s, and then change that key at n1."""
    later = {"key": "x", "value": "second"} if call == "Put" else {"key": "x"}
    workload = [
        {"at": "1s", "node": "n2", "invoke": "Put", "with": {"key": "x", "value": "first"}},
        {"at": at, "node": "n1", "invoke": call, "with": later},
    ]
    scenario = {"protocol": protocol, "nodes": 3, "workload": workload, "duration": "30s"}
    return sb.run({**scenario, "checks": ["converged"]})


@pytest.mark.parametrize(("call", "word"), [("Put", "later write"), ("Delete", "later delete")])
def test_value_that_an_acknowledged_write_replaced_must_not_return(call, word):
    result = overwrite(broken.RanksWriters, "12s", call)
    assert rule(result) == ("violated", "acknowledged-updates") and word in result.verdict.why
    assert overwrite("anti-entropy", "12s", call).passed


def test_timeline_says_when_a_write_was_undone():
    assert "n1's write of x is undone" in str(overwrite(broken.RanksWriters, "12s").timeline)


def test_concurrent_writes_may_end_either_way():
    assert overwrite(broken.RanksWriters, "1000100us").passed


# -- excuses that do not apply ----------------------------------------------------------------


@pytest.mark.parametrize("loss", ["0.001%", "5%"])
def test_loss_does_not_excuse_a_timeout_below_the_interval(loss):
    keys = {"link": {"loss": loss}, "faults": [{"at": "2s", "crash": "n3"}]}
    hasty = run("heartbeat", parameters={"timeout": "700ms"}, **keys)
    assert dict(hasty.checks)["eventual-strong-accuracy"] == "unknown"
    assert run("heartbeat", parameters={"timeout": "3s"}, **keys).passed


def test_loss_excuses_false_suspicions_only_if_a_message_was_lost():
    keys = {"parameters": {"timeout": "1001ms"}, "faults": [{"at": "20s", "crash": "n3"}]}
    keys |= {"nodes": 4, "duration": "40s"}
    assert run("heartbeat", link={"latency": "1ms..50ms", "loss": "0.001%"}, **keys).verdict == (
        "unknown"
    )
    assert run("heartbeat", link={"latency": "1ms", "loss": "10%"}, **keys).passed
