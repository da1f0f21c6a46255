"""Celery and RQ with real Redis give the results that examples/servers/README.md states."""

import subprocess
import sys

import pytest

import splitbrain as sb
from tests.servers.conftest import EXAMPLES

pytestmark = [pytest.mark.slow, pytest.mark.long]
QUEUES = pytest.mark.parametrize("queue", ["celery", "rq"])


@QUEUES
def test_default_settings_lose_a_job_and_the_run_repeats(queue):
    pytest.importorskip(queue)
    scenario = EXAMPLES / queue / "lost-job.yaml"
    runs = (sb.run(scenario, seed) for seed in range(1, 6))
    run = next(run for run in runs if run.verdict.verdict == "violated")
    assert "lost jobs" in run.verdict.why
    assert sb.run(scenario, run.seed).digest == run.digest


def test_job_that_rq_has_not_given_up_yet_is_unknown():
    pytest.importorskip("rq")
    runs = (sb.run(EXAMPLES / "rq/lost-job.yaml", seed, duration="15s") for seed in range(1, 6))
    run = next(run for run in runs if not run.passed)
    assert run.verdict.verdict == "unknown" and "the broker still holds" in run.verdict.why


@QUEUES
def test_starter_passes_with_the_reliable_settings(queue):
    pytest.importorskip(queue)
    for command in (f"splitbrain new queue {queue}", "pytest -q -k reliable"):
        done = subprocess.run([sys.executable, "-m", *command.split()], capture_output=True)
        assert done.returncode == 0, done.stdout + done.stderr
