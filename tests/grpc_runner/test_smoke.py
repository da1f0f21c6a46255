"""Run each command that needs gRPC once. These tests stay in ``make test`` whatever they cost."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.cli.conftest import TINY, Splitbrain, folder, splitbrain
from tests.cli.smoke_commands import CLUSTER, MEASURING, check

__all__ = ["folder", "splitbrain"]  # fixtures
pytestmark = pytest.mark.smoke


def test_cluster_commands_work_on_real_nodes(splitbrain: Splitbrain) -> None:
    try:
        for line, expected in CLUSTER.items():
            check(splitbrain, line, expected)
    finally:
        splitbrain("cluster", "down")


@pytest.mark.parametrize("line", MEASURING, ids=lambda line: line.split()[0])
def test_measuring_command_rejects_an_unsupported_scenario(
    line: str, splitbrain: Splitbrain, folder: Path
) -> None:
    (folder / "unsupported.yaml").write_text(TINY.replace("nodes: 3", "nodes: 40"))
    check(splitbrain, line, MEASURING[line])
