"""The simulator confirms a counterexample, unless no script can stand for it."""

import json

import pytest
from click.testing import CliRunner

import splitbrain as sb
from splitbrain.cli import main
from tests.scenarios.tellers import Teller, hears_in_order

pytestmark = pytest.mark.moderate

TELLS = [{"at": f"{n}ms", "node": "n1", "invoke": "Tell", "with": {"number": n}} for n in (1, 2)]
OWN = "tests.search.episodes.classes"


def explored(**options):
    scenario = {"protocol": Teller, "nodes": 2, "workload": TELLS, "checks": "auto"}
    scenario["duration"] = "1s"
    return sb.explore(scenario, timeouts=0, **options)


def test_counterexample_is_stored_as_a_script_that_fails_and_shrinks(tmp_path):
    result = explored(out=tmp_path / "found")
    assert result.run.on == "simulator"
    assert len(result.run.scenario.written["script"]["moves"]) == 4
    assert sb.run(result.folder / "scenario.yaml").verdict == "violated"
    assert "script" in sb.shrink(result.folder).raw


@pytest.mark.parametrize(
    ("name", "options"),
    [
        ("two-phase-commit", {"mistake": "decides-before-all-votes"}),
        ("two-phase-commit", {"mistake": "aborts-in-doubt", "timeouts": 1, "drops": 1}),
    ],
)
def test_script_of_a_seeded_bug_passes_without_that_bug(name, options):
    script = sb.explore(name, **options).run.scenario.written
    assert sb.run(script, trace=False).verdict == "violated"
    assert sb.run(script, mistake=None, trace=False).verdict != "violated"


@pytest.mark.filterwarnings("default:no script stands")
def test_counterexample_without_a_script_is_only_replayed(tmp_path):
    result = explored(checks=[], invariants=[hears_in_order], out=tmp_path / "found")
    assert result.run.on == "explorer"
    stored = json.loads((result.folder / "result.json").read_text(encoding="utf-8"))
    del stored["on"]  # which 2.0 wrote only in the trace
    (result.folder / "result.json").write_text(json.dumps(stored), encoding="utf-8")
    for source in (result.run, result.folder):
        with pytest.raises(sb.ArgumentError, match="only `splitbrain replay"):
            sb.shrink(source)
    arguments = ["run", str(result.folder / "scenario.yaml"), "--out", str(tmp_path / "run")]
    assert "only `splitbrain replay" in " ".join(CliRunner().invoke(main, arguments).stderr.split())


@pytest.mark.filterwarnings("ignore:.*clock")
@pytest.mark.parametrize(
    ("name", "verdict"),
    [
        ("Lease", "unknown"),
        ("TimedLease", "unknown"),
        ("LeaseWithClock", "unknown"),
        ("BoldLease", "violated"),
        ("NeverReleases", "violated"),
    ],
)
def test_timeout_convicts_only_if_it_may_be_early_or_is_on_time(name, verdict):
    result = sb.explore(f"{OWN}:{name}", nodes=2, timeouts=1)
    assert result.verdict == verdict
    assert ("may have fired early" in result.verdict.why) == (verdict == "unknown")


def test_search_that_stopped_at_an_early_timer_is_not_called_too_large():
    done = CliRunner().invoke(main, ["explore", f"{OWN}:Lease", "--nodes", "2"])
    assert done.exit_code == 4 and "fired early" in " ".join(done.stdout.split())
    assert "to complete the search" not in done.stdout
