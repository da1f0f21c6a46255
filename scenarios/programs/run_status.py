"""Describes a slow run of programs for the `slow_run_notice`: its phase and its busy process."""

from __future__ import annotations

from splitbrain._runtime.slow_run_notice import slow_run_notice
from splitbrain._runtime.text import truncate
from splitbrain.scenarios.model import Scenario
from splitbrain.sim.cluster import Cluster
from splitbrain.sim.programs.command.keys import CommandKeys
from splitbrain.sim.units import format_duration

_MAX_COMMAND = 80  # characters


def announce_if_slow(cluster: Cluster, scenario: Scenario, seed: int) -> None:
    """Let the notice describe a run of programs until its cluster is closed."""
    if slow_run_notice.interval_s is None or not scenario.kinds.has_programs:
        return
    began_s = slow_run_notice.clock()
    label = f"{scenario.name} seed {seed}"
    if slow_run_notice.is_rerunning:
        label += " failed; rerunning it to explain why"

    def describe(is_stepping: bool) -> str:
        line = f"{label}, after {slow_run_notice.clock() - began_s:.0f} s: "
        line += _phase(cluster, scenario.duration_us)
        if is_stepping and (node := slow_run_notice.node):
            command = _busy_command(cluster, node)
            line += f"; {node} is busy in `{command}`" if command else f"; {node} is busy"
        return "".join(char if char.isprintable() else " " for char in line)

    slow_run_notice.node = ""
    slow_run_notice.runs.append(describe)
    cluster.cleanup.callback(slow_run_notice.runs.remove, describe)


def _phase(cluster: Cluster, duration_us: int) -> str:
    if setup := slow_run_notice.setup:
        return f"setup `{truncate(setup, _MAX_COMMAND)}`"
    if awaited := ", ".join(cluster.startup.awaited):
        return f"{_rounded(cluster.now)} of start-up, waiting for {awaited}"
    done_us = max(0, cluster.now - cluster.startup.offset_us)
    if done_us > duration_us:
        return f"extended by {_rounded(done_us - duration_us)} for recovery and final reads"
    return f"{_rounded(done_us)} of {format_duration(duration_us)} simulated"


def _rounded(time_us: int) -> str:
    return format_duration(time_us - time_us % 1000)


def _busy_command(cluster: Cluster, node: str) -> str:
    """Return the command line of the traced process that is running, or else the node's own."""
    read_traced = slow_run_notice.traced_command
    command = read_traced() if read_traced else ""
    process = getattr(cluster.nodes.get(node), "process", None)
    if not command and isinstance(process, CommandKeys):
        own = slow_run_notice.setup or process.command
        command = own if isinstance(own, str) else " ".join(map(str, own))
    return truncate(command, _MAX_COMMAND)
