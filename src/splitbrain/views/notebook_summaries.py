"""Renders campaigns and sweeps as HTML tables, for a notebook."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from html import escape
from typing import Any

from splitbrain.search.campaign import sweep_text
from splitbrain.search.campaign.sweep_table import Point
from splitbrain.sim import notebook_html as html

_MAX_ITEMS = 12


def campaign_html(summary: Mapping[str, Any]) -> str:
    """Render a campaign summary as HTML: seed counts by verdict and by failure kind."""
    seeds, failing = summary["seeds"], summary["failing"]
    facts = {
        "scenario": summary["scenario"],
        "seeds": f"{seeds['done']:,} ({seeds['which']})",
        "verdicts": _counts(summary["verdicts"]),
    }
    if failing["interval"] is not None:
        low, high = (f"{100 * failing['interval'][end]:.3g} %" for end in ("low", "high"))
        facts["failing"] = f"{100 * failing['share']:.3g} %, 95 % interval {low} to {high}"
    rows = [
        [one["kind"], one["count"], ", ".join(map(str, one["seeds"])), one["why"]]
        for one in summary["failures"][:_MAX_ITEMS]
    ]
    shown = html.render_key_value_table(facts) + html.render_notes(summary.get("notes", ()))
    return shown + (
        html.render_table(("failure", "count", "seeds", "reason"), rows) if rows else ""
    )


def _counts(verdicts: Mapping[str, int]) -> str:
    return ", ".join(
        f"{count:,} {html.format_verdict(name)}" for name, count in verdicts.items() if count
    )


def sweep_html(
    name: str,
    found: Sequence[Point],
    metrics: Sequence[str],
    seeds: Sequence[int] = (),
    faults: Sequence[str] = (),
    notes: Sequence[str] = (),
) -> str:
    """Render a parameter sweep as the table of ``splitbrain sweep``, in HTML."""
    if not found:
        return html.render_key_value_table({"scenario": name, "runs": "none"})
    columns = [
        *sweep_text.setting_columns(found),
        *sweep_text.value_columns(found, metrics),
        sweep_text.Column("verdicts", [_counts(point.verdicts) for point in found]),
    ]
    headings = [column.heading for column in columns]
    rows = [list(row) for row in zip(*(column.cells for column in columns), strict=True)]
    statistic = f": {sweep_text.describe_seeds(seeds, found)}" if seeds else ""
    remarks = (sweep_text.describe_constants(found, metrics), sweep_text.describe_faults(faults))
    return "".join(
        (
            f"<p><b>{escape(name)}</b>{statistic}</p>",
            html.render_table(headings, rows),
            *(f"<p>{escape(remark)}</p>" for remark in remarks if remark),
            html.render_notes(notes),
        )
    )
