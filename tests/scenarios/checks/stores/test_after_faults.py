"""A pass should read data back after a crash, and an inconclusive run says what happened."""

import pytest

import splitbrain as sb
from splitbrain.scenarios.checks.stores.after_faults import reads_across_crash, spans_crash
from splitbrain.search.campaign.tally import Tally, evidence_fields

CRASH = {"at": "250ms", "for": "10ms", "crash": "n1"}


@sb.operation
class Put:
    key: str
    value: str


@sb.operation
class Get:
    key: str


@sb.process
class Store:
    boots_served: int = 1
    boots: int = sb.durable(0)
    value: str | None = sb.durable(None)

    def on_start(self, ctx):
        self.boots += 1

    @sb.on_operation(Put, Get)
    def serve(self, ctx, id, op):
        if self.boots > self.boots_served:
            ctx.reply(id, sb.fail("locked"))
        elif isinstance(op, Put):
            self.value = op.value
            ctx.reply(id, sb.ok())
        else:
            ctx.reply(id, sb.ok(self.value))


def run(later, boots_served=1, puts=1):
    common = {"every": "200ms", "node": "n1"}
    put = {"at": "100ms", "times": puts, "invoke": "Put", "with": {"key": "x", "value": "v{i}"}}
    get = {"at": "200ms", "times": 1 + later, "invoke": "Get", "with": {"key": "x"}}
    raw = {"name": "store", "title": "Store", "protocol": Store, "nodes": 1, "duration": "1s"}
    raw |= {"workload": [common | put, common | get], "checks": ["linearizable"]}
    return sb.run(raw | {"faults": [CRASH], "parameters": {"boots_served": boots_served}})


@pytest.mark.moderate
def test_a_run_without_a_success_gives_the_outcomes():
    assert run(later=2, boots_served=0).verdict.why == "no operation succeeded: 4 × locked"


@pytest.mark.moderate
def test_a_row_says_whether_an_operation_succeeded_after_the_crash():
    rows = [evidence_fields(one) for one in (run(0), run(1), run(1, boots_served=2))]
    assert [row.get("spans_crash", "absent") for row in rows] == ["absent", False, True]


@sb.process
class Lock:
    hangs: bool = False
    holder: str | None = sb.durable(None)

    def on_start(self, ctx):
        pass

    @sb.on_operation(Put)
    def acquire(self, ctx, id, op):
        if self.holder is None:
            self.holder = op.value
            ctx.reply(id, sb.ok())
        elif not self.hangs:
            ctx.reply(id, sb.fail("held"))


def is_up(state):
    return bool(state.processes)


def run_lock(times, every="100ms", **more):
    put = {"at": "100ms", "every": every, "times": times, "node": "n1", "invoke": "Put"}
    workload = [put | {"with": {"key": "x", "value": "c{i}"}}]
    more = {"faults": [CRASH], "checks": [{"finally": {"that": is_up}}], **more}
    return sb.run({}, protocol=Lock, nodes=1, workload=workload, duration="1s", **more)


@pytest.mark.moderate
def test_a_refusal_that_also_preceded_the_faults_counts_as_activity():
    assert spans_crash(run_lock(times=6))
    assert spans_crash(run_lock(times=4, every="200ms")) is False


@pytest.mark.moderate
def test_an_operation_that_never_ends_is_an_occasion_for_a_later_success():
    assert spans_crash(run_lock(times=2, parameters={"hangs": True})) is False


def test_a_single_operation_under_random_faults_is_no_occasion():
    found = run_lock(times=1, nemesis={"kinds": ["pause"], "start": "500ms", "stop": "800ms"})
    assert found.cluster.lifecycle and spans_crash(found) is None


def test_an_overwritten_value_is_not_read_back():
    assert reads_across_crash(run(later=1, boots_served=2))
    assert not reads_across_crash(run(later=1, boots_served=2, puts=2))


def test_ten_recoveries_without_a_read_give_a_warning():
    def warnings(runs):
        row = {"verdict": "ok", "why": "", "reads_back": False}
        return Tally({**row, "seed": seed} for seed in range(runs)).to_json()["warnings"]

    assert not warnings(9)
    assert [one["count"] for one in warnings(10)] == [10]


def test_an_open_loop_that_queues_names_the_clients_needed():
    # 30/s × 300 ms × 3 attempts
    with pytest.warns(UserWarning, match="from 1 to at least 27"):
        sb.run("retry-storm", traffic__clients=1, duration="7s", checks=[], trace=False)
