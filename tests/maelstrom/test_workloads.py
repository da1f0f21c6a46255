"""The example nodes under each workload, and the command lines of the challenges and tutorial."""

from __future__ import annotations

import json

import pytest

import splitbrain as sb
from tests.maelstrom.conftest import cli, maelstrom

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("virtual_time")]
BUSY = "--concurrency 2n --time-limit 0.1 --rate 2000"
P, A = "--nemesis partition", "--availability total"
FULL = "--concurrency 2n --time-limit 20 --rate 1000"
TXN = f"txn-rw-register --bin txn.py {FULL} --consistency-models"
WIDE = "--node-count 25 --time-limit 20 --rate 100"


@pytest.mark.parametrize(
    ("workload", "options", "anomaly"),
    [
        ("echo", "echo.py --time-limit 1", "wrong echo"),
        ("unique-ids", "unique_ids.py --time-limit 60 --rate 1 --nemesis kill", "duplicate id"),
        ("broadcast", f"broadcast.py --time-limit 2 {P} {A}", "lost elements"),
        ("g-set", f"g_set.py --time-limit 2 {P}", "lost elements"),
        ("g-counter", f"pn_counter.py {BUSY}", "wrong total"),
        ("pn-counter", f"pn_counter.py {BUSY}", "wrong total"),
        ("lin-kv", f"lin_kv.py {BUSY}", "not linearizable"),
        ("txn-list-append", f"txn.py {BUSY}", "realtime"),
        ("txn-rw-register", f"txn.py {BUSY}", "realtime"),
        ("kafka", f"kafka.py {BUSY}", "inconsistent offsets"),
    ],
)
def test_correct_node_passes_and_its_bug_is_caught(
    workload: str, options: str, anomaly: str
) -> None:
    line = f"-w {workload} --node-count 2 --bin {options}"
    failed = maelstrom(f"{line} --test-count 10 bug", 1)
    assert anomaly in failed["why"]
    if "counter" in workload:
        assert "seq-kv gave" in failed["metrics"]["maelstrom"]["notes"][0]
    exported = "txn" in workload or workload == "unique-ids"
    assert not exported or cli("check run/history.edn").exit_code == 1
    assert maelstrom(f"{line} --seed {failed['seed']}")["verdict"] == "ok"
    assert not exported or cli("check run/history.edn").exit_code == 0


@pytest.mark.long
def test_automatic_nemesis_finds_the_bug_without_crashing_a_node() -> None:
    line = "-w broadcast --node-count 3 --bin broadcast.py --time-limit 4 --nemesis auto"
    failed = maelstrom(f"{line} --test-count 20 bug", 1)
    assert "lost elements" in failed["why"] and failed["simulated_us"] > 4 * sb.SECOND
    assert sb.load("run/fuzz.yaml").nemesis == "auto"
    passed = maelstrom(f"{line} --test-count 3")
    assert passed["verdict"] == "ok" and "crash" not in json.dumps(passed["faults"])


@pytest.mark.long
def test_broadcast_without_retransmission_shrinks(go_broadcast: str) -> None:
    maelstrom(f"-w broadcast --bin {go_broadcast} bug --node-count 3 --time-limit 4 {P}", 1)
    assert cli("shrink run").exit_code == 0
    run = sb.run("run/minimal/minimal.yaml")
    assert "lost elements" in run.verdict.why
    assert len(run.plan) == 1 and len(run.history) <= 3 and run.scenario.nodes[0] == "n0"
    assert (
        cli("run run/minimal/minimal.yaml --json --trust --set parameters.args=[]").exit_code == 0
    )


def test_a_campaign_of_a_program_is_explained_and_shrunk() -> None:
    maelstrom("-w echo --bin echo.py bug --node-count 1 --time-limit 1", 1)
    done = cli("campaign run/scenario.yaml --num-seeds 2 --workers 1 --out found --json")
    (failure,) = json.loads(done.stdout)["failures"]
    (shrunk,) = json.loads(cli("shrink found --runs 5 --json").stdout)["results"]
    assert failure["explanation"]["kind"] == shrunk["explanation"]["kind"] == failure["kind"]


@pytest.mark.long
@pytest.mark.parametrize(
    "line",
    [
        "echo --bin echo.py --node-count 1 --time-limit 10",
        f"unique-ids --bin unique_ids.py --node-count 3 --time-limit 30 --rate 1000 {A} {P}",
        "broadcast --bin broadcast.py --node-count 1 --time-limit 20 --rate 10",
        "broadcast --bin broadcast.py --node-count 5 --time-limit 20 --rate 10",
        f"broadcast --bin broadcast.py --node-count 5 --time-limit 20 --rate 10 {P}",
        f"broadcast --bin broadcast.py {WIDE} --latency 100",
        f"broadcast --bin broadcast.py {WIDE} --latency 100 {P}",
        f"g-counter --bin pn_counter.py --node-count 3 --time-limit 20 --rate 100 {P}",
        f"kafka --bin kafka.py --node-count 1 {FULL}",
        f"kafka --bin kafka.py --node-count 2 {FULL}",
        f"{TXN} read-uncommitted --node-count 1 {A}",
        f"{TXN} read-uncommitted --node-count 2",
        f"{TXN} read-uncommitted --node-count 2 {A} {P}",
        f"{TXN} read-committed --node-count 2 {A} {P}",
    ],
)
def test_challenge_passes(line: str) -> None:
    assert maelstrom(f"-w {line}")["verdict"] == "ok"


@pytest.mark.long
@pytest.mark.parametrize(
    ("topology", "latency", "msgs_per_op", "max_ms"),
    [
        ("line", 10, 12.0, 224),
        ("grid", 10, 27.8, 72),
        ("grid", 100, 27.8, 791),
        ("tree4", 100, 12.0, 505),
        ("total", 100, 290.6, 97),
    ],
)
def test_tutorial_measurements_are_reproduced(
    topology: str, latency: int, msgs_per_op: float, max_ms: int
) -> None:
    """Maelstrom's chapter 3.2 floods without acknowledgements, as the example's bug does."""
    line = f"-w broadcast --bin broadcast.py bug {WIDE} --topology {topology} --latency {latency}"
    found = maelstrom(line)["metrics"]["maelstrom"]
    assert found["msgs_per_op"]["servers"] == pytest.approx(msgs_per_op, rel=0.2)
    assert found["stable_latencies_ms"]["max"] == pytest.approx(max_ms, rel=0.2)
