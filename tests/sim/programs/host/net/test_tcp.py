"""Two TCP endpoints on a fake `TcpStack`, whose wire and clock the tests control."""

from __future__ import annotations

import errno
from itertools import count

import pytest

from splitbrain.sim.programs.host.net.deadlines import NEVER, Deadlines
from splitbrain.sim.programs.host.net.packets import Packet
from splitbrain.sim.programs.host.net.tcp import BUFFER_BYTES, Connection

pytestmark = pytest.mark.moderate


IPS = "10.0.0.1", "10.0.0.2"


class FakeStack:
    """The stack of both endpoints. Segments stay on the ``wire`` until a test delivers them."""

    def __init__(self) -> None:
        self.clock, self.now_us = self, 1
        self.connections: dict[int, Connection] = {}
        self.accepted: dict[int, Connection] = {}
        self.withheld: frozenset[int] = frozenset()
        self.wire: list[Packet] = []
        self.frozen = self.coalesces = False
        self.new_connection_id = count(1).__next__
        self.deadlines = Deadlines(self)

    def send(self, node: str, packet: Packet) -> None:
        self.wire.append(packet)

    def is_frozen(self) -> bool:
        return self.frozen

    def draw_coalescing(self, gap_us: int) -> bool:
        return self.coalesces

    def take(self) -> list[Packet]:
        taken, self.wire = self.wire, []
        return taken

    def deliver(self, *packets: Packet) -> None:
        for packet in packets:
            kind, sender, receiver, _, seq, ack, data, _ = packet.body
            if connection := self.connections.get(receiver):
                connection.peer_id = sender
                connection.receive_segment(kind, seq, ack, data)

    def flush(self) -> None:
        while self.wire:
            self.deliver(*self.take())

    def advance(self, seconds: float, *, lossy: bool = False) -> list[float]:
        """Run the timers, and deliver all segments or none. Return when timers sent any."""
        start_us, sent = self.now_us, []
        end_us = start_us + round(seconds * 1e6)
        while True:
            self.wire.clear() if lossy else self.flush()
            if (due_us := self.deadlines.earliest_us()) > end_us:
                self.now_us = end_us
                return sent
            self.now_us = due_us
            self.deadlines.run_expired()
            if self.wire:
                sent.append((self.now_us - start_us) / 1e6)


def kinds(packets: list[Packet]) -> list[str]:
    return [packet.body[0] for packet in packets]


def connect(stack: FakeStack) -> Connection:
    return Connection(stack, 40000, "server", 80, ips=IPS)


def accept(stack: FakeStack, client: Connection) -> Connection:
    return Connection(stack, 80, "client", 40000, client.id, ips=IPS[::-1])


def write(connection: Connection, *parts: bytes) -> None:
    for part in parts:
        connection.write(part, "", split=True)


Pair = tuple[FakeStack, Connection, Connection]


@pytest.fixture
def pair() -> Pair:
    stack = FakeStack()
    client = connect(stack)
    server = accept(stack, client)
    stack.advance(2)
    return stack, client, server


def test_the_handshake_takes_three_segments() -> None:
    stack = FakeStack()
    client = connect(stack)
    assert kinds(stack.take()) == ["syn"]
    server = accept(stack, client)
    assert kinds(stack.wire) == ["syn-ack"]
    stack.deliver(*stack.take())
    assert (client.established, server.established, kinds(stack.wire)) == (True, False, ["ack"])
    stack.flush()
    assert server.established
    assert stack.advance(1000) == []


def test_an_unanswered_syn_times_out_after_127_seconds() -> None:
    """Linux sends a SYN again six times, and doubles the wait from 1 s."""
    stack = FakeStack()
    client = connect(stack)
    assert stack.advance(126.9, lossy=True) == [1, 3, 7, 15, 31, 63]
    assert not client.ended
    stack.advance(0.1, lossy=True)
    assert (client.error, stack.connections) == (errno.ETIMEDOUT, {})


def test_a_reset_in_answer_to_a_syn_refuses_the_connection() -> None:
    stack = FakeStack()
    client = connect(stack)
    server = accept(stack, client)
    stack.take()
    server.reset()
    stack.flush()
    assert client.error == errno.ECONNREFUSED


def test_lost_data_is_sent_again_with_exponential_backoff(pair: Pair) -> None:
    stack, client, server = pair
    write(client, b"hello")
    assert stack.advance(2, lossy=True) == [0.2, 0.6, 1.4]
    stack.advance(2)
    assert (server.read(100), client.unacked_bytes) == (b"hello", 0)


def test_data_whose_ack_was_lost_is_delivered_once(pair: Pair) -> None:
    stack, client, server = pair
    write(client, b"hello")
    stack.flush()
    stack.advance(0.1, lossy=True)
    assert client.unacked_bytes == 5
    stack.advance(1)
    assert (server.read(100), client.unacked_bytes) == (b"hello", 0)


def test_a_withheld_segment_is_not_sent_again(pair: Pair) -> None:
    stack, client, server = pair
    write(client, b"before its fsync")
    stack.withheld = frozenset(map(id, stack.take()))
    assert stack.advance(10) == []
    stack.withheld = frozenset()
    stack.advance(1)
    assert server.read(100) == b"before its fsync"


def test_reordered_segments_are_delivered_in_order(pair: Pair) -> None:
    stack, client, server = pair
    write(client, b"a", b"b", b"c")
    client.shutdown()
    first, *others = stack.take()
    stack.deliver(*reversed(others))
    assert (server.received, server.eof) == (b"", False)
    stack.deliver(first)
    assert (server.received, server.eof) == (b"abc", True)


@pytest.mark.parametrize(("coalesces", "reads"), [(False, [b"a", b"b"]), (True, [b"ab"])])
def test_coalesced_writes_wake_the_reader_once(pair: Pair, coalesces: bool, reads: list) -> None:
    stack, client, server = pair
    stack.coalesces, seen = coalesces, []
    server.changed = lambda: seen.append(server.read(100))
    write(client, b"a", b"b")
    stack.flush()
    assert seen == reads


def test_a_full_buffer_holds_the_sender_back_without_a_timeout(pair: Pair) -> None:
    stack, client, server = pair
    write(client, bytes(BUFFER_BYTES), b"excess")
    stack.advance(3600)
    assert (len(server.received), client.unacked_bytes, client.ended) == (BUFFER_BYTES, 6, False)
    server.read(BUFFER_BYTES)
    stack.flush()
    assert (server.received, client.unacked_bytes) == (b"excess", 0)


def test_a_half_closed_endpoint_still_receives(pair: Pair) -> None:
    stack, client, server = pair
    client.shutdown()
    stack.flush()
    write(server, b"reply")
    stack.flush()
    assert (server.eof, client.eof, client.read(100)) == (True, False, b"reply")
    server.close()
    client.close()
    stack.advance(1)
    assert (client.error, server.error, stack.connections) == (0, 0, {})


@pytest.mark.parametrize("at_once", [False, True])
def test_two_closed_sockets_exchange_only_their_fins(pair: Pair, at_once: bool) -> None:
    stack, client, server = pair
    client.close()
    sent = stack.take()
    if not at_once:
        stack.deliver(*sent)
        assert server.eof
    server.close()
    answers = stack.take()
    stack.deliver(*(sent if at_once else ()), *answers)
    assert [packet.kind for packet in sent + answers] == ["fin", "fin"]
    assert (stack.wire, stack.connections, client.error, server.error) == ([], {}, 0, 0)


def test_a_closed_socket_repeats_its_data_and_fin_for_a_half_closed_peer(pair: Pair) -> None:
    stack, client, server = pair
    client.shutdown()
    stack.flush()
    write(server, b"reply")
    server.close()
    stack.take()
    stack.advance(1)
    assert (client.read(100), client.eof, client.error) == (b"reply", True, 0)
    assert list(stack.connections.values()) == [client]


def test_a_fin_that_is_not_answered_by_another_gets_a_delayed_ack(pair: Pair) -> None:
    stack, client, _ = pair
    client.close()
    assert stack.advance(59) == [0.04]


def test_the_retransmission_timer_restarts_at_a_new_ack(pair: Pair) -> None:
    """RFC 6298, §5.3."""
    stack, client, _ = pair
    write(client, b"arrives", b"is lost")
    stack.deliver(stack.take()[0])
    assert stack.advance(0.25) == [0.04, 0.24]


def test_an_exchange_leaves_no_timer_but_that_of_its_last_segment(pair: Pair) -> None:
    stack, client, server = pair
    write(client, b"request")
    stack.advance(0.01)
    write(server, b"reply")
    stack.flush()
    assert stack.deadlines.earliest_us() == stack.now_us + 40_000
    stack.advance(0.04)
    assert stack.deadlines.earliest_us() == NEVER


def test_closing_with_unread_data_resets_the_connection(pair: Pair) -> None:
    """RFC 2525, §2.17."""
    stack, client, server = pair
    write(client, b"unread")
    stack.flush()
    server.close()
    assert kinds(stack.wire) == ["rst"]
    stack.flush()
    assert client.error == errno.ECONNRESET


def test_writing_to_a_closed_peer_breaks_the_pipe(pair: Pair) -> None:
    stack, client, server = pair
    server.close()
    stack.flush()
    write(client, b"too late")
    stack.flush()
    assert client.error == errno.EPIPE


# Linux's tcp_retries2 = 15 gives 0.2 * (2**10 - 1) + 6 * 120 = 924.6 s.
@pytest.mark.parametrize(("user_timeout_s", "limit_s"), [(0, 924.6), (5, 5)])
def test_unacknowledged_data_times_out(pair: Pair, user_timeout_s: float, limit_s: float) -> None:
    stack, client, _ = pair
    client.user_timeout_s = user_timeout_s
    write(client, b"hello")
    stack.advance(limit_s - 0.01, lossy=True)
    assert not client.ended
    stack.advance(0.01, lossy=True)
    assert client.error == errno.ETIMEDOUT


def test_keepalive_ends_only_a_connection_whose_peer_is_silent(pair: Pair) -> None:
    stack, client, _ = pair
    client.start_keepalive(10, 1, 3)
    stack.advance(100)
    assert not client.ended
    assert len(stack.advance(100, lossy=True)) == 3
    assert client.error == errno.ETIMEDOUT


def test_the_cleanup_of_a_crashed_process_sends_nothing(pair: Pair) -> None:
    stack, client, _ = pair
    stack.frozen = True
    write(client, b"goodbye")
    client.close()
    assert stack.wire == []
