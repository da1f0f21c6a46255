"""The options and scenario keys that resolve a recording, and the report's account of its lines."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
import yaml

from splitbrain.scenarios.loader import ScenarioError, from_bytes
from splitbrain.scenarios.reading.data_files import inline_data_files
from splitbrain.sim.validation import FieldError

pytestmark = pytest.mark.moderate


TABLE = "My log\nhost,Wert\n" + "a,1\nb,7\n" * 20 + "b,weg\nb,7\n"


def test_report_accounts_for_every_line_and_column(splitbrain):
    Path("log.csv").write_text(TABLE)
    options = ["--host", "b", "--column", "rtt=Wert", "--loss-text", "weg", "--for", "fixed"]
    found = json.loads(splitbrain("tune", "log.csv", "--json", *options).stdout)["recording"]
    assert found["lines"] == {"replies": 21, "losses": 1, "ignored": 22}
    assert found["columns"] == {"rtt": "Wert", "host": "host"}
    text = splitbrain("tune", "log.csv", *options).stdout
    assert "21 replies, 1 losses, 22 ignored" in text
    assert "rtt=Wert" in text
    assert splitbrain("tune", "log.csv", "--column", "Wert").exit_code == 2


def test_scenario_resolves_a_recording_with_keys(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("log.csv").write_text(TABLE)
    text = "name: x\ntitle: x\nprotocol: raft\nnodes: 3\nduration: 1s\n"
    text += "link: {recording: {file: log.csv, %s}}"
    with pytest.raises(ScenarioError, match=r"columns: \{rtt: 'NAME'\}"):
        from_bytes((text % "host: b").encode())
    assert from_bytes((text % "host: b, columns: {rtt: 2}, loss_text: weg").encode())


REPLIES = "Reply from 192.0.2.1: bytes=32 time=9ms TTL=60\n" * 4


@pytest.mark.parametrize(
    "text",
    [
        f"{REPLIES}Request timed out.\n{REPLIES}",
        "ts,rtt\n0,9\n1,9\n2,9\n3,9\n8,lost\n9,9\n10,9\n11,9\n12,9\n",
        "ts,rtt\n0,9\n1,9\n2,9\n3,9\n,lost\n9,9\n10,9\n11,9\n12,9\n",
    ],
)
def test_timeout_is_one_loss_however_long_its_silence(splitbrain, text):
    Path("log").write_text(text)
    found = json.loads(splitbrain("tune", "log", "--for", "fixed", "--json").stdout)
    counts = [found["recording"][key] for key in ("probes", "lost", "silence_us")]
    assert counts == [9, 1, 5_000_000]
    assert found["outages"][0]["duration_us"] == 5_000_000
    report = splitbrain("tune", "log", "--for", "fixed").stdout
    assert report.startswith("9 probes, 1s apart, over 13 s; 1 lost;")
    assert "silence: 5 s" in report


def test_scenario_plays_runs_to_several_hosts_with_a_warning(tmp_path, monkeypatch):
    def load(text):
        Path("log").write_text(text)
        scenario = "name: x\ntitle: x\nprotocol: raft\nnodes: 3\nlink: {recording: log}"
        return inline_data_files(yaml.safe_load(scenario), None)

    monkeypatch.chdir(tmp_path)
    run = "Pinging 192.0.2.1 with 32 bytes of data:\n" + REPLIES
    with pytest.warns(UserWarning, match="one link.*host: 192.0.2.1, 192.0.2.2"):
        assert load(run + run.replace("2.1", "2.2")) == load(run + run)
    with pytest.raises(FieldError, match="2 hosts"):
        load("host,rtt\n" + "a,1\nb,7\n" * 3)
