"""The manual's scenario fragments are valid, and its hand-written tables are complete."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest

from splitbrain.protocols.detectors.catalogue import KINDS
from splitbrain.protocols.machines import COMMANDS
from splitbrain.scenarios.checks.measurement.metrics import METRICS
from splitbrain.scenarios.loader import ScenarioError, from_bytes, from_value
from splitbrain.scenarios.process.parameters import AUTOMATIC
from splitbrain.scenarios.reading.overrides import parse_assignment, with_overrides
from splitbrain.scenarios.reading.scenario import KEYS
from splitbrain.scenarios.reading.yaml import read_yaml
from splitbrain.sim.links.latency_syntax import LATENCY_FORMS
from splitbrain.sim.topology.shapes import SHAPES

pytestmark = pytest.mark.moderate


DOCS = Path(__file__).parents[2] / "docs"
PAGE = (DOCS / "faults.md").read_text(encoding="utf-8")
MANUAL = "".join(page.read_text(encoding="utf-8") for page in sorted(DOCS.glob("*.md")))
BLOCKS = re.findall(r"^```([^\n]*)\n(.*?)^```$", MANUAL, re.DOTALL | re.MULTILINE)
FIRST = next(text for kind, text in BLOCKS if kind == "yaml file=outage.yaml")


def blocks(kind: str) -> list[tuple[str, str]]:
    """Return (protocol, text) for each code block marked ``yaml KIND [PROTOCOL]``."""
    begin = f"yaml {kind}"
    return [(info[len(begin) :].strip(), text) for info, text in BLOCKS if info.startswith(begin)]


def scenario_with(**more: Any) -> None:
    raw = {"name": "x", "title": "X", "protocol": "heartbeat", "nodes": 6, "duration": "20s"}
    from_value({**raw, **more})


def value(text: str) -> Any:
    document = read_yaml(text.encode())
    assert not document.flaws
    return document.value


def test_node_kinds_example_is_valid() -> None:
    (text,) = [text for kind, text in BLOCKS if kind == "yaml file=kinds.yaml"]
    assert len(from_bytes(text.encode()).nodes) == 5


@pytest.mark.parametrize(("protocol", "text"), blocks("parameters"))
def test_parameter_examples_are_valid(protocol: str, text: str) -> None:
    scenario_with(protocol=protocol, parameters=value(text))


@pytest.mark.parametrize("key", ["link", "topology", "traffic", "faults", "checks"])
def test_examples_of_scenario_keys_are_valid(key: str) -> None:
    assert blocks(key)
    usual = "raft" if key in ("traffic", "faults") else "heartbeat"
    for protocol, text in blocks(key):
        scenario_with(**{"protocol": protocol or usual, key: value(text)})


@pytest.mark.parametrize(("protocol", "text"), blocks("workload"))
def test_workload_examples_are_valid(protocol: str, text: str) -> None:
    scenario_with(protocol=protocol, workload=value(text))


def test_override_examples_are_valid() -> None:
    (lines,) = [text for kind, text in BLOCKS if kind == "set"]
    changes = dict(map(parse_assignment, lines.splitlines()))
    assert len(changes) == len(lines.splitlines())
    from_value(with_overrides(value(FIRST), changes))


def rows(heading: str) -> list[list[str]]:
    """Return the body cells of the first table under a heading."""
    section = PAGE.split(f"{heading}\n")[1].split("\n## ")[0]
    table = section[section.index("\n|") :].strip().split("\n\n")[0].splitlines()[2:]
    return [[cell.strip() for cell in row.strip("|").split("|")] for row in table]


def test_every_scenario_key_is_documented() -> None:
    assert [row[0] for row in rows("## Keys")] == [f"`{key}`" for key in KEYS]


@pytest.mark.parametrize(
    "names",
    [KINDS, METRICS, LATENCY_FORMS, SHAPES, AUTOMATIC],
    ids=["detectors", "metrics", "latencies", "shapes", "automatic"],
)
def test_registered_names_are_documented(names: Any) -> None:
    public = [name for name in names if not name.startswith("_")]
    assert [name for name in public if f"`{name}`" not in MANUAL] == []


def test_commands_and_client_options_are_documented() -> None:
    assert [cls for cls in COMMANDS if f"`{cls.__name__}(" not in PAGE] == []
    with pytest.raises(ScenarioError) as caught:
        scenario_with(traffic={"client": {"": 0}})
    keys = re.findall(r"[\w-]+", str(caught.value).split("the keys of a client:")[1])
    assert keys == [row[0].strip("`") for row in rows("### Retry policy")]
