"""One endpoint of a TCP connection: ordering, retransmission, flow control and resets.

Timeouts are Linux's defaults. There is no congestion control, and sequence numbers count segments.

Real TCP may merge two writes into one read. Here each write stays a segment of its own, so that the
trace shows it. To merge two, the sender changes the first one's kind to "more", and the receiver
then does not wake its reader until the second has arrived too.

The FIN of a closed socket has the kind "close", whereas that of a half-close is "fin". Once an
endpoint has both sent and received a "close", no program can notice what becomes of the connection.
It then ends at once, which saves the final ACKs. If its own FIN is lost, the peer is reset when it
retransmits, or times out.
"""

from __future__ import annotations

import errno
from collections import deque
from collections.abc import Callable, Collection
from dataclasses import replace
from functools import partial
from typing import Protocol

from splitbrain.protocols.api import MS, SECOND
from splitbrain.sim.programs.host.net.deadlines import Deadlines, MonotonicClock, Timers
from splitbrain.sim.programs.host.net.packets import Packet, Tcp, TcpControl, attach_body

BUFFER_BYTES = 256 * 1024
_FIRST_BYTES, _SEGMENT_BYTES = 1460, 16 * 1024  # the first segment of a write, and the later ones
_RTO_US, _SYN_RTO_US, _MAX_RTO_US = 200 * MS, SECOND, 120 * SECOND  # retransmission timeouts
_ACK_DELAY_US = 40 * MS
_ORPHAN_US = 60 * SECOND  # how long a closed endpoint waits for the peer's FIN
_RETRIES, _SYN_RETRIES = 15, 6
UNNUMBERED = -1  # the `seq` of a segment that is never retransmitted, such as an ack
TCP_USER_TIMEOUT = 18  # Linux's number for the option, which the socket module lacks elsewhere


class TcpStack(Protocol):
    """All that a `Connection` needs from its surroundings. `Net` implements it for a host.

    Attributes:
        connections: The endpoints that have not ended, by their ids.
        accepted: Those that a SYN has created, by the peer's id.
        deadlines: The endpoints' timers. The stack must run them when they expire.
        withheld: The ids of the segments that wait for an fsync, and so must not be sent again.
    """

    connections: dict[int, Connection]
    accepted: dict[int, Connection]
    deadlines: Deadlines
    withheld: frozenset[int]

    @property
    def clock(self) -> MonotonicClock: ...
    def new_connection_id(self) -> int: ...
    def send(self, node: str, packet: Packet) -> None: ...

    def is_frozen(self) -> bool:
        """Return whether the caller is a ``finally`` block of a process that has crashed."""

    def draw_coalescing(self, gap_us: int) -> bool:
        """Decide whether the reader gets two writes at once that were made this far apart."""


class HandshakeBytes(bytes):
    """TLS records. Their size varies with OpenSSL and its randomness, so TCP must ignore it."""


class Connection:
    """One endpoint of a connection.

    A segment's body is (kind, sender's id, receiver's id, sender's port, seq, ack, data, ``ips``).

    Attributes:
        id: Unique in the run. It does the job of the initial sequence number: a segment of an
            earlier connection is never accepted.
        peer_id: The other endpoint's id, or 0 until that has answered our SYN.
        changed: Called when the endpoint may have become readable or writable.
        error: The error number that the socket has yet to report, or 0.
        eof: Whether the peer's FIN has been accepted.
        shut: Whether our FIN has been sent.
        orphan: Whether the program has closed its socket.
        ended: Whether the endpoint is gone: fully closed, reset or timed out.
    """

    # With more than 30 attributes in a ``__dict__``, CPython accesses all of them more slowly.
    __slots__ = (
        *("_acked", "_backoff", "_early", "_expected", "_heard_us", "_next", "_probes"),
        *("_received_close", "_sent_close", "_silences", "_timers", "_unacked"),
        *("_wakeup_deferred", "_written_us", "changed", "ended", "eof", "error", "established"),
        *("has_received_tls", "id", "ips", "net", "orphan", "peer", "peer_id", "peer_port"),
        *("port", "received", "shut", "unacked_bytes", "user_timeout_s"),
    )

    def __init__(
        self,
        net: TcpStack,
        port: int,
        peer: str,
        peer_port: int,
        peer_id: int = 0,
        *,
        ips: tuple[str, str],
    ) -> None:
        self.net, self.port, self.peer, self.peer_port = net, port, peer, peer_port
        self.id = net.new_connection_id()
        self.peer_id = peer_id
        self.ips = ips  # of this endpoint and of the peer
        self.changed: Callable[[], None] | None = None
        self.received = bytearray()
        self.error = self.unacked_bytes = 0
        self.established = self.eof = self.shut = self.orphan = self.ended = False
        # The next seq to accept, and the last ack sent. An accepting endpoint has had the SYN, 0.
        self._expected = self._acked = 1 if peer_id else 0
        self._next = 0  # the next seq to send
        self._backoff = 0  # retransmissions since the last new ack; each doubles the timeout
        self._silences = 0  # the same, but a "zero-window" answer resets it too
        self._probes = 0  # unanswered keepalives
        self._unacked: deque[tuple[int, int, Packet]] = deque()  # seq, size, segment
        self._early: dict[int, tuple[str, bytes]] = {}  # by seq: out of order, or without room
        self._timers = Timers(net.deadlines)
        self.has_received_tls = False  # from a host's `ssl`, whose records differ between replays
        self._heard_us = self._written_us = 0  # the times of the last arrival and the last write
        self._wakeup_deferred = False  # the last segment was of the kind "more"
        self._sent_close = self._received_close = False
        self.user_timeout_s = 0.0
        net.connections[self.id] = self
        self._send_reliably("syn-ack" if peer_id else "syn")

    @property
    def delivered_segments(self) -> int:
        """The number of segments that have been accepted in order."""
        return self._expected

    def write(self, data: bytes, text: str, *, split: bool) -> None:
        """Send data, split or merged so as to expose readers that expect one message per read."""
        if self.net.is_frozen():
            return
        if self._unacked:
            self._maybe_coalesce_with_previous_write()
        self._written_us = self.net.clock.now_us
        if len(data) <= _FIRST_BYTES or not split:
            self._send_reliably("data", data, text)
            return
        self._send_reliably("data", data[:_FIRST_BYTES], text)
        for at in range(_FIRST_BYTES, len(data), _SEGMENT_BYTES):
            self._send_reliably("data", data[at : at + _SEGMENT_BYTES], "(continued)")

    def _maybe_coalesce_with_previous_write(self) -> None:
        if self.net.draw_coalescing(self.net.clock.now_us - self._written_us):
            previous = self._unacked[-1][2]
            attach_body(previous, ("more", *previous.body[1:]))

    def read(self, size: int) -> bytes:
        """Take received data, which may reopen the window."""
        if len(self.received) <= size:
            data = bytes(self.received)
            self.received.clear()
        else:
            data = bytes(self.received[:size])
            del self.received[:size]
        if self._early and self._deliver_in_order_segments():
            self._send_segment("ack")
        return data

    def shutdown(self) -> None:
        """Close the sending direction."""
        if not self.shut and not self.ended and not self.net.is_frozen():
            self.shut = True
            self._send_reliably("fin")

    def close(self) -> None:
        """Close gracefully, or reset the connection if data is unread (RFC 2525, §2.17)."""
        if self.net.is_frozen():
            return
        self.orphan, self.changed = True, None
        if self.received or not self.established:
            self.reset()
        elif not self.ended:
            if not self.shut:
                self.shut = self._sent_close = True
                self._send_reliably("close")
            self._finish_close_when_acked()

    def reset(self) -> None:
        """Abort the connection."""
        if not self.ended and not self.net.is_frozen():
            if self.peer_id:
                self._send_segment("rst")
            self._terminate(errno.ECONNRESET)

    def reset_in_next_step(self) -> None:
        """End as if a reset had arrived. A fault calls this between steps, for both endpoints."""
        self._timers.start_expired("reset", partial(self._terminate, errno.ECONNRESET))

    def abandon(self, unsent: Collection[int], *, reset: bool) -> None:
        """Schedule the close that follows a kill.

        ``unsent`` has the ``id()`` of each segment that still waited for an fsync. Those never left
        the machine, so they are forgotten.
        """
        while self._unacked and id(self._unacked[-1][2]) in unsent:
            self._next, size, _ = self._unacked.pop()
            self.unacked_bytes -= size
            # A FIN is the last segment, so if there was one, it is gone now.
            self.shut = self._sent_close = False
        self.changed = None
        self._timers.start("close", 0, self.reset if reset else self.close)

    def move_to(self, net: TcpStack) -> None:
        """Move to the network stack of another host of this machine, with the running timers."""
        shift_us = net.clock.now_us - self.net.clock.now_us
        del self.net.connections[self.id]
        if self.net.accepted.pop(self.peer_id, None):
            net.accepted[self.peer_id] = self
        self.net, net.connections[self.id] = net, self
        self._heard_us += shift_us
        before, self._timers = self._timers, Timers(net.deadlines)
        while before:
            due_us, name, callback = before.popitem()[1]
            self._timers.start(name, due_us + shift_us - net.clock.now_us, callback)

    def start_keepalive(self, idle_s: int, interval_s: int, count: int) -> None:
        """Probe the peer after ``idle_s`` of silence, and give up after ``count`` probes."""
        if self.ended:
            return
        now_us = self.net.clock.now_us
        silent_us = now_us - (self._heard_us or now_us)
        wait_us = idle_s * SECOND - silent_us
        if wait_us <= 0:
            silent_s, limit_s = silent_us / SECOND, self.user_timeout_s
            # As on Linux, TCP_USER_TIMEOUT overrides the number of probes.
            gives_up = (self._probes and silent_s >= limit_s) if limit_s else self._probes >= count
            if gives_up:
                self._terminate(errno.ETIMEDOUT)
                return
            self._probes, wait_us = self._probes + 1, interval_s * SECOND
            self._send_segment("keepalive")
        again = partial(self.start_keepalive, idle_s, interval_s, count)
        self._timers.start("keepalive", wait_us, again)

    def receive_segment(self, kind: str, seq: int, ack: int, data: bytes) -> None:
        """Process a segment from the peer."""
        if kind == "rst":
            self._terminate(errno.ECONNRESET if self.established else errno.ECONNREFUSED)
            return
        if self.orphan and data and seq >= self._expected:
            self.reset()
            return
        self.established = True
        self._probes = 0
        self._heard_us = self.net.clock.now_us
        if self._unacked and self._unacked[0][0] < ack:
            self._on_new_ack(ack)
        is_next = seq == self._expected
        if (  # header prediction: a small segment in order, whose ACK can wait for the reply
            is_next
            and type(data) is bytes
            and 0 < len(data) <= _FIRST_BYTES
            and not (self.received or self._early or self.eof)
            and seq == self._acked
            and "ack" not in self._timers
        ):
            self._expected += 1
            self.received += data
            self._timers.start("ack", _ACK_DELAY_US, self._send_delayed_ack)
        elif seq != UNNUMBERED:
            self._buffer_and_ack_segment(kind, seq, data)
        elif kind == "zero-window":  # a slow reader is alive, however long it takes
            self._silences = 0
        elif kind == "keepalive":
            self._send_segment("ack")
        self._wakeup_deferred = kind == "more" and is_next and self._expected == seq + 1
        if self._wakeup_deferred:
            if "ack" not in self._timers:  # this timer wakes the reader if the next segment is lost
                self._timers.start("ack", _ACK_DELAY_US, self._send_delayed_ack)
        elif self.changed is not None:
            self.changed()
        elif self.orphan:
            self._finish_close_when_acked()

    def stop_timer(self, timer: str) -> None:
        """Cancel the timer of this name, if it is running."""
        self._timers.pop(timer, None)

    def _buffer_and_ack_segment(self, kind: str, seq: int, data: bytes) -> None:
        duplicate = seq < self._expected
        if type(data) is HandshakeBytes:
            self.has_received_tls, is_large = True, False
        else:
            is_large = len(data) > _FIRST_BYTES
        if seq == self._expected and not self._early and len(self.received) < BUFFER_BYTES:
            self._deliver(kind, data)
        elif not duplicate:
            self._early[seq] = kind, data
            self._deliver_in_order_segments()
        if self._sent_close and self._received_close:
            return
        # As on Linux, the ACK of a FIN waits for our own FIN, unless that has been sent.
        is_urgent = duplicate or is_large or kind == "syn-ack" or (self.eof and self.shut)
        if self._expected in self._early:  # the next segment is here, but the buffer is full
            self._send_segment("zero-window")
        elif is_urgent or self._expected > self._acked + 16:
            self._send_segment("ack")
        elif "ack" not in self._timers:
            self._timers.start("ack", _ACK_DELAY_US, self._send_delayed_ack)

    def _deliver_in_order_segments(self) -> bool:
        """Accept segments in order. Those that do not fit stay unacknowledged: back-pressure."""
        before = self._expected
        while self._expected in self._early and len(self.received) < BUFFER_BYTES:
            self._deliver(*self._early.pop(self._expected))
        return self._expected > before

    def _deliver(self, kind: str, data: bytes) -> None:
        self._expected += 1
        self.received += data
        if not data:
            self.eof, self._received_close = kind in ("fin", "close"), kind == "close"

    def _on_new_ack(self, ack: int) -> None:
        unacked = self._unacked
        while unacked and unacked[0][0] < ack:
            self.unacked_bytes -= unacked.popleft()[1]
        if self._backoff:
            self._backoff = self._silences = 0
            self.stop_timer("user")
        if unacked:  # RFC 6298, §5.2 and §5.3
            self._start_retransmit_timer()
        else:
            self._timers.pop("rto", None)

    def _send_delayed_ack(self) -> None:
        if self._acked != self._expected:
            self._send_segment("ack")
        if self._wakeup_deferred and self.changed is not None:
            self._wakeup_deferred = False
            self.changed()

    def _send_segment(
        self, kind: str, seq: int = UNNUMBERED, data: bytes = b"", text: str = ""
    ) -> Packet:
        self._acked = self._expected
        if not self._wakeup_deferred:
            self._timers.pop("ack", None)
        port, shown = self.peer_port, "fin" if kind == "close" else kind
        segment = Tcp(port, seq, text) if data else TcpControl(port, shown)
        body = kind, self.id, self.peer_id, self.port, seq, self._acked, data, self.ips
        attach_body(segment, body)
        self.net.send(self.peer, segment)
        return segment

    def _send_reliably(self, kind: str, data: bytes = b"", text: str = "") -> None:
        seq, size = self._next, len(data)
        self._unacked.append((seq, size, self._send_segment(kind, seq, data, text)))
        self._next = seq + 1
        self.unacked_bytes += size
        if "rto" not in self._timers:
            self._start_retransmit_timer()

    def _start_retransmit_timer(self) -> None:
        delay_us = _RTO_US if self.established else _SYN_RTO_US
        if self._backoff:
            delay_us = min(delay_us << min(self._backoff, 10), _MAX_RTO_US)
        self._timers.start("rto", delay_us, self._retransmit)

    def _retransmit(self) -> None:
        withheld = self.net.withheld
        if segments := [segment for _, _, segment in self._unacked if id(segment) not in withheld]:
            self._backoff += 1
            self._silences += 1
            if self._backoff == 1 and self.established and self.user_timeout_s:
                left_us = round(self.user_timeout_s * SECOND) - _RTO_US
                self._timers.start("user", left_us, partial(self._terminate, errno.ETIMEDOUT))
            if self._silences > (_RETRIES if self.established else _SYN_RETRIES):
                self._terminate(errno.ETIMEDOUT)
                return
            for segment in segments:
                # Send a copy. `withheld` and `abandon` recognize a segment by its identity, and
                # must match it only if its first transmission is waiting for an fsync.
                again: Packet = replace(segment)  # type: ignore[type-var]
                attach_body(again, segment.body)
                self.net.send(self.peer, again)
        if self._unacked:  # `abandon` may have removed them all
            self._start_retransmit_timer()

    def _finish_close_when_acked(self) -> None:
        if (self.eof and not self._unacked) or (self._sent_close and self._received_close):
            self._terminate(0)
        elif not self._unacked:
            self._timers.start("orphan", _ORPHAN_US, partial(self._terminate, 0))

    def _terminate(self, error: int) -> None:
        self.ended = True
        self.error = errno.EPIPE if self.eof and error == errno.ECONNRESET else error
        self._unacked.clear()
        self._early.clear()
        del self.net.connections[self.id]
        self.net.accepted.pop(self.peer_id, None)
        self._timers.clear()
        if self.changed is not None:
            self.changed()
