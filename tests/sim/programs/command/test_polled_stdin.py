"""A command in process can wait for stdin and its sockets together."""

import pytest

pytestmark = pytest.mark.moderate


SCRIPT = """
import asyncio, os, select, selectors, socket, sys, time
sock = socket.socket(type=socket.SOCK_DGRAM)
sock.bind(("", 7000))
start = time.monotonic()
def read():
    print(sys.stdin.readline().strip(), round(time.monotonic() - start, 1))
"""
LOOPS = {
    "select": "while True:\n    assert select.select([sock, sys.stdin], [], [])[0] == [sys.stdin]\n"
    "    read()",
    "poll": "poll = select.poll()\npoll.register(sys.stdin)\n"
    "while poll.poll() == [(0, select.POLLIN)]: read()",
    "epoll": "epoll = select.epoll()\nepoll.register(0, select.EPOLLIN)\n"
    "while epoll.poll(): read()",
    "selectors": "selector = selectors.DefaultSelector()\n"
    "selector.register(sys.stdin, selectors.EVENT_READ)\nwhile selector.select(): read()",
    "add_reader": "async def main():\n    asyncio.get_running_loop().add_reader(sys.stdin, read)\n"
    "    await asyncio.sleep(9)\nasyncio.run(main())",
}
TYPED = {"0s": "join", "500ms": "put 1\nput 2", "2s": "list"}


def run(project, code, stdin=TYPED, **fields):
    project.write({"server.py": SCRIPT + code})
    return project.run(parameters={"runtime": "python", "stdin": stdin, "boot": "0s"}, **fields)


@pytest.mark.parametrize("way", LOOPS)
def test_each_line_is_ready_at_its_time(project, way):
    lines = project.output(run(project, LOOPS[way]))
    assert lines == ["join 0.0", "put 1 0.5", "put 2 0.5", "list 2.0"]


@pytest.mark.parametrize("way", LOOPS)
def test_stdin_without_input_is_never_ready(project, way):
    result = run(project, LOOPS[way], stdin="")
    assert project.output(result) == [] and not result.cluster.inconclusive


def test_line_wakes_a_node_whose_clock_is_fast(project):
    result = run(project, LOOPS["select"], {"2s": "list"}, clocks={"n1": {"ppm": 100_000}})
    assert project.output(result) == ["list 2.2"]


def test_edge_triggered_epoll_reports_each_part_once(project):
    code = "epoll = select.epoll()\nepoll.register(0, select.EPOLLIN | select.EPOLLET)\n"
    code += "while epoll.poll(): print(round(time.monotonic() - start, 1))"
    assert project.output(run(project, code)) == ["0.0", "0.5", "2.0"]


def test_command_that_only_polls_an_idle_stdin_is_told_to_set_it(project):
    result = run(project, "sock.close()\nselect.select([0], [], [])", stdin="")
    assert "Set `stdin`" in result.verdict.why
