"""Each chapter of docs/books.md shows its point.

test_guides.py runs the simulations, and tests/grpc_demo/examples the gRPC examples.
"""

from __future__ import annotations

import re

import pytest
from click.testing import CliRunner

import splitbrain as sb
from splitbrain.cli import main
from tests.docs.books import grpc_examples
from tests.docs.manual import PAGES, block_commands, commands

pytestmark = pytest.mark.moderate


def test_every_command_shows_output() -> None:
    for command in block_commands("books"):
        assert command.output.strip(), command.line


def test_every_simulation_names_its_picture() -> None:
    for line, output in commands("books"):
        assert re.search(r"^(plot|also): .*\.png$", output, re.MULTILINE), line


def test_each_paxos_proposer_preempts_the_other(tmp_path) -> None:
    (seed,) = re.findall(r"run paxos-duelling --seed (\d+)", PAGES["books"])
    sb.run("paxos-duelling", seed=int(seed), out=tmp_path / "run")
    trace = CliRunner().invoke(main, ["trace", str(tmp_path / "run"), "node=n3", "type=Accept"])
    ignored = [line for line in trace.stdout.splitlines() if "send Accepted" not in line]
    assert re.findall(r"from (n\d)", "\n".join(ignored)) == ["n1", "n5"]


def test_every_grpc_subject_has_its_example() -> None:
    assert grpc_examples().keys() == {"streaming", "metadata", "deadlines", "balancing"}
