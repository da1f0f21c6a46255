"""Lets several checkers register callbacks that run after every step of a node."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from splitbrain.sim.cluster.node import Node


def add_after_step_callback(node: Node, after_step: Callable[[Node], None]) -> None:
    """Register a callback to run after every step of ``node``.

    Callbacks run in the order in which they were registered.
    """
    before = node.watch
    if before is None:
        node.watch = after_step
        return

    def call_both(one: Node) -> None:
        before(one)
        after_step(one)

    node.watch = call_both
