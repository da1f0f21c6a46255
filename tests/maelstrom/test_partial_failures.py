"""Nodes that answer most requests correctly must not pass on the strength of those alone."""

from __future__ import annotations

import pytest

from tests.maelstrom.command_lines import edit
from tests.maelstrom.conftest import maelstrom

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("virtual_time")]
SHORT = "--node-count 2 --time-limit 1 --rate 60"


def alter_replies(condition: str, statement: str) -> None:
    anchor = '"""Send a message."""'
    edit("node.py", anchor, f"if dest[0] == 'c' and {condition}: {statement}")


@pytest.mark.parametrize(
    ("statement", "exit_code", "message"),
    [("return", 2, "no cas succeeded"), ("body['type'] = 'ok'", 1, "no valid reply to cas")],
)
def test_rejected_cas_does_not_count_as_a_success(statement, exit_code, message):
    alter_replies("body['type'] == 'cas_ok'", statement)
    line = f"-w lin-kv --bin lin_kv.py {SHORT} --concurrency 4n"
    assert message in maelstrom(line, exit_code)["why"]


@pytest.mark.parametrize("read", ["'text'", "7"])
def test_write_only_transactions_do_not_excuse_malformed_reads(read):
    steps = f"[[f, k, {read} if f == 'r' else v] for f, k, v in body['txn']]"
    alter_replies("'txn' in body", f"body['txn'] = {steps}")
    line = f"-w txn-list-append --bin txn.py {SHORT} --consistency-models read-committed"
    result = maelstrom(line, 1)
    assert "malformed reply" in result["why"]
    assert "stricter than Maelstrom" in result["metrics"]["maelstrom"]["notes"][0]


@pytest.mark.parametrize("node", ["n0", "n1"])
def test_final_polls_read_each_log_from_every_node(node):
    edit("node.py", "class Node:", "START = time.time()\nclass Node:")
    late = f"self.id == '{node}' and time.time() > START + 5 and body.get('msgs', {{}}).get('0')"
    alter_replies(late, "del body['msgs']['0'][0]")
    assert "poll skip" in maelstrom(f"-w kafka --bin kafka.py {SHORT} --key-count 1", 1)["why"]
