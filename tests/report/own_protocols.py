"""Protocols whose messages name no transaction, node or rumor, and their random scenarios.

Each family returns a scenario for `test_narration.random_run`, which adds faults if it has none.
"""

import splitbrain as sb
from splitbrain.protocols.detectors.observations import Suspect, Trust


@sb.timer
class Tick:
    pass


# -- atomic commit, with a ticket number in place of the transaction's id -----------------------


@sb.operation
class Open:
    ticket: int


@sb.message
class Packet:
    word: str
    ticket: int


@sb.observation
class Began:
    tx: str
    participants: tuple[sb.NodeId, ...]


@sb.observation
class Voted:
    tx: str
    yes: bool


@sb.observation
class Counted:
    tx: str
    participant: sb.NodeId


@sb.observation
class Decided:
    tx: str
    commit: bool


@sb.process
class TicketCommit:
    members: tuple[sb.NodeId, ...]
    bug: str = ""
    votes: frozenset[tuple[int, sb.NodeId]] = sb.durable(frozenset())
    prepared: frozenset[int] = sb.durable(frozenset())
    done: frozenset[int] = sb.durable(frozenset())

    def on_start(self, ctx):
        if not (self.bug == "forgets to ask" and self.prepared):
            ctx.set_timer(Tick(), after=130 * sb.MS)

    @sb.on_operation(Open)
    def open(self, ctx, id, op):
        ctx.observe(Began(f"order-{op.ticket}", self.members))
        for member in self.members:
            ctx.send(member, Packet("prepare", op.ticket))
        ctx.reply(id, sb.ok())

    @sb.on_timer(Tick)
    def ask(self, ctx, t):
        for ticket in sorted(self.prepared - self.done):
            ctx.send("n1", Packet("ask", ticket))
        ctx.set_timer(t, after=130 * sb.MS)

    @sb.on(Packet)
    def receive(self, ctx, src, m):
        tx, is_done = f"order-{m.ticket}", m.ticket in self.done
        if m.word == "prepare":
            self.prepared |= {m.ticket}
            ctx.observe(Voted(tx, True))
            ctx.send(src, Packet("yes", m.ticket))
        elif m.word == "yes":
            self.votes |= {(m.ticket, src)}
            ctx.observe(Counted(tx, src))
            if all((m.ticket, member) in self.votes for member in self.members):
                self.done |= {m.ticket}
                ctx.observe(Decided(tx, True))
                for member in self.members:
                    ctx.send(member, Packet("commit", m.ticket))
        elif m.word == "ask" and is_done and self.bug != "mute":
            ctx.send(src, Packet("commit", m.ticket))
        elif m.word == "commit" and not is_done and (self.bug != "deaf" or m.ticket == 0):
            self.done |= {m.ticket}
            ctx.observe(Decided(tx, True))


def commit(rng):
    workload = [
        {"at": f"{100 + 200 * n}ms", "node": "n1", "invoke": "Open", "with": {"ticket": n}}
        for n in range(rng.choice([2, 2, 3]))
    ]
    at, node = f"{rng.randrange(305, 360)}ms", rng.choice(["n1", "n2", "n2"])
    fault = rng.choice([{"crash": node}, {"crash": node}, {"partition": [[node]]}])
    length = rng.choice([{}, {"for": "40ms"}, {"for": "40ms"}])
    loss = rng.choice(["0%", "0%", "15%"])
    return 1500, {
        "protocol": TicketCommit,
        "nodes": 3,
        "link": {"latency": "10ms..25ms", "loss": loss},
        "parameters": {"bug": rng.choice(["", "mute", "deaf", "forgets to ask"])},
        "workload": workload,
        "faults": [{"at": at, **fault, **length}],
    }


# -- failure detection, with counters in the order of the members -------------------------------


@sb.message
class Counters:
    by_position: tuple[int, ...]


@sb.timer
class Silence:
    peer: sb.NodeId


@sb.process(clock=True)
class CounterDetector:
    me: sb.NodeId
    members: tuple[sb.NodeId, ...]
    relays: bool = False
    polls: bool = False
    counters: sb.Map[sb.NodeId, int] = sb.durable(sb.Map())
    heard_us: sb.Map[sb.NodeId, int] = sb.volatile(sb.Map())
    suspected: frozenset[sb.NodeId] = sb.volatile(frozenset())

    @property
    def others(self):
        return tuple(node for node in self.members if node != self.me)

    def on_start(self, ctx):
        for peer in self.others:
            self.renew(ctx, peer)
        ctx.set_timer(Tick(), after=(1, 100 * sb.MS))

    def renew(self, ctx, peer):
        self.heard_us = self.heard_us.set(peer, ctx.now())
        if not self.polls:
            ctx.set_timer(Silence(peer), after=450 * sb.MS)

    @sb.on_timer(Tick)
    def beat(self, ctx, t):
        self.counters = self.counters.set(self.me, self.counters.get(self.me, 0) + 1)
        counters = Counters(tuple(self.counters.get(node, 0) for node in self.members))
        for peer in [ctx.choose(self.others)] if self.relays else self.others:
            ctx.send(peer, counters)
        for peer in self.others if self.polls else ():
            if ctx.now() - self.heard_us[peer] > 450 * sb.MS:
                self.suspect(ctx, Silence(peer))
        ctx.set_timer(t, after=100 * sb.MS)

    @sb.on(Counters)
    def merge(self, ctx, src, m):
        for peer, counter in zip(self.members, m.by_position, strict=True):
            is_news = peer != self.me and counter > self.counters.get(peer, 0)
            if is_news and (self.relays or peer == src):
                self.counters = self.counters.set(peer, counter)
                self.renew(ctx, peer)
                if peer in self.suspected:
                    self.suspected -= {peer}
                    ctx.observe(Trust("counters", peer))

    @sb.on_timer(Silence)
    def suspect(self, ctx, t):
        if t.peer not in self.suspected:
            self.suspected |= {t.peer}
            ctx.observe(Suspect("counters", t.peer))


def detector(rng):
    at, node = f"{rng.randrange(300, 900)}ms", f"n{rng.randint(1, 4)}"
    link = {"from": node, "to": "all"}
    faults = [{"pause": node}, {"partition": [[node]]}, {"link": link, "delay": "600ms"}]
    return 2500, {
        "protocol": CounterDetector,
        "nodes": 4,
        "link": "2ms..9ms",
        "parameters": {"relays": rng.random() < 0.5, "polls": rng.random() < 0.4},
        "faults": [{"at": at, "for": rng.choice(["700ms", "9s"]), **rng.choice(faults)}],
    }


def polled_relays(rng):
    end_ms, scenario = detector(rng)
    faults = [  # n2 gets news of n1 only through others, and then none at all
        {"at": "0s", "partition": {"from": ["n1"], "to": ["n2"]}},
        {"at": f"{rng.randrange(300, 500)}ms", "partition": [["n2"]]},
    ]
    return end_ms, scenario | {"parameters": {"relays": True, "polls": True}, "faults": faults}


def forgotten_counter(rng):
    """A member counts from zero again, so the others take its heartbeats for stale."""
    end_ms, scenario = detector(rng)
    faults = [
        {"at": "900ms", "for": "10ms", "crash": "n1"},
        {"at": "905ms", "disk": "n1", "fault": "wipe"},
    ]
    return end_ms, scenario | {"nodes": 3, "parameters": {"relays": True}, "faults": faults}


# -- gossip, in which a rumor may travel as a code ----------------------------------------------


@sb.operation
class Tell:
    pass


@sb.message
class Whisper:
    word: str


@sb.observation
class Learned:
    rumor: str


@sb.process
class Whisperer:
    peers: tuple[sb.NodeId, ...]
    word: str = "news"
    knows: bool = sb.durable(False)

    @sb.on_operation(Tell)
    def tell(self, ctx, id, op):
        self.learn(ctx, None, None)
        ctx.reply(id, sb.ok())

    @sb.on(Whisper)
    def learn(self, ctx, src, m):
        if not self.knows:
            self.knows = True
            ctx.observe(Learned("news"))
            for _ in range(2):
                ctx.send(ctx.choose(self.peers), Whisper(self.word))


def gossip(rng):
    return 1000, {
        "protocol": Whisperer,
        "nodes": 5,
        "link": {"latency": "5ms", "loss": "30%"},
        "parameters": {"word": rng.choice(["news", "#7"])},
        "workload": [{"at": "10ms", "node": "n1", "invoke": "Tell"}],
        "faults": [],
    }


# -- a leader that answers a client once a majority has a copy of its request -------------------


@sb.message
class Canvass:
    term: int
    last_log_term: int = 0


@sb.message
class Pledge:
    term: int


@sb.message
class Copy:
    term: int
    number: int


@sb.message
class Copied:
    number: int


@sb.process
class QuorumServer:
    me: sb.NodeId
    peers: tuple[sb.NodeId, ...]
    is_mute: bool = False
    term: int = sb.durable(0)
    number: int = sb.durable(0)
    role: str = sb.volatile("follower")
    pledges: int = sb.volatile(0)
    waiting: sb.Map = sb.volatile(sb.Map())

    def on_start(self, ctx):
        if self.me == "n1":
            ctx.set_timer(Tick(), after=20 * sb.MS)

    def is_majority(self, others):
        return 2 * (others + 1) > len(self.peers) + 1

    @sb.on_timer(Tick)
    def canvass(self, ctx, t):
        self.term, self.role = self.term + 1, "candidate"
        for peer in self.peers:
            ctx.send(peer, Canvass(self.term))

    @sb.on(Canvass)
    def pledge(self, ctx, src, m):
        ctx.send(src, Pledge(m.term))

    @sb.on(Pledge)
    def count(self, ctx, src, m):
        self.pledges += 1
        if self.is_majority(self.pledges):
            self.role = "leader"

    @sb.on(sb.Request)
    def serve(self, ctx, src, m):
        if self.role == "leader" and not self.is_mute:
            self.number += 1
            response = sb.Response(m.session, m.sequence, sb.ok(None))
            self.waiting = self.waiting.set(self.number, (src, response, 0))
            for peer in self.peers:
                ctx.send(peer, Copy(self.term, self.number))

    @sb.on(Copy)
    def copy(self, ctx, src, m):
        self.number = m.number
        ctx.send(src, Copied(m.number))

    @sb.on(Copied)
    def answer(self, ctx, src, m):
        client, response, copies = self.waiting[m.number]
        self.waiting = self.waiting.set(m.number, (client, response, copies + 1))
        if self.is_majority(copies + 1) and not self.is_majority(copies):
            ctx.send(client, response)


def lasting_faults(rng, nodes, at):
    names = [f"n{n}" for n in range(1, nodes + 1)]
    some = rng.sample(names, rng.randint(1, nodes - 1))
    choices = [
        [{"crash": some}],
        [{"pause": some[0]}, {"partition": [[some[-1]]]}],
        [{"partition": [names[:1], names[1:3], *([names[3:]] if names[3:] else [])]}],
        [{"partition": {"from": names[rng.randint(1, 2) :], "to": ["n1"]}}],
        [{"disk": "all", "fault": "slow", "delay": "1h"}],
    ]
    return [{"at": at, **fault} for fault in rng.choice(choices)]


def quorum(rng):
    nodes = rng.choice([3, 4, 5])
    traffic = {"clients": 1, "think": "30ms", "from": "400ms", "mix": {"put": "100%"}}
    return 1500, {
        "protocol": QuorumServer,
        "nodes": nodes,
        "link": "2ms..5ms",
        "parameters": {"is_mute": rng.random() < 0.2},
        "traffic": traffic | {"client": {"timeout": "50ms"}},
        "faults": lasting_faults(rng, nodes, "300ms"),
    }


def lone_server(rng):
    end_ms, scenario = quorum(rng)
    fault = rng.choice([[], [{"at": "300ms", "crash": "n1"}]])
    return end_ms, scenario | {"nodes": 1, "faults": fault}


def election(rng):
    nodes = rng.choice([3, 5])
    down = rng.sample([f"n{n}" for n in range(2, nodes + 1)], rng.randint(1, nodes - 1))
    scenario = {"protocol": QuorumServer, "nodes": nodes, "link": {"latency": "2ms", "loss": "50%"}}
    return 500, scenario | {"faults": [{"at": "1ms", "crash": down}]}
