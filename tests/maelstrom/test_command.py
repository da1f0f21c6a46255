"""``splitbrain maelstrom test``: usage errors, misbehaving nodes, output files and trust."""

from __future__ import annotations

import json
import os
import shutil
from pathlib import Path

import pytest

from splitbrain.sim.history.edn import parse_first_value
from splitbrain.sim.programs.program_files import (
    is_command_trusted,
    mark_command_trusted,
    program_digest,
)
from tests.maelstrom.command_lines import BROADCAST, ECHO, edit
from tests.maelstrom.conftest import cli, maelstrom

pytestmark = pytest.mark.moderate


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--bin missing", "missing was not found"),
        ("--workload ecko", "unique-ids"),
        ("--rate nan", "expected a number"),
        ("--concurrency n2", "such as 2n"),
        ("--availability 2", "from 0 to 1"),
        ("--nemesis partiton", "did you mean"),
        ("--consistency-models read-commited", "read-committed"),
        ("--set nodes=[cat]", "does not start with c"),
        ("--out go", "not a run folder"),
        ("--frobnicate", "No such option"),
    ],
)
def test_usage_error_exits_with_254(examples: Path, options: str, message: str) -> None:
    result = cli(f"maelstrom test {ECHO} {options}")
    assert result.exit_code == 254 and message in result.output, result.output


@pytest.mark.slow
@pytest.mark.parametrize(
    ("handler", "exit_code", "message"),
    [
        ("echo: print('hello', flush=True)", 1, "n0 printed 'hello', which is not a message"),
        ("init: None", 1, "n0 did not send init_ok"),
        ("init: {'type': 'error'}", 1, "n0 answered init with error"),
        ("echo: node.send('n7', {})", 1, "n0 sent a message with the dest 'n7'"),
        ("echo: node.send('n0', body)", 2, "budget of 100 messages"),
        ("echo: {**body, 'type': 'echo_ok', 'extra': 1}", 1, "unexpected key 'extra'"),
        ("echo: None", 1, "no echo: timeout"),
    ],
)
def test_misbehaviour_is_explained(
    virtual_time: None, handler: str, exit_code: int, message: str
) -> None:
    name, result = handler.split(":", 1)
    code = f"node.id = 'n0'\n@node.on\ndef {name}(src, body): return {result}\nnode.run()"
    edit("echo.py", "node.run()", code)
    assert message in maelstrom(f"{ECHO} --max-messages 100", exit_code)["why"]
    assert cli("trace run").exit_code == 0


@pytest.mark.slow
def test_the_report_of_an_exit_has_the_last_step_and_quotes_stderr_once(virtual_time: None) -> None:
    handler = "def echo(src, body): print('giving up', file=sys.stderr, flush=True); os._exit(7)"
    edit("echo.py", "node.run()", f"import os, sys\n@node.on\n{handler}\nnode.run()")
    lines = cli(f"maelstrom test {ECHO}").stdout.splitlines()
    assert "exited with status 7" in lines[0]
    assert any("receives echo" in line and line.endswith("fails (exit)") for line in lines)
    assert [line for line in lines if "giving up" in line] == ["  n0 stderr: giving up"]


@pytest.mark.slow
def test_run_without_operations_is_unknown(virtual_time: None) -> None:
    assert "no operation was invoked" in maelstrom(f"{ECHO} --rate 0", 2)["why"]


@pytest.mark.slow
def test_timeout_under_faults_is_not_blamed_on_the_reply_alone(virtual_time: None) -> None:
    crash = "--set 'faults=[{at: 500ms, crash: n0}]'"
    call = "--set 'traffic.calls=[{at: 800ms, client: c1, echo: {echo: hello}}]'"
    why = {c["check"]: c["why"] for c in maelstrom(f"{ECHO} {crash} {call}", 1)["checks"]}
    assert "either the faults prevented it" in why["maelstrom[replies]"]


@pytest.mark.slow
def test_availability_counts_timeouts(virtual_time: None) -> None:
    line = "-w lin-kv --node-count 2 --bin lin_kv.py --time-limit 30 --nemesis pause"
    assert "unavailable" in maelstrom(f"{line} --availability total", 1)["why"]
    assert maelstrom(f"{line} --availability 0.1")["verdict"] == "ok"


@pytest.mark.slow
@pytest.mark.filterwarnings("default::UserWarning")
def test_files_and_logs_describe_the_run(virtual_time: None) -> None:
    options = "--out run --log-stderr --log-net-send --log-net-recv \N{EN DASH}-nemesis"
    result = cli(f"maelstrom test {BROADCAST} {options}")
    for text in ("write --nemesis", "n0 learned [0]", 'send {"id"', 'recv {"id"', "msgs-per-op"):
        assert text in result.output
    assert "learned [0]" in Path("run/node-logs/n0.log").read_text(encoding="utf-8")
    results = parse_first_value(Path("run/results.edn").read_text(encoding="utf-8"))
    assert results[":valid?"] is True
    broadcasts = results[":stats"][":by-f"][":broadcast"][":count"]
    assert results[":net"][":servers"][":msg-count"] == 2 * broadcasts > 0  # gossip and ack


@pytest.mark.slow
@pytest.mark.filterwarnings("default::UserWarning")
def test_nemesis_interval_gives_a_warning_only_with_auto(virtual_time: None) -> None:
    line = "maelstrom test -w echo --bin echo.py --node-count 2 --time-limit 1 --nemesis-interval 1"
    assert "--nemesis-interval is ignored" in cli(f"{line} --nemesis auto").output
    assert "--nemesis-interval is ignored" not in cli(f"{line} --nemesis partition").output


@pytest.mark.slow
def test_example_scenario_loses_the_dropped_message(virtual_time: None) -> None:
    result = cli("run lost-message.yaml --trust --json")
    assert json.loads(result.stdout)["verdict"] == "violated", result.output


@pytest.mark.slow
def test_fault_selects_messages_by_type_and_stricter_check_is_named(virtual_time: None) -> None:
    drop = "--set 'faults=[{at: 0s, message: {from: n0, to: n1}, does: drop, type: gossip}]'"
    notes = []
    for readers in (("c1", "c2"), ("c2", "c1")):
        calls = [{"at": "1s", "client": "c1", "broadcast": {"message": 7}}]
        calls += [{"at": f"{12 + n}s", "client": c, "read": {}} for n, c in enumerate(readers)]
        result = maelstrom(f"{BROADCAST} bug {drop} --set 'traffic.calls={json.dumps(calls)}'", 1)
        notes.append("".join(result["metrics"]["maelstrom"]["notes"]))
    assert not notes[0] and "stricter than Maelstrom" in notes[1]


@pytest.mark.slow
def test_another_users_run_starts_no_program_without_trust(virtual_time: None) -> None:
    edit("echo.py", "node.run()", f"open({str(Path('started').resolve())!r}, 'w')\nnode.run()")
    maelstrom(f"{ECHO} bug", 1)
    assert cli("replay run").exit_code == 0
    Path("started").unlink()
    shutil.rmtree("cache")
    for command in (
        "replay run",
        "shrink run",
        "decided run",
        "run run/scenario.yaml",
        "campaign run/scenario.yaml",
    ):
        result = cli(command)
        assert result.exit_code == 2 and "--trust" in result.output, (command, result.output)
    assert not Path("started").exists()
    assert cli("replay run --trust").exit_code == 0
    assert cli("replay run").exit_code == 2


@pytest.mark.slow
def test_campaign_does_not_reuse_results_of_a_changed_program(virtual_time: None) -> None:
    maelstrom(ECHO)
    campaign = "campaign run/scenario.yaml --num-seeds 2 --workers 1"
    assert cli(campaign).exit_code == 0
    edit("echo.py", '"bug" in', '"bug" not in')
    assert cli(campaign).exit_code == 1


def test_trust_covers_one_command_in_one_place(
    examples: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    mark_command_trusted(["echo.py", "a"])
    assert is_command_trusted(["./echo.py", "a"]) and not is_command_trusted(["echo.py", "b"])
    shutil.copy("echo.py", "go")
    monkeypatch.chdir("go")
    assert not is_command_trusted(["echo.py", "a"])


def test_digest_covers_imported_modules_only(examples: Path) -> None:
    before = program_digest(["echo.py"])
    edit("kafka.py", "Workload", "The workload")
    assert program_digest(["echo.py"]) == before
    edit("node.py", "minimal", "small")
    assert program_digest(["echo.py"]) != before


@pytest.mark.parametrize(
    ("module", "covered"),
    [
        ("lib/retry.js", True),
        ("lib/index.js", True),
        ("util.js", True),
        ("lib/old.js", False),
        ("v1/retry.js", False),
    ],
)
def test_digest_follows_imports_into_directories(tmp_path, module, covered):
    script, file = tmp_path / "main.js", tmp_path / module
    script.write_text("require('./lib/retry')")
    (tmp_path / "lib").mkdir()
    (tmp_path / "lib/retry.js").write_text("require('../util')")
    file.parent.mkdir(exist_ok=True)
    file.write_text("1")
    before = program_digest([str(script)])
    file.write_text("2")
    assert (program_digest([str(script)]) != before) == covered


@pytest.mark.skipif(os.name == "nt", reason="Windows resolves .. before links")
def test_trust_does_not_extend_to_another_file_behind_a_link(examples: Path) -> None:
    mark_command_trusted(["echo.py", "node.py"])
    Path("go/inner").mkdir()
    Path("link").symlink_to("go/inner")
    for name in ("echo.py", "node.py"):
        shutil.copy(name, "go")
    assert is_command_trusted(["go/../echo.py", "node.py"])
    assert not is_command_trusted(["link/../echo.py", "node.py"])
    assert not is_command_trusted(["echo.py", "link/../node.py"])


def test_digest_covers_a_module_with_a_dot_in_its_name(tmp_path: Path) -> None:
    script, module = tmp_path / "main.js", tmp_path / "raft.core.js"
    script.write_text("require('./raft.core')")
    module.write_text("before")
    before = program_digest(["node", str(script)])
    module.write_text("after")
    assert program_digest(["node", str(script)]) != before
