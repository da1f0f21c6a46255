"""A history in which no read succeeds is consistent only vacuously."""

import asyncio

import pytest

import splitbrain as sb

pytestmark = pytest.mark.moderate


async def client(node, failures: int):
    async def get(attempt):
        if attempt < failures:
            raise ConnectionResetError
        return "a"

    await node.record("put", "x", "a", call=asyncio.sleep(0.1))
    for attempt in range(2):
        await node.record("get", "x", call=get(attempt))


@pytest.mark.parametrize("check", ["linearizable", "sequential"])
@pytest.mark.parametrize(("failures", "verdict"), [(1, "ok"), (2, "unknown")])
def test_pass_needs_a_successful_read(check, failures, verdict):
    scenario = {"protocol": client, "nodes": 1, "duration": "1s", "checks": [check]}
    assert sb.run(scenario, parameters={"failures": failures}).verdict.verdict == verdict
