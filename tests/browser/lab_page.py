"""Fixtures that build the browser lab as one file, and open it."""

from __future__ import annotations

import os
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from splitbrain.classroom.site.build import items, site
from splitbrain.classroom.site.pyodide_runtime import MissingRuntime, load_runtime
from splitbrain.cli.classroom.site import example_item
from tests.browser.conftest import until as _until

until = partial(_until, limit_s=120)


@pytest.fixture(scope="module")
def file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Build the lab as a single HTML file."""
    try:
        python = load_runtime()
    except MissingRuntime as error:
        if os.environ.get("SPLITBRAIN_BROWSER") == "required":
            pytest.fail(str(error))
        pytest.skip(str(error))
    assert python.editor, "the editor is not cached; run splitbrain site lab.html --fetch"
    small = {"group": "Scenarios", "name": "small", "title": "Small", "scenario": SMALL}
    made = site(python, [*items(), small, example_item()], one_file=True)
    assert made.compiled
    path = tmp_path_factory.mktemp("site") / "lab.html"
    path.write_bytes(made["index.html"])
    return path


@pytest.fixture(scope="module")
def page(browser: Any, file: Path) -> Iterator[Any]:
    """Open the lab and wait for Python. JavaScript errors and requests fail at teardown."""
    context = browser.new_context(viewport={"width": 1366, "height": 768}, reduced_motion="reduce")
    context.set_offline(True)
    troubles: list[str] = []
    opened = context.new_page()
    opened.on("pageerror", lambda error: troubles.append(f"raised: {error}"))
    opened.on("dialog", lambda dialog: dialog.accept())
    opened.on("request", lambda asked: note(asked.url))

    def note(url: str) -> None:
        if not url.startswith((file.as_uri(), "blob:", "data:", "about:")):
            troubles.append(f"asked for {url}")

    opened.goto(file.as_uri())
    until(opened, "lab.engine !== 'starting'")
    assert opened.evaluate("[lab.engine, lab.why ?? '']") == ["ready", ""]
    yield opened
    assert not troubles


SMALL = """\
name: small
title: Three servers, nothing goes wrong by itself
protocol: raft
nodes: 3
link: {latency: 1ms..5ms}
traffic: {clients: 1, think: 50ms, from: 500ms}
checks: [linearizable]
duration: 3s
"""
