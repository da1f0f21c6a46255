"""A protocol works on other topologies and on slow or lossy links, or says why it cannot."""

from itertools import cycle

import pytest

from tests.relations.cases import (
    Case,
    Differs,
    Warns,
    assert_as_expected,
    every_protocol,
    every_seed,
    named,
)
from tests.relations.outcomes import flawless, holds
from tests.relations.starters import REMOVED, edited, fault_free, starter

SHAPES = ("ring", "line", "star")
REGIONS = ("Dallas", "London", "Tokyo", "Sydney", "Frankfurt")
LATENCIES = ("100ms", "100ms..300ms", "300ms")

CANNOT_WORK = {
    "gossip-heartbeat": {"star": "timeout"},  # the hub pushes to one leaf per interval
    "raft": {
        **dict.fromkeys(SHAPES, "no link"),
        **{f"latency {latency}": "election_timeout" for latency in LATENCIES},
    },
    "2pc": {
        "ring": "no link",
        "line": "no link",  # in a star, the coordinator is the hub
        "latency 100ms..300ms": "vote_timeout",
        "latency 300ms": "vote_timeout",
    },
}
"""The setting that the warning names, for each network on which a protocol cannot work."""
PATIENT_TIMEOUTS = {
    "raft": {
        "parameters.election_timeout": "3s..6s",
        "parameters.heartbeat": "500ms",
        "traffic.client.timeout": "3s",
        "traffic.until": "20s",
        "checks": ["replicated-log", "linearizable", {"progress": {"bound": "15s"}}],
        "duration": "25s",
    },
    "2pc": {"parameters.vote_timeout": "2s"},
}
"""Settings that suit a round trip of 600 ms."""
EXCEPTIONS = {
    ("gossip-heartbeat", "line"): Differs(
        "the node that crashes was the only way between the ends, which then suspect each other",
        lambda got: got.verdict == "unknown" and got.counts["mistakes of gossip"] > 0,
    ),
    ("gossip", "star"): Differs(
        "the source that crashes is the hub, so the other side of the partition stays cut off",
        lambda got: got.verdict == "unknown" and got.counts["residue"] > 0.4,
    ),
}


def holds_unless_only_the_source_knew(outcome):
    """On a line, the partition may cut the source's only link before it crashes."""
    if outcome.verdict != "unknown" or outcome.counts["residue"] != 19 / 20:
        yield from holds(outcome)


def cases(protocol):
    original, quiet = starter(protocol), fault_free(protocol)

    def case(network, changes, *, has_faults):
        edit = network if has_faults else f"{network}, without faults"
        scenario = edited(original if has_faults else quiet, changes)
        if setting := CANNOT_WORK.get(protocol, {}).get(network):
            return Case(edit, scenario, Warns(setting))
        relation = holds if has_faults else flawless
        if (protocol, edit) == ("gossip", "line"):
            relation = holds_unless_only_the_source_knew
        return Case(edit, scenario, relation, EXCEPTIONS.get((protocol, edit)))

    for shape in SHAPES:
        yield case(shape, {"topology": shape}, has_faults=False)
        yield case(shape, {"topology": shape}, has_faults=True)
        routed = {"topology": {shape: {}, "mode": "hops"}}
        yield case(f"{shape} with hops", routed, has_faults=False)
    nodes = [f"n{number + 1}" for number in range(original["nodes"])]
    regions = {"matrix": "ibm-cloud-2024", "place": dict(zip(nodes, cycle(REGIONS)))}
    yield case("five regions", {"topology.regions": regions, "link": REMOVED}, has_faults=False)
    for latency in LATENCIES:
        changes = {"link.latency": latency}
        if protocol == "raft":  # the clients' short timeout would get a warning of its own
            changes["traffic.client.timeout"] = "3s"
        yield case(f"latency {latency}", changes, has_faults=False)
        yield case(f"latency {latency}", changes, has_faults=True)
    if timeouts := PATIENT_TIMEOUTS.get(protocol):
        changes = {"link.latency": "300ms", **timeouts}
        yield case("latency 300ms and longer timeouts", changes, has_faults=False)
    if protocol in ("heartbeat", "phi-accrual"):
        # Under loss, the seed decides whether a mistake falls into the run's last seconds, so
        # accuracy has no fixed verdict. Only for a fixed timeout and 30% is that almost certain.
        changes = {"link.loss": "30%", "checks": [{"strong-completeness": {"bound": "8s"}}]}
        yield case("loss 30%, completeness only", changes, has_faults=True)
    for loss in {"heartbeat": ["30%"], "phi-accrual": []}.get(protocol, ["10%", "30%"]):
        # The heartbeat's starter lists accuracy, which `auto` leaves out under a lasting loss.
        checks = {"checks": "auto"} if protocol == "heartbeat" else {}
        yield case(f"loss {loss}", {"link.loss": loss, **checks}, has_faults=True)


@pytest.mark.slow
@every_seed
@every_protocol
def test_a_protocol_works_on_another_network_or_warns(protocol, seed):
    assert_as_expected(cases(protocol), seed)


@pytest.mark.parametrize(
    ("protocol", "edit"),
    [
        ("heartbeat", "ring"),
        ("heartbeat", "five regions, without faults"),
        ("gossip", "star with hops, without faults"),
        ("gossip-heartbeat", "star, without faults"),
        ("raft", "latency 100ms, without faults"),
        ("2pc", "ring, without faults"),
        ("2pc", "ring with hops, without faults"),
        ("2pc", "latency 300ms, without faults"),
        ("2pc", "latency 300ms and longer timeouts, without faults"),
        ("2pc", "loss 10%"),
    ],
)
def test_a_sample_of_networks(protocol, edit):
    assert_as_expected(named(cases(protocol), edit))
