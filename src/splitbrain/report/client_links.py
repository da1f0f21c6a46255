"""The note on clients' links that runs and campaigns print."""

from __future__ import annotations

from collections.abc import Iterator

from splitbrain._runtime.remarks import Kind, Remark
from splitbrain.scenarios.model import Scenario
from splitbrain.scenarios.traffic.spec import Traffic


def client_links(scenario: Scenario) -> Iterator[str]:
    """Yield the `client_link_remarks` as lines."""
    return map(str, client_link_remarks(scenario))


def client_link_remarks(scenario: Scenario) -> Iterator[Remark]:
    """Note that clients bypass ``link``, which may leave their retries untested."""
    link = scenario.topology.common_link_spec
    # Maelstrom traffic, a subclass, has client links of its own.
    if (
        type(scenario.traffic) is Traffic
        and link
        and not (link.has_only_latency_and_loss or link.recording)
    ):
        text = (
            "clients have lossless 1ms links; they use `link` only if it has just latency and loss"
        )
        yield Remark(text, Kind.LIMIT)
