"""What ``auto`` demands of a detector with offset clocks, few neighbours or a crash that ends."""

import pytest

import splitbrain as sb
from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.report.assumptions import assumption_lines

CRASH = {"at": "5s", "crash": "n2"}
LONG_OUTAGE = {**CRASH, "for": "30s"}


@sb.process(clock=True)
class TrustsEveryone(PushHeartbeat):
    def suspect_peer_or_postpone(self, ctx, name, peer):
        pass


@sb.process(clock=True)
class SuspectsLate(PushHeartbeat):
    """Waits 10 s more than its estimator says."""

    def update_suspicion(self, ctx, name, peer, estimator):
        super().update_suspicion(ctx, name, peer, _Late(estimator))


class _Late:
    def __init__(self, estimator):
        self.due_us = estimator.deadline_us()

    def deadline_us(self):
        return None if self.due_us is None else self.due_us + 10 * sb.SECOND


def load(protocol="heartbeat", **sections):
    return sb.load({"protocol": protocol, "checks": "auto", **sections})


def run(protocol="heartbeat", **sections):
    return sb.run(load(protocol, **sections), trace=False)


def check_ids(scenario):
    return [spec.id for spec in scenario.checks]


def violated(result):
    return [name for name, outcome in result.checks if outcome.verdict == "violated"]


LOCAL = [
    {"clocks": {"n1": {"offset": "-7s"}, "n3": {"offset": "90s"}}},
    {"topology": "ring"},
    {"topology": "star"},
]


@pytest.mark.parametrize("sections", LOCAL, ids=["offsets", "ring", "star"])
def test_offset_or_sparse_topology_keeps_the_usual_bound(sections):
    assert load(faults=[CRASH], **sections).checks == load(faults=[CRASH]).checks
    assert run(faults=[CRASH], **sections).passed
    assert violated(run(TrustsEveryone, faults=[CRASH], **sections)) == ["eventually-perfect"]


@pytest.mark.parametrize("offset", ["-6s", "6s"])
def test_detector_for_synchronized_clocks_is_slower_or_inaccurate_under_an_offset(offset):
    parameters = {"detectors": {"nfd-s": {}}}
    result = run(parameters=parameters, clocks={"n1": {"offset": offset}}, faults=[CRASH])
    assert dict(result.checks)["strong-completeness"] == "ok"
    # A node whose clock is ahead suspects its live peers. One whose clock is behind is only slow.
    assert result.verdict == ("violated" if offset == "6s" else "ok")
    assert result.passed or "needs synchronized clocks" in str(result.scenario.completion.omitted)


def test_completeness_is_not_demanded_if_a_node_may_stay_down_with_all_its_monitors():
    faults = [{"at": "5s", "crash": ["n1", "n2", "n3"]}]
    result = run(nodes=6, topology="ring", faults=faults)
    assert result.passed and check_ids(result.scenario) == ["eventual-strong-accuracy"]
    assert "n2 may stay down" in dict(result.scenario.completion.omitted)["eventually-perfect"]


@pytest.mark.parametrize(
    ("sections", "check"),
    [
        ({"faults": [{"at": "5s", "crash": {"random": 2}}]}, "eventually-perfect"),
        ({"faults": [{"at": "5s", "crash": {"random": 3}}]}, "eventual-strong-accuracy"),
        ({"nemesis": "auto"}, "eventual-strong-accuracy"),  # it crashes up to three of seven
        ({"nemesis": "auto", "assumptions": {"max_failures": 2}}, "eventually-perfect"),
    ],
)
def test_random_crashes_may_hit_a_node_of_a_ring_and_both_its_neighbours(sections, check):
    assert check_ids(load(nodes=7, topology="ring", **sections)) == [check]


OUTAGES = {
    "for": {"faults": [LONG_OUTAGE]},
    "recover": {"faults": [CRASH, {"at": "35s", "recover": "n2"}]},
    "random recover": {"faults": [CRASH, {"at": "35s", "recover": {"random": 1}}]},
    "trigger": {"faults": [{**LONG_OUTAGE, "after": {"sends": "Heartbeat"}}]},
    "loop": {"faults": [{"at": "5s", "for": "50s", "crash_loop": "n2", "up": "5s", "down": "20s"}]},
    "loss": {"faults": [LONG_OUTAGE], "link": {"loss": "30%"}},
}


@pytest.mark.moderate
@pytest.mark.parametrize("outage", OUTAGES)
def test_crash_that_outlasts_the_bound_must_be_detected_although_the_node_returns(outage):
    sections = {"nodes": 3, **OUTAGES[outage]}
    assert run(**sections).passed
    assert violated(run(SuspectsLate, **sections)) == ["timely-detection"]


def test_short_outage_adds_no_check():
    assert check_ids(load(faults=[{**CRASH, "for": "2s"}])) == ["eventually-perfect"]


def test_outage_that_cannot_be_judged_is_reported():
    faults = [LONG_OUTAGE, {"at": "1s", "partition": {"isolate": "n1"}}]
    assert "never ends" in dict(load(faults=faults).completion.omitted)["timely-detection"]


def test_listed_bound_keeps_the_mistakes_that_auto_tolerates_under_loss():
    checks = ["auto", {"timely-detection": {"bound": "9s"}}]
    (derived,) = load(**OUTAGES["loss"]).checks
    (listed,) = load(**OUTAGES["loss"], checks=checks).checks
    assert listed.parameters == {**derived.parameters, "bound_us": 9 * sb.SECOND}


def left_out_for_nfd_s(offset, **options):
    raw = {"protocol": "heartbeat", "nodes": 3, "checks": "auto"}
    raw |= {"parameters": {"detectors": {"nfd-s": options}}, "clocks": {"n1": {"offset": offset}}}
    run = sb.run(raw, trace=False)
    return " ".join(" ".join(assumption_lines(run.scenario)).split())


@pytest.mark.parametrize("offset", ["7s", "-7s"])
def test_clock_offset_is_named_if_it_alone_rules_out_accuracy(offset):
    assert "offsets in `clocks` can make a heartbeat seem 7s late" in left_out_for_nfd_s(offset)
    assert "eventually-perfect, because" not in left_out_for_nfd_s(offset, delta="8s")


def test_clock_offset_is_not_blamed_for_a_timeout_that_is_too_short_without_it():
    assert "the timeout can be too short" in left_out_for_nfd_s("7s", delta="0s")


def test_report_says_if_another_fault_can_hide_a_long_outage():
    pause = {"at": "40s", "for": "30s", "pause": "n4"}
    scenario = load(faults=[LONG_OUTAGE, pause])
    assert check_ids(scenario) == ["eventually-perfect"]
    assert "timely-detection, because the other faults" in " ".join(assumption_lines(scenario))
    short = load(faults=[{**CRASH, "for": "1s"}, pause])
    assert "timely-detection" not in " ".join(assumption_lines(short))
