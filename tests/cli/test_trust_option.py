"""Every command that loads a scenario accepts ``--trust``, and its workers inherit it."""

from __future__ import annotations

import os
import shutil
from contextlib import closing
from pathlib import Path

import click
import pytest

from splitbrain.cli import main
from splitbrain.sim.campaign.dask_pool import DaskPool
from splitbrain.sim.programs.maelstrom import node
from splitbrain.sim.programs.program_files import (
    TRUST_VARIABLE,
    are_all_commands_trusted,
    trust_all_commands_scope,
)

pytestmark = pytest.mark.moderate


SCENARIO = """
name: echo
title: A program that nobody has trusted
protocol: maelstrom
parameters: {bin: echo.py}
nodes: [n0]
traffic: {maelstrom: echo, clients: 1, rate: 5/s, from: 1s, until: 2s}
checks: [maelstrom]
duration: 3s
"""
WITHOUT_TRUST = {
    # These read stored data, or nothing.
    *("list", "mistakes", "check", "explain", "trace", "ask", "query", "diff", "convert", "tune"),
    *("plugins", "schema", "completion"),
    *("reproduce", "cluster"),  # they run only bundled protocols and commands
    *("new", "maelstrom"),  # they trust the command that the user gives them
    "site",  # a browser cannot start programs
}


@pytest.fixture(autouse=True)
def untrusted(folder, monkeypatch):
    shutil.copytree(Path(__file__).parents[2] / "examples/maelstrom", folder, dirs_exist_ok=True)
    (folder / "echo.py").chmod(0o644)  # run with this Python
    (folder / "echo.yaml").write_text(SCENARIO)
    monkeypatch.setenv("XDG_CACHE_HOME", str(folder / "cache"))
    monkeypatch.delenv(TRUST_VARIABLE, raising=False)


def test_only_commands_that_load_no_scenario_lack_the_option():
    ctx = click.Context(main)
    lacking = {
        name
        for name in main.list_commands(ctx)
        if not any("--trust" in one.opts for one in main.get_command(ctx, name).params)
    }
    assert lacking == WITHOUT_TRUST


@pytest.mark.parametrize(
    "command",
    [
        *("run", "fuzz", "sweep", "crash-map", "explore", "compare", "calibrate", "serve"),
        *("validate", "show", "view", "plot", "shrink", "decided"),
    ],
)
def test_trust_is_in_force_when_the_scenario_is_loaded(splitbrain, monkeypatch, command):
    is_trusted, answers = node.is_command_trusted, []
    # The scenario is rejected in any case, so that nothing runs.
    monkeypatch.setattr(node, "is_command_trusted", lambda words: answers.append(is_trusted(words)))
    more = ("--vary", "link.loss=0%,1%") if command == "sweep" else ()
    for option, expected in ((("--trust",), True), ((), False)):
        answers.clear()
        result = splitbrain(command, "echo.yaml", *more, *option)
        assert set(answers) == {expected}, result.output


@pytest.mark.slow
def test_campaign_workers_inherit_trust(splitbrain):
    # With only one worker, the fixture would run the seed in this process.
    result = splitbrain("fuzz", "echo.yaml", "--num-seeds=1", "--workers=2", "--trust")
    assert result.exit_code == 0, result.output


@pytest.mark.slow
def test_dask_worker_that_started_earlier_has_trust_only_for_the_trusting_client():
    pytest.importorskip("distributed")

    def job(seed):
        return are_all_commands_trusted()

    with closing(DaskPool(workers=1)) as pool:
        with trust_all_commands_scope():
            assert pool.submit(job, [1]).result()[0] == [True]
        assert pool.submit(job, [1]).result()[0] == [False]


def test_overlapping_scopes_keep_trust_until_the_last_one_closes():
    first, second = trust_all_commands_scope(), trust_all_commands_scope()
    first.__enter__()
    second.__enter__()
    first.__exit__(None, None, None)
    assert are_all_commands_trusted()
    second.__exit__(None, None, None)
    assert TRUST_VARIABLE not in os.environ
