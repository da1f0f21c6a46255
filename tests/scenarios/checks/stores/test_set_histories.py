"""A scenario and the viewer check a set as ``splitbrain check`` does."""

import asyncio

import pytest

import splitbrain as sb
from splitbrain.views.viewer.linearization import linearization_data

pytestmark = pytest.mark.moderate


async def client(node, timeouts: int = 0):
    async def reply(value=None, after=0.001):
        await asyncio.sleep(after)
        return value

    elements = [f"element-{number}" for number in range(20)]
    for element in elements:
        await node.record("add", "s", element, call=reply())
    for number in range(timeouts):
        await node.record("add", "s", number, call=reply(after=1), timeout=0.01)
    await node.record("read", "s", call=reply(elements[:3] + elements[4:]))


def run(timeouts):
    checks = [{"linearizable": {"model": "set", "steps": 100}}]
    parameters = {"timeouts": timeouts}
    return sb.run({}, protocol=client, parameters=parameters, nodes=1, checks=checks, duration="1s")


@pytest.mark.slow
def test_timeouts_do_not_hide_a_lost_element():
    verdict = run(timeouts=24).verdict
    assert verdict.verdict == "violated"
    assert "element-3" in verdict.why


def test_the_headline_names_the_element_that_a_long_result_lacks():
    assert "element-3" in sb.explain(run(timeouts=0)).happened


@pytest.mark.slow
def test_the_viewer_finds_a_lost_element_without_a_search(monkeypatch):
    def operation(time, name, value, outcome, result=None):
        call = {"$": "RecordedCall", "op": name, "key": "s", "value": value}
        times = {"from_us": 2 * time, "until_us": 2 * time + 1}
        return {"node": "n1", "call": call, **times, "outcome": outcome, "value": result}

    monkeypatch.setattr("splitbrain.views.viewer.linearization.SEARCH_STEPS", 100)
    operations = [operation(n, "add", n, "info" if n else "ok") for n in range(25)]
    operations.append(operation(25, "read", None, "ok", []))
    header = {"scenario": {"checks": [{"linearizable": {"model": "set"}}]}}
    assert linearization_data(header, operations)["verdict"] == "violated"
