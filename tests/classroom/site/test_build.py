"""Tests for the browser lab's menu items and generated HTML."""

from __future__ import annotations

from pathlib import Path

import pytest

from splitbrain.classroom.lessons.catalogue import NAMES
from splitbrain.classroom.site.build import items, page, starter_item
from splitbrain.cli.new import skeleton
from splitbrain.scenarios.loader import from_bytes, library
from splitbrain.scenarios.runner import run_scenario
from splitbrain.sim.validation import FieldError

pytestmark = pytest.mark.moderate


@pytest.mark.slow
def test_default_menu_has_all_scenarios_and_lessons() -> None:
    names = [one["name"] for one in items()]
    assert names == [*(f"lesson/{name}" for name in NAMES), *library()]
    assert [one["name"] for one in items(["flp"], ["flp"])] == ["lesson/flp", "flp"]


def test_custom_scenario_includes_its_protocol_source(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    files = skeleton("brought")
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    monkeypatch.syspath_prepend(tmp_path)
    (one,) = items([str(tmp_path / "brought.yaml")])
    assert (one["scenario"], one["protocol"]) == (files["brought.yaml"], files["brought.py"])
    (tmp_path / "rules.py").write_text("def holds(state):\n    return True\n")
    more = files["brought.yaml"].replace("checks:\n", "checks:\n  - always: {that: rules:holds}\n")
    (tmp_path / "brought.yaml").write_text(more)
    with pytest.raises(FieldError, match=r"brought\.py, rules\.py"):
        list(items([str(tmp_path / "brought.yaml")]))


def test_scenario_text_cannot_close_the_script_tag() -> None:
    item = {"group": "x", "name": "x", "title": "x", "scenario": "</script><b>"}
    assert "</script><b>" not in page([item], [], "")


def test_starter_scenario_for_a_custom_protocol_runs(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    source = skeleton("begun")["begun.py"]
    (tmp_path / "begun.py").write_text(source)
    needy = source.replace("interval_us: int = sb.SECOND", "interval_us: int")
    (tmp_path / "needy.py").write_text(needy)
    monkeypatch.syspath_prepend(tmp_path)
    item = starter_item("begun:Begun")
    assert item["protocol"] == source
    assert "{at: 1s, node: n1, invoke: Propose, with: {number: …}}" in item["scenario"]
    run = run_scenario(from_bytes(item["scenario"].encode()), 1)
    assert run.usage and not run.unused
    with pytest.raises(FieldError, match=r"parameters\.interval: .*--scenario FILE"):
        starter_item("needy:Begun")
