"""A check that compares states names both nodes, the path and both values."""

from dataclasses import replace

import pytest

import splitbrain as sb
from splitbrain.protocols.consensus.multi_paxos import MultiPaxos
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.protocols.machines.kv import Put
from splitbrain.scenarios.checks.violation_kinds import failures

pytestmark = pytest.mark.moderate


@sb.timer
class Spoil:
    pass


@sb.process(clock=True)
class SpoilsMachine(RaftServer):
    """On n2, overwrites a key outside the log."""

    def on_start(self, ctx):
        super().on_start(ctx)
        if self.me == "n2":
            ctx.set_timer(Spoil(), after=2 * sb.SECOND)

    @sb.on_timer(Spoil)
    def spoil(self, ctx, t):
        self.machine, _ = self.machine.apply(Put("x", "spoiled"), 0)


class SpoilsSessions(SpoilsMachine):
    def spoil(self, ctx, t):
        self.sessions = self.sessions.set("c1", replace(self.sessions["c1"], answers=sb.Map()))


class SpoilsPaxosMachine(MultiPaxos):
    @sb.on_timer(Spoil)
    def spoil(self, ctx, t):
        self.machine, _ = self.machine.apply(Put("x", "spoiled"), 0)

    def on_start(self, ctx):
        super().on_start(ctx)
        if self.me == "n2":
            ctx.set_timer(Spoil(), after=2 * sb.SECOND)


@pytest.mark.parametrize(
    ("protocol", "path", "wrong", "right"),
    [
        (SpoilsMachine, "machine.items[x]", "'spoiled'", "'good'"),
        (SpoilsSessions, "sessions[c1].answers[1]", "absent", "None"),
        (SpoilsPaxosMachine, "machine.items[x]", "'spoiled'", "'good'"),
    ],
)
def test_replicated_log_shows_what_one_server_has_spoiled(protocol, path, wrong, right):
    put = {"at": "1s", "client": "c1", "put": ["x", "good"]}
    scenario = {
        "name": "spoiled",
        "protocol": protocol,
        "nodes": 2,
        "traffic": {"calls": [put]},
        "duration": "3s",
        "checks": ["replicated-log"],
    }
    ((_, violation),) = failures(sb.run(scenario, seed=1))
    assert violation.rule == "equal logs give equal states"
    assert violation.why.endswith(
        (
            f"{path} is {wrong} at n2, but {right} at n1",
            f"{path} is {right} at n1, but {wrong} at n2",
            f"{path} is {wrong} at n2, but {right} earlier at n2",  # it applied the write first
        )
    )
