"""How reports and the pytest plugin present a failure of an asyncio program."""

import socket

import pytest
from click.testing import CliRunner

import splitbrain as sb
from splitbrain._runtime.error_attribution import RunError
from splitbrain.cli import main
from splitbrain.testing.fixtures import ScenarioRunner
from tests.report.failing_program import failing_run

pytestmark = pytest.mark.slow


async def unconnected():
    socket.socket().getpeername()


def test_explanation_names_recorded_operations_and_drops_colours():
    story = str(sb.explain(failing_run()))
    assert "n1  get(x) → invented" in story
    assert 'logs "INFO <b>up</b>"' in story


def test_exception_under_pytest_is_stored_and_replays(request, tmp_path):
    scenario = {"protocol": unconnected, "nodes": 1, "duration": "1s"}
    with pytest.raises(RunError, match="not connected") as raised:
        ScenarioRunner(request.node, tmp_path).run(scenario, 1, True, {})
    assert "run_until" not in [entry.name for entry in raised.traceback]
    (folder,) = tmp_path.iterdir()
    output = CliRunner().invoke(main, ["replay", str(folder), "--trust"]).output
    assert output.startswith("IDENTICAL") and f"OSError: {raised.value.__cause__}" in output
