"""A run warns if its links are unreliable but no program sends a message over one."""

import asyncio

import pytest

import splitbrain as sb

pytestmark = pytest.mark.moderate


async def talk(node):
    """Listen, and connect to n1, which for n1 itself crosses no link."""
    async with await asyncio.start_server(lambda _, writer: writer.close(), "0.0.0.0", 7000):
        await asyncio.sleep(0.1)
        _, writer = await asyncio.open_connection("n1", 7000)
        writer.close()
        await asyncio.sleep(10)


def run(nodes, link):
    return sb.run({"protocol": talk, "nodes": nodes, "link": link, "duration": "1s"}, trace=False)


def test_lossy_link_that_no_message_crosses_gets_a_warning():
    with pytest.warns(UserWarning, match="no message crossed a link"):
        run(1, {"loss": "1%"})


@pytest.mark.parametrize(("nodes", "link"), [(2, {"loss": "1%"}), (1, {"latency": "5ms"})])
def test_link_that_is_used_or_reliable_gets_none(nodes, link):
    assert not run(nodes, link).cluster.warnings
