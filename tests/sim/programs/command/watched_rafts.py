"""Build scenarios of a watched Raft, and runs of scripts that only show a Raft's variables."""

from pathlib import Path

import splitbrain as sb
from tests.sim.programs.command import watched_scripts

WATCH = {key: f"Server.{key}" for key in ("role", "term", "log")} | {
    "commit": "Server.commit_index"
}
SUCCESSION = [
    {"at": "1500ms", "for": "2500ms", "partition": {"isolate": "leader"}},
    {"at": "3s", "for": "100ms", "crash": "leader"},
]
# Environments for shaped_raft.py, a Raft whose `OPTIONS` select how it represents its log.
# It prints its true state as JSON: [entries compacted away, [[term, command], ...], commit index].
SHAPES = {
    "list-from-1": {},
    "list-from-0": {"FIRST": 0, "NOOP": 1, "RUNTIME": "asyncio"},
    "placeholder": {"PLACEHOLDER": 1, "ENTRY": "object", "NOOP": 1},
    "dict": {"CONTAINER": "dict", "ENTRY": "dict", "FIRST": 0},
    "json-snapshots": {"CONTAINER": "json", "SNAPSHOTS": 1, "RUNTIME": "asyncio"},
    "dict-snapshots-placeholder": {"CONTAINER": "dict", "SNAPSHOTS": 1, "PLACEHOLDER": 1},
    "list-snapshots": {"ENTRY": "object", "SNAPSHOTS": 1, "FIRST": 0, "NOOP": 1},
    "list-snapshots-placeholder": {"ENTRY": "dict", "SNAPSHOTS": 1, "PLACEHOLDER": 1, "NOOP": 1},
}


def shaped_raft(project, env, parameters=(), **fields):
    project.write({"raft.py": Path(__file__).with_name("shaped_raft.py").read_text()})
    submit = "Server.propose(number)" if env.get("RUNTIME") else "Server.put(value)"
    parameters = {"env": env, "watch": WATCH, "submit": submit, **dict(parameters)}
    faults = {} if "nemesis" in fields else {"faults": SUCCESSION}
    fields = {"nodes": 3, "checks": ["raft-logs"], "duration": "5s", **faults, **fields}
    return sb.load(project.scenario("python raft.py {number}", parameters, **fields))


# Every node runs the same script: START, and then the test's steps. In it, `me` is 0 at n1, which
# starts as the leader, 1 at n2 and 2 at n3. The check recognizes a command by the mark in it: that
# of command 1 is the text "cmd1x" or the number 770_000_001. Most entries are (term, mark).
VARIABLES = {name: name for name in ("role", "term", "log", "commit")}
START = "role, term, log, commit = 'follower' if me else 'leader', 1, [], 0\ntime.sleep(0.1)\n"
DICT_START = START.replace("[]", "{}")  # the log is a dict by index


def scripted(project, *steps, start=START, parameters=(), watch=VARIABLES, **fields):
    """Run a script that takes a step every 100 ms."""
    script = start + "\ntime.sleep(0.1)\n".join(steps)
    fields = {"duration": "2s", "checks": ["raft-logs"], **fields}
    return watched_scripts.run(project, script, watch, parameters=parameters, **fields)
