"""Reports the simulated time, node and handler of a running or interrupted simulation.

These are read from the call stack on demand, so a run does no bookkeeping for them.
"""

from __future__ import annotations

import traceback
from collections.abc import Iterable
from types import FrameType

from splitbrain._runtime.error_attribution import definition, event_of, handler_of, is_user_code
from splitbrain._runtime.watchdog import is_step_frame
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.cluster.context import SimContext
from splitbrain.sim.cluster.node import Node
from splitbrain.sim.units import format_duration


def describe_error_location(error: BaseException) -> str:
    """Describe where ``error`` interrupted a run, or return "" if it was raised outside one.

    Example: ``t = 1.5s, node n2, at raft.py:10, in vote``.
    """
    return _describe_frames(traceback.walk_tb(error.__traceback__))


def describe_frame_location(frame: FrameType | None) -> str:
    """Describe the simulated time, node and handler of a thread, given its innermost frame."""
    return _describe_frames(reversed(list(traceback.walk_stack(frame))))


def _describe_frames(frames: Iterable[tuple[FrameType, int]]) -> str:
    cluster: Cluster | None = None
    node: Node | None = None
    location, inmost = "", None
    for frame, line in frames:
        owner = frame.f_locals.get("self")
        around = frame.f_locals.get("cluster", owner)  # a caller that advances it in increments
        if owner is None and is_step_frame(frame):
            owner = frame.f_locals.get("node")
        if isinstance(around, Cluster):
            cluster = around
        elif isinstance(owner, Node | SimContext):
            node = owner.node if isinstance(owner, SimContext) else owner
            cluster, inmost = node.cluster, frame
        elif node is not None and is_user_code(frame.f_code.co_filename):
            location = f"{frame.f_code.co_filename}:{line}, in {frame.f_code.co_name}"
    if cluster is None:
        return ""
    time = f"t = {format_duration(cluster.now)}"
    if node is None:
        return time
    if not location:
        location = definition(handler_of(node.process, event_of(inmost, node)))
    return f"{time}, node {node.id}" + (f", at {location}" if location else "")
