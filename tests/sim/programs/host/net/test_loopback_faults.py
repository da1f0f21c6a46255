"""Network faults do not touch the traffic that stays on a host."""

import asyncio

import pytest

import splitbrain as sb

pytestmark = pytest.mark.moderate


async def call_both(node):
    node.app = reached = set()
    await asyncio.start_server(lambda reader, writer: writer.close(), port=7000)
    await asyncio.sleep(0.2)
    for host in ("localhost", *node.peers):
        _, writer = await asyncio.open_connection(host, 7000)
        writer.close()
        reached.add(host)


def reached_only_itself(state):
    return state["n1"].app == {"localhost"}


@pytest.mark.parametrize(
    "fault",
    [
        {"partition": {"from": "n1", "to": "all"}},
        {"link": {"from": "n1", "to": "all"}, "loss": "100%"},
    ],
)
def test_host_reaches_itself_while_it_cannot_reach_any_node(fault):
    scenario = {"protocol": call_both, "nodes": 2, "faults": [{"at": "100ms", **fault}]}
    run = sb.run(scenario, duration="1s", checks=[{"finally": {"that": reached_only_itself}}])
    assert run.passed
