"""The limits that a receiver puts on the size of metadata.

The size of gRPC's own headers is estimated, so a limit can be off by about 100 bytes. The details
of a status count as metadata.
"""

from __future__ import annotations

from urllib.parse import quote

from splitbrain.sim.programs.python.grpc.frames import Frame
from splitbrain.sim.programs.python.grpc.options import Options

_ENTRY_BYTES = 32  # the overhead that is counted for each header (RFC 9113, §6.5.2)
_OWN_HEADER_BYTES = {"open": 387, "headers": 177, "status": 88}
"""By kind of frame, the size of gRPC's own headers, measured for a target like 127.0.0.1:50051."""
# gRPC percent-encodes a status's details, except for these characters.
_UNESCAPED = "".join(map(chr, range(0x20, 0x7F))).replace("%", "")


def check_metadata_size(frame: Frame, options: Options) -> str | None:
    """Return the reason to reject a received frame, if there is one.

    Between the soft and the hard limit, the probability of a rejection grows linearly.
    """
    size = _OWN_HEADER_BYTES.get(frame.kind)
    if size is None:
        return None
    size += len(frame.method if frame.kind == "open" else quote(frame.details, _UNESCAPED))
    size += sum(len(key) + len(value) + _ENTRY_BYTES for key, value in frame.metadata)
    soft, hard = options.metadata_limits
    if size >= hard:
        return f"received metadata size exceeds hard limit ({size} vs. {hard})"
    if size > soft and options.environment.rng.random() < (size - soft) / (hard - soft):
        return f"received metadata size exceeds soft limit ({size} vs. {soft})"
    return None
