"""``splitbrain new server``, followed by the commands that it prints."""

import os
import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow


@pytest.fixture
def python(tmp_path_factory):
    """Provide a function that runs a module for a user who has trusted nothing."""
    env = {**os.environ, "XDG_CACHE_HOME": str(tmp_path_factory.mktemp("cache"))}
    del env["SPLITBRAIN_TRUST"]

    def run(command):
        arguments = [sys.executable, "-m", *command.split()]
        done = subprocess.run(arguments, env=env, capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout + done.stderr

    return run


@pytest.mark.long
def test_etcd_starter_fuzzes_and_catches_stale_reads(python):
    assert "cannot run yet" not in python("splitbrain new server etcd")
    assert "1 ok" in python("splitbrain fuzz etcd.yaml -v --num-seeds 1 --workers 1")
    assert "1 passed" in python("pytest -q -W error::UserWarning -k stale")


@pytest.mark.long
def test_redis_starter_fuzzes_twenty_seeds_and_its_tests_pass(python):
    python("splitbrain new server redis --dir sub")
    assert "20 ok" in python("splitbrain fuzz sub/redis.yaml -v --workers 1 --set duration=2s")
    assert "4 passed" in python("pytest -q -W error::UserWarning sub")


@pytest.mark.long
def test_etcd_starter_passes_as_written(python):
    python("splitbrain new server etcd")
    assert "20 seeds" in python("splitbrain fuzz etcd.yaml")
    assert "2 passed" in python("pytest -q -W error::UserWarning")
