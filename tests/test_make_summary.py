"""``make test`` ends with the result of both of its pytest runs."""

import shutil
import subprocess

import pytest

from tests.interpreters import ROOT

pytestmark = [pytest.mark.moderate, pytest.mark.skipif(not shutil.which("make"), reason="no make")]


@pytest.mark.parametrize(
    ("failing", "summary"),
    [
        ("none", "both pytest runs passed"),
        ("quick", "FAILED in the first"),
        ("quick-external", "FAILED in the second"),
    ],
)
def test_last_line_covers_both_runs(failing, summary, tmp_path):
    stand_in = tmp_path / "pytest.sh"
    stand_in.write_text(f'test "$4" != {failing}\n')  # the fourth word is the value of --record
    command = [
        "make",
        "--silent",
        "--no-print-directory",
        "--assume-old=.venv/.ready",
        "test",
        f"TESTS=sh {stand_in}",
    ]
    done = subprocess.run([*command, "AREA="], cwd=ROOT, capture_output=True, text=True)
    assert summary in done.stdout.splitlines()[-1]
    assert (done.returncode == 0) == (failing == "none")
