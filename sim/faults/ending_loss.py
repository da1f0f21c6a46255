"""Reads ``link.loss_until``, which turns the loss of a scenario's link into a fault that ends."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from splitbrain.scenarios.model import LOSS_UNTIL
from splitbrain.sim.faults.faults import Fault, Link
from splitbrain.sim.faults.targets import ALL
from splitbrain.sim.links.links import LINK_KEYS, LinkSpec, parse_link
from splitbrain.sim.topology.topology import DEFAULT_LINK
from splitbrain.sim.units import parse_positive_duration
from splitbrain.sim.validation import Fields

SCENARIO_LINK_KEYS = (*LINK_KEYS, LOSS_UNTIL)


def parse_scenario_link(value: object) -> tuple[LinkSpec, tuple[Fault, ...]]:
    """Return the lasting properties of a scenario's ``link``, and the fault for its other loss."""
    link = parse_link(value, base=DEFAULT_LINK, keys=SCENARIO_LINK_KEYS)
    if not isinstance(value, Mapping) or value.get(LOSS_UNTIL) is None:
        return link, ()
    fields = Fields(value, SCENARIO_LINK_KEYS, "a link")
    until_us = fields.read_or_raise(LOSS_UNTIL, parse_positive_duration)
    fault = Link(at_us=0, until_us=until_us, src=(ALL,), dst=(ALL,), loss=link.loss, optional=True)
    return replace(link, loss=0.0), (fault,) if link.loss else ()
