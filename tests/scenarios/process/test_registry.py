"""Protocols by name and by module:Class."""

from __future__ import annotations

from pathlib import Path

import pytest

from splitbrain.protocols.detectors.heartbeat import PushHeartbeat
from splitbrain.protocols.detectors.ping_ack import PingAck
from splitbrain.protocols.dissemination.anti_entropy import AntiEntropy
from splitbrain.protocols.dissemination.rumor import RumorMongering
from splitbrain.scenarios.loader import ScenarioError, from_value
from splitbrain.scenarios.process import registry
from splitbrain.scenarios.process.node_kinds import parse_kinds
from splitbrain.scenarios.process.parameters import parameter_names
from splitbrain.sim.validation import FieldError
from tests.scenarios.process.building import made


@pytest.mark.parametrize(
    ("name", "cls"),
    [
        ("heartbeat", PushHeartbeat),
        ("ping-ack", PingAck),
        ("rumor", RumorMongering),
        ("anti-entropy", AntiEntropy),
    ],
)
def test_bundled_protocols_resolve_by_name(name: str, cls: type) -> None:
    protocol = registry.resolve(name)
    assert protocol.cls is cls
    assert protocol.name == name
    assert protocol.summary and protocol.paper
    assert protocol.path == f"{cls.__module__}:{cls.__name__}"
    assert parse_kinds(name).roles == ()
    assert isinstance(made(name, {}), cls)


def test_protocol_resolves_from_the_current_directory(own: str) -> None:
    protocol = registry.resolve(f"{own}:Own")
    assert protocol.cls.__name__ == "Own"
    assert protocol.summary == "Does nothing, with many parameters."
    assert parse_kinds(f"{own}:Own").roles == ("follower", "leader")
    assert parameter_names(protocol)[:3] == ["count", "pause", "share"]


@pytest.mark.parametrize(
    ("name", "words"),
    [
        ("hartbeat", "did you mean 'heartbeat'?"),
        (7, "heartbeat, phi-accrual, gossip, raft, two-phase-commit, another protocol"),
        ("no.such:Thing", "ModuleNotFoundError: No module named 'no'"),
        (":Thing", "package.module:Class"),
        ("a b:c", "package.module:Class"),
        ("splitbrain.protocols.api:", "package.module:Class"),
        ("splitbrain.protocols.detectors.ping_ack:PingAk", "did you mean 'PingAck'?"),
        (
            "splitbrain.protocols.detectors.ping_ack:Ping",
            "Ping is not a process: decorate it with @process",
        ),
        (
            "splitbrain.protocols.detectors.ping_ack:replace",
            "replace(obj): expected arguments that have keywords",
        ),
    ],
)
def test_unresolvable_protocol_is_explained(name: object, words: str) -> None:
    with pytest.raises(FieldError) as caught:
        registry.resolve(name)
    assert words in str(caught.value)


@pytest.mark.parametrize(
    "code", ["1/0", "import nothing_like_this", "def", "raise SystemExit(3)", "raise RuntimeError"]
)
def test_failing_import_is_reported(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, code: str
) -> None:
    name = f"broken_{abs(hash(code))}"  # a new module for each
    (tmp_path / f"{name}.py").write_text(code)
    monkeypatch.syspath_prepend(tmp_path)
    with pytest.raises(FieldError, match="that can be imported from the current folder"):
        registry.resolve(f"{name}:X")


def test_scenario_can_use_a_custom_protocol(own: str) -> None:
    raw = {
        **{"name": "own", "title": "Own", "protocol": f"{own}:Own", "nodes": 3},
        **{"duration": "5s", "parameters": {"count": 1, "pause": "1s"}},
        "workload": [{"at": "1s", "node": "n1", "invoke": "Do", "with": {"what": "x{i}"}}],
        "faults": [{"at": "1s", "crash": "leader"}],
    }
    scenario = from_value(raw)
    assert scenario.workload[0].arguments == {"what": "x{i}"}
    with pytest.raises(ScenarioError, match=r"faults\[0\].crash: given 'king', allowed: a node, a"):
        from_value({**raw, "faults": [{"at": "1s", "crash": "king"}]})
    with pytest.raises(ScenarioError, match=r"sole_roles\[0\]: given 'king', allowed: a role of"):
        from_value({**raw, "nemesis": {"sole_roles": ["king"]}})


def test_clash_with_a_standard_library_module_is_explained() -> None:
    with pytest.raises(FieldError, match="a standard library module"):
        registry.resolve("numbers:Server")
