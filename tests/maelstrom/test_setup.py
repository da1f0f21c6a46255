"""Setup comes before faults and operations, however long it takes."""

import json

import pytest

from splitbrain.sim.trace.read import iter_events
from tests.maelstrom.conftest import maelstrom

pytestmark = pytest.mark.slow


# n1 needs six seconds for `init`. Each node logs the time of every message.
NODE = """
import json, sys, time
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    if body["type"] == "init" and body["node_id"] == "n1":
        time.sleep(6)
    print(body["type"], file=sys.stderr, flush=True)
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    reply |= {"echo": body["echo"]} if "echo" in body else {}
    reply |= {"messages": []} if body["type"] == "read" else {}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
"""


@pytest.fixture
def run_events(examples, virtual_time):
    def run(options, exit_code=0):
        (examples / "slow.py").write_text(NODE)
        maelstrom(f"--bin slow.py --node-count 2 --time-limit 2 {options}", exit_code)
        return list(iter_events(examples / "run" / "trace.jsonl.gz"))

    return run


def times_logged(events, text):
    return [e["t"] for e in events if f'"text": "{text}"' in json.dumps(e.get("effects", ()))]


def test_topology_follows_every_init_ok(run_events):
    events = run_events("-w broadcast --rate 0", exit_code=2)
    assert len(times_logged(events, "topology")) == 2
    assert min(times_logged(events, "topology")) >= max(times_logged(events, "init")) >= 6_000_000


def test_faults_and_the_time_limit_begin_after_setup(run_events):
    events = run_events("-w echo --rate 20 --nemesis partition")
    ready_us, echoes = max(times_logged(events, "init")), times_logged(events, "echo")
    assert min(event["t"] for event in events if event["kind"] == "fault") >= ready_us
    assert echoes[-1] - echoes[0] > 1_700_000
