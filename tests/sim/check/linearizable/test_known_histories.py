"""Histories recorded elsewhere, whose verdicts are known: etcd, key-value stores, registers.

They are other people's data and not part of this repository (:mod:`tests.shared_data`).
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from splitbrain.sim.check.linearizable import analyse_history, as_single_object_model, select_model
from splitbrain.sim.history import read_history
from tests.shared_data import shared_data


def known(kind: str) -> list[tuple[Path, str]]:
    """Return the third-party histories of one kind with their verdicts; skip if not installed."""
    folder = shared_data("linearizability")
    lines = (folder / "verdicts.tsv").read_text(encoding="utf-8").splitlines()[1:]
    pairs = [line.split("\t") for line in lines if line]
    verdicts = {"true": "ok", "false": "violated"}
    return [
        (folder / name, verdicts[reported]) for name, reported in pairs if name.startswith(kind)
    ]


@pytest.mark.slow
def test_the_etcd_logs_get_their_verdicts() -> None:
    files = known("etcd")
    assert files
    wrong = {}
    for path, verdict in files:
        found = analyse_history(read_history(path))
        assert found.model == "cas-register"
        assert found.search_step_count < 100_000
        if found.result.verdict != verdict:
            wrong[path.name] = found.result
    assert wrong == {}


@pytest.mark.slow
@pytest.mark.parametrize("option", [{"nil": "unread"}, {"untyped": True}, {"initial": None}])
def test_options_that_change_nothing_change_no_verdict(option: dict[str, Any]) -> None:
    for path, verdict in known("etcd")[:15]:
        assert analyse_history(read_history(path, **option)).result.verdict == verdict, path.name


@pytest.mark.slow
def test_the_key_value_histories_get_their_verdicts() -> None:
    files = known("kv")
    assert files
    for path, verdict in files:
        history = read_history(path)
        assert (history.model, history.initial) == ("kv", (True, ""))
        assert analyse_history(history).result.verdict == verdict, path.name


@pytest.mark.parametrize("size", ["c01", pytest.param("c10", marks=pytest.mark.long)])
def test_key_value_verdicts_hold_without_partitioning(size: str) -> None:
    for path, verdict in known(f"kv/{size}"):
        history = read_history(path)
        assert (
            analyse_history(history, as_single_object_model(select_model(history))).result.verdict
            == verdict
        )


@pytest.mark.slow
def test_the_registers_get_their_verdicts() -> None:
    files = sorted(shared_data("linearizability", "cas_register").glob("*.edn"))
    assert files
    for path in files:
        verdict = "ok" if path.name.startswith("good") else "violated"
        assert analyse_history(read_history(path)).result.verdict == verdict, path.name
