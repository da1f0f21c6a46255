"""Neither a script's start nor its exit hides a violation, or invents one."""

import pytest

import splitbrain as sb

pytestmark = pytest.mark.slow


PREAMBLE = "import socket, time\nlog = []\n"
SEND = "socket.socket(type=socket.SOCK_DGRAM).sendto(b'x', ('n1', 1))\n"


def newest_entries_agree(state):
    return len({p.app.log[-1] for p in state.processes}) <= 1


def logs_are_short(state):
    return all(len(p.app.log) < 2 for p in state.processes)


def verdict_of(folder, script, invariant, **changes):
    (folder / "node.py").write_text(PREAMBLE + script)
    scenario = {
        "protocol": sb.Command,
        "nodes": 2,
        "parameters": {"command": "python node.py", "directory": str(folder)},
        "checks": [{"always": {"that": invariant}}],
        "duration": "5s",
    }
    return sb.run(scenario, **changes).verdict


@pytest.mark.parametrize(("delay", "expected"), [(0.1, "ok"), (1.5, "unknown")])
def test_invariant_may_raise_only_briefly(tmp_path, delay, expected):
    script = f"time.sleep({delay})\nlog.append(1)\nwhile True:\n    time.sleep(0.5)\n"
    assert verdict_of(tmp_path, script, newest_entries_agree).verdict == expected


def is_calm(state):
    return not any(p.app.alarm for p in state.processes)


def test_restarting_node_does_not_hide_a_violation_on_another(tmp_path):
    script = (
        "time.sleep(0.5)\nfor alarm in (False, True, False):\n    time.sleep(0.6 - alarm / 2)\n"
    )
    script += "time.sleep(60)\n"
    faults = [{"at": "900ms", "for": "100ms", "crash": "n2"}]
    verdict = verdict_of(tmp_path, script, is_calm, faults=faults, duration="1800ms")
    assert isinstance(verdict, sb.Violated) and verdict.counterexample.time_us < 1200 * sb.MS


def test_nodes_that_only_reach_themselves_cannot_pass(tmp_path):
    script = """n = int(socket.gethostname()[1])
server = socket.create_server(("", 5000 + n))
time.sleep(0.1)
socket.socket().connect_ex(("127.0.0.1", 5003 - n))
time.sleep(60)
"""
    verdict = verdict_of(tmp_path, script, logs_are_short)
    assert isinstance(verdict, sb.Unknown) and "localhost: cluster" in verdict.why


def test_logged_programming_error_gives_a_warning(tmp_path):
    script = "import logging\ntry:\n    {}[1]\nexcept KeyError:\n    logging.exception('handler')\n"
    with pytest.warns(UserWarning, match="logged a KeyError from node.py:5"):
        verdict_of(tmp_path, script + "time.sleep(60)\n", logs_are_short)


def test_invariant_need_not_allow_for_an_exit(tmp_path):
    assert verdict_of(tmp_path, f"{SEND}time.sleep(2)\n", logs_are_short).verdict == "ok"


@pytest.mark.parametrize(
    "script",
    [
        "socket.socket().connect_ex(('n1', 1))\nprint('cannot reach the registry')\n",
        "server = socket.socket()\nserver.bind(('', int(input())))\n",
    ],
    ids=["refused", "waits for its port"],
)
def test_node_that_has_done_no_work_has_not_started(tmp_path, script):
    verdict = verdict_of(tmp_path, script, logs_are_short)
    assert isinstance(verdict, sb.Unknown) and verdict.rule == "never-started"
