"""Narrates a playground's run with the timeline's facts, without revealing what comes later.

The run is simulated ahead of what the page shows, and a line of the timeline can summarize a long
period. Each line therefore has a wording for every time at which more of it becomes known.
"""

from __future__ import annotations

import re
from bisect import bisect_right
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

from splitbrain.report.run_timeline import read_facts
from splitbrain.report.run_timeline.facts import Fact, group_by
from splitbrain.scenarios.runs.result import RunResult

_FACTS_PER_LINE = 12  # bounds the cost of rewording a line after each of its facts
_OPEN_END = re.compile("(, each)? until the end")


def narrate(run: RunResult) -> list[dict[str, Any]]:
    """Return lines as ``{from_us, kind, wordings}``, with wordings ``[since_us, to_us, text]``."""
    # The timeline omits a partition that has blocked nothing, but the teacher has just drawn it.
    run = replace(run, usage=[replace(one, touched=1) if one.groups else one for one in run.usage])
    # The page narrates requests itself: an operation's fact states its outcome from the start.
    facts = [fact for fact in read_facts(run) if fact.kind not in ("operation", "outage")]
    periods = [fact.at_us for fact in facts if fact.kind in ("fault", "repair")]
    groups = group_by(facts, lambda f: (bisect_right(periods, f.at_us), f.describe, f.key))
    lines = [
        group[start : start + _FACTS_PER_LINE]
        for group in groups.values()
        for start in range(0, len(group), _FACTS_PER_LINE)
    ]
    return [
        {"from_us": one[0].at_us, "kind": one[0].kind, "wordings": [*_wordings(one)]}
        for one in lines
    ]


def _wordings(facts: Sequence[Fact]) -> Iterator[tuple[int, int, str]]:
    for now in sorted({us for one in facts for us in (one.at_us, one.until_us) if us is not None}):
        known = [
            one if (one.until_us or 0) <= now else replace(one, until_us=None)
            for one in facts
            if one.at_us <= now
        ]
        # Described together, periods that still last would seem to be as short as the others.
        parts = group_by(known, lambda one: one.until_us is None)
        texts = (facts[0].describe(parts[is_open]) for is_open in sorted(parts))
        yield now, known[-1].at_us, _OPEN_END.sub("", "; ".join(texts))
