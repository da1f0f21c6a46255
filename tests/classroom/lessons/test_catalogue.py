"""The manual lists every lesson, and the examples of a custom lesson and guide work."""

from __future__ import annotations

import re
import shutil
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from splitbrain.classroom.lessons.catalogue import lessons
from splitbrain.cli import main
from tests.interpreters import ROOT

pytestmark = pytest.mark.moderate


PAGE = (ROOT / "docs" / "classroom.md").read_text(encoding="utf-8")
EXAMPLES = ROOT / "examples" / "lessons"
README = (EXAMPLES / "README.md").read_text(encoding="utf-8")


def test_the_table_names_each_lesson() -> None:
    rows = re.findall(r"^\| `(\w[\w-]+)` \| ([^|]*) \|$", PAGE, re.MULTILINE)
    assert rows == [(one.name, one.title) for one in lessons()]


@pytest.mark.slow
def test_custom_lesson_example_works(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (command,) = re.findall(r"^\$ splitbrain (lesson \w+:LESSON .*)$", README, re.MULTILINE)
    shutil.copy(EXAMPLES / "opinions.py", tmp_path)
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    done = CliRunner().invoke(main, command.split())
    assert done.exit_code == 0, done.output
    assert done.stdout.split() == ["runs/opinions.html"]
    assert "ok: 2 of four others suspect n1" in done.stderr


@pytest.mark.slow
def test_guide_example_adds_its_chapters_to_the_page() -> None:
    (source,) = re.findall(r"```python\n(.*?)```", README, re.DOTALL)
    names: dict[str, Any] = {}
    exec(source, names)
    assert names["html"] != names["page"](names["run"])
