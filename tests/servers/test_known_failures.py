"""Each documented failure of a server is found and replayed, and its safe setting passes."""

import os
import subprocess
import sys
from importlib.util import find_spec
from typing import NamedTuple

import pytest

import splitbrain as sb
from splitbrain.scenarios.checks.inputs.checker_inputs import stable_from
from tests.servers.conftest import EXAMPLES, FOLDER


class Failure(NamedTuple):
    """A scenario, the executable and the package that it needs, and its safe setting."""

    scenario: str
    executable: str
    package: str
    key: str
    safe_value: str


FORCE_SYNC = Failure(
    "zookeeper/force-sync",
    "zookeeper",
    "kazoo",
    "parameters__server__env__JAVA_TOOL_OPTIONS",
    "-Dzookeeper.forceSync=yes",
)
_SETTINGS = "parameters__primary__files__settings"
FAILURES = [
    FORCE_SYNC,
    Failure("zookeeper/stale-reads", "zookeeper", "kazoo", "parameters__client__env__SYNC", "1"),
    Failure(
        "redis_cluster/lost-writes", "redis-cli", "redis", "parameters__client__env__WAIT", "1"
    ),
    Failure("postgresql/async-commit", "postgres", "pg8000", _SETTINGS, "synchronous_commit=on"),
    Failure(
        "postgresql/failover", "postgres", "pg8000", _SETTINGS, "synchronous_standby_names='*'"
    ),
    Failure("nats/power-loss", "nats-server", "nats", "parameters__server__crash", "kill"),
]
each_failure = pytest.mark.parametrize("failure", FAILURES, ids=lambda one: one.scenario)

pytestmark = pytest.mark.slow


def scenario_of(failure):
    if not ((FOLDER / failure.executable).exists() and find_spec(failure.package)):
        is_required = os.environ.get("SPLITBRAIN_SERVERS") == "required"
        reason = f"needs {failure.executable} and {failure.package}; run `make servers`"
        (pytest.fail if is_required else pytest.skip)(reason)
    return EXAMPLES / f"{failure.scenario}.yaml"


def run_safely(failure, seed, *, trace=False):
    run = sb.run(scenario_of(failure), seed, trace=trace, **{failure.key: failure.safe_value})
    assert run.passed, run.verdict
    late = (one.outcome for one in run.history if one.invoked_us > stable_from(run))
    assert any(outcome and outcome.kind == "ok" for outcome in late)
    return run


def splitbrain(*words):
    command = [sys.executable, "-m", "splitbrain", *map(str, words)]
    return subprocess.run(command, capture_output=True, text=True, timeout=900)


@pytest.mark.long
def test_jvm_survives_a_power_loss_and_repeats_exactly():
    assert len({run_safely(FORCE_SYNC, 1, trace=True).digest for _ in range(2)}) == 1


@pytest.mark.long
@each_failure
def test_failure_is_found_explained_and_replayed(failure):
    for seed in range(1, 11):
        found = splitbrain("run", scenario_of(failure), "--seed", seed, "--out", f"seed{seed}")
        if found.returncode == 1:
            break
    assert found.returncode == 1, found.stdout + found.stderr
    explanation = sb.explain(f"seed{seed}")
    assert explanation.operations and explanation.steps, explanation
    assert "IDENTICAL" in splitbrain("replay", f"seed{seed}").stdout


@pytest.mark.long
@each_failure
def test_safe_setting_passes_five_seeds(failure):
    for seed in range(1, 6):
        run_safely(failure, seed)
