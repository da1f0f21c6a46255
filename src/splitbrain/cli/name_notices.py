"""Says what a name stands for, before a command spends time on another meaning."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import click

from splitbrain.report.sanitize import echo

if TYPE_CHECKING:
    from splitbrain.scenarios.model import Scenario

_LARGE_CLUSTER = 50  # nodes; a name such as n50 may well be a slip
_TAKE_PROTOCOLS = ("explore", "serve")
"""The commands in which a protocol's name does not stand for its demo."""


def note_shadowed_demo(ctx: click.Context, name: object) -> None:
    """Name the demo if ``name``, such as ``two-phase-commit``, is also that of another scenario."""
    # Options that were given are processed before arguments.
    is_silent = any(ctx.params.get(flag) is True for flag in ("quiet", "as_json"))
    if is_silent or ctx.resilient_parsing or ctx.command.name in _TAKE_PROTOCOLS:
        return
    from splitbrain.scenarios.process.core_protocols import core_protocol

    if (core := core_protocol(name)) is None or name == core.short:
        return
    from splitbrain.scenarios.loader import library

    if name in library():
        echo(
            f"{name} names a larger scenario; for the protocol's demo, give {core.short}", err=True
        )


def fixed_faults_notice(name: str, scenario: Scenario) -> str | None:
    """Return a pointer to the fuzzing scenario, if ``name`` is a core protocol or its demo."""
    from splitbrain.scenarios.process.core_protocols import core_protocol

    core = core_protocol(name.removeprefix("demo-"))
    may_vary = scenario.nemesis is not None or scenario.simpy or scenario.raw.get("draw")
    if core is None or may_vary or Path(name).is_file():
        return None
    return (
        f"{name} has a fixed list of faults, which every seed repeats. "
        f"To generate faults, fuzz the scenario {core.fuzz} instead."
    )


def note_implied_size(scenario: Scenario) -> None:
    """Announce a large cluster that the file implies only by the name of a node."""
    is_implied = scenario.completion is not None and "nodes" in scenario.completion.assumed
    if is_implied and len(scenario.nodes) >= _LARGE_CLUSTER:
        echo(
            f"{scenario.name} has {len(scenario.nodes):,} nodes, because it names "
            f"{scenario.nodes[-1]} and does not set `nodes`",
            err=True,
        )
