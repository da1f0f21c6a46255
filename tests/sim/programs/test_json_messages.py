"""A JSON message that a report shortens keeps the field that tells its type."""

import pytest

import splitbrain as sb
from splitbrain.report.explanation.explainer import explain
from splitbrain.sim.programs.json_messages import find_type_field
from tests.sim.programs.command.conftest import project  # noqa: F401

pytestmark = pytest.mark.moderate


@pytest.mark.parametrize(
    ("text", "field"),
    [
        ('{"term": 3, "type": "vote", "from', '"type": "vote"'),
        ('{"entries": [{"type": "noop"}], "msgType":7}', '"msgType":7'),
        ('{"command": "set x", "kind": "append"}', '"kind": "append"'),
        ('POST / HTTP/1.1 {"body": {"op": "read"}}', '"op": "read"'),
        ("{'tx': 1, 'action': 'prepare'}", "'action': 'prepare'"),
        ('{"content_type": "text", "term": 3}', ""),
        ('the "type": "of a sentence"', ""),
    ],
)
def test_outermost_type_field_is_found(text, field):
    assert find_type_field(text) == field


@pytest.mark.parametrize("padding", [40, 400], ids=["cut by the report", "cut by the trace"])
def test_explanation_names_the_type_of_a_long_message(project, padding):  # noqa: F811
    script = f"""
    import json, socket, time
    role, term = "follower", 1
    sock = socket.socket(type=socket.SOCK_DGRAM)
    sock.bind(("", 7000))
    time.sleep(0.1)
    message = {{"before": "b" * {padding}, "type": "TakeOver", "after": "a" * 40}}
    peer = "n1" if socket.gethostname() == "n2" else "n2"
    sock.sendto(json.dumps(message).encode(), (peer, 7000))
    sock.recv(999)
    role = "leader"
    time.sleep(9)
    """
    project.write({"server.py": script})
    parameters = {"watch": {"role": "role", "term": "term"}}
    run = sb.run(project.scenario(parameters=parameters, nodes=2, checks=["one-leader-per-term"]))
    received = [line for line in explain(run).brief_lines() if "receives" in line]
    assert received and all('{"type": "TakeOver", ' in line for line in received), received
