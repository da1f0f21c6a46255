"""``splitbrain tune``, recordings as links, and clients in regions."""

from __future__ import annotations

import json
from itertools import pairwise
from pathlib import Path
from random import Random
from typing import Any

import pytest

from splitbrain.scenarios.loader import ScenarioError, from_bytes
from splitbrain.sim.recordings.recording import LOST
from tests.cli.conftest import Splitbrain
from tests.docs.manual import missing_lines
from tests.interpreters import ROOT
from tests.sim.recordings.sample_recordings import render

pytestmark = pytest.mark.moderate


QUIET = [20] * 300
RAFT = "name: x\ntitle: x\nprotocol: raft\nnodes: 3\ntraffic: {clients: 2}\nduration: 3s\n"


def tuned(splitbrain: Splitbrain, rtts: list[int], options: str) -> Any:
    Path("ping.txt").write_text(render("linux -D", rtts))
    result = splitbrain("tune", "ping.txt", "--json", *options.split())
    found = json.loads(result.stdout)
    assert result.exit_code == (found["verdict"] in ("unmet", "refuted"))
    return found


def messages(splitbrain: Splitbrain, scenario: str, query: str) -> list[str]:
    Path("x.yaml").write_text(scenario)
    splitbrain("run", "x.yaml", "--out", "out")
    return splitbrain("ask", "out", query).stdout.split()


@pytest.mark.parametrize(("option", "share"), [("", 0.5), ("--round-trip", 1)])
def test_fixed_timeout_equals_a_direct_count(
    splitbrain: Splitbrain, option: str, share: float
) -> None:
    rtts = [20, *Random(1).choices([LOST, 20, 700, 2600], k=2000), 20]
    arrivals = sorted(at * 1000 + ms * share for at, ms in enumerate(rtts) if ms != LOST)
    found = tuned(splitbrain, rtts, f"--for fixed --fixed-timeout 2s --fixed-timeout 3.5s {option}")
    counts = [one["false_positives"]["overall"]["count"] for one in found["settings"]]
    assert counts == [sum(b - a > ms for a, b in pairwise(arrivals)) for ms in (2000, 3500)]


@pytest.mark.parametrize(
    ("system", "tolerated", "phases"),
    [
        ("cassandra", 17, 1),  # 8 ln 10 = 18.4 s between arrivals
        ("akka", 3, 1),  # 1 s + 3 s + 5.2 * 100 ms
        ("consul", 4, 1),  # the fifth loss ends a suspicion of 4 s
        ("consul-wan", 30, 5),
        ("kubernetes", 20, 10),  # one phase has probes at 0, 10 and 20 s
    ],
)
def test_longest_outage_that_the_default_tolerates(
    splitbrain: Splitbrain, system: str, tolerated: int, phases: int
) -> None:
    for extra in (0, 1):
        found = tuned(splitbrain, QUIET + [LOST] * (tolerated + extra) + QUIET, f"--for {system}")
        (default,) = (one for one in found["settings"] if one["default"])
        assert default["false_positives"]["overall"]["count"] == extra / phases


@pytest.mark.slow
def test_choice_that_the_held_out_part_refutes_is_replaced(splitbrain: Splitbrain) -> None:
    options = "--for akka --false-positives 50/hour"
    calm = tuned(splitbrain, QUIET * 3, options)
    stormy = tuned(splitbrain, QUIET * 2 + ([20] * 4 + [LOST] * 5 + [20]) * 30, options)
    assert (calm["verdict"], stormy["verdict"]) == ("confirmed", "refuted")
    assert calm["recommended"]["value"] == stormy["refuted"]["value"] == "3s"
    assert stormy["recommended"]["value"] == "5s"


def test_weak_evidence_is_reported(splitbrain: Splitbrain) -> None:
    assert tuned(splitbrain, QUIET, "--for cassandra")["recommended"]["default"]
    assert tuned(splitbrain, QUIET, "--for cassandra --detect-within 5s")["verdict"] == "unmet"
    found = tuned(splitbrain, QUIET, "--for etcd --false-positives 7/week")
    needed, coarse = found["warnings"]
    assert "too short to confirm the goal of 7 per week" in found["advice"]
    assert "record for at least 11.1 days" in needed
    assert "ping -i 0.1" in coarse


def test_own_detector_settings_are_valid_parameters(splitbrain: Splitbrain) -> None:
    for one in tuned(splitbrain, QUIET, "")["settings"]:
        keys = one["config"].replace("\n", ", ")
        text = "name: x\ntitle: x\nprotocol: heartbeat\nnodes: 2\nduration: 1s\n"
        text += f"parameters: {{{keys}}}"
        assert from_bytes(text.encode()).parameters


def test_unreadable_file_exits_2_with_its_line(splitbrain: Splitbrain) -> None:
    Path("ping.txt").write_text(render("linux", [5, 5]) + "oops\n")
    result = splitbrain("tune", "ping.txt")
    assert result.exit_code == 2
    assert "ping.txt:4: given 'oops'" in result.stderr


@pytest.mark.slow
def test_link_plays_in_order_and_replays_without_the_file(splitbrain: Splitbrain) -> None:
    Path("ping.txt").write_text(render("linux", [20, LOST, 60]))
    query = (
        "select distinct cast(sent_s as int) || ':' || round((ended_s - sent_s) * 1000) as x "
        "from messages where src != dst and ended_s > sent_s"
    )
    found = messages(splitbrain, RAFT + "link: {recording: ping.txt}", query)
    assert sorted(word for word in found if ":" in word) == ["0:10.0", "2:30.0"]
    Path("ping.txt").unlink()
    assert splitbrain("replay", "out").exit_code == 0


@pytest.mark.slow
def test_how_to_commands_and_scenario_run(splitbrain: Splitbrain) -> None:
    page = (ROOT / "docs/tune.md").read_text("utf-8")
    Path("ping.txt").write_text(render("linux -DO", QUIET))
    for line in page.splitlines():
        if line.startswith("splitbrain "):
            assert "INCONCLUSIVE" in splitbrain(*line.split()[1:]).stdout
    assert Path("tune.png").is_file()
    Path("x.yaml").write_text(page.split("```yaml")[1].split("```")[0])
    assert splitbrain("campaign", "x.yaml", "--seeds", "4", "--workers", "2").exit_code == 0


def test_how_to_report_is_printed_as_shown(splitbrain: Splitbrain) -> None:
    shown = (ROOT / "docs/tune.md").read_text("utf-8").split("```text\n")[1].split("```")[0]
    one_outage = [20] * 200 + [LOST] * 12 + [20] * 188
    Path("ping.txt").write_text(render("linux -DO", one_outage * 9))
    printed = splitbrain("tune", "ping.txt", "--for", "cassandra").stdout
    assert missing_lines(shown, printed) == [], printed


@pytest.mark.slow
def test_clients_get_the_latency_of_their_regions(splitbrain: Splitbrain) -> None:
    topology = (
        "topology: {regions: {matrix: {names: [e, w], rtt: [[4ms, 60ms], [60ms, 4ms]]}, "
        "place: {n1: e, n2: e, n3: e, c2: e}, clients: [w]}}"
    )
    query = (
        "select distinct min(src, dst) || ':' || round((ended_s - sent_s) * 1000) as x "
        "from messages where min(src, dst) like 'c%' and ended_s > sent_s"
    )
    found = messages(splitbrain, RAFT + topology, query)
    assert sorted(word for word in found if ":" in word) == ["c1:30.0", "c2:2.0"]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("link: {recording: gone.txt}", "existing file"),
        ("topology: {edges: [[n1, n2, {recording: gone.txt}]]}", "existing file"),
        ("link: {recording: {data: AAAA, interval: 1s}}", "packed by splitbrain"),
        ("topology: {regions: {place: [Dallas], clients: [Tokio]}}", "Tokyo"),
    ],
)
def test_invalid_network_is_explained(text: str, message: str) -> None:
    with pytest.raises(ScenarioError, match=message):
        from_bytes((RAFT + text).encode())


@pytest.mark.parametrize(
    ("system", "rtts", "verdict"),
    [
        ("kubernetes", [400] * 600, "confirmed"),
        ("kubernetes", [600] * 600, "unmet"),
        ("consul", [1200] * 600, "unmet"),
        ("cassandra", [*QUIET, *[LOST] * 300, 20], "unmet"),
    ],
)
def test_one_endless_suspicion_confirms_no_goal(
    splitbrain: Splitbrain, system: str, rtts: list[int], verdict: str
) -> None:
    found = tuned(splitbrain, rtts, f"--for {system} --false-positives 2000/day")
    assert found["verdict"] == verdict
    assert ("most probes" in str(found["warnings"])) == (verdict == "unmet")


def test_current_settings_and_pause_reach_the_advice(splitbrain: Splitbrain) -> None:
    found = tuned(splitbrain, QUIET, "--for consul --current suspicion_mult=6 --max-pause 7s")
    assert (found["action"], found["shortcomings"]) == ("change", ["pause"])
    assert [one["value"] for one in found["settings"] if one["current"]] == ["6"]
    assert found["recommended"]["value"] == "8"
    result = splitbrain("tune", "ping.txt", "--for", "consul", "--current", "mult=6")
    assert result.exit_code == 2
    assert "suspicion_mult, probe_interval" in result.stderr
