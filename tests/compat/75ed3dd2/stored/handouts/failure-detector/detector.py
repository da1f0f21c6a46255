"""An eventually perfect failure detector; see README.md."""

import splitbrain as sb
from splitbrain.protocols.detectors.observations import Suspect, Trust


@sb.process
class Detector:
    me: sb.NodeId
    peers: tuple[sb.NodeId, ...]
    detector: str = "heartbeat"

    def on_start(self, ctx: sb.Context) -> None:
        """TODO: start sending heartbeats, and waiting for those of the peers."""
