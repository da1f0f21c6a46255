"""A slow search prints its steps on stderr, with an option that limits it."""

from __future__ import annotations

import json
import re

import pytest

import splitbrain as sb
from splitbrain._runtime.slow_run_notice import slow_run_notice
from splitbrain.cli import common
from splitbrain.sim.check.linearizable import Budget

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("without_matplotlib")]

TRANSFERS = """\
protocol: raft
nodes: 3
traffic: {clients: 8, think: 40ms, machine: bank}
checks: auto
duration: 1s
"""
WRITES = "{protocol: raft, traffic: {clients: 2, think: 40ms}, duration: 1s, checks: [sequential]}"
COMMITS = "{protocol: 2pc, duration: 3s, checks: auto}"


@pytest.fixture(autouse=True)
def every_search_is_slow(monkeypatch):
    """Print the notice at each checkpoint of a search, as if its interval had passed."""
    record = Budget.checkpoint

    def checkpoint(budget, steps):
        record(budget, steps)
        slow_run_notice.print_if_due(is_stepping=False)  # starts the interval, if none has begun
        slow_run_notice.print_if_due(is_stepping=False)

    monkeypatch.setattr(Budget, "checkpoint", checkpoint)
    monkeypatch.setattr(common, "_NOTICE_S", 0)


@pytest.fixture
def hard_history(folder):
    """Write twelve concurrent writes, and a read of a value that none of them wrote."""
    writes = [
        {"client": f"c{n}", "start": 0, "end": 9, "kind": "ok", "op": "write", "value": n % 2}
        for n in range(12)
    ]
    read = {"client": "r", "start": 10, "end": 11, "kind": "ok", "op": "read", "result": 5}
    (folder / "hard.jsonl").write_text("".join(json.dumps(one) + "\n" for one in [*writes, read]))


def advised_option(stderr):
    return re.search("to give up sooner, pass `(.*)`", stderr)[1].split()


def printed_steps(stderr):
    return [int(steps.replace(",", "")) for steps in re.findall(r"(\S+) of at most", stderr)]


def test_run_advises_a_limit_that_works(splitbrain, folder, capfd):
    (folder / "transfers.yaml").write_text(TRANSFERS)
    unlimited = splitbrain("run", "transfers.yaml")
    assert unlimited.exit_code != 2 and "exhausted" not in unlimited.stdout
    stderr = capfd.readouterr().err
    assert "linearizable: searching for an order, 0 of at most 2,000,000 steps" in stderr
    limited = splitbrain("run", "transfers.yaml", "--json", *advised_option(stderr))
    checks = {one["check"]: one for one in json.loads(limited.stdout)["checks"]}
    assert "search budget of 100 steps exhausted" in checks["linearizable"]["why"]
    assert checks["replicated-log"]["verdict"] == "ok"  # the rest of `auto` stays
    assert capfd.readouterr().err == ""


def test_limit_also_applies_to_the_search_for_the_viewer(splitbrain, folder, capfd):
    (folder / "transfers.yaml").write_text(TRANSFERS)
    splitbrain("run", "transfers.yaml", "--set", "checks.linearizable.steps=100", "--out", "kept")
    assert (folder / "kept" / "view.html").exists()
    limits = re.findall(r"linearizable: .* of at most (\S+) steps", capfd.readouterr().err)
    assert len(limits) >= 2
    assert set(limits) == {"100"}


def test_notice_changes_no_stored_byte(splitbrain, folder, capfd):
    (folder / "transfers.yaml").write_text(TRANSFERS)
    stored = []
    for options in ([], ["--quiet"]):
        splitbrain("run", "transfers.yaml", "--out", "kept", *options)
        assert ("searching" in capfd.readouterr().err) == (not options)
        stored.append(
            [(folder / "kept" / name).read_bytes() for name in ("trace.jsonl.gz", "result.json")]
        )
    assert stored[0] == stored[1]


@pytest.mark.usefixtures("hard_history")
def test_check_counts_its_steps_and_advises_a_budget_once(splitbrain, capfd):
    assert splitbrain("check", "hard.jsonl").exit_code == 1
    stderr = capfd.readouterr().err
    assert "hard.jsonl: searching for an order, 256 of at most 2,000,000 steps" in stderr
    assert stderr.count("to give up sooner") == 1
    limited = splitbrain("check", "hard.jsonl", *advised_option(stderr))
    assert limited.exit_code == 4
    assert "search budget of 100 steps exhausted" in limited.stdout


def blind_transactions():
    """Return concurrent transactions whose reads leave the order of the writes to be searched."""
    return [
        [["w", f"k{n % 3}", n], ["w", f"k{(n + 1) % 3}", n], ["r", f"k{(n + 2) % 3}", n - 1]]
        for n in range(24, 1, -1)
    ] + [[["w", "k1", 1], ["w", "k2", 1]]]


@pytest.mark.parametrize("consistency", ["sequential", "serializable"])
@pytest.mark.usefixtures("hard_history")
def test_budget_that_check_advises_limits_its_other_searches(
    splitbrain, folder, capfd, consistency
):
    if consistency == "serializable":
        call = {"start": 0, "end": 9, "kind": "ok", "op": "txn"}
        lines = [
            json.dumps({**call, "client": f"c{n}", "value": steps, "result": steps}) + "\n"
            for n, steps in enumerate(blind_transactions())
        ]
        (folder / "hard.jsonl").write_text("".join(lines))
    command = "check", "hard.jsonl", "--consistency", consistency
    splitbrain(*command)
    stderr = capfd.readouterr().err
    assert max(printed_steps(stderr)) > 200
    assert splitbrain(*command, *advised_option(stderr)).exit_code != 2
    assert max(printed_steps(capfd.readouterr().err), default=0) <= 200


@pytest.mark.parametrize(
    ("check", "scenario"),
    [("sequential", WRITES), ("atomic-transactions", COMMITS)],
    ids=["sequential", "transactions"],
)
def test_setting_that_run_advises_limits_its_other_searches(
    splitbrain, folder, capfd, check, scenario
):
    (folder / "hard.yaml").write_text(scenario)
    splitbrain("run", "hard.yaml")
    option = advised_option(capfd.readouterr().err)
    assert option == ["--set", f"checks.{check}.steps=100"]
    assert splitbrain("run", "hard.yaml", *option).exit_code != 2
    assert set(re.findall(r"of at most (\S+) steps", capfd.readouterr().err)) == {"100"}


@pytest.mark.usefixtures("hard_history")
def test_python_api_prints_no_progress(folder, capfd):
    assert sb.check_history(folder / "hard.jsonl").verdict == "violated"
    assert capfd.readouterr().err == ""


@pytest.mark.usefixtures("hard_history")
def test_check_prints_no_progress_with_json(splitbrain, capfd):
    assert splitbrain("check", "hard.jsonl", "--json").exit_code == 1
    assert capfd.readouterr().err == ""
