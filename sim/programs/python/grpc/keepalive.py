"""Keepalive pings, with gRPC's limits on how often a client may send them (gRFC A8).

Keepalive pings detect a peer that has gone silent. As in grpcio on Linux, one of two timeouts
applies:

* After a power loss or during a partition, nothing acknowledges the ping's TCP segment, and the
  connection fails after ``grpc.keepalive_timeout_ms``. gRPC implements this timeout with the socket
  option ``TCP_USER_TIMEOUT``, so it applies to any unacknowledged data and not only to pings. This
  timeout is on by default in servers, but in clients only if they set ``grpc.keepalive_time_ms``.
* If the peer is a paused process or a stuck proxy, its kernel still acknowledges the segment, but
  nothing answers the ping. The connection then fails only after ``grpc.http2.ping_timeout_ms``.

A client sends at most one ping a second. By default, once it has sent two pings without any data in
between, it slows down to one a minute. If you lift that limit
(``grpc.http2.max_pings_without_data``), you must also configure the server to accept frequent
pings. Otherwise the client's calls fail with ``UNAVAILABLE`` ("Too many pings"), and the client
doubles its ping interval for the next connection.

Unlike grpcio's, which ping after two hours, servers send pings only if ``grpc.keepalive_time_ms``
is set. Real grpcio also sends pings to adapt its flow-control window, so a real client may reach a
limit one ping earlier or later.
"""

from __future__ import annotations

import asyncio
import math
from typing import Protocol

from splitbrain.sim.programs.python.grpc.frames import Frame
from splitbrain.sim.programs.python.grpc.options import Options

TOO_MANY_PINGS = "Too many pings"
_CALL_DATA = ("open", "headers", "request", "response", "half-close", "status")
_MIN_GAP_S = 1  # a client leaves this long between its pings
_MIN_GAP_WITHOUT_DATA_S = 60  # or this long, once it has sent too many pings and no data
_MIN_GAP_WITHOUT_CALLS_S = 7200  # a server demands this gap while no pings are needed


class _Connection(Protocol):
    def has_calls(self) -> bool: ...
    def send(self, frame: Frame) -> None: ...
    def close(self, reason: str) -> None: ...


class Keepalive:
    """The pings of one connection, in both directions."""

    def __init__(self, connection: _Connection, options: Options) -> None:
        self._connection, self._options = connection, options
        self._loop = asyncio.get_running_loop()
        self._interval = options.keepalive_interval()
        self._timer: asyncio.TimerHandle | None = None
        self._last_read = self._loop.time()
        self._last_ping_sent = self._last_ping_received = -math.inf
        self._reads = 0  # a timer compares this count to see whether anything has arrived
        self._pings_without_data = 0  # the pings that we have sent since we last sent data
        self._strikes = 0  # the client's pings that came too early
        self._postponed = False  # whether a ping is due, but waits for the minimum gap

    def schedule_ping(self) -> None:
        """Replace the timer with one that expires after an interval without reads."""
        self._cancel_timer()
        if self._interval:
            due = self._last_read + self._interval
            self._timer = self._loop.call_at(due, self._on_timer, self._reads)

    def stop(self) -> None:
        """Send no more pings."""
        self._interval = 0
        self._cancel_timer()

    def on_send(self, frame: Frame) -> None:
        """Lift the limits on pings when a call sends data."""
        if frame.kind in _CALL_DATA:
            self._pings_without_data = self._strikes = 0
            self._last_ping_received = -math.inf
            if self._postponed:
                self.schedule_ping()

    def on_read(self, frames: list[Frame]) -> None:
        """Restart the interval, because the peer is alive."""
        self._reads += 1
        self._last_read = self._loop.time()
        if any(frame.kind in _CALL_DATA for frame in frames):
            self._last_ping_sent = -math.inf
            if self._postponed:
                self.schedule_ping()

    def answer_ping(self) -> None:
        """Acknowledge a ping. A server disconnects a client whose pings come early too often."""
        options, now = self._options, self._loop.time()
        gap = options.get_seconds("http2.min_ping_interval_without_data_ms")
        if not self._is_needed():
            gap = _MIN_GAP_WITHOUT_CALLS_S
        if options.is_server and now < self._last_ping_received + gap:
            self._strikes += 1
        self._last_ping_received = now
        self._connection.send(Frame("pong"))
        if 0 < options["http2.max_ping_strikes"] < self._strikes:
            self._connection.send(Frame("goaway", details=TOO_MANY_PINGS))
            self._connection.close(TOO_MANY_PINGS)

    def _is_needed(self) -> bool:
        return self._connection.has_calls() or bool(self._options["keepalive_permit_without_calls"])

    def _cancel_timer(self) -> None:
        self._postponed = False
        if self._timer is not None:
            self._timer.cancel()

    def _on_timer(self, reads: int) -> None:
        """Ping if that is needed and allowed. ``reads`` is the count when the timer was set."""
        if reads != self._reads:
            self.schedule_ping()
        elif not self._is_needed():
            self._timer = self._loop.call_later(self._interval, self._on_timer, reads)
        elif (allowed := self._last_ping_sent + self._min_gap()) > self._loop.time():
            self._postponed = True
            self._timer = self._loop.call_at(allowed, self._ping)
        else:
            self._ping()

    def _min_gap(self) -> float:
        if self._options.is_server:
            return 0
        exhausted = 0 < self._options["http2.max_pings_without_data"] <= self._pings_without_data
        return _MIN_GAP_WITHOUT_DATA_S if exhausted else _MIN_GAP_S

    def _ping(self) -> None:
        self._postponed = False
        self._last_ping_sent = self._loop.time()
        self._pings_without_data += 1
        self._connection.send(Frame("ping"))
        # Despite its name, keepalive_timeout_ms does not apply here: see Options.tcp_user_timeout.
        timeout = self._options.get_seconds("http2.ping_timeout_ms")
        self._timer = self._loop.call_later(timeout, self._connection.close, "ping timeout")
