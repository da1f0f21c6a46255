"""HTML rendering of runs, campaigns and sweeps for Jupyter notebooks.

``jupyter nbconvert --to slides`` keeps the embedded viewers. Those slides load reveal.js from the
network, unless ``--reveal-prefix`` points at a local copy.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from html import escape
from typing import Any

from splitbrain.report.explanation import explain
from splitbrain.report.explanation.model import Explanation
from splitbrain.report.number_format import NOTHING, format_timestamp
from splitbrain.scenarios.reading.overrides import format_settings
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.search.campaign import sweep_text
from splitbrain.search.campaign.sweep_table import Point
from splitbrain.sim import notebook_html as html
from splitbrain.sim.units import format_duration
from splitbrain.views.viewer.page import page

FRAME_BYTES_MAX = 3_000_000
"""Maximum size of an embedded viewer page. Larger pages make a notebook slow."""
_HEIGHT = 620
_MAX_ITEMS = 12


# -- one run ------------------------------------------------------------------------------------


def run_html(run: RunResult) -> str:
    """Render a run as HTML: its timeline, the explanation of its failure, verdicts and viewer."""
    scenario = run.scenario
    bug = f" with seeded bug {scenario.mistake}" if scenario.mistake else ""
    about = (
        f"{scenario.name}, seed {run.seed}: {len(scenario.nodes)} nodes of {scenario.protocol}"
        f"{bug}, {format_duration(run.end_us)}"
    )
    if scenario.drawn:
        about += f"; drawn: {format_settings(scenario.drawn)}"
    checks = sorted(run.checks, key=lambda check: check[1].verdict != "violated")
    rows = [[name, html.format_verdict(found.verdict), found.why] for name, found in checks]
    explanation = explain(run)
    return "".join(
        (
            f"<p><b>{escape(scenario.title)}</b><br>{escape(about)}</p>",
            html.render_preformatted(str(run.timeline)),
            "" if explanation is None else explanation_html(explanation),
            html.render_table(("check", "verdict", "reason"), rows) if rows else "",
            frame(run),
        )
    )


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
                *(step.text, str(step.location or "")),
            ]
            for step in found.steps
        ],
        ("nodes", "state at the violation"): [[*pair] for pair in found.state],
        ("stack", "function"): [[str(one), one.function] for one in found.frames],
    }
    shown = (html.render_table(header, rows) for header, rows in tables.items() if rows)
    output = (html.render_preformatted(note) for note in found.notes if "\n" in note)
    return "".join([html.render_key_value_table(facts), *shown, *output])


def frame(run: RunResult) -> str:
    """Embed the viewer in an iframe, or suggest a CLI command if the page is too large."""
    if run.digest is None:
        return ""
    text = page(run, picture=False)
    if len(text) > FRAME_BYTES_MAX:
        size = f"{len(text) / 1e6:.1f} MB"
        hint = f"splitbrain view {run.scenario.name} --seed {run.seed} --open"
        return (
            f"<p>The viewer page is too large for a notebook ({size}). Run <code>{hint}</code></p>"
        )
    return (
        f'<iframe srcdoc="{escape(text)}" sandbox="allow-scripts allow-downloads" '
        f'title="{escape(run.scenario.title)}" loading="lazy" '
        f'style="width:100%;height:{_HEIGHT}px;border:1px solid #8888"></iframe>'
    )


# -- many runs ----------------------------------------------------------------------------------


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
    shown = html.render_key_value_table(facts)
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
        )
    )
