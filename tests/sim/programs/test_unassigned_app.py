"""An invariant over ``node.app`` holds only vacuously if the program never assigns it."""

import pytest

import splitbrain as sb

pytestmark = pytest.mark.moderate


async def server(node, assigns: bool):
    if assigns:
        node.app = {"leader": False}


def no_leader(state):
    return not any(p.app and p.app["leader"] for p in state.processes)


def two_nodes(state):
    return len(state.processes) <= 2


@pytest.mark.parametrize("check", ["always", "finally"])
@pytest.mark.parametrize(
    ("that", "assigns", "verdict"),
    [(no_leader, True, "ok"), (no_leader, False, "unknown"), (two_nodes, False, "ok")],
)
def test_invariant_that_reads_app_needs_an_assignment(check, that, assigns, verdict):
    scenario = {
        "protocol": server,
        "nodes": 2,
        "duration": "1s",
        "checks": [{check: {"that": that}}],
    }
    assert sb.run(scenario, parameters={"assigns": assigns}).verdict.verdict == verdict
