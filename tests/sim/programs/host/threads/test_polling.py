"""The parts of polling and socket pairs that have no real counterpart to compare with."""

import asyncio
import os
import select
import socket
import threading

import pytest

import splitbrain as sb
from tests.sim.programs.host.harness import simulate

pytestmark = pytest.mark.moderate


pytest.importorskip("greenlet")


async def pair_on_the_event_loop():
    a, b = socket.socketpair()
    reader, writer = await asyncio.open_connection(sock=b)
    with a:
        await asyncio.to_thread(a.sendall, b"ping")
    print(await reader.read())
    writer.close()


def test_a_socket_pair_sends_no_packets():
    run = sb.run({"protocol": pair_on_the_event_loop, "nodes": 1, "duration": "1s"})
    assert [seen.text for _, _, seen, _ in run.observations] == ["b'ping'"]
    assert b"Tcp" not in b"".join(run.cluster.recorder.lines())


def test_time_passes_for_a_thread_that_polls_without_waiting():
    def spin():
        a, b = socket.socketpair()
        threading.Timer(0.1, a.send, [b"x"]).start()
        while not select.select([b], [], [], 0)[0]:
            pass
        return b.recv(1)

    assert simulate(spin, blocking=True) == b"x"


def test_waiting_on_the_event_loop_of_an_async_node_is_refused():
    async def wait():
        select.select([], [], [], 1)

    with pytest.raises(sb.RunError, match=r"select.select\(\) on the event loop"):
        simulate(wait)


def test_waiting_for_a_real_descriptor_is_refused():
    with open(os.devnull) as file, pytest.raises(sb.RunError, match="a terminal or a real socket"):
        simulate(lambda: select.select([file], [], [], 1), blocking=True)
