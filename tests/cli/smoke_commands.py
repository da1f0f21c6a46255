"""The smoke tests' commands that need a real cluster, and how to check a command."""

from __future__ import annotations

import shlex

# tests/grpc_runner/test_smoke.py runs these in order.
CLUSTER = {
    "cluster up --nodes 1 --detach": "mutual TLS",
    "cluster put key old": "",
    "cluster cas key old new": "",
    "cluster get key": "new",
    "cluster delete key": "",
    "cluster get key  # exit 1": "",
    "cluster add": "n2 is a member",
    "cluster transfer n2": "n2 leads",
    "cluster partition n1": "partitioned: n1 | n2",
    "cluster pause n1": "paused: n1",
    "cluster heal": "resumed: n1",
    "cluster crash n9  # exit 2": "there is no node 'n9'",
    "cluster proto": "service KV",
    "cluster remove n1": "n1 is no longer a member",
    "cluster status": "n2",
    "cluster rescue n2  # exit 2": "needs no rescue",
    "cluster down": "",
    "cluster watch  # exit 2": "no node answers",
}
# A measurement takes ten seconds or more, so these stop at the check of the scenario.
MEASURING = {
    "compare unsupported.yaml  # exit 2": "at most 25 nodes",
    "calibrate unsupported.yaml  # exit 2": "at most 25 nodes",
}


def check(splitbrain, line: str, expected: str) -> None:
    result = splitbrain(*shlex.split(line, comments=True))
    assert result.exit_code == int(line.partition("# exit")[2] or 0), (line, result.output)
    assert expected in result.output, line
