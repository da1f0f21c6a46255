"""Nodes that Maelstrom would reject must fail here too, and its options must be accepted."""

from __future__ import annotations

import json
from itertools import pairwise
from pathlib import Path
from random import Random

import pytest

from splitbrain.protocols.values import Map
from splitbrain.report.maelstrom import missing_key_remarks
from splitbrain.scenarios.checks.maelstrom_workloads.maelstrom_isolation import (
    check_isolation,
    parse_consistency_models,
)
from splitbrain.scenarios.traffic.maelstrom.generators import GENERATORS
from splitbrain.scenarios.traffic.parse import parse_traffic
from splitbrain.sim.check.linearizable import Budget
from splitbrain.sim.faults.nemesis import draw_plan
from splitbrain.sim.faults.nemesis_spec import find_kinds_by_name, parse_nemesis
from splitbrain.sim.programs.maelstrom.divergence import record_environment
from splitbrain.sim.programs.maelstrom.messages import parse_message_line
from splitbrain.sim.programs.maelstrom.operations import Poll, Send
from tests.maelstrom.command_lines import BROADCAST, ECHO, edit
from tests.maelstrom.conftest import cli, maelstrom
from tests.sim.check.transactions.histories import txns

pytestmark = pytest.mark.moderate


def isolation(model, *transactions):
    history = txns(*transactions).operations
    return check_isolation(history, [parse_consistency_models(model)], Budget())[model]


@pytest.mark.parametrize("model", ["read-uncommitted", "strong-session-read-uncommitted"])
@pytest.mark.parametrize(
    ("transactions", "is_cycle"),
    [
        (["wx1 ry2 wy3", "wy2 rx1 wx4"], True),
        (["wx1 wy5 ry2 wy3", "wy2 rx1 wx4"], True),
        (["wx1 rz3 wz4", "wy2 rx1 wx5", "wz3 ry2 wy6"], True),
        (["wx1 ry2", "wy2 rx1"], False),  # only dirty reads
        (["wx1 wy3 ry2", "wy2 rx1 wx4"], False),  # the first transaction wrote y before it read
        (["wx1 ry2 wy3 wx5", "wy2 rx1 wx4"], False),  # 5 may have overwritten 4
        (["wx1 ry2 wy3", "wy2 rx1 wx4", "!wx1"], False),  # 1 may be the aborted write
    ],
)
def test_write_cycle_of_registers_is_found(model, transactions, is_cycle):
    result = isolation(model, *transactions)
    assert result.verdict == ("violated" if is_cycle else "ok")
    assert not is_cycle or result.rule == "G0"


@pytest.mark.parametrize(
    ("transactions", "verdict"),
    [
        (["wx1 wy1", "rx1 ry1"], "ok"),
        (["!wx1", "wy1", "rx1 ry1"], "violated"),
        (["wx1 wy1", "rx1 ry"], "unknown"),  # read committed, but not an atomic view
    ],
)
def test_model_without_a_checker_is_decided_by_its_neighbours(transactions, verdict):
    assert isolation("monotonic-atomic-view", *transactions).verdict == verdict


@pytest.mark.parametrize(
    ("line", "message"),
    [
        (" ", "blank line"),
        ('{"src": "n0", "dest": "n1", "body": {}, "type": "ping"}', "unknown field `type`"),
        ('{"src": "n0", "dest": "n1", "body": {}, "id": null}', r"\$\.id"),
    ],
)
def test_line_that_maelstrom_rejects_is_no_message(line, message):
    with pytest.raises(ValueError, match=message):
        parse_message_line("n0", line)


@pytest.mark.parametrize("empty_polls", [True, False])
def test_client_polls_before_its_first_assignment(empty_polls):
    traffic = parse_traffic({"maelstrom": "kafka", "empty_polls": empty_polls})
    generator = GENERATORS["kafka"](traffic, 1, Random(1))
    for client in range(2):
        calls = [generator.next_call(client) for _ in range(40)]
        first, *rest = (call for call in calls if not isinstance(call, Send))
        assert (first == Poll(Map())) == empty_polls and Poll(Map()) not in rest


def test_partition_one_isolates_one_node_and_takes_turns_with_other_shapes():
    kinds = ["partition:one", "partition:halves"]
    spec = parse_nemesis({"kinds": kinds, "interval": "1s", "stop": "200s"})
    faults = draw_plan(spec, "abcde", Random(1)).faults
    isolated = [fault.groups[0] for fault in faults if fault.shape == "isolate"]
    assert isolated and all(
        len(one) == 1 and one[0].count == 1 and one[0].kind != "all" for one in isolated
    )
    assert all(a.until_us < b.at_us for a, b in pairwise(faults))
    assert "partition:one" not in [kind.name for kind in find_kinds_by_name("partition")]


def test_hash_of_a_variable_cannot_be_reproduced_by_another_user(tmp_path, monkeypatch):
    monkeypatch.setenv("PIN", "1234")
    hashes = []
    for user in "aab":
        monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / user))
        hashes.append(record_environment().variables["PIN"])
    assert hashes[0] == hashes[1] != hashes[2]


def test_scenario_is_told_only_the_keys_that_it_omits():
    traffic = {"maelstrom": "kafka", "msg_ids": "global"}
    (line,) = map(str, missing_key_remarks({"protocol": "maelstrom", "traffic": traffic}))
    assert all(key in line for key in ("await_setup", "read_interval", "empty_polls"))
    assert "msg_ids" not in line


@pytest.mark.slow
@pytest.mark.usefixtures("virtual_time")
class TestNodes:
    def test_ids_from_msg_id_collide_also_after_shrinking(self):
        handler = "@node.on\ndef generate(src, body):\n"
        handler += "    return {'type': 'generate_ok', 'id': body['msg_id']}\n"
        edit("echo.py", "node.run()", f"{handler}node.run()")
        line = "-w unique-ids --bin echo.py --node-count 1 --concurrency 2 --time-limit 2"
        assert "duplicate id" in maelstrom(line, 1)["why"]
        assert cli("shrink run --runs 8").exit_code == 0
        assert "calls:" in Path("run/minimal/minimal.yaml").read_text(encoding="utf-8")
        maelstrom(f"{line} --set traffic.msg_ids=global")

    def test_node_that_ignores_clients_is_named(self):
        anchor = '"""Send a message."""'
        edit("node.py", anchor, "if self.id == 'n1' and dest not in ('c0', 'lin-kv'): return")
        line = "-w kafka --bin kafka.py --node-count 2 --time-limit 1 --rate 40"
        assert "a final poll of n1 did not" in maelstrom(line, 2)["why"]

    def test_zero_for_a_missing_key_gets_a_hint(self):
        steps = "[[f, k, v or 0] for f, k, v in body['txn']]"
        change = f"if dest[0] == 'c' and 'txn' in body: body['txn'] = {steps}"
        edit("node.py", '"""Send a message."""', change)
        line = "-w txn-rw-register --bin txn.py --node-count 1 --time-limit 2"
        result = maelstrom(f"{line} --consistency-models monotonic-atomic-view", 1)
        difference, hint = result["metrics"]["maelstrom"]["notes"]
        assert "values that no client wrote" in difference and "null" in hint

    def test_one_read_can_return_several_lines(self):
        Path("chunks.py").write_text(
            "import json, os\n"
            "while True:\n"
            "    request = json.loads(os.read(0, 4096))\n"
            "    body = request['body']\n"
            "    reply = {'type': body['type'] + '_ok', 'in_reply_to': body['msg_id']}\n"
            "    reply |= {'echo': body['echo']} if 'echo' in body else {}\n"
            "    line = {'src': 'n0', 'dest': request['src'], 'body': reply}\n"
            "    print(json.dumps(line), flush=True)\n",
            encoding="utf-8",
        )
        busy = "--concurrency 10 --time-limit 0.07 --rate 10000"
        assert "Extra data" in maelstrom(f"{ECHO} {busy} --bin chunks.py", 1)["why"]
        maelstrom(f"{ECHO} {busy}")

    def test_slow_node_gets_a_warning(self):
        assert not maelstrom(f"{ECHO} --rate 50")["metrics"]["maelstrom"]["warnings"]
        edit("node.py", '"""Send a message."""', "time.sleep(0.2 * (dest != 'c0'))")
        result = cli(f"maelstrom test {ECHO} --rate 50")
        assert result.exit_code == 0 and "requested operations succeeded" in result.stdout

    def test_jepsen_options_are_accepted(self):
        Path("nodes").write_text("a\n", encoding="utf-8")
        nodes = "--nodes-file nodes --nodes b -n d --node e"
        maelstrom(f"-w echo --bin echo.py --time-limit 1 {nodes} --no-ssh --username root")
        assert "[a, b, d, e]" in Path("run/scenario.yaml").read_text(encoding="utf-8")

    def test_different_replay_names_its_cause(self, monkeypatch):
        Path("setting").write_text("a", encoding="utf-8")
        log = "print(os.environ.get('COLOUR'), open('setting').read(), file=sys.stderr)"
        edit("echo.py", "node.run()", f"import os, sys\n{log}\nnode.run()")
        monkeypatch.setenv("COLOUR", "crimson")
        maelstrom(ECHO)
        recorded = Path("run/environment.json").read_text(encoding="utf-8")
        assert "COLOUR" in json.loads(recorded)["variables"] and "crimson" not in recorded
        with monkeypatch.context() as changed:
            changed.setenv("COLOUR", "teal")
            assert "differ from the recorded run's: COLOUR\n" in cli("replay run").stdout
        Path("setting").write_text("b", encoding="utf-8")
        output = cli("replay run").stdout
        assert "std::random_device" in output and "recorded run's" not in output

    def test_replay_unsets_a_new_variable(self, monkeypatch):
        log = "print(os.environ.get('COLOUR'), file=sys.stderr)"
        edit("echo.py", "node.run()", f"import os, sys\n{log}\nnode.run()")
        monkeypatch.delenv("COLOUR", raising=False)
        report = cli(f"maelstrom test {ECHO} --out run").stdout
        assert "splitbrain replay run\n" in report and "as Maelstrom would" not in report
        monkeypatch.setenv("COLOUR", "teal")
        result = cli("replay run")
        assert result.exit_code == 0 and "lacked: COLOUR\n" in result.stdout

    def test_topology_ok_with_an_extra_key_is_rejected(self):
        change = "if body['type'] == 'topology_ok': body['topology'] = {}"
        edit("node.py", '"""Send a message."""', change)
        assert "unexpected key 'topology'" in maelstrom(BROADCAST, 1)["why"]
