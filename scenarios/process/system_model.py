"""Describes the system model that a protocol assumes, for reports and the manual."""

from __future__ import annotations

from splitbrain.protocols.assumptions import Assumptions
from splitbrain.sim.units import format_duration

_CRASHES = {"none": "no crashes", "stop": "crash-stop", "recover": "crash-recovery"}


def describe_crashes(model: Assumptions) -> str:
    """Describe how nodes may fail, such as "crash-stop, at most 1 down"."""
    if model.max_failures is None or model.crashes == "none":
        return _CRASHES[model.crashes]
    return f"{_CRASHES[model.crashes]}, at most {model.max_failures} down"


def describe_network(model: Assumptions) -> str:
    """Describe the network's timing and what it never does, such as "asynchronous, no loss"."""
    if model.max_delay is None:
        parts = ["asynchronous"]
    else:
        parts = [f"synchronous, delay at most {format_duration(model.max_delay)}"]
    if model.fifo:
        parts.append("FIFO")
    if not model.loss or model.max_delay is not None:
        parts.append("no loss")
    if not model.duplicates:
        parts.append("no duplicates")
    if model.resets:
        parts.append("connection resets")
    return ", ".join(parts)


def describe_hosts(model: Assumptions) -> list[str]:
    """Describe how wrong clocks and how slow disks may be; empty if they are perfect."""
    skew = "clock skew and steps" if model.clock_steps else "clock skew"
    bounds = {
        skew: model.max_clock_skew and format_duration(model.max_clock_skew),
        "drift": model.max_drift and f"{model.max_drift} ppm",
        "fsync": model.max_fsync and format_duration(model.max_fsync),
    }
    return [f"{what} up to {bound}" for what, bound in bounds.items() if bound]


def describe_model(model: Assumptions) -> str:
    """Describe a system model in one line."""
    return "; ".join((describe_crashes(model), describe_network(model), *describe_hosts(model)))
