"""Fixtures for testing pages in headless Chromium with Playwright.

Set ``SPLITBRAIN_CHROMIUM`` to use another executable. Without a browser these tests are skipped, or
fail if ``SPLITBRAIN_BROWSER=required`` is set.
"""

from __future__ import annotations

import os
import shutil
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from splitbrain.scenarios.loader import load
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.views.viewer.page import write_page
from splitbrain.views.viewer.page_data import PageData
from splitbrain.views.viewer.run_loading import AnyRun

FLAGS = (
    *("--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync"),
    *("--disable-background-networking", "--disable-component-update"),
)
Open = Callable[..., Any]
"""``open_page(run, fragment="", **page_options)`` opens the viewer for a run.

``data`` holds extra arguments for `write_page`. ``script`` is the path of an init script. The page
opens in the diagram, unless ``data`` has ``picture=True``.
"""
IN_THE_DIAGRAM = "#filter="
"""A link to a view that changes nothing, so a served page opens in the diagram."""


@pytest.fixture(scope="module")
def browser() -> Iterator[Any]:
    """Launch one browser per test module."""
    executable = (
        os.environ.get("SPLITBRAIN_CHROMIUM")
        or shutil.which("chromium-headless-shell")  # opens a page in a third of the time
        or shutil.which("chromium")
    )
    missing = "there is no chromium on the path; install it, or set SPLITBRAIN_CHROMIUM"
    if executable is None and os.environ.get("SPLITBRAIN_BROWSER") == "required":
        pytest.fail(missing)
    if executable is None:
        pytest.skip(missing)
    driver = pytest.importorskip("playwright.sync_api")
    with driver.sync_playwright() as playwright:
        started = playwright.chromium.launch(executable_path=executable, args=list(FLAGS))
        yield started
        started.close()


@pytest.fixture(scope="module")
def open_page(browser: Any, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Open]:
    """Yield a function that opens a run, or a scenario given by name, in a new page.

    Any JavaScript error or network request fails the module at teardown.
    """
    folder = tmp_path_factory.mktemp("pages")
    troubles: list[str] = []

    def show(run: AnyRun | PageData, fragment: str = "", **options: Any) -> Any:
        file = folder / f"{len(list(folder.iterdir()))}.html"
        data = {"picture": False, **options.pop("data", {})}
        write_page(run_first_seed(run) if isinstance(run, str) else run, file, **data)
        script = options.pop("script", None)
        page = browser.new_page(**{"viewport": {"width": 1400, "height": 900}, **options})
        if script is not None:
            page.add_init_script(path=script)
        page.on("pageerror", lambda error: troubles.append(f"raised: {error}"))
        page.on("request", lambda request: _note(request.url, file, troubles))
        page.goto(file.as_uri() + fragment)
        page.wait_for_selector("html[data-ready]")
        return page

    yield show
    assert not troubles


def _note(url: str, file: Path, troubles: list[str]) -> None:
    if not url.startswith((file.as_uri(), "blob:", "data:")):
        troubles.append(f"asked for {url}")


def until(page: Any, holds: str, limit_s: float = 60) -> None:
    """Poll until a JavaScript expression is true.

    Playwright's own wait uses ``eval``, which the page's Content-Security-Policy forbids.
    """
    late = time.monotonic() + limit_s
    while not page.evaluate(holds):
        assert time.monotonic() < late, f"it never came true: {holds}"
        page.wait_for_timeout(20)


def drawn(page: Any) -> None:
    """Wait for pending drawing: one animation frame for the layout, and one for resized panels."""
    page.evaluate("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))")


def resize(page: Any, width: int, height: int) -> None:
    """Resize the window, and wait for the page's handlers, which run only in the next frame."""
    page.set_viewport_size({"width": width, "height": height})
    until(page, f"innerWidth === {width} && innerHeight === {height}")
    drawn(page)


def accessibility_violations(page: Any, context: str | None = None) -> list[tuple[str, list[str]]]:
    """Return the serious accessibility violations that axe-core finds, with example elements."""
    from axe_playwright_python.sync_playwright import Axe

    return [
        (one["id"], [node["html"][:160] for node in one["nodes"]][:3])
        for one in Axe().run(page, context=context).response["violations"]
        if one["impact"] in ("serious", "critical")
    ]


def run_first_seed(name: str) -> RunResult:
    """Run a scenario with its first seed."""
    scenario = load(name)
    return run_scenario(scenario, scenario.seeds[0])
