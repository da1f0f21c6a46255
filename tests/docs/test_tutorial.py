"""The steps that the tutorial quotes are in the report. test_guides.py runs its commands."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.docs.manual import blocks, commands, python, save_files

pytestmark = pytest.mark.slow


def test_report_has_the_quoted_steps_in_their_order(tmp_path: Path) -> None:
    save_files("tutorial", tmp_path)
    line, _ = commands("tutorial")[0]
    result = python(tmp_path, "-m", "splitbrain", *line.partition("#")[0].split())
    report = " ".join(result.stdout.split())

    # The page says that the nodes and values may differ.
    (quoted,) = [text for text in blocks("tutorial", "text") if "receives" in text]
    parts = [re.escape(part.strip()) for part in re.split("[…\n]", quoted.strip())]
    assert re.search(re.sub(r"\d+", r"\\d+", ".*".join(parts)), report), result.stdout
