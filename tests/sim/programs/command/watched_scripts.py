"""Build and run scenarios that watch the variables of a script."""

from pathlib import Path
from textwrap import dedent

import splitbrain as sb
from splitbrain.scenarios.loader import scenario_of
from splitbrain.scenarios.runner import run_scenario

PRELUDE = """
import asyncio, enum, os, socket, sys, threading, time
me = int(sys.argv[1])
sock = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
sock.bind(("", 7000 + me))
def send():
    sock.sendto(b"x", (f"n{(me + 1) % 3 + 1}", 7000 + (me + 1) % 3))
"""
IDLE = "\nwhile True:\n    time.sleep(1)\n"
ELECTION = {"role": "role", "term": "term"}
SAFETY = ["one-leader-per-term"]
PERFECT = [{"eventually-perfect": {"bound": "1s"}}]


def scenario(project, script, watch, checks=(), parameters=(), **fields):
    project.write({"server.py": PRELUDE + dedent(script) + IDLE})
    parameters = {**({"watch": watch} if watch else {}), **dict(parameters)}
    fields = {"nodes": 3, "checks": list(checks), **fields}
    return project.scenario("python server.py {index}", parameters, **fields)


def run(*arguments, trace=False, **fields):
    return run_scenario(sb.load(scenario(*arguments, **fields)), 1, trace=trace)


def assert_unknown(result, *words):
    assert [found.verdict for _, found in result.checks] == ["unknown"] * len(result.checks)
    assert result.verdict.verdict == "unknown"
    assert [word for word in words if word not in result.verdict.why] == [], result.verdict.why


ROOT = Path(__file__).parents[4]
EXAMPLES = ROOT / "examples" / "scripts"


def repaired_raft_log(folder, **changes):
    """Return the guide's scenario for logs, with the consistency check that its script lacks."""
    script = (EXAMPLES / "raft_log.py").read_text()
    (folder / "raft_log.py").write_text(script.replace(":  # or self", " or self"))
    return scenario_of(EXAMPLES / "raft_log.yaml", {"parameters.directory": str(folder), **changes})
