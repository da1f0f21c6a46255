"""``splitbrain check``: verdicts, exit codes and output."""

from __future__ import annotations

import json
import shlex
from pathlib import Path

import pytest

from splitbrain.sim.check.consistency_models import models_for_history_kind
from tests.cli.conftest import Splitbrain

pytestmark = pytest.mark.moderate


HEAD = '{"splitbrain_history":1,"model":"register"}\n'
WRITE = '{"client":"a","start":0,"end":10,"kind":"ok","op":"write","value":1}\n'
READ = '{"client":"b","start":20,"end":30,"kind":"ok","op":"read","result":RESULT}\n'


@pytest.fixture
def good(folder: Path) -> Path:
    path = folder / "good.jsonl"
    path.write_text(HEAD + WRITE + READ.replace("RESULT", "1"))
    return path


@pytest.fixture
def bad(folder: Path) -> Path:
    path = folder / "bad.jsonl"
    path.write_text(HEAD + WRITE + READ.replace("RESULT", "2"))
    return path


def test_a_linearizable_history_exits_with_0(splitbrain: Splitbrain, good: Path) -> None:
    done = splitbrain("check", good)
    assert (done.exit_code, done.stderr) == (0, "")
    assert done.stdout.splitlines() == [
        "OK: linearizable by model 'register'",
        "  2 operations, 2 returned, 1 object, 0 steps",
        "  evaluated: successful operations: 2; results that test the state: 1",
    ]


def test_a_violation_shows_the_operation_and_its_legal_results(
    splitbrain: Splitbrain, bad: Path
) -> None:
    done = splitbrain("check", bad)
    assert done.exit_code == 1
    assert "client b: read() → 2   [20 µs, 30 µs]  line 3" in done.stdout
    assert "it could have returned 1" in done.stdout


def test_json_describes_the_failure(splitbrain: Splitbrain, bad: Path) -> None:
    done = splitbrain("check", bad, "--json")
    assert done.exit_code == 1
    output = json.loads(done.stdout)
    assert (output["schema"], output["model"]) == ("splitbrain.check/1", "register")
    assert output["result"]["verdict"] == "violated"
    assert output["failure"]["operation"]["line"] == 3
    assert output["failure"]["possible"] == [1]
    assert [o["op"] for o in output["failure"]["prefix"]] == ["write"]


@pytest.mark.slow
def test_an_exhausted_budget_is_inconclusive(splitbrain: Splitbrain, folder: Path) -> None:
    lines = [
        f'{{"client":"c{n}","start":0,"end":9,"kind":"ok","op":"write","value":{n % 2}}}\n'
        for n in range(12)
    ]
    (folder / "hard.jsonl").write_text(HEAD + "".join(lines) + READ.replace("RESULT", "5"))
    done = splitbrain("check", "hard.jsonl", "--budget", "50")
    assert done.exit_code == 4
    assert "UNKNOWN: search budget of 50 steps exhausted" in done.stdout
    assert splitbrain("check", "hard.jsonl", "--budget", "1min").exit_code == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "options", "says"),
    [
        ("nothing", (), "unrecognized history format; the file begins with"),
        (HEAD + WRITE.replace('"a"', "[]"), (), "line 2: field 'client': invalid value []"),
        (HEAD + WRITE, ("--model", "kv"), "which model 'kv' does not have"),
        (HEAD + WRITE, ("--model", "register_"), "did you mean 'register'?"),
        (HEAD + WRITE, ("--budget", "lots"), "budget: expected a number of steps"),
        (HEAD + WRITE, ("--budget", "0"), "must be at least 1"),
        (HEAD + WRITE, ("--format", "edn"), "line 1: a map needs a value for every key"),
        (
            '{"splitbrain_history":1}\n' + WRITE.replace("write", "add"),
            (),
            "operations (add) match set or counter; specify one",
        ),
    ],
)
def test_invalid_input_exits_with_2(
    splitbrain: Splitbrain, folder: Path, text: str, options: tuple[str, ...], says: str
) -> None:
    (folder / "some.jsonl").write_text(text)
    done = splitbrain("check", "some.jsonl", *options)
    assert (done.exit_code, done.stdout) == (2, "")
    assert says in done.stderr


def test_a_missing_file_exits_with_2(splitbrain: Splitbrain) -> None:
    done = splitbrain("check", "nowhere.jsonl")
    assert done.exit_code == 2
    assert "nowhere.jsonl: cannot read the file (No such file or directory)" in done.stderr


STALE = [
    '{"client":"a","start":0,"end":10,"kind":"ok","op":"write","key":"x","value":1}\n',
    '{"client":"b","start":20,"end":30,"kind":"ok","op":"read","key":"x","result":null}\n',
    '{"client":"b","start":5000000,"end":5000010,"kind":"ok","op":"read","key":"x","result":1}\n',
    '{"client":"a","start":5000000,"end":5000010,"kind":"ok","op":"read","key":"x","result":1}\n',
]


def test_each_consistency_has_its_verdict(splitbrain: Splitbrain, folder: Path) -> None:
    (folder / "stale.jsonl").write_text(HEAD + "".join(STALE))
    done = splitbrain("check", "stale.jsonl", "--consistency", "all")
    assert done.exit_code == 1
    verdicts = dict(line.split()[:2] for line in done.stdout.splitlines()[1:10])
    assert verdicts.pop("linearizable") == "violated"
    assert {*verdicts} == {*models_for_history_kind("operations")} - {"linearizable"}
    assert {*verdicts.values()} == {"ok"}
    assert "\nstrongest that holds: sequential, eventual\n" in done.stdout
    found = json.loads(splitbrain("check", "stale.jsonl", "--consistency", "all", "--json").stdout)
    assert found["strongest"] == ["sequential", "eventual"]
    assert "\nnot linearizable: client b: read('x') → None cannot be linearized" in done.stdout
    assert splitbrain("check", "stale.jsonl", "--consistency", "sequential").exit_code == 0
    late = splitbrain("check", "stale.jsonl", "--consistency", "eventual", "--within", "6s")
    assert late.exit_code == 4 and "no read of 'x' began more than 6s after" in late.stdout
    early = splitbrain(
        "check", "stale.jsonl", "--consistency", "eventual", "--within", "1us", "--json"
    )
    assert early.exit_code == 1
    found = json.loads(early.stdout)["consistency"]["eventual"]
    assert found["verdict"] == "violated" and "read('x') → None" in str(found["counterexample"])
    wrong = splitbrain("check", "stale.jsonl", "--consistency", "all", "--within", "soon")
    assert wrong.exit_code == 2 and "within soon" in wrong.stderr


def test_an_inconclusive_model_is_ignored_if_a_stronger_one_holds(
    splitbrain: Splitbrain, folder: Path
) -> None:
    (folder / "short.jsonl").write_text(
        HEAD + WRITE + READ.replace("RESULT", "1")
    )  # no final reads
    done = splitbrain("check", "short.jsonl", "--consistency", "all", "--json")
    found = json.loads(done.stdout)
    assert found["consistency"]["eventual"]["verdict"] == "unknown"
    assert (found["strongest"], done.exit_code) == (["linearizable"], 0)


@pytest.mark.slow
@pytest.mark.usefixtures("without_matplotlib")
@pytest.mark.parametrize(
    ("arguments", "verdicts"),
    [
        # A partitioned leader serves stale reads, in an order that its clients cannot fault.
        ("stale-reads", {"linearizable": "violated", "sequential": "ok", "causal": "ok"}),
        # Three servers never replicate.
        ("single-copy-register --seed 7 --set nodes=3", {"sequential": "violated", "causal": "ok"}),
    ],
)
def test_run_can_violate_a_model_and_satisfy_a_weaker_one(
    splitbrain: Splitbrain, arguments: str, verdicts: dict[str, str]
) -> None:
    checks = f"checks=[{', '.join(verdicts)}]"
    done = splitbrain("run", *arguments.split(), "--set", checks, "--no-trace", "--json")
    assert {one["check"]: one["verdict"] for one in json.loads(done.stdout)["checks"]} == verdicts


MIXED = """\
{:process 0, :type :invoke, :f :write, :value {1 2 "a" #{:x 3} nil 4}}
{:process 0, :type :ok, :f :write, :value nil}
{:process 1, :type :invoke, :f :write, :value 1}
{:process 1, :type :ok, :f :write, :value 1}
{:process 1, :type :invoke, :f :read, :value nil}
{:process 1, :type :ok, :f :read, :value {1 2 "a" #{:x 3} nil 4}}
"""


def test_values_of_all_kinds_are_shown(splitbrain: Splitbrain, folder: Path) -> None:
    (folder / "mixed.edn").write_text(MIXED)
    done = splitbrain("check", "mixed.edn")
    assert done.exit_code == 1 and "read() → {'a': {':x', 3}, 1: 2, None: 4}" in done.stdout
    output = json.loads(splitbrain("check", "mixed.edn", "--json").stdout)
    assert output["failure"]["operation"]["result"] == {"a": [":x", 3], "1": 2, "None": 4}


def test_an_ambiguous_initial_value_is_inconclusive_until_given(
    splitbrain: Splitbrain, folder: Path
) -> None:
    lines = MIXED.splitlines()
    (folder / "odd.edn").write_text(
        "\n".join([*lines[4:], "{:process :nemesis, :type :info, :f :x}", *lines[2:4]])
    )
    done = splitbrain("check", "odd.edn")
    assert done.exit_code == 4
    assert 'use --initial \'{"a" #{":x" 3} 1 2 nil 4}\' if so' in done.stdout
    assert "  ignored: nemesis events (1)" in done.stdout.splitlines()
    option = shlex.split(done.stdout.split("; use ")[1].split(" if so")[0])
    settled = json.loads(splitbrain("check", "odd.edn", *option, "--json").stdout)
    assert settled["failure"] is None
    assert splitbrain("check", "odd.edn", "--initial", "nil").exit_code == 1
    output = json.loads(splitbrain("check", "odd.edn", "--json").stdout)
    assert output["notes"] == ["ignored: nemesis events (1)"]
    assert output["result"]["verdict"] == "unknown" and output["failure"] is not None


def test_reading_a_failed_write_prints_a_hint_about_timeouts(
    splitbrain: Splitbrain, bad: Path
) -> None:
    failed = WRITE.replace('"ok"', '"fail"').replace('"value":1', '"value":2')
    assert "timed out" not in splitbrain("check", bad).stdout
    bad.write_text(HEAD + failed + READ.replace("RESULT", "2"))
    done = splitbrain("check", bad)
    assert done.exit_code == 1
    assert done.stdout.splitlines()[-2:] == [
        "written by an operation that failed (if it only timed out, record an info):",
        "  client a: write(2) → failed  line 2",
    ]
    bad.write_text(HEAD + failed + WRITE.replace('"value":1', '"value":2') + READ)
    bad.write_text(bad.read_text().replace("RESULT", "3"))
    assert "timed out" not in splitbrain("check", bad).stdout
