"""A shrunk liveness failure must still be one that a correct protocol passes."""

import pytest

import splitbrain as sb

pytestmark = pytest.mark.moderate


@sb.operation
class Announce:
    pass


@sb.message
class Notice:
    pass


@sb.timer
class Repeat:
    pass


@sb.process
class Announcer:
    peers: tuple[sb.NodeId, ...]
    repeats: bool = False
    informed: bool = sb.durable(False)

    @sb.on_operation(Announce)
    def announce(self, ctx, id, operation):
        self.informed = True
        self.send_notices(ctx, Repeat())
        ctx.reply(id, sb.ok())

    @sb.on_timer(Repeat)
    def send_notices(self, ctx, timer):
        for peer in self.peers:
            ctx.send(peer, Notice())
        if self.repeats:
            ctx.set_timer(Repeat(), after=100 * sb.MS)

    @sb.on(Notice)
    def receive_notice(self, ctx, src, notice):
        self.informed = True


def all_informed(state):
    return all(process.informed for process in state.processes)


@pytest.mark.slow
@pytest.mark.parametrize(
    "check",
    [
        {"finally": {"that": all_informed}},
        {"eventually-always": {"that": all_informed, "bound": "2s"}},
    ],
)
def test_shrinking_keeps_the_input_that_a_correct_protocol_needs(check):
    scenario = {
        "name": "notice",
        "title": "A notice is lost",
        "protocol": Announcer,
        "nodes": 2,
        "duration": "4s",
        "workload": [{"at": "1s", "node": "n1", "invoke": "Announce"}],
        "faults": [{"at": "900ms", "for": "200ms", "partition": {"isolate": "n2"}}],
        "checks": [check],
    }
    minimal = sb.shrink(sb.run(scenario))
    assert minimal.run().verdict.verdict == "violated"
    assert minimal.run(parameters={"repeats": True}).passed


@pytest.mark.slow
@pytest.mark.parametrize(
    "network",
    [
        {"link": {"loss": "60%"}},
        {"link": {"corrupt": "60%"}},
        {"topology": {"edges": [["n1", "n2", {"loss": "60%"}]]}},
    ],
)
def test_the_control_run_has_reliable_links(network):
    scenario = {
        "protocol": Announcer,
        "nodes": 2,
        "duration": "4s",
        "workload": [{"at": "1s", "node": "n1", "invoke": "Announce"}],
        "checks": [{"finally": {"that": all_informed}}],
    }
    minimal = sb.shrink(sb.campaign(scenario | network, 20, stop_after=1))
    assert minimal.run().verdict.verdict == "violated"
    assert minimal.run(parameters={"repeats": True}).passed


def two_nodes_and_no_crash(state):
    return len(state.processes) >= 2


@pytest.mark.slow
def test_shrinking_keeps_the_nodes_that_an_invariant_counts_on():
    scenario = {
        "protocol": Announcer,
        "nodes": 2,
        "duration": "2s",
        "workload": [{"at": "100ms", "node": "n1", "invoke": "Announce"}],
        "faults": [{"at": "1s", "crash": "n1"}],
        "checks": [{"always": {"that": two_nodes_and_no_crash}}],
    }
    minimal = sb.shrink(sb.run(scenario))
    assert len(sb.load(minimal.raw).nodes) == 2
    assert len(minimal.raw["faults"]) == 1


def two_are_uninformed(state):
    return sum(not process.informed for process in state.processes) >= 2


def test_shrinking_a_failure_without_faults_keeps_the_nodes_that_boot_needs():
    scenario = {
        "protocol": Announcer,
        "nodes": 4,
        "duration": "2s",
        "workload": [{"at": "100ms", "node": "n1", "invoke": "Announce"}],
        "checks": [{"always": {"that": two_are_uninformed}}],
    }
    minimal = sb.shrink(sb.run(scenario))
    assert len(sb.load(minimal.raw).nodes) == 2
    assert minimal.run().verdict.counterexample.time_us >= 100 * sb.MS
