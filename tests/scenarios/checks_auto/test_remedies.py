"""Following the remedy of each reason for leaving out a check makes that check run."""

import re
from dataclasses import dataclass
from string import Formatter
from typing import Any, NamedTuple

import pytest

import splitbrain as sb
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.detectors.timeouts import FixedTimeout
from splitbrain.scenarios.checks_auto.conditions import conditions_of
from splitbrain.scenarios.checks_auto.guarantees import guarantees_of
from splitbrain.scenarios.checks_auto.reasons import Reason
from splitbrain.scenarios.process.profiles import profile_of_kinds
from splitbrain.scenarios.reading.yaml import read_yaml
from tests.scenarios.checks_auto.generated import deployed_scenario

pytestmark = [pytest.mark.moderate, pytest.mark.filterwarnings("ignore::UserWarning")]

WITH_BOUND = "the check, listed with a bound"
AS_PRINTED = "the last setting that the reason quotes"


class Case(NamedTuple):
    """A scenario's sections, the check that they cost, and the overrides that follow the remedy."""

    protocol: str
    sections: dict[str, Any]
    check: str
    remedy: Any
    under: str = ""  # the section of a printed setting


@dataclass(frozen=True)
class Raises(FixedTimeout):
    def heartbeat(self, sequence, now_us):
        raise ValueError("broken")


class NoReelection(RaftServer):
    def on_election_timeout(self, ctx, timer):
        if self.last_index == 0:
            super().on_election_timeout(ctx, timer)


def fault(**keys):
    return {"faults": [{"at": "1s", **keys}]}


def detector(sections, remedy, check="eventually-perfect"):
    return Case("heartbeat", sections, check, remedy)


def raft(sections, remedy, check="eventual-leader", under=""):
    return Case("raft", sections, check, remedy, under)


def detectors(**options):
    return {"parameters": {"detectors": options}}


WITH_FOR = {"faults.0.for": "1s"}
PUBLISH = {"at": "1s", "node": "n1", "invoke": "Publish", "with": {"rumor": "news"}}
OUTAGE = {"at": "5s", "for": "30s", "crash": "n2"}
PINNED = {"traffic": {"clients": 5, "think": "100ms", "pinned": True}}
WATCHER = "tests.scenarios.searches.scratch_protocols:Watcher"
REGISTER = "tests.scenarios.searches.scratch_protocols:Register"
CASES = {
    Reason.TWIN: detector(fault(twin="n1", talks_to="n2"), WITH_BOUND),
    Reason.LOST_DATA: raft(fault(disk="n1", fault="wipe"), WITH_BOUND),
    Reason.CORRUPTION: detector(
        {"link": {"corrupt": "0.1%", "corrupt_mode": "deliver"}}, WITH_BOUND
    ),
    Reason.BYZANTINE_NEMESIS: raft(
        {"nemesis": {"kinds": ["crash", "twin"], "stop": "4s"}, "duration": "12s"}, WITH_BOUND
    ),
    Reason.ENDLESS: detector(fault(partition=[["n1", "n2"]]), WITH_FOR),
    Reason.UNCERTAIN_END: detector(
        {"faults": [{"at": "1s", "pause": "n1"}, {"at": "3s", "resume": {"random": 1}}]},
        WITH_FOR | {"faults.1.optional": True},
    ),
    Reason.REPEATS: detector(fault(restart="n1", every="2s"), {"faults.0.until": "4s"}),
    Reason.TOLERATED: raft(fault(partition={"isolate": "n1"}), WITH_FOR),
    Reason.PINNED: raft({**PINNED, **fault(partition={"isolate": "n1"})}, WITH_FOR),
    Reason.LINK_LOSS: detector({"link": {"loss": "5%"}, "faults": [OUTAGE]}, AS_PRINTED),
    Reason.LASTING_LOSS: detector(fault(link="all", loss="50%"), WITH_FOR),
    Reason.CORRUPTING_LINK: detector(
        {"link": {"corrupt": "1%"}}, {"link": {}, **fault(link="all", corrupt="50%", until="5s")}
    ),
    Reason.KEY: detector({"service": "1ms"}, WITH_BOUND),
    Reason.PARAMETER: detector({"parameters": {"monitors": ["n1"]}}, WITH_BOUND),
    Reason.LINK_KEY: detector({"link": {"bandwidth": "1Mbps"}}, WITH_BOUND),
    Reason.NEMESIS: detector({"nemesis": {"kinds": ["crash"]}}, AS_PRINTED),
    Reason.NEMESIS_STOPS: detector(
        {"nemesis": "auto", "assumptions": {"crashes": "stop"}}, {"assumptions": None}
    ),
    Reason.NEMESIS_CLOCKS: detector(
        {"nemesis": "auto", "assumptions": {"max_clock_skew": "1s"}}, WITH_BOUND
    ),
    Reason.SLOWDOWN: detector(fault(slow="n1", factor=9), WITH_FOR),
    Reason.FAULT: detector(fault(clock_step="n1", by="5s"), WITH_BOUND, "eventual-strong-accuracy"),
    Reason.DRIFT: detector({"clocks": {"n1": {"ppm": 300_000}}}, {"clocks.n1.ppm": 100_000}),
    Reason.TOPOLOGY: detector({"nodes": 5, "topology": {"ring": {}, "mode": "hops"}}, WITH_BOUND),
    Reason.HEAVY_TAIL: detector(
        {"link": {"latency": {"pareto": {"scale": "1ms", "alpha": 2}}}},
        {"link.latency.pareto.cap": "50ms"},
    ),
    Reason.SHORT_TIMEOUT: detector(
        detectors(fixed={"timeout": "1s"}), {"parameters.detectors.fixed.timeout": "2s"}
    ),
    Reason.UNSYNCHRONIZED: detector(
        {**detectors(**{"nfd-s": {}}), "clocks": {"n1": {"offset": "7s"}}},
        {"parameters.detectors.nfd-s.delta": "9s"},
    ),
    Reason.ACCUMULATED_DRIFT: detector(
        {**detectors(**{"nfd-s": {}}), "clocks": {"n1": {"ppm": 50}}},
        WITH_BOUND,
        "eventual-strong-accuracy",
    ),
    Reason.LONG_TIMEOUT: detector(
        detectors(fixed={"timeout": "9h"}), {"parameters.detectors.fixed.timeout": "9s"}
    ),
    Reason.BROKEN_ESTIMATOR: detector(
        detectors(mine={"use": f"{__name__}:Raises"}), {"parameters.detectors.mine.use": "fixed"}
    ),
    Reason.NO_GRACE: detector(
        {"parameters": {"initial_grace": None}}, {"parameters.initial_grace": "5s"}
    ),
    Reason.ORPHAN: detector(
        {"nodes": 6, "topology": "ring", **fault(crash={"random": 3})},
        {"faults.0.crash": {"random": 2}},
    ),
    Reason.HIDDEN_OUTAGE: detector(
        {"faults": [OUTAGE, {"at": "40s", "for": "30s", "pause": "n3"}]},
        {"faults.0.for": "40s", "faults.1.at": "50s"},
        "timely-detection",
    ),
    Reason.SHORT_OUTAGE: detector(
        {"link": {"loss": "5%"}, "faults": [{**OUTAGE, "for": "4s"}]},
        fault(crash="n2"),
        "strong-completeness",
    ),
    Reason.NO_CRASH: Case(WATCHER, {}, "strong-completeness", fault(crash="n2")),
    Reason.STAYS_DOWN: Case(REGISTER, fault(crash="n2"), "progress", WITH_FOR),
    Reason.NO_MAJORITY: raft(fault(crash=["n1", "n2"]), WITH_FOR),
}


def is_instance(text, reason):
    """Return whether a text gives a reason, perhaps among others, and then its advice."""
    parts = Formatter().parse(f"{reason.value.reason}{{others}}; {{others}}{reason.value.advice}")
    pattern = "".join(re.escape(fixed) + (".*" if name else "") for fixed, name, _, _ in parts)
    return bool(re.search(pattern, text))


def printed_reasons(data):
    """Return why checks are left out of a scenario, or get no bound."""
    return [omission.why for omission in sb.load(data).completion.omitted]


def printed_setting(text, under):
    setting = read_yaml(re.findall("`([^`]*: [^`]*)`", text)[-1].encode()).value
    return {f"{under}.{key}" if under else key: value for key, value in setting.items()}


@pytest.mark.parametrize("reason", Reason, ids=lambda reason: reason.name)
def test_remedy_makes_the_check_run(reason):
    case = CASES[reason]
    data = {"protocol": case.protocol, "nodes": 3, "checks": "auto", **case.sections}
    text, *_ = [text for text in printed_reasons(data) if is_instance(text, reason)]
    remedy = printed_setting(text, case.under) if case.remedy == AS_PRINTED else case.remedy
    if case.remedy == WITH_BOUND:
        assert "with a `bound`" in text
        remedy = {"checks": ["auto", {case.check: {"bound": "5s"}}]}
    overrides = {path.replace(".", "__"): value for path, value in remedy.items()}
    result = sb.run(data, 1, trace=False, **overrides)
    assert dict(result.checks)[case.check] == "ok"
    still_omitted = [
        name for name, why in result.scenario.completion.omitted if is_instance(why, reason)
    ]
    assert not any(name.endswith(case.check) for name in still_omitted)


@pytest.mark.parametrize("reason", Reason, ids=lambda reason: reason.name)
def test_no_remedy_only_deletes_a_setting(reason):
    assert "null" not in reason.value.remedy.values()
    assert not re.search(r"\b(remove|without)\b", reason.value.advice)


def test_every_obstacle_to_accuracy_is_named_with_its_remedy():
    sections = {
        "link": {"latency": "1ms..400ms", "loss": "2%"},
        "parameters": {"timeout": "1500ms"},
    }
    sections["faults"] = [{"at": "4s", "crash": "n2"}, {"at": "1s", "link": "n1", "loss": "9%"}]
    result = run("heartbeat", **sections)
    assert "try:" not in str(result)
    why = dict(result.scenario.completion.omitted)["eventually-perfect"]
    for advice in ("at 1s a length", "`loss_until: 4s`", "exceed 1.8s with a larger `timeout`"):
        assert advice in why
    sections["faults"][1]["for"] = "2s"
    sections |= {"loss_until": "4s", "parameters": {"timeout": "1801ms"}}
    assert dict(run("heartbeat", **sections).checks)["eventually-perfect"] == "ok"


def test_rare_loss_that_ends_is_not_taken_for_one_long_silence():
    def bound_us(**sections):
        data = {"protocol": "phi-accrual", "checks": "auto", **sections}
        return sb.load(data).checks[0].parameters["bound_us"]

    lossy = fault(link="all", loss="2%", until="80s")
    assert 5 * bound_us(**lossy) < bound_us(**fault(partition="halves", until="80s"))


def test_loss_in_a_topology_is_over_at_loss_until():
    sections = {"nodes": 2, "topology": {"edges": [["n1", "n2"]], "link": {"loss": "20%"}}}
    why = dict(run("heartbeat", **sections).scenario.completion.omitted)["eventually-perfect"]
    ended = run("heartbeat", **sections, **printed_setting(why, ""))
    assert dict(ended.checks)["eventually-perfect"] == "ok"


@pytest.mark.parametrize(
    "reason", [reason for reason in Reason if reason.value.remedy], ids=lambda reason: reason.name
)
def test_overrides_of_a_reason_remove_it(reason):
    case = CASES[reason]
    data = {"protocol": case.protocol, "nodes": 3, "checks": "auto", **case.sections}
    limit, *_ = sb.load(data).completion.limits
    assert limit.remedy
    changed = sb.load(
        data, **{path: read_yaml(text.encode()).value for path, text in limit.remedy.items()}
    )
    assert limit.reason not in [other.reason for other in changed.completion.limits]


def run(protocol, **sections):
    return sb.run({"protocol": protocol, "checks": "auto", **sections}, 1, trace=False)


def notes_of(result):
    return " ".join(
        [getattr(result.verdict, "why", ""), *(caveat.text for caveat in result.caveats)]
    )


def test_unpinned_clients_convict_a_raft_that_never_replaces_an_isolated_leader():
    sections = {**PINNED, **fault(partition={"isolate": "leader"})}
    pinned = run(f"{__name__}:NoReelection", **sections)
    assert pinned.passed
    why = dict(pinned.scenario.completion.omitted)["eventual-leader"]
    assert printed_setting(why, "") == {"traffic.pinned": False}
    sections["traffic"] = {**PINNED["traffic"], "pinned": False}
    assert (
        dict(run(f"{__name__}:NoReelection", **sections).checks)["recovers"].verdict == "violated"
    )


@pytest.mark.parametrize(
    "sections",
    [
        {"checks": ["auto", {"recovers": {"tolerates": "none"}}]},
        {"checks": ["auto", {"recovers": {"bound": "off"}}]},
    ],
)
def test_lasting_fault_needs_an_end_where_recovers_does_not_stand_in(sections):
    data = {"protocol": "raft", "checks": "auto", **fault(partition={"isolate": "n1"}), **sections}
    (text,) = set(printed_reasons(data))
    assert is_instance(text, Reason.ENDLESS)


def test_tolerates_is_not_suggested_if_all_faults_end():
    sections = {"topology": "ring", "faults": [{"at": "2s", "for": "1s", "crash": "leader"}]}
    checks = [{"recovers": {"tolerates": "auto"}}]
    why = run(f"{__name__}:NoReelection", checks=checks, **sections).verdict.why
    assert "Raft owes service" in why
    assert "tolerates" not in why
    assert "`--set checks.recovers.bound=off`" in why
    checks = ["replicated-log", {"recovers": {"tolerates": "auto", "bound": "off"}}]
    assert run(f"{__name__}:NoReelection", checks=checks, **PINNED, **sections).passed


@pytest.mark.parametrize(
    ("protocol", "faults", "check", "cause"),
    [
        (
            "raft",
            [{"at": "2s", "crash": "leader"}],
            "eventual-leader",
            "the class is the bundled one",
        ),
        ("2pc", [], "atomic-transactions", "n3, n4, to which its coordinator has no link"),
    ],
)
def test_relays_are_the_remedy_on_a_ring(protocol, faults, check, cause):
    result = run(protocol, topology="ring", faults=faults)
    notes = " ".join([notes_of(result), *result.notes])
    assert cause in notes
    assert "mode: hops" in notes
    assert "stay down" not in notes
    relayed = run(protocol, topology={"ring": {}, "mode": "hops"}, faults=faults)
    assert dict(relayed.checks)[check] == "ok"


def test_relays_are_the_remedy_if_no_server_has_links_to_a_majority():
    notes = notes_of(run("raft", nodes=7, topology="ring"))
    assert "no live node has links to a majority" in notes
    assert "mode: hops" in notes
    relayed = run("raft", nodes=7, topology={"ring": {}, "mode": "hops"})
    assert dict(relayed.checks)["eventual-leader"] == "ok"


@pytest.mark.parametrize(
    "remedy", [{"topology": "ring"}, {"faults": [{"at": "1s", "for": "1s", "crash": "n4"}]}]
)
def test_gossip_on_a_cut_line_needs_links_or_a_restart(remedy):
    sections = {"nodes": 8, "topology": "line", **fault(crash="n4")}
    assert "no links are left between n5–n8 and the other" in run("gossip", **sections).verdict.why
    assert run("gossip", **sections | remedy).passed


def test_all_obstacles_to_a_bound_are_named_together():
    data = {"protocol": "heartbeat", "checks": "auto", "disk": {"sync": "8ms"}}
    data |= fault(disk="n2", fault="slow", delay="400ms")
    (text,) = set(printed_reasons(data))
    assert is_instance(text, Reason.KEY) and "after the disk fault at 1s" in text
    del data["disk"]
    data["faults"][0]["for"] = "1s"
    assert printed_reasons(data) == []


@pytest.mark.parametrize(
    "sections",
    [{"clocks": {"n1": {"ppm": 5000, "offset": "-3s"}}}, fault(clock_step="n1", by="-1s")],
)
def test_lease_reads_are_checked_whatever_the_clocks_do(sections):
    parameters = {"reads": "lease", "clock_drift_ppm": 1000}
    result = run("raft", nodes=3, parameters=parameters, **sections)
    assert dict(result.checks)["linearizable"] == "ok"


@pytest.mark.slow
def test_every_reason_of_a_generated_scenario_is_a_member():
    texts = set()
    for number in range(100):
        scenario = sb.load(deployed_scenario(number))
        profile = profile_of_kinds(scenario.kinds)
        for guarantee in guarantees_of(scenario, profile, conditions_of(scenario)):
            texts |= {guarantee.unless, guarantee.why_not_in_auto}
        texts |= {why for _, why in scenario.completion.omitted}
    assert len(texts) > 10
    assert [text for text in texts if text and not any(is_instance(text, r) for r in Reason)] == []
