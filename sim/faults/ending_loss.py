"""Reads ``loss_until``, which turns the loss of a scenario's ``link`` into a fault that ends."""

from __future__ import annotations

from collections.abc import Mapping

from splitbrain.sim.faults.faults import Link
from splitbrain.sim.faults.targets import ALL
from splitbrain.sim.units import parse_positive_duration, parse_probability
from splitbrain.sim.validation import Fields


def parse_loss_until(value: object, loss: float) -> Link | None:
    """Return the fault that replaces a link's ``loss``, or None if there is no loss that ends.

    With ``if_loss``, the loss ends only if the link has that rate. Generated scenarios use this, so
    that if a test overrides the rate, the new rate lasts for the whole run.
    """
    if isinstance(value, Mapping):
        fields = Fields(value, ("at", "if_loss"), "loss_until")
        until_us = fields.read_required("at", parse_positive_duration, 'a time such as "5s"')
        ending = fields.read_optional("if_loss", parse_probability, loss)
        fields.raise_errors()
    else:
        until_us, ending = parse_positive_duration(value), loss
    if not loss or loss != ending:
        return None
    return Link(at_us=0, until_us=until_us, src=(ALL,), dst=(ALL,), loss=loss, optional=True)
