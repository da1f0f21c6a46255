"""Each file in bad/ must produce the validation errors listed in its first line."""

from __future__ import annotations

from pathlib import Path

import pytest

from splitbrain.scenarios.loader import ScenarioError, load
from splitbrain.scenarios.reading.errors import Problem
from splitbrain.sim.validation import format_value_for_error

BAD = Path(__file__).parents[1] / "bad"


FILES = sorted(BAD.glob("*.yaml"))


def brief(problem: Problem) -> str:
    """Format a problem without its long list of allowed values."""
    field = f"{problem.field}: " if problem.field else ""
    hint = f"; {problem.hint}" if problem.hint else ""
    given = format_value_for_error(problem.given)
    return f"{problem.line}:{problem.column} {field}given {given}{hint}"


def problems_of(path: Path) -> list[Problem]:
    with pytest.raises(ScenarioError) as caught:
        load(path)
    return caught.value.problems


def test_the_corpus_is_large() -> None:
    assert len(FILES) >= 45


@pytest.mark.moderate
@pytest.mark.parametrize("path", FILES, ids=[path.stem for path in FILES])
def test_every_error_has_the_expected_position_and_hint(path: Path) -> None:
    first = path.read_text(encoding="utf-8").splitlines()[0]
    assert first.startswith("# ")
    assert [brief(problem) for problem in problems_of(path)] == first[2:].split(" || ")


@pytest.mark.moderate
@pytest.mark.parametrize("path", FILES, ids=[path.stem for path in FILES])
def test_every_error_lists_the_allowed_values(path: Path) -> None:
    for problem in problems_of(path):
        assert problem.allowed
        assert problem.file == str(path)
        line = str(problem)
        assert "\n" not in line
        assert line.startswith(f"{path}:{problem.line}:{problem.column}: {problem.field}")
        assert f"allowed: {problem.allowed}" in line
