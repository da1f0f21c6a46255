"""``splitbrain check`` on transaction histories: the guide's examples and malformed files."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from splitbrain.sim.check.consistency_models import models_for_history_kind
from tests.cli.conftest import Splitbrain

pytestmark = pytest.mark.moderate


JSON = """\
{"process": 0, "type": "invoke", "f": "txn", "value": [["append", 3, 1]]}
{"process": 0, "type": "ok", "f": "txn", "value": [["append", 3, 1]]}
{"process": 1, "type": "invoke", "f": "txn", "value": [["r", 3, null], ["append", 4, 2]]}
{"process": 1, "type": "ok", "f": "txn", "value": [["r", 3, ANSWER], ["append", 4, 2]]}
"""


def test_json_has_a_verdict_per_isolation_level(splitbrain: Splitbrain, folder: Path) -> None:
    (folder / "history.json").write_text(JSON.replace("ANSWER", "[]"))
    done = splitbrain("check", "history.json", "--consistency", "all", "--json")
    assert done.exit_code == 1
    output = json.loads(done.stdout)["consistency"]
    verdicts = {name: result["verdict"] for name, result in output.items()}
    assert verdicts == dict.fromkeys(models_for_history_kind("transactions"), "ok") | {
        "strict-serializable": "violated"
    }
    assert "T1 had ended before T2 began" in str(output["strict-serializable"])


@pytest.mark.parametrize(
    ("wrong", "right", "code", "says"),
    [
        ('"append", 4', '"apend", 4', 2, "operation 1 (line 3) is not a valid txn"),
        ('["r", 3, ANSWER]', '["r", 4, []]', 2, "do not match the invocation"),
        ("ANSWER", "1", 4, "3 is a list, but a read returned 1 (line 3)"),
        ("ANSWER", "[1, 2]", 1, "T1 read 3 with 2, which no transaction wrote"),
    ],
)
def test_malformed_transactions_are_explained(
    splitbrain: Splitbrain, folder: Path, wrong: str, right: str, code: int, says: str
) -> None:
    text = JSON.replace(wrong, right).replace("ANSWER", "[]")
    (folder / "history.json").write_text(text)
    done = splitbrain("check", "history.json", "--consistency", "serializable")
    assert done.exit_code == code and says in done.stdout + done.stderr, done.stdout
