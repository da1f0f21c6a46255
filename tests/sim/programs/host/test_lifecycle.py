"""The ends of an incarnation: pending exceptions, cleanup code, twins and Ctrl-C."""

import asyncio
import gc
import os
import sys
import time
from pathlib import Path

import pytest

import splitbrain as sb
from splitbrain.sim.programs.host.running import running
from tests.sim.programs.host.harness import cluster_of

pytestmark = pytest.mark.moderate


CRASH = [{"at": "200ms", "for": "10ms", "crash": "n1"}]


async def current(node):
    """Give an importable name to a test's local function."""
    await vars(current)["main"](node)


def run(program, **changes):
    vars(current)["main"] = program
    protocol = program if isinstance(program, type) else current
    return sb.run({"protocol": protocol, "nodes": 1, "duration": "500ms", **changes})


async def broken():
    raise KeyError("term")


@pytest.mark.slow
@pytest.mark.parametrize("faults", [[], [{"at": "200ms", "crash": "n1"}]])
@pytest.mark.parametrize(
    "start",
    [
        lambda: asyncio.create_task(broken()),
        lambda: asyncio.gather(broken(), asyncio.sleep(9)),
        lambda: asyncio.get_running_loop().run_in_executor(None, lambda: {"vote": 1}["term"]),
    ],
)
def test_held_failure_is_reported_at_a_crash_and_at_the_end(start, faults):
    async def main(node):
        node.app = start()

    async def awaiting(node):
        node.app = start()
        await asyncio.sleep(0.1)
        await asyncio.gather(node.app, return_exceptions=True)

    with pytest.raises(sb.RunError, match=r"KeyError: .*term") as caught:
        run(main, faults=faults)
    assert caught.value.place.startswith(__file__)
    assert run(awaiting, faults=faults).end_us == 500 * sb.MS
    assert run(main, faults=faults, parameters={"unhandled": "log"}).end_us == 500 * sb.MS


@pytest.mark.parametrize("recorded", [False, True])
def test_subclass_of_assertion_error_ends_the_run(recorded):
    class TwoLeaders(AssertionError):
        pass

    async def verify():
        raise TwoLeaders

    async def main(node):
        node.app = asyncio.create_task(node.record("get", call=verify()) if recorded else verify())

    with pytest.raises(sb.RunError, match="TwoLeaders"):
        run(main)


def test_held_failure_is_reported_by_a_loop_that_never_idles():
    async def main(node):
        node.app = asyncio.create_task(broken())
        while True:
            await asyncio.sleep(0)

    with (
        cluster_of(n1=main, lateness_us=200 * sb.MS) as cluster,
        pytest.raises(sb.RunError, match="KeyError"),
    ):
        cluster.run_until(2 * sb.SECOND)


class Tidy(sb.Program):
    mid_step: bool = False
    clean: bool = sb.durable(False)

    async def main(self, node):
        node.app = []
        self.clean |= Path("/data/clean").exists()
        try:
            if self.mid_step:
                running.host.crash_mid_step(restart_us=100 * sb.MS)
            await asyncio.Event().wait()
        finally:
            self.clean = True
            node.app.append("clean")
            Path("/data/clean").touch()


def never_clean(state):
    return not any(process.clean or process.app for process in state.processes)


@pytest.mark.parametrize("changes", [{"faults": CRASH}, {"parameters": {"mid_step": True}}])
def test_finally_changes_no_field_file_or_live_object(changes):
    result = run(Tidy, checks=[{"always": {"that": never_clean}}], **changes)
    assert result.passed and not result.cluster.nodes["n1"].process.clean


@pytest.mark.parametrize("disk", [{}, {"disk": {"sync": "1ms"}}])
@pytest.mark.parametrize("side", ["talks_to", "both_talk_to"])
def test_twin_has_a_copy_of_the_files_and_serves_tcp(side, disk):
    path, answers = Path("/data/boots"), {}

    async def handle(reader, writer):
        while await reader.readline():
            writer.write(path.read_bytes())
        writer.close()

    async def main(node):
        with path.open("a") as file:
            file.write("x")
        await asyncio.start_server(handle, port=80)
        await asyncio.sleep(0.2)
        if node.name != "n1":
            reader, writer = await asyncio.open_connection("n1", 80)
            for _ in range(3):
                writer.write(b"\n")
                answer = await reader.read(9)
            answers[node.name] = answer
            writer.close()

    faults = [{"at": "100ms", "until": "450ms", "twin": "n1", side: "n2"}]
    run(main, nodes=3, link={"latency": "1ms"}, faults=faults, **disk)
    assert answers == {"n2": b"xx" if side == "talks_to" else b"x", "n3": b"x"}


def test_twin_performs_operations_without_recording_them():
    outcomes = []

    async def main(node):
        outcomes.append(await node.record("get", call=asyncio.sleep(0, 1)))

    result = run(main, nodes=2, faults=[{"at": "100ms", "twin": "n1", "talks_to": "n2"}])
    assert outcomes == [sb.ok(1)] * 3 and len(result.history) == 2


@pytest.mark.parametrize("delay", [0, 9])
def test_ctrl_c_in_a_step_or_in_cleanup_restores_the_environment(delay):
    async def main(node):
        os.environ["NODE_ONLY"] = "1"
        try:
            await asyncio.sleep(delay)
        finally:
            raise KeyboardInterrupt

    before = time.time, open, gc.isenabled(), dict(os.environ)
    with pytest.raises(KeyboardInterrupt):
        run(main)
    assert (time.time, open, gc.isenabled(), dict(os.environ)) == before


@pytest.mark.parametrize(
    ("function", "number"),
    [
        ("install_host_values", 3),
        ("restore_originals", 3),
        ("set_or_delete", 3),
        ("set_or_delete", 4),
        ("revert", 1),
    ],
)
def test_ctrl_c_while_switching_hosts_restores_the_environment(function, number):
    calls = []

    def interrupt(frame, event, argument):
        if frame.f_code.co_name == function and ".sim.programs." in frame.f_globals["__name__"]:
            calls.append(event)
            if len(calls) == number:
                raise KeyboardInterrupt

    async def main():
        os.environ["NODE_ONLY"] = "1"

    def environment():
        return time.time, id(vars(os.environ)["_data"]), id(CRASH), asyncio._get_running_loop()

    before, tracer = environment(), sys.gettrace()
    try:
        with pytest.raises(KeyboardInterrupt), cluster_of(n1=main, n2=main) as cluster:
            sys.settrace(interrupt)
            cluster.run_until(sb.SECOND)
    finally:
        sys.settrace(tracer)
    assert environment() == before
