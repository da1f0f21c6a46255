"""Speeds up recording by reusing the trace prefix of an earlier run.

If two runs are identical up to some time, the second need not encode that part again:

    recorder = PrefixRecorder(header, earlier)   # the first run's event lines
    cluster.attach_recorder(recorder)
    cluster.start()
    cluster.run_until(moment - 1)
    recorder.start_recording(cluster)            # record in full from here on

Event ids and causes are preserved, so the result is byte-identical to a full recording.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

import msgspec

from splitbrain.sim.cluster.recorder import Recorder

if TYPE_CHECKING:
    from splitbrain.sim.cluster import Cluster


class PrefixMismatchError(Exception):
    """The run diverged from the reused trace prefix and must be recorded from the start."""


class PrefixRecorder(Recorder):
    """A trace recorder that saves time by reusing the start of an earlier run's trace.

    Calling :meth:`start_recording` switches to normal recording. Until then, only events other than
    steps, such as faults and drops, are recorded, so that they can be compared with the earlier
    run. Only the descriptions of faults may differ, because a fault may have been given an end
    time.
    """

    def __init__(self, header: Mapping[str, Any], earlier: Sequence[bytes]) -> None:
        super().__init__(header)
        self._earlier = earlier
        self.silent = True

    def flush(self) -> None:
        """Encode and store the pending events.

        This does nothing while the recorder is still reusing the earlier run's trace.
        """
        if not self.silent:
            super().flush()

    def start_recording(self, cluster: Cluster) -> None:
        """Stop reusing the earlier run's trace and start recording new events.

        Raises PrefixMismatchError if this run has diverged from the earlier run.
        """
        header, *written = self.pending
        lines = list(self._earlier[: self.next_id])
        if len(lines) < self.next_id:
            raise PrefixMismatchError(
                "cannot reuse the trace prefix: the earlier run ends with event "
                f"{len(lines) - 1}, but this run has already produced more events, so "
                "the two runs have diverged"
            )
        for line in map(bytes, written):
            number = msgspec.json.decode(line)["id"]
            if _decode_event_without_text(line) != _decode_event_without_text(lines[number]):
                raise PrefixMismatchError(
                    f"cannot reuse the trace prefix: event {number} differs from the earlier run"
                )
            lines[number] = line + b"\n"
        self.silent = False
        self._earlier = ()
        self.pending[:] = [header]
        if lines:
            # The prefix is stored as one item, to which `flush` adds the last newline again.
            prefix = b"".join(lines)[:-1]
            self.pending.append(msgspec.Raw(prefix))
        self.flush()
        cluster.attach_recorder(self)


def _decode_event_without_text(line: bytes) -> dict[str, Any]:
    event: dict[str, Any] = msgspec.json.decode(line)
    event.pop("text", None)
    return event
