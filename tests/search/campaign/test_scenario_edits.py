"""Only an edit of a server's configuration counts as a fix."""

from __future__ import annotations

import json

import pytest

from splitbrain.scenarios.loader import load_scenario
from splitbrain.search.campaign.scenario_edits import ScenarioEdits, scenario_edits

pytestmark = pytest.mark.moderate


SCENARIO = """\
name: pair
title: A server and its client are both commands
protocol: {server: command, client: command}
nodes: {server: 1, client: 1}
parameters:
  server: {command: python node.py, ready: listening}
  client: {command: python node.py}
duration: 1s
"""


@pytest.mark.parametrize(
    ("path", "value", "is_configuration"),
    [
        ("parameters.server.command", "python node.py --sync", True),
        ("parameters.server.env.SYNC", "always", True),
        ("node_parameters.n1.command", "python node.py --sync", True),
        ("parameters.server.ready", "started", False),
        ("parameters.server.restart", "always", False),
        ("parameters.client.command", "python node.py --idle", False),
        ("node_parameters.n2.command", "python node.py --idle", False),
        ("parameters.env.IDLE", "yes please", False),
        ("duration", "2s", False),
    ],
)
def test_edit_is_classified(tmp_path, monkeypatch, path, value, is_configuration):
    monkeypatch.setenv("SPLITBRAIN_TRUST", "1")
    (tmp_path / "node.py").touch()
    (file := tmp_path / "pair.yaml").write_text(SCENARIO)
    stored = json.loads(json.dumps(dict(load_scenario(str(file)).raw)))
    edits = scenario_edits(stored, load_scenario(str(file), [f"{path}={value}"]))
    assert edits == (ScenarioEdits((path,)) if is_configuration else ScenarioEdits(test=(path,)))
