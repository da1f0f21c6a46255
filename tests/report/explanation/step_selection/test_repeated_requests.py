"""If one request changed the state twice, an explanation shows both steps."""

import pytest

import splitbrain as sb

pytestmark = pytest.mark.moderate


@sb.process
class Counter:
    """Executes every request that it receives, retries included."""

    count: int = sb.durable(0)

    @sb.on(sb.Request)
    def receive_request(self, ctx, src, m):
        self.count += 1
        ctx.send(src, sb.Response(m.session, m.sequence, sb.ok(self.count)))


def counts_to_less_than_30(state):
    return state["n1"].count < 30


def test_both_executions_are_shown_although_the_check_fails_much_later():
    lost_response = {
        "at": "50ms",
        "message": {"from": "n1", "to": "c1"},
        "does": "drop",
        "type": "Response",
    }
    run = sb.run(
        {
            "protocol": Counter,
            "nodes": 1,
            "traffic": {"clients": 1, "machine": "counter", "think": "10ms"},
            "faults": [lost_response],
            "checks": [{"always": {"that": counts_to_less_than_30}}],
            "duration": "2s",
        }
    )
    deliveries = {}
    for event in run.cluster.recorder.events():
        if (event["kind"], event["node"]) == ("message", "n1"):
            deliveries.setdefault(event["value"]["sequence"], []).append(event["id"])
    (twice,) = (ids for ids in deliveries.values() if len(ids) == 2)
    assert set(twice) <= {step.event for step in sb.explain(run).steps}
