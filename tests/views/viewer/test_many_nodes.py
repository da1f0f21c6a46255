"""Runs with many nodes: their narration stays short, and a command says if they have no picture."""

from __future__ import annotations

import pytest
from click.testing import CliRunner

import splitbrain as sb
from splitbrain.cli import main
from splitbrain.cli.classroom import serve
from splitbrain.views.viewer.page_data import page_data

pytestmark = pytest.mark.moderate


def test_rumor_among_hundreds_has_one_line_that_counts_every_node():
    run = sb.run(
        {
            "protocol": "gossip",
            "parameters": {"mode": "push", "k": None, "fanout": 3, "phase": "random"},
            "nodes": 200,
            "workload": [{"at": "1s", "node": "n1", "invoke": "Publish", "with": {"rumor": "A"}}],
            "duration": "12s",
        }
    )
    about = page_data(run).about
    _, spread = (line["wordings"] for line in about["narration"])
    times = about["series"]["coverage"]["rumors"][0]["t"]
    assert [since for since, _, _ in spread] == sorted(set(times[1:]))
    for since, _, text in spread[:-1]:
        assert text == f"the rumor “A” reaches {sum(us <= since for us in times)} of 200 nodes"
    assert spread[-1][2] == "the rumor “A” reaches all 200 nodes"


@pytest.mark.parametrize(
    ("command", "name", "nodes", "is_too_large"),
    [
        ("serve", "heartbeat", 12, False),
        ("serve", "heartbeat", 13, True),
        ("serve", "gossip", 40, False),
        ("serve", "gossip", 1001, True),
        ("view", "heartbeat", 13, True),
        ("view", "gossip", 40, False),
    ],
)
def test_command_says_when_the_picture_has_no_room(
    command, name, nodes, is_too_large, tmp_path, monkeypatch
):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(serve, "_addresses_of", lambda name: tmp_path / "classes" / name)
    monkeypatch.setattr(serve, "_until_stopped", lambda server: server.server_close())
    if command == "view":
        rumor = "workload: [{at: 1ms, node: n1, invoke: Publish, with: {rumor: A}}]"
        (tmp_path / "s.yaml").write_text(f"protocol: {name}\n{rumor if name == 'gossip' else ''}")
        name = "s.yaml"
    result = CliRunner().invoke(
        main, [command, name, "--set", f"nodes={nodes}", "--set", "duration=10ms"]
    )
    assert result.exit_code == 0, result.output
    assert (f"{nodes:,} nodes are too many for the picture" in result.stderr) == is_too_large
