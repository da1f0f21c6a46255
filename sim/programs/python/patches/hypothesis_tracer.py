"""Lets Hypothesis trace a failing example while a host is running.

Its trace function resolves the path of each file that it meets. Inside a host, that would use the
simulated file system, which raises once the host is dead.
"""

from __future__ import annotations

from collections.abc import Iterator
from importlib import import_module

from splitbrain.sim.programs.host.patching import Patch
from splitbrain.sim.programs.python.patches.guards import make_passthrough_patch


def patches() -> Iterator[Patch]:
    """Yield the patches."""
    scrutineer = import_module("hypothesis.internal.scrutineer")
    yield make_passthrough_patch(scrutineer, "should_trace_file")
