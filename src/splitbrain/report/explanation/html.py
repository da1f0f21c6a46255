"""Renders an explanation as HTML, for a notebook."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.report.explanation.model import remarks_on
from splitbrain.report.number_format import NOTHING, format_timestamp
from splitbrain.sim import notebook_html as html

if TYPE_CHECKING:
    from splitbrain.report.explanation.model import Explanation


def explanation_html(found: Explanation) -> str:
    """Render an explanation as HTML tables: the violation, its operations and its steps."""
    facts = {
        html.format_verdict("violated"): found.check,
        "property": found.property,
        f"at {format_timestamp(found.time_us)}": found.happened,
        "fault": "; ".join(found.faults),
        "note": " ".join(f"{note.rstrip('.')}." for note in found.notes if "\n" not in note),
    }
    tables = {
        ("invoked", "completed", "client", "operation", "result", "note"): [
            [
                format_timestamp(one.start_us),
                NOTHING if one.end_us is None else format_timestamp(one.end_us),
                *(one.client, one.request, one.result),
                f"{html.MARKS['violated']} {one.note}" if one.offending else one.note,
            ]
            for one in found.operations
        ],
        ("event", "time", "node", "step", "handler"): [
            [
                *(f"#{step.event}", format_timestamp(step.time_us), ", ".join(step.nodes[:1])),
                ". ".join([step.text, *remarks_on(step, found)]),
                str(step.location or ""),
            ]
            for step in found.steps
        ],
        ("nodes", "state at the violation"): [[*pair] for pair in found.state],
        ("stack", "function"): [[str(one), one.function] for one in found.frames],
    }
    shown = (html.render_table(header, rows) for header, rows in tables.items() if rows)
    output = (html.render_preformatted(note) for note in found.notes if "\n" in note)
    return "".join([html.render_key_value_table(facts), *shown, *output])
