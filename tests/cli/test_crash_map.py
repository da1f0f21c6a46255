"""``splitbrain crash-map``: a row for each kind of crash, and its exit code."""

from __future__ import annotations

import json

import pytest

from tests.cli.conftest import Splitbrain

pytestmark = pytest.mark.slow


NAME = "two-phase-participant-crash"


def test_each_crash_is_tried_with_and_without_recovery(splitbrain: Splitbrain) -> None:
    done = splitbrain("crash-map", NAME, "--node", "n3")
    assert done.exit_code == 0
    about, header, *rows = done.stdout.splitlines()
    assert about.startswith("transaction T4,") and header.split()[:2] == ["node", "crash"]
    assert [row.split()[:2] for row in rows] == [["n3", "permanent"], ["n3", "recovers"]]
    found = json.loads(splitbrain("crash-map", NAME, "--node", "n3", "--json").stdout)
    assert found["schema"] == "splitbrain.crash-map/1"
    assert (found["transaction"], found["transaction_name"]) == ("n1.1.4", "T4")
    assert rows[0].split()[2] == str(found["rows"][0]["fates"].count("committed"))


@pytest.mark.parametrize(
    ("words", "why"),
    [
        (("--node", "n9"), "no node 'n9'"),
        (("--recover-after", "soon"), "soon"),
        (("--crashes", "3"), "--crashes"),
        (("--plot", "map.txt"), "map.txt"),
    ],
)
def test_invalid_options_exit_with_2(
    splitbrain: Splitbrain, words: tuple[str, ...], why: str
) -> None:
    done = splitbrain("crash-map", NAME, *words)
    assert (done.exit_code, done.stdout) == (2, "")
    assert why in done.stderr
