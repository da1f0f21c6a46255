"""The tiers: their assignment, the record of durations, and the targets that run them."""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from tests.durations import Duration, costs, read_durations
from tests.interpreters import ROOT
from tests.tiers import (
    CORE,
    FAST,
    QUICK,
    SMOKE,
    TESTS,
    TIERS,
    budget_shares,
    has_quick_tests,
    report,
    tier_of,
    updated,
)


@pytest.mark.parametrize(
    ("name", "markers", "tier"),
    [
        ("test_new", [], "fast"),
        ("test_listed", [], "expensive"),
        ("test_listed", ["smoke"], "quick"),
        ("test_listed", ["slow"], "slow"),
        ("test_new", ["slow", "realtime"], "realtime"),
        ("test_new", ["slow", "realtime", "long"], "long"),
    ],
)
def test_markers_take_precedence_over_measured_cost(name, markers, tier) -> None:
    assert tier_of(name, markers, {"test_listed"}) == tier


def test_a_core_test_is_quick_unless_it_is_listed() -> None:
    tiers = [tier_of(name, [], {"test_c"}, {"test_b"}) for name in ("test_a", "test_b", "test_c")]
    assert tiers == ["quick", "fast", "expensive"]


@pytest.mark.parametrize(
    ("path", "expected"),
    [
        ("sim/cluster/test_network.py", True),
        ("sim/programs", True),  # for its smoke test
        ("sim/programs/host/test_host.py", True),
        ("sim/programs/host/test_kernel.py", False),
        ("sim/programs/linux", False),
        ("cli/test_run.py", False),
        ("test_tiers.py", False),
    ],
)
def test_make_test_collects_the_core_and_the_smoke_tests(path: str, expected: bool) -> None:
    assert has_quick_tests(TESTS / path) is expected


def test_make_test_samples_every_area() -> None:
    areas = {path.relative_to(TESTS).parts[0] for path in TESTS.glob("*/**/test_*.py")}
    sampled = {file.partition("/")[0] for file in SMOKE}
    assert areas - {*CORE, *sampled} == {"lint", "release", "servers"}  # none of theirs is fast
    too_costly = QUICK.read() | FAST.read()
    for file in SMOKE:
        assert set(re.findall(r"def (test\w+)", (TESTS / file).read_text("utf-8"))) - too_costly


def test_smoke_test_cannot_be_slow() -> None:
    with pytest.raises(ValueError, match="test_x is a smoke test"):
        tier_of("test_x", ["smoke", "slow"], set())


@pytest.mark.parametrize("folder", ["cli", "grpc_runner", "browser"])
def test_smoke_tests_exist(folder: str) -> None:
    text = (ROOT / "tests" / folder / "test_smoke.py").read_text(encoding="utf-8")
    assert "\npytestmark = pytest.mark.smoke\n" in text and "\ndef test_" in text


def test_makefile_runs_every_tier() -> None:
    text = (ROOT / "Makefile").read_text(encoding="utf-8")
    assert set(re.findall(r"--tier (\w+)", text)) == set(TIERS)


def test_makefile_looks_for_realtime_tests_wherever_they_are() -> None:
    text = (ROOT / "Makefile").read_text(encoding="utf-8")
    (folders,) = re.findall(r"(?m)^REALTIME := (.*)", text)
    marked = {
        f"tests/{path.relative_to(ROOT).parts[1]}"
        for path in (ROOT / "tests").rglob("*.py")
        if re.search(rb"mark\.realtime", path.read_bytes())
    }
    assert marked == {*folders.split()}


def test_cost_of_a_shared_fixture_is_split_among_its_users() -> None:
    first = Duration("a.py::test_first", "fast", 4.5, 0.5, {"a.py::run": 4.0})
    second = Duration("a.py::test_second", "fast", 0.25, 0.25, {"a.py::run": 0.0})
    assert costs([first, second]) == {first.id: 2.5, second.id: 2.25}


def cases(function: str, count: int, seconds: float, tier: str = "fast") -> list[Duration]:
    return [Duration(f"a.py::{function}[{n}]", tier, seconds, seconds) for n in range(count)]


def test_update_moves_functions_that_are_clearly_in_the_wrong_tier() -> None:
    durations = [
        *cases("test_cheap", 10, 0.08),
        *cases("test_costly", 1, 0.2),
        *cases("test_many_cases", 300, 0.01),
        *cases("test_marked", 1, 5, "slow"),
        *cases("test_near_the_budget", 1, 0.08, "expensive"),
        *cases("test_now_cheap", 1, 0.01, "expensive"),
    ]
    shares = budget_shares(durations)
    listed = {"test_near_the_budget", "test_now_cheap", "test_did_not_run", "test_deleted"}
    assert updated(listed, shares, {*shares, "test_marked", "test_did_not_run"}) == {
        *("test_costly", "test_many_cases", "test_near_the_budget", "test_did_not_run")
    }


def test_report_names_the_functions_over_their_budget() -> None:
    durations = [*cases("test_a", 1, 0.01), *cases("test_b", 1, 1), *cases("test_c", 9, 9, "slow")]
    _, fast, slow = report(durations, set(), 10).split("Over the budget")
    assert (re.findall(r"::(\w+)", fast), re.findall(r"::(\w+)", slow)) == (["test_b"], ["test_c"])


SAMPLE = """
import pytest

@pytest.fixture(scope="module")
def shared(): pass

def test_first(shared): pass
def test_second(shared): pass
def test_skipped(): pytest.skip()

@pytest.mark.slow
def test_slow(): pass
"""


@pytest.mark.parametrize("workers", ["0", "1"])
def test_record_has_the_tests_of_the_selected_tier_that_ran(workers: str, tmp_path: Path) -> None:
    sample = tmp_path / "test_sample.py"
    sample.write_text(SAMPLE)
    options = f"-c pyproject.toml -p tests.conftest --tier fast -n {workers} --record".split()
    command = [sys.executable, "-m", "pytest", *options, tmp_path / "record", sample]
    subprocess.run(command, cwd=ROOT, check=True)
    first, second = read_durations(tmp_path)
    assert first.id.endswith("::test_first") and second.id.endswith("::test_second")
    (fixture,) = (name for name in first.shared if name.endswith("::shared"))
    assert first.shared[fixture] > second.shared[fixture] == 0


def test_the_workflow_runs_every_stage_of_ci() -> None:
    (stages,) = re.findall(r'(?m)^stages="(.*)"', (ROOT / ".ci/run").read_text(encoding="utf-8"))
    jobs = yaml.safe_load((ROOT / ".github/workflows/ci.yml").read_bytes())["jobs"]
    listed = [jobs[name]["strategy"]["matrix"]["stage"] for name in ("linux", "nightly")]
    assert [*listed[0], *listed[1]] == stages.split()
