"""Chromium's CPU time to open and redraw the page of a long Raft run."""

from __future__ import annotations

import os
import shutil
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import splitbrain as sb
from benchmarks import Measurement
from splitbrain.views.viewer.page import write_page

ACTIONS = {"pan(0.002)": 25, "zoom(0.99)": 50, "step(1)": 50}
"""Each action's target in milliseconds, including the redraw."""


def _measure(chromium: Any, file: Path, repeats: int) -> list[Measurement]:
    session = chromium.new_browser_cdp_session()

    def cpu_s() -> float:
        return sum(p["cpuTime"] for p in session.send("SystemInfo.getProcessInfo")["processInfo"])

    page = chromium.new_page(viewport={"width": 1400, "height": 900})
    page.goto("about:blank")  # excludes the browser's own start-up
    before = cpu_s()
    page.goto(f"{file.as_uri()}#filter=")  # a link to a view opens the diagram
    page.wait_for_selector("html[data-ready]")
    page.evaluate("new Promise((drawn) => requestAnimationFrame(() => setTimeout(drawn)))")
    seconds, events = cpu_s() - before, page.evaluate("splitbrain.run.count")
    name = f"open {events:,} events, {file.stat().st_size / 1e6:.1f} MB"
    rows = [Measurement(name, seconds, "s", target="≤ 2", ok=seconds <= 2)]
    page.evaluate(f"splitbrain.visit({events // 2})")
    page.evaluate("splitbrain.setSpan(splitbrain.from_us, splitbrain.run.end_us * 0.8)")
    for action, limit in ACTIONS.items():
        body = f"splitbrain.{action}; splitbrain.drawNow();"
        script = f"() => {{ for (let i = 0; i < {repeats}; i += 1) {{ {body} }} }}"
        page.evaluate(script)  # fills the caches
        before = cpu_s()
        page.evaluate(script)
        ms = 1000 * (cpu_s() - before) / repeats
        rows.append(Measurement(action, ms, "ms", target=f"≤ {limit}", ok=ms <= limit))
    return rows


def run(smoke: bool) -> list[Measurement]:
    """Record five servers and five clients for about 100,000 events, and measure the page."""
    if not (os.environ.get("SPLITBRAIN_CHROMIUM") or shutil.which("chromium")):
        return [Measurement("viewer", 0, "", note="skipped: chromium is not installed")]
    from docs.screens import browser

    longer = {"duration": "66s", "traffic.until": "64s"}
    result = sb.run("ping-ack") if smoke else sb.run("raft-split-brain", **longer)
    with TemporaryDirectory() as folder, browser() as chromium:
        file = Path(folder) / "run.html"
        write_page(result, file)
        return _measure(chromium, file, 2 if smoke else 50)
