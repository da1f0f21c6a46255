"""Renders a run as HTML, for a Jupyter notebook.

``jupyter nbconvert --to slides`` keeps the embedded viewers. Those slides load reveal.js from the
network, unless ``--reveal-prefix`` points at a local copy.
"""

from __future__ import annotations

from html import escape
from importlib import import_module
from typing import Any

from splitbrain.report.explanation import explain
from splitbrain.report.explanation.html import explanation_html as explanation_html
from splitbrain.scenarios.reading.environments import describe_environment
from splitbrain.scenarios.reading.overrides import format_settings
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim import notebook_html as html
from splitbrain.sim.units import format_duration
from splitbrain.views.viewer.page import page

FRAME_BYTES_MAX = 3_000_000
"""Maximum size of an embedded viewer page. Larger pages make a notebook slow."""
_HEIGHT = 620


def run_html(run: RunResult) -> str:
    """Render a run as HTML: its timeline, any explanation, the verdicts, notes and viewer."""
    scenario = run.scenario
    bug = f" with seeded bug {scenario.mistake}" if scenario.mistake else ""
    about = (
        f"{scenario.name}, seed {run.seed}: {len(scenario.nodes)} nodes of {scenario.protocol}"
        f"{bug}, {format_duration(run.end_us)}"
    )
    if scenario.drawn:
        about += f"; drawn: {format_settings(scenario.drawn)}"
    if scenario.environment:
        about += f"; {describe_environment(scenario.environment)}"
    checks = sorted(run.checks, key=lambda check: check[1].verdict != "violated")
    rows = [[name, html.format_verdict(found.verdict), found.why] for name, found in checks]
    explanation = explain(run)
    return "".join(
        (
            f"<p><b>{escape(scenario.title)}</b><br>{escape(about)}</p>",
            html.render_preformatted(str(run.timeline)),
            "" if explanation is None else explanation_html(explanation),
            html.render_table(("check", "verdict", "reason"), rows) if rows else "",
            html.render_notes(run.notes),
            frame(run),
        )
    )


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


def __getattr__(name: str) -> Any:
    """Import a name that has moved on first use, so that showing a run imports no campaign."""
    if name in ("campaign_html", "sweep_html"):
        return getattr(import_module("splitbrain.views.notebook_summaries"), name)
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
