"""The terminal names a page of the manual by its path, and data keeps the short form."""

import json
import traceback
from pathlib import Path

import pytest

from splitbrain._runtime.manual import with_manual_paths
from splitbrain.classroom.site.bundling import _walk_files
from splitbrain.cli.common import note, print_result
from splitbrain.scenarios.reading.errors import Problem, ScenarioError
from splitbrain.sim.validation import FieldError
from splitbrain.testing.tracebacks import prepare_for_report

pytestmark = pytest.mark.moderate


PAGE = Path(__file__).parents[2] / "docs" / "contracts.md"


@pytest.mark.parametrize("message", ["a field ({})", "not evaluated (see {})", "see\n  {}"])
def test_a_reference_becomes_the_path_of_its_page(message):
    assert with_manual_paths(message.format("docs/contracts.md")) == message.format(PAGE)


@pytest.mark.parametrize(
    "text",
    [
        "given 'docs/contracts.md'",
        "cannot use docs/contracts.md",
        "see mine/docs/contracts.md",
        "a [link](docs/contracts.md)",
        "see docs/no-such-page.md",
    ],
)
def test_a_path_of_the_users_is_left_alone(text):
    assert with_manual_paths(text) == text


def test_the_browser_lab_leaves_the_pages_out(tmp_path):
    (tmp_path / "docs").mkdir()
    (tmp_path / "docs" / "index.md").write_text("# Manual")
    (tmp_path / "__init__.py").write_text("")
    assert [name for name, _ in _walk_files(tmp_path, "splitbrain")] == ["splitbrain/__init__.py"]


def test_reports_and_notes_have_the_path_but_json_does_not(capsys):
    message = "see docs/contracts.md"
    print_result(False, {"why": message}, [message])
    note(message)
    assert capsys.readouterr() == (f"see {PAGE}\n", f"see {PAGE}\n")
    print_result(True, {"why": message}, [message])
    assert json.loads(capsys.readouterr().out) == {"why": message}


def test_a_traceback_has_the_path_but_the_message_does_not():
    invalid = FieldError("x", "a field (docs/contracts.md)")
    for error in (invalid, ScenarioError([Problem.of(invalid, "my.yaml")])):
        assert str(error).endswith("a field (docs/contracts.md)")
        assert traceback.format_exception(error)[-1] == f"Manual: {PAGE}\n"


def test_pytest_shows_the_path_for_any_error_that_splitbrain_raises():
    with pytest.raises(TypeError) as raised:
        exec("raise TypeError('see docs/contracts.md')", {"__name__": "splitbrain.protocols"})
    prepare_for_report(raised.value)
    assert raised.value.__notes__ == [f"Manual: {PAGE}"]
