"""A bundled file is parsed once, and the values that it draws are tried here instead of on load."""

from __future__ import annotations

import pytest

from splitbrain.scenarios.loader import ScenarioError, from_value, load, read_raw, scenario_of
from splitbrain.scenarios.reading.bundled_files import FILES
from splitbrain.scenarios.reading.drawn_configurations import _ConfigurationSpace


def test_change_to_a_bundled_scenarios_data_does_not_reach_the_next_reader():
    read_raw("demo-gossip", inline=False)["parameters"]["mode"] = "pull"
    assert read_raw("demo-gossip", inline=False)["parameters"]["mode"] == "push-pull"


@pytest.mark.slow
def test_every_value_that_a_bundled_file_draws_is_valid():
    drawing = [name for name in sorted(FILES) if read_raw(name, inline=False).get("draw")]
    assert "fuzz-raft" in drawing
    for name in drawing:
        assert from_value(read_raw(name), FILES[name]).name == name


@pytest.mark.moderate
def test_users_copy_of_a_search_has_its_drawn_values_tried_on_load(tmp_path):
    copy = tmp_path / "fuzz-rumor.yaml"
    text = FILES["fuzz-rumor"].read_text(encoding="utf-8")
    copy.write_text(text.replace("[aligned, random]", "[aligned, sideways]"), encoding="utf-8")
    with pytest.raises(ScenarioError, match="sideways") as caught:
        load(copy)
    assert "checks" not in str(caught.value)  # which are right, although one has a name


@pytest.mark.moderate
def test_search_has_its_drawn_values_tried_on_load_only_with_other_settings(monkeypatch):
    tried = []
    monkeypatch.setattr(_ConfigurationSpace, "value_errors", lambda space: tried.append(1) or ())
    scenario_of("fuzz-raft", {"mistake": "votes-twice"})
    assert not tried
    scenario_of("fuzz-raft", {"mistake": "votes-twice", "duration": "3s"})
    assert tried
