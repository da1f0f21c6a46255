"""What a corrected scenario would still lack for a verdict.

A scenario without checks, or in which nothing calls the protocol, is valid. But a user who has to
edit the file anyway should not learn only from the next run that it is inconclusive.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress

from splitbrain.scenarios.checks.activity_hints import activity_line, core_of_kinds
from splitbrain.scenarios.process.node_kinds import Kinds
from splitbrain.scenarios.reading.corrections.draft import Draft
from splitbrain.scenarios.reading.scalar_fields import parse_nodes
from splitbrain.sim.units import parse_duration
from splitbrain.sim.validation import FieldError


def omission_remark(draft: Draft, remaining: Sequence[FieldError]) -> str:
    """Say what a core protocol's draft lacks, or return "" if nothing or another error says it."""
    data, kinds = draft.data, draft.kinds
    core = None if kinds is None else core_of_kinds(kinds)
    is_reported = any(error.path[:1] in (("checks",), ("traffic",)) for error in remaining)
    if kinds is None or core is None or is_reported or "draw" in data:
        return ""
    checks = data.get("checks")
    if checks is None:
        return "also add `checks: auto`, or nothing will be checked"
    is_idle = core.activity_key and data.keys().isdisjoint((core.activity_key, "simpy"))
    if is_idle and isinstance(checks, list) and checks:
        return f"also add `{draft_activity_line(draft, kinds)}`, or nothing will call the protocol"
    return ""


def draft_activity_line(draft: Draft, kinds: Kinds) -> str:
    """Return the `activity_line` for the draft's nodes and duration, as far as they are valid."""
    duration_us = None
    with suppress(FieldError):  # reported when the draft is parsed
        kinds = kinds.with_nodes({"": parse_nodes(draft.data.get("nodes"))})
    with suppress(FieldError):
        duration_us = parse_duration(draft.data.get("duration"))
    return activity_line(kinds, duration_us)
