"""The report says when clients do not use the scenario's link."""

import json

import pytest
from click.testing import CliRunner

from splitbrain.cli import main

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(("extra", "bypassed"), [({}, False), ({"duplicate": "1%"}, True)])
def test_note_appears_exactly_when_clients_bypass_the_link(tmp_path, extra, bypassed):
    scenario = {
        "name": "links",
        "title": "Links",
        "protocol": "single-copy",
        "nodes": 1,
        "link": {"latency": "50ms", **extra},
        "traffic": {"operations": 2},
        "metrics": ["operations"],
        "duration": "1s",
    }
    file, out = tmp_path / "links.json", tmp_path / "run"
    file.write_text(json.dumps(scenario))
    printed = CliRunner().invoke(main, ["run", str(file), "--no-trace", "-o", str(out)]).output
    metrics = json.loads((out / "result.json").read_bytes())["metrics"]
    assert metrics["operations"]["latency_us"]["max"] == (2_000 if bypassed else 100_000)
    assert ("clients have lossless 1ms links" in printed) == bypassed
    options = ["--num-seeds", "1", "--workers", "1", "-o", str(tmp_path / "campaign")]
    printed = CliRunner().invoke(main, ["campaign", str(file), *options]).output
    assert ("clients have lossless 1ms links" in printed) == bypassed
