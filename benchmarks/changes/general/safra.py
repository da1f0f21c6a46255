"""Termination detection on a ring (Dijkstra, "Shmuel Safra's Version of Termination Detection",
EWD 998, 1987).

Assumes reliable links that may reorder, and no crashes. Only the first node accepts work from
outside, which blackens it. A job visits the nodes of its route, and works a while at each.

The two subclasses were meant as bugs, but are correct for jobs that never fork, as
``general_cases.yaml`` argues.
"""

import splitbrain as sb


@sb.operation
class Start:
    route: tuple[sb.NodeId, ...]


@sb.message
class Job:
    route: tuple[sb.NodeId, ...]


@sb.message
class Probe:
    balance: int
    black: bool


@sb.timer
class Finish:
    pass


def no_early_announcement(state):
    """When termination is announced, no node is active and no job is in transit."""
    if any(p.announced for p in state.values()):
        active = [node for node, p in state.items() if p.jobs]
        assert not active, f"{active} still work"
        assert sum(p.balance for p in state.values()) == 0, "a job is in transit"


def detects(state):
    """Termination is announced."""
    return any(p.announced for p in state.values())


@sb.contract(always=[no_early_announcement], eventually=[detects])
@sb.assumes(loss=False, duplicates=False, crashes="none")
@sb.process
class Safra:
    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    jobs: tuple[Job, ...] = sb.volatile(())
    balance: int = sb.volatile(0)
    black: bool = sb.volatile(False)
    probe: Probe | None = sb.volatile(None)
    announced: bool = sb.volatile(False)

    def on_start(self, ctx):
        if self.me == self.members[0]:
            self.announced, self.probe = True, Probe(0, True)

    @sb.on_operation(Start)
    def start(self, ctx, id, op):
        if self.me != self.members[0]:
            ctx.reply(id, sb.fail("not the initiator"))
            return
        self.announced, self.black = False, True
        self.enqueue(ctx, Job(op.route))
        ctx.reply(id, sb.ok(None))

    def enqueue(self, ctx, job):
        self.jobs += (job,)
        ctx.set_timer(Finish(), after=(1 * sb.MS, 20 * sb.MS))

    @sb.on(Job)
    def receive_job(self, ctx, src, m):
        self.balance -= 1
        self.black = True
        self.enqueue(ctx, m)

    @sb.on_timer(Finish)
    def finish(self, ctx, timer):
        for job in self.jobs:
            if job.route:
                self.balance += 1
                ctx.send(job.route[0], Job(job.route[1:]))
        self.jobs = ()
        self.pass_probe(ctx)

    @sb.on(Probe)
    def receive_probe(self, ctx, src, m):
        self.probe = m
        self.pass_probe(ctx)

    def forwarded(self):
        return Probe(self.probe.balance + self.balance, self.probe.black or self.black)

    def pass_probe(self, ctx):
        if self.probe is None or self.jobs:
            return
        probe, index = self.forwarded(), self.members.index(self.me)
        if index == 0:
            if not self.probe.black and probe == Probe(0, False):
                self.announced = True
                return
            probe = Probe(0, False)
        ctx.send(self.members[index - 1], probe)
        self.probe, self.black = None, False


@sb.process
class StaysWhite(Safra):
    """Relies on the counters alone; a receipt does not blacken."""

    def receive_job(self, ctx, src, m):
        self.balance -= 1
        self.enqueue(ctx, m)


@sb.process
class OverwritesColour(Safra):
    """The probe takes the node's colour, so a white node whitens it."""

    def forwarded(self):
        return Probe(self.probe.balance + self.balance, self.black)
