"""Runs that are heading for a very large trace, or for the limit on memory."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.moderate


HUNGRY = """
import splitbrain as sb

KEPT = []

@sb.message
class Tick:
    pass

@sb.process
class Hungry:
    def on_start(self, ctx):
        ctx.set_timer(Tick(), after=1)

    @sb.on_timer(Tick)
    def tick(self, ctx, timer):
        KEPT.append([[] for _ in range(20)])
        ctx.set_timer(timer, after=1)
"""


@pytest.mark.parametrize(
    ("large_events", "options", "notices"),
    [(300, [], 1), (300, ["--no-trace"], 0), (3000, [], 0)],
)
def test_a_large_trace_is_announced_once(
    splitbrain, monkeypatch, tmp_path, large_events, options, notices
):
    monkeypatch.setattr("splitbrain.cli.large_trace.LARGE_EVENTS", large_events)
    monkeypatch.setattr("splitbrain.cli.run_plots._installed", lambda: False)
    result = splitbrain("run", "demo-heartbeat", "--out", tmp_path / "run", *options)
    assert result.exit_code == 0
    assert result.stderr.count("--no-trace is faster") == notices


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_a_run_ends_with_a_message_before_it_reaches_the_memory_limit(tmp_path):
    (tmp_path / "hungry.py").write_text(HUNGRY)
    (tmp_path / "hungry.yaml").write_text("{protocol: 'hungry:Hungry', nodes: 1, duration: 1h}")
    script = 'ulimit -v 409600; exec "$0" -m splitbrain run hungry.yaml'
    done = subprocess.run(
        ["sh", "-c", script, sys.executable], cwd=tmp_path, capture_output=True, text=True
    )
    assert done.returncode == 2, done.stderr
    assert "of the 400 MiB that `ulimit -v` allows" in done.stderr
