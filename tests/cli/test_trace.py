"""``splitbrain trace``: events by filters, causes, cones, clocks, ShiViz."""

from __future__ import annotations

import gzip
import json
from pathlib import Path

import pytest

from splitbrain.sim.trace.happens_before import causal_past_and_future
from splitbrain.sim.trace.query import causal_chain
from splitbrain.sim.trace.read import Trace, read_trace
from splitbrain.sim.trace.shiviz import format_shiviz_file
from tests.cli.conftest import Splitbrain

pytestmark = pytest.mark.moderate


@pytest.fixture
def trace(run: Path) -> Trace:
    return read_trace(run / "trace.jsonl.gz")


def ids(output: str) -> list[int]:
    """The ids of the events in the output, a line each."""
    return [int(line.partition("#")[2].split()[0]) for line in output.splitlines()]


def test_without_a_filter_every_event_has_its_line(
    splitbrain: Splitbrain, run: Path, trace: Trace
) -> None:
    done = splitbrain("trace", run)
    assert (done.exit_code, done.stderr) == (0, "")
    assert ids(done.stdout) == list(range(len(trace.events)))


@pytest.mark.parametrize(
    "line",
    [
        "trace RUN",
        "replay RUN",
        "diff RUN RUN",
        "view RUN",
        "plot RUN",
        "convert RUN --to sqlite",
        "ask RUN VALUES(1)",
        "shrink RUN",
        "decided RUN",
    ],
)
def test_every_reader_names_a_cut_trace_and_a_damaged_result(
    line: str, splitbrain: Splitbrain, run: Path, tmp_path: Path
) -> None:
    if line.startswith("plot"):
        pytest.importorskip("matplotlib")
    lines = gzip.decompress((run / "trace.jsonl.gz").read_bytes()).splitlines(keepends=True)
    damaged = tmp_path / "damaged"
    damaged.mkdir()
    (damaged / "trace.jsonl").write_bytes(b"".join(lines[:9]))
    (damaged / "result.json").write_bytes((run / "result.json").read_bytes()[:50])
    notes = splitbrain(*(damaged if word == "RUN" else word for word in line.split())).stderr
    assert "trace.jsonl has no end line" in notes
    assert "result.json is damaged" in notes


def test_explain_names_a_cut_trace_and_a_damaged_result(splitbrain: Splitbrain) -> None:
    splitbrain("run", "two-phase-partition", "--mistake", "aborts-in-doubt", "--out", "failed")
    file = Path("failed/trace.jsonl.gz")
    lines = gzip.decompress(file.read_bytes()).splitlines(keepends=True)
    file.write_bytes(gzip.compress(b"".join(lines[:9])))
    done = splitbrain("explain", "failed")
    assert done.exit_code == 0 and "trace.jsonl.gz has no end line" in done.stderr
    Path("failed/result.json").write_text("{")
    done = splitbrain("explain", "failed")
    assert done.exit_code == 2 and "result.json is missing or invalid" in done.stderr


def test_a_cached_query_warns_too_but_only_of_damage(splitbrain: Splitbrain, run: Path) -> None:
    assert splitbrain("ask", run, "VALUES(1)", "--json").stderr == ""
    (run / "result.json").write_text("{")
    for _ in range(2):
        notes = splitbrain("ask", run, "VALUES(1)", "--json").stderr
        assert ("result.json is damaged" in notes, "end line" in notes) == (True, False)


def test_an_event_must_match_all_filter_terms(
    splitbrain: Splitbrain, run: Path, trace: Trace
) -> None:
    wanted = [e["id"] for e in trace.events if e["kind"] == "message" and e["node"] == "n1"]
    assert wanted
    assert ids(splitbrain("trace", run, "kind=message", "node=n1").stdout) == wanted
    assert ids(splitbrain("trace", run, "kind=message node=n1").stdout) == wanted


def test_a_text_with_blanks_need_not_be_quoted_twice(splitbrain: Splitbrain, run: Path) -> None:
    bare = splitbrain("trace", run, "text=n2 crashes at")
    quoted = splitbrain("trace", run, 'text="n2 crashes at"')
    assert bare.stdout == quoted.stdout
    assert len(bare.stdout.splitlines()) == 2  # the fault begins, the fault ends


def test_limit_truncates_the_output_with_a_note(
    splitbrain: Splitbrain, run: Path, trace: Trace
) -> None:
    done = splitbrain("trace", run, "--limit", 3)
    assert ids(done.stdout) == [0, 1, 2]
    assert f"3 of {len(trace.events):,} events" in done.stderr
    assert len(ids(splitbrain("trace", run, "--limit", 0).stdout)) == len(trace.events)


def test_an_empty_result_is_noted_on_stderr(splitbrain: Splitbrain, run: Path) -> None:
    done = splitbrain("trace", run, "node=n9")
    assert (done.exit_code, done.stdout) == (0, "")
    assert "no event matches" in done.stderr


def test_why_shows_the_causes(splitbrain: Splitbrain, run: Path, trace: Trace) -> None:
    last = max(e["id"] for e in trace.events if e["kind"] == "message")
    done = splitbrain("trace", run, "--why", last, "--limit", 0)
    chain = [event["id"] for event in causal_chain(trace, last)]
    assert ids(done.stdout) == chain
    folded = splitbrain("trace", run, "--why", last)
    assert "times before, back to #" in folded.stdout and ids(folded.stdout)[-1] == chain[-1]
    assert all("because #" in line for line in done.stdout.splitlines()[1:])


def test_a_cone_shows_past_and_future(splitbrain: Splitbrain, run: Path, trace: Trace) -> None:
    middle = next(e["id"] for e in trace.events if e["kind"] == "operation")
    past, future = causal_past_and_future(trace, middle)
    lines = splitbrain("trace", run, "--cone", middle).stdout.splitlines()
    assert ids("\n".join(lines)) == [*past, middle, *future]
    words = [line.split()[0] for line in lines]
    assert words == ["past"] * len(past) + ["this"] + ["future"] * len(future)
    chosen = ids(splitbrain("trace", run, "--cone", middle, "kind=message").stdout)
    assert 0 < len(chosen) < len(lines)


def test_clocks_are_shown(splitbrain: Splitbrain, run: Path) -> None:
    done = splitbrain("trace", run, "--clocks", "--limit", 1)
    assert done.stdout.rstrip().endswith("[n1:1]")
    found = json.loads(splitbrain("trace", run, "--clocks", "--json").stdout)["events"]
    assert found[0]["clock"] == {"n1": 1}
    last = found[-1]["id"]
    for chosen in (["--why", last], ["--cone", last], ["kind=message"]):  # of some the same
        some = json.loads(splitbrain("trace", run, "--clocks", "--json", *chosen).stdout)["events"]
        assert some and some == [found[event["id"]] for event in some]


def test_json_has_the_events_as_they_are(splitbrain: Splitbrain, run: Path, trace: Trace) -> None:
    found = json.loads(splitbrain("trace", run, "kind=timer", "--limit", 2, "--json").stdout)
    timers = [event for event in trace.events if event["kind"] == "timer"]
    assert found["schema"] == "splitbrain.events/1"
    assert found["events"] == timers[:2]
    assert (found["events_matching"], found["events_total"]) == (len(timers), len(trace.events))
    assert found["digest"] == trace.digest


def test_shiviz_export_goes_to_a_file_or_stdout(
    splitbrain: Splitbrain, run: Path, trace: Trace
) -> None:
    assert splitbrain("trace", run, "--shiviz", "run.log").exit_code == 0
    assert Path("run.log").read_text() == "".join(format_shiviz_file(trace))
    assert splitbrain("trace", run, "--shiviz", "-").stdout == "".join(format_shiviz_file(trace))


@pytest.mark.parametrize(
    ("args", "output"),
    [
        (["--why", 10**9], "no event has the id 1000000000"),
        (["--cone", 10**9], "no event has the id"),
        (["--why", 1, "--cone", 1], "cannot be combined"),
        (["--why", "x"], "--why"),
        (["kind=messagex"], "did you mean 'message'?"),
        (["nod=n1"], "did you mean 'node'?"),
        (["n1"], "text=n1"),
        (["t=5"], "5"),
        (["--logs", "--json"], "--logs"),
        (["--shiviz", "x", "kind=drop"], "--shiviz"),
        (["--shiviz", "no/such/folder/.."], ""),
    ],
)
def test_invalid_options_and_filters_are_explained(
    splitbrain: Splitbrain, run: Path, args: list[object], output: str
) -> None:
    done = splitbrain("trace", run, *args)
    assert (done.exit_code, done.stdout) == (2, "")
    assert output in done.stderr


@pytest.mark.slow
def test_logs_shows_each_printed_line_after_its_time_and_node(
    splitbrain: Splitbrain, run: Path
) -> None:
    Path("chatty.py").write_text(
        "import time\ntime.sleep(1)\nprint('one')\nprint('two')\ntime.sleep(9)"
    )
    Path("chatty.yaml").write_text(
        "{name: chatty, title: Prints, protocol: command, nodes: 2, duration: 2s, "
        "parameters: {command: python chatty.py}}"
    )
    splitbrain("run", "chatty.yaml", "--trust", "--out", "chatty-run")
    done = splitbrain("trace", "chatty-run", "--logs", "node=n2")
    lines = [line.split() for line in done.stdout.splitlines()]
    assert [line[1:] for line in lines] == [["n2", "one"], ["n2", "two"]]
    assert lines[0][0].startswith("1.0")
    silent = splitbrain("trace", run, "--logs")
    assert not silent.stdout
    assert "no program printed" in silent.stderr


def logs_of_a_failing_program(splitbrain: Splitbrain, ending: str, **parameters: str) -> str:
    Path("failing.py").write_text(f"print('no such', 'config')\n{ending}")
    parameters["command"] = "python failing.py"
    scenario = {"protocol": "command", "nodes": 1, "duration": "2s", "parameters": parameters}
    Path("failing.yaml").write_text(json.dumps(scenario))
    splitbrain("run", "failing.yaml", "--trust", "--out", "failing-run")
    return splitbrain("trace", "failing-run", "--logs").stderr


@pytest.mark.parametrize(
    ("ending", "error"), [("raise SystemExit(3)", "status 3"), ("assert False", "AssertionError")]
)
def test_logs_shows_the_output_and_the_error_of_the_step_that_failed(
    splitbrain: Splitbrain, ending: str, error: str
) -> None:
    shown = logs_of_a_failing_program(splitbrain, ending)
    assert "no such config" in shown and "n1 failed" in shown and error in shown
    assert "no program printed" not in shown


def test_logs_names_the_log_files_of_a_server_that_never_became_ready(
    splitbrain: Splitbrain,
) -> None:
    shown = logs_of_a_failing_program(splitbrain, "raise SystemExit(3)", ready="listening")
    assert shown == f"each node's complete output is in {Path('failing-run/node-logs')}\n"
    assert Path("failing-run/node-logs/n1.log").read_text().startswith("no such config\n")
