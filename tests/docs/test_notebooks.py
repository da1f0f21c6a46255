"""The manual's notebooks are small, and their stored outputs are current."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import pytest

from tests.tiers import long_except

pytestmark = pytest.mark.moderate


ROOT = Path(__file__).resolve().parents[2]
NOTEBOOKS = sorted((ROOT / "docs" / "notebooks").glob("*.ipynb"))
BYTES_MAX = 1_000_000
ENDS_IN_A_PLOT = re.compile(r"\.(plot|figure)\(.*\)$")


def outputs(notebook: Any) -> list[list[dict[str, Any]]]:
    return [cell["outputs"] for cell in notebook["cells"] if cell["cell_type"] == "code"]


def output_text(output: dict[str, Any]) -> str:
    """Return a cell output's text, without images, viewers and code-dependent digests."""
    data = output.get("data", {})
    text = "".join(data.get("text/html", data.get("text/plain", output.get("text", ""))))
    text = re.sub(r"<iframe.*?</iframe>", "", text, flags=re.DOTALL)
    return re.sub(r"<PlotResult [^>]+>|digest \w+", "", text)


def test_all_notebooks_exist() -> None:
    names = ["detector-trade-off", "measure-and-compare", "split-brain"]
    assert [path.stem for path in NOTEBOOKS] == names


@pytest.mark.parametrize("path", NOTEBOOKS, ids=lambda path: path.stem)
def test_stored_notebook_is_small_and_has_outputs(path: Path) -> None:
    text = path.read_text(encoding="utf-8")
    assert len(text) < BYTES_MAX
    assert str(ROOT) not in text and "site-packages" not in text
    found = outputs(json.loads(text))
    assert sum(map(bool, found)) >= 4
    assert not any(one["output_type"] in ("error", "stream") for cell in found for one in cell)


@pytest.mark.slow
@pytest.mark.parametrize("path", long_except(NOTEBOOKS[1:], NOTEBOOKS), ids=lambda path: path.stem)
def test_reexecution_reproduces_the_stored_outputs(path: Path) -> None:
    pytest.importorskip("nbclient", reason="notebooks need the extra docs")
    if "import pandas" in path.read_text(encoding="utf-8"):
        pytest.importorskip("pandas", reason="this notebook needs the extra docs")
    from docs.execute import execute_notebook

    stored = outputs(json.loads(path.read_text(encoding="utf-8")))
    notebook = execute_notebook(path)
    fresh = outputs(notebook)
    for cell in notebook["cells"]:
        if cell["cell_type"] == "code" and ENDS_IN_A_PLOT.search(cell["source"]):
            assert "image/png" in cell["outputs"][-1]["data"], cell["source"]
    assert [[*map(output_text, cell)] for cell in fresh] == [
        [*map(output_text, cell)] for cell in stored
    ]
