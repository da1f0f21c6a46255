"""`RunResult.settled` has exactly the observations of steps that became durable."""

import pytest

import splitbrain as sb


@sb.operation
class Store:
    pass


@sb.observation
class Stored:
    pass


@sb.process
class Keeper:
    has_value: bool = sb.durable(False)

    @sb.on_operation(Store)
    def store(self, ctx, id, op):
        self.has_value = True
        ctx.observe(Stored())


@pytest.mark.parametrize(("crash_at", "survives"), [("105ms", False), ("150ms", True)])
def test_fsync_of_a_paused_node_completes_before_a_later_crash(crash_at, survives):
    scenario = {
        "protocol": Keeper,
        "nodes": 1,
        "disk": {"sync": "10ms"},
        "workload": [{"at": "100ms", "node": "n1", "invoke": "Store"}],
        "faults": [
            {"at": "102ms", "for": "100ms", "pause": "n1"},
            {"at": crash_at, "for": "10ms", "crash": "n1"},
        ],
        "duration": "1s",
    }
    run = sb.run(scenario)
    assert run.cluster.nodes["n1"].process.has_value is survives
    assert len(run.settled) == survives
