"""From a campaign to a fix: the explanation of each failure kind, and ``shrink CAMPAIGN``."""

from __future__ import annotations

import json
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

import splitbrain as sb
from splitbrain.report.explanation.model import Explanation
from splitbrain.report.explanation.narrative.brief import counterexample_lines
from splitbrain.search.campaign import explanations
from splitbrain.search.campaign.stored_failures import seeds_by_kind
from splitbrain.search.shrinking.candidates import CandidateRunner
from splitbrain.search.shrinking.output import kind_folder_name
from tests.cli.conftest import Splitbrain

pytestmark = pytest.mark.moderate


PROTOCOL = """
import splitbrain as sb

@sb.timer
class Tick:
    pass

@sb.process
class Counter:
    me: sb.NodeId
    ticks: int = sb.volatile(0)

    def on_start(self, ctx):
        ctx.set_timer(Tick(), after=(10_000, 90_000))

    @sb.on_timer(Tick)
    def tick(self, ctx, timer):
        self.ticks += 1
        ctx.set_timer(Tick(), after=100_000)

def below_two(state):
    return all(one.ticks < 2 for one in state.processes)

def below_three(state):
    return all(one.ticks < 3 for one in state.processes)
"""
SCENARIO = """
name: counters
title: Counters
protocol: ticking:Counter
nodes: 2
draw: {nodes: [2, 3]}
checks:
  - always: {that: "ticking:below_two"}
  - always: {that: "ticking:below_three"}
duration: 500ms
"""
TWO, THREE = "always: below_two", "always: below_three"


@pytest.fixture(autouse=True)
def project(folder: Path) -> Iterator[None]:
    (folder / "model").mkdir()
    (folder / "model" / "ticking.py").write_text(PROTOCOL)
    (folder / "model" / "s.yaml").write_text(SCENARIO)
    yield
    sys.modules.pop("ticking", None)


@pytest.fixture
def campaign() -> sb.CampaignResult:
    """A stored campaign with two kinds of failure, as a new process would find it."""
    before = list(sys.path)
    result = sb.campaign("model/s.yaml", seeds=3, out="found")
    sys.path[:] = before
    del sys.modules["ticking"]
    return result


def edit_rows(change: Any) -> None:
    file = Path("found/seeds.jsonl")
    file.write_text(change(file.read_text()))


@pytest.mark.slow
def test_a_campaign_explains_the_first_seed_of_each_kind(splitbrain: Splitbrain) -> None:
    done = splitbrain(
        "campaign", "model/s.yaml", "--num-seeds", 3, "--workers", 2, "--out", "c", "-v"
    )
    result = sb.campaign("model/s.yaml", seeds=3)
    stored = json.loads(Path("c/summary.json").read_text())["failures"]
    assert {one["kind"]: Explanation.from_json(one["explanation"]) for one in stored} == (
        result.explanations
    )
    assert [why.kind for why in result.explanations.values()] == [THREE, TWO]
    shown = [line.strip() for line in done.stdout.splitlines()]
    for why in result.explanations.values():
        assert why.steps and all(line.strip() in shown for line in why.lines())
    assert shown[-1].endswith("splitbrain shrink c")


@pytest.mark.slow
def test_run_with_several_seeds_explains_each_kind_once(splitbrain: Splitbrain) -> None:
    done = splitbrain("run", "model/s.yaml", "--seeds", "1..2", "-q", "--out", "r")
    stored = json.loads(Path("r/counters-seed1/result.json").read_text())["explanation"]
    story = counterexample_lines("seed 1", Explanation.from_json(stored))
    first, *others = (line.strip() for line in story)
    shown = [line.strip() for line in done.stdout.splitlines()]
    assert shown.count(first) == 1 and all(line in shown for line in others)


@pytest.mark.slow
def test_only_failures_that_are_safe_to_repeat_are_rerun(monkeypatch: pytest.MonkeyPatch) -> None:
    reruns: list[int] = []

    def count(scenario: sb.Scenario, seed: int, *more: object) -> dict[str, Any]:
        reruns.append(seed)
        return {}

    monkeypatch.setattr(explanations, "_explain_seed", count)
    assert sb.campaign("model/s.yaml", seeds=2, duration="100ms").passed
    stuck = [{"kind": kind, "seeds": [1]} for kind in ("hung", "error: its worker died")]
    assert explanations.explain_failures(sb.load("model/s.yaml"), stuck, 0) == {}
    assert reruns == []
    failing = sb.campaign("model/s.yaml", seeds=2)
    assert not sb.fixed(failing).passed
    assert reruns == [1]  # one run serves both kinds, and `fixed` needs none


@pytest.mark.slow
@pytest.mark.usefixtures("campaign")
def test_each_kind_is_shrunk_into_its_own_folder(splitbrain: Splitbrain) -> None:
    done = splitbrain("shrink", "found", "--verbose")
    assert done.exit_code == 0
    for name in ("always-below_two", "always-below_three"):
        assert Path("found/minimal", name, "story.txt").read_text() in done.stdout
        assert len(sb.load(Path("found/minimal", name, "minimal.yaml")).nodes) == 1
    sizes = [line.partition(": ")[2] for line in done.stderr.split("shrinking")[1].splitlines()]
    assert len(sizes) == len(set(sizes)) > 1
    again = json.loads(splitbrain("shrink", "found", "--json", "--kind", TWO).stdout)
    assert [(one["kind"], one["runs"]) for one in again["results"]] == [(TWO, 0)]


@pytest.mark.slow
def test_the_api_returns_one_result_or_one_per_kind(campaign: sb.CampaignResult) -> None:
    stored = sb.shrink("found", each_kind=True)
    assert {kind: one.kind for kind, one in stored.items()} == {TWO: TWO, THREE: THREE}
    assert sb.shrink(campaign, each_kind=True) == stored
    assert sb.shrink("found") == sb.shrink(campaign)
    with pytest.raises(sb.ArgumentError, match="needs a campaign"):
        sb.shrink("model/s.yaml", each_kind=True)


@pytest.mark.slow
@pytest.mark.usefixtures("campaign")
def test_an_interrupt_keeps_the_finished_kinds_and_the_attempts(
    splitbrain: Splitbrain, monkeypatch: pytest.MonkeyPatch
) -> None:
    attempt = CandidateRunner.attempt

    def interrupted(self: CandidateRunner, raw: Any, seed: int) -> Any:
        if self.kind == THREE and self.made == 2:
            raise KeyboardInterrupt
        return attempt(self, raw, seed)

    with monkeypatch.context() as patch:
        patch.setattr(CandidateRunner, "attempt", interrupted)
        assert splitbrain("shrink", "found").exit_code == 130
    assert len([*Path("found/minimal").glob("*/minimal.yaml")]) == 2
    resumed, fresh = (
        json.loads(splitbrain("shrink", "found", "--json", *more).stdout)["results"]
        for more in ((), ("--fresh",))
    )
    assert [one["runs"] for one in resumed] == [0, fresh[1]["runs"] - 2]
    assert [one["story"] for one in resumed] == [one["story"] for one in fresh]


@pytest.mark.slow
@pytest.mark.usefixtures("campaign")
@pytest.mark.parametrize(
    ("kind", "reason"), [("converged", "no longer reproduces"), ("hung", "is not repeated")]
)
def test_a_kind_that_cannot_be_shrunk_does_not_stop_the_others(
    splitbrain: Splitbrain, kind: str, reason: str
) -> None:
    edit_rows(lambda rows: rows.replace(THREE, kind))
    done = splitbrain("shrink", "found", "--json")
    found = json.loads(done.stdout)
    assert done.exit_code == 0 and [one["kind"] for one in found["results"]] == [TWO]
    assert [one["kind"] for one in found["skipped"]] == [kind] and reason in done.stderr
    assert splitbrain("shrink", "found", "--kind", kind).exit_code == 2
    with pytest.warns(UserWarning, match=reason):
        assert [*sb.shrink("found", each_kind=True)] == [TWO]


@pytest.mark.slow
def test_a_campaign_without_the_failure_is_refused(splitbrain: Splitbrain) -> None:
    sb.campaign("model/s.yaml", seeds=2, duration="100ms", out="passed")
    sb.campaign("model/s.yaml", seeds=2, out="found")
    for words, message in {
        ("passed",): "none of its 2 seeds failed",
        ("found", "--kind", "converged"): f"found: {TWO}, {THREE}",
        ("found", "--seed", "9"): "seed 9 did not fail",
    }.items():
        done = splitbrain("shrink", *words)
        assert done.exit_code == 2 and message in done.stderr
    Path("found/campaign.json").write_text("[]")
    assert "is damaged" in splitbrain("shrink", "found").stderr


@pytest.mark.slow
@pytest.mark.usefixtures("campaign")
def test_code_from_another_directory_needs_trust(
    splitbrain: Splitbrain, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (folder / "elsewhere").mkdir()
    monkeypatch.chdir("elsewhere")
    done = splitbrain("shrink", "../found")
    assert done.exit_code == 2 and "--trust" in done.stderr and "ticking" not in sys.modules
    assert splitbrain("shrink", "../found", "--trust", "--out", "small").exit_code == 0
    assert Path("small/always-below_two/minimal.yaml").is_file()


@pytest.mark.slow
@pytest.mark.usefixtures("campaign")
def test_code_in_the_campaign_folder_needs_trust(splitbrain: Splitbrain) -> None:
    shutil.move("model/ticking.py", "found")
    done = splitbrain("shrink", "found")
    assert done.exit_code == 2 and "--trust" in done.stderr and "ticking" not in sys.modules
    assert splitbrain("shrink", "found", "--trust").exit_code == 0


def test_the_explained_failure_is_shrunk_before_a_more_frequent_one() -> None:
    rows = [
        {"seed": 3, "failures": [{"kind": "linearizable"}]},
        {"seed": 2, "failures": [{"kind": "sequential"}, {"kind": "linearizable"}]},
        {"seed": 4, "failures": [{"kind": "converged"}]},
    ]
    assert [*seeds_by_kind(rows)] == ["sequential", "linearizable", "converged"]


def test_the_earliest_violation_is_shrunk_first() -> None:
    def row(seed: int, time_us: int, faults: int) -> dict[str, Any]:
        failure = {"kind": "converged", "time_us": time_us}
        return {"seed": seed, "failures": [failure], "faults": {"crash": [faults, 0, 0]}}

    rows = [row(1, 9, 1), row(2, 5, 3), row(3, 5, 2), row(4, 5, 2)]
    assert seeds_by_kind(rows) == {"converged": [3, 4, 2, 1]}


def test_kinds_get_distinct_plain_folder_names() -> None:
    kinds = ["a:b (../x)", "A:b (x)", "§", "linearizable", "long " * 99]
    names = [kind_folder_name(kind, kinds) for kind in kinds]
    assert len(set(names)) == len(kinds) and names[3] == "linearizable"
    assert all(name.replace("-", "").isalnum() and len(name) < 80 for name in names)
