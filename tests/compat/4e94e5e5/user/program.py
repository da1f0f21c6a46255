# A user's program for splitbrain 0.8. Do not edit: it uses that release's names on purpose.
# ruff: noqa
# fmt: off
"""A ticket machine on Raft, plugins, and a tour of the API."""

import asyncio
from dataclasses import dataclass
from pathlib import Path

import splitbrain as sb
from splitbrain.classroom.lessons.lesson import Lesson, Step
from splitbrain.classroom.lessons.scene import happens, tells
from splitbrain.protocols.consensus.ben_or import BenOr
from splitbrain.protocols.consensus.raft.state import Role
from splitbrain.protocols.election.bully import Bully
from splitbrain.protocols.machines.kv import Get
from splitbrain.views.viewer.guide import Chapter, Guide, Question
from splitbrain.views.viewer.page import page

@sb.operation
class Say:
    text: str

@sb.message(depends_on=("lines",))
class Line:
    text: str

@sb.process
class Chat:
    me: sb.NodeId
    peers: tuple[sb.NodeId, ...]
    lines: tuple[str, ...] = sb.durable(())
    rpc: sb.Rpc = sb.inner(lambda chat: sb.Rpc(timeout_us=100 * sb.MS))

    @sb.on_operation(Say)
    def say(self, ctx, id, op):
        self.lines = (*self.lines, f"{self.me}: {op.text}")
        for peer in self.peers:
            ctx.send(peer, Line(op.text))
        ctx.reply(id, sb.ok())

    @sb.on(Line)
    def receive_line(self, ctx, src, m):
        self.lines = (*self.lines, f"{src}: {m.text}")

CHAT = {
    "name": "chat", "title": "One message", "protocol": "program:Chat", "nodes": 3, "duration": "2s",
    "link": "1ms..20ms", "checks": [{"converged": {"field": "lines"}}],
    "workload": [{"at": "1s", "node": "n1", "invoke": "Say", "with": {"text": "hello"}}],
}

@sb.operation
class Take:
    pass

@dataclass(frozen=True)
class Tickets(sb.Machine):
    last: int = 0
    commands = (Take,)

    def apply(self, command, now_us=0):
        return Tickets(self.last + 1), self.last + 1

class Takers(sb.CommandGenerator):
    machine = "program:Tickets"
    mix = {"take": 1.0}

    def take(self):
        return Take()

ASCENDING = sb.SequentialSpec("tickets", 0, lambda last, call, result: (result in (sb.PENDING, last + 1), last + 1))

class Store(sb.Program):
    size: int = sb.volatile(0)

    async def main(self, node):
        node.app = {}

    async def call(self, node, command):
        await asyncio.sleep(0.001)
        if isinstance(command, Get):
            return node.app.get(command.key)
        node.app[command.key] = command.value

    def probe(self, app):
        self.size = len(app)

def election_safety(state):
    terms = [server.current_term for server in state.processes if server.role == "leader"]
    return len(terms) == len(set(terms))

def disks_lag(state):
    return all(state.stored(node)["current_term"] <= server.current_term for node, server in state.items())

def responsive(run, bound_us=sb.SECOND):
    slowest = max(op.completed_us - op.invoked_us for op in run.history if op.outcome is not None)
    return slowest <= bound_us or f"an operation took {slowest} µs"

def throughput(run):
    return {"per_s": len(run.history) * sb.SECOND / run.end_us}

def suspecting(scene):
    return [node for _, node, suspicion, _ in scene.told("Suspect") if suspicion.peer == "n1"]

LESSON = Lesson(
    name="opinions", title="Is n1 dead?", claim="Healthy nodes can disagree.", scenario="one-way-partition",
    holds=lambda scene: sb.Ok("suspected") if suspecting(scene) else sb.Unknown("not suspected"),
    facts=lambda scene: {"first": suspecting(scene)[0]},
    steps=(
        Step("The partition", "It is asymmetric.", happens("kind=fault"), path=5,
             question=Question("Who is suspected?", ("n1", "n2"), 0, "Its messages are lost.")),
        Step("{first} suspects n1", "No heartbeat has arrived.", tells("Suspect"), path=5),
    ),
)

def main():
    chat = sb.run(CHAT, seed=1)
    print("chat:", chat.verdict.verdict, chat.cluster.nodes["n3"].process.lines)
    print("query:", sb.ask(chat, "SELECT count(*) AS sent FROM messages").dicts())
    twin = sb.run(CHAT, faults=[{"at": "0s", "twin": "n2", "talks_to": ["n3"]}], checks=[])
    print("byzantine:", "n2" in twin.cluster.traitors)

    tickets = sb.run({"protocol": "raft", "nodes": 3, "duration": "2s", "traffic": {"workload": "program:Takers", "clients": 2, "think": "100ms"},
                      "checks": [{"linearizable": {"model": "program:ASCENDING"}}]}, trace=False)
    traffic = {"clients": 2, "think": "100ms", "mix": {"get": "50%", "put": "50%"}}
    store = sb.run({"protocol": Store, "nodes": 1, "traffic": traffic, "duration": "1s"}, checks=["linearizable"])
    print("components:", tickets.passed, store.passed)

    ben_or = BenOr(me="n1", nodes=("n1", "n2", "n3", "n4", "n5"), ones=("n1",), bears=2)
    bully = Bully(me="n1", members=("n1", "n2"), victor_timeout_us=2 * sb.SECOND)
    print("parameters:", ben_or.bears, Role.LEADER == "leader", bully.victor_timeout_us, sb.run("ben-or-crashes", parameters__bears=2, trace=False).passed)

    silent = sb.always("silent", lambda state: not any(node.lines for node in state.processes))
    nodes = {"n1": Chat(me="n1", peers=("n2",)), "n2": Chat(me="n2", peers=("n1",))}
    model = sb.Model(nodes=nodes, operations={"n1": (Say("hi"),)}, timeouts=0, properties=(silent,))
    print("model checking:", sb.explore(model).verdict.verdict, sorted(model.traitors))

    failing = sb.campaign("mistake-keeps-own-on-tie", seeds=1, workers=1)
    minimal = sb.shrink(failing, runs=200)
    print("shrink:", minimal.kind, minimal.raw["nodes"])
    print("fixed:", sb.fixed(failing, workers=1).outcome)
    print("sweep:", len(sb.sweep(CHAT, {"nodes": [3, 4]}, seeds=2, workers=1).rows))
    print("campaign:", sb.campaign("scenario.yaml", seeds=1, workers=1, out="out").passed)

    pause = {"at": "1s", "for": "4s", "pause": "n1", "timers_first": True}
    slow = {"protocol": "gossip-heartbeat", "nodes": 3, "duration": "8s", "faults": [pause], "metrics": ["bandwidth"]}
    print("metrics:", list(sb.run(slow, trace=False).metrics))
    print("release:", [sb.run("pinned.yaml", release=release).verdict.verdict for release in ("0.5", "0.8")])

    guide = Guide(title="Chat", claim="All deliver.", chapters=(Chapter("Send", "n1 sends.", at_us=1_000_000, nodes=("n1",)),))
    Path("run.html").write_text(page(chat, guide=guide), encoding="utf-8")

if __name__ == "__main__":
    import program  # scenarios name this module's classes
    program.main()
