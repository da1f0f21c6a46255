"""TLS on blocking sockets: real OpenSSL, connected to a simulated socket through memory buffers.

OpenSSL uses the real disk, so it cannot load a certificate that a node has written to its simulated
one. For that reason, Flask's ``ssl_context="adhoc"`` does not work.
"""

from __future__ import annotations

import ssl
from collections.abc import Callable, Iterator
from contextlib import suppress
from selectors import EVENT_READ, EVENT_WRITE
from typing import Any

from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.host.net.packets import summarize_payload
from splitbrain.sim.programs.host.net.socket_subclasses import DelegatingSocket
from splitbrain.sim.programs.host.net.tcp import BUFFER_BYTES
from splitbrain.sim.programs.host.patching import Patch

_HEADER_BYTES = 5  # of a record; the last two give the length of its body


class TlsChannel:
    """Replaces the C object through which ``ssl.SSLSocket`` reads and writes its descriptor."""

    def __init__(
        self, host: Host, context: Any, sock: DelegatingSocket, *args: Any, **kwargs: Any
    ) -> None:
        self._host, self._socket = host, sock.simulated
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._engine = context._wrap_bio(self._incoming, self._outgoing, *args, **kwargs)
        self._header, self._body_bytes_left = b"", 0  # of the record that is being received
        self._unsent = bytearray()  # encrypted bytes that the socket has not accepted yet
        self._unconfirmed_bytes = 0  # encrypted by a write that has not returned
        self._socket.encrypted = True

    def __getattr__(self, name: str) -> Any:
        return getattr(self._engine, name)

    def __setattr__(self, name: str, value: Any) -> None:
        if name.startswith("_"):
            vars(self)[name] = value
        else:
            setattr(self._engine, name, value)

    def do_handshake(self) -> None:
        self._drive("handshake", self._engine.do_handshake)

    def read(self, size: int, *buffer: Any) -> Any:
        return self._drive("read", lambda: self._engine.read(size, *buffer))

    def write(self, data: Any) -> int:
        def encrypt() -> None:
            # After SSLWantWriteError or a timeout, the caller must retry with the same data. That
            # data is already encrypted and queued, so do not encrypt it again.
            if not self._unconfirmed_bytes and (count := self._engine.write(data)):
                self._unconfirmed_bytes = count
                self._socket.label = self._socket.label or summarize_payload(bytes(data))

        self._drive("write", encrypt)
        count, self._unconfirmed_bytes = self._unconfirmed_bytes, 0
        return count

    def shutdown(self) -> Any:
        self._drive("shutdown", self._engine.shutdown)
        self._socket.encrypted = False
        return self._engine.owner

    def _drive(self, operation: str, attempt: Callable[[], Any]) -> Any:
        """Call ``attempt`` until it succeeds, and move TLS records between OpenSSL and the socket.

        The socket's timeout applies to the whole operation, so each wait counts from ``since``.
        """
        since = self._host.loop.time()
        while True:
            try:
                result = attempt()
            except ssl.SSLWantReadError:
                self._send_records(operation, since)
                if not self._wait_until_ready(EVENT_READ, operation, since):
                    raise
                self._receive_part_of_record()
            except ssl.SSLError:
                with suppress(OSError):
                    self._send_records(operation, since)  # the alert for the peer
                raise
            else:
                self._send_records(operation, since)
                return result

    def _send_records(self, operation: str, since: float) -> None:
        if operation == "read" and not self._outgoing.pending:
            return  # a reader must not wait for the records of a blocked writer
        self._unsent += self._outgoing.read()
        while self._unsent:
            if not self._wait_until_ready(EVENT_WRITE, operation, since):
                why = "The operation did not complete (write)"
                raise ssl.SSLWantWriteError(ssl.SSL_ERROR_WANT_WRITE, why)
            del self._unsent[: self._socket.send(self._unsent[:BUFFER_BYTES])]

    def _receive_part_of_record(self) -> None:
        """Pass bytes from the socket to OpenSSL, but none beyond the end of the current record.

        OpenSSL reads a real socket in the same way. The next record then stays in the socket, where
        ``select`` can see it.
        """
        data = self._socket.recv(self._body_bytes_left or _HEADER_BYTES - len(self._header))
        if not data:
            self._incoming.write_eof()
            return
        self._incoming.write(data)
        if self._body_bytes_left:
            self._body_bytes_left -= len(data)
            return
        self._header += data
        if len(self._header) == _HEADER_BYTES:
            self._body_bytes_left = int.from_bytes(self._header[-2:])
            self._header = b""

    def _wait_until_ready(self, event: int, operation: str, since: float) -> bool:
        """Wait for the socket. Return False if it is non-blocking and not ready."""
        try:
            self._socket._wait_until_ready(event, f"a TLS {operation}", since=since)
        except BlockingIOError:
            return False
        except TimeoutError:
            raise TimeoutError(f"The {operation} operation timed out") from None
        return True


def patches() -> Iterator[Patch]:
    """Yield the patches."""
    yield Patch(
        ssl.SSLContext,
        "_wrap_socket",
        TlsChannel,
        when=lambda host, context, sock, *args, **kwargs: isinstance(sock, DelegatingSocket),
    )
