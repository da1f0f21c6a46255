"""Root-cause analysis in pytest reports and notebooks."""

from __future__ import annotations

from pathlib import Path

import pytest

from splitbrain._api import decided, run
from tests.search.root_cause.failing_runs import TOSSED, failure
from tests.testing.pytest_process import run_pytest

pytestmark = pytest.mark.slow


TEST = f"""
def test_lucky(simulate):
    simulate({TOSSED!r}, seed=SEED)
"""


@pytest.mark.long
def test_pytest_reports_the_root_cause_on_request(tmp_path: Path) -> None:
    seed = failure(TOSSED).seed
    (tmp_path / "test_user.py").write_text(TEST.replace("SEED", str(seed)))
    done = run_pytest(tmp_path, "--splitbrain-decided")
    assert "DECIDED at 1.000s" in done.stdout
    assert "DECIDED" not in run_pytest(tmp_path).stdout


def test_a_notebook_displays_the_root_cause() -> None:
    found = decided(run(TOSSED, seed=failure(TOSSED).seed))
    assert "n1&#x27;s timer Toss() fires" in found._repr_html_()
    assert "n1's timer Toss() fires" in repr(found)
    with pytest.raises(ValueError, match="violates no check"):
        decided(run(TOSSED, seed=1))
