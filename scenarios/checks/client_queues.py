"""Notices an open loop whose operations wait in their clients instead of loading the servers."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from splitbrain._user_warnings import warn_user

if TYPE_CHECKING:
    from splitbrain.scenarios.runs.result import RunResult


def warn_of_client_queues(run: RunResult) -> None:
    """Add a warning to a run without violations if its open loop had too few clients."""
    traffic = run.scenario.traffic
    if traffic is None or traffic.loop != "open" or traffic.rate is None or traffic.calls:
        return
    options, free_us = traffic.options, dict.fromkeys(traffic.names, 0)
    longest_wait_us, in_flight_us = 0, []
    for one in (one for one in run.history if one.node in free_us and one.completed_us):
        end_us = one.completed_us or 0
        sent_us = min(end_us, max(one.invoked_us, free_us[one.node]))
        free_us[one.node] = max(end_us, free_us[one.node])
        longest_wait_us = max(longest_wait_us, sent_us - one.invoked_us)
        in_flight_us.append(end_us - sent_us)
    # Random arrivals always queue briefly.
    if longest_wait_us < options.timeout_us / 2 or run.verdict.verdict == "violated":
        return
    if run.scenario.service is None:  # unlimited capacity: more load would not slow the servers
        busy_us = sorted(in_flight_us)[len(in_flight_us) // 2]
    else:
        limits = options.timeout_us * (options.attempts_max or 0), options.deadline_us
        busy_us = min(filter(None, limits), default=max(in_flight_us))
    needed = math.ceil(traffic.rate * busy_us / 1_000_000)  # Little's law
    if traffic.clients < needed:
        text = (
            "operations of the open loop queued in their clients, which limits the load and can "
            f"hide an overload; raise traffic.clients from {traffic.clients} to at least {needed}"
        )
        run.cluster.warnings.append(text)
        warn_user(text)
