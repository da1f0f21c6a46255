"""The lines of code that an explanation points to. Each expected line carries a marker comment."""

import asyncio
import os
import subprocess
import sys
from pathlib import Path

import grpc
import pytest

import splitbrain as sb
from splitbrain.protocols.consensus.raft.server import RaftServer
from splitbrain.report.explanation.explainer import explain
from splitbrain.report.explanation.reruns.locations import locate_steps
from splitbrain.scenarios.process.seeded_bugs import SEEDED_BUGS

pytestmark = pytest.mark.moderate


SOURCE = Path(__file__).read_text(encoding="utf-8").splitlines()


def marker(location):
    """Return the comment on the line of this file that a location names."""
    assert location.file == "tests/report/explanation/reruns/test_locations.py"
    return SOURCE[location.line - 1].partition("  # ")[2]


def run_of(protocol, **more):
    return sb.run({"name": "t", "protocol": protocol, "nodes": 2, "duration": "1s", **more})


def locations(run, wanted):
    events = [event for event in run.cluster.recorder.events() if wanted(event)][:12]
    assert events
    found = locate_steps(run, events)
    return [found.get(event["id"]) for event in events]


def markers(run, wanted):
    return {location and marker(location) for location in locations(run, wanted)}


def handles(name):
    return lambda event: event["kind"] != "drop" and f"'$': '{name}'" in str(event.get("value"))


@sb.message
class Ping:
    number: int = 0


@sb.message
class Pong:
    pass


@sb.timer
class Tick:
    pass


@sb.operation
class Poke:
    pass


class Greets:
    def on_start(self, ctx):  # start
        ctx.set_timer(Tick(), after=sb.MS)

    @sb.on_timer(Tick)
    def tick(self, ctx, timer):  # tick
        for message in (Ping(), Pong()):
            ctx.send(self.peers[0], message)


@sb.process
class PerType(Greets):
    peers: tuple[str, ...]

    @sb.on(Ping)
    def ping(self, ctx, src, message):  # ping
        pass

    @sb.on(Pong)
    def pong(self, ctx, src, message):  # pong
        pass

    @sb.on_operation(Poke)
    def poke(self, ctx, id, operation):  # poke
        ctx.reply(id, sb.ok())


class Overrides(PerType):
    def ping(self, ctx, src, message):  # overriding ping
        pass


class Matches(PerType):
    @sb.on(Ping, Pong)
    def on_message(self, ctx, src, message):
        match message:
            case Ping(number=number):  # case ping
                assert number == 0
            case _:  # default case
                pass


class MatchesOnValues(PerType):
    @sb.on(Ping, Pong)
    def on_message(self, ctx, src, message):  # undecided
        match message:
            case Ping(number=1):
                pass
            case Ping() | Pong():  # either
                pass


class ChecksInstance(PerType):
    @sb.on(Ping, Pong)
    def on_message(self, ctx, src, message):
        if isinstance(message, Ping):  # if ping
            return
        if isinstance(message, Tick | Pong):  # if pong
            return


class ReturnsEarly(PerType):
    @sb.on(Ping, Pong)
    def on_message(self, ctx, src, message):  # early
        if src:
            return
        if isinstance(message, Ping):
            return


TABLE = {Ping: PerType.ping, Pong: PerType.pong}


class LooksUp(PerType):
    @sb.on(Ping, Pong)
    def on_message(self, ctx, src, message):
        TABLE[type(message)](self, ctx, src, message)


@sb.process
class Embeds:
    peers: tuple[str, ...]
    part: Overrides = sb.inner(lambda outer: Overrides(peers=outer.peers))


@pytest.mark.parametrize(
    ("protocol", "ping", "pong"),
    [
        (PerType, "ping", "pong"),
        (Overrides, "overriding ping", "pong"),
        (Matches, "case ping", "default case"),
        (MatchesOnValues, "undecided", "either"),
        (ChecksInstance, "if ping", "if pong"),
        (ReturnsEarly, "early", "early"),
        (LooksUp, "ping", "pong"),
        (Embeds, "overriding ping", "pong"),
    ],
)
def test_a_step_is_located_at_the_handler_that_ran(protocol, ping, pong, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    run = run_of(protocol)
    assert markers(run, handles("Ping")) == {ping}
    assert markers(run, handles("Pong")) == {pong}
    assert markers(run, handles("Tick")) == {"tick"}
    assert markers(run, lambda event: event["kind"] == "start") == {"start"}


def test_an_operation_has_a_location_and_a_crash_has_none():
    run = run_of(
        PerType,
        workload=[{"at": "10ms", "node": "n1", "invoke": "Poke"}],
        faults=[{"at": "20ms", "crash": "n1"}],
    )
    assert markers(run, lambda event: event["kind"] == "operation") == {"poke"}
    assert markers(run, lambda event: event["kind"] == "crash") == {None}


@sb.observation
class Won:
    pass


class LoudLeader(RaftServer):
    def become_leader(self, ctx):  # leader
        super().become_leader(ctx)
        ctx.observe(Won())


@pytest.mark.slow
def test_an_override_is_shown_only_for_steps_that_must_have_called_it():
    run = run_of(LoudLeader, nodes=3, duration="2s", traffic={"clients": 1})
    [elected] = [n for _, _, seen, n in run.observations if isinstance(seen, Won)]
    assert markers(run, lambda event: event["id"] == elected) == {"leader"}
    vote = run.cluster.recorder.events()[elected]["value"]["$"]
    for late in locations(run, lambda event: handles(vote)(event) and event["id"] > elected):
        assert late.file.startswith("splitbrain/protocols/consensus/raft/")
    assert markers(run, lambda event: event["node"] == "c1") == {None}


@pytest.mark.slow
def test_an_override_that_guards_a_changed_field_is_shown():
    last = explain(sb.run("raft-figure-8", mistake="commits-old-terms")).steps[-1].location
    assert last.file == "splitbrain/protocols/seeded_bugs/raft/commitment.py"
    assert last.function == "may_commit"


def test_an_override_that_only_shares_a_name_with_a_called_method_is_not_shown():
    bug = SEEDED_BUGS["deletes-without-certificate"]
    run = sb.run(
        bug.scenarios[0], mistake=bug.name, duration="2s", checks=[], faults=[], workload=[]
    )
    assert {one.function for one in locations(run, handles("ExchangeDue"))} == {"start_exchange"}


async def streams(node):
    async def serve(reader, writer):
        data = await reader.read(100)
        print("received")
        with Path("log").open("wb", buffering=0) as file:  # opens
            file.write(data)
        await asyncio.sleep(0.01)
        writer.write(shout(data))  # answers
        writer.close()

    async def ask():
        reader, writer = await asyncio.open_connection("n1", 7000)
        writer.write(b"question")  # asks
        answer = await reader.read(100)
        writer.close()
        return answer

    await asyncio.start_server(serve, port=7000)
    if node.name == "n2":
        await asyncio.sleep(0.1)
        await node.record("get", call=ask())  # records
        await asyncio.sleep(0.1)


def shout(data):
    return data.upper()


def has_effect(text):
    return lambda event: text in str(event.get("effects"))


@pytest.mark.slow
def test_a_step_of_a_program_is_located_at_the_line_that_acted():
    run, tracer = run_of(streams), sys.gettrace()
    assert markers(run, has_effect("'question'")) == {"asks"}
    assert markers(run, has_effect("FileWrite")) == {"opens"}
    assert markers(run, has_effect("'text': 'QUESTION'")) == {"answers"}
    assert markers(run, has_effect("'reply'")) == {"records"}
    assert sys.gettrace() is tracer


async def rpc(node):
    async def answer(request, context):
        node.app = request
        return b"pong"  # returns

    server = grpc.aio.server()
    methods = {"Ask": grpc.unary_unary_rpc_method_handler(answer)}
    server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("S", methods)])
    server.add_insecure_port("[::]:7000")
    await server.start()
    await asyncio.sleep(0.1)
    if node.name == "n2":
        channel = grpc.aio.insecure_channel("n1:7000")
        await channel.unary_unary("/S/Ask")(b"ping")
    await server.wait_for_termination()


def never_asked(state):
    return state["n1"].app is None


@pytest.mark.slow
@pytest.mark.parametrize("trace", [True, False])
def test_a_reply_that_a_library_sends_is_located_at_the_handler(trace):
    scenario = {"name": "t", "protocol": rpc, "nodes": 2, "duration": "1s"}
    run = sb.run(scenario, trace=trace, checks=[{"always": {"that": never_asked}}])
    assert marker(explain(run).steps[-1].location) == "returns"
    assert run.replayable


@pytest.mark.slow
def test_the_reruns_that_explain_a_failure_also_confirm_it(monkeypatch):
    from splitbrain.scenarios import runner

    built, build = [], runner.build
    monkeypatch.setattr(runner, "build", lambda *args: built.append(args) or build(*args))
    assert explain(run_of(rpc, checks=[{"always": {"that": never_asked}}])).steps[-1].location
    assert len(built) == 3  # the run, one for the state of `node.app`, and one for the lines


CELL = """
import splitbrain as sb
@sb.process
class Fails:
    def on_start(self, ctx):
        raise ValueError
"""
NOTEBOOK = f"""
from IPython.core.interactiveshell import InteractiveShell
shell = InteractiveShell.instance()
shell.run_cell({CELL!r}, store_history=True)
try:
    shell.ev("sb.run(dict(protocol=Fails, nodes=1, duration='1s'))")
except Exception as error:
    print(error.explanation.steps[-1].location)
"""


@pytest.mark.slow
def test_a_handler_in_a_notebook_is_located_in_its_cell(tmp_path):
    pytest.importorskip("IPython")
    environment = {**os.environ, "IPYTHONDIR": str(tmp_path)}
    printed = subprocess.check_output([sys.executable, "-c", NOTEBOOK], env=environment, text=True)
    assert printed == "In[1]:5\n"
