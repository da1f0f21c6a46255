"""``splitbrain replay``: identical runs, divergences and invalid input."""

from __future__ import annotations

import gzip
import json
import sys
from pathlib import Path

import msgspec
import pytest

from splitbrain._version import __version__
from splitbrain.sim.cluster.recorder import Recorder
from splitbrain.sim.trace.read import read_trace
from tests.cli.conftest import TINY, Splitbrain

pytestmark = [pytest.mark.moderate, pytest.mark.usefixtures("without_matplotlib")]


def rewrite(run: Path, old: bytes, new: bytes) -> Path:
    """Write a copy of a run's trace with ``old`` replaced by ``new``, and a matching digest."""
    trace = read_trace(run / "trace.jsonl.gz")
    lines = gzip.decompress((run / "trace.jsonl.gz").read_bytes()).splitlines(keepends=True)[:-1]
    changed = [line.replace(old, new) for line in lines]
    assert changed != lines
    recorder = Recorder()
    recorder.pending = [msgspec.Raw(line.rstrip(b"\n")) for line in changed]
    recorder.next_id = len(lines) - 1
    path = run.parent / "changed.jsonl.gz"
    assert trace.end_us is not None
    recorder.write(path, trace.end_us)
    return path


def test_a_folder_and_its_trace_are_replayed(splitbrain: Splitbrain, run: Path) -> None:
    for given in (run, run / "trace.jsonl.gz"):
        done = splitbrain("replay", given)
        assert done.exit_code == 0
        assert "IDENTICAL: tiny seed 1" in done.stdout
        assert read_trace(run / "trace.jsonl.gz").digest in done.stdout


def test_json_reports_equal_digests(splitbrain: Splitbrain, run: Path) -> None:
    done = splitbrain("replay", run, "--json")
    found = json.loads(done.stdout)
    assert (done.exit_code, done.stderr, found["schema"]) == (0, "", "splitbrain.replay/1")
    assert found["identical"] and found["code"]["same"] and found["divergence"] is None
    assert found["digest"]["recorded"] == found["digest"]["replayed"]


@pytest.mark.slow
def test_nemesis_faults_are_replayed_from_the_trace(splitbrain: Splitbrain) -> None:
    done = splitbrain("run", "random-nemesis-liveness", "--json")
    folder = json.loads(done.stdout)["artifacts"]["folder"]
    assert splitbrain("replay", folder).exit_code == 0


def test_overrides_are_part_of_the_trace(splitbrain: Splitbrain, tiny: Path) -> None:
    done = splitbrain("run", tiny, "--set", "link.loss=30%", "--seed", 9, "--json")
    tiny.unlink()
    assert splitbrain("replay", json.loads(done.stdout)["artifacts"]["folder"]).exit_code == 0


@pytest.mark.slow
def test_a_protocol_beside_the_scenario_is_found_from_anywhere(
    splitbrain: Splitbrain, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    made = folder / "elsewhere"
    made.mkdir()
    module = "from splitbrain.protocols.dissemination.anti_entropy import AntiEntropy as Beside\n"
    (made / "lies_beside.py").write_text(module)
    own = TINY.replace("protocol: anti-entropy", "protocol: lies_beside:Beside")
    (made / "own.yaml").write_text(own)
    found = json.loads(splitbrain("run", made / "own.yaml", "--json").stdout)
    run = Path(found["artifacts"]["folder"]).resolve()
    assert found["artifacts"]["source"] == str((made / "own.yaml").resolve())
    forget(monkeypatch, "lies_beside")
    assert splitbrain("replay", run).exit_code == 0
    forget(monkeypatch, "lies_beside")
    (run / "result.json").unlink()  # a trace alone does not say where the protocol lies
    lost = splitbrain("replay", run)
    assert lost.exit_code == 2
    assert "No module named 'lies_beside'; run from the module's folder" in lost.stderr


def forget(monkeypatch: pytest.MonkeyPatch, module: str) -> None:
    """Unload ``module`` and remove its folder from ``sys.path``, as in a fresh process."""
    from splitbrain.scenarios.process.class_loading import _import

    _import.cache_clear()
    sys.modules.pop(module, None)
    monkeypatch.setattr(sys, "path", [p for p in sys.path if not p.endswith("elsewhere")])


@pytest.mark.slow
def test_a_divergence_shows_the_first_differing_event(splitbrain: Splitbrain, run: Path) -> None:
    done = splitbrain("replay", rewrite(run, b'"kind":"crash"', b'"kind":"leave"'))
    assert done.exit_code == 1
    output, event, *_ = done.stdout.splitlines()
    assert output.startswith(
        "DIFFERENT: the code is the same, and tiny seed 1 differs from event #"
    )
    assert event.startswith(f"  #{output.split('#')[1].removesuffix(' on')} ") and " leave" in event
    assert "the first different event is #" in done.stdout
    assert "in the recorded run" not in done.stdout
    assert "a is the recorded run, b is the replay" in done.stdout


@pytest.mark.slow
def test_changed_code_with_equal_events_is_reported(splitbrain: Splitbrain, run: Path) -> None:
    code = read_trace(run / "trace.jsonl.gz").header["code"]
    other = rewrite(run, f'"code":"{code}"'.encode(), b'"code":"0123456789abcdef"')
    done = splitbrain("replay", other)
    assert done.exit_code == 1
    assert f"recorded by 0123456789abcdef (version {__version__}), this is {code}" in done.stdout
    events = len(read_trace(other).events)
    same = f"SAME EVENTS: the code has changed since; tiny seed 1 gave the same {events:,} events"
    assert done.stdout.startswith(same)
    found = json.loads(splitbrain("replay", other, "--json").stdout)
    assert not found["identical"] and not found["code"]["same"]
    assert found["outcome"] == "same-events"
    assert [one["path"] for one in found["divergence"]["header"]] == ["code"]


@pytest.mark.slow
@pytest.mark.parametrize("command", ["replay", "trace"])
def test_each_kind_of_invalid_run_path_gets_its_own_hint(
    splitbrain: Splitbrain, tiny: Path, run: Path, command: str
) -> None:
    Path("empty").mkdir()
    Path("fuzzed").mkdir()
    Path("fuzzed/campaign.json").write_text("{}")
    (run / "cut.jsonl.gz").write_bytes((run / "trace.jsonl.gz").read_bytes()[:200])
    splitbrain("run", tiny, "--no-trace")
    for given, output in (
        ("nowhere", "allowed: the folder of a run"),
        (f"{run}x", f"did you mean '{run.name}'?"),
        ("fuzzed", "this is a campaign"),
        ("empty", "this folder contains no trace.jsonl.gz"),
        (tiny, f"this is a scenario, not a run of it; `splitbrain run {tiny}` makes one"),
        (run / "plan.yaml", "line 1"),
        (run / "cut.jsonl.gz", "truncated"),
        ("runs/tiny-seed1-untraced", "--no-trace"),
        ("runs", run.name),
    ):
        done = splitbrain(command, given)
        assert (done.exit_code, done.stdout) == (2, "")
        assert output in done.stderr


def test_a_trace_without_a_scenario_is_not_replayed(splitbrain: Splitbrain, tmp_path: Path) -> None:
    header = {"version": "1", "name": "x", "scenario": None, "seed": 1}
    more = {"nodes": [], "parameters": {}, "plan": [], "code": "0"}
    Recorder({**header, **more}).write(tmp_path / "x.jsonl", 0)
    done = splitbrain("replay", tmp_path / "x.jsonl")
    assert done.exit_code == 2
    assert "holds no scenario" in done.stderr


def test_a_run_of_another_release_passes_if_its_events_and_verdict_are_the_same(
    splitbrain: Splitbrain, run: Path
) -> None:
    older = rewrite(run, f'"version":"{__version__}"'.encode(), b'"version":"0.6.0"')
    older.replace(run / "trace.jsonl.gz")
    result = json.loads((run / "result.json").read_bytes())
    done = splitbrain("replay", run, "--json")
    found = json.loads(done.stdout)
    assert (done.exit_code, found["outcome"], found["identical"]) == (0, "same-events", False)

    (run / "result.json").write_text(json.dumps(result | {"verdict": "violated"}))
    done = splitbrain("replay", run)
    assert done.exit_code == 1 and "the verdict was violated, and is now" in done.stdout

    assert splitbrain("replay", rewrite(run, b'"seed":1', b'"seed":2')).exit_code == 1
